//! What a keeper checks beyond cover.

use minidlt_protocol::{
    block::SharedTransaction,
    decision::Basis,
    transaction::{Content, Operation},
};
use minidlt_sandbox::{Draft, Submission};
use serde_json::json;

use super::{ACCEPTANCE, Example, PAYMENT, invoice, name, offer, order};

const DEPOSIT: &str = "deposit {number: D, account: Fjord, amount: 90}";

impl Example {
    /// Has all holders endorse an edit, which then waits for its keeper.
    pub(super) fn endorsed(&mut self, signers: &str, edit: &str) -> Submission {
        let submission = self.sign(signers, edit).expect(edit);
        self.network.submit(&submission).expect(edit);
        submission
    }

    /// Signs a private record again with another value, as a client without checks could.
    pub(super) fn with_field(
        &mut self,
        valid: &Submission,
        field: &str,
        value: &str,
    ) -> Submission {
        let mut private = self.network.verify(valid).expect("valid").private_records()[0].clone();
        let mut content = valid.contents[0].clone();
        let mut record = content.record.to_json().expect("JSON");
        record[field] = value.into();
        content.record = Content::from_json(&record);
        private.root = content.root().expect("a root");
        let author = content.author.clone();
        let draft = Draft { contents: vec![content], ..Operation::Private(private.into()).into() };
        self.network.sign(&author, draft).expect("signed")
    }

    pub(super) fn is_refused_by_keeper(&mut self, submission: &Submission) -> bool {
        self.network.settle().expect("blocks");
        let result = self.network.result_of(&submission.id);
        result
            .inspect_err(|error| {
                assert!(error.to_string().contains("the keeper of its books"), "{error}")
            })
            .is_err()
    }

    pub(super) fn set_running(&mut self, organisation: &str, is_running: bool) {
        self.network.nodes.get_mut(&name(organisation)).expect("a node").is_running = is_running;
        self.network.catch_up().expect("it follows");
    }

    /// The block with the depository's decision on what waits.
    pub(super) fn decided(&mut self) -> Vec<SharedTransaction> {
        let network = &mut self.network;
        let author = network.nodes[&name("Depository")].identity.clone();
        let draft =
            network.draft_decision(&author.organisation).expect("books").expect("a decision");
        let signed = network.sign_decision(&author, draft).expect("signed");
        [network.verify(&signed).expect("valid")]
            .into_iter()
            .chain(network.mempool.undecided().cloned())
            .collect()
    }
}

#[test]
fn check_sees_earlier_transactions_of_its_decision() {
    let mut trade = Example::start("invoices");
    trade.approve_invoice();
    trade.accepts("Supplier", &offer("Supplier", "NorthBank"));
    let mut in_time = trade.clone();
    let acceptance = in_time.endorsed("NorthBank", ACCEPTANCE);
    in_time.endorsed("Buyer", PAYMENT);
    assert!(!in_time.is_refused_by_keeper(&acceptance));

    trade.endorsed("Buyer", PAYMENT);
    let acceptance = trade.endorsed("NorthBank", ACCEPTANCE);
    assert!(trade.is_refused_by_keeper(&acceptance));
}

#[test]
fn bought_asset_can_be_sold_but_not_read() {
    let mut trade = Example::start("invoices");
    trade.approve_invoice();
    trade.accepts("Supplier", &offer("Supplier", "NorthBank"));
    let resale = offer("NorthBank", "SouthBank");
    trade.refuses("NorthBank", &resale, "does not exist");

    trade.accepts("NorthBank", ACCEPTANCE);
    let told = trade.refuses("NorthBank", &resale.replace("500", "900"), "cover the advance");
    assert!(!told.contains("777"), "{told}");

    // A dishonest bank learns nothing of another invoice, not even that it exists.
    trade.accepts("Supplier", &invoice("Other", "Buyer"));
    let valid = trade.sign("NorthBank", &resale).expect("signed");
    let [existing, unknown] = ["Other@Supplier", "None@Supplier"].map(|invoice| {
        let mut copy = trade.clone();
        copy.network.nodes.get_mut(&name("NorthBank")).expect("a node").is_honest = false;
        let forged = copy.with_field(&valid, "invoice", invoice);
        copy.commit(&forged).expect_err(invoice).to_string()
    });
    assert!(existing == unknown && existing.contains("may not name"), "{existing}\n{unknown}");

    trade.commit(&valid).expect("an offer");
    trade.accepts("SouthBank", "financing@NorthBank {number: SouthBank, status: accepted}");
}

#[test]
fn long_history_does_not_redirect_a_link() {
    for (first_link, refusal) in [("O", "those of the order"), ("O@Buyer", "fits several records")]
    {
        let mut trade = Example::changed("invoices", |genesis| {
            genesis["record_types"]["invoice"]["keyed"]["fixed"] = json!(["buyer"])
        });
        trade.accepts("Buyer", &order("Buyer"));
        trade.accepts("Supplier", &invoice("I", "NorthBank").replace("O@Buyer", first_link));
        trade.accepts("Supplier NorthBank", "invoice {number: I, order: O, due: 2020-03-01}");
        // To the invoice's owner, the key alone would now mean this one.
        trade.accepts("Supplier NorthBank", &order("NorthBank"));
        for letter in ["a", "b", "c", "d"] {
            let lines = format!("[{{item: {}, quantity: 1, price: 777}}]", letter.repeat(50_000));
            trade.accepts("Supplier NorthBank", &format!("invoice {{number: I, lines: {lines}}}"));
        }
        trade.refuses("NorthBank", "invoice@Supplier {number: I, status: approved}", refusal);
    }
}

#[test]
fn keeper_skips_no_check() {
    let mut trade = Example::changed("invoices", |genesis| {
        genesis["record_types"]["order"]["keyed"] =
            json!({"key": ["number"], "private": {"holders": ["/supplier", "/buyer"]}});
        genesis["record_types"].as_object_mut().expect("types").remove("delivery");
        genesis["books"].as_object_mut().expect("books").remove("ordered");
    });
    trade.accepts("Buyer", &order("Buyer"));
    trade.refuses("Supplier", &invoice("I", "Buyer"), "the keeper does not have");
}

#[test]
fn former_issuer_issues_nothing_that_still_waits() {
    let mut market = Example::start("securities");
    let deposit = market.endorsed("Northwind", DEPOSIT);
    let held_back = market.decided();
    let basis = |market: &Example| {
        Basis::read(&*market.network.chain.state, &name("Depository")).expect("read")
    };
    let before = basis(&market);
    market.set_running("Depository", false);
    let issue = json!({"organisation": "Fjord", "role": "admin"});
    let book = json!({
        "name": "cash",
        "revision": 0,
        "decimals": 2,
        "keeper": "Depository",
        "issue": issue,
    });
    market.operate(
        "Northwind Depository Baltic Fjord Harbour",
        json!({"change": {"set_book": book}}),
    );
    assert!(basis(&market).keeper != before.keeper);
    let late = market.clone().network.commit_block(held_back, market.network.chain.registry.rules);
    assert!(late.is_err());
    market.set_running("Depository", true);
    assert!(market.is_refused_by_keeper(&deposit));
}

#[test]
fn key_is_used_once_whoever_holds_it() {
    let mut market = Example::start("securities");
    let for_baltic = DEPOSIT.replace("Fjord", "Baltic");
    let [second, third] = [(); 2].map(|()| market.sign("Northwind", &for_baltic).expect("signed"));
    let first = market.endorsed("Northwind", DEPOSIT);

    let mut race = market.clone();
    race.network.submit(&second).expect("the key is still free");
    assert!(race.is_refused_by_keeper(&second));

    assert!(!market.is_refused_by_keeper(&first));
    let purge = json!({"record": first.id, "holders": ["Depository", "Fjord", "Northwind"]});
    market.operate("Northwind Depository Fjord", json!({"custody": {"purge": purge}}));
    assert!(market.sign("Northwind", &for_baltic).is_err());
    market.network.nodes.get_mut(&name("Northwind")).expect("a node").is_honest = false;
    market.network.nodes.get_mut(&name("Depository")).expect("a node").wipe();
    market.network.catch_up().expect("it fetches its contents");
    let refusal = market.commit(&third).expect_err("a second record").to_string();
    assert!(refusal.contains("its key stays taken"), "{refusal}");
}
