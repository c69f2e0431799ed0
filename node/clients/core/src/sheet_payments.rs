//! Adds up what the rows of a sheet pay and receive, so that the user sees it before anything is
//! signed.

use std::{collections::BTreeMap, mem};

use minidlt_core::types::Name;
use minidlt_rules::keyed::Edit;

use crate::{
    catalog::TypeCatalog,
    derived::DerivedChange,
    error::{Error, Result},
    inbox::Offer,
    payments::{Payment, PaymentSums},
    sheet::{Change, Sheet},
};

pub(crate) struct SheetPayments<'a> {
    types: &'a TypeCatalog,
    /// `None` if no sums are wanted.
    own: Option<&'a Name>,
    sums: PaymentSums,
    /// The rows that may sign a proposal, whose edit then counts instead.
    candidates: BTreeMap<usize, Edit>,
}

impl<'a> SheetPayments<'a> {
    pub fn new(sheet: &'a Sheet, types: &'a TypeCatalog) -> Self {
        let options = &sheet.options;
        let is_wanted = options.sums_payments && !options.rules.moves.is_empty();
        let own = if is_wanted { options.organisation.as_ref() } else { None };
        Self { types, own, sums: PaymentSums::default(), candidates: BTreeMap::new() }
    }

    /// Adds a row that is new or changed.
    pub fn add<E>(&mut self, derived: &DerivedChange<'_>, is_candidate: bool) -> Result<(), E> {
        let Some(own) = self.own else { return Ok(()) };
        let Change { row, edit, .. } = &derived.change;
        if is_candidate {
            self.candidates.insert(*row, edit.clone());
            return Ok(());
        }
        let moves = derived.moves(own).map_err(Error::<E>::unfit)?;
        self.sums.add_moves(edit, moves, own).map_err(Error::unfit)
    }

    pub fn finish<E>(&mut self, offers: &[Offer]) -> Result<Vec<Payment>, E> {
        let Some(own) = self.own else { return Ok(vec![]) };
        self.candidates.extend(offers.iter().flat_map(|offer| offer.matches.clone()));
        for edit in self.candidates.values() {
            self.sums.add(edit, own, own, self.types).map_err(Error::<E>::unfit)?;
        }
        Ok(mem::take(&mut self.sums).into_payments())
    }
}
