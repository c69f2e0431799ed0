//! A command pays, agrees to pay or publishes only what its user's input states. The simulator has
//! the variety.

mod agreements;
mod payments;
mod publication;

use std::{fs, path::PathBuf};

use minidlt_integration::{Cluster, Mode, commands::expect};
use serde_json::Value;

/// A running network, whose users load files and run commands.
struct Office(Cluster);

impl Office {
    /// `definitions` has the `books` and `record_types` of the genesis.
    fn init(network: &str, nodes: usize, mut definitions: Value) -> Self {
        let cluster = Cluster::init_from(network, nodes, Mode::Bft);
        cluster.change_genesis(|genesis| {
            let books = definitions["books"].take();
            let record_types = definitions["record_types"].take();
            genesis.books = serde_json::from_value(books).expect("books");
            genesis.record_types = serde_json::from_value(record_types).expect("types");
        });
        Self(cluster)
    }

    #[track_caller]
    fn run(&self, user: &str, line: &str, code: i32, parts: &[&str]) -> String {
        self.0.wait_agreed();
        expect(&self.0, user, line, code, parts)
    }

    /// Creates a record.
    #[track_caller]
    fn put(&self, user: &str, record_type: &str, record: Value) {
        self.write("record.json", record);
        self.run(user, &format!("submit record.json --type {record_type}"), 0, &["1 new"]);
    }

    fn path(&self, file: &str) -> PathBuf {
        self.0.directory.path().join(file)
    }

    fn write(&self, file: &str, text: impl ToString) {
        fs::write(self.path(file), text.to_string()).expect("written");
    }
}
