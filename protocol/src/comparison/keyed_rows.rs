//! Compares the rows of a type with a key.
//!
//! ```text
//! row ─▶ its record, read once ─▶ verdict and edit ─▶ moves and funds ─▶ private fields ─▶ missing signers
//! ```

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
    mem,
};

use super::{
    new_keys::NewKeys,
    old_clients::misread_version,
    request::{ComparingNode, Request},
    signers::SignerFinder,
    verdicts::{objection, private_objection, refused, shown, with_moves},
};
use crate::{
    advice::{PrivateRevision, RecordView},
    books::{Balance, BalanceId, BookTable},
    decimal::Decimal,
    keyed::{
        self, Comparison, Derivation, Edit, EditRefusal, Formula, Preview, RecordId, Revision,
        RowOutcome, RowToCompare, Sheet, TypeVersion, Verdict, terms_of,
    },
    private::{Attachment, PrivateRefused},
    private_keyed::{HoldingsError, Scope, Standing},
    registry::{KeyRules, RecordType},
    rows::{ComparedRow, ComparedRows, Objection, SheetRow},
    state::{StateError, StateReader},
    types::{Hash, Name},
    values::Formats,
};

/// Looking for a tag counts as reading so many bytes.
const TAG_BYTES: usize = 64;

/// The outer error fails the whole request, and the inner one only its row.
type RowResult<T> = Result<Result<T, Objection>, HoldingsError>;

struct Comparer<'a, R: ?Sized> {
    request: &'a Request<'a>,
    /// It has private records only if the request asks for them.
    sheet: Sheet<'a, RecordView<'a, R>>,
    /// All that the caller may read.
    readable: &'a RecordView<'a, R>,
    /// See [`holder_lists`].
    guarded: Vec<Vec<Name>>,
    new_keys: Option<NewKeys>,
    /// The rules of each version without their references, if the request skips those.
    unlinked: &'a BTreeMap<u64, OnceCell<KeyRules>>,
    signers: SignerFinder<'a>,
    /// By version, once a row needs them.
    formulas: BTreeMap<u64, Vec<Formula>>,
    /// Those that were read. Most rows of a sheet move the same few.
    balances: BTreeMap<BalanceId, Option<Balance>>,
    read_bytes: usize,
}

struct Judgement {
    outcome: RowOutcome,
    /// If the row's record is private.
    private: Option<PrivateRevision>,
}

/// `readable` has all records that the caller may read, and the holders of the request with the
/// caller's organisation.
pub fn compare_keyed<R: StateReader + ?Sized, N: ComparingNode>(
    mut request: Request<'_>,
    (record_type, rules): (&RecordType, &KeyRules),
    readable: &RecordView<'_, R>,
    node: &mut N,
) -> Result<ComparedRows, N::Error> {
    let given = mem::take(&mut request.asked.rows);
    let numbers = request.registry.type_versions(request.record_type);
    let unlinked: BTreeMap<_, _> = numbers
        .filter(|_| request.asked.skip_references)
        .map(|number| (number, OnceCell::new()))
        .collect();
    let mut comparer = Comparer::new(&request, record_type, rules, readable, &unlinked)?;
    let mut rows = Vec::new();
    for SheetRow { content, revision, owner } in given {
        if comparer.read_bytes >= N::MAX_READ_BYTES {
            break;
        }
        rows.push(comparer.compare_or_defer(RowToCompare { content, revision, owner }, node)?);
        node.finish_row();
    }
    let secret_missing = comparer.is_secret_missing(&rows)?;
    Ok(ComparedRows {
        secret_missing,
        #[cfg(feature = "unstable-types")]
        secret_needs: request
            .registry
            .secret_needs(request.record_type, comparer.sheet.author)
            .filter(|_| secret_missing),
        ..ComparedRows::new(request.height, rows)
    })
}

impl<'a, R: StateReader + ?Sized> Comparer<'a, R> {
    fn new(
        request: &'a Request<'a>,
        record_type: &'a RecordType,
        rules: &'a KeyRules,
        readable: &'a RecordView<'a, R>,
        unlinked: &'a BTreeMap<u64, OnceCell<KeyRules>>,
    ) -> Result<Self, HoldingsError> {
        let asked = &request.asked;
        let sheet = Sheet {
            table: RecordView {
                private: readable.private.filter(|_| request.has_private()),
                ..*readable
            },
            registry: request.registry,
            record_type: (request.record_type, record_type, rules),
            formats: Formats::of_type(record_type),
            author: &request.caller.organisation,
            fields: asked.fields.clone().map(BTreeSet::from_iter),
            insist: asked.insist,
            cancel: asked.cancel,
            now: request.now,
        };
        let is_guarded = !asked.insist && !asked.cancel && readable.holders.is_empty();
        let guarded = if is_guarded {
            holder_lists(readable, request.record_type, sheet.author)?
        } else {
            vec![]
        };
        let new_keys = request.checks_keys().then(|| NewKeys::new(rules));
        Ok(Self {
            request,
            sheet,
            readable,
            guarded,
            new_keys,
            unlinked,
            signers: SignerFinder::of(request),
            formulas: BTreeMap::new(),
            balances: BTreeMap::new(),
            read_bytes: 0,
        })
    }

    /// A missing content stops only the rows that need it.
    fn compare_or_defer<N: ComparingNode>(
        &mut self,
        mut row: RowToCompare,
        node: &mut N,
    ) -> Result<ComparedRow, N::Error> {
        let compared = self.compare(&mut row, node);
        if matches!(compared, Err(HoldingsError::Refused(PrivateRefused::NotHere)))
            && let Some(cause) = node.explain_missing()?
        {
            let name = self.sheet.id_of(&row).ok().as_ref().map(RecordId::name);
            return Ok(ComparedRow {
                name,
                ..refused(objection(&cause.code, &cause.message, vec![cause.clone()]))
            });
        }
        Ok(compared?)
    }

    fn compare(
        &mut self,
        row: &mut RowToCompare,
        node: &impl ComparingNode,
    ) -> Result<ComparedRow, HoldingsError> {
        let id = match self.sheet.id_of(row) {
            Ok(id) => id,
            Err(refusal) => {
                return Ok(refused(objection(refusal.kind(), &refusal, refusal.details())));
            }
        };
        match of_row(self.judge(row, &id, node)) {
            Ok(Ok(judgement)) => self.answer(row, &id, judgement, node),
            Ok(Err(objection)) => Ok(refused(objection)),
            // They may never send the missing revision, so it must not fail the other rows.
            Err(HoldingsError::Refused(cause)) if self.is_held_by_others(&id)? => {
                Ok(refused(private_objection(cause)))
            }
            Err(error) => Err(error),
        }
    }

    /// Reads the row's record, and compares the two.
    fn judge(
        &mut self,
        row: &mut RowToCompare,
        id: &RecordId,
        node: &impl ComparingNode,
    ) -> Result<Judgement, HoldingsError> {
        let found = self.sheet.table.get(id)?.inspect(|found| node.log_read(found));
        let (current, private) = found.map(|found| (found.revision, found.private)).unzip();
        self.select_version(current.as_ref())?;
        let mut open = Vec::new();
        if let Some(compute) = self.request.asked.compute() {
            let (_, version, _) = self.sheet.record_type;
            let formulas =
                self.formulas.entry(version.terms).or_insert_with(|| Formula::all(version));
            let given = row.content.to_json().unwrap_or_default();
            let before = current
                .as_ref()
                .and_then(|current| current.content.to_json().ok())
                .unwrap_or_default();
            open.extend(
                formulas.iter().filter(|formula| compute.is_open(&formula.field, &given, &before)),
            );
        }
        let outcome = if self.request.asked.matching {
            self.sheet.match_with(row, id, current, &open)?
        } else {
            self.sheet.compare_with(row, id, current, &open)?
        };
        Ok(Judgement { outcome, private: private.flatten() })
    }

    /// Adds what a client needs to make and sign the row's edit.
    fn answer(
        &mut self,
        row: &RowToCompare,
        id: &RecordId,
        judgement: Judgement,
        node: &impl ComparingNode,
    ) -> Result<ComparedRow, HoldingsError> {
        let Request { caller, record_type, asked, registry, .. } = self.request;
        let Judgement {
            outcome: RowOutcome { mut comparison, matching, edit, computed, .. },
            private,
        } = judgement;
        let is_upgrade = self.request.version.is_some()
            && !asked.attach
            && self.sheet.upgrade_legacy(&mut comparison)?;
        if asked.attach {
            self.attach(&mut comparison);
        }

        let mut preview = Preview::default();
        let mut fields = Ok(None);
        if comparison.is_open() {
            let edit = edit.unwrap_or_else(|| self.sheet.edit_of(row, &comparison));
            let derivation = Derivation::new(&edit, id, &caller.organisation, registry)?;
            preview = self.preview(&derivation, &mut comparison, node)?;
            let held = private.as_ref().map(|private| &private.record);
            fields = of_row(self.sheet.private_fields_of(
                &derivation,
                &comparison,
                held,
                caller,
                is_upgrade,
            ))?;
        }

        let held =
            if matches!(fields, Ok(None)) { self.held_privately(&comparison)? } else { None };
        let objection = held.or(self.suspicious(&comparison)?);
        let objection =
            objection.or_else(|| misread_version(self.request, self.sheet.record_type.1));
        self.read_bytes +=
            comparison.read + self.guarded.iter().map(Vec::len).sum::<usize>() * TAG_BYTES;

        let row = shown(comparison, private, self.new_keys.as_ref(), |demands| {
            match objection.map_or(fields, Err)? {
                Some(fields) => Ok(self.signers.private(record_type, fields, true)),
                None => self.signers.public(demands),
            }
        });
        let row = row.with_computed(computed);
        Ok(if row.refusal.is_some() {
            row
        } else {
            with_moves(ComparedRow { matching, ..row }, preview)
        })
    }

    fn preview(
        &mut self,
        derivation: &Derivation<'_>,
        comparison: &mut Comparison,
        node: &impl ComparingNode,
    ) -> Result<Preview, StateError> {
        let RecordView { reader, moment, .. } = *self.readable;
        let mut balance_of = |id: &BalanceId| {
            if let Some(known) = self.balances.get(id) {
                return Ok(*known);
            }
            let balance = match self.sheet.record_type.2.private {
                Some(_) => node.private_balance(id)?,
                None => Some(BookTable::at(reader, moment).balance(id)?),
            };
            self.balances.insert(id.clone(), balance);
            Ok(balance)
        };
        let mut preview = Preview::of(
            derivation,
            comparison,
            self.request.caller,
            &self.readable.public(),
            &mut balance_of,
        )?;
        // Libraries of 0.4.0 would not let an account beyond its limit receive.
        for funds in preview.funds.iter_mut().filter(|_| !self.request.knows_versions) {
            funds.available = funds.available.max(Decimal::ZERO);
        }
        Ok(preview)
    }

    /// Gives the sheet the version that was asked for, or else that of the row's record.
    fn select_version(&mut self, current: Option<&Revision>) -> Result<(), HoldingsError> {
        let Request { record_type: name, registry, version, .. } = *self.request;
        let found = registry.record_types.get(name).map_or(0, |current| current.terms);
        let named = version
            .or(current.map(|current| terms_of(current.consent.as_deref())))
            .unwrap_or(found);
        let TypeVersion { record_type, rules, .. } = TypeVersion::new(name, named, registry)
            .ok_or(EditRefusal::StaleTerms { named, found })?;
        if self.sheet.record_type.1.terms != record_type.terms {
            self.sheet.formats = Formats::of_type(record_type);
        }
        let without_references = || KeyRules { references: BTreeMap::new(), ..rules.clone() };
        let rules = self
            .unlinked
            .get(&record_type.terms)
            .map_or(rules, |known| known.get_or_init(without_references));
        self.sheet.record_type = (name, record_type, rules);
        Ok(())
    }

    fn is_held_by_others(&self, id: &RecordId) -> Result<bool, HoldingsError> {
        Ok(self
            .sheet
            .table
            .held(id)?
            .is_some_and(|held| !held.holders().contains(self.sheet.author)))
    }

    /// With a file, an unchanged row makes a revision, too.
    fn attach(&self, comparison: &mut Comparison) {
        let (Verdict::Unchanged, Some(current)) = (&comparison.verdict, &comparison.current) else {
            return;
        };
        let (name, record_type, rules) = self.sheet.record_type;
        // Who must sign does not depend on the file.
        let documents = vec![Attachment { name: String::new(), bytes: 0, sha256: Hash::ZERO }];
        let edit = Edit { documents, ..current.edit(name.clone(), Some(current.content.clone())) };
        let demands =
            keyed::demands(&edit, record_type, rules, self.sheet.author, self.sheet.registry.rules);
        comparison.verdict = demands.map_or_else(Verdict::Refused, Verdict::Changed);
    }

    /// Objects to a row whose key a private record has, whichever holder owns that. Most likely its
    /// holders were forgotten.
    fn held_privately(&self, row: &Comparison) -> Result<Option<Objection>, HoldingsError> {
        let (Some(id), Verdict::New(_) | Verdict::Changed(_)) = (&row.id, &row.verdict) else {
            return Ok(None);
        };
        for holders in &self.guarded {
            let found = RecordView { holders, ..*self.readable }.namesakes(id)?;
            if let Some(held) = found.iter().find(|held| held.holders().contains(self.sheet.author))
            {
                let holders =
                    held.holders().iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
                let detail = format!(
                    "it is private to {holders}; name these holders, or use force to publish it \
                     for good"
                );
                return Ok(Some(objection("held-privately", &detail, Vec::new())));
            }
        }
        Ok(None)
    }

    /// Objects to a new row whose key is probably not meant.
    fn suspicious(&mut self, row: &Comparison) -> Result<Option<Objection>, HoldingsError> {
        let (Some(id), Verdict::New(_), Some(keys)) = (&row.id, &row.verdict, &mut self.new_keys)
        else {
            return Ok(None);
        };
        let view = &self.sheet.table;
        let privacy = view.registry.privacy(&id.record_type);
        let has_public = view.holders.is_empty() && privacy.is_none_or(|privacy| privacy.converted);
        // Cancelling a record is how a wrong key is corrected.
        let exists = |id: &RecordId| -> Result<bool, HoldingsError> {
            Ok((has_public && view.public().standing(id)?.is_some_and(|(_, cancelled)| !cancelled))
                || view
                    .namesakes(id)?
                    .iter()
                    .any(|held| held.id == *id && held.last.standing == Standing::Active))
        };
        let detail = keys
            .suspicion(id, exists)?
            .map(|why| format!("{why}, or confirm the key (accept_keys)"));
        Ok(detail.map(|detail| objection("suspicious-key", &detail, Vec::new())))
    }

    fn is_secret_missing(&self, rows: &[ComparedRow]) -> Result<bool, HoldingsError> {
        let Some(holdings) = self.sheet.table.private.filter(|_| !self.request.asked.private)
        else {
            return Ok(rows
                .iter()
                .any(|row| row.private.as_ref().is_some_and(|fields| fields.keyed.is_none())));
        };
        let scope = Scope {
            record_type: self.request.record_type.clone(),
            holders: self.readable.holders.to_vec(),
        };
        match holdings.has_secret(&scope) {
            // It is on the ledger, and the rows that need it are refused.
            Err(HoldingsError::Refused(PrivateRefused::NotHere)) => Ok(false),
            found => Ok(!found?),
        }
    }
}

/// Separates the refusal of one row from an error of the whole request.
fn of_row<T>(result: Result<T, HoldingsError>) -> RowResult<T> {
    match result {
        Err(HoldingsError::Refused(refused)) if refused != PrivateRefused::NotHere => {
            Ok(Err(private_objection(refused)))
        }
        other => other.map(Ok),
    }
}

/// The holders among whose records the key of a public row is looked for. Their secrets also find
/// purged records, and need no index. In a private type, an empty list stands for all.
fn holder_lists<R: StateReader + ?Sized>(
    view: &RecordView<'_, R>,
    name: &Name,
    own: &Name,
) -> Result<Vec<Vec<Name>>, HoldingsError> {
    let Some(holdings) = view.private else { return Ok(vec![]) };
    if view.registry.privacy(name).is_some() {
        return Ok(vec![vec![]]);
    }
    let has_secret =
        |scope: &Scope| !matches!(holdings.has_secret(scope), Err(HoldingsError::Refused(_)));
    Ok(Scope::all(view.reader, name, own)?
        .into_iter()
        .filter(has_secret)
        .map(|scope| scope.holders)
        .collect())
}
