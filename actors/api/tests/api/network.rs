//! A small network without processes: two organisations with their CAs, nodes, users, certificates,
//! and a chain in memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use minidlt_api::Ledger;
use minidlt_logic::stores::LedgerStore;
use minidlt_protocol::{
    block::DecidedBlock,
    block::{Block, Head, Header},
    contract::{Answer, ContractQuery, ContractRefused, QueryError},
    crypto::{Domain, SecretKey, Statement},
    evidence::EvidenceRecord,
    genesis::{self, Genesis, Timeouts},
    keyed::{Moment, RecordId},
    membership::{MEMBERSHIP_PROOF_VERSION, MembershipProof},
    receipt::{CertifiedHeader, Receipt},
    record_proof::RecordProof,
    registry::{EntryKey, Node, NodeRole, Organisation, Policy, Registry, Role, User},
    state::{ExecutionResult, Memory, StateRow, genesis_head, prove, range, value},
    state_proof::{Base64, ProvenEntry, STATE_PROOF_VERSION, StateProof},
    transaction::{
        Body, Content, Effect, Operation, SignedTransaction, Transaction, TransactionBytes, id_of,
        open,
    },
    types::{Hash, Height, Identity, Round, RulesVersion, Timestamp},
    vote::{
        Certificate, CommitSignature, ConsensusMode, Phase, SignedVote, Validator, ValidatorSet,
        Vote,
    },
};
use minidlt_services::tls::Credentials;
use minidlt_storage::{
    index::Pieces,
    ledger::{
        ChangePosition, Outline, Piece,
        reader::{CommittedPrivate, Inclusion, ReadError},
    },
};
use openssl::{
    asn1::Asn1Time,
    bn::BigNum,
    ec::{EcGroup, EcKey},
    hash::MessageDigest,
    nid::Nid,
    pkey::{PKey, Private},
    x509::{
        X509, X509Builder, X509NameBuilder,
        extension::{BasicConstraints, SubjectAlternativeName},
    },
};
use tokio::sync::watch;

/// A certificate and its key.
#[derive(Clone)]
pub struct Paper {
    pub certificate: X509,
    pub key: PKey<Private>,
}

impl Paper {
    /// Issues a certificate. It is self-signed if there is no `issuer`.
    pub fn issue(name: &str, organisation: &str, issuer: Option<&Paper>) -> Self {
        let group = EcGroup::from_curve_name(Nid::X9_62_PRIME256V1).unwrap();
        let key = PKey::from_ec_key(EcKey::generate(&group).unwrap()).unwrap();
        let mut subject = X509NameBuilder::new().unwrap();
        subject.append_entry_by_nid(Nid::COMMONNAME, name).unwrap();
        subject.append_entry_by_nid(Nid::ORGANIZATIONNAME, organisation).unwrap();
        let subject = subject.build();
        let mut builder = X509Builder::new().unwrap();
        builder.set_version(2).unwrap();
        let mut serial = [0; 8];
        openssl::rand::rand_bytes(&mut serial).unwrap();
        builder
            .set_serial_number(&BigNum::from_slice(&serial).unwrap().to_asn1_integer().unwrap())
            .unwrap();
        builder.set_subject_name(&subject).unwrap();
        builder
            .set_issuer_name(issuer.map_or(&*subject, |issuer| issuer.certificate.subject_name()))
            .unwrap();
        builder.set_pubkey(&key).unwrap();
        builder.set_not_before(&Asn1Time::days_from_now(0).unwrap()).unwrap();
        builder.set_not_after(&Asn1Time::days_from_now(2).unwrap()).unwrap();
        match issuer {
            None => builder
                .append_extension(BasicConstraints::new().critical().ca().build().unwrap())
                .unwrap(),
            Some(_) => {
                let mut names = SubjectAlternativeName::new();
                names.dns("localhost").ip("127.0.0.1");
                let names = names.build(&builder.x509v3_context(None, None)).unwrap();
                builder.append_extension(names).unwrap();
            }
        }
        builder.sign(issuer.map_or(&key, |issuer| &issuer.key), MessageDigest::sha256()).unwrap();
        Self { certificate: builder.build(), key }
    }

    /// The certificate and key as a node uses them.
    pub fn credentials(&self) -> Credentials {
        Credentials { chain: vec![self.certificate.clone()], key: self.key.clone() }
    }

    fn pem(&self) -> String {
        String::from_utf8(self.certificate.to_pem().unwrap()).unwrap()
    }
}

/// What a member signs in a transaction with this id. A key of secp256k1 needs no more.
pub fn said(id: &Hash) -> Statement<'static> {
    Statement::with_digest(Domain::Transaction, &Hash::ZERO, vec![], *id)
}

pub fn identity(text: &str) -> Identity {
    text.parse().unwrap()
}

/// The members of the network.
pub struct Network {
    pub genesis: Genesis,
    pub authorities: BTreeMap<&'static str, Paper>,
}

pub const TRADER: &str = "trader@Org01";
pub const ADMIN: &str = "admin@Org01";
/// A user who may submit only through node1.
pub const ELSEWHERE: &str = "elsewhere@Org02";
/// The admin of the other organisation.
pub const ADMIN2: &str = "admin@Org02";
pub const ME: &str = "node0@Org01";

fn secret(seed: u8) -> SecretKey {
    SecretKey::from_bytes(&[seed; 32]).unwrap()
}

pub fn key_of(user: &str) -> SecretKey {
    match user {
        TRADER => secret(21),
        ADMIN => secret(22),
        ELSEWHERE => secret(23),
        ADMIN2 => secret(24),
        _ => secret(99),
    }
}

impl Network {
    pub fn new() -> Self {
        let authorities: BTreeMap<_, _> = ["Org01", "Org02"]
            .into_iter()
            .map(|name| (name, Paper::issue("ca", name, None)))
            .collect();
        let node = |at: u8| {
            let roles = BTreeSet::from([NodeRole::Peer, NodeRole::Orderer]);
            let address = format!("localhost:{}", 3402 + 10 * u16::from(at));
            Node::new(
                identity(&format!("node{at}@Org0{}", 1 + at % 2)),
                secret(at + 1).public_key(),
                roles,
                address,
            )
        };
        let nodes: Vec<Node> = (0..4).map(node).collect();
        let user = |who: &str, roles: &[Role], gateways: &[Node]| {
            let gateways = gateways.iter().map(Node::identity).collect();
            User::new(
                identity(who),
                key_of(who).public_key(),
                roles.iter().copied().collect(),
                gateways,
            )
        };
        let users = vec![
            user(TRADER, &[Role::Submitter], &nodes),
            user(ADMIN, &[Role::Admin, Role::Submitter], &nodes),
            user(ELSEWHERE, &[Role::Submitter], &nodes[1..2]),
            user(ADMIN2, &[Role::Admin], &nodes),
        ];
        let organisation =
            |(name, paper): (&&str, &Paper)| Organisation::new(name.parse().unwrap(), paper.pem());
        let genesis = Genesis {
            network: "test".parse().unwrap(),
            created: Timestamp::from_millis(1),
            rules: RulesVersion::LATEST,
            consensus: ConsensusMode::Bft,
            timeouts: Timeouts::default(),
            synchronise: Default::default(),
            organisations: authorities.iter().map(organisation).collect(),
            nodes,
            users,
            policies: BTreeMap::from([(
                "orderers".parse().unwrap(),
                Policy::Leaf { organisation: "Org01".parse().unwrap(), role: Role::Admin.into() },
            )]),
            predecessor: None,
            record_types: Default::default(),
            books: Default::default(),
        };
        genesis::check(&genesis).unwrap();
        Self { genesis, authorities }
    }

    /// A certificate for `who`, issued by the CA of `by`.
    pub fn paper(&self, who: &str, by: &str) -> Paper {
        let who = identity(who);
        Paper::issue(who.name.as_str(), who.organisation.as_str(), Some(&self.authorities[by]))
    }

    pub fn body(&self, author: &str, nonce: u64) -> Body {
        let now =
            std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_millis();
        let created = Timestamp::from_millis(now as u64);
        Body {
            network: self.genesis.id(),
            author: identity(author),
            created,
            expires: created.plus_millis(60_000),
            nonce,
            operation: Operation::records(vec![Content::from_json(
                &serde_json::json!({ "nonce": nonce }),
            )]),
        }
    }

    /// A prevote of a node at height 1.
    pub fn prevote(&self, node: u8, block: Option<u8>) -> SignedVote {
        let block = block.map(|byte| Hash::from_bytes([byte; 32]));
        let vote =
            Vote { phase: Phase::Prevote, height: Height::new(1), round: Round::ZERO, block };
        let voter = self.genesis.nodes[usize::from(node)].identity();
        SignedVote {
            voter,
            signature: secret(node + 1).sign(&vote.statement(&self.genesis.id())),
            vote,
        }
    }

    /// A certificate for a block, signed by all validators.
    pub fn certify(&self, height: Height, block: Hash, validators: &ValidatorSet) -> Certificate {
        let mut certificate =
            Certificate { height, round: Round::ZERO, block, signatures: Vec::new() };
        let digest = certificate.vote().statement(&self.genesis.id());
        let key = |voter: &Validator| {
            (1..=4).map(secret).find(|key| key.public_key() == voter.key).unwrap()
        };
        let sign = |voter: &Validator| CommitSignature {
            voter: voter.identity.clone(),
            signature: key(voter).sign(&digest),
        };
        certificate.signatures = validators.as_slice().iter().map(sign).collect();
        certificate
    }

    pub fn signed(&self, author: &str, nonce: u64) -> SignedTransaction {
        SignedTransaction::sign(&self.body(author, nonce), &key_of(author))
    }
}

/// A chain in memory. Its blocks are linked. Their headers have the root of the state, which never
/// changes. Other roots and the certificates are empty.
pub struct Chain {
    network: Hash,
    state: Memory,
    registry: Arc<Registry>,
    blocks: Mutex<Vec<Block>>,
    heads: watch::Sender<Head>,
    /// The height of a block that cannot be read until this is 0.
    pub stuck: AtomicU64,
    /// How many are reading it.
    pub reading: AtomicU64,
    /// The name of the function that panics.
    faulty: Mutex<&'static str>,
}

impl Chain {
    pub fn new(genesis: &Genesis) -> Arc<Self> {
        let (head, update) = genesis_head(genesis).unwrap();
        let heads = watch::Sender::new(head);
        Arc::new(Self {
            network: genesis.id(),
            state: Memory::of(update.entries),
            registry: Arc::new(genesis.registry()),
            blocks: Mutex::default(),
            heads,
            stuck: AtomicU64::new(0),
            reading: AtomicU64::new(0),
            faulty: Mutex::default(),
        })
    }

    pub fn panic_in(&self, function: &'static str) {
        *self.faulty.lock().unwrap() = function;
    }

    fn enter(&self, function: &str) {
        let faulty = *self.faulty.lock().unwrap();
        assert!(faulty != function, "{function} quotes private words");
    }

    pub fn commit(&self, transactions: Vec<TransactionBytes>) -> Head {
        let head = self.write(transactions);
        self.heads.send_replace(head.clone());
        head
    }

    /// Stores a block, and does not make it the head yet.
    pub fn write(&self, transactions: Vec<TransactionBytes>) -> Head {
        let mut head = self.heads.borrow().clone();
        let header = Header {
            height: head.height.next(),
            round: Round::ZERO,
            created: head.created.plus_millis(1),
            previous: head.hash,
            proposer: identity(ME),
            transactions_root: Hash::ZERO,
            results_root: Hash::ZERO,
            state_root: head.state_root,
            rules: RulesVersion::LATEST,
        };
        head = Head {
            height: header.height,
            hash: header.hash(&self.network),
            created: header.created,
            transactions: transactions.len(),
            ..head
        };
        self.blocks.lock().unwrap().push(Block { header, transactions });
        head
    }
}

impl LedgerStore for Chain {
    fn head(&self) -> Head {
        self.heads.borrow().clone()
    }

    fn state(&self) -> minidlt_protocol::contract::SharedReader {
        std::sync::Arc::new(minidlt_protocol::state::Empty)
    }

    fn locate(&self, id: &Hash) -> Result<Option<Inclusion>, ReadError> {
        Ok(self.transaction(id)?.map(|(located, _)| located))
    }

    fn transaction(&self, id: &Hash) -> Result<Option<(Inclusion, TransactionBytes)>, ReadError> {
        for block in self.blocks.lock().unwrap().iter() {
            for (position, bytes) in block.transactions.iter().enumerate() {
                if id_of(&self.network, &open(bytes.as_slice()).unwrap().0.body) == *id {
                    let located = Inclusion {
                        height: block.header.height,
                        position,
                        outcome: ExecutionResult::Ok,
                    };
                    return Ok(Some((located, bytes.clone())));
                }
            }
        }
        Ok(None)
    }

    fn private_record(&self, id: &Hash) -> Result<Option<CommittedPrivate>, ReadError> {
        let Some(stored) = LedgerStore::transaction(self, id)? else { return Ok(None) };
        Ok(CommittedPrivate::all(*id, stored)?.remove(id))
    }

    fn block(&self, height: Height) -> Result<Option<Block>, ReadError> {
        self.reading.fetch_add(1, Ordering::Relaxed);
        while height != Height::GENESIS && self.stuck.load(Ordering::Relaxed) == height.get() {
            std::thread::sleep(Duration::from_millis(1));
        }
        self.reading.fetch_sub(1, Ordering::Relaxed);
        let at = height.previous().and_then(|height| usize::try_from(height.get()).ok());
        Ok(at.and_then(|at| self.blocks.lock().unwrap().get(at).cloned()))
    }

    fn moment(&self, height: Height) -> Result<Moment, ReadError> {
        Ok(Moment { created: self.head().created, height })
    }

    fn state_version(&self, height: Height) -> Result<u64, ReadError> {
        Err(ReadError(format!("this ledger does not keep the state of block {height}")))
    }

    fn values_of(&self, _: &[u8], _: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        Ok(vec![])
    }

    fn recent(&self, _: Height) -> Option<Arc<DecidedBlock>> {
        None
    }

    fn block_hash(&self, height: Height) -> Result<Option<Hash>, ReadError> {
        Ok(self.block(height)?.map(|block| block.header.hash(&self.network)))
    }

    fn network_at(&self, _: Height) -> Hash {
        self.network
    }
}

impl Ledger for Chain {
    fn certified_at(
        &self,
        _: Height,
        _: u64,
    ) -> Result<Option<minidlt_protocol::statement::CertifiedHead>, ReadError> {
        unreachable!("only private books ask, and this chain has no keeper")
    }

    fn heads(&self) -> watch::Receiver<Head> {
        self.enter("heads");
        self.heads.subscribe()
    }

    fn outcomes(&self, ids: &[Hash]) -> Result<Vec<ExecutionResult>, ReadError> {
        let outcome = |id| {
            Ok(self
                .locate(id)?
                .ok_or_else(|| ReadError("a transaction is missing".into()))?
                .outcome)
        };
        ids.iter().map(outcome).collect()
    }

    fn outline(&self, height: Height) -> Result<Option<Outline>, ReadError> {
        minidlt_storage::index::Chain::outline(self, height)
    }

    fn transaction_at(&self, place: ChangePosition) -> Result<Option<TransactionBytes>, ReadError> {
        Ok(self
            .block(place.height)?
            .and_then(|block| block.transactions.get(place.position as usize).cloned()))
    }

    fn certificate(&self, height: Height) -> Result<Option<Certificate>, ReadError> {
        let block = self.block(height)?;
        Ok(block.map(|block| Certificate {
            height,
            round: Round::ZERO,
            block: block.header.hash(&self.network),
            signatures: Vec::new(),
        }))
    }

    fn backup(&self, directory: &Path) -> Result<(), ReadError> {
        std::fs::create_dir(directory).map_err(|error| ReadError(error.to_string()))
    }

    fn height_of(&self, hash: &Hash) -> Result<Option<Height>, ReadError> {
        self.enter("height_of");
        let blocks = self.blocks.lock().unwrap();
        let found = blocks.iter().find(|block| block.header.hash(&self.network) == *hash);
        Ok(found.map(|block| block.header.height))
    }

    fn receipt(&self, _: &Hash) -> Result<Option<Receipt>, ReadError> {
        Ok(None)
    }

    fn evidence(&self, voter: &Identity) -> Result<Vec<EvidenceRecord>, ReadError> {
        let blocks = self.blocks.lock().unwrap();
        let parsed = blocks.iter().flat_map(|block| block.parse(&self.network).unwrap());
        let recorded = parsed.filter_map(|Transaction { id, effect, .. }| match effect {
            Effect::Evidence(accusation) if accusation.subject.voter == *voter => {
                Some(accusation.entry(id))
            }
            _ => None,
        });
        Ok(recorded.collect())
    }

    fn entry(&self, key: &str) -> Result<(Height, Option<Vec<u8>>), ReadError> {
        let height = self.head().height.previous().unwrap_or(Height::GENESIS);
        Ok((height, value(&self.state, 0, key.as_bytes()).unwrap()))
    }

    fn history(
        &self,
        _: &[u8],
        _: Option<ChangePosition>,
        _: usize,
    ) -> Result<Vec<ChangePosition>, ReadError> {
        Ok(vec![])
    }

    fn membership_proof(&self, me: &Identity) -> Result<Option<Arc<MembershipProof>>, ReadError> {
        let Some(StateProof { network, voter_changes, header, proven, .. }) =
            self.state_proof(&EntryKey::Node(me.clone()).to_string())?
        else {
            return Ok(None);
        };
        Ok(Some(Arc::new(MembershipProof {
            minidlt_introduction: MEMBERSHIP_PROOF_VERSION,
            network,
            voter_changes,
            header,
            members: vec![proven],
        })))
    }

    fn value_at(&self, key: &[u8], _: Height) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(value(&self.state, 0, key).unwrap())
    }

    fn range_at(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        _: Height,
    ) -> Result<Vec<StateRow>, ReadError> {
        Ok(range(&self.state, 0, from, to, limit).unwrap())
    }

    fn module(&self, _: &Hash) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(None)
    }

    fn ask(&self, question: &ContractQuery<'_>, _: Height) -> Result<Answer, QueryError> {
        Err(ContractRefused::Unknown(question.invoke.contract.clone()).into())
    }

    fn record_proof(&self, _: &Head, _: &[RecordId]) -> Result<Option<RecordProof>, ReadError> {
        Ok(None)
    }

    fn certified_head(
        &self,
    ) -> Result<Option<minidlt_protocol::statement::CertifiedHead>, ReadError> {
        Ok(None)
    }

    fn state_proof(&self, key: &str) -> Result<Option<StateProof>, ReadError> {
        let Some(Block { header, .. }) = self.block(self.head().height)? else { return Ok(None) };
        let certificate = self.certificate(header.height)?.unwrap();
        let (value, proof) = prove(&self.state, 0, key.as_bytes()).unwrap();
        Ok(Some(StateProof {
            minidlt_state_proof: STATE_PROOF_VERSION,
            network: self.network,
            voter_changes: vec![],
            proven: ProvenEntry {
                key: key.to_owned(),
                value: value.map(Base64),
                proof: Base64(proof),
            },
            header: CertifiedHeader { hash: header.hash(&self.network), header, certificate },
        }))
    }
}

impl minidlt_storage::index::Chain for Chain {
    fn network_at(&self, _: Height) -> Hash {
        self.network
    }

    fn heads(&self) -> watch::Receiver<Head> {
        self.heads.subscribe()
    }

    fn outline(&self, height: Height) -> Result<Option<Outline>, ReadError> {
        let outline = |Block { header, transactions }: Block| Outline {
            header,
            transactions: transactions.len() as u32,
        };
        Ok(self.block(height)?.map(outline))
    }

    fn pieces(&self) -> Pieces<'_> {
        Box::new(|place| {
            let transactions =
                self.block(place.height)?.map(|block| block.transactions).unwrap_or_default();
            let last =
                (transactions.len() as u32).checked_sub(1).filter(|last| place.position <= *last);
            Ok(last.map(|last| Piece::new(last, &transactions.iter().collect::<Vec<_>>())))
        })
    }

    fn height_of(&self, hash: &Hash) -> Result<Option<Height>, ReadError> {
        Ledger::height_of(self, hash)
    }

    fn locate(&self, id: &Hash) -> Result<Option<Inclusion>, ReadError> {
        LedgerStore::locate(self, id)
    }

    fn registry(&self) -> Arc<Registry> {
        self.registry.clone()
    }

    fn state(&self) -> minidlt_protocol::contract::SharedReader {
        LedgerStore::state(self)
    }
}
