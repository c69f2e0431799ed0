//! Compares the rows of a type with a key. The API and the sandbox call [`compare_keyed`].
//!
//! ```text
//! row ─▶ its record, read once ─▶ verdict and edit ─▶ moves and funds ─▶ private fields
//!     ─▶ objections to its key and to publishing it ─▶ missing signers
//! ```

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
    mem,
};

use super::{
    free_upgrade::{is_free_upgrade, needs_upgrade},
    key_guard::KeyGuard,
    publication::PublicationGuard,
    request::{ComparingNode, Request},
    signers::{Records, SignerFinder},
    verdicts::{
        edit_objection, objection, open_row, private_objection, refused_row, skipped_row,
        with_moves, with_record,
    },
};
use crate::{
    advice::{ComparisonContext, PrivateRevision, RecordView},
    books::{Balance, BalanceId, BookTable},
    keyed::{
        self, Comparison, Derivation, Edit, EditRefusal, Formula, Preview, RecordId, Revision,
        RowOutcome, RowToCompare, TypeVersion, Verdict, terms_of,
    },
    private::{Attachment, PrivateRefused},
    private_keyed::{HoldingsError, Scope},
    registry::{KeyRules, RecordType},
    rows::{
        ComparedRow, ComparedRows, HELD_PRIVATELY, Objection, PrivateFields, RowStatus, SheetRow,
    },
    state::{StateError, StateReader},
    types::Hash,
    values::Formats,
};

/// A result whose error refuses one row. A [`HoldingsError`] fails the whole request.
type RowResult<T> = Result<T, Objection>;

/// Compares the rows of one request, and caches what they have in common.
struct Comparer<'a, R: ?Sized> {
    request: &'a Request<'a>,
    /// How the current row is compared. It has the type version of that row, and sees private
    /// records only if the request asks for them.
    context: ComparisonContext<'a, RecordView<'a, R>>,
    /// All records that the caller may read.
    readable: &'a RecordView<'a, R>,
    key_guard: KeyGuard,
    publication: PublicationGuard<'a, R>,
    signers: SignerFinder<'a>,

    /// The rules of each version without their references. Empty unless the request skips those.
    unlinked_rules: &'a BTreeMap<u64, OnceCell<KeyRules>>,
    /// The formulas of each version for which a row has needed them.
    formulas: BTreeMap<u64, Vec<Formula>>,
    /// The balances that were read. Most rows of a sheet move the same few.
    balances: BTreeMap<BalanceId, Option<Balance>>,
    read_bytes: usize,
}

/// Returns the verdict on each row of a request, or on its first rows if they need much reading.
///
/// `readable` has all records that the caller may read. Its holders are those of the request, with
/// the caller's organisation. Unless the request asks for private records, their keys are only
/// compared with those of public rows.
pub fn compare_keyed<R: StateReader + ?Sized, N: ComparingNode>(
    mut request: Request<'_>,
    record_type: &RecordType,
    rules: &KeyRules,
    readable: &RecordView<'_, R>,
    node: &mut N,
) -> Result<ComparedRows, N::Error> {
    let given_rows = mem::take(&mut request.asked.rows);

    // The comparer's context borrows these rules, so the comparer cannot own them.
    let mut unlinked_rules = BTreeMap::new();
    if request.asked.skip_references {
        for version in request.registry.type_versions(request.record_type) {
            unlinked_rules.insert(version, OnceCell::new());
        }
    }
    let mut comparer =
        Comparer::new(&request, record_type, rules, readable, &unlinked_rules, node)?;

    let mut rows = Vec::new();
    for SheetRow { content, revision, owner } in given_rows {
        if comparer.read_bytes >= N::MAX_READ_BYTES {
            break;
        }
        rows.push(comparer.compare_or_defer(RowToCompare { content, revision, owner }, node)?);
        node.finish_row();
    }

    let mut answer = ComparedRows::new(request.height, rows);
    answer.secret_missing = comparer.is_secret_missing(&answer.rows)?;
    if answer.secret_missing {
        let author = &request.caller.organisation;
        answer.secret_needs = request.registry.secret_needs(request.record_type, author);
    }
    Ok(answer)
}

/// How a row relates to its record.
struct Judgement {
    outcome: RowOutcome,
    /// The current revision of the record, if that is private.
    private: Option<PrivateRevision>,
}

impl<'a, R: StateReader + ?Sized> Comparer<'a, R> {
    fn new(
        request: &'a Request<'a>,
        record_type: &'a RecordType,
        rules: &'a KeyRules,
        readable: &'a RecordView<'a, R>,
        unlinked_rules: &'a BTreeMap<u64, OnceCell<KeyRules>>,
        node: &impl ComparingNode,
    ) -> Result<Self, HoldingsError> {
        let private = if request.has_private() { readable.private } else { None };
        let context = ComparisonContext {
            table: RecordView { private, ..*readable },
            registry: request.registry,
            record_type: (request.record_type, record_type, rules),
            formats: Formats::of_type(record_type),
            author: &request.caller.organisation,
            fields: request.asked.fields.clone().map(BTreeSet::from_iter),
            insist: request.asked.insist,
            cancel: request.asked.cancel,
            now: request.now,
        };

        Ok(Self {
            request,
            context,
            readable,
            key_guard: KeyGuard::new(request, rules),
            publication: PublicationGuard::new(request, rules, readable, node)?,
            signers: SignerFinder::new(request),
            unlinked_rules,
            formulas: BTreeMap::new(),
            balances: BTreeMap::new(),
            read_bytes: 0,
        })
    }

    /// Compares a row. A private content that the node lacks refuses only the rows that need it,
    /// unless it is about to arrive: then the whole request fails, and can be repeated.
    fn compare_or_defer<N: ComparingNode>(
        &mut self,
        mut row: RowToCompare,
        node: &mut N,
    ) -> Result<ComparedRow, N::Error> {
        let result = self.compare(&mut row, node);

        if matches!(result, Err(HoldingsError::Refused(PrivateRefused::NotHere)))
            && let Some(cause) = node.explain_missing()?
        {
            let name = self.context.id_of(&row).ok().map(|id| id.name());
            let refusal = objection(&cause.code, &cause.message, vec![cause.clone()]);
            return Ok(ComparedRow { name, ..refused_row(refusal) });
        }

        Ok(result?)
    }

    fn compare(
        &mut self,
        row: &mut RowToCompare,
        node: &impl ComparingNode,
    ) -> Result<ComparedRow, HoldingsError> {
        let id = match self.context.id_of(row) {
            Ok(id) => id,
            Err(refusal) => return Ok(refused_row(edit_objection(&refusal))),
        };

        match confine_to_row(self.judge(row, &id, node)) {
            Ok(Ok(judgement)) => self.answer(row, &id, judgement, node),
            Ok(Err(objection)) => Ok(refused_row(objection)),
            // The holders may never send the missing revision, so it must not fail the other rows.
            Err(HoldingsError::Refused(cause)) if self.is_held_by_others(row, &id)? => {
                Ok(refused_row(private_objection(cause)))
            }
            Err(error) => Err(error),
        }
    }

    fn is_held_by_others(&self, row: &RowToCompare, id: &RecordId) -> Result<bool, HoldingsError> {
        let Some(record) = self.context.table.held_of(id, row.owner.as_ref())? else {
            return Ok(false);
        };
        Ok(!record.holders().contains(self.context.author))
    }

    /// Reads the record of a row, and compares the two.
    fn judge(
        &mut self,
        row: &mut RowToCompare,
        id: &RecordId,
        node: &impl ComparingNode,
    ) -> Result<Judgement, HoldingsError> {
        let mut current = None;
        let mut private = None;
        if let Some(record) = self.context.table.get_of(id, row.owner.as_ref())? {
            node.log_read(&record);
            current = Some(record.revision);
            private = record.private;
        }

        let version = self.version_for(current.as_ref());
        let may_upgrade = self.request.version.is_none() && version != self.latest_version();
        let outcome = if may_upgrade {
            self.compare_or_upgrade(row, id, current, private.as_ref())?
        } else {
            self.compare_under(version, row, id, current)?
        };
        Ok(Judgement { outcome, private })
    }

    /// Upgrades a record with its row if the row needs that, and it costs nothing.
    fn compare_or_upgrade(
        &mut self,
        row: &mut RowToCompare,
        id: &RecordId,
        current: Option<Revision>,
        private: Option<&PrivateRevision>,
    ) -> Result<RowOutcome, HoldingsError> {
        // A comparison completes its row, which then no longer shows what the user has left open.
        let mut upgraded_row = row.clone();

        let own_version = self.version_for(current.as_ref());
        let outcome = self.compare_under(own_version, row, id, current)?;
        if !needs_upgrade(&outcome) {
            return Ok(outcome);
        }

        let current = outcome.comparison.current.clone();
        let mut upgrade =
            self.compare_under(self.latest_version(), &mut upgraded_row, id, current)?;
        upgrade.comparison.read += outcome.comparison.read;
        let holders = private.map_or(&[][..], |revision| revision.record.holders());
        if is_free_upgrade(&outcome, &upgrade, holders, self.request) {
            *row = upgraded_row;
            return Ok(upgrade);
        }

        self.select_version(own_version)?;
        Ok(outcome)
    }

    fn compare_under(
        &mut self,
        version: u64,
        row: &mut RowToCompare,
        id: &RecordId,
        current: Option<Revision>,
    ) -> Result<RowOutcome, HoldingsError> {
        let version = self.select_version(version)?;

        // The node computes the fields that the row leaves open.
        let mut open_formulas = Vec::new();
        if let Some(compute) = self.request.asked.compute {
            let formulas =
                self.formulas.entry(version.terms).or_insert_with(|| Formula::all(version));
            let given = row.content.to_json().unwrap_or_default();
            let before = current.as_ref().and_then(|revision| revision.content.to_json().ok());
            let before = before.unwrap_or_default();

            for formula in formulas.iter() {
                if compute.is_open(&formula.field, &given, &before) {
                    open_formulas.push(formula);
                }
            }
        }

        let asked = &self.request.asked;
        match current {
            current if asked.matching => self.context.match_with(row, id, current, &open_formulas),
            // Clients ask again about a table's row that they have completed, without `matching`.
            Some(current) if asked.fields.is_some() => {
                self.context.compare_keeping_state(row, id, current, &open_formulas)
            }
            current => self.context.compare_with(row, id, current, &open_formulas),
        }
    }

    /// Returns the type version that a row gets, given the revision that it replaces.
    fn version_for(&self, current: Option<&Revision>) -> u64 {
        match (self.request.version, current) {
            (Some(version), _) => version,
            (None, Some(revision)) => terms_of(revision.consent.as_deref()),
            (None, None) => self.latest_version(),
        }
    }

    fn latest_version(&self) -> u64 {
        let Request { record_type: name, registry, .. } = *self.request;
        registry.record_types.get(name).map_or(0, |record_type| record_type.terms)
    }

    /// Switches the context to a type version, and returns that version.
    fn select_version(&mut self, version: u64) -> Result<&'a RecordType, HoldingsError> {
        let Request { record_type: name, registry, .. } = *self.request;

        let latest = self.latest_version();
        let TypeVersion { record_type, mut rules, .. } = TypeVersion::new(name, version, registry)
            .ok_or(EditRefusal::StaleTerms { named: version, found: latest })?;

        if let Some(cell) = self.unlinked_rules.get(&record_type.terms) {
            rules = cell.get_or_init(|| KeyRules { references: BTreeMap::new(), ..rules.clone() });
        }

        let (_, previous_type, _) = self.context.record_type;
        if previous_type.terms != record_type.terms {
            self.context.formats = Formats::of_type(record_type);
        }
        self.context.record_type = (name, record_type, rules);
        Ok(record_type)
    }

    /// Adds to a judgement what a client needs to make and sign the row's edit.
    fn answer(
        &mut self,
        row: &RowToCompare,
        id: &RecordId,
        judgement: Judgement,
        node: &impl ComparingNode,
    ) -> Result<ComparedRow, HoldingsError> {
        let Request { caller, registry, .. } = *self.request;
        let Judgement { outcome, private } = judgement;
        let RowOutcome { mut comparison, matching, edit, computed, .. } = outcome;

        // Even an unchanged row makes a revision if it attaches files, or upgrades its record.
        let mut is_upgrade = false;
        if self.request.asked.attach {
            self.attach_file(&mut comparison);
        } else if self.request.version.is_some() {
            is_upgrade = self.context.upgrade_legacy(&mut comparison)?;
        }

        let mut preview = Preview::default();
        let mut private_fields = Ok(None);
        if comparison.is_open() {
            let edit = edit.unwrap_or_else(|| self.context.edit_of(row, &comparison));
            let derivation = Derivation::new(&edit, id, &caller.organisation, registry)?;
            preview = self.preview(&derivation, &mut comparison, node)?;

            let record = private.as_ref().map(|revision| &revision.record);
            let fields = self.context.private_fields_of(
                &derivation,
                &comparison,
                record,
                caller,
                is_upgrade,
            );
            private_fields = confine_to_row(fields)?;
        }

        let is_public = matches!(private_fields, Ok(None));
        let disclosure =
            if is_public { self.publication.check(row, &comparison, node)? } else { None };
        self.read_bytes += comparison.read + self.publication.take_read_bytes();

        if let Some(objection) = self.find_mistake(&comparison, disclosure.as_ref())? {
            private_fields = Err(objection);
        }

        let mut answer = self.status_and_signers(&comparison.verdict, private_fields);
        if answer.status == RowStatus::New {
            answer.plain_name = self.key_guard.plain_name(&comparison);
        }
        if answer.refusal.is_none() {
            answer.matching = matching;
            answer = with_moves(answer, preview);
        }
        answer = answer.with_disclosure(disclosure).with_computed(computed);
        Ok(with_record(answer, comparison, private))
    }

    /// Turns an unchanged row into an amendment that only attaches a file.
    fn attach_file(&self, comparison: &mut Comparison) {
        let Verdict::Unchanged = comparison.verdict else { return };
        let Some(current) = &comparison.current else { return };
        let (name, record_type, rules) = self.context.record_type;

        // Who must sign does not depend on the file.
        let documents = vec![Attachment { name: String::new(), bytes: 0, sha256: Hash::ZERO }];
        let edit = Edit { documents, ..current.edit(name.clone(), Some(current.content.clone())) };

        let demands = keyed::demands(
            &edit,
            record_type,
            rules,
            self.context.author,
            self.context.registry.rules,
        );
        comparison.verdict = match demands {
            Ok(demands) => Verdict::Changed(demands),
            Err(refusal) => Verdict::Refused(refusal),
        };
    }

    /// Returns what an edit would move, and adds to its verdict who must sign for that.
    fn preview(
        &mut self,
        derivation: &Derivation<'_>,
        comparison: &mut Comparison,
        node: &impl ComparingNode,
    ) -> Result<Preview, StateError> {
        let caller = self.request.caller;
        let records = self.readable.public();
        let choice = self.request.asked.consent;
        let mut balance_of = |id: &BalanceId| self.balance(id, node);
        Preview::with_choice(derivation, comparison, caller, choice, &records, &mut balance_of)
    }

    /// Returns a balance, unless it is private and the node cannot tell it to the caller.
    fn balance(
        &mut self,
        id: &BalanceId,
        node: &impl ComparingNode,
    ) -> Result<Option<Balance>, StateError> {
        if let Some(&balance) = self.balances.get(id) {
            return Ok(balance);
        }

        let (_, _, rules) = self.context.record_type;
        let balance = if rules.private.is_some() {
            node.private_balance(id)?
        } else {
            Some(BookTable::at(self.readable.reader, self.readable.moment).balance(id)?)
        };

        self.balances.insert(id.clone(), balance);
        Ok(balance)
    }

    /// Objects to a row that the rules allow, but that its user probably does not mean.
    fn find_mistake(
        &mut self,
        comparison: &Comparison,
        disclosure: Option<&Objection>,
    ) -> Result<Option<Objection>, HoldingsError> {
        // This check runs in any case, because it also notes the key for later rows.
        let suspicion = self.key_guard.check_new(comparison, &self.context.table)?;

        // A program that ignores `disclosure` must not publish a private record by mistake.
        if let Some(objection) = disclosure
            && objection.kind == HELD_PRIVATELY
            && !self.request.asked.insist
        {
            return Ok(Some(objection.clone()));
        }
        Ok(suspicion)
    }

    /// Starts the answer for a row with its status, and its missing signers or its refusal.
    fn status_and_signers(
        &mut self,
        verdict: &Verdict,
        private_fields: RowResult<Option<PrivateFields>>,
    ) -> ComparedRow {
        let (status, demands) = match verdict {
            Verdict::New(demands) => (RowStatus::New, demands),
            Verdict::Changed(demands) => (RowStatus::Changed, demands),
            Verdict::Unchanged => return skipped_row(RowStatus::Unchanged),
            Verdict::Outdated => return skipped_row(RowStatus::Outdated),
            Verdict::Cancelled => return skipped_row(RowStatus::Cancelled),
            Verdict::Refused(refusal) => return refused_row(edit_objection(refusal)),
        };

        let signers = match private_fields {
            Ok(Some(fields)) => Ok(self.signers.of_private(fields, Records::Keyed)),
            Ok(None) => self.signers.of_public(demands),
            Err(objection) => Err(objection),
        };
        open_row(status, signers)
    }

    /// Returns whether the client must commit a secret before it can send these rows.
    fn is_secret_missing(&self, rows: &[ComparedRow]) -> Result<bool, HoldingsError> {
        let has_holders_per_row = self.request.asked.private;
        if !has_holders_per_row && let Some(holdings) = self.context.table.private {
            let scope = Scope {
                record_type: self.request.record_type.clone(),
                holders: self.readable.holders.to_vec(),
            };

            return match holdings.has_secret(&scope) {
                Ok(has_secret) => Ok(!has_secret),
                // The secret is on the ledger, and the rows that need it are refused.
                Err(HoldingsError::Refused(PrivateRefused::NotHere)) => Ok(false),
                Err(error) => Err(error),
            };
        }

        Ok(rows.iter().filter_map(|row| row.private.as_ref()).any(|fields| fields.keyed.is_none()))
    }
}

/// Separates the refusal of one row from an error of the whole request.
fn confine_to_row<T>(result: Result<T, HoldingsError>) -> Result<RowResult<T>, HoldingsError> {
    match result {
        Ok(value) => Ok(Ok(value)),
        Err(HoldingsError::Refused(refusal)) if refusal != PrivateRefused::NotHere => {
            Ok(Err(private_objection(refusal)))
        }
        Err(error) => Err(error),
    }
}
