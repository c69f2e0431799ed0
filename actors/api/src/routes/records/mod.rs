//! The routes of keyed records.

pub mod compare;
pub mod lists;
pub mod proof;
pub mod revisions;

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::reads::{history::HistoryRequest, record::Target};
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
    let node = state.clone();
    let user = caller.identity.clone();
    in_turn(&state.shown, &caller.identity, move || {
        encode(&with_reader(&node, &user, |reader| {
            let target = Target::parse(reader, path.into_inner(), holders.as_deref(), private)?;
            target.get(reader, RecordQuery { height, time })
        })?)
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
