//! Compares the rows of a sheet with the records on the ledger.

use std::collections::BTreeMap;

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    books::{Balance, BalanceId},
    comparison::{ComparingNode, Request, compare_keyed, compare_unkeyed},
    detail::ErrorDetail,
    keyed::PrivateBalances,
    record_type,
    registry::RecordType,
    state::StateError,
    tagged::ViewedRecord,
    transaction::Refusal,
    types::{Hash, Identity, Name},
};
use minidlt_storage::vault::IndexedContents;
use minidlt_wire::{
    CompareQuery, ComparedRows, RecordQuery, Rows,
    limits::{COMPARED_ROWS, PAGE_BYTES, PREPARATION_BYTES},
};

use super::{
    moment,
    selection::{Selection, with_own},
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
    let count = asked.rows.len();
    if count > COMPARED_ROWS {
        return Err(Problem::payload_too_large(format!("{count} rows; at most {COMPARED_ROWS} are compared")));
    }
    let registry = &*state.api.members.registry();
    let (moment, height) = moment(state, RecordQuery::default())?;
    let now = state.api.members.ledger_clock().now;
    let holders = asked.holders.clone();
    let is_unkeyed = registry.record_types.get(name).is_some_and(|found| found.keyed.is_none() && !asked.cancel);
    let request = Request {
        caller,
        record_type: name,
        asked,
        check_keys: query.check_keys,
        version: query.version,
        registry,
        height,
        now,
    };
    // This tells nothing of what is held, so whoever submits may ask.
    if is_unkeyed {
        let found = record_type::active(name, registry).map_err(|refused| Problem::refused(&Refusal::from(refused)))?;
        return Ok(compare_unkeyed(&request, found, &with_own(caller, holders)?));
    }
    let mut selection = Selection::new(state, caller, name, holders, Some(request.has_private()))?;
    // Only those who may read private records learn which keys are held.
    selection.access = selection.access.or_else(|| state.private.access(caller).ok());
    let definition = type_named(name, registry)?;
    let own = &caller.organisation;
    let known = private_books::balances(state, own, moment);
    let balances = (has_books && selection.access.is_some()).then_some(&known as &PrivateBalances<'_>);
    selection.read(state, moment, |view, contents| {
        let mut node = LocalNode { state, own, selection: &selection, contents, balances, causes: BTreeMap::new() };
        compare_keyed(request, definition, view, &mut node)
    })
}

struct LocalNode<'a, 'v> {
    state: &'a State,
    own: &'a Name,
    selection: &'a Selection,
    contents: Option<&'a IndexedContents<'v>>,
    balances: Option<&'a PrivateBalances<'a>>,
    /// Why contents are missing. Many rows may need the same one.
    causes: BTreeMap<Hash, ErrorDetail>,
}

impl ComparingNode for LocalNode<'_, '_> {
    type Error = Problem;
    const MAX_READ_BYTES: usize = PAGE_BYTES / 2;

    fn private_balance(&self, id: &BalanceId) -> Result<Option<Balance>, StateError> {
        self.balances.map_or(Ok(None), |balances| balances(id))
    }

    fn explain_missing(&mut self) -> Result<Option<ErrorDetail>, Problem> {
        let Some(id) = self.contents.and_then(IndexedContents::take_missed) else { return Ok(None) };
        if !self.causes.contains_key(&id) {
            self.causes.extend(explain(self.state, &id, self.own)?.map(|cause| (id, cause)));
        }
        Ok(self.causes.get(&id).cloned())
    }

    /// What this row has missed must not explain the failure of another.
    fn finish_row(&mut self) {
        if let Some(contents) = self.contents {
            contents.take_missed();
        }
    }

    fn log_read(&self, found: &ViewedRecord) {
        self.selection.log(found);
    }
}
