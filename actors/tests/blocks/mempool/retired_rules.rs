//! A node whose ledger is on rules before version 6: what it admits, what it only votes for, and
//! what waits for the adoption of newer rules.

use actix::MessageResult;
use minidlt_actors::{
    messages::{
        custody::FetchAttachments, endorsement::Collect, proposals::Propose, sync::Progress,
    },
    proposals::{self, Proposals},
    vault::{self, Vault},
};
use minidlt_logic::proposals::ProposalStore as _;
use minidlt_protocol::{
    contract::{Invoke, PendingProposal},
    decision::Decision,
    governance::{Change, SetPolicy},
    private::{CustodyChange, PrivateRecord, Share},
    proposals::{NotKept, Proposal},
    registry::Agreement,
    types::{Height, RulesVersion},
};
use minidlt_services::proposals::{Depth, Inbox, Proposer};
use minidlt_storage::proposals::ProposalStore;

use super::*;

/// Starts a node with the type `order`, whose records an admin must sign.
fn start(rules: RulesVersion) -> World {
    let mut genesis = Genesis { rules, ..genesis("test") };
    for user in &mut genesis.users {
        user.roles.insert(Role::PolicyInvoker);
    }
    if rules >= RulesVersion::THIRD {
        let policy = json!({"organisation": "Org01", "role": "admin"});
        let types = json!({"order": {"schema": true, "policy": policy}});
        genesis.record_types = serde_json::from_value(types).unwrap();
    }
    World::of(Network::of(genesis.into()), None, Compiler::new(Arc::default()))
}

fn retired_rules() -> impl Iterator<Item = RulesVersion> {
    (1..=5).map(RulesVersion::new)
}

fn agreement(world: &mut World, author: (&str, u8)) -> Transaction {
    let (name, policy) =
        Agreement { version: RulesVersion::LATEST, from: Height::GENESIS }.policy();
    let set = SetPolicy { name: name.parse().unwrap(), revision: None, policy };
    let now = world.now();
    world.network.signed(&now, author, Operation::Change(Change::SetPolicy(set).into()))
}

async fn adopt(world: &mut World) {
    let agreement = agreement(world, ADMIN);
    let ended = world.commit(vec![agreement]);
    world.mempool.send(ended).await.unwrap();

    world.network.rules = RulesVersion::LATEST;
    let ended = world.commit(vec![]);
    world.mempool.send(ended).await.unwrap();
}

async fn until_pending(world: &World, id: Hash) {
    let pending = async {
        while !matches!(world.waiting(id).await, PoolStatus::Pending(_)) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(PATIENCE, pending).await.expect("it enters the pool");
}

/// One operation of each kind that a node refuses.
fn refused_operations() -> [Operation; 6] {
    let content = RecordContent::from_json(&json!({"id": "1"}));
    let name = || "lot".parse().unwrap();
    let holder = identity(0).organisation;
    let share = Share { record: Hash::ZERO, root: Hash::ZERO, with: holder.clone() };
    let invoke =
        Invoke { contract: name(), function: name(), arguments: None, fuel: 1, needs: None };
    let decision = Decision {
        follows: Hash::ZERO,
        transactions: vec![Hash::ZERO],
        refused: vec![],
        extracts: vec![],
    };

    [
        Operation::records(vec![content.clone()]),
        Operation::Revise(vec![Edit::create(name(), content)]),
        Operation::Private(PrivateRecord::new(Hash::ZERO, vec![holder]).into()),
        Operation::Custody(CustodyChange::Share(share).into()),
        Operation::Invoke(invoke.into()),
        Operation::Decide(decision.into()),
    ]
}

#[actix_rt::test]
async fn retired_rules_refuse_ordinary_work_for_good_and_say_how_to_adopt() {
    for rules in retired_rules() {
        let mut world = start(rules);
        let now = world.now();

        for operation in refused_operations() {
            let transaction = world.network.signed(&now, TRADER, operation);
            let refusal = world.submit(&transaction).await.unwrap_err();
            assert_eq!(refusal, Refusal::RetiredRules(rules), "{:?}", transaction.effect);
        }
    }

    let refusal = Refusal::RetiredRules(RulesVersion::FIFTH);
    assert_eq!((refusal.kind(), refusal.is_transient()), ("rules-too-old", false));
    let command = format!("minidlt rules adopt {} --propose", RulesVersion::LATEST);
    assert!(refusal.to_string().contains(&command), "{refusal}");
}

#[actix_rt::test]
async fn retired_rules_end_with_version_6() {
    let mut world = start(RulesVersion::SIXTH);
    let now = world.now();
    let record = world.network.transaction(&now);
    assert_eq!(world.submit(&record).await, Ok(record.id));
}

#[actix_rt::test]
async fn retired_rules_admit_changes_evidence_and_withdrawals() {
    for rules in retired_rules() {
        let mut world = start(rules);
        let ended = world.commit(vec![]);
        world.mempool.send(ended).await.unwrap();
        let now = world.now();

        let mut admitted = vec![
            agreement(&mut world, ADMIN),
            world.network.change_user(&now, BROKER.0, revoke),
            world.network.report(&now, 0, world.network.lie(3, 1)),
        ];
        if rules >= RulesVersion::FOURTH {
            let user = TRADER.0.parse().unwrap();
            let withdrawal = Withdrawal { proposal: Hash::ZERO, user, replaced: false };
            admitted.push(world.network.signed(
                &now,
                TRADER,
                Operation::Withdraw(withdrawal.into()),
            ));
        }
        for transaction in admitted {
            let answer = world.submit(&transaction).await;
            assert_eq!(answer, Ok(transaction.id), "rules {rules}: {:?}", transaction.effect);
        }

        // A change of a contract is judged by itself.
        let unknown = PendingProposal { name: "lot".parse().unwrap(), proposal: Hash::ZERO };
        let approval = Operation::Contract(ContractChange::Approve(unknown).into());
        let approval = world.network.signed(&now, ADMIN, approval);
        assert_ne!(world.submit(&approval).await, Err(Refusal::RetiredRules(rules)));
    }
}

/// The previous release still admits records under these rules, and proposes blocks with them.
#[actix_rt::test]
async fn retired_rules_drop_gossip_but_not_the_transactions_of_a_proposed_block() {
    let mut world = start(RulesVersion::FIFTH);
    let now = world.now();
    let record = world.network.transaction(&now);
    let change = agreement(&mut world, ADMIN);

    let content = PoolContent::Gossip(vec![record.bytes.clone(), change.bytes.clone()]);
    world.mempool.send(FromPeer { peer: identity(1), content }).await.unwrap();
    until_pending(&world, change.id).await;
    assert_eq!(world.proposed().await, [change.id]);
    assert_eq!(world.counted("gossip-rules-too-old"), 1);

    let decided = world.network.decide(&now, vec![record.clone()]);
    let hash = decided.hash;
    let block = CompactBlock { header: decided.header, leaves: vec![record.leaf] };
    let assembled = world.mempool.send(ReassembleBlock { hash, block, from: identity(1) });
    assert_eq!(world.sent().await, Output::Get(vec![record.leaf]));

    let content = PoolContent::Got { block: hash, transactions: vec![record.bytes.clone()] };
    world.mempool.send(FromPeer { peer: identity(1), content }).await.unwrap();
    let assembled = timeout(PATIENCE, assembled).await.expect("the block is complete").unwrap();
    assert_eq!(assembled.unwrap()[0].id, record.id);

    // Told of a refusal, its author would sign it again.
    assert_eq!(world.submit(&record).await, Err(Refusal::AlreadyPending));
    world.commit(vec![record.clone()]);
    assert_eq!(world.submit(&record).await, Err(Refusal::AlreadyCommitted));
}

/// Stands for the actors that public proposals without peers do not need.
struct Unneeded;

impl Actor for Unneeded {
    type Context = Context<Self>;
}

impl Handler<Collect> for Unneeded {
    type Result = MessageResult<Collect>;

    fn handle(&mut self, _: Collect, _: &mut Self::Context) -> Self::Result {
        panic!("no peer must endorse")
    }
}

impl Handler<FetchAttachments> for Unneeded {
    type Result = bool;

    fn handle(&mut self, _: FetchAttachments, _: &mut Self::Context) -> bool {
        panic!("nothing is attached")
    }
}

/// The Proposals actor of a node that has just started.
struct Desk {
    actor: Addr<Proposals>,
    inbox: Arc<Inbox>,
    _progress: watch::Sender<Progress>,
    _directory: TempDir,
}

impl Desk {
    /// Starts with these proposals on disk, as the previous release would have left them.
    fn start(world: &World, stored: &[&Transaction]) -> Self {
        let directory = tempdir().unwrap();
        let network = world.network.id;
        let registry = world.reader.registry();
        let open = || {
            let keys = Default::default();
            ProposalStore::open(directory.path(), &network, &registry, clock::now(), &keys).unwrap()
        };

        let store = open();
        for transaction in stored {
            let verified = Transaction::clone(transaction).verify(&registry).unwrap();
            let bare = Transaction::endorsed(&verified, &[], &registry).unwrap();
            let proposal = Proposal::new(bare.into(), &registry).unwrap();
            let proposal = proposal.endorsed(&transaction.endorsements, &registry).unwrap();
            store.write(&proposal).unwrap();
        }

        let limits = vault::Limits { organisation_bytes: u64::MAX, attachment_bytes: 0 };
        let vault = Vault::open(directory.path(), identity(0).organisation, network, limits);
        let vault = Arc::new(vault.unwrap());
        // RocksDB aborts if a database is closed after `main`.
        std::mem::forget(vault.clone());

        let members = Members::new(world.reader.heads(), world.reader.registries());
        let committed = are_committed(world.reader.clone());
        let verifier = Verifier::new(identity(0), network, members.clone(), committed);
        let verifier = NearVerifier(verifier).start();
        let inbox = Arc::new(Inbox {
            me: identity(0),
            network,
            members,
            store: open().into(),
            vault,
            ledger: Arc::new(world.reader.clone()),
        });

        let progress = watch::Sender::new(Progress::CaughtUp);
        let links = proposals::Links {
            inbox: inbox.clone(),
            progress: progress.subscribe(),
            verifiers: verifier.clone().recipient(),
            near: verifier.recipient(),
            signer: Signer(mpsc::unbounded_channel().0).start().recipient(),
            mempool: world.mempool.clone().recipient(),
            endorsement: Unneeded.start().recipient(),
            custody: Unneeded.start().recipient(),
        };
        let actor = Proposals::new(links, world.metrics.clone()).start();
        Self { actor, inbox, _progress: progress, _directory: directory }
    }

    async fn propose(&self, transaction: &Transaction) -> Result<Arc<Proposal>, NotKept> {
        let by = Proposer { identity: transaction.author.clone(), may_read_private: false };
        let submission = transaction.bytes.clone().into();
        self.actor.send(Propose { by, submission }).await.unwrap()
    }
}

fn order(world: &mut World) -> Transaction {
    let mut operation = Operation::records(vec![RecordContent::from_json(&json!({"kg": 1}))]);
    if let Operation::Record { record_type, .. } = &mut operation {
        *record_type = Some("order".parse().unwrap());
    }
    let now = world.now();
    world.network.signed(&now, TRADER, operation)
}

#[actix_rt::test]
async fn retired_rules_keep_stored_proposals_waiting_until_adoption() {
    let mut world = start(RulesVersion::FIFTH);
    let [unsigned, complete, new] = [(); 3].map(|()| order(&mut world));
    let complete = world.network.endorsed(&complete, ADMIN);
    let signed = world.network.endorsed(&unsigned, ADMIN);
    let desk = Desk::start(&world, &[&unsigned, &complete]);

    for transaction in [&new, &signed] {
        let refusal = desk.propose(transaction).await.unwrap_err();
        assert_eq!(refusal, Refusal::RetiredRules(RulesVersion::FIFTH).into());
    }

    // Each change of the registry has all proposals verified again.
    world.change(BROKER.0, revoke).await;
    desk.inbox.review(Depth::Vault).unwrap();
    for id in [unsigned.id, complete.id] {
        assert!(desk.inbox.store.get(&id).unwrap().waiting().is_some());
    }
    assert!(world.proposed().await.is_empty());

    adopt(&mut world).await;
    until_pending(&world, complete.id).await;
    assert!(desk.propose(&signed).await.unwrap().is_complete());
    until_pending(&world, unsigned.id).await;
}

#[actix_rt::test]
async fn retired_rules_take_a_proposed_change_and_its_signatures() {
    for rules in retired_rules() {
        let mut world = start(rules);
        let desk = Desk::start(&world, &[]);

        let proposed = agreement(&mut world, TRADER);
        assert!(!desk.propose(&proposed).await.unwrap().is_complete(), "rules {rules}");

        let signed = world.network.endorsed(&proposed, ADMIN);
        assert!(desk.propose(&signed).await.unwrap().is_complete(), "rules {rules}");
        until_pending(&world, proposed.id).await;
    }
}
