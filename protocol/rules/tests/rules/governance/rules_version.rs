//! Another version of the rules: who agrees on it, which blocks may have it, and that old blocks
//! stay as they were.

use std::sync::Arc;

use minidlt_protocol::{
    block::{self, BlockError, CertifiedBlock},
    crypto::{KeyKind, SecretKey},
    governance::{Change, ChangeRefused, ChangeUser, SetPolicy},
    mempool::{Bounds, Mempool},
    merkle,
    record_type::{MAX_BLOCK_CHECK_COST, RecordType, Schema},
    registry::{Agreement, Entry, EntryKey, Registry, Role, UnfitRules, policies},
    state::{self, ExecutionResult},
    transaction::{
        Body, Content, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes,
    },
    types::{Height, Round, RulesVersion},
    vote::ConsensusMode,
};
use serde_json::json;

use super::{
    blocks::{Run, voters_keys},
    change_user, enrol, public,
};
use crate::common::{ADMINS, AUDITOR, NOW, Network, TRADER, identity, key, name, node};

const FIRST: RulesVersion = RulesVersion::FIRST;
const SECOND: RulesVersion = RulesVersion::SECOND;
const LATEST: RulesVersion = RulesVersion::LATEST;
const UNKNOWN: RulesVersion = RulesVersion::new(RulesVersion::LATEST.get() + 1);

/// Sets a policy by the admins of most organisations.
fn set(run: &mut Run, policy: &str) {
    let set = SetPolicy {
        name: name(policy),
        revision: None,
        policy: minidlt_protocol::registry::default_policy(),
    };
    let signed = run.sign(Change::SetPolicy(set), &ADMINS[..3]);
    assert_eq!(run.commit(&[signed], &voters_keys()), [ExecutionResult::Ok]);
}

/// Whether the next block may be made by this version.
fn next_by(run: &Run, rules: RulesVersion) -> Result<(), UnfitRules> {
    let head = &run.ledger.head;
    let header = block::build(head, rules, Round::ZERO, node(0), head.created, &[]).header;
    assert_eq!(header.transactions_root, merkle::root(&[]));
    match header.check_transactions([].iter(), &run.ledger.registry) {
        Ok(()) => Ok(()),
        Err(BlockError::Rules(unfit)) => Err(unfit),
        Err(other) => panic!("{other}"),
    }
}

#[test]
fn rules_come_in_force_by_consent_and_stay() {
    let mut run = Run::under(FIRST);
    assert_eq!(next_by(&run, SECOND), Err(UnfitRules::NotAgreed(SECOND)));
    set(&mut run, "rules.2.from.4");
    assert_eq!(
        (run.ledger.head.height, next_by(&run, SECOND)),
        (Height::new(1), Err(UnfitRules::NotAgreed(SECOND)))
    );
    run.commit(&[], &voters_keys());
    assert_eq!(next_by(&run, SECOND), Err(UnfitRules::NotAgreed(SECOND)), "height 3 is too early");
    run.commit(&[], &voters_keys());
    assert_eq!(
        (next_by(&run, SECOND), next_by(&run, FIRST)),
        (Ok(()), Ok(())),
        "nobody has to hurry"
    );
    assert_eq!(run.ledger.registry.rules, FIRST);

    run.rules = SECOND;
    let before = run.ledger.head.state_version;
    run.commit(&[], &voters_keys());
    assert_eq!(run.ledger.registry.rules, SECOND);
    assert_eq!(run.ledger.head.state_version, before + 1, "the state tells it");
    let back = UnfitRules::Former { found: FIRST, in_force: SECOND };
    assert_eq!(next_by(&run, FIRST), Err(back));
    run.commit(&[], &voters_keys());
    assert_eq!(run.ledger.head.state_version, before + 1, "it is written once");
    assert_eq!(run.ledger.registry.agreed_rules().next(), None);

    let read =
        state::registry(&run.ledger.state, run.ledger.head.state_version, ConsensusMode::Bft)
            .unwrap();
    assert_eq!(read, *run.ledger.registry);
    let mut replayed = run.network.ledger();
    run.chain.iter().for_each(|block| drop(replayed.take(&run.network, block)));
    assert_eq!(replayed.head, run.ledger.head);
    let versions = |CertifiedBlock { block, .. }: &CertifiedBlock| block.header.rules.get();
    assert_eq!(run.chain.iter().map(versions).collect::<Vec<_>>(), [1, 1, 1, 2, 2]);
}

#[test]
fn newest_rules_can_be_adopted_from_each_earlier_version() {
    for earlier in (1..LATEST.get()).map(RulesVersion::new) {
        let mut run = Run::under(earlier);
        assert_eq!(next_by(&run, LATEST), Err(UnfitRules::NotAgreed(LATEST)));
        set(&mut run, &format!("rules.{LATEST}"));
        assert_eq!(next_by(&run, LATEST), Ok(()));

        run.rules = LATEST;
        run.commit(&[], &voters_keys());
        let back = UnfitRules::Former { found: earlier, in_force: LATEST };
        assert_eq!(next_by(&run, earlier), Err(back));

        let ledger = &run.ledger;
        let stored = state::registry(&ledger.state, ledger.head.state_version, ConsensusMode::Bft);
        assert_eq!(stored.unwrap(), *ledger.registry);
    }
}

#[test]
fn consent_to_rules_can_be_withdrawn_until_they_are_in_force() {
    let mut run = Run::under(FIRST);
    let agreed = Agreement { version: SECOND, from: Height::GENESIS };
    let say = |run: &mut Run, revision, policy| {
        let set = SetPolicy { name: name("rules.2"), revision, policy };
        let signed = run.sign(Change::SetPolicy(set), &ADMINS[..3]);
        assert_eq!(run.commit(&[signed], &voters_keys()), [ExecutionResult::Ok]);
        next_by(run, SECOND)
    };
    assert_eq!(say(&mut run, None, agreed.policy().1), Ok(()));
    assert_eq!(say(&mut run, Some(0), Agreement::withdrawn()), Err(UnfitRules::NotAgreed(SECOND)));
    assert_eq!(run.ledger.registry.agreed_rules().next(), None);
    assert_eq!(say(&mut run, Some(1), agreed.policy().1), Ok(()));
}

#[test]
fn changes_of_members_count_towards_the_cost_of_a_block() {
    let mut run = Run::under(FIRST);
    let signed = run.sign(enrol("new@Org01", 50, &[Role::Submitter]), &ADMINS[..1]);
    let change = Transaction::parse(TransactionBytes::from(&signed), &run.network.id).unwrap();
    assert_eq!(change.validation_cost(&run.ledger.registry), 0);
    let mut newer = Registry::clone(&run.ledger.registry);
    for rules in [SECOND, LATEST] {
        newer.rules = rules;
        assert_eq!(
            MAX_BLOCK_CHECK_COST / change.validation_cost(&newer),
            128,
            "so many fit a block"
        );
    }
}

#[test]
fn rules_that_this_program_does_not_know_are_refused_by_name() {
    let mut run = Run::under(FIRST);
    set(&mut run, &format!("rules.{UNKNOWN}"));
    let refused = next_by(&run, UNKNOWN).unwrap_err();
    assert_eq!(refused, UnfitRules::Unknown(UNKNOWN));
    let takes = format!("install minidlt {} or later", UNKNOWN.release());
    assert!(refused.to_string().ends_with(&takes), "{refused}");
    assert_eq!(
        next_by(&run, SECOND),
        Err(UnfitRules::NotAgreed(SECOND)),
        "who agreed on one agreed on no other"
    );
}

#[test]
fn agreement_on_rules_has_one_name() {
    let mut run = Run::under(FIRST);
    for other in [
        "rules.02",
        "rules.2.from.0",
        "rules.2.from.07",
        "rules.2.from",
        "rules.2.5",
        "rules.x",
        "rules",
    ] {
        set(&mut run, other);
        assert_eq!(next_by(&run, SECOND), Err(UnfitRules::NotAgreed(SECOND)), "{other}");
    }
    let agreed = Agreement { version: SECOND, from: Height::new(9_000) };
    let (name, policy) = agreed.policy();
    assert_eq!(
        (name.as_str(), Some(policy)),
        ("rules.2.from.9000", run.ledger.registry.policy(policies::POLICIES))
    );
    set(&mut run, &name);
    assert_eq!(run.ledger.registry.agreed_rules().collect::<Vec<_>>(), [agreed]);
}

#[test]
fn entry_of_rules_has_one_key() {
    assert_eq!("rules/version".parse(), Ok(EntryKey::Rules));
    for other in ["rules/2", "rules/", "rules", "voters/+0000000000000000002"] {
        assert!(other.parse::<EntryKey>().is_err(), "{other}");
    }
}

#[test]
fn first_block_of_a_version_is_empty() {
    let mut run = Run::under(FIRST);
    set(&mut run, "rules.2");
    let record = run.network.transaction(TRADER, 1);
    let header = |rules| {
        let head = &run.ledger.head;
        block::build(head, rules, Round::ZERO, node(0), head.created, std::slice::from_ref(&record))
            .header
    };
    let check =
        |rules| header(rules).check_transactions([&**record].into_iter(), &run.ledger.registry);
    assert_eq!(check(SECOND), Err(UnfitRules::NotEmpty(SECOND).into()));
    assert_eq!(check(FIRST), Ok(()));
}

#[test]
fn waiting_records_are_judged_anew_when_other_rules_come_in_force() {
    let network = Network::under(FIRST);
    let bound = 1_u64 << 53;
    let mut first = Registry::clone(&network.registry);
    let schema = Content::from_json(&json!({"properties": {"amount": {"maximum": bound}}}));
    let schema = Schema::compile(&schema).unwrap();
    first.put(Entry::RecordType(
        name("large"),
        RecordType {
            schema,
            policy: None,
            standing: Default::default(),
            revision: 0,
            keyed: None,
            indexes: vec![],
            checks: vec![],
            compiled: Default::default(),
            tally_since: None,
            terms: 0,
        },
    ));
    let mut second = first.clone();
    second.rules = SECOND;

    let mut pool = Mempool::new(Bounds::default());
    let ids = [bound, bound + 1].map(|amount| {
        let contents = vec![Content::from_json(&json!({ "amount": amount }))];
        let operation =
            Operation::Record { record_type: Some(name("large")), contents, documents: vec![] };
        let body = Body { operation, ..network.body(TRADER.0, amount) };
        let signed = SignedTransaction::sign(&body, &key(TRADER.1));
        let parsed = Transaction::parse(TransactionBytes::from(&signed), &network.id).unwrap();
        let verified = Arc::new(parsed.verify(&first).expect("as floats, both are the bound"));
        pool.insert(verified.clone(), NOW).unwrap();
        verified.id
    });
    assert_eq!(pool.refused_by(&first, &first), []);
    let refused: Vec<_> = pool.refused_by(&first, &second).into_iter().map(|(id, _)| id).collect();
    assert_eq!(refused, ids[1..]);
}

#[test]
fn keys_of_other_kinds_need_the_second_version() {
    let mut run = Run::under(FIRST);
    for kind in [KeyKind::Ed25519, KeyKind::P256] {
        let Change::EnrolUser(mut enrol) = enrol("new@Org01", 50, &[Role::Submitter]) else {
            unreachable!()
        };
        enrol.public_key = SecretKey::of_kind(kind, &[5; 32]).unwrap().public_key();
        let signed = run.sign(Change::EnrolUser(enrol), &ADMINS[..1]);
        let parsed = Transaction::parse(TransactionBytes::from(&signed), &run.network.id).unwrap();
        let mut registry = Registry::clone(&run.ledger.registry);
        let refused = ChangeRefused::KeyKind { kind, in_force: FIRST };
        assert_eq!(
            parsed.check_rules(&registry),
            Err(refused.into()),
            "the first release cannot read it"
        );
        for rules in [SECOND, LATEST] {
            registry.rules = rules;
            assert_eq!(parsed.authorise(&registry, None), Ok(()));
        }
    }
}

#[test]
fn users_replace_their_own_key_from_the_second_version_on() {
    for rules in [SECOND, LATEST] {
        let mut run = Run::under(FIRST);
        let own = ChangeUser { public_key: Some(public(50)), ..change_user(TRADER.0, 0) };
        let promoted = ChangeUser { roles: Some([Role::Admin].into()), ..own.clone() };
        let [own, promoted, of_other] = [
            (own.clone(), TRADER),
            (promoted, TRADER),
            // Whoever has no role for it replaces no key but the own one.
            (own, AUDITOR),
        ]
        .map(|(change, author)| {
            let signed = run.sign(Change::ChangeUser(change), &[author]);
            Transaction::parse(TransactionBytes::from(&signed), &run.network.id).unwrap()
        });
        let mut registry = Registry::clone(&run.ledger.registry);
        let refused = |who: &str| {
            Err(Refusal::NotPermitted { author: identity(who), role: Role::UserInvoker })
        };
        assert_eq!(
            own.authorise(&registry, None),
            refused(TRADER.0),
            "the first release would refuse the block"
        );
        registry.rules = rules;
        assert_eq!(promoted.authorise(&registry, None), refused(TRADER.0));
        assert_eq!(of_other.authorise(&registry, None), refused(AUDITOR.0));

        set(&mut run, &format!("rules.{rules}"));
        run.rules = rules;
        run.commit(&[], &voters_keys());
        let signed = |run: &mut Run, revision, seed, by| {
            let change =
                ChangeUser { public_key: Some(public(seed)), ..change_user(TRADER.0, revision) };
            run.sign(Change::ChangeUser(change), &[(TRADER.0, by)])
        };
        let first = signed(&mut run, 0, 50, TRADER.1);
        assert_eq!(run.commit(&[first], &voters_keys()), [ExecutionResult::Ok]);
        assert_eq!(run.ledger.registry.key_of(&identity(TRADER.0)), Some(public(50)));
        let next = signed(&mut run, 1, 51, 50);
        assert_eq!(
            run.commit(&[next], &voters_keys()),
            [ExecutionResult::Ok],
            "the new key signs the next change"
        );
    }
}

#[test]
fn release_that_knows_a_version_of_the_rules_is_not_before_the_one_that_is_named() {
    let parts = |version: &str| {
        version.split('.').map(|part| part.parse::<u32>().unwrap()).collect::<Vec<_>>()
    };
    assert!(parts(env!("CARGO_PKG_VERSION")) >= parts(&RulesVersion::LATEST.release()));
}
