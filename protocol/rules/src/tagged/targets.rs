//! Which records a private record may name.

use std::collections::BTreeSet;

use super::{
    holdings::{HeldRecord, Holdings, HoldingsError},
    table::Standing,
};
use crate::keyed::{
    EarlierLinks, Edit, EditRefusal, Lookup, Moment, RecordId, RecordTable, Reference, keyed_type, references, resolve,
    split_name,
};
use minidlt_core::types::Name;
use minidlt_state::StateReader;

/// A private edit whose references are checked.
pub(super) struct Referrer<'a> {
    pub edit: &'a Edit,
    pub author: &'a Name,
    /// Unless its type is private, it names only private records with these holders.
    pub holders: &'a [Name],
    /// The records that its transaction creates or amends.
    pub batch: &'a BTreeSet<RecordId>,
    pub moment: Moment,
}

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// No links are stored, so what the replaced content named is not looked up again.
    pub(super) fn check_targets(
        &self,
        named: &[Reference<'_>],
        from: &Referrer<'_>,
    ) -> Result<Result<(), EditRefusal>, HoldingsError> {
        let rules = keyed_type(&from.edit.record_type, self.registry).ok().map(|(_, rules)| rules);
        let kept = rules.zip(from.edit.before.as_ref()).and_then(|(rules, before)| references(rules, before).ok());
        let (kept, public) = (kept.unwrap_or_default(), RecordTable::at(self.reader, from.moment));
        let (owner, none) = (from.edit.owner(from.author), EarlierLinks::default());
        for reference in named.iter().filter(|reference| !kept.contains(reference)) {
            let refusal = match resolve(&public, [reference.clone()], owner, &none, None, self.registry)? {
                Ok(_) => continue,
                Err(refusal @ EditRefusal::ReferenceKey { .. }) => refusal,
                Err(refusal) => match (self.status_of(reference, from)?, refusal) {
                    (Some(Standing::Active), _) => continue,
                    (Some(Standing::Cancelled), EditRefusal::NoTarget { field, target }) => {
                        EditRefusal::CancelledTarget { field, target }
                    }
                    (_, refusal) => refusal,
                },
            };
            return Ok(Err(refusal));
        }
        Ok(Ok(()))
    }

    /// The status of a private target. One that this holder need not have counts as active.
    fn status_of(
        &self,
        (_, target, name): &Reference<'_>,
        from: &Referrer<'_>,
    ) -> Result<Option<Standing>, HoldingsError> {
        let Ok((_, rules)) = keyed_type(target, self.registry) else { return Ok(None) };
        let ((key, named), owner) = (split_name(name, rules, self.registry), from.edit.owner(from.author));
        let is_in_batch = |owner| from.batch.contains(&RecordId::new(target, rules, key.into(), owner));
        if is_in_batch(named.as_ref().unwrap_or(owner)) || is_in_batch(named.as_ref().unwrap_or(from.author)) {
            return Ok(Some(Standing::Active));
        }
        let (is_private, is_author) =
            (self.registry.privacy(&from.edit.record_type).is_some(), self.own == from.author);
        let holders = if is_private { &[] } else { from.holders };
        // Otherwise an author could ask which keys this organisation shares with others.
        let counts = |held: &HeldRecord| is_author || held.holders().contains(from.author);
        Ok(match self.lookup((target, name, owner), (holders, from.moment), counts)? {
            Lookup::Found(_, all) => all.iter().map(|held| held.last.standing).min_by_key(|it| *it != Standing::Active),
            Lookup::Missing | Lookup::Ambiguous(_) => {
                (!is_author && is_private && rules.private.is_some()).then_some(Standing::Active)
            }
        })
    }
}
