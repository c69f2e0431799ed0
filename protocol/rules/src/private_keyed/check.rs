//! The holders' check: whether what a private record declares on the ledger is true to its content.
//! It is no rule of blocks, because only holders have the content. Each holder's peer runs it
//! before it endorses. A keeper repeats it when it decides, and its auditors do so after the
//! commit.
//!
//! [`Holdings::report`] takes all private records of a transaction through each stage in turn:
//!
//! | stage | checks | in |
//! |---|---|---|
//! | 1 | the tag, the key and the replaced revision; all of a record without a key | `check_row`, with the module `revision` |
//! | 2 | the holders, the signatures in `needs`, dates and moves | `check_declarations` |
//! | 3 | references, and the checks of the type | the module `content_checks` |
//!
//! Cover is not checked here, because that needs the keeper's balances.

use std::{collections::BTreeMap, ops::RangeInclusive};

use super::{
    content_checks::{ContentChecks, check_lifetime},
    endorsers::names_due_endorsers,
    holdings::{Holdings, HoldingsError, Occasion},
    move_checks::{check_cancellable, check_joining_dates},
    needs::needs,
    parties::{holders_after, privacy_of},
    revision::{PrivateRevision, PrivateRow},
    table::Scope,
    targets::Referrer,
};
use crate::{
    books::ExtractSizes,
    edits::{Candidate, Demand, Derivation, Targets, check_joining},
    keyed::{Edit, RecordId, TypeVersion, keyed_type},
    private::{PrivateEdit, PrivateRecord, PrivateRefused},
    registry::{MAX_CHECK_FUEL, Policy, RecordType},
};
use minidlt_core::{
    private::PrivateContent,
    types::{Name, Timestamp},
};
use minidlt_state::StateReader;

/// A private record with its content, as callers pass it.
type Row<'a> = (&'a PrivateRecord, &'a PrivateContent);

/// What a check has found, short of a refusal.
#[derive(Debug, Default)]
pub struct CheckReport {
    /// The signatures that each private record requires, by its position. Only an audit lists them.
    pub demands: Vec<(usize, Demand)>,
    /// Whether the `needs` of a record differ from its demands. Outside an audit, that is refused.
    pub has_other_needs: bool,
    /// Whether a part was skipped, because this organisation does not get what that needs.
    pub is_partial: bool,
}

/// How refusals number the rows of a transaction: its public edits come first.
#[derive(Clone, Copy)]
struct RowNumbering {
    public_rows: usize,
    private_rows: usize,
}

impl RowNumbering {
    /// Adds the row of a private record to its refusal, unless the transaction has only that row.
    fn locate(self, position: usize, error: HoldingsError) -> HoldingsError {
        match error {
            HoldingsError::Refused(reason) if self.public_rows + self.private_rows > 1 => {
                reason.in_row(Some(self.public_rows + position)).into()
            }
            error => error,
        }
    }
}

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// Checks what the private records of a transaction say of their contents: tags, holders, and
    /// the signatures that they need. `edits` are its public ones, and `author` is an organisation.
    /// The checks of their types must hold throughout its `lifetime`.
    pub fn check(
        &self,
        edits: &[Edit],
        rows: &[Row<'_>],
        author: &Name,
        lifetime: &RangeInclusive<Timestamp>,
    ) -> Result<(), HoldingsError> {
        self.report(edits, rows, author, lifetime)?;
        Ok(())
    }

    /// [Checks](Self::check) the private records of a transaction, and returns what an auditor
    /// needs to know.
    pub fn report(
        &self,
        edits: &[Edit],
        rows: &[Row<'_>],
        author: &Name,
        lifetime: &RangeInclusive<Timestamp>,
    ) -> Result<CheckReport, HoldingsError> {
        let numbering = RowNumbering { public_rows: edits.len(), private_rows: rows.len() };
        let mut report = CheckReport::default();

        // An error of the first stage is deferred: a missing content must not hide what is wrong
        // with an earlier row.
        let mut revisions = Vec::with_capacity(rows.len());
        let mut deferred_error = None;
        for (position, &(private, content)) in rows.iter().enumerate() {
            match self.check_row(PrivateRow { position, private, content }, author, lifetime) {
                Ok(Some(revision)) => revisions.push(revision),
                Ok(None) => {}
                Err(error) => {
                    deferred_error = Some(numbering.locate(position, error));
                    break;
                }
            }
        }

        let mut sizes = ExtractSizes::default();
        let mut candidates = Vec::with_capacity(revisions.len());
        for revision in &revisions {
            let candidate = self
                .check_declarations(revision, author, *lifetime.start(), &mut sizes, &mut report)
                .map_err(|error| numbering.locate(revision.row.position, error))?;
            candidates.push(candidate);
        }
        if let Some(error) = deferred_error {
            return Err(error);
        }

        // References come last, so the order of the rows does not matter.
        let batch = self.edits_by_record(edits, &revisions, author, numbering)?;
        let mut checks =
            ContentChecks { holdings: self, lifetime, pool: MAX_CHECK_FUEL, is_partial: false };
        for (revision, candidate) in revisions.iter().zip(candidates) {
            let PrivateRevision { row, id, edit, held } = revision;
            let referrer = Referrer {
                edit,
                held: held.as_ref(),
                author,
                holders: &row.private.holders,
                batch: &batch,
                moment: self.moment,
                sources: Default::default(),
            };
            checks
                .run(row.private, id, &referrer, candidate)
                .map_err(|error| numbering.locate(row.position, error))?;
        }

        report.is_partial |= checks.is_partial;
        Ok(report)
    }

    /// Returns the revision of a record with a key, whose holders, signers, moves and content are
    /// still to be checked. Any other row is checked in full.
    fn check_row<'r>(
        &self,
        row: PrivateRow<'r>,
        author: &Name,
        lifetime: &RangeInclusive<Timestamp>,
    ) -> Result<Option<PrivateRevision<'r>>, HoldingsError> {
        let private = row.private;
        let Some(type_name) = &private.record_type else { return Ok(None) };
        let Some(current_type) = self.registry.record_types.get(type_name) else { return Ok(None) };
        let record_type = private.definition(self.registry).unwrap_or(current_type);

        if let Some(scope) = Scope::of(private)
            && let Some(tag) = private.keyed.as_ref().and_then(PrivateEdit::tag)
            && let Some(rules) = &record_type.keyed
        {
            let revision = self.reconstruct_revision(row, scope, *tag, rules, author)?;
            return Ok(Some(revision));
        }

        if private.is_secret() {
            self.check_secret_row(row, type_name, author)?;
        } else {
            check_unkeyed_row(row, type_name, record_type, author, lifetime)?;
        }
        Ok(None)
    }

    /// Checks the record that holds the secret under which holders compute their tags.
    fn check_secret_row(
        &self,
        row: PrivateRow<'_>,
        type_name: &Name,
        author: &Name,
    ) -> Result<(), PrivateRefused> {
        if !row.content.attachments.is_empty() {
            return Err(PrivateRefused::Claim("a secret has no attachments"));
        }
        if row.private.needs == self.registry.secret_needs(type_name, author) {
            return Ok(());
        }
        check_needs(row, type_name, [], author)
    }

    /// Checks a revision's holders, signers, dates and moves. Returns its content for the last
    /// stage, unless no check concerns that.
    fn check_declarations<'e>(
        &'e self,
        revision: &'e PrivateRevision<'_>,
        author: &'e Name,
        created: Timestamp,
        sizes: &mut ExtractSizes,
        report: &mut CheckReport,
    ) -> Result<Option<Candidate<'e>>, HoldingsError> {
        let PrivateRow { private, content, .. } = revision.row;
        let derivation = Derivation::new(&revision.edit, &revision.id, author, self.registry)?;
        let TypeVersion { name, record_type, rules } = derivation.versions.after;

        // A joining holder lacks the replaced content, so it cannot derive holders or signers.
        if private.joining.contains(self.own) {
            report.is_partial = true;
            check_joining_dates(self.own, &derivation, created)?;
            self.check_moves(private, &derivation, sizes)?;
            return Ok(Some(Candidate::joining(record_type, &content.record)));
        }

        if let Some(privacy) = privacy_of(name, rules, self.registry) {
            let due_holders = holders_after(&privacy, &derivation, &private.holders_before())?;
            if due_holders != private.holders_after() {
                return Err(PrivateRefused::OtherHolders.into());
            }
        }

        self.check_signers(revision.row, &derivation, report)?;
        if self.is_duplicate_in_audit(revision, author)? {
            report.is_partial = true;
        }
        derivation.check_dates(created)?;
        self.check_moves(private, &derivation, sizes)?;
        Ok(Candidate::of_edit(&derivation))
    }

    /// Checks that a revision's `needs` are the signatures that it requires. Validators then check
    /// that the transaction has them.
    fn check_signers(
        &self,
        row: PrivateRow<'_>,
        derivation: &Derivation<'_>,
        report: &mut CheckReport,
    ) -> Result<(), HoldingsError> {
        let demands = derivation.signatures()?;
        let verdict = if names_due_endorsers(row.private, derivation, &demands) {
            Ok(())
        } else {
            let policies = demands.iter().map(|demand| demand.policy.clone());
            check_needs(row, &derivation.id.record_type, policies, derivation.author)
        };
        if self.occasion != Occasion::Audit {
            return Ok(verdict?);
        }

        // An auditor does not refuse wrong `needs`. It compares the demands with the real signers.
        report.has_other_needs |= verdict.is_err();
        report.demands.extend(demands.into_iter().map(|demand| (row.position, demand)));
        Ok(())
    }

    /// Returns whether an auditor sees another record with the key of a new one. That proves no
    /// fault, because an honest keeper may have lost the other record.
    fn is_duplicate_in_audit(
        &self,
        revision: &PrivateRevision<'_>,
        author: &Name,
    ) -> Result<bool, HoldingsError> {
        if self.occasion != Occasion::Audit || self.is_isolated {
            return Ok(false);
        }
        if revision.edit.before.is_some() || !self.reads_as_keeper(&revision.id.record_type) {
            return Ok(false);
        }
        self.sees_duplicate(&revision.id, author)
    }

    /// Checks the rules that hold only for private moves. `sizes` adds up the moves of the whole
    /// transaction, which must fit into an extract.
    fn check_moves(
        &self,
        private: &PrivateRecord,
        derivation: &Derivation<'_>,
        sizes: &mut ExtractSizes,
    ) -> Result<(), PrivateRefused> {
        let Some(consent) = &private.consent else {
            return Ok(());
        };

        let [_, after] = derivation.moves()?;
        after.check_private(derivation.id, &private.holders_after(), self.registry)?;
        if private.joining.contains(self.own) {
            check_joining(self.own, after, consent, private.needs.as_ref(), self.registry)?;
        }
        check_cancellable(private, after, self.registry)?;

        let fits = sizes.add(derivation.transfers()?);
        if !fits {
            return Err(PrivateRefused::ManyMoves);
        }
        Ok(())
    }

    /// Returns the edits of a transaction that its references can name. Refuses a private record
    /// that comes twice.
    fn edits_by_record<'e>(
        &self,
        public: &'e [Edit],
        private: &'e [PrivateRevision<'_>],
        author: &Name,
        numbering: RowNumbering,
    ) -> Result<BTreeMap<RecordId, &'e Edit>, HoldingsError> {
        let skips_cancellations = !self.registry.rules.shows_cancellations_to_checks();
        let mut edits = BTreeMap::new();

        for PrivateRevision { row, id, edit, .. } in private {
            if skips_cancellations && edit.content.is_none() {
                continue;
            }
            if edits.insert(id.clone(), edit).is_some() {
                return Err(numbering.locate(row.position, PrivateRefused::Duplicate.into()));
            }
        }

        for edit in public {
            if skips_cancellations && edit.content.is_none() {
                continue;
            }
            let Ok((_, rules)) = keyed_type(&edit.record_type, self.registry) else { continue };
            let Ok(id) = edit.id(rules, author) else { continue };
            edits.insert(id, edit);
        }
        Ok(edits)
    }
}

/// Runs the checks of its type on a record without a key, and checks its `needs`.
fn check_unkeyed_row(
    row: PrivateRow<'_>,
    type_name: &Name,
    record_type: &RecordType,
    author: &Name,
    lifetime: &RangeInclusive<Timestamp>,
) -> Result<(), PrivateRefused> {
    let record = &row.content.record;
    let candidate = Candidate::new(record_type, record);
    let mut fuel = candidate.fuel();
    let valid_until = candidate.run(|_| true, &Targets::default(), *lifetime.start(), &mut fuel);
    check_lifetime(valid_until, lifetime)?;

    check_needs(row, type_name, record_type.policy_for_private(record), author)
}

/// Checks that a record declares exactly the `needs` that follow from these policies.
fn check_needs(
    row: PrivateRow<'_>,
    type_name: &Name,
    policies: impl IntoIterator<Item = Policy>,
    author: &Name,
) -> Result<(), PrivateRefused> {
    let due_needs = needs(type_name, policies, &row.private.holders, author)?;
    if due_needs == row.private.needs {
        return Ok(());
    }

    let reason = if row.content.attachments.is_empty() {
        "its `needs` are not the signatures that its type asks for"
    } else {
        "its `needs` are not the signatures that its type asks for; attach files to a step only if \
         that has `documents: true`"
    };
    Err(PrivateRefused::Claim(reason))
}
