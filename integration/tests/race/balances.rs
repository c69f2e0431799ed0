//! Four gateways race to spend the same balances while nodes are killed, until `TEST_RACE_MOVES`
//! moves are committed. All parties sign, so a transaction can fail only by a shortfall or by
//! another edit of its record.

use std::{
    collections::{BTreeMap, BTreeSet},
    thread,
};

use minidlt_integration::{Client, Memory, Random, checker, figures, until};
use serde_json::{Value, json};

use super::{
    NODES, ROUNDS,
    books::{Balances, Model, cents, lines, outcome},
    follow, kill,
    model::{items, text},
    moves::{Move, ORGANISATIONS},
    network,
    racer::{Attempt, Racer, USERS, get},
    start_missing,
};

const ACCOUNTS: [&str; 6] = ["Org01", "Org01/a", "Org02", "Org03", "Org03/b", "Org04"];
/// Marked, so that a search finds where they leak from a private book.
pub const ASSETS: [&str; 2] = ["MARKED-EUR", "MARKED-USD"];
const OPENING_CENTS: i64 = 10_000_000;
/// Edits go for so many of the newest records, so that some collide.
const RECENT: usize = 40;

#[test]
#[ignore = "full"]
fn no_amount_is_spent_twice_while_nodes_are_killed() {
    let target = figures::knob("TEST_RACE_MOVES", 3_000) as usize;
    let mut random = Random::seeded();
    let book = json!({"decimals": 2, "issue": {"organisation": "Org01", "role": "submitter"}});
    let mut cluster = network(&json!({"payment": rules()}), json!({"cash": book}));
    let mut model = Model::default();
    let mut racers = [0, 1, 2, 3].map(|number| Racer::new(&cluster, number));
    let issue =
        |to| ASSETS.map(|asset| json!({"asset": asset, "to": to, "amount": amount(OPENING_CENTS)}));
    let opening =
        json!({"number": "opening", "status": "paid", "issues": ACCOUNTS.map(issue).concat()});
    racers[0].play(&[Move {
        by: ORGANISATIONS.into(),
        edits: vec![create(ORGANISATIONS[0], &opening)],
    }]);
    cluster.wait_agreed();
    follow(&cluster, model.height, |block| model.replay(block));
    assert!(model.moves > 0, "{}", racers[0].attempts[0].answer);

    let mut round = 0;
    let mut kills = 0;
    while model.moves < target || round < ROUNDS {
        assert!(round < ROUNDS + target / 100, "only {} moves after {round} rounds", model.moves);
        let mut plan = Round {
            model: &model,
            random: &mut random,
            number: round,
            lines: (target / 500).clamp(4, 40),
        };
        let transactions = [0, 1, 2, 3]
            .map(|racer| (0..9).map(|at| plan.transaction(racer, at)).collect::<Vec<_>>());
        thread::scope(|scope| {
            for (racer, transactions) in racers.iter_mut().zip(&transactions) {
                scope.spawn(|| racer.play(transactions));
            }
            if round % 3 == 1 {
                kills += kill(&mut cluster, &mut random, round % 2 == 0);
            }
        });
        follow(&cluster, model.height, |block| model.replay(block));
        start_missing(&mut cluster);
        round += 1;
    }
    (0..NODES).for_each(|node| cluster.wait_ready(node));
    cluster.wait_agreed();
    follow(&cluster, model.height, |block| model.replay(block));

    assert_eq!(model.recomputed(), model.balances(model.height));
    let memory = check_answers(&model, racers.iter().flat_map(|racer| &racer.attempts));
    for (node, user) in USERS.iter().enumerate() {
        let mut client = Client::new(&cluster, node, user).patient();
        // The nodes share the work on the past: their blocks, and so their state roots, are
        // compared below.
        for height in (1..model.height).skip(node).step_by(NODES).chain([model.height]) {
            assert_eq!(
                balances(&mut client, height),
                model.balances(height),
                "node {node} at block {height}"
            );
        }
        for (id, closing) in
            model.balances(model.height).iter().skip(ASSETS.len() + node).step_by(NODES)
        {
            assert_eq!(sum_of_movements(&mut client, id), *closing, "{id:?} at node {node}");
        }
    }
    checker::check(&mut cluster, &memory);
    figures::count("sigkills", kills);
    figures::count("moves", model.moves);
}

pub fn rules() -> Value {
    let steps = [["held", "paid"], ["held", "void"], ["paid", "void"], ["void", "held"]];
    let steps = steps.map(|[from, to]| json!({"from": from, "to": to}));
    json!({
        "key": ["number"], "common": true,
        "states": {
            "field": "status",
            "first": ["held", "paid"],
            "pending": ["held"],
            "posted": ["paid"],
            "steps": steps,
        },
        "moves": [
            {
                "book": "cash",
                "each": "/issues",
                "asset": "/asset",
                "to": "/to",
                "amount": "/amount",
            },
            {
                "book": "cash",
                "each": "/consumptions",
                "asset": "/asset",
                "from": "/from",
                "amount": "/amount",
            },
            {
                "book": "cash",
                "each": "/transfers",
                "asset": "/asset",
                "from": "/from",
                "to": "/to",
                "amount": "/amount",
            },
        ],
    })
}

pub fn amount(cents: i64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

fn consent(content: &Value) -> Value {
    let accounts =
        lines(content).flat_map(|line| [&line["from"], &line["to"]]).filter_map(Value::as_str);
    json!({
        "terms": 0,
        "parties": accounts.filter_map(|account| account.split('/').next()).collect::<BTreeSet<_>>(),
    })
}

fn create(owner: &str, content: &Value) -> Value {
    json!({
        "type": "payment",
        "owner": owner,
        "content": content,
        "consent": {"after": consent(content)},
    })
}

/// Makes transactions from the state at the start of a round.
struct Round<'a> {
    model: &'a Model,
    random: &'a mut Random,
    number: usize,
    /// The transfers of a record.
    lines: usize,
}

impl Round<'_> {
    fn transaction(&mut self, racer: usize, at: usize) -> Move {
        let mut by = ORGANISATIONS.to_vec();
        let round = self.number;
        by.rotate_left(racer);
        let mut contents =
            [0, 1, 2].map(|part| self.content(&format!("{round:05}-{at}-{racer}-{part}")));
        // Only one of these is covered. The first two meet in a block, and the last comes too late.
        let is_large = matches!(at, 0 | 1 | 8);
        if is_large {
            let (available, from, asset) = self.payers().pop().expect("an account");
            let others: Vec<_> = ACCOUNTS.into_iter().filter(|to| *to != from).collect();
            let to = self.random.choose(&others);
            let most = amount(available * 3 / 5);
            contents[2]["transfers"][0] =
                json!({"asset": asset, "from": from, "to": to, "amount": most});
        }
        let mut edits: Vec<_> = contents.iter().map(|content| create(by[0], content)).collect();
        edits.extend(self.edit().filter(|_| !is_large));
        Move { by, edits }
    }

    /// What is available, with its account and asset, the largest last.
    fn payers(&self) -> Vec<(i64, String, String)> {
        let all = self
            .model
            .balances(self.model.height)
            .into_iter()
            .filter(|((account, _), _)| !account.is_empty());
        let mut all: Vec<_> =
            all.map(|((account, asset), [total, held])| (total - held, account, asset)).collect();
        all.sort_unstable();
        all
    }

    fn content(&mut self, number: &str) -> Value {
        let payers = self.payers();
        let count = self.lines;
        let status = *self.random.choose(&["held", "paid", "paid"]);
        let mut line = |without: &str| {
            let (_, from, asset) = self.random.choose(&payers);
            let to = self.random.choose(&ACCOUNTS);
            let small = amount(self.random.below(500) as i64);
            let mut line = json!({"asset": asset, "from": from, "to": to, "amount": small});
            line.as_object_mut().expect("a line").remove(without);
            line
        };
        let issue = line("from");
        let consumption = line("to");
        let transfers: Vec<_> = (0..count).map(|_| line("")).collect();
        json!({
            "number": number,
            "status": status,
            "issues": [issue],
            "consumptions": [consumption],
            "transfers": transfers,
        })
    }

    /// Cancels or amends a record, or takes a step. The opening issue sorts last, and is skipped.
    fn edit(&mut self) -> Option<Value> {
        let model = self.model;
        let (number, revisions) = model.records.iter().nth_back(1 + self.random.below(RECENT))?;
        let (_, last) = revisions.last()?;
        let before = last.get("content")?;
        let (mut content, status) = match (self.random.below(5), text(&before["status"])) {
            (0, _) => (Value::Null, ""),
            (1 | 2, status) => (self.content(number), status),
            (3, "held") => (before.clone(), "paid"),
            (_, "void") => (before.clone(), "held"),
            _ => (before.clone(), "void"),
        };
        let mut edit = json!({
            "type": "payment",
            "owner": last["owner"],
            "replaces": revisions.len(),
            "before": before,
            "consent": {"before": consent(before), "after": consent(&content)},
        });
        if content.is_object() {
            content["status"] = status.into();
            edit["content"] = content;
        }
        Some(edit)
    }
}

/// Racers must have heard the results in the blocks, or a refusal that was right at a height that
/// their gateway had.
fn check_answers<'a>(model: &Model, attempts: impl Iterator<Item = &'a Attempt>) -> Memory {
    let mut memory = Memory::default();
    let mut counts = BTreeMap::<String, usize>::new();
    for Attempt { id, transaction, fate, answer, heights: (before, after), .. } in attempts {
        let heard = if fate.refused.is_some() {
            let cause = match text(&answer["type"]).rsplit(':').next() {
                Some("shortfall") => "shortfall",
                Some("stale-revision" | "record-cancelled" | "not-there") => "conflict",
                _ => panic!("{transaction}: {answer}"),
            };
            let mut heights = *before..=after.saturating_add(1).min(model.height);
            // A gateway that is catching up may lack the revision, which is a conflict, too.
            assert!(
                heights.any(|height| model.judge(transaction, height) == Err(cause)),
                "{transaction}: {answer}"
            );
            format!("refused_{cause}")
        } else {
            assert_eq!(model.results.get(id), Some(answer), "{transaction}");
            outcome(answer).to_owned()
        };
        *counts.entry(heard).or_default() += 1;
        // One gateway may refuse what another took just before it was killed.
        if fate.refused.is_none() || fate.tries == 1 {
            memory.0.insert(id.clone(), fate.clone());
        }
    }
    for (_, edit) in model.records.values().flat_map(|revisions| &revisions[1..]) {
        let kind = match edit.get("content") {
            Some(content) if content["status"] == edit["before"]["status"] => "amended",
            Some(_) => "stepped",
            None => "cancelled",
        };
        *counts.entry(kind.into()).or_default() += 1;
    }
    counts.iter().for_each(|(name, count)| figures::count(name, count));
    for name in [
        "won",
        "shortfall",
        "refused_shortfall",
        "refused_conflict",
        "amended",
        "stepped",
        "cancelled",
    ] {
        assert!(counts.contains_key(name), "it was no race: no {name} in {counts:?}");
    }
    memory
}

/// All pages of the book's `balances` or `movements`.
pub fn list(node: &mut Client, what: &str, query: &str) -> Vec<Value> {
    let mut all = Vec::new();
    let mut cursor = Some(String::new());
    while let Some(after) = cursor {
        let mut answer = None;
        until("the node answers", || {
            answer = get(node, &format!("/v1/books/cash/{what}?{query}{after}"));
            answer.is_some()
        });
        let (status, page) = answer.expect("it has answered");
        assert_eq!(status, 200, "{query}: {page}");
        all.extend_from_slice(items(&page[what]));
        cursor = page["next"].as_str().map(|next| format!("&after={next}"));
    }
    all
}

/// Also checks that each asset adds up to its amount outstanding.
pub fn balances(node: &mut Client, height: u64) -> Balances {
    let rows = [false, true]
        .map(|all| list(node, "balances", &format!("height={height}&outstanding={all}")));
    for asset in ASSETS {
        let sum = |rows: &[Value]| -> i64 {
            rows.iter().filter(|row| row["asset"] == asset).map(|row| cents(&row["balance"])).sum()
        };
        assert_eq!(sum(&rows[0]), sum(&rows[1]), "{asset} at block {height}");
    }
    let id = |row: &Value| (text(&row["account"]).to_owned(), text(&row["asset"]).to_owned());
    rows.iter()
        .flatten()
        .map(|row| (id(row), [&row["balance"], &row["reserved"]].map(cents)))
        .collect()
}

/// Also checks that nothing was overdrawn within a block.
pub fn sum_of_movements(node: &mut Client, (account, asset): &(String, String)) -> [i64; 2] {
    let mut sum = [0, 0];
    for movement in list(node, "movements", &format!("account={account}&asset={asset}")) {
        sum = [sum[0] + cents(&movement["amount"]), sum[1] + cents(&movement["reserved"])];
        assert_eq!(
            ["balance", "reserved"].map(|column| cents(&movement["after"][column])),
            sum,
            "{movement}"
        );
        assert!(sum[0] >= sum[1] && sum[1] >= 0, "{movement}");
    }
    sum
}
