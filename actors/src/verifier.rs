//! The Verifiers: threads that check signatures for all other actors.
//!
//! There is one for each core, for many transactions and for the largest frames. Small work is done
//! by a [`NearVerifier`] on the caller's own thread. So a vote never waits behind transactions, and
//! a single transaction waits for no other thread. Heavy transactions are checked aside: on one
//! blocking thread for each organisation.
//!
//! Sessions send frames to open. The Mempool, Endorsement and Proposals send transactions. Their
//! checks are listed in [`arrival`]; this file adds those that read the ledger, and decides where
//! each check runs and who pays for it.

use std::{slice, sync::Arc};

use actix::{Actor, Addr, Context, Handler, ResponseFuture, SyncArbiter, SyncContext};
use minidlt_config::{authority::check_ca, tls::Validity};
use minidlt_protocol::{
    arrival,
    block::SharedTransaction,
    contract::SharedReader,
    message::{Content, Message, MessageError},
    registry::Registry,
    state::Empty,
    transaction::{Refusal, Transaction, TransactionBytes, Weight, id_of, open},
    types::{Hash, Identity, Timestamp},
    verified::Verified,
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

/// A request, with the registry and the time by which all its transactions are judged.
struct Job<'a> {
    request: &'a VerifyTransactions,
    registry: Arc<Registry>,
    now: Timestamp,
}

/// The state of a transaction after the first pass over a job.
enum Progress {
    Done(Result<SharedTransaction, Refusal>),
    /// Its signatures will be verified together with those of other transactions.
    InBatch,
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
        let now = match request.rules {
            Rules::InBlock(created) => created,
            Rules::Submitted | Rules::Proposed | Rules::Endorsing => {
                self.members.ledger_clock().now
            }
        };
        let job = Job { request, registry: self.members.registry(), now };

        // Costly transactions are verified one by one, so that their time can be charged.
        let mut batch = Vec::new();
        let progress: Vec<Progress> = self
            .parse_uncommitted(transactions)
            .into_iter()
            .map(|parsed| match parsed {
                Ok(transaction) => self.verify_or_batch(transaction, &job, &mut batch),
                Err(refusal) => Progress::Done(Err(refusal)),
            })
            .collect();

        let mut batch_results = Transaction::verify_each(batch, &job.registry)
            .into_iter()
            .map(|verified| self.check_effect(verified?, &job));
        progress
            .into_iter()
            .filter_map(|progress| match progress {
                Progress::Done(result) => Some(result),
                Progress::InBatch => batch_results.next(),
            })
            .collect()
    }

    /// Parses transactions, and refuses those that are committed. That refusal comes first, because
    /// an author may ask again after the transaction has expired, or after losing the right to
    /// submit it.
    fn parse_uncommitted(
        &self,
        transactions: &[TransactionBytes],
    ) -> Vec<Result<Transaction, Refusal>> {
        let mut results: Vec<_> = transactions.iter().map(|bytes| self.parse(bytes)).collect();
        let ids: Vec<Hash> = results.iter().flatten().map(|transaction| transaction.id).collect();

        let parsed = results.iter_mut().filter(|result| result.is_ok());
        for (result, is_committed) in parsed.zip(self.are_committed(&ids)) {
            if is_committed {
                *result = Err(Refusal::AlreadyCommitted);
            }
        }
        results
    }

    fn parse(&self, bytes: &TransactionBytes) -> Result<Transaction, Refusal> {
        let parsed = Transaction::parse_to_verify(bytes.clone(), &self.network);

        // What was committed before a recovery stays committed, though it is signed for another id.
        if let Err(Refusal::WrongNetwork { .. }) = parsed {
            let (signed, body) = open(bytes.as_slice())?;
            if self.is_committed(id_of(&body.network, &signed.body)) {
                return Err(Refusal::AlreadyCommitted);
            }
        }
        parsed
    }

    /// Prechecks a transaction. Then verifies it if somebody pays for that, or adds it to `batch`.
    fn verify_or_batch(
        &self,
        transaction: Transaction,
        job: &Job,
        batch: &mut Vec<Transaction>,
    ) -> Progress {
        if let Err(refusal) = self.precheck(&transaction, job) {
            return Progress::Done(Err(refusal));
        }

        let weight = transaction.weight(&job.registry);
        if weight != Weight::Light
            && let Some(sender) = &job.request.payer
        {
            return Progress::Done(self.verify_costly(transaction, weight, sender, job));
        }

        batch.push(transaction);
        Progress::InBatch
    }

    /// Makes the cheap checks, which come before the signatures.
    fn precheck(&self, transaction: &Transaction, job: &Job) -> Result<(), Refusal> {
        let Job { request, registry, now } = job;
        if let Rules::InBlock(created) = request.rules {
            return arrival::precheck_in_block(transaction, registry, created);
        }

        let gateway = request.gateway.as_ref();
        arrival::precheck(transaction, registry, gateway, *now)?;

        // Another gateway may ask for an endorsement that this organisation need not give.
        let organisation = &self.me.organisation;
        if request.rules == Rules::Endorsing
            && gateway.is_some_and(|gateway| *gateway != self.me)
            && !transaction.lacks_a_peer_of(organisation, registry)
            && !transaction.absent_hosts(registry).contains(organisation)
        {
            return Err(Refusal::NotNeeded(organisation.clone()));
        }
        Ok(())
    }

    /// Verifies a bulk or heavy transaction within its payer's share of the processor.
    fn verify_costly(
        &self,
        transaction: Transaction,
        weight: Weight,
        sender: &Payer,
        job: &Job,
    ) -> Result<SharedTransaction, Refusal> {
        let Job { request, registry, .. } = job;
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
        shares.check(&payer, transaction, registry, |transaction| {
            let verified = arrival::verify(transaction, registry)?;
            self.check_effect(verified, job)
        })
    }

    /// Checks that a transaction could take effect now, unless it is part of a proposed block.
    fn check_effect(
        &self,
        transaction: Verified<Transaction>,
        job: &Job,
    ) -> Result<SharedTransaction, Refusal> {
        let transaction = Arc::new(transaction);
        if matches!(job.request.rules, Rules::InBlock(_)) {
            return Ok(transaction);
        }

        arrival::check_effect(&transaction, &job.registry, job.now, check_ca)?;

        // Only the gateway looks for conflicts. Other nodes may be a block ahead or behind, and
        // must accept what the gateway accepted.
        if job.request.gateway.as_ref() == Some(&self.me) {
            self.check_conflicts(&transaction, job)?;
        }
        Ok(transaction)
    }

    /// Refuses edits that would fail on the current state.
    fn check_conflicts(&self, transaction: &Transaction, job: &Job) -> Result<(), Refusal> {
        let conflict = transaction
            .conflict(&*self.state, &job.registry, job.now)
            .unwrap_or_else(|error| fatal::stop(error));
        let Some(conflict) = conflict else { return Ok(()) };

        // Only the ledger can end a complete proposal for good. If it were refused here, its payer
        // could fund it at will.
        if conflict.kind() == "shortfall" && self.is_complete_proposal(&transaction.id) {
            return Ok(());
        }

        // A transaction that was committed a moment ago may conflict with itself.
        if self.is_committed(transaction.id) {
            return Err(Refusal::AlreadyCommitted);
        }
        Err(conflict)
    }

    fn is_complete_proposal(&self, id: &Hash) -> bool {
        let Some(proposals) = &self.proposals else { return false };
        proposals.get(id).is_some_and(|proposal| proposal.is_complete())
    }

    fn is_committed(&self, id: Hash) -> bool {
        self.are_committed(&[id]) == [true]
    }

    fn are_committed(&self, ids: &[Hash]) -> Vec<bool> {
        // If the ledger cannot be read, no answer would be true, so the node stops.
        (self.are_committed)(ids).unwrap_or_else(|error| fatal::stop(error))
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
