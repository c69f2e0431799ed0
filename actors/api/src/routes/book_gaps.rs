//! What a node lacks of a private book, and the worksheet for restating what is lost.

use actix_web::{HttpResponse, web};
use minidlt_logic::books::{EffectiveTransaction, StoredDecision};
use minidlt_protocol::{
    bookkeeping::{Bookkeeping, Worksheet},
    codec,
    decision::DecisionEntry,
    limits::MAX_BULK_TRANSACTION_BYTES,
    types::{Hash, Name},
};
use minidlt_wire::{BookGaps, WorksheetQuery};

use super::private_books::{BookAccess, read, viewer};
use crate::{
    State,
    server::{
        auth::By,
        json::encode,
        parameters::{Query, part},
        problem::Problem,
        turns::in_turn,
    },
};

/// With more, a worksheet takes no further extract, so that its restatement fits into a
/// transaction.
const WORKSHEET_BYTES: usize = MAX_BULK_TRANSACTION_BYTES / 8;

fn no_such_book(book: &Name) -> Problem {
    Problem::not_found(format!("there is no private book '{book}'"))
}

/// Reads the name of a private book from a path.
pub fn private_book(state: &State, book: &str) -> Result<Name, Problem> {
    let book: Name = part("book", book)?;
    if state.api.members.registry().books.get(&book).is_none_or(|found| found.keeper.is_none()) {
        return Err(no_such_book(&book));
    }
    Ok(book)
}

/// It names only what the ledger shows, so it needs no more rights than the status.
pub async fn gaps(
    state: web::Data<State>,
    By(caller): By,
    book: web::Path<String>,
) -> Result<HttpResponse, Problem> {
    let book = private_book(&state, &book)?;
    let node = state.clone();
    let own = viewer(&state, &caller.identity.organisation).clone();
    in_turn(&state.pages, &caller.identity, move || {
        encode(&read(&node, |books| {
            let view = books.view_for(&own, &book)?;
            let mut gaps = BookGaps {
                blocked: books.blocked(&book, &view)?,
                unchecked: books.unchecked(&book, &view)?,
                restatements: books.restatements(&book, &view)?,
                skipped_roots: books.skipped_roots(&book, &view)?,
                refuted: books.false_restatements(&book)?.into_values().collect(),
                ..BookGaps::default()
            };
            gaps.refuted.retain(|difference| view.includes(&difference.organisation));
            if own == *books.own {
                gaps.partial = books.reads_in_part(&book)?;
                gaps.missed = books.missed_records(&book)?;
            }
            Ok(gaps)
        })?)
    })
    .await
}

pub async fn worksheet(
    state: web::Data<State>,
    By(caller): By,
    book: web::Path<String>,
    Query(WorksheetQuery { organisation, release, .. }): Query<WorksheetQuery>,
) -> Result<HttpResponse, Problem> {
    let book: Name = part("book", &book)?;
    let access = BookAccess::of(&state, &caller.identity, &book)
        .await?
        .ok_or_else(|| no_such_book(&book))?;
    if access.keeper != caller.identity.organisation || access.keeper != state.api.me.organisation {
        return Err(Problem::forbidden(format!(
            "only {}, the keeper of book '{book}', can restate it",
            access.keeper
        )));
    }
    let node = state.clone();
    in_turn(&state.pages, &caller.identity, move || {
        let mut sheet = Worksheet::new(book, organisation);
        if let Some(record) = release {
            access.check_known(Some(&sheet.organisation), None)?;
            read(&node, |books| Ok(add_release(&node, books, &mut sheet, &record)))??;
        } else {
            read(&node, |books| Ok(add_lost(&node, books, &mut sheet)))??;
        }
        access.check_unchanged(&node)?;
        sheet
            .extracts
            .iter()
            .flat_map(|extract| &extract.records)
            .for_each(|record| access.records.log(&record.id));
        encode(&sheet)
    })
    .await
}

fn add_lost(state: &State, books: &Bookkeeping<'_>, sheet: &mut Worksheet) -> Result<(), Problem> {
    let mut last = 0;
    while let Some(number) = books.next_missing(&sheet.book, &sheet.organisation, last)?
        && let Some(entry) = DecisionEntry::read(books.ledger, books.own, number)?
    {
        let stored = StoredDecision::read(&*state.api.ledger, entry, books)?;
        books.add_lost(sheet, &stored.committed())?;
        if sheet.extracts.len() > 1 && codec::encode(sheet).len() > WORKSHEET_BYTES {
            sheet.extracts.pop();
            break;
        }
        last = number;
    }
    if sheet.extracts.is_empty() {
        let Worksheet { book, organisation, .. } = sheet;
        return Err(Problem::not_found(format!(
            "this node lacks no extract of {organisation} in book '{book}'; a node that lacks one \
             fetches it from here"
        )));
    }
    Ok(())
}

fn add_release(
    state: &State,
    books: &Bookkeeping<'_>,
    sheet: &mut Worksheet,
    record: &Hash,
) -> Result<(), Problem> {
    let ledger = &*state.api.ledger;
    let transaction = ledger
        .private_record(record)?
        .map(|found| EffectiveTransaction::read(ledger, &found.transaction))
        .transpose()?;
    let transaction = transaction
        .flatten()
        .ok_or_else(|| Problem::not_found(format!("there is no private record {record}")))?;
    books
        .add_release(sheet, &transaction, record)?
        .map_err(|why| Problem::bad_request(format!("record {record}: {why}")))
}
