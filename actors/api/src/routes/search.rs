//! Queries for transactions.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::reads::query_string::apply_type;
use minidlt_protocol::{
    state::ExecutionResult,
    transaction::{Body, Operation, open},
    types::{Hash, Height, Name},
};
use minidlt_services::{messages::sync::Progress, private_records::Access};
use minidlt_storage::{
    index::{
        Hit, SearchError,
        query::{Attribute, PRIVATE, TransactionQuery},
    },
    ledger::reader::ReadError,
};
use minidlt_wire::{
    ACCEPT_PARTIAL, CommittedTag, Completeness, FoundTransaction, FoundTransactions, ProblemKind,
    WithGaps, limits::INDEX_WAIT,
};

use super::{
    contents::add_names,
    query::PagedQuery,
    records::revisions::{made_by, made_by_edits},
    shares::may_have_share,
    whole::{self, Reading},
};
use crate::{
    State,
    server::{
        auth::By,
        completeness,
        json::{PageItems, encode, json_text},
        parameters::query,
        problem::Problem,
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
    let is_behind = matches!(*state.api.progress.borrow(), Progress::Behind { .. });
    // Other requests come this far only at a node that was current when they arrived.
    let lacks_blocks = completeness == Completeness::Partial && goes_on && is_behind;

    // The query waits until the index has reached the current head, so it finds everything that was
    // reported as committed. The answer is complete without later blocks.
    asked.question.to = Some(state.api.index.reach(asked.question.to, INDEX_WAIT).await);

    let access = state.private.access(&caller.identity).ok();
    let own = caller.identity.organisation.clone();
    let has_conditions = !asked.question.conditions.is_empty();
    let read = move |state: &State| page(state, &asked, access.as_ref(), &own, lacks_blocks);

    let turns = &state.questions;
    let WithGaps { answer: (transactions, mut page), gaps, undelivered } =
        whole::answer(&state, turns, &caller.identity, completeness, read).await?;
    if page.partial && completeness == Completeness::Whole {
        return Err(Problem::not_ready(format!(
            "this node can search only up to block {}; try again later, or ask another node; \
             {ACCEPT_PARTIAL}",
            page.to
        )));
    }

    if has_conditions {
        page.lacking = gaps.lacking();
    }
    Ok(json_text(transactions.within(&WithGaps { answer: page, gaps, undelivered })?))
}

/// Searches the index and encodes one page. `lacks_blocks` means that this node is still fetching
/// blocks in the requested range, so the answer is marked as partial.
fn page(
    state: &State,
    asked: &PagedQuery,
    access: Option<&Access>,
    own: &Name,
    lacks_blocks: bool,
) -> Result<Reading<(PageItems, FoundTransactions<()>)>, Problem> {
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

    let hidden = access.is_none() && may_have_private(state, &asked.question, own)?;
    let found = FoundTransactions::<()> {
        transactions: Vec::new(),
        next: next.map(|place| asked.cursor(place)),
        from: page.from,
        to: page.to,
        partial: page.is_partial || lacks_blocks,
        looked_at: page.looked_at,
        lacking: None,
    };
    Ok(Reading { gaps: page.gaps, hidden, ..Reading::new((transactions, found), page.to, None) })
}

/// Whether the organisation `own` may have private records that meet the public parts of a query.
fn may_have_private(
    state: &State,
    question: &TransactionQuery,
    own: &Name,
) -> Result<bool, Problem> {
    let recipient = (Attribute::Recipient, own.to_string());
    let mut private = TransactionQuery { conditions: vec![], ..question.clone() };
    private.traits.extend([recipient, (Attribute::Operation, PRIVATE.into())]);
    let given = state.api.index.search(&private, None, 1, None)?;
    if !given.hits.is_empty() || given.next.is_some() {
        return Ok(true);
    }

    // A share may come in any later block.
    may_have_share(state, own, given.from, given.to, |record| {
        Ok(transaction_of(state, record)?.is_some_and(|(height, body)| {
            (given.from..=given.to).contains(&height) && question.has_traits(&body)
        }))
    })
}

/// The transaction that committed a private record, with its block.
fn transaction_of(state: &State, record: &Hash) -> Result<Option<(Height, Body)>, ReadError> {
    let ledger = &state.api.ledger;
    let Some(committed) = ledger.private_record(record)? else { return Ok(None) };
    let Some((inclusion, bytes)) = ledger.transaction(&committed.transaction)? else {
        return Ok(None);
    };

    let (_, body) = open(bytes.as_slice()).map_err(|error| ReadError(error.to_string()))?;
    Ok(Some((inclusion.height, body)))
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
