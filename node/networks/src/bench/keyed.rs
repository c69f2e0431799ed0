//! Records with a key as the load of the bench: `--keyed` and `--moves`.
//!
//! Each record is new. Its key is made from its number and from a series that no earlier run on the
//! network has used.

use std::{
    cell::RefCell,
    fs, iter,
    path::Path,
    pin::pin,
    time::{Duration, Instant},
};

use futures_util::{StreamExt as _, stream};
use minidlt_client_base::{NodeClient, Notices, time::now};
use minidlt_protocol::{
    day::Day,
    governance::{Change, SetBook, SetRecordType},
    keyed::{Edit, EditConsent, RecordConsent},
    limits::MAX_BATCH_RECORDS,
    registry::{Book, Check, Control, EntryKey, KeyRules, Move, Policy, Privacy, Role},
    transaction::{Content, Operation},
    types::{Height, Name},
};
use minidlt_wire::{LinksQuery, ProblemKind, Record, RecordQuery};
use serde_json::{Value, json};

use super::{
    commit::{all_reach, commit, succeed},
    error::BenchError,
    plan::{Keyed, TRADER},
    private,
    sample::{Outcome, Sample},
    trade::{CHECKS, trade},
    users::Users,
};

const TYPE: &str = "bench-trade";
const KEY_FIELD: &str = "reference";
/// Records in one transaction that fills the ledger, and such transactions under way.
const FILL_RECORDS: usize = MAX_BATCH_RECORDS;
const FILL_UNDER_WAY: usize = 8;
const PROGRESS_EVERY: Duration = Duration::from_secs(5);
/// A trial ends with the first round that takes so long, or has so many records.
const TRIAL_TIME: Duration = Duration::from_millis(500);
const MAX_TRIAL_RECORDS: usize = 64 * FILL_RECORDS;
/// Records that are read after the load.
const READS: usize = 2_000;
/// A basket names some of these, so that they have links.
const BASKET_TYPE: &str = "bench-basket";
const BASKET_FIELD: &str = "trades";
const BASKET_TRADES: usize = 5;
/// Also the name of its only asset.
const BOOK: &str = "bench-bonds";
const ISSUE_TYPE: &str = "bench-issue";
/// What each account is issued, or may owe: more than any run can spend.
const FUNDS: u64 = 100_000_000_000;
/// Value dates are spread over so many days before today.
const PAST_DAYS: usize = 30;

/// How long each request took.
#[derive(Debug, Default)]
pub struct Reads {
    pub by_key: Vec<Duration>,
    pub links: Vec<Duration>,
}

/// The records of one run. Those that fill the ledger have the first numbers.
#[derive(Debug, Clone)]
pub struct Series {
    record_type: Name,
    basket_type: Name,
    issue_type: Name,
    book: Name,
    /// Empty if the records are public.
    holders: Vec<Name>,
    /// The trader's organisation. It owns all accounts, so a move needs one signature, as other
    /// records do.
    organisation: Name,
    /// Empty unless the book is dated.
    days: Vec<Day>,
    id: usize,
    keyed: Keyed,
}

impl Series {
    /// Sets the book and the record types, unless an earlier run on this network did, and finds a
    /// series that is free.
    pub async fn begin(
        keyed: Keyed,
        directory: &Path,
        node: &NodeClient,
        notices: &Notices,
    ) -> Result<Self, BenchError> {
        // Separate types, so that different runs can share a network.
        let variant =
            [if keyed.dated { "-dated" } else { "" }, if keyed.private { "-private" } else { "" }]
                .concat();
        let suffix = [
            if keyed.checks { "-checked" } else { "" },
            keyed.accounts.map_or("", |_| "-moves"),
            &variant,
        ]
        .concat();
        let [issue_type, book] = [ISSUE_TYPE, BOOK].map(|stem| name(&format!("{stem}{variant}")));
        let [record_type, basket_type] =
            [TYPE, BASKET_TYPE].map(|stem| name(&format!("{stem}{suffix}")));

        let mut users = Users::of(directory.to_owned(), notices.clone());
        let organisation = users.settings(TRADER)?.identity.organisation.clone();
        let holders = if keyed.private { private::holders(&mut users)? } else { vec![] };
        let past = iter::successors(Day::of(now()).previous(), |day| day.previous());
        let days = if keyed.dated { past.take(PAST_DAYS).collect() } else { vec![] };
        let mut series = Self {
            record_type,
            basket_type,
            issue_type,
            book,
            holders,
            organisation,
            days,
            id: 1,
            keyed,
        };

        for (key, change) in series.definitions() {
            if node.revision(&key).await?.is_none() {
                let change = Operation::Change(change.into());
                commit(&mut users, &admins(directory)?, change, &format!("setting {key}")).await?;
            }
        }

        // The holders of a private type need a shared secret, from which they derive the tags of
        // its keys.
        for record_type in keyed
            .accounts
            .map(|_| &series.issue_type)
            .into_iter()
            .chain([&series.record_type])
            .filter(|_| keyed.private)
        {
            private::agree_on_secret(&mut users, record_type, node).await?;
        }

        while series.find(node, &series.key(0)).await?.is_some() {
            series.id += 1;
        }
        Ok(series)
    }

    /// Returns the changes that define the book and the record types of this run.
    fn definitions(&self) -> Vec<(EntryKey, Change)> {
        let record_type = |name: &Name, keyed, checks| {
            let set =
                SetRecordType::new(name.clone(), Content::from_json(&json!({"type": "object"})));
            let set = SetRecordType { keyed: Some(keyed), tally: self.keyed.tally, checks, ..set };
            (EntryKey::RecordType(name.clone()), Change::SetRecordType(set))
        };
        let check = |rule: &str| Check { rule: rule.into(), message: None, field: None };
        let checks = if self.keyed.checks { CHECKS.map(check).to_vec() } else { vec![] };

        let mut trades = KeyRules { key: vec![KEY_FIELD.into()], ..KeyRules::default() };
        let mut all = Vec::new();
        let baskets = KeyRules {
            references: [(BASKET_FIELD.into(), self.record_type.clone())].into(),
            ..trades.clone()
        };
        let holders = self.holders.iter().map(Name::to_string).collect();
        trades.private = self.keyed.private.then(|| Privacy { holders, ..Privacy::default() });

        if self.keyed.accounts.is_some() {
            let dated = self.keyed.dated;
            let credit = Move {
                asset: Some(BOOK.into()),
                to: Some("/buyer".into()),
                ..Move::new(self.book.clone(), "/volume".into())
            };
            all.push((EntryKey::Book(self.book.clone()), Change::SetBook(self.new_book())));
            trades.moves =
                vec![Move { control: dated.then_some(Control::Limit), ..credit.clone() }];
            all.push(record_type(&self.issue_type, trades.clone(), vec![]));
            trades.moves = vec![Move {
                from: Some("/seller".into()),
                date: dated.then(|| "/date".into()),
                ..credit
            }];
        }

        all.push(record_type(&self.record_type, trades, checks));
        // A public record cannot name a private one.
        all.extend((!self.keyed.private).then(|| record_type(&self.basket_type, baskets, vec![])));
        all
    }

    fn new_book(&self) -> SetBook {
        let member =
            |of: &Name, role: Role| Policy::Leaf { organisation: of.clone(), role: role.into() };
        let book = Book {
            keeper: self.holders.last().cloned(),
            issue: Some(member(&self.organisation, Role::Submitter)),
            authority: self.authority().map(|of| member(of, Role::Admin)),
            dated: self.keyed.dated,
            ..Book::new(0)
        };
        SetBook::new(self.book.clone(), None, book)
    }

    /// Returns the organisation that sets credit limits, if the book is dated. In a private book,
    /// it must be the keeper.
    fn authority(&self) -> Option<&Name> {
        self.keyed.dated.then(|| self.holders.last().unwrap_or(&self.organisation))
    }

    /// Funds the accounts, and commits the records that the ledger is to have before the load.
    pub async fn fill(
        &self,
        directory: &Path,
        nodes: &[NodeClient],
        notices: &Notices,
    ) -> Result<(), BenchError> {
        // An interrupted run may have funded accounts and left its series free, so these keys
        // include the time to stay unique.
        let time = now().millis();
        let issue = |number: usize| {
            let content = json!({
                KEY_FIELD: format!("{time}-{number:07}"),
                "buyer": self.account(number),
                "volume": FUNDS,
            });
            self.create(&self.issue_type, &content)
        };
        let admin = self.authority().map(|of| admin_of(of, directory)).transpose()?;
        self.commit_all(
            self.keyed.accounts.unwrap_or(0),
            issue,
            admin.as_deref(),
            (directory, nodes, notices),
        )
        .await?;

        self.commit_all(
            self.keyed.fill,
            |number| self.trade(number),
            None,
            (directory, nodes, notices),
        )
        .await
    }

    /// Commits rounds of records in the largest batches, each twice as many as the last, and
    /// returns how many the last round committed in a second. They count as part of the fill.
    pub async fn try_rate(
        &mut self,
        directory: &Path,
        nodes: &[NodeClient],
    ) -> Result<f64, BenchError> {
        let unheard = Notices::default();
        let mut count = FILL_RECORDS;
        loop {
            let began = Instant::now();
            let edit = |number| self.trade(self.keyed.fill + number);
            self.commit_all(count, edit, None, (directory, nodes, &unheard)).await?;
            let took = began.elapsed();

            self.keyed.fill += count;
            if took >= TRIAL_TIME || count >= MAX_TRIAL_RECORDS {
                return Ok(count as f64 / took.as_secs_f64());
            }
            count *= 2;
        }
    }

    /// Commits `total` records in concurrent transactions, and waits until all nodes have them.
    /// `edit` makes the record with a given number.
    async fn commit_all(
        &self,
        total: usize,
        edit: impl Fn(usize) -> Edit,
        endorser: Option<&str>,
        (directory, nodes, notices): (&Path, &[NodeClient], &Notices),
    ) -> Result<(), BenchError> {
        let users = RefCell::new(Users::of(directory.to_owned(), notices.clone()));
        let send = async |first: usize| {
            let edits: Vec<_> = (first..(first + FILL_RECORDS).min(total)).map(&edit).collect();
            let count = edits.len();
            let (id, mut bytes) = match nodes.first().filter(|_| self.keyed.private) {
                Some(node) => private::changes(edits, node)
                    .await
                    .and_then(|all| users.borrow_mut().sign_changes(TRADER, &all))?,
                None => {
                    users.borrow_mut().sign(&[TRADER.into()], Operation::Revise(edits), now())?
                }
            };
            if let Some(endorser) = endorser {
                bytes = users.borrow_mut().endorse(endorser, bytes)?;
            }
            Ok::<_, BenchError>((count, succeed(nodes, &id, &bytes, "filling the ledger").await?))
        };

        let mut commits = pin!(
            stream::iter((0..total).step_by(FILL_RECORDS)).map(&send).buffered(FILL_UNDER_WAY)
        );
        let began = Instant::now();
        let mut told = Instant::now();
        let mut done = 0;
        let mut head = Height::GENESIS;
        while let Some((count, height)) = commits.next().await.transpose()? {
            done += count;
            head = head.max(height);
            if told.elapsed() >= PROGRESS_EVERY || done == total {
                let per_s = done as f64 / began.elapsed().as_secs_f64();
                notices.note(format_args!(
                    "filling the ledger: {done} of {total} records, {per_s:.0} a second"
                ));
                told = Instant::now();
            }
        }

        if total > 0 {
            notices.note(format_args!("waiting until all nodes have block {head}"));
        }
        all_reach(nodes, head).await;
        Ok(())
    }

    /// The edits of the load's transaction with this number.
    pub fn edits(&self, number: usize, records: usize) -> Vec<Edit> {
        let first = self.keyed.fill + number * records;
        (first..first + records).map(|number| self.trade(number)).collect()
    }

    /// How many nodes endorse a transaction: one of each holder.
    pub fn endorsers(&self) -> usize {
        self.holders.len()
    }

    /// Reads records from all over the series, one after another and from each node in turn, and
    /// checks their contents. Then it reads their links. `sent` are the transactions of the load,
    /// and `records` is the number of records in each.
    pub async fn read(
        &self,
        users: &mut Users,
        nodes: &[NodeClient],
        sent: &[Sample],
        records: usize,
    ) -> Result<Reads, BenchError> {
        let mut head = Height::GENESIS;
        for node in nodes {
            head = head.max(node.status().await?.height);
        }
        all_reach(nodes, head).await;

        let is_committed = |number: &usize| {
            let of_load =
                number.checked_sub(self.keyed.fill).map(|number| sent[number / records].outcome);
            matches!(of_load, None | Some(Outcome::Committed(_)))
        };
        let count = (self.keyed.fill + sent.len() * records) as u64;
        let numbers = (0..READS)
            .filter_map(|read| scattered(read).checked_rem(count))
            .map(|number| number as usize);
        let numbers: Vec<usize> = numbers.filter(is_committed).collect();

        let mut by_key = Vec::new();
        for (&number, node) in numbers.iter().zip(nodes.iter().cycle()) {
            let key = self.key(number);
            let began = Instant::now();
            let found = self.find(node, &key).await?;
            by_key.push(began.elapsed());
            if found.is_none_or(|found| found.content != Content::from_json(&self.content(number)))
            {
                return Err(BenchError::Unread { url: node.url().to_string(), key });
            }
        }

        Ok(Reads { by_key, links: self.read_links(users, nodes, &numbers).await? })
    }

    /// Commits baskets, which are records that refer to these trades. Then times a request for the
    /// direct links of each basket and each trade.
    async fn read_links(
        &self,
        users: &mut Users,
        nodes: &[NodeClient],
        numbers: &[usize],
    ) -> Result<Vec<Duration>, BenchError> {
        let trades: Vec<String> = numbers.iter().map(|number| self.key(*number)).collect();
        let baskets: Vec<_> = trades
            .chunks(BASKET_TRADES)
            .enumerate()
            .map(|(number, of)| (self.key(number), of))
            .collect();
        if baskets.is_empty() || self.keyed.private {
            return Ok(vec![]);
        }

        let content = |(key, trades): &(String, _)| {
            Content::from_json(&json!({KEY_FIELD: key, BASKET_FIELD: trades}))
        };
        let edits = baskets
            .iter()
            .map(|basket| Edit::create(self.basket_type.clone(), content(basket)))
            .collect();
        commit(users, &[TRADER.into()], Operation::Revise(edits), "making baskets").await?;

        let step = LinksQuery { depth: Some(1), ..LinksQuery::default() };
        let basket_type = &self.basket_type;
        // The first answer of a node waits until its index has the baskets.
        for node in nodes {
            node.record_links(basket_type, &baskets[0].0, &step).await?;
        }

        let records = baskets.iter().map(|(key, _)| (basket_type, key));
        let records = records.chain(trades.iter().map(|key| (&self.record_type, key)));
        let mut times = Vec::new();
        for ((record_type, key), node) in records.zip(nodes.iter().cycle()) {
            let began = Instant::now();
            let found = node.record_links(record_type, key, &step).await?;
            times.push(began.elapsed());
            if found.links.is_empty() {
                return Err(BenchError::Unread { url: node.url().to_string(), key: key.clone() });
            }
        }
        Ok(times)
    }

    async fn find(&self, node: &NodeClient, key: &str) -> Result<Option<Record>, BenchError> {
        match node.record(&self.record_type, key, &RecordQuery::default()).await {
            Err(error) if error.is(ProblemKind::NotFound) => Ok(None),
            found => Ok(Some(found?)),
        }
    }

    fn create(&self, record_type: &Name, content: &Value) -> Edit {
        let is_limit = self.keyed.dated && *record_type == self.issue_type;
        let parties = if is_limit { vec![] } else { vec![self.organisation.clone()] };
        let after = self.keyed.accounts.map(|_| RecordConsent { terms: 0, parties });
        let consent = after.map(|after| Box::new(EditConsent { before: None, after }));
        Edit { consent, ..Edit::create(record_type.clone(), Content::from_json(content)) }
    }

    fn trade(&self, number: usize) -> Edit {
        self.create(&self.record_type, &self.content(number))
    }

    fn account(&self, number: usize) -> String {
        format!("{}/{number:07}", self.organisation)
    }

    fn content(&self, number: usize) -> Value {
        let mut content = trade(number);
        content[KEY_FIELD] = self.key(number).into();
        if let Some(count) = self.keyed.accounts {
            let [one, distance] = [0, 1].map(|side| (scattered(2 * number + side) >> 32) as usize);
            let one = if self.keyed.busy_account { 0 } else { one % count };
            let pair = [one, (one + 1 + distance % (count - 1)) % count];
            content["seller"] = self.account(pair[number % 2]).into();
            content["buyer"] = self.account(pair[1 - number % 2]).into();
        }
        if let Some(day) = number.checked_rem(self.days.len()) {
            content["date"] = json!(self.days[day]);
        }
        content
    }

    fn key(&self, number: usize) -> String {
        if self.keyed.random_keys {
            format!("T{}-{:016x}", self.id, scattered(number))
        } else {
            format!("T{}-{number:08}", self.id)
        }
    }
}

fn name(text: &str) -> Name {
    text.parse().expect("it is a name")
}

/// Maps a number to one that looks random. Each step is reversible, so different numbers give
/// different results.
fn scattered(number: usize) -> u64 {
    let step = |bits: u64| (bits ^ bits >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    step(step(step(number as u64 + 1)))
}

/// The users that `minidlt init` makes to administer the organisations, in the order of their
/// names.
fn admins(directory: &Path) -> Result<Vec<String>, BenchError> {
    let unreadable =
        |reason| BenchError::File { path: directory.to_owned(), action: "be read", reason };
    let names = fs::read_dir(directory)
        .map_err(unreadable)?
        .filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let mut admins: Vec<String> =
        names.filter(|name| name == "admin" || name.starts_with("admin-")).collect();
    admins.sort_unstable();
    Ok(admins)
}

fn admin_of(organisation: &Name, directory: &Path) -> Result<String, BenchError> {
    let mut users = Users::of(directory.to_owned(), Notices::default());
    for admin in admins(directory)? {
        if users.settings(&admin)?.identity.organisation == *organisation {
            return Ok(admin);
        }
    }
    let reason = format!("{} has no admin of {organisation}", directory.display());
    Err(BenchError::Preparing { what: "giving credit limits".into(), reason })
}
