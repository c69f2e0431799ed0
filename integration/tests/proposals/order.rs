//! A confidential order with a PDF, from a Friday to ten days later.

use std::{fs, process::Stdio};

use minidlt_integration::{Clock, Cluster, Mode, not_run, now, until};
use minidlt_protocol::types::Hash;
use serde_json::json;

use super::words;
use crate::{archive::follower::liar, manual::set_order_type, private::is_somewhere};

const BUYER: &str = "trader";
const SELLER: &str = "admin-Org02";
const SELLERS_NODE: usize = 1;
const FOURTH_NODE: usize = 3;
const NUMBER: &str = "PO-7731-QX";
const PDF: &str = "%PDF-1.7 the terms, for the parties alone";
const REASON: &str = "We agreed on 52000, not less";
const DAY: u64 = 86_400;

/// Four organisations whose nodes and people share one clock.
struct Offices {
    cluster: Cluster,
    clock: Clock,
}

impl Offices {
    fn start_nodes(&mut self) {
        (0..4).for_each(|node| self.clock.start(&mut self.cluster, node));
        (0..4).for_each(|node| self.cluster.wait_started(node));
    }

    /// Starts the nodes again so many days ahead. A running node would answer with the old date for
    /// a moment, because each of its workers caches that.
    fn go_to(&mut self, days: u64, weekday: &str) {
        self.cluster.running().into_iter().for_each(|node| self.cluster.kill_node(node));
        self.clock.set(&format!("+{}", days * DAY));
        self.start_nodes();
        let answer = self.cluster.ask(0, "admin", "/v1/status", &[]);
        assert!(
            answer.header("date").is_some_and(|date| date.starts_with(weekday)),
            "it is {weekday}"
        );
    }

    fn attempt(&self, user: &str, command: &str) -> (Option<i32>, String) {
        let mut program = self.clock.program();
        program
            .args(words(command))
            .current_dir(self.cluster.directory.path())
            .stdin(Stdio::null());
        let output =
            program.args((!user.is_empty()).then(|| format!("--as=network/users/{user}"))).output();
        let output = output.expect("the program runs");
        (
            output.status.code(),
            String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned(),
        )
    }

    #[track_caller]
    fn run(&self, user: &str, command: &str, code: i32, part: &str) -> String {
        let (ended, said) = self.attempt(user, command);
        assert!(
            ended == Some(code) && said.contains(part),
            "{command}: {ended:?}, {part:?}:\n{said}"
        );
        said
    }

    /// Repeats a command until the user's node has learned what it is to say.
    fn until(&self, user: &str, command: &str, part: &str) -> String {
        let mut said = String::new();
        until(&format!("{command} says {part:?}"), || {
            let (ended, now) = self.attempt(user, command);
            if now != said {
                println!("{now}");
            }
            said = now;
            ended == Some(0) && said.contains(part)
        });
        said
    }

    fn write(&self, name: &str, text: impl ToString) {
        fs::write(self.cluster.directory.path().join(name), text.to_string()).expect("written");
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.cluster.directory.path().join(name)).expect("a file")
    }

    /// Returns the proposal's id.
    fn propose(&self, amount: u64, pdf: &str, flags: &str) -> String {
        self.write(
            "order.json",
            json!({"number": NUMBER, "buyer": "Org01", "seller": "Org02", "amount": amount}),
        );
        self.write("terms-7731.pdf", pdf);
        let command = format!(
            "submit order.json --type order --private-to Org02 --attach terms-7731.pdf --propose \
             {flags}"
        );
        let said =
            self.run(BUYER, &command, 0, "waits for an admin of Org02 and two treasurers of Org01");
        said.split_whitespace().last().expect("an id").to_owned()
    }

    fn has_id(&self, node: usize, id: &str) -> bool {
        let directory = self.cluster.node(node);
        let bytes = *id.parse::<Hash>().expect("an id").as_bytes();
        is_somewhere(&directory, id.as_bytes()) || is_somewhere(&directory, &bytes)
    }

    fn assert_fourth_knows_nothing(&self, declined: &str) {
        for secret in [NUMBER, PDF, REASON, "terms-7731"] {
            assert!(!is_somewhere(&self.cluster.node(FOURTH_NODE), secret.as_bytes()), "{secret}");
        }
        // Its id is on the ledger once it is replaced.
        self.run("admin-Org04", &format!("proposals show {declined}"), 1, "no proposal");
    }
}

#[test]
#[ignore = "full"]
fn confidential_order_is_declined_replaced_and_signed_ten_days_later() {
    let cluster = Cluster::init(4, Mode::Bft);
    let clock = match Clock::of(&cluster, 0) {
        Ok(clock) => clock,
        Err(why) => return not_run("an order that waits for ten days", &why),
    };
    let mut offices = Offices { cluster, clock };
    offices.start_nodes();
    set_order_type(&offices.cluster);
    offices.cluster.wait_agreed();
    // The first of January 1970 was a Thursday.
    let friday = 7 - (now().millis() / 1_000 / DAY + 6) % 7;
    offices.go_to(friday, "Fri");

    let first = offices.propose(48_000, PDF, "");
    assert_eq!(offices.propose(48_000, PDF, ""), first, "it waits already");
    seller_declines(&offices, &first);
    assert!(offices.has_id(0, &first) && !offices.has_id(FOURTH_NODE, &first));
    let revised = format!("{PDF}, revised");
    let second = offices.propose(52_000, &revised, &format!("--replaces {first}"));
    let shown = offices.until(
        SELLER,
        &format!("proposals show {second} --save friday"),
        "  order: amount 48000 → 52000\n",
    );
    assert!(shown.contains("  file terms-7731.pdf: bytes 41 → 50, sha256 "), "{shown}");
    decline_is_proven_offline(&offices, &first);
    offices.assert_fourth_knows_nothing(&first);

    (0..4).for_each(|node| offices.cluster.kill_node(node));
    fs::remove_dir_all(offices.cluster.node(SELLERS_NODE).join("data")).expect("removed");
    offices.go_to(friday + 10, "Mon");

    let sign = format!("proposals sign {second}");
    offices.until(
        "treasurer1",
        &sign,
        "it waits for an admin of Org02 and one more treasurer of Org01",
    );
    offices.run("treasurer1", &sign, 1, "you have signed it already");
    offices.run("treasurer2", &sign, 0, "it waits for an admin of Org02");
    offices.until(
        SELLER,
        &format!("proposals show {second} --save monday"),
        "\nwaits for an admin of Org02",
    );
    assert_eq!(offices.read("monday/terms-7731.pdf"), revised);
    offices.run(SELLER, &sign, 0, "the private record kept in block ");
    offices.run(SELLER, &format!("private show {second} --save kept"), 0, "\"amount\":52000");
    assert_eq!(offices.read("kept/terms-7731.pdf"), revised);

    offices.cluster.wait_agreed();
    let ended = offices.until(
        BUYER,
        "proposals list --ended --type order",
        &format!("{second}  trader@Org01  committed at "),
    );
    assert!(ended.contains(&first) && ended.contains(REASON), "{ended}");
    offices.run(
        "admin-Org04",
        "proposals list --ended --type order",
        0,
        "no proposal has ended lately",
    );
    assert!(offices.has_id(FOURTH_NODE, &second), "it is on the ledger");
    offices.assert_fourth_knows_nothing(&first);
}

fn seller_declines(offices: &Offices, id: &str) {
    offices.until(SELLER, "proposals list --mine", NUMBER);
    offices.until(
        SELLER,
        &format!("proposals show {} --save inbox", &id[..8]),
        "\"amount\": 48000",
    );
    assert_eq!(offices.read("inbox/terms-7731.pdf"), PDF);
    let cheaper = liar(&offices.cluster, |path, body| {
        if path.starts_with("/v1/proposals/") {
            *body = String::from_utf8_lossy(body)
                .replace("\"amount\":48000", "\"amount\":480")
                .into_bytes();
        }
    });
    let sign = format!("proposals sign {id} --node {cheaper}");
    offices.run(
        "treasurer1",
        &sign,
        1,
        "the content has another root than the one that was signed",
    );
    offices.run(
        "admin",
        &format!("proposals decline {id} --reason no"),
        1,
        "your signature is not asked for",
    );
    offices.run(
        SELLER,
        &format!("proposals comment {id} {}", "x".repeat(1_001)),
        2,
        "has 1001 characters",
    );
    offices.run(
        SELLER,
        &format!("proposals decline {id} --reason '{REASON}'"),
        0,
        "declined; it has ended",
    );
    offices.until(
        BUYER,
        "proposals list --ended",
        &format!("admin-Org02@Org02 declined: {REASON}"),
    );
}

fn decline_is_proven_offline(offices: &Offices, id: &str) {
    offices.run(BUYER, &format!("proposals show {id} --out declined.json"), 0, REASON);
    let verify = "verify-receipt declined.json --genesis network/genesis.yaml --show";
    let said = offices.run("", verify, 0, &format!("admin-Org02@Org02 declined: {REASON}"));
    assert!(said.contains("signed by trader@Org01") && said.contains(NUMBER), "{said}");
    offices.write(
        "declined.json",
        offices.read("declined.json").replace("52000, not less", "99000, not less"),
    );
    offices.run("", verify, 1, "admin-Org02@Org02 has not signed its decline");
}
