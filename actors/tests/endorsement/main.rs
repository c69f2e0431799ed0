//! The Endorsement actor: it collects endorsements as a gateway, and endorses as a peer. The rest
//! of the node and the other nodes are mocks.

mod endorser;
mod ledger;
mod private;
mod world;

use std::{sync::Arc, time::Duration};

use minidlt_actors::{clock, endorsement::Limits, messages::endorsement::NotTaken};
use minidlt_protocol::{
    endorsement::{Reason, Verdict},
    registry::{Entry, FormerKey, MemberStatus, Node, NodeRole, Policy, Role},
    transaction::{Endorsement, Refusal, open},
    types::{Hash, Identity},
};
use world::{AUTHOR, Options, PATIENCE, World, all, key, node, peer, said};

const SOON: Duration = Duration::from_millis(50);

fn refusal(reason: &str) -> Verdict {
    Verdict::Refused(Reason::new("operator", reason))
}

/// Returns why the only transaction was refused, and the reason of each node that was asked.
fn not_taken(outcomes: Vec<Result<Hash, NotTaken>>) -> (String, Vec<(Identity, String)>) {
    let [Err(NotTaken { refusal, said })] = &outcomes[..] else { panic!("{outcomes:?}") };
    (
        refusal.to_string(),
        said.iter().map(|one| (one.peer.clone(), one.reason.kind.clone())).collect(),
    )
}

#[actix_rt::test]
async fn endorsements_of_two_organisations_are_collected() {
    let mut world = World::new(Options::default()).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let answer = world.collect(vec![transaction], PATIENCE);
    let asked = world.proposed_to(2).await;
    assert!(asked[0].organisation.as_str() == "Org1" && asked[1] == node(4));
    assert_eq!(world.metrics.endorsements_collecting.get(), 1);
    world.endorse(&asked[1], id).await;
    world.nothing_is_sent().await;
    world.endorse(&asked[0], id).await;
    assert_eq!(world.submitted().await, [asked[1].clone(), asked[0].clone()]);
    assert_eq!(answer.await.unwrap(), [Ok(id)]);
    assert_eq!(world.metrics.endorsements_collected.get(), 2);
    assert_eq!(world.metrics.endorsements_collecting.get(), 0);
}

#[actix_rt::test]
async fn endorsement_for_its_own_organisation_comes_from_the_gateway() {
    let mut world =
        World::new(Options { policy: all([peer(0), peer(2)]), ..Options::default() }).await;
    world.connected(1, true).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let answer = world.collect(vec![transaction], PATIENCE);
    assert_eq!(world.proposed_to(1).await, [node(4)]);
    world.endorse(&node(4), id).await;
    let mut by = world.submitted().await;
    by.sort();
    assert_eq!((by, answer.await.unwrap()), (vec![node(0), node(4)], vec![Ok(id)]));
    assert_eq!(
        (world.metrics.endorsements_given.get(), world.metrics.endorsements_collected.get()),
        (1, 1)
    );
}

#[actix_rt::test]
async fn endorsement_refusals_are_returned_with_their_reasons() {
    let mut world = World::new(Options { policy: peer(1), ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let answer = world.collect(vec![transaction.clone()], PATIENCE);
    let mut asked = world.proposed_to(1).await;
    world.answer(&asked[0], id, refusal("no new policies today")).await;
    asked.extend(world.proposed_to(1).await);
    assert_ne!(asked[0], asked[1]);
    world.answer(&asked[1], id, refusal("nor here")).await;
    let outcomes = answer.await.unwrap();
    let [Err(NotTaken { said, .. })] = &outcomes[..] else { panic!("{outcomes:?}") };
    assert!(
        said.iter().any(|one| one.peer == asked[0] && one.reason.reason == "no new policies today"),
        "{said:?}"
    );
    let (why, said) = not_taken(outcomes);
    assert!(why.contains("policy 'policies' is not met; missing: peer of Org1."), "{why}");
    assert_eq!(said, [(node(2), "operator".to_owned()), (node(3), "operator".to_owned())]);

    // The refusal is not final: if the transaction is submitted again, the peers are asked again.
    let again = world.collect(vec![transaction], PATIENCE);
    let asked = world.proposed_to(1).await;
    world.endorse(&asked[0], id).await;
    assert_eq!(world.submitted().await, asked);
    assert_eq!(again.await.unwrap(), [Ok(id)]);
}

#[actix_rt::test]
async fn endorsement_is_asked_of_the_next_peer_after_silence() {
    let limits = Limits { answer: SOON, collect: PATIENCE };
    let mut world = World::new(Options { policy: peer(1), limits, ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let answer = world.collect(vec![transaction], PATIENCE);
    let first = world.proposed_to(1).await;
    let second = world.proposed_to(1).await;
    assert_ne!(first, second);
    world.endorse(&first[0], id).await;
    assert_eq!(world.submitted().await, first);
    assert_eq!(answer.await.unwrap(), [Ok(id)]);
    // The second peer was asked, too. Its answer is not needed any more, but it is no fault.
    world.endorse(&second[0], id).await;
    assert_eq!(world.count(|metrics| &metrics.messages_refused, "unasked-endorsement"), 0);
    world.endorse(&second[0], id).await;
    assert_eq!(
        world.count(|metrics| &metrics.messages_refused, "unasked-endorsement"),
        1,
        "once is enough"
    );
}

#[actix_rt::test]
async fn endorsement_deadline_is_separate_for_each_submission() {
    let limits = Limits { answer: SOON, collect: PATIENCE };
    let mut world = World::new(Options { policy: peer(1), limits, ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let patient = world.collect(vec![transaction.clone()], PATIENCE);
    world.proposed_to(2).await;
    let (why, said) = not_taken(world.collect(vec![transaction], SOON).await.unwrap());
    assert!(why.contains("missing: peer of Org1."), "{why}");
    assert_eq!(said, [(node(2), "no-answer".to_owned()), (node(3), "no-answer".to_owned())]);
    world.nothing_is_sent().await;
    world.endorse(&node(3), id).await;
    assert_eq!(patient.await.unwrap(), [Ok(id)], "it was submitted earlier and waits for longer");
    assert_eq!(world.metrics.endorsements_collecting.get(), 0);
}

#[actix_rt::test]
async fn endorsement_deadline_is_limited_by_the_node() {
    let limits = Limits { answer: PATIENCE, collect: SOON };
    let mut world = World::new(Options { policy: peer(2), limits, ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let (_, said) = not_taken(world.collect(vec![transaction], Duration::MAX).await.unwrap());
    assert_eq!(said, [(node(4), "no-answer".to_owned())]);
    assert_eq!(world.metrics.endorsements_collecting.get(), 0);
    // This late answer is not needed any more, but it was asked for.
    world.endorse(&node(4), id).await;
    assert_eq!(world.count(|metrics| &metrics.messages_refused, "unasked-endorsement"), 0);
}

#[actix_rt::test]
async fn endorsement_that_is_invalid_is_counted_and_ignored() {
    let mut world = World::new(Options { policy: peer(1), ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let other = Hash::from_bytes([9; 32]);
    let answer = world.collect(vec![transaction], PATIENCE);
    let byzantine = world.proposed_to(1).await.remove(0);
    let unasked =
        |world: &World| world.count(|metrics| &metrics.messages_refused, "unasked-endorsement");
    world.endorse(&byzantine, other).await;
    world.endorse(&node(4), id).await;
    world.answer(&node(4), id, refusal("not asked")).await;
    assert_eq!(unasked(&world), 3);
    world.nothing_is_sent().await;
    // First it signs with another node's key. Then its own signature comes too late.
    world.answer(&byzantine, id, Verdict::Endorsed(key(4).sign(&said(&id)))).await;
    let honest = world.proposed_to(1).await;
    world.endorse(&byzantine, id).await;
    assert_eq!(
        (unasked(&world), world.count(|metrics| &metrics.messages_refused, "bad-endorsement")),
        (4, 1)
    );
    world.endorse(&honest[0], id).await;
    assert_eq!(world.submitted().await, honest);
    assert_eq!(answer.await.unwrap(), [Ok(id)]);
}

#[actix_rt::test]
async fn endorsement_is_asked_of_the_next_peer_after_a_disconnection() {
    let mut world = World::new(Options { policy: peer(1), ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let answer = world.collect(vec![transaction.clone()], PATIENCE);
    let first = world.proposed_to(1).await.remove(0);
    let n = if first == node(2) { 2 } else { 3 };
    world.connected(n, false).await;
    let second = world.proposed_to(1).await;
    assert_eq!(second, [node(5 - n)]);
    world.connected(5 - n, false).await;
    let (_, said) = not_taken(answer.await.unwrap());
    assert_eq!(said, [(node(2), "lost".to_owned()), (node(3), "lost".to_owned())]);
    let (_, said) = not_taken(world.collect(vec![transaction.clone()], PATIENCE).await.unwrap());
    assert_eq!(
        said,
        [(node(2), "not-connected".to_owned()), (node(3), "not-connected".to_owned())]
    );
    world.connected(2, true).await;
    let answer = world.collect(vec![transaction], PATIENCE);
    assert_eq!(world.proposed_to(1).await, [node(2)]);
    world.endorse(&node(2), id).await;
    assert_eq!(answer.await.unwrap(), [Ok(id)]);
}

#[actix_rt::test]
async fn endorsement_is_not_collected_if_peers_cannot_help() {
    let policy = all([Policy::Majority { majority: Role::Admin.into() }, peer(2)]);
    let mut world = World::new(Options { policy, ..Options::default() }).await;
    let lacking = world.change(AUTHOR);
    let outcomes = world.collect(vec![lacking], PATIENCE).await.unwrap();
    let [Err(NotTaken { refusal, .. })] = &outcomes[..] else { panic!("{outcomes:?}") };
    assert_eq!(refusal.kind(), "policy-not-met");
    assert!(
        refusal.to_string().contains("missing: admin of 2 of the 3 organisations (1 signed)."),
        "{refusal}"
    );
    world.nothing_is_sent().await;
}

#[actix_rt::test]
async fn endorsement_is_collected_once_for_repeated_submissions() {
    let mut world = World::new(Options { policy: peer(2), ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let first = world.collect(vec![transaction.clone()], PATIENCE);
    world.proposed_to(1).await;
    let second = world.collect(vec![transaction.clone(), transaction], PATIENCE);
    first.abort();
    world.nothing_is_sent().await;
    world.endorse(&node(4), id).await;
    assert_eq!(world.submitted().await, [node(4)]);
    assert_eq!(second.await.unwrap(), [Ok(id), Ok(id)]);
    world.nothing_is_sent().await;

    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let gone = world.collect(vec![transaction], PATIENCE);
    world.proposed_to(1).await;
    gone.abort();
    world.endorse(&node(4), id).await;
    assert_eq!(world.submitted().await, [node(4)]);
    world.nothing_is_sent().await;
    assert_eq!(world.metrics.endorsements_collecting.get(), 0);
}

#[actix_rt::test]
async fn endorsements_in_a_repeated_submission_count() {
    let mut world =
        World::new(Options { policy: all([peer(1), peer(2)]), ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let first = world.collect(vec![transaction.clone()], PATIENCE);
    let asked = world.proposed_to(2).await;
    let (mut signed, _) = open(transaction.as_slice()).unwrap();
    signed.endorsements.push(Endorsement { endorser: node(4), signature: key(4).sign(&said(&id)) });
    let second = world.collect(vec![(&signed).into()], PATIENCE);
    world.endorse(&asked[0], id).await;
    let mut by = world.submitted().await;
    by.sort();
    assert_eq!(by, [asked[0].clone(), node(4)]);
    assert_eq!((first.await.unwrap(), second.await.unwrap()), (vec![Ok(id)], vec![Ok(id)]));
    // The answer of node 4 is not needed any more, but it is no fault.
    world.endorse(&node(4), id).await;
    assert_eq!(world.count(|metrics| &metrics.messages_refused, "unasked-endorsement"), 0);
}

#[actix_rt::test]
async fn endorsement_with_a_former_key_is_asked_for_again() {
    let limits = Limits { answer: SOON, collect: PATIENCE };
    let mut world = World::new(Options { policy: peer(2), limits, ..Options::default() }).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let answer = world.collect(vec![transaction], PATIENCE);
    assert_eq!(world.proposed_to(1).await, [node(4)]);
    world.registries.send_modify(|registry| {
        let registry = Arc::make_mut(registry);
        let of_before = registry.nodes[&node(4)].clone();
        let former_key = Some(FormerKey { public_key: of_before.public_key, until: clock::now() });
        registry.put(Entry::Node(Node {
            public_key: key(50).public_key(),
            former_key,
            ..of_before
        }));
    });
    world.endorse(&node(4), id).await;
    let counted = |world: &World, reason| world.count(|metrics| &metrics.messages_refused, reason);
    assert_eq!((counted(&world, "former-key"), counted(&world, "bad-endorsement")), (1, 0));
    assert_eq!(world.proposed_to(1).await, [node(4)]);
    world.answer(&node(4), id, Verdict::Endorsed(key(50).sign(&said(&id)))).await;
    assert_eq!(world.submitted().await, [node(4)]);
    assert_eq!(answer.await.unwrap(), [Ok(id)]);
}

#[actix_rt::test]
#[ignore = "ci"]
async fn endorsement_requests_are_batched_and_limited_for_each_user() {
    const SHARE: usize = 4_096;
    let mut world = World::new(Options { policy: peer(2), ..Options::default() }).await;
    let transactions: Vec<_> = (0..=SHARE).map(|_| world.change(AUTHOR)).collect();
    let answer = world.collect(transactions, PATIENCE);
    let mut proposed = Vec::new();
    let mut messages = 0;
    while proposed.len() < SHARE {
        let (to, transactions) = world.proposed().await;
        assert_eq!(to, node(4));
        messages += 1;
        proposed.extend(transactions);
    }
    assert_eq!((proposed.len(), messages), (SHARE, SHARE.div_ceil(256)));
    assert_eq!(world.metrics.endorsements_collecting.get(), SHARE as i64);
    let one_more = world.change(AUTHOR);
    let refused = world.collect(vec![one_more.clone()], PATIENCE).await.unwrap();
    assert_eq!(
        refused[0].as_ref().unwrap_err().refusal,
        Refusal::CollectingShareFull(AUTHOR.0.parse().unwrap())
    );
    // This answers all at once. So many endorsements would take a busy machine too long.
    world.connected(4, false).await;
    let outcomes = answer.await.unwrap();
    let lost =
        outcomes.iter().filter(|outcome| matches!(outcome, Err(not) if !not.said.is_empty()));
    assert_eq!(lost.count(), SHARE);
    assert!(
        outcomes[SHARE].as_ref().is_err_and(|not| not.refusal.is_transient()),
        "{:?}",
        outcomes[SHARE]
    );
    world.connected(4, true).await;
    let id = world.id(&one_more);
    let answer = world.collect(vec![one_more], PATIENCE);
    assert_eq!(world.proposed_to(1).await, [node(4)]);
    world.endorse(&node(4), id).await;
    assert_eq!(answer.await.unwrap(), [Ok(id)], "what was answered has given its room back");
}

#[actix_rt::test]
async fn endorsement_of_a_suspended_peer_does_not_count() {
    let mut world = World::new(Options::default()).await;
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let answer = world.collect(vec![transaction.clone()], PATIENCE);
    let asked = world.proposed_to(2).await;
    world.endorse(&asked[0], id).await;
    world.registries.send_modify(|registry| {
        let registry = Arc::make_mut(registry);
        let suspended =
            Node { standing: MemberStatus::Suspended, ..registry.nodes[&asked[0]].clone() };
        registry.put(Entry::Node(suspended));
    });
    world.endorse(&asked[1], id).await;
    let other = world.proposed_to(1).await;
    assert_eq!(other[0].organisation.as_str(), "Org1");
    world.endorse(&other[0], id).await;
    assert_eq!(
        world.submitted().await,
        [asked[1].clone(), other[0].clone()],
        "the suspended one's counts for nothing"
    );
    assert_eq!(answer.await.unwrap(), [Ok(id)]);

    let full = Refusal::MempoolFull("too many transactions");
    world.refusals.lock().unwrap().push_back(full.clone());
    let answer = world.collect(vec![transaction], PATIENCE);
    for peer in world.proposed_to(2).await {
        world.endorse(&peer, id).await;
    }
    assert_eq!(answer.await.unwrap(), [Err(full.into())]);
    assert_eq!(world.metrics.endorsements_collecting.get(), 0);
}

#[actix_rt::test]
async fn endorsement_is_collected_but_not_given_without_the_role_peer() {
    let mut world = World::new(Options { policy: peer(0), ..Options::default() }).await;
    world.connected(1, true).await;
    world.registries.send_modify(|registry| {
        let registry = Arc::make_mut(registry);
        let orderer =
            Node { roles: [NodeRole::Orderer].into(), ..registry.nodes[&node(0)].clone() };
        registry.put(Entry::Node(orderer));
    });
    let transaction = world.change(AUTHOR);
    let id = world.id(&transaction);
    let answer = world.collect(vec![transaction], PATIENCE);
    assert_eq!(world.proposed_to(1).await, [node(1)]);
    world.endorse(&node(1), id).await;
    assert_eq!(answer.await.unwrap(), [Ok(id)]);
    assert!(!world.submitted().await.is_empty());
}
