//! What one organisation knows of private books, and which of their balances it has.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    books::{BalanceId, latest, organisation_of},
    decision::{DecisionEntry, balances_key},
    private::{ContentId, PrivateContent},
    registry::{Registry, Tenants},
    state::{StateError, StateReader},
    types::{Hash, Height, Name},
};

/// What one organisation knows of private books.
pub struct Bookkeeping<'a> {
    pub own: &'a Name,
    pub ledger: &'a dyn StateReader,
    pub registry: &'a Registry,
    /// Its copy of them.
    pub books: &'a dyn StateReader,
    pub contents: &'a dyn Fn(&ContentId) -> Result<Option<PrivateContent>, StateError>,
}

/// Which balances of a private book an organisation has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BookView {
    /// It is the keeper, or has read all records that moved the book.
    Whole,
    Accounts(Name),
}

impl BookView {
    pub fn has(&self, id: &BalanceId) -> bool {
        match self {
            Self::Whole => true,
            Self::Accounts(own) => organisation_of(&id.account).as_ref() == Some(own),
        }
    }
}

/// How far a node has followed a keeper.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    pub decisions: u64,
    /// The last one, by which a restored ledger with other blocks is noticed.
    pub last: Option<DecisionEntry>,
    /// [`Tenants::arrivals`] at that time.
    #[serde(default)]
    pub arrivals: u64,
}

/// What a node has found in one book.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BookAudit {
    /// Whether it has missed a record, and so has only its own accounts.
    pub is_partial: bool,
    /// The decisions that it has checked against their records.
    pub checked: u64,
    /// Those that it could check only against the keeper's extracts, because records were purged
    /// before it came to them.
    pub from_extracts: u64,
    /// The first one. Later roots depend on it.
    pub difference: Option<Difference>,
}

/// A decision that the records contradict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BookDifference")]
pub struct Difference {
    pub decision: Hash,
    pub height: Height,
    /// Whose accounts.
    pub organisation: Name,
    pub kind: DifferenceKind,
}

/// `rules`: the keeper accepted an overdraft, a repeated asset or an invalid move, such as one that
/// lacks a signature. `movements`: its movements are not those of the records. `balances`: its
/// balances are not the sum of the movements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum DifferenceKind {
    Rules,
    Movements,
    Balances,
}

impl Difference {
    pub(super) fn new(entry: DecisionEntry, organisation: &Name, kind: DifferenceKind) -> Self {
        Self {
            decision: entry.transaction,
            height: entry.height,
            organisation: organisation.clone(),
            kind,
        }
    }
}

impl std::fmt::Display for Difference {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { decision, height, organisation, kind } = self;
        let what = match kind {
            DifferenceKind::Rules => "accepts an overdraft, a repeated asset or an invalid move",
            DifferenceKind::Movements => "has other movements than its records",
            DifferenceKind::Balances => "has other balances than its movements add up to",
        };
        write!(
            f,
            "for the accounts of {organisation}, decision {decision} in block {height} {what}"
        )
    }
}

impl Bookkeeping<'_> {
    pub fn position(&self, keeper: &Name) -> Result<Position, StateError> {
        Ok(latest(self.books, &position_key(keeper))?.unwrap_or_default())
    }

    pub fn audit(&self, book: &Name) -> Result<BookAudit, StateError> {
        Ok(latest(self.books, &audit_key(book))?.unwrap_or_default())
    }

    pub fn view(&self, book: &Name) -> Result<BookView, StateError> {
        let is_whole =
            self.keeps(book) || (self.is_reader(self.own, book) && !self.audit(book)?.is_partial);
        Ok(if is_whole { BookView::Whole } else { BookView::Accounts(self.own.clone()) })
    }

    /// What the users of an organisation see at this node. A hosted one sees only its own accounts.
    pub fn view_for(&self, organisation: &Name, book: &Name) -> Result<BookView, StateError> {
        if organisation == self.own {
            self.view(book)
        } else {
            Ok(BookView::Accounts(organisation.clone()))
        }
    }

    /// Whether a member has moved here since the node began to follow this keeper. Its earlier
    /// movements are missing then.
    pub fn is_outdated(&self, position: &Position) -> bool {
        position.decisions > 0 && position.arrivals != self.tenants().arrivals()
    }

    pub(super) fn tenants(&self) -> Tenants<'_> {
        self.registry.tenants(self.own)
    }

    /// Whether it is a host, keeps or reads one of this keeper's books, or has held a record that
    /// moves one.
    pub fn follows(&self, keeper: &Name) -> Result<bool, StateError> {
        for (name, _) in
            self.registry.books.iter().filter(|(_, book)| book.keeper.as_ref() == Some(keeper))
        {
            let root = || latest::<Hash>(self.ledger, balances_key(name, self.own).as_bytes());
            if self.own == keeper || self.is_reader(self.own, name) || root()?.is_some() {
                return Ok(true);
            }
        }
        Ok(self.tenants().hosted().next().is_some())
    }

    pub(super) fn keeper_of(&self, book: &Name) -> Result<&Name, StateError> {
        let keeper = self.registry.books.get(book).and_then(|book| book.keeper.as_ref());
        keeper.ok_or_else(|| StateError(format!("book '{book}' has no keeper")))
    }

    pub(super) fn keeps(&self, book: &Name) -> bool {
        self.registry.books.get(book).is_some_and(|book| book.keeper.as_ref() == Some(self.own))
    }

    pub(super) fn is_reader(&self, organisation: &Name, book: &Name) -> bool {
        self.registry.record_types.iter().any(|(name, current)| {
            current.privacy().is_some_and(|privacy| privacy.readers.contains(organisation))
                && self.registry.books_moved_by(name, current.terms).contains(book)
        })
    }
}

pub(super) fn position_key(keeper: &Name) -> Vec<u8> {
    format!("position/{keeper}").into_bytes()
}

pub(super) fn audit_key(book: &Name) -> Vec<u8> {
    format!("audit/{book}").into_bytes()
}
