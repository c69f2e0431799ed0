//! The Verifiers: threads that check signatures for all other actors.
//!
//! There is one for each core, for many transactions and for the largest frames. Small work is done
//! by a [`NearVerifier`] on the caller's own thread. So a vote never waits behind transactions, and
//! a single transaction waits for no other thread. Heavy transactions are checked aside: on one
//! blocking thread for each organisation.

use std::sync::Arc;

use actix::{Actor, Addr, Context, Handler, ResponseFuture, SyncArbiter, SyncContext};
use minidlt_config::tls::Validity;
use minidlt_protocol::{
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
    tls::check_ca,
};
use minidlt_storage::{
    fatal,
    ledger::reader::{ReadError, Reader},
    panics,
    proposals::ProposalStore,
};

/// Tells which transactions are already committed.
pub type AreCommitted = Arc<dyn Fn(&[Hash]) -> Result<Vec<bool>, ReadError> + Send + Sync>;

/// Looks transactions up in the ledger.
pub fn are_committed(reader: Reader) -> AreCommitted {
    Arc::new(move |ids| reader.contain(ids))
}

/// One of the threads. All have the same data.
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

/// For a check of what others sent that runs elsewhere than in a Verifier: a panic refuses it.
pub fn refuse_on_panic<T, E: From<Refusal>>(check: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
    panics::contain(check).unwrap_or_else(|_| Err(fault().into()))
}

fn fault() -> Refusal {
    Refusal::Malformed("checking it caused an internal error".into())
}

impl Verifier {
    pub fn new(me: Identity, network: Hash, members: Members, are_committed: AreCommitted) -> Self {
        Self { me, network, members, are_committed, state: Arc::new(Empty), proposals: None }
    }

    pub fn with_state(self, state: SharedReader, proposals: Arc<ProposalStore>) -> Self {
        Self { state, proposals: Some(proposals), ..self }
    }

    /// Starts this many threads behind one address.
    pub fn start(self, threads: usize) -> Addr<Self> {
        SyncArbiter::start(threads, move || self.clone())
    }

    fn open_contained(&self, open: &Open) -> Result<CheckedContent, MessageError> {
        panics::contain(|| self.open(open, clock::now())).unwrap_or(Ok(CheckedContent::Panic))
    }

    /// After a panic each transaction is checked by itself, so that only the one which causes it is
    /// refused.
    fn verify_contained(
        &self,
        request: VerifyTransactions,
    ) -> Vec<Result<SharedTransaction, Refusal>> {
        let VerifyTransactions { transactions, gateway, rules, payer, is_aside } = request;
        let verify = |transactions: &[TransactionBytes]| {
            panics::contain(|| {
                self.verify_all(transactions, gateway.as_ref(), rules, payer.as_ref(), is_aside)
            })
        };
        verify(&transactions).unwrap_or_else(|_| {
            transactions
                .chunks(1)
                .flat_map(|one| verify(one).unwrap_or_else(|_| vec![Err(fault())]))
                .collect()
        })
    }

    fn open(
        &self,
        Open { frame, connected }: &Open,
        now: Timestamp,
    ) -> Result<CheckedContent, MessageError> {
        let network = &self.network;
        let height = self.members.head().height.next();
        let peers = self.members.peers();
        let (sent, content) =
            Message::open(frame, network, (&peers, height), &self.me, connected, now)?;
        self.members.clocks().heard(connected, sent, now);
        Ok(match content {
            Content::Pool(pool) => CheckedContent::Pool(pool),
            Content::Endorsement(endorsement) => {
                let bad = |reason| MessageError::Endorsement { sender: connected.clone(), reason };
                CheckedContent::Endorsement(endorsement.check().map_err(bad)?)
            }
            Content::Consensus(consensus) => {
                let Some(validators) = self.members.validators_at(consensus.height()) else {
                    return Ok(CheckedContent::Ahead);
                };
                let held = consensus.verify(network, &validators);
                let bad = |reason| MessageError::Content { sender: connected.clone(), reason };
                CheckedContent::Consensus(held.map_err(bad)?)
            }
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

    fn verify_all(
        &self,
        transactions: &[TransactionBytes],
        gateway: Option<&Identity>,
        rules: Rules,
        payer: Option<&Payer>,
        is_aside: bool,
    ) -> Vec<Result<SharedTransaction, Refusal>> {
        let now = match rules {
            Rules::InBlock(created) => created,
            Rules::Submitted | Rules::Proposed | Rules::Endorsing => {
                self.members.ledger_clock().now
            }
        };
        let registry = self.members.registry();
        let parsed: Vec<Result<Transaction, Refusal>> =
            transactions.iter().map(|bytes| self.parse(bytes)).collect();
        let ids: Vec<Hash> = parsed.iter().flatten().map(|transaction| transaction.id).collect();
        // If the ledger cannot be read, no answer would be true, so the node stops.
        let mut committed =
            (self.are_committed)(&ids).unwrap_or_else(|error| fatal::stop(error)).into_iter();
        let check = |verified: Result<Verified<Transaction>, Refusal>| {
            let transaction = Arc::new(verified?);
            if !matches!(rules, Rules::InBlock(_)) {
                transaction.check_change(&registry, now)?;
                check_ca(&transaction, &registry)?;
                // Only here: other nodes may be a block ahead or behind, and must take what the
                // gateway took.
                if gateway == Some(&self.me) {
                    self.check_conflicts(&transaction, &registry, now)?;
                }
            }
            Ok(transaction)
        };
        let mut together = Vec::new();
        let look = |parsed: Result<Transaction, Refusal>| {
            let transaction = parsed?;
            // This check comes first, because a committed transaction stays committed. Its author
            // may ask again after it has expired, or after losing the right to submit it.
            if committed.next() == Some(true) {
                return Err(Refusal::AlreadyCommitted);
            }
            self.look(&transaction, gateway, rules, (&registry, now))?;
            let weight = transaction.weight(&registry);
            let Some(sender) = payer.filter(|_| weight != Weight::Light) else {
                together.push(transaction);
                return Ok(None);
            };
            let shares = self.members.cpu_shares();
            let mut payer = sender.clone();
            // Honest nodes pass on everybody's proposals, and one that is here already is not
            // checked again.
            if rules == Rules::Proposed && sender.is_relayed {
                transaction.verify_all_signatures(&registry)?;
                payer = shares.payer_of_proposal(
                    &transaction.id,
                    &transaction.author.organisation,
                    sender,
                );
            }
            if weight == Weight::Heavy && !is_aside {
                return shares.admit(&payer).and(Err(DEFERRED));
            }
            shares.admit(&payer)?;
            if rules == Rules::Proposed {
                shares.note_checked_proposal(transaction.id);
            }
            shares
                .check(&payer, transaction, &registry, |one| check(one.verify(&registry)))
                .map(Some)
        };
        let looked: Vec<Result<Option<SharedTransaction>, Refusal>> =
            parsed.into_iter().map(look).collect();
        let mut verified = Transaction::verify_each(together, &registry).into_iter().map(check);
        looked
            .into_iter()
            .filter_map(|looked| looked.transpose().or_else(|| verified.next()))
            .collect()
    }

    /// What was committed before a recovery stays committed, though it is signed for another id.
    fn parse(&self, bytes: &TransactionBytes) -> Result<Transaction, Refusal> {
        let parsed = Transaction::parse(bytes.clone(), &self.network);
        if let Err(Refusal::WrongNetwork { .. }) = parsed {
            let (signed, body) = open(bytes.as_slice())?;
            let id = id_of(&body.network, &signed.body);
            if (self.are_committed)(&[id]).unwrap_or_else(|error| fatal::stop(error)) == [true] {
                return Err(Refusal::AlreadyCommitted);
            }
        }
        parsed
    }

    /// Refuses edits that would fail now.
    fn check_conflicts(
        &self,
        transaction: &Transaction,
        registry: &Registry,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        let conflict = transaction
            .conflict(&*self.state, registry, now)
            .unwrap_or_else(|error| fatal::stop(error));
        let Some(conflict) = conflict else { return Ok(()) };
        // Only the ledger can end a complete proposal for good. If it were refused here, its payer
        // could fund it at will.
        let is_complete = |proposals: &Arc<ProposalStore>| {
            proposals.get(&transaction.id).is_some_and(|it| it.is_complete())
        };
        if conflict.kind() == "shortfall" && self.proposals.as_ref().is_some_and(is_complete) {
            return Ok(());
        }
        // It may be in conflict with itself, if it was committed a moment ago.
        let committed =
            (self.are_committed)(&[transaction.id]).unwrap_or_else(|error| fatal::stop(error));
        Err(if committed == [true] { Refusal::AlreadyCommitted } else { conflict })
    }

    /// Makes the cheap checks that need the registry. They come before the signatures.
    fn look(
        &self,
        transaction: &Transaction,
        gateway: Option<&Identity>,
        rules: Rules,
        (registry, now): (&Registry, Timestamp),
    ) -> Result<(), Refusal> {
        transaction.check_time(now)?;
        transaction.authorise(registry, gateway)?;
        // Another gateway asks for an endorsement that this organisation need not give. Refuse it
        // before the costly checks.
        let asked =
            matches!(rules, Rules::Endorsing) && gateway.is_some_and(|gateway| *gateway != self.me);
        let own = &self.me.organisation;
        if asked
            && !transaction.lacks_a_peer_of(own, registry)
            && !transaction.absent_hosts(registry).contains(own)
        {
            return Err(Refusal::NotNeeded(own.clone()));
        }
        Ok(())
    }
}

impl Actor for Verifier {
    type Context = SyncContext<Self>;
}

impl Handler<Open> for Verifier {
    type Result = Result<CheckedContent, MessageError>;

    fn handle(&mut self, open: Open, _: &mut Self::Context) -> Self::Result {
        self.open_contained(&open)
    }
}

impl Handler<VerifyTransactions> for Verifier {
    type Result = Vec<Result<SharedTransaction, Refusal>>;

    fn handle(&mut self, request: VerifyTransactions, _: &mut Self::Context) -> Self::Result {
        self.verify_contained(request)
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

    fn handle(&mut self, open: Open, _: &mut Self::Context) -> Self::Result {
        self.0.open_contained(&open)
    }
}

impl Handler<VerifyTransactions> for NearVerifier {
    type Result = ResponseFuture<Vec<Result<SharedTransaction, Refusal>>>;

    fn handle(&mut self, request: VerifyTransactions, _: &mut Self::Context) -> Self::Result {
        let Some(payer) = request.payer.clone().filter(|_| request.is_aside) else {
            return Box::pin(std::future::ready(self.0.verify_contained(request)));
        };
        let verifier = self.0.clone();
        let count = request.transactions.len();
        Box::pin(async move {
            let _first = verifier.members.cpu_shares().queue(&payer).await;
            let checked = blocking::run(move || verifier.verify_contained(request)).await;
            checked.unwrap_or_else(|_stopping| vec![Err(DEFERRED); count])
        })
    }
}
