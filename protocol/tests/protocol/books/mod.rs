//! Books, on a chain in memory.

mod authority;
mod balances;
mod comparison;
mod consent;
mod definition_sets;
mod definitions;
mod matching;
mod model;
mod offers;
mod rules_6;
mod self_transfers;
mod versions;

use std::sync::Arc;

use minidlt_protocol::{
    books::{BalanceId, BookTable},
    genesis::Genesis,
    governance::{self, Change, SetRecordType},
    keyed::{Edit, EditConsent, Moment, RecordConsent},
    registry::Role,
    transaction::Operation,
    types::RulesVersion,
    vote::ConsensusMode,
};
use serde_json::{Value, json};

use crate::common::{
    ADMINS, NOW,
    food::{Food, Signer, create},
    genesis, name,
};

const SELLER: Signer = ADMINS[0];
const BUYER: Signer = ADMINS[1];
const OTHER: Signer = ADMINS[2];
/// Issues and settles.
const DEPOSITORY: Signer = ADMINS[3];
const BOTH: &[Signer] = &[SELLER, BUYER];

fn organisation((user, _): Signer) -> &'static str {
    user.split_once('@').unwrap().1
}

fn admin_of(signer: Signer) -> Value {
    json!({"organisation": organisation(signer), "role": "admin"})
}

/// Any member meets the policies for amending, so only the rules of books protect the parties.
fn market_genesis() -> Genesis {
    let anybody = json!({"any": ADMINS.map(admin_of)});
    let depository = admin_of(DEPOSITORY);
    let step = |from: &str, to: &str| {
        json!({
            "from": from,
            "to": to,
            "policy": depository,
            "fields": ["on", "total"],
        })
    };
    let keyed = |moves: Value, states: Value| {
        let keyed = json!({
            "key": ["id"],
            "common": true,
            "amend": anybody,
            "moves": moves,
            "states": states,
        });
        json!({"schema": true, "keyed": keyed})
    };
    let bonds = json!({
        "book": "bonds",
        "asset": "/isin",
        "from": "/from",
        "to": "/to",
        "amount": "/quantity",
    });
    let cash =
        json!({"book": "cash", "asset": "EUR", "from": "/to", "to": "/from", "amount": "/total"});
    let states = ["idle", "held", "done"];
    let all_steps: Vec<_> =
        (0..6).map(|n| step(states[n % 3], states[(n + 1 + n / 3) % 3])).collect();
    let types = json!({
        "issue": keyed(json!([
            {"book": "bonds", "asset": "X", "to": "/to", "amount": "/quantity"},
            {"book": "cash", "asset": "EUR", "to": "/to", "amount": "/total"},
        ]), Value::Null),
        "redemption": keyed(json!([
            {"book": "bonds", "asset": "X", "from": "/from", "amount": "/quantity"},
        ]), Value::Null),
        "transfer": keyed(json!([bonds]), json!({
            "field": "status",
            "first": states,
            "pending": ["held"],
            "posted": ["done"],
            "steps": all_steps,
        })),
        "trade": keyed(json!([bonds, cash]), json!({
            "field": "status", "first": ["reported"], "posted": ["settled"],
            "steps": [
                {"from": "reported", "to": "matched", "match": true},
                step("matched", "settled"),
                step("settled", "void"),
            ],
        })),
        "lot": {"schema": true, "keyed": {"key": ["id"], "fixed": ["kg"], "references": {"inputs.lot": "lot"}, "moves": [
            {"book": "mass", "to": "/at", "amount": "/kg"},
            {"book": "mass", "each": "/inputs", "asset": "/lot", "from": "/at", "amount": "/kg"},
        ]}},
    });
    let books = json!({
        "bonds": {"decimals": 0, "issue": depository},
        "cash": {"decimals": 2, "issue": depository, "spend": "admin"},
        "mass": {"decimals": 3, "assets": "lot"},
    });
    let record_types = serde_json::from_value(types).unwrap();
    let books = serde_json::from_value(books).unwrap();
    let mut genesis = Genesis { record_types, books, ..genesis(ConsensusMode::Bft) };
    genesis
        .users
        .iter_mut()
        .for_each(|user| user.roles.extend([Role::Submitter, Role::PolicyInvoker]));
    genesis
}

fn deal(id: &str, (from, to): (&str, &str), quantity: u64, status: &str) -> Value {
    json!({
        "id": id,
        "isin": "X",
        "from": from,
        "to": to,
        "quantity": quantity,
        "total": 99.5,
        "status": status,
    })
}

/// The seller's report of the trade `T`.
fn report() -> Value {
    deal("T", ("Org01", "Org02"), 100, "reported")
}

fn transfer(id: &str, accounts: (&str, &str), quantity: u64, status: &str) -> Edit {
    create("transfer", deal(id, accounts, quantity, status))
}

fn issue(id: &str, to: &str, quantity: Value, total: u64) -> Edit {
    create("issue", json!({"id": id, "to": to, "quantity": quantity, "total": total}))
}

fn with(mut object: Value, fields: Value) -> Value {
    object.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    object
}

struct Market(Food);

impl Market {
    fn new() -> Self {
        Self::under_rules(RulesVersion::LATEST)
    }

    /// The seller has 600 bonds, and the buyer 1,000 euros.
    fn under_rules(rules: RulesVersion) -> Self {
        let mut market = Self(Food::of(Genesis { rules, ..market_genesis() }));
        minidlt_protocol::genesis::check(&market.0.network.genesis).unwrap();
        market.must(&[DEPOSITORY], issue("bonds", "Org01", json!(600), 0), &[]);
        market.must(&[DEPOSITORY], issue("cash", "Org02", json!(0), 1_000), &[]);
        market
    }

    fn matched() -> Self {
        Self::matched_under(RulesVersion::LATEST)
    }

    fn matched_under(rules: RulesVersion) -> Self {
        let mut market = Self::under_rules(rules);
        market.must(&[SELLER], create("trade", report()), &[SELLER]);
        market.must(&[BUYER], market.trade(json!({"status": "matched"})), BOTH);
        market
    }

    fn trade(&self, fields: Value) -> Edit {
        self.0.set("trade", "T", fields)
    }

    /// The edit with the record's consent, and these parties as the new one.
    fn consented(&self, edit: Edit, parties: &[Signer]) -> Edit {
        let of = &self.0.ledger.registry.record_types[&edit.record_type];
        let id =
            edit.owner.as_ref().map(|owner| edit.id(of.keyed.as_ref().unwrap(), owner).unwrap());
        let before = id.map(|id| *self.0.get(id.record_type.as_str(), &id.name()).consent.unwrap());
        let parties = parties.iter().map(|party| name(organisation(*party))).collect();
        Edit {
            consent: Some(
                EditConsent { before, after: RecordConsent { terms: of.terms, parties } }.into(),
            ),
            ..edit
        }
    }

    /// `ok`, the code by which the rules of blocks refuse it, or the reason with which it is
    /// committed as failed.
    fn submit(&mut self, signers: &[Signer], edits: Vec<Edit>) -> String {
        match self.0.check(signers, Operation::Revise(edits.clone())) {
            Ok(_) => self.0.commit(signers, edits),
            Err(refusal) if refusal.is_lack_of_endorsements() => "unsigned".into(),
            Err(refusal) => refusal.details().remove(0).code,
        }
    }

    fn send(&mut self, signers: &[Signer], edit: Edit, parties: &[Signer]) -> String {
        self.submit(signers, vec![self.consented(edit, parties)])
    }

    #[track_caller]
    fn must(&mut self, signers: &[Signer], edit: Edit, parties: &[Signer]) {
        assert_eq!(self.send(signers, edit, parties), "ok");
    }

    /// Commits it after showing that, without any one of these, all other members together make an
    /// invalid block.
    #[track_caller]
    fn needs(&mut self, signers: &[Signer], edit: Edit, parties: &[Signer]) {
        for absent in signers {
            let rest: Vec<_> = ADMINS.into_iter().filter(|signer| signer != absent).collect();
            assert_eq!(self.send(&rest, edit.clone(), parties), "unsigned", "without {absent:?}");
        }
        self.must(signers, edit, parties);
    }

    /// `BALANCE/RESERVED`.
    fn has(&self, book: &str, account: &str, asset: &str) -> String {
        let id = BalanceId::new(&name(book), account, asset);
        let found = BookTable::at(&*self.0.ledger.state, Moment::LATEST).balance(&id).unwrap();
        format!("{}/{}", found.balance, found.reserved)
    }

    /// Those of the seller and the buyer, and the amount outstanding.
    fn bonds(&self) -> [String; 3] {
        ["Org01", "Org02", ""].map(|account| self.has("bonds", account, "X"))
    }

    /// Applies a change as if it had all signatures. Returns `ok`, or why it is refused.
    fn govern(&mut self, change: Value) -> String {
        let change: Change = serde_json::from_value(change).unwrap();
        let applied = governance::apply(&change, Arc::make_mut(&mut self.0.ledger.registry), NOW);
        self.0.network.registry = self.0.ledger.registry.clone();
        applied.map_or_else(|refused| refused.to_string(), |_| "ok".into())
    }

    /// Sets these fields in the object at a pointer into a type.
    fn change_type(&mut self, of: &str, pointer: &str, fields: Value) -> String {
        let mut set = json!(SetRecordType::of(
            name(of),
            self.0.ledger.registry.record_types[&name(of)].clone()
        ));
        let part = set.pointer_mut(pointer).unwrap();
        *part = with(part.take(), fields);
        self.govern(json!({"set_record_type": set}))
    }
}

#[track_caller]
fn says(text: String, part: &str) {
    assert!(text.contains(part), "expected {part:?} in {text:?}");
}
