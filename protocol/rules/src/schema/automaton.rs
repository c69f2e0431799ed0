//! Builds the deterministic automaton of a pattern by the subset construction, and pays for each
//! step. The crate `regex-automata` can limit only the size of its result, which says little about
//! the time, and knows no look-aheads.
//!
//! A state is a list of *threads*: states of the NFA, each with the look-aheads that it has passed
//! and that are not decided yet. A look-ahead is a pattern of its own in the same NFA, so its
//! progress is a state of the same automaton. That state is older than any that names it, so its
//! row of the table is there when it is needed.
//!
//! A *look*, as in `LOOKS_PER_LOOKUP`, is the unit of work in a [`Budget`]. It is unrelated to
//! look-aheads, and to the NFA's [`Look`], which is an assertion such as `^` or `$`.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use regex_automata::{
    nfa::thompson::{NFA, State as NfaState},
    util::{alphabet::ByteClasses, look::Look, primitives::StateID},
};

use super::budget::Budget;

/// Limit: largest automaton of a pattern, in bytes, for each direction of matching.
pub const MAX_AUTOMATON_BYTES: usize = 256 << 10;
pub const TOO_LARGE: &str =
    "its automaton is too large: repeat less, begin it with ^, or use maxLength";

/// For finding a state among the known ones.
const LOOKS_PER_LOOKUP: u64 = 12;
/// For copying and comparing an undecided look-ahead.
const LOOKS_PER_CONDITION: u64 = 8;

/// A state of the deterministic automaton. The imported [`StateID`] is a state of the NFA.
type StateId = usize;
/// The two states that no further text changes.
const FAILED: StateId = 0;
const MATCHED: StateId = 1;

pub struct Automaton {
    classes: ByteClasses,
    /// A row for each state, and a column for each class of bytes.
    table: Vec<StateId>,
    width: usize,
    /// For each state, whether a text that ends there matches.
    accepts: Vec<bool>,
    start: StateId,
}

impl Automaton {
    /// Builds the automaton for the last pattern of the NFA. The earlier patterns are look-aheads.
    ///
    /// The empty group `n + 1` stands for the look-ahead with pattern `n`, which is positive if
    /// `must_match[n]` is true, and otherwise negative. A look-ahead may contain earlier ones.
    pub fn build(nfa: &NFA, must_match: &[bool], budget: &mut Budget) -> Result<Self, String> {
        let mut builder = Builder::new(nfa, Some(must_match), budget);
        nfa.patterns()
            .filter_map(|pattern| nfa.start_pattern(pattern))
            .try_for_each(|start| builder.begin(start))?;
        builder.finish()
    }

    /// Pays for all states that the crate `regex` can build from this NFA while it matches.
    pub fn measure(nfa: &NFA, budget: &mut Budget) -> Result<(), String> {
        let mut builder = Builder::new(nfa, None, budget);
        builder.begin(nfa.start_anchored())?;
        if !nfa.is_reverse() {
            builder.begin(nfa.start_unanchored())?;
        }
        builder.finish().map(drop)
    }

    pub fn is_match(&self, text: &str) -> bool {
        self.accepts[text.bytes().fold(self.start, |state, byte| self.next(state, byte))]
    }

    fn next(&self, state: StateId, byte: u8) -> StateId {
        self.table[state * self.width + usize::from(self.classes.get(byte))]
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Thread {
    at: StateID,
    /// The state of each undecided look-ahead, and whether it must match. Sorted.
    conditions: Vec<(StateId, bool)>,
}

impl Thread {
    /// Keeps only the undecided look-aheads. Returns `None` if one has ruled the thread out.
    fn new(at: StateID, all: impl Iterator<Item = (StateId, bool)>) -> Option<Self> {
        let mut conditions = Vec::new();
        for condition in all {
            match condition {
                (FAILED, true) | (MATCHED, false) => return None,
                (FAILED | MATCHED, _) => {}
                _ => conditions.push(condition),
            }
        }
        conditions.sort_unstable();
        conditions.dedup();
        Some(Self { at, conditions })
    }

    fn cost(&self) -> u64 {
        1 + LOOKS_PER_CONDITION * self.conditions.len() as u64
    }
}

#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    threads: Vec<Thread>,
    is_at_start: bool,
}

struct Builder<'a> {
    nfa: &'a NFA,
    /// Selects the mode. When building, it is `Some`, and says whether each look-ahead is positive.
    /// When only measuring, it is `None`: threads then keep their priority and continue after a
    /// match, as the threads of `regex` do.
    must_match: Option<&'a [bool]>,
    budget: &'a mut Budget,
    automaton: Automaton,
    states: Vec<Rc<State>>,
    ids: BTreeMap<Rc<State>, StateId>,
    /// The first state of each pattern: within the text, and at its start.
    starts: Vec<[StateId; 2]>,
    bytes: usize,
    /// For each state of the NFA, whether the closure under way has a thread there without
    /// conditions.
    is_reached: Vec<bool>,
}

impl<'a> Builder<'a> {
    fn new(nfa: &'a NFA, must_match: Option<&'a [bool]>, budget: &'a mut Budget) -> Self {
        let classes = *nfa.byte_classes();
        let width = usize::from(classes.get(u8::MAX)) + 1;
        let table = [FAILED, MATCHED].map(|state| vec![state; width]).concat();
        Self {
            nfa,
            must_match,
            budget,
            automaton: Automaton {
                classes,
                table,
                width,
                accepts: vec![false, true],
                start: FAILED,
            },
            states: vec![Rc::default(), Rc::default()],
            ids: BTreeMap::new(),
            starts: Vec::new(),
            bytes: 0,
            is_reached: vec![false; nfa.states().len()],
        }
    }

    /// Adds the two start states of the pattern that begins at `at`.
    fn begin(&mut self, at: StateID) -> Result<(), String> {
        let threads = vec![Thread { at, conditions: Vec::new() }];
        let within = self.state(threads.clone(), false)?;
        self.automaton.start = self.state(threads, true)?;
        self.starts.push([within, self.automaton.start]);
        Ok(())
    }

    /// Fills in the table row of every state, including the states discovered on the way.
    fn finish(mut self) -> Result<Automaton, String> {
        let bytes: Vec<u8> =
            self.nfa.byte_classes().representatives(..).filter_map(|unit| unit.as_u8()).collect();

        // `accepts` has one entry per finished state, so its length is the index of the next state.
        while let Some(state) = self.states.get(self.automaton.accepts.len()).cloned() {
            // Stepping a thread over one class of bytes is priced at half of the thread's cost.
            self.budget.spend(
                state.threads.iter().map(Thread::cost).sum::<u64>() * bytes.len() as u64 / 2,
            )?;

            for byte in &bytes {
                let next = self.state(self.step(&state.threads, *byte), false)?;
                self.automaton.table.push(next);
            }

            // Decide whether a text that ends in this state matches.
            let last = self.closure(state.threads.clone(), state.is_at_start, true)?;
            let holds = |(state, must): &(StateId, bool)| self.automaton.accepts[*state] == *must;
            let accepts = last
                .iter()
                .any(|thread| self.has_matched(thread) && thread.conditions.iter().all(holds));
            self.automaton.accepts.push(accepts);
        }

        Ok(self.automaton)
    }

    fn has_matched(&self, thread: &Thread) -> bool {
        matches!(self.nfa.state(thread.at), NfaState::Match { .. })
    }

    /// Returns the threads that continue after this byte.
    fn step(&self, threads: &[Thread], byte: u8) -> Vec<Thread> {
        let mut moved = Vec::new();
        for Thread { at, conditions } in threads {
            let next = match self.nfa.state(*at) {
                NfaState::ByteRange { trans } => trans.matches_byte(byte).then_some(trans.next),
                NfaState::Sparse(ranges) => ranges.matches_byte(byte),
                NfaState::Dense(table) => table.matches_byte(byte),
                // When building, a matched thread stays until its look-aheads are decided.
                NfaState::Match { .. } if self.must_match.is_some() => Some(*at),
                // When measuring forwards, a match drops all threads of lower priority.
                NfaState::Match { .. } if !self.nfa.is_reverse() => break,
                _ => None,
            };
            if let Some(next) = next {
                let conditions = conditions
                    .iter()
                    .map(|(state, must)| (self.automaton.next(*state, byte), *must));
                moved.extend(Thread::new(next, conditions));
            }
        }
        moved
    }

    /// Finds or adds the state to which these threads lead.
    fn state(&mut self, threads: Vec<Thread>, is_at_start: bool) -> Result<StateId, String> {
        if threads.is_empty() {
            return Ok(FAILED);
        }

        self.budget.spend(LOOKS_PER_LOOKUP)?;
        let mut threads = self.closure(threads, is_at_start, false)?;
        if self.must_match.is_some() {
            if threads.iter().any(|thread| self.has_matched(thread) && thread.conditions.is_empty())
            {
                return Ok(MATCHED);
            }
            threads.sort_unstable();
        }

        let id =
            *self.ids.entry(State { threads, is_at_start }.into()).or_insert_with_key(|state| {
                // Count the state's size in the cache of `regex`, where the threads may have twice
                // the room of the table.
                self.bytes += 4 * self.automaton.width + state.threads.len() / 2;
                self.states.push(state.clone());
                self.states.len() - 1
            });

        if self.bytes > MAX_AUTOMATON_BYTES { Err(TOO_LARGE.into()) } else { Ok(id) }
    }

    /// Returns all threads reachable from `open` without reading a byte, in order of priority.
    fn closure(
        &mut self,
        mut open: Vec<Thread>,
        is_at_start: bool,
        is_at_end: bool,
    ) -> Result<Vec<Thread>, String> {
        let mut reached = Vec::new();
        let mut conditional = BTreeSet::new();
        open.reverse();

        while let Some(thread) = open.pop() {
            self.budget.spend(thread.cost())?;
            let is_new = if thread.conditions.is_empty() {
                !std::mem::replace(&mut self.is_reached[thread.at.as_usize()], true)
            } else {
                conditional.insert(thread.clone())
            };
            if !is_new {
                continue;
            }

            let to = |at: &StateID| Thread { at: *at, conditions: thread.conditions.clone() };
            match self.nfa.state(thread.at) {
                NfaState::Union { alternates } => open.extend(alternates.iter().rev().map(to)),
                NfaState::BinaryUnion { alt1, alt2 } => open.extend([to(alt2), to(alt1)]),
                NfaState::Look { look: Look::Start, next } if is_at_start => open.push(to(next)),
                NfaState::Look { look: Look::End, next } if is_at_end => open.push(to(next)),
                NfaState::Capture { next, group_index, .. } => {
                    let ahead = self.must_match.zip(group_index.as_usize().checked_sub(1));
                    let new = ahead
                        .map(|(must, nth)| (self.starts[nth][usize::from(is_at_start)], must[nth]));
                    open.extend(Thread::new(*next, thread.conditions.iter().copied().chain(new)));
                }
                _ => {}
            }
            reached.push(thread);
        }

        reached.iter().for_each(|thread| self.is_reached[thread.at.as_usize()] = false);
        Ok(reached)
    }
}
