//! The commands of a day, as tasks of the client core in the sandbox.

use std::{fs, path::Path};

use minidlt_config::network::{self, DEFAULT_BASE_PORT};
use minidlt_networks::{
    bench::day::{Action, Market, NETWORK_FILE, Phase, SETTLED},
    layout::{Stop, lay_out},
};
use minidlt_protocol::types::{Identity, Name, Timestamp};
use minidlt_sandbox::{Client, Keyring, Network};
use serde_json::{Value, json};
use tempfile::TempDir;

/// 2030-01-01, 08:00 UTC.
const MORNING: Timestamp = Timestamp::from_millis(1_893_484_800_000);

pub struct Day {
    market: Market,
    directory: TempDir,
    network: Network,
}

impl Day {
    pub fn new(market: Market) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        market.write_network(directory.path()).expect("the types are written");
        Self { market, network: found(directory.path()), directory }
    }

    /// Returns the report of each command.
    pub fn run(&mut self, phase: Phase) -> Vec<Value> {
        let actions =
            self.market.prepare(phase, self.directory.path()).expect("the sheets are written");
        actions.into_iter().map(|action| self.act(action)).collect()
    }

    fn act(&mut self, Action { organisation, record_type, sheet }: Action) -> Value {
        let name: Name = organisation.parse().expect("a name");
        let mut client = Client::new(&mut self.network, Identity::new(name.clone(), name));
        let Some(sheet) = sheet else {
            let task = json!({"step": {"state": SETTLED}});
            return client
                .run(&task, json!({"type": record_type}), &json!([]))
                .expect("the run succeeds");
        };
        let text = fs::read_to_string(self.directory.path().join(sheet)).expect("the sheet");
        let mut lines = text.lines().map(|line| line.split(','));
        let heading = lines.next().expect("a heading");
        let rows = lines
            .map(|cells| Value::from_iter(heading.clone().zip(cells.map(cell_value))))
            .collect();
        let columns = Value::from_iter(heading.map(|field| json!({"path": [field]})));
        let options = json!({"type": record_type, "columns": columns});
        client.run(&json!({"load": {}}), options, &rows).expect("the load succeeds")
    }
}

fn cell_value(cell: &str) -> Value {
    cell.trim_end_matches(".00").parse().map_or_else(|_| cell.into(), Value::Number)
}

/// Replaces all that is random in a new genesis, so that each run has the same hashes.
fn found(directory: &Path) -> Network {
    let layout = network::Network::load(&directory.join(NETWORK_FILE), None, DEFAULT_BASE_PORT)
        .expect("a network");
    let mut genesis =
        lay_out(&layout, &directory.join("network"), &Stop::default()).expect("a genesis");
    let mut keyring = Keyring::default();
    genesis.created = MORNING;
    for organisation in &mut genesis.organisations {
        organisation.ca = format!("the CA of {}", organisation.name);
    }
    for node in &mut genesis.nodes {
        node.public_key = keyring.generate(node.name.as_str()).expect("a key");
    }
    for user in &mut genesis.users {
        user.public_key = keyring.generate(user.name.as_str()).expect("a key");
    }
    Network::new(genesis, keyring).expect("the genesis is valid")
}
