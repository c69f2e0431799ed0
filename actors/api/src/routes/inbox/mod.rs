//! What waits for a user. The console, the command line, webhooks and mail all get it from here.
//!
//! ```text
//! steps of the types ─▶ duties ─▶ queries ─▶ search ─▶ step checks ─┬─▶ inbox ─▶ GET /v1/inbox
//! proposals that ask the user ──────────────────────────────────────┘     └────▶ mail
//! ```

mod duties;
pub mod mail;
mod search;
mod step_checks;

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_wire::{InboxQuery, limits::INBOX_RECORDS};

use crate::{
    State,
    server::{
        auth::By, completeness, json::encode, parameters::query, problem::Problem, turns::in_turn,
    },
};

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let completeness = completeness::of(&request);
    let limit = query::<InboxQuery>(request.query_string())?.limit.unwrap_or(INBOX_RECORDS);
    if limit > INBOX_RECORDS {
        return Err(Problem::bad_request(format!("limit: at most {INBOX_RECORDS}, not {limit}")));
    }
    let mut answer = search::inbox_of(&state, &caller.identity, completeness).await?;
    answer.answer.proposals.truncate(limit);
    answer.answer.steps.truncate(limit);
    if let Ok(access) = state.private.access(&caller.identity) {
        answer
            .answer
            .steps
            .iter()
            .flat_map(|step| &step.record.private_id)
            .for_each(|id| access.log(id));
    }
    in_turn(&state.questions, &caller.identity, move || encode(&answer)).await
}
