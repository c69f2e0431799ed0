//! Compares the rows of a sheet with the records on the ledger.

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
};

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    detail::ErrorDetail,
    keyed::{self, Comparison, Demand, Edit, Preview, RecordId, RowToCompare, Sheet, Verdict},
    private::{Attachment, PrivateRefused},
    record_type,
    registry::{Explanation, Policy, PolicyContext, RecordType, Registry, Requirement, SignerRole, waits_for},
    tagged::{HoldingsError, Scope, Standing, needs},
    transaction::{Content, Refusal},
    types::{Hash, Identity, Name, RulesVersion, Timestamp},
    values::Formats,
};
use minidlt_storage::vault::IndexedContents;
use minidlt_wire::{
    CompareQuery, ComparedRow, ComparedRows, NeededSigner, Objection, PrivateFields, ProblemKind, Record, RecordQuery,
    RowStatus, Rows, SheetRow,
    limits::{COMPARED_ROWS, PAGE_BYTES, PREPARATION_BYTES},
};

use super::{
    moment,
    new_keys::NewKeys,
    selection::{Selection, View, listed, with_own},
    type_named,
};
use crate::{
    State,
    routes::{catch_up::is_up_to_date, gaps::explain, prepare::with_json, private_books},
    server::{
        auth::By,
        body,
        json::{encode, json_text},
        parameters::{Query, member, part},
        problem::Problem,
    },
};

/// Looking for a tag counts as reading so many bytes.
const TAG_BYTES: usize = 64;

pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(query): Query<CompareQuery>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let name: Name = part("name", &path)?;
    let body = body::read(&state, &caller.identity, &request, payload, PREPARATION_BYTES).await?;
    is_up_to_date(&state).await?;
    let keeper = state.api.members.registry().keeper_of(&name).cloned();
    // Without its books, the node leaves a shortfall to the keeper.
    let has_books = match keeper {
        Some(keeper) => private_books::caught_up(&state, &keeper).await.is_ok(),
        None => false,
    };
    let (node, author, bytes) = (state.clone(), caller.identity.clone(), body.bytes.clone());
    let text = state.preparations.run(&caller.identity, move || {
        let looks = node.api.members.registry().record_types.get(&name).map_or(1, RecordType::looks_per_value);
        with_json(&node, &author, &bytes, looks, |asked| {
            encode(&compare(&node, &author, (&name, has_books), &query, member("", &asked)?)?)
        })
    });
    Ok(json_text(text.await?))
}

fn compare(
    state: &State,
    caller: &Identity,
    (name, has_books): (&Name, bool),
    query: &CompareQuery,
    asked: Rows,
) -> Result<ComparedRows, Problem> {
    let Rows { rows, fields, insist, accept_keys, cancel, holders, private, skip_references, attach, matching } = asked;
    if rows.len() > COMPARED_ROWS {
        return Err(Problem::payload_too_large(format!("{} rows; at most {COMPARED_ROWS} are compared", rows.len())));
    }
    let registry = &*state.api.members.registry();
    let (moment, height) = moment(state, RecordQuery::default())?;
    let now = state.api.members.ledger_clock().now;
    let judge = SignerFinder { caller, registry, now, tells_holders: private };
    let is_unkeyed = registry.record_types.get(name).is_some_and(|found| found.keyed.is_none() && !cancel);
    // This tells nothing of what is held, so whoever submits may ask.
    if is_unkeyed {
        let found = record_type::active(name, registry).map_err(|refused| Problem::refused(&Refusal::from(refused)))?;
        let holders = with_own(caller, holders)?;
        let rows = rows.iter().map(|row| judge.without_key(&row.content, (name, found), &holders)).collect();
        return Ok(ComparedRows { height, rows, secret_missing: false });
    }
    let has_private = private || !holders.is_empty();
    let mut selection = Selection::new(state, caller, name, holders, Some(has_private))?;
    // Only those who may read private records learn which keys are held.
    selection.access = selection.access.or_else(|| state.private.access(caller).ok());
    let (record_type, rules) = type_named(name, registry)?;
    let mut rules = rules.clone();
    rules.references.retain(|_, _| !skip_references);
    let rules = &rules;
    let formats = Formats::of_type(record_type);
    let (record_type, author) = ((name, record_type, rules), &caller.organisation);
    let fields = fields.map(BTreeSet::from_iter);
    // Libraries of 0.3.0 cannot confirm a key.
    let checks_keys = query.check_keys.unwrap_or(registry.rules >= RulesVersion::FOURTH);
    let mut new_keys = (checks_keys && !insist && !accept_keys).then(|| NewKeys::new(rules));
    let known = (has_books && selection.access.is_some()).then(|| private_books::balances(state, author, moment));
    let balances = |id: &_| known.as_ref().map_or(Ok(None), |known| known(id));
    selection.read(state, moment, |all, contents| {
        let table = View { private: all.private.filter(|_| has_private), ..*all };
        let sheet = Sheet { table, registry, record_type, formats, author, fields, insist, cancel, now };
        let guarded =
            if insist || cancel || !all.holders.is_empty() { vec![] } else { holder_lists(all, name, author)? };
        let tags: usize = guarded.iter().map(Vec::len).sum();
        let id_of = |row: &RowToCompare| {
            Edit { owner: row.owner.clone(), ..Edit::create(name.clone(), row.content.clone()) }.id(rules, author)
        };
        let is_held_by_others = |row: &RowToCompare| -> Result<bool, HoldingsError> {
            Ok(sheet.table.held(&id_of(row)?)?.is_some_and(|held| !held.holders().contains(author)))
        };
        let mut compare_row = |row: &mut RowToCompare| -> Result<(usize, ComparedRow), HoldingsError> {
            let compared = if matching { sheet.compare_matching(row) } else { sheet.compare(row).map(|it| (it, None)) };
            let compared = match of_row(compared) {
                // They may never send the missing revision, so it must not fail the other rows.
                Err(HoldingsError::Refused(refused)) if is_held_by_others(row)? => Err(private_objection(refused)),
                other => other?,
            };
            let (mut comparison, matching) = match compared {
                Ok(comparison) => comparison,
                Err(objection) => return Ok((0, row_of(RowStatus::Refused, Err(objection)))),
            };
            if attach && let (Verdict::Unchanged, Some(current)) = (&comparison.verdict, &comparison.current) {
                // Who must sign does not depend on the file.
                let documents = vec![Attachment { name: String::new(), bytes: 0, sha256: Hash::ZERO }];
                let edit = Edit { documents, ..current.edit(name.clone(), Some(current.content.clone())) };
                let demands = keyed::demands(&edit, record_type.1, rules, author, registry.rules);
                comparison.verdict = demands.map_or_else(Verdict::Refused, Verdict::Changed);
            }
            let preview = sheet.preview((&*row, &mut comparison), caller, (all.reader, all.moment, &balances));
            let preview = preview.map_err(HoldingsError::State)?;
            let existing = comparison.id.as_ref().filter(|_| has_private && comparison.current.is_some());
            let current = existing.map(|id| sheet.table.get(id)).transpose()?.flatten().map(|it| selection.show(it));
            let fields = of_row(sheet.private_fields(row, &comparison, caller))?;
            let held =
                if matches!(fields, Ok(None)) { held_privately(&comparison, all, &guarded, author)? } else { None };
            let objection = held.or(suspicious(&comparison, new_keys.as_mut(), &sheet.table)?);
            let read = comparison.read + tags * TAG_BYTES;
            let row = shown(comparison, new_keys.as_ref(), |demands| match objection.map_or(fields, Err)? {
                Some(fields) => Ok(judge.private(name, fields, true)),
                None => judge.public(demands),
            });
            let row = if row.refusal.is_some() { row } else { with_moves(ComparedRow { matching, ..row }, preview) };
            Ok((read, ComparedRow { current: row.current.map(|public| current.unwrap_or(public)), ..row }))
        };
        let mut causes = BTreeMap::new();
        let rows = each(rows, |row| {
            let compared = compare_row(row);
            // A missing content stops only the rows that need it.
            if let Some(id) = contents.and_then(IndexedContents::take_missed)
                && matches!(compared, Err(HoldingsError::Refused(PrivateRefused::NotHere)))
                && let Some(cause) = causes.get(&id).cloned().map_or_else(|| explain(state, &id, author), Ok)?
            {
                let refusal = objection(&cause.code, &cause.message, vec![cause.clone()]);
                causes.insert(id, Some(cause));
                let name = id_of(row).ok().as_ref().map(RecordId::name);
                return Ok((0, ComparedRow { name, ..row_of(RowStatus::Refused, Err(refusal)) }));
            }
            Ok(compared?)
        })?;
        let scope = Scope { record_type: name.clone(), holders: all.holders.to_vec() };
        let secret_missing = match sheet.table.private {
            Some(holdings) if !private => match holdings.has_secret(&scope) {
                // It is on the ledger, and the rows that need it are refused.
                Err(HoldingsError::Refused(PrivateRefused::NotHere)) => false,
                found => !found?,
            },
            _ => rows.iter().any(|row| row.private.as_ref().is_some_and(|fields| fields.keyed.is_none())),
        };
        Ok(ComparedRows { height, rows, secret_missing })
    })
}

/// Separates the refusal of one row from an error of the whole request.
fn of_row<T>(result: Result<T, HoldingsError>) -> Result<Result<T, Objection>, HoldingsError> {
    match result {
        Err(HoldingsError::Refused(refused)) if refused != PrivateRefused::NotHere => {
            Ok(Err(private_objection(refused)))
        }
        other => other.map(Ok),
    }
}

fn private_objection(refused: PrivateRefused) -> Objection {
    match &refused {
        PrivateRefused::Edit(edit) => objection(edit.kind(), edit, edit.details()),
        PrivateRefused::Ambiguous(_) => objection(ProblemKind::AmbiguousKey.name(), &refused, refused.details()),
        _ => objection(refused.kind(), &refused, refused.details()),
    }
}

/// The holders among whose records the key of a public row is looked for. Their secrets also find purged records, and
/// need no index. In a private type, an empty list stands for all.
fn holder_lists(view: &View<'_>, name: &Name, own: &Name) -> Result<Vec<Vec<Name>>, HoldingsError> {
    let Some(holdings) = view.private else { return Ok(vec![]) };
    if view.registry.privacy(name).is_some() {
        return Ok(vec![vec![]]);
    }
    let has_secret = |scope: &Scope| !matches!(holdings.has_secret(scope), Err(HoldingsError::Refused(_)));
    Ok(Scope::all(view.reader, name, own)?.into_iter().filter(has_secret).map(|scope| scope.holders).collect())
}

/// Objects to a new row whose key is probably not meant.
fn suspicious(
    row: &Comparison,
    keys: Option<&mut NewKeys>,
    view: &View<'_>,
) -> Result<Option<Objection>, HoldingsError> {
    let (Some(id), Verdict::New(_), Some(keys)) = (&row.id, &row.verdict, keys) else { return Ok(None) };
    let has_public = view.holders.is_empty() && view.registry.privacy(&id.record_type).is_none_or(|it| it.converted);
    // Cancelling a record is how a wrong key is corrected.
    let exists = |id: &RecordId| -> Result<bool, HoldingsError> {
        Ok((has_public && view.public().standing(id)?.is_some_and(|(_, cancelled)| !cancelled))
            || view.namesakes(id)?.iter().any(|held| held.id == *id && held.last.standing == Standing::Active))
    };
    let detail = keys.suspicion(id, exists)?.map(|why| format!("{why}, or confirm the key (accept_keys)"));
    Ok(detail.map(|detail| objection(ProblemKind::SuspiciousKey.name(), &detail, Vec::new())))
}

/// Objects to a row whose key a private record has, whichever holder owns that. Most likely its holders were forgotten.
fn held_privately(
    row: &Comparison,
    view: &View<'_>,
    lists: &[Vec<Name>],
    own: &Name,
) -> Result<Option<Objection>, HoldingsError> {
    let (Some(id), Verdict::New(_) | Verdict::Changed(_)) = (&row.id, &row.verdict) else { return Ok(None) };
    for holders in lists {
        let found = View { holders, ..*view }.namesakes(id)?;
        if let Some(held) = found.iter().find(|held| held.holders().contains(own)) {
            let holders = listed(held.holders());
            let detail = format!("it is private to {holders}; name these holders, or use force to publish it for good");
            return Ok(Some(objection(ProblemKind::HeldPrivately.name(), &detail, Vec::new())));
        }
    }
    Ok(None)
}

/// Compares rows until enough was read for one answer. `compare` also returns how much it has read.
fn each(
    rows: Vec<SheetRow>,
    mut compare: impl FnMut(&mut RowToCompare) -> Result<(usize, ComparedRow), Problem>,
) -> Result<Vec<ComparedRow>, Problem> {
    let (mut compared, mut bytes) = (Vec::new(), 0);
    for SheetRow { content, revision, owner } in rows {
        if bytes >= PAGE_BYTES / 2 {
            break;
        }
        let (size, row) = compare(&mut RowToCompare { content, revision, owner })?;
        bytes += size;
        compared.push(row);
    }
    Ok(compared)
}

/// Who must sign a row besides the caller, and its fields if it is private.
#[derive(Default)]
struct Signers {
    needs: Vec<NeededSigner>,
    waits_for: String,
    private: Option<PrivateFields>,
}

/// That, or why the row is refused.
type Signing = Result<Signers, Objection>;

fn shown(
    Comparison { id, current, changes, kept, verdict, awaits, follows, .. }: Comparison,
    new_keys: Option<&NewKeys>,
    sign: impl FnOnce(&[Demand]) -> Signing,
) -> ComparedRow {
    let passed = |status| row_of(status, Ok(Signers::default()));
    let row = match verdict {
        Verdict::New(demands) => row_of(RowStatus::New, sign(&demands)),
        Verdict::Changed(demands) => row_of(RowStatus::Changed, sign(&demands)),
        Verdict::Unchanged => passed(RowStatus::Unchanged),
        Verdict::Outdated => passed(RowStatus::Outdated),
        Verdict::Cancelled => passed(RowStatus::Cancelled),
        Verdict::Refused(error) => row_of(RowStatus::Refused, Err(objection(error.kind(), &error, error.details()))),
    };
    let plain_name = new_keys.filter(|_| row.status == RowStatus::New).and_then(|keys| keys.plain_name(id.as_ref()?));
    let name = id.as_ref().map(RecordId::name);
    let [awaits, follows] = [awaits, follows].map(|ids| ids.iter().map(RecordId::name).collect());
    let current = id.zip(current).filter(|_| row.status == RowStatus::Changed);
    ComparedRow {
        name,
        plain_name,
        current: current.map(|(id, current)| Record::new(id, current)),
        changes,
        kept,
        awaits,
        follows,
        ..row
    }
}

fn with_moves(row: ComparedRow, preview: Preview) -> ComparedRow {
    let shortfall = preview.shortfall().map(|short| objection(short.kind(), &short, short.details()));
    ComparedRow { consent: preview.consent, transfers: preview.transfers, funds: preview.funds, shortfall, ..row }
}

fn row_of(status: RowStatus, signing: Signing) -> ComparedRow {
    let (status, Signers { needs, waits_for, private }, refusal) = match signing {
        Ok(signing) => (status, signing, None),
        Err(objection) => (RowStatus::Refused, Signers::default(), Some(objection)),
    };
    ComparedRow { status, needs, waits_for, refusal, private, ..ComparedRow::default() }
}

fn objection(kind: &str, detail: &impl ToString, errors: Vec<ErrorDetail>) -> Objection {
    Objection { kind: kind.into(), detail: detail.to_string(), errors }
}

/// Tells who must sign a row. One that nobody could sign is refused.
struct SignerFinder<'a> {
    caller: &'a Identity,
    registry: &'a Registry,
    now: Timestamp,
    /// Whether the client understands holders for each row.
    tells_holders: bool,
}

impl SignerFinder<'_> {
    fn public(&self, demands: &[Demand]) -> Signing {
        let meetable = demands.iter().try_for_each(|demand| demand.check_meetable(self.registry));
        meetable.map_err(|refusal| objection(refusal.kind(), &refusal, refusal.details()))?;
        Ok(self.missing(demands.iter().map(|demand| &demand.policy)))
    }

    fn private(&self, name: &Name, fields: PrivateFields, is_keyed: bool) -> Signers {
        let mut policies = fields.record(name, Hash::ZERO).policies(self.registry);
        // People are named before the holders' peers.
        policies.rotate_left(1);
        let mut missing = self.missing(policies.iter().map(|(_, policy)| policy));
        missing.needs.retain(|signer| fields.holders.contains(&signer.organisation));
        let PrivateFields { keyed, deadline, proposal_deadline, .. } = fields;
        let private = match keyed {
            _ if self.tells_holders => Some(fields),
            None if is_keyed => None,
            _ => Some(PrivateFields { keyed, needs: fields.needs, deadline, proposal_deadline, ..Default::default() }),
        };
        Signers { private, ..missing }
    }

    fn private_without_key(&self, name: &Name, policy: Option<Policy>, holders: &[Name], until: Timestamp) -> Signing {
        let needs = needs(name, policy, holders, &self.caller.organisation).map_err(private_objection)?;
        let fields = PrivateFields { needs, holders: holders.to_vec(), ..PrivateFields::default() };
        fields.record(name, Hash::ZERO).permit(self.caller, self.registry).map_err(private_objection)?;
        Ok(self.private(name, fields.holding_until(until, self.now), false))
    }

    fn without_key(&self, content: &Content, of: (&Name, &RecordType), holders: &[Name]) -> ComparedRow {
        let (name, record_type) = of;
        let fits = record_type.check_content(None, content, self.now);
        let fits = fits.map_err(|misfit| objection(ProblemKind::RecordDoesNotFit.name(), &misfit, misfit.details()));
        let demand = |policy: &Policy| {
            let policy = policy.for_content(&content.to_json().unwrap_or_default());
            Demand { record_type: name.clone(), rule: String::new(), policy }
        };
        let signing = fits.and_then(|until| match holders {
            [] => self.public(record_type.policy.as_ref().map(demand).as_slice()),
            _ => self.private_without_key(name, record_type.policy_for_private(content), holders, until),
        });
        row_of(RowStatus::New, signing)
    }

    fn missing<'a>(&self, policies: impl Iterator<Item = &'a Policy>) -> Signers {
        let context = PolicyContext::without_content(slice::from_ref(self.caller), self.registry);
        let explained: Vec<Explanation> = policies.map(|policy| policy.explain(&context)).collect();
        let mut missing = BTreeMap::new();
        explained.iter().for_each(|policy| count_missing(policy, &mut missing));
        let needed =
            |((organisation, role), count)| NeededSigner { organisation, role, count: (count > 1).then_some(count) };
        Signers { needs: missing.into_iter().map(needed).collect(), waits_for: waits_for(&explained), private: None }
    }
}

/// Notes for each organisation and role the most signatures that a part of a policy lacks.
fn count_missing(part: &Explanation, missing: &mut BTreeMap<(Name, SignerRole), usize>) {
    let lacks = match part.asks {
        _ if part.met => return,
        Requirement::Member { count, .. } => count.saturating_sub(part.by.len()),
        Requirement::Majority { .. } => 1,
        _ => return part.parts.iter().for_each(|part| count_missing(part, missing)),
    };
    for signer in part.missing_signers() {
        let most = missing.entry(signer).or_default();
        *most = lacks.max(*most);
    }
}
