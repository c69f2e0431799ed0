//! What waits to be sent to one node: answers to it, and transactions that it is asked to endorse.

use std::collections::VecDeque;

use minidlt_protocol::{
    endorsement::{Answer, EndorsementContent},
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    private::{ContentId, PrivateContents, WithContent},
    transaction::TransactionBytes,
    types::{Hash, Identity},
};

use crate::fair_queue::FairQueue;

#[derive(Default)]
pub struct Outbox {
    answers: VecDeque<Answer>,
    proposals: Proposals<TransactionBytes, TransactionBytes>,
    /// Contents are read when they are sent, so that they take no memory while they wait.
    private: Proposals<(TransactionBytes, Vec<ContentId>), WithContent>,
    /// Whether private records were in the last batch of proposals. The next one has the others, if
    /// there are any.
    was_private: bool,
    /// A batch is being signed.
    stamping: bool,
    /// The ids of the transactions in the last batch.
    proposed: Vec<Hash>,
}

/// Proposed transactions that wait as `T` and are sent as `S`, with a queue for each user who
/// submitted them here.
struct Proposals<T, S> {
    waiting: FairQueue<Identity, (Hash, T)>,
    /// A transaction that did not fit into the last batch.
    left_over: Option<(Hash, S)>,
}

impl<T, S> Default for Proposals<T, S> {
    fn default() -> Self {
        Self { waiting: FairQueue::default(), left_over: None }
    }
}

impl<T, S> Proposals<T, S> {
    /// The next batch, with the ids. Left out are transactions that are no longer `wanted`, and
    /// those that cannot be made ready.
    fn next(
        &mut self,
        ready: impl Fn(T) -> Option<S>,
        size: impl Fn(&S) -> usize,
        wanted: impl Fn(&Hash) -> bool,
    ) -> (Vec<Hash>, Vec<S>) {
        let mut ids = Vec::new();
        let mut batch = Vec::new();
        let mut bytes = 0;
        while batch.len() < MAX_PROPOSED {
            let Some((id, transaction)) = self.pop(&ready, &wanted) else { break };
            bytes += size(&transaction);
            if bytes > MAX_PROPOSED_BYTES {
                self.left_over = Some((id, transaction));
                break;
            }
            ids.push(id);
            batch.push(transaction);
        }
        (ids, batch)
    }

    fn pop(
        &mut self,
        ready: impl Fn(T) -> Option<S>,
        wanted: impl Fn(&Hash) -> bool,
    ) -> Option<(Hash, S)> {
        if let Some(left_over) = self.left_over.take().filter(|(id, _)| wanted(id)) {
            return Some(left_over);
        }
        loop {
            let (id, waiting) = self.waiting.pop()?;
            if wanted(&id)
                && let Some(transaction) = ready(waiting)
            {
                return Some((id, transaction));
            }
        }
    }
}

impl Outbox {
    pub fn answer(&mut self, answers: impl IntoIterator<Item = Answer>) {
        self.answers.extend(answers);
    }

    pub fn propose(&mut self, caller: &Identity, id: Hash, transaction: TransactionBytes) {
        self.proposals.waiting.push(caller, transaction.as_slice().len(), (id, transaction));
    }

    pub fn propose_private(
        &mut self,
        caller: &Identity,
        id: Hash,
        transaction: TransactionBytes,
        contents: Vec<ContentId>,
    ) {
        self.private.waiting.push(
            caller,
            transaction.as_slice().len(),
            (id, (transaction, contents)),
        );
    }

    /// Returns the next batch, unless one is being signed or nothing waits. Answers go first,
    /// because another gateway waits for them. Transactions that are no longer `wanted` are left
    /// out. `read` gives private contents.
    pub fn next(
        &mut self,
        wanted: impl Fn(&Hash) -> bool,
        read: impl Fn(&[ContentId]) -> Option<PrivateContents>,
    ) -> Option<EndorsementContent> {
        if self.stamping {
            return None;
        }
        let content = if !self.answers.is_empty() {
            let count = self.answers.len().min(MAX_PROPOSED);
            Some(EndorsementContent::Answers(self.answers.drain(..count).collect()))
        } else if self.was_private {
            self.plain(&wanted).or_else(|| self.private(&wanted, read))
        } else {
            self.private(&wanted, read).or_else(|| self.plain(&wanted))
        };
        self.stamping = content.is_some();
        content
    }

    fn plain(&mut self, wanted: impl Fn(&Hash) -> bool) -> Option<EndorsementContent> {
        let (ids, batch) =
            self.proposals.next(Some, |transaction| transaction.as_slice().len(), wanted);
        self.proposed = ids;
        self.was_private = false;
        (!batch.is_empty()).then_some(EndorsementContent::Propose(batch))
    }

    fn private(
        &mut self,
        wanted: impl Fn(&Hash) -> bool,
        read: impl Fn(&[ContentId]) -> Option<PrivateContents>,
    ) -> Option<EndorsementContent> {
        let ready = |(transaction, ids): (_, Vec<ContentId>)| {
            read(&ids).map(|content| WithContent { transaction, content })
        };
        let (ids, batch) = self.private.next(ready, WithContent::size, wanted);
        self.proposed = ids;
        self.was_private = true;
        (!batch.is_empty()).then_some(EndorsementContent::ProposePrivate(batch))
    }

    pub fn last_proposed(&self) -> &[Hash] {
        &self.proposed
    }

    pub fn stamped(&mut self) {
        self.stamping = false;
    }

    /// Drops everything that waits, because the node is not connected any more.
    pub fn clear(&mut self) {
        *self = Self { stamping: self.stamping, ..Self::default() };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transaction(n: u8, bytes: usize) -> (Hash, TransactionBytes) {
        (Hash::from_bytes([n; 32]), vec![n; bytes].into())
    }

    fn proposed(content: Option<EndorsementContent>) -> Vec<u8> {
        match content {
            Some(EndorsementContent::Propose(list)) => {
                list.iter().map(|one| one.as_slice()[0]).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn outbox_makes_one_bounded_batch_at_a_time() {
        let one: Identity = "one@Org0".parse().unwrap();
        let other: Identity = "other@Org0".parse().unwrap();
        let mut outbox = Outbox::default();
        for n in 0..5 {
            let (id, bytes) = transaction(n, MAX_PROPOSED_BYTES / 2);
            outbox.propose(&one, id, bytes);
        }
        let (id, bytes) = transaction(9, 10);
        outbox.propose(&other, id, bytes);
        let wanted = |id: &Hash| id.as_bytes()[0] != 1;
        assert_eq!(proposed(outbox.next(wanted, |_| None)), [0, 9], "the other's turn comes soon");
        assert_eq!(outbox.last_proposed(), [0, 9].map(|n| Hash::from_bytes([n; 32])));
        assert_eq!(outbox.next(wanted, |_| None), None, "while that is being stamped");
        outbox.stamped();
        assert_eq!(proposed(outbox.next(wanted, |_| None)), [2, 3]);
        outbox.stamped();
        assert_eq!(proposed(outbox.next(wanted, |_| None)), [4]);
        outbox.stamped();
        assert_eq!(outbox.next(wanted, |_| None), None);
    }
}
