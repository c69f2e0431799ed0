//! Dishonest counterparties in memory, where the examples' scenarios cannot reach: races and
//! dishonest nodes.

mod arrival;
mod authority;
mod keeper;
mod netting;

use minidlt_application::{Application, Mistakes};
use minidlt_client::time::now;
use minidlt_integration::root;
use minidlt_protocol::{
    transaction::Operation,
    types::{Identity, Name},
};
use minidlt_sandbox::{Network, Result, RowEdit, Submission};
use serde_json::Value;

/// The network of an example. Each organisation has one user.
#[derive(Clone)]
struct Example {
    network: Network,
}

fn yaml(text: &str) -> Value {
    yaml_serde::from_str(text).expect("YAML")
}

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

impl Example {
    fn start(example: &str) -> Self {
        Self::changed(example, |_| {})
    }

    fn changed(example: &str, change: impl FnOnce(&mut Value)) -> Self {
        let folder = root().join("node/samples").join(example);
        let mistakes = &mut Mistakes::default();
        let network = Application::read(&folder, mistakes)
            .and_then(|application| application.found(now(), mistakes));
        let Network { chain, keyring, .. } = network.expect("a valid example");
        let mut genesis = serde_json::json!(*chain.genesis);
        change(&mut genesis);
        let genesis = serde_json::from_value(genesis).expect("a genesis");
        Self { network: Network::new(genesis, keyring).expect("a network") }
    }

    fn users(&self, organisations: &str) -> Vec<Identity> {
        let users = &self.network.chain.registry.users;
        let user_of = |organisation| {
            users.keys().find(|user| user.organisation == name(organisation)).cloned()
        };
        organisations
            .split(' ')
            .map(|organisation| user_of(organisation).expect("a user"))
            .collect()
    }

    /// The first of the `signers` is the author. `edit` is `[cancel] TYPE[@OWNER] {FIELDS}`.
    fn sign(&mut self, signers: &str, edit: &str) -> Result<Submission> {
        let (subject, fields) =
            edit.trim_start_matches("cancel ").split_once(' ').expect("a type and fields");
        let mut names = subject.split('@').map(name);
        let row = RowEdit {
            record_type: names.next().expect("a type"),
            owner: names.next(),
            version: None,
            fields: serde_json::from_value(yaml(fields)).expect("fields"),
            cancels: edit.starts_with("cancel "),
        };
        let users = self.users(signers);
        let draft = self.network.prepare(&users[0], &[row])?;
        let mut submission = self.network.sign(&users[0], draft)?;
        self.network.endorse(&mut submission, &users)?;
        Ok(submission)
    }

    fn commit(&mut self, submission: &Submission) -> Result<()> {
        self.network.submit(submission)?;
        self.network.settle()?;
        self.network.result_of(&submission.id)
    }

    #[track_caller]
    fn operate(&mut self, signers: &str, operation: Value) {
        let users = self.users(signers);
        let operation: Operation = serde_json::from_value(operation).expect("an operation");
        let mut submission = self.network.sign(&users[0], operation.into()).expect("signed");
        self.network.endorse(&mut submission, &users).expect("endorsed");
        self.commit(&submission).expect("committed");
    }

    #[track_caller]
    fn accepts(&mut self, signers: &str, edit: &str) -> Submission {
        let submission = self.sign(signers, edit).expect(edit);
        self.commit(&submission).expect(edit);
        submission
    }

    /// Returns all that the author is told.
    #[track_caller]
    fn refuses(&mut self, signers: &str, edit: &str, cause: &str) -> String {
        let refusal = self
            .sign(signers, edit)
            .and_then(|submission| self.commit(&submission))
            .expect_err(edit);
        assert!(refusal.to_string().contains(cause), "{edit}: {refusal}");
        format!("{refusal:?}")
    }

    /// In the example `invoices`: the buyer orders, and approves the invoice I.
    fn approve_invoice(&mut self) {
        self.accepts("Buyer", &order("Buyer"));
        self.accepts("Supplier", &invoice("I", "Buyer"));
        self.accepts("Buyer", "invoice@Supplier {number: I, status: approved}");
    }
}

const GOODS: &str =
    "supplier: Supplier, currency: JPY, total: 777, lines: [{item: Bolt, quantity: 1, price: 777}]";
const PAYMENT: &str = "invoice@Supplier {number: I, status: paid, paid: 777, paid_on: 2020-01-02}";
const ACCEPTANCE: &str = "financing@Supplier {number: NorthBank, status: accepted}";

fn order(buyer: &str) -> String {
    format!("order {{number: O, buyer: {buyer}, ordered: 2020-01-01, {GOODS}}}")
}

fn invoice(number: &str, buyer: &str) -> String {
    let dates = "issued: 2020-01-01, due: 2020-02-01";
    format!(
        "invoice {{number: {number}, buyer: {buyer}, order: O@Buyer, status: issued, {dates}, \
         {GOODS}}}"
    )
}

/// Its number is the name of the bank.
fn offer(supplier: &str, bank: &str) -> String {
    let terms = "invoice: I@Supplier, buyer: Buyer, currency: JPY, advance: 500, status: offered";
    format!("financing {{number: {bank}, supplier: {supplier}, bank: {bank}, {terms}}}")
}
