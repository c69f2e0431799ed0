//! The options of the databases of private records and of their index.

use rocksdb::{Cache, DBRecoveryMode, Options};

use crate::{ledger::table_options, open_files};

/// Limit: each of the two write buffers of the database of private records, and of their index.
const WRITE_BUFFER_BYTES: usize = 4 << 20;
const BLOOM_BITS_PER_KEY: f64 = 10.0;
/// The part of a write buffer that is used for a Bloom filter.
const BLOOM_SHARE: f64 = 0.02;

pub fn options(max_open_files: usize, cache_bytes: usize) -> Options {
    let mut options = Options::default();
    let mut table = table_options(&Cache::new_lru_cache(cache_bytes));
    table.set_bloom_filter(BLOOM_BITS_PER_KEY, false);
    options.set_block_based_table_factory(&table);
    options.set_memtable_whole_key_filtering(true);
    options.set_memtable_prefix_bloom_ratio(BLOOM_SHARE);
    options.create_if_missing(true);
    options.set_write_buffer_size(WRITE_BUFFER_BYTES);
    // With the default, every four write buffers would be merged with up to 256 MiB.
    options.set_max_bytes_for_level_base(8 * WRITE_BUFFER_BYTES as u64);
    open_files::bound(&mut options, max_open_files);
    options.set_wal_recovery_mode(DBRecoveryMode::PointInTime);
    options.set_track_and_verify_wals_in_manifest(true);
    options.set_keep_log_file_num(2);
    options.set_stats_dump_period_sec(0);
    options
}
