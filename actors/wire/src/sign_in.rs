//! Getting in without a certificate: sessions, the logins that open them, invitations and links.

use std::collections::BTreeSet;

use minidlt_protocol::{
    crypto::PublicKey,
    governance::Join,
    private::is_false,
    registry::Role,
    types::{Hash, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Endpoint,
    ProblemKind::{ConfirmationRequired, NotFound, SignInRefused},
    tagged,
};

/// The header by which the person's signing key confirms a request.
pub const CONFIRMATION_HEADER: &str = "minidlt-confirmation";

/// Routes below this path need neither a certificate nor a session at the address for signing in.
pub const SIGN_IN: &str = "/v1/sign-in";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let signs_in =
        |id, route, summary| Endpoint::new(id, route, summary).problems([NotFound, SignInRefused]);
    let confirmed = |id, route, summary| {
        Endpoint::new(id, route, summary).problems([NotFound, ConfirmationRequired])
    };
    let endpoints = [
        Endpoint::new("getSignIn", "GET /v1/sign-in", "How people sign in here, and who has")
            .details(
                "At the address for signing in, anybody may use the routes below this path. All \
                 others need its cookie, or a bearer token of the provider. There, a change that \
                 is not signed in itself also needs the header `minidlt-confirmation: \
                 CHALLENGE.SIGNATURE`. The message is `minidlt/request/v1`, a zero byte, the \
                 network's id, and after its length in 8 bytes the lines `NAME@ORGANISATION`, the \
                 challenge, and `METHOD /path`. Bytes are base64url here.",
            )
            .answers::<SignIn>(200, "With a new challenge."),
        signs_in("goToProvider", "GET /v1/sign-in/provider", "Sign in with the company's account")
            .answers_nothing(303, "On to the provider."),
        signs_in(
            "returnFromProvider",
            "GET /v1/sign-in/callback",
            "Where the provider sends people back",
        )
        .answers_nothing(303, "On to the console, with a session."),
        signs_in("signInByPasskey", "POST /v1/sign-in/passkey", "Sign in with a passkey")
            .takes::<Assertion>()
            .answers::<Session>(200, "A cookie holds the session."),
        signs_in(
            "signInByLink",
            "POST /v1/sign-in/link",
            "Sign in with a link, which is then used up",
        )
        .takes::<LinkToken>()
        .answers::<OpenedLink>(200, "A cookie holds the session."),
        signs_in("readInvitation", "POST /v1/sign-in/invitation", "What an invitation offers")
            .takes::<LinkToken>()
            .answers::<Invitation>(200, "It is not accepted yet."),
        signs_in(
            "acceptInvitation",
            "POST /v1/sign-in/acceptance",
            "Accept an invitation, which is then used up",
        )
        .details(
            "The new key confirms this request. The login counts once the ledger has that key for \
             the user.",
        )
        .takes::<Acceptance>()
        .answers::<Session>(200, "A cookie holds the session.")
        .problems([ConfirmationRequired]),
        Endpoint::new("signOut", "POST /v1/sign-in/end", "End the session")
            .answers_nothing(204, "It has ended."),
        confirmed(
            "makeLink",
            "POST /v1/sign-in-links",
            "Make a link that signs the caller in, once",
        )
        .takes::<NewLink>()
        .answers::<Link>(200, "Whoever has it reads as the caller."),
        Endpoint::new("listLogins", "GET /v1/logins", "The caller's ways to sign in at this node")
            .answers::<Logins>(200, "Those for the key that the ledger has now.")
            .problems([NotFound]),
        confirmed(
            "addLogin",
            "POST /v1/logins",
            "Add a passkey, or carry the session's login over to a new key",
        )
        .details(
            "A new key confirms this request, too. The header then has both, with a comma between \
             them.",
        )
        .takes::<NewLogin>()
        .answers_nothing(204, "It is on this node's disk."),
        confirmed(
            "removeLogin",
            "POST /v1/logins/{id}/remove",
            "Remove a login, and end the user's other sessions",
        )
        .variable::<String>("The login's `id`.")
        .answers_nothing(204, "It is removed."),
        Endpoint::new(
            "listInvitations",
            "GET /v1/invitations",
            "The invitations that are open or wait to be confirmed",
        )
        .details(
            "This and the next two are for admins and userinvokers of the node's organisation. \
             Only admins make or withdraw an invitation whose user has or gets another role than \
             `submitter` and `auditor`.",
        )
        .answers::<Invitations>(200, "The oldest first.")
        .problems([NotFound]),
        confirmed(
            "invite",
            "POST /v1/invitations",
            "Invite a new user, or one who has lost the key",
        )
        .takes::<NewInvitation>()
        .answers::<Link>(
            200,
            "The link to pass on. It takes the place of an earlier one for that user.",
        ),
        confirmed(
            "withdrawInvitation",
            "POST /v1/invitations/{user}/withdraw",
            "Withdraw an invitation",
        )
        .variable::<String>("The user's name or, for an organisation, `NAME@ORGANISATION`.")
        .answers_nothing(204, "It is withdrawn, with the login of whoever accepted it."),
    ];
    tagged("sign-in", endpoints)
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SignIn {
    /// Where people sign in; null if this node has no such address.
    pub url: Option<String>,
    /// Whose users sign in here.
    pub organisation: Name,
    /// Whether it hosts others. Their users sign in here, too, and always by passkey.
    #[serde(default, skip_serializing_if = "is_false")]
    pub hosts: bool,
    /// The id of the network, which a confirmation covers.
    pub network: Hash,
    /// The company's provider. With one, passkeys only unlock keys.
    pub provider: Option<String>,
    /// Good for one passkey or one confirmation, for ten minutes.
    pub challenge: String,
    /// Null if the request has none.
    pub session: Option<Session>,
    /// Where the browser ends the person's session at the provider; null if there is none, or the
    /// provider cannot.
    #[serde(default)]
    pub sign_out_url: Option<String>,
}

/// Who has signed in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Session {
    pub state: SessionState,
    pub user: Option<Identity>,
    /// The key that the user has on the ledger, or will have once it is confirmed.
    pub public_key: Option<PublicKey>,
    /// The id of the passkey by which the person came, if any.
    pub passkey: Option<String>,
    /// While the organisation waits to be admitted: the fingerprint of its request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
    /// Unless it is `active`: why, and what to do.
    pub detail: Option<String>,
}

/// `unconfirmed`: an invitation is accepted, and the ledger lacks the key. `unknown`: the provider
/// knows the person, and this node does not. `refused`: the user is suspended or revoked, or has
/// another key now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum SessionState {
    Active,
    Unconfirmed,
    Unknown,
    Refused,
}

/// What `navigator.credentials.get` answers to the bytes of a challenge. The passkey must have
/// verified its user.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Assertion {
    pub id: String,
    pub client_data: String,
    pub authenticator_data: String,
    pub signature: String,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkToken {
    /// The last part of a link.
    pub token: String,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLink {
    /// The signing key, encrypted under a secret that the caller adds to the link. The node never
    /// sees that.
    pub sealed_key: Option<String>,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SignInLink")]
pub struct Link {
    pub url: String,
    pub expires: Timestamp,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct OpenedLink {
    pub session: Session,
    pub sealed_key: Option<String>,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Acceptance {
    pub token: String,
    pub login: NewLogin,
    /// For the invitation of an organisation: its request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<Join>,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLogin {
    /// The signing key. A login counts while the ledger has this key for its user.
    pub public_key: PublicKey,
    /// If left out, the login is the one of the session.
    pub passkey: Option<NewPasskey>,
    /// The signing key, encrypted under a secret that only the passkey gives.
    pub sealed_key: Option<String>,
    /// The id of one of the user's passkeys that has sealed it. That passkey is carried over to
    /// this key, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sealed_by: Option<String>,
    /// What the person knows it by, such as `Chrome on Windows`.
    pub device: String,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPasskey {
    pub id: String,
    /// What `getPublicKey()` answers: ES256, EdDSA or RS256.
    pub public_key: String,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Logins {
    pub logins: Vec<Login>,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Login {
    pub id: String,
    /// The id of its passkey; null for the company's account.
    pub passkey: Option<String>,
    pub sealed_key: Option<String>,
    pub device: String,
    pub created: Timestamp,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewInvitation {
    /// The user's name.
    pub user: Name,
    /// Invites this organisation as a hosted member, with the user as its admin. By default, the
    /// user is of the caller's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organisation: Option<Name>,
    /// For a new user. They count only when an enrolment with them is signed.
    #[serde(default)]
    pub roles: BTreeSet<Role>,
    pub display_name: Option<String>,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Invitations {
    pub invitations: Vec<Invitation>,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Invitation {
    pub user: Identity,
    pub roles: BTreeSet<Role>,
    pub display_name: Option<String>,
    pub invited_by: Identity,
    pub expires: Timestamp,
    /// The key of whoever has accepted it. Enrol the user with it, or replace the user's key by it.
    pub public_key: Option<PublicKey>,
    /// The account at the provider with which it was accepted: its e-mail address, user name or
    /// subject.
    pub account: Option<String>,
    /// The request of an organisation that has accepted. Sign it as the change `join`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<Join>,
    /// Whether it is for an organisation that is a member already, which accepts with its recovery
    /// key.
    #[serde(default, skip_serializing_if = "is_false")]
    pub moves: bool,
}
