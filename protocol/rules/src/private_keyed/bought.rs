//! Whoever has received an amount of a record can name that record to pay with it, without holding
//! it.

use super::{
    holdings::{Holdings, Occasion},
    targets::{Referrer, Sources},
};
use crate::{
    books::{BalanceId, BookTable, Transfer},
    keyed::{EditVersions, Moment, Reference},
    registry::organisation_of,
};
use minidlt_core::types::Name;
use minidlt_state::{StateError, StateReader};

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// Whether the edited record pays in the target of a reference.
    pub(super) fn is_asset(&self, reference: &Reference<'_>, from: &Referrer<'_>) -> bool {
        self.sources_of(reference, from).next().is_some()
    }

    /// Whether it does so from an account of `payer` that has, or has had, some. Only cover depends
    /// on the amount.
    pub(super) fn has_bought(
        &self,
        payer: &Name,
        reference: &Reference<'_>,
        from: &Referrer<'_>,
    ) -> Result<bool, StateError> {
        for source in self
            .sources_of(reference, from)
            .filter(|source| organisation_of(&source.account).as_ref() == Some(payer))
        {
            let has_some = match self.books {
                Some(books) => BookTable::at(books, Moment::LATEST).entry(source)?.is_some(),
                None => self.occasion == Occasion::Audit,
            };
            if has_some {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn sources_of<'s>(
        &'s self,
        (_, target, name): &'s Reference<'_>,
        from: &'s Referrer<'_>,
    ) -> impl Iterator<Item = &'s BalanceId> {
        let sources = from.sources.get_or_init(|| self.sources(from).unwrap_or_default()).get(name);
        let assets_of =
            |book: &Name| self.registry.books.get(book).and_then(|book| book.assets.as_ref());
        sources.into_iter().flatten().filter(move |source| assets_of(&source.book) == Some(*target))
    }

    fn sources(&self, from: &Referrer<'_>) -> Option<Sources> {
        self.checking_keeper(&from.edit.record_type)?;
        let versions = EditVersions::of(from.edit, self.registry).ok()?;
        let moves = versions
            .moves(&from.edit.id(versions.after.rules, from.author).ok()?, from.edit)
            .ok()?;
        let mut sources = Sources::new();
        for Transfer { book, asset, from, .. } in
            moves.into_iter().flat_map(|moves| moves.transfers)
        {
            sources.entry(asset.clone()).or_default().extend(from.map(|account| BalanceId {
                book,
                account,
                asset,
            }));
        }
        Some(sources)
    }
}
