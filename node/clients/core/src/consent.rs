//! Refuses an edit if one of its [effects](crate::effects) lacks a statement by the user. The option
//! `consent` is such a statement for all effects, so a command with it has no guard.
//!
//! | command | may do without `consent` |
//! |---|---|
//! | a run of steps | pay or issue what was agreed before. Any member can write a record that a filter selects |
//! | a run of upgrades | the same, under the new version, if that reads only known values. It changes no posted amount, except by an issue to the user's organisation |
//! | either run, for a record that the user has named | also return or change a posted amount |
//! | a row or a single edit | anything, except agree to pay or issue by a mere remark |
//! | any command with `no_consent` | pay what was agreed before |
//!
//! Agreeing only to receive loses nothing, and needs no statement.

use std::collections::BTreeSet;

use minidlt_core::types::Name;
use minidlt_rules::{
    api::rows::Record,
    keyed::{Edit, EditRefusal, step_of},
    registry::{Phase, Policy, organisation_of},
};
use serde_json::Value;

use crate::{
    authority::BookSigners,
    catalog::EditMoves,
    effects::{Effect, EffectKind, Entry, effects},
    error::{Reason, Result},
    host::Host,
    renewal,
};

/// The kind of the error for a record that is skipped because its user has not agreed to it.
pub const CONSENT_REQUIRED: &str = "consent-required";

/// Finds the edits that would bind their signers to more than the user has stated.
#[derive(Debug, Clone)]
pub struct ConsentGuard {
    /// The user's organisation.
    organisation: Name,
    command: Command,
    /// Whether the user has asked not to consent.
    declines: bool,
    /// The fields to which the user of an upgrade has given values.
    set_fields: BTreeSet<String>,

    /// Whether people of any organisation may sign, too.
    has_endorsers: bool,
    /// The books whose issuer the signers may be.
    issued_books: BTreeSet<Name>,
    /// The books whose authority the signers may be.
    governed_books: BTreeSet<Name>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Command {
    Step,
    Upgrade,
    Edit,
}

/// An edit that a guard judges.
struct Case<'a> {
    edit: &'a Edit,
    moves: &'a EditMoves<'a>,
    /// The organisation that made the revision before, if that is known.
    last_author: Option<&'a Name>,
    /// Whether the user has named the record, instead of selecting it by a filter.
    is_named: bool,
}

impl ConsentGuard {
    /// Returns the guard for rows and single edits. `declines` is the option `no_consent`.
    pub fn for_edits(organisation: &Name, declines: bool) -> Self {
        Self {
            organisation: organisation.clone(),
            command: Command::Edit,
            declines,
            set_fields: BTreeSet::new(),

            has_endorsers: false,
            issued_books: BTreeSet::new(),
            governed_books: BTreeSet::new(),
        }
    }

    /// Returns the guard for a run of steps. It reads from a node in which books the signers may
    /// have powers.
    pub async fn read<H: Host>(
        host: &H,
        organisation: &Name,
        has_endorsers: bool,
    ) -> Result<Self, H::Error> {
        let guard =
            Self { command: Command::Step, has_endorsers, ..Self::for_edits(organisation, false) };
        Ok(guard.with_powers(&BookSigners::fetch_all(host).await?))
    }

    /// Notes in which of these books the signers may be the issuer or the authority.
    pub(crate) fn with_powers(mut self, books: &[BookSigners]) -> Self {
        let may_meet = |policy: &Policy| {
            self.has_endorsers || may_ask(policy, &Value::Null, &self.organisation)
        };
        for book in books {
            if book.issuer().is_some_and(may_meet) {
                self.issued_books.insert(book.name.clone());
            }
            if book.authority.as_ref().is_some_and(may_meet) {
                self.governed_books.insert(book.name.clone());
            }
        }
        self
    }

    pub(crate) fn for_upgrades(self, set_fields: BTreeSet<String>) -> Self {
        Self { command: Command::Upgrade, set_fields, ..self }
    }

    pub(crate) fn declining(self, declines: bool) -> Self {
        Self { declines, ..self }
    }

    /// Returns whether the guard may object to an edit. Most rows of a load need no closer look.
    pub(crate) fn concerns(&self, edit: &Edit) -> bool {
        let Some(consent) = &edit.consent else { return false };
        if self.command != Command::Edit || self.declines {
            return true;
        }

        if consent.before.is_none() {
            return false;
        }

        // A later run takes any edit by an issuer or an authority for its agreement.
        let has_powers = !self.issued_books.is_empty() || !self.governed_books.is_empty();
        has_powers || adds_consent(&self.organisation, edit)
    }

    /// Returns whether a row that states all terms needs no other statement.
    pub(crate) fn accepts_stated_terms(&self) -> bool {
        self.command == Command::Edit && !self.declines
    }

    /// Returns why an edit of this record needs the user's explicit consent, if it does.
    pub(crate) fn objection(
        &self,
        edit: &Edit,
        moves: &EditMoves<'_>,
        record: &Record,
        is_named: bool,
    ) -> Option<Reason> {
        let last_author = Some(&record.author.organisation);
        self.judge(&Case { edit, moves, last_author, is_named })
    }

    /// Returns the [objection](Self::objection) to a single edit, or to a new record.
    pub(crate) fn objection_to_edit(
        &self,
        edit: &Edit,
        moves: &EditMoves<'_>,
        last_author: Option<&Name>,
    ) -> Option<Reason> {
        self.judge(&Case { edit, moves, last_author, is_named: true })
    }

    fn judge(&self, case: &Case<'_>) -> Option<Reason> {
        if self.accepts_stated_terms() && !case.is_remark() {
            return None;
        }

        let unstated = match self.unstated_effects(case) {
            Ok(effects) => effects,
            Err(refusal) => return Some(Reason::refused(refusal.kind(), refusal)),
        };

        let mut clauses = Vec::new();
        for effect in &unstated {
            if !clauses.contains(&effect.clause()) {
                clauses.push(effect.clause());
            }
        }
        if self.gives_up_receipts(case) {
            clauses.push(format!("{} gets less than before", self.organisation));
        }
        if clauses.is_empty() {
            return None;
        }

        Some(Reason::refused(CONSENT_REQUIRED, self.explain(&clauses.join(", "), case)))
    }

    fn gives_up_receipts(&self, case: &Case<'_>) -> bool {
        self.command == Command::Upgrade
            && case.moves.before.phase != Phase::Posted
            && case.had_consented(&self.organisation)
            && renewal::lowers_receipts(case.moves, &self.organisation)
            && !self.keeps_terms(case)
    }

    fn unstated_effects(&self, case: &Case<'_>) -> std::result::Result<Vec<Effect>, EditRefusal> {
        let is_signer = |owner: &str| self.has_endorsers || owner == self.organisation.as_str();
        let mut unstated = effects(case.edit, case.moves, &is_signer)?;
        unstated.retain(|effect| self.lacks_statement(effect, case));

        if self.command == Command::Upgrade && !case.is_named {
            let of_all_accounts = effects(case.edit, case.moves, &|_| true)?;
            unstated.extend(of_all_accounts.into_iter().filter(|effect| self.reprices(effect)));
        }
        Ok(unstated)
    }

    /// Returns whether an effect changes a posted amount at anybody's cost. What one account
    /// receives, another pays or an issuer issues, and an issue to oneself costs nothing.
    fn reprices(&self, effect: &Effect) -> bool {
        let Entry { upon, kind, account, .. } = &effect.entry;
        if upon.is_some() {
            return false;
        }

        match kind {
            EffectKind::Receive
            | EffectKind::Reserve
            | EffectKind::Release
            | EffectKind::ForcedReserve
            | EffectKind::ForcedRelease => false,
            EffectKind::Issue => organisation_of(account).as_ref() != Some(&self.organisation),
            _ => true,
        }
    }

    fn explain(&self, clauses: &str, case: &Case<'_>) -> String {
        if self.declines {
            return format!("it cannot be signed without agreeing that {clauses}");
        }

        match self.command {
            Command::Edit => format!(
                "signing it would also agree that {clauses}; give the option no-consent to change \
                 only the record, or consent to agree"
            ),
            Command::Upgrade if case.moves.before.phase == Phase::Posted => format!(
                "the upgrade changes what is posted: {clauses}; to agree, name the record, or give \
                 the option consent"
            ),
            Command::Upgrade | Command::Step => {
                format!("you have not agreed that {clauses}; to agree, give the option consent")
            }
        }
    }

    fn lacks_statement(&self, effect: &Effect, case: &Case<'_>) -> bool {
        let kind = effect.entry.kind;
        let book = &effect.entry.book;
        let as_issuer = matches!(kind, EffectKind::Issue | EffectKind::RaiseLimit)
            && self.issued_books.contains(book);
        if effect.is_reversal {
            // Taking back a forced move without a receiver creates its amount again.
            let as_authority = kind == EffectKind::ForcedRefund
                && effect.counterparty.is_none()
                && self.governed_books.contains(book);

            // An organisation loses nothing by what returns from one of its accounts to another.
            let receiver = effect.counterparty.as_deref().and_then(organisation_of);
            let returns =
                kind == EffectKind::Pay && receiver != organisation_of(&effect.entry.account);
            return (returns || as_issuer || as_authority) && !case.is_named;
        }

        match kind {
            EffectKind::Pay | EffectKind::Reserve => !self.has_payer_agreed(effect, case),
            EffectKind::Issue => as_issuer && !self.has_agreed_as_issuer(effect, case),
            EffectKind::RaiseLimit
            | EffectKind::Freeze
            | EffectKind::ForcedPay
            | EffectKind::ForcedReserve => {
                let has_power = as_issuer || self.governed_books.contains(book);
                has_power && !self.has_agreed_as_issuer(effect, case)
            }
            _ => false,
        }
    }

    fn has_payer_agreed(&self, effect: &Effect, case: &Case<'_>) -> bool {
        let Some(payer) = organisation_of(&effect.entry.account) else { return false };
        self.keeps_terms(case) && case.had_consented(&payer)
    }

    /// Returns whether the user's organisation had agreed as an issuer or an authority. A record's
    /// consent lists only the owners of accounts, so that needs other evidence.
    fn has_agreed_as_issuer(&self, effect: &Effect, case: &Case<'_>) -> bool {
        if !self.keeps_terms(case) {
            return false;
        }

        // The authority has signed for the reservation.
        let phase = case.moves.before.phase;
        let is_forced =
            matches!(effect.entry.kind, EffectKind::ForcedPay | EffectKind::ForcedReserve);
        if is_forced && phase == Phase::Pending {
            return true;
        }

        let own = &self.organisation;
        phase == Phase::Posted || case.last_author == Some(own) || case.had_consented(own)
    }

    /// Returns whether an earlier agreement covers the edit. An upgrade may [renew](renewal) one.
    fn keeps_terms(&self, case: &Case<'_>) -> bool {
        if self.command != Command::Upgrade {
            return case.keeps_moves() && case.keeps_version();
        }

        let Case { edit, moves, .. } = *case;
        if !renewal::could_move(edit, moves) {
            return false;
        }
        if case.keeps_moves() {
            return true;
        }

        let is_own_work = renewal::is_work_of(&self.organisation, edit, moves);
        !self.declines
            && (is_own_work || renewal::reads_only_known_values(edit, moves, &self.set_fields))
    }
}

impl Case<'_> {
    /// Returns whether it is an amendment that changes no move, and takes no step towards payment.
    /// It states no terms, so consent that a node proposes for it must not pass unjudged.
    fn is_remark(&self) -> bool {
        let rules = self.moves.rules;
        let is_dispute = |step| rules.states.iter().any(|states| states.is_dispute(step));

        self.edit.before.is_some()
            && self.keeps_moves()
            && step_of(rules, self.edit).is_none_or(is_dispute)
    }

    fn keeps_moves(&self) -> bool {
        self.moves.before.transfers == self.moves.after.transfers
    }

    fn keeps_version(&self) -> bool {
        let Some(consent) = &self.edit.consent else { return true };
        consent.before.as_ref().is_some_and(|before| before.terms == consent.after.terms)
    }

    fn had_consented(&self, party: &Name) -> bool {
        let before = self.edit.consent.as_ref().and_then(|consent| consent.before.as_ref());
        before.is_some_and(|before| before.parties.contains(party))
    }
}

/// Returns whether an organisation newly consents to a record that exists.
pub(crate) fn adds_consent(organisation: &Name, edit: &Edit) -> bool {
    let Some(consent) = &edit.consent else { return false };
    let Some(before) = &consent.before else { return false };
    consent.after.parties.contains(organisation) && !before.parties.contains(organisation)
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
