//! What an answer lacks of the private contents that its caller should get.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use minidlt_core::types::{Hash, Name};

/// Limit: most missing private records that one answer names. It counts the others.
pub const NAMED_GAPS: usize = 100;
/// So many are named in a message.
const PRINTED_GAPS: usize = 3;

/// A private content that the ledger gives to the caller's organisation, and that the node does not
/// have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Gap {
    pub private_id: Hash,
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    pub record_type: Option<Name>,
    /// Whether an admin of the organisation has accepted its loss.
    pub written_off: bool,
}

/// The private records that could change an answer. It is complete if `missing` is 0 and `hidden`
/// is false.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Gaps {
    /// The node lacks at least so many, besides those that are written off.
    pub missing: usize,
    pub written_off: usize,
    /// Some of both kinds, the missing ones first.
    #[schemars(length(max = NAMED_GAPS))]
    pub records: Vec<Gap>,
    /// Whether the node did not look at private records, although some might count. Usually it does
    /// not serve the caller.
    pub hidden: bool,
}

impl Gap {
    pub fn new(private_id: Hash, record_type: Option<Name>, written_off: bool) -> Self {
        Self { private_id, record_type, written_off }
    }
}

impl Gaps {
    /// Records that are known to be missing, but not by their ids.
    pub fn unnamed(missing: usize) -> Self {
        Self { missing, ..Self::default() }
    }

    pub fn is_complete(&self) -> bool {
        self.missing == 0 && !self.hidden
    }

    /// Whether there is nothing to report, not even a write-off.
    pub fn is_empty(&self) -> bool {
        self.is_complete() && self.written_off == 0
    }

    /// The value of an answer's member `lacking`.
    pub fn lacking(&self) -> Option<usize> {
        (self.missing > 0).then_some(self.missing)
    }

    /// The named ones that are not written off.
    pub fn awaited(&self) -> impl Iterator<Item = &Gap> {
        self.records.iter().filter(|gap| !gap.written_off)
    }

    /// Does nothing if it is named already.
    pub fn add(&mut self, gap: Gap) {
        if self.records.iter().any(|known| known.private_id == gap.private_id) {
            return;
        }
        let count = if gap.written_off { &mut self.written_off } else { &mut self.missing };
        *count = count.saturating_add(1);
        let at = self.records.partition_point(|known| known.written_off <= gap.written_off);
        self.records.insert(at, gap);
        self.records.truncate(NAMED_GAPS);
    }

    /// Adds those of another page, which may repeat these. The counts stay lower bounds.
    pub fn merge(&mut self, page: Self) {
        let mut all = Self::from_iter(self.records.drain(..).chain(page.records));
        all.missing = all.awaited().count().max(self.missing).max(page.missing);
        all.written_off =
            (all.records.len() - all.awaited().count()).max(self.written_off).max(page.written_off);
        all.hidden = self.hidden || page.hidden;
        *self = all;
    }
}

impl FromIterator<Gap> for Gaps {
    fn from_iter<I: IntoIterator<Item = Gap>>(all: I) -> Self {
        let mut gaps = Self::default();
        all.into_iter().for_each(|gap| gaps.add(gap));
        gaps
    }
}

impl fmt::Display for Gaps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let records = |count| if count == 1 { "private record is" } else { "private records are" };
        if self.hidden {
            return f.write_str(
                "the answer may be incomplete: this node did not look at private records; ask a \
                 node of your organisation, as a user who may read them",
            );
        }
        if self.missing == 0 {
            return write!(
                f,
                "{} {} written off, and left out",
                self.written_off,
                records(self.written_off)
            );
        }
        write!(
            f,
            "the answer may be incomplete: {} {} missing",
            self.missing,
            records(self.missing)
        )?;
        let ids: Vec<_> =
            self.awaited().take(PRINTED_GAPS).map(|gap| gap.private_id.to_string()).collect();
        if !ids.is_empty() {
            write!(
                f,
                " ({}{})",
                ids.join(", "),
                if ids.len() < self.missing { ", …" } else { "" }
            )?;
        }
        f.write_str("; try again later, or see minidlt private missing")
    }
}

impl std::error::Error for Gaps {}

#[cfg(test)]
mod tests {
    use super::*;

    fn gap(number: u8, written_off: bool) -> Gap {
        Gap::new(Hash::from_bytes([number; 32]), None, written_off)
    }

    #[test]
    fn write_offs_never_crowd_out_missing_records() {
        let mut gaps = Gaps::from_iter((0..150).map(|number| gap(number, true)));
        assert!(gaps.is_complete() && !gaps.is_empty());
        gaps.add(gap(200, false));
        assert_eq!((gaps.missing, gaps.written_off, gaps.records.len()), (1, 150, NAMED_GAPS));
        assert_eq!(gaps.records[0], gap(200, false));
    }

    #[test]
    fn pages_that_repeat_gaps_count_them_once() {
        let mut gaps = Gaps::from_iter([gap(1, false), gap(2, false)]);
        gaps.merge(Gaps::from_iter([gap(2, false), gap(3, false)]));
        assert_eq!(gaps.missing, 3);
        for _ in 0..2 {
            gaps.merge(Gaps::from_iter((0..150).map(|number| gap(number, false))));
            assert_eq!(gaps.missing, 150);
        }
    }
}
