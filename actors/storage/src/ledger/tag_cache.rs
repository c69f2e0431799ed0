//! A cache for the ledger's entries of private revisions. The holder's check, the keeper,
//! execution, the index and the audit each read the same ones within seconds. They never change, so
//! no commit has to update it.

use std::sync::Arc;

use minidlt_protocol::{private_keyed::Scope, state::Table};
use quick_cache::{
    DefaultHashBuilder, OptionsBuilder, Weighter,
    sync::{Cache, DefaultLifecycle},
};

/// Limit: memory for the ledger's entries of private revisions. The oldest go.
const TAG_BYTES: u64 = 8 << 20;
/// Memory that an entry needs besides its value, about.
const OVERHEAD_BYTES: u64 = 192;
/// Few entries are still read once their block is audited.
const HOT_SHARE: f64 = 0.2;

pub struct TagCache(Cache<Vec<u8>, Arc<[u8]>, Memory>);

#[derive(Clone)]
struct Memory;

impl Weighter<Vec<u8>, Arc<[u8]>> for Memory {
    fn weight(&self, _: &Vec<u8>, value: &Arc<[u8]>) -> u64 {
        OVERHEAD_BYTES + value.len() as u64
    }
}

impl Default for TagCache {
    fn default() -> Self {
        let options = OptionsBuilder::new()
            .weight_capacity(TAG_BYTES)
            .estimated_items_capacity((TAG_BYTES / (2 * OVERHEAD_BYTES)) as usize)
            .hot_allocation(HOT_SHARE)
            .build()
            .expect("both capacities are set");
        Self(Cache::with_options(
            options,
            Memory,
            DefaultHashBuilder::default(),
            DefaultLifecycle::default(),
        ))
    }
}

impl TagCache {
    pub fn is_for(table: Table, key: &[u8]) -> bool {
        table == Table::Current && Scope::is_revision_key(key)
    }

    pub fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.0.get(key).map(|value| value.to_vec())
    }

    /// Keeps a row that is on the disk, if it is such an entry.
    pub fn keep(&self, table: Table, key: &[u8], value: &[u8]) {
        if Self::is_for(table, key) {
            self.0.insert(key.to_vec(), value.into());
        }
    }
}
