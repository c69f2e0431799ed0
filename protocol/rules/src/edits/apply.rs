//! Executes edits: all of a transaction, or none. The rule of blocks has checked them against their
//! types.
//!
//! ```text
//! Plan ─▶ write the revisions ─▶ resolve their links ─▶ run the checks that read the ledger ─▶ post the transfers
//! ```
//!
//! Each stage ends for all edits before the next begins, so the order of the edits does not matter.

use std::{collections::BTreeSet, mem};

use super::{
    candidate::{Candidate, needs_ledger},
    derivation::Derivation,
    plan::Plan,
    signing::Signing,
    successor::{Origin, check_standing},
    targets::Targets,
    writer::RecordWriter,
};
use crate::{
    books::{BookTable, Journal, Moves, RecordTransfers},
    keyed::{
        EarlierLinks, Edit, EditRefusal, EditRefused, EditVersions, IsRecent, RecordId, Revision,
        TypeVersion, references, resolve,
    },
};
use minidlt_core::{content::Content, types::RulesVersion};
use minidlt_state::{Prefetch, StateError, StateReader, Writes};

/// The state cannot be read, or the edits conflict with it.
pub(crate) enum Failure<E = EditRefused> {
    State(StateError),
    Edit(E),
}

impl<E> From<StateError> for Failure<E> {
    fn from(error: StateError) -> Self {
        Self::State(error)
    }
}

impl From<EditRefused> for Failure {
    fn from(refused: EditRefused) -> Self {
        Self::Edit(refused)
    }
}

/// Adds what the edits write to `writes`, which has that of earlier transactions of the block. If
/// they conflict with the state, `writes` and `books` stay as they were. `fuel` is for their
/// checks.
pub fn apply(
    edits: &[Edit],
    fuel: u64,
    origin: &Origin<'_>,
    reader: &(impl StateReader + ?Sized),
    (writes, books): (&mut Writes, &mut Journal),
) -> Result<Result<(), EditRefused>, StateError> {
    match Plan::new(edits.to_vec(), &origin.author.organisation, origin.registry) {
        Ok(plan) => plan.execute(fuel, origin, reader, writes, books),
        Err(refused) => Ok(Err(refused)),
    }
}

impl Plan {
    /// See [`apply`].
    pub(crate) fn execute(
        &self,
        fuel: u64,
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        writes: &mut Writes,
        books: &mut Journal,
    ) -> Result<Result<(), EditRefused>, StateError> {
        let reader =
            &Prefetch::of(reader, &self.ids.iter().map(RecordId::state_key).collect::<Vec<_>>())?;
        let mut execution =
            Execution { origin, fuel, records: RecordWriter::new(reader, origin.head, writes) };
        match execution.run(self, &BookTable::at(reader, origin.head), books) {
            Ok(()) => Ok(Ok(())),
            Err(Failure::State(error)) => Err(error),
            Err(Failure::Edit(refused)) => {
                execution.records.undo();
                Ok(Err(refused))
            }
        }
    }
}

struct Execution<'a, R: ?Sized> {
    origin: &'a Origin<'a>,
    fuel: u64,
    records: RecordWriter<'a, R>,
}

/// An edit on its way through the stages.
struct Row<'a> {
    position: usize,
    edit: &'a Edit,
    id: &'a RecordId,
    version: TypeVersion<'a>,
    old_links: Vec<RecordId>,
    new_links: Vec<RecordId>,
    /// Its revision, while that waits for its links.
    unlinked: Option<Box<Revision>>,
}

impl Row<'_> {
    fn refuse(&self, cause: EditRefusal) -> EditRefused {
        cause.of(self.position, self.id)
    }
}

impl<'a, R: StateReader + ?Sized> Execution<'a, R> {
    fn run(
        &mut self,
        plan: &'a Plan,
        balances: &BookTable<'_, R>,
        books: &mut Journal,
    ) -> Result<(), Failure> {
        let Origin { author, transaction, created, registry, .. } = *self.origin;
        let mut rows = Vec::with_capacity(plan.edits.len());
        for (position, (edit, id)) in plan.edits().enumerate() {
            rows.push(self.write_revision(position, edit, id)?);
        }

        let signing = Signing::new(plan, author, created, registry);
        for row in &mut rows {
            self.resolve_links(row, &signing)?;
        }

        for row in &rows {
            if row.version.record_type.has_check(needs_ledger) {
                self.run_checks(row, row.edit)?;
            }
            if let Some(cancellation) = row.edit.implied_cancellation(registry) {
                self.run_checks(row, &cancellation)?;
            }
        }

        let mut linked = Vec::new();
        for row in rows.iter_mut().filter(|row| !row.version.rules.moves.is_empty()) {
            self.check_new_assets(row)?;
            if plan.transfers.is_none() {
                linked.push(self.linked_transfers(row)?);
            }
        }
        // This comes last, because it is not undone.
        let transfers = plan.transfers.as_ref().unwrap_or(&linked);
        Ok(books.post((transaction, transfers), balances, registry)??)
    }

    fn write_revision(
        &mut self,
        position: usize,
        edit: &'a Edit,
        id: &'a RecordId,
    ) -> Result<Row<'a>, Failure> {
        let refuse = |cause: EditRefusal| cause.of(position, id);
        let versions = EditVersions::of(edit, self.origin.registry).map_err(refuse)?;
        let entry = self.records.table().entry(id)?;
        check_standing(edit, entry.as_ref()).map_err(refuse)?;
        let current = entry.map(|entry| self.records.retire(id, entry)).transpose()?;
        if let Some((current, _)) = &current {
            self.origin.check_replaced(id, edit, &versions, current).map_err(refuse)?;
        }
        let next = self.origin.successor(edit, &versions, current).map_err(refuse)?;

        let version = versions.after;
        let mut row = Row {
            position,
            edit,
            id,
            version,
            old_links: next.links.clone(),
            new_links: vec![],
            unlinked: None,
        };
        if next.cancelled || (version.rules.references.is_empty() && next.links.is_empty()) {
            self.records.put_current(id, &next);
        } else {
            self.records.put_current(id, &placeholder(&next));
            row.unlinked = Some(next.into());
        }
        Ok(row)
    }

    fn resolve_links(&mut self, row: &mut Row<'_>, signing: &Signing<'_>) -> Result<(), Failure> {
        let Some(mut revision) = row.unlinked.take() else { return Ok(()) };
        let registry = self.origin.registry;
        let is_recent: &IsRecent<'_> = &|id, time| signing.may_miss(id, time);
        let is_recent = (registry.rules >= RulesVersion::FOURTH).then_some(is_recent);
        let named =
            references(row.version.rules, &revision.content).map_err(|cause| row.refuse(cause))?;
        let kept = EarlierLinks::before(row.edit, &row.old_links, registry);
        let links =
            resolve(&self.records.table(), named, &revision.owner, &kept, is_recent, registry)?;
        revision.links = links.map_err(|cause| row.refuse(cause))?;
        self.records.put_current(row.id, &revision);
        row.new_links = revision.links;
        Ok(())
    }

    /// `edit` is that of the row, or the cancellation that it implies.
    fn run_checks(&mut self, row: &Row<'_>, edit: &Edit) -> Result<(), Failure> {
        let Origin { author, block, registry, .. } = *self.origin;
        let derivation = Derivation::new(edit, row.id, &author.organisation, registry)
            .map_err(|cause| row.refuse(cause))?;
        let Some(candidate) = Candidate::of_edit(&derivation) else { return Ok(()) };
        let named = candidate.named(derivation.versions.after.rules);
        let owner = edit.owner(&author.organisation);
        let targets = Targets::public(
            &self.records.table(),
            &named,
            edit,
            (owner, &row.old_links),
            registry,
            &mut self.fuel,
        )?;
        let held = candidate.run(needs_ledger, &targets, block.created, &mut self.fuel);
        held.map_err(|mismatch| row.refuse(EditRefusal::Schema(mismatch)))?;
        Ok(())
    }

    /// Refuses a new asset that is written without its owner, and means the record of the edit's
    /// owner although others have that key, too. A counterparty would take it for one of theirs.
    fn check_new_assets(&self, row: &Row<'_>) -> Result<(), Failure> {
        let owner = row.edit.owner(&self.origin.author.organisation);
        let is_own_and_new =
            |link: &&RecordId| link.owner.as_ref() == Some(owner) && !row.old_links.contains(link);
        let links: Vec<_> = row.new_links.iter().filter(is_own_and_new).collect();
        let Some(content) = row.edit.content.as_ref().filter(|_| !links.is_empty()) else {
            return Ok(());
        };
        let moves = Moves::of(row.version.rules, row.id, content).unwrap_or_default();
        if moves.parties().iter().all(|party| party == owner) {
            return Ok(());
        }
        let asset_type = |book| self.origin.registry.books.get(book)?.assets.as_ref();
        let assets = moves
            .transfers
            .iter()
            .filter_map(|transfer| Some((asset_type(&transfer.book)?, &transfer.asset)));
        let assets: BTreeSet<_> = assets.into_iter().collect();
        for link in
            links.into_iter().filter(|link| assets.contains(&(&link.record_type, &link.key)))
        {
            let namesakes =
                self.records.table().entries_of(&RecordId { owner: None, ..link.clone() })?;
            if namesakes.keys().any(|other| other != link) {
                return Err(row.refuse(EditRefusal::UnclearAsset(link.key.clone())).into());
            }
        }
        Ok(())
    }

    fn linked_transfers(&self, row: &mut Row<'_>) -> Result<RecordTransfers, EditRefused> {
        let links = [&mut row.old_links, &mut row.new_links].map(mem::take);
        RecordTransfers::of(
            (row.position, row.edit),
            (row.id, row.version.rules),
            &links,
            self.origin.registry,
        )
        .map_err(|cause| row.refuse(cause))
    }
}

/// Until the links of a revision are known, other edits need only its standing.
fn placeholder(revision: &Revision) -> Revision {
    Revision {
        owner: revision.owner.clone(),
        author: revision.author.clone(),
        content: Content::from_json(&().into()),
        links: vec![],
        documents: vec![],
        consent: None,
        ..*revision
    }
}
