//! The bound on the files that a RocksDB keeps open.

use rocksdb::Options;

/// RocksDB would divide the bound among 64 shards, each with room for a few files. A file whose
/// shard is full is opened anew for each lookup, which reads megabytes: a block then takes a
/// hundred times as long.
pub fn bound(options: &mut Options, files: usize) {
    options.set_max_open_files(i32::try_from(files).unwrap_or(i32::MAX));
    options.set_table_cache_num_shard_bits(0);
}

#[cfg(test)]
mod tests {
    use rocksdb::{DB, statistics::Ticker};

    use super::*;

    #[test]
    #[ignore = "ci"]
    fn files_within_the_bound_are_opened_once() {
        let directory = tempfile::tempdir().unwrap();
        let mut options = Options::default();
        options.create_if_missing(true);
        options.set_disable_auto_compactions(true);
        options.enable_statistics();
        bound(&mut options, 64);
        let db = DB::open(&options, directory.path()).unwrap();
        for key in 0..40 {
            db.put([key], []).unwrap();
            db.flush().unwrap();
        }
        (0..80).for_each(|key| assert!(db.get([key % 40]).unwrap().is_some()));
        assert_eq!(options.get_ticker_count(Ticker::NoFileOpens), 40);
    }
}
