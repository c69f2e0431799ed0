//! Compares the rows of a sheet with the records on the ledger.

use std::{collections::BTreeSet, slice};

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_import::exact;
use minidlt_protocol::{
    keyed::{Comparison, Demand, RecordId, RecordTable, Row, Sheet, Verdict},
    registry::Registry,
    types::{Identity, Name},
};
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::{
    ComparedRow, ComparedRows, NeededSigner, Objection, Record, RecordQuery, RowStatus, Rows, SheetRow,
    limits::{COMPARED_ROWS, PAGE_BYTES, PREPARATION_BYTES},
};

use super::{moment, type_named};
use crate::{
    State, blocking,
    routes::{prepare::Turn, submit::is_up_to_date},
    server::{
        auth::By,
        body,
        json::{encode, json_text},
        parameters::{member, part},
        problem::Problem,
    },
};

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
        let asked = exact::parse(&bytes).map_err(|error| Problem::bad_request(format!("the body: {error}")))?;
        encode(&compare(&node, &author, &name, member("", &asked)?)?)
    });
    Ok(json_text(text.await?))
}

fn compare(state: &State, caller: &Identity, name: &Name, asked: Rows) -> Result<ComparedRows, Problem> {
    let Rows { rows, fields, insist } = asked;
    if rows.len() > COMPARED_ROWS {
        return Err(Problem::payload_too_large(format!("{} rows; at most {COMPARED_ROWS} are compared", rows.len())));
    }
    let (registry, reader) = (state.api.members.registry(), state.api.ledger.state());
    let (record_type, rules) = type_named(name, &registry)?;
    let (moment, height) = moment(state, RecordQuery::default())?;
    let sheet = Sheet {
        table: RecordTable::at(&*reader, moment),
        registry: &registry,
        record_type: (name, record_type, rules),
        author: &caller.organisation,
        fields: fields.map(BTreeSet::from_iter),
        insist,
    };
    let (mut compared, mut bytes) = (Vec::new(), 0);
    for SheetRow { content, revision, owner } in rows {
        if bytes >= PAGE_BYTES / 2 {
            break;
        }
        let comparison = sheet.compare(&Row { content, revision, owner }).map_err(ReadError::from)?;
        bytes += comparison.current.as_ref().map_or(0, |current| current.content.as_bytes().len());
        compared.push(shown(comparison, caller, &registry));
    }
    Ok(ComparedRows { height, rows: compared })
}

fn shown(
    Comparison { id, current, changes, verdict }: Comparison,
    caller: &Identity,
    registry: &Registry,
) -> ComparedRow {
    let name = id.as_ref().map(RecordId::name);
    let (status, needs, refusal) = match verdict {
        Verdict::New(demands) => judged(RowStatus::New, &demands, caller, registry),
        Verdict::Changed(demands) => judged(RowStatus::Changed, &demands, caller, registry),
        Verdict::Unchanged => (RowStatus::Unchanged, vec![], None),
        Verdict::Outdated => (RowStatus::Outdated, vec![], None),
        Verdict::Cancelled => (RowStatus::Cancelled, vec![], None),
        Verdict::Refused(error) => {
            (RowStatus::Refused, vec![], Some(Objection { kind: error.kind().into(), detail: error.to_string() }))
        }
    };
    let current =
        id.zip(current).filter(|_| status == RowStatus::Changed).map(|(id, current)| Record::new(id, current));
    ComparedRow { status, name, current, changes, needs, refusal }
}

/// A row that nobody could sign is refused.
fn judged(
    status: RowStatus,
    demands: &[Demand],
    caller: &Identity,
    registry: &Registry,
) -> (RowStatus, Vec<NeededSigner>, Option<Objection>) {
    if let Some(refusal) = demands.iter().find_map(|demand| demand.check_meetable(registry).err()) {
        return (
            RowStatus::Refused,
            vec![],
            Some(Objection { kind: refusal.kind().into(), detail: refusal.to_string() }),
        );
    }
    let missing = demands.iter().flat_map(|demand| demand.explain(slice::from_ref(caller), registry).missing_signers());
    let needs =
        missing.collect::<BTreeSet<_>>().into_iter().map(|(organisation, role)| NeededSigner { organisation, role });
    (status, needs.collect(), None)
}
