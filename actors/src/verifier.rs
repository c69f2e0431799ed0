//! The Verifiers: threads that check signatures for all other actors.
//!
//! There is one for each core, for many transactions and for the largest frames. Small work is done
//! by a [`NearVerifier`] on the caller's own thread. So a vote never waits behind transactions, and
//! a single transaction waits for no other thread. Heavy transactions are checked aside: on one
//! blocking thread for each organisation.
//!
//! Sessions send frames to open. The Mempool, Endorsement and Proposals send transactions. Their
//! [`Checks`] are part of the logic; this file decides where they run, and who pays for them.

use std::{slice, sync::Arc};

use actix::{Actor, Addr, Context, Handler, ResponseFuture, SyncArbiter, SyncContext};
use minidlt_config::tls::Validity;
use minidlt_logic::admission::{Budget, CheckError, Checks, Source};
use minidlt_protocol::{
    block::SharedTransaction,
    contract::SharedReader,
    message::{Content, Message, MessageError},
    registry::Registry,
    state::Empty,
    transaction::{Refusal, Transaction, TransactionBytes, Weight},
    types::{Hash, Identity, Timestamp},
};
use minidlt_services::{
    blocking, clock,
    cpu_shares::Payer,
    members::Members,
    messages::verifier::{CheckedContent, DEFERRED, Open, Rules, VerifyTransactions},
};
use minidlt_storage::{
    fatal,
    ledger::reader::{ReadError, Reader},
    panics,
    proposals::ProposalStore,
};

/// Tells for each id whether that transaction is committed.
pub type AreCommitted = Arc<dyn Fn(&[Hash]) -> Result<Vec<bool>, ReadError> + Send + Sync>;

/// Returns a function that looks transactions up in the ledger.
pub fn are_committed(reader: Reader) -> AreCommitted {
    Arc::new(move |ids| reader.contain(ids))
}

/// Runs a check of untrusted input outside a Verifier, and turns a panic into a refusal.
pub fn refuse_on_panic<T, E: From<Refusal>>(check: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
    panics::contain(check).unwrap_or_else(|_| Err(internal_error().into()))
}

/// Returns why a transaction is refused. If the ledger cannot be read, no answer would be true, so
/// the node stops.
pub fn refusal_of(error: CheckError) -> Refusal {
    match error {
        CheckError::Refused(refusal) => refusal,
        CheckError::Ledger(error) => fatal::stop(error),
    }
}

fn internal_error() -> Refusal {
    Refusal::Malformed("checking it caused an internal error".into())
}

/// The actor of one verifying thread. All threads have the same data.
#[derive(Clone)]
pub struct Verifier {
    me: Identity,
    network: Hash,
    members: Members,
    are_committed: AreCommitted,
    /// Has the records that users' edits must fit.
    state: SharedReader,
    proposals: Option<Arc<ProposalStore>>,
}

impl Verifier {
    pub fn new(me: Identity, network: Hash, members: Members, are_committed: AreCommitted) -> Self {
        Self { me, network, members, are_committed, state: Arc::new(Empty), proposals: None }
    }

    /// Sets the state and the proposals in which a gateway looks for conflicts.
    pub fn with_state(self, state: SharedReader, proposals: Arc<ProposalStore>) -> Self {
        Self { state, proposals: Some(proposals), ..self }
    }

    /// Starts this many threads behind one address.
    pub fn start(self, threads: usize) -> Addr<Self> {
        SyncArbiter::start(threads, move || self.clone())
    }

    /// Answers a request to verify transactions. After a panic, each transaction is checked by
    /// itself, so that only the one which causes it is refused.
    fn answer_verify(
        &self,
        request: &VerifyTransactions,
    ) -> Vec<Result<SharedTransaction, Refusal>> {
        if let Ok(results) = panics::contain(|| self.verify_all(&request.transactions, request)) {
            return results;
        }

        let mut results = Vec::new();
        for bytes in &request.transactions {
            match panics::contain(|| self.verify_all(slice::from_ref(bytes), request)) {
                Ok(result) => results.extend(result),
                Err(_) => results.push(Err(internal_error())),
            }
        }
        results
    }

    /// Makes all checks of some transactions of a request, and returns the results in their order.
    fn verify_all(
        &self,
        transactions: &[TransactionBytes],
        request: &VerifyTransactions,
    ) -> Vec<Result<SharedTransaction, Refusal>> {
        let registry = self.members.registry();
        let checks = Checks {
            source: self.source_of(request),
            network: &self.network,
            registry: &registry,
            state: &*self.state,
            now: match request.rules {
                Rules::InBlock(created) => created,
                _ => self.members.ledger_clock().now,
            },
            are_committed: &|ids| {
                (self.are_committed)(ids).unwrap_or_else(|error| fatal::stop(error))
            },
            is_complete_proposal: &|id| self.is_complete_proposal(id),
        };

        let results = match &request.payer {
            Some(sender) => {
                let budget: &Budget = &|transaction, weight, verify| {
                    let payer = self.payer_of(&transaction, weight, sender, request, &registry)?;
                    self.members.cpu_shares().check(&payer, transaction, &registry, verify)
                };
                checks.run(transactions, Some(budget))
            }
            None => checks.run(transactions, None),
        };
        results.into_iter().map(|result| result.map_err(refusal_of)).collect()
    }

    fn source_of<'a>(&'a self, request: &'a VerifyTransactions) -> Source<'a> {
        match (request.rules, &request.gateway) {
            (Rules::InBlock(_), _) => Source::Block,
            (_, Some(gateway)) if *gateway == self.me => Source::User { gateway },
            (_, Some(gateway)) => Source::Endorsing { gateway, peer: &self.me },
            (_, None) => Source::Relayed,
        }
    }

    /// Returns whose share of the processor pays for a bulk or heavy transaction, if it may be
    /// verified here and now.
    fn payer_of(
        &self,
        transaction: &Transaction,
        weight: Weight,
        sender: &Payer,
        request: &VerifyTransactions,
        registry: &Registry,
    ) -> Result<Payer, Refusal> {
        let shares = self.members.cpu_shares();
        let is_proposal = request.rules == Rules::Proposed;

        // Honest nodes relay everybody's proposals, so the author pays for those. A proposal that
        // is here already is not checked again.
        let payer = if is_proposal && sender.is_relayed {
            transaction.verify_all_signatures(registry)?;
            shares.payer_of_proposal(&transaction.id, &transaction.author.organisation, sender)
        } else {
            sender.clone()
        };

        shares.admit(&payer)?;
        if weight == Weight::Heavy && !request.is_aside {
            return Err(DEFERRED);
        }

        if is_proposal {
            shares.note_checked_proposal(transaction.id);
        }
        Ok(payer)
    }

    fn is_complete_proposal(&self, id: &Hash) -> bool {
        let Some(proposals) = &self.proposals else { return false };
        proposals.get(id).is_some_and(|proposal| proposal.is_complete())
    }

    /// Answers a request to open a frame, even if opening it panics.
    fn answer_open(&self, request: &Open) -> Result<CheckedContent, MessageError> {
        panics::contain(|| self.open_frame(request, clock::now()))
            .unwrap_or(Ok(CheckedContent::Panic))
    }

    /// Verifies a frame from a connected node, and returns its content.
    fn open_frame(&self, request: &Open, now: Timestamp) -> Result<CheckedContent, MessageError> {
        let Open { frame, connected } = request;
        let height = self.members.head().height.next();
        let peers = self.members.peers();

        let (sent, content) =
            Message::open(frame, &self.network, (&peers, height), &self.me, connected, now)?;
        self.members.clocks().heard(connected, sent, now);

        self.check_content(content, connected)
    }

    /// Checks the content of a frame, where its kind has checks of its own.
    fn check_content(
        &self,
        content: Content,
        sender: &Identity,
    ) -> Result<CheckedContent, MessageError> {
        Ok(match content {
            Content::Endorsement(endorsement) => {
                let checked = endorsement.check().map_err(|reason| MessageError::Endorsement {
                    sender: sender.clone(),
                    reason,
                })?;
                CheckedContent::Endorsement(checked)
            }
            Content::Consensus(consensus) => {
                let Some(validators) = self.members.validators_at(consensus.height()) else {
                    return Ok(CheckedContent::Ahead);
                };
                let verified = consensus
                    .verify(&self.network, &validators)
                    .map_err(|reason| MessageError::Content { sender: sender.clone(), reason })?;
                CheckedContent::Consensus(verified)
            }

            Content::Pool(pool) => CheckedContent::Pool(pool),
            Content::Sync(sync) => CheckedContent::Sync(sync),
            Content::Private(private) => CheckedContent::Private(private),
            Content::Proposals(proposals) => CheckedContent::Proposals(proposals),
            Content::Logins(logins) => CheckedContent::Logins(logins),
            Content::DisplayNames(names) => CheckedContent::DisplayNames(names),
            Content::Text(text) => CheckedContent::Text(text),
            Content::Renewed { issued, expires } => {
                CheckedContent::Renewed(Validity::between(issued, expires))
            }
        })
    }
}

impl Actor for Verifier {
    type Context = SyncContext<Self>;
}

impl Handler<Open> for Verifier {
    type Result = Result<CheckedContent, MessageError>;

    fn handle(&mut self, request: Open, _: &mut Self::Context) -> Self::Result {
        self.answer_open(&request)
    }
}

impl Handler<VerifyTransactions> for Verifier {
    type Result = Vec<Result<SharedTransaction, Refusal>>;

    fn handle(&mut self, request: VerifyTransactions, _: &mut Self::Context) -> Self::Result {
        self.answer_verify(&request)
    }
}

/// A Verifier on the caller's own thread. For one signature this takes less time than passing it to
/// another thread and back.
pub struct NearVerifier(pub Verifier);

impl Actor for NearVerifier {
    type Context = Context<Self>;
}

impl Handler<Open> for NearVerifier {
    type Result = Result<CheckedContent, MessageError>;

    fn handle(&mut self, request: Open, _: &mut Self::Context) -> Self::Result {
        self.0.answer_open(&request)
    }
}

impl Handler<VerifyTransactions> for NearVerifier {
    type Result = ResponseFuture<Vec<Result<SharedTransaction, Refusal>>>;

    fn handle(&mut self, request: VerifyTransactions, _: &mut Self::Context) -> Self::Result {
        if request.is_aside
            && let Some(payer) = request.payer.clone()
        {
            return Box::pin(verify_aside(self.0.clone(), request, payer));
        }
        Box::pin(std::future::ready(self.0.answer_verify(&request)))
    }
}

/// Verifies heavy transactions on a blocking thread, after the payer's earlier ones.
async fn verify_aside(
    verifier: Verifier,
    request: VerifyTransactions,
    payer: Payer,
) -> Vec<Result<SharedTransaction, Refusal>> {
    let count = request.transactions.len();
    let _turn = verifier.members.cpu_shares().queue(&payer).await;

    let results = blocking::run(move || verifier.answer_verify(&request)).await;
    results.unwrap_or_else(|_stopping| vec![Err(DEFERRED); count])
}
