//! Sorts the proposals that a user sees into folders, without looking at any of them closely.

use std::sync::Arc;

use minidlt_protocol::{
    proposals::Proposal,
    types::{Hash, Timestamp},
};
use minidlt_wire::{Folder, FolderCounts};

use super::view::Viewer;

/// A place in a folder's order.
pub type Cursor = (u64, Hash);

impl Viewer<'_> {
    /// Counts all folders, and returns the proposals of one in their order. Without a folder, those
    /// that wait.
    pub fn sort(
        &self,
        all: Vec<Arc<Proposal>>,
        wanted: Option<Folder>,
    ) -> (FolderCounts, Vec<(Cursor, Arc<Proposal>)>) {
        let mut counts = FolderCounts::default();
        let mut chosen = Vec::new();
        for proposal in all.into_iter().filter(|proposal| self.sees(proposal)) {
            let (folder, time) = self.place_of(&proposal);
            *match folder {
                Folder::AsksYou => &mut counts.asks_you,
                Folder::Yours => &mut counts.yours,
                Folder::Others => &mut counts.others,
                Folder::Ended => &mut counts.ended,
            } += 1;

            if wanted.map_or(folder != Folder::Ended, |wanted| wanted == folder) {
                let time =
                    if folder == Folder::Ended { u64::MAX - time.millis() } else { time.millis() };
                chosen.push(((time, proposal.id()), proposal));
            }
        }

        chosen.sort_unstable_by_key(|(place, _)| *place);
        (counts, chosen)
    }

    /// Its folder, and its time there. It may have expired since the last review.
    fn place_of(&self, proposal: &Proposal) -> (Folder, Timestamp) {
        let node = &self.inbox.node;
        let transaction = proposal.transaction();
        match proposal.ending() {
            Some(ending) => (Folder::Ended, ending.time),
            None if transaction.expires < node.now => (Folder::Ended, transaction.expires),
            None if proposal.asks(self.who, &node.registry) => {
                (Folder::AsksYou, transaction.created)
            }
            None if transaction.author == *self.who => (Folder::Yours, transaction.created),
            None => (Folder::Others, transaction.created),
        }
    }
}
