//! Compares the rows of a sheet with the records on the ledger.

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
};

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    contract::SharedReader,
    detail::ErrorDetail,
    keyed::{Comparison, Demand, RecordId, RecordTable, Revisions as _, RowToCompare, Sheet, Verdict},
    private::{PrivateEdit, PrivateRecord, PrivateRefused},
    record_type,
    registry::{Explanation, Policy, PolicyContext, RecordType, Registry, Requirement, SignerRole, waits_for},
    tagged::{Holdings, HoldingsError, Scope, needs},
    transaction::{Content, Refusal},
    types::{Hash, Identity, Name},
    values::Formats,
};
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::{
    ComparedRow, ComparedRows, NeededSigner, Objection, PrivateFields, ProblemKind, Record, RecordQuery, RowStatus,
    Rows, SheetRow,
    limits::{COMPARED_ROWS, PAGE_BYTES, PREPARATION_BYTES},
};

use super::{
    holders::{Holders, listed, scope},
    moment,
    new_keys::NewKeys,
    type_named,
};
use crate::{
    State, blocking,
    routes::{
        catch_up::is_up_to_date,
        prepare::{Turn, with_json},
    },
    server::{
        auth::By,
        body,
        json::{encode, json_text},
        parameters::{member, part},
        problem::Problem,
    },
};

/// Looking for a tag counts as reading so many bytes.
const TAG_BYTES: usize = 64;

pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let name: Name = part("name", &path)?;
    let body = body::read(&state, &caller.identity, &request, payload, PREPARATION_BYTES).await?;
    is_up_to_date(&state).await?;
    let turn = Turn::wait(&state, &caller.identity).await?;
    let (node, author, bytes) = (state.clone(), caller.identity.clone(), body.bytes.clone());
    let text = blocking(move || {
        // Held by the work, not by the request: the work continues if the caller disconnects.
        let _turn = turn;
        let looks = node.api.members.registry().record_types.get(&name).map_or(1, |found| found.schema.load().checks);
        with_json(&node, &author, &bytes, looks, |asked| encode(&compare(&node, &author, &name, member("", &asked)?)?))
    });
    Ok(json_text(text.await?))
}

fn compare(state: &State, caller: &Identity, name: &Name, asked: Rows) -> Result<ComparedRows, Problem> {
    let Rows { rows, fields, insist, accept_keys, cancel, holders } = asked;
    if rows.len() > COMPARED_ROWS {
        return Err(Problem::payload_too_large(format!("{} rows; at most {COMPARED_ROWS} are compared", rows.len())));
    }
    let (registry, reader) = (&*state.api.members.registry(), state.api.ledger.state());
    let (moment, height) = moment(state, RecordQuery::default())?;
    let judge = SignerFinder { caller, registry };
    let is_unkeyed = registry.record_types.get(name).is_some_and(|found| found.keyed.is_none() && !cancel);
    // This tells nothing of what is held, so whoever submits may ask.
    if is_unkeyed {
        let found = record_type::active(name, registry).map_err(|refused| Problem::refused(&Refusal::from(refused)))?;
        let scope = (!holders.is_empty()).then(|| scope(caller, name, holders)).transpose()?;
        let rows = rows.iter().map(|row| judge.without_key(&row.content, (name, found), scope.as_ref())).collect();
        return Ok(ComparedRows { height, rows, secret_missing: false });
    }
    let holders = (!holders.is_empty()).then(|| Holders::new(state, caller, name, holders)).transpose()?;
    let (record_type, rules) = type_named(name, registry)?;
    let formats = Formats::of_type(record_type);
    let (record_type, author) = ((name, record_type, rules), &caller.organisation);
    let fields = fields.map(BTreeSet::from_iter);
    let mut new_keys = (!insist && !accept_keys).then(|| NewKeys::new(rules));
    let Some(holders) = holders else {
        let table = RecordTable::at(&*reader, moment);
        let sheet = Sheet { table, registry, record_type, formats, author, fields, insist, cancel };
        // Others must not learn which keys are held.
        let access = state.private.access(caller).ok().filter(|_| !insist && !cancel);
        let private = access.as_ref().map(|access| access.all_holdings(&reader, name)).transpose()?.unwrap_or_default();
        let tags: usize = private.iter().map(|holdings| if rules.common { 1 } else { holdings.holders().len() }).sum();
        // Cancelling a record is how a wrong key is corrected.
        let exists = |id: &RecordId| Ok(sheet.table.standing(id)?.is_some_and(|(_, cancelled)| !cancelled));
        let rows = each(rows, |row| {
            let comparison = sheet.compare(row).map_err(ReadError::from)?;
            let (read, held) = (comparison.read + tags * TAG_BYTES, held_privately(&comparison, &private)?);
            let objection = held.or(suspicious(&comparison, new_keys.as_mut(), exists)?);
            Ok((
                read,
                shown(comparison, new_keys.as_ref(), |demands| {
                    objection.clone().map_or_else(|| judge.public(demands), Err)
                }),
            ))
        });
        return Ok(ComparedRows { height, rows: rows?, secret_missing: false });
    };
    let sheet =
        Sheet { table: holders.at(&reader, moment)?, registry, record_type, formats, author, fields, insist, cancel };
    let rows = each(rows, |row| {
        let comparison = match sheet.compare(row) {
            Err(HoldingsError::Refused(PrivateRefused::Edit(purged))) => {
                return Ok((0, row_of(RowStatus::Refused, Err(objection(purged.kind(), &purged, purged.details())))));
            }
            compared => compared?,
        };
        comparison.current.iter().for_each(|current| holders.log(current));
        let replaces = comparison.current.as_ref().map(|current| current.revision);
        let keyed = comparison.id.as_ref().and_then(|id| sheet.table.tag(id)).map(|tag| match replaces {
            None => PrivateEdit::Create { tag },
            Some(replaces) if cancel => PrivateEdit::Cancel { tag, replaces },
            Some(replaces) => PrivateEdit::Amend { tag, replaces },
        });
        let objection = suspicious(&comparison, new_keys.as_mut(), |id| Ok(sheet.table.has(id)?))?;
        let signing = |demands: &[Demand]| {
            objection.clone().map_or(Ok(()), Err)?;
            let policies = demands.iter().map(|demand| demand.policy.clone());
            let signers = judge.private(policies, &holders.scope, keyed)?;
            Ok(Signers { private: signers.private.filter(|_| keyed.is_some()), ..signers })
        };
        Ok((comparison.read, shown(comparison, new_keys.as_ref(), signing)))
    });
    Ok(ComparedRows { height, rows: rows?, secret_missing: !sheet.table.has_secret() })
}

/// Objects to a new row whose key is probably not meant.
fn suspicious(
    row: &Comparison,
    keys: Option<&mut NewKeys>,
    exists: impl Fn(&RecordId) -> Result<bool, ReadError>,
) -> Result<Option<Objection>, ReadError> {
    let (Some(id), Verdict::New(_), Some(keys)) = (&row.id, &row.verdict, keys) else { return Ok(None) };
    let detail = keys.suspicion(id, exists)?.map(|why| format!("{why}, or confirm the key (accept_keys)"));
    Ok(detail.map(|detail| objection(ProblemKind::SuspiciousKey.name(), &detail, Vec::new())))
}

/// Objects to a row whose key a private record has, whichever holder owns that. Most likely its holders were forgotten.
fn held_privately(
    row: &Comparison,
    private: &[Holdings<'_, SharedReader>],
) -> Result<Option<Objection>, HoldingsError> {
    let (Some(id), Verdict::New(_) | Verdict::Changed(_)) = (&row.id, &row.verdict) else { return Ok(None) };
    for holdings in private {
        if holdings.has(id)? || !holdings.other_owners(id)?.is_empty() {
            let holders = listed(holdings.holders());
            let detail = format!("it is private to {holders}; name these holders, or use force to publish it for good");
            return Ok(Some(objection(ProblemKind::HeldPrivately.name(), &detail, Vec::new())));
        }
    }
    Ok(None)
}

/// Compares rows until enough was read for one answer. `compare` also returns how much it has read.
fn each(
    rows: Vec<SheetRow>,
    mut compare: impl FnMut(&RowToCompare) -> Result<(usize, ComparedRow), Problem>,
) -> Result<Vec<ComparedRow>, Problem> {
    let (mut compared, mut bytes) = (Vec::new(), 0);
    for SheetRow { content, revision, owner } in rows {
        if bytes >= PAGE_BYTES / 2 {
            break;
        }
        let (size, row) = compare(&RowToCompare { content, revision, owner })?;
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
    sign: impl Fn(&[Demand]) -> Signing,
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
}

impl SignerFinder<'_> {
    fn public(&self, demands: &[Demand]) -> Signing {
        let meetable = demands.iter().try_for_each(|demand| demand.check_meetable(self.registry));
        meetable.map_err(|refusal| objection(refusal.kind(), &refusal, refusal.details()))?;
        Ok(self.missing(demands.iter().map(|demand| &demand.policy)))
    }

    fn private(
        &self,
        policies: impl IntoIterator<Item = Policy>,
        scope: &Scope,
        keyed: Option<PrivateEdit>,
    ) -> Signing {
        let refused = |refusal: PrivateRefused| objection(refusal.kind(), &refusal, refusal.details());
        let Scope { record_type, holders } = scope.clone();
        let needs = needs(&record_type, policies, &holders, &self.caller.organisation).map_err(refused)?;
        let is_keyed = self.registry.record_types.get(&record_type).is_some_and(|found| found.keyed.is_some());
        // Before the holders have a secret, there is no tag. What is checked here needs none.
        let stand_in = keyed.or(is_keyed.then_some(PrivateEdit::Secret));
        let record_type = Some(record_type);
        let record = PrivateRecord { record_type, keyed: stand_in, needs, ..PrivateRecord::new(Hash::ZERO, holders) };
        record.permit(self.caller, self.registry).map_err(refused)?;
        let peers = record.policy();
        let policies = record.type_policy(self.registry).into_iter().chain(&record.needs).chain([&peers]);
        let mut missing = self.missing(policies);
        missing.needs.retain(|signer| scope.holders.contains(&signer.organisation));
        Ok(Signers { private: Some(PrivateFields { keyed, needs: record.needs }), ..missing })
    }

    fn without_key(&self, content: &Content, of: (&Name, &RecordType), scope: Option<&Scope>) -> ComparedRow {
        let (name, record_type) = of;
        let fits = record_type.schema.check_exactly(slice::from_ref(content));
        let fits =
            fits.map_err(|(_, misfit)| objection(ProblemKind::RecordDoesNotFit.name(), &misfit, misfit.details()));
        let demand = |policy: &Policy| {
            let policy = policy.for_content(&content.to_json().unwrap_or_default());
            Demand { record_type: name.clone(), rule: String::new(), policy }
        };
        let signing = fits.and_then(|()| match scope {
            Some(scope) => self.private(record_type.policy_for_private(content), scope, None),
            None => self.public(record_type.policy.as_ref().map(demand).as_slice()),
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
