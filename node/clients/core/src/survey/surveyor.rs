//! Builds the plan of a survey. [`Surveyor::add_row`] judges each row as it arrives, and
//! [`Surveyor::finish`] makes the checks that need the whole sheet.

use std::mem;

use minidlt_rules::api::rows::{COMPARED_ROWS, ComparedRow, RowStatus};

use super::{amendments::WaitingAmendments, breaks::BreakHistory, keys::KeyIndex};
use crate::{
    audience::outsiders,
    catalog::TypeCatalog,
    derived::DerivedChange,
    error::{NOT_HERE, Reason, Result, RowError},
    funding::Funding,
    host::Host,
    inbox::Inbox,
    kept::KeptChanges,
    new_names::{NamingRow, NewNames},
    objections::objection,
    order::groups,
    plan::Plan,
    sheet::{Amend, Change, InputRow, Sheet, changes_version, waits_for_party},
    sheet_payments::SheetPayments,
    terms::UnstatedTerms,
    verdict::takes_step,
};

/// Limit: most rows whose unstated terms are listed.
const LISTED_ROWS: usize = 1_000;

/// The plan so far, and what can be judged only after the last row.
pub(super) struct Surveyor<'a, H> {
    host: &'a H,
    sheet: &'a Sheet,
    types: &'a TypeCatalog,
    on_refusal: &'a mut dyn FnMut(RowError),
    plan: Plan,

    keys: KeyIndex,
    references: Vec<Reference>,

    /// The proposals that wait for the user's organisation. They are read when a row needs them.
    inbox: Option<Inbox<'a>>,
    candidates: Vec<Candidate>,
    /// The organisation's earlier breaks. They are read when a row may repeat one.
    breaks: Option<BreakHistory<'a>>,
    /// The user's proposed amendments. They are read when a row may undo one.
    amendments: Option<WaitingAmendments<'a>>,

    payments: SheetPayments<'a>,
    new_names: NewNames,
    funding: Funding,
}

/// A row's reference to a record that is not on the ledger.
struct Reference {
    source: NamedRow,
    target: String,
    /// Whether the sheet must have the target.
    is_required: bool,
}

/// A row that equals a proposed edit. It signs that proposal if the sheet has all its other edits,
/// too.
struct Candidate {
    row: usize,
    verdict: ComparedRow,
    /// Why the row cannot be loaded if it does not sign the proposal.
    objection: Option<Reason>,
}

/// As much of a row as a later error about it needs.
struct NamedRow {
    row: usize,
    name: Option<String>,
}

impl NamedRow {
    fn new(row: usize, verdict: &ComparedRow) -> Self {
        Self { row, name: verdict.name.clone() }
    }

    fn into_error(self, reason: Reason) -> RowError {
        RowError { row: self.row, name: self.name, changes: Vec::new(), reason }
    }
}

impl<'a, H: Host> Surveyor<'a, H> {
    pub fn new(
        host: &'a H,
        sheet: &'a Sheet,
        types: &'a TypeCatalog,
        kept: KeptChanges,
        on_refusal: &'a mut dyn FnMut(RowError),
    ) -> Self {
        Self {
            host,
            sheet,
            types,
            on_refusal,
            plan: Plan { kept, ..Plan::default() },

            keys: KeyIndex::default(),
            references: Vec::new(),

            inbox: None,
            candidates: Vec::new(),
            breaks: None,
            amendments: None,

            payments: SheetPayments::new(sheet, types),
            new_names: NewNames::default(),
            funding: Funding::default(),
        }
    }

    /// Reads the waiting proposals for the first page in which a row may equal one.
    pub async fn read_inbox_if_needed(&mut self, verdicts: &[ComparedRow]) -> Result<(), H::Error> {
        let sheet = self.sheet;
        let Some(signer) = &sheet.options.signer else { return Ok(()) };
        if self.inbox.is_some() {
            return Ok(());
        }

        let is_needed = verdicts.iter().any(|verdict| {
            !verdict.waits_for.is_empty() || (verdict.current.is_some() && sheet.is_matching())
        });
        if is_needed {
            let inbox = Inbox::read(self.host, &sheet.record_type, self.types, signer).await?;
            self.inbox = Some(inbox);
        }
        Ok(())
    }

    /// Reads the organisation's earlier breaks for the first page in which a row may repeat one.
    pub async fn read_breaks_if_needed(
        &mut self,
        verdicts: &[ComparedRow],
    ) -> Result<(), H::Error> {
        let sheet = self.sheet;
        let Some(organisation) = &sheet.options.organisation else { return Ok(()) };
        if self.breaks.is_some() || sheet.options.force || !sheet.is_matching() {
            return Ok(());
        }

        if verdicts.iter().any(|verdict| verdict.status == RowStatus::Changed) {
            self.breaks = Some(BreakHistory::read(self.host, sheet, organisation).await?);
        }
        Ok(())
    }

    /// Reads the user's proposed amendments for the first page in which a row may undo one.
    pub async fn read_amendments_if_needed(
        &mut self,
        verdicts: &[ComparedRow],
    ) -> Result<(), H::Error> {
        let sheet = self.sheet;
        let Some(organisation) = &sheet.options.organisation else { return Ok(()) };
        let may_propose = sheet.options.amend != Amend::None && !sheet.options.only_commits;
        if self.amendments.is_some() || sheet.options.force || !may_propose {
            return Ok(());
        }

        if verdicts.iter().any(|verdict| verdict.status == RowStatus::Unchanged) {
            self.amendments = Some(WaitingAmendments::read(self.host, sheet, organisation).await?);
        }
        Ok(())
    }

    /// Adds the next row, and returns whether it is acceptable: neither refused, nor deferred, nor
    /// a [`Candidate`].
    pub fn add_row(
        &mut self,
        row: &InputRow,
        verdict: &ComparedRow,
        derived: Option<&DerivedChange<'_>>,
    ) -> Result<bool, H::Error> {
        let number = row.number;
        self.plan.add_row(row, verdict);
        self.add_references(number, verdict);

        let objection = self.objection(row, verdict, derived);
        let is_candidate = match derived {
            Some(derived) => self.match_with_proposals(&derived.change, objection.as_ref()),
            None => false,
        };
        if !is_candidate && let Some(reason) = objection {
            self.refuse_or_defer(reason.at(number, verdict));
            return Ok(false);
        }

        if let Some(derived) = derived {
            self.add_audience(&derived.change, verdict);
            self.add_accepted_terms(row, verdict, derived);
            self.payments.add::<H::Error>(derived, is_candidate)?;
            if objection.is_none() {
                self.add_names(row, verdict);
            }
        }

        if is_candidate {
            self.candidates.push(Candidate { row: number, verdict: verdict.clone(), objection });
            return Ok(false);
        }

        self.accept(number, verdict);
        Ok(true)
    }

    fn objection(
        &mut self,
        row: &InputRow,
        verdict: &ComparedRow,
        derived: Option<&DerivedChange<'_>>,
    ) -> Option<Reason> {
        // The rows of a run are for different records, even if these have one name.
        let key_objection = self.keys.add(row.number, verdict);
        if key_objection.is_some() && row.target.is_none() {
            return key_objection;
        }

        if let Some(breaks) = &self.breaks
            && let Some(derived) = derived
            && let Some(reason) = breaks.objection(&derived.change)
        {
            return Some(reason);
        }

        if let Some(amendments) = &self.amendments
            && let Some(reason) = amendments.objection(row, verdict)
        {
            return Some(reason);
        }

        objection(self.sheet, row, verdict, derived)
    }

    /// Notes the other party's terms that a row accepts only because of the option `consent`.
    fn add_accepted_terms(
        &mut self,
        row: &InputRow,
        verdict: &ComparedRow,
        derived: &DerivedChange<'_>,
    ) {
        if !self.sheet.options.consent || !takes_step(verdict.matching) {
            return;
        }

        let terms = UnstatedTerms::of(self.sheet, row, verdict, derived);
        if !terms.is_empty() && self.plan.accepted_terms.len() < LISTED_ROWS {
            let record_type = &self.sheet.record_type;
            let name = verdict.name.as_deref().unwrap_or_default();
            let line = format!("{record_type} {name}: accepts {}", terms.listed());
            self.plan.accepted_terms.push(line);
        }
    }

    fn add_references(&mut self, row: usize, verdict: &ComparedRow) {
        for target in &verdict.awaits {
            let source = NamedRow::new(row, verdict);
            self.references.push(Reference { source, target: target.clone(), is_required: true });
        }

        for target in &verdict.follows {
            let source = NamedRow::new(row, verdict);
            self.references.push(Reference { source, target: target.clone(), is_required: false });
        }
    }

    /// Notes a change in the inbox. Returns whether a proposal has it, and the row may sign that.
    fn match_with_proposals(&mut self, change: &Change, objection: Option<&Reason>) -> bool {
        let Some(inbox) = &mut self.inbox else { return false };

        let only_match_steps = match objection {
            None => self.sheet.options.only_commits,
            // A corrected row may accept the other party's break.
            Some(Reason::Differs {}) if self.sheet.is_matching() => true,
            Some(_) => return false,
        };
        inbox.add(change, only_match_steps)
    }

    /// Refuses a row, unless its only fault is that the node lacks a private content.
    fn refuse_or_defer(&mut self, error: RowError) {
        if error.reason.kind() == NOT_HERE {
            self.plan.defer(error);
        } else {
            self.refuse(error);
        }
    }

    fn refuse(&mut self, error: RowError) {
        (self.on_refusal)(error);
    }

    /// Notes who will see a private change, and which of its parties will not.
    fn add_audience(&mut self, change: &Change, verdict: &ComparedRow) {
        if !change.is_private() {
            return;
        }
        let holders = &change.private.holders;

        if changes_version(&change.edit) {
            self.plan.outsiders.extend(outsiders(&self.sheet.options.rules, change));
        } else if verdict.current.is_none() || self.changes_more_than_state(verdict) {
            let rules = self.sheet.rules_for(verdict.current.as_ref());
            self.plan.outsiders.extend(outsiders(rules, change));
        }
        if change.lacks_tag() {
            self.plan.without_secret.insert(holders.clone());
        }

        self.plan.audiences.add(change.row, change.private.clone().into());
    }

    /// Notes the assets and sub-accounts that a row names, so that misspelt ones are found.
    fn add_names(&mut self, row: &InputRow, verdict: &ComparedRow) {
        if self.sheet.options.accept_keys {
            return;
        }
        let is_bare_step = !verdict.changes.is_empty() && !self.changes_more_than_state(verdict);
        if is_bare_step {
            return;
        }

        let current = verdict.current.as_ref();
        let naming_row = NamingRow {
            number: row.number,
            record: verdict.name.as_deref(),
            content: &row.with_computed(verdict),
            before: current.map(|record| &record.content),
            funds: &verdict.funds,
        };
        self.new_names.add(self.sheet.rules_for(current), &naming_row);
    }

    fn changes_more_than_state(&self, verdict: &ComparedRow) -> bool {
        self.sheet.changes_besides_state(verdict).next().is_some()
    }

    /// Counts an acceptable row that signs no proposal, and notes its funds and missing signers.
    fn accept(&mut self, row: usize, verdict: &ComparedRow) {
        let waits_for = &verdict.waits_for;
        self.plan.counts.add(verdict.status, verdict.matching, waits_for);

        if !self.plan.is_open(row) {
            self.plan.skipped.add(verdict.status, verdict.matching, waits_for);
            return;
        }
        if waits_for_party(verdict.matching, waits_for) {
            return;
        }

        self.add_funds(row, verdict);

        // Candidates are accepted last, so a later row may have been noted already.
        let is_first = self.plan.waits_for.as_ref().is_none_or(|(first, _)| row < *first);
        if !waits_for.is_empty() && is_first {
            self.plan.waits_for = Some((row, waits_for.clone()));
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

    /// Keeps a change that the load will send, so that its row need not be compared again.
    pub fn keep_change(&mut self, row: &InputRow, change: Change) {
        // Without a secret, a node tells the other private fields only for a private type.
        if change.lacks_tag() && !self.sheet.has_private_type() {
            return;
        }

        let will_be_sent = change.waits_for.is_empty()
            || takes_step(change.matching)
            || self.sheet.options.sends_waiting;
        if will_be_sent {
            self.plan.kept.add(row, change);
        }
    }

    /// Makes the checks that need all rows, and returns the plan.
    pub async fn finish(mut self) -> Result<Plan, H::Error> {
        self.choose_offers();
        self.plan.payments = self.payments.finish::<H::Error>(&self.plan.offers)?;

        // A reference could tie further rows to a ring.
        let nets_rings = self.sheet.options.nets_rings && !self.has_references_between_rows();
        if !nets_rings {
            self.funding.forbid_rings();
        }
        self.check_cover().await?;

        self.link_references();
        self.plan.defer_dependents();

        if !nets_rings {
            self.check_cycles();
        }

        Ok(self.plan)
    }

    /// Chooses the proposals to sign. A candidate that signs none is judged like any other row.
    fn choose_offers(&mut self) {
        let Some(inbox) = self.inbox.take() else { return };
        self.plan.offers = inbox.offers();

        let signing_rows = self.plan.offered();
        self.plan.counts.signed = signing_rows.len() as u64;

        for Candidate { row, verdict, objection } in mem::take(&mut self.candidates) {
            if signing_rows.contains(&row) {
                self.add_funds(row, &verdict);
            } else if let Some(reason) = objection {
                self.refuse(reason.at(row, &verdict));
            } else {
                self.accept(row, &verdict);
            }
        }
    }

    fn has_references_between_rows(&self) -> bool {
        self.references.iter().any(|reference| self.keys.row_of(&reference.target).is_some())
    }

    /// Refuses the rows with a misspelt name or a shortfall, and puts each other row after those
    /// that fund it.
    async fn check_cover(&mut self) -> Result<(), H::Error> {
        let mut coverage = mem::take(&mut self.funding).cover();
        let name_errors = self.new_names.errors(self.host).await?;

        // A misspelt name is the cause of its row's shortfall.
        let mut shortfalls = mem::take(&mut coverage.shortfalls);
        shortfalls.retain(|shortfall| !name_errors.contains_key(&shortfall.row));
        for error in name_errors.into_values().chain(shortfalls) {
            self.refuse(error);
        }

        let has_references = !self.references.is_empty();
        self.plan.order_by_funds(coverage, has_references);
        Ok(())
    }

    /// Puts each row after those that it refers to, and refuses it if a target is missing.
    fn link_references(&mut self) {
        for Reference { source, target, is_required } in mem::take(&mut self.references) {
            if let Some(target_row) = self.keys.row_of(&target) {
                self.plan.link(source.row, target_row);
            } else if is_required {
                self.refuse(source.into_error(Reason::MissingReference { target }));
            }
        }
    }

    /// Refuses each cycle of rows that does not fit in one transaction.
    fn check_cycles(&mut self) {
        let holders = self.plan.holders();

        for cycle in groups(&self.plan.links) {
            let first = cycle[0];
            let is_public = holders[first].is_none();
            let has_same_holders = cycle.iter().all(|&row| holders[row] == holders[first]);
            let may_share = has_same_holders && (is_public || self.sheet.is_batched());

            let limit = if may_share { COMPARED_ROWS } else { 1 };
            if cycle.len() > limit {
                let reason = Reason::LongCycle { rows: cycle.len(), limit };
                (self.on_refusal)(reason.at(first, &ComparedRow::default()));
            }
        }
    }
}
