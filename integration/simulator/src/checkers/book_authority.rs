//! The part of promise 2 about a book's authority: it was there from the start, it signs all its
//! acts, and nobody else takes from a frozen account.

use crate::{
    model::{Commit, Fields, Model, Movement, Record},
    violation::{Promise::Consent, Violation},
};

/// For the movements of one transaction.
pub fn check_freezes(movements: &[Movement], model: &Model) -> Option<Violation> {
    let account = model.balances.frozen_payer(movements)?;
    Some(
        Consent.violation(
            "a frozen account loses by a move that is not forced",
            format!("{account:?}"),
        ),
    )
}

pub fn check_revision(record: &Record, model: &Model) -> Option<Violation> {
    let origin = &record.current().origin;
    let transition = record.last_transition();
    let only_releases = record.current().is_cancelled
        && transition.change().values().all(|change| change.posted == 0);
    let mut books = transition.controlled_books();
    // A removed authority need not sign that.
    books.retain(|book| {
        !only_releases || origin.definitions.is_authorised(book, &model.everybody())
    });
    let book =
        books.iter().find(|book| !origin.definitions.is_authorised(book, &origin.signers))?;
    Some(Consent.violation(
        "a control or a forced move lacks the authority",
        format!("{} in {book}", record.name),
    ))
}

/// Only an issuer or an authority hands over its own power, and no book gains one.
pub fn check_book_change(name: &str, commit: &Commit, model: &Model) -> Option<Violation> {
    let former = model.former_definitions();
    let after = &model.definitions.books[name];
    if let Some(flaw) = former.flaw_of_book_options(name, after) {
        return Some(
            Consent
                .violation("a book has an option that it must not have", format!("{name}: {flaw}")),
        );
    }
    let before = former.books.get(name)?;
    let signers = &commit.origin.signers;
    let summary = match &before.issue {
        _ if before.authority != after.authority && !former.is_authorised(name, signers) => {
            "an authority is replaced without its signature"
        }
        _ if before.issue == after.issue => return None,
        None => "a book without an issuer gets one",
        Some(issuer) if !issuer.is_met(signers, &Fields::default()) => {
            "an issuer is replaced without its signature"
        }
        _ => return None,
    };
    Some(Consent.violation(summary, name))
}

pub fn check_closing(commit: &Commit, model: &Model) -> Option<Violation> {
    let book = commit.operation["change"]["close_book"]["name"].as_str()?;
    let through = &model.definitions.closed[book];
    let former = model.former_definitions();
    let summary = if !former.is_authorised(book, &commit.origin.signers) {
        "a book is closed without its authority"
    } else if !former.is_dated(book)
        || former.is_closed(book, through)
        || *through >= commit.origin.day
    {
        "a day is closed that is not both open and past"
    } else {
        return None;
    };
    Some(Consent.violation(summary, format!("{through} in {book}")))
}
