//! The kinds of problems, each with its status, title, meaning and advice.

use minidlt_protocol::transaction::Refusal;

/// The title of all problems that refuse a transaction.
const REFUSED: &str = "The transaction was refused";

macro_rules! kinds {
    ($($(#[doc = $meaning:literal])+ $kind:ident($name:literal, $status:literal, $title:expr) => $advice:literal,)+) => {
        /// What went wrong, for programs. Each has a class in the clients for Python and
        /// TypeScript.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum ProblemKind {
            $($(#[doc = $meaning])+ $kind,)+
        }

        const ROWS: &[KindDescription] = &[$(KindDescription {
            kind: ProblemKind::$kind,
            name: $name,
            status: $status,
            title: $title,
            meaning: concat!($($meaning),+),
            advice: $advice,
        }),+];
    };
}

struct KindDescription {
    kind: ProblemKind,
    name: &'static str,
    status: u16,
    title: &'static str,
    meaning: &'static str,
    advice: &'static str,
}

kinds! {
    /// A parameter or the body is wrong.
    BadRequest("bad-request", 400, "The request is not understood") =>
        "Correct the request: the detail says how.",
    /// The caller presented no client certificate.
    CertificateRequired("certificate-required", 401, "Who asks is not known") =>
        "Present a member's certificate.",
    /// The caller has no session or valid token for the sign-in address.
    SignInRequired("sign-in-required", 401, "Nobody is signed in") =>
        "Sign in, or get a new token from the provider.",
    /// The passkey, link, invitation or provider's response is invalid.
    SignInRefused("sign-in-refused", 403, "The sign-in was refused") =>
        "Start again, or ask for a new invitation.",
    /// A signed-in user requested an unsigned change without confirming it.
    ConfirmationRequired("confirmation-required", 403, "The signing key must confirm this")
        => "Send the header `minidlt-confirmation`, or use a certificate.",
    /// The caller's certificate or roles do not permit it, or the request comes from another site.
    Forbidden("forbidden", 403, "The caller may not do this")
        => "Check the caller's roles, or add the site to `api_origins`.",
    /// This node has no such path, block, transaction or entry.
    NotFound("not-found", 404, "There is no such thing") =>
        "Check the name, and whether the node has the block yet.",
    /// The path exists, but not with this method.
    MethodNotAllowed("method-not-allowed", 405, "The path does not take this method")
        => "Use a method listed in the `Allow` header.",
    /// The body did not arrive in time.
    RequestTimeout("request-timeout", 408, "The request took too long to come") =>
        "Check the caller's connection.",
    /// The transaction is committed, but the next block, which certifies its result, is not.
    ReceiptNotReady("receipt-not-ready", 409, "The receipt is not ready") =>
        "Try again in a moment.",
    /// A proof was requested before the first block, or a statement for a time after the last one.
    NothingCertified("nothing-certified", 409, "There is nothing to prove it by yet")
        => "Try again when a block is committed.",
    /// The same work is already in progress, or the proposal to be ended has been submitted.
    Busy("busy", 409, "This is already under way") => "Wait for its outcome.",
    /// The query would have to read too many transactions without an index.
    NotIndexed("not-indexed", 409, "The node has no index for the question")
        =>
            "Add one of `fields` to the setting `indexes`, try another node, or search fewer \
             blocks.",
    /// Several organisations have a record with this key, and the caller's has none. Or the name
    /// is both `KEY@OWNER` and one of the caller's own keys.
    AmbiguousKey("ambiguous-key", 409, "The key names several records") =>
        "Name the owner, as in `KEY@OWNER`, or the holders.",
    /// A backup with this name already exists.
    BackupExists("backup-exists", 409, "There is a backup of this name") =>
        "Choose another name, or remove it.",
    /// The body is larger, or a sequence longer, than this route accepts.
    PayloadTooLarge("payload-too-large", 413, "The request is too large") => "Send less at once.",
    /// The route does not accept this content type.
    UnsupportedMediaType("unsupported-media-type", 415, "The content type is not accepted")
        => "Set the header `Content-Type` to one that the detail names.",
    /// The file is not the one that the private record names.
    BadAttachment("bad-attachment", 422, "The attachment was refused")
        => "The file changed after signing: submit the record again.",
    /// A decline, a remark or a replacement is too long, is not signed, or is not permitted for its
    /// author.
    BadNote("bad-note", 422, "The note was refused") => "The detail says what is permitted.",
    /// A queried function failed, wrote, trapped or exceeded a limit.
    ContractFailed("contract-failed", 422, "The contract's function gave no answer")
        => "Check the arguments, or ask the contract's author.",
    /// Following the record's links would read too many records.
    TooManyLinks("too-many-links", 422, "The links lead too far for one walk")
        => "Ask with `depth=1`, and again for each record that is found, all as of one `height`.",
    /// The node, or the caller's organisation there, is at a limit that the detail names.
    TooManyRequests("too-many-requests", 429, "The node is busy")
        =>
            "Try again later, or use more nodes. For requests, raise `limits.requests`; for \
             proposals, have old ones withdrawn.",
    /// One caller uses its whole share of a limit. Others are still served. For a stream of events,
    /// the status is 503.
    CallerShareFull("caller-share-full", 429, "The caller has its whole share in use")
        => "Send fewer requests at once, and read the answers.",
    /// The node failed.
    Internal("internal", 500, "The node failed; its log says more") =>
        "Ask its operator to check the log.",
    /// The node is catching up, is stopping, is overloaded, or lacks a private record. With
    /// `gaps`, it has already waited for those records.
    NotReady("not-ready", 503, "The node cannot answer now")
        => "Try another node, or try again later. See `/readyz` and `minidlt status`.",
    /// The node has reached its limit of streams.
    TooManySubscribers("too-many-subscribers", 503, "No more streams of events")
        => "Try another node, or raise `limits.subscribers`.",
    /// A holder is still fetching the attachments of a record.
    AttachmentsOnTheirWay("attachments-on-their-way", 503, "The attachments are on their way to the holders")
        => "Submit the same transaction again.",

    /// The transaction is malformed or not canonically encoded.
    MalformedTransaction("malformed-transaction", 400, REFUSED) =>
        "Correct the program that made it.",
    /// The transaction exceeds the size limit.
    OversizedTransaction("oversized-transaction", 413, REFUSED) =>
        "Put fewer or smaller records into it.",
    /// It was signed for another network.
    WrongNetwork("wrong-network", 422, REFUSED) => "Check the genesis that the program uses.",
    /// The transaction has expired.
    ExpiredTransaction("expired-transaction", 422, REFUSED)
        => "Check the author's clock. Unless it is committed, sign it again.",
    /// The transaction is dated in the future.
    FarFutureTransaction("far-future-transaction", 422, REFUSED) =>
        "Check the author's clock, or submit it later.",
    /// The author's signature is invalid.
    BadSignature("bad-signature", 422, REFUSED) => "Check the key, and what is signed.",
    /// Its ECDSA signature has a high S.
    HighSSignature("high-s-signature", 422, REFUSED)
        => "Normalise S, or submit the transaction alone so that the node does it.",
    /// An endorsement is invalid or duplicated.
    BadEndorsement("bad-endorsement", 422, REFUSED) => "Have it endorsed again.",
    /// The two statements do not prove equivocation.
    BadEvidence("bad-evidence", 422, REFUSED) => "Correct the program that made it.",
    /// Its author is not an active member.
    UnknownAuthor("unknown-author", 403, REFUSED) => "See `minidlt user show NAME@ORG`.",
    /// A node signed an operation reserved for users.
    NodeAuthor("node-author", 403, REFUSED) => "Sign it as a user.",
    /// Its author is suspended or revoked.
    AuthorStanding("author-standing", 403, REFUSED) => "See `minidlt user show NAME@ORG`.",
    /// Its author lacks the role that it needs.
    RoleMissing("role-missing", 403, REFUSED) => "Ask an admin of the author's organisation.",
    /// This node is not one of the author's gateways.
    GatewayNotPermitted("gateway-not-permitted", 403, REFUSED)
        => "Submit it to one of those in `minidlt user show NAME@ORG`.",
    /// Only members of the organisation that it concerns may do this.
    OtherOrganisation("other-organisation", 403, REFUSED) => "Have one of them sign it.",
    /// Endorsements are missing. The detail names them, and `endorsers` says why peers gave none.
    PolicyNotMet("policy-not-met", 403, REFUSED) => "Get them, or propose the transaction.",
    /// No policy requires this endorsement.
    EndorsementNotNeeded("endorsement-not-needed", 403, REFUSED) => "Remove it.",
    /// The key of a signer was replaced since it signed.
    KeyReplaced("key-replaced", 409, REFUSED) => "Sign it with the current key.",
    /// A signature that the transaction needs was withdrawn on the ledger.
    SignatureWithdrawn("signature-withdrawn", 409, REFUSED) => "Make a new transaction.",
    /// The author may not withdraw this signature.
    WithdrawalNotPermitted("withdrawal-not-permitted", 403, REFUSED)
        => "Ask the signer, or an admin of that organisation.",
    /// It is on the ledger. Submitting it again returns its status instead of this error.
    AlreadyCommitted("already-committed", 409, REFUSED) => "Nothing.",
    /// It is waiting for a block. Submitting it again returns its status instead of this error.
    AlreadyPending("already-pending", 409, REFUSED) => "Nothing.",
    /// Too many transactions are waiting for a block.
    MempoolFull("mempool-full", 429, REFUSED) =>
        "Submit more slowly. Check whether blocks are committed.",
    /// Too many transactions of this author or its organisation are waiting for a block.
    UserShareFull("user-share-full", 429, REFUSED) => "Submit more slowly.",
    /// Too many transactions are waiting for endorsements from peers.
    CollectingFull("collecting-full", 429, REFUSED) =>
        "Submit more slowly. Check whether the peers answer.",
    /// Too many transactions of this caller are waiting for endorsements from peers.
    CollectingShareFull("collecting-share-full", 429, REFUSED) => "Submit more slowly.",
    /// There is no such record type.
    UnknownRecordType("unknown-record-type", 422, REFUSED) => "See `minidlt record-type list`.",
    /// The record type is suspended.
    RecordTypeSuspended("record-type-suspended", 409, REFUSED) =>
        "See `minidlt record-type show NAME`.",
    /// A record does not match the schema of its type, or fails a check. The detail names the
    /// record, the place and the reason.
    RecordDoesNotFit("record-does-not-fit", 422, REFUSED)
        => "Correct the record, or compare the program with the current type.",
    /// The operation `revise` is required for keyed records, and not allowed for others.
    WrongOperation("wrong-operation", 422, REFUSED) => "See `minidlt record-type show NAME`.",
    /// A record's key is missing, is too long, would change, or appears twice.
    BadRecordKey("bad-record-key", 422, REFUSED) => "Correct the record.",
    /// A record with this key already exists.
    RecordExists("record-exists", 409, REFUSED) => "Compare the two. Amend it, or use another key.",
    /// The record is permanently cancelled or purged.
    RecordCancelled("record-cancelled", 409, REFUSED) => "Make a new one with another key.",
    /// A row would restore an earlier revision of its record.
    EarlierRevision("earlier-revision", 409, REFUSED)
        => "Use a newer sheet, or force the load (`--force`; `force` in the clients).",
    /// A row would be public, and its organisation holds a private record or proposal with its key.
    HeldPrivately("held-privately", 409, REFUSED) =>
        "Name the holders. To publish it permanently, force the load as public only.",
    /// A record would be public where private ones are in use, and its user has not said that it is
    /// meant to be.
    MayBePrivate("may-be-private", 409, REFUSED) =>
        "Name its holders, or say that it is public only (`--private-to`, `--public-only`).",
    /// An edit would agree to a payment that its user has not stated.
    ConsentRequired("consent-required", 409, REFUSED) =>
        "Give consent, or change the record without agreeing (`--consent`, `--no-consent`).",
    /// A row's new key looks like another key, or like one that a spreadsheet has damaged.
    SuspiciousKey("suspicious-key", 409, REFUSED) =>
        "Correct the key. If it is intended, set accept_keys.",
    /// An amendment changes a field that the type declares as fixed.
    FixedField("fixed-field", 422, REFUSED) =>
        "Leave it as it is, or cancel the record and make a new one.",
    /// The type's states do not allow this value, or this step.
    BadStep("bad-step", 422, REFUSED) => "The detail says what they allow.",
    /// A reference names a record that is missing or cancelled, or a key that several organisations
    /// have.
    BadReference("bad-reference", 409, REFUSED) => "Correct it, or submit that record first.",
    /// The key, references, states or indexes of a record type are not accepted.
    BadRecordType("bad-record-type", 422, REFUSED) => "Correct it: the detail says how.",
    /// A request to join or to move is not accepted, or a hosted member cannot do this.
    BadJoin("bad-join", 422, REFUSED) => "Do as the detail says.",
    /// The definition of a book is not accepted.
    BadBook("bad-book", 422, REFUSED) => "Correct it: the detail says how.",
    /// An amount, account or asset that a record moves is missing or invalid.
    BadMove("bad-move", 422, REFUSED) => "Correct the record.",
    /// The `consent` of an edit does not fit its moves, or its author is not a party.
    BadConsent("bad-consent", 422, REFUSED) =>
        "Compare the row, and copy `consent` from the answer.",
    /// An account has less available than the transaction needs.
    Shortfall("shortfall", 409, REFUSED) => "Lower the amount, or fund the account first.",
    /// The name is taken. Names cannot be reused.
    AlreadyThere("already-there", 409, REFUSED) => "Choose another one.",
    /// There is no such entry or record to change.
    NotThere("not-there", 409, REFUSED) => "Review the current state, and sign again.",
    /// The change was made for an earlier revision.
    StaleRevision("stale-revision", 409, REFUSED) => "Review the current state, and sign again.",
    /// The member is permanently revoked.
    Revoked("revoked", 409, REFUSED) => "Enrol it under another name.",
    /// It would change nothing.
    NoChange("no-change", 409, REFUSED) => "No action is needed.",
    /// Another member has or had this key.
    KeyTaken("key-taken", 409, REFUSED) => "Make a new key.",
    /// Another node has this address.
    AddressTaken("address-taken", 409, REFUSED) => "Choose another one.",
    /// There is no such organisation.
    UnknownOrganisation("unknown-organisation", 422, REFUSED) => "See `minidlt organisation list`.",
    /// A gateway is not an active node of this network.
    UnknownGateway("unknown-gateway", 422, REFUSED) => "See `minidlt node list`.",
    /// A node's address is not `host:port`.
    BadAddress("bad-address", 422, REFUSED) => "Correct it.",
    /// A user or node would have no role.
    NoRole("no-role", 422, REFUSED) => "Give it one.",
    /// The time for a node's former key is wrong, or there is no new key.
    BadFormerKey("bad-former-key", 422, REFUSED) => "The detail says what is allowed.",
    /// The policy is malformed, too large, or could never be met.
    BadPolicy("bad-policy", 422, REFUSED) => "Correct it: the detail says how.",
    /// The certificate cannot be an organisation's CA.
    BadCa("bad-ca", 422, REFUSED) => "The detail says why.",
    /// The rules in force are too old for a key of this kind.
    KeyKind("key-kind", 422, REFUSED) => "Use another kind, or see `minidlt rules adopt`.",
    /// The JSON Schema of a record type is not accepted.
    BadSchema("bad-schema", 422, REFUSED) => "Correct it: the detail says how.",
    /// An organisation would have no active admin.
    NoAdminLeft("no-admin-left", 422, REFUSED) => "Enrol another one first.",
    /// The network would have no validator.
    NoOrdererLeft("no-orderer-left", 422, REFUSED) => "Enrol another one first.",
    /// The ledger has reached its limit for entries of this kind.
    TooMany("too-many", 422, REFUSED) => "The detail names the limit.",
    /// There is no such contract.
    UnknownContract("unknown-contract", 422, REFUSED) => "See `minidlt contract list`.",
    /// The contract is only proposed, or is disabled.
    ContractNotActive("contract-not-active", 409, REFUSED) => "Have it approved or enabled.",
    /// The contract has no such function.
    UnknownFunction("unknown-function", 422, REFUSED) => "See `minidlt contract show NAME`.",
    /// The author may not call this contract.
    NotAnInvoker("not-an-invoker", 403, REFUSED) =>
        "See `invokers` in `minidlt contract show NAME`.",
    /// What it approves or withdraws is not proposed any more.
    NotProposed("not-proposed", 409, REFUSED) => "Review the current state, and sign again.",
    /// The contract's module is not accepted. The detail says why.
    BadModule("bad-module", 422, REFUSED) => "Build it with the SDK, for the host interface.",
    /// An update asks for a migration, and the module has no function `migrate`.
    NoMigration("no-migration", 422, REFUSED) => "Add the function, or leave the migration out.",
    /// The rules in force do not support this yet. Before version 6, a node accepts only changes of
    /// the registry, withdrawals and evidence.
    RulesTooOld("rules-too-old", 409, REFUSED) =>
        "Have the members agree on newer ones: `minidlt rules`.",
    /// An organisation cannot hold the private record. The detail says why.
    UnfitHolder("unfit-holder", 409, REFUSED) => "Name other holders.",
    /// The author's organisation is not one of the holders.
    AuthorNoHolder("author-no-holder", 403, REFUSED) => "Name it as a holder.",
    /// This node does not belong to a holder, or lacks the content.
    GatewayNoHolder("gateway-no-holder", 403, REFUSED)
        => "Submit it with its content, to a node of the author's organisation.",
    /// The policy of the record type cannot be met for a private record with these holders.
    TypeNotPrivate("type-not-private", 409, REFUSED) => "The detail says what it needs.",
    /// The record would be public, and its type is private.
    TypeIsPrivate("type-is-private", 409, REFUSED) =>
        "Use a current client, and a node of your organisation.",
    /// The holders are not those that the type and the content name.
    WrongHolders("wrong-holders", 409, REFUSED) => "Leave the choice of holders to the type.",
    /// The readers are not those that the type gives for these holders.
    WrongReaders("wrong-readers", 409, REFUSED) => "Submit the rows again, with a current client.",
    /// A holder has a record with this key already, with other holders or in public.
    DuplicateKey("duplicate-key", 409, REFUSED) => "Amend that record, or use another key.",
    /// The content is not the one that the transaction names, or has another tag or other `needs`.
    BadPrivateContent("bad-private-content", 422, REFUSED) => "Correct the program that made it.",
    /// A holder has not confirmed that it has the content, or people have not agreed to destroy it.
    PrivateNotHeld("private-not-held", 403, REFUSED) =>
        "Check whether the holders' nodes are connected.",
    /// The node lacks the holders' secret for the keys of private records, or the revision that is
    /// to be replaced.
    PrivateNotHere("private-not-here", 503, REFUSED)
        => "Try again in a moment. Otherwise check whether any holder has it.",
    /// A share or purge does not match its private record.
    BadCustody("bad-custody", 409, REFUSED) => "The detail says why.",
    /// The private records and documents of the author's organisation have reached their quota, or
    /// the disk is nearly full.
    PrivateShareFull("private-share-full", 429, REFUSED)
        => "Raise `limits.private.organisation_bytes`, have old ones purged, or free disk space.",
    /// The node lacks the attachments that `missing` names.
    AttachmentMissing("attachment-missing", 409, REFUSED) =>
        "Send them, and submit the same transaction again.",
    /// An attachment, or the total of a record's attachments, exceeds this node's limit.
    AttachmentTooLarge("attachment-too-large", 413, REFUSED)
        => "Raise `limits.private.attachment_bytes`, or send less.",
}

impl ProblemKind {
    pub fn all() -> impl Iterator<Item = Self> {
        ROWS.iter().map(|row| row.kind)
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::all().find(|kind| kind.name() == name)
    }

    /// A test makes sure that each refusal of the protocol has a kind.
    pub fn of(refusal: &Refusal) -> Self {
        Self::named(refusal.kind()).unwrap_or(Self::Internal)
    }

    /// The last part of a problem's `type`, and its label in the metrics.
    pub fn name(self) -> &'static str {
        self.row().name
    }

    pub fn status(self) -> u16 {
        self.row().status
    }

    pub fn title(self) -> &'static str {
        self.row().title
    }

    pub fn meaning(self) -> &'static str {
        self.row().meaning.trim_start()
    }

    pub fn advice(self) -> &'static str {
        self.row().advice
    }

    /// Whether it says why a transaction was refused.
    pub fn is_refusal(self) -> bool {
        self.title() == REFUSED
    }

    /// The header `Retry-After` that it comes with, in seconds.
    pub fn retry_after_s(self) -> Option<u32> {
        match self {
            Self::Busy | Self::TooManySubscribers => Some(10),
            Self::ReceiptNotReady | Self::FarFutureTransaction => Some(1),
            _ => matches!(self.status(), 429 | 503).then_some(1),
        }
    }

    fn row(self) -> &'static KindDescription {
        &ROWS[self as usize]
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, fs, path::Path};

    use super::*;

    /// The names in the functions `kind` of the protocol's refusals.
    fn names_in(directory: &Path, names: &mut BTreeSet<String>) {
        for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                names_in(&path, names);
                continue;
            }
            let text = fs::read_to_string(&path).unwrap_or_default();
            let is_of_refusal = |block: &&str| {
                let name = block.split(' ').next().unwrap();
                name.ends_with("Refused") || name.ends_with("Refusal")
            };
            for block in text.split("\nimpl ").skip(1).filter(is_of_refusal) {
                let Some((_, body)) = block.split("\n}").next().unwrap().split_once("fn kind(")
                else {
                    continue;
                };
                let body = body.split("\n    }").next().unwrap();
                names.extend(body.split('"').skip(1).step_by(2).map(str::to_owned));
            }
        }
    }

    #[test]
    fn problem_kinds_are_those_of_the_protocols_refusals() {
        // Nodes or the client core give these, and no rule.
        let of_nodes = [
            minidlt_protocol::private::PrivateRefused::ATTACHMENTS,
            ProblemKind::HeldPrivately.name(),
            ProblemKind::MayBePrivate.name(),
            ProblemKind::ConsentRequired.name(),
            ProblemKind::SuspiciousKey.name(),
        ];
        let mut names = BTreeSet::from(of_nodes.map(str::to_owned));
        names_in(Path::new("../../protocol/rules/src"), &mut names);
        // A failing token says nothing about the transaction.
        names.remove(ProblemKind::NotReady.name());
        let kinds =
            ProblemKind::all().filter(|kind| kind.is_refusal()).map(|kind| kind.name().to_owned());
        assert_eq!(kinds.collect::<BTreeSet<_>>(), names);
    }
}
