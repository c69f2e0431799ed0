//! Decides which changes share a transaction, and sends the transactions. Loads, proposals and
//! upgrades all use it.
//!
//! ```text
//! changes ─ by_parties ─▶ batches ─ cut ─▶ parts ─ send_all ─▶ outcomes
//! ```
//!
//! A *batch* is a list of changes with the same holders and signers. A *part* is the slice of a
//! batch that goes into one transaction. Changes that depend on each other in a cycle are *tied*,
//! and stay in one part.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, stream};
use minidlt_core::{codec, decimal::Decimal, limits::MAX_BULK_TRANSACTION_BYTES, types::Name};
use minidlt_rules::{api::rows::NeededSigner, books::Funds, keyed::Edit};

use crate::{
    error::{REFUSED_BY_KEEPER, Result},
    order::groups,
    sheet::Change,
};

/// Room for the contents in one transaction. The rest is for the envelope and endorsements.
pub const CONTENT_BYTES: usize = MAX_BULK_TRANSACTION_BYTES / 4 * 3;
/// Room for what an edit has besides its contents.
const EDIT_BYTES: usize = 64;
/// Room for the root, the seed and the author of a private record.
const PRIVATE_BYTES: usize = 160;
/// Limit: how often the parts of one transaction are halved because its keeper refuses them. Each
/// takes a block.
const REFUSED_HALVINGS: usize = 64;

/// What the changes of one batch have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct BatchKey<'a> {
    holders: &'a [Name],
    needs: &'a [NeededSigner],
    waits_for: &'a str,
    sharing: Sharing,
}

impl<'a> BatchKey<'a> {
    fn of(change: &'a Change) -> Self {
        Self {
            holders: &change.private.holders,
            needs: &change.needs,
            waits_for: &change.waits_for,
            sharing: Sharing::of(change),
        }
    }
}

/// A class of changes that may share a transaction.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Sharing {
    Ordinary,
    /// A forced move fails if its transaction also uses the account's credit.
    Forced,
    /// The change needs a transaction of its own, so its row makes the class unique.
    Alone {
        row: usize,
    },
}

impl Sharing {
    fn of(change: &Change) -> Self {
        let is_forced = change.funds.iter().any(|it| it.forced);
        let uses_credit = change.funds.iter().any(may_use_credit);
        // Files are uploaded by their transaction and name.
        let has_files = !change.edit.documents.is_empty();

        if change.is_break() || has_files || (is_forced && uses_credit) {
            Self::Alone { row: change.row }
        } else if is_forced {
            Self::Forced
        } else {
            Self::Ordinary
        }
    }
}

fn may_use_credit(funds: &Funds) -> bool {
    funds.limit.is_some() && funds.change < Decimal::ZERO
}

/// The place of a change in a batch.
struct Slot {
    /// The position of the change in the list that is being batched.
    index: usize,
    /// Whether the change must share a transaction with the next one.
    is_tied: bool,
}

/// Puts changes with the same holders and signers together, so that no party holds up another's
/// rows. Each change comes after those that it refers to or that fund it. Each break is alone.
pub fn by_parties(changes: Vec<Change>) -> Vec<Vec<Change>> {
    let layout = assign_batches(&changes);
    let mut remaining: Vec<_> = changes.into_iter().map(Some).collect();

    let mut batches = Vec::with_capacity(layout.len());
    for slots in layout {
        let mut batch = Vec::with_capacity(slots.len());
        for Slot { index, is_tied } in slots {
            if let Some(change) = remaining[index].take() {
                batch.push(Change { is_tied, ..change });
            }
        }
        batches.push(batch);
    }
    batches
}

/// Returns the slots of each batch. A change joins the latest batch with its key, unless it depends
/// on a still later batch.
fn assign_batches(changes: &[Change]) -> Vec<Vec<Slot>> {
    let dependencies = dependencies(changes);
    let mut batches: Vec<Vec<Slot>> = Vec::new();
    let mut batch_of = vec![0; changes.len()];
    let mut latest_batches = BTreeMap::new();

    // A group is a single change or a whole cycle, and comes after those that it depends on.
    for group in groups(&dependencies) {
        let keys: BTreeSet<_> = group.iter().map(|&index| BatchKey::of(&changes[index])).collect();
        let predecessors = group.iter().flat_map(|&index| &dependencies[index]);
        let earliest = predecessors.map(|&index| batch_of[index]).max().unwrap_or(0);

        let batch = match latest_batches.get(&keys) {
            Some(&latest) if latest >= earliest => latest,
            _ => {
                batches.push(Vec::new());
                batches.len() - 1
            }
        };
        latest_batches.insert(keys, batch);

        for &index in &group {
            batch_of[index] = batch;
            batches[batch].push(Slot { index, is_tied: group.last() != Some(&index) });
        }
    }
    batches
}

/// Returns for each change the indices of the changes that it refers to, or that fund it.
fn dependencies(changes: &[Change]) -> Vec<Vec<usize>> {
    let targets: BTreeSet<_> = changes.iter().flat_map(|change| &change.targets).collect();

    let mut by_name = BTreeMap::new();
    for (index, change) in changes.iter().enumerate() {
        if let Some(name) = &change.name
            && targets.contains(name)
        {
            by_name.insert(name, index);
        }
    }
    let by_row: BTreeMap<_, _> =
        changes.iter().enumerate().map(|(index, change)| (change.row, index)).collect();

    let mut dependencies = Vec::with_capacity(changes.len());
    for change in changes {
        let references = change.targets.iter().filter_map(|name| by_name.get(name));
        let funders = change.after.iter().filter_map(|row| by_row.get(row));
        dependencies.push(references.chain(funders).copied().collect());
    }
    dependencies
}

/// Cuts batches into the changes of each transaction. Only a cycle may exceed `max_changes`.
pub fn cut(batches: &[Vec<Change>], max_changes: usize) -> Vec<&[Change]> {
    let mut parts = Vec::new();

    for batch in batches {
        let Some(first) = batch.first() else { continue };
        let max_changes = if first.is_private() && !first.is_batched { 1 } else { max_changes };

        let mut part = 0..0;
        let mut part_bytes = 0;
        for group in batch.split_inclusive(|change| !change.is_tied) {
            let group_bytes: usize = group.iter().map(change_bytes).sum();
            let fits = part.len() + group.len() <= max_changes
                && part_bytes + group_bytes <= CONTENT_BYTES;

            if !fits && !part.is_empty() {
                parts.push(&batch[part.clone()]);
                part.start = part.end;
                part_bytes = 0;
            }

            part.end += group.len();
            part_bytes += group_bytes;
        }
        parts.push(&batch[part]);
    }

    parts
}

/// Estimates the room that a public edit takes in a transaction.
pub fn bytes(edit: &Edit) -> usize {
    let before = edit.before.as_ref().map_or(0, |content| content.as_bytes().len());
    let after = edit.content.as_ref().map_or(0, |content| content.as_bytes().len());
    EDIT_BYTES + before + after
}

fn change_bytes(change: &Change) -> usize {
    let mut total = bytes(&change.edit);
    if change.is_private() {
        total += PRIVATE_BYTES + codec::encode(&change.private).len();
    }
    total
}

/// Finds the first change that other people must sign, and returns who they are, in words.
pub fn waits_for(changes: &[Change]) -> Option<&str> {
    changes.iter().map(|change| change.waits_for.as_str()).find(|people| !people.is_empty())
}

/// How [`send_all`] sends transactions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pace {
    /// The maximum number of transactions in flight.
    pub at_once: usize,
    /// Whether a transaction that fails may be sent again in two halves.
    pub may_halve: bool,
}

/// Sends each part as a transaction, and reports each outcome. Once `continues` returns false,
/// nothing more is sent, but the transactions in flight are still awaited.
pub(crate) async fn send_all<T, E>(
    parts: Vec<&[Change]>,
    pace: Pace,
    continues: impl Fn() -> bool,
    send: impl AsyncFn(&[Change]) -> Result<T, E>,
    report: impl Fn(&[Change], Result<T, E>),
) {
    stream::iter(parts)
        .for_each_concurrent(pace.at_once, |part| send_part(part, pace, &continues, &send, &report))
        .await;
}

/// Sends one part, and halves it for as long as that may help.
async fn send_part<T, E>(
    part: &[Change],
    pace: Pace,
    continues: &impl Fn() -> bool,
    send: &impl AsyncFn(&[Change]) -> Result<T, E>,
    report: &impl Fn(&[Change], Result<T, E>),
) {
    let mut stack = vec![part];
    let mut refusals = 0;

    while let Some(part) = stack.pop() {
        if !continues() {
            return;
        }

        let outcome = send(part).await;
        let halving_may_help = match &outcome {
            // Only a node knows what records cost to check.
            Err(error) if error.is_oversized() => true,
            // A keeper does not tell which row it refuses.
            Err(error) if error.is(REFUSED_BY_KEEPER) && part.len() > 1 => {
                refusals += 1;
                refusals <= REFUSED_HALVINGS
            }
            _ => false,
        };

        if pace.may_halve
            && halving_may_help
            && let Some(middle) = split_point(part)
        {
            stack.push(&part[middle..]);
            stack.push(&part[..middle]);
        } else {
            report(part, outcome);
        }
    }
}

/// Returns the index nearest to the middle of a part at which a cut separates no tied changes.
fn split_point(part: &[Change]) -> Option<usize> {
    let cuts = (1..part.len()).filter(|&index| !part[index - 1].is_tied);
    cuts.min_by_key(|index| index.abs_diff(part.len() / 2))
}
