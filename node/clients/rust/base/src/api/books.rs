//! Books and their balances.

use minidlt_client_core::book_names::misspelling;
use minidlt_protocol::{registry::Book, types::Name};
use minidlt_wire::{AtHeight, Balances, BalancesQuery, Books, Movements, MovementsQuery};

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

    /// A page of a book's balances.
    pub async fn balances(&self, book: &Name, query: &BalancesQuery) -> Result<Balances, ClientError> {
        patiently(async || self.get(&with_query(&format!("/v1/books/{book}/balances"), query)).await).await
    }

    /// Fails if a book has this account or asset only in another spelling, so that it would look empty.
    pub async fn check_spelling(
        &self,
        book: &Name,
        account: Option<&str>,
        asset: Option<&str>,
    ) -> Result<(), ClientError> {
        let found = misspelling(self, book, account, asset).await.map_err(|error| self.error_of(error))?;
        found.map_or(Ok(()), |what| Err(ClientError::Usage(what)))
    }

    /// A page of an account statement.
    pub async fn movements(&self, book: &Name, query: &MovementsQuery) -> Result<Movements, ClientError> {
        patiently(async || self.get(&with_query(&format!("/v1/books/{book}/movements"), query)).await).await
    }
}
