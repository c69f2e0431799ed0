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

/// `None` if rows are sent in the order of the file.
pub(super) fn sections<E>(backlog: &Backlog<E>) -> Option<Vec<Section>> {
    let mut sections = Vec::<Section>::new();
    for group in order(backlog)? {
        let mut section = sections.pop_if(|last| last.bytes < REORDERED_BYTES).unwrap_or_default();
        section.bytes += group.iter().map(|row| backlog.plan.sizes[*row]).sum::<usize>();
        section.groups.push(group);
        sections.push(section);
    }
    Some(sections)
}

fn order<E>(backlog: &Backlog<E>) -> Option<Vec<Vec<usize>>> {
    let plan = &backlog.plan;
    if !plan.waves.is_empty() {
        let holders = plan.holders();
        let mut groups = groups(&plan.links);
        groups.sort_by_key(|group| (plan.waves[group[0]], holders[group[0]]));
        return Some(groups);
    }
    if plan.links.is_empty() && plan.audiences.0.len() > 1 {
        // Batches are full only if the rows of a page have the same holders.
        let holders = plan.holders();
        let mut rows: Vec<_> = (0..plan.open.len()).filter(|row| backlog.is_due(*row)).collect();
        rows.sort_by_key(|row| holders[*row]);
        return Some(rows.into_iter().map(|row| vec![row]).collect());
    }
    let looks_ahead = plan
        .links
        .iter()
        .enumerate()
        .any(|(row, targets)| targets.iter().any(|target| row < *target));
    looks_ahead.then(|| groups(&plan.links))
}

impl Section {
    /// Its rows, or only the error if the file cannot be read.
    pub fn pick<E>(self, all: InputRows<'_, E>) -> Vec<Result<InputRow, E>> {
        let mut slots: BTreeMap<_, _> =
            self.groups.iter().flatten().map(|row| (*row, None)).collect();
        for row in all {
            let Ok(row) = row else { return vec![row] };
            if let Some(slot) = slots.get_mut(&row.number) {
                *slot = Some(row);
            }
        }
        let mut picked = Vec::new();
        for group in &self.groups {
            let rows = group.iter().filter_map(|row| slots.remove(row).flatten());
            picked.extend(
                rows.map(|row| Ok(InputRow { is_tied: group.last() != Some(&row.number), ..row })),
            );
        }
        picked
    }
}
