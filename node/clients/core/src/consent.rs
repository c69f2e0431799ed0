//! Keeps a run over a filter from agreeing to pay or issue, or from signing as an authority. Any
//! member can write a record that the filter selects, and the user has seen none of them.
//!
//! Agreeing only to receive loses nothing, and neither does a step after which the moves can never
//! count.

use std::collections::BTreeSet;

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    api::rows::Record,
    books::Transfer,
    keyed::Edit,
    registry::{Control, Phase, Policy, organisation_of},
};
use serde_json::Value;

use crate::{
    authority::BookSigners,
    catalog::EditMoves,
    currency,
    effects::effects,
    error::{Reason, Result},
    host::Host,
    states::later_states,
};

/// The kind of the error for a record that is skipped because its user has not agreed to it.
pub const CONSENT_REQUIRED: &str = "consent-required";

#[derive(Debug, Clone)]
pub struct ConsentGuard {
    own: Name,
    /// The books whose issuer the signers may be.
    issued_books: BTreeSet<Name>,
    /// The same for the authority.
    governed_books: BTreeSet<Name>,
}

impl ConsentGuard {
    /// Endorsers may belong to any organisation.
    pub async fn read<H: Host>(
        host: &H,
        own: &Name,
        has_endorsers: bool,
    ) -> Result<Self, H::Error> {
        let books = BookSigners::fetch_all(host).await?;
        let may_meet = |policy: &Policy| has_endorsers || may_ask(policy, &Value::Null, own);
        let issued = books.iter().filter(|book| book.issuer().is_some_and(may_meet));
        let governed = books.iter().filter(|book| book.authority.as_ref().is_some_and(may_meet));
        Ok(Self {
            own: own.clone(),
            issued_books: issued.map(|book| book.name.clone()).collect(),
            governed_books: governed.map(|book| book.name.clone()).collect(),
        })
    }

    /// Why an edit of this record must not be signed unasked.
    pub(crate) fn objection(
        &self,
        edit: &Edit,
        moves: &EditMoves<'_>,
        record: &Record,
    ) -> Option<Reason> {
        let transfers = self.new_obligations(edit, moves, record);
        let obligations = transfers
            .into_iter()
            .map(|transfer| describe(transfer, &self.own))
            .collect::<Vec<_>>()
            .join(", ");
        let detail =
            || format!("you have not agreed that {obligations}; to agree, give the option consent");
        (!obligations.is_empty()).then(|| Reason::refused(CONSENT_REQUIRED, detail()))
    }

    /// The transfers to which the signers of an edit would agree for the first time.
    fn new_obligations<'a>(
        &self,
        edit: &Edit,
        moves: &'a EditMoves<'_>,
        record: &Record,
    ) -> Vec<&'a Transfer> {
        let Some(consent) = &edit.consent else { return vec![] };
        let EditMoves { rules, before, after, .. } = moves;
        let counts = |state: &String| {
            rules.states.as_ref().is_some_and(|states| states.phase(state) != Phase::Idle)
        };
        if after.phase == Phase::Idle && !later_states(rules, edit).into_iter().any(counts) {
            return vec![];
        }
        let earlier =
            consent.before.as_ref().filter(|earlier| earlier.terms == consent.after.terms);
        let has_consented =
            |party: &Name| earlier.is_some_and(|earlier| earlier.parties.contains(party));
        // A record's consent lists only the owners of accounts, so an issuer or authority needs
        // other evidence.
        let knows_record = before.phase == Phase::Posted
            || record.author.organisation == self.own
            || has_consented(&self.own);
        let has_same_moves = before.transfers == after.transfers;
        let is_new = |transfer: &Transfer| match transfer
            .consenting_payer()
            .and_then(organisation_of)
        {
            Some(payer) => {
                consent.after.parties.contains(&payer) && !(has_same_moves && has_consented(&payer))
            }
            // The authority has signed for the reservation.
            None if transfer.is_forced() && before.phase == Phase::Pending && has_same_moves => {
                false
            }
            None => self.may_authorise(transfer) && !(has_same_moves && knows_record),
        };
        after
            .transfers
            .iter()
            .filter(|transfer| transfer.amount > Decimal::ZERO && is_new(transfer))
            .collect()
    }

    /// Whether the signers may be the issuer or the authority that a transfer needs.
    fn may_authorise(&self, transfer: &Transfer) -> bool {
        let needs_issuer = transfer.is_issue() || transfer.control() == Some(Control::Limit);
        (needs_issuer && self.issued_books.contains(&transfer.book))
            || (transfer.needs_authority() && self.governed_books.contains(&transfer.book))
    }
}

fn describe(transfer: &Transfer, own: &Name) -> String {
    let Transfer { book, asset, from, to, amount, .. } = transfer;
    if transfer.control().is_some() {
        return effects(transfer, own).map(|effect| effect.text()).collect();
    }
    let amount = format!("{} of {asset} (book {book})", currency::shown(*amount, asset));
    let receiver = to.as_ref().map(|to| format!(" to {to}")).unwrap_or_default();
    match from {
        Some(payer) if transfer.is_forced() => {
            format!("{payer} is forced to pay {amount}{receiver}")
        }
        Some(payer) => format!("{payer} pays {amount}{receiver}"),
        None => format!("{amount} is issued{receiver}"),
    }
}

/// Whether a policy may ask for a signature of this organisation.
pub(crate) fn may_ask(policy: &Policy, content: &Value, own: &Name) -> bool {
    match policy {
        Policy::Majority { .. } => true,
        Policy::Leaf { organisation, .. } | Policy::Several { organisation, .. } => {
            organisation == own
        }
        Policy::Named { organisation_in, .. } | Policy::SeveralNamed { organisation_in, .. } => {
            content
                .pointer(organisation_in)
                .and_then(Value::as_str)
                .and_then(organisation_of)
                .as_ref()
                == Some(own)
        }
        _ => policy.parts().iter().any(|part| may_ask(part, content, own)),
    }
}
