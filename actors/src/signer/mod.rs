//! The Signer: the only actor that has the node's signing keys. It runs on a thread of its own.
//!
//! Each vote and proposal is written to the [`VoteLog`] when it is signed, and the log is synced
//! before any message about consensus is sent. For a height, round and phase, the Signer signs only
//! the same vote again. This also holds after a restart, since the guard is filled from the log. A
//! message for a later height than that of the log ends the earlier height.
//!
//! A node without a vote log does not know what it signed. So it signs nothing about consensus
//! until it is told from which height on this is safe ([`VoteFrom`]). That height is on disk before
//! anything is signed.
//!
//! If the disk fails, the process ends: a vote that the node could forget must not be sent. If a
//! hardware token with the keys fails, messages are dropped as on a broken link. The guard still
//! knows every vote that has left this node.

mod keys;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use actix::{Actor, ActorFutureExt, AsyncContext, Context, Handler, MessageResult, WrapFuture};
use bytes::Bytes;
use minidlt_protocol::{
    codec,
    crypto::{NotSigned, Signature},
    message::{Content, Message, Recipient, UnsignedMessage},
    sync::VoteRecord,
    transaction::{Body, Operation, SignedTransaction},
    types::{Hash, Height, Identity, Round, Timestamp},
    vote::{Phase, Proposal, SignedProposal, SignedVote, Vote},
};
pub use minidlt_services::messages::signer::HeldKeys;
use minidlt_services::{
    clock,
    members::Members,
    messages::{
        network::OutgoingFrame,
        signer::{
            Entries, Publish, ReadLog, SignEndorsements, SignEvidence, SignFrame, SignMessage,
            SignNaming, SignOperation, SignPrepared, SignProposal, SignVote, VoteFrom,
        },
    },
};
use minidlt_storage::{
    fatal,
    vote_log::{Record, VoteLog, VoteLogError},
};
use tokio::time::timeout;

pub use self::keys::Keys;
use self::keys::LOOK_EVERY;
use crate::mailbox::send_oneway_blocking;

/// Limit: messages that may wait for the Signer. Beyond this, senders wait. Those of Sync, and the
/// Mempool's requests for transactions, are dropped and counted.
const MAILBOX_MESSAGES: usize = 1_024;

/// The votes and proposals signed at the height of the vote log. They are kept to prevent
/// equivocation.
#[derive(Default)]
struct Guard {
    votes: BTreeMap<(Round, Phase), SignedVote>,
    proposals: BTreeMap<Round, SignedProposal>,
}

/// The actor. It owns the signing keys, the guard and the vote log.
pub struct Signer {
    me: Identity,
    network: Hash,
    keys: Keys,
    directory: PathBuf,
    /// `None` if the log was lost.
    journal: Option<VoteLog>,
    guard: Guard,
    /// The entries of Consensus that were in the log when it was opened, until Consensus reads
    /// them.
    found: Vec<Vec<u8>>,
    outgoing: actix::Recipient<OutgoingFrame>,
}

impl Signer {
    /// Opens the vote log in `directory`. `outgoing` is the Listener.
    pub fn open(
        me: Identity,
        network: Hash,
        keys: Keys,
        directory: &Path,
        outgoing: actix::Recipient<OutgoingFrame>,
    ) -> Result<Self, VoteLogError> {
        let (journal, records) = VoteLog::open(directory)?.unzip();

        let mut guard = Guard::default();
        let mut found = Vec::new();
        for record in records.unwrap_or_default() {
            match record {
                Record::Vote(signed) => {
                    guard.votes.insert((signed.vote.round, signed.vote.phase), signed);
                }
                Record::Proposal(signed) => {
                    guard.proposals.insert(signed.proposal.round, signed);
                }
                Record::Entry(entry) => found.push(entry),
            }
        }

        let signer = Self {
            me,
            network,
            keys,
            directory: directory.to_owned(),
            journal,
            guard,
            found,
            outgoing,
        };
        if signer.is_of_another_network() {
            return Err(VoteLogError::OtherNetwork);
        }
        Ok(signer)
    }

    /// Whether the votes in the log were signed in another network. With such a log, the node would
    /// not vote below the log's height. A log for a height that is already decided here is not
    /// checked: it does not matter, and the key that signed its votes may have been destroyed.
    fn is_of_another_network(&self) -> bool {
        let head = self.keys.members().head().height;
        if self.journal.as_ref().is_none_or(|journal| journal.height() <= head) {
            return false;
        }

        let votes = self.guard.votes.values();
        let votes = votes.map(|SignedVote { vote, signature, .. }| {
            (vote.height, vote.statement(&self.network), signature)
        });
        let proposals =
            self.guard.proposals.values().map(|SignedProposal { proposal, signature, .. }| {
                (proposal.height, proposal.statement(&self.network), signature)
            });

        let first = votes.chain(proposals).next();
        first.is_some_and(|(height, statement, signature)| {
            !self.keys.have_signed(height, &statement, signature)
        })
    }

    /// What this node knows about its own votes.
    pub fn record(&self) -> VoteRecord {
        self.journal.as_ref().map_or(VoteRecord::Lost, |journal| VoteRecord::Kept(journal.height()))
    }

    /// Whether the vote log was lost and nothing was signed since.
    pub fn has_signed_nothing(&self) -> bool {
        let begun_anew =
            self.journal.as_ref().is_none_or(|journal| journal.height() > Height::GENESIS);
        begun_anew
            && self.guard.votes.is_empty()
            && self.guard.proposals.is_empty()
            && self.found.is_empty()
    }

    /// Abandons a vote log in which nothing was signed: [`VoteFrom`] will begin another one. Until
    /// then, nothing about consensus is signed.
    pub fn leave_log(&mut self) {
        self.journal = None;
    }

    /// Begins a height, if it is later than that of the log. Returns `false` if nothing may be
    /// signed for it: it is already done, or there is no log.
    fn enter(&mut self, height: Height) -> bool {
        let Some(journal) = &mut self.journal else { return false };
        if height > journal.height() {
            journal.begin(height).unwrap_or_else(|error| stop(&error));
            self.guard = Guard::default();
            self.found.clear();
        }
        height == journal.height()
    }

    /// Appends entries to the log. Returns `false` if their height is done: then nothing that
    /// depends on them may be sent.
    fn keep(&mut self, Entries { height, entries }: Entries) -> bool {
        if !entries.is_empty() && !self.enter(height) {
            log::warn!(
                height = height.get();
                "entries for the log of height {height}, which is done, were dropped"
            );
            return false;
        }

        entries.into_iter().for_each(|entry| self.append(&Record::Entry(entry)));
        true
    }

    /// Appends a record. [`Self::enter`] must have returned `true` for its height.
    fn append(&mut self, record: &Record) {
        if let Some(journal) = &mut self.journal {
            journal.append(record).unwrap_or_else(|error| stop(&error));
        }
    }

    /// Signs a vote and appends it to the log. A repeated vote gets its earlier signature. Returns
    /// `None` if the vote conflicts with an earlier one, its height is done, or signing fails.
    fn sign_vote(&mut self, vote: Vote) -> Option<Signature> {
        if !self.enter(vote.height) {
            log::warn!(
                height = vote.height.get(), round = vote.round.get();
                "a vote for height {} was asked for, which is done", vote.height
            );
            return None;
        }

        let slot = (vote.round, vote.phase);
        if let Some(signed) = self.guard.votes.get(&slot) {
            if signed.vote == vote {
                return Some(signed.signature);
            }
            log::error!(
                height = vote.height.get(), round = vote.round.get();
                "refused to sign a second {:?} at height {} round {}",
                vote.phase,
                vote.height,
                vote.round
            );
            return None;
        }

        let signature = self
            .keys
            .using(self.keys.of_votes(vote.height)?, |key| {
                key.try_sign(&vote.statement(&self.network))
            })
            .ok()?;

        let signed = SignedVote { voter: self.me.clone(), vote, signature };
        self.append(&Record::Vote(signed.clone()));
        self.guard.votes.insert(slot, signed);
        Some(signature)
    }

    /// Signs a block proposal and appends it to the log. A repeated proposal gets its earlier
    /// signature. Returns `None` if the round has another proposal, the height is done, or signing
    /// fails.
    fn sign_proposal(&mut self, proposal: Proposal) -> Option<Signature> {
        if !self.enter(proposal.height) {
            log::warn!(
                height = proposal.height.get(), round = proposal.round.get();
                "a proposal for height {} was asked for, which is done", proposal.height
            );
            return None;
        }

        let round = proposal.round;
        if let Some(signed) = self.guard.proposals.get(&round) {
            if signed.proposal == proposal {
                return Some(signed.signature);
            }
            log::error!(
                height = proposal.height.get(), round = round.get();
                "refused to sign a second proposal at height {} round {round}", proposal.height
            );
            return None;
        }

        let signature = self
            .keys
            .using(self.keys.of_votes(proposal.height)?, |key| {
                key.try_sign(&proposal.statement(&self.network))
            })
            .ok()?;

        let signed = SignedProposal { proposer: self.me.clone(), proposal, signature };
        self.append(&Record::Proposal(signed.clone()));
        self.guard.proposals.insert(round, signed);
        Some(signature)
    }

    /// Syncs everything that was signed or appended. This must come before any message about
    /// consensus.
    fn sync(&mut self) {
        let synced = self.journal.as_mut().map_or(Ok(()), VoteLog::sync);
        synced.unwrap_or_else(|error| stop(&error));
    }

    fn draft(&self, recipient: Recipient, content: &Content) -> UnsignedMessage {
        UnsignedMessage::new(&self.network, self.me.clone(), recipient, clock::now(), content)
    }

    fn frame(&self, draft: UnsignedMessage) -> Result<Bytes, NotSigned> {
        Ok(codec::encode(
            &self.keys.using(self.keys.of_messages(clock::now()), |key| draft.try_sign(key))?,
        )
        .into())
    }

    fn sign_message(&mut self, SignMessage { recipient, class, content }: SignMessage) {
        if let Content::Consensus(_) = content {
            self.sync();
        }

        let frame = if content.is_signed() {
            Ok(codec::encode(&Message::unsigned(
                self.me.clone(),
                recipient.clone(),
                clock::now(),
                &content,
            ))
            .into())
        } else {
            self.frame(self.draft(recipient.clone(), &content))
        };

        if let Ok(frame) = frame {
            self.send(OutgoingFrame { recipient, class, frame });
        }
    }

    /// Looks for the signing keys whenever the registry has changed, and repeatedly while one is
    /// missing. `members` is passed on from call to call, because it remembers which change was
    /// seen last.
    fn follow_ledger(&mut self, mut members: Members, ctx: &mut Context<Self>) {
        let has = self.keys.look();
        let changed = async move {
            let changed = if has {
                members.changed(false).await
            } else {
                timeout(LOOK_EVERY, members.changed(false)).await.unwrap_or(Some(()))
            };
            changed.map(|()| members)
        };

        let changed = changed.into_actor(self).map(|changed, actor, ctx| {
            // Without the Store, there are no more changes.
            if let Some(members) = changed {
                actor.follow_ledger(members, ctx);
            }
        });
        ctx.spawn(changed);
    }

    /// Sends a frame to the Listener, and waits while its mailbox is full. This is no deadlock,
    /// because the Listener never waits for the Signer. If the Listener is gone, the node is
    /// shutting down.
    fn send(&self, outgoing: OutgoingFrame) {
        if send_oneway_blocking(&self.outgoing, outgoing).is_err() {
            log::debug!("a frame was not sent: the listener is gone");
        }
    }
}

fn stop(error: &dyn std::error::Error) -> ! {
    fatal::stop(format_args!("the signer's log cannot be written: {error}"))
}

impl Actor for Signer {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.set_mailbox_capacity(MAILBOX_MESSAGES);
        ctx.run_interval(LOOK_EVERY, |signer, _| signer.keys.try_failing());
        self.follow_ledger(self.keys.members(), ctx);
    }
}

impl Handler<SignVote> for Signer {
    type Result = Option<Signature>;

    fn handle(
        &mut self,
        SignVote { before, vote }: SignVote,
        _: &mut Self::Context,
    ) -> Self::Result {
        if self.keep(before) { self.sign_vote(vote) } else { None }
    }
}

impl Handler<SignProposal> for Signer {
    type Result = Option<Signature>;

    fn handle(
        &mut self,
        SignProposal { before, proposal }: SignProposal,
        _: &mut Self::Context,
    ) -> Self::Result {
        if self.keep(before) { self.sign_proposal(proposal) } else { None }
    }
}

impl Handler<SignEvidence> for Signer {
    type Result = MessageResult<SignEvidence>;

    fn handle(&mut self, request: SignEvidence, _: &mut Self::Context) -> Self::Result {
        let SignEvidence { evidence, created, expires } = request;
        MessageResult(self.sign_own(Operation::Evidence(evidence.into()), created, expires))
    }
}

impl Handler<SignOperation> for Signer {
    type Result = MessageResult<SignOperation>;

    fn handle(
        &mut self,
        SignOperation { operation, created, expires }: SignOperation,
        _: &mut Self::Context,
    ) -> Self::Result {
        MessageResult(self.sign_own(operation, created, expires))
    }
}

impl Signer {
    fn sign_own(
        &self,
        operation: Operation,
        created: Timestamp,
        expires: Timestamp,
    ) -> Result<SignedTransaction, NotSigned> {
        let body = Body {
            network: self.network,
            author: self.me.clone(),
            created,
            expires,
            nonce: 0,
            operation,
        };
        self.keys.using(self.keys.of_transactions(), |key| SignedTransaction::try_sign(&body, key))
    }
}

impl Handler<SignEndorsements> for Signer {
    type Result = MessageResult<SignEndorsements>;

    fn handle(
        &mut self,
        SignEndorsements(transactions): SignEndorsements,
        _: &mut Self::Context,
    ) -> Self::Result {
        let statements: Vec<_> =
            transactions.iter().map(|transaction| transaction.statement()).collect();
        MessageResult(
            self.keys
                .using(self.keys.of_transactions(), |key| key.try_sign_all(&statements))
                .unwrap_or_default(),
        )
    }
}

impl Handler<SignNaming> for Signer {
    type Result = MessageResult<SignNaming>;

    fn handle(
        &mut self,
        SignNaming { origin, naming }: SignNaming,
        _: &mut Self::Context,
    ) -> Self::Result {
        MessageResult(
            self.keys.using(self.keys.of_transactions(), |key| naming.try_sign(&origin, key)),
        )
    }
}

impl Handler<Publish> for Signer {
    type Result = ();

    fn handle(&mut self, Publish { before, to_sign }: Publish, _: &mut Self::Context) {
        if self.keep(before) {
            to_sign.into_iter().for_each(|sign_message| self.sign_message(sign_message));
        }
    }
}

impl Handler<SignMessage> for Signer {
    type Result = ();

    fn handle(&mut self, sign_message: SignMessage, _: &mut Self::Context) {
        self.sign_message(sign_message);
    }
}

impl Handler<SignPrepared> for Signer {
    type Result = ();

    fn handle(&mut self, SignPrepared { class, draft }: SignPrepared, _: &mut Self::Context) {
        let recipient = draft.recipient().clone();
        let frame = self.frame(draft);
        if let Ok(frame) = frame {
            self.send(OutgoingFrame { recipient, class, frame });
        }
    }
}

impl Handler<SignFrame> for Signer {
    type Result = MessageResult<SignFrame>;

    fn handle(
        &mut self,
        SignFrame { recipient, content }: SignFrame,
        _: &mut Self::Context,
    ) -> Self::Result {
        MessageResult(self.frame(self.draft(recipient, &content)))
    }
}

impl Handler<ReadLog> for Signer {
    type Result = MessageResult<ReadLog>;

    fn handle(&mut self, _: ReadLog, _: &mut Self::Context) -> Self::Result {
        let height = self.journal.as_ref().map_or(Height::GENESIS, VoteLog::height);
        MessageResult((height, std::mem::take(&mut self.found)))
    }
}

impl Handler<VoteFrom> for Signer {
    type Result = ();

    fn handle(&mut self, VoteFrom(height): VoteFrom, _: &mut Self::Context) {
        if self.journal.is_none() {
            self.journal = Some(
                VoteLog::begin_at(&self.directory, height).unwrap_or_else(|error| stop(&error)),
            );
        }
    }
}
