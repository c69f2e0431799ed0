//! One proposal: a signed transaction that waits for the endorsements of people. Each change makes
//! a new value.
//!
//! A *note* is a signed remark, decline or notice of replacement. A *bare* transaction has no
//! endorsements. A node's *tenants* are its own organisation and those that it hosts. A *share*
//! gives a private record to a further organisation. A *secret* is the value with which holders
//! hash the keys of their private records.

use std::{slice, sync::Arc};

use serde::{Deserialize, Serialize};

use super::{
    Ending, MAX_NOTES, MAX_NOTES_OF_ORGANISATION, NotKept, NoteKind, NoteRefused, Outcome,
    ProposalDigest, SignedNote, ending::is_passing, is_final,
};
use crate::{
    block::SharedTransaction,
    codec,
    endorsement::{is_meetable_without, lacks_only_peers},
    merkle,
    private::{PrivateRecord, PrivateRefused},
    registry::{MemberStatus, Registry, SignerRole, Tenants},
    state::{ExecutionResult, StateError, StateReader},
    transaction::{Endorsement, Refusal, Transaction, TransactionBytes, open},
    types::{Hash, Height, Identity, Name, Timestamp},
    withdrawal::Mark,
    withdrawal::WithdrawalRefused,
};

/// Signatures of people: of which organisation, and in which role.
type People = Vec<(Name, SignerRole)>;

#[derive(Debug, Clone)]
pub struct Proposal {
    state: State,
    /// The oldest first.
    notes: Vec<SignedNote>,
    /// Whom the policies ask for besides the author, whether they have signed or not.
    asked: People,
    /// The size that was charged when the proposal arrived or was loaded. It stays the same, so
    /// that no later change fails for lack of room.
    bytes: usize,
}

#[derive(Debug, Clone)]
enum State {
    Waiting(Waiting),
    /// The transaction is invalid on this ledger, but may become valid again: its author may be
    /// suspended, or the ledger may be an old copy.
    Dormant(Arc<Transaction>),
    /// The proposal has ended. Its signatures were valid when it arrived, but may no longer be.
    Ended(Arc<Transaction>, Ending),
}

/// A waiting transaction with the results of its policies. The results are cached, so that listing
/// thousands of proposals evaluates no policy.
#[derive(Debug, Clone)]
struct Waiting {
    transaction: SharedTransaction,
    missing: People,
    is_complete: bool,
    /// The registry against which the transaction was verified.
    registry: Arc<Registry>,
}

/// A proposal on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoredProposal {
    pub transaction: TransactionBytes,
    pub notes: Vec<SignedNote>,
    pub asked: People,
    pub ending: Option<Ending>,
}

impl Proposal {
    /// Creates a proposal from a transaction without endorsements. Refuses a transaction that needs
    /// no further person's signature, or that cannot be proposed.
    pub fn new(transaction: SharedTransaction, registry: &Arc<Registry>) -> Result<Self, NotKept> {
        if transaction.restatement().is_some() {
            let what = "a proposal would not show the extracts of a restatement; pass its file to \
                        the signers";
            return Err(Refusal::Malformed(what.into()).into());
        }

        // A share never waits for people, not even where the new holder has no peer now. Nobody may
        // see a secret.
        let private = transaction.private_records().first();
        let is_for_nodes = transaction.is_share() || private.is_some_and(PrivateRecord::is_secret);
        if is_for_nodes || lacks_only_peers(&transaction, registry) {
            return Err(NotKept::NotNeeded);
        }

        if let Some(holders) =
            transaction.holders().filter(|_| transaction.effect.edits().is_some())
        {
            let outsiders: Vec<_> = registry
                .users
                .keys()
                .filter(|user| !holders.contains(&user.organisation))
                .collect();
            if !is_meetable_without(&transaction, &outsiders, registry) {
                return Err(Refusal::from(PrivateRefused::Outsiders).into());
            }
        }

        Ok(Self::merged(&transaction, Vec::new(), Vec::new(), registry))
    }

    /// Builds a waiting proposal from `bare`, which has no endorsements. Adds the endorsements that
    /// a policy asks for and whose signatures are valid now. The result does not depend on their
    /// order.
    fn merged(
        bare: &SharedTransaction,
        mut endorsements: Vec<Endorsement>,
        notes: Vec<SignedNote>,
        registry: &Arc<Registry>,
    ) -> Self {
        endorsements.sort_by(|one, other| one.endorser.cmp(&other.endorser));
        let asked = missing_people(bare, registry);
        let mut transaction = bare.clone();
        let mut missing = asked.clone();

        for endorsement in endorsements {
            // An endorsement that no policy asks for would only take the room of needed ones.
            if is_among(&endorsement.endorser, &missing, registry)
                && !has_signed(&endorsement.endorser, &transaction)
            {
                let all =
                    [transaction.endorsements.as_slice(), slice::from_ref(&endorsement)].concat();
                // The signer may have got another key since.
                if let Ok(endorsed) = Transaction::endorsed(&transaction, &all, registry) {
                    transaction = endorsed.into();
                    missing = missing_people(&transaction, registry);
                }
            }
        }

        let is_complete = lacks_only_peers(&transaction, registry);
        let state = State::Waiting(Waiting {
            transaction,
            missing,
            is_complete,
            registry: registry.clone(),
        });
        Self { state, notes, asked, bytes: bare.proposal_size(registry) }
    }

    /// Restores a stored proposal, and verifies it again unless it had ended. Loading never ends a
    /// proposal, because the ledger may not have caught up.
    pub fn load(
        stored: StoredProposal,
        network: &Hash,
        registry: &Arc<Registry>,
        now: Timestamp,
    ) -> Result<Self, Refusal> {
        let StoredProposal { transaction, notes, asked, ending } = stored;
        // A proposal from before a recovery has the id of the former network.
        let made_for = open(transaction.as_slice())?.1.network;
        let transaction = Transaction::parse(transaction, &made_for)?.with_schema_taken(registry);
        let dormant = Self {
            bytes: transaction.size(),
            state: State::Dormant(transaction.into()),
            notes,
            asked,
        };

        if let Some(ending) = ending {
            return Ok(dormant.ended(ending));
        }

        let verified = dormant.verified_again(network, registry, now);
        let bytes = verified.transaction().proposal_size(registry);
        Ok(if verified.ending().is_none() { Self { bytes, ..verified } } else { dormant })
    }

    pub fn stored(&self) -> StoredProposal {
        let notes = self.notes.clone();
        let asked = self.asked.clone();
        let ending = self.ending().cloned();
        StoredProposal { transaction: self.transaction().bytes.clone(), notes, asked, ending }
    }

    /// Verifies the proposal against another registry. Endorsements that are no longer valid are
    /// dropped, so their signers are asked again.
    pub fn verified_again(&self, network: &Hash, registry: &Arc<Registry>, now: Timestamp) -> Self {
        let author = &self.transaction().author;
        let verified = divide(&self.transaction().bytes).and_then(|(bare, endorsements)| {
            let bare = Transaction::parse(bare, network)?
                .with_checks_of(self.transaction(), registry)
                .with_schema_taken(registry);
            bare.authorise(registry, None)?;
            let bare = bare.verify(registry)?;
            bare.check_change(registry, now)
                .err()
                .filter(is_final)
                .map_or(Ok((bare, endorsements)), Err)
        });

        let reason = match (verified, registry.users.get(author)) {
            (Ok((bare, endorsements)), _) => {
                let merged = Self::merged(&bare.into(), endorsements, self.notes.clone(), registry);
                return Self { bytes: self.bytes, ..merged }.settled(registry, now);
            }
            (Err(Refusal::WrongNetwork { .. }), _) => {
                "the network was recovered meanwhile; propose it anew".into()
            }
            (Err(_), Some(user)) if user.standing == MemberStatus::Revoked => {
                format!("its author {author} is revoked")
            }
            (Err(Refusal::BadSignature(_)), _) => Refusal::KeyReplaced(author.clone()).to_string(),
            (Err(refusal), _) if is_passing(&refusal) => {
                return Self { state: State::Dormant(self.unverified()), ..self.clone() };
            }
            (Err(refusal), _) => refusal.to_string(),
        };
        self.ended(Ending::new(Outcome::Failed, now, reason))
    }

    /// Returns the proposal with those of these endorsements added that count. A proposal that is
    /// not waiting stays unchanged.
    pub fn endorsed(
        &self,
        endorsements: &[Endorsement],
        registry: &Arc<Registry>,
    ) -> Result<Self, Refusal> {
        let is_news = |known: &&SharedTransaction| {
            endorsements.iter().any(|one| !known.endorsements.contains(one))
        };
        let Some(known) = self.waiting().filter(is_news) else { return Ok(self.clone()) };
        self.with_endorsements(known, [&known.endorsements, endorsements].concat(), registry)
    }

    fn with_endorsements(
        &self,
        known: &SharedTransaction,
        all: Vec<Endorsement>,
        registry: &Arc<Registry>,
    ) -> Result<Self, Refusal> {
        let bare = Transaction::endorsed(known, &[], registry)?;
        let mut merged = Self::merged(&bare.into(), all, self.notes.clone(), registry);
        // The author's signature and the records were not verified against `registry`, so the
        // earlier registry is kept.
        if let (State::Waiting(merged), State::Waiting(before)) = (&mut merged.state, &self.state) {
            merged.registry = before.registry.clone();
        }
        Ok(Self { bytes: self.bytes, ..merged })
    }

    /// Refuses a note that a person may not make now. This does not apply to a note that another
    /// node passes on: it was made earlier, when other signatures may have been missing.
    pub fn check_new_note(&self, signed: &SignedNote, registry: &Registry) -> Result<(), NotKept> {
        let SignedNote { note, .. } = signed;
        match (note.kind, self.ending()) {
            _ if self.notes.iter().any(|known| known.note == *note) => Ok(()),
            (NoteKind::Decline, Some(ending))
            | (NoteKind::Replace, Some(ending @ Ending { outcome: Outcome::Committed, .. }))
            | (_, Some(ending @ Ending { outcome: Outcome::Withdrawn, .. })) => {
                Err(NotKept::Ended(ending.reason.clone()))
            }
            (NoteKind::Decline, None) if !self.asks(&note.by, registry) => {
                Err(NoteRefused::NotAsked(note.by.clone()).into())
            }
            // The note would end the proposal, and the withdrawal that follows would be refused.
            (NoteKind::Replace, None) if !registry.rules.has_withdrawals() => {
                Err(NotKept::Refused(WithdrawalRefused::Rules(registry.rules).into()))
            }
            (NoteKind::Replace, None) if self.is_complete() => Err(NotKept::Complete),
            _ => Ok(()),
        }
    }

    /// Checks a note, and returns the proposal with the note added. `own` is this node's
    /// organisation.
    pub fn noted(
        &self,
        signed: &SignedNote,
        (network, own): (&Hash, &Name),
        registry: &Registry,
        now: Timestamp,
    ) -> Result<Self, NoteRefused> {
        let SignedNote { note, .. } = signed;
        let transaction = self.transaction();
        if self.notes.iter().any(|known| known.note == *note) {
            return Ok(self.clone());
        }

        note.check_form(&transaction.id)?;
        note.check_time(transaction.created, now)?;

        let by = &note.by;
        let organisation = &note.by.organisation;
        match note.kind {
            NoteKind::Decline
                if !is_among(by, &self.asked, registry)
                    || self.declined_by().any(|one| one == by) =>
            {
                return Err(NoteRefused::NotAsked(by.clone()));
            }
            NoteKind::Remark
                if let Some(other) = [organisation.into(), registry.tenants(own)]
                    .into_iter()
                    .find(|it| !self.is_party(*it)) =>
            {
                return Err(NoteRefused::NoParty(other.host.clone()));
            }
            NoteKind::Replace if *by != transaction.author => {
                return Err(NoteRefused::NotAuthor(transaction.author.clone()));
            }
            _ => {}
        }

        let alike =
            self.notes_of(note.kind).filter(|one| one.note.by.organisation == *organisation);
        if alike.count() >= MAX_NOTES_OF_ORGANISATION || self.notes.len() >= MAX_NOTES {
            return Err(NoteRefused::TooMany(organisation.clone()));
        }

        let user = registry.active_user(by);
        if !user.is_some_and(|user| signed.is_signed_by(&user.public_key, network, &transaction.id))
        {
            return Err(NoteRefused::Signature(by.clone()));
        }

        let mut noted = self.clone();
        noted.notes.insert(self.notes.partition_point(|known| known < signed), signed.clone());
        Ok(noted.settled(registry, now))
    }

    /// Ends the proposal if a note replaces it, or if its policies cannot be met without the people
    /// who declined.
    fn settled(self, registry: &Registry, now: Timestamp) -> Self {
        if let Some(replacement) = self.replacements().next().filter(|_| self.can_be_withdrawn()) {
            let reason = format!("replaced by proposal {replacement}");
            let is_known = self.ending().is_some_and(|ending| ending.reason == reason);
            return if is_known {
                self.clone()
            } else {
                self.ended(Ending::new(Outcome::Replaced, now, reason))
            };
        }

        let Some(transaction) = self.waiting() else { return self };
        // A decline takes back no signature.
        let declined: Vec<&Identity> =
            self.declined_by().filter(|one| !has_signed(one, transaction)).collect();
        if declined.is_empty() || is_meetable_without(transaction, &declined, registry) {
            return self;
        }

        let names = declined.iter().map(|one| one.to_string()).collect::<Vec<_>>().join(", ");
        self.ended(Ending::new(Outcome::Declined, now, format!("declined by {names}")))
    }

    /// Whether the proposal is waiting, and a node of this organisation is to be believed when it
    /// reports a decline. The notes themselves may no longer be valid, because keys and roles
    /// change. The author's organisation and any that must sign are believed, because they could
    /// stop the proposal anyway.
    pub fn can_be_stopped_by(&self, organisation: &Name, registry: &Registry) -> bool {
        let tenants = registry.tenants(organisation);
        let people: Vec<&Identity> =
            registry.users.keys().filter(|user| tenants.contains(&user.organisation)).collect();
        self.waiting().is_some_and(|transaction| {
            let is_asked = self.missing().iter().any(|(asked, _)| tenants.contains(asked));
            tenants.contains(&transaction.author.organisation)
                || (is_asked && !is_meetable_without(transaction, &people, registry))
        })
    }

    pub fn ended(&self, ending: Ending) -> Self {
        Self { state: State::Ended(self.unverified(), ending), ..self.clone() }
    }

    fn unverified(&self) -> Arc<Transaction> {
        match &self.state {
            State::Waiting(waiting) => Transaction::clone(&waiting.transaction).into(),
            State::Dormant(transaction) | State::Ended(transaction, _) => transaction.clone(),
        }
    }

    /// Ends the proposal with the result that the ledger has for it. `None` if it has already ended
    /// with that result.
    pub fn committed(
        &self,
        height: Height,
        result: &ExecutionResult,
        now: Timestamp,
    ) -> Option<Self> {
        let ending = match result.clone().readable() {
            ExecutionResult::Failed { reason } => Ending::new(
                Outcome::Failed,
                now,
                format!("block {height} has it as failed: {reason}"),
            ),
            _ => Ending::new(Outcome::Committed, now, format!("committed in block {height}")),
        };
        self.ending().is_none_or(|known| known.reason != ending.reason).then(|| self.ended(ending))
    }

    /// Ends the proposal if its transaction has expired. `None` if nothing changes.
    pub fn expired(&self, now: Timestamp) -> Option<Self> {
        let expires = self.transaction().expires;
        (self.ending().is_none() && expires < now).then(|| {
            self.ended(Ending::new(Outcome::Expired, expires, "it was not signed in time"))
        })
    }

    /// Whether the proposal can be withdrawn. A declined or replaced proposal can, too: the
    /// withdrawal destroys a content that was kept for its correction.
    pub fn can_be_withdrawn(&self) -> bool {
        matches!(self.outcome(), None | Some(Outcome::Declined | Outcome::Replaced))
    }

    pub fn withdrawn(&self, now: Timestamp) -> Result<Self, NotKept> {
        match self.ending().filter(|_| !self.can_be_withdrawn()) {
            None => {
                let reason = format!("withdrawn by {}", self.transaction().author.organisation);
                Ok(self.ended(Ending::new(Outcome::Withdrawn, now, reason)))
            }
            Some(Ending { outcome: Outcome::Withdrawn, .. }) => Ok(self.clone()),
            Some(ending) => Err(NotKept::Ended(ending.reason.clone())),
        }
    }

    /// Ends the proposal if the ledger marks its author's signature as withdrawn, and otherwise
    /// drops withdrawn endorsements. `None` if nothing changes.
    pub fn after_withdrawals(
        &self,
        reader: &(impl StateReader + ?Sized),
        registry: &Arc<Registry>,
        now: Timestamp,
    ) -> Result<Option<Self>, StateError> {
        if !self.can_be_withdrawn() {
            return Ok(None);
        }

        let transaction = self.transaction();
        Ok(
            match (
                transaction.withdrawal_mark(&transaction.author, reader, registry)?,
                self.waiting(),
            ) {
                // The note that names the replacement may come later.
                (Some(Mark::Replaced), _) => {
                    (self.outcome() != Some(Outcome::Replaced)).then(|| {
                        self.ended(Ending::new(
                            Outcome::Replaced,
                            now,
                            "replaced by its author or a colleague",
                        ))
                    })
                }
                (Some(_), _) => self.withdrawn(now).ok(),
                (None, Some(known)) => {
                    match known.not_withdrawn(&known.endorsements, reader, registry)? {
                        left if left == known.endorsements => None,
                        left => self.with_endorsements(known, left, registry).ok(),
                    }
                }
                (None, None) => None,
            },
        )
    }

    /// Returns the transaction with the endorsements collected so far.
    pub fn transaction(&self) -> &Transaction {
        match &self.state {
            State::Waiting(waiting) => &waiting.transaction,
            State::Dormant(transaction) | State::Ended(transaction, _) => transaction,
        }
    }

    pub fn id(&self) -> Hash {
        self.transaction().id
    }

    /// Returns the holders of its private records. `None` if the transaction is public.
    pub fn holders(&self) -> Option<&[Name]> {
        self.transaction().holders()
    }

    /// Its private record; in a batch, the first.
    pub fn private(&self) -> Option<&PrivateRecord> {
        self.transaction().private_records().first()
    }

    /// The transaction, if it can be signed now.
    pub fn waiting(&self) -> Option<&SharedTransaction> {
        match &self.state {
            State::Waiting(waiting) => Some(&waiting.transaction),
            State::Dormant(_) | State::Ended(..) => None,
        }
    }

    pub fn ending(&self) -> Option<&Ending> {
        match &self.state {
            State::Waiting(_) | State::Dormant(_) => None,
            State::Ended(_, ending) => Some(ending),
        }
    }

    pub fn outcome(&self) -> Option<Outcome> {
        self.ending().map(|ending| ending.outcome)
    }

    /// Whether it has not ended, and was not verified by this registry.
    pub fn is_outdated(&self, registry: &Arc<Registry>) -> bool {
        match &self.state {
            State::Waiting(waiting) => !Arc::ptr_eq(&waiting.registry, registry),
            State::Dormant(_) => true,
            State::Ended(..) => false,
        }
    }

    /// Whether the proposal is waiting, but needs no further person's signature.
    pub fn is_complete(&self) -> bool {
        matches!(&self.state, State::Waiting(waiting) if waiting.is_complete)
    }

    fn missing(&self) -> &[(Name, SignerRole)] {
        match &self.state {
            State::Waiting(waiting) => &waiting.missing,
            State::Dormant(_) | State::Ended(..) => &[],
        }
    }

    /// Whether a policy still asks for the signature of this member, who has not declined.
    pub fn asks(&self, member: &Identity, registry: &Registry) -> bool {
        is_among(member, self.missing(), registry)
            && !has_signed(member, self.transaction())
            && self.declined_by().all(|one| one != member)
    }

    pub fn endorsers(&self) -> impl Iterator<Item = &Identity> {
        self.transaction().endorsements.iter().map(|one| &one.endorser)
    }

    fn notes_of(&self, kind: NoteKind) -> impl Iterator<Item = &SignedNote> {
        self.notes.iter().filter(move |one| one.note.kind == kind)
    }

    fn declined_by(&self) -> impl Iterator<Item = &Identity> {
        self.notes_of(NoteKind::Decline).map(|one| &one.note.by)
    }

    /// The proposals that its author has named in its place. There are several if the first could
    /// not be proposed.
    pub fn replacements(&self) -> impl Iterator<Item = Hash> {
        self.notes.iter().rev().filter_map(|one| one.note.replacement)
    }

    /// Whether nodes with these tenants may know of the proposal.
    pub fn is_for<'a>(&self, tenants: impl Into<Tenants<'a>>) -> bool {
        self.holders().is_none_or(|holders| tenants.into().contains_any(holders))
    }

    fn is_party(&self, tenants: Tenants<'_>) -> bool {
        match self.holders() {
            Some(holders) => tenants.contains_any(holders),
            None => {
                tenants.contains(&self.transaction().author.organisation)
                    || self.asked.iter().any(|(asked, _)| tenants.contains(asked))
            }
        }
    }

    /// The notes that this organisation may have.
    pub fn notes_for<'a>(
        &self,
        tenants: impl Into<Tenants<'a>>,
    ) -> impl Iterator<Item = &SignedNote> {
        let is_party = self.is_party(tenants.into());
        self.notes.iter().filter(move |one| is_party || one.note.kind != NoteKind::Remark)
    }

    /// Returns the digest that a node with these tenants compares with the digest of its own copy.
    pub fn digest_for<'a>(&self, tenants: impl Into<Tenants<'a>>) -> ProposalDigest {
        let endorsers = self.ending().is_none().then(|| self.endorsers().collect::<Vec<_>>());
        let notes: Vec<_> = self.notes_for(tenants).map(|one| &one.note).collect();
        let encoded = match endorsers {
            // Nodes compare digests, so all releases must use this shorter encoding.
            Some(endorsers) if notes.is_empty() => codec::encode(&endorsers),
            endorsers => codec::encode(&(endorsers, notes)),
        };
        let endorsers =
            (self.outcome() != Some(Outcome::Withdrawn)).then(|| merkle::leaf_hash(&encoded));
        ProposalDigest { id: self.id(), endorsers }
    }

    /// Whether nodes with these tenants are told of the proposal. Each node finds out by itself
    /// which proposals the ledger has ended.
    pub fn is_told_to<'a>(&self, tenants: impl Into<Tenants<'a>> + Copy) -> bool {
        let is_open = matches!(self.outcome(), None | Some(Outcome::Withdrawn));
        self.is_for(tenants) && (is_open || self.notes_for(tenants).next().is_some())
    }

    /// Whether anybody would see a difference.
    pub fn differs_from(&self, other: &Self) -> bool {
        !self.endorsers().eq(other.endorsers())
            || self.notes != other.notes
            || self.ending() != other.ending()
            || (self.missing(), self.is_complete()) != (other.missing(), other.is_complete())
    }

    /// Returns the room that each member uses, as (member, proposals, bytes). The author is charged
    /// for the proposal, and the writer of each note for the note's bytes.
    pub(super) fn charges(&self) -> impl Iterator<Item = (&Identity, usize, usize)> {
        let notes = self.notes.iter().map(|one| (&one.note.by, 0, one.note.size()));
        [(&self.transaction().author, 1, self.bytes)].into_iter().chain(notes)
    }

    /// Whether the proposal has ended for good, so that a node that has not heard of its end cannot
    /// bring it back.
    pub fn is_closed(&self, now: Timestamp) -> bool {
        match self.outcome() {
            None => false,
            Some(Outcome::Committed | Outcome::Failed | Outcome::Expired) => true,
            Some(Outcome::Declined | Outcome::Replaced | Outcome::Withdrawn) => {
                self.transaction().expires < now
            }
        }
    }
}

/// Splits a proposal into the bare transaction and its endorsements, so that a bad endorsement does
/// not spoil the rest.
pub fn divide(
    proposal: &TransactionBytes,
) -> Result<(TransactionBytes, Vec<Endorsement>), Refusal> {
    let (mut signed, _) = open(proposal.as_slice())?;
    let endorsements = std::mem::take(&mut signed.endorsements);
    Ok(((&signed).into(), endorsements))
}

fn missing_people(transaction: &Transaction, registry: &Registry) -> People {
    let missing = transaction.missing_signers(registry).into_iter();
    missing.filter(|(_, role)| !matches!(role, SignerRole::Node(_))).collect()
}

fn is_among(member: &Identity, people: &[(Name, SignerRole)], registry: &Registry) -> bool {
    people.iter().any(|(organisation, role)| {
        *organisation == member.organisation && registry.has_role(member, *role)
    })
}

fn has_signed(member: &Identity, transaction: &Transaction) -> bool {
    transaction.signed_by().any(|signer| signer == member)
}
