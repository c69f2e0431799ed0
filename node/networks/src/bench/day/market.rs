//! The members, types and sheets of a day. The types are those of the securities sample.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufWriter, Write as _},
    path::Path,
};

use minidlt_protocol::merkle::leaf_hash;
use serde_json::json;
use yaml_serde::Mapping;

/// It issues shares and cash, settles, and keeps private books.
pub const DEPOSITORY: &str = "Depository";
pub const REGULATOR: &str = "Regulator";
pub const NETWORK_FILE: &str = "network.yaml";
pub const SHARES: &str = "shares";
pub const CASH: &str = "cash";
pub const TRADE: &str = "trade";
pub const SETTLED: &str = "settled";

const DEFINITIONS: [(&str, &str); 5] = [
    ("shares.yaml", include_str!("../../../../samples/securities/shares.yaml")),
    ("cash.yaml", include_str!("../../../../samples/securities/cash.yaml")),
    ("issue.yaml", include_str!("../../../../samples/securities/issue.yaml")),
    ("deposit.yaml", include_str!("../../../../samples/securities/deposit.yaml")),
    ("trade.yaml", include_str!("../../../../samples/securities/trade.yaml")),
];
/// The sample's issuer of cash. Here, the depository takes its place.
const SAMPLE_BANK: &str = "Northwind";
const VALIDATORS: usize = 4;
const ISINS: [&str; 4] = ["US0231351067", "US0378331005", "US4592001014", "US5949181045"];
const CURRENCY: &str = "USD";
/// These two cover a million trades, even if a firm only sells or only buys.
const OPENING_SHARES: i64 = 10_000_000_000;
const OPENING_CENTS: i64 = 100_000_000_000_000;

/// The same values always give the same trades.
#[derive(Debug, Clone, Copy)]
pub struct Market {
    pub trades: usize,
    /// At least 2.
    pub firms: usize,
    pub private: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    Fund,
    Report,
    Match,
    Settle,
}

impl Phase {
    pub const MEASURED: [Self; 3] = [Self::Report, Self::Match, Self::Settle];

    pub fn name(self) -> &'static str {
        match self {
            Self::Fund => "fund",
            Self::Report => "report",
            Self::Match => "match",
            Self::Settle => "settle",
        }
    }
}

/// One command of a day.
pub struct Action {
    /// Its only user has the same name.
    pub organisation: String,
    pub record_type: &'static str,
    /// The CSV file to load. Without one, all matched records are settled.
    pub sheet: Option<String>,
}

/// The balances of one book in its smallest unit, by account and asset.
pub type Holdings = BTreeMap<(String, String), i64>;

struct Trade {
    number: usize,
    isin: &'static str,
    seller: usize,
    buyer: usize,
    quantity: i64,
    price_cents: i64,
}

impl Trade {
    fn total_cents(&self) -> i64 {
        self.quantity * self.price_cents
    }

    /// The party with the lower number reports a trade, and the other matches it.
    fn submitter(&self, phase: Phase) -> usize {
        if phase == Phase::Report {
            self.seller.min(self.buyer)
        } else {
            self.seller.max(self.buyer)
        }
    }

    fn row(&self) -> String {
        let Self { number, isin, quantity, .. } = self;
        let parties = format!("{},{}", firm_name(self.seller), firm_name(self.buyer));
        let amounts = format!("{},{}", dollars(self.price_cents), dollars(self.total_cents()));
        format!("T-{number:06},2026-01-05,{isin},{parties},{quantity},{amounts}")
    }
}

impl Market {
    /// In the order of their nodes.
    pub fn organisations(&self) -> Vec<String> {
        [DEPOSITORY.into(), REGULATOR.into()].into_iter().chain(self.firm_names()).collect()
    }

    /// Writes [`NETWORK_FILE`], and the files that it names.
    pub fn write_network(&self, directory: &Path) -> io::Result<()> {
        for (file, sample) in DEFINITIONS {
            fs::write(directory.join(file), self.definition(sample).map_err(io::Error::other)?)?;
        }
        let mut nodes = Vec::new();
        let mut users = Vec::new();
        for organisation in self.organisations() {
            let roles =
                if nodes.len() < VALIDATORS { json!(["peer", "orderer"]) } else { json!(["peer"]) };
            nodes.push(json!({"organisation": organisation, "roles": roles}));
            let roles = [
                "admin",
                "userinvoker",
                "nodeinvoker",
                "policyinvoker",
                "contractinvoker",
                "submitter",
            ];
            users.push(json!({"name": organisation, "organisation": organisation, "roles": roles}));
        }
        let network = json!({
            "organisations": self.organisations(),
            "nodes": nodes,
            "users": users,
            "books": {SHARES: "shares.yaml", CASH: "cash.yaml"},
            "record_types": {"issue": "issue.yaml", "deposit": "deposit.yaml", TRADE: "trade.yaml"},
        });
        fs::write(
            directory.join(NETWORK_FILE),
            yaml_serde::to_string(&network).map_err(io::Error::other)?,
        )
    }

    fn definition(&self, sample: &str) -> Result<String, yaml_serde::Error> {
        let text = sample
            .replace(&format!("{DEPOSITORY}, {SAMPLE_BANK}"), DEPOSITORY)
            .replace(SAMPLE_BANK, DEPOSITORY);
        let mut definition: Mapping = yaml_serde::from_str(&text)?;
        if !self.private {
            definition.remove("keeper");
            definition.remove("private");
        }
        yaml_serde::to_string(&definition)
    }

    /// Writes the sheets of a phase, and returns its commands.
    pub fn prepare(&self, phase: Phase, directory: &Path) -> io::Result<Vec<Action>> {
        match phase {
            Phase::Fund => self.write_funds(directory),
            Phase::Report | Phase::Match => self.write_trades(phase, directory),
            Phase::Settle => Ok(vec![Action {
                organisation: DEPOSITORY.into(),
                record_type: TRADE,
                sheet: None,
            }]),
        }
    }

    fn write_funds(&self, directory: &Path) -> io::Result<Vec<Action>> {
        let mut issues = String::from("number,isin,account,quantity\n");
        let mut deposits = String::from("number,account,amount\n");
        for firm in self.firm_names() {
            issues.extend(
                ISINS.map(|isin| format!("I-{firm}-{isin},{isin},{firm},{OPENING_SHARES}\n")),
            );
            deposits += &format!("D-{firm},{firm},{}\n", dollars(OPENING_CENTS));
        }
        let mut actions = Vec::new();
        for (record_type, rows) in [("issue", issues), ("deposit", deposits)] {
            let sheet = format!("{record_type}s.csv");
            fs::write(directory.join(&sheet), rows)?;
            actions.push(Action {
                organisation: DEPOSITORY.into(),
                record_type,
                sheet: Some(sheet),
            });
        }
        Ok(actions)
    }

    fn write_trades(&self, phase: Phase, directory: &Path) -> io::Result<Vec<Action>> {
        let mut actions = Vec::new();
        for (firm, organisation) in self.firm_names().enumerate() {
            let mut trades =
                self.all_trades().filter(|trade| trade.submitter(phase) == firm).peekable();
            if trades.peek().is_none() {
                continue;
            }
            let sheet = format!("{}-{organisation}.csv", phase.name());
            let mut file = BufWriter::new(File::create(directory.join(&sheet))?);
            writeln!(file, "reference,date,isin,seller,buyer,quantity,price,total")?;
            trades.try_for_each(|trade| writeln!(file, "{}", trade.row()))?;
            file.flush()?;
            actions.push(Action { organisation, record_type: TRADE, sheet: Some(sheet) });
        }
        Ok(actions)
    }

    /// Each book after all trades are settled.
    pub(super) fn closing_balances(&self) -> [(&'static str, Holdings); 2] {
        let mut shares = Holdings::new();
        let mut cash = Holdings::new();
        for firm in self.firm_names() {
            shares.extend(ISINS.map(|isin| ((firm.clone(), isin.into()), OPENING_SHARES)));
            cash.insert((firm, CURRENCY.into()), OPENING_CENTS);
        }
        for trade in self.all_trades() {
            for (firm, sign) in [(trade.buyer, 1), (trade.seller, -1)] {
                *shares.entry((firm_name(firm), trade.isin.into())).or_default() +=
                    sign * trade.quantity;
                *cash.entry((firm_name(firm), CURRENCY.into())).or_default() -=
                    sign * trade.total_cents();
            }
        }
        [(SHARES, shares), (CASH, cash)]
    }

    fn firm_names(&self) -> impl Iterator<Item = String> {
        (0..self.firms).map(firm_name)
    }

    fn all_trades(&self) -> impl Iterator<Item = Trade> {
        (0..self.trades).map(|number| self.trade(number))
    }

    fn trade(&self, number: usize) -> Trade {
        let random = *leaf_hash(&(number as u64).to_be_bytes()).as_bytes();
        let draw = |at: usize, bound: usize| {
            usize::from(u16::from_be_bytes([random[at], random[at + 1]])) % bound
        };
        let seller = draw(0, self.firms);
        Trade {
            number,
            seller,
            buyer: (seller + 1 + draw(2, self.firms - 1)) % self.firms,
            isin: ISINS[draw(4, ISINS.len())],
            quantity: 100 * (1 + draw(6, 99) as i64),
            price_cents: 1_000 + draw(8, 9_000) as i64,
        }
    }
}

fn firm_name(index: usize) -> String {
    format!("Firm{}", index + 1)
}

fn dollars(cents: i64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}
