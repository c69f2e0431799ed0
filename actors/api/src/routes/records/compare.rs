//! Compares the rows of a sheet with the records on the ledger, once the node knows what that needs.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::reads::{comparison::Comparison, cursor::as_of};
use minidlt_protocol::{
    comparison::{SignedTypes, tags_of},
    registry::RecordType,
    types::{Identity, Name},
};
use minidlt_wire::{CompareQuery, ComparedRows, RecordQuery, Rows, limits::PREPARATION_BYTES};

use crate::{
    State,
    routes::{
        currency, prepare::with_json, private_books, reader::with_reader,
        signed_types::signed_types,
    },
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

    let head = state.api.ledger.head().height;
    let compare_now = || compare(&state, &caller.identity, &name, &query, &body.bytes);
    let mut answer = compare_now().await?;

    // The funds or the record that a row lacks may be in a block that was committed a moment ago.
    if answer.has_objection {
        currency::fetch_latest(&state).await.map_err(currency::Staleness::refusal)?;
        if state.api.ledger.head().height > head {
            answer = compare_now().await?;
        }
    }
    Ok(json_text(answer.text))
}

struct Answer {
    text: String,
    has_objection: bool,
}

async fn compare(
    state: &web::Data<State>,
    caller: &Identity,
    name: &Name,
    query: &CompareQuery,
    body: &web::Bytes,
) -> Result<Answer, Problem> {
    let keeper = state.api.members.registry().keeper_of(name).cloned();
    // If its copy of the private books is not up to date, the node leaves it to the keeper to
    // detect insufficient balances.
    let has_books = match keeper {
        Some(keeper) => private_books::caught_up(state, &keeper).await.is_ok(),
        None => false,
    };

    // A private type needs `public-only` whatever was signed.
    let is_private = state.api.members.registry().privacy(name).is_some();
    let signed_types = if is_private {
        SignedTypes::default()
    } else {
        signed_types(state, &caller.organisation).await?
    };

    let question = Question {
        state: state.clone(),
        caller: caller.clone(),
        record_type: name.clone(),
        query: query.clone(),
        has_books,
        signed_types,
    };
    let body = body.clone();
    state.preparations.run(caller, move || question.answer(&body)).await
}

/// A request without its body, on its way to a thread that may block.
struct Question {
    state: web::Data<State>,
    caller: Identity,
    record_type: Name,
    query: CompareQuery,
    has_books: bool,
    signed_types: SignedTypes,
}

impl Question {
    fn answer(&self, body: &[u8]) -> Result<Answer, Problem> {
        let registry = self.state.api.members.registry();
        let looks =
            registry.record_types.get(&self.record_type).map_or(1, RecordType::looks_per_value);
        with_json(&self.state, &self.caller, body, looks, |asked| {
            let compared = self.compare(member("", &asked)?)?;
            let has_objection =
                compared.rows.iter().any(|row| row.refusal.is_some() || row.shortfall.is_some());
            Ok(Answer { text: encode(&compared)?, has_objection })
        })
    }

    fn compare(&self, rows: Rows) -> Result<ComparedRows, Problem> {
        let api = &self.state.api;
        let comparison = Comparison {
            record_type: &self.record_type,
            query: &self.query,
            as_of: as_of(&*api.ledger, RecordQuery::default())?,
            has_books: self.has_books,
            signed_types: &self.signed_types,
            proposed_tags: &|record_type| {
                let proposals = api.proposals.inbox.store.now().all();
                tags_of(proposals.iter().map(AsRef::as_ref), record_type)
            },
        };
        with_reader(&self.state, &self.caller, |reader| comparison.run(reader, rows))
    }
}
