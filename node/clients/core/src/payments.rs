//! Tells a signer what edits make their organisation pay and receive, and what they do as an
//! authority.

use std::collections::BTreeMap;

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    api::draft::Draft,
    keyed::{Edit, EditRefusal},
};
use serde::Serialize;

use crate::{
    catalog::{EditMoves, TypeCatalog},
    effects::{EffectKind, Entry, effects},
    private::creation,
};

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Payment {
    /// `pay`, `receive`, `reserve`, `release`, or `issue`. For the acts of an authority:
    /// `raise-limit`, `lower-limit`, `freeze`, `unfreeze`, `forced-pay`, `forced-refund`,
    /// `forced-reserve`, or `forced-release`.
    pub kind: &'static str,
    pub book: Name,
    pub account: String,
    /// Empty for a freeze, whose amount is only a count.
    pub asset: String,
    pub amount: Decimal,
    /// The state in which it happens, unless that is now.
    pub upon: Option<String>,
    pub text: String,
}

/// Adds up [payments](TypeCatalog::payments) of edits that are not in memory together.
#[derive(Debug, Default)]
pub(crate) struct PaymentSums(BTreeMap<Entry, Decimal>);

/// What each row adds to each sum, while it is not known which rows will count.
#[derive(Default)]
pub(crate) struct RowPayments(BTreeMap<Entry, Vec<(usize, Decimal)>>);

impl RowPayments {
    pub fn add(
        &mut self,
        row: usize,
        edit: &Edit,
        moves: &EditMoves<'_>,
        own: &Name,
    ) -> Result<(), EditRefusal> {
        for effect in effects(edit, moves, &|owner| owner == own.as_str())? {
            self.0.entry(effect.entry).or_default().push((row, effect.amount));
        }
        Ok(())
    }
}

impl PaymentSums {
    pub fn add(
        &mut self,
        edit: &Edit,
        author: &Name,
        organisation: &Name,
        types: &TypeCatalog,
    ) -> Result<(), EditRefusal> {
        if !types.has_moves(&edit.record_type) {
            return Ok(());
        }
        self.add_moves(edit, &types.edit_moves(edit, author)?, organisation)
    }

    pub fn add_moves(
        &mut self,
        edit: &Edit,
        moves: &EditMoves<'_>,
        organisation: &Name,
    ) -> Result<(), EditRefusal> {
        for effect in effects(edit, moves, &|owner| owner == organisation.as_str())? {
            self.add_amount(&effect.entry, effect.amount)?;
        }
        Ok(())
    }

    pub fn add_rows(
        &mut self,
        rows: &RowPayments,
        is_counted: impl Fn(usize) -> bool,
    ) -> Result<(), EditRefusal> {
        for (key, amounts) in &rows.0 {
            let mut counted = amounts.iter().filter(|(row, _)| is_counted(*row));
            counted.try_for_each(|(_, amount)| self.add_amount(key, *amount))?;
        }
        Ok(())
    }

    fn add_amount(&mut self, key: &Entry, amount: Decimal) -> Result<(), EditRefusal> {
        match self.0.get_mut(key) {
            Some(sum) => {
                *sum =
                    sum.checked_add(amount).map_err(|_| EditRefusal::Overflow(key.book.clone()))?
            }
            None => _ = self.0.insert(key.clone(), amount),
        }
        Ok(())
    }

    pub fn into_payments(self) -> Vec<Payment> {
        let mut payments = Vec::new();
        for (entry, &amount) in &self.0 {
            let when = entry.upon.as_ref().map_or("now".into(), |state| format!("upon '{state}'"));
            let mut text = format!("{} {when}", entry.text(amount));

            // Otherwise the two lines would read as twice the amount.
            let issue = Entry { kind: EffectKind::Issue, ..entry.clone() };
            if entry.kind == EffectKind::Receive && self.0.contains_key(&issue) {
                text += ", including what it is issued";
            }

            let Entry { upon, kind, book, account, asset } = entry.clone();
            payments.push(Payment { kind: kind.name(), book, account, asset, amount, upon, text });
        }
        payments
    }
}

impl TypeCatalog {
    /// The sums for the accounts of `organisation`, and all issues and acts of an authority.
    /// `author` is the organisation that made the edits.
    pub fn payments<'a>(
        &self,
        edits: impl IntoIterator<Item = &'a Edit>,
        author: &Name,
        organisation: &Name,
    ) -> Result<Vec<Payment>, EditRefusal> {
        let mut sums = PaymentSums::default();
        edits.into_iter().try_for_each(|edit| sums.add(edit, author, organisation, self))?;
        Ok(sums.into_payments())
    }

    /// Returns the [payments](Self::payments) of a transaction. `private` comes from
    /// [`crate::private::edits_of`], or is empty if no node was asked.
    pub fn payments_of(
        &self,
        draft: &Draft,
        private: &[Option<Edit>],
        organisation: &Name,
    ) -> Result<Vec<Payment>, String> {
        // Without moves, a consent only names a version.
        let may_move = |name: &Name| self.has_moves(name) || self.versions(name).is_none();
        let operation = &draft.body.operation;
        let mut moving = Vec::new();
        for (at, record) in operation.private_records().iter().enumerate() {
            if record.consent.is_some() && record.record_type.as_ref().is_none_or(may_move) {
                let edit = private
                    .get(at)
                    .cloned()
                    .flatten()
                    .or_else(|| creation(record, draft.contents().get(at)?));
                moving.push(edit.ok_or(
                    "no node of your organisation provided the private revision that it replaces",
                )?);
            }
        }
        let edits =
            operation.edits().iter().chain(&moving).filter(|edit| may_move(&edit.record_type));
        let is_known =
            |edit: &Edit| self.of_edit(edit).is_some_and(|rules| !rules.moves.is_empty());
        if let Some(edit) = edits.clone().find(|edit| edit.consent.is_some() && !is_known(edit)) {
            return Err(format!("no node provided type {}", edit.record_type));
        }
        self.payments(edits, &draft.body.author.organisation, organisation)
            .map_err(|error| error.to_string())
    }
}
