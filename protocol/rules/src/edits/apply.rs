//! Executes the public edits of a transaction: all of them, or none. This happens for each block,
//! and as a dry run at the gateway. Validation has checked the edits against their types, so only a
//! conflict with the state can make them fail.
//!
//! | stage | fails if |
//! |---|---|
//! | 1. write the revisions | a key is taken, or the replaced revision is not as the edit states |
//! | 2. resolve their links | a referenced record is missing, cancelled or ambiguous |
//! | 3. run the checks that read the ledger | a check with `refs` or `now` does not hold |
//! | 4. post the transfers | an asset is unclear or in use, or a balance does not cover a payment |
//!
//! Each stage ends for all edits before the next begins, so the order of the edits does not matter.

use std::{borrow::Cow, collections::BTreeSet, mem};

use serde_json::Value;

use super::{
    candidate::{Candidate, needs_ledger},
    derivation::Derivation,
    plan::Plan,
    signing::Signing,
    successor::{Origin, check_entry},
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
use minidlt_core::content::Content;
use minidlt_state::{Prefetch, StateError, StateReader, Writes};

/// The reason why edits were not executed.
pub(crate) enum Failure<E = EditRefused> {
    /// This node cannot read its state.
    State(StateError),
    /// The edits conflict with the state, as they do on every node.
    Edit(E),
}

impl<E> From<StateError> for Failure<E> {
    fn from(error: StateError) -> Self {
        Self::State(error)
    }
}

impl From<EditRefused> for Failure {
    fn from(refusal: EditRefused) -> Self {
        Self::Edit(refusal)
    }
}

/// Executes edits, with `fuel` for their checks. Adds their effects to `writes` and `books`, which
/// hold those of the block's earlier transactions.
///
/// The outer error means that the state cannot be read. The inner error is a conflict with the
/// state, after which `writes` and `books` are as they were.
pub fn apply(
    edits: &[Edit],
    fuel: u64,
    origin: &Origin<'_>,
    reader: &(impl StateReader + ?Sized),
    (writes, books): (&mut Writes, &mut Journal),
) -> Result<Result<(), EditRefused>, StateError> {
    match Plan::new(edits.to_vec(), &origin.author.organisation, origin.registry) {
        Ok(plan) => plan.execute(fuel, origin, reader, writes, books),
        Err(refusal) => Ok(Err(refusal)),
    }
}

impl Plan {
    /// Executes the plan's edits, as [`apply`] describes.
    pub(crate) fn execute(
        &self,
        fuel: u64,
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        writes: &mut Writes,
        books: &mut Journal,
    ) -> Result<Result<(), EditRefused>, StateError> {
        let reader = {
            let keys: Vec<_> = self.ids.iter().map(RecordId::state_key).collect();
            Prefetch::of(reader, &keys)?
        };
        let records = RecordWriter::new(&reader, origin.head, writes);
        let balances = BookTable::at(&reader, origin.head);

        let mut execution = Execution { origin, fuel, records };
        match execution.run(self, &balances, books) {
            Ok(()) => Ok(Ok(())),
            Err(Failure::State(error)) => Err(error),
            Err(Failure::Edit(refusal)) => {
                execution.records.undo();
                Ok(Err(refusal))
            }
        }
    }
}

/// The execution of one transaction's edits.
struct Execution<'a, R: ?Sized> {
    origin: &'a Origin<'a>,
    /// The fuel that is left for checks.
    fuel: u64,
    records: RecordWriter<'a, R>,
}

/// An edit on its way through the stages.
struct Row<'a> {
    position: usize,
    /// It is owned if execution has added the record's type version.
    edit: Cow<'a, Edit>,
    id: &'a RecordId,
    /// The record's type version after the edit.
    version: TypeVersion<'a>,
    is_upgrade: bool,
    old_links: Vec<RecordId>,
    new_links: Vec<RecordId>,
    /// The new revision, while it waits for its links.
    pending_revision: Option<Box<Revision>>,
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
        let Origin { author, created, registry, .. } = *self.origin;

        let mut rows = Vec::with_capacity(plan.edits.len());
        for (position, (edit, id)) in plan.edits().enumerate() {
            rows.push(self.write_revision(position, edit, id)?);
        }

        let signing = Signing::new(plan, author, created, registry);
        for row in &mut rows {
            self.resolve_links(row, &signing)?;
        }

        for row in &rows {
            let record_type = row.version.record_type;
            if record_type.has_check(needs_ledger) || record_type.has_agreed_links(registry.rules) {
                self.run_checks(row, &row.edit)?;
            }
            if let Some(cancellation) = row.edit.implied_cancellation(registry) {
                self.run_checks(row, &cancellation)?;
            }
        }

        // Posting comes last, because it is not undone.
        self.post_transfers(plan, &mut rows, balances, books)
    }

    /// Checks an edit against the stored record, and writes its revision. A revision that may get
    /// other links waits in the returned row, and a placeholder is written instead.
    fn write_revision(
        &mut self,
        position: usize,
        edit: &'a Edit,
        id: &'a RecordId,
    ) -> Result<Row<'a>, Failure> {
        let refuse = |cause: EditRefusal| cause.of(position, id);
        let mut versions = EditVersions::of(edit, self.origin.registry).map_err(refuse)?;
        let entry = self.records.table().entry(id)?;
        check_entry(edit, entry.as_ref()).map_err(refuse)?;

        let mut edit = Cow::Borrowed(edit);
        let mut predecessor = None;
        if let Some(entry) = entry {
            let current = self.records.archive(id, entry)?;
            let stated =
                self.origin.with_record_version(&edit, id, &current.revision, &mut self.fuel);
            if let Some(stated) = stated.map_err(refuse)? {
                versions = EditVersions::of(&stated, self.origin.registry).map_err(refuse)?;
                edit = Cow::Owned(stated);
            }

            self.origin.check_replaced(id, &edit, &versions, &current.revision).map_err(refuse)?;
            predecessor = Some(current);
        }
        let revision = self.origin.successor(&edit, &versions, predecessor).map_err(refuse)?;

        let mut row = Row {
            position,
            edit,
            id,
            version: versions.after,
            is_upgrade: versions.is_upgrade(),
            old_links: revision.links.clone(),
            new_links: vec![],
            pending_revision: None,
        };

        let has_no_links = row.version.rules.references.is_empty() && revision.links.is_empty();
        if revision.cancelled || has_no_links {
            self.records.put_current(id, &revision);
        } else {
            self.records.put_current(id, &placeholder(&revision));
            row.pending_revision = Some(Box::new(revision));
        }
        Ok(row)
    }

    /// Finds the records that a pending revision refers to, and writes it with these links.
    fn resolve_links(&mut self, row: &mut Row<'_>, signing: &Signing<'_>) -> Result<(), Failure> {
        let Some(mut revision) = row.pending_revision.take() else { return Ok(()) };
        let registry = self.origin.registry;

        // Rules 3 do not ask whether the signers can have seen a record.
        let may_have_missed: &IsRecent<'_> = &|id, time| signing.may_have_missed(id, time);
        let is_recent = if registry.rules.binds_bare_keys() { Some(may_have_missed) } else { None };

        let names =
            references(row.version.rules, &revision.content).map_err(|cause| row.refuse(cause))?;
        let earlier_links = EarlierLinks::before(&row.edit, &row.old_links, registry);
        let table = self.records.table();
        let links = resolve(&table, names, &revision.owner, &earlier_links, is_recent, registry)?;
        revision.links = links.map_err(|cause| row.refuse(cause))?;

        self.records.put_current(row.id, &revision);
        row.new_links = revision.links;
        Ok(())
    }

    /// Runs the checks that read the ledger. `edit` is the row's edit, or the cancellation that the
    /// row's upgrade implies.
    fn run_checks(&mut self, row: &Row<'_>, edit: &Edit) -> Result<(), Failure> {
        let Origin { author, block, registry, .. } = *self.origin;
        let derivation = Derivation::new(edit, row.id, &author.organisation, registry)
            .map_err(|cause| row.refuse(cause))?;
        let Some(candidate) = Candidate::of_edit(&derivation) else { return Ok(()) };

        let names = candidate.named(derivation.versions.after.rules);
        let owner = edit.owner(&author.organisation);
        let targets = Targets::public(
            &self.records.table(),
            &names,
            edit,
            (owner, &row.old_links),
            registry,
            &mut self.fuel,
        )?;

        candidate
            .run(needs_ledger, &targets, block.created, &mut self.fuel)
            .map_err(|mismatch| row.refuse(EditRefusal::Schema(mismatch)))?;
        Ok(())
    }

    /// Posts the transfers of all edits together. [`Journal::post`] refuses an overdraft.
    fn post_transfers(
        &self,
        plan: &Plan,
        rows: &mut [Row<'_>],
        balances: &BookTable<'_, R>,
        books: &mut Journal,
    ) -> Result<(), Failure> {
        let Origin { transaction, registry, .. } = *self.origin;

        let mut derived_transfers = Vec::new();
        for row in rows.iter_mut().filter(|row| row.version.has_moves()) {
            self.check_new_assets(row)?;
            if row.is_upgrade {
                self.check_issued_assets(row, balances, books)?;
            }
            if plan.transfers.is_none() {
                derived_transfers.push(self.derive_transfers(row)?);
            }
        }

        let transfers = plan.transfers.as_ref().unwrap_or(&derived_transfers);
        Ok(books.post((transaction, transfers), balances, registry)??)
    }

    /// Refuses the upgrade of an asset that others have a part of, by the balances before the
    /// transaction.
    fn check_issued_assets(
        &self,
        row: &Row<'_>,
        balances: &BookTable<'_, R>,
        books: &Journal,
    ) -> Result<(), Failure> {
        let Origin { author, registry, .. } = *self.origin;
        let refuse = |cause| row.refuse(cause);
        let derivation =
            Derivation::new(&row.edit, row.id, &author.organisation, registry).map_err(refuse)?;

        for asset in derivation.issued_assets().map_err(refuse)? {
            asset.check(books.current(&asset.balance, balances)?).map_err(refuse)?;
        }
        Ok(())
    }

    /// Refuses a new asset that a counterparty could take for another organisation's record. That
    /// is a key without an owner which means a record of the edit's owner, although others have the
    /// same key.
    fn check_new_assets(&self, row: &Row<'_>) -> Result<(), Failure> {
        let Origin { author, registry, .. } = *self.origin;
        let Some(content) = &row.edit.content else { return Ok(()) };
        let owner = row.edit.owner(&author.organisation);

        let new_links_to_owner: Vec<_> = row
            .new_links
            .iter()
            .filter(|link| link.owner.as_ref() == Some(owner) && !row.old_links.contains(link))
            .collect();
        if new_links_to_owner.is_empty() {
            return Ok(());
        }

        let moves = Moves::of(row.version.rules, row.id, content).unwrap_or_default();
        let has_counterparty = moves.parties().iter().any(|party| party != owner);
        if !has_counterparty {
            return Ok(());
        }

        let assets: BTreeSet<_> = moves
            .transfers
            .iter()
            .filter_map(|transfer| {
                let asset_type = registry.books.get(&transfer.book)?.assets.as_ref()?;
                Some((asset_type, &transfer.asset))
            })
            .collect();

        for link in new_links_to_owner {
            let is_asset_without_owner = assets.contains(&(&link.record_type, &link.key));
            if is_asset_without_owner && self.has_namesake(link)? {
                return Err(row.refuse(EditRefusal::UnclearAsset(link.key.clone())).into());
            }
        }
        Ok(())
    }

    /// Returns whether another organisation has a record with the same type and key.
    fn has_namesake(&self, id: &RecordId) -> Result<bool, StateError> {
        let without_owner = RecordId { owner: None, ..id.clone() };
        let entries = self.records.table().entries_of(&without_owner)?;
        Ok(entries.keys().any(|other| other != id))
    }

    /// Derives the transfers of an edit, and consumes the row's links to name assets that are
    /// records.
    fn derive_transfers(&self, row: &mut Row<'_>) -> Result<RecordTransfers, EditRefused> {
        let links = [mem::take(&mut row.old_links), mem::take(&mut row.new_links)];
        RecordTransfers::of(
            (row.position, &row.edit),
            (row.id, row.version.rules),
            &links,
            self.origin.registry,
        )
        .map_err(|cause| row.refuse(cause))
    }
}

/// Returns a small stand-in for a revision whose links are not known yet. Until then, other edits
/// need only its number, its time, and whether it is cancelled.
fn placeholder(revision: &Revision) -> Revision {
    Revision {
        owner: revision.owner.clone(),
        author: revision.author.clone(),
        content: Content::from_json(&Value::Null),
        links: vec![],
        documents: vec![],
        consent: None,
        ..*revision
    }
}
