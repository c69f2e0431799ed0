//! Derives what a content moves ([`Moves::of`]), and what an edit changes of that
//! ([`Moves::since`]). Nothing here reads the state, so clients, the check of signers and execution
//! all use it.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    line::{Line, list_items},
    transfer::Transfer,
};
use crate::{
    keyed::{Edit, EditRefusal, EditVersions, RecordId, Revision, TypeVersion, in_place, state_of},
    registry::{KeyRules, MAX_RECORD_MOVES, Move, Phase, Registry, organisation_of},
};
use minidlt_core::{content::Content, decimal::Decimal, types::Name};

/// The moves that a content states, and what they do in its state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Moves {
    /// Whether the amounts are posted, reserved, or without effect.
    pub phase: Phase,
    pub transfers: Vec<Transfer>,
    /// The pointers that find nothing, each with the pointer to its list. Their moves are left out,
    /// unless only the date is missing. Only an idle record can lack fields.
    pub missing: BTreeSet<(String, Option<String>)>,
}

/// Whether the moves of a revision are subtracted from a difference, or added to it.
#[derive(Clone, Copy)]
enum Sign {
    Minus,
    Plus,
}

impl Moves {
    /// Reads the moves of a content. An asset that is another record is named as it is written.
    pub fn of(rules: &KeyRules, id: &RecordId, content: &Content) -> Result<Self, EditRefusal> {
        let record = in_place(content)?;
        let phase = Self::phase_of(rules, content)?;
        let mut moves = Self { phase, ..Self::default() };
        let mut line_count = 0;

        for definition in &rules.moves {
            let items = match &definition.each {
                Some(each) => Some(list_items(record, each)?),
                None => None,
            };
            line_count += items.as_ref().map_or(1, Vec::len);
            if line_count > MAX_RECORD_MOVES {
                return Err(EditRefusal::TooManyMoves(MAX_RECORD_MOVES));
            }

            let first_new = moves.transfers.len();
            let record_line = Line::new(definition, record);
            if let Some(items) = items {
                for item in items {
                    moves.add_line(definition, id, record_line.for_item(item))?;
                }
            } else {
                moves.add_line(definition, id, record_line)?;
            }

            // No record is its own input.
            if asset_refers_to(&id.record_type, definition, rules)
                && moves.transfers[first_new..].iter().any(|transfer| transfer.asset == id.name())
            {
                return Err(EditRefusal::CircularAsset(id.name()));
            }
        }
        Ok(moves)
    }

    fn add_line(
        &mut self,
        definition: &Move,
        id: &RecordId,
        line: Line<'_>,
    ) -> Result<(), EditRefusal> {
        let Some(mut transfer) = self.allow_missing(definition, line.transfer(id))? else {
            return Ok(());
        };

        let date = self.allow_missing(definition, line.date())?;
        transfer.date = date;
        self.transfers.push(transfer);
        Ok(())
    }

    /// Notes a missing field of an idle record instead of refusing it, because a step may set it.
    fn allow_missing<T>(
        &mut self,
        definition: &Move,
        result: Result<Option<T>, EditRefusal>,
    ) -> Result<Option<T>, EditRefusal> {
        match result {
            Err(EditRefusal::MoveField(pointer)) if self.phase == Phase::Idle => {
                self.missing.insert((pointer, definition.each.clone()));
                Ok(None)
            }
            other => other,
        }
    }

    /// Returns what moves do in the state of this content. A type without states always posts.
    pub fn phase_of(rules: &KeyRules, content: &Content) -> Result<Phase, EditRefusal> {
        let record = in_place(content)?;
        match &rules.states {
            Some(states) => Ok(states.phase(&state_of(record, &states.field))),
            None => Ok(Phase::Posted),
        }
    }

    /// Returns the moves before and after an edit by the organisation `author`.
    pub fn of_edit(rules: &KeyRules, edit: &Edit, author: &Name) -> Result<[Self; 2], EditRefusal> {
        let id = edit.id(rules, author)?;
        Self::around(rules, &id, edit)
    }

    /// Returns the moves before and after an edit of the record `id`, both under the same `rules`.
    pub fn around(rules: &KeyRules, id: &RecordId, edit: &Edit) -> Result<[Self; 2], EditRefusal> {
        let before = Self::of_optional(rules, id, edit.before.as_ref())?;
        let after = Self::of_optional(rules, id, edit.content.as_ref())?;
        Ok([before, after])
    }

    fn of_optional(
        rules: &KeyRules,
        id: &RecordId,
        content: Option<&Content>,
    ) -> Result<Self, EditRefusal> {
        match content {
            Some(content) => Self::of(rules, id, content),
            None => Ok(Self::default()),
        }
    }

    /// Returns what a revision adds to balances while it is current.
    pub fn of_revision(
        id: &RecordId,
        revision: &Revision,
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        let consent = revision.consent.as_deref();
        let Some(version) = TypeVersion::of(&id.record_type, consent, registry) else {
            return Ok(Self::default());
        };
        if revision.cancelled {
            return Ok(Self::default());
        }

        let mut moves = Self::of(version.rules, id, &revision.content)?;
        moves.resolve_assets(id, &revision.links, registry)?;
        Ok(moves)
    }

    /// Returns whether any asset is a record other than `id`.
    pub(crate) fn need_links(&self, id: &RecordId, registry: &Registry) -> bool {
        self.transfers.iter().any(|transfer| referenced_type(transfer, id, registry).is_some())
    }

    /// Gives the assets that are records their whole names, by the links of the record `id`.
    pub(super) fn resolve_assets(
        &mut self,
        id: &RecordId,
        links: &[RecordId],
        registry: &Registry,
    ) -> Result<(), EditRefusal> {
        let links = links_by_name(links);

        for transfer in &mut self.transfers {
            let Some(asset_type) = referenced_type(transfer, id, registry) else { continue };
            let Some(&Some(link)) = links.get(&(asset_type, transfer.asset.clone())) else {
                return Err(EditRefusal::UnclearAsset(transfer.asset.clone()));
            };
            if link == id {
                return Err(EditRefusal::CircularAsset(id.name()));
            }
            transfer.asset = link.name();
        }
        Ok(())
    }

    /// Returns what changes if these moves replace `before`: one transfer for each book, asset,
    /// payer, receiver and value date, in that order. Forced moves are kept apart from others.
    pub fn since(&self, before: &Self) -> Result<Vec<Transfer>, EditRefusal> {
        let mut changes = BTreeMap::new();
        for (moves, sign) in [(before, Sign::Minus), (self, Sign::Plus)] {
            if moves.phase == Phase::Idle {
                continue;
            }

            for transfer in &moves.transfers {
                let Transfer { book, asset, from, to, .. } = transfer;
                let key = (book, asset, from, to, transfer.date, transfer.forced);
                let change = changes.entry(key).or_insert_with(|| Transfer {
                    amount: Decimal::ZERO,
                    reserved: Decimal::ZERO,
                    ..transfer.clone()
                });

                let sum = match moves.phase {
                    Phase::Posted => &mut change.amount,
                    Phase::Pending if from.is_some() => &mut change.reserved,
                    // A pending issue has no payer who could reserve it.
                    _ => continue,
                };
                let amount = match sign {
                    Sign::Minus => -transfer.amount,
                    Sign::Plus => transfer.amount,
                };
                *sum = sum.checked_add(amount).map_err(|_| EditRefusal::Overflow(book.clone()))?;
            }
        }

        changes
            .retain(|_, change| change.amount != Decimal::ZERO || change.reserved != Decimal::ZERO);
        for change in changes.values_mut() {
            // A reservation has no value date.
            if change.amount == Decimal::ZERO {
                change.date = None;
            }
        }
        Ok(changes.into_values().collect())
    }

    /// Returns whether these moves state more than `before` for some asset, payer and receiver,
    /// whatever their phases. An overflow counts as more.
    pub(crate) fn exceed(&self, before: &Self) -> bool {
        if self.transfers == before.transfers {
            return false;
        }

        let Ok(changes) = self.to_posted().since(&before.to_posted()) else { return true };
        changes.iter().any(|change| change.amount > Decimal::ZERO)
    }

    fn to_posted(&self) -> Self {
        Self { phase: Phase::Posted, ..self.clone() }
    }

    /// Returns whether the record `id` states more of its own asset than `before` did, in a book
    /// without an issuer. Only books in which `before` states an issue count.
    pub(crate) fn raises_own_issue(
        &self,
        before: &Self,
        id: &RecordId,
        registry: &Registry,
    ) -> bool {
        let book_names: BTreeSet<_> = before.issues().map(|issue| &issue.book).collect();

        for name in book_names {
            let Some(book) = registry.books.get(name) else { continue };
            if book.issue.is_some() || book.assets.as_ref() != Some(&id.record_type) {
                continue;
            }
            if let Some(old_total) = before.total_issue(name)
                && let Some(new_total) = self.total_issue(name)
                && new_total > old_total
            {
                return true;
            }
        }
        false
    }

    fn issues(&self) -> impl Iterator<Item = &Transfer> {
        self.transfers.iter().filter(|transfer| transfer.is_issue())
    }

    /// Returns the sum of the issues in a book, or `None` if there are none.
    fn total_issue(&self, book: &Name) -> Option<Decimal> {
        let amounts = self.issues().filter(|issue| issue.book == *book).map(|issue| issue.amount);
        amounts.reduce(|sum, amount| sum.checked_add(amount).unwrap_or(sum))
    }

    /// Returns the organisations whose accounts the moves name.
    pub fn parties(&self) -> BTreeSet<Name> {
        self.transfers.iter().flat_map(Transfer::accounts).filter_map(organisation_of).collect()
    }
}

impl EditVersions<'_> {
    /// Returns the moves before and after an edit, each under its version of the type.
    pub fn moves(&self, id: &RecordId, edit: &Edit) -> Result<[Moves; 2], EditRefusal> {
        let before = Moves::of_optional(self.before.rules, id, edit.before.as_ref())?;
        let after = Moves::of_optional(self.after.rules, id, edit.content.as_ref())?;
        Ok([before, after])
    }
}

/// Returns the type of a transfer's asset, if that asset is a record other than `id`.
pub(super) fn referenced_type<'a>(
    transfer: &Transfer,
    id: &RecordId,
    registry: &'a Registry,
) -> Option<&'a Name> {
    let book = registry.books.get(&transfer.book)?;
    let asset_type = book.assets.as_ref()?;

    if transfer.control().is_some() {
        return None;
    }
    if *asset_type == id.record_type && transfer.asset == id.name() {
        return None;
    }
    Some(asset_type)
}

/// Returns whether a move reads its asset from a field that is a reference to `record_type`.
fn asset_refers_to(record_type: &Name, definition: &Move, rules: &KeyRules) -> bool {
    let Some(source) = &definition.asset else { return false };
    if rules.references.is_empty() {
        return false;
    }

    definition.fields(source).iter().any(|field| rules.references.get(field) == Some(record_type))
}

/// Indexes links by their type and each name that a content may use: the whole name, and the key
/// alone. A key that several links share maps to `None`.
fn links_by_name(links: &[RecordId]) -> BTreeMap<(&Name, String), Option<&RecordId>> {
    let mut index = BTreeMap::new();
    for link in links {
        index.insert((&link.record_type, link.name()), Some(link));

        // A key with an `@` would change its meaning when an organisation of that name joins.
        if link.owner.is_some() && !link.key.contains('@') {
            index
                .entry((&link.record_type, link.key.clone()))
                .and_modify(|ambiguous| *ambiguous = None)
                .or_insert(Some(link));
        }
    }
    index
}

/// Limit: most bytes that the moves of one transaction, or of one decision, take in the extracts of
/// a private book. A move takes about 800.
pub const MAX_EXTRACT_BYTES: usize = 1 << 20;
/// The largest size of a line of an extract, without its accounts and its asset.
const LINE_BYTES: usize = 384;
/// The bytes that `date` and `forced` add to a line of an extract.
const OPTION_BYTES: usize = 32;

/// An upper bound on the bytes that some transfers take in the extracts of each book.
#[derive(Debug, Clone, Default)]
pub struct ExtractSizes(BTreeMap<Name, usize>);

impl ExtractSizes {
    /// Counts more transfers. Stops and returns `false` once a book exceeds [`MAX_EXTRACT_BYTES`].
    pub fn add(&mut self, transfers: &[Transfer]) -> bool {
        for transfer in transfers {
            let size = self.0.entry(transfer.book.clone()).or_default();
            // Each side has a line.
            *size += 2 * max_line_bytes(transfer);
            if *size > MAX_EXTRACT_BYTES {
                return false;
            }
        }
        true
    }
}

fn max_line_bytes(transfer: &Transfer) -> usize {
    let has_options = transfer.date.is_some() || transfer.forced;
    let option_bytes = if has_options { OPTION_BYTES } else { 0 };
    let account_bytes: usize = transfer.accounts().map(str::len).sum();

    LINE_BYTES + option_bytes + transfer.asset.len() + account_bytes
}
