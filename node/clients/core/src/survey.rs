//! Compares all rows of a sheet before any is signed: half a file on the ledger is worse than none.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_core::types::Name;
use minidlt_rules::{
    keyed::Matching,
    rows::{COMPARED_ROWS, ComparedRow, RowStatus},
};
use serde::Serialize;
use sha2::{Digest as _, Sha256};

use crate::{
    audience::{Audience, Audiences, outsiders},
    error::{NOT_HERE, Reason, Result, RowError},
    funding::{Coverage, Funding},
    host::Host,
    inbox::{Inbox, Offer},
    new_names::{NamingRow, NewNames},
    order::groups,
    payments::Payment,
    sheet::{InputRow, Sheet, pages, replaced, waits_for_party},
    sheet_payments::SheetPayments,
};

/// How many rows are of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    pub new: u64,
    #[serde(rename = "changed")]
    pub amended: u64,
    pub unchanged: u64,
    /// As they were exported; others have amended their records since.
    pub outdated: u64,
    /// Their records had this content, and are cancelled.
    pub cancelled: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub matched: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub breaks: u64,
    /// They sign proposals of others.
    #[serde(skip_serializing_if = "is_zero")]
    pub signed: u64,
    /// Those of the new and unchanged rows that wait for another party's.
    #[serde(skip_serializing_if = "is_zero")]
    pub unmatched: u64,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl Counts {
    pub(crate) fn add(&mut self, status: RowStatus, matching: Option<Matching>, waits_for: &str) {
        self.unmatched += u64::from(matching == Some(Matching::Unmatched));
        match status {
            _ if matching == Some(Matching::Match) => self.matched += 1,
            _ if waits_for_party(matching, waits_for) => self.breaks += 1,
            RowStatus::New => self.new += 1,
            RowStatus::Changed => self.amended += 1,
            RowStatus::Unchanged => self.unchanged += 1,
            RowStatus::Outdated => self.outdated += 1,
            RowStatus::Cancelled => self.cancelled += 1,
            RowStatus::Refused => {}
        }
    }

    pub fn total(&self) -> u64 {
        self.new
            + self.amended
            + self.unchanged
            + self.outdated
            + self.cancelled
            + self.matched
            + self.breaks
            + self.signed
    }
}

impl std::fmt::Display for Counts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let any = |count: u64, what: &str| if count == 0 { String::new() } else { format!(", {count} {what}") };
        write!(f, "{} new{}, {} unchanged", self.new, any(self.amended, "amended"), self.unchanged)?;
        write!(f, "{}{}", any(self.outdated, "amended since the export"), any(self.cancelled, "cancelled before"))?;
        let breaks = any(self.breaks, if self.breaks == 1 { "break" } else { "breaks" });
        let unmatched = any(self.unmatched, "unmatched").replace(',', ";");
        write!(f, "{}{breaks}{}{unmatched}", any(self.matched, "matched"), any(self.signed, "signed"))
    }
}

/// What loading a sheet would do. It holds no contents, so a sheet may be larger than the memory.
#[derive(Debug, Default)]
pub struct Plan {
    pub counts: Counts,
    /// Only of the rows that need nothing.
    pub(crate) skipped: Counts,
    /// The waiting proposals that rows sign.
    pub offers: Vec<Offer>,
    /// What the whole sheet pays and receives, if its options ask for that.
    pub payments: Vec<Payment>,
    /// The first row that is proposed only on request, with the people whom it needs.
    pub waits_for: Option<(usize, String)>,
    /// Of the private rows that are new or changed.
    pub audiences: Audiences,
    /// The parties that private rows newly name, and that will not hold them.
    pub outsiders: BTreeSet<Name>,
    /// The rows that need a private content which the node lacks. A load sends the others, and then fails.
    pub deferred: BTreeMap<usize, RowError>,
    /// The sets of holders that have no secret yet.
    pub(crate) without_secret: BTreeSet<Vec<Name>>,
    /// For each row that is new or changed, the revision of its record: 0 if there is none.
    pub(crate) open: Vec<Option<u64>>,
    pub(crate) sizes: Vec<usize>,
    /// The first rows of which the node said only that they are new, in order. They need no second comparison.
    pub(crate) new_rows: Vec<NewRow>,
    /// The rows that each row refers to, or follows for its funds. Empty if there are none.
    pub(crate) links: Vec<Vec<usize>>,
    /// The wave of each row, if rows of different holders fund each other. `links` then only tie rows together.
    pub(crate) waves: Vec<usize>,
}

/// Limit: most new rows whose verdict a load remembers, in some 70 bytes each. It compares further ones a second time.
const REMEMBERED_ROWS: usize = 2_000_000;

#[derive(Debug)]
pub(crate) struct NewRow {
    number: usize,
    /// The file may change before it is read again.
    content: u128,
    name: String,
}

fn new_verdict(name: &str) -> ComparedRow {
    ComparedRow { status: RowStatus::New, name: Some(name.into()), ..ComparedRow::default() }
}

impl Plan {
    fn remember(&mut self, row: &InputRow, verdict: &ComparedRow) {
        if let Some(name) = verdict.name.clone().filter(|_| self.new_rows.len() < REMEMBERED_ROWS)
            && *verdict == (ComparedRow { plain_name: verdict.plain_name.clone(), ..new_verdict(&name) })
        {
            self.new_rows.push(NewRow { number: row.number, content: digest(row.given.content.as_bytes()), name });
        }
    }

    pub(crate) fn remembered(&self, row: &InputRow) -> Option<ComparedRow> {
        let known = &self.new_rows[self.new_rows.binary_search_by_key(&row.number, |known| known.number).ok()?];
        (known.content == digest(row.given.content.as_bytes())).then(|| new_verdict(&known.name))
    }

    pub(crate) fn offered(&self) -> BTreeSet<usize> {
        self.offers.iter().flat_map(|offer| &offer.rows).copied().collect()
    }

    /// Also defers the rows that refer to deferred ones.
    fn defer_dependents(&mut self) {
        if self.deferred.is_empty() {
            return;
        }
        for group in groups(&self.links) {
            let mut targets = group.iter().flat_map(|row| &self.links[*row]);
            let Some(reason) = targets.find_map(|to| Some(self.deferred.get(to)?.reason.clone())) else { continue };
            for row in group.into_iter().filter(|row| self.open[*row].is_some()) {
                self.deferred.entry(row).or_insert_with(|| reason.clone().at(row, &ComparedRow::default()));
            }
        }
    }

    /// The deferred rows, by the words for their cause.
    pub fn deferred_by_cause(&self) -> BTreeMap<String, Vec<usize>> {
        let mut causes = BTreeMap::<_, Vec<_>>::new();
        for (row, error) in &self.deferred {
            causes.entry(error.reason.clone().into_objection().detail).or_default().push(*row);
        }
        causes
    }

    fn link(&mut self, row: usize, to: usize) {
        self.links.resize(self.open.len(), Vec::new());
        self.links[row].push(to);
    }

    /// Rows of different holders need a transaction each. One after the other, these would take a block each.
    fn order_by_funds(&mut self, Coverage { links, groups, .. }: Coverage, has_references: bool) {
        if links.is_empty() || self.audiences.0.len() < 2 || has_references || self.waits_for.is_some() {
            return links.into_iter().for_each(|(row, to)| self.link(row, to));
        }
        self.waves = vec![0; self.open.len()];
        self.links = vec![Vec::new(); self.open.len()];
        for (rows, wave) in groups {
            for (&row, &next) in rows.iter().zip(rows.iter().cycle().skip(1)) {
                self.waves[row] = wave;
                self.links[row].extend((row != next).then_some(next));
            }
        }
    }

    /// Counts an acceptable row that signs no proposal.
    fn add(&mut self, row: usize, verdict: &ComparedRow, funding: &mut Funding) {
        let &ComparedRow { status, matching, ref waits_for, .. } = verdict;
        self.counts.add(status, matching, waits_for);
        if self.open[row].is_none() {
            self.skipped.add(status, matching, waits_for);
        } else if !waits_for_party(matching, waits_for) {
            fund(funding, row, verdict);
            if !waits_for.is_empty() && self.waits_for.as_ref().is_none_or(|(first, _)| row < *first) {
                self.waits_for = Some((row, waits_for.clone()));
            }
        }
    }

    /// The holders of each row that is private, and new or changed.
    pub(crate) fn holders(&self) -> Vec<Option<&Vec<Name>>> {
        let mut all = vec![None; self.open.len()];
        for (audience, rows) in &self.audiences.0 {
            rows.iter().for_each(|row| all[*row] = Some(&audience.holders));
        }
        all
    }

    /// Whether the survey found these recipients for a row.
    pub(crate) fn has_audience(&self, row: usize, audience: &Audience) -> bool {
        let has_row = |rows: &Vec<usize>| rows.binary_search(&row).is_ok();
        match audience.holders.is_empty() {
            true => !self.audiences.0.values().any(has_row),
            false => self.audiences.0.get(audience).is_some_and(has_row),
        }
    }

    fn add_private<E>(&mut self, sheet: &Sheet, row: usize, verdict: &ComparedRow) -> Result<(), E> {
        let fields = sheet.fields_of::<E>(verdict)?;
        if !fields.holders.is_empty() {
            self.outsiders.extend(outsiders(
                sheet.rules_for(verdict.current.as_ref()),
                &verdict.changes,
                &fields.holders,
            ));
            self.without_secret.extend(fields.keyed.is_none().then(|| fields.holders.clone()));
            self.audiences.add(row, fields.into());
        }
        Ok(())
    }
}

/// Compares all rows with the ledger and with each other. `each` gets every row, and whether it is acceptable so far.
pub async fn survey<H: Host>(
    (host, sheet): (&H, &Sheet),
    rows: impl Iterator<Item = Result<InputRow, H::Error>>,
    mut each: impl FnMut(InputRow, ComparedRow, bool),
    mut refuse: impl FnMut(RowError),
) -> Result<Plan, H::Error> {
    let (mut plan, mut references, mut held) = (Plan::default(), Vec::new(), Vec::new());
    let (mut names, mut plain_names) = (BTreeMap::new(), BTreeMap::new());
    let types = sheet.types();
    let mut payments = SheetPayments::new(sheet);
    let mut new_names = NewNames::default();
    let (mut funding, mut inbox, mut candidates) = (Funding::default(), None::<Inbox>, Vec::new());
    let compare = async |page: Result<Vec<InputRow>, H::Error>| -> Result<_, H::Error> {
        let rows = page?;
        Ok(sheet.compare(host, &rows).await?.into_iter().zip(rows).collect::<Vec<_>>())
    };
    // The node compares one page while the next is read.
    let mut compared = stream::iter(pages(rows, usize::MAX)).map(compare).buffered(2);
    while let Some(page) = compared.try_next().await? {
        let may_wait = |it: &ComparedRow| !it.waits_for.is_empty() || (sheet.is_matching() && it.current.is_some());
        if let (Some(own), None) = (&sheet.options.signer, &inbox)
            && page.iter().any(|(verdict, _)| may_wait(verdict))
        {
            inbox = Some(Inbox::read(host, &sheet.record_type, &types, own).await?);
        }
        for (verdict, row) in page {
            plan.open.push(replaced(&verdict));
            plan.sizes.push(row.bytes());
            plan.remember(&row, &verdict);
            for (targets, is_needed) in [(&verdict.awaits, true), (&verdict.follows, false)] {
                references.extend(targets.iter().map(|to| (row.number, verdict.name.clone(), to.clone(), is_needed)));
            }
            let earlier = |seen: &mut BTreeMap<u128, usize>, name: Option<u128>| {
                Some(*seen.entry(name?).or_insert(row.number)).filter(|first| *first != row.number)
            };
            let name = verdict.name.as_deref().map(digest);
            // The node finds keys that look alike only within one request.
            let plain = verdict.plain_name.as_deref().map(digest).or(name).filter(|_| verdict.status == RowStatus::New);
            let reason = match (earlier(&mut names, name), earlier(&mut plain_names, plain)) {
                (Some(other), _) => Some(Reason::DuplicateKey { other }),
                (_, Some(other)) => Some(Reason::SimilarKey { other }),
                _ => sheet.objection(&row, &verdict),
            };
            let may_accept_break = sheet.is_matching() && matches!(reason, Some(Reason::Differs {}));
            let may_sign = (reason.is_none() || may_accept_break) && replaced(&verdict).is_some();
            let is_candidate = match &mut inbox {
                Some(inbox) if may_sign => inbox
                    .add(&sheet.change(row.clone(), verdict.clone())?, may_accept_break || sheet.options.only_commits),
                _ => false,
            };
            let is_acceptable = reason.is_none() && !is_candidate;
            if (is_acceptable || is_candidate) && replaced(&verdict).is_some() {
                plan.add_private::<H::Error>(sheet, row.number, &verdict)?;
                payments.add::<H::Error>(&row, &verdict, is_candidate)?;
            }
            if reason.is_none() {
                add_names(&mut new_names, sheet, &row, &verdict);
            }
            match reason {
                _ if is_candidate => candidates.push((row.number, verdict.clone(), reason)),
                Some(reason) if reason.kind() == NOT_HERE => {
                    plan.open[row.number] = Some(0);
                    plan.deferred.insert(row.number, reason.at(row.number, &verdict));
                }
                Some(reason) => refuse(reason.at(row.number, &verdict)),
                None => plan.add(row.number, &verdict, &mut funding),
            }
            if (is_acceptable || is_candidate) && !sheet.is_private() && verdict.private.is_some() {
                held.push((row.number, verdict.name.clone()));
            }
            each(row, verdict, is_acceptable);
        }
    }
    plan.offers = inbox.map(Inbox::offers).unwrap_or_default();
    plan.payments = payments.finish::<H::Error>(&plan.offers)?;
    let offered = plan.offered();
    plan.counts.signed = offered.len() as u64;
    for (row, verdict, reason) in candidates {
        match reason {
            _ if offered.contains(&row) => fund(&mut funding, row, &verdict),
            Some(reason) => refuse(reason.at(row, &verdict)),
            None => plan.add(row, &verdict, &mut funding),
        }
    }
    let mut covered = funding.cover();
    let suspicious = new_names.errors(host).await?;
    // A misspelt name is the cause of its row's shortfall.
    covered.shortfalls.retain(|shortfall| !suspicious.contains_key(&shortfall.row));
    suspicious.into_values().chain(covered.shortfalls.drain(..)).for_each(&mut refuse);
    plan.order_by_funds(covered, !references.is_empty());
    for (row, name, target, is_needed) in references {
        if let Some(target) = names.get(&digest(&target)) {
            plan.link(row, *target);
        } else if is_needed {
            refuse(RowError { row, name, changes: vec![], reason: Reason::MissingReference { target } });
        }
    }
    plan.defer_dependents();
    // Most likely the holders of the new rows were forgotten.
    for (row, name) in held.into_iter().filter(|_| plan.counts.new > 0 && !sheet.options.force) {
        let detail = "it is private, and the new rows would be public; name their holders, or load them separately";
        refuse(RowError { row, name, changes: vec![], reason: Reason::refused("held-privately", detail) });
    }
    let holders = plan.holders();
    for cycle in groups(&plan.links) {
        let first = holders[cycle[0]];
        let may_share = (first.is_none() || sheet.is_batched()) && cycle.iter().all(|row| holders[*row] == first);
        let limit = if may_share { COMPARED_ROWS } else { 1 };
        if cycle.len() > limit {
            refuse(Reason::LongCycle { rows: cycle.len(), limit }.at(cycle[0], &ComparedRow::default()));
        }
    }
    Ok(plan)
}

fn add_names(names: &mut NewNames, sheet: &Sheet, row: &InputRow, verdict: &ComparedRow) {
    if replaced(verdict).is_some() && !sheet.options.force && !sheet.options.accept_keys {
        let row = NamingRow {
            number: row.number,
            record: verdict.name.as_deref(),
            content: &row.given.content,
            before: verdict.current.as_ref().map(|current| &current.content),
            funds: &verdict.funds,
        };
        names.add(sheet.rules_for(verdict.current.as_ref()), &row);
    }
}

fn fund(funding: &mut Funding, row: usize, verdict: &ComparedRow) {
    funding.add(row, &verdict.name, &verdict.funds, verdict.private.as_ref().map_or(&[], |it| &it.holders));
}

/// Stands for a name or a content, to save memory.
fn digest(bytes: impl AsRef<[u8]>) -> u128 {
    u128::from_le_bytes(Sha256::digest(bytes).first_chunk().copied().unwrap_or_default())
}
