//! Tells a signer what edits make their organisation pay and receive.

use std::collections::BTreeMap;

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    books::{Moves, Transfer},
    keyed::{Edit, EditRefusal},
    registry::{KeyRules, Phase, organisation_of},
};
use serde::Serialize;

use crate::host::KeyedTypes;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Payment {
    /// `pay`, `receive`, `reserve`, `release`, or `issue`.
    pub kind: &'static str,
    pub book: Name,
    pub account: String,
    pub asset: String,
    pub amount: Decimal,
    /// The state in which it happens, unless that is now.
    pub upon: Option<String>,
    pub text: String,
}

/// The sums for the accounts of `organisation`, and all issues. `author` is the organisation that made the edits.
pub fn payments<'a>(
    edits: impl IntoIterator<Item = &'a Edit>,
    author: &Name,
    organisation: &Name,
    types: &KeyedTypes,
) -> Result<Vec<Payment>, EditRefusal> {
    let mut sums = BTreeMap::<_, Decimal>::new();
    for edit in edits {
        let Some(rules) = types.get(&edit.record_type).filter(|rules| !rules.moves.is_empty()) else { continue };
        let [before, after] = Moves::of_edit(rules, edit, author)?;
        let upon = posting_state(rules, edit).filter(|_| after.phase != Phase::Posted);
        let now = after.since(&before)?.into_iter().map(|transfer| (None, transfer));
        let later = after.transfers.into_iter().filter(|_| upon.is_some()).map(|transfer| (upon, transfer));
        for (upon, Transfer { book, asset, from, to, amount, reserved }) in now.chain(later) {
            let issued_to = to.clone().filter(|_| from.is_none());
            let [from, to] = [from, to].map(|it| it.filter(|it| organisation_of(it).as_ref() == Some(organisation)));
            let released = if amount > Decimal::ZERO { Decimal::ZERO } else { -reserved };
            let of_payer = [("pay", amount), ("receive", -amount), ("reserve", reserved), ("release", released)];
            let others = [(&to, ("receive", amount)), (&to, ("pay", -amount)), (&issued_to, ("issue", amount))];
            for (account, (kind, amount)) in of_payer.map(|it| (&from, it)).into_iter().chain(others) {
                if let Some(account) = account.clone().filter(|_| amount > Decimal::ZERO) {
                    let sum = sums.entry((upon.cloned(), kind, book.clone(), account, asset.clone())).or_default();
                    *sum = sum.checked_add(amount).map_err(|_| EditRefusal::Overflow(book.clone()))?;
                }
            }
        }
    }
    let all = sums.into_iter().map(|((upon, kind, book, account, asset), amount)| {
        let verb = if kind == "issue" { "is issued".into() } else { format!("{kind}s") };
        let when = upon.as_ref().map_or("now".into(), |state| format!("upon '{state}'"));
        let text = format!("{account} {verb} {} of {asset} (book {book}) {when}", amount.grouped());
        Payment { kind, book, account, asset, amount, upon, text }
    });
    Ok(all.collect())
}

/// A posted state that steps can reach after an edit.
fn posting_state<'a>(rules: &'a KeyRules, edit: &Edit) -> Option<&'a String> {
    let (states, content) = (rules.states.as_ref()?, edit.content.as_ref()?.to_json().ok()?);
    let mut reached = vec![content[&states.field].as_str()?];
    loop {
        let step = rules.steps().find(|step| reached.contains(&&*step.from) && !reached.contains(&&*step.to))?;
        if states.posted.contains(&step.to) {
            return Some(&step.to);
        }
        reached.push(&step.to);
    }
}
