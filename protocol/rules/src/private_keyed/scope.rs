//! Where the state has the entries of private records with a key.

use crate::{keyed::TAGS, private::PrivateRecord};
use minidlt_core::{
    codec,
    sha256::sha256,
    types::{Hash, Name},
};
use minidlt_state::{self as state, StateError, StateReader, StateRow};

/// Limit: most lists of holders of one type in which a node looks for the key of a row that is to
/// be public. It does not look in further ones.
pub const MAX_SCOPES: usize = 4_096;

/// The records among which a key is unique, and which have one secret.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Scope {
    pub record_type: Name,
    /// The holders of a record's first revision, in order.
    pub holders: Vec<Name>,
}

impl Scope {
    /// `None` if the record has no key.
    pub fn of(private: &PrivateRecord) -> Option<Self> {
        let record_type = private.keyed.and(private.record_type.clone())?;
        let first = if private.first_holders.is_empty() {
            &private.holders
        } else {
            &private.first_holders
        };
        Some(Self { record_type, holders: first.clone() })
    }

    /// What tells the record with this tag from all others. It covers the holders, so others cannot
    /// take a tag that they see on its way.
    pub fn record(&self, tag: &Hash) -> Hash {
        sha256(&[&codec::encode(&(&self.record_type, &self.holders, tag))])
    }

    /// Returns the hash that identifies a revision's record, or `None` if it has no key.
    pub fn record_of(private: &PrivateRecord) -> Option<Hash> {
        Some(Self::of(private)?.record(private.keyed?.tag()?))
    }

    /// The key of a revision in the state; without a tag, that of the secret. This names the
    /// holders, so the scopes of a type can be listed.
    pub fn state_key(&self, tag: Option<&Hash>, revision: u64) -> Vec<u8> {
        self.keys(tag).of(revision)
    }

    /// Whether this is the key of a revision. Its value never changes.
    pub fn is_revision_key(key: &[u8]) -> bool {
        let rest = key.strip_prefix(TAGS.as_bytes()).unwrap_or_default();
        let Some(record) = rest.first_chunk::<{ 2 * size_of::<Hash>() }>() else { return false };

        // `all` would branch on each random digit, which the processor cannot predict.
        record.iter().fold(true, |is_hex, digit| is_hex & digit.is_ascii_hexdigit())
    }

    pub(super) fn keys(&self, tag: Option<&Hash>) -> RevisionKeys {
        let Self { record_type, holders } = self;
        RevisionKeys(match tag {
            Some(tag) => [TAGS, &self.record(tag).to_string()].concat(),
            None => {
                secrets_of(record_type)
                    + &holders.iter().map(Name::as_str).collect::<Vec<_>>().join(",")
            }
        })
    }

    /// Whether any holders have a secret for a type. Otherwise it has no private records.
    pub fn exists_for(
        reader: &(impl StateReader + ?Sized),
        record_type: &Name,
    ) -> Result<bool, StateError> {
        let from = secrets_of(record_type).into_bytes();
        Ok(!state::range(reader, u64::MAX, &from, &[from.as_slice(), &[u8::MAX]].concat(), 1)?
            .is_empty())
    }

    /// Returns the scopes of a type that have a secret, and whose holders include `holder`.
    pub fn all(
        reader: &(impl StateReader + ?Sized),
        record_type: &Name,
        holder: &Name,
    ) -> Result<Vec<Self>, StateError> {
        let from = secrets_of(record_type).into_bytes();
        let rows = state::range(
            reader,
            u64::MAX,
            &from,
            &[from.as_slice(), &[u8::MAX]].concat(),
            MAX_SCOPES,
        )?;
        let scope = |(key, _): &StateRow| {
            let (holders, _) = std::str::from_utf8(key.get(from.len()..)?).ok()?.split_once('/')?;
            let holders: Vec<Name> =
                holders.split(',').map(|name| name.parse().ok()).collect::<Option<_>>()?;
            holders.contains(holder).then(|| Self { record_type: record_type.clone(), holders })
        };
        Ok(rows.iter().filter_map(scope).collect())
    }
}

/// What the keys of a type's secrets begin with.
fn secrets_of(record_type: &Name) -> String {
    format!("{TAGS}~{record_type}/")
}

/// What the keys of one record's revisions begin with.
pub(super) struct RevisionKeys(String);

impl RevisionKeys {
    pub fn of(&self, revision: u64) -> Vec<u8> {
        [&self.0, "/", &revision.to_string(), "\0"].concat().into_bytes()
    }
}
