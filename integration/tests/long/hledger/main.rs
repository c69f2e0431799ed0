//! Compares balances by value date with those of [hledger](https://hledger.org): in `balance list`,
//! `minidlt sql` and a mirror in PostgreSQL. The ledger gets every edit, and hledger only the
//! records that are left.

mod charges;

use std::{collections::BTreeMap, fs, iter::successors, process::Command};

use minidlt_client::time::now;
use minidlt_integration::{Cluster, Mode, Postgres, commands::agree, figures, program, run};
use minidlt_protocol::{day::Day, decimal::Decimal, registry::Role};
use serde_json::{Value, json};

use self::charges::{ACCOUNTS, ASSETS, Charges};

const AUTHORITY: &str = "admin";
const PARTY: &str = "admin-Org02";
/// They end tomorrow, because the node treats the days around a commit differently.
const DAYS: usize = 16;
/// After each round of edits, the book is closed through the day with this index.
const CLOSINGS: [usize; 3] = [3, 8, DAYS - 3];
const TRANSACTION_EDITS: usize = 250;

/// By `ACCOUNT:ASSET`, without zeros.
type Balances = BTreeMap<String, Decimal>;

#[derive(Default)]
struct DailyBalances(BTreeMap<Day, Balances>);

impl DailyBalances {
    fn add(&mut self, day: &str, account: &str, balance: &str) {
        let balance: Decimal = balance.parse().expect(balance);
        if balance != Decimal::ZERO {
            self.0.entry(day.parse().expect(day)).or_default().insert(account.into(), balance);
        }
    }

    /// Each row has the day, the account and the balance.
    fn of_rows<'a>(rows: impl Iterator<Item = &'a str>) -> Self {
        let mut balances = Self::default();
        for row in rows {
            let cells: Vec<_> = row.split([',', '|']).collect();
            balances.add(cells[0], cells[1], cells[2]);
        }
        balances
    }

    fn on(&self, day: Day) -> Balances {
        self.0.get(&day).cloned().unwrap_or_default()
    }
}

struct Clearing {
    cluster: Cluster,
    server: Postgres,
    days: Vec<Day>,
}

impl Clearing {
    fn start(keeper: Option<&str>) -> Self {
        let authority = json!({"organisation": "Org01", "role": "admin"});
        let book = json!({"decimals": 2, "authority": authority, "dated": true, "keeper": keeper});
        let charge = json!({
            "key": ["id"],
            "moves": [{
                "book": "clearing",
                "asset": "/asset",
                "from": "/from",
                "to": "/to",
                "amount": "/amount",
                "date": "/day", "signed": true,
            }],
            "states": {
                "field": "status",
                "first": ["held", "posted"],
                "pending": ["held"],
                "posted": ["posted"],
                "steps": [{"from": "held", "to": "posted", "policy": authority}],
            },
        });
        let limit = json!({
            "key": ["id"],
            "moves": [
                {
                    "control": "limit",
                    "book": "clearing",
                    "asset": "/asset",
                    "to": "/to",
                    "amount": "1000000000",
                },
            ],
        });
        let [charge, limit] = [charge, limit].map(|mut keyed| {
            if keeper.is_some() {
                keyed["private"] = json!({"holders": ["Org01", "Org02"]});
            }
            json!({"schema": {"type": "object"}, "keyed": keyed})
        });
        let mut cluster = Cluster::init(2, Mode::Bft);
        cluster.change_genesis(|genesis| {
            genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]));
            genesis.books = serde_json::from_value(json!({"clearing": book})).expect("books");
            genesis.record_types =
                serde_json::from_value(json!({"charge": charge, "limit": limit})).expect("types");
        });
        cluster.start_all();
        let mut days: Vec<_> = successors(Some(Day::of(now()).next()), |day| day.previous())
            .take(DAYS)
            .into_iter()
            .collect();
        days.reverse();
        Self { cluster, server: Postgres::start(), days }
    }

    /// Returns the standard output.
    fn run(&self, user: &str, words: &[&str]) -> String {
        let mut command = program(&[]);
        command.args(words).arg("--as").arg(self.cluster.user(user));
        run(command.current_dir(&self.cluster.directory).envs(self.server.variables()))
    }

    fn write(&self, name: &str, text: &str) -> String {
        let path = self.cluster.directory.path().join(name);
        fs::write(&path, text).expect("written");
        path.display().to_string()
    }

    fn grant_credit(&self) {
        let limits = |to: &str| {
            ASSETS.map(|asset| json!({"id": format!("{to} {asset}"), "to": to, "asset": asset}))
        };
        let file = self.write("limits.json", &json!(ACCOUNTS.map(limits).concat()).to_string());
        self.run(AUTHORITY, &["submit", &file, "--type", "limit"]);
    }

    fn apply(&self, edits: &[Value]) {
        let file = self.write("edits.json", &json!(edits).to_string());
        agree(&self.cluster, 0, &["record", "apply", &file], AUTHORITY, &[PARTY]);
    }

    fn hledger(&self, journal: &str) -> DailyBalances {
        let mut command = Command::new("hledger");
        command.args([
            "balance",
            "--daily",
            "--historical",
            "--flat",
            "--empty",
            "--no-total",
            "--output-format=csv",
        ]);
        command.args(["--file", &self.write("clearing.journal", journal)]);
        command.args([
            "--begin",
            &self.days[0].to_string(),
            "--end",
            &self.days[DAYS - 1].next().to_string(),
        ]);
        let table = run(&mut command).replace('"', "");
        let (heading, rows) = table.split_once('\n').expect("a heading");
        let mut balances = DailyBalances::default();
        for (account, cells) in rows.lines().map(|row| row.split_once(',').expect("an account")) {
            for (day, balance) in heading.split(',').skip(1).zip(cells.split(',')) {
                balances.add(day, account, balance);
            }
        }
        balances
    }

    fn listed(&self, user: &str, day: Day, flags: &[&str]) -> Balances {
        let list = ["balance", "list", "clearing", "--json", "--value-date", &day.to_string()];
        let balance = |line: &str| {
            let row: Value = serde_json::from_str(line).expect("JSON");
            let [account, asset, balance] =
                ["account", "asset", "balance"].map(|field| row[field].as_str().expect(line));
            (format!("{account}:{asset}"), balance.parse().expect("a decimal"))
        };
        self.run(user, &[&list, flags].concat()).lines().map(balance).collect()
    }

    /// Compares all days, and returns their balances.
    fn compare(&self, charges: &Charges) -> DailyBalances {
        self.cluster.wait_agreed();
        let expected = self.hledger(&charges.journal());
        let days =
            self.days.iter().map(|day| format!("(date('{day}'))")).collect::<Vec<_>>().join(", ");
        let select = format!(
            "with days(day) as (values {days}) select day, account || ':' || asset, sum(amount)
             from ledger_movements join days on value_date <= day group by 1, 2"
        );
        let rows = self.run(
            AUTHORITY,
            &["sql", &select, "--private", "--copy", "copy.sqlite", "--format", "csv"],
        );
        let sqlite = DailyBalances::of_rows(rows.lines().skip(1));
        self.mirror("--once");
        let postgres = DailyBalances::of_rows(self.server.query(&select).lines());
        for &day in &self.days {
            let mut balances = expected.on(day);
            assert_eq!(sqlite.on(day), balances, "SQLite on {day}");
            assert_eq!(postgres.on(day), balances, "PostgreSQL on {day}");
            assert_eq!(self.listed(AUTHORITY, day, &[]), balances, "the authority's list on {day}");
            balances.retain(|account, _| account.starts_with("Org02"));
            assert_eq!(
                self.listed(PARTY, day, &["--account", "Org02"]),
                balances,
                "the party's list on {day}"
            );
        }
        expected
    }

    fn mirror(&self, flag: &str) {
        self.run(AUTHORITY, &["mirror", "--to", "postgresql:///ledger", "--private", flag]);
    }
}

fn agrees_with_hledger(keeper: Option<&str>) {
    let clearing = Clearing::start(keeper);
    clearing.grant_credit();
    let mut charges = Charges::new(&clearing.days);
    let round = (figures::knob("TEST_HLEDGER_MOVES", 10_000) as usize).div_ceil(CLOSINGS.len());
    let transactions = round.div_ceil(TRANSACTION_EDITS).max(2);
    let mut closed = Vec::new();
    for through in CLOSINGS.map(|index| clearing.days[index]) {
        for _ in 0..transactions {
            clearing.apply(&charges.edits(round.div_ceil(transactions)));
        }
        closed.push((through, clearing.compare(&charges).on(through)));
        clearing.run(AUTHORITY, &["book", "close", "clearing", "--through", &through.to_string()]);
        charges.close(through);
        clearing.run(AUTHORITY, &["record", "step", "charge", "posted"]);
        charges.post_held();
    }
    let last = clearing.compare(&charges);
    for (day, balances) in closed {
        assert!(
            balances.values().any(|balance| *balance < Decimal::ZERO),
            "nobody owes anything on {day}"
        );
        assert_eq!(last.on(day), balances, "{day} was closed");
    }
    clearing.mirror("--verify");
    let counts = charges.counts;
    assert!(counts.amended > 0 && counts.cancelled > 0 && counts.deferred > 0, "{counts:?}");
    figures::count(
        "movements compared with hledger",
        clearing.server.query("select count(*) from ledger_movements"),
    );
    figures::count("deferred steps", counts.deferred);
}

#[test]
fn public_balances_by_value_date_agree_with_hledger() {
    agrees_with_hledger(None);
}

#[test]
fn private_balances_by_value_date_agree_with_hledger() {
    agrees_with_hledger(Some("Org01"));
}
