//! Carries all messages between nodes. With [faults](crate::Faults), some are lost, and some arrive
//! late, in any order, or twice. A late message goes to the same handler as a timely one.

use minidlt_logic::custody::{self, undecided};
use minidlt_protocol::{
    endorsement::Answer,
    private::PrivateContents,
    proposals::{ProposalCopy, ProposalDigest},
    transaction::TransactionBytes,
    types::{Hash, Name},
};

use super::Network;
use crate::{
    error::{Error, Result},
    faults::Fault,
};

/// Beyond it, a delayed message takes the place of another.
const MAX_DELAYED: usize = 48;

// Each fault happens once in so many occasions.
const MESSAGE_ODDS: usize = 12;
/// Most messages are digests. They must not use up the faults.
const DIGEST_ODDS: usize = 120;
const LATE_DELIVERY_ODDS: usize = 5;
const RESTART_ODDS: usize = 30;

#[derive(Clone)]
pub(super) enum Message {
    Endorse(TransactionBytes, Option<PrivateContents>),
    Verdict(Answer),
    GetContents(Vec<Hash>),
    Contents(custody::Contents),
    GetUndecided(Vec<Hash>),
    Undecided(undecided::Contents),
    Digests(Vec<ProposalDigest>),
    GetCopies(Vec<Hash>),
    Copies(Vec<ProposalCopy>),
}

/// A message on its way between the nodes of two organisations.
#[derive(Clone)]
pub(super) struct Envelope {
    from: Name,
    to: Name,
    message: Message,
}

impl Network {
    /// Sends a message, and then each answer to the one before.
    pub(super) fn send(&mut self, from: &Name, to: &Name, message: Message) -> Result<()> {
        match self.transmit(from, to, message) {
            Some(message) => self.deliver(from, to, message),
            None => Ok(()),
        }
    }

    /// Sends a message, and returns its answer if that arrives in time.
    pub(super) fn request(
        &mut self,
        from: &Name,
        to: &Name,
        message: Message,
    ) -> Result<Option<Message>> {
        let Some(message) = self.transmit(from, to, message) else { return Ok(None) };
        let answer = self.handle(from, to, message)?;
        Ok(answer.and_then(|answer| self.transmit(to, from, answer)))
    }

    /// Decides what becomes of a message. Returns it if it arrives now.
    fn transmit(&mut self, from: &Name, to: &Name, message: Message) -> Option<Message> {
        let odds = if matches!(message, Message::Digests(_)) { DIGEST_ODDS } else { MESSAGE_ODDS };
        if self.faults.happens(Fault::Dropped, odds) {
            return None;
        }
        if self.faults.happens(Fault::Delayed, odds) {
            self.delay(from, to, message);
            return None;
        }
        if self.faults.happens(Fault::Duplicated, odds) {
            self.delay(from, to, message.clone());
        }
        Some(message)
    }

    fn delay(&mut self, from: &Name, to: &Name, message: Message) {
        if self.delayed.len() == MAX_DELAYED {
            self.take_delayed();
        }
        self.delayed.push(Envelope { from: from.clone(), to: to.clone(), message });
    }

    fn take_delayed(&mut self) -> Option<Envelope> {
        let position = self.faults.below(self.delayed.len())?;
        Some(self.delayed.swap_remove(position))
    }

    /// Sometimes delivers a delayed message. It is lost if its connection has ended.
    pub(super) fn deliver_late(&mut self) -> Result<()> {
        if !self.delayed.is_empty()
            && self.faults.happens(Fault::DeliveredLate, LATE_DELIVERY_ODDS)
            && let Some(Envelope { from, to, message }) = self.take_delayed()
            && self.is_connected(&self.nodes[&from])
            && self.is_connected(&self.nodes[&to])
        {
            self.deliver(&from, &to, message)?;
        }
        Ok(())
    }

    fn deliver(&mut self, from: &Name, to: &Name, message: Message) -> Result<()> {
        match self.handle(from, to, message)? {
            Some(answer) => self.send(to, from, answer),
            None => Ok(()),
        }
    }

    /// Has a node handle a message. Returns its answer, unless it restarts before it can send that.
    fn handle(&mut self, from: &Name, to: &Name, message: Message) -> Result<Option<Message>> {
        let node = &self.nodes[to];
        let answer = match message {
            Message::Endorse(transaction, contents) => {
                let gateway = &self.nodes[from].identity;
                Some(Message::Verdict(self.answer(gateway, node, &transaction, contents)?))
            }
            // Its collection has ended.
            Message::Verdict(_) => None,
            Message::GetContents(records) => {
                Some(Message::Contents(node.contents_for(from, &records, &self.chain, self.now)?))
            }
            Message::Contents(contents) => {
                node.receive(contents, &self.chain)?;
                None
            }
            Message::GetUndecided(ids) => self.give_undecided(node, from, &ids)?,
            Message::Undecided(contents) => {
                self.take_undecided(node, contents)?;
                None
            }
            Message::Digests(digests) => self.compare_digests(node, from, &digests)?,
            Message::GetCopies(ids) => {
                Some(Message::Copies(node.inbox(&self.chain, self.now).copies_for(&ids, from)?))
            }
            Message::Copies(copies) => {
                self.take_copies(node, from, copies)?;
                None
            }
        };
        Ok(answer.filter(|_| !self.may_restart(to, RESTART_ODDS)))
    }

    /// Restarts a node once in so many occasions. Returns whether it has.
    pub(super) fn may_restart(&mut self, name: &Name, occasions: usize) -> bool {
        self.nodes.get_mut(name).is_some_and(|node| node.may_restart(&mut self.faults, occasions))
    }

    /// Repeats work until no fault has hit it, as nodes do with their passes and announcements.
    pub(super) fn repeat(&mut self, work: impl Fn(&mut Self) -> Result<()>) -> Result<()> {
        loop {
            let before = self.faults.recent;
            work(self)?;
            if self.faults.recent == before {
                return Ok(());
            }
        }
    }

    /// Repeats a request whose refusal may be due to a fault, as clients do.
    pub(super) fn retry(&mut self, request: impl Fn(&mut Self) -> Result<()>) -> Result<()> {
        loop {
            let before = self.faults.recent;
            match request(self) {
                Err(Error::Refusal(_)) if self.faults.recent != before => {}
                result => return result,
            }
        }
    }

    /// Switches faults off, and lets the nodes that have restarted finish their start. Delayed
    /// messages wait until faults are on again.
    pub fn end_faults(&mut self) -> Result<()> {
        self.faults.end();
        if self.nodes.values().any(|node| node.is_running && node.is_starting()) {
            self.catch_up()?;
        }
        Ok(())
    }
}
