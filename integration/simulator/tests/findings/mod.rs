//! What an audit reports in given histories, and what its proofs show. Bank keeps the book, Depot
//! issues, and Mill reads.

mod lists;

use minidlt_protocol::{
    bookkeeping::{BookView, Finding, FindingError, FindingProof, SkipReason, Unprovable},
    types::{Hash, RulesVersion},
};
use minidlt_simulator::{
    history::Transaction,
    model::{Org, Role},
    proofs::Prover,
    simulation::Simulation,
};
use serde_json::{Value, json};

struct Market(Simulation);

impl Market {
    fn new(dishonest: &[&str]) -> Self {
        let mut history: Value =
            serde_json::from_str(include_str!("../../histories/issue-without-issuer.json"))
                .unwrap();
        let setup = &mut history["setup"];
        setup["rules"] = json!(RulesVersion::LATEST);
        setup["dishonest"] = json!(dishonest);
        let types = &mut setup["definitions"]["types"];
        types["deposit"]["keyed"]["private"]["holders"] = json!(["/from", "/to", "Bank"]);
        types["payment"] = types["deposit"].clone();
        types["payment"]["keyed"]["moves"][0]["from"] = json!("/from");
        types["order"] = json!({"keyed": {"private": {"holders": ["/to", "Bank"]}}});
        types["escrow"] = types["payment"].clone();
        types["escrow"]["keyed"]["references"] = json!({"link": "order"});
        let release = json!({
            "from": "held", "to": "done", "policy": {"organisation": "Bank", "role": "admin"},
            "checks": [{"rule": "refs.link.status == 'done'"}],
        });
        types["escrow"]["keyed"]["states"] =
            json!({"first": ["held"], "pending": ["held"], "posted": ["done"], "steps": [release]});
        Self(Simulation::new(&serde_json::from_value(setup.take()).unwrap()).unwrap())
    }

    /// Returns the id of its transaction, if that is committed.
    #[track_caller]
    fn submit(&mut self, author: &str, request: Value, timing: Value) -> Option<Hash> {
        let author = json!({"organisation": author, "role": "admin"});
        let action = json!({
            "Submit": {"author": author, "request": request, "refusing": [], "timing": timing},
        });
        self.perform(action);
        self.0.world.last_commit
    }

    #[track_caller]
    fn perform(&mut self, action: Value) {
        let is_done = self.0.perform(serde_json::from_value(action).unwrap()).result.is_ok();
        assert!(is_done && self.0.failure().is_none(), "{}", self.0);
    }

    #[track_caller]
    fn commit(&mut self, author: &str, request: Value) -> Hash {
        self.submit(author, request, json!("Now")).unwrap()
    }

    /// What a node reports after it has rebuilt its books.
    fn audit(&mut self, member: Org) -> (Vec<Finding>, Vec<SkipReason>) {
        let network = &mut self.0.world.network;
        network.nodes.values_mut().for_each(|node| node.lose_books());
        network.catch_up().unwrap();
        let book = "cash".parse().unwrap();
        network.node_of(&member.name()).unwrap().bookkeeping(&network.chain, |books| {
            let view: BookView = books.view_for(&member.name(), &book).unwrap();
            let skipped = books.skipped_checks(&book, &view).unwrap();
            (
                books.findings_in(&book, &view).unwrap(),
                skipped.iter().map(|skipped| skipped.reason).collect(),
            )
        })
    }

    fn prove(&self, finding: &Finding) -> Result<FindingProof, Unprovable> {
        let mut network = self.0.world.network.clone();
        network.commit_block(vec![], network.chain.registry.rules).unwrap();
        Prover::new(&network).finding_proof(finding, network.node_of(&Org::Mill.name()).unwrap())
    }
}

fn edit(record_type: &str, key: &str, change: Value, forgeries: Value) -> Value {
    let record = json!({"record_type": record_type, "key": key, "owner": "Bank"});
    json!({"Edit": {"rows": [{"record": record, "change": change}], "forgeries": forgeries}})
}

fn deposit(key: &str, to: &str) -> Value {
    edit("deposit", key, json!({"Create": {"from": "Depot", "to": to, "amount": 100}}), json!([]))
}

fn new_issuer(organisation: &str) -> Value {
    json!({"SetIssuer": {"book": "cash", "issue": {"organisation": organisation, "role": "admin"}}})
}

#[test]
fn keeper_that_spends_for_its_hosted_member_is_found_and_no_proof_can_be_bent() {
    let mut market = Market::new(&["Bank"]);
    market.commit("Bank", json!({"Host": "Bank"}));
    market.commit("Bank", deposit("D1", "Shop"));
    let fee = json!({"Create": {"from": "Shop", "to": "Bank", "amount": 1}});
    market.commit("Bank", edit("payment", "P1", fee, json!([])));
    let agreed =
        market.commit("Bank", edit("payment", "P1", json!({"Set": {"amount": 2}}), json!([])));
    let theft = market
        .commit("Bank", edit("payment", "P1", json!({"Set": {"amount": 90}}), json!(["NoNeeds"])));
    market.commit("Farm", json!({"Host": "Farm"}));

    let (findings, _) = market.audit(Org::Mill);
    let [finding] = &findings[..] else { panic!("{findings:?}") };
    assert_eq!(finding.transaction, theft);
    assert!(finding.message.starts_with("lacks the signature of submitter of Shop"), "{finding}");
    assert_eq!(market.audit(Org::Shop).0, findings);
    assert_eq!(market.audit(Org::Farm).0, []);

    let proof = market.prove(finding).unwrap();
    let genesis = &market.0.world.network.chain.genesis;
    assert_eq!(proof.verify(genesis).unwrap().breach.to_string(), finding.message);
    let refusal = |bend: &dyn Fn(&mut FindingProof)| {
        let mut bent = proof.clone();
        bend(&mut bent);
        bent.verify(genesis).unwrap_err().to_string()
    };
    for key in ["book/cash", "record-type/payment", "organisation/Shop", "rules/version"] {
        assert!(refusal(&|proof| proof.definitions.retain(|entry| entry.key != key)).contains(key));
    }
    assert!(refusal(&|proof| proof.definitions[0].value = None).starts_with("definitions: proof"));
    assert!(refusal(&|proof| proof.contents.reverse()).starts_with("contents:"));
    assert!(refusal(&|proof| proof.earlier.reverse()).starts_with("earlier:"));

    let mut slander = finding.clone();
    slander.transaction = agreed;
    slander.record = agreed;
    assert!(matches!(market.prove(&slander), Err(Unprovable::Invalid(FindingError::NoBreach))));
}

#[test]
fn finding_beyond_the_first_100_can_be_looked_up_and_is_listed_for_a_new_holder() {
    let mut market = Market::new(&["Bank", "Farm"]);
    // The checkers expect each finding in the list, so these issues go straight to the network.
    let mut forge = |number: usize, to: &str| {
        let change = json!({"Create": {"to": to, "amount": 0}});
        let request =
            edit("deposit", &format!("D{number}"), change, json!([{"Content": {"amount": 1}}]));
        let transaction = Transaction::new(
            Org::Bank.member(Role::Admin),
            serde_json::from_value(request).unwrap(),
        );
        market.0.world.submit(&transaction, &market.0.model).unwrap();
        market.0.world.last_commit.unwrap()
    };
    let mut listed: Vec<_> = (0..100).map(|number| forge(number, "Bank")).collect();
    let unlisted = forge(100, "Bank");
    listed.push(forge(101, "Farm"));

    let network = &market.0.world.network;
    let book = "cash".parse().unwrap();
    network.nodes[&Org::Mill.name()].bookkeeping(&network.chain, |books| {
        let findings = books.findings_in(&book, &BookView::Whole).unwrap();
        assert_eq!(findings.iter().map(|finding| finding.transaction).collect::<Vec<_>>(), listed);
        assert_eq!(
            books.finding_on(&unlisted, &book, &BookView::Whole).unwrap().unwrap().code,
            "missing-signature"
        );
    });
}

#[test]
fn rebuilt_books_judge_by_the_issuers_and_members_of_the_time() {
    let mut market = Market::new(&[]);
    market.commit("Bank", deposit("D1", "Farm"));
    market.commit("Depot", new_issuer("Farm"));
    market.commit("Bank", deposit("D2", "Farm"));
    market.commit("Farm", new_issuer("Mill"));
    market.commit("Bank", json!({"Remove": "Farm"}));
    assert_eq!(market.audit(Org::Mill), (vec![], vec![]));
}

#[test]
fn issue_that_waits_while_the_issuer_changes_is_found() {
    let mut market = Market::new(&["Bank"]);
    market.commit("Bank", deposit("D1", "Farm"));
    market.submit("Bank", deposit("D2", "Farm"), json!("NextBlock"));
    market.perform(json!({"Stop": "Bank"}));
    market.commit("Depot", new_issuer("Mill"));
    market.perform(json!({"Start": "Bank"}));
    market.commit("Mill", json!({"Host": "Mill"}));
    let (findings, _) = market.audit(Org::Mill);
    assert!(findings[0].message.contains("admin of Mill"), "{findings:?}");
}

/// Farm has reserved 10 for the keeper, until an order is done that Mill does not read.
fn market_with_escrow() -> Market {
    let mut market = Market::new(&["Bank"]);
    market.commit("Bank", deposit("D1", "Farm"));
    market.commit(
        "Bank",
        edit("order", "O1", json!({"Create": {"to": "Farm", "status": "open"}}), json!([])),
    );
    let escrow =
        json!({"from": "Farm", "to": "Bank", "amount": 10, "status": "held", "link": "O1@Bank"});
    market.commit("Bank", edit("escrow", "E1", json!({"Create": escrow}), json!([])));
    market
}

#[test]
fn absent_holder_lists_a_withheld_step_and_finds_it_false_when_it_arrives() {
    let mut market = market_with_escrow();
    market.perform(json!({"Stop": "Farm"}));
    let step = market.commit(
        "Bank",
        edit("escrow", "E1", json!({"Set": {"amount": 90}}), json!([{"Endorsers": ["Bank"]}])),
    );
    let withhold =
        |node, withholds| json!({"Custody": {"Withhold": {"node": node, "withholds": withholds}}});
    market.perform(withhold("Bank", true));
    market.perform(json!({"Stop": "Mill"}));
    market.perform(json!({"Start": "Farm"}));
    let report = |market: &Market| {
        let network = &market.0.world.network;
        let book = "cash".parse().unwrap();
        network.nodes[&Org::Farm.name()].bookkeeping(&network.chain, |books| {
            (
                books.unchecked(&book, &BookView::Whole).unwrap(),
                books.findings_in(&book, &BookView::Whole).unwrap(),
            )
        })
    };
    assert_eq!(report(&market).0[0].records, [step]);

    market.perform(withhold("Bank", false));
    let (unchecked, findings) = report(&market);
    assert_eq!(unchecked, []);
    assert!(findings[0].message.contains("submitter of Farm"), "{findings:?}");
}

#[test]
fn early_release_is_found_by_whoever_has_the_referenced_record_and_listed_by_others() {
    let mut market = market_with_escrow();
    let finish = edit("order", "O1", json!({"Set": {"status": "done"}}), json!([]));
    market.commit("Bank", finish.clone());
    let release = edit("escrow", "E1", json!({"Set": {"status": "done"}}), json!([]));
    market.submit("Bank", release, json!({"Proposal": 1}));
    market.commit("Bank", edit("order", "O1", json!({"Set": {"status": "open"}}), json!([])));
    market.perform(json!({"Send": 1}));
    market.commit("Bank", finish);
    assert_eq!(market.audit(Org::Mill), (vec![], vec![SkipReason::References]));
    assert_eq!(
        market.audit(Org::Farm).0[0].message,
        "fails the check `refs.link.status == 'done'`"
    );
}
