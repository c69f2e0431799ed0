//! Checks the options that version 5 of the rules adds to books and moves: an authority, dates,
//! signs and conditions.
//!
//! A book's *authority* is the policy that signs for credit limits, freezes, forced moves and
//! closings. A *control* is a move that sets a limit or a freeze.

use super::{
    Book, Control, MAX_FIELD_BYTES, Move, OptionError, Policy, RecordType, Registry, SignerRole,
};
use crate::day::Day;
use minidlt_core::{codec::clip, types::RulesVersion};

/// Limit: most characters of a book's `unit`.
const MAX_UNIT_CHARS: usize = 16;

impl Book {
    /// Checks the book's options. `before` is the book that it replaces, or the book itself if it
    /// is new.
    pub(super) fn check_options(
        &self,
        before: &Self,
        registry: &Registry,
    ) -> Result<(), OptionError> {
        if !registry.rules.has_book_options() && (self.authority.is_some() || self.dated) {
            return Err(OptionError::Rules(registry.rules));
        }
        if self.authority.is_some() != before.authority.is_some() || self.dated != before.dated {
            return Err(OptionError::Permanent);
        }
        self.check_unit(before, registry.rules)?;

        // An authority that was removed from the network must not stop a change of the issuer.
        let is_new = |_: &&Policy| self.revision == 0 || self.authority != before.authority;
        let Some(authority) = self.authority.as_ref().filter(is_new) else { return Ok(()) };

        let valid = authority.check(false).and_then(|()| authority.check_meetable(registry));
        valid.map_err(|error| OptionError::AuthorityPolicy(error.to_string()))?;
        if authority.is_met_by_leaves(&|leaf| matches!(leaf.role(), Some(SignerRole::Node(_)))) {
            return Err(OptionError::AuthorityOfNodes);
        }
        match &self.keeper {
            Some(keeper) if !authority.names_only(keeper) => {
                Err(OptionError::AuthorityNotKeeper(keeper.clone()))
            }
            _ => Ok(()),
        }
    }

    /// A unit stands beside amounts, so it must not look like a part of them.
    fn check_unit(&self, before: &Self, rules: RulesVersion) -> Result<(), OptionError> {
        if let Some(former) = &before.unit
            && self.unit != before.unit
        {
            return Err(OptionError::OtherUnit(former.clone()));
        }
        let Some(unit) = &self.unit else { return Ok(()) };
        if !rules.has_units() {
            return Err(OptionError::SixthRules(rules));
        }

        // Unicode's classes grow, so a rule of blocks lists ranges: Latin, Greek, Cyrillic, the
        // signs of currencies, and Chinese and Japanese.
        let is_allowed = |character: char| matches!(character, ' '..='~' | '¡'..='¬' | '®'..='ɏ' | 'Α'..='ӿ' | '₀'..='₿' | 'ぁ'..='鿿');
        let is_valid = (1..=MAX_UNIT_CHARS).contains(&unit.chars().count())
            && unit.chars().all(is_allowed)
            && !unit.starts_with(|first: char| first.is_ascii_digit() || " +-=@.,".contains(first));
        if is_valid { Ok(()) } else { Err(OptionError::Unit(MAX_UNIT_CHARS)) }
    }
}

impl RecordType {
    /// Checks that the rules and the book allow the options of one of this type's moves.
    pub(super) fn check_options(
        &self,
        stated: &Move,
        book: &Book,
        rules: RulesVersion,
    ) -> Result<(), OptionError> {
        if !rules.has_book_options() && stated.needs_fifth_rules() {
            return Err(OptionError::Rules(rules));
        }
        check_form(stated)?;

        if stated.needs_authority() && book.authority.is_none() {
            return Err(OptionError::NoAuthority(stated.book.clone()));
        }
        if stated.date.is_some() && !book.dated {
            return Err(OptionError::NotDated(stated.book.clone()));
        }
        if book.assets.is_some() && could_issue_more(stated, book) {
            return Err(OptionError::RecordAssets(stated.book.clone()));
        }

        match &stated.when {
            Some(when) if self.check_condition(stated).is_err() => {
                Err(OptionError::Condition(clip(when.as_str())))
            }
            _ => Ok(()),
        }
    }
}

/// Checks that a move's date is well-formed, and that its options can be combined.
fn check_form(stated: &Move) -> Result<(), OptionError> {
    let is_pointer = |value: &str| {
        value.starts_with('/')
            && value.len() <= MAX_FIELD_BYTES
            && !value.contains(char::is_control)
    };
    if let Some(date) =
        stated.date.as_deref().filter(|date| !is_pointer(date) && date.parse::<Day>().is_err())
    {
        return Err(OptionError::Date(clip(date)));
    }

    let has_control_form = match stated.control {
        None => true,
        Some(_)
            if stated.from.is_some() || stated.date.is_some() || stated.signed || stated.forced =>
        {
            false
        }
        Some(Control::Limit) => stated.asset.is_some(),
        Some(Control::Freeze) => stated.asset.is_none() && stated.amount == "1",
    };
    if !has_control_form {
        return Err(OptionError::ControlForm);
    }

    if stated.forced && (stated.from.is_none() || stated.signed) {
        Err(OptionError::ForcedForm)
    } else {
        Ok(())
    }
}

/// Whether a move's options could create more units of a record that is an asset than the record
/// has issued with its parties' consent.
fn could_issue_more(stated: &Move, book: &Book) -> bool {
    match stated.control {
        Some(control) => control == Control::Limit,
        None if stated.signed => stated.from.is_none() || stated.to.is_none(),
        None => stated.from.is_none() && stated.when.is_some() && book.issue.is_none(),
    }
}
