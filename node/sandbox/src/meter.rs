//! Counts the work of this thread by stage. Work belongs to the innermost stage. Outside
//! [`measure`], nothing is counted.

use std::cell::RefCell;

use minidlt_protocol::codec::decodings;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The client core, with the JSON that it exchanges with its front end.
    Client,
    Comparison,
    /// Of a transaction at its gateway, with its trial, and of its block.
    Verification,
    /// The admission of a transaction, and the collection of endorsements.
    Gateway,
    Holder,
    Keeper,
    Execution,
    /// The update of the state's tree.
    State,
    /// Finding and fetching the private contents that a block gives a node.
    Custody,
    Audit,
    /// Code that real nodes do not run, such as the sandbox's indexes.
    Sandbox,
}

impl Stage {
    pub const REAL: [Self; 10] = [
        Self::Client,
        Self::Comparison,
        Self::Verification,
        Self::Gateway,
        Self::Holder,
        Self::Keeper,
        Self::Execution,
        Self::State,
        Self::Custody,
        Self::Audit,
    ];
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    pub compared_rows: u64,
    /// From CBOR into JSON values.
    pub decoded_contents: u64,
    /// Of CBOR, into values of any type.
    pub decoded_bytes: u64,
    /// Lookups and range scans, in the ledger's state and in private books.
    pub state_reads: u64,
    /// Private contents, which a real node may have to decrypt and decode.
    pub vault_reads: u64,
    pub allocations: u64,
    /// Transactions, rows and private contents, without the overhead of a database.
    pub written_bytes: u64,
}

#[derive(Default)]
pub struct Profile([Counts; Stage::Sandbox as usize + 1]);

impl Profile {
    pub fn of(&self, stage: Stage) -> Counts {
        self.0[stage as usize]
    }
}

struct Meter {
    profile: Profile,
    stage: Stage,
    allocations: fn() -> u64,
    /// The thread's totals when the stage began.
    start: Counts,
}

thread_local! {
    static METER: RefCell<Option<Meter>> = const { RefCell::new(None) };
}

impl Meter {
    fn current(&mut self) -> &mut Counts {
        &mut self.profile.0[self.stage as usize]
    }

    /// Returns the stage that has ended.
    fn switch(&mut self, stage: Stage) -> Stage {
        let now = totals(self.allocations);
        let start = std::mem::replace(&mut self.start, now);
        let counts = self.current();
        counts.decoded_contents += now.decoded_contents - start.decoded_contents;
        counts.decoded_bytes += now.decoded_bytes - start.decoded_bytes;
        counts.allocations += now.allocations - start.allocations;
        std::mem::replace(&mut self.stage, stage)
    }
}

fn totals(allocations: fn() -> u64) -> Counts {
    Counts {
        decoded_contents: decodings::contents(),
        decoded_bytes: decodings::bytes(),
        allocations: allocations(),
        ..Counts::default()
    }
}

/// `allocations` returns how many this thread has made so far.
pub fn measure(allocations: fn() -> u64, work: impl FnOnce()) -> Profile {
    let meter = Meter {
        profile: Profile::default(),
        stage: Stage::Sandbox,
        allocations,
        start: totals(allocations),
    };
    METER.set(Some(meter));
    work();
    switch(Stage::Sandbox);
    METER.take().map(|meter| meter.profile).unwrap_or_default()
}

fn switch(stage: Stage) -> Option<Stage> {
    METER.with_borrow_mut(|meter| Some(meter.as_mut()?.switch(stage)))
}

/// Returns to the outer stage when it is dropped.
#[must_use]
pub(crate) struct StageGuard(Option<Stage>);

impl Drop for StageGuard {
    fn drop(&mut self) {
        if let Some(outer) = self.0 {
            switch(outer);
        }
    }
}

pub(crate) fn enter(stage: Stage) -> StageGuard {
    StageGuard(switch(stage))
}

pub(crate) fn within<T>(stage: Stage, work: impl FnOnce() -> T) -> T {
    let _stage = enter(stage);
    work()
}

pub(crate) fn count(add: impl FnOnce(&mut Counts)) {
    METER.with_borrow_mut(|meter| meter.as_mut().map(Meter::current).map(add));
}

pub(crate) fn count_written(bytes: usize) {
    count(|counts| counts.written_bytes += bytes as u64);
}
