//! The simulator's network as four processes, and how its people reach them.

use std::{cell::RefCell, collections::BTreeMap, fs, path::PathBuf, process::Command};

use minidlt_integration::{Client, Cluster, Mode, PATIENCE, output_within, program, until};
use minidlt_protocol::genesis::Genesis;
use minidlt_simulator::model::{Member, Org, Role};
use serde_json::{Value, json};

/// What a command has printed, by whether it has succeeded.
pub type Verdict = Result<String, String>;

pub struct RealNetwork {
    pub cluster: Cluster,
    pub shop: Option<HostedMember>,
    /// The commands of the current action, with their output.
    pub journal: RefCell<Vec<String>>,
    connections: RefCell<BTreeMap<Org, Client>>,
}

pub struct HostedMember {
    pub host: Org,
    /// What `minidlt join` wrote.
    pub directory: String,
}

impl RealNetwork {
    /// With the people, rules, types and books of a genesis in memory. Starts no node.
    pub fn like(original: &Genesis) -> Self {
        let nodes = Org::FOUNDERS.map(|founder| json!({"organisation": founder}));
        let users = original.users.iter().map(|user| {
            let name = format!("{}-{}", user.name, user.organisation);
            json!({"name": name, "organisation": user.organisation, "roles": user.roles})
        });
        let file = json!({
            "organisations": Org::FOUNDERS,
            "nodes": nodes,
            "users": users.into_iter().collect::<Vec<_>>(),
        });
        let cluster = Cluster::init_from(&file.to_string(), nodes.len(), Mode::Bft);
        cluster.change_genesis(|genesis| {
            genesis.rules = original.rules;
            genesis.record_types = original.record_types.clone();
            genesis.books = original.books.clone();
        });
        Self { cluster, shop: None, journal: RefCell::default(), connections: RefCell::default() }
    }

    /// The number of the node that serves an organisation.
    pub fn node_of(&self, organisation: Org) -> usize {
        let shop = self.shop.as_ref().filter(|_| organisation == Org::Shop);
        shop.map_or(organisation, |shop| shop.host) as usize
    }

    pub fn is_served(&self, organisation: Org) -> bool {
        self.cluster.running().contains(&self.node_of(organisation))
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.cluster.directory.path().join(name)
    }

    pub fn directory_of(&self, member: Member) -> String {
        let shop = self.shop.as_ref().filter(|_| member.organisation == Org::Shop);
        let parent = self.path(shop.map_or("network", |shop| &shop.directory));
        format!("{}/users/{}", parent.display(), user_name(member))
    }

    pub fn note(&self, line: String) {
        self.journal.borrow_mut().push(line);
    }

    pub fn write(&self, name: &str, content: impl ToString) {
        let content = content.to_string();
        self.note(format!("{name}: {content}"));
        fs::write(self.path(name), content).expect("written");
    }

    /// Prepares the program with a line that is split at its spaces.
    pub fn command(&self, line: &str) -> Command {
        let mut command = program(&[]);
        command.args(line.split_whitespace()).current_dir(&self.cluster.directory);
        command
    }

    pub fn command_as(&self, member: Member, line: &str) -> Command {
        let mut command = self.command(line);
        command.arg("--as").arg(self.directory_of(member));
        command
    }

    pub fn run_as(&self, member: Member, line: &str) -> Verdict {
        self.run(&mut self.command_as(member, line))
    }

    /// A crash is no verdict.
    pub fn run(&self, command: &mut Command) -> Verdict {
        let words = [command.get_program()].into_iter().chain(command.get_args());
        self.note(format!(
            "$ {}",
            words.map(|word| word.to_string_lossy()).into_iter().collect::<Vec<_>>().join(" ")
        ));
        let output = output_within(command, 2 * PATIENCE);
        let printed =
            String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).trim_end().to_owned();
        self.note(printed.clone());
        match output.status.code() {
            Some(0) => Ok(printed),
            Some(1 | 2) => Err(printed),
            _ => panic!("the command has ended with {}", output.status),
        }
    }

    /// Asks an organisation's node, as its admin. The error has the status and the problem.
    pub fn get(&self, organisation: Org, path: &str) -> Result<Value, String> {
        let admin = self.directory_of(organisation.member(Role::Admin));
        let connect = || Client::new(&self.cluster, self.node_of(organisation), &admin).patient();
        let mut connections = self.connections.borrow_mut();
        let client = connections.entry(organisation).or_insert_with(connect);
        let mut ask = || client.request(&format!("GET {path} HTTP/1.1\r\n"), &[], PATIENCE);
        // The node may have closed the connection since the last request.
        match ask().or_else(|_| ask()) {
            Ok((200, body)) => Ok(serde_json::from_str(&body).expect("JSON")),
            Ok((status, body)) => Err(format!("{status} for {organisation} from {path}: {body}")),
            Err(error) => Err(format!("no answer for {organisation} from {path}: {error}")),
        }
    }

    pub fn move_shop(&mut self, shop: HostedMember) {
        self.shop = Some(shop);
        self.connections.get_mut().remove(&Org::Shop);
    }

    /// Waits until a question succeeds. If it never does, the journal ends with its last error.
    pub fn wait<T>(&self, what: &str, mut ask: impl FnMut() -> Result<T, String>) -> T {
        let length = self.journal.borrow().len();
        let mut answer = None;
        until(what, || {
            self.journal.borrow_mut().truncate(length);
            answer = ask().map_err(|error| self.note(error)).ok();
            answer.is_some()
        });
        answer.expect("it has succeeded")
    }
}

/// Unlike in memory, it includes the organisation, because it also names a directory.
pub fn user_name(member: Member) -> String {
    format!("{}-{}", member.role.member_name(), member.organisation)
}

/// Those of a list in an answer, which may be left out if it is empty.
pub fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text"))
}
