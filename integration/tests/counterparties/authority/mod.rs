//! A private book with an authority and value dates. The depository keeps it, and the regulator
//! reads it.

mod audit;
mod losses;
mod vetoes;

use minidlt_protocol::{
    bookkeeping::{Bookkeeping, DifferenceKind},
    books::{BalanceId, BookTable},
    keyed::Moment,
    private::PrivateRecord,
    transaction::Operation,
    types::Hash,
};
use minidlt_sandbox::{Draft, Node, Result, Submission};
use serde_json::{Value, json};

use super::{Example, name, yaml};

const KEEPER: &str = "Depository";
const AUDITORS: [&str; 3] = [KEEPER, "Harbour", "Regulator"];
const REFUSED: &str = "is frozen or would exceed its credit limit";
const FREEZE: &str = "notice {id: F, kind: freeze, from: Harbour}";

const BOOKS: &str = "
clearing: {decimals: 0, keeper: Depository, authority: {organisation: Depository, role: admin}, dated: true}
plain: {decimals: 0, keeper: Depository, issue: {organisation: Depository, role: admin}}
";
const TYPES: &str = r#"
charge:
  moves: [{book: clearing, asset: EUR, from: /from, to: /to, amount: /sum, date: /day}]
  states:
    field: status
    first: [held, paid]
    pending: [held]
    posted: [paid]
    steps: [{from: held, to: paid, policy: {organisation: Depository, role: submitter}}]
notice:
  moves:
    - {book: clearing, control: limit, asset: EUR, to: /from, amount: /sum, when: "self.kind == 'limit'"}
    - {book: clearing, control: freeze, to: /from, amount: 1, when: "self.kind == 'freeze'"}
    - {book: clearing, asset: EUR, from: /from, to: Depository, amount: /sum, forced: true, when: "self.kind == 'levy'"}
    - {book: clearing, asset: EUR, to: /from, amount: /sum, when: "self.kind == 'grant'"}
mixed:
  moves:
    - {book: clearing, control: freeze, to: /from, amount: 1}
    - {book: plain, asset: EUR, from: /from, amount: /sum, when: has(self.sum)}
"#;

fn key_rules(record_type: &str) -> Value {
    let mut rules = yaml(TYPES)[record_type].take();
    rules["key"] = json!(["id"]);
    rules["private"] = json!({"holders": [KEEPER, "/from", "/to"], "readers": ["Regulator"]});
    rules
}

fn empty_book() -> Example {
    Example::changed("securities", |genesis| {
        let definition =
            |name| (name, json!({"schema": true, "tally": true, "keyed": key_rules(name)}));
        genesis["books"] = yaml(BOOKS);
        genesis["record_types"] = Value::from_iter(["charge", "notice", "mixed"].map(definition));
    })
}

/// Harbour has a limit of 100, and Fjord one of 1,000.
fn clearing() -> Example {
    let mut market = empty_book();
    market.accepts(KEEPER, &notice("limit", 100));
    market.accepts(KEEPER, "notice {id: large, kind: limit, from: Fjord, sum: 1000}");
    market
}

/// It concerns Harbour, and its key is its kind.
fn notice(kind: &str, sum: u64) -> String {
    format!("notice {{id: {kind}, kind: {kind}, from: Harbour, sum: {sum}}}")
}

/// Harbour pays Fjord. Its key is its amount, after a C.
fn charge(sum: u64, status: &str) -> String {
    format!(
        "charge {{id: C{sum}, from: Harbour, to: Fjord, sum: {sum}, day: 2020-01-20, status: \
         {status}}}"
    )
}

fn refund(sum: u64) -> String {
    charge(sum, "paid").replace("from: Harbour, to: Fjord", "from: Fjord, to: Harbour")
}

fn harbours_euros() -> BalanceId {
    BalanceId::new(&name("clearing"), "Harbour", "EUR")
}

#[track_caller]
fn fails(outcome: Result<()>, cause: &str) {
    let refusal = outcome.expect_err(cause).to_string();
    assert!(refusal.contains(cause), "{refusal}");
}

impl Example {
    fn node_mut(&mut self, organisation: &str) -> &mut Node {
        self.network.nodes.get_mut(&name(organisation)).expect("a node")
    }

    fn books_at<T>(&self, organisation: &str, read: impl FnOnce(&Bookkeeping<'_>) -> T) -> T {
        self.network.nodes[&name(organisation)].bookkeeping(&self.network.chain, read)
    }

    fn difference_at(&self, organisation: &str) -> Option<DifferenceKind> {
        let audit =
            self.books_at(organisation, |books| books.audit(&name("clearing"))).expect("an audit");
        audit.difference.map(|difference| difference.kind)
    }

    /// All auditors have this `BALANCE/RESERVED` for Harbour, and have found nothing.
    #[track_caller]
    fn agrees_on(&self, expected: &str) {
        for auditor in AUDITORS {
            let read = |books: &Bookkeeping<'_>| {
                BookTable::at(books.books, Moment::LATEST).balance(&harbours_euros())
            };
            let found = self.books_at(auditor, read).expect("a balance");
            assert_eq!(format!("{}/{}", found.balance, found.reserved), expected, "{auditor}");
            assert_eq!(self.difference_at(auditor), None, "{auditor}");
        }
    }

    /// Commits a closing ahead of all that waits for the keeper.
    fn close_through(&mut self, day: &str) {
        let closing = json!({"change": {"close_book": {"name": "clearing", "through": day}}});
        let operation: Operation = serde_json::from_value(closing).expect("an operation");
        let signed = self.network.sign(&self.users(KEEPER)[0], operation.into()).expect("signed");
        let block = vec![self.network.verify(&signed).expect("valid")];
        self.network.commit_block(block, self.network.chain.registry.rules).expect("a block");
        self.network.result_of(&signed.id).expect("closed");
    }

    fn commit_draft(&mut self, signers: &str, draft: Draft) -> Result<()> {
        let users = self.users(signers);
        let mut submission = self.network.sign(&users[0], draft)?;
        self.network.endorse(&mut submission, &users)?;
        self.commit(&submission)
    }

    fn private_record(&self, submission: &Submission) -> PrivateRecord {
        self.network.verify(submission).expect("valid").private_records()[0].clone()
    }

    /// All nodes lose these contents and their books, and audit everything again.
    fn lose_everywhere(&mut self, records: &[Hash]) {
        for node in self.network.nodes.values_mut() {
            for id in node.vault.stored().iter().filter(|id| records.contains(&id.record)) {
                node.lose(id);
            }
            node.lose_books();
        }
        self.network.catch_up().expect("they follow");
    }

    fn corrupt_all_nodes(&mut self) {
        for (organisation, node) in &mut self.network.nodes {
            node.is_honest = *organisation == name("Regulator");
        }
    }
}
