//! Collecting endorsements: which peers are asked, when the endorsements are complete, when they
//! cannot be any more, and the limits of these messages.

use std::{collections::BTreeSet, sync::LazyLock};

use minidlt_protocol::{
    block::SharedTransaction,
    crypto::{SecretKey, Signature},
    endorsement::{
        Answer, BadEndorsement, Collection, EndorsementContent, EndorsementError, Next, Reason,
        Verdict,
    },
    governance::{Change, SetPolicy},
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES, MAX_REFUSAL_BYTES},
    registry::{
        Entry, FormerKey, MemberStatus, Node, NodeRole, Policy, PolicyEntry, Registry, Role,
        SignerRole, User, policies,
    },
    transaction::{Body, Endorsement, Operation, SignedTransaction, Transaction, TransactionBytes},
    types::{Hash, Identity},
};

use crate::common::{ADMIN, ADMINS, AUDITOR, NOW, Network, identity, key, name, node, node_key};

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);

fn leaf(organisation: &str, role: impl Into<SignerRole>) -> Policy {
    Policy::Leaf { organisation: name(organisation), role: role.into() }
}

fn peer(organisation: &str) -> Policy {
    leaf(organisation, NodeRole::Peer)
}

/// A registry with this policy `policies`. The admin of Org01 may set policies, and Org02 has a
/// second peer, `node9`.
fn registry(policy: Policy) -> Registry {
    let mut genesis = NETWORK.genesis.clone();
    let admin = genesis.users.iter_mut().find(|user| user.identity() == identity(ADMIN.0)).unwrap();
    admin.roles.insert(Role::PolicyInvoker);
    let second =
        Node::new(second(), key(50).public_key(), [NodeRole::Peer].into(), "127.0.0.1:9".into());
    genesis.nodes.push(second);
    let mut registry = genesis.registry();
    registry.put(Entry::Policy(name(policies::POLICIES), PolicyEntry { policy, revision: 0 }));
    registry
}

fn second() -> Identity {
    identity("node9@Org02")
}

/// A change that needs the policy `policies`, endorsed by the admins of this many further
/// organisations.
fn change(registry: &Registry, admins: usize) -> SharedTransaction {
    endorsed_by(registry, &ADMINS[1..=admins])
}

/// The same change with these endorsers.
fn endorsed_by(registry: &Registry, endorsers: &[(&str, u8)]) -> SharedTransaction {
    let change =
        Change::SetPolicy(SetPolicy { name: name("other"), revision: None, policy: peer("Org01") });
    let body = Body { operation: Operation::Change(change.into()), ..NETWORK.body(ADMIN.0, 1) };
    let mut signed = SignedTransaction::sign(&body, &key(ADMIN.1));
    endorsers.iter().for_each(|(endorser, seed)| NETWORK.endorse(&mut signed, endorser, *seed));
    let parsed = Transaction::parse(TransactionBytes::from(&signed), &NETWORK.id).unwrap();
    parsed.verify(registry).unwrap().into()
}

struct Case {
    registry: Registry,
    transaction: SharedTransaction,
    collection: Collection,
    connected: BTreeSet<Identity>,
}

impl Case {
    /// At node 0, with all other nodes connected.
    fn new(policy: Policy, admins: usize) -> Self {
        let registry = registry(policy);
        let transaction = change(&registry, admins);
        let connected = registry.nodes.keys().cloned().collect();
        Self { collection: Collection::new(&transaction), transaction, registry, connected }
    }

    fn next(&mut self) -> Next {
        self.collection.next(&self.registry, &node(0), |peer| self.connected.contains(peer))
    }

    fn asks(&mut self, expected: &[Identity]) {
        assert_eq!(self.next(), Next::Ask(expected.to_vec()));
    }

    fn endorses(&mut self, peer: &Identity) {
        let seed =
            if *peer == second() { 50 } else { peer.name.as_str()[4..].parse::<u8>().unwrap() + 1 };
        let signature = key(seed).sign(&self.transaction.statement());
        assert_eq!(
            self.collection.answered(peer, Verdict::Endorsed(signature), &self.registry),
            Ok(())
        );
    }

    fn refuses(&mut self, peer: &Identity) {
        let verdict = Verdict::Refused(Reason::new("operator", "not today"));
        assert_eq!(self.collection.answered(peer, verdict, &self.registry), Ok(()));
    }

    /// Replaces the key of this node.
    fn replaces_key(&mut self, peer: &Identity, next: &SecretKey) {
        let node = self.registry.nodes[peer].clone();
        let former_key = Some(FormerKey { public_key: node.public_key, until: NOW });
        self.registry.put(Entry::Node(Node { public_key: next.public_key(), former_key, ..node }));
    }

    /// Checks that the endorsements are complete and valid, and returns the endorsers.
    fn complete(&mut self) -> Vec<Identity> {
        let Next::Complete(endorsed) = self.next() else { panic!("it is not complete") };
        let parsed = Transaction::parse(endorsed.bytes.clone(), &NETWORK.id).unwrap();
        assert_eq!(parsed.id, self.transaction.id);
        let verified = parsed.verify(&self.registry).unwrap();
        assert_eq!(verified, *endorsed, "as if all its signatures were verified again");
        verified.dry_run(&self.registry, NOW).unwrap();
        verified.endorsements.iter().map(|one| one.endorser.clone()).collect()
    }

    fn hopeless(&mut self) -> String {
        let Next::Unsatisfiable(refusal) = self.next() else { panic!("there is hope") };
        assert_eq!(refusal.kind(), "policy-not-met");
        refusal.to_string()
    }

    fn said(&self) -> Vec<(String, String)> {
        let said = self
            .collection
            .said(&self.registry, |peer| self.connected.contains(peer), false)
            .into_iter();
        said.map(|one| (one.peer.to_string(), one.reason.kind)).collect()
    }

    /// The two peers of Org02. The one that is asked first comes first.
    fn of_org02(&mut self) -> [Identity; 2] {
        match self.next() {
            Next::Ask(asked) if asked == [second()] => [second(), node(1)],
            Next::Ask(asked) if asked == [node(1)] => [node(1), second()],
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn one_peer_of_each_organisation_is_asked_at_the_same_time() {
    let policy = Policy::All { all: vec![peer("Org01"), peer("Org03"), peer("Org04")] };
    let mut case = Case::new(policy, 0);
    case.asks(&[node(0), node(2), node(3)]);
    case.endorses(&node(3));
    case.asks(&[]);
    case.endorses(&node(0));
    case.endorses(&node(2));
    assert!(!case.collection.expects(&node(2)) && case.collection.expected().count() == 0);
    assert_eq!(case.complete(), [node(3), node(0), node(2)]);
}

#[test]
fn only_active_peers_are_asked_and_a_quorum_suffices() {
    let mut case = Case::new(Policy::Majority { majority: NodeRole::Peer.into() }, 0);
    let suspended =
        Node { standing: MemberStatus::Suspended, ..case.registry.nodes[&node(1)].clone() };
    case.registry.put(Entry::Node(suspended));
    case.asks(&[node(0), second(), node(2), node(3)]);
    for one in [node(0), second(), node(3)] {
        case.endorses(&one);
    }
    assert_eq!(case.complete(), [node(0), second(), node(3)]);
    assert_eq!(
        case.collection.expected().collect::<Vec<_>>(),
        [&node(2)],
        "its answer may still come"
    );
}

#[test]
fn next_peer_of_an_organisation_is_asked_if_one_fails() {
    type Fails = fn(&mut Case, &Identity);
    let failures: [(&str, Fails); 4] = [
        ("operator", |case, peer| case.refuses(peer)),
        ("no-answer", |case, peer| case.collection.silent(peer)),
        ("lost", |case, peer| case.collection.lost(peer)),
        ("bad-endorsement", |case, peer| {
            let bad = node_key(3).sign(&case.transaction.statement());
            let answered = case.collection.answered(peer, Verdict::Endorsed(bad), &case.registry);
            assert_eq!(answered, Err(BadEndorsement::Signature));
        }),
    ];
    for (kind, fails) in failures {
        let mut case = Case::new(peer("Org02"), 0);
        let [first, other] = case.of_org02();
        fails(&mut case, &first);
        case.asks(std::slice::from_ref(&other));
        // The answer of a slow peer still counts. After a lost connection or a bad signature, none
        // does.
        assert_eq!(case.collection.expects(&first), kind == "no-answer", "{kind}");
        case.refuses(&other);
        if kind == "no-answer" {
            case.asks(&[]);
            case.endorses(&first);
            assert_eq!(case.complete(), [first]);
            continue;
        }
        let why = case.hopeless();
        assert!(
            why.contains("policy 'policies' is not met; missing: peer of Org02."),
            "{kind}: {why}"
        );
        let mut expected =
            [(first.to_string(), kind.to_owned()), (other.to_string(), "operator".to_owned())];
        expected.sort();
        assert_eq!(case.said(), expected);
    }
}

#[test]
fn peer_that_lacks_the_last_block_is_asked_once_more() {
    let refuses = |case: &mut Case, kind: &str| {
        let verdict = Verdict::Refused(Reason::new(kind, "no policy needs it"));
        assert_eq!(case.collection.answered(&node(2), verdict, &case.registry), Ok(()));
    };
    for learns in [true, false] {
        let mut case = Case::new(peer("Org03"), 0);
        case.asks(&[node(2)]);
        refuses(&mut case, "endorsement-not-needed");
        case.asks(&[]);
        case.collection.silent(&node(2));
        case.asks(&[node(2)]);
        if learns {
            case.endorses(&node(2));
            assert_eq!(case.complete(), [node(2)]);
            continue;
        }
        refuses(&mut case, "endorsement-not-needed");
        case.hopeless();
        assert_eq!(case.said(), [("node2@Org03".to_owned(), "endorsement-not-needed".to_owned())]);
    }
    let mut case = Case::new(peer("Org03"), 0);
    case.asks(&[node(2)]);
    refuses(&mut case, "operator");
    case.hopeless();
}

#[test]
fn peer_that_signs_with_its_former_key_is_asked_once_more() {
    let next = key(60);
    let with_key = |case: &mut Case, peer: &Identity, key: &SecretKey| {
        let signature = key.sign(&case.transaction.statement());
        case.collection.answered(peer, Verdict::Endorsed(signature), &case.registry)
    };
    for learns in [true, false] {
        let mut case = Case::new(peer("Org03"), 0);
        case.asks(&[node(2)]);
        case.replaces_key(&node(2), &next);
        assert_eq!(with_key(&mut case, &node(2), &node_key(2)), Err(BadEndorsement::FormerKey));
        case.asks(&[]);
        assert_eq!(case.said(), [("node2@Org03".to_owned(), "former-key".to_owned())]);
        // The peer has had time to learn that its key was replaced.
        case.collection.silent(&node(2));
        case.asks(&[node(2)]);
        if learns {
            assert_eq!(with_key(&mut case, &node(2), &next), Ok(()));
            assert_eq!(case.complete(), [node(2)]);
            continue;
        }
        assert_eq!(with_key(&mut case, &node(2), &node_key(2)), Err(BadEndorsement::FormerKey));
        case.hopeless();
        assert_eq!(case.said(), [("node2@Org03".to_owned(), "former-key".to_owned())]);
    }
    // Another peer of the same organisation is asked without waiting.
    let mut case = Case::new(peer("Org02"), 0);
    let [first, other] = case.of_org02();
    case.replaces_key(&first, &next);
    let former = if first == second() { key(50) } else { node_key(1) };
    assert_eq!(with_key(&mut case, &first, &former), Err(BadEndorsement::FormerKey));
    case.asks(std::slice::from_ref(&other));
    case.endorses(&other);
    assert_eq!(case.complete(), [other]);
    // If its answer comes late, that time is over already.
    let mut case = Case::new(peer("Org03"), 0);
    case.asks(&[node(2)]);
    case.collection.silent(&node(2));
    case.replaces_key(&node(2), &next);
    assert_eq!(with_key(&mut case, &node(2), &node_key(2)), Err(BadEndorsement::FormerKey));
    case.asks(&[node(2)]);
}

#[test]
fn endorsements_of_a_resubmission_are_added() {
    let mut case = Case::new(Policy::All { all: vec![peer("Org01"), peer("Org03")] }, 0);
    case.asks(&[node(0), node(2)]);
    let node2 = node(2).to_string();
    let again = endorsed_by(&case.registry, &[AUDITOR, (&node2, 3), ADMINS[1]]);
    assert!(case.collection.merge(&again, &case.registry));
    assert!(!case.collection.merge(&again, &case.registry), "nothing that it lacks");
    case.asks(&[]);
    // The peer that was asked can still answer.
    case.endorses(&node(2));
    case.endorses(&node(0));
    assert_eq!(case.complete(), [node(2), node(0)], "each once, and nobody else");
    let mut case = Case::new(peer("Org03"), 0);
    case.asks(&[node(2)]);
    assert!(case.collection.merge(&again, &case.registry));
    assert_eq!(case.complete(), [node(2)]);
}

#[test]
fn resubmission_adds_as_many_people_as_a_policy_counts() {
    let two = Policy::Several { organisation: name("Org03"), role: Role::Auditor.into(), count: 2 };
    let mut case = Case::new(Policy::Any { any: vec![two, peer("Org03")] }, 0);
    let second = ("second@Org03", 60);
    let third = ("third@Org03", 61);
    for (who, seed) in [second, third] {
        let user =
            User::new(identity(who), key(seed).public_key(), [Role::Auditor].into(), [].into());
        case.registry.put(Entry::User(user));
    }
    let one = endorsed_by(&case.registry, &[AUDITOR]);
    assert!(case.collection.merge(&one, &case.registry));
    assert!(!case.collection.merge(&one, &case.registry), "the same person again");
    assert!(
        case.collection
            .merge(&endorsed_by(&case.registry, &[AUDITOR, second, third]), &case.registry)
    );
    assert_eq!(case.complete(), [identity(AUDITOR.0), identity(second.0)]);
}

#[test]
fn control_characters_in_reasons_of_peers_are_escaped() {
    let mut case = Case::new(peer("Org03"), 0);
    case.asks(&[node(2)]);
    let verdict = Verdict::Refused(Reason { kind: "\u{1b}[2Jx".into(), reason: "no\nyes".into() });
    assert_eq!(case.collection.answered(&node(2), verdict, &case.registry), Ok(()));
    let said = case.collection.said(&case.registry, |_| true, false);
    assert_eq!(
        (said[0].reason.kind.as_str(), said[0].reason.reason.as_str()),
        ("\\u{1b}[2Jx", "no\\nyes")
    );
}

#[test]
fn policy_that_peers_cannot_meet_fails_early_and_says_why() {
    let both = || Policy::All {
        all: vec![Policy::Majority { majority: Role::Admin.into() }, peer("Org02")],
    };
    let why = Case::new(both(), 1).hopeless();
    assert!(why.contains("missing: admin of 3 of the 4 organisations (2 signed)."), "{why}");
    let mut case = Case::new(both(), 2);
    let [first, _] = case.of_org02();
    case.endorses(&first);
    assert_eq!(case.complete().last(), Some(&first));

    // One refusal is enough to fail, whatever the other peer answers. A peer that did not answer
    // yet is not blamed before the timeout.
    let mut case = Case::new(Policy::All { all: vec![peer("Org03"), peer("Org04")] }, 0);
    case.asks(&[node(2), node(3)]);
    case.refuses(&node(2));
    case.hopeless();
    assert_eq!(case.said(), [("node2@Org03".to_owned(), "operator".to_owned())]);
    let late = case.collection.said(&case.registry, |_| true, true);
    assert_eq!(late[1].reason.kind, "no-answer");

    // One of the two is enough, and the other is not available.
    let either = Policy::Any { any: vec![leaf("Org04", Role::Auditor), peer("Org03")] };
    Case::new(either, 0).asks(&[node(2)]);
    let mut case = Case::new(Policy::All { all: vec![peer("Org01"), peer("Org03")] }, 0);
    case.connected.remove(&node(2));
    let why = case.hopeless();
    assert!(why.contains("missing: peer of Org03."), "{why}");
    assert_eq!(case.said(), [("node2@Org03".to_owned(), "not-connected".to_owned())]);
    let lacking = case.collection.lacking(&case.registry).map(|refusal| refusal.to_string());
    assert!(lacking.is_some_and(|all| all.contains("missing: peer of Org01, peer of Org03.")));
}

#[test]
fn endorsement_of_a_peer_that_was_revoked_does_not_count() {
    let mut case = Case::new(Policy::All { all: vec![peer("Org02"), peer("Org03")] }, 0);
    let Next::Ask(asked) = case.next() else { panic!("it is to be asked for") };
    case.endorses(&asked[0]);
    let revoked =
        Node { standing: MemberStatus::Revoked, ..case.registry.nodes[&asked[0]].clone() };
    case.registry.put(Entry::Node(revoked));
    let other = if asked[0] == node(1) { second() } else { node(1) };
    case.asks(std::slice::from_ref(&other));
    case.endorses(&other);
    case.endorses(&node(2));
    assert_eq!(case.complete(), [other, node(2)]);
}

#[test]
fn missing_signers_are_named_by_organisation_and_role() {
    let registry = registry(Policy::All {
        all: vec![
            Policy::AtLeast {
                at_least: 2,
                of: vec![peer("Org01"), leaf("Org01", Role::Admin), peer("Org03")],
            },
            Policy::Majority { majority: Role::Admin.into() },
        ],
    });
    let transaction = change(&registry, 1);
    let [(name, explanation)] = &transaction.explain(&registry)[..] else { panic!("one policy") };
    assert_eq!(name, policies::POLICIES);
    let peers = ["Org01", "Org03"]
        .map(|organisation| (crate::common::name(organisation), NodeRole::Peer.into()));
    let admins = ["Org03", "Org04"]
        .map(|organisation| (crate::common::name(organisation), Role::Admin.into()));
    assert_eq!(explanation.missing_signers(), peers.into_iter().chain(admins).collect());
    let mut endorsed = Transaction::clone(&transaction);
    let forged = |endorser| Endorsement { endorser, signature: Signature::from_bytes([0; 64]) };
    endorsed.endorsements.extend([forged(node(2)), forged(identity(ADMINS[2].0))]);
    assert_eq!(
        endorsed.explain(&registry)[0].1.missing_signers(),
        BTreeSet::new(),
        "of what is met nothing is"
    );
}

#[test]
fn message_beyond_its_limits_is_refused() {
    let bytes = |size: usize| TransactionBytes::from(vec![0; size]);
    let propose =
        |list: Vec<TransactionBytes>| EndorsementContent::Propose(list).check().map(|_| ());
    assert_eq!(propose(vec![]), Err(EndorsementError::Count(0)));
    assert_eq!(propose(vec![bytes(1); MAX_PROPOSED]), Ok(()));
    assert_eq!(
        propose(vec![bytes(1); MAX_PROPOSED + 1]),
        Err(EndorsementError::Count(MAX_PROPOSED + 1))
    );
    assert_eq!(propose(vec![bytes(MAX_PROPOSED_BYTES)]), Ok(()));
    let over = MAX_PROPOSED_BYTES + 1;
    assert_eq!(propose(vec![bytes(1), bytes(over - 1)]), Err(EndorsementError::Bytes(over)));
    let answers = |count: usize, length: usize| {
        let reason = Reason { kind: "x".into(), reason: "y".repeat(length) };
        let answer = Answer { id: Hash::ZERO, verdict: Verdict::Refused(reason) };
        EndorsementContent::Answers(vec![answer; count]).check().map(|_| ())
    };
    assert_eq!(answers(MAX_PROPOSED, MAX_REFUSAL_BYTES - 1), Ok(()));
    assert_eq!(answers(MAX_PROPOSED + 1, 1), Err(EndorsementError::Count(MAX_PROPOSED + 1)));
    assert_eq!(answers(1, MAX_REFUSAL_BYTES), Err(EndorsementError::Reason(MAX_REFUSAL_BYTES + 1)));
    let long = Reason::new("operator", &"\u{7}".repeat(10_000));
    let answer = Answer { id: Hash::ZERO, verdict: Verdict::Refused(long) };
    assert!(EndorsementContent::Answers(vec![answer]).check().is_ok(), "what this node makes fits");
}

#[test]
fn endorsed_transaction_has_only_valid_signatures() {
    let registry = registry(peer("Org02"));
    let transaction = change(&registry, 0);
    let by = |seed: u8| Endorsement {
        endorser: node(1),
        signature: key(seed).sign(&transaction.statement()),
    };
    let endorsed = |endorsements: &[Endorsement], registry| {
        Transaction::endorsed(&transaction, endorsements, registry)
    };
    assert_eq!(endorsed(&[by(9)], &registry).unwrap_err().kind(), "bad-endorsement");
    let whole = endorsed(&[by(2)], &registry).unwrap();
    assert!(whole.check_rules(&registry).is_ok());
    // The key with which a signature was verified stays known, so a replaced one is noticed.
    let mut later = registry.clone();
    let of_before = later.nodes[&node(1)].clone();
    later.put(Entry::Node(Node { public_key: key(60).public_key(), ..of_before }));
    assert_eq!(whole.check_rules(&later).unwrap_err().kind(), "key-replaced");
    let again = Transaction::endorsed(&whole, &[by(2)], &later).unwrap();
    assert_eq!(again.check_rules(&later).unwrap_err().kind(), "key-replaced");
}
