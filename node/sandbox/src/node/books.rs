//! A node's copy of private books, and its work on them.

use std::{
    cell::{Cell, Ref, RefCell},
    collections::BTreeMap,
    io, mem,
    sync::RwLockReadGuard,
    time::Duration,
};

use minidlt_logic::{
    books::{Follower, Keeper, Step, StoredDecision},
    stores::BookStore,
};
use minidlt_protocol::{
    bookkeeping::{BookUpdate, Bookkeeping},
    decision::DecisionEntry,
    state::{Entry, StateError, StateReader, Table, encode_row},
    types::Name,
};

use super::{Node, STEP_RESTART_ODDS};
use crate::{
    chain::Chain,
    error::{Error, Result},
    faults::Faults,
    meter::{self, Stage},
};

/// Work takes no time here, so only a wait or a rebuild needs a further step.
const MAX_STEPS: usize = 12;
const PAUSE: Duration = Duration::from_secs(1);

type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

#[derive(Clone, Default)]
pub(super) struct Books {
    rows: RefCell<Rows>,
    is_damaged: Cell<bool>,
}

/// What the task of that name has in memory.
#[derive(Clone, Default)]
pub(crate) struct Bookkeeper {
    pub follower: Follower,
    pub keeper: Keeper,
    /// It advances only while the node waits for something. The ledger's time does not follow it.
    pub uptime: Duration,
}

impl Bookkeeper {
    pub fn pause(&mut self) {
        self.uptime += PAUSE;
    }
}

impl Books {
    fn read(&self) -> std::result::Result<Ref<'_, Rows>, StateError> {
        meter::count(|counts| counts.state_reads += 1);
        if self.is_damaged() {
            return Err(StateError("the private books are damaged".into()));
        }
        Ok(self.rows.borrow())
    }
}

impl BookStore for Books {
    fn is_damaged(&self) -> bool {
        self.is_damaged.get()
    }

    fn hold(&self) -> Option<RwLockReadGuard<'_, ()>> {
        None
    }

    fn write(&self, update: &BookUpdate) -> io::Result<()> {
        let mut rows = self.rows.borrow_mut();
        for (key, value) in &update.writes {
            meter::count_written(key.len() + value.as_ref().map_or(0, Vec::len));
            match value {
                Some(value) => rows.insert(key.clone(), encode_row(key, 0, Some(value))),
                None => rows.remove(key),
            };
        }
        Ok(())
    }

    fn reset(&self, update: &BookUpdate) -> io::Result<()> {
        self.write(update)
    }

    fn clear(&self) -> io::Result<()> {
        self.rows.take();
        self.is_damaged.set(false);
        Ok(())
    }
}

impl StateReader for Books {
    fn get(&self, _: Table, key: &[u8]) -> std::result::Result<Option<Vec<u8>>, StateError> {
        Ok(self.read()?.get(key).cloned())
    }

    fn range(
        &self,
        _: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> std::result::Result<Vec<Entry>, StateError> {
        let rows = self.read()?;
        let found = rows.range(from.to_vec()..to.to_vec()).take(limit);
        Ok(found.map(|(key, row)| (key.clone(), row.clone())).collect())
    }
}

impl Node {
    pub fn bookkeeping<T>(&self, chain: &Chain, read: impl FnOnce(&Bookkeeping<'_>) -> T) -> T {
        self.local(chain, chain.head.created).bookkeeping(read)
    }

    /// Posts and checks the decisions that are new, or whose contents have arrived. The vault must
    /// have searched the whole chain.
    pub fn audit(&mut self, chain: &Chain, faults: &mut Faults) -> Result<()> {
        let _stage = meter::enter(Stage::Audit);
        for _ in 0..MAX_STEPS {
            let mut follower = mem::take(&mut self.bookkeeper.follower);
            let has_more = follower.step(&Step {
                node: &self.local(chain, chain.head.created),
                searched: chain.head.height,
                is_fetching: false,
                uptime: &|| self.bookkeeper.uptime,
            })?;
            self.bookkeeper.follower = follower;

            if self.may_restart(faults, STEP_RESTART_ODDS) {
                return self.audit(chain, faults);
            }
            if self.bookkeeper.follower.is_waiting {
                self.bookkeeper.pause();
            } else if !has_more {
                return Ok(());
            }
        }
        Err(Error::fault(format!("the books of {} are rebuilt without end", self.identity)))
    }

    /// Damages their files. They cannot be read until the node has rebuilt them from its contents.
    pub fn lose_books(&mut self) {
        self.vault.books.is_damaged.set(true);
    }

    /// Its transactions are left out unless it concerns this node.
    pub fn decision(&self, keeper: &Name, number: u64, chain: &Chain) -> Result<StoredDecision> {
        let Some(entry) = DecisionEntry::read(&*chain.state, keeper, number)? else {
            return Err(Error::fault(format!("decision {number} of {keeper} is missing")));
        };
        Ok(self.bookkeeping(chain, |books| StoredDecision::read(chain, entry, books))?)
    }
}
