//! Cuts changes into transactions, and sends these.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, stream};
use minidlt_core::{codec, decimal::Decimal, limits::MAX_BULK_TRANSACTION_BYTES};
use minidlt_rules::{books::Funds, keyed::Edit};

use crate::{
    error::{Error, REFUSED_BY_KEEPER, Result},
    order::groups,
    sheet::Change,
};

/// The contents in one transaction. The rest is room for the envelope and endorsements.
pub const CONTENT_BYTES: usize = MAX_BULK_TRANSACTION_BYTES / 4 * 3;
/// Room for what an edit has besides its contents.
const EDIT_BYTES: usize = 64;
/// Room for the root, the seed and the author of a private record.
const PRIVATE_BYTES: usize = 160;
/// Limit: how often the parts of one transaction are halved because its keeper refuses them. Each
/// takes a block.
const REFUSED_HALVINGS: usize = 64;

pub fn bytes(edit: &Edit) -> usize {
    EDIT_BYTES
        + edit
            .before
            .iter()
            .chain(&edit.content)
            .map(|content| content.as_bytes().len())
            .sum::<usize>()
}

fn size(change: &Change) -> usize {
    bytes(&change.edit)
        + if change.is_private() { PRIVATE_BYTES + codec::encode(&change.private).len() } else { 0 }
}

/// The people who must sign any of these changes, in words.
pub fn waits_for(changes: &[Change]) -> Option<&str> {
    changes.iter().map(|change| change.waits_for.as_str()).find(|people| !people.is_empty())
}

/// With which others a change may share a transaction.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Sharing {
    Ordinary,
    /// A forced move fails if its transaction also uses the account's credit.
    Forced,
    Alone {
        row: usize,
    },
}

impl Sharing {
    fn of(change: &Change) -> Self {
        let is_forced = change.funds.iter().any(Funds::is_forced);
        let may_use_credit = change
            .funds
            .iter()
            .any(|funds| funds.limit().is_some() && funds.change < Decimal::ZERO);
        // Files are uploaded by their transaction and name.
        let has_files = !change.edit.documents.is_empty();
        if change.is_break() || has_files || (is_forced && may_use_credit) {
            Self::Alone { row: change.row }
        } else if is_forced {
            Self::Forced
        } else {
            Self::Ordinary
        }
    }
}

/// Puts changes with the same holders and signers together, so that no party holds up another's
/// rows. Each change comes after those that it refers to or that fund it. Each break is alone.
pub fn by_parties(changes: Vec<Change>) -> Vec<Vec<Change>> {
    let targets: BTreeSet<_> = changes.iter().flat_map(|change| &change.targets).collect();
    let places = changes
        .iter()
        .enumerate()
        .filter_map(|(at, one)| Some((*targets.get(one.name.as_ref()?)?, at)));
    let places: BTreeMap<_, _> = places.collect();
    let rows: BTreeMap<_, _> =
        changes.iter().enumerate().map(|(at, change)| (change.row, at)).collect();
    let named = |change: &Change| {
        let targets = change.targets.iter().filter_map(|name| places.get(name));
        targets.chain(change.after.iter().filter_map(|row| rows.get(row))).copied().collect()
    };
    let named: Vec<Vec<usize>> = changes.iter().map(named).collect();
    let mut batches = Vec::new();
    let mut batch_of = vec![0; changes.len()];
    let mut latest = BTreeMap::new();
    for group in groups(&named) {
        let signers: BTreeSet<_> = group
            .iter()
            .map(|at| &changes[*at])
            .map(|change| {
                (&change.private.holders, &change.needs, &change.waits_for, Sharing::of(change))
            })
            .collect();
        let earliest =
            group.iter().flat_map(|at| &named[*at]).map(|at| batch_of[*at]).max().unwrap_or(0);
        let batch = latest
            .get(&signers)
            .copied()
            .filter(|batch| *batch >= earliest)
            .unwrap_or(batches.len());
        batches.resize(batches.len().max(batch + 1), Vec::new());
        latest.insert(signers, batch);
        group.iter().for_each(|at| batch_of[*at] = batch);
        batches[batch].extend(group.iter().map(|at| (*at, group.last() != Some(at))));
    }
    let mut changes: Vec<_> = changes.into_iter().map(Some).collect();
    let mut take = |(at, is_tied): (usize, bool)| Some(Change { is_tied, ..changes[at].take()? });
    batches.into_iter().map(|batch| batch.into_iter().filter_map(&mut take).collect()).collect()
}

/// The changes of each transaction: at most `most`, unless they form a cycle.
pub fn cut(batches: &[Vec<Change>], most: usize) -> Vec<&[Change]> {
    let mut parts = Vec::new();
    for batch in batches.iter().filter(|batch| !batch.is_empty()) {
        let most = if batch[0].is_private() && !batch[0].is_batched { 1 } else { most };
        let mut start = 0;
        let mut end = 0;
        let mut filled = 0;
        for group in batch.split_inclusive(|change| !change.is_tied) {
            let size: usize = group.iter().map(size).sum();
            if start < end && (end - start + group.len() > most || filled + size > CONTENT_BYTES) {
                parts.push(&batch[start..end]);
                start = end;
                filled = 0;
            }
            end += group.len();
            filled += size;
        }
        parts.push(&batch[start..]);
    }
    parts
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Pace {
    /// Most transactions under way.
    pub at_once: usize,
    pub may_halve: bool,
}

/// Sends transactions while it `continues`, and reports each outcome. Those under way are always
/// awaited. Only a node knows what records cost to check, so a transaction that it finds too large
/// is halved. So is one that its keeper refuses, which does not tell the row.
pub(crate) async fn send_all<T, E>(
    parts: Vec<&[Change]>,
    Pace { at_once, may_halve }: Pace,
    continues: impl Fn() -> bool,
    send: impl AsyncFn(&[Change]) -> Result<T, E>,
    report: impl Fn(&[Change], Result<T, E>),
) {
    let send_part = async |part: &[Change]| {
        let mut open = vec![part];
        let mut refusals = 0;
        while let Some(part) = open.pop().filter(|_| continues()) {
            let outcome = send(part).await;
            let is_refused = outcome.as_ref().is_err_and(|error| error.is(REFUSED_BY_KEEPER));
            refusals += usize::from(is_refused && part.len() > 1);
            let is_oversized = outcome.as_ref().is_err_and(Error::is_oversized);
            let must_halve =
                may_halve && (is_oversized || (is_refused && refusals <= REFUSED_HALVINGS));
            let cuts = (1..part.len()).filter(|at| must_halve && !part[at - 1].is_tied);
            match cuts.min_by_key(|at| at.abs_diff(part.len() / 2)) {
                Some(middle) => open.extend([&part[middle..], &part[..middle]]),
                None => report(part, outcome),
            }
        }
    };
    stream::iter(parts).for_each_concurrent(at_once, &send_part).await;
}
