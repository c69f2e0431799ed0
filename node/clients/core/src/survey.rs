//! Compares all rows of a sheet before any is signed: half a file on the ledger is worse than none.
//!
//! ```text
//! each row:   row ─ compare ─▶ verdict ─ derive ─▶ change ─┬─▶ objection, repeated keys, equal proposals
//!                                                          ├─▶ audience, payments, new names, funds
//!                                                          └─▶ kept for the load
//! at the end: offers ─▶ cover ─▶ references ─▶ cycles ─▶ plan
//! ```

use std::{collections::BTreeMap, mem};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_rules::api::rows::{COMPARED_ROWS, ComparedRow, RowStatus};

use crate::{
    audience::outsiders,
    catalog::TypeCatalog,
    derived::{DerivedChange, objection},
    error::{NOT_HERE, Reason, Result, RowError},
    funding::Funding,
    host::Host,
    inbox::Inbox,
    kept::{Digest, KeptChanges, computed_digest, digest},
    new_names::{NamingRow, NewNames},
    order::groups,
    sheet::{Change, InputRow, Sheet, pages, waits_for_party},
    sheet_payments::SheetPayments,
    verdict::{consented_version, replaced, takes_step},
};
pub use crate::{counts::Counts, plan::Plan};

/// So the node has a page to compare while the client works on another.
const PAGES_AT_ONCE: usize = 3;

/// What a survey has made of a row.
pub struct Finding<'a> {
    /// As far as the rows up to it show.
    pub is_acceptable: bool,
    /// Only if it is new or changed.
    pub(crate) derived: Option<DerivedChange<'a>>,
}

/// Compares all rows with the ledger and with each other. `each` gets every row.
pub async fn survey<H: Host>(
    target: (&H, &Sheet),
    rows: impl Iterator<Item = Result<InputRow, H::Error>>,
    mut each: impl FnMut(&InputRow, &ComparedRow, &Finding<'_>),
    mut refuse: impl FnMut(RowError),
) -> Result<Plan, H::Error> {
    survey_into(KeptChanges::default(), target, rows, &mut each, &mut refuse).await
}

pub(crate) async fn survey_into<H: Host>(
    kept: KeptChanges,
    (host, sheet): (&H, &Sheet),
    rows: impl Iterator<Item = Result<InputRow, H::Error>>,
    each: &mut dyn FnMut(&InputRow, &ComparedRow, &Finding<'_>),
    refuse: &mut dyn FnMut(RowError),
) -> Result<Plan, H::Error> {
    let types = sheet.types();
    let mut surveyor = Surveyor::new(host, sheet, &types, kept, refuse);
    let compare = async |page: Result<Vec<InputRow>, H::Error>| {
        let rows = page?;
        sheet.compare(host, &rows).await.map(|verdicts| (rows, verdicts))
    };
    let mut compared = stream::iter(pages(rows, usize::MAX)).map(compare).buffered(PAGES_AT_ONCE);
    while let Some((rows, verdicts)) = compared.try_next().await? {
        surveyor.read_inbox(&verdicts).await?;
        for (row, verdict) in rows.iter().zip(verdicts) {
            let derived = DerivedChange::of::<H::Error>(sheet, &types, row, &verdict)?;
            let is_acceptable = surveyor.add(row, &verdict, derived.as_ref())?;
            let finding = Finding { is_acceptable, derived };
            each(row, &verdict, &finding);
            if is_acceptable && let Some(derived) = finding.derived {
                surveyor.keep(row, derived.change);
            }
        }
    }
    surveyor.finish().await
}

/// Collects what can be judged only after the last row.
struct Surveyor<'a, H> {
    host: &'a H,
    sheet: &'a Sheet,
    types: &'a TypeCatalog,
    refuse: &'a mut dyn FnMut(RowError),
    plan: Plan,
    keys: SeenKeys,
    references: Vec<Reference>,
    /// It is read when the first row needs it.
    inbox: Option<Inbox<'a>>,
    candidates: Vec<Candidate>,
    payments: SheetPayments<'a>,
    new_names: NewNames,
    funding: Funding,
    /// The rows of a public sheet whose records are private.
    held: Vec<NamedRow>,
}

struct NamedRow {
    row: usize,
    name: Option<String>,
}

/// A row names a record that is not on the ledger.
struct Reference {
    from: NamedRow,
    target: String,
    /// Whether the sheet must have the target.
    is_needed: bool,
}

/// A row that equals a proposed edit. It signs that proposal if the sheet has all its other edits,
/// too.
struct Candidate {
    row: usize,
    verdict: ComparedRow,
    /// Why it cannot be loaded otherwise.
    objection: Option<Reason>,
}

/// The first row of each key.
#[derive(Default)]
struct SeenKeys {
    exact: BTreeMap<Digest, usize>,
    /// The plain forms of new keys. The node finds those that look alike only within one request.
    plain: BTreeMap<Digest, usize>,
}

impl<'a, H: Host> Surveyor<'a, H> {
    fn new(
        host: &'a H,
        sheet: &'a Sheet,
        types: &'a TypeCatalog,
        kept: KeptChanges,
        refuse: &'a mut dyn FnMut(RowError),
    ) -> Self {
        Self {
            host,
            sheet,
            types,
            refuse,
            plan: Plan { kept, ..Plan::default() },
            keys: SeenKeys::default(),
            references: Vec::new(),
            inbox: None,
            candidates: Vec::new(),
            payments: SheetPayments::new(sheet, types),
            new_names: NewNames::default(),
            funding: Funding::default(),
            held: Vec::new(),
        }
    }

    async fn read_inbox(&mut self, verdicts: &[ComparedRow]) -> Result<(), H::Error> {
        let sheet = self.sheet;
        let may_be_proposed = |verdict: &ComparedRow| {
            !verdict.waits_for.is_empty() || (verdict.current.is_some() && sheet.is_matching())
        };
        if let Some(own) = &sheet.options.signer
            && self.inbox.is_none()
            && verdicts.iter().any(may_be_proposed)
        {
            self.inbox = Some(Inbox::read(self.host, &sheet.record_type, self.types, own).await?);
        }
        Ok(())
    }

    /// Returns whether the row is acceptable.
    fn add(
        &mut self,
        row: &InputRow,
        verdict: &ComparedRow,
        derived: Option<&DerivedChange<'_>>,
    ) -> Result<bool, H::Error> {
        let number = row.number;
        self.plan.open.push(replaced(verdict));
        self.plan.versions.push(consented_version(verdict));
        self.plan.computed.extend(computed_digest(verdict).map(|values| (number, values)));
        self.plan.sizes.push(row.bytes());
        self.add_references(number, verdict);

        let objection =
            self.keys.add(number, verdict).or_else(|| objection(self.sheet, row, verdict, derived));
        let is_candidate =
            derived.is_some_and(|derived| self.is_proposed(&derived.change, objection.as_ref()));
        if !is_candidate && let Some(reason) = objection {
            self.refuse_or_defer(reason.at(number, verdict));
            return Ok(false);
        }

        if let Some(derived) = derived {
            self.add_audience(&derived.change, verdict);
            self.payments.add::<H::Error>(derived, is_candidate)?;
            if objection.is_none() {
                self.add_names(row, verdict);
            }
        }
        if !self.sheet.is_private() && verdict.private.is_some() {
            self.held.push(NamedRow::new(number, verdict));
        }
        if is_candidate {
            self.candidates.push(Candidate { row: number, verdict: verdict.clone(), objection });
        } else {
            self.count(number, verdict);
        }
        Ok(!is_candidate)
    }

    fn add_references(&mut self, row: usize, verdict: &ComparedRow) {
        let reference = |target: &String, is_needed| Reference {
            from: NamedRow::new(row, verdict),
            target: target.clone(),
            is_needed,
        };
        self.references.extend(verdict.awaits.iter().map(|target| reference(target, true)));
        self.references.extend(verdict.follows.iter().map(|target| reference(target, false)));
    }

    /// Whether a proposal has this change, and the row may sign it.
    fn is_proposed(&mut self, change: &Change, objection: Option<&Reason>) -> bool {
        let only_matches = match objection {
            None => self.sheet.options.only_commits,
            // A corrected row may accept the other party's break.
            Some(Reason::Differs {}) if self.sheet.is_matching() => true,
            Some(_) => return false,
        };
        self.inbox.as_mut().is_some_and(|inbox| inbox.add(change, only_matches))
    }

    fn refuse_or_defer(&mut self, error: RowError) {
        if error.reason.kind() == NOT_HERE {
            self.plan.open[error.row] = Some(0);
            self.plan.deferred.insert(error.row, error);
        } else {
            (self.refuse)(error);
        }
    }

    fn add_audience(&mut self, change: &Change, verdict: &ComparedRow) {
        if !change.is_private() {
            return;
        }
        let holders = &change.private.holders;
        if self.sheet.changes_besides_state(verdict).next().is_some() {
            let rules = self.sheet.rules_for(verdict.current.as_ref());
            self.plan.outsiders.extend(outsiders(rules, &verdict.changes, holders));
        }
        if change.private.keyed.is_none() {
            self.plan.without_secret.insert(holders.clone());
        }
        self.plan.audiences.add(change.row, change.private.clone().into());
    }

    fn add_names(&mut self, row: &InputRow, verdict: &ComparedRow) {
        let only_steps = !verdict.changes.is_empty()
            && self.sheet.changes_besides_state(verdict).next().is_none();
        if only_steps || self.sheet.options.force || self.sheet.options.accept_keys {
            return;
        }
        let row = NamingRow {
            number: row.number,
            record: verdict.name.as_deref(),
            content: &row.with_computed(verdict),
            before: verdict.current.as_ref().map(|current| &current.content),
            funds: &verdict.funds,
        };
        self.new_names.add(self.sheet.rules_for(verdict.current.as_ref()), &row);
    }

    /// Counts an acceptable row that signs no proposal.
    fn count(&mut self, row: usize, verdict: &ComparedRow) {
        let &ComparedRow { status, matching, ref waits_for, .. } = verdict;
        self.plan.counts.add(status, matching, waits_for);
        if self.plan.open[row].is_none() {
            self.plan.skipped.add(status, matching, waits_for);
        } else if !waits_for_party(matching, waits_for) {
            self.add_funds(row, verdict);
            if !waits_for.is_empty()
                && self.plan.waits_for.as_ref().is_none_or(|(first, _)| row < *first)
            {
                self.plan.waits_for = Some((row, waits_for.clone()));
            }
        }
    }

    fn add_funds(&mut self, row: usize, verdict: &ComparedRow) {
        let holders = verdict.private.as_ref().map(|fields| fields.holders.as_slice());
        self.funding.add(row, &verdict.name, &verdict.funds, holders.unwrap_or_default());
        if self.sheet.options.nets_rings
            && let Some(holders) = holders
        {
            self.funding.allow_in_rings(row, &verdict.transfers, holders);
        }
    }

    fn keep(&mut self, row: &InputRow, change: Change) {
        // Without a secret, a node tells the other private fields only for a private type.
        let lacks_fields = change.lacks_tag() && !self.sheet.has_private_type();
        let will_be_sent = change.waits_for.is_empty()
            || takes_step(change.matching)
            || self.sheet.options.sends_waiting;
        if will_be_sent && !lacks_fields {
            self.plan.kept.add(row, change);
        }
    }

    async fn finish(mut self) -> Result<Plan, H::Error> {
        self.choose_offers();
        self.plan.payments = self.payments.finish::<H::Error>(&self.plan.offers)?;
        // A reference could tie further rows to a ring.
        let nets_rings = self.sheet.options.nets_rings && !self.refers_to_own_rows();
        if !nets_rings {
            self.funding.forbid_rings();
        }
        self.check_cover().await?;
        self.link_references();
        self.plan.defer_dependents();
        self.check_held();
        if !nets_rings {
            self.check_cycles();
        }
        Ok(self.plan)
    }

    fn choose_offers(&mut self) {
        self.plan.offers = self.inbox.take().map(Inbox::offers).unwrap_or_default();
        let offered = self.plan.offered();
        self.plan.counts.signed = offered.len() as u64;
        for Candidate { row, verdict, objection } in mem::take(&mut self.candidates) {
            match objection {
                _ if offered.contains(&row) => self.add_funds(row, &verdict),
                Some(reason) => (self.refuse)(reason.at(row, &verdict)),
                None => self.count(row, &verdict),
            }
        }
    }

    async fn check_cover(&mut self) -> Result<(), H::Error> {
        let mut coverage = mem::take(&mut self.funding).cover();
        let suspicious = self.new_names.errors(self.host).await?;
        // A misspelt name is the cause of its row's shortfall.
        coverage.shortfalls.retain(|shortfall| !suspicious.contains_key(&shortfall.row));
        suspicious.into_values().chain(coverage.shortfalls.drain(..)).for_each(&mut self.refuse);
        self.plan.order_by_funds(coverage, !self.references.is_empty());
        Ok(())
    }

    fn refers_to_own_rows(&self) -> bool {
        self.references
            .iter()
            .any(|reference| self.keys.exact.contains_key(&digest(&reference.target)))
    }

    fn link_references(&mut self) {
        for Reference { from, target, is_needed } in mem::take(&mut self.references) {
            if let Some(to) = self.keys.exact.get(&digest(&target)) {
                self.plan.link(from.row, *to);
            } else if is_needed {
                (self.refuse)(from.error(Reason::MissingReference { target }));
            }
        }
    }

    /// If a public sheet has private records, most likely the holders of its new rows were
    /// forgotten.
    fn check_held(&mut self) {
        if self.plan.counts.new == 0 || self.sheet.options.force {
            return;
        }
        let detail = "it is private, and the new rows would be public; name their holders, or load \
                      them separately";
        for row in mem::take(&mut self.held) {
            (self.refuse)(row.error(Reason::refused("held-privately", detail)));
        }
    }

    /// The rows of a cycle must fit in one transaction.
    fn check_cycles(&mut self) {
        let holders = self.plan.holders();
        for cycle in groups(&self.plan.links) {
            let first = holders[cycle[0]];
            let may_share = (first.is_none() || self.sheet.is_batched())
                && cycle.iter().all(|row| holders[*row] == first);
            let limit = if may_share { COMPARED_ROWS } else { 1 };
            if cycle.len() > limit {
                (self.refuse)(
                    Reason::LongCycle { rows: cycle.len(), limit }
                        .at(cycle[0], &ComparedRow::default()),
                );
            }
        }
    }
}

impl NamedRow {
    fn new(row: usize, verdict: &ComparedRow) -> Self {
        Self { row, name: verdict.name.clone() }
    }

    fn error(self, reason: Reason) -> RowError {
        RowError { row: self.row, name: self.name, changes: vec![], reason }
    }
}

impl SeenKeys {
    /// Objects if an earlier row has this key, or one that looks the same.
    fn add(&mut self, row: usize, verdict: &ComparedRow) -> Option<Reason> {
        let earlier = |seen: &mut BTreeMap<Digest, usize>, key| {
            Some(*seen.entry(key).or_insert(row)).filter(|first| *first != row)
        };
        let name = digest(verdict.name.as_ref()?);
        let duplicate = earlier(&mut self.exact, name).map(|other| Reason::DuplicateKey { other });
        if verdict.status != RowStatus::New {
            return duplicate;
        }
        let similar = earlier(&mut self.plain, verdict.plain_name.as_ref().map_or(name, digest));
        duplicate.or(similar.map(|other| Reason::SimilarKey { other }))
    }
}
