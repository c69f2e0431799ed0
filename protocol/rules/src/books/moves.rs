//! What a content moves, and what an edit changes of that. Nothing here reads the state.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    line::{Line, items},
    transfer::Transfer,
};
use crate::{
    keyed::{
        Edit, EditRefusal, EditVersions, RecordId, Revision, TypeVersion, in_place, keyed_type,
        state_of,
    },
    registry::{KeyRules, MAX_RECORD_MOVES, Move, Phase, Registry, organisation_of},
};
use minidlt_core::{content::Content, decimal::Decimal, types::Name};

/// The moves that a content states, and what they do in its state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Moves {
    pub phase: Phase,
    pub transfers: Vec<Transfer>,
    /// The pointers that find nothing, each with its list. Their moves are left out, unless only
    /// the date is missing. Empty unless it is idle.
    pub missing: BTreeSet<(String, Option<String>)>,
}

impl Moves {
    /// An asset that is another record is named as it is written.
    pub fn of(rules: &KeyRules, id: &RecordId, content: &Content) -> Result<Self, EditRefusal> {
        let record = in_place(content)?;
        let phase = Self::phase_of(rules, content)?;
        let mut moves = Self { phase, ..Self::default() };
        let mut count = 0;
        for one in &rules.moves {
            let shared = Line::new(one, record);
            let items = one.each.as_deref().map(|each| items(record, each)).transpose()?;
            count += items.as_ref().map_or(1, Vec::len);
            if count > MAX_RECORD_MOVES {
                return Err(EditRefusal::TooManyMoves(MAX_RECORD_MOVES));
            }
            let first = moves.transfers.len();
            match items {
                None => moves.add(one, id, shared)?,
                Some(items) => items
                    .into_iter()
                    .try_for_each(|item| moves.add(one, id, shared.of_item(item)))?,
            }
            let names_own_type = |asset: &String| {
                one.fields(asset)
                    .iter()
                    .any(|field| rules.references.get(field) == Some(&id.record_type))
            };
            if one
                .asset
                .as_ref()
                .is_some_and(|asset| !rules.references.is_empty() && names_own_type(asset))
                && moves.transfers[first..].iter().any(|it| it.asset == id.name())
            {
                return Err(EditRefusal::CircularAsset(id.name()));
            }
        }
        Ok(moves)
    }

    pub fn phase_of(rules: &KeyRules, content: &Content) -> Result<Phase, EditRefusal> {
        let record = in_place(content)?;
        Ok(rules
            .states
            .as_ref()
            .map_or(Phase::Posted, |states| states.phase(&state_of(record, &states.field))))
    }

    /// Those before and after an edit by this organisation.
    pub fn of_edit(rules: &KeyRules, edit: &Edit, author: &Name) -> Result<[Self; 2], EditRefusal> {
        Self::around(rules, &edit.id(rules, author)?, edit)
    }

    pub fn around(rules: &KeyRules, id: &RecordId, edit: &Edit) -> Result<[Self; 2], EditRefusal> {
        Ok([
            Self::if_any(rules, id, edit.before.as_ref())?,
            Self::if_any(rules, id, edit.content.as_ref())?,
        ])
    }

    fn if_any(
        rules: &KeyRules,
        id: &RecordId,
        content: Option<&Content>,
    ) -> Result<Self, EditRefusal> {
        content.map_or(Ok(Self::default()), |content| Self::of(rules, id, content))
    }

    /// What a revision adds to balances while it is current.
    pub fn of_revision(
        id: &RecordId,
        revision: &Revision,
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        match TypeVersion::of(&id.record_type, revision.consent.as_deref(), registry) {
            Some(TypeVersion { rules, .. }) if !revision.cancelled => {
                Self::of(rules, id, &revision.content)?.linked(id, &revision.links, registry)
            }
            _ => Ok(Self::default()),
        }
    }

    fn add(&mut self, stated: &Move, id: &RecordId, line: Line<'_>) -> Result<(), EditRefusal> {
        if let Some(mut transfer) = self.allow_missing(stated, line.transfer(id))? {
            transfer.set_date(self.allow_missing(stated, line.date())?);
            self.transfers.push(transfer);
        }
        Ok(())
    }

    /// An idle record may lack a field until a step sets it.
    fn allow_missing<T>(
        &mut self,
        stated: &Move,
        read: Result<Option<T>, EditRefusal>,
    ) -> Result<Option<T>, EditRefusal> {
        match read {
            Err(EditRefusal::MoveField(pointer)) if self.phase == Phase::Idle => {
                self.missing.insert((pointer, stated.each.clone()));
                Ok(None)
            }
            other => other,
        }
    }

    /// Whether an asset is another record than `id`.
    pub(crate) fn need_links(&self, id: &RecordId, registry: &Registry) -> bool {
        self.transfers.iter().any(|transfer| referenced_type(transfer, id, registry).is_some())
    }

    /// Gives the assets that are records their whole names, by the links of the record `id`.
    pub(super) fn linked(
        mut self,
        id: &RecordId,
        links: &[RecordId],
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        let mut named = BTreeMap::new();
        for link in links {
            named.insert((&link.record_type, link.name()), Some(link));
            // A key with an `@` would change its meaning when an organisation of that name joins.
            if link.owner.is_some() && !link.key.contains('@') {
                named
                    .entry((&link.record_type, link.key.clone()))
                    .and_modify(|only| *only = None)
                    .or_insert(Some(link));
            }
        }
        for transfer in &mut self.transfers {
            if let Some(assets) = referenced_type(transfer, id, registry) {
                let link = named.get(&(assets, transfer.asset.clone())).copied().flatten();
                transfer.asset =
                    link.ok_or_else(|| EditRefusal::UnclearAsset(transfer.asset.clone()))?.name();
                if link == Some(id) {
                    return Err(EditRefusal::CircularAsset(id.name()));
                }
            }
        }
        Ok(self)
    }

    /// Checks those of the private record `id`. It has no links, so an asset that is another record
    /// has its whole name.
    pub fn check_private(
        &self,
        id: &RecordId,
        holders: &[Name],
        registry: &Registry,
    ) -> Result<(), EditRefusal> {
        self.transfers.iter().try_for_each(|transfer| {
            let is_held = |account: &&str| {
                organisation_of(account).is_some_and(|name| holders.contains(&name))
            };
            let assets = referenced_type(transfer, id, registry)
                .and_then(|name| keyed_type(name, registry).ok());
            match transfer.accounts().find(|account| !is_held(account)) {
                Some(account) => Err(EditRefusal::NotAHolder(account.into())),
                None if assets.is_some_and(|(_, rules)| !rules.common)
                    && !transfer.asset.contains('@') =>
                {
                    Err(EditRefusal::UnclearAsset(transfer.asset.clone()))
                }
                None => Ok(()),
            }
        })
    }

    /// What changes if these replace `before`, once for each book, asset, payer, receiver and value
    /// date. Forced moves are kept apart from others.
    pub fn since(&self, before: &Self) -> Result<Vec<Transfer>, EditRefusal> {
        let mut changes = BTreeMap::new();
        for (moves, is_old) in [(before, true), (self, false)]
            .into_iter()
            .filter(|(moves, _)| moves.phase != Phase::Idle)
        {
            for transfer @ Transfer { book, asset, from, to, amount, .. } in &moves.transfers {
                let change = changes
                    .entry((book, asset, from, to, transfer.date(), transfer.is_forced()))
                    .or_insert_with(|| Transfer {
                        amount: Decimal::ZERO,
                        reserved: Decimal::ZERO,
                        ..transfer.clone()
                    });
                let sum = match moves.phase {
                    Phase::Posted => &mut change.amount,
                    Phase::Pending if from.is_some() => &mut change.reserved,
                    _ => continue,
                };
                *sum = sum
                    .checked_add(if is_old { -*amount } else { *amount })
                    .map_err(|_| EditRefusal::Overflow(book.clone()))?;
            }
        }
        changes
            .retain(|_, change| change.amount != Decimal::ZERO || change.reserved != Decimal::ZERO);
        for reservation in changes.values_mut().filter(|change| change.amount == Decimal::ZERO) {
            reservation.set_date(None);
        }
        Ok(changes.into_values().collect())
    }

    /// Whether they state more than `before` for some asset, payer and receiver, in whatever
    /// states.
    pub(crate) fn exceed(&self, before: &Self) -> bool {
        if self.transfers == before.transfers {
            return false;
        }
        let posted = |moves: &Self| Self { phase: Phase::Posted, ..moves.clone() };
        let changes = posted(self).since(&posted(before));
        !changes.is_ok_and(|changes| changes.iter().all(|change| change.amount <= Decimal::ZERO))
    }

    /// Whether the record `id` states more of its own asset than `before` did, in a book without an
    /// issuer.
    pub(crate) fn raises_own_issue(
        &self,
        before: &Self,
        id: &RecordId,
        registry: &Registry,
    ) -> bool {
        let issued = |moves: &Self, book: &Name| {
            let own = moves.transfers.iter().filter(|it| it.book == *book && it.is_issue());
            own.map(|it| it.amount).reduce(|sum, amount| sum.checked_add(amount).unwrap_or(sum))
        };
        let issues = before.transfers.iter().filter(|transfer| transfer.is_issue());
        let books: BTreeSet<_> = issues.map(|transfer| &transfer.book).collect();
        books.into_iter().any(|name| {
            let book = registry.books.get(name).filter(|book| book.issue.is_none());
            book.is_some_and(|book| book.assets.as_ref() == Some(&id.record_type))
                && issued(before, name).is_some_and(|old| issued(self, name) > Some(old))
        })
    }

    /// The organisations whose accounts they name.
    pub fn parties(&self) -> BTreeSet<Name> {
        self.transfers.iter().flat_map(Transfer::accounts).filter_map(organisation_of).collect()
    }
}

impl EditVersions<'_> {
    /// The moves before and after an edit.
    pub fn moves(&self, id: &RecordId, edit: &Edit) -> Result<[Moves; 2], EditRefusal> {
        let before = Moves::if_any(self.before.rules, id, edit.before.as_ref())?;
        Ok([before, Moves::if_any(self.after.rules, id, edit.content.as_ref())?])
    }
}

/// Limit: most bytes that the moves of one transaction, or of one decision, take in the extracts of
/// a private book. A move takes about 800.
pub const MAX_EXTRACT_BYTES: usize = 1 << 20;
/// The most that a line of an extract takes besides its accounts and its asset.
const LINE_BYTES: usize = 384;
/// What `date` and `forced` add to that.
const OPTION_BYTES: usize = 32;

/// The most that some transfers take in the extracts of each book.
#[derive(Debug, Clone, Default)]
pub struct ExtractSizes(BTreeMap<Name, usize>);

impl ExtractSizes {
    /// Returns whether they still fit.
    pub fn add(&mut self, transfers: &[Transfer]) -> bool {
        transfers.iter().all(|transfer| {
            let size = self.0.entry(transfer.book.clone()).or_default();
            let options =
                if transfer.date().is_some() || transfer.is_forced() { OPTION_BYTES } else { 0 };
            *size += 2
                * (LINE_BYTES
                    + options
                    + transfer.asset.len()
                    + transfer.accounts().map(str::len).sum::<usize>());
            *size <= MAX_EXTRACT_BYTES
        })
    }
}

/// The type of a transfer's asset, if that is another record than `id`.
pub(super) fn referenced_type<'a>(
    transfer: &Transfer,
    id: &RecordId,
    registry: &'a Registry,
) -> Option<&'a Name> {
    let assets = registry
        .books
        .get(&transfer.book)?
        .assets
        .as_ref()
        .filter(|_| transfer.control().is_none());
    assets.filter(|assets| **assets != id.record_type || transfer.asset != id.name())
}
