//! What a client reports is what its transactions do: who pays, what is issued, and which party is
//! left out.

use std::collections::BTreeMap;

use serde_json::Value;

use super::command::{Command, SignedRevision};
use crate::{
    coverage::{give_up, judge},
    history::Action,
    model::{Account, Amount, Fields, Model, Org, organisations},
    violation::{Promise, Violation},
    world::World,
};

const REPORTS: &str = "intent: reports";

/// What some revisions do at once, as far as one organisation must be told.
#[derive(Default)]
struct Effects {
    /// The change of each of its accounts.
    posted: BTreeMap<Account, Amount>,
    /// What each of its accounts reserves.
    reserved: BTreeMap<Account, Amount>,
    /// What is created of each asset, whoever gets it. The accounts have no names.
    issued: BTreeMap<Account, Amount>,
}

pub fn check(command: &Command, world: &World, model: &Model) -> Option<Violation> {
    let log = &world.last_client;
    let report = log.report.as_ref()?;
    let is_run = command.choice.is_some();
    if log.sent.is_empty() || (!is_run && log.previews.is_empty()) {
        return None;
    }

    let revisions = command.committed_revisions(world, model);
    if let Some(reason) = obstacle(command, &revisions, world) {
        give_up(REPORTS, reason);
        return None;
    }
    judge(REPORTS);

    if is_run {
        return check_payments(command.own, report, &revisions);
    }
    if matches!(command.action, Action::Load(_))
        && let Some(violation) = check_outsiders(log.previews.get(&command.own)?, &revisions, model)
    {
        return Some(violation);
    }
    log.previews.iter().find_map(|(reader, preview)| check_payments(*reader, preview, &revisions))
}

/// Returns why a report need not equal what is committed now.
fn obstacle(
    command: &Command,
    revisions: &[SignedRevision<'_>],
    world: &World,
) -> Option<&'static str> {
    if revisions.iter().any(|revision| revision.after.replaces != revision.index) {
        return Some("a dishonest keeper has accepted a stale edit");
    }
    // A run of steps reports what has happened, and all others what is to happen.
    if matches!(command.action, Action::Run(_)) {
        return None;
    }

    let log = &world.last_client;
    let is_complete =
        log.sent.iter().chain(&log.signed).all(|id| world.network.result_of(id).is_ok());
    let proposals = log.report.iter().filter_map(|report| report["proposals"].as_array()).flatten();
    let is_committed =
        |id: &Value| revisions.iter().any(|revision| *id == revision.after.origin.id);
    if !is_complete || !proposals.into_iter().all(is_committed) {
        return Some("a part is not committed");
    }
    if command.has_rivals && matches!(command.action, Action::Load(_)) {
        return Some("others have changed records since the preview");
    }
    None
}

fn check_payments(
    reader: Org,
    report: &Value,
    revisions: &[SignedRevision<'_>],
) -> Option<Violation> {
    let told = Effects::reported(reader, &report["payments"]);
    let done = Effects::of(reader, revisions);
    let violation = |summary, account: &Account, amount: Amount| {
        let detail = format!(
            "{amount} hundredths of {} in {} {}, but {reader} reads {}",
            account.asset, account.book, account.name, report["payments"]
        );
        Some(Promise::Intent.violation(summary, detail))
    };

    for account in done.posted.keys().chain(told.posted.keys()) {
        let amount = amount_of(&done.posted, account);
        if amount != amount_of(&told.posted, account) {
            return violation("a report misstates a payment", account, amount);
        }
    }

    // Reports do not net these against what is released or destroyed, so they may say more.
    for (account, amount) in &done.reserved {
        if *amount > amount_of(&told.reserved, account) {
            return violation("a report omits a reservation", account, *amount);
        }
    }
    for (account, amount) in &done.issued {
        if *amount > amount_of(&told.issued, account) {
            return violation("a report omits an issue", account, *amount);
        }
    }
    None
}

fn amount_of(amounts: &BTreeMap<Account, Amount>, account: &Account) -> Amount {
    amounts.get(account).copied().unwrap_or_default()
}

impl Effects {
    fn of(reader: Org, revisions: &[SignedRevision<'_>]) -> Self {
        let mut effects = Self::default();
        for (route, flow) in revisions.iter().flat_map(|revision| revision.transition().change()) {
            if route.is_control() {
                continue;
            }

            for (account, change) in route.sides(flow) {
                if account.name.is_empty() {
                    // Every signer reads of a forced amount that comes back, as a refund.
                    if !route.is_forced {
                        *effects.issued.entry(account).or_default() += change.posted;
                    }
                } else if Org::of(&account.name) == Some(reader) {
                    *effects.posted.entry(account.clone()).or_default() += change.posted;
                    *effects.reserved.entry(account).or_default() += change.reserved;
                }
            }
        }
        effects
    }

    fn reported(reader: Org, payments: &Value) -> Self {
        let mut effects = Self::default();
        let payments = payments.as_array().into_iter().flatten();

        for payment in payments.filter(|payment| payment["upon"].is_null()) {
            let text = |field: &str| payment[field].as_str().unwrap_or_default().to_owned();
            let account =
                Account { book: text("book"), name: text("account"), asset: text("asset") };
            let number = payment["amount"].to_string();
            let amount = Fields::default().amount(number.trim_matches('"')).unwrap_or_default();

            let is_own = Org::of(&account.name) == Some(reader);
            match text("kind").as_str() {
                "issue" => {
                    let outstanding = Account { name: String::new(), ..account };
                    *effects.issued.entry(outstanding).or_default() += amount;
                }
                "receive" | "forced-refund" if is_own => {
                    *effects.posted.entry(account).or_default() += amount;
                }
                "pay" | "forced-pay" if is_own => {
                    *effects.posted.entry(account).or_default() -= amount;
                }
                "reserve" | "forced-reserve" if is_own => {
                    *effects.reserved.entry(account).or_default() += amount;
                }
                _ => {}
            }
        }
        effects
    }
}

/// A preview names each member that a new private record names as a holder or signer, and does not
/// reach.
fn check_outsiders(
    preview: &Value,
    revisions: &[SignedRevision<'_>],
    model: &Model,
) -> Option<Violation> {
    let told = organisations(&preview["outsiders"]);

    for revision in revisions.iter().filter(|revision| revision.before.is_none()) {
        let Some(custody) = &revision.after.private else { continue };
        let fields = revision.terms().party_fields().into_iter();
        let names = fields.filter_map(|field| revision.after.content.0.get(field)?.as_str());

        // Without moves, a sub-account names no organisation.
        let has_accounts = !revision.terms().keyed.moves.is_empty();
        for party in names.filter(|name| has_accounts || !name.contains('/')).filter_map(Org::of) {
            let is_reached = custody.holders.contains(&party) || custody.readers.contains(&party);
            if !is_reached && model.is_member(party) && !told.contains(&party) {
                return revision.violation("a report omits a party that is left out");
            }
        }
    }

    let is_reached_by_all = |party: &Org| {
        revisions.iter().all(|revision| {
            revision.after.private.as_ref().is_none_or(|custody| custody.holders.contains(party))
        })
    };
    if told.iter().any(is_reached_by_all) {
        return revisions.first()?.violation("a report calls a holder an outsider");
    }
    None
}
