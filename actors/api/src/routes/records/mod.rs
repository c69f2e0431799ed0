//! The routes of keyed records.

pub mod compare;
pub mod lists;
pub mod proof;
pub mod revisions;

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::reads::{cursor::as_of, history::HistoryRequest, record::Target};
use minidlt_wire::{OneRecordQuery, RecordQuery};

use super::{reader::with_reader, whole};
use crate::{
    State,
    server::{
        auth::By, completeness, json::encode, parameters::Query, problem::Problem, turns::in_turn,
    },
};

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    Query(OneRecordQuery { height, time, holders, private }): Query<OneRecordQuery>,
) -> Result<HttpResponse, Problem> {
    let target = with_reader(&state, &caller.identity, |reader| {
        Target::parse(reader, path.into_inner(), holders.as_deref(), private)
    })?;

    let node = state.clone();
    let user = caller.identity.clone();
    in_turn(&state.shown, &caller.identity, move || {
        let as_of = as_of(&*node.api.ledger, RecordQuery { height, time })?;
        encode(&with_reader(&node, &user, |reader| target.get(reader, as_of, time.is_some()))?)
    })
    .await
}

pub async fn history(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let completeness = completeness::of(&request);
    let history = with_reader(&state, &caller.identity, |reader| {
        HistoryRequest::parse(reader, path.into_inner(), request.query_string())
    })?;

    let user = caller.identity.clone();
    let read = move |state: &State| with_reader(state, &user, |reader| history.page(reader));
    let page = whole::answer(&state, &state.pages, &caller.identity, completeness, read).await?;
    in_turn(&state.pages, &caller.identity, move || encode(&page)).await
}
