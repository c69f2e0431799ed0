//! Private types. Org01 sells, Org02 buys, Org03 is a bank or another buyer, and Org04 is the
//! regulator.

mod bad_input;
mod holders;
mod leaks;
mod purges;
mod queries;
mod readers;

use std::fs;

use minidlt_integration::{
    Client, Cluster, Mode, PATIENCE,
    commands::{agree, expect},
    program, run, until,
};
use minidlt_protocol::registry::Role;
use serde_json::{Value, json};

/// Each number stands for an organisation, its node and its user.
const SELLER: usize = 0;
const BUYER: usize = 1;
const BANK: usize = 2;
const READER: usize = 3;
const USERS: [&str; 4] = ["admin", "admin-Org02", "admin-Org03", "admin-Org04"];

const LOAD: &str = "submit invoices.csv --type invoice";

fn schema() -> Value {
    let fields = ["number", "seller", "buyer", "financier", "note", "lot"];
    json!({"properties": Value::from_iter(fields.map(|field| (field, json!({"type": "string"}))))})
}

/// The rules of an invoice. Any party may amend it.
fn rules(readers: &[&str]) -> Value {
    let holders = ["/seller", "/buyer", "/financier"];
    let any = holders.map(|field| json!({"organisation_in": field, "role": "submitter"}));
    let private = json!({"holders": holders, "readers": readers});
    json!({
        "key": ["number"],
        "amend": {"any": any},
        "references": {"lot": "lot"},
        "private": private,
    })
}

struct Market(Cluster);

impl Market {
    fn start() -> Self {
        let mut cluster = Cluster::init(4, Mode::Bft);
        let types = json!({
            "invoice": {"schema": schema(), "keyed": rules(&["Org04"]), "indexes": ["note"]},
            "lot": {"schema": schema(), "keyed": {"key": ["number"]}},
        });
        cluster.change_genesis(|genesis| {
            genesis.record_types = serde_json::from_value(types).expect("types");
            genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]));
        });
        cluster.start_all();
        let market = Self(cluster);
        (0..3).for_each(|node| market.wait_connected(node));
        market
    }

    /// A node is ready with a quorum, but a private record needs each of its holders.
    fn wait_connected(&self, node: usize) {
        until("it is connected with all", || {
            self.run(node, "status", &[]).matches(": connected").count() == 3
        });
    }

    fn start_node(&mut self, node: usize) {
        self.0.start_node(node);
        self.0.wait_ready(node);
        self.wait_connected(node);
    }

    fn write(&self, name: &str, text: impl ToString) {
        fs::write(self.0.directory.path().join(name), text.to_string()).expect("written");
    }

    #[track_caller]
    fn run(&self, who: usize, line: &str, parts: &[&str]) -> String {
        expect(&self.0, USERS[who], line, 0, parts)
    }

    #[track_caller]
    fn fails(&self, who: usize, line: &str, code: i32, parts: &[&str]) {
        expect(&self.0, USERS[who], line, code, parts);
    }

    /// Also waits until all running nodes have its blocks.
    #[track_caller]
    fn commit(&self, who: usize, line: &str, parts: &[&str]) -> String {
        let said = self.run(who, line, parts);
        self.0.wait_agreed();
        said
    }

    /// Writes the file for [`LOAD`]. Rows are `number,buyer,note`, with spaces between them.
    fn sheet(&self, rows: &str) {
        let lines = rows.split_whitespace().map(|row| format!("Org01,{row}\n"));
        self.write(
            "invoices.csv",
            format!("seller,number,buyer,note\n{}", lines.into_iter().collect::<String>()),
        );
    }

    #[track_caller]
    fn load(&self, rows: &str, parts: &[&str]) -> String {
        self.sheet(rows);
        self.commit(SELLER, LOAD, parts)
    }

    /// The seller proposes a command, and a new party signs it. Returns what that party is shown.
    fn join(&self, who: usize, line: &str) -> String {
        let said = self.run(SELLER, &format!("{line} --propose"), &["proposals sign "]);
        let id = &said.split_once("proposals sign ").expect("an id").1[..64];
        until("the proposal arrives", || self.get(who, &format!("/v1/proposals/{id}")).0 == 200);
        self.commit(who, &format!("proposals sign {id}"), &[" joins", " in block "])
    }

    fn agree(&self, line: &str, endorsers: &[usize]) {
        let endorsers: Vec<_> = endorsers.iter().map(|who| USERS[*who]).collect();
        agree(&self.0, SELLER, &line.split(' ').collect::<Vec<_>>(), USERS[SELLER], &endorsers);
        self.0.wait_agreed();
    }

    fn client(&self, node: usize, who: usize) -> impl FnMut(&str) -> (u16, Value) {
        let mut client = Client::new(&self.0, node, USERS[who]).patient();
        move |path: &str| {
            let (status, body) = client
                .request(&format!("GET {path} HTTP/1.1\r\n"), &[], PATIENCE)
                .expect("an answer");
            (status, serde_json::from_str(&body).expect("JSON"))
        }
    }

    fn get(&self, who: usize, path: &str) -> (u16, Value) {
        self.client(who, who)(path)
    }

    fn private_id(&self, key: &str) -> String {
        let (_, record) = self.get(SELLER, &format!("/v1/records/invoice/{key}"));
        record["private_id"].as_str().unwrap_or_else(|| panic!("{record}")).to_owned()
    }

    /// Waits until a node says that its list is whole, which must then be these `key:note`.
    #[track_caller]
    fn lists(&self, who: usize, expected: &str) -> Vec<Value> {
        let mut page = Value::Null;
        until("the list is whole", || {
            let (status, answer) = self.get(who, "/v1/records/invoice?limit=1000");
            assert!([200, 503].contains(&status), "{answer}");
            page = answer;
            status == 200 && page["undelivered"].is_null()
        });
        let records = page["records"].as_array().expect("records");
        let found: Vec<_> = records
            .iter()
            .map(|one| format!("{}:{}", one["key"], one["content"]["note"]))
            .collect();
        assert_eq!(found.join(" ").replace('"', ""), expected, "node {who}");
        records.clone()
    }

    /// Whether a node's vault has ever had a content.
    fn has_stored(&self, node: usize) -> bool {
        fs::metadata(self.0.node(node).join("data/private.keys")).expect("a file").len() > 0
    }

    #[track_caller]
    fn verifies(&self, file: &str, parts: &[&str]) -> String {
        let words = ["verify-receipt", file, "--show", "--genesis", "network/genesis.yaml"];
        let said = run(program(&[]).args(words).current_dir(&self.0.directory));
        assert!(parts.iter().all(|part| said.contains(part)), "{parts:?}: {said}");
        said
    }
}
