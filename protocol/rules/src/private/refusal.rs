//! The reasons for refusing a private record.

use thiserror::Error;

use crate::{
    detail::ErrorDetail, keyed::EditRefusal, registry::VALUES_HIDDEN, schema::SchemaMismatch,
};
use minidlt_core::{
    private::PrivateError,
    types::{Identity, Name, RulesVersion},
};

const NOT_ALLOWED: &str = "the rules of its type do not allow this content of the private record";

/// Why a private record was refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum PrivateRefused {
    #[error(
        "private records are possible from version 2 of the rules on, and version {in_force} is \
         in force; the members can agree on newer ones (see minidlt rules adopt)"
    )]
    Rules { in_force: RulesVersion },
    #[error("{0} would hold this private record, and {1}")]
    Holder(Name, &'static str),
    #[error("{0} submits a private record that its own organisation would not hold")]
    Author(Identity),
    #[error("{0} does not hold this private record; submit it through a node of a holder")]
    Gateway(Identity),
    #[error(
        "only nodes of {0} know who of its users may share a private record; submit this through \
         one of them"
    )]
    ShareGateway(Name),
    #[error(
        "{0} may not read private records at this node, so it cannot submit one with a key here; \
         use a node of its organisation, and see the setting `private.readers` there"
    )]
    Reader(Identity),
    #[error(
        "the policy of record type '{0}' looks into records; such records can be private from \
         version 3 of the rules on (see minidlt rules adopt)"
    )]
    TypePolicy(Name),
    #[error(
        "record type '{name}' needs signatures that the holders of this private record cannot \
         give: {missing}; others cannot see what they would sign"
    )]
    TypeHolders { name: Name, missing: String },
    #[error("signatures are missing for the private record: {missing}")]
    NotHeld { missing: String },
    #[error("it would change nothing: {0}")]
    Custody(&'static str),
    #[error(
        "the private records and documents of {0} take all the room that this node has for them \
         (limits.private.organisation_bytes), or those that wait for their commit take 1 GiB: \
         these go when their transactions expire"
    )]
    Full(Name),
    #[error(
        "the disk of this node is nearly full, so it takes no private records or documents until \
         its operator makes room"
    )]
    DiskFull,
    #[error("attachments are still missing: {}", .0.join(", "))]
    Attachments(Vec<String>),
    #[error("attachment {name:?} has {bytes} bytes, and this node takes {limit}")]
    LargeAttachment { name: String, bytes: u64, limit: u64 },
    #[error("the attachments have {bytes} bytes together, and a node takes {limit} of a record")]
    ManyAttachments { bytes: u64, limit: u64 },
    #[error("the content has another root than the one that was signed")]
    Root,
    #[error("the content names {0} as the author, who did not sign this")]
    ContentAuthor(Identity),
    #[error(transparent)]
    Content(#[from] PrivateError),
    #[error("the private record does not fit its content: {0}")]
    Claim(&'static str),
    #[error(
        "this node lacks the holders' secret, an earlier revision, or a record that may have this \
         key. If it is still getting that, or rebuilding its index, try again in a moment. \
         Otherwise see minidlt private missing. If the secret is lost, or from before a recovery, \
         make a type with another name"
    )]
    NotHere,
    /// The texts of this and of the conflicts in [`Self::Edit`] are in results: do not change them.
    #[error("{}", Self::SECRET_TAKEN.1)]
    SecretTaken,
    #[error("the private record: {0}")]
    Edit(Box<EditRefusal>),
    #[error(
        "its `readers` are not those that its type gives for these holders; compare and sign it \
         again"
    )]
    Readers,
    #[error(
        "its holders are not those that its type and its content name; leave the choice of holders \
         to the type"
    )]
    OtherHolders,
    #[error(
        "a record with this key exists already, with other holders or in public; amend that, or \
         use another key"
    )]
    Duplicate,
    #[error("the key names several private records, held by {0}; name the holders")]
    Ambiguous(String),
    #[error(
        "its public edits need people of organisations that would not see the batch; propose those \
         edits separately"
    )]
    Outsiders,
    #[error(
        "a check of its type stops holding before the transaction expires; sign it with a shorter \
         lifetime"
    )]
    Lifetime,
    #[error(
        "it moves more than one decision of its keeper can hold; submit fewer rows at once, or \
         split the record"
    )]
    ManyMoves,
    /// `at` counts the edits of a batch, and then its private records.
    #[error("record {at}: {reason}")]
    Row { at: usize, reason: Box<Self> },
}

impl From<EditRefusal> for PrivateRefused {
    fn from(refusal: EditRefusal) -> Self {
        Self::Edit(refusal.into())
    }
}

impl PrivateRefused {
    /// The kind of [`Self::Attachments`].
    pub const ATTACHMENTS: &str = "attachment-missing";
    /// Only reading has this kind.
    const AMBIGUOUS: &str = "ambiguous-key";
    pub(crate) const SECRET_TAKEN: (&str, &str) =
        ("secret-exists", "these holders have a secret for this type already");

    /// Adds the row, if it is in a batch.
    pub fn in_row(self, row: Option<usize>) -> Self {
        match row {
            Some(at) => Self::Row { at, reason: self.into() },
            None => self,
        }
    }

    /// Returns the refusal without its row.
    pub fn cause(&self) -> &Self {
        if let Self::Row { reason, .. } = self { reason } else { self }
    }

    /// Its message for logs and other nodes, which quotes no key and no content.
    pub fn redacted(&self) -> String {
        match self {
            Self::Row { at, reason } => format!("record {at}: {}", reason.redacted()),
            Self::Edit(edit) => match &**edit {
                EditRefusal::NoKeeper(_) | EditRefusal::MixedKeepers(_) | EditRefusal::Purged => {
                    edit.to_string()
                }
                EditRefusal::Schema(SchemaMismatch::Check(error))
                    if error.values.contains_key(VALUES_HIDDEN) =>
                {
                    error.message.clone()
                }
                // Only a keeper tells this to another organisation.
                EditRefusal::UnreadableTarget { field, .. } => format!(
                    "'{field}' names a record that the keeper does not have, or that the author \
                     may not name; the keeper must hold or read each record that a check reads, or \
                     get a share of it"
                ),
                _ => NOT_ALLOWED.into(),
            },
            Self::Ambiguous(_) => NOT_ALLOWED.into(),
            Self::Content(_) => "the content of the private record is malformed".into(),
            _ => self.to_string(),
        }
    }

    /// This error as data. Never empty.
    pub fn details(&self) -> Vec<ErrorDetail> {
        match self {
            Self::Edit(refusal) => refusal.details(),
            Self::Row { at, reason } => reason
                .details()
                .into_iter()
                .map(|error| error.with("index", at).with("record", &"private"))
                .collect(),
            Self::SecretTaken => vec![ErrorDetail::new(Self::SECRET_TAKEN.0, self)],
            _ => vec![ErrorDetail::new(self.kind(), self)],
        }
    }

    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Rules { .. } => "rules-too-old",
            Self::Holder(..) => "unfit-holder",
            Self::Author(_) => "author-no-holder",
            Self::Gateway(_) | Self::ShareGateway(_) | Self::Reader(_) => "gateway-no-holder",
            Self::TypePolicy(_) | Self::TypeHolders { .. } | Self::Outsiders => "type-not-private",
            Self::NotHeld { .. } => "private-not-held",
            Self::Custody(_) => "bad-custody",
            Self::Full(_) | Self::DiskFull => "private-share-full",
            Self::Attachments(_) => Self::ATTACHMENTS,
            Self::LargeAttachment { .. } | Self::ManyAttachments { .. } => "attachment-too-large",
            Self::Root | Self::ContentAuthor(_) | Self::Content(_) | Self::Claim(_) => {
                "bad-private-content"
            }
            Self::NotHere => "private-not-here",
            Self::SecretTaken => "record-exists",
            Self::Edit(refusal) => refusal.kind(),
            Self::Readers => "wrong-readers",
            Self::OtherHolders => "wrong-holders",
            Self::Duplicate => "duplicate-key",
            Self::Ambiguous(_) => Self::AMBIGUOUS,
            Self::Lifetime => "record-does-not-fit",
            Self::Row { at: 1.., reason }
                if matches!(
                    &**reason,
                    Self::Edit(edit) if edit.is_out_of_fuel()
                ) =>
            {
                "oversized-transaction"
            }
            Self::ManyMoves => "oversized-transaction",
            Self::Row { reason, .. } => reason.kind(),
        }
    }
}
