//! Statements, and proofs of balances.

use minidlt_protocol::{
    bookkeeping::BookView,
    books::BalanceTree,
    day::Day,
    private::{PrivateContent, PrivateRecord},
    state::{StateError, StateReader},
    statement::{BalanceSpan, CertifiedHead, Source, WriteError, Writer},
    transaction::TransactionBytes,
    types::{Hash, Height, Name},
};
use minidlt_sandbox::{Error, Node, Result};

use super::Prover;

/// It discloses no fields of private records.
pub struct StatementSource<'a> {
    prover: Prover<'a>,
    books: &'a dyn StateReader,
}

impl<'a> StatementSource<'a> {
    pub fn public(prover: Prover<'a>) -> Self {
        Self { prover, books: &*prover.chain.state }
    }

    /// The whole file.
    pub fn write(
        &self,
        begin: impl FnOnce(&Self) -> std::result::Result<Writer, WriteError>,
    ) -> Result<Vec<u8>> {
        begin(self).and_then(|mut writer| writer.next(self, usize::MAX)).map_err(
            |error| match error {
                WriteError::State(error) => error.into(),
                WriteError::Unknown(_) => Error::refusal("not-found", error),
                _ => Error::refusal("no-statement", error),
            },
        )
    }
}

impl Prover<'_> {
    /// Writes the statement of a private balance from this node's books, optionally by value date.
    /// The last block must not have changed the books.
    pub fn private_balance_on(
        self,
        node: &Node,
        keeper: &Name,
        span: BalanceSpan,
        value_date: Option<Day>,
    ) -> Result<Vec<u8>> {
        let id = span.id();
        let organisation = &id.organisation(keeper);
        node.bookkeeping(self.chain, |books| {
            let gaps = books.blocked(&id.book, &BookView::Accounts(organisation.clone()))?;
            if !gaps.is_empty() || books.awaits_root(&id.book, organisation)? {
                return Err(Error::refusal(
                    "blocked",
                    format!("the accounts of {organisation} lack a movement or a root"),
                ));
            }
            let opened =
                BalanceTree { reader: books.books, book: &id.book, organisation }.open(&id)?;
            let (opening, _) = opened.ok_or_else(|| {
                Error::refusal("not-found", format!("there was no movement of {id}"))
            })?;
            let source = StatementSource { prover: self, books: books.books };
            source.write(|source| {
                Writer::private_balance_on(source, span, value_date, keeper, opening)
            })
        })
    }
}

impl Source for StatementSource<'_> {
    fn state(&self) -> &dyn StateReader {
        &*self.prover.chain.state
    }

    fn books(&self) -> &dyn StateReader {
        self.books
    }

    fn head(&self) -> std::result::Result<Option<CertifiedHead>, StateError> {
        self.prover.certified_head().map(Some).map_err(|error| StateError(error.to_string()))
    }

    fn transaction(
        &self,
        height: Height,
        position: u32,
    ) -> std::result::Result<Option<TransactionBytes>, StateError> {
        let found = self
            .prover
            .block(height)
            .ok()
            .and_then(|block| block.transactions.get(position as usize));
        Ok(found.map(|transaction| transaction.bytes.clone()))
    }

    fn content(
        &self,
        _: &Hash,
        _: &PrivateRecord,
    ) -> std::result::Result<Option<PrivateContent>, StateError> {
        Ok(None)
    }
}
