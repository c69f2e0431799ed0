//! The logins and invitations of an organisation, and of those that it hosts. They have nothing
//! with which one could sign in, or sign.

mod replication;
mod store;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use minidlt_protocol::{
    crypto::PublicKey,
    governance::Join,
    registry::Role,
    types::{Hash, Identity, InvalidName, Name, Timestamp},
};
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use self::store::LoginStore;
use crate::clock;

/// Limit: the time to accept and to confirm an invitation. A login whose key the ledger lacks is
/// forgotten then, too.
pub const INVITATION_TIME: Duration = Duration::from_secs(7 * 86_400);
/// Limit: invitations that are open at a node; of a hosted member, a 64th. Beyond it: 429.
const INVITATIONS: usize = 1_000;
/// Limit: logins at a node; of a hosted member, a 64th. Beyond it: 429.
const LOGINS: usize = 16_384;
/// Limit: logins of one user. Beyond it: 429.
const LOGINS_OF_ONE: usize = 32;
const HOSTED_SHARE: usize = 64;

#[derive(Debug, Error)]
pub enum LoginError {
    #[error("this sign-in is that of the user {0}; use another")]
    Taken(UserName),
    #[error("a user has at most {LOGINS_OF_ONE} logins, a hosted member {}, and a node {LOGINS}; \
             remove one", LOGINS / HOSTED_SHARE)]
    TooManyLogins,
    #[error(
        "a node has at most {INVITATIONS} open invitations, and a hosted member {}; withdraw one",
        INVITATIONS / HOSTED_SHARE
    )]
    TooManyInvitations,
    #[error("nothing is changed, since the logins cannot be written; the node's log says why")]
    Unwritten,
}

/// `NAME` for a user of the node's organisation, as earlier releases stored it, and
/// `NAME@ORGANISATION` for others.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct UserName {
    hosted: Option<Name>,
    name: Name,
}

impl UserName {
    pub fn new(user: &Identity, own: &Name) -> Self {
        Self {
            hosted: (user.organisation != *own).then(|| user.organisation.clone()),
            name: user.name.clone(),
        }
    }

    pub fn identity(&self, own: &Name) -> Identity {
        Identity::new(self.name.clone(), self.hosted.as_ref().unwrap_or(own).clone())
    }

    pub fn is_hosted(&self) -> bool {
        self.hosted.is_some()
    }

    /// Whether the node, or this user's organisation, has no room for one more.
    fn finds_full<'a>(&self, all: impl ExactSizeIterator<Item = &'a Self>, limit: usize) -> bool {
        all.len() >= limit
            || (self.is_hosted()
                && all.filter(|one| one.hosted == self.hosted).count() >= limit / HOSTED_SHARE)
    }
}

impl From<Name> for UserName {
    fn from(name: Name) -> Self {
        Self { hosted: None, name }
    }
}

impl TryFrom<String> for UserName {
    type Error = InvalidName;

    fn try_from(text: String) -> Result<Self, InvalidName> {
        text.parse()
    }
}

impl std::str::FromStr for UserName {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, InvalidName> {
        let (name, hosted) = text.split_once('@').unzip();
        Ok(Self {
            hosted: hosted.map(str::parse).transpose()?,
            name: name.unwrap_or(text).parse()?,
        })
    }
}

impl From<UserName> for String {
    fn from(user: UserName) -> Self {
        user.to_string()
    }
}

impl std::fmt::Display for UserName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.name)?;
        self.hosted.iter().try_for_each(|organisation| write!(f, "@{organisation}"))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Credential {
    Passkey { id: String, public_key: String },
    Account { issuer: String, subject: String },
}

impl Credential {
    pub fn passkey(&self) -> Option<&str> {
        match self {
            Self::Passkey { id, .. } => Some(id),
            Self::Account { .. } => None,
        }
    }
}

/// Whoever holds the credential is this user, while the ledger has this signing key for the user.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Login {
    pub id: String,
    pub credential: Credential,
    pub user: UserName,
    pub public_key: PublicKey,
    pub sealed_key: Option<String>,
    pub device: String,
    pub created: Timestamp,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Invitation {
    /// The digest of its token, until it is accepted.
    pub token: Option<Hash>,
    /// The user's key when it was made. It is over when the ledger has another.
    pub replaces: Option<PublicKey>,
    pub roles: BTreeSet<Role>,
    pub display_name: Option<String>,
    pub invited_by: Identity,
    pub expires: Timestamp,
    pub public_key: Option<PublicKey>,
    pub account: Option<String>,
    /// What the admin of an invited organisation has signed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<Join>,
}

impl Invitation {
    fn is_open(&self, on_ledger: Option<PublicKey>) -> bool {
        let is_confirmed = self.public_key.is_some() && self.public_key == on_ledger;
        self.replaces == on_ledger && !is_confirmed && clock::now() < self.expires
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Logins {
    pub logins: Vec<Login>,
    pub invitations: BTreeMap<UserName, Invitation>,
    /// When each was last changed or removed: see [`replication`].
    #[serde(default)]
    changed: BTreeMap<String, Timestamp>,
}

impl Logins {
    /// They are all of one user.
    pub fn with<'a>(&'a self, credential: &'a Credential) -> impl Iterator<Item = &'a Login> {
        let all = self.logins.iter().filter(move |login| login.credential == *credential);
        // Two nodes may each have given it to another user.
        let user = all.clone().next().map(|first| &first.user);
        all.filter(move |login| Some(&login.user) == user)
    }

    pub fn with_passkey(&self, id: &str) -> Option<&Login> {
        self.logins.iter().find(|login| login.credential.passkey() == Some(id))
    }

    /// The user's invitation, if it is open or waits to be confirmed.
    pub fn invitation(&self, user: &UserName, on_ledger: Option<PublicKey>) -> Option<&Invitation> {
        self.invitations.get(user).filter(|invitation| invitation.is_open(on_ledger))
    }

    /// It takes the place of one with the same credential and key.
    pub fn add(&mut self, login: Login) -> Result<(), LoginError> {
        if let Some(other) = self.with(&login.credential).find(|other| other.user != login.user) {
            return Err(LoginError::Taken(other.user.clone()));
        }
        self.logins.retain(|other| {
            (&other.credential, other.public_key) != (&login.credential, login.public_key)
        });
        let own = self.logins.iter().filter(|other| other.user == login.user).count();
        if own >= LOGINS_OF_ONE
            || login.user.finds_full(self.logins.iter().map(|one| &one.user), LOGINS)
        {
            return Err(LoginError::TooManyLogins);
        }
        self.logins.push(login);
        Ok(())
    }

    pub fn invite(&mut self, user: UserName, invitation: Invitation) -> Result<(), LoginError> {
        self.withdraw(&user);
        if user.finds_full(self.invitations.keys(), INVITATIONS) {
            return Err(LoginError::TooManyInvitations);
        }
        self.invitations.insert(user, invitation);
        Ok(())
    }

    /// Removes an invitation with the logins that accepting it has made. Returns whether there was
    /// one.
    pub fn withdraw(&mut self, user: &UserName) -> bool {
        let Some(invitation) = self.invitations.remove(user) else { return false };
        self.logins
            .retain(|login| login.user != *user || Some(login.public_key) != invitation.public_key);
        true
    }

    /// Forgets what counts no more. `key_of` tells the ledger's key of a user who is not revoked.
    pub fn prune(&mut self, key_of: impl Fn(&UserName) -> Option<PublicKey>) {
        let old = clock::now().minus_millis(INVITATION_TIME.as_secs() * 1_000);
        self.invitations.retain(|user, invitation| invitation.is_open(key_of(user)));
        self.logins
            .retain(|login| old < login.created || key_of(&login.user) == Some(login.public_key));
    }
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::crypto::SecretKey;

    use super::*;

    fn key(seed: u8) -> PublicKey {
        SecretKey::from_bytes(&[seed; 32]).unwrap().public_key()
    }

    fn login(user: &str, subject: usize) -> Login {
        let credential =
            Credential::Account { issuer: String::new(), subject: subject.to_string() };
        let user = user.parse().unwrap();
        let id = String::new();
        let device = String::new();
        Login {
            id,
            credential,
            user,
            public_key: key(1),
            sealed_key: None,
            device,
            created: clock::now(),
        }
    }

    #[test]
    fn credential_has_one_user_and_a_user_few_credentials() {
        let mut logins = Logins::default();
        let taken = (0..10 * LOGINS_OF_ONE)
            .filter(|subject| logins.add(login("a", *subject)).is_ok())
            .count();
        assert_eq!(taken, LOGINS_OF_ONE);
        assert!(logins.add(login("b", 0)).is_err());
        assert!(logins.add(login("b", taken)).is_ok());
        logins.logins.resize(LOGINS, login("a", 0));
        assert!(logins.add(login("c", taken + 1)).is_err());
    }

    #[test]
    fn login_outlasts_a_restart_and_not_its_key() {
        let directory = tempfile::tempdir().unwrap();
        let open = || LoginStore::open(directory.path());
        let old = Login {
            created: clock::now().minus_millis(INVITATION_TIME.as_secs() * 1_000),
            ..login("a", 0)
        };
        open().unwrap().change(|logins| logins.add(old)).unwrap();
        let left = |on_ledger| {
            open()
                .unwrap()
                .change(|all| {
                    all.prune(|_| Some(on_ledger));
                    Ok::<_, LoginError>(all.logins.len())
                })
                .unwrap()
        };
        assert_eq!([left(key(1)), left(key(2)), left(key(1))], [1, 0, 0]);

        std::fs::write(directory.path().join("logins.json"), "{").unwrap();
        assert!(open().err().unwrap().to_string().contains("logins.json cannot be read"));
    }
}
