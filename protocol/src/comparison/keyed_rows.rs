//! Compares the rows of a type with a key.

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
    mem,
};

use super::{
    new_keys::NewKeys,
    request::{ComparingNode, Request},
    signers::SignerFinder,
    verdicts::{objection, private_objection, refused, shown, with_moves},
};
use crate::{
    keyed::{
        self, Comparison, Edit, EditRefusal, Matching, RecordId, Revisions as _, RowToCompare, Sheet, TypeVersion,
        Verdict, terms_of,
    },
    private::{Attachment, PrivateRefused},
    registry::{KeyRules, RecordType},
    rows::{ComparedRow, ComparedRows, Objection, Record, SheetRow},
    state::StateReader,
    tagged::{HoldingsError, RecordView, Scope, Standing},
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
    read_bytes: usize,
}

/// `readable` has all records that the caller may read, and the holders of the request with the caller's organisation.
pub fn compare_keyed<R: StateReader + ?Sized, N: ComparingNode>(
    mut request: Request<'_>,
    (record_type, rules): (&RecordType, &KeyRules),
    readable: &RecordView<'_, R>,
    node: &mut N,
) -> Result<ComparedRows, N::Error> {
    let given = mem::take(&mut request.asked.rows);
    let numbers = request.registry.type_versions(request.record_type);
    let unlinked =
        BTreeMap::from_iter(numbers.filter(|_| request.asked.skip_references).map(|number| (number, OnceCell::new())));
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
    Ok(ComparedRows { height: request.height, rows, secret_missing })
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
            table: RecordView { private: readable.private.filter(|_| request.has_private()), ..*readable },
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
        let guarded = if is_guarded { holder_lists(readable, request.record_type, sheet.author)? } else { vec![] };
        let new_keys = request.checks_keys().then(|| NewKeys::new(rules));
        Ok(Self { request, sheet, readable, guarded, new_keys, unlinked, read_bytes: 0 })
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
            let name = self.id_of(&row).ok().as_ref().map(RecordId::name);
            return Ok(ComparedRow { name, ..refused(objection(&cause.code, &cause.message, vec![cause.clone()])) });
        }
        Ok(compared?)
    }

    fn compare(&mut self, row: &mut RowToCompare, node: &impl ComparingNode) -> Result<ComparedRow, HoldingsError> {
        let Request { caller, record_type, asked, .. } = self.request;
        let (mut comparison, matching) = match self.verdict(row)? {
            Ok(verdict) => verdict,
            Err(objection) => return Ok(refused(objection)),
        };
        let is_upgrade =
            self.request.version.is_some() && !asked.attach && self.sheet.upgrade_legacy(&mut comparison)?;
        if asked.attach {
            self.attach(&mut comparison);
        }
        let balances = |id: &_| node.private_balance(id);
        let RecordView { reader, moment, .. } = *self.readable;
        let preview = self.sheet.preview((&*row, &mut comparison), caller, (reader, moment, &balances))?;
        let current = self.current_with_holders(&comparison, node)?;
        let fields = of_row(self.sheet.private_fields_of(row, &comparison, caller, is_upgrade))?;
        let held = if matches!(fields, Ok(None)) { self.held_privately(&comparison)? } else { None };
        let objection = held.or(self.suspicious(&comparison)?);
        self.read_bytes += comparison.read + self.guarded.iter().map(Vec::len).sum::<usize>() * TAG_BYTES;

        let signers = SignerFinder::of(self.request);
        let mut row = shown(comparison, self.new_keys.as_ref(), |demands| match objection.map_or(fields, Err)? {
            Some(fields) => Ok(signers.private(record_type, fields, true)),
            None => signers.public(demands),
        });
        row.current = row.current.map(|public| current.unwrap_or(public));
        Ok(if row.refusal.is_some() { row } else { with_moves(ComparedRow { matching, ..row }, preview) })
    }

    /// Gives the sheet the version that was asked for, or else that of the row's record.
    fn select_version(&mut self, row: &RowToCompare) -> Result<(), HoldingsError> {
        let Request { record_type: name, registry, version, .. } = *self.request;
        let found = registry.record_types.get(name).map_or(0, |current| current.terms);
        let may_be_earlier = version.is_none() && registry.type_versions(name).any(|number| number < found);
        let id = may_be_earlier.then(|| self.id_of(row).ok()).flatten();
        let current = id.map(|id| self.sheet.table.current(&id)).transpose()?.flatten();
        let named = current.map(|current| terms_of(current.consent.as_deref())).or(version).unwrap_or(found);
        let TypeVersion { record_type, rules, .. } =
            TypeVersion::new(name, named, registry).ok_or(EditRefusal::StaleTerms { named, found })?;
        if self.sheet.record_type.1.terms != record_type.terms {
            self.sheet.formats = Formats::of_type(record_type);
        }
        let without_references = || KeyRules { references: BTreeMap::new(), ..rules.clone() };
        let rules = self.unlinked.get(&record_type.terms).map_or(rules, |known| known.get_or_init(without_references));
        self.sheet.record_type = (name, record_type, rules);
        Ok(())
    }

    fn verdict(&mut self, row: &mut RowToCompare) -> RowResult<(Comparison, Option<Matching>)> {
        let compared = self.select_version(row).and_then(|()| match self.request.asked.matching {
            true => self.sheet.compare_matching(row),
            false => self.sheet.compare(row).map(|comparison| (comparison, None)),
        });
        match of_row(compared) {
            // They may never send the missing revision, so it must not fail the other rows.
            Err(HoldingsError::Refused(refused)) if self.is_held_by_others(row)? => Ok(Err(private_objection(refused))),
            other => other,
        }
    }

    fn id_of(&self, row: &RowToCompare) -> Result<RecordId, EditRefusal> {
        let (name, _, rules) = self.sheet.record_type;
        Edit { owner: row.owner.clone(), ..Edit::create(name.clone(), row.content.clone()) }
            .id(rules, self.sheet.author)
    }

    fn is_held_by_others(&self, row: &RowToCompare) -> Result<bool, HoldingsError> {
        Ok(self.sheet.table.held(&self.id_of(row)?)?.is_some_and(|held| !held.holders().contains(self.sheet.author)))
    }

    /// With a file, an unchanged row makes a revision, too.
    fn attach(&self, comparison: &mut Comparison) {
        let (Verdict::Unchanged, Some(current)) = (&comparison.verdict, &comparison.current) else { return };
        let (name, record_type, rules) = self.sheet.record_type;
        // Who must sign does not depend on the file.
        let documents = vec![Attachment { name: String::new(), bytes: 0, sha256: Hash::ZERO }];
        let edit = Edit { documents, ..current.edit(name.clone(), Some(current.content.clone())) };
        let demands = keyed::demands(&edit, record_type, rules, self.sheet.author, self.sheet.registry.rules);
        comparison.verdict = demands.map_or_else(Verdict::Refused, Verdict::Changed);
    }

    fn current_with_holders(
        &self,
        row: &Comparison,
        node: &impl ComparingNode,
    ) -> Result<Option<Record>, HoldingsError> {
        let existing = row.id.as_ref().filter(|_| self.request.has_private() && row.current.is_some());
        let Some(id) = existing else { return Ok(None) };
        Ok(self.sheet.table.get(id)?.inspect(|found| node.log_read(found)).map(Record::from))
    }

    /// Objects to a row whose key a private record has, whichever holder owns that. Most likely its holders were forgotten.
    fn held_privately(&self, row: &Comparison) -> Result<Option<Objection>, HoldingsError> {
        let (Some(id), Verdict::New(_) | Verdict::Changed(_)) = (&row.id, &row.verdict) else { return Ok(None) };
        for holders in &self.guarded {
            let found = RecordView { holders, ..*self.readable }.namesakes(id)?;
            if let Some(held) = found.iter().find(|held| held.holders().contains(self.sheet.author)) {
                let holders = Vec::from_iter(held.holders().iter().map(Name::as_str)).join(", ");
                let detail =
                    format!("it is private to {holders}; name these holders, or use force to publish it for good");
                return Ok(Some(objection("held-privately", &detail, Vec::new())));
            }
        }
        Ok(None)
    }

    /// Objects to a new row whose key is probably not meant.
    fn suspicious(&mut self, row: &Comparison) -> Result<Option<Objection>, HoldingsError> {
        let (Some(id), Verdict::New(_), Some(keys)) = (&row.id, &row.verdict, &mut self.new_keys) else {
            return Ok(None);
        };
        let view = &self.sheet.table;
        let privacy = view.registry.privacy(&id.record_type);
        let has_public = view.holders.is_empty() && privacy.is_none_or(|privacy| privacy.converted);
        // Cancelling a record is how a wrong key is corrected.
        let exists = |id: &RecordId| -> Result<bool, HoldingsError> {
            Ok((has_public && view.public().standing(id)?.is_some_and(|(_, cancelled)| !cancelled))
                || view.namesakes(id)?.iter().any(|held| held.id == *id && held.last.standing == Standing::Active))
        };
        let detail = keys.suspicion(id, exists)?.map(|why| format!("{why}, or confirm the key (accept_keys)"));
        Ok(detail.map(|detail| objection("suspicious-key", &detail, Vec::new())))
    }

    fn is_secret_missing(&self, rows: &[ComparedRow]) -> Result<bool, HoldingsError> {
        let Some(holdings) = self.sheet.table.private.filter(|_| !self.request.asked.private) else {
            return Ok(rows.iter().any(|row| row.private.as_ref().is_some_and(|fields| fields.keyed.is_none())));
        };
        let scope = Scope { record_type: self.request.record_type.clone(), holders: self.readable.holders.to_vec() };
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

/// The holders among whose records the key of a public row is looked for. Their secrets also find purged records, and
/// need no index. In a private type, an empty list stands for all.
fn holder_lists<R: StateReader + ?Sized>(
    view: &RecordView<'_, R>,
    name: &Name,
    own: &Name,
) -> Result<Vec<Vec<Name>>, HoldingsError> {
    let Some(holdings) = view.private else { return Ok(vec![]) };
    if view.registry.privacy(name).is_some() {
        return Ok(vec![vec![]]);
    }
    let has_secret = |scope: &Scope| !matches!(holdings.has_secret(scope), Err(HoldingsError::Refused(_)));
    Ok(Scope::all(view.reader, name, own)?.into_iter().filter(has_secret).map(|scope| scope.holders).collect())
}
