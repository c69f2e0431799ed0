//! Proposals at several nodes: endorsements and notes are merged, whatever the order, and what has
//! ended stays so.

use std::sync::{Arc, LazyLock};

use minidlt_protocol::{
    block::SharedTransaction,
    contract::{ContractChange, Deploy},
    endorsement::lacks_only_peers,
    governance::{Change, SetPolicy},
    private::{CustodyChange, PrivateRecord, Share},
    proposals::{
        CORRECTION_DAYS, ENDED_DAYS, Ending, MAX_NOTE_CHARS, MAX_NOTES_OF_ORGANISATION,
        MAX_PROPOSALS_BYTES, NotKept, Note, NoteKind, NoteRefused, Outcome, Proposal,
        ProposalDigest, Proposals, SignedNote, divide,
    },
    registry::{
        Entry, MemberStatus, NodeRole, Policy, PolicyEntry, Registry, Role, SignerRole, User,
    },
    transaction::{
        Body, Endorsement, Operation, SignedTransaction, Transaction, TransactionBytes, open,
        statement_of,
    },
    types::{Hash, RulesVersion},
};
use serde_json::json;

use crate::common::{ADMIN, ADMINS, AUDITOR, BROKER, NOW, Network, TRADER, identity, key, name};

const DAY: u64 = 24 * 3_600_000;

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);
/// The admin of Org01 may set policies, with the consent of two other organisations. A submitter of
/// Org02 signs orders.
static REGISTRY: LazyLock<Arc<Registry>> = LazyLock::new(|| {
    let mut genesis = NETWORK.genesis.clone();
    let admin = genesis.users.iter_mut().find(|user| user.identity() == identity(ADMIN.0)).unwrap();
    admin.roles.insert(Role::PolicyInvoker);
    genesis.policies.insert(name("policies"), Policy::Majority { majority: Role::Admin.into() });
    let order = json!({"order": {"schema": true, "policy": leaf("Org02", Role::Submitter)}});
    genesis.record_types = serde_json::from_value(order).unwrap();
    genesis.registry().into()
});

fn changed(change: impl FnOnce(&mut Registry)) -> Arc<Registry> {
    let mut registry = Registry::clone(&REGISTRY);
    change(&mut registry);
    registry.into()
}

fn with_user(who: &str, change: impl FnOnce(&mut User)) -> Arc<Registry> {
    let mut user = REGISTRY.users[&identity(who)].clone();
    change(&mut user);
    changed(|registry| drop(registry.put(Entry::User(user))))
}

fn leaf(organisation: &str, role: impl Into<SignerRole>) -> Policy {
    Policy::Leaf { organisation: name(organisation), role: role.into() }
}

fn proposal(nonce: u64, endorsers: &[(&str, u8)]) -> SharedTransaction {
    let policy = Policy::Majority { majority: Role::Admin.into() };
    let change = Change::SetPolicy(SetPolicy { name: name("other"), revision: None, policy });
    proposal_of(Operation::Change(change.into()), nonce, endorsers)
}

fn proposal_of(operation: Operation, nonce: u64, endorsers: &[(&str, u8)]) -> SharedTransaction {
    let body = Body { operation, ..NETWORK.body(ADMIN.0, nonce) };
    let mut signed = SignedTransaction::sign(&body, &key(ADMIN.1));
    endorsers.iter().for_each(|(endorser, seed)| NETWORK.endorse(&mut signed, endorser, *seed));
    let parsed = Transaction::parse(TransactionBytes::from(&signed), &NETWORK.id).unwrap();
    parsed.verify(&REGISTRY).unwrap().into()
}

fn order(nonce: u64, text: &str) -> Proposal {
    let Operation::Record { contents, .. } =
        NETWORK.body_of(ADMIN.0, nonce, &[json!(text)]).operation
    else {
        panic!()
    };
    waiting(&proposal_of(
        Operation::Record { record_type: Some(name("order")), contents, documents: vec![] },
        nonce,
        &[],
    ))
}

fn private_order(nonce: u64) -> SharedTransaction {
    let private = PrivateRecord::new(Hash::ZERO, vec![name("Org01"), name("Org02")]);
    proposal_of(
        Operation::Private(PrivateRecord { record_type: Some(name("order")), ..private }.into()),
        nonce,
        &[],
    )
}

fn waiting(transaction: &SharedTransaction) -> Proposal {
    let (bare, endorsements) = divide(&transaction.bytes).unwrap();
    let bare = Transaction::parse(bare, &NETWORK.id).unwrap().verify(&REGISTRY).unwrap();
    Proposal::new(bare.into(), &REGISTRY).unwrap().endorsed(&endorsements, &REGISTRY).unwrap()
}

fn note(on: &Proposal, (by, seed): (&str, u8), kind: NoteKind, text: &str) -> SignedNote {
    let replacement = (kind == NoteKind::Replace).then(|| text.parse().unwrap());
    let note = Note { created: NOW, by: identity(by), kind, text: text.into(), replacement };
    SignedNote { signature: key(seed).sign(&note.statement(&NETWORK.id, &on.id())), note }
}

/// Takes a note from a user, at a node of Org02.
fn add(on: &Proposal, note: &SignedNote) -> Result<Proposal, NotKept> {
    on.check_new_note(note, &REGISTRY)?;
    Ok(on.noted(note, (&NETWORK.id, &name("Org02")), &REGISTRY, NOW)?)
}

fn say(on: &Proposal, by: (&str, u8), kind: NoteKind, text: &str) -> Result<Proposal, NotKept> {
    add(on, &note(on, by, kind, text))
}

fn node_with(proposals: &[&Proposal]) -> Proposals {
    let mut node = Proposals::default();
    proposals.iter().for_each(|proposal| node.put(Proposal::clone(proposal).into()));
    node
}

#[test]
fn endorsements_given_at_different_nodes_come_together() {
    let [one, other] = [1, 2].map(|at| waiting(&proposal(1, &ADMINS[at..=at])));
    let org = name("Org02");
    let told = |one: &Proposal| [one.digest_for(&name("Org02"))];
    assert!(!one.is_complete() && !other.is_complete());
    assert_eq!(node_with(&[&one]).lacking(&org, &told(&other)), [one.id()]);
    let merged = |own: &Proposal, theirs: &Proposal| {
        own.endorsed(&theirs.transaction().endorsements, &REGISTRY).unwrap()
    };
    let (one, other) = (merged(&one, &other), merged(&other, &one));
    assert!(one.is_complete() && one.endorsers().count() == 2 && !one.differs_from(&other));
    assert!(node_with(&[&one]).lacking(&org, &told(&other)).is_empty());
}

#[test]
fn endorsements_that_nobody_asks_for_take_no_room() {
    let all = waiting(&proposal(1, &[AUDITOR, ADMINS[1], ADMINS[2], ADMINS[3]]));
    assert_eq!(
        all.endorsers().cloned().collect::<Vec<_>>(),
        [1, 2].map(|at| identity(ADMINS[at].0))
    );
    let alone = waiting(&proposal(1, &[]));
    let asked = [ADMINS[3], AUDITOR, ADMIN].map(|(who, _)| alone.asks(&identity(who), &REGISTRY));
    assert_eq!(asked, [true, false, false]);
}

#[test]
fn only_its_own_organisation_withdraws_a_proposal_for_good() {
    let open = waiting(&proposal(1, &[]));
    let withdrawn = open.withdrawn(NOW).unwrap();
    let said = [withdrawn.digest_for(&name("Org02"))];
    assert_eq!(said, [ProposalDigest { id: open.id(), endorsers: None }]);
    assert!(node_with(&[&open]).withdrawn_by(&name("Org02"), &said).is_empty());
    assert_eq!(node_with(&[&open]).withdrawn_by(&name("Org01"), &said), [open.id()]);
    let node = node_with(&[&withdrawn]);
    assert!(node.lacking(&name("Org02"), &[open.digest_for(&name("Org02"))]).is_empty());
    assert!(node.overdue(NOW.plus_millis(ENDED_DAYS * DAY)).is_empty());
    assert_eq!(node.overdue(NOW.plus_millis(ENDED_DAYS * DAY + 1)), [open.id()]);
}

#[test]
fn proposal_ends_when_the_rest_cannot_meet_its_policy() {
    let one = say(&waiting(&proposal(1, &[])), ADMINS[1], NoteKind::Decline, "not now").unwrap();
    assert!(one.waiting().is_some(), "three of four are still possible");
    assert_eq!([1, 2].map(|at| one.asks(&identity(ADMINS[at].0), &REGISTRY)), [false, true]);
    let two = say(&one, ADMINS[3], NoteKind::Decline, "nor I").unwrap();
    let ending = Ending::new(Outcome::Declined, NOW, "declined by admin@Org02, admin@Org04");
    assert_eq!(two.ending(), Some(&ending));
    let loaded = Proposal::load(two.stored(), &NETWORK.id, &REGISTRY, NOW.plus_millis(1)).unwrap();
    assert!(!loaded.differs_from(&two));

    let signed = one.endorsed(&proposal(1, &ADMINS[1..2]).endorsements, &REGISTRY).unwrap();
    assert!(
        say(&signed, ADMINS[3], NoteKind::Decline, "nor I").unwrap().waiting().is_some(),
        "the first has relented"
    );
}

#[test]
fn bad_notes_are_refused_by_name() {
    let open = order(1, "ten");
    let other = order(2, "nine");
    let refused = |by, kind, text: &str| match say(&open, by, kind, text) {
        Err(NotKept::Note(refusal)) => refusal,
        other => panic!("{other:?}"),
    };
    let long = "ü".repeat(MAX_NOTE_CHARS + 1);
    assert_eq!(
        refused(AUDITOR, NoteKind::Decline, "no"),
        NoteRefused::NotAsked(identity(AUDITOR.0))
    );
    assert_eq!(refused(BROKER, NoteKind::Decline, " "), NoteRefused::Empty);
    assert_eq!(refused(BROKER, NoteKind::Remark, &long), NoteRefused::TooLong(MAX_NOTE_CHARS + 1));
    assert_eq!(refused(AUDITOR, NoteKind::Remark, "hm"), NoteRefused::NoParty(name("Org03")));
    assert_eq!(
        refused(TRADER, NoteKind::Replace, &other.id().to_string()),
        NoteRefused::NotAuthor(identity(ADMIN.0))
    );
    assert_eq!(
        refused((BROKER.0, TRADER.1), NoteKind::Decline, "no"),
        NoteRefused::Signature(identity(BROKER.0))
    );
    let for_another = add(&open, &note(&other, BROKER, NoteKind::Decline, "no"));
    assert_eq!(for_another.unwrap_err(), NoteRefused::Signature(identity(BROKER.0)).into());
    let from_a_node = note(&open, AUDITOR, NoteKind::Decline, "no");
    assert!(open.noted(&from_a_node, (&NETWORK.id, &name("Org02")), &REGISTRY, NOW).is_err());

    let remark = |on: Proposal, nth: usize| {
        say(&on, BROKER, NoteKind::Remark, &format!("{nth}{}", &long[6..]))
    };
    let full = (0..MAX_NOTES_OF_ORGANISATION).try_fold(open.clone(), remark).unwrap();
    assert_eq!(remark(full.clone(), 99).unwrap_err(), NoteRefused::TooMany(name("Org02")).into());
    assert!(
        say(&full, TRADER, NoteKind::Remark, "yes").is_ok()
            && say(&full, BROKER, NoteKind::Decline, "no").is_ok()
    );
}

#[test]
fn proposal_is_not_replaced_under_rules_that_could_not_withdraw_it() {
    let old = order(1, "a mistake");
    let replacement = note(&old, TRADER, NoteKind::Replace, &order(2, "right").id().to_string());
    assert_eq!(old.check_new_note(&replacement, &REGISTRY), Ok(()));

    let third = changed(|registry| registry.rules = RulesVersion::THIRD);
    let refusal = old.check_new_note(&replacement, &third).unwrap_err();
    assert!(refusal.to_string().contains("minidlt rules adopt"), "{refusal}");
}

#[test]
fn others_learn_nothing_of_remarks_and_private_proposals() {
    let open = order(1, "ten");
    let [party, other] = ["Org01", "Org04"].map(name);
    let remarked = say(&open, BROKER, NoteKind::Remark, "by Monday?").unwrap();
    assert_eq!([&party, &other].map(|to| remarked.notes_for(to).count()), [1, 0]);
    assert_eq!(
        [&party, &other].map(|to| remarked.digest_for(to) == open.digest_for(to)),
        [false, true]
    );

    let private = waiting(&private_order(1));
    assert_eq!([&party, &other].map(|to| private.is_told_to(to)), [true, false]);
    assert!(!private.withdrawn(NOW).unwrap().is_told_to(&other));
    let changes = node_with(&[&open, &private]).changes();
    assert_eq!([true, false].map(|with_private| changes.seen(with_private)), [2, 1]);
}

#[test]
fn declined_content_waits_for_its_correction_and_no_longer() {
    let old = waiting(&private_order(1));
    let new = waiting(&private_order(2));
    let declined = say(&old, BROKER, NoteKind::Decline, "too dear").unwrap();
    let replaced = say(&declined, ADMIN, NoteKind::Replace, &new.id().to_string()).unwrap();
    assert_eq!(replaced.outcome(), Some(Outcome::Replaced));
    let late = NOW.plus_millis(CORRECTION_DAYS * DAY + 1);
    let is_kept =
        |all: &[&Proposal]| [NOW, late].map(|now| node_with(all).needs_content(all[0], now));
    assert_eq!(is_kept(&[&declined]), [true, false]);
    assert_eq!(is_kept(&[&replaced, &new]), [true, true]);
    assert_eq!(is_kept(&[&replaced, &new.withdrawn(NOW).unwrap()]), [false, false]);
    assert_eq!(is_kept(&[&declined.withdrawn(NOW).unwrap()]), [false, false]);
    assert_eq!(node_with(&[&new, &replaced]).replaced_by(&new), Some(old.id()));

    let public = order(3, "ten");
    let again = |first: &Proposal| {
        node_with(&[&replaced, first]).check_replacement(&replaced, &public.id())
    };
    assert_eq!(
        [again(&new), again(&new.withdrawn(NOW).unwrap())],
        [Err(NoteRefused::Replaced(new.id())), Ok(())]
    );
    let published = say(&declined, ADMIN, NoteKind::Replace, &public.id().to_string()).unwrap();
    assert_eq!(node_with(&[&published]).check_privacy(&public), Err(NotKept::Disclosure(old.id())));
    assert_eq!(node_with(&[&replaced]).check_privacy(&new), Ok(()));
}

#[test]
fn flood_of_one_user_leaves_room_for_others_and_pushes_out_only_its_own_ended_ones() {
    let large = "x".repeat(60_000);
    let mut node = Proposals::default();
    let mut nonce = 0;
    let refused = loop {
        nonce += 1;
        let one = order(nonce, &large);
        match node.check_room(&one, NOW) {
            Ok(none) => assert_eq!(none, None),
            Err(refused) => break refused,
        }
        node.put(one.into());
    };
    assert!(refused.to_string().contains("of admin@Org01"), "{refused}");
    assert_eq!(
        nonce as usize - 1,
        MAX_PROPOSALS_BYTES / 8 / order(nonce, &large).transaction().size()
    );
    let first = order(1, &large);
    assert_eq!(
        node.check_room(&say(&first, BROKER, NoteKind::Decline, &large[..999]).unwrap(), NOW),
        Ok(None)
    );
    node.put(first.withdrawn(NOW).unwrap().into());
    assert!(
        node.check_room(&order(nonce, &large), NOW).is_err(),
        "another node could bring it back"
    );
    node.put(first.ended(Ending::new(Outcome::Committed, NOW, "")).into());
    assert_eq!(node.check_room(&order(nonce, &large), NOW), Ok(Some(first.id())));
    node.forget(&first.id());
    assert_eq!(node.check_room(&order(nonce, &large), NOW), Ok(None));
}

#[test]
fn proposal_waits_for_people_before_peers() {
    let mut registry = Registry::clone(&REGISTRY);
    let admin = leaf("Org02", Role::Admin);
    let peer = leaf("Org03", NodeRole::Peer);
    let policy = Policy::All { all: vec![admin, peer.clone()] };
    registry.put(Entry::Policy(name("policies"), PolicyEntry { policy, revision: 0 }));
    assert!(!lacks_only_peers(&proposal(1, &[]), &registry));
    assert!(lacks_only_peers(&proposal(1, &ADMINS[1..2]), &registry));
    registry.put(Entry::Policy(name("policies"), PolicyEntry { policy: peer, revision: 1 }));
    assert_eq!(Proposal::new(proposal(1, &[]), &registry.into()).unwrap_err(), NotKept::NotNeeded);
}

#[test]
fn share_of_a_private_record_does_not_wait_for_the_new_holders_peer() {
    let share = Share { record: Hash::ZERO, root: Hash::ZERO, with: name("Org03") };
    let share = proposal_of(Operation::Custody(CustodyChange::Share(share).into()), 1, &[]);
    let mut registry = Registry::clone(&REGISTRY);
    registry.nodes.values_mut().for_each(|node| node.standing = MemberStatus::Suspended);
    assert!(!lacks_only_peers(&share, &registry), "nobody can endorse it now");
    assert_eq!(Proposal::new(share, &registry.into()).unwrap_err(), NotKept::NotNeeded);
}

/// Peers endorse calls of a contract, by the same policy, but no change of it.
#[test]
fn contract_waits_for_people_whatever_peers_may_endorse() {
    let policy =
        Policy::Any { any: vec![leaf("Org02", Role::Admin), leaf("Org03", NodeRole::Peer)] };
    let deploy = Deploy {
        name: name("letters"),
        version: name("1"),
        module: wat::parse_str(r#"(module (memory (export "memory") 1) (func (export "open")))"#)
            .unwrap()
            .into(),
        policy,
        invokers: None,
        in_force: true,
    };
    let deploy = |endorsers| {
        proposal_of(
            Operation::Contract(ContractChange::Deploy(deploy.clone()).into()),
            1,
            endorsers,
        )
    };
    assert!(!waiting(&deploy(&[])).is_complete());
    assert!(lacks_only_peers(&deploy(&ADMINS[1..2]), &REGISTRY));
}

#[test]
fn signer_with_a_new_key_signs_again_and_one_without_the_role_counts_no_more() {
    let signed = waiting(&proposal(1, &ADMINS[1..2]));
    let signer = identity(ADMINS[1].0);
    assert!(!signed.verified_again(&NETWORK.id, &changed(|_| ()), NOW).differs_from(&signed));
    let demoted = with_user(ADMINS[1].0, |user| user.roles = [Role::Auditor].into());
    assert_eq!(signed.verified_again(&NETWORK.id, &demoted, NOW).endorsers().count(), 0);

    let registry = with_user(ADMINS[1].0, |user| user.public_key = key(77).public_key());
    assert!(signed.is_outdated(&registry));
    let open_again = signed.verified_again(&NETWORK.id, &registry, NOW);
    assert!(open_again.endorsers().count() == 0 && open_again.asks(&signer, &registry));
    let body = open(signed.transaction().bytes.as_slice()).unwrap().0.body;
    let again = Endorsement {
        endorser: signer,
        signature: key(77).sign(&statement_of(&NETWORK.id, &body)),
    };
    let both = [signed.transaction().endorsements.clone(), vec![again.clone()]].concat();
    assert_eq!(open_again.endorsed(&both, &registry).unwrap().transaction().endorsements, [again]);
}

#[test]
fn proposal_that_can_no_longer_succeed_says_why() {
    let open = waiting(&proposal(1, &[]));
    let reason = |network: &Hash, registry| {
        open.verified_again(network, &registry, NOW).ending().unwrap().reason.clone()
    };
    let revoked = with_user(ADMIN.0, |user| user.standing = MemberStatus::Revoked);
    assert_eq!(reason(&NETWORK.id, revoked), "its author admin@Org01 is revoked");
    let rekeyed = with_user(ADMIN.0, |user| user.public_key = key(77).public_key());
    assert!(reason(&NETWORK.id, rekeyed).starts_with("the key of admin@Org01 was replaced"));
    let policy = PolicyEntry { policy: leaf("Org01", Role::Admin), revision: 0 };
    let taken = changed(|registry| drop(registry.put(Entry::Policy(name("other"), policy))));
    assert!(reason(&NETWORK.id, taken).contains("is there already"));
    assert!(reason(&Hash::ZERO, REGISTRY.clone()).contains("recovered"));
}

#[test]
fn proposal_outlasts_a_suspension_and_an_old_ledger() {
    let signed = waiting(&proposal(1, &ADMINS[1..2]));
    let suspended = with_user(ADMIN.0, |user| user.standing = MemberStatus::Suspended);
    let revoked = with_user(ADMIN.0, |user| user.standing = MemberStatus::Revoked);
    let loaded = Proposal::load(signed.stored(), &NETWORK.id, &revoked, NOW).unwrap();
    for dormant in [signed.verified_again(&NETWORK.id, &suspended, NOW), loaded] {
        assert!(dormant.ending().is_none() && !dormant.asks(&identity(ADMINS[2].0), &REGISTRY));
        assert!(
            dormant.is_outdated(&REGISTRY)
                && !dormant.verified_again(&NETWORK.id, &REGISTRY, NOW).differs_from(&signed)
        );
    }
}

#[test]
fn only_who_could_stop_a_proposal_is_believed_that_it_was_declined() {
    let believed = |of: Proposal| {
        ["Org01", "Org02", "Org03"].map(|from| of.can_be_stopped_by(&name(from), &REGISTRY))
    };
    assert_eq!(believed(order(1, "ten")), [true, true, false]);
    assert_eq!(
        believed(waiting(&proposal(1, &[]))),
        [true, false, false],
        "a majority needs none of them"
    );
}

#[test]
fn proposal_takes_room_for_the_work_of_checking_it_again() {
    let slow = changed(|registry| {
        let schema = serde_json::from_value(json!({"items": {"allOf": vec![true; 400]}})).unwrap();
        registry.record_types.get_mut(&name("order")).unwrap().schema = schema;
    });
    let record = json!({"record": {"type": "order", "contents": [vec![0; 500]]}});
    let proposal = proposal_of(serde_json::from_value(record).unwrap(), 1, &[]);
    assert_eq!(proposal.proposal_size(&REGISTRY), proposal.size());
    assert!(proposal.proposal_size(&slow) > 20 * proposal.size());
}
