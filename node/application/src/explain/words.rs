//! Policies, moves and books in words.

use std::collections::BTreeSet;

use minidlt_protocol::{
    books::Transfer,
    decimal::Decimal,
    registry::{Book, Check, ComputedField, Control, Move, Policy, RecordType, SignerRole},
    types::Name,
};

use super::sample::Sample;

pub const ANYBODY: &str = "anybody";

type Label<'a> = &'a dyn Fn(&Name) -> String;

fn party(leaf: &Policy, label: Label<'_>) -> Option<String> {
    leaf.organisation().map(label).or_else(|| leaf.pointers().next().map(Into::into))
}

fn policy(stated: &Policy, label: Label<'_>) -> String {
    let nested = |part: &Policy| match part.parts().len() {
        0 | 1 => policy(part, label),
        _ => format!("({})", policy(part, label)),
    };
    let parts: Vec<_> = stated.parts().iter().map(nested).collect();
    let party = party(stated, label).unwrap_or_default();
    match stated {
        Policy::Any { .. } => parts.join(" or "),
        Policy::All { .. } => parts.join(" and "),
        Policy::AtLeast { at_least, .. } => format!("{at_least} of: {}", parts.join(", ")),
        Policy::Majority { majority } => format!("{majority} of a majority"),
        Policy::Named { role, .. } | Policy::Leaf { role, .. } => format!("{role} of {party}"),
        Policy::SeveralNamed { role, count, .. } | Policy::Several { role, count, .. } => {
            format!("{count} × {role} of {party}")
        }
    }
}

/// What all of these policies need, each part once.
pub fn signers(policies: &[&Policy], label: Label<'_>) -> Vec<String> {
    let parts = policies.iter().flat_map(|stated| match stated {
        Policy::All { all } => signers(&all.iter().collect::<Vec<_>>(), label),
        other => vec![policy(other, label)],
    });
    parts.into_iter().collect::<BTreeSet<_>>().into_iter().collect()
}

/// The parties whose people are enough. Nodes sign for anybody, so they protect nobody.
pub fn alone(policies: &[&Policy], label: Label<'_>) -> Vec<String> {
    let is_enough = |only: Option<&String>| {
        let signs = |leaf: &Policy| {
            matches!(leaf.role(), Some(SignerRole::Node(_)))
                || (only.is_some() && party(leaf, label).as_ref() == only)
        };
        policies.iter().all(|policy| policy.is_met_by_leaves(&signs))
    };
    if is_enough(None) {
        return vec![ANYBODY.into()];
    }
    let named = policies.iter().flat_map(|policy| {
        policy.organisations().map(label).chain(policy.pointers().map(Into::into))
    });
    named
        .into_iter()
        .collect::<BTreeSet<_>>()
        .into_iter()
        .filter(|party| is_enough(Some(party)))
        .collect()
}

pub fn transfer(transfer: &Transfer, sample: &Sample) -> String {
    let account = |word: &str, account: &Option<String>| match account {
        Some(account) => format!(
            " {word} {}",
            account.parse().map_or(account.clone(), |name| sample.label(&name))
        ),
        None => String::new(),
    };
    let amounts =
        sample.sources(transfer).into_iter().map(amount).collect::<Vec<_>>().join(" and ");
    let route = account("from", &transfer.from) + &account("to", &transfer.to);
    let is_reversed = transfer.amount < Decimal::ZERO;
    let effect = match transfer.control() {
        Some(Control::Freeze) if is_reversed => {
            format!("unfreezes the account{}", account("of", &transfer.to))
        }
        Some(Control::Freeze) => format!("freezes the account{}", account("of", &transfer.to)),
        Some(_) if is_reversed => format!("ends the credit of {amounts}{route}"),
        Some(_) => format!("gives credit of {amounts}{route}"),
        None if is_reversed => format!("reverses {amounts}{route}"),
        None if transfer.amount == Decimal::ZERO && transfer.reserved > Decimal::ZERO => {
            format!("reserves {amounts}{route}")
        }
        None if transfer.amount == Decimal::ZERO => {
            format!("releases the reservation of {amounts}{route}")
        }
        None if transfer.forced => format!("takes {amounts}{route} by force"),
        None if transfer.from.is_none() => format!("issues {amounts}{route}"),
        None if transfer.to.is_none() => format!("consumes {amounts}{route}"),
        None => format!("pays {amounts}{route}"),
    };
    format!("{effect}, in book {}", transfer.book)
}

fn amount(stated: &Move) -> String {
    let each = stated.each.as_ref().map(|list| format!(" for each of {list}")).unwrap_or_default();
    format!("{} of {}{each}", stated.amount, stated.asset.as_deref().unwrap_or("this record"))
}

pub fn check(check: &Check) -> String {
    let computed = ComputedField::of(check)
        .map(|field| format!("{} is computed as {}", field.name, field.formula));
    computed
        .as_deref()
        .unwrap_or(check.expression())
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

pub fn audience(record_type: &RecordType) -> String {
    let Some(privacy) = record_type.privacy() else { return "all members".into() };
    privacy
        .holders
        .iter()
        .map(String::as_str)
        .chain(privacy.readers.iter().map(Name::as_str))
        .collect::<Vec<_>>()
        .join(", ")
}

pub fn book(name: &Name, book: &Book) -> String {
    let people = |stated: &Policy| policy(stated, &Name::to_string);
    let mut parts = vec![match &book.keeper {
        Some(keeper) => {
            format!("private; {keeper} sees all of it, and nothing moves without its node")
        }
        None => "all members see it".into(),
    }];
    parts.extend(book.issue.iter().map(|issuer| format!("issued by {}", people(issuer))));
    parts.extend(
        book.assets.iter().map(|assets| format!("its assets are records of type {assets}")),
    );
    parts.extend(
        book.authority.as_ref().map(|authority| {
            format!("{} can freeze accounts and take from them", people(authority))
        }),
    );
    format!("book {name}: {}", parts.join("; "))
}
