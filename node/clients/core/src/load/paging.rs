//! Brings rows into the order of sending, without having all of them in memory.

use std::collections::BTreeMap;

use super::{InputRows, backlog::Backlog};
use crate::{error::Result, order::groups, sheet::InputRow};

/// Limit: bytes of the rows that are in memory to be reordered. A longer file is read several
/// times.
const REORDERED_BYTES: usize = 16 << 20;

/// The rows that one reading of the file picks, in the order of sending.
#[derive(Default)]
pub(super) struct Section {
    /// The rows of a group share a transaction.
    groups: Vec<Vec<usize>>,
    bytes: usize,
}

/// Cuts the order of sending into sections that fit in memory. Returns `None` if rows are sent in
/// the order of the file.
pub(super) fn sections<E>(backlog: &Backlog<E>) -> Option<Vec<Section>> {
    let mut sections = Vec::new();
    let mut section = Section::default();
    for group in sending_order(backlog)? {
        section.bytes += group.iter().map(|row| backlog.plan.sizes[*row]).sum::<usize>();
        section.groups.push(group);
        if section.bytes >= REORDERED_BYTES {
            sections.push(section);
            section = Section::default();
        }
    }

    if !section.groups.is_empty() {
        sections.push(section);
    }
    Some(sections)
}

/// Returns the groups of rows in the order of sending, or `None` if the file has that order.
fn sending_order<E>(backlog: &Backlog<E>) -> Option<Vec<Vec<usize>>> {
    let plan = &backlog.plan;

    // Each wave funds the later ones.
    if !plan.waves.is_empty() {
        let holders = plan.holders();
        let mut groups = groups(&plan.links);
        groups.sort_by_key(|group| (plan.waves[group[0]], holders[group[0]]));
        return Some(groups);
    }

    // Batches are full only if the rows of a page have the same holders.
    if plan.links.is_empty() && plan.audiences.0.len() > 1 {
        let holders = plan.holders();
        let mut rows: Vec<_> = (0..plan.open.len()).filter(|row| backlog.is_due(*row)).collect();
        rows.sort_by_key(|row| holders[*row]);
        return Some(rows.into_iter().map(|row| vec![row]).collect());
    }

    // A row must not precede one that it refers to.
    for (row, targets) in plan.links.iter().enumerate() {
        if targets.iter().any(|&target| target > row) {
            return Some(groups(&plan.links));
        }
    }
    None
}

impl Section {
    /// Returns the section's rows, or only the error if the file cannot be read.
    pub fn pick<E>(self, file: InputRows<'_, E>) -> Vec<Result<InputRow, E>> {
        let mut slots: BTreeMap<_, _> =
            self.groups.iter().flatten().map(|number| (*number, None)).collect();
        for row in file {
            let Ok(row) = row else { return vec![row] };
            if let Some(slot) = slots.get_mut(&row.number) {
                *slot = Some(row);
            }
        }

        let mut rows = Vec::new();
        for group in &self.groups {
            for number in group {
                let Some(mut row) = slots.remove(number).flatten() else { continue };
                row.is_tied = group.last() != Some(number);
                rows.push(Ok(row));
            }
        }
        rows
    }
}
