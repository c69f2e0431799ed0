//! Queries for transactions.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{state::ExecutionResult, transaction::Operation, types::Hash};
use minidlt_services::{messages::sync::Progress, private_records::Access};
use minidlt_storage::index::{
    Hit, SearchError,
    query::{Attribute, TransactionQuery},
};
use minidlt_wire::{
    CommittedTag, Completeness, FoundTransaction, FoundTransactions, ProblemKind,
    limits::INDEX_WAIT,
};

use super::{
    contents::add_names,
    gaps,
    query::{PagedQuery, apply_type},
    records::history::{made_by, made_by_edits},
};
use crate::{
    State,
    server::{
        auth::By,
        completeness,
        json::{PageItems, encode},
        parameters::query,
        problem::Problem,
        turns::in_turn,
    },
};

/// Returns one page of the transactions that match a query.
pub async fn list(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let completeness = completeness::of(&request);
    let parameters: Vec<(String, String)> = query(request.query_string())?;
    let mut asked = PagedQuery::parse(&parameters)?;
    let record_type = asked.question.record_type();
    apply_type(
        &mut asked.question.conditions,
        record_type.as_ref(),
        &state.api.members.registry(),
    )?;

    let head = state.api.ledger.head();
    if let Some(begin) = asked.begin.filter(|begin| begin.height > head.height) {
        let theirs = begin.height;
        let own = head.height;
        let detail = format!(
            "the page before came from a node that has block {theirs}; this one ends with block \
             {own}"
        );
        return Err(Problem::not_ready(detail));
    }

    let TransactionQuery { to, until, .. } = &asked.question;
    let goes_on =
        to.is_none_or(|to| to > head.height) && until.is_none_or(|until| until >= head.created);
    let lacks_blocks = goes_on && matches!(*state.api.progress.borrow(), Progress::Behind { .. });

    // The query waits until the index has reached the current head, so it finds everything that was
    // reported as committed. The answer is complete without later blocks.
    asked.question.to = Some(state.api.index.reach(asked.question.to, INDEX_WAIT).await);

    let reading = state.clone();
    let access = state.private.access(&caller.identity).ok();
    in_turn(&state.questions, &caller.identity, move || {
        page(&reading, &asked, access.as_ref(), completeness, lacks_blocks)
    })
    .await
}

/// Searches the index and encodes one page. `lacks_blocks` means that this node is still fetching
/// blocks in the requested range, so the answer is marked as partial.
fn page(
    state: &State,
    asked: &PagedQuery,
    access: Option<&Access>,
    completeness: Completeness,
    lacks_blocks: bool,
) -> Result<String, Problem> {
    let private = access.map(Access::view);
    let page = state.api.index.search(&asked.question, asked.begin, asked.limit, private)?;

    // Refuse a cursor beyond the index. Otherwise the answer would skip the blocks in between, or
    // claim that there are no more results.
    if let Some(begin) = asked.begin.filter(|begin| begin.height > page.to) {
        let theirs = begin.height;
        let own = page.to;
        let detail = format!(
            "the page before led to block {theirs}; this node's index goes only up to block {own}"
        );
        return Err(Problem::not_ready(detail));
    }

    // Records are only stored, so their result is always `Ok` and need not be read from the ledger.
    let is_record = |hit: &Hit| matches!(hit.transaction.body.operation, Operation::Record { .. });
    let ids: Vec<Hash> =
        page.hits.iter().filter(|hit| !is_record(hit)).map(|hit| hit.transaction.id).collect();
    let mut others = state.api.ledger.outcomes(&ids)?.into_iter();
    let outcome = |hit: Hit| {
        if is_record(&hit) {
            Some((hit, ExecutionResult::Ok))
        } else {
            Some(hit).zip(others.next())
        }
    };

    let mut transactions = PageItems::default();
    let mut next = page.next;
    for (hit, outcome) in page.hits.into_iter().map_while(outcome) {
        if transactions.is_full() {
            next = Some(hit.place);
            break;
        }

        if let Some(access) = access {
            let shown = hit
                .transaction
                .private_views()
                .into_iter()
                .filter(|one| matches!(one.content, Some(Some(_))));
            shown.for_each(|one| access.log(&one.private_id));
        }
        transactions.push(&encode(&found(state, hit, outcome.readable())?)?);
    }

    let mut gaps = page.gaps;
    gaps.hidden = access.is_none() && has_private(state, &asked.question)?;
    let page = FoundTransactions::<()> {
        transactions: Vec::new(),
        next: next.map(|place| asked.cursor(place)),
        from: page.from,
        to: page.to,
        partial: page.is_partial || lacks_blocks,
        looked_at: page.looked_at,
        lacking: (page.lacking > 0).then_some(page.lacking),
    };
    transactions.within(&gaps::answer(completeness, page, gaps)?)
}

/// Whether some private records meet the public parts of a query. Any of them may have been shared
/// with the caller.
fn has_private(state: &State, question: &TransactionQuery) -> Result<bool, Problem> {
    let mut question = TransactionQuery { conditions: vec![], ..question.clone() };
    question.traits.push((Attribute::Operation, "private".into()));
    let page = state.api.index.search(&question, None, 1, None)?;
    Ok(!page.hits.is_empty() || page.next.is_some())
}

/// Converts a hit of the index into an item of the answer, with the status of its matching
/// revisions.
fn found(state: &State, hit: Hit, result: ExecutionResult) -> Result<FoundTransaction, Problem> {
    let Hit { place, created, mut transaction, contents: matches } = hit;
    add_names(state, &mut transaction)?;
    let id = transaction.id;
    let status = CommittedTag::Tag;
    let height = place.height;
    let position = place.position;

    let revisions = match &transaction.body.operation {
        Operation::Revise(edits) => {
            made_by_edits(state, &transaction.body, matches.iter().map(|at| &edits[*at]))?
        }
        _ if matches.is_empty() => Vec::new(),
        _ => {
            let all = made_by(state, &transaction.body)?.into_iter().enumerate();
            all.filter(|(at, _)| matches.contains(at)).map(|(_, revision)| revision).collect()
        }
    };

    Ok(FoundTransaction {
        id,
        status,
        height,
        position,
        result,
        created,
        matches,
        revisions,
        transaction,
    })
}

impl From<SearchError> for Problem {
    fn from(error: SearchError) -> Self {
        match error {
            SearchError::NotIndexed(ref fields) => {
                Self::new(ProblemKind::NotIndexed, error.to_string())
                    .with(|problem| problem.fields = Some(fields.clone()))
            }
            SearchError::Behind { .. } | SearchError::Private(_) => {
                Self::not_ready(error.to_string())
            }
            SearchError::TooManyLinks(_) => Self::new(ProblemKind::TooManyLinks, error.to_string()),
            SearchError::Read(error) => error.into(),
            SearchError::Vault(error) => error.into(),
            SearchError::Index(_) | SearchError::Block(..) => {
                log::error!(error:%; "a question is not answered: {error}");
                Self::internal("the index could not be read; the node's log says why")
            }
        }
    }
}
