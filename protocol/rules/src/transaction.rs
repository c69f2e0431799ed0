//! Transactions: what an author signs, and the rules that it must meet.
//!
//! Nodes keep and forward the body as the very bytes that the author signed. The id is the digest
//! of these bytes, and the author signs the id. So a changed signature does not make a second
//! transaction. [`Transaction::leaf`] covers the signatures, too; a block's Merkle tree is made of
//! leaves.
//!
//! | check | needs | when |
//! |---|---|---|
//! | [`Transaction::parse_to_verify`] | only the network's id | on arrival, once on each node |
//! | [`Transaction::check_time`] | the time | on arrival, and against `created` of every block |
//! | [`Transaction::authorise`] | the registry | on arrival, and in every block |
//! | [`Transaction::verify`] | the registry | on arrival, once on each node |
//!
//! A user needs a role for most operations. Evidence needs none, so that anybody can submit it. A
//! node may author only evidence, because nodes report what they see, the decisions of a keeper,
//! and its own promotion.
//!
//! A *rule of blocks* is a check that a block must pass to be valid.
//!
//! | module | holds |
//! |---|---|
//! | [`signed`] | what an author signs, and its encoding |
//! | [`batch`] | several private records in one operation |
//! | [`effect`] | what a transaction does, after its form was checked |
//! | [`kind`] | its kind, and what it names |
//! | [`endorsements`] | which endorsements it needs, and which it has |
//! | [`cost`] | how much of a block's and the mempool's limits it uses |
//! | [`private`] | the content of its private record, which comes with it |
//! | [`decisions`] | whether a keeper must decide it, and where it then stands in a block |
//! | [`documents`] | the files that belong to its public records |
//! | [`records`] | its public records without a key |
//! | [`revise`] | its edits of records with a key |
//! | [`roles`] | the roles and policies that it brings |
//! | [`schema`] | the schema that it sets |
//! | [`withdrawals`] | which of its signatures were withdrawn |
//! | [`refusal`] | why it is refused |
//! | [`readable`] | what it does, as JSON for people |

mod batch;
mod cost;
mod decisions;
mod documents;
mod effect;
mod endorsements;
mod kind;
mod private;
mod readable;
mod records;
mod refusal;
mod revise;
mod roles;
mod schema;
mod signed;
mod versions;
mod withdrawals;

use std::sync::Arc;

pub use minidlt_core::content::Content;

pub(crate) use self::private::check_count;
pub use self::{
    batch::Batch,
    cost::{MAX_OBJECTS, Weight},
    decisions::{ExtractReaders, check_decisions},
    documents::DOCUMENTS_SINCE,
    effect::Effect,
    kind::Kind,
    private::{WithContent, private_record},
    readable::{Readable, readable},
    refusal::Refusal,
    signed::{
        Body, Endorsement, Operation, SignedTransaction, TransactionBytes, id_of, open,
        statement_of,
    },
    withdrawals::BlockWithdrawals,
};
use crate::{
    contract::{self, ContractRefused},
    edits::{Consent, KeptPlan},
    governance::{self, Change, ChangeRefused, JoinRefusal, JoinRequest},
    keyed::{self, Edit, EditRefused},
    record_type,
    registry::{Ambiguities, Book, Check, EntryKey, Privacy, RecordType, Registry, User},
};
use minidlt_core::{
    crypto::{self, Claim, Domain, PublicKey, Signature, Statement},
    limits::{CLOCK_WINDOW_MILLIS, LONGEST_LIFETIME_MILLIS, max_endorsements, max_lifetime_millis},
    merkle,
    private::Attachment,
    types::{Hash, Identity, Name, RulesVersion, Timestamp},
    verified::Verified,
};

/// A well-formed transaction of this network. Its signatures are not verified yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transaction {
    pub id: Hash,
    /// The RFC 6962 leaf hash of all its bytes, signatures included.
    pub leaf: Hash,
    network: Hash,
    pub author: Identity,
    pub created: Timestamp,
    /// The expiry in its body, or the `deadline` of a private record if that is earlier.
    pub expires: Timestamp,
    pub effect: Effect,
    /// Its public edits, from [`Self::parse_to_verify`] until [`Self::verify`]. Otherwise empty.
    decoded_edits: Vec<Edit>,
    documents: Box<[Attachment]>,
    pub signature: Signature,
    pub endorsements: Vec<Endorsement>,
    pub bytes: TransactionBytes,
    /// The keys with which the signatures were verified, the author's first. Empty before that.
    keys: Vec<PublicKey>,
    /// For evidence: the key of the accused with which it was verified. `None` before that.
    accused: Option<PublicKey>,
    /// What the records were found to fit. `None` before [`Self::verify`], and if there is no
    /// schema.
    fits: Option<records::KnownFit>,
    /// The rules by which the records were found to fit.
    fits_by: RulesVersion,
    /// The version of the rules that was found to accept the new schema that the transaction sets.
    /// The compiled schema is not kept: it would take thousands of times the schema's size.
    schema_taken_by: Option<RulesVersion>,
    /// What is ambiguous in the checks that it sets, once they are known to compile.
    ambiguities: Vec<Ambiguities>,
    /// What is known about the module that it contains, and the first rules that allow it. `None`
    /// before [`Self::verify`], and if it contains none.
    module: Option<(contract::Module, RulesVersion)>,
    /// The signatures that its edits need. `None` before [`Self::verify`], and if it has no edits.
    consent: Option<Arc<Consent>>,
    /// The plan of its edits. It was derived together with `consent`, and stays valid as long as
    /// `consent` does.
    plan: Option<Arc<KeptPlan>>,
    versions: versions::NamedVersions,
    /// Whether the types of its private records are known to have no moves. That never changes.
    moves_nothing: bool,
}

impl Transaction {
    /// Makes all checks that need only the bytes and the network's id.
    pub fn parse(bytes: TransactionBytes, network: &Hash) -> Result<Self, Refusal> {
        let transaction = Self::parse_to_verify(bytes, network)?;
        Ok(Self { decoded_edits: Vec::new(), ..transaction })
    }

    /// Parses a transaction that is verified next. It keeps its edits until then, which takes more
    /// memory, and spares decoding them again.
    pub fn parse_to_verify(bytes: TransactionBytes, network: &Hash) -> Result<Self, Refusal> {
        let (signed, body) = open(bytes.as_slice())?;
        if body.network != *network {
            return Err(Refusal::WrongNetwork { theirs: body.network, ours: *network });
        }
        if body.expires <= body.created {
            return Err(Refusal::Malformed("it expires before it is created".into()));
        }
        if body.expires > body.created.plus_millis(LONGEST_LIFETIME_MILLIS) {
            return Err(Refusal::Malformed("it lives longer than 90 days".into()));
        }
        if let Operation::Private(private) = &body.operation
            && private.has_expired(body.expires)
        {
            return Err(Refusal::Malformed(
                "the private record would be destroyed before its transaction expires".into(),
            ));
        }

        let deadlines =
            body.operation.private_records().iter().filter_map(|private| private.deadline);
        let expires = deadlines.fold(body.expires, Timestamp::min);
        let documents = body.operation.checked_documents()?;
        let versions = versions::NamedVersions::of(body.operation.edits());
        let mut decoded_edits = Vec::new();
        let size = bytes.as_slice().len();
        let effect = Effect::of(body.operation, size, network, &mut decoded_edits)?;

        Ok(Self {
            id: id_of(network, &signed.body),
            network: *network,
            leaf: merkle::leaf_hash(bytes.as_slice()),
            documents,
            versions,
            moves_nothing: false,
            effect,
            decoded_edits,
            author: body.author,
            created: body.created,
            expires,
            signature: signed.signature,
            endorsements: signed.endorsements,
            bytes,
            keys: vec![],
            accused: None,
            fits: None,
            fits_by: RulesVersion::FIRST,
            schema_taken_by: None,
            ambiguities: Vec::new(),
            module: None,
            consent: None,
            plan: None,
        })
    }

    /// What the author and the endorsers sign.
    pub fn statement(&self) -> Statement<'_> {
        let body = signed::body_in(self.bytes.as_slice());
        Statement::with_digest(Domain::Transaction, &self.network, vec![body.into()], self.id)
    }

    /// Checks the lifetime against a clock, or against `created` of a block.
    pub fn check_time(&self, now: Timestamp) -> Result<(), Refusal> {
        if self.expires < now {
            return Err(Refusal::Expired { expires: self.expires, now });
        }
        if self.created > now.plus_millis(CLOCK_WINDOW_MILLIS) {
            return Err(Refusal::FarFuture { created: self.created, now });
        }
        Ok(())
    }

    /// Checks that the rules in force allow the operation, the author's standing and role, and that
    /// the accused in evidence is a validator. `gateway` is the node that the author submitted the
    /// transaction to; other nodes do not know it.
    pub fn authorise(
        &self,
        registry: &Registry,
        gateway: Option<&Identity>,
    ) -> Result<(), Refusal> {
        self.check_kind_of_key(registry)?;
        if self.expires > self.created.plus_millis(max_lifetime_millis(registry.rules)) {
            let what =
                "it lives longer than 24 hours, which is possible from version 3 of the rules on";
            return Err(Refusal::Malformed(what.into()));
        }
        self.check_roles_are_readable(registry)?;
        let most = max_endorsements(registry.rules);
        if self.endorsements.len() > most {
            return Err(Refusal::Malformed(format!("more than {most} endorsements")));
        }

        if self.has_documents() && registry.rules < DOCUMENTS_SINCE {
            return Err(Refusal::DocumentsTooEarly(registry.rules));
        }
        let has_deadline =
            || self.private_records().iter().any(|private| private.deadline.is_some());
        if registry.rules < Check::SINCE && (self.sets_checks() || has_deadline()) {
            return Err(EditRefused::Checks(registry.rules).into());
        }
        #[cfg(feature = "unstable-types")]
        if let Effect::Change(change) = &self.effect {
            change.check_options_known(registry.rules)?;
        }

        match &self.effect {
            Effect::Evidence(accusation) => drop(accusation.voter_key(registry)?),
            Effect::Revise { .. } => {
                self.permit_private(registry)?;
                self.permit_kept(registry)?;
                self.effect.edits().map_or(Ok(()), |edits| self.permit_edits(edits, registry))?;
            }
            Effect::Change(change)
                if registry.rules < JoinRequest::SINCE && change.needs_fourth_rules() =>
            {
                return Err(ChangeRefused::from(JoinRefusal::Rules(registry.rules)).into());
            }
            Effect::Change(change) if registry.rules < Book::SINCE && change.uses_books() => {
                return Err(EditRefused::Books(registry.rules).into());
            }
            Effect::Change(change)
                if registry.rules < Privacy::SINCE && change.is_of_private_type() =>
            {
                return Err(EditRefused::PrivateTypes(registry.rules).into());
            }
            Effect::Change(change) if registry.rules < keyed::SINCE => {
                if matches!(
                    &**change,
                    Change::SetRecordType(set)
                        if set.keyed.is_some() || !set.indexes.is_empty() || set.tally
                ) {
                    return Err(EditRefused::Rules(registry.rules).into());
                }
            }
            Effect::Change(change) => {
                if matches!(
                    &**change,
                    Change::SetRecordType(set)
                        if set.keyed.iter().any(|it| it.since() > registry.rules)
                ) {
                    return Err(EditRefused::StepDocuments(registry.rules).into());
                }
            }
            Effect::Custody(change) => change.permit(registry)?,
            Effect::Decide(_) => self.permit_decision(registry)?,
            Effect::Withdraw(withdrawal) => withdrawal.permit(&self.author, registry)?,
            Effect::Records { .. } | Effect::Contract(_) | Effect::Invoke(_) => {}
        }

        let Some(user) = registry.active_user(&self.author) else {
            // A node needs no gateway.
            return self.author_key(registry).map(|_| ());
        };

        let roles = self.effect.roles(&self.author, registry);
        if let Some(role) =
            roles.first().filter(|_| !roles.iter().any(|role| user.roles.contains(role)))
        {
            return Err(Refusal::NotPermitted { author: self.author.clone(), role: *role });
        }
        gateway.map_or(Ok(()), |gateway| self.check_gateway(user, gateway, registry))
    }

    /// Checks that the rules allow the kind of the key that a member gets. Programs that know only
    /// the first version of the rules cannot read the later kinds.
    fn check_kind_of_key(&self, registry: &Registry) -> Result<(), Refusal> {
        let key = if let Effect::Change(change) = &self.effect { change.new_key() } else { None };
        match key.map(PublicKey::kind).filter(|kind| kind.since() > registry.rules) {
            Some(kind) => Err(ChangeRefused::KeyKind { kind, in_force: registry.rules }.into()),
            None => Ok(()),
        }
    }

    /// Checks that there is a node through which its author may submit it.
    pub fn check_has_gateway(&self, registry: &Registry) -> Result<(), Refusal> {
        let Some(user) = registry.active_user(&self.author) else { return Ok(()) };
        let mut nodes = user.gateways.iter().chain(registry.nodes.keys());
        let usable = nodes.find(|node| registry.active_node(node).is_some());
        usable.map_or(Ok(()), |node| self.check_gateway(user, node, registry))
    }

    /// Checks that the user may submit through this node.
    ///
    /// A user submits through its gateways. If none of them is active, any active node will do.
    /// Otherwise, its organisation could not enrol another node, or resume the one that it
    /// suspended. The same holds for a user without gateways as long as its organisation has never
    /// had a node, for changes that may repair a gateway, and for withdrawals, which cannot wait
    /// for one.
    ///
    /// From version 4 of the rules on, a gateway of the user's own organisation stands for all its
    /// nodes, and a hosted member may use all nodes of its host.
    fn check_gateway(
        &self,
        user: &User,
        gateway: &Identity,
        registry: &Registry,
    ) -> Result<(), Refusal> {
        let usable: Vec<_> =
            user.gateways.iter().filter(|one| registry.active_node(one).is_some()).collect();
        let is_first = || !registry.nodes.keys().any(|node| node.organisation == user.organisation);
        let has_none_left = usable.is_empty() && (!user.gateways.is_empty() || is_first());
        let any_will_do = has_none_left
            || self.effect.may_mend_a_gateway()
            || matches!(self.effect, Effect::Withdraw(_));

        let host = registry.host_of(&user.organisation);
        let is_at_home = registry.rules >= JoinRequest::SINCE
            && gateway.organisation == *host
            && (*host != user.organisation
                || user.gateways.iter().any(|named| named.organisation == *host));

        if registry.active_node(gateway).is_some()
            && (any_will_do || is_at_home || usable.contains(&gateway))
        {
            return Ok(());
        }

        let allowed = usable.into_iter().map(Identity::to_string).collect::<Vec<_>>().join(", ");
        let allowed = match (any_will_do, allowed.is_empty()) {
            (true, _) => "any node in good standing".to_owned(),
            (false, true) => "none is named; have it given one".to_owned(),
            (false, false) => allowed,
        };
        Err(Refusal::GatewayNotPermitted {
            author: self.author.clone(),
            gateway: gateway.clone(),
            allowed,
        })
    }

    /// The key of the author: a user or, if nodes may author this operation, a node.
    fn author_key(&self, registry: &Registry) -> Result<PublicKey, Refusal> {
        if let Some(user) = registry.active_user(&self.author) {
            return Ok(user.public_key);
        }
        match registry.active_node(&self.author) {
            None => Err(Refusal::UnknownAuthor(self.author.clone())),
            Some(node)
                if matches!(
                    &self.effect,
                    Effect::Change(change) if change.promotes(node)
                ) =>
            {
                Ok(node.public_key)
            }
            Some(_) if !self.effect.is_for_nodes() => Err(Refusal::NodeAuthor(self.author.clone())),
            Some(node) => Ok(node.public_key),
        }
    }

    /// Verifies the signatures inside the operation.
    pub fn verify_effect(&self, registry: &Registry) -> Result<(), Refusal> {
        match &self.effect {
            Effect::Evidence(accusation) => Ok(accusation.verify(registry)?),
            _ => Ok(()),
        }
    }

    /// Verifies all signatures, and checks the records, the schema and the module. Only this and
    /// [`Self::endorsed`] make a `Verified<Transaction>`.
    pub fn verify(self, registry: &Registry) -> Result<Verified<Self>, Refusal> {
        let keys = self.verify_all_signatures(registry)?;
        self.verified(keys, registry)
    }

    /// Verifies several transactions, with the same results as [`Self::verify`]. The signatures are
    /// checked together, which is faster for Ed25519.
    pub fn verify_each(
        transactions: Vec<Self>,
        registry: &Registry,
    ) -> Vec<Result<Verified<Self>, Refusal>> {
        let keys: Vec<_> =
            transactions.iter().map(|transaction| transaction.signers_keys(registry)).collect();
        let signed = Self::are_signed(&transactions, &keys);
        let verify =
            |((transaction, keys), is_signed): ((Self, Result<Vec<PublicKey>, Refusal>), bool)| {
                match keys {
                    Ok(keys) if is_signed => {
                        transaction.verify_effect(registry)?;
                        transaction.verified(keys, registry)
                    }
                    // Verifying the transaction alone finds the reason for its refusal.
                    _ => transaction.verify(registry),
                }
            };
        transactions.into_iter().zip(keys).zip(signed).map(verify).collect()
    }

    /// Whether all signatures of each transaction hold. `keys` are those of its signers.
    fn are_signed(transactions: &[Self], keys: &[Result<Vec<PublicKey>, Refusal>]) -> Vec<bool> {
        let statements: Vec<Statement<'_>> = transactions.iter().map(Self::statement).collect();
        let mut claims = Vec::new();
        let mut owners = Vec::new();
        for (at, (transaction, keys)) in transactions.iter().zip(keys).enumerate() {
            let signatures =
                transaction.endorsements.iter().map(|endorsement| endorsement.signature);
            let signatures = [transaction.signature].into_iter().chain(signatures);
            for (key, signature) in keys.iter().flatten().zip(signatures) {
                claims.push(Claim { key: *key, statement: &statements[at], signature });
                owners.push(at);
            }
        }

        let mut signed = vec![true; transactions.len()];
        for (at, result) in owners.into_iter().zip(crypto::verify_each(&claims)) {
            signed[at] &= result.is_ok();
        }
        signed
    }

    /// The rest of [`Self::verify`], after the signatures were verified by these keys.
    fn verified(
        mut self,
        keys: Vec<PublicKey>,
        registry: &Registry,
    ) -> Result<Verified<Self>, Refusal> {
        self.keys = keys;
        self.accused = self.accused_key(registry)?;
        self.fits = self.check_records(registry)?;
        self.ambiguities = self.compile_own_checks()?;
        self.schema_taken_by = self.check_schema(registry)?;
        self.fits_by = registry.rules;
        self.moves_nothing = self.has_only_types_without_moves(registry);
        self.module = self.check_module(registry.rules)?;
        self.derive_edits(registry)?;

        #[expect(clippy::disallowed_methods, reason = "its signatures were checked just now")]
        let verified = Verified::new_unchecked(self);
        Ok(verified)
    }

    /// Returns a copy of a verified transaction with these endorsements instead of its own.
    /// Endorsements of inactive signers are dropped. Only new signatures are verified.
    pub fn endorsed(
        verified: &Verified<Self>,
        endorsements: &[Endorsement],
        registry: &Registry,
    ) -> Result<Verified<Self>, Refusal> {
        let before: Vec<_> =
            verified.endorsements.iter().zip(verified.keys.iter().skip(1)).collect();
        let mut all = Vec::new();
        let mut keys = verified.keys.iter().take(1).copied().collect::<Vec<_>>();

        for endorsement in endorsements {
            let Some(current) = registry.key_of(&endorsement.endorser) else { continue };
            keys.push(match before.iter().find(|(known, _)| *known == endorsement) {
                Some((_, key)) => **key,
                None => {
                    let held = current.verify(&verified.statement(), &endorsement.signature);
                    held.map_err(|reason| {
                        bad_endorsement(&endorsement.endorser, &reason.to_string())
                    })?;
                    current
                }
            });
            all.push(endorsement.clone());
        }

        let signed = SignedTransaction::new(
            signed::body_in(verified.bytes.as_slice()).to_vec(),
            verified.signature,
        );
        let bytes = TransactionBytes::from(&SignedTransaction { endorsements: all, ..signed });
        // Endorsements make it larger, so its form is checked again.
        let parsed = Self::parse(bytes, &verified.network)?;

        #[expect(
            clippy::disallowed_methods,
            reason = "its signatures were checked, each by the key that is kept here"
        )]
        let endorsed = Verified::new_unchecked(Self {
            keys,
            accused: verified.accused,
            moves_nothing: verified.moves_nothing,
            ..parsed.with_checks_of(verified, registry)
        });
        Ok(endorsed)
    }

    /// Reuses the results of the checks of `earlier`, if it has the same body and was checked by
    /// the same rules. Then only a changed type is checked again.
    pub fn with_checks_of(self, earlier: &Self, registry: &Registry) -> Self {
        if earlier.id != self.id || earlier.fits_by != registry.rules {
            return self;
        }

        let fits = earlier.fits.clone();
        let module = earlier.module.clone();
        let consent = earlier.consent.clone();
        let Self { fits_by, schema_taken_by, .. } = *earlier;
        Self {
            fits,
            module,
            consent,
            plan: earlier.plan.clone(),
            fits_by,
            schema_taken_by,
            ambiguities: earlier.ambiguities.clone(),
            ..self
        }
    }

    /// Verifies all signatures, and returns the keys. Does not repeat [`Self::check_rules`].
    pub fn verify_all_signatures(&self, registry: &Registry) -> Result<Vec<PublicKey>, Refusal> {
        let keys = self.signers_keys(registry)?;
        self.verify_signatures(&keys)?;
        self.verify_effect(registry)?;
        Ok(keys)
    }

    /// Verifies the signatures of the author and of the endorsers. `keys` are theirs, in this
    /// order.
    pub fn verify_signatures(&self, keys: &[PublicKey]) -> Result<(), Refusal> {
        let (author, endorsers) =
            keys.split_first().ok_or_else(|| Refusal::UnknownAuthor(self.author.clone()))?;
        let statement = self.statement();
        author.verify(&statement, &self.signature).map_err(Refusal::BadSignature)?;

        for (at, Endorsement { endorser, signature }) in self.endorsements.iter().enumerate() {
            let key = endorsers
                .get(at)
                .ok_or_else(|| bad_endorsement(endorser, "its key is not known"))?;
            key.verify(&statement, signature)
                .map_err(|reason| bad_endorsement(endorser, &reason.to_string()))?;
        }
        Ok(())
    }

    /// The keys of the signers' entries in the registry, in the order of the signatures.
    pub fn signers_entries(&self, registry: &Registry) -> Vec<EntryKey> {
        let entry = |signer: &Identity| {
            if registry.nodes.contains_key(signer) {
                EntryKey::Node(signer.clone())
            } else {
                EntryKey::User(signer.clone())
            }
        };
        self.signed_by().map(entry).collect()
    }

    /// The public keys of the signers, the author's first. Never empty.
    fn signers_keys(&self, registry: &Registry) -> Result<Vec<PublicKey>, Refusal> {
        let endorsers = self.endorsements.iter().map(|Endorsement { endorser, .. }| {
            registry
                .key_of(endorser)
                .ok_or_else(|| bad_endorsement(endorser, "not enrolled, or not in good standing"))
        });
        [self.author_key(registry)].into_iter().chain(endorsers).collect()
    }

    /// The signers: the author, then the endorsers.
    pub fn signed_by(&self) -> impl Iterator<Item = &Identity> {
        [&self.author].into_iter().chain(self.endorsements.iter().map(|one| &one.endorser))
    }

    /// Checks all rules of blocks that need the registry, as it is after the previous block. The
    /// result holds for any block up to the transaction's [deadline](Self::deadline).
    pub fn check_rules(&self, registry: &Registry) -> Result<(), Refusal> {
        self.check_rules_at(registry, self.deadline())
    }

    /// Checks all rules of blocks that need the registry, for a block created at `now`.
    pub fn check_rules_at(&self, registry: &Registry, now: Timestamp) -> Result<(), Refusal> {
        self.authorise(registry, None)?;
        self.check_keys(registry)?;
        self.check_endorsements(registry)?;
        self.check_records_at(registry, now)?;
        self.check_schema(registry)?;
        self.check_module(registry.rules)?;
        Ok(())
    }

    /// What is known about the module that it contains.
    pub fn module(&self) -> Result<Option<contract::Module>, ContractRefused> {
        Ok(self.check_module(RulesVersion::LATEST)?.map(|(module, _)| module))
    }

    /// Checks the contract module that the transaction contains, and returns it with the first
    /// version of the rules that allows it. A block with a module that its rules do not accept is
    /// invalid. [`Self::verify`] caches the result.
    fn check_module(
        &self,
        in_force: RulesVersion,
    ) -> Result<Option<(contract::Module, RulesVersion)>, ContractRefused> {
        let Effect::Contract(change) = &self.effect else { return Ok(None) };
        let (module, since) = match (&self.module, change.module()) {
            (Some(known), _) => known.clone(),
            (None, None) => return Ok(None),
            (None, Some(brought)) => {
                let minidlt_wasm::AcceptedModule { functions, work, since, .. } =
                    minidlt_wasm::accept(brought.as_slice())?;
                let bytes = brought.as_slice().len() as u64;
                (contract::Module { hash: brought.hash(), bytes, work, functions }, since)
            }
        };

        if since > in_force {
            Err(ContractRefused::Rules { since, in_force })
        } else {
            Ok(Some((module, since)))
        }
    }

    /// The records. Empty for other operations.
    fn contents(&self) -> Result<Vec<Content>, Refusal> {
        match self.body()?.operation {
            Operation::Record { contents, .. } => Ok(contents),
            _ => Ok(vec![]),
        }
    }

    /// Checks that no signer's key was replaced since [`Self::verify`]. Whoever replaces a key
    /// thereby withdraws the transactions signed with it that are not in a block yet. The same
    /// holds for the accused in evidence about a height whose validators may still change:
    /// otherwise, a node that verifies it later would judge it differently.
    pub fn check_keys(&self, registry: &Registry) -> Result<(), Refusal> {
        let keys = self.signers_keys(registry)?;
        if let Some((signer, _)) =
            self.signed_by().zip(keys.iter().zip(&self.keys)).find(|(_, (now, then))| now != then)
        {
            return Err(Refusal::KeyReplaced(signer.clone()));
        }

        match &self.effect {
            Effect::Evidence(accusation)
                if self.accused.is_some() && self.accused_key(registry)? != self.accused =>
            {
                Err(Refusal::KeyReplaced(accusation.subject.voter.clone()))
            }
            _ => Ok(()),
        }
    }

    /// For evidence, the key of the accused. Fails if it was not a validator.
    fn accused_key(&self, registry: &Registry) -> Result<Option<PublicKey>, Refusal> {
        match &self.effect {
            Effect::Evidence(accusation) => Ok(Some(accusation.voter_key(registry)?)),
            _ => Ok(None),
        }
    }

    /// Checks that the transaction would be accepted if it had all endorsements that it needs, and
    /// that it would be of use.
    pub fn check_change(&self, registry: &Registry, now: Timestamp) -> Result<(), Refusal> {
        if let Effect::Contract(change) = &self.effect {
            contract::check_usable(change)?;
        }
        self.check_roles_are_held(registry)?;
        match self.check_endorsements(registry) {
            Err(refused) if !refused.is_lack_of_endorsements() => Err(refused),
            Err(_) => self.try_on(registry, now).and_then(|()| self.check_signers_exist(registry)),
            Ok(()) => self.try_on(registry, now),
        }
    }

    /// Reports what its execution would refuse if it were in the next block, so that the submitter
    /// learns of it at once. Execution may still fail later, because the registry may change in
    /// between.
    pub fn dry_run(&self, registry: &Registry, now: Timestamp) -> Result<(), Refusal> {
        self.check_endorsements(registry)?;
        self.try_on(registry, now)
    }

    /// Tries the operation without changing the registry. Missing endorsements are ignored.
    fn try_on(&self, registry: &Registry, now: Timestamp) -> Result<(), Refusal> {
        match &self.effect {
            Effect::Records { .. } => self.check_records_at(registry, now),
            Effect::Revise { .. }
            | Effect::Custody(_)
            | Effect::Evidence(_)
            | Effect::Decide(_) => Ok(()),
            Effect::Change(change) => {
                self.check_schema(registry)?;
                self.check_bounds(registry)?;
                let change = schema::without_new_schemas(change, registry);
                Ok(governance::apply(&change, &mut registry.clone(), now).map(|_| ())?)
            }
            Effect::Contract(change) => {
                match contract::apply(
                    change,
                    self.module()?,
                    self.id,
                    &self.signers(registry),
                    registry,
                ) {
                    // Missing endorsements may still come.
                    Err(refused) if !matches!(refused, ContractRefused::Policy { .. }) => {
                        Err(refused.into())
                    }
                    _ => Ok(()),
                }
            }
            // Only its execution tells what it does.
            Effect::Invoke(_) | Effect::Withdraw(_) => Ok(()),
        }
    }

    /// Decodes the body again. Only its bytes are kept, because thousands of transactions may be
    /// waiting.
    pub fn body(&self) -> Result<Body, Refusal> {
        open(self.bytes.as_slice()).map(|(_, body)| body)
    }
}

/// The type with this name, if it is active and its records have no key.
fn without_key<'a>(name: &Name, registry: &'a Registry) -> Result<&'a RecordType, Refusal> {
    let found = record_type::active(name, registry)?;
    if found.keyed.is_none() { Ok(found) } else { Err(EditRefused::HasKey(name.clone()).into()) }
}

fn bad_endorsement(endorser: &Identity, reason: &str) -> Refusal {
    Refusal::BadEndorsement { endorser: endorser.clone(), reason: reason.to_owned() }
}
