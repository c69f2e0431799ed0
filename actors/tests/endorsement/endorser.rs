//! Endorsing as a peer, for other gateways.

use std::{collections::BTreeMap, sync::Arc};

use actix::{Actor, Context, Handler, ResponseFuture};
use minidlt_actors::messages::{
    network::FromPeer,
    verifier::{Rules, VerifyTransactions},
};
use minidlt_config::Endorse;
use minidlt_protocol::{
    block::SharedTransaction,
    contract::{ContractChange, Invoke, PendingProposal},
    endorsement::{EndorsementContent, Verdict},
    registry::{Entry, Node, NodeRole, Policy, Role},
    transaction::{Operation, Refusal, TransactionBytes},
    types::Hash,
};
use tokio::sync::{mpsc, oneshot};

use super::world::{AUTHOR, ME, OTHER, Options, World, all, key, node, peer, said};

/// Node 2 proposes these transactions. Returns the answers, by id.
async fn propose(
    world: &mut World,
    transactions: Vec<TransactionBytes>,
) -> BTreeMap<Hash, Verdict> {
    world.says(&node(2), EndorsementContent::Propose(transactions)).await;
    let (to, answers) = world.answers().await;
    assert_eq!(to, node(2));
    answers.into_iter().map(|answer| (answer.id, answer.verdict)).collect()
}

fn kind(verdict: &Verdict) -> &str {
    match verdict {
        Verdict::Endorsed(_) => "endorsed",
        Verdict::Refused(reason) => &reason.kind,
    }
}

/// A network whose policy also needs a peer of this node's organisation.
fn asking_this_node() -> Options {
    Options { policy: all([peer(0), peer(1)]), ..Options::default() }
}

#[actix_rt::test]
async fn endorsing_is_refused_early_if_it_is_not_needed() {
    let mut world = World::new(Options::default()).await;
    // This change is impossible, but the node refuses before it finds that out.
    let transaction = world.change_of(OTHER, Some(7));
    let answers = propose(&mut world, vec![transaction]).await;
    assert_eq!(answers.values().map(kind).collect::<Vec<_>>(), ["endorsement-not-needed"]);
}

#[actix_rt::test]
async fn endorsing_signs_only_valid_transactions() {
    let mut world =
        World::new(Options { committed: |id| id.as_bytes()[0] < 8, ..asking_this_node() }).await;
    // Makes transactions until one is committed, or is not.
    let until = |world: &mut World, committed: bool, make: fn(&mut World) -> TransactionBytes| loop {
        let transaction = make(world);
        if (world.id(&transaction).as_bytes()[0] < 8) == committed {
            return transaction;
        }
    };
    let good = until(&mut world, false, |world| world.change(OTHER));
    let committed = until(&mut world, true, |world| world.change(OTHER));
    // The author may submit through node 0, but not through node 2, which proposes this.
    let not_theirs = until(&mut world, false, |world| world.change(AUTHOR));
    let impossible = until(&mut world, false, |world| world.change_of(OTHER, Some(7)));
    let good_id = world.id(&good);
    let ids = [&committed, &not_theirs, &impossible].map(|one| world.id(one));
    let answers =
        propose(&mut world, vec![committed, vec![0xff].into(), good, not_theirs, impossible]).await;
    assert_eq!(answers.len(), 4, "of what has no id nothing is said");
    assert_eq!(answers[&good_id], Verdict::Endorsed(key(ME).sign(&said(&good_id))));
    assert_eq!(kind(&answers[&ids[1]]), "gateway-not-permitted");
    assert_eq!(kind(&answers[&ids[0]]), "already-committed");
    assert_eq!(kind(&answers[&ids[2]]), "not-there");
    let refused = |reason: &str| world.count(|metrics| &metrics.endorsements_refused, reason);
    let counted =
        ["already-committed", "gateway-not-permitted", "malformed-transaction"].map(refused);
    assert_eq!((counted, world.metrics.endorsements_given.get()), ([1, 1, 1], 1));
}

#[actix_rt::test]
async fn endorsing_needs_the_operators_consent_and_the_role_peer() {
    for (endorse, words) in [
        (Endorse::Nothing, "this node's operator endorses nothing"),
        (
            Endorse::Listed(["record-type/trade".parse().unwrap()].into()),
            "this node's operator endorses no changes, and no records without a type",
        ),
    ] {
        let mut world = World::new(Options { endorse, ..asking_this_node() }).await;
        let transaction = world.change(OTHER);
        let answers = propose(&mut world, vec![transaction]).await;
        let Some(Verdict::Refused(reason)) = answers.values().next() else { panic!("{answers:?}") };
        assert_eq!((reason.kind.as_str(), reason.reason.as_str()), ("operator", words));
        assert_eq!(world.count(|metrics| &metrics.endorsements_refused, "operator"), 1);
    }
    let mut world = World::new(asking_this_node()).await;
    world.registries.send_modify(|registry| {
        let registry = Arc::make_mut(registry);
        let orderer =
            Node { roles: [NodeRole::Orderer].into(), ..registry.nodes[&node(ME)].clone() };
        registry.put(Entry::Node(orderer));
    });
    let transaction = world.change(OTHER);
    let answers = propose(&mut world, vec![transaction]).await;
    assert_eq!(answers.values().map(kind).collect::<Vec<_>>(), ["not-a-peer"]);
}

/// A call of `keeper` by an admin of Org1. With `needs`, the call itself asks for a peer of this
/// node's organisation.
fn call(world: &mut World, needs: bool) -> TransactionBytes {
    let [contract, function] = ["keeper", "keep"].map(|name| name.parse().unwrap());
    let invoke =
        Invoke { contract, function, arguments: None, fuel: 1, needs: needs.then(|| peer(0)) };
    world.signed(OTHER, Operation::Invoke(invoke.into()))
}

#[actix_rt::test]
async fn endorsing_calls_needs_the_contracts_policy_or_the_operator() {
    let admin = Policy::Leaf { organisation: "Org1".parse().unwrap(), role: Role::Admin.into() };
    let listed = |key: &str| Endorse::Listed([key.parse().unwrap()].into());
    for (policy, needs, endorse, expected) in [
        (all([admin.clone(), peer(0)]), false, Endorse::Everything, "endorsed"),
        (all([admin.clone(), peer(0)]), true, Endorse::Everything, "endorsed"),
        // Otherwise callers could make the node of any organisation consent to whatever a call
        // does.
        (admin.clone(), true, Endorse::Everything, "operator"),
        (admin.clone(), true, listed("contract/keeper"), "endorsed"),
        (admin.clone(), true, listed("contract/other"), "operator"),
        (peer(0), false, listed("record-type/keeper"), "operator"),
        (admin, false, Endorse::Everything, "endorsement-not-needed"),
    ] {
        let case = format!("{policy:?}, {needs}, {endorse:?}");
        let mut world = World::new(Options { endorse, ..Options::default() }).await;
        world.has_keeper(policy);
        let transaction = call(&mut world, needs);
        let answers = propose(&mut world, vec![transaction]).await;
        assert_eq!(answers.values().map(kind).collect::<Vec<_>>(), [expected], "{case}");
    }
}

#[actix_rt::test]
async fn endorsing_never_signs_changes_of_contracts() {
    for endorse in
        [Endorse::Everything, Endorse::Listed(["contract/keeper".parse().unwrap()].into())]
    {
        let mut world = World::new(Options { endorse, ..Options::default() }).await;
        world.has_keeper(peer(0));
        let approve = PendingProposal { name: "keeper".parse().unwrap(), proposal: Hash::ZERO };
        let approve =
            world.signed(OTHER, Operation::Contract(ContractChange::Approve(approve).into()));
        let answers = propose(&mut world, vec![approve]).await;
        assert_eq!(answers.values().map(kind).collect::<Vec<_>>(), ["people-alone"]);
    }
}

/// Refuses all transactions, but only when the test allows it to answer.
struct Verifiers(mpsc::UnboundedSender<oneshot::Sender<()>>);

impl Actor for Verifiers {
    type Context = Context<Self>;
}

impl Handler<VerifyTransactions> for Verifiers {
    type Result = ResponseFuture<Vec<Result<SharedTransaction, Refusal>>>;

    fn handle(&mut self, request: VerifyTransactions, _: &mut Self::Context) -> Self::Result {
        assert_eq!((request.rules, request.gateway), (Rules::Endorsing, Some(node(2))));
        let (go_on, waits) = oneshot::channel();
        self.0.send(go_on).unwrap();
        let refused = vec![Err(Refusal::AlreadyCommitted); request.transactions.len()];
        Box::pin(async move {
            waits.await.unwrap();
            refused
        })
    }
}

#[actix_rt::test]
async fn endorsing_slows_down_a_gateway_that_floods() {
    let (sender, mut asked) = mpsc::unbounded_channel();
    let verifiers = Some(Verifiers(sender).start().recipient());
    let mut world = World::new(Options { verifiers, ..Options::default() }).await;
    let transaction = world.change(OTHER);
    let propose = || EndorsementContent::Propose(vec![transaction.clone(); 256]);
    for _ in 0..4 {
        world.says(&node(2), propose()).await;
    }
    let fifth = world.actor.send(FromPeer { peer: node(2), content: propose() });
    let fifth = actix_rt::spawn(fifth);
    world.nothing_is_sent().await;
    assert!(!fifth.is_finished(), "its next frame is not read");
    actix_rt::spawn(async move {
        while let Some(go_on) = asked.recv().await {
            go_on.send(()).unwrap();
        }
    });
    fifth.await.unwrap().unwrap();
    for _ in 0..5 {
        let (_, answers) = world.answers().await;
        assert!(answers.iter().all(|answer| kind(&answer.verdict) == "already-committed"));
    }
}
