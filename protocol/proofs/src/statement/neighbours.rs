//! The postings on both sides of a period, which tie those within it to the root of their tree.

use std::ops::Range;

use super::{Neighbour, StatementError};
use minidlt_core::frontier::Frontier;
use minidlt_rules::tally::{PostingLog, Tally};
use minidlt_state::{StateError, StateReader};

/// Those before and after a range of the first `count` postings.
pub(super) fn around(
    log: &impl PostingLog,
    reader: &dyn StateReader,
    &Range { start, end }: &Range<u64>,
    count: u64,
) -> Result<[Option<Neighbour>; 2], StateError> {
    let neighbour = |number, from, to| {
        let posting = log.posting(reader, number)?;
        let beyond = log.roots(reader, from, to)?;
        Ok::<_, StateError>(Neighbour { number, posting, beyond })
    };
    let previous = start.checked_sub(1).map(|number| neighbour(number, 0, number)).transpose()?;
    Ok([previous, (end < count).then(|| neighbour(end, end + 1, count)).transpose()?])
}

/// The tree at the start of the period.
pub(super) fn open(previous: Option<Neighbour>) -> Result<Frontier, StatementError> {
    let Some(Neighbour { number, posting, beyond }) = previous else {
        return Ok(Frontier::default());
    };
    let mut frontier =
        Frontier::default().extended(number, &beyond).ok_or(StatementError::Records)?;
    frontier.push(posting.leaf());
    Ok(frontier)
}

/// Checks that the tree at the end of the period grows into the proven one.
pub(super) fn close(
    mut frontier: Frontier,
    next: Option<Neighbour>,
    tally: Tally,
) -> Result<(), StatementError> {
    if let Some(Neighbour { number, posting, beyond }) = next {
        let is_next = number == frontier.count();
        frontier.push(posting.leaf());
        frontier = frontier
            .extended(tally.count, &beyond)
            .filter(|_| is_next)
            .ok_or(StatementError::Records)?;
    }
    (Tally::of(&frontier) == tally).then_some(()).ok_or(StatementError::Records)
}
