//! Converts consecutive blocks into batches of database rows. A block can span several batches.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_client_base::follower::{CheckedBlock, Position};
use minidlt_protocol::{
    failure,
    genesis::Lineage,
    governance,
    inventory::{ContentKind, InventoryChange},
    keyed::{Edit, EditVersions},
    private::{Attachment, PrivateEdit, PrivateRecord},
    registry::{Entry, EntryKey, Registry},
    state::ExecutionResult,
    transaction::{Body, Content, Operation, Readable, open},
    types::{Hash, Height, Identity, Name},
};

use crate::{
    database::Database,
    error::MirrorError,
    layout::{
        BLOCKS, COMMITMENTS, DOCUMENTS, ENDORSEMENTS, EVENTS, EXTRACTS, HOLDERS, POSTINGS, PURGES,
        RECORDS, REFERENCES, REGISTRY, TRANSACTIONS,
    },
    links::{self, Referrer},
    postings, private, registry,
    row::{Cells, Place, SqlRow, bytes_of, cells_at},
    table::Table,
};

/// Limit: the memory of a batch. It ends with the transaction that reaches this.
const BATCH_BYTES: usize = 12 << 20;
/// What a member takes of a copy of the registry, roughly.
const MEMBER_BYTES: usize = 1_024;

#[derive(Default)]
pub struct Batch {
    /// The last complete block before this batch. `None` before the genesis.
    pub after: Option<Position>,
    /// The last block that is complete once this batch is written. `None` before the genesis.
    pub last: Option<Position>,
    /// The batch's last transaction, if its block continues in the next batch.
    pub partial: Option<Place>,
    /// The record types that were set.
    pub types: Vec<Name>,
    rows: BTreeMap<Table, Vec<SqlRow>>,
    referrers: Vec<Referrer>,
    purges: Vec<(Place, Hash)>,
    bytes: usize,
}

/// A block whose transactions are being added to batches.
pub struct Block {
    checked: Box<CheckedBlock>,
    /// The position of the next transaction.
    next: usize,
    /// The registry before the block. Its types apply to all records of the block.
    before: Arc<Registry>,
}

impl Batch {
    pub fn after(position: Option<Position>) -> Self {
        Self { after: position, last: position, ..Self::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    pub fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES
    }

    /// Takes the batch's rows for a table. The database must already have this batch's rows for the
    /// tables that precede it in [`crate::layout::CHAIN`].
    pub async fn take(
        &mut self,
        table: Table,
        database: &Database,
    ) -> Result<Vec<SqlRow>, MirrorError> {
        match table {
            REFERENCES => links::rows(database, &mut self.referrers).await,
            POSTINGS => postings::rows(database, &self.referrers).await,
            PURGES => private::purges(database, &self.purges).await,
            _ => Ok(self.rows.remove(&table).unwrap_or_default()),
        }
    }

    /// Adds block 0, and returns its registry.
    pub fn add_genesis(&mut self, lineage: &Lineage) -> Registry {
        let position = Position::start(lineage);
        let registry = lineage.founding().registry();
        self.add(
            BLOCKS,
            block_cells(position)
                .time(Some(lineage.founding().created))
                .optional(None::<&str>)
                .plain(0)
                .row(),
        );

        for key in registry
            .keys()
            .filter(|key| !matches!(key, EntryKey::Contract(_) | EntryKey::ValidatorSet(_)))
        {
            self.add_entry(Height::GENESIS, None, &key, &registry);
        }

        self.last = Some(position);
        registry
    }

    /// Starts a block. `registry` must be the registry before the block. This function and
    /// [`Self::add_block`] update it to the registry after the block.
    pub fn begin_block(
        &mut self,
        checked: Box<CheckedBlock>,
        lineage: &Lineage,
        registry: &mut Arc<Registry>,
    ) -> Block {
        let rules = checked.certified.block.header.rules;
        let height = checked.position.height;

        // If the block follows a recovery, the new genesis has suspended the nodes that were gone.
        for node in lineage
            .successor_after(Height::new(height.get() - 1))
            .iter()
            .flat_map(|genesis| &genesis.nodes)
        {
            if registry.nodes.get(&node.identity()) != Some(node) {
                self.put((height, None), Entry::Node(node.clone()), registry);
            }
        }

        // New rules apply only after their first block, but their row comes before that block's
        // transactions.
        if rules != registry.rules {
            let mut adopted = Registry::clone(registry);
            adopted.adopt(rules);
            self.add_entry(height, None, &EntryKey::Rules, &adopted);
            for links in adopted.version_rows(Some(registry)) {
                let cells = Cells::default().plain(height).plain(-1);
                self.add(REGISTRY, registry::version_row(cells, links));
            }
        }

        Block { checked, next: 0, before: registry.clone() }
    }

    /// Adds transactions of a block until the batch is full, and returns the block if it is
    /// unfinished. An error says why `registry` cannot belong to this chain.
    pub fn add_block(
        &mut self,
        mut block: Block,
        registry: &mut Arc<Registry>,
    ) -> Result<Option<Block>, String> {
        let position = block.checked.position;
        let header = &block.checked.certified.block.header;
        while block.next < block.checked.transactions.len() {
            let at = block.next;
            self.add_transaction((position.height, at), &block, registry).map_err(|why| {
                format!("ledger_registry does not match block {}: {why}", position.height)
            })?;
            block.next += 1;
            if self.is_full() {
                self.partial = Some((position.height, at));
                return Ok(Some(block));
            }
        }

        if header.rules != registry.rules {
            Arc::make_mut(registry).adopt(header.rules);
        }
        // Referrers keep the replaced registry in memory, so it counts towards the batch's size.
        if !self.referrers.is_empty() && !Arc::ptr_eq(registry, &block.before) {
            self.bytes += MEMBER_BYTES * registry.keys().count();
        }

        let cells = block_cells(position).time(Some(header.created)).plain(&header.proposer);
        self.add(BLOCKS, cells.plain(block.next).row());
        self.last = Some(position);
        Ok(None)
    }

    /// Adds the rows for a transaction and its endorsements and, if it succeeded, for its effects.
    fn add_transaction(
        &mut self,
        place: Place,
        block: &Block,
        registry: &mut Arc<Registry>,
    ) -> Result<(), String> {
        let CheckedBlock { certified, transactions, results, .. } = &*block.checked;
        let (id, body) = &transactions[place.1];
        let result = &results[place.1];

        self.add(TRANSACTIONS, transaction_row(place, id, body, result));
        let mut signers = vec![body.author.clone()];
        for (signed, _) in open(certified.block.transactions[place.1].as_slice()).iter() {
            for endorser in signed.endorsements.iter().map(|endorsement| &endorsement.endorser) {
                signers.push(endorser.clone());
                self.add(
                    ENDORSEMENTS,
                    cells_at(place).plain(endorser).plain(&endorser.organisation).row(),
                );
            }
        }

        if result.is_ok() {
            self.add_inventory(place, id, body);
        }
        match &body.operation {
            _ if !result.is_ok() => {}
            Operation::Record { record_type, contents, documents } => {
                self.add_records(place, record_type.as_ref(), contents);
                self.add_documents(place, 0, documents);
            }
            Operation::Revise(_) | Operation::Private(_) | Operation::Batch(_) => {
                self.add_edits(place, body.operation.edits(), &body.author, &block.before)?;
            }
            Operation::Change(change) => {
                // As in execution, a signature is void if the block has replaced its key.
                signers.retain(|signer| registry.key_of(signer) == block.before.key_of(signer));

                let created = certified.block.header.created;
                let entries = governance::signed_entries(change, &signers, registry, created);
                let entries = entries.map_err(|refused| refused.to_string())?;
                self.keep_versions(place, &entries, registry);
                for entry in entries {
                    self.put((place.0, Some(place.1)), entry, registry);
                }
            }
            Operation::Contract(_) | Operation::Invoke(_) => {
                self.add_events(place, &body.operation, result)
            }
            Operation::Custody(_)
            | Operation::Decide(_)
            | Operation::Evidence(_)
            | Operation::Withdraw(_) => {}
        }
        Ok(())
    }

    fn add(&mut self, table: Table, row: SqlRow) {
        self.bytes += bytes_of(&row);
        self.rows.entry(table).or_default().push(row);
    }

    fn add_records(&mut self, place: Place, record_type: Option<&Name>, contents: &[Content]) {
        for (item, content) in contents.iter().enumerate() {
            let [key, owner, revision] = [None::<&str>; 3];
            let cells = cells_at(place)
                .plain(item)
                .optional(record_type)
                .optional(key)
                .optional(owner)
                .optional(revision);
            self.add(RECORDS, cells.flag(false).json("content", Some(content)).with_original());
        }
    }

    /// Adds a row for each revision of a keyed record. Edits that may affect links or balances are
    /// also kept as referrers, because those rows need look-ups in the database.
    fn add_edits(
        &mut self,
        place: Place,
        edits: &[Edit],
        author: &Identity,
        registry: &Arc<Registry>,
    ) -> Result<(), String> {
        for (item, edit) in edits.iter().enumerate() {
            let rules = EditVersions::of(edit, registry)
                .map_err(|refused| refused.to_string())?
                .after
                .rules;
            let key =
                edit.id(rules, &author.organisation).map_err(|refused| refused.to_string())?.key;
            let owner = edit.owner(&author.organisation);
            let revision = edit.replaces.unwrap_or_default() + 1;

            let cells = cells_at(place)
                .plain(item)
                .plain(&edit.record_type)
                .plain(&key)
                .plain(owner)
                .plain(revision);
            let content = edit.content.as_ref().or(edit.before.as_ref());
            self.add(
                RECORDS,
                cells.flag(edit.content.is_none()).json("content", content).with_original(),
            );
            self.add_documents(place, item, &edit.documents);

            if edit.content.is_none() || !rules.references.is_empty() || !rules.moves.is_empty() {
                let source = (edit.record_type.clone(), key, owner.clone());
                let edit = edit.clone();
                let registry = registry.clone();
                let referrer =
                    Referrer { place, item, source, edit, registry, transfers: Vec::new() };
                self.bytes += referrer.bytes();
                self.referrers.push(referrer);
            }
        }
        Ok(())
    }

    fn add_documents(&mut self, place: Place, item: usize, documents: &[Attachment]) {
        for Attachment { name, bytes, sha256 } in documents {
            self.add(
                DOCUMENTS,
                cells_at(place).plain(item).plain(name).plain(bytes).plain(sha256).row(),
            );
        }
    }

    /// Adds the rows that track private contents: holders, commitments, purges and
    /// [extracts](crate::extracts). The secrets from which holders derive the tags of private keys
    /// are never copied.
    fn add_inventory(&mut self, place: Place, id: &Hash, body: &Body) {
        let changes = InventoryChange::of_body(*id, body, true);
        for change in &changes {
            if let Some(holding) =
                change.holding().filter(|holding| holding.kind == ContentKind::Record)
            {
                self.add_holders(place, change.recipients(), &holding.id.record);
            }
            match change {
                InventoryChange::Store(new) if new.kind == ContentKind::Record => {
                    self.add_commitment(place, &new.id, &new.record)
                }
                InventoryChange::Purge(purge) => self.purges.push((place, purge.record)),
                _ => {}
            }
        }

        let Operation::Decide(decision) = &body.operation else { return };
        for (extract, holding) in
            decision.extracts.iter().zip(changes.iter().filter_map(InventoryChange::holding))
        {
            let cells = cells_at(place)
                .plain(&extract.book)
                .plain(&extract.organisation)
                .plain(&body.author.organisation);
            let cells =
                cells.optional((!extract.readers.is_empty()).then(|| names(&extract.readers)));
            if decision.restatement().is_some_and(|restatement| restatement.released().is_none()) {
                // One row stands for all extracts that the restatement replaces.
                self.add(EXTRACTS, cells.plain(id).plain(Hash::ZERO).row());
                break;
            }
            self.add(EXTRACTS, cells.plain(holding.id.record).plain(holding.id.root).row());
        }
    }

    fn add_commitment(&mut self, place: Place, id: &Hash, private: &PrivateRecord) {
        let PrivateRecord {
            root, holders, first_holders, readers, record_type, until, keyed, ..
        } = private;
        let first = if first_holders.is_empty() { holders } else { first_holders };
        let after = private.holders_after();

        let cells = cells_at(place)
            .plain(id)
            .plain(root)
            .optional(record_type.as_ref())
            .plain(names(first));
        let cells = cells
            .optional(keyed.as_ref().and_then(PrivateEdit::tag))
            .optional(keyed.map(|edit| edit.revision()));
        let cells = cells.flag(matches!(keyed, Some(PrivateEdit::Cancel { .. }))).time(*until);
        let cells = cells.optional((after != *first).then(|| names(&after)));
        self.add(COMMITMENTS, cells.optional((!readers.is_empty()).then(|| names(readers))).row());
    }

    fn add_holders<'a>(
        &mut self,
        place: Place,
        holders: impl IntoIterator<Item = &'a Name>,
        record: &Hash,
    ) {
        for holder in holders {
            self.add(HOLDERS, cells_at(place).plain(holder).plain(record).row());
        }
    }

    fn add_events(&mut self, place: Place, operation: &Operation, result: &ExecutionResult) {
        let ExecutionResult::Returned(call) = result else { return };
        for (item, event) in call.events.iter().enumerate() {
            let cells = cells_at(place)
                .plain(item)
                .optional(operation.kind().contract())
                .plain(&event.name);
            self.add(EVENTS, cells.text("data", Some(&event.data)).with_original());
        }
    }

    fn keep_versions(&mut self, place: Place, entries: &[Entry], registry: &mut Arc<Registry>) {
        if entries.iter().any(|entry| matches!(entry, Entry::RecordType(..))) {
            let before = registry.clone();
            Arc::make_mut(registry).keep_versions(entries);
            for version in registry.version_rows(Some(&before)) {
                self.add(REGISTRY, registry::version_row(cells_at(place), version));
            }
        }
    }

    fn put(
        &mut self,
        (height, position): (Height, Option<usize>),
        entry: Entry,
        registry: &mut Arc<Registry>,
    ) {
        let key = entry.key();
        Arc::make_mut(registry).put(entry);
        self.add_entry(height, position, &key, registry);
    }

    fn add_entry(
        &mut self,
        height: Height,
        position: Option<usize>,
        key: &EntryKey,
        registry: &Registry,
    ) {
        if let EntryKey::RecordType(name) = key {
            self.types.push(name.clone());
        }
        let cells = position
            .map_or_else(|| Cells::default().plain(height).plain(-1), |at| cells_at((height, at)));
        self.add(REGISTRY, registry::row(cells, key, registry));
    }
}

fn transaction_row(place: Place, id: &Hash, body: &Body, result: &ExecutionResult) -> SqlRow {
    let (status, output) = match result {
        ExecutionResult::Ok => ("ok", None),
        ExecutionResult::Returned(call) => ("ok", Some(call.result.clone())),
        ExecutionResult::Failed { reason } => ("failed", Some(failure::readable(reason))),
    };
    let has_rows =
        result.is_ok() && matches!(body.operation, Operation::Record { .. } | Operation::Revise(_));
    let cells = cells_at(place).plain(id).plain(&body.author).plain(&body.author.organisation);
    let kind = if let Operation::Batch(_) = body.operation {
        Some("batch")
    } else {
        body.operation.kind().names().last()
    };
    let cells = cells.optional(kind).plain(status).text("output", output.as_deref());
    cells.json("details", (!has_rows).then_some(&Readable(&body.operation))).with_original()
}

fn names(list: &[Name]) -> String {
    list.iter().map(Name::as_str).collect::<Vec<_>>().join(",")
}

fn block_cells(Position { network, height, hash }: Position) -> Cells {
    Cells::default().plain(height).plain(network).plain(hash)
}
