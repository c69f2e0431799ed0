//! What the authority of a book must sign, and what it can do without the parties.

use std::collections::BTreeSet;

use super::{
    balances::Balance, definitions::Definitions, fields::Fields, members::Member, policy::Policy,
    terms::Transition,
};

impl Definitions {
    pub fn authority(&self, book: &str) -> Option<&Policy> {
        self.books.get(book)?.authority.as_ref()
    }

    pub fn is_authorised(&self, book: &str, signers: &[Member]) -> bool {
        self.authority(book).is_some_and(|authority| authority.is_met(signers, &Fields::default()))
    }
}

impl Transition<'_> {
    /// The books whose authorities must sign it.
    pub fn controlled_books(&self) -> BTreeSet<String> {
        let mut versions = self
            .before
            .into_iter()
            .chain([self.after])
            .map(|revision| self.record.type_of(revision));
        if !versions.any(|version| version.needs_authority()) {
            return BTreeSet::new();
        }
        let amended = self.before.filter(|_| !self.is_agreed_step());
        let flows =
            amended.into_iter().flat_map(|before| self.record.flows(before)).chain(self.change());
        let acts =
            flows.filter(|(route, flow)| route.needs_authority() && *flow != Balance::default());
        acts.map(|(route, _)| route.book).collect()
    }

    /// Whether an authority among these signers can make this cancellation in place of the parties.
    /// The author is first.
    pub fn is_authority_cancellation(&self, signers: &[Member], definitions: &Definitions) -> bool {
        // An upgrade is also judged as a cancellation, but the authority cannot impose one.
        if !self.after.is_cancelled || !self.record.current().is_cancelled {
            return false;
        }
        let is_author = |book: &str| {
            let mut people = definitions
                .authority(book)
                .into_iter()
                .flat_map(|policy| policy.members(&Fields::default()));
            definitions.is_authorised(book, signers)
                && people.any(|person| person.organisation == signers[0].organisation)
        };
        let flows = self.change();
        flows.iter().all(|(route, change)| change.posted == 0 || route.is_control())
            && flows.keys().any(|route| is_author(&route.book))
    }

    pub fn is_cancelled_by_authority(&self) -> bool {
        self.is_authority_cancellation(&self.after.origin.signers, &self.after.origin.definitions)
    }
}
