//! Endorsement by peers: the messages between nodes, and the rules by which a gateway collects
//! endorsements.
//!
//! A transaction may need endorsements of certain organisations: signatures of their peers, which
//! have checked it against their own state and their operators' rules. The gateway proposes the
//! transaction to peers. Each answers with a signature over the transaction's id, or with a reason
//! for refusing. Once the policies are met, the gateway submits the transaction. Every node checks
//! the endorsements again, so nobody has to trust the gateway.
//!
//! ```text
//! organisations whose  ─▶ ask one peer of each, ──▶ endorsed: policies met? ── yes ──▶ Complete
//! peer must endorse       all at the same time  ──▶ refused, disconnected, silent ──▶ the organisation's next peer
//!                                                   no peer left                  ──▶ Hopeless, with the reason
//! ```

mod absentees;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    block::SharedTransaction,
    codec,
    contract::{Invocation, explain_call},
    crypto::{PublicKey, Signature},
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES, MAX_REFUSAL_BYTES},
    private::WithContent,
    registry::{NodeRole, Registry},
    state::{StateError, StateReader},
    transaction::{Effect, Endorsement, Refusal, Transaction, TransactionBytes},
    types::{Hash, Identity, Name},
};

/// The content of a message between a gateway and a peer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EndorsementContent {
    /// Asks a node to endorse these transactions, each encoded.
    Propose(Vec<TransactionBytes>),
    /// Asks a node to endorse these transactions with private records, and to hold their contents.
    ProposePrivate(Vec<WithContent>),
    /// Answers, each sent as soon as it is known. So one request may get several messages.
    Answers(Vec<Answer>),
}

/// The answer for one transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Answer {
    pub id: Hash,
    pub verdict: Verdict,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Verdict {
    /// The signature of the answering node over the id.
    Endorsed(Signature),
    Refused(Reason),
}

/// Why a node does not endorse a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reason {
    /// A stable name, as [`Refusal::kind`] gives it.
    pub kind: String,
    /// A sentence for people.
    pub reason: String,
}

impl Reason {
    /// `reason` is clipped, because it may quote the input of others.
    pub fn new(kind: &str, reason: &str) -> Self {
        Self { kind: kind.to_owned(), reason: codec::clip(reason) }
    }
}

impl From<&Refusal> for Reason {
    fn from(refusal: &Refusal) -> Self {
        match refusal {
            // The reason is redacted, because the gateway may not belong to a holder.
            Refusal::Private(refused) => Self::new(refusal.kind(), &refused.redacted()),
            _ => Self::new(refusal.kind(), &refusal.to_string()),
        }
    }
}

/// Why a message about endorsements is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EndorsementError {
    #[error("{0} transactions, at most {MAX_PROPOSED} are taken in one message")]
    Count(usize),
    #[error("{0} bytes of transactions, at most {MAX_PROPOSED_BYTES} are taken in one message")]
    Bytes(usize),
    #[error("a reason of {0} bytes, at most {MAX_REFUSAL_BYTES} are taken")]
    Reason(usize),
}

impl EndorsementContent {
    /// Refuses a message that exceeds the bounds, before its content is used.
    pub fn check(self) -> Result<Self, EndorsementError> {
        let count = match &self {
            Self::Propose(transactions) => transactions.len(),
            Self::ProposePrivate(private) => private.len(),
            Self::Answers(answers) => answers.len(),
        };
        if !(1..=MAX_PROPOSED).contains(&count) {
            return Err(EndorsementError::Count(count));
        }

        match &self {
            Self::Propose(transactions) => {
                let bytes = transactions.iter().map(|one| one.as_slice().len()).sum();
                if bytes > MAX_PROPOSED_BYTES {
                    Err(EndorsementError::Bytes(bytes))
                } else {
                    Ok(self)
                }
            }
            Self::ProposePrivate(private) => {
                let bytes = private.iter().map(WithContent::size).sum();
                if bytes > MAX_PROPOSED_BYTES {
                    Err(EndorsementError::Bytes(bytes))
                } else {
                    Ok(self)
                }
            }
            Self::Answers(answers) => {
                let reasons = answers.iter().filter_map(|answer| match &answer.verdict {
                    Verdict::Refused(Reason { kind, reason }) => Some(kind.len() + reason.len()),
                    Verdict::Endorsed(_) => None,
                });
                match reasons.max() {
                    Some(longest) if longest > MAX_REFUSAL_BYTES => {
                        Err(EndorsementError::Reason(longest))
                    }
                    _ => Ok(self),
                }
            }
        }
    }
}

/// The state of a request to one node.
#[derive(Debug, Clone, PartialEq, Eq)]
enum PeerState {
    Waiting,
    /// The node did not answer in time. A late answer is still accepted.
    Silent,
    Endorsed,
    Refused(Reason),
    Lost,
    /// The node seems to lack the last block: it signed with its former key, or refused for a
    /// reason that depends on its ledger. It may be asked once more.
    Behind(Reason),
}

/// Why an endorsement is ignored. Counted in `messages_refused`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum BadEndorsement {
    /// The signature of an endorsement does not hold. Its sender runs another version, or lies: ask
    /// its operator.
    #[error("its signature does not hold")]
    Signature,
    /// A node endorsed with its previous key, and is asked again, or another of its organisation.
    /// Unless its key was replaced just then, find out why it is behind.
    #[error("it signed with a key that was replaced")]
    FormerKey,
}

impl BadEndorsement {
    /// A stable name for answers and counters.
    pub fn kind(self) -> &'static str {
        match self {
            Self::Signature => "bad-endorsement",
            Self::FormerKey => "former-key",
        }
    }
}

/// What a node answered instead of an endorsement. Shown to the submitter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerRefusal {
    pub peer: Identity,
    pub reason: Reason,
}

/// Most peers that an error names with the reasons why they did not endorse a transaction.
const PEERS_NAMED: usize = 8;

/// Returns those of the answers that an error names.
pub fn named_answers(answers: &[PeerRefusal]) -> &[PeerRefusal] {
    &answers[..answers.len().min(PEERS_NAMED)]
}

/// Completes the text of a gateway's refusal with the answers of the peers that it has asked.
pub fn explain_refusal(refusal: &str, answers: &[PeerRefusal]) -> String {
    let answers = named_answers(answers);
    if answers.is_empty() {
        return refusal.to_owned();
    }

    // The missing signature is then only a consequence, and sending it again cannot help.
    if let Some(answer) = answers.iter().find(|answer| answer.reason.kind == "record-does-not-fit")
    {
        let organisation = &answer.peer.organisation;
        let reason = answer.reason.reason.trim_end_matches('.');
        return format!(
            "{organisation} refuses the record: {reason}; correct it before you send it again"
        );
    }

    let reasons: Vec<_> =
        answers.iter().map(|answer| format!("{}: {}", answer.peer, answer.reason.reason)).collect();
    format!("{refusal}. Of those who could endorse it, {}", reasons.join("; "))
}

/// The next step for a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Wait for the nodes that were asked, after asking these as well.
    Ask(Vec<Identity>),
    /// The transaction has all endorsements that it needs.
    Complete(SharedTransaction),
    /// The policies cannot be met, even if every node that can still be asked endorses. Names what
    /// would be missing.
    Unsatisfiable(Refusal),
}

/// The collection of endorsements for one transaction.
pub struct Collection {
    submitted: SharedTransaction,
    /// The submitted transaction with the endorsements collected so far. Use it only to evaluate
    /// policies: its `bytes` lack those endorsements.
    transaction: Transaction,
    asked: BTreeMap<Identity, PeerState>,
    /// Nodes that were asked a second time, because they seemed to lack the last block.
    asked_again: BTreeSet<Identity>,
    /// Nodes that were asked only so that they have the content.
    optional: BTreeSet<Identity>,
}

impl Collection {
    /// Starts collecting for a transaction that has valid signatures and lacks nothing but
    /// endorsements.
    pub fn new(transaction: &SharedTransaction) -> Self {
        let submitted = transaction.clone();
        let transaction = Transaction::clone(transaction);
        Self {
            submitted,
            transaction,
            asked: BTreeMap::new(),
            asked_again: BTreeSet::new(),
            optional: BTreeSet::new(),
        }
    }

    /// Whether an answer of this node is still accepted.
    pub fn expects(&self, peer: &Identity) -> bool {
        matches!(
            self.asked.get(peer),
            Some(PeerState::Waiting | PeerState::Silent | PeerState::Behind(_))
        )
    }

    /// The nodes whose answers are still accepted.
    pub fn expected(&self) -> impl Iterator<Item = &Identity> {
        self.asked.keys().filter(|peer| self.expects(peer))
    }

    /// Takes the answer of a node. The caller has checked [`Self::expects`]. An error means that
    /// the signature is bad; the endorsement is then ignored.
    pub fn answered(
        &mut self,
        peer: &Identity,
        verdict: Verdict,
        registry: &Registry,
    ) -> Result<(), BadEndorsement> {
        let (asked, taken) = match verdict {
            // The words come from another node and are shown to people, so they are clipped here,
            // too.
            Verdict::Refused(Reason { kind, reason }) => {
                let reason = Reason::new(&codec::clip(&kind), &reason);
                let may_learn = is_by_ledger(&reason.kind) && !self.asked_again.contains(peer);
                (
                    if may_learn { PeerState::Behind(reason) } else { PeerState::Refused(reason) },
                    Ok(()),
                )
            }
            Verdict::Endorsed(_) if self.optional.contains(peer) => (PeerState::Endorsed, Ok(())),
            Verdict::Endorsed(signature) => match self.check(peer, &signature, registry) {
                Ok(()) => {
                    self.add(Endorsement { endorser: peer.clone(), signature });
                    (PeerState::Endorsed, Ok(()))
                }
                Err(bad) => {
                    let reason = Reason::new(bad.kind(), &bad.to_string());
                    let may_learn =
                        bad == BadEndorsement::FormerKey && !self.asked_again.contains(peer);
                    (
                        if may_learn {
                            PeerState::Behind(reason)
                        } else {
                            PeerState::Refused(reason)
                        },
                        Err(bad),
                    )
                }
            },
        };

        // The timeout of a late answer has passed already. Without this call, a node that is behind
        // would never be asked again.
        if self.asked.insert(peer.clone(), asked) == Some(PeerState::Silent) {
            self.silent(peer);
        }
        taken
    }

    fn check(
        &self,
        peer: &Identity,
        signature: &Signature,
        registry: &Registry,
    ) -> Result<(), BadEndorsement> {
        let statement = self.transaction.statement();
        let made_by = |key: PublicKey| key.verify(&statement, signature).is_ok();
        if registry.key_of(peer).is_some_and(made_by) {
            return Ok(());
        }

        let former = registry.active_node(peer).and_then(|node| node.former_key);
        if former.is_some_and(|former| made_by(former.public_key)) {
            Err(BadEndorsement::FormerKey)
        } else {
            Err(BadEndorsement::Signature)
        }
    }

    /// Adds an endorsement, and removes an earlier one of the same endorser.
    fn add(&mut self, endorsement: Endorsement) {
        let endorsements = &mut self.transaction.endorsements;
        endorsements.retain(|one| one.endorser != endorsement.endorser);
        endorsements.push(endorsement);
    }

    /// Adds those endorsements of a resubmitted copy that this transaction still needs. Returns
    /// whether there were any.
    pub fn merge(&mut self, again: &SharedTransaction, registry: &Registry) -> bool {
        let mut missing = self.transaction.missing_signers(registry);
        let before = self.transaction.endorsements.len();
        // Unneeded endorsements are left out: the number of endorsements is limited, and they could
        // displace needed ones.
        for Endorsement { endorser, signature } in &again.endorsements {
            let is_asked = |(of, role): &(Name, _)| {
                endorser.organisation == *of && registry.has_role(endorser, *role)
            };
            if missing.iter().any(is_asked)
                && self.transaction.signed_by().all(|signer| signer != endorser)
            {
                self.add(Endorsement { endorser: endorser.clone(), signature: *signature });
                missing = self.transaction.missing_signers(registry);
            }
        }
        self.transaction.endorsements.len() > before
    }

    /// Records that the time for this node's answer is over. A node that seemed to lack the last
    /// block has had time to catch up: it may now be asked a second time.
    pub fn silent(&mut self, peer: &Identity) {
        if matches!(self.asked.get(peer), Some(PeerState::Behind(_)))
            && self.asked_again.insert(peer.clone())
        {
            self.asked.remove(peer);
        }
        self.gave_up(peer, PeerState::Silent);
    }

    /// Records that the connection with this node ended.
    pub fn lost(&mut self, peer: &Identity) {
        self.gave_up(peer, PeerState::Lost);
    }

    fn gave_up(&mut self, peer: &Identity, why: PeerState) {
        if let Some(asked) = self.asked.get_mut(peer).filter(|asked| **asked == PeerState::Waiting)
        {
            *asked = why;
        }
    }

    /// Returns the next step. `can_be_asked` is true for this node itself and for connected ones.
    /// `me` is asked first.
    pub fn next(
        &mut self,
        registry: &Registry,
        me: &Identity,
        can_be_asked: impl Fn(&Identity) -> bool,
    ) -> Next {
        if self.transaction.check_collected(registry).is_ok() {
            let endorsed =
                Transaction::endorsed(&self.submitted, &self.transaction.endorsements, registry);
            return endorsed
                .map_or_else(Next::Unsatisfiable, |endorsed| Next::Complete(endorsed.into()));
        }

        let mut ask = Vec::new();
        // The best case: a peer endorses for each organisation that can still answer.
        let mut hoped = self.transaction.clone();
        for organisation in &peers_wanted(&self.transaction, registry) {
            let being = |is: fn(&PeerState) -> bool| {
                peers_of(registry, organisation).find(|peer| self.asked.get(peer).is_some_and(is))
            };
            let hope = match being(|state| matches!(state, PeerState::Waiting)) {
                Some(waiting) => Some(waiting),
                None => {
                    let candidate = self.candidate(registry, organisation, me, &can_be_asked);
                    ask.extend(candidate.clone());
                    candidate.or_else(|| {
                        being(|state| matches!(state, PeerState::Silent | PeerState::Behind(_)))
                    })
                }
            };
            hoped.endorsements.extend(hope.map(as_if_signed));
        }

        if let Err(refusal) = hoped.check_collected(registry) {
            return Next::Unsatisfiable(refusal);
        }

        ask.extend(self.invite(registry, me, &can_be_asked));
        self.asked.extend(ask.iter().map(|peer| (peer.clone(), PeerState::Waiting)));
        Next::Ask(ask)
    }

    /// A peer of the organisation that was not asked yet. The transaction's id selects it, which
    /// spreads the load.
    fn candidate(
        &self,
        registry: &Registry,
        organisation: &Name,
        me: &Identity,
        can_be_asked: &impl Fn(&Identity) -> bool,
    ) -> Option<Identity> {
        let free = peers_of(registry, organisation)
            .filter(|peer| !self.asked.contains_key(peer) && can_be_asked(peer));
        let free: Vec<Identity> = free.collect();
        let turn = usize::from(self.transaction.id.as_bytes()[0]).checked_rem(free.len())?;
        free.iter().find(|peer| *peer == me).or_else(|| free.get(turn)).cloned()
    }

    /// The policy that is not met yet, regardless of answers to come.
    pub fn lacking(&self, registry: &Registry) -> Option<Refusal> {
        self.transaction.check_collected(registry).err()
    }

    /// Lists the nodes that did not endorse, with their reasons. For organisations whose peer is
    /// still missing, also those that could not be asked. A node that may still answer is listed
    /// only if `time_is_over`.
    pub fn said(
        &self,
        registry: &Registry,
        can_be_asked: impl Fn(&Identity) -> bool,
        time_is_over: bool,
    ) -> Vec<PeerRefusal> {
        let asked = self.asked.iter().filter_map(|(peer, asked)| {
            let reason = match asked {
                _ if self.optional.contains(peer) => return None,
                PeerState::Endorsed => return None,
                PeerState::Waiting if !time_is_over => return None,
                PeerState::Waiting | PeerState::Silent => {
                    Reason::new("no-answer", "it did not answer in time")
                }
                PeerState::Lost => Reason::new("lost", "the connection with it ended"),
                PeerState::Behind(reason) | PeerState::Refused(reason) => reason.clone(),
            };
            Some(PeerRefusal { peer: peer.clone(), reason })
        });

        let wanted = peers_wanted(&self.transaction, registry);
        let wanted = wanted.iter().flat_map(|organisation| peers_of(registry, organisation));
        let not_asked = wanted.filter(|peer| !self.asked.contains_key(peer) && !can_be_asked(peer));
        let why = |peer: &Identity| {
            if registry.nodes.get(peer).is_some_and(|node| node.address.is_empty()) {
                "it is not connected: it only dials out, so this node needs an address that it can \
                 reach"
            } else {
                "it is not connected"
            }
        };
        let not_asked = not_asked
            .map(|peer| PeerRefusal { reason: Reason::new("not-connected", why(&peer)), peer });

        asked.chain(not_asked).collect()
    }
}

/// Whether the policies would be met if a peer of each organisation that must endorse the
/// transaction did. Peers endorse no change of a contract.
pub fn lacks_only_peers(transaction: &Transaction, registry: &Registry) -> bool {
    let mut hoped = transaction.clone();
    if !matches!(transaction.effect, Effect::Contract(_)) {
        let peers = peers_wanted(transaction, registry)
            .into_iter()
            .filter_map(|name| peers_of(registry, &name).next());
        hoped.endorsements.extend(peers.map(as_if_signed));
    }
    hoped.explain(registry).iter().all(|(_, policy)| policy.met)
}

/// Removes a transaction's withdrawn endorsements. A transaction that needs them is returned
/// unchanged, so that its refusal names the cause.
pub fn without_withdrawn(
    transaction: SharedTransaction,
    state: &dyn StateReader,
    registry: &Registry,
) -> Result<SharedTransaction, StateError> {
    let left = transaction.not_withdrawn(&transaction.endorsements, state, registry)?;
    if left.len() < transaction.endorsements.len()
        && let Ok(stripped) = Transaction::endorsed(&transaction, &left, registry)
        && lacks_only_peers(&stripped, registry)
    {
        return Ok(stripped.into());
    }
    Ok(transaction)
}

/// Whether the policies would be met if everybody signed who may, except these people.
pub fn is_meetable_without(
    transaction: &Transaction,
    declined: &[&Identity],
    registry: &Registry,
) -> bool {
    let missing = transaction.missing_signers(registry);
    let mut hoped = transaction.clone();
    let helps = |user: &&Identity| {
        missing.iter().any(|(organisation, role)| {
            *organisation == user.organisation && registry.has_role(user, *role)
        }) && !declined.contains(user)
            && transaction.signed_by().all(|signer| signer != *user)
    };

    hoped.endorsements.extend(registry.users.keys().filter(helps).cloned().map(as_if_signed));
    lacks_only_peers(&hoped, registry)
}

/// The signers of a call, and a peer of each organisation whose node will still endorse it by
/// itself.
pub fn with_peers(
    mut signers: Vec<Identity>,
    call: &Invocation,
    registry: &Registry,
) -> Vec<Identity> {
    let missing = |signers: &[Identity]| -> BTreeSet<_> {
        explain_call(call, signers, registry)
            .iter()
            .flat_map(|(_, policy)| policy.missing_signers())
            .collect()
    };

    for wanted in missing(&signers) {
        // Like a real collection, this adds no more peers once the policies are met.
        if wanted.1 == NodeRole::Peer.into() && missing(&signers).contains(&wanted) {
            signers.extend(peers_of(registry, &wanted.0).next());
        }
    }
    signers
}

/// The organisations whose peer must still endorse the transaction.
fn peers_wanted(transaction: &Transaction, registry: &Registry) -> BTreeSet<Name> {
    let missing = transaction.missing_signers(registry).into_iter();
    missing
        .filter(|(_, role)| *role == NodeRole::Peer.into())
        .map(|(organisation, _)| organisation)
        .collect()
}

fn peers_of<'a>(
    registry: &'a Registry,
    organisation: &'a Name,
) -> impl Iterator<Item = Identity> + 'a {
    let peers = registry.nodes.values().filter(move |node| {
        node.organisation == *organisation
            && node.standing.is_active()
            && node.roles.contains(&NodeRole::Peer)
    });
    peers.map(|node| node.identity())
}

/// An endorsement with an invalid signature, for testing whether a policy would be met. Must not
/// leave this module.
fn as_if_signed(endorser: Identity) -> Endorsement {
    Endorsement { endorser, signature: Signature::from_bytes([0; 64]) }
}

/// Whether a refusal of this kind may merely mean that the node lacks a block that the gateway has.
fn is_by_ledger(kind: &str) -> bool {
    const KINDS: [&str; 22] = [
        "bad-endorsement",
        "bad-reference",
        "bad-signature",
        "contract-not-active",
        "endorsement-not-needed",
        "gateway-not-permitted",
        "key-replaced",
        "not-an-invoker",
        "not-ready",
        "private-not-here",
        "record-does-not-fit",
        "record-type-suspended",
        "role-missing",
        "rules-too-old",
        "type-not-private",
        "unfit-holder",
        "unknown-author",
        "unknown-contract",
        "unknown-function",
        "unknown-record-type",
        "wrong-holders",
        "wrong-readers",
    ];
    KINDS.contains(&kind)
}
