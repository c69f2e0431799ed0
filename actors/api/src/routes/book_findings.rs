//! What a node has found in repeating the holders' checks of a private book, and the proof of a
//! finding.

use actix_web::{HttpResponse, web};
use minidlt_protocol::{
    bookkeeping::{FindingProof, FindingSource, Unprovable},
    private::{ContentId, PrivateContent},
    receipt::Receipt,
    state::StateError,
    types::{Hash, Height, Name},
};
use minidlt_services::{ledger::Ledger, private_records::Access};
use minidlt_storage::vault::Visibility;
use minidlt_wire::BookFindings;

use super::{book_gaps::private_book, private_books::read};
use crate::{
    State,
    server::{auth::By, json::encode, parameters::part, problem::Problem, turns::in_turn},
};

pub async fn list(
    state: web::Data<State>,
    By(caller): By,
    book: web::Path<String>,
) -> Result<HttpResponse, Problem> {
    let book = private_book(&state, &book)?;
    state.private.access(&caller.identity)?;
    let node = state.clone();
    let own = caller.identity.organisation.clone();
    in_turn(&state.pages, &caller.identity, move || encode(&findings(&node, &own, &book)?)).await
}

pub async fn proof(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, Problem> {
    let (book, transaction) = path.into_inner();
    let book = private_book(&state, &book)?;
    let transaction: Hash = part("id", &transaction)?;
    let access = state.private.access(&caller.identity)?;
    let node = state.clone();
    let own = caller.identity.organisation.clone();
    in_turn(&state.pages, &caller.identity, move || {
        let found = read(&node, |books| {
            books.finding_on(&transaction, &book, &books.view_for(&own, &book)?)
        })?;
        let unknown = || {
            Problem::not_found(format!("book '{book}' has no finding on transaction {transaction}"))
        };
        let finding = &found.ok_or_else(unknown)?;
        let ledger = &*node.api.ledger;
        match FindingProof::make(
            finding,
            &*ledger.state(),
            node.lineage.genesis(),
            &CallerSource { ledger, access },
        ) {
            Ok(proof) => encode(&proof),
            Err(Unprovable::State(error)) => Err(error.into()),
            Err(why @ Unprovable::NotCertified) => Err(Problem::not_ready(why.to_string())),
            Err(why) => Err(Problem::not_found(format!(
                "the finding on transaction {transaction} has no proof: {why}"
            ))),
        }
    })
    .await
}

fn findings(state: &State, own: &Name, book: &Name) -> Result<BookFindings, Problem> {
    read(state, |books| {
        let view = books.view_for(own, book)?;
        Ok(BookFindings {
            findings: books.findings_in(book, &view)?,
            skipped: books.skipped_checks(book, &view)?,
        })
    })
}

/// The ledger, and the contents that one caller may read.
struct CallerSource<'a> {
    ledger: &'a dyn Ledger,
    access: Access,
}

fn unreadable(error: impl ToString) -> StateError {
    StateError(error.to_string())
}

impl FindingSource for CallerSource<'_> {
    fn receipt(&self, transaction: &Hash) -> Result<Option<Receipt>, StateError> {
        self.ledger.receipt(transaction).map_err(unreadable)
    }

    fn state_version(&self, height: Height) -> Result<u64, StateError> {
        self.ledger.state_version(height).map_err(unreadable)
    }

    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        let Some(found) = self.ledger.private_record(&id.record).map_err(unreadable)? else {
            return Ok(None);
        };
        let visible = self.access.view().content(&id.record, &found.record).map_err(unreadable)?;
        let Visibility::Content(content) = visible else { return Ok(None) };
        self.access.log(&id.record);
        Ok(Some(*content))
    }
}
