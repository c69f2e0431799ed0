//! `minidlt book check`: reports what a node has found in checking the keepers of private books.

use std::{
    io::Write as _,
    time::{Duration, Instant},
};

use minidlt_client::{ClientError, NodeClient, Progress as _, counted, time::parse_duration};
use minidlt_protocol::{
    bookkeeping::{RestatedAccounts, SkippedRoots, UncheckedDecision},
    types::{Name, RulesVersion},
};
use minidlt_wire::{BookGaps, PrivateBook, ProblemKind};
use serde_json::json;
use tokio::time::sleep;

use crate::{failure::Failure, flags::connect::ConnectNode, progress::Meter, say};

const POLL_EVERY: Duration = Duration::from_millis(200);

/// Check the keeper of a private book against your organisation's records
///
/// Your node recomputes the balances after each of the keeper's decisions. This waits until it is up to date, and exits
/// with 1 if it found a difference, or lacks a record or an extract to check. The keeper and a reader of all records
/// check the whole book; a party checks its own accounts.
#[derive(Debug, clap::Args)]
pub struct BookCheck {
    #[command(flatten)]
    connect: ConnectNode,
    /// The book's name [default: all private books]
    book: Option<Name>,
    /// Give up if the node makes no progress for this long
    #[arg(long, default_value = "60s", value_parser = parse_duration)]
    timeout: Duration,
    /// Print each book as one line of JSON
    #[arg(long)]
    json: bool,
}

impl BookCheck {
    pub async fn run(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        let (node, mut meter) = (session.own_node().await?, Meter::new("decisions"));
        let books = self.wait(&node, &mut meter).await;
        meter.finish();
        let books = books?;
        match &self.book {
            _ if !books.is_empty() => {}
            Some(name) => {
                let what = format!("there is no private book {name}; see minidlt book list");
                return Err(Failure::failed(ClientError::Usage(what)));
            }
            None => say::note("there are no private books"),
        }
        let rules = node.status().await?.rules.version;
        let mut lines = Vec::new();
        for book in &books {
            let gaps = match node.book_gaps(&book.name).await {
                // A node of release 0.4.0 has no such route.
                Err(error) if error.is(ProblemKind::NotFound) => BookGaps::default(),
                gaps => gaps?,
            };
            if self.json {
                let mut line = json!(book);
                if gaps != BookGaps::default() {
                    line["gaps"] = json!(gaps);
                }
                lines.push(line.to_string());
            } else {
                lines.push(told(book, &gaps, &session.user.identity.organisation));
                lines.extend(gap_lines(book, &gaps, rules));
            }
        }
        let printed = lines.iter().try_for_each(|line| writeln!(say::out(), "{line}"));
        let failed = |what| Err(Failure::failed(ClientError::Usage(what)));
        if let Some(PrivateBook { name, keeper, .. }) = books.iter().find(|book| book.difference.is_some()) {
            return failed(format!("book {name} differs from its records; stop using it, and ask {keeper} to explain"));
        }
        match books.iter().find(|book| book.behind > 0) {
            Some(PrivateBook { name, .. }) => failed(format!(
                "the check of book {name} makes no progress; the node may lack records: see minidlt status"
            )),
            None => Ok(printed?),
        }
    }

    /// Returns the books when the node has checked all decisions, or makes no progress.
    async fn wait(&self, node: &NodeClient, meter: &mut Meter) -> Result<Vec<PrivateBook>, ClientError> {
        let (mut most, mut last, mut changed) = (0, None, Instant::now());
        loop {
            let mut books = node.status().await?.books;
            books.retain(|book| self.book.as_ref().is_none_or(|name| *name == book.name));
            let left = books.iter().map(|book| book.behind).max().unwrap_or(0);
            if last.replace(left).is_some_and(|last| left < last) {
                changed = Instant::now();
            }
            if left == 0 || changed.elapsed() > self.timeout {
                return Ok(books);
            }
            most = left.max(most);
            meter.update(most - left, most, "checked");
            sleep(POLL_EVERY).await;
        }
    }
}

/// What the node lacks of a book, the most serious first, and what was restated.
pub fn gap_lines(
    PrivateBook { name, keeper, .. }: &PrivateBook,
    BookGaps { blocked, unchecked, restatements, skipped_roots, .. }: &BookGaps,
    rules: RulesVersion,
) -> impl Iterator<Item = String> {
    let blocked = blocked.iter().map(move |gap| format!("{gap}; {}", gap.remedy(name, keeper, rules)));
    let unchecked = unchecked.iter().map(|UncheckedDecision { decision, height, records, .. }| {
        let ids = Vec::from_iter(records.iter().map(ToString::to_string)).join(", ");
        let lack =
            if ids.is_empty() { "an extract".into() } else { format!("{}: {ids}", counted(records.len(), "record")) };
        format!("decision {decision} in block {height} is not checked: this node lacks {lack}")
    });
    let restated = restatements.iter().map(|RestatedAccounts { organisation, transaction, height, .. }| {
        format!("the accounts of {organisation} were restated in block {height}, by transaction {transaction}")
    });
    let skipped = skipped_roots.iter().map(|SkippedRoots { organisation, decisions, first, last, .. }| {
        let decisions = counted(*decisions, "decision");
        format!(
            "the keeper's balances of {organisation} cannot be checked in {decisions} of blocks {first} to {last}, \
             because they were restated later; do not rely on proofs from those blocks"
        )
    });
    blocked.chain(unchecked).chain(skipped).chain(restated).map(move |line| format!("{name}: {line}"))
}

fn told(
    PrivateBook { name, keeper, whole, behind, checked, from_extracts, difference, .. }: &PrivateBook,
    gaps: &BookGaps,
    own: &Name,
) -> String {
    if !*whole && checked + from_extracts + behind == 0 && difference.is_none() && gaps.skipped_roots.is_empty() {
        return format!("{name}: nothing to check: no decision of {keeper} concerns {own}");
    }
    let scope = if *whole { "the whole book".into() } else { format!("only the accounts of {own}") };
    let mut line = format!("{name}: checked {scope} in {} of {keeper}", counted(checked + from_extracts, "decision"));
    line.extend((*from_extracts > 0).then(|| format!(", {from_extracts} without their records, which are purged")));
    line.extend((*behind > 0).then(|| format!(", {behind} not yet")));
    difference.as_ref().map_or(format!("{line}: no difference"), |it| format!("{line}: DIFFERENCE: {it}"))
}
