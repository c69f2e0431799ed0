//! Checks that pruning has dropped exactly the stale pages, and left exactly what takes their
//! place.
//!
//! A later block decides whether a page may be missing. So both sets of pages are
//! [digested](super::indexes), and compared at the end. A run that goes on from a complete one
//! looks only at the versions after it.

use std::collections::{BTreeSet, HashMap};

use minidlt_protocol::{
    block::{DecidedBlock, Head},
    state::{self, Entry, StateError, StateReader, StateUpdate, Table},
    types::{Hash, Height},
};
use serde::{Deserialize, Serialize};

use super::{
    super::{
        database::Database,
        pruned::{self, Position, kept_entries, leaves, paths::Paths},
        schema::Family,
    },
    Options, Progress, Stage, VerifyError, bad,
    indexes::Digest,
    meta::Meta,
    rows::{Rows, TELL_EVERY, unreadable},
};

pub struct PrunedVersions<'a> {
    ledger: &'a Database,
    secret: Hash,
    paths: Paths,
    pub tally: Tally,
}

/// What is judged only at the end. A checkpoint before that must keep it.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tally {
    position: Position,
    /// The version at which the last complete run ended.
    after: Option<u64>,
    /// The rows that pruning must have written, the pages that it must have dropped, and those that
    /// are missing.
    rows: Digest,
    stale: Digest,
    missing: Digest,
    /// Short digests of the paths of the latest version that are among `rows`. Several blocks may
    /// need the same one.
    counted: BTreeSet<u64>,
}

impl Tally {
    pub fn new(meta: &Meta, after: Option<&Head>) -> Self {
        let after = after.map(|head| head.state_version);
        let [rows, stale, missing] = Default::default();
        Self { position: meta.pruned, after, rows, stale, missing, counted: BTreeSet::new() }
    }

    /// The tally with which to go on after `head`. `None` if an `open` one is of a ledger that was
    /// pruned otherwise.
    pub fn resume(open: Option<Self>, meta: &Meta, head: &Head) -> Option<Self> {
        match open {
            Some(open) if open.position == meta.pruned => Some(open),
            Some(open) if open.position.height > Height::GENESIS => None,
            _ => Some(Self::new(meta, Some(head))),
        }
    }
}

impl<'a> PrunedVersions<'a> {
    pub fn new(ledger: &'a Database, tally: Tally, secret: Hash) -> Self {
        Self { ledger, secret, paths: Paths::default(), tally }
    }

    /// Notes that a page is missing. Returns whether it is old enough for that.
    pub fn may_lack(&mut self, page: &[u8]) -> bool {
        self.tally.missing.add(&self.secret, page, &[]);
        version_of(page) < Some(self.tally.position.version)
    }

    /// `state` is that of the head `before` the block, and does not have the block's `update` yet.
    pub fn add(
        &mut self,
        state: &impl StateReader,
        [before, head]: [&Head; 2],
        block: &DecidedBlock,
        update: &StateUpdate,
    ) -> Result<(), StateError> {
        if head.height <= self.tally.position.height
            && Some(before.state_version) > self.tally.after
        {
            let signers = block.transactions.iter().flat_map(|transaction| transaction.signed_by());
            for entry in kept_entries(head.height, signers.cloned().collect()) {
                if let Some((key, value)) =
                    self.paths.row(self.ledger, state, before.state_version, entry)?
                    && self.tally.counted.insert(Digest::short(&self.secret, &key))
                {
                    self.tally.rows.add(&self.secret, &key, &value);
                }
            }
        }
        if before.state_version < head.state_version {
            self.tally.counted.clear();
        }
        if before.state_version < head.state_version
            && head.state_version <= self.tally.position.version
        {
            let pages = update.entries.iter().filter(|(table, ..)| *table == Table::Pages);
            let both = BothVersions {
                old: state,
                new: pages.map(|(_, key, page)| (&**key, page)).collect(),
            };
            let stale = state::stale(&both, head.state_version)?;
            for page in stale.pages.iter().filter(|page| version_of(page) > self.tally.after) {
                self.tally.stale.add(&self.secret, page, &[]);
            }
            for (key, value) in
                stale.leaves.iter().map(|leaf| leaves::row(head.state_version, leaf))
            {
                self.tally.rows.add(&self.secret, &key, &value);
            }
        }
        Ok(())
    }

    /// After all blocks.
    pub fn compare(
        &self,
        rows: &Rows<'_>,
        meta: &Meta,
        options: &Options<'_>,
    ) -> Result<(), VerifyError> {
        let Position { height, version } = self.tally.position;
        let certified = self.ledger.version_at(height.previous().unwrap_or_default());
        let is_too_early = !meta.rules.allows_pruning() && height != Height::GENESIS;
        if is_too_early
            || height > meta.head.height
            || certified.map_err(|error| bad(height, error))? != version
        {
            return Err(
                bad(Height::GENESIS, "the entry 'pruned' does not go with the blocks").into()
            );
        }
        let wrong = |family: Family, what| {
            bad(height, format_args!("{}: up to here, {what}", family.name())).into()
        };
        if self.tally.missing != self.tally.stale {
            return Err(wrong(
                Family::State(Table::Pages),
                "other pages are missing than those that pruning drops",
            ));
        }
        let family = Family::History;
        let mut found = Digest::default();
        for (row, count) in rows.of_pruned_versions().zip(1..) {
            let (key, value) = row.map_err(|error| unreadable(height, family, &error))?;
            if pruned::version_of(&key).is_none_or(|version| Some(version) > self.tally.after) {
                found.add(&self.secret, &key, &value);
            }
            if count % TELL_EVERY == 0 {
                options.tell(Progress::of(
                    Stage::Table(family.name()),
                    count,
                    rows.about(family),
                ))?;
            }
        }
        if found != self.tally.rows {
            return Err(wrong(
                family,
                "what is kept of pruned versions is not what the blocks lead to",
            ));
        }
        Ok(())
    }
}

/// The key of a page begins with its version.
fn version_of(page: &[u8]) -> Option<u64> {
    page.first_chunk().copied().map(u64::from_be_bytes)
}

/// A version of the state, and the pages of the next one.
struct BothVersions<'a, R> {
    old: &'a R,
    new: HashMap<&'a [u8], &'a Vec<u8>>,
}

impl<R: StateReader> StateReader for BothVersions<'_, R> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        match self.new.get(key).filter(|_| table == Table::Pages) {
            Some(page) => Ok(Some(page.to_vec())),
            None => self.old.get(table, key),
        }
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        self.old.range(table, from, to, limit)
    }
}
