//! Queries for transactions.

use actix_web::{HttpResponse, web};
use minidlt_protocol::{
    state::ExecutionResult,
    transaction::Operation,
    types::{Hash, Height, Timestamp},
    view::TransactionView,
};
use minidlt_services::messages::sync::Progress;
use minidlt_storage::index::{Hit, SearchError, query::TransactionQuery};
use serde::Serialize;

use super::{
    State,
    auth::By,
    limits::{INDEX_WAIT, PAGE_BYTES},
    parameters::Query,
    problem::Problem,
    readers::Access,
    transaction_query::PagedQuery,
    turns::in_turn,
};

/// A transaction that was found. It has the same form as a single transaction in the API.
#[derive(Serialize)]
struct Found {
    id: Hash,
    status: &'static str,
    height: Height,
    position: u32,
    result: ExecutionResult,
    /// The time of its block.
    created: Timestamp,
    /// The positions of the records that meet the conditions.
    matches: Vec<usize>,
    transaction: TransactionView,
}

/// The rest of the response, besides the transactions.
#[derive(Serialize)]
struct About {
    next: Option<String>,
    /// The range of blocks that was asked for and is indexed.
    from: Height,
    to: Height,
    partial: bool,
    looked_at: usize,
    /// Private records that this node is still getting, so that it cannot tell whether they match.
    #[serde(skip_serializing_if = "is_zero")]
    lacking: usize,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks for a reference")]
fn is_zero(number: &usize) -> bool {
    *number == 0
}

pub async fn list(
    state: web::Data<State>,
    By(caller): By,
    Query(parameters): Query<Vec<(String, String)>>,
) -> Result<HttpResponse, Problem> {
    let mut asked = PagedQuery::parse(&parameters)?;
    let head = state.api.ledger.head();
    if let Some(begin) = asked.begin.filter(|begin| begin.height > head.height) {
        let (theirs, own) = (begin.height, head.height);
        let detail =
            format!("the page before came from a node that has block {theirs}; this one ends with block {own}");
        return Err(Problem::not_ready(detail));
    }
    let TransactionQuery { to, until, .. } = &asked.question;
    let goes_on = to.is_none_or(|to| to > head.height) && until.is_none_or(|until| until >= head.created);
    let lacks_blocks = goes_on && matches!(*state.api.progress.borrow(), Progress::Behind { .. });
    // The query waits until the index has reached the current head, so it finds everything that was reported as
    // committed. The answer is complete without later blocks.
    asked.question.to = Some(state.api.index.reach(asked.question.to, INDEX_WAIT).await);
    let reading = state.clone();
    let access = state.access(&caller.identity).ok();
    in_turn(&state.questions, &caller.identity, move || page(&reading, &asked, access.as_ref(), lacks_blocks)).await
}

/// Builds the JSON text itself, so that each transaction is encoded only once: its result may be larger than itself.
///
/// `lacks_blocks`: this node still fetches blocks that were asked for.
fn page(state: &State, asked: &PagedQuery, access: Option<&Access>, lacks_blocks: bool) -> Result<String, Problem> {
    let private = access.map(|access| access.shown(state));
    let page = state.api.index.search(&asked.question, asked.begin, asked.limit, private)?;
    // Otherwise, the answer would leave out the blocks between, or say that there is nothing more.
    if let Some(begin) = asked.begin.filter(|begin| begin.height > page.to) {
        let (theirs, own) = (begin.height, page.to);
        let detail = format!("the page before led to block {theirs}; this node's index goes only up to block {own}");
        return Err(Problem::not_ready(detail));
    }
    // Records are only stored, so their result is always `Ok` and need not be read from the ledger.
    let is_record = |hit: &Hit| matches!(hit.transaction.body.operation, Operation::Record { .. });
    let ids: Vec<Hash> = page.hits.iter().filter(|hit| !is_record(hit)).map(|hit| hit.transaction.id).collect();
    let mut others = state.api.ledger.outcomes(&ids)?.into_iter();
    let outcome =
        |hit: Hit| if is_record(&hit) { Some((hit, ExecutionResult::Ok)) } else { Some(hit).zip(others.next()) };
    let (mut text, mut next) = (String::from("{\"transactions\":["), page.next);
    for (at, (hit, outcome)) in page.hits.into_iter().map_while(outcome).enumerate() {
        if text.len() >= PAGE_BYTES {
            next = Some(hit.place);
            break;
        }
        if at > 0 {
            text.push(',');
        }
        if let Some(access) = access.filter(|_| matches!(hit.transaction.content, Some(Some(_)))) {
            access.log(state, &hit.transaction.id);
        }
        text.push_str(&encode(&found(hit, outcome))?);
    }
    let next = next.map(|place| asked.cursor(place));
    let about = About {
        next,
        from: page.from,
        to: page.to,
        partial: page.is_partial || lacks_blocks,
        looked_at: page.looked_at,
        lacking: page.lacking,
    };
    text.push_str("],");
    text.push_str(encode(&about)?.trim_start_matches('{'));
    Ok(text)
}

pub fn encode(answer: &impl Serialize) -> Result<String, Problem> {
    serde_json::to_string(answer).map_err(|error| {
        log::error!("transactions that were found do not read: {error}");
        Problem::internal("the transactions do not read")
    })
}

fn found(Hit { place, created, transaction, contents }: Hit, result: ExecutionResult) -> Found {
    let (id, height, position) = (transaction.id, place.height, place.position);
    Found { id, status: "committed", height, position, result, created, matches: contents, transaction }
}

impl From<SearchError> for Problem {
    fn from(error: SearchError) -> Self {
        match error {
            SearchError::NotIndexed(ref fields) => Self::not_indexed(error.to_string(), fields.clone()),
            SearchError::Read(error) => error.into(),
            SearchError::Vault(error) => error.into(),
            SearchError::Index(_) | SearchError::Block(..) => {
                log::error!("a question is not answered: {error}");
                Self::internal("the index could not be read; the node's log says why")
            }
        }
    }
}
