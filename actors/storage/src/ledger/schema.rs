//! The layout of the database. Each value is either sealed with its hash, or recomputed by
//! `verify`.
//!
//! | family | key | value |
//! |---|---|---|
//! | `default` | a name of [`meta`] | sealed: version of the schema, id of the network, identity of the node, head, how far it is pruned |
//! | `blocks` | height, 8 bytes big-endian | the header and the number of transactions ([`super::blocks::Outline`]) |
//! | `bodies` | height, position of the last transaction (4 bytes) | some transactions ([`super::blocks::Piece`]) |
//! | `certificates` | height | the certificate that this node collected or fetched |
//! | `transactions` | id of the transaction | [`Place`]: its place and its execution result |
//! | `hashes` | hash of the block | height |
//! | `state-pages`, `-leaves`, `-current` | see `protocol::state::Table` | the state |
//! | `versions` | height of a block that changed the state | sealed: the version of the state after it |
//! | `history` | key of the state or `event/CONTRACT`, zero byte, height, position (8 bytes each) | sealed: nothing |
//! | `history`, from schema 8 on | see [`super::pruned`] | what is left of versions of the state without pages |

use std::ops::RangeInclusive;

use minidlt_protocol::{
    codec::{self, CodecError},
    contract::{MAX_EVENT_BYTES, MAX_EVENTS, MAX_OUTPUT_BYTES},
    limits::BLOCK_OVERHEAD_BYTES,
    merkle,
    state::{ExecutionResult, Table},
    types::{Height, RulesVersion},
    vote::Certificate,
};
use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, Cache, ColumnFamilyDescriptor, DBCompressionType,
    DBRecoveryMode, Options,
};
use serde::{Serialize, de::DeserializeOwned};

/// The version of this layout that goes with a version of the rules. It changes with the rules also
/// where the layout stays. So a program that does not know the rules of a ledger does not open it.
pub const fn schema_of(rules: RulesVersion) -> u32 {
    BEFORE_RULES + rules.get()
}

/// The rules that go with a schema.
pub const fn rules_of(schema: u32) -> RulesVersion {
    RulesVersion::new(schema.saturating_sub(BEFORE_RULES))
}

/// The last schema before the first release.
const BEFORE_RULES: u32 = 5;
/// The schemas that this program opens.
pub const SCHEMAS: RangeInclusive<u32> = BEFORE_RULES + 1..=schema_of(RulesVersion::LATEST);

/// A column family. RocksDB always has `default`, so it is used, too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Family {
    Meta,
    Blocks,
    Bodies,
    Certificates,
    Transactions,
    Hashes,
    State(Table),
    /// The versions of the state, by the blocks that made them.
    Versions,
    /// The transactions that changed an entry of the registry or a key of a contract, or made one
    /// emit events.
    History,
}

impl Family {
    pub const ALL: [Self; 11] = [
        Self::Meta,
        Self::Blocks,
        Self::Bodies,
        Self::Certificates,
        Self::Transactions,
        Self::Hashes,
        Self::State(Table::Pages),
        Self::State(Table::Leaves),
        Self::State(Table::Current),
        Self::Versions,
        Self::History,
    ];

    /// Lookups in these often find nothing, so they have Bloom filters.
    pub const WITH_FILTER: [Self; 3] =
        [Self::Transactions, Self::Hashes, Self::State(Table::Current)];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Meta => "default",
            Self::Blocks => "blocks",
            Self::Bodies => "bodies",
            Self::Certificates => "certificates",
            Self::Transactions => "transactions",
            Self::Hashes => "hashes",
            Self::State(Table::Pages) => "state-pages",
            Self::State(Table::Leaves) => "state-leaves",
            Self::State(Table::Current) => "state-current",
            Self::Versions => "versions",
            Self::History => "history",
        }
    }
}

/// The keys of [`Family::Meta`].
pub mod meta {
    pub const SCHEMA: &[u8] = b"schema";
    pub const NETWORK: &[u8] = b"network";
    pub const NODE: &[u8] = b"node";
    pub const HEAD: &[u8] = b"head";
    /// Absent until something is pruned.
    pub const PRUNED: &[u8] = b"pruned";
    pub const ALL: [&[u8]; 5] = [HEAD, NETWORK, NODE, PRUNED, SCHEMA];
}

/// The height of a transaction, its position in the block from 0, and its execution result.
pub type Place = (Height, u32, ExecutionResult);

/// Limit: most bytes of an entry in an index or in `meta`. The longest part is what a contract
/// returned, with its events. A larger one is taken for damage.
const MAX_ENTRY_BYTES: usize = 128 << 10;

const _: () =
    assert!(MAX_OUTPUT_BYTES + MAX_EVENTS * (MAX_EVENT_BYTES + 128) + 1_024 <= MAX_ENTRY_BYTES);

const SEAL_BYTES: usize = 32;

/// Encodes a value and appends its hash. Used for entries that nothing in the chain could prove
/// wrong.
pub fn seal<T: Serialize>(value: &T) -> Vec<u8> {
    let mut bytes = codec::encode(value);
    let seal = merkle::leaf_hash(&bytes);
    bytes.extend_from_slice(seal.as_bytes());
    bytes
}

pub fn unseal<T: DeserializeOwned + Serialize>(bytes: &[u8]) -> Result<T, String> {
    let split = bytes.len().checked_sub(SEAL_BYTES).ok_or("it is too short")?;
    let (value, seal) = bytes.split_at(split);
    if merkle::leaf_hash(value).as_bytes() != seal {
        return Err("its checksum does not match".into());
    }
    codec::decode_canonical(value, MAX_ENTRY_BYTES).map_err(|error| error.to_string())
}

pub fn decode_place(bytes: &[u8]) -> Result<Place, CodecError> {
    codec::decode_canonical(bytes, MAX_ENTRY_BYTES)
}

pub fn decode_certificate(bytes: &[u8]) -> Result<Certificate, CodecError> {
    codec::decode_canonical(bytes, BLOCK_OVERHEAD_BYTES)
}

pub fn height_key(height: Height) -> [u8; 8] {
    height.get().to_be_bytes()
}

pub fn decode_height(bytes: &[u8]) -> Option<Height> {
    bytes.try_into().ok().map(u64::from_be_bytes).map(Height::new)
}

/// Limit: the cache of the ledger's database. With the write buffers, it takes about 100 MiB.
const BLOCK_CACHE_BYTES: usize = 32 << 20;
const WRITE_BUFFER_BYTES: usize = 16 << 20;
/// Limit: all its write buffers, each of at most [`WRITE_BUFFER_BYTES`]. Then they are written to
/// tables.
const ALL_WRITE_BUFFERS_BYTES: usize = 48 << 20;
/// Limit: its write-ahead log. This bounds the disk space, and the time to read it again at the
/// start.
const MAX_LOG_BYTES: u64 = 64 << 20;
/// Limit: its open files.
pub const MAX_OPEN_FILES: usize = 256;
const BACKGROUND_JOBS: i32 = 2;
/// The number of new tables at which a family with scattered writes is compacted. Each new table
/// spans all its keys, so a compaction rewrites the whole next level, however little was added.
/// RocksDB's own number is 4, and it slows writes down from 20 on.
pub const NEW_TABLES_PER_COMPACTION: i32 = 10;
/// A table goes to the disk in such parts, so that the syncs of votes and blocks do not wait for
/// all of it.
const WRITE_BACK_BYTES: u64 = 1 << 20;
/// Each block of a table is compressed alone. Larger ones than the usual 4 KiB take less disk, and
/// longer to read.
const RARELY_READ_BLOCK_BYTES: usize = 32 << 10;
const BLOOM_BITS_PER_KEY: f64 = 10.0;
/// The part of a write buffer that is used for a Bloom filter.
const BLOOM_SHARE: f64 = 0.02;
/// Limit: each of the two files of its text log.
const INFO_LOG_BYTES: usize = 1 << 20;

pub fn database_options() -> Options {
    let mut options = Options::default();
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    crate::open_files::bound(&mut options, MAX_OPEN_FILES);
    options.set_max_background_jobs(BACKGROUND_JOBS);
    options.set_db_write_buffer_size(ALL_WRITE_BUFFERS_BYTES);
    options.set_max_total_wal_size(MAX_LOG_BYTES);
    options.set_bytes_per_sync(WRITE_BACK_BYTES);
    // The default would silently drop all writes after a damaged one. But each write here was
    // synced and confirmed. Only a torn last write, which was not confirmed, may be dropped.
    options.set_wal_recovery_mode(DBRecoveryMode::TolerateCorruptedTailRecords);
    options.set_max_log_file_size(INFO_LOG_BYTES);
    options.set_keep_log_file_num(2);
    options.set_stats_dump_period_sec(0);
    options
}

/// Whether the manifest lists the logs of a ledger that began with these rules. There are several
/// logs, and a missing one would leave a hole in some families. But release 0.6.0 crashes when it
/// reads such a manifest, so only a ledger that it can never open has one.
pub const fn tracks_logs(founding: RulesVersion) -> bool {
    const SCHEMA_OF_0_6_0: u32 = 11;
    schema_of(founding) > SCHEMA_OF_0_6_0
}

pub fn families() -> Vec<ColumnFamilyDescriptor> {
    let cache = Cache::new_lru_cache(BLOCK_CACHE_BYTES);
    let descriptor =
        |family: Family| ColumnFamilyDescriptor::new(family.name(), family_options(family, &cache));
    Family::ALL.into_iter().map(descriptor).collect()
}

/// Options for reading tables through a cache.
pub fn table_options(cache: &Cache) -> BlockBasedOptions {
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(cache);
    // Otherwise indexes and filters would be kept outside the cache, without a limit.
    table.set_cache_index_and_filter_blocks(true);
    table.set_pin_l0_filter_and_index_blocks_in_cache(true);
    // Partitioned, because those of a whole file can have megabytes. That is more than one entry of
    // the cache may have, so each lookup would read them again.
    table.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    table.set_partition_filters(true);
    table
}

fn family_options(family: Family, cache: &Cache) -> Options {
    let mut table = table_options(cache);
    let mut options = Options::default();
    if Family::WITH_FILTER.contains(&family) {
        table.set_bloom_filter(BLOOM_BITS_PER_KEY, false);
        options.set_memtable_whole_key_filtering(true);
        options.set_memtable_prefix_bloom_ratio(BLOOM_SHARE);
    }
    if matches!(family, Family::History | Family::State(Table::Leaves)) {
        table.set_block_size(RARELY_READ_BLOCK_BYTES);
    }
    if matches!(family, Family::State(Table::Current | Table::Pages)) {
        options.set_level_zero_file_num_compaction_trigger(NEW_TABLES_PER_COMPACTION);
    }
    options.set_block_based_table_factory(&table);
    options.set_write_buffer_size(WRITE_BUFFER_BYTES);
    // Pages consist of hashes, which cannot be compressed.
    let pages = family == Family::State(Table::Pages);
    options.set_compression_type(if pages {
        DBCompressionType::None
    } else {
        DBCompressionType::Lz4
    });
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seal_detects_any_changed_byte() {
        let sealed = seal(&"node0@Org01");
        assert_eq!(unseal::<String>(&sealed), Ok("node0@Org01".to_owned()));
        for at in 0..sealed.len() {
            let mut flipped = sealed.clone();
            flipped[at] ^= 1;
            assert!(unseal::<String>(&flipped).is_err(), "byte {at}");
        }
        assert!(unseal::<String>(&sealed[..SEAL_BYTES - 1]).is_err());
    }

    #[test]
    fn transaction_place_round_trips_through_encoding() {
        for outcome in
            [ExecutionResult::Ok, ExecutionResult::Failed { reason: "no such user".into() }]
        {
            let place: Place = (Height::new(7), 3, outcome);
            assert_eq!(decode_place(&codec::encode(&place)), Ok(place));
        }
    }
}
