//! Generates edits of charges, and writes the current charges as a journal. It computes no balance
//! and no difference.

use minidlt_integration::Random;
use minidlt_protocol::day::Day;
use serde_json::{Value, json};

/// The first three are the author's, who must be a party to each charge.
pub const ACCOUNTS: [&str; 6] =
    ["Org01", "Org01/fees", "Org01/desk", "Org02", "Org02/north", "Org02/south"];
pub const ASSETS: [&str; 3] = ["EUR", "USD", "MWh"];

struct Charge {
    id: String,
    from: &'static str,
    to: &'static str,
    asset: &'static str,
    amount: String,
    day: Day,
    /// Its value date, unless it is only reserved.
    posted: Option<Day>,
}

#[derive(Debug, Default)]
pub struct Counts {
    pub created: usize,
    pub amended: usize,
    pub cancelled: usize,
    pub deferred: usize,
}

pub struct Charges {
    random: Random,
    open_days: Vec<Day>,
    current: Vec<Charge>,
    pub counts: Counts,
}

impl Charge {
    fn content(&self) -> Value {
        let Self { id, from, to, asset, amount, day, posted } = self;
        let status = if posted.is_some() { "posted" } else { "held" };
        json!({
            "id": id,
            "from": from,
            "to": to,
            "asset": asset,
            "amount": amount,
            "day": day,
            "status": status,
        })
    }
}

impl Charges {
    pub fn new(days: &[Day]) -> Self {
        Self {
            random: Random::seeded(),
            open_days: days.to_vec(),
            current: Vec::new(),
            counts: Counts::default(),
        }
    }

    /// Edits of different records, for `record apply`.
    pub fn edits(&mut self, count: usize) -> Vec<Value> {
        let mut written = Vec::new();
        let mut edits = Vec::new();
        for _ in 0..count {
            let earlier = if self.random.below(2) == 0 { self.take_open() } else { None };
            match earlier {
                None => {
                    let charge = self.generate();
                    self.counts.created += 1;
                    edits.push(json!({"type": "charge", "create": charge.content()}));
                    written.push(charge);
                }
                Some(charge) if self.random.below(3) == 0 => {
                    self.counts.cancelled += 1;
                    edits.push(json!({"type": "charge", "key": charge.id, "cancel": true}));
                }
                Some(charge) => {
                    let charge = self.amend(charge);
                    self.counts.amended += 1;
                    edits
                        .push(json!({"type": "charge", "key": charge.id, "set": charge.content()}));
                    written.push(charge);
                }
            }
        }
        self.current.extend(written);
        edits
    }

    fn take_open(&mut self) -> Option<Charge> {
        let index = self.random.below(self.current.len().max(1));
        self.open_days
            .contains(&self.current.get(index)?.day)
            .then(|| self.current.swap_remove(index))
    }

    fn generate(&mut self) -> Charge {
        let random = &mut self.random;
        let day = *random.choose(&self.open_days);
        Charge {
            id: format!("C-{}", self.counts.created),
            from: ACCOUNTS[random.below(3)],
            to: ACCOUNTS[random.below(ACCOUNTS.len())],
            asset: ASSETS[random.below(ASSETS.len())],
            amount: format!(
                "{}{}.{:02}",
                random.choose(&["", "-"]),
                1 + random.below(5_000),
                random.below(100)
            ),
            day,
            posted: (random.below(4) > 0).then_some(day),
        }
    }

    fn amend(&mut self, old: Charge) -> Charge {
        let new = self.generate();
        let posted = old.posted.and(Some(new.day));
        match self.random.below(3) {
            0 if new.amount != old.amount => Charge { amount: new.amount, ..old },
            1 if new.day != old.day => Charge { day: new.day, posted, ..old },
            _ => Charge { id: old.id, posted, ..new },
        }
    }

    pub fn close(&mut self, through: Day) {
        self.open_days.retain(|day| *day > through);
    }

    pub fn post_held(&mut self) {
        let first_open = self.open_days[0];
        for charge in self.current.iter_mut().filter(|charge| charge.posted.is_none()) {
            self.counts.deferred += usize::from(charge.day < first_open);
            charge.posted = Some(charge.day.max(first_open));
        }
    }

    /// In hledger's format, with the accounts `ACCOUNT:ASSET`. It infers the payer's amount.
    pub fn journal(&self) -> String {
        let entry = |Charge { id, from, to, asset, amount, posted, .. }: &Charge| {
            posted.map(|day| {
                format!("{day} {id}\n    {to}:{asset}  {amount}\n    {from}:{asset}\n\n")
            })
        };
        self.current.iter().filter_map(entry).collect()
    }
}
