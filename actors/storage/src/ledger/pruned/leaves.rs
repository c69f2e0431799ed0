//! A row for each leaf that a version has replaced or removed. It leads to the leaf without the
//! pages of its time.
//!
//! The key is [`TAG`], the hash of the leaf's key, and the version that replaced it (8 bytes,
//! big-endian). The value is the version that wrote it, in CBOR, and a checksum.

use minidlt_protocol::{
    codec,
    state::{Entry, StateError, verify_checksum, with_checksum},
    types::Hash,
};

use super::super::{database::Database, schema::Family};

pub const TAG: u8 = 0xfe;

fn row_key(key: &Hash, replaced: u64) -> Vec<u8> {
    [&[TAG][..], key.as_bytes(), &replaced.to_be_bytes()].concat()
}

/// The row for one of the stale leaves of a version.
pub fn row(version: u64, (key, written): &(Hash, u64)) -> Entry {
    let row = row_key(key, version);
    let value = with_checksum(&row, codec::encode(written));
    (row, value)
}

/// The version that wrote the first leaf of a key that was replaced after `version`.
pub fn replaced_after(
    database: &Database,
    version: u64,
    key: &Hash,
) -> Result<Option<u64>, StateError> {
    let rows =
        database.rows(Family::History, &row_key(key, version + 1), &row_key(key, u64::MAX), 1)?;
    let written = |(row, value): &Entry| {
        let written = verify_checksum(row, value)?;
        codec::decode(written, written.len())
            .map_err(|error| StateError(format!("a replaced leaf of {key}: {error}")))
    };
    rows.first().map(written).transpose()
}
