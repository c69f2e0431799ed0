//! The rules of private records: who may hold one, and whose signatures it needs.

use std::sync::LazyLock;

use minidlt_protocol::{
    limits::MAX_HOLDERS,
    private::{CustodyChange, PrivateRecord, Purge, Share},
    record_type::{RecordType, Schema},
    registry::{
        Entry, MemberStatus, Node, NodeRole, Policy, PolicyEntry, Registry, Role, policies,
    },
    transaction::{
        Body, Content, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes,
    },
    types::{Hash, Name, RulesVersion},
};
use serde_json::json;

use crate::common::{ADMIN, ADMINS, AUDITOR, BROKER, NOW, Network, TRADER, key, name, node};

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);
const ROOT: Hash = Hash::from_bytes([7; 32]);

fn names(holders: &[&str]) -> Vec<Name> {
    holders.iter().map(|holder| name(holder)).collect()
}

fn private(holders: &[&str]) -> PrivateRecord {
    PrivateRecord::new(ROOT, names(holders))
}

fn registry() -> Registry {
    registry_under(RulesVersion::LATEST)
}

fn registry_under(rules: RulesVersion) -> Registry {
    let mut registry = (*NETWORK.registry).clone();
    registry.rules = rules;
    registry
}

/// Checks what a block needs of a transaction that these nodes endorsed.
fn judged(
    (author, seed): (&str, u8),
    operation: Operation,
    nodes: &[u8],
    admins: &[(&str, u8)],
    registry: &Registry,
) -> Result<(), Refusal> {
    let body = Body { operation, ..NETWORK.body(author, 1) };
    let mut signed = SignedTransaction::sign(&body, &key(seed));
    nodes.iter().for_each(|at| NETWORK.endorse(&mut signed, &node(*at).to_string(), at + 1));
    admins.iter().for_each(|(admin, seed)| NETWORK.endorse(&mut signed, admin, *seed));
    let transaction = Transaction::parse(TransactionBytes::from(&signed), &NETWORK.id)?;
    transaction.authorise(registry, None)?;
    transaction.verify(registry)?.check_rules(registry)
}

fn kind(result: Result<(), Refusal>) -> &'static str {
    result.map_or_else(|refusal| refusal.kind(), |()| "ok")
}

#[test]
fn private_record_needs_a_peer_of_each_holder() {
    let registry = registry();
    let record = || Operation::Private(private(&["Org01", "Org03"]).into());
    let by = |nodes: &[u8]| judged(TRADER, record(), nodes, &[], &registry);
    assert_eq!(by(&[0, 2]), Ok(()));
    for (nodes, missing) in [
        (&[][..], "peer of Org01, peer of Org03"),
        (&[0, 1], "peer of Org03"),
        (&[2], "peer of Org01"),
    ] {
        let refusal = by(nodes).unwrap_err();
        assert_eq!(refusal.kind(), "private-not-held");
        assert!(refusal.to_string().ends_with(missing), "{refusal}");
        assert!(refusal.is_lack_of_endorsements());
    }
    let by_people = judged(TRADER, record(), &[0], &[ADMINS[2]], &registry);
    assert_eq!(kind(by_people), "private-not-held", "an admin holds nothing");
}

#[test]
fn private_record_that_nobody_can_hold_is_refused() {
    let good = registry();
    let refused = |author, record: PrivateRecord, registry: &Registry| {
        judged(author, Operation::Private(record.into()), &[0, 1, 2, 3], &[], registry)
    };
    let record = || private(&["Org01", "Org03"]);
    assert_eq!(
        kind(refused(TRADER, record(), &registry_under(RulesVersion::FIRST))),
        "rules-too-old"
    );
    assert_eq!(kind(refused(BROKER, private(&["Org01", "Org03"]), &good)), "author-no-holder");
    assert_eq!(kind(refused(AUDITOR, record(), &good)), "role-missing");
    assert_eq!(kind(refused(TRADER, private(&["Org01", "Org09"]), &good)), "unfit-holder");
    let mut without_peer = good.clone();
    let mut third = good.nodes[&node(2)].clone();
    third.standing = MemberStatus::Suspended;
    without_peer.put(Entry::Node(third));
    assert_eq!(kind(refused(TRADER, record(), &without_peer)), "unfit-holder");
    let typed = || PrivateRecord { record_type: Some(name("trade")), ..record() };
    assert_eq!(kind(refused(TRADER, typed(), &good)), "unknown-record-type");
    let named = Policy::Named { organisation_in: "/seller".into(), role: Role::Admin.into() };
    for (policy, expected) in [
        // Its holders apply this policy, because blocks cannot.
        (named.clone(), "ok"),
        (Policy::Leaf { organisation: name("Org03"), role: NodeRole::Peer.into() }, "ok"),
        (Policy::Leaf { organisation: name("Org01"), role: Role::Submitter.into() }, "ok"),
        // People of holders can read the record before they sign.
        (
            Policy::Leaf { organisation: name("Org03"), role: Role::Admin.into() },
            "private-not-held",
        ),
        // These would sign what they cannot see.
        (
            Policy::Leaf { organisation: name("Org04"), role: NodeRole::Peer.into() },
            "type-not-private",
        ),
        (Policy::Majority { majority: NodeRole::Peer.into() }, "type-not-private"),
        (
            Policy::Leaf { organisation: name("Org04"), role: Role::Admin.into() },
            "type-not-private",
        ),
    ] {
        let schema = Schema::compile(&Content::from_json(&json!({}))).expect("a schema");
        let trade = RecordType {
            schema,
            policy: Some(policy.clone()),
            standing: MemberStatus::Active,
            revision: 0,
            keyed: None,
            indexes: vec![],
            checks: vec![],
            compiled: Default::default(),
            tally_since: None,
            terms: 0,
        };
        let mut registry = good.clone();
        registry.put(Entry::RecordType(name("trade"), trade));
        assert_eq!(kind(refused(TRADER, typed(), &registry)), expected);
        if policy == named {
            registry.rules = RulesVersion::SECOND;
            assert_eq!(kind(refused(TRADER, typed(), &registry)), "type-not-private");
        }
        if expected == "private-not-held" {
            let typed = Operation::Private(typed().into());
            assert_eq!(kind(judged(TRADER, typed, &[0, 2], &[ADMINS[2]], &registry)), "ok");
        }
    }

    let early = PrivateRecord { until: Some(NOW), ..record() };
    assert_eq!(
        kind(refused(TRADER, early, &good)),
        "malformed-transaction",
        "it could be committed after its term"
    );

    let many: Vec<Name> = (10..=10 + MAX_HOLDERS).map(|n| name(&format!("Org{n}"))).collect();
    for holders in [names(&[]), names(&["Org03", "Org01"]), names(&["Org01", "Org01"]), many] {
        let record = PrivateRecord { holders, ..record() };
        assert_eq!(kind(refused(TRADER, record, &good)), "malformed-transaction");
    }
}

#[test]
fn custody_changes_with_the_consent_of_those_whom_it_concerns() {
    // From rules 5 on, a share also needs a node that serves its author, and a holder must have
    // accepted the policy for purges.
    for (rules, by_fewer) in [
        (RulesVersion::SECOND, "ok"),
        (RulesVersion::FOURTH, "ok"),
        (RulesVersion::FIFTH, "private-not-held"),
        (RulesVersion::LATEST, "private-not-held"),
    ] {
        let registry = registry_under(rules);
        let share =
            |with| CustodyChange::Share(Share { record: ROOT, root: ROOT, with: name(with) });
        let judge = |author,
                     change: CustodyChange,
                     nodes: &[u8],
                     admins: &[(&str, u8)],
                     registry: &Registry| {
            kind(judged(author, Operation::Custody(change.into()), nodes, admins, registry))
        };
        assert_eq!(judge(TRADER, share("Org02"), &[0, 1], &[], &registry), "ok");
        assert_eq!(judge(TRADER, share("Org02"), &[1], &[], &registry), by_fewer);
        assert_eq!(judge(TRADER, share("Org02"), &[0, 2], &[], &registry), "private-not-held");
        assert_eq!(judge(TRADER, share("Org09"), &[], &[], &registry), "unfit-holder");
        assert_eq!(
            judge(TRADER, share("Org02"), &[1], &[], &registry_under(RulesVersion::FIRST)),
            "rules-too-old"
        );

        // Nodes sign a purge by themselves. So an admin of each holder must sign, too, unless there
        // is a policy.
        let purge =
            || CustodyChange::Purge(Purge { record: ROOT, holders: names(&["Org01", "Org03"]) });
        assert_eq!(judge(ADMIN, purge(), &[0, 2], &[ADMINS[2]], &registry), "ok");
        assert_eq!(judge(ADMIN, purge(), &[0, 2], &[], &registry), "private-not-held");
        assert_eq!(judge(ADMIN, purge(), &[0], &[ADMINS[2]], &registry), "private-not-held");
        assert_eq!(judge(TRADER, purge(), &[0, 2], &[ADMINS[2]], &registry), "private-not-held");
        let mut loose = registry.clone();
        let policy = Policy::Leaf { organisation: name("Org01"), role: Role::Submitter.into() };
        loose.put(Entry::Policy(name(policies::PURGE), PolicyEntry { policy, revision: 0 }));
        assert_eq!(judge(TRADER, purge(), &[0, 2], &[], &loose), by_fewer);
        assert_eq!(judge(TRADER, purge(), &[0], &[], &loose), "private-not-held");

        // A holder without a node cannot endorse it, and its admin must still consent.
        let mut without_peer = registry;
        let third =
            Node { standing: MemberStatus::Revoked, ..without_peer.nodes[&node(2)].clone() };
        without_peer.put(Entry::Node(third));
        assert_eq!(judge(ADMIN, purge(), &[0], &[ADMINS[2]], &without_peer), "ok");
        assert_eq!(judge(ADMIN, purge(), &[0], &[], &without_peer), "private-not-held");
    }
}
