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
//! | [`permission`] | whether the rules allow it, and its author may submit it |
//! | [`verification`] | whether its signatures hold |
//! | [`endorsements`] | which endorsements it needs, and which it has |
//! | [`cost`] | how much of a block's and the mempool's limits it uses |
//! | [`private`] | the content of its private record, which comes with it |
//! | [`decisions`] | whether a keeper must decide it, and where it then stands in a block |
//! | [`documents`] | the files that belong to its public records |
//! | [`records`] | its public records without a key |
//! | [`revise`] | its edits of records with a key |
//! | [`roles`] | the roles and policies that it brings |
//! | [`schema`] | the schema that it sets |
//! | [`pointers`] | whether the pointers in the types that it sets can find a party |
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
mod permission;
mod pointers;
mod private;
mod readable;
mod records;
mod refusal;
mod revise;
mod roles;
mod schema;
mod signed;
mod verification;
mod versions;
mod withdrawals;

use std::sync::Arc;

pub use minidlt_core::content::Content;

pub(crate) use self::private::check_count;
pub use self::{
    batch::Batch,
    cost::{MAX_OBJECTS, Weight},
    decisions::{ExtractReaders, check_decisions},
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
    governance,
    keyed::{Edit, EditRefused},
    record_type,
    registry::{Ambiguities, EntryKey, RecordType, Registry},
};
use minidlt_core::{
    crypto::{Domain, PublicKey, Signature, Statement},
    limits::{CLOCK_WINDOW_MILLIS, LONGEST_LIFETIME_MILLIS},
    merkle,
    private::Attachment,
    types::{Hash, Identity, Name, RulesVersion, Timestamp},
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
            fits_by: RulesVersion::default(),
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
