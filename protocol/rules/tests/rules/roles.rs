//! Roles of the network's own, policies that ask for several people, and the words for who is
//! missing.

use minidlt_protocol::{
    genesis::{self, Genesis, GenesisError},
    limits::{MAX_OWN_ROLES, MAX_POLICY_PARTS},
    record_type::{RecordType, Schema},
    registry::{Entry, Policy, PolicyContext, PolicyError, Registry, Role, User, waits_for},
    transaction::{
        Body, Content, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes,
    },
    types::{Identity, RulesVersion},
    vote::ConsensusMode,
};
use serde_json::{Value, json};

use crate::{
    common::{self, ADMIN, ADMINS, BROKER, NOW, Network, TRADER, identity, key, name},
    governance,
};

const ANNA: (&str, u8) = ("anna@Org01", 60);
const BEN: (&str, u8) = ("ben@Org01", 61);
const CLEO: (&str, u8) = ("cleo@Org02", 62);

fn user((who, seed): (&str, u8), roles: &[&str]) -> User {
    let roles = roles.iter().map(|role| role.parse::<Role>().unwrap()).collect();
    User::new(identity(who), key(seed).public_key(), roles, [].into())
}

/// Org01 has two treasurers, Org02 one. A payment needs two of its payer's.
fn registry() -> Registry {
    let mut registry = governance::registry();
    for user in [
        user(ANNA, &["submitter", "treasurer"]),
        user(BEN, &["treasurer"]),
        user(CLEO, &["treasurer", "quality"]),
    ] {
        registry.put(Entry::User(user));
    }
    let policy = Some(read(json!({"organisation_in": "/payer", "role": "treasurer", "count": 2})));
    let schema = Schema::compile(&Content::from_json(&json!({}))).unwrap();
    registry
        .put(Entry::RecordType(name("payment"), RecordType { policy, ..RecordType::new(schema) }));
    registry
}

fn read(policy: Value) -> Policy {
    serde_json::from_value(policy).unwrap()
}

fn of(organisation: &str, role: &str) -> Value {
    json!({"organisation": organisation, "role": role})
}

fn several(count: usize, organisation: &str, role: &str) -> Value {
    json!({"organisation": organisation, "role": role, "count": count})
}

fn parse(operation: Operation, signers: &[(&str, u8)]) -> Result<Transaction, Refusal> {
    let network = Network::bft();
    let (author, seed) = signers[0];
    let mut signed =
        SignedTransaction::sign(&Body { operation, ..network.body(author, 1) }, &key(seed));
    signers[1..].iter().for_each(|(who, seed)| network.endorse(&mut signed, who, *seed));
    Transaction::parse(TransactionBytes::from(&signed), &network.id)
}

fn by_admins(operation: &Value) -> Transaction {
    parse(serde_json::from_value(operation.clone()).unwrap(), &ADMINS[..3]).unwrap()
}

fn payment(payer: &str, signers: &[(&str, u8)]) -> Result<Transaction, Refusal> {
    let contents = vec![Content::from_json(&json!({"payer": payer}))];
    parse(
        Operation::Record { record_type: Some(name("payment")), contents, documents: vec![] },
        signers,
    )
}

fn enrol(roles: Value) -> Value {
    let user = identity("new@Org01");
    let key = key(70).public_key();
    json!({
        "change": {"enrol_user": {"user": user, "public_key": key, "roles": roles, "gateways": []}},
    })
}

/// Each operation that sets a policy.
fn setting(policy: &Value) -> [Value; 6] {
    let module = "AGFzbQEAAAA=";
    let plain = json!({"majority": "admin"});
    [
        json!({"change": {"set_policy": {"name": "a", "policy": policy}}}),
        json!({"change": {"set_record_type": {"name": "a", "schema": {}, "policy": policy}}}),
        json!({
            "contract": {
                "deploy": {"name": "a", "version": "1", "module": module, "policy": policy},
            },
        }),
        json!({
            "contract": {
                "deploy": {
                    "name": "a",
                    "version": "1",
                    "module": module,
                    "policy": plain,
                    "invokers": policy,
                },
            },
        }),
        json!({
            "contract": {"update": {"name": "a", "revision": 0, "version": "2", "policy": policy}},
        }),
        json!({
            "contract": {
                "update": {"name": "a", "revision": 0, "version": "2", "invokers": policy},
            },
        }),
    ]
}

#[test]
fn count_asks_for_different_people_who_have_the_role_now() {
    let mut registry = registry();
    let waits = |signers: &[(&str, u8)], registry: &Registry| {
        let payment = payment("Org01", signers).unwrap();
        let waits = payment.waits_for(&payment.explain(registry));
        assert_eq!(payment.check_rules(registry).is_ok(), waits.is_empty());
        assert_eq!(payment.missing_signers(registry).is_empty(), waits.is_empty());
        waits
    };
    assert_eq!(waits(&[TRADER, CLEO], &registry), "two treasurers of Org01");
    assert_eq!(
        waits(&[ANNA, ANNA], &registry),
        "one more treasurer of Org01",
        "the author endorses, too"
    );
    assert_eq!(waits(&[ANNA, BEN], &registry), "");
    let twice = payment("Org01", &[TRADER, BEN, (BEN.0, 63)]).unwrap_err();
    assert_eq!(twice, Refusal::Malformed("ben@Org01 endorses it twice".into()), "under two keys");
    registry.put(Entry::User(user(BEN, &["auditor"])));
    assert_eq!(
        waits(&[ANNA, BEN], &registry),
        "one more treasurer of Org01",
        "one has lost the role"
    );
}

#[test]
fn count_is_bounded_and_needs_as_many_users() {
    let registry = registry();
    for count in [0, MAX_POLICY_PARTS + 1, usize::MAX] {
        assert_eq!(
            read(several(count, "Org01", "admin")).check(false),
            Err(PolicyError::Count(count))
        );
    }
    let large =
        read(json!({"all": [several(50, "Org01", "admin"), several(50, "Org02", "admin")]}));
    assert_eq!(large.check(false), Err(PolicyError::TooLarge { count: 101 }));
    assert!(matches!(
        read(several(2, "Org01", "peer")).check(false),
        Err(PolicyError::CountOfNodes(_))
    ));
    assert_eq!(read(several(2, "Org01", "treasurer")).check_meetable(&registry), Ok(()));
    let said =
        payment("Org02", &[TRADER]).unwrap().check_change(&registry, NOW).unwrap_err().to_string();
    assert!(said.contains("2 people of Org02 must sign as treasurer, and it has only 1"), "{said}");
    assert_eq!(payment("Org01", &[TRADER]).unwrap().check_change(&registry, NOW), Ok(()));
}

#[test]
fn own_role_grants_nothing_and_only_an_admin_gives_it() {
    let mut registry = registry();
    let refused = payment("Org01", &[BEN, ANNA]).unwrap().check_rules(&registry);
    assert_eq!(
        refused,
        Err(Refusal::NotPermitted { author: identity(BEN.0), role: Role::Submitter })
    );
    registry.put(Entry::User(user(TRADER, &["userinvoker"])));
    let give = |roles: Value, author| {
        let transaction = parse(serde_json::from_value(enrol(roles)).unwrap(), &[author]).unwrap();
        transaction.dry_run(&registry, NOW).map_err(|refused| refused.kind())
    };
    let many = |count| (0..count).map(|at| format!("role{at}")).collect::<Value>();
    assert_eq!(give(json!(["treasurer"]), TRADER), Err("role-missing"));
    assert_eq!(give(many(MAX_OWN_ROLES), ADMIN), Ok(()));
    assert_eq!(give(many(MAX_OWN_ROLES + 1), ADMIN), Err("too-many"));
}

#[test]
fn role_that_nobody_has_is_refused_by_name() {
    for operation in setting(&json!({"any": [of("Org01", "admin"), of("Org01", "treasuer")]})) {
        let said = by_admins(&operation).check_change(&registry(), NOW).unwrap_err().to_string();
        assert!(said.contains("nobody has the role treasuer"), "{operation}: {said}");
    }
}

#[test]
fn older_rules_refuse_what_their_programs_cannot_read() {
    let mut old = governance::registry();
    let new = registry();
    let admin = json!({
        "name": "a",
        "public_key": key(70).public_key(),
        "roles": ["quality"],
        "gateways": [],
    });
    let mut operations = vec![
        enrol(json!(["submitter", "quality"])),
        json!({
            "change": {
                "change_user": {"user": identity(TRADER.0), "revision": 0, "roles": ["quality"]},
            },
        }),
        json!({"change": {"add_organisation": {"organisation": "New", "ca": "", "admin": admin}}}),
    ];
    for policy in [json!({"all": [{"majority": "quality"}]}), several(1, "Org01", "admin")] {
        operations.extend(setting(&policy));
        operations.push(
            json!({"invoke": {"contract": "a", "function": "f", "fuel": 1, "needs": policy}}),
        );
        let mut genesis =
            Genesis { rules: RulesVersion::FIRST, ..common::genesis(ConsensusMode::Bft) };
        genesis.policies.insert(name("a"), read(policy));
        assert!(matches!(
            genesis::check(&genesis),
            Err(GenesisError::OwnRoles { list: "policies", .. })
        ));
    }
    for rules in [RulesVersion::FIRST, RulesVersion::SECOND] {
        old.rules = rules;
        for operation in &operations {
            assert_eq!(
                by_admins(operation).check_rules(&old),
                Err(Refusal::OwnRoles(rules)),
                "{operation}"
            );
            assert_eq!(by_admins(operation).authorise(&new, None), Ok(()), "{operation}");
        }
    }
    let mut genesis =
        Genesis { rules: RulesVersion::SECOND, ..common::genesis(ConsensusMode::Bft) };
    genesis.users.push(user(BEN, &["treasurer"]));
    assert!(matches!(genesis::check(&genesis), Err(GenesisError::OwnRoles { list: "users", .. })));
    for rules in [RulesVersion::THIRD, RulesVersion::LATEST] {
        assert_eq!(genesis::check(&Genesis { rules, ..genesis.clone() }), Ok(()));
    }
}

#[test]
fn missing_people_are_told_in_plain_words() {
    let registry = registry();
    let signers: Vec<Identity> = [ADMIN, BROKER, ANNA].map(|(who, _)| identity(who)).into();
    let case = PolicyContext {
        registry: &registry,
        signers: &signers,
        contents: &[json!({"to": "Org03"})],
    };
    let at = |pointer: &str| json!({"organisation_in": pointer, "role": "submitter"});
    let [second, third, fourth] = ["Org02", "Org03", "Org04"].map(|name| of(name, "admin"));
    let either = json!({"any": [second, third]});
    for (policies, words) in [
        (
            json!([
                of("Org01", "admin"),
                of("Org03", "peer"),
                {"any": [second, of("Org02", "peer")]},
            ]),
            "",
        ),
        (json!([at("/to"), at("/to")]), "a submitter of Org03"),
        (json!([either]), "an admin of Org02 or an admin of Org03"),
        (json!([either, third]), "an admin of Org03"),
        (json!([either, fourth]), "(an admin of Org02 or an admin of Org03) and an admin of Org04"),
        (json!([{"any": [at("/agent"), of("Org01", "orderer"), third]}]), "an admin of Org03"),
        (json!([at("/agent")]), "a submitter of an organisation that is missing at /agent"),
        (json!([{"majority": "admin"}]), "admins of two more organisations"),
        (json!([{"majority": "submitter"}]), "a submitter of one more organisation"),
        (json!([{"majority": "quality"}]), "quality users of three organisations"),
        (json!([several(2, "Org01", "treasurer")]), "one more treasurer of Org01"),
        (
            json!([
                of("Org02", "treasurer"),
                {"all": [several(2, "Org02", "treasurer"), at("/to")]},
            ]),
            "two treasurers of Org02 and a submitter of Org03",
        ),
        (
            json!([{"at_least": 3, "of": [of("Org01", "admin"), second, third, fourth]}]),
            "any two of an admin of Org02, an admin of Org03 and an admin of Org04",
        ),
    ] {
        let policies: Vec<Policy> = serde_json::from_value(policies).unwrap();
        assert_eq!(
            waits_for(&policies.iter().map(|policy| policy.explain(&case)).collect::<Vec<_>>()),
            words
        );
    }
    let many =
        read(json!({"all": (0..99).map(|at| of(&format!("O{at}"), "admin")).collect::<Value>()}));
    assert!(waits_for([&many.explain(&case)]).ends_with("an admin of O7 and 91 more"));
    let [_, _, deploy, ..] = setting(&json!({"any": [fourth, of("Org04", "peer")]}));
    let deploy = by_admins(&deploy);
    assert_eq!(
        deploy.waits_for(&deploy.explain(&registry)),
        "an admin of Org04",
        "no peer approves a contract"
    );
}
