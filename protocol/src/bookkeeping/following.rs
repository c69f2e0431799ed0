//! Whether a node follows a keeper's decisions, and when it must begin again.

use super::{
    registries::RegistryHistory,
    view::Bookkeeping,
    visit::{AuditStore, BookUpdate, CommittedDecision, Visit},
};
use crate::{decision::DecisionEntry, state::StateError, types::Name};

/// What a node does about one keeper.
pub enum Course {
    Ignore,
    Follow,
    /// It empties the books of all keepers, and then writes `kept`.
    Rebuild {
        reason: &'static str,
        kept: BookUpdate,
    },
}

/// What the next decision of a keeper does to a node's books.
pub enum Advance {
    Visit(Visit),
    /// It supersedes what the node has posted or found. The node then follows this keeper from its
    /// first decision.
    Reset(BookUpdate),
}

impl<'a> Bookkeeping<'a> {
    /// `is_followed` says whether the node has followed this keeper since it started.
    pub fn course(&self, keeper: &Name, is_followed: bool) -> Result<Course, StateError> {
        let position = self.position(keeper)?;
        if self.is_outdated(&position) {
            return Ok(Course::Rebuild {
                reason: "hosted members have moved",
                kept: self.findings()?,
            });
        }
        if !is_followed
            && position.last != DecisionEntry::read(self.ledger, keeper, position.decisions)?
        {
            let reason = "they have a decision that the ledger lacks";
            return Ok(Course::Rebuild { reason, kept: BookUpdate::default() });
        }
        for (name, book) in &self.registry.books {
            if book.keeper.as_ref() == Some(keeper) && self.may_regain(name)? {
                let reason = "this reader may have all records of a book by now";
                return Ok(Course::Rebuild { reason, kept: self.findings()? });
            }
        }
        Ok(if is_followed || self.follows(keeper)? { Course::Follow } else { Course::Ignore })
    }

    pub fn visit_next(
        &self,
        committed: &CommittedDecision<'a>,
        number: u64,
        store: &dyn AuditStore,
        registries: &mut RegistryHistory,
    ) -> Result<Advance, StateError> {
        if let Some(restatement) = committed.decision.restatement()
            && self.is_superseded(&restatement, number)?
        {
            return self.reset(&committed.author.organisation).map(Advance::Reset);
        }
        self.inspect(committed, number, store, registries).map(Advance::Visit)
    }
}
