//! The rows of blocks that follow each other. No I/O.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_client::follower::{CheckedBlock, Position};
use minidlt_protocol::{
    genesis::Lineage,
    governance,
    keyed::{Edit, keyed_type},
    private::{CustodyChange, PrivateEdit, PrivateRecord},
    registry::{Entry, EntryKey, Registry},
    state::ExecutionResult,
    transaction::{Body, Content, Operation, Readable, open},
    types::{Hash, Height, Identity, Name},
};

use crate::{
    layout::{BLOCKS, COMMITMENTS, CUSTODY, ENDORSEMENTS, EVENTS, RECORDS, REGISTRY, TRANSACTIONS, Table},
    links::Referrer,
    registry,
    row::{Cells, Row, bytes_of},
};

/// Where a transaction is: its block, and its position there.
pub type Place = (Height, usize);

#[derive(Default)]
pub struct Batch {
    /// The block before the first one. `None` if it begins with the genesis.
    pub after: Option<Position>,
    pub last: Option<Position>,
    /// Without the references, which `referrers` stand for.
    pub rows: BTreeMap<Table, Vec<Row>>,
    pub referrers: Vec<Referrer>,
    /// The record types that were set.
    pub types: Vec<Name>,
    pub has_purge: bool,
    pub bytes: usize,
}

impl Batch {
    pub fn after(position: Option<Position>) -> Self {
        Self { after: position, last: position, ..Self::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.last == self.after
    }

    /// Adds block 0, and returns its registry.
    pub fn add_genesis(&mut self, lineage: &Lineage) -> Registry {
        let (position, registry) = (Position::start(lineage), lineage.founding().registry());
        self.add(
            BLOCKS,
            block_cells(position).time(Some(lineage.founding().created)).optional(None::<&str>).plain(0).row(),
        );
        for key in registry.keys().filter(|key| !matches!(key, EntryKey::Contract(_) | EntryKey::ValidatorSet(_))) {
            self.add_entry(Height::GENESIS, None, &key, &registry);
        }
        self.last = Some(position);
        registry
    }

    /// `registry` is the one before the block, and becomes the one after it. An error says why it cannot be this chain's.
    pub fn add_block(
        &mut self,
        block: &CheckedBlock,
        lineage: &Lineage,
        registry: &mut Arc<Registry>,
    ) -> Result<(), String> {
        let (header, height) = (&block.certified.block.header, block.position.height);
        let cells = block_cells(block.position).time(Some(header.created)).plain(&header.proposer);
        self.add(BLOCKS, cells.plain(block.transactions.len()).row());
        // A recovery has suspended the nodes that were gone.
        for node in lineage.successor_after(Height::new(height.get() - 1)).iter().flat_map(|genesis| &genesis.nodes) {
            if registry.nodes.get(&node.identity()) != Some(node) {
                self.put((height, None), Entry::Node(node.clone()), registry);
            }
        }
        // Records are judged by the types before their block.
        let before = registry.clone();
        let all = block.transactions.iter().zip(&block.results).zip(&block.certified.block.transactions);
        for (position, (((id, body), result), bytes)) in all.enumerate() {
            let place = (height, position);
            self.add_transaction(place, id, body, result);
            for endorsement in open(bytes.as_slice()).iter().flat_map(|(signed, _)| &signed.endorsements) {
                let endorser = &endorsement.endorser;
                self.add(ENDORSEMENTS, cells_at(place).plain(endorser).plain(&endorser.organisation).row());
            }
            match &body.operation {
                _ if !result.is_ok() => {}
                Operation::Record { record_type, contents } => self.add_records(place, record_type.as_ref(), contents),
                Operation::Revise(edits) => self.add_edits(place, edits, &body.author, &before)?,
                Operation::Private(private) => self.add_commitment(place, id, private),
                Operation::Custody(change) => self.add_custody(place, change),
                Operation::Change(change) => {
                    let entries = governance::entries(change, registry, header.created);
                    for entry in entries.map_err(|refused| refused.to_string())? {
                        self.put((height, Some(position)), entry, registry);
                    }
                }
                Operation::Contract(_) | Operation::Invoke(_) => self.add_events(place, &body.operation, result),
                Operation::Evidence(_) => {}
            }
        }
        if header.rules != registry.rules {
            Arc::make_mut(registry).rules = header.rules;
            self.add_entry(height, None, &EntryKey::Rules, registry);
        }
        self.last = Some(block.position);
        Ok(())
    }

    fn add(&mut self, table: Table, row: Row) {
        self.bytes += bytes_of(&row);
        self.rows.entry(table).or_default().push(row);
    }

    fn add_transaction(&mut self, place: Place, id: &Hash, body: &Body, result: &ExecutionResult) {
        let (status, output) = match result {
            ExecutionResult::Ok => ("ok", None),
            ExecutionResult::Returned(call) => ("ok", Some(call.result.as_str())),
            ExecutionResult::Failed { reason } => ("failed", Some(reason.as_str())),
        };
        let has_rows = result.is_ok() && matches!(body.operation, Operation::Record { .. } | Operation::Revise(_));
        let cells = cells_at(place).plain(id).plain(&body.author).plain(&body.author.organisation);
        let cells = cells.optional(body.operation.kind().names().last()).plain(status).text("output", output);
        self.add(
            TRANSACTIONS,
            cells.json("details", (!has_rows).then_some(&Readable(&body.operation))).with_original(),
        );
    }

    fn add_records(&mut self, place: Place, record_type: Option<&Name>, contents: &[Content]) {
        for (item, content) in contents.iter().enumerate() {
            let [key, owner, revision] = [None::<&str>; 3];
            let cells =
                cells_at(place).plain(item).optional(record_type).optional(key).optional(owner).optional(revision);
            self.add(RECORDS, cells.flag(false).json("content", Some(content)).with_original());
        }
    }

    fn add_edits(
        &mut self,
        place: Place,
        edits: &[Edit],
        author: &Identity,
        registry: &Arc<Registry>,
    ) -> Result<(), String> {
        for (item, edit) in edits.iter().enumerate() {
            let (_, rules) = keyed_type(&edit.record_type, registry).map_err(|refused| refused.to_string())?;
            let key = edit.id(rules, &author.organisation).map_err(|refused| refused.to_string())?.key;
            let (owner, revision) = (edit.owner(&author.organisation), edit.replaces.unwrap_or_default() + 1);
            let cells = cells_at(place).plain(item).plain(&edit.record_type).plain(&key).plain(owner).plain(revision);
            let content = edit.content.as_ref().or(edit.before.as_ref());
            self.add(RECORDS, cells.flag(edit.content.is_none()).json("content", content).with_original());
            if edit.content.is_none() || !rules.references.is_empty() {
                let source = (edit.record_type.clone(), key, owner.clone());
                let referrer = Referrer { place, item, source, edit: edit.clone(), registry: registry.clone() };
                self.bytes += referrer.bytes();
                self.referrers.push(referrer);
            }
        }
        Ok(())
    }

    fn add_commitment(&mut self, place: Place, id: &Hash, private: &PrivateRecord) {
        if private.is_secret() {
            return;
        }
        let PrivateRecord { root, holders, record_type, until, keyed, .. } = private;
        let names = holders.iter().map(Name::as_str).collect::<Vec<_>>().join(",");
        let cells = cells_at(place).plain(id).plain(root).optional(record_type.as_ref()).plain(names);
        let cells =
            cells.optional(keyed.as_ref().and_then(PrivateEdit::tag)).optional(keyed.map(|edit| edit.revision()));
        self.add(COMMITMENTS, cells.flag(matches!(keyed, Some(PrivateEdit::Cancel { .. }))).time(*until).row());
        self.add_actions(place, holders, "hold", id);
    }

    fn add_custody(&mut self, place: Place, change: &CustodyChange) {
        match change {
            CustodyChange::Share(share) => self.add_actions(place, [&share.with], "share", &share.record),
            CustodyChange::Purge(purge) => {
                self.has_purge = true;
                self.add_actions(place, &purge.holders, "purge", &purge.record);
            }
        }
    }

    fn add_actions<'a>(&mut self, place: Place, of: impl IntoIterator<Item = &'a Name>, action: &str, record: &Hash) {
        for organisation in of {
            self.add(CUSTODY, cells_at(place).plain(organisation).plain(action).plain(record).row());
        }
    }

    fn add_events(&mut self, place: Place, operation: &Operation, result: &ExecutionResult) {
        let ExecutionResult::Returned(call) = result else { return };
        for (item, event) in call.events.iter().enumerate() {
            let cells = cells_at(place).plain(item).optional(operation.kind().contract()).plain(&event.name);
            self.add(EVENTS, cells.text("data", Some(&event.data)).with_original());
        }
    }

    fn put(&mut self, (height, position): (Height, Option<usize>), entry: Entry, registry: &mut Arc<Registry>) {
        let key = entry.key();
        Arc::make_mut(registry).put(entry);
        self.add_entry(height, position, &key, registry);
    }

    fn add_entry(&mut self, height: Height, position: Option<usize>, key: &EntryKey, registry: &Registry) {
        if let EntryKey::RecordType(name) = key {
            self.types.push(name.clone());
        }
        let cells = position.map_or_else(|| Cells::default().plain(height).plain(-1), |at| cells_at((height, at)));
        self.add(REGISTRY, registry::row(cells, key, registry));
    }
}

fn block_cells(Position { network, height, hash }: Position) -> Cells {
    Cells::default().plain(height).plain(network).plain(hash)
}

pub fn cells_at((height, position): Place) -> Cells {
    Cells::default().plain(height).plain(position)
}
