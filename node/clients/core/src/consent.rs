//! Keeps a run over a filter from agreeing to pay or issue. Any member can write a record that the filter selects, and
//! the user has seen none of them.
//!
//! Agreeing only to receive loses nothing, and neither does a step after which the moves can never count.

use std::collections::BTreeSet;

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    books::Transfer,
    keyed::Edit,
    registry::{Phase, Policy, organisation_of},
    rows::Record,
};
use serde::Deserialize as _;
use serde_json::Value;

use crate::{
    catalog::EditMoves,
    currency,
    error::{Error, Reason, Result},
    host::Host,
    states::later_states,
};

/// The kind of the error for a record that is skipped because its user has not agreed to it.
pub const CONSENT_REQUIRED: &str = "consent-required";

#[derive(Debug, Clone)]
pub struct ConsentGuard {
    own: Name,
    /// The books whose `issue` the signers may meet.
    issued_books: BTreeSet<Name>,
}

impl ConsentGuard {
    /// Endorsers may belong to any organisation.
    pub async fn read<H: Host>(host: &H, own: &Name, has_endorsers: bool) -> Result<Self, H::Error> {
        let mut issued_books = BTreeSet::new();
        for book in host.get("/v1/books").await?["books"].as_array().into_iter().flatten() {
            let unreadable = |_| Error::Node("a book that cannot be read");
            let issuer = Option::<Policy>::deserialize(&book["issue"]).map_err(unreadable)?;
            if issuer.is_some_and(|issuer| has_endorsers || may_ask(&issuer, &Value::Null, own)) {
                issued_books.insert(Name::deserialize(&book["name"]).map_err(unreadable)?);
            }
        }
        Ok(Self { own: own.clone(), issued_books })
    }

    /// Why an edit of this record must not be signed unasked.
    pub(crate) fn objection(&self, edit: &Edit, moves: &EditMoves<'_>, record: &Record) -> Option<Reason> {
        let obligations =
            Vec::from_iter(self.new_obligations(edit, moves, record).into_iter().map(describe)).join(", ");
        let detail = || format!("you have not agreed that {obligations}; to agree, give the option consent");
        (!obligations.is_empty()).then(|| Reason::refused(CONSENT_REQUIRED, detail()))
    }

    /// The payments and issues to which the signers of an edit would agree for the first time.
    fn new_obligations<'a>(&self, edit: &Edit, moves: &'a EditMoves<'_>, record: &Record) -> Vec<&'a Transfer> {
        let Some(consent) = &edit.consent else { return vec![] };
        let EditMoves { rules, before, after, .. } = moves;
        let counts = |state: &String| rules.states.as_ref().is_some_and(|states| states.phase(state) != Phase::Idle);
        if after.phase == Phase::Idle && !later_states(rules, edit).into_iter().any(counts) {
            return vec![];
        }
        let earlier = consent.before.as_ref().filter(|earlier| earlier.terms == consent.after.terms);
        let has_consented = |party: &Name| earlier.is_some_and(|earlier| earlier.parties.contains(party));
        // A record's consent lists only the owners of accounts, so an issuer needs other evidence.
        let knows_issues =
            before.phase == Phase::Posted || record.author.organisation == self.own || has_consented(&self.own);
        let has_same_moves = before.transfers == after.transfers;
        let is_new = |transfer: &Transfer| match transfer.from.as_deref().and_then(organisation_of) {
            Some(payer) => consent.after.parties.contains(&payer) && !(has_same_moves && has_consented(&payer)),
            None => self.issued_books.contains(&transfer.book) && !(has_same_moves && knows_issues),
        };
        after.transfers.iter().filter(|transfer| transfer.amount > Decimal::ZERO && is_new(transfer)).collect()
    }
}

fn describe(Transfer { book, asset, from, to, amount, .. }: &Transfer) -> String {
    let amount = format!("{} of {asset} (book {book})", currency::shown(*amount, asset));
    let receiver = to.as_ref().map(|to| format!(" to {to}")).unwrap_or_default();
    match from {
        Some(payer) => format!("{payer} pays {amount}{receiver}"),
        None => format!("{amount} is issued{receiver}"),
    }
}

/// Whether a policy may ask for a signature of this organisation.
pub(crate) fn may_ask(policy: &Policy, content: &Value, own: &Name) -> bool {
    match policy {
        Policy::Majority { .. } => true,
        Policy::Leaf { organisation, .. } | Policy::Several { organisation, .. } => organisation == own,
        Policy::Named { organisation_in, .. } | Policy::SeveralNamed { organisation_in, .. } => {
            content.pointer(organisation_in).and_then(Value::as_str).and_then(organisation_of).as_ref() == Some(own)
        }
        _ => policy.parts().iter().any(|part| may_ask(part, content, own)),
    }
}
