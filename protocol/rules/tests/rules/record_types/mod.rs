//! Record types: whose consent a record needs, and that a block with a record that does not fit is
//! invalid.

mod costs;
mod extended;
mod large_numbers;
mod patterns;
mod schemas;
mod work;

use std::sync::LazyLock;

use minidlt_protocol::{
    block::{BlockError, Header, SharedTransaction},
    governance::{Change, ChangeRefused, ChangeUser, RemoveOrganisation, SetRecordType, apply},
    limits::{MAX_NAMED_PARTS, MAX_RECORD_TYPES},
    merkle,
    record_type::{DRAFT, MAX_SCHEMA_BYTES, RecordType, Schema, TypeRefused},
    registry::{Entry, EntryKey, MemberStatus, Policy, Registry, Role},
    state::{self, ExecutionResult},
    transaction::{
        Body, Content, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes,
    },
    types::RulesVersion,
    vote::ConsensusMode,
};
use serde_json::{Value, json};

use crate::{
    common::{ADMINS, AUDITOR, BROKER, NOW, TRADER, identity, key, name},
    governance::{
        blocks::{Run, failed, voters_keys},
        change_user, refused, registry,
    },
};

/// The schema of trades in these tests.
static TRADE: LazyLock<Value> = LazyLock::new(|| {
    json!({
        "$schema": DRAFT,
        "type": "object",
        "properties": {
            "ISIN": {"type": "string", "pattern": "^[A-Z]{2}[A-Z0-9]{9}\\d$"},
            "price": {"type": "number", "exclusiveMinimum": 0},
            "seller": {"type": "string"},
            "buyer": {"type": "string"},
        },
        "required": ["ISIN", "price", "seller", "buyer"],
        "additionalProperties": false,
    })
});

fn trade(seller: &str, buyer: &str) -> Value {
    json!({"ISIN": "US0378331005", "price": 27.18, "seller": seller, "buyer": buyer})
}

/// Compiles a basic schema.
fn schema(json: &Value) -> Result<Schema, String> {
    Schema::compile_by(&Content::from_json(json), RulesVersion::SECOND)
        .map_err(|error| error.to_string())
}

/// Why a value does not fit a schema. `None` if it fits.
fn misfit(json: &Value, value: &Value) -> Option<String> {
    let schema = schema(json).unwrap_or_else(|error| panic!("{json}: {error}"));
    schema.check(&[Content::from_json(value)]).err().map(|(_, misfit)| misfit.to_string())
}

/// A policy that needs a signer with this role from the seller's and from the buyer's organisation.
fn both_sides(role: Role) -> Policy {
    let side = |at: &str| Policy::Named { organisation_in: at.into(), role: role.into() };
    Policy::All { all: vec![side("/seller"), side("/buyer")] }
}

fn set(revision: Option<u64>, schema: &Value, policy: Option<Policy>) -> SetRecordType {
    SetRecordType {
        name: name("trade"),
        revision,
        schema: Content::from_json(schema),
        policy,
        standing: None,
        keyed: None,
        indexes: vec![],
        checks: vec![],
        tally: false,
    }
}

fn change(set: SetRecordType) -> Change {
    Change::SetRecordType(set)
}

/// A record of type `trade`, created at the time of the ledger's last block.
fn record(run: &Run, (who, seed): (&str, u8), nonce: u64, contents: &[Value]) -> SignedTransaction {
    let created = run.ledger.head.created;
    let contents = contents.iter().map(Content::from_json).collect();
    let operation =
        Operation::Record { record_type: Some(name("trade")), contents, documents: vec![] };
    let body = Body {
        operation,
        created,
        expires: created.plus_millis(60_000),
        ..run.network.body(who, nonce)
    };
    SignedTransaction::sign(&body, &key(seed))
}

fn parsed(run: &Run, signed: &SignedTransaction) -> Transaction {
    Transaction::parse(TransactionBytes::from(signed), &run.network.id).expect("it is well-formed")
}

/// Checks a transaction as a node does on arrival.
fn admit(run: &Run, signed: &SignedTransaction) -> Result<SharedTransaction, Refusal> {
    let registry = &run.ledger.registry;
    let transaction = parsed(run, signed);
    transaction.authorise(registry, None)?;
    let held = transaction.verify(registry)?;
    held.dry_run(registry, run.ledger.head.created)?;
    Ok(held.into())
}

fn type_refused(refusal: &Refusal) -> &TypeRefused {
    match refusal {
        Refusal::Record(refused) => refused,
        other => panic!("{other:?}"),
    }
}

/// A ledger with this schema and policy for trades.
fn run_with(schema: &Value, policy: Option<Policy>) -> Run {
    run_under(RulesVersion::LATEST, schema, policy)
}

fn run_under(rules: RulesVersion, schema: &Value, policy: Option<Policy>) -> Run {
    let mut run = Run::under(rules);
    let set = run.sign(change(set(None, schema, policy)), &ADMINS[..3]);
    assert_eq!(run.commit(&[set], &voters_keys()), [ExecutionResult::Ok]);
    run
}

/// Checks a block with these transactions, as validators do.
fn check_block(run: &Run, transactions: &[Transaction]) -> Result<(), BlockError> {
    let leaves: Vec<_> = transactions.iter().map(|one| one.leaf).collect();
    let honest = run.network.certified(&run.ledger.head, &[], &[]).block.header;
    let header = Header { transactions_root: merkle::root(&leaves), ..honest };
    header.check_transactions(transactions.iter(), &run.ledger.registry)
}

#[test]
fn record_must_fit_its_type() {
    let run = run_with(&TRADE, None);
    let refusal = |contents: &[Value]| admit(&run, &record(&run, TRADER, 1, contents)).unwrap_err();
    assert!(admit(&run, &record(&run, TRADER, 1, &[trade("Org01", "Org02")])).is_ok());
    let mut odd = trade("Org01", "Org02");
    odd["price"] = json!(-1);
    let refused = refusal(&[trade("Org01", "Org02"), odd.clone()]);
    let said = "record 1 does not fit the schema of record type 'trade': at /price: must be > 0 \
                but got -1";
    assert_eq!((refused.to_string().as_str(), refused.kind()), (said, "record-does-not-fit"));
    assert!(
        refusal(&[json!({"ISIN": "x"})])
            .to_string()
            .contains("missing properties 'price', 'seller', 'buyer'")
    );
    let unsigned = parsed(&run, &record(&run, TRADER, 1, &[odd]));
    let could = unsigned.check_change(&run.ledger.registry, NOW);
    assert!(matches!(could, Err(Refusal::Record(TypeRefused::SchemaMismatch { .. }))), "{could:?}");

    let none = Run::new(ConsensusMode::Bft);
    let unknown = admit(&none, &record(&none, TRADER, 1, &[json!(1)])).unwrap_err();
    assert_eq!(type_refused(&unknown), &TypeRefused::Unknown(name("trade")));
    assert_eq!(unknown.kind(), "unknown-record-type");
    let auditor = admit(&run, &record(&run, AUDITOR, 1, &[trade("Org01", "Org02")])).unwrap_err();
    assert_eq!(auditor.kind(), "role-missing", "its author is a submitter all the same");
}

#[test]
fn record_of_a_suspended_type_is_refused() {
    let mut run = run_with(&TRADE, None);
    let honest = record(&run, TRADER, 1, &[trade("Org01", "Org02")]);
    let held = admit(&run, &honest).unwrap();
    let mut with = |revision, standing| {
        let set = SetRecordType { standing, ..set(Some(revision), &TRADE, None) };
        let set = run.sign(change(set), &ADMINS[..3]);
        assert_eq!(run.commit(&[set], &voters_keys()), [ExecutionResult::Ok]);
        (run.ledger.registry.clone(), run.ledger.registry.record_types[&name("trade")].revision)
    };
    let (suspended, revision) = with(0, Some(MemberStatus::Suspended));
    assert_eq!(revision, 1);
    let refused = held.check_rules(&suspended).unwrap_err();
    assert_eq!(refused.to_string(), "record type 'trade' is suspended: no record of it is taken");
    assert_eq!(refused.kind(), "record-type-suspended");
    let (resumed, _) = with(1, None);
    assert_eq!(held.check_rules(&resumed), Ok(()));
    let (revoked, _) = with(2, Some(MemberStatus::Revoked));
    assert!(held.check_rules(&revoked).is_err());
    let for_ever = apply(&change(set(Some(3), &TRADE, None)), &mut (*revoked).clone(), NOW);
    assert_eq!(for_ever, Err(ChangeRefused::Revoked(EntryKey::RecordType(name("trade")))));
}

#[test]
fn record_needs_the_organisations_that_it_names() {
    let run = run_with(&TRADE, Some(both_sides(Role::Admin)));
    let trades = [trade("Org01", "Org02"), trade("Org02", "Org01"), trade("Org01", "Org02")];
    let signed = |endorsers: &[(&str, u8)], contents: &[Value]| {
        let mut signed = record(&run, TRADER, 1, contents);
        endorsers.iter().for_each(|(who, seed)| run.network.endorse(&mut signed, who, *seed));
        signed
    };
    let refusal = |endorsers: &[(&str, u8)], contents: &[Value]| {
        let refused = admit(&run, &signed(endorsers, contents)).unwrap_err();
        assert!(
            refused.is_lack_of_endorsements() && refused.kind() == "policy-not-met",
            "{refused}"
        );
        refused.to_string()
    };
    let said = "the policy of record type 'trade' is not met; missing: admin of Org02. Have it \
                endorsed and submit it with the endorsements";
    assert_eq!(refusal(&ADMINS[..1], &trades[..1]), said);
    assert!(
        refusal(&[], &trades)
            .contains("missing: admin of Org01, admin of Org02, admin of Org01, admin of Org02")
    );
    assert!(admit(&run, &signed(&ADMINS[..2], &trades)).is_ok());
    let nowhere = "admin of an organisation, which /buyer of a record does not name";
    assert!(refusal(&ADMINS, &[trade("Org01", "Org09")]).contains(nowhere));

    // The policy can be explained, and the record checked, before all endorsements are there.
    let half = parsed(&run, &signed(&ADMINS[..1], &trades));
    let explained = half.explain(&run.ledger.registry);
    let [(of, explanation)] = explained.as_slice() else { panic!("{explained:?}") };
    assert_eq!((of.as_str(), explanation.met), ("record type 'trade'", false));
    let sellers = &explanation.parts[0];
    assert_eq!(sellers.rule, "admin of the organisation at /seller of each record");
    let met: Vec<_> = sellers.parts.iter().map(|part| (part.rule.as_str(), part.met)).collect();
    assert_eq!(
        met,
        [("admin of Org01", true), ("admin of Org02", false)],
        "each organisation once"
    );
    assert_eq!(half.check_change(&run.ledger.registry, NOW), Ok(()));
    assert!(half.check_rules(&run.ledger.registry).is_err(), "no block may hold it");
    // The author's own signature also counts.
    let submitters = run_with(&TRADE, Some(both_sides(Role::Submitter)));
    let mut own = record(&submitters, TRADER, 1, &trades);
    submitters.network.endorse(&mut own, BROKER.0, BROKER.1);
    assert!(admit(&submitters, &own).is_ok());
}

#[test]
fn block_with_a_record_that_does_not_fit_is_refused() {
    let run = run_with(&TRADE, Some(both_sides(Role::Submitter)));
    let with = |contents: &[Value], endorsed: bool| {
        let mut signed = record(&run, TRADER, 1, contents);
        if endorsed {
            run.network.endorse(&mut signed, BROKER.0, BROKER.1);
        }
        // A lying gateway puts the transaction into a block without these checks.
        check_block(&run, &[parsed(&run, &signed)])
    };
    assert_eq!(with(&[trade("Org01", "Org02")], true), Ok(()));
    let refusal = |result: Result<(), BlockError>| match result {
        Err(BlockError::Transaction { position: 0, reason }) => reason.kind(),
        other => panic!("{other:?}"),
    };
    assert_eq!(refusal(with(&[json!({})], true)), "policy-not-met", "whom it needs is not told");
    let mut odd = trade("Org01", "Org02");
    odd["more"] = json!(1);
    assert_eq!(refusal(with(&[odd], true)), "record-does-not-fit");
    assert_eq!(refusal(with(&[trade("Org01", "Org02")], false)), "policy-not-met");
}

#[test]
fn invalid_schema_is_refused_on_arrival_and_in_blocks() {
    let mut run = Run::new(ConsensusMode::Bft);
    let bad = run.sign(change(set(None, &json!({"type": "strng"}), None)), &ADMINS[..3]);
    let refused = admit(&run, &bad).unwrap_err();
    assert_eq!(refused.kind(), "bad-schema");
    let said = "the change is not possible: the schema: at /type: must be one or a list of ";
    assert!(refused.to_string().starts_with(said), "{refused}");
    let standing = parsed(&run, &bad).check_rules(&run.ledger.registry).unwrap_err();
    assert_eq!(standing, refused, "a rule of blocks");
    let binary = SetRecordType {
        schema: serde_json::from_value(json!(1)).unwrap(),
        ..set(None, &json!({}), None)
    };
    assert_eq!(
        binary.schema,
        Content::from_json(&json!(1)),
        "in JSON it reads as the value itself"
    );
    let huge =
        run.sign(change(set(None, &json!("x".repeat(MAX_SCHEMA_BYTES)), None)), &ADMINS[..3]);
    let refused = Transaction::parse(TransactionBytes::from(&huge), &run.network.id).unwrap_err();
    assert!(refused.to_string().contains("its schema: 32771 bytes"), "{refused}");
}

#[test]
fn schema_with_an_inexact_bound_is_refused_only_on_arrival_under_rules_1() {
    const FIRST: u64 = 1 << 53;
    let bounded = |bound: u64| json!({"properties": {"account": {"maximum": bound}}});
    let account = |number: u64| json!({ "account": number });
    assert!(misfit(&bounded(FIRST - 1), &account(FIRST)).is_some());
    assert_eq!(
        misfit(&bounded(FIRST), &account(FIRST + 1)),
        None,
        "it is larger, and fits all the same"
    );

    let mut run = Run::under(RulesVersion::FIRST);
    let signed = |run: &mut Run, set| run.sign(change(set), &ADMINS[..3]);
    let near = signed(&mut run, set(None, &bounded(FIRST - 1), None));
    assert!(admit(&run, &near).is_ok());
    let new = signed(&mut run, set(None, &bounded(FIRST), None));
    let refused = admit(&run, &new).unwrap_err();
    let said = "/properties/account/maximum is 9007199254740992: from 9007199254740992 (2^53) on \
                numbers are not compared";
    assert!(refused.kind() == "bad-schema" && refused.to_string().contains(said), "{refused}");
    assert_eq!(
        parsed(&run, &new).check_change(&run.ledger.registry, NOW),
        Err(refused),
        "before it is signed"
    );
    assert_eq!(check_block(&run, &[parsed(&run, &new)]), Ok(()));
    assert_eq!(run.commit(&[new], &voters_keys()), [ExecutionResult::Ok]);

    // Existing types stay valid, and can be suspended and resumed.
    let suspended = SetRecordType {
        standing: Some(MemberStatus::Suspended),
        ..set(Some(0), &bounded(FIRST), None)
    };
    let suspended = signed(&mut run, suspended);
    assert!(admit(&run, &suspended).is_ok());
    let another = signed(&mut run, set(Some(0), &bounded(FIRST + 2), None));
    assert!(admit(&run, &another).is_err(), "another is new");
}

#[test]
fn pending_records_are_checked_again_when_their_type_changes() {
    let mut run = run_with(&TRADE, None);
    let waiting = admit(&run, &record(&run, TRADER, 1, &[trade("Org01", "Org02")])).unwrap();
    let mut narrower = TRADE.clone();
    narrower["properties"]["price"] = json!({"maximum": 10});
    let narrow = run.sign(change(set(Some(0), &narrower, None)), &ADMINS[..3]);
    let held = parsed(&run, &narrow).verify(&run.ledger.registry).unwrap();
    assert_eq!(waiting.check_rules(&run.ledger.registry), Ok(()));
    // Records in the same block as the change are checked by the type as it was before the block.
    let both =
        [SignedTransaction::clone(&narrow), record(&run, TRADER, 2, &[trade("Org01", "Org02")])];
    assert_eq!(run.commit(&both, &voters_keys()), [ExecutionResult::Ok, ExecutionResult::Ok]);
    drop(held);
    let refused = waiting.check_rules(&run.ledger.registry).unwrap_err();
    assert!(refused.to_string().contains("at /price: must be <=10, but got 27.18"), "{refused}");
}

#[test]
fn first_of_two_changes_of_a_type_wins() {
    let mut run = Run::new(ConsensusMode::Bft);
    let schemas = [json!({"type": "object"}), json!({"type": "array"})];
    let new =
        schemas.each_ref().map(|schema| run.sign(change(set(None, schema, None)), &ADMINS[..3]));
    let outcomes = run.commit(&new, &voters_keys());
    assert_eq!(outcomes[0], ExecutionResult::Ok);
    assert!(failed(&outcomes[1]).starts_with("record-type/trade is there already"), "{outcomes:?}");
    let changed = [json!(true), json!({})]
        .map(|schema| run.sign(change(set(Some(0), &schema, None)), &ADMINS[..3]));
    let outcomes = run.commit(&changed, &voters_keys());
    assert_eq!(outcomes[0], ExecutionResult::Ok);
    let stale = "record-type/trade has revision 1 by now, this is a change of revision 0; look at \
                 it and sign anew";
    assert_eq!(failed(&outcomes[1]), stale);
    let found = &run.ledger.registry.record_types[&name("trade")];
    assert_eq!((found.schema.content().to_json(), found.revision), (Ok(json!(true)), 1));
    let read =
        state::registry(&run.ledger.state, run.ledger.head.state_version, ConsensusMode::Bft)
            .unwrap();
    assert_eq!(&read, &*run.ledger.registry, "the state says all of it");
}

fn put(registry: &mut Registry, at: &str, record_type: RecordType) {
    registry.put(Entry::RecordType(name(at), record_type));
}

#[test]
fn changes_of_record_types_have_named_refusals() {
    let admins =
        |count: usize| ADMINS[..count].iter().map(|(who, _)| identity(who)).collect::<Vec<_>>();
    let new = |policy| change(set(None, &TRADE, policy));
    let unendorsed = refused(&new(None), &admins(1));
    assert!(matches!(unendorsed, ChangeRefused::Policy { name: "policies", .. }), "{unendorsed}");
    let trader = refused(&new(None), &[identity(TRADER.0)]);
    assert!(matches!(trader, ChangeRefused::Role { roles: [Role::PolicyInvoker], .. }), "{trader}");
    let missing = refused(&change(set(Some(0), &TRADE, None)), &admins(3));
    assert_eq!(missing, ChangeRefused::Missing(EntryKey::RecordType(name("trade"))));
    let schema = refused(&change(set(None, &json!({"requierd": []}), None)), &admins(3));
    assert!(schema.to_string().contains("at /requierd: not a known keyword"), "{schema}");
    let named = |count| Policy::All {
        all: vec![Policy::Named { organisation_in: "/x".into(), role: Role::Admin.into() }; count],
    };
    let pointer = Policy::Named { organisation_in: "x".into(), role: Role::Admin.into() };
    let nobody = Policy::Leaf { organisation: name("Org01"), role: Role::Auditor.into() };
    for (policy, says) in [
        (named(MAX_NAMED_PARTS + 1), "17 parts look into records"),
        (pointer, "is not a JSON pointer"),
        (
            nobody,
            "the policy of record type 'trade': it could never be met: nobody of Org01 is auditor",
        ),
        (Policy::Any { any: vec![] }, "a list without parts"),
    ] {
        let refused = refused(&new(Some(policy)), &admins(3));
        assert!(refused.to_string().contains(says) && refused.kind() == "bad-policy", "{refused}");
    }
    assert!(apply(&new(Some(named(MAX_NAMED_PARTS))), &mut registry(), NOW).is_ok());

    let mut registry = registry();
    apply(&new(None), &mut registry, NOW).unwrap();
    let same = apply(&change(set(Some(0), &TRADE, None)), &mut registry, NOW);
    assert_eq!(same, Err(ChangeRefused::Nothing(EntryKey::RecordType(name("trade")))));
    let record_type = registry.record_types[&name("trade")].clone();
    (1..MAX_RECORD_TYPES).for_each(|n| put(&mut registry, &format!("t{n}"), record_type.clone()));
    let more = SetRecordType { name: name("more"), ..set(None, &json!({}), None) };
    let count = MAX_RECORD_TYPES + 1;
    let limit = MAX_RECORD_TYPES;
    let over = apply(&change(more), &mut registry, NOW);
    assert_eq!(over, Err(ChangeRefused::TooMany { what: "record types", count, limit }));
}

#[test]
fn members_that_an_active_type_needs_cannot_be_removed() {
    let mut registry = registry();
    let needs = Policy::Leaf { organisation: name("Org03"), role: Role::Auditor.into() };
    apply(&change(set(None, &TRADE, Some(needs.clone()))), &mut registry, NOW).unwrap();
    let gone = ChangeUser { standing: Some(MemberStatus::Revoked), ..change_user(AUDITOR.0, 0) };
    let refused = apply(&Change::ChangeUser(gone.clone()), &mut registry, NOW).unwrap_err();
    let said =
        "the policy of record type 'trade': it could never be met: nobody of Org03 is auditor";
    assert_eq!(refused.to_string(), said);
    let removed =
        Change::RemoveOrganisation(RemoveOrganisation { organisation: name("Org03"), revision: 0 });
    let refused = apply(&removed, &mut registry, NOW).unwrap_err();
    assert!(
        refused
            .to_string()
            .contains("record type 'trade': it could never be met: Org03 is no organ"),
        "{refused}"
    );
    let suspended = SetRecordType {
        standing: Some(MemberStatus::Suspended),
        ..set(Some(0), &TRADE, Some(needs.clone()))
    };
    apply(&change(suspended), &mut registry, NOW).unwrap();
    apply(&Change::ChangeUser(gone), &mut registry, NOW).expect("nothing that is in use needs it");
    let resumed = apply(&change(set(Some(1), &TRADE, Some(needs))), &mut registry, NOW);
    assert_eq!(resumed.unwrap_err().to_string(), said, "resumed, it would need it");
}
