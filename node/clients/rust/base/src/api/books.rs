//! Books and their balances.

use minidlt_client_core::book_names::misspelling;
use minidlt_protocol::{
    bookkeeping::{FindingProof, Worksheet},
    registry::Book,
    types::{Hash, Name},
};
use minidlt_wire::{
    AtHeight, Balances, BalancesQuery, BookFindings, BookGaps, Books, Movements, MovementsQuery,
    WorksheetQuery,
};

use super::retry::patiently;
use crate::{
    error::ClientError,
    transport::{node::NodeClient, url::with_query},
};

impl NodeClient {
    pub async fn books(&self) -> Result<Books, ClientError> {
        self.get("/v1/books").await
    }

    pub async fn book(&self, name: &Name) -> Result<AtHeight<Book>, ClientError> {
        self.get(&format!("/v1/books/{name}")).await
    }

    /// A book as of the last block. [`Self::book`] is one block behind.
    pub async fn current_book(&self, name: &Name) -> Result<Option<Book>, ClientError> {
        Ok(self
            .books()
            .await?
            .books
            .into_iter()
            .find(|book| book.name == *name)
            .map(|book| book.entry))
    }

    /// A page of a book's balances.
    pub async fn balances(
        &self,
        book: &Name,
        query: &BalancesQuery,
    ) -> Result<Balances, ClientError> {
        patiently(async || {
            self.get(&with_query(&format!("/v1/books/{book}/balances"), query)).await
        })
        .await
    }

    /// Fails if a book has this account or asset only in another spelling, so that it would look
    /// empty.
    pub async fn check_spelling(
        &self,
        book: &Name,
        account: Option<&str>,
        asset: Option<&str>,
    ) -> Result<(), ClientError> {
        let found =
            misspelling(self, book, account, asset).await.map_err(|error| self.error_of(error))?;
        found.map_or(Ok(()), |what| Err(ClientError::Usage(what)))
    }

    /// What the node lacks of a private book.
    pub async fn book_gaps(&self, book: &Name) -> Result<BookGaps, ClientError> {
        self.get(&format!("/v1/books/{book}/gaps")).await
    }

    /// The transactions that the keeper should have refused, and those that the node could check
    /// only in part.
    pub async fn book_findings(&self, book: &Name) -> Result<BookFindings, ClientError> {
        patiently(async || self.get(&format!("/v1/books/{book}/findings")).await).await
    }

    /// It discloses the whole record, and its previous revision.
    pub async fn finding_proof(
        &self,
        book: &Name,
        transaction: &Hash,
    ) -> Result<FindingProof, ClientError> {
        patiently(async || self.get(&format!("/v1/books/{book}/findings/{transaction}")).await)
            .await
    }

    /// What a keeper's node knows for a restatement.
    pub async fn worksheet(
        &self,
        book: &Name,
        query: &WorksheetQuery,
    ) -> Result<Worksheet, ClientError> {
        patiently(async || {
            self.get(&with_query(&format!("/v1/books/{book}/worksheet"), query)).await
        })
        .await
    }

    /// A page of an account statement. Pages on which the node is still summing are skipped.
    pub async fn movements(
        &self,
        book: &Name,
        query: &MovementsQuery,
    ) -> Result<Movements, ClientError> {
        let path = format!("/v1/books/{book}/movements");
        let mut query = query.clone();
        loop {
            let page: Movements =
                patiently(async || self.get(&with_query(&path, &query)).await).await?;
            if !page.summing {
                return Ok(page);
            }
            if page.next.is_none() || page.next == query.after {
                return Err(self.unexpected("a statement without its balances"));
            }
            query.after = page.next;
        }
    }
}
