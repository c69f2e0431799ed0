//! `minidlt mirror` and `minidlt sql`, with real databases. Other programs read what they wrote:
//! `psql`, and Python's SQLite.

mod authority;
pub mod books;
mod chain;
mod connections;
mod faults;
mod gaps;
mod kills;
mod migration;
mod namesakes;
mod private;
mod publication;
mod query;
mod values;

use std::process::Command;

use minidlt_integration::{
    Author, CBOR, Cluster, Foreground, Mode, Postgres, Random, program, run,
};
use serde_json::{Value, json};

use crate::clients::python_client;

const POSTGRES: &str = "postgresql:///ledger";
const SQLITE: &str = "ledger.sqlite";

/// A network, and a database server.
struct Site {
    cluster: Cluster,
    server: Postgres,
}

impl Site {
    /// With one node, and these record types.
    fn start(types: Value) -> Self {
        Self::of(Cluster::init(1, Mode::Bft), types)
    }

    fn of(mut cluster: Cluster, types: Value) -> Self {
        cluster.change_genesis(|genesis| {
            genesis.record_types = serde_json::from_value(types).expect("types")
        });
        cluster.start_all();
        Self { cluster, server: Postgres::start() }
    }

    /// The program as a user, in the directory of the test.
    fn command(&self, user: &str, words: &[&str]) -> Command {
        let mut command = program(&[]);
        let here = self.cluster.directory.path();
        command.args(words).arg("--as").arg(self.cluster.user(user)).current_dir(here);
        command.envs(self.server.variables()).env("HOME", here).env_remove("XDG_CACHE_HOME");
        command
    }

    /// Runs it as the trader. It must end with this code, and say this.
    #[track_caller]
    fn expect(&self, words: &[&str], code: i32, part: &str) -> String {
        expect(&mut self.command("trader", words), code, part)
    }

    /// `flags` have spaces between them.
    #[track_caller]
    fn mirror(&self, to: &str, flags: &str, code: i32, part: &str) -> String {
        self.expect(&[vec!["mirror", "--to", to], flags.split(' ').collect()].concat(), code, part)
    }

    /// Brings the public records of both copies up to date, and checks them.
    #[track_caller]
    fn mirror_both(&self) {
        for to in [POSTGRES, SQLITE] {
            self.mirror(to, "--once --public-only", 0, "has all blocks");
            self.mirror(to, "--verify --public-only", 0, "are what the ledger says");
        }
    }

    fn follow(&self, to: &str, flags: &[&str]) -> Foreground {
        Foreground::start(self.command("trader", &[&["mirror", "--to", to], flags].concat()))
    }

    /// The rows as lines, with `|` between the values.
    #[track_caller]
    fn query(&self, database: &str, sql: &str) -> String {
        let script = "import sqlite3, sys\nfor row in sqlite3.connect(sys.argv[1], \
                      isolation_level=None).execute(sys.argv[2]):\n    print('|'.join('' if cell \
                      is None else str(cell) for cell in row))";
        match database {
            POSTGRES => self.server.query(sql),
            _ => {
                run(python_client(&self.cluster).args(["-X", "utf8", "-c", script, database, sql]))
                    .trim_end()
                    .into()
            }
        }
    }

    #[track_caller]
    fn both_give(&self, sql: &str, expected: &str) {
        for database in [POSTGRES, SQLITE] {
            assert_eq!(self.query(database, sql), expected, "{database}: {sql}");
        }
    }

    /// Commits an operation at the first node. Returns the id.
    #[track_caller]
    fn commit(&self, user: &str, operation: Value) -> String {
        let author = Author::of(&self.cluster, user);
        let body = author.body_of(Random::seeded().below(1 << 30) as u64, &operation);
        let answer =
            self.cluster.post(0, user, "?wait=committed&timeout=60s", CBOR, &author.sign(&body));
        assert_eq!(answer.status, 200, "{answer:?}");
        author.id(&body)
    }

    #[track_caller]
    fn record(&self, record_type: &str, contents: Value) -> String {
        self.commit("trader", json!({"record": {"type": record_type, "contents": contents}}))
    }

    #[track_caller]
    fn change(&self, change: Value) {
        self.commit("admin", json!({ "change": change }));
    }
}

#[track_caller]
fn expect(command: &mut Command, code: i32, part: &str) -> String {
    let output = command.output().expect("it runs");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(
        output.status.code() == Some(code) && said.contains(part),
        "{command:?}: {}, {part:?}:\n{said}",
        output.status
    );
    assert!(!said.contains(Postgres::PASSWORD), "{said}");
    said
}
