//! Sends rings: rows that fund each other, and cannot share a transaction because their holders
//! differ.
//!
//! Each set of holders gets a transaction. All are labelled as one group, which their keeper awaits
//! and nets.

use std::{array, collections::BTreeMap};

use futures_util::{StreamExt as _, stream};
use minidlt_core::{codec, sha256::Hasher};
use minidlt_rules::netting::GroupLabel;

use crate::{error::Result, sheet::Change};

/// Returns whether changes that were cut for one transaction have different holders, and so are
/// rings instead.
pub(super) fn has_rings(part: &[Change]) -> bool {
    let mut private_changes = part.iter().filter(|change| change.is_private());
    let Some(first) = private_changes.next() else { return false };
    private_changes.any(|change| change.private.holders != first.private.holders)
}

/// Sends the rings of these parts, and reports each transaction. A ring is sent whole even if it
/// has more than `at_once` transactions, because each of them waits for the others.
pub(super) async fn send_rings<T, E>(
    parts: &[&[Change]],
    at_once: usize,
    continues: impl Fn() -> bool,
    send: impl AsyncFn(&[Change]) -> Result<T, E>,
    report: impl Fn(&[Change], Result<T, E>),
) {
    let rings = parts.iter().flat_map(|part| part.split_inclusive(|change| !change.is_tied));
    let groups: Vec<_> = rings.map(labelled_transactions).collect();
    let largest_group = groups.iter().map(Vec::len).max().unwrap_or(1);
    let groups_at_once = (at_once / largest_group).max(1);

    let send_transaction = async |changes: Vec<Change>| report(&changes, send(&changes).await);
    let send_group = async |group: Vec<Vec<Change>>| {
        if continues() {
            stream::iter(group).for_each_concurrent(None, &send_transaction).await;
        }
    };
    stream::iter(groups).for_each_concurrent(groups_at_once, &send_group).await;
}

/// Splits a ring into one transaction for each set of holders, and labels them as a group.
fn labelled_transactions(ring: &[Change]) -> Vec<Vec<Change>> {
    // The ledger shows these tags anyway, so the group's id tells nothing about contents.
    let mut tags = Hasher::default();
    for change in ring {
        tags.update(&codec::encode(&change.private.keyed));
    }
    let digest = tags.finish();
    let group_id = array::from_fn(|index| digest.as_bytes()[index]);

    let mut by_holders = BTreeMap::<_, Vec<Change>>::new();
    for change in ring {
        by_holders.entry(&change.private.holders).or_default().push(change.clone());
    }

    let size = by_holders.len();
    for (position, changes) in by_holders.values_mut().enumerate() {
        changes[0].label = GroupLabel::new(group_id, position, size);
    }
    by_holders.into_values().collect()
}
