//! Keeps a run over a filter from agreeing to pay or issue, or from signing as an authority. Any
//! member can write a record that the filter selects, and the user has seen none of them.
//!
//! Agreeing only to receive loses nothing, and neither does a step after which the moves can never
//! count.
//!
//! A run of [steps](crate::steps) sets up the guard, and its survey asks it about each changed row.

use std::collections::BTreeSet;

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    api::rows::Record,
    books::Transfer,
    keyed::{Edit, EditConsent},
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

/// Finds the edits that would bind the signers of a run to something new.
#[derive(Debug, Clone)]
pub struct ConsentGuard {
    /// The user's organisation.
    organisation: Name,
    /// The books whose issuer the signers may be.
    issued_books: BTreeSet<Name>,
    /// The books whose authority the signers may be.
    governed_books: BTreeSet<Name>,
}

impl ConsentGuard {
    /// Reads from a node in which books the signers of a run may have powers.
    pub async fn read<H: Host>(
        host: &H,
        organisation: &Name,
        has_endorsers: bool,
    ) -> Result<Self, H::Error> {
        let books = BookSigners::fetch_all(host).await?;

        // Endorsers may belong to any organisation.
        let may_meet =
            |policy: &Policy| has_endorsers || may_ask(policy, &Value::Null, organisation);

        let mut issued_books = BTreeSet::new();
        let mut governed_books = BTreeSet::new();
        for book in &books {
            if book.issuer().is_some_and(may_meet) {
                issued_books.insert(book.name.clone());
            }
            if book.authority.as_ref().is_some_and(may_meet) {
                governed_books.insert(book.name.clone());
            }
        }

        Ok(Self { organisation: organisation.clone(), issued_books, governed_books })
    }

    /// Returns why an edit of this record needs the user's explicit consent, if it does.
    pub(crate) fn objection(
        &self,
        edit: &Edit,
        moves: &EditMoves<'_>,
        record: &Record,
    ) -> Option<Reason> {
        let consent = edit.consent.as_ref()?;
        if !moves_can_count(edit, moves) {
            return None;
        }

        let has_same_moves = moves.before.transfers == moves.after.transfers;
        let mut obligations = Vec::new();
        for transfer in &moves.after.transfers {
            if !self.binds_signers(transfer, consent) {
                continue;
            }
            if has_same_moves && self.was_agreed(transfer, consent, moves.before.phase, record) {
                continue;
            }
            obligations.push(describe(transfer, &self.organisation));
        }

        let obligations = obligations.join(", ");
        if obligations.is_empty() {
            return None;
        }

        let detail =
            format!("you have not agreed that {obligations}; to agree, give the option consent");
        Some(Reason::refused(CONSENT_REQUIRED, detail))
    }

    /// Returns whether an edit may carry the agreement of a transfer's payer, issuer or authority.
    fn binds_signers(&self, transfer: &Transfer, consent: &EditConsent) -> bool {
        if transfer.amount <= Decimal::ZERO {
            return false;
        }
        if let Some(payer) = consenting_organisation(transfer) {
            return consent.after.parties.contains(&payer);
        }

        let needs_issuer = transfer.is_issue() || transfer.control() == Some(Control::Limit);
        let as_issuer = needs_issuer && self.issued_books.contains(&transfer.book);
        let as_authority =
            transfer.needs_authority() && self.governed_books.contains(&transfer.book);
        as_issuer || as_authority
    }

    /// Returns whether the payer, issuer or authority of a transfer had agreed to it in `record`,
    /// whose moves are in `phase`.
    fn was_agreed(
        &self,
        transfer: &Transfer,
        consent: &EditConsent,
        phase: Phase,
        record: &Record,
    ) -> bool {
        if let Some(payer) = consenting_organisation(transfer) {
            return had_consented(consent, &payer);
        }

        // The authority has signed for the reservation.
        if transfer.is_forced() && phase == Phase::Pending {
            return true;
        }

        // A record's consent lists only the owners of accounts, so an issuer or authority needs
        // other evidence.
        phase == Phase::Posted
            || record.author.organisation == self.organisation
            || had_consented(consent, &self.organisation)
    }
}

/// Returns whether a record's moves are pending or posted after an edit, or after any later steps.
fn moves_can_count(edit: &Edit, moves: &EditMoves<'_>) -> bool {
    if moves.after.phase != Phase::Idle {
        return true;
    }

    let Some(states) = &moves.rules.states else { return false };
    later_states(moves.rules, edit).into_iter().any(|state| states.phase(state) != Phase::Idle)
}

/// Returns the owner of the paying account, if the transfer needs its consent.
fn consenting_organisation(transfer: &Transfer) -> Option<Name> {
    transfer.consenting_payer().and_then(organisation_of)
}

/// Returns whether a party had consented before an edit, under the same type version.
fn had_consented(consent: &EditConsent, party: &Name) -> bool {
    let Some(before) = &consent.before else { return false };
    before.terms == consent.after.terms && before.parties.contains(party)
}

/// Describes a transfer to a user of this organisation.
fn describe(transfer: &Transfer, organisation: &Name) -> String {
    if transfer.control().is_some() {
        return effects(transfer, organisation).map(|effect| effect.text()).collect();
    }

    let Transfer { book, asset, from, to, amount, .. } = transfer;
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

/// Returns whether a policy may ask the organisation `signer` to sign a record with this content.
pub(crate) fn may_ask(policy: &Policy, content: &Value, signer: &Name) -> bool {
    match policy {
        Policy::Majority { .. } => true,

        Policy::Leaf { organisation, .. } | Policy::Several { organisation, .. } => {
            organisation == signer
        }

        Policy::Named { organisation_in, .. } | Policy::SeveralNamed { organisation_in, .. } => {
            let account = content.pointer(organisation_in).and_then(Value::as_str);
            account.and_then(organisation_of).as_ref() == Some(signer)
        }

        _ => policy.parts().iter().any(|part| may_ask(part, content, signer)),
    }
}
