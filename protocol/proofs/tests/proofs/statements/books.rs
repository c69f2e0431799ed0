//! A chain with tallies, and statements of it.

use std::{cell::Cell, collections::BTreeMap};

use minidlt_protocol::{
    block::CertifiedBlock,
    codec,
    genesis::Genesis,
    governance::{Change, SetRecordType},
    keyed::Edit,
    private::{Attachment, CustodyChange, PrivateContent, PrivateEdit, PrivateRecord, Purge},
    receipt::CertifiedHeader,
    registry::Role,
    state::{Entry as StateRow, StateError, StateReader, Table},
    statement::{
        CertifiedHead, Entry, MAGIC, Part, RecordName, Source, StatementError, Summary, Verifier,
        WriteError, Writer,
    },
    tally::Account,
    transaction::{Content, Operation, TransactionBytes},
    types::{Hash, Height, RulesVersion, Timestamp},
};
use serde_json::{Value, json};

use crate::common::{
    ADMINS, BROKER, NOW, TRADER,
    food::{Food, Signer, create, food_genesis},
    identity, name,
};

const PEERS: [Signer; 4] =
    [("node0@Org01", 1), ("node1@Org02", 2), ("node2@Org03", 3), ("node3@Org04", 4)];
pub const TAG: Hash = Hash::from_bytes([7; 32]);

/// The time of a block.
pub fn time(height: u64) -> Timestamp {
    NOW.plus_millis(1_000 * height)
}

pub struct Books {
    pub food: Food,
    pub contents: BTreeMap<Hash, PrivateContent>,
    /// By private id.
    roots: BTreeMap<Hash, Hash>,
    /// The pages that only earlier versions have cannot be read.
    pub pruned: Cell<u64>,
}

fn trades(buyers: &[(&str, u64)]) -> Operation {
    let contents = buyers
        .iter()
        .map(|(buyer, price)| Content::from_json(&json!({"buyer": buyer, "price": price})));
    Operation::Record {
        record_type: Some(name("trade")),
        contents: contents.collect(),
        documents: vec![],
    }
}

fn note(text: &str) -> Operation {
    let contents = vec![Content::from_json(&json!(text))];
    Operation::Record { record_type: Some(name("note")), contents, documents: vec![] }
}

pub fn lot(number: &str, kg: u64) -> Edit {
    create("lot", json!({"number": number, "kg": kg}))
}

impl Books {
    pub fn of(mut genesis: Genesis) -> Self {
        genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::PolicyInvoker]));
        Self {
            food: Food::of(genesis),
            contents: BTreeMap::new(),
            roots: BTreeMap::new(),
            pruned: Cell::new(0),
        }
    }

    pub fn new() -> Self {
        Self::under(RulesVersion::LATEST)
    }

    /// Trades name their buyer, and are public or private. Lots and assets have a key. Notes get
    /// their tally in block 6.
    pub fn under(rules: RulesVersion) -> Self {
        let mut genesis = Genesis { rules, ..food_genesis() };
        let trade =
            json!({"schema": true, "policy": {"organisation_in": "/buyer", "role": "peer"}});
        genesis.record_types.insert(name("trade"), serde_json::from_value(trade).unwrap());
        for of in ["trade", "lot", "asset"] {
            genesis.record_types.get_mut(&name(of)).unwrap().tally = true;
        }
        let mut books = Self::of(genesis);
        let revise = |edits: Vec<Edit>| Operation::Revise(edits);
        let deal = |price: u64| json!({"buyer": "Org03", "price": price, "note": "secret"});
        let held = |kg: u64| json!({"number": "P-1", "kg": kg});

        let secret = books.private("lot", Some(PrivateEdit::Secret), &json!({"secret": true}));
        books.commit(vec![
            (TRADER, trades(&[("Org03", 10)])),
            (TRADER, secret),
            (TRADER, note("uncounted")),
        ]);
        let asset = create("asset", json!({"id": "A-1", "holder": "Org02"}));
        books.commit(vec![
            (TRADER, trades(&[("Org02", 20), ("Org03", 21), ("Org02", 22), ("Org03", 23)])),
            (BROKER, trades(&[("Org03", 24)])),
            (BROKER, trades(&[("Org02", 25)])),
            (TRADER, revise(vec![lot("L-1", 500), asset, lot("L-2", 300)])),
        ]);
        let deals = [30, 31].map(|price| (TRADER, books.private("trade", None, &deal(price))));
        let first = books.private("lot", Some(PrivateEdit::Create { tag: TAG }), &held(7));
        let purged = books.commit([&deals[..], &[(TRADER, first)]].concat())[1];
        let weighed = json!({"kg": 480});
        let sold = json!({"holder": "Org01"});
        let edits =
            vec![books.food.set("lot", "L-1@Org01", weighed), books.food.set("asset", "A-1", sold)];
        let second =
            books.private("lot", Some(PrivateEdit::Amend { tag: TAG, replaces: 1 }), &held(8));
        let taken = revise(vec![lot("L-2", 1)]);
        books.commit(vec![
            (TRADER, revise(edits)),
            (TRADER, taken),
            (TRADER, second),
            (BROKER, trades(&[("Org01", 40)])),
        ]);
        let cancel = revise(vec![books.food.cancel("lot", "L-1@Org01")]);
        books.commit(vec![
            (TRADER, cancel),
            (TRADER, trades(&[("Org03", 50)])),
            (BROKER, revise(vec![lot("L-1", 9)])),
        ]);
        books.commit(vec![(ADMINS[0], books.set_note(true)), (TRADER, note("in the same block"))]);
        books.commit(vec![
            (TRADER, note("counted")),
            (TRADER, trades(&[("Org03", 70)])),
            (ADMINS[0], purge(purged)),
        ]);
        for price in 80..85 {
            books.commit(vec![
                (BROKER, trades(&[("Org03", price)])),
                (TRADER, trades(&[("Org03", price + 10)])),
            ]);
        }
        books.commit(vec![]);
        books
    }

    pub fn genesis(&self) -> &Genesis {
        &self.food.network.genesis
    }

    pub fn set_note(&self, tally: bool) -> Operation {
        let now = SetRecordType::of(
            name("note"),
            self.food.ledger.registry.record_types[&name("note")].clone(),
        );
        let indexes = vec![format!("field{}", self.food.chain.len())];
        Operation::Change(Change::SetRecordType(SetRecordType { tally, indexes, ..now }).into())
    }

    pub fn private(&mut self, of: &str, keyed: Option<PrivateEdit>, record: &Value) -> Operation {
        let content = PrivateContent::new(
            identity(TRADER.0),
            [self.contents.len() as u8; 32],
            Content::from_json(record),
        );
        let file =
            Attachment { name: "deal.pdf".into(), bytes: 3, sha256: Hash::from_bytes([9; 32]) };
        let content = content.with_attachments(vec![file]);
        let private =
            PrivateRecord::new(content.root().unwrap(), vec![name("Org01"), name("Org03")]);
        self.contents.insert(private.root, content);
        Operation::Private(PrivateRecord { record_type: Some(name(of)), keyed, ..private }.into())
    }

    /// Commits a block, in which everybody endorses everything. Returns the ids.
    pub fn commit(&mut self, transactions: Vec<(Signer, Operation)>) -> Vec<Hash> {
        let food = &mut self.food;
        let sign = |(author, operation): (Signer, Operation)| {
            let others = match operation {
                Operation::Change(_) | Operation::Custody(_) => [&ADMINS[1..], &PEERS[..]].concat(),
                Operation::Revise(_) => {
                    [TRADER, BROKER].into_iter().filter(|other| *other != author).collect()
                }
                Operation::Batch(_) => [&PEERS[..3], &[BROKER]].concat(),
                _ => PEERS[..3].to_vec(),
            };
            food.network.shared(&food.sign(&[vec![author], others].concat(), operation))
        };
        let transactions: Vec<_> = transactions.into_iter().map(sign).collect();
        food.chain.push(food.network.certified(&food.ledger.head, &transactions, &[0, 1, 2, 3]));
        food.ledger.take(&food.network, food.chain.last().unwrap());
        self.roots.extend(
            transactions
                .iter()
                .flat_map(|one| one.private_ids())
                .map(|(id, private)| (id, private.root)),
        );
        transactions.iter().map(|transaction| transaction.id).collect()
    }

    /// Begins the statement of the blocks `since..until`.
    pub fn writer(
        &self,
        of: &str,
        whose: &str,
        since: u64,
        until: u64,
        disclose: &[&str],
    ) -> Result<Writer, WriteError> {
        let account = Account { record_type: name(of), organisation: name(whose) };
        let period = ((since > 0).then(|| time(since)), Some(time(until)));
        Writer::period(
            self,
            account,
            period,
            &disclose.iter().map(|name| name.to_string()).collect::<Vec<_>>(),
        )
    }

    pub fn period(
        &self,
        of: &str,
        whose: &str,
        since: u64,
        until: u64,
        disclose: &[&str],
    ) -> Vec<Part> {
        self.parts(self.writer(of, whose, since, until, disclose).unwrap())
    }

    pub fn history(&self, record: RecordName) -> Vec<Part> {
        self.parts(Writer::history(self, record, &["kg".into(), "number".into()]).unwrap())
    }

    pub fn parts(&self, mut writer: Writer) -> Vec<Part> {
        let pieces = std::iter::repeat_with(|| writer.next(self, 100).unwrap());
        let bytes = pieces.take_while(|piece| !piece.is_empty()).flatten().collect::<Vec<u8>>();
        let mut rest = bytes.strip_prefix(MAGIC).unwrap();
        let mut parts = Vec::new();
        while let Some((size, after)) = rest.split_first_chunk() {
            let (part, after) = after.split_at(u32::from_be_bytes(*size) as usize);
            parts.push(codec::decode(part, part.len()).unwrap());
            rest = after;
        }
        parts
    }

    pub fn verify(&self, parts: &[Part]) -> Result<(Summary, Vec<Entry>), StatementError> {
        self.verify_bytes(&file(parts))
    }

    /// In pieces that end anywhere.
    pub fn verify_bytes(&self, bytes: &[u8]) -> Result<(Summary, Vec<Entry>), StatementError> {
        let mut verifier = Verifier::new(self.genesis().clone());
        let mut entries = Vec::new();
        // An error must last, also for a caller that overlooks it.
        bytes.chunks(13).for_each(|piece| drop(verifier.read(piece, |entry| entries.push(entry))));
        Ok((verifier.finish()?, entries))
    }
}

pub fn file(parts: &[Part]) -> Vec<u8> {
    MAGIC.iter().copied().chain(parts.iter().flat_map(Part::to_bytes)).collect()
}

pub fn purge(record: Hash) -> Operation {
    Operation::Custody(
        CustodyChange::Purge(Purge { record, holders: vec![name("Org01"), name("Org03")] }).into(),
    )
}

pub fn private_lot() -> RecordName {
    RecordName::Private {
        record_type: name("lot"),
        holders: vec![name("Org01"), name("Org03")],
        tag: TAG,
    }
}

impl StateReader for Books {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        let versions = 1..=self.pruned.get();
        let stale = |version| {
            minidlt_protocol::state::stale(&*self.food.ledger.state, version).unwrap().pages
        };
        let is_dropped = table == Table::Pages && versions.flat_map(stale).any(|page| page == key);
        if is_dropped { Ok(None) } else { self.food.ledger.state.get(table, key) }
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<StateRow>, StateError> {
        self.food.ledger.state.range(table, from, to, limit)
    }
}

impl Source for Books {
    fn state(&self) -> &dyn StateReader {
        self
    }

    fn head(&self) -> Result<Option<CertifiedHead>, StateError> {
        let Food { network, ledger, chain } = &self.food;
        Ok(chain.last().cloned().map(|CertifiedBlock { block, certificate }| CertifiedHead {
            network: network.id,
            voter_changes: vec![],
            header: CertifiedHeader::new(
                &network.id,
                block.header,
                certificate,
                &network.validators,
            ),
            version: ledger.head.certified_version,
        }))
    }

    fn transaction(
        &self,
        height: Height,
        position: u32,
    ) -> Result<Option<TransactionBytes>, StateError> {
        Ok(self.food.chain[height.get() as usize - 1]
            .block
            .transactions
            .get(position as usize)
            .cloned())
    }

    fn content(&self, id: &Hash, _: &PrivateRecord) -> Result<Option<PrivateContent>, StateError> {
        Ok(self.roots.get(id).and_then(|root| self.contents.get(root)).cloned())
    }
}
