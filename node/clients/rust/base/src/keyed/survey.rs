//! Compares all rows of a sheet before any is signed: half a file on the ledger is worse than none.

use std::{collections::BTreeMap, fmt};

use futures_util::{StreamExt as _, stream};
use minidlt_import::{Faults, Place, RecordError};
use minidlt_wire::{ComparedRow, ProblemKind, RowStatus, limits::COMPARED_ROWS};
use openssl::sha::sha256;
use serde_json::Value;

use super::{
    order::groups,
    sheet::{Row, Sheet, Slot, pages},
    words::differences,
};
use crate::{error::ClientError, notices::Progress, submission::SHOWN};

/// Limit: most rows of a file with records that have a key. Each takes some 150 bytes of memory, to find repeated keys.
const MAX_ROWS: usize = 10_000_000;
/// Limit: most rows that are listed as refused, or as different.
const LISTED_ROWS: usize = 1_000;

/// How many rows are of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    pub new: u64,
    pub amended: u64,
    pub unchanged: u64,
    /// As they were exported; others have amended their records since.
    pub outdated: u64,
    /// Their records had this content, and are cancelled.
    pub cancelled: u64,
}

impl Counts {
    pub(super) fn add(&mut self, status: RowStatus) {
        match status {
            RowStatus::New => self.new += 1,
            RowStatus::Changed => self.amended += 1,
            RowStatus::Unchanged => self.unchanged += 1,
            RowStatus::Outdated => self.outdated += 1,
            RowStatus::Cancelled => self.cancelled += 1,
            RowStatus::Refused => {}
        }
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let any = |count: u64, what: &str| if count == 0 { String::new() } else { format!(", {count} {what}") };
        write!(f, "{} new{}, {} unchanged", self.new, any(self.amended, "amended"), self.unchanged)?;
        write!(f, "{}{}", any(self.outdated, "amended since the export"), any(self.cancelled, "cancelled before"))
    }
}

/// The rows for whose sake nothing is submitted.
#[derive(Debug, Default)]
pub struct Objections {
    /// The first ones, each with the reason.
    pub listed: Vec<(Place, String)>,
    /// Those that differ from their records, if amending was not asked for.
    pub differing: u64,
    /// Those that would bring an earlier revision back.
    pub earlier: u64,
    /// Those that would be public, and whose records are private.
    pub private: u64,
    /// Those whose keys look damaged, or like other keys.
    pub suspicious: u64,
    /// All, with these.
    pub count: u64,
}

impl Objections {
    fn add(&mut self, place: Place, what: String) {
        self.count += 1;
        if self.listed.len() < LISTED_ROWS {
            self.listed.push((place, what));
        }
    }
}

/// What loading a sheet would do.
#[derive(Debug, Default)]
pub struct Survey {
    pub counts: Counts,
    pub objections: Objections,
    /// The first rows that would amend their records, each with the record and what differs.
    pub amendments: Vec<(Place, String)>,
    /// The first new records, as they would be on the ledger.
    pub first: Vec<Value>,
    /// The people who must sign the first row that needs any, in words.
    pub waits_for: Option<String>,
    /// For each row that is new or changed, the revision of its record: 0 if there is none.
    pub(super) open: Vec<Option<u64>>,
    /// The order of loading, if a row names one further down.
    pub(super) order: Option<Vec<Slot>>,
}

impl Sheet<'_> {
    /// Compares all rows with the ledger. Rows that cannot even be read are an error.
    pub async fn survey(&self, progress: &mut dyn Progress) -> Result<Survey, ClientError> {
        let total = self.count()?;
        let (mut survey, mut names, mut awaited) = (Survey::default(), BTreeMap::new(), Vec::new());
        let (mut followed, mut plain_names) = (Vec::new(), BTreeMap::new());
        let mut sizes: Vec<(Place, usize)> = Vec::new();
        let compare = async |page: Result<Vec<Row>, RecordError>| {
            let mut rows = page?;
            let verdicts = self.compare(&mut rows).await?;
            Ok::<_, ClientError>((rows, verdicts))
        };
        // The node compares one page while the next is read.
        let mut compared = stream::iter(pages(self.rows()?, usize::MAX)).map(compare).buffered(2);
        while let Some(page) = compared.next().await {
            let (rows, verdicts) = page?;
            for (Row { number, place, value, bytes, .. }, verdict) in rows.into_iter().zip(verdicts) {
                survey
                    .open
                    .push(matches!(verdict.status, RowStatus::New | RowStatus::Changed).then(|| revision(&verdict)));
                sizes.push((place, bytes));
                if verdict.status == RowStatus::New && survey.first.len() < SHOWN {
                    survey.first.push(value);
                }
                awaited.extend(verdict.awaits.iter().map(|name| (number, name.clone())));
                followed.extend(verdict.follows.iter().map(|name| (number, digest(name))));
                let first = verdict.name.as_deref().map(|name| *names.entry(digest(name)).or_insert(number));
                // The node finds keys that look alike only within one request.
                let plain = verdict.plain_name.as_deref().or(verdict.name.as_deref());
                let alike = plain
                    .filter(|_| verdict.status == RowStatus::New)
                    .map(|name| *plain_names.entry(digest(name)).or_insert(number));
                match (first, alike) {
                    (Some(first), _) if first != number => {
                        let what = format!("{}: {} has the same key", self.record(&verdict), sizes[first].0);
                        survey.objections.add(place, what);
                    }
                    (_, Some(alike)) if alike != number => {
                        let (record, other) = (self.record(&verdict), sizes[alike].0);
                        survey.objections.suspicious += 1;
                        survey.objections.add(place, format!("{record}: {other} has a key that looks the same"));
                    }
                    _ => self.note(&mut survey, place, verdict),
                }
            }
            progress.update(survey.open.len() as u64, total, "compared");
        }
        let mut links = Vec::from_iter(followed.iter().filter_map(|(number, name)| Some((*number, *names.get(name)?))));
        for (number, name) in awaited {
            if let Some(target) = names.get(&digest(&name)) {
                links.push((number, *target));
                continue;
            }
            let what = format!("it names {} {name}, which is neither on the ledger nor in this file", self.record_type);
            survey.objections.add(sizes[number].0, what);
        }
        if links.iter().any(|(row, target)| row < target) {
            survey.order = Some(self.order(links, &sizes, &mut survey.objections));
        }
        Ok(survey)
    }

    /// Puts each row after those that it names, and objects to cycles that one transaction cannot hold.
    fn order(&self, links: Vec<(usize, usize)>, sizes: &[(Place, usize)], objections: &mut Objections) -> Vec<Slot> {
        let (mut named, mut order) = (vec![Vec::new(); sizes.len()], Vec::new());
        links.into_iter().for_each(|(row, target)| named[row].push(target));
        let most = if self.holders.is_some() { 1 } else { COMPARED_ROWS };
        for group in groups(&named) {
            if group.len() > most {
                let what = format!(
                    "it is one of {} rows that name each other in a cycle, and a transaction holds {most}; load them \
                     without these references first, then amend them",
                    group.len()
                );
                objections.add(sizes[group[0]].0, what);
            }
            order.extend(group.iter().map(|&number| Slot {
                number,
                bytes: sizes[number].1,
                is_tied: group.last() != Some(&number),
            }));
        }
        order
    }

    /// Reads the whole file once, so that its own faults are found before a node is troubled.
    fn count(&self) -> Result<u64, RecordError> {
        let (mut count, mut faults) = (0, Faults::default());
        for row in self.rows()? {
            match row {
                Ok(Row { number: MAX_ROWS.., place, .. }) => {
                    return Err(self.invalid(place, format!("there are more than {MAX_ROWS} records; divide the file")));
                }
                Ok(_) => count += 1,
                Err(RecordError::Invalid { place, what, .. }) => faults.add(place, what),
                Err(error) => return Err(error),
            }
        }
        faults.into_result(self.file.name()).map(|()| count)
    }

    fn note(&self, survey: &mut Survey, place: Place, verdict: ComparedRow) {
        if let Some(what) = self.objection(&verdict) {
            let is = |kind: ProblemKind| verdict.refusal.as_ref().is_some_and(|why| why.kind == kind.name());
            survey.objections.earlier += u64::from(is(ProblemKind::EarlierRevision));
            survey.objections.private += u64::from(is(ProblemKind::HeldPrivately));
            survey.objections.suspicious += u64::from(is(ProblemKind::SuspiciousKey));
            survey.objections.differing += u64::from(verdict.status == RowStatus::Changed);
            return survey.objections.add(place, what);
        }
        survey.counts.add(verdict.status);
        if verdict.status == RowStatus::Changed && survey.amendments.len() < LISTED_ROWS {
            survey.amendments.push((place, self.described(&verdict)));
        }
        if !verdict.waits_for.is_empty() {
            survey.waits_for.get_or_insert(verdict.waits_for);
        }
    }

    /// Why a row cannot be loaded.
    pub(super) fn objection(&self, verdict: &ComparedRow) -> Option<String> {
        match (&verdict.refusal, verdict.status) {
            (Some(why), _) => Some(format!("{}: {}", self.described(verdict), why.detail)),
            (None, RowStatus::Refused) => Some(self.described(verdict)),
            (None, RowStatus::Changed) if !self.amend => Some(self.described(verdict)),
            _ => None,
        }
    }

    /// A row's record, and what the row would change.
    pub(super) fn described(&self, verdict: &ComparedRow) -> String {
        let between = if verdict.changes.is_empty() { "" } else { ": " };
        format!("{}{between}{}", self.record(verdict), differences(&verdict.changes))
    }

    fn record(&self, verdict: &ComparedRow) -> String {
        let Some(name) = &verdict.name else { return self.record_type.to_string() };
        let own = self.node.asker.as_ref().and_then(|asker| name.strip_suffix(&format!("@{}", asker.organisation)));
        format!("{} {}", self.record_type, own.unwrap_or(name))
    }
}

/// The revision that a new or changed row would replace: 0 for a new one.
pub(super) fn revision(verdict: &ComparedRow) -> u64 {
    verdict.current.as_ref().map_or(0, |current| current.revision)
}

/// Stands for a name, to keep the memory small.
fn digest(name: &str) -> [u8; 16] {
    sha256(name.as_bytes()).first_chunk().copied().unwrap_or_default()
}
