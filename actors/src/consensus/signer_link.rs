//! Sends requests to the Signer, which has the key and the vote log.
//!
//! The core needs a signature before it can go on, so a request for one blocks this thread. This is
//! no deadlock: the Signer waits only for the disk and for room in the Listener's mailbox, and the
//! Listener waits for nobody.
//!
//! Everything else is gathered while the outputs of the core are carried out, and then sent in one
//! message. Entries that were logged before a message are on disk before the message leaves.
//! Entries without a message wait for the next signature or message, because no other node knows of
//! them yet.

use std::{mem::take, sync::Arc};

use actix::{Message, Recipient};
use minidlt_protocol::{
    block::{Block, CompactBlock, SharedTransaction},
    codec,
    consensus::{self, LogEntry},
    crypto::Signature,
    limits::{BLOCK_OVERHEAD_BYTES, MAX_BLOCK_BYTES},
    message::{ConsensusContent, Content},
    registry::Registry,
    types::{Hash, Height},
    vote::{Phase, Proposal, Vote},
};
use minidlt_services::messages::{
    network::Class,
    signer::{Entries, Publish, SignMessage, SignProposal, SignVote},
};
use minidlt_storage::fatal;
use serde::{Deserialize, Serialize};

use super::bodies::{Bodies, Body};
use crate::mailbox::{send_oneway_blocking, wait};

/// Limit: entries for the vote log beyond this size are handed over even if nothing is to be signed
/// or sent.
const GATHERED_BYTES: usize = 1 << 20;

/// The entries of the core in the log of a height.
pub type Log = Vec<LogEntry>;

/// An entry in the log of a height: one of the core, or a block that such an entry names.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogRecord {
    Core(LogEntry),
    Block(Block),
}

impl LogRecord {
    pub fn block(block: &CompactBlock, transactions: &[SharedTransaction]) -> Self {
        let transactions =
            transactions.iter().map(|transaction| transaction.bytes.clone()).collect();
        Self::Block(Block { header: block.header.clone(), transactions })
    }
}

/// Reads the log of a height. Returns the entries of the core in order, and puts the blocks into
/// `bodies`. The signatures in the blocks are verified again: the checksums of the log show damage,
/// but no manipulation.
pub fn restore(
    records: Vec<Vec<u8>>,
    network: &Hash,
    registry: &Registry,
    bodies: &mut Bodies,
) -> Log {
    let mut log = Log::new();
    for (at, bytes) in records.iter().enumerate() {
        match codec::decode(bytes, MAX_BLOCK_BYTES + BLOCK_OVERHEAD_BYTES) {
            Ok(LogRecord::Core(entry)) => log.push(entry),
            Ok(LogRecord::Block(block)) => match verify(&block, network, registry) {
                Ok(transactions) => {
                    let header = block.header.clone();
                    let leaves = block.leaves();
                    let block = CompactBlock { header, leaves };
                    bodies.complete(block.header.hash(network), Body { block, transactions });
                }
                Err(reason) => fatal::stop(format!(
                    "entry {at} of the height's log holds a block that is not valid: {reason}"
                )),
            },
            Err(error) => fatal::stop(format!(
                "entry {at} of the height's log is not of this program: {error}"
            )),
        }
    }
    log
}

fn verify(
    block: &Block,
    network: &Hash,
    registry: &Registry,
) -> Result<Vec<SharedTransaction>, String> {
    let parsed = block.parse(network).map_err(|error| error.to_string())?;
    parsed
        .into_iter()
        .map(|transaction| {
            transaction.verify(registry).map(Arc::new).map_err(|error| error.to_string())
        })
        .collect()
}

/// The addresses of the Signer.
pub struct SignerLinks {
    pub vote: Recipient<SignVote>,
    pub proposal: Recipient<SignProposal>,
    pub publish: Recipient<Publish>,
}

/// Gathers the requests of Consensus to the Signer.
pub struct SignerClient {
    links: SignerLinks,
    /// Entries that are not handed over yet.
    log: Entries,
    gathered_bytes: usize,
    to_sign: Vec<SignMessage>,
}

impl SignerClient {
    pub fn new(links: SignerLinks) -> Self {
        Self { links, log: Entries::default(), gathered_bytes: 0, to_sign: Vec::new() }
    }

    pub fn append(&mut self, height: Height, record: &LogRecord) {
        // Entries of an earlier height that are still here led to no vote and no message. They are
        // not needed.
        if self.log.height != height {
            self.log = Entries { height, entries: Vec::new() };
            self.gathered_bytes = 0;
        }
        let entry = match record {
            LogRecord::Core(_) => codec::encode(record),
            LogRecord::Block(block) => {
                let bytes: usize = block.transactions.iter().map(|one| one.as_slice().len()).sum();
                codec::encode_sized(record, bytes + bytes / 32)
            }
        };
        self.gathered_bytes += entry.len();
        self.log.entries.push(entry);
        if self.gathered_bytes > GATHERED_BYTES {
            self.hand_over();
        }
    }

    pub fn publish(&mut self, sign_message: SignMessage) {
        self.to_sign.push(sign_message);
    }

    /// Hands over the messages to send, with the log entries before them. Without a message, the
    /// entries wait.
    pub fn flush(&mut self) {
        if !self.to_sign.is_empty() {
            self.hand_over();
        }
    }

    /// Hands everything over. This blocks only while the Signer's mailbox is full.
    fn hand_over(&mut self) {
        let mut to_sign = take(&mut self.to_sign);
        if to_sign.iter().any(|one| one.class == Class::Proposal) {
            // The core votes for its block before it proposes it. Others would check the vote
            // first, and can do nothing with it before they have the block.
            to_sign.sort_by_key(is_prevote);
            to_sign
                .iter_mut()
                .filter(|one| is_prevote(one))
                .for_each(|one| one.class = Class::Proposal);
        }
        let publish = Publish { before: self.take_log(), to_sign };
        let sent = send_oneway_blocking(&self.links.publish, publish);
        sent.unwrap_or_else(|error| fatal::stop(format!("the signer is gone: {error}")));
    }

    fn take_log(&mut self) -> Entries {
        self.gathered_bytes = 0;
        take(&mut self.log)
    }
}

/// Certificates are none: a node that is behind needs them before the proposal.
fn is_prevote(one: &SignMessage) -> bool {
    use consensus::ConsensusMessage::Vote;
    matches!(&one.content, Content::Consensus(ConsensusContent::ConsensusMessage(Vote(signed)))
        if signed.vote.phase == Phase::Prevote)
}

/// Blocks until the Signer has answered.
fn ask<M>(signer: &Recipient<M>, request: M) -> Option<Signature>
where
    M: Message<Result = Option<Signature>> + Send + 'static,
{
    wait(signer.send(request))
        .unwrap_or_else(|error| fatal::stop(format!("the signer is gone: {error}")))
}

impl consensus::Signer for SignerClient {
    fn sign_vote(&mut self, vote: &Vote) -> Option<Signature> {
        let before = self.take_log();
        ask(&self.links.vote, SignVote { before, vote: vote.clone() })
    }

    fn sign_proposal(&mut self, proposal: &Proposal) -> Option<Signature> {
        let before = self.take_log();
        ask(&self.links.proposal, SignProposal { before, proposal: proposal.clone() })
    }
}
