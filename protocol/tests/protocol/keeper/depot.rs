//! Four organisations with private books: Org01 and Org02 trade, Org03 reads, and Org04 keeps the
//! books.

use std::collections::BTreeMap;

use minidlt_protocol::{
    block::{DecidedBlock, SharedTransaction, check_against_state},
    bookkeeping::{Bookkeeping, CommittedDecision, DecisionDraft, DifferenceKind},
    books::{BalanceId, BookTable},
    decision::{Decision, DecisionEntry},
    genesis::Genesis,
    keyed::{ComparisonContext, Moment, RowToCompare, Verdict, keyed_type},
    private::{ContentId, PrivateContent, PrivateEdit, PrivateRecord},
    registry::Role,
    state::{Entry, StateError, StateReader, Table, Writes, encode_row},
    tagged::{Contents, Holdings, HoldingsError, Location, PrivateFields, RecordView, Scope},
    transaction::{Content, Operation},
    types::{Hash, Name, RulesVersion},
    values::Formats,
    vote::ConsensusMode,
};
use serde_json::{Value, json};

use crate::common::{
    ADMINS,
    food::{Food, Signer},
    genesis, identity, name,
};

pub const SELLER: usize = 0;
pub const BUYER: usize = 1;
pub const READER: usize = 2;
pub const KEEPER: usize = 3;
pub const PEERS: [Signer; 4] =
    [("node0@Org01", 1), ("node1@Org02", 2), ("node2@Org03", 3), ("node3@Org04", 4)];

pub fn org(at: usize) -> Name {
    name(&format!("Org0{}", at + 1))
}

pub fn depot_genesis() -> Genesis {
    let private = json!({"holders": ["/from", "/to", "Org04"], "readers": ["Org03"]});
    let keyed = |moves: Value| json!({"key": ["id"], "private": private, "moves": moves});
    let mut payment = keyed(json!([
        {"book": "cash", "asset": "EUR", "from": "/from", "to": "/to", "amount": "/amount"},
    ]));
    let steps = json!([{"from": "held", "to": "paid"}]);
    payment["states"] = json!({
        "field": "status",
        "first": ["held", "paid"],
        "pending": ["held"],
        "posted": ["paid"],
        "steps": steps,
    });
    let deposit =
        keyed(json!([{"book": "cash", "asset": "EUR", "to": "/to", "amount": "/amount"}]));
    let invoice = keyed(json!([{"book": "claims", "to": "/from", "amount": "1"}]));
    let types = [("payment", payment), ("deposit", deposit), ("invoice", invoice)];
    let types = Value::from_iter(
        types.map(|(name, keyed)| (name, json!({"schema": true, "tally": true, "keyed": keyed}))),
    );
    let books = json!({
        "cash": {
            "decimals": 2,
            "keeper": "Org04",
            "spend": "admin",
            "issue": {"organisation": "Org04", "role": "admin"},
        },
        "claims": {"decimals": 0, "keeper": "Org04", "assets": "invoice"},
    });
    let record_types = serde_json::from_value(types).unwrap();
    let books = serde_json::from_value(books).unwrap();
    let mut genesis = Genesis { record_types, books, ..genesis(ConsensusMode::Bft) };
    genesis
        .users
        .iter_mut()
        .for_each(|user| user.roles.extend([Role::Submitter, Role::PolicyInvoker]));
    genesis
}

/// What one organisation's node has.
#[derive(Default, Clone)]
pub struct Node {
    pub contents: BTreeMap<ContentId, PrivateContent>,
    index: Vec<(Name, Value, Location)>,
    pub books: Writes,
}

impl Contents for Node {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        Ok(self.contents.get(id).cloned())
    }

    fn locate(&self, of: &Name, key: &str) -> Result<Vec<Location>, HoldingsError> {
        Ok(self
            .index
            .iter()
            .filter(|(name, known, _)| name == of && known == key)
            .map(|(.., it)| it.clone())
            .collect())
    }
}

impl StateReader for Node {
    fn get(&self, _: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        Ok(self.books.get(key).map(|value| encode_row(key, 0, value.as_deref())))
    }

    fn range(
        &self,
        _: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        let rows = self.books.range(from.to_vec()..to.to_vec()).take(limit);
        Ok(rows.map(|(key, value)| (key.clone(), encode_row(key, 0, value.as_deref()))).collect())
    }
}

#[derive(Clone)]
pub struct Row {
    pub private: PrivateRecord,
    pub content: PrivateContent,
}

pub struct Depot {
    pub food: Food,
    pub nodes: [Node; 4],
    /// The decisions so far, each with the transactions that took effect.
    pub decisions: Vec<(SharedTransaction, Vec<SharedTransaction>)>,
    seed: u8,
}

impl Depot {
    /// The seller has 100 euros.
    pub fn new() -> Self {
        Self::with_rules(RulesVersion::LATEST)
    }

    pub fn with_rules(rules: RulesVersion) -> Self {
        let food = Food::of(Genesis { rules, ..depot_genesis() });
        let mut depot = Self { food, nodes: Default::default(), decisions: vec![], seed: 0 };
        minidlt_protocol::genesis::check(&depot.food.network.genesis).unwrap();
        let deposit =
            depot.waiting(SELLER, "deposit", json!({"id": "D", "to": "Org01", "amount": 100}));
        assert_eq!(depot.settle(&[deposit]), ["ok"]);
        depot
    }

    pub fn books<T>(&self, at: usize, read: impl FnOnce(&Bookkeeping<'_>) -> T) -> T {
        let node = &self.nodes[at];
        let ledger = &self.food.ledger;
        let contents = &|id: &ContentId| node.content(id);
        read(&Bookkeeping {
            own: &org(at),
            ledger: &*ledger.state,
            registry: &ledger.registry,
            books: node,
            contents,
        })
    }

    /// `BALANCE/RESERVED` in euros, as a node has it.
    pub fn has(&self, at: usize, account: &str) -> String {
        let id = BalanceId::new(&name("cash"), account, "EUR");
        let found = BookTable::at(&self.nodes[at], Moment::LATEST).balance(&id).unwrap();
        format!("{}/{}", found.balance, found.reserved)
    }

    /// What each organisation has found in a book.
    pub fn differences(&self, book: &str) -> [Option<DifferenceKind>; 4] {
        [0, 1, 2, 3].map(|at| {
            self.books(at, |books| books.audit(&name(book)).unwrap().difference.map(|it| it.kind))
        })
    }

    /// What the node of its author makes of a content. Commits the holders' secret if they have
    /// none.
    pub fn row(&mut self, by: usize, of: &str, record: Value) -> Row {
        let fields = self.fields(by, of, &record);
        if fields.keyed.is_none() {
            let secret = PrivateFields {
                keyed: Some(PrivateEdit::Secret),
                holders: fields.holders,
                ..Default::default()
            };
            let secret = self.seal(by, of, &secret, &json!({"secret": true}));
            let secret = self.sign(by, &secret);
            assert_eq!(self.food.block_of(&[secret]), ["ok"]);
            return self.row(by, of, record);
        }
        self.seal(by, of, &fields, &record)
    }

    fn fields(&self, by: usize, of: &str, record: &Value) -> PrivateFields {
        let of = name(of);
        let user = identity(ADMINS[by].0);
        let own = org(by);
        let reader = &*self.food.ledger.state;
        let registry = &*self.food.ledger.registry;
        let holdings = Holdings::new(reader, &self.nodes[by], &own, registry);
        let table = RecordView {
            reader,
            registry,
            moment: Moment::LATEST,
            private: Some(&holdings),
            holders: &[],
        };
        let (found, rules) = keyed_type(&of, registry).unwrap();
        let record_type = (&of, found, rules);
        let formats = Formats::of_type(found);
        let now = self.food.ledger.head.created;
        let author = &own;
        let fields = None;
        let insist = true;
        let cancel = false;
        let sheet = ComparisonContext {
            table,
            registry,
            record_type,
            formats,
            author,
            fields,
            insist,
            cancel,
            now,
        };
        let row = RowToCompare { content: Content::from_json(record), revision: None, owner: None };
        let mut compared = sheet.compare(&row).unwrap();
        sheet
            .preview((&row, &mut compared), &user, (reader, Moment::LATEST, &|_| Ok(None)))
            .unwrap();
        if let Verdict::Refused(refusal) = &compared.verdict {
            panic!("{record}: {refusal}");
        }
        sheet.private_fields(&row, &compared, &user).unwrap().unwrap()
    }

    pub fn seal(&mut self, by: usize, of: &str, fields: &PrivateFields, record: &Value) -> Row {
        self.seed += 1;
        let content = PrivateContent::new(
            identity(ADMINS[by].0),
            [self.seed; 32],
            Content::from_json(record),
        );
        Row { private: fields.record(&name(of), content.root().unwrap()), content }
    }

    /// Signs it as the admins and peers of all holders, and gives them and the readers its content.
    pub fn sign(&mut self, by: usize, Row { private, content }: &Row) -> SharedTransaction {
        let others = (0..4).filter(|at| *at != by && private.holders.contains(&org(*at)));
        let signers: Vec<_> =
            [by].into_iter().chain(others).flat_map(|at| [ADMINS[at], PEERS[at]]).collect();
        let signed = self
            .food
            .network
            .shared(&self.food.sign(&signers, Operation::Private(private.clone().into())));
        for at in (0..4).filter(|at| private.recipients().any(|one| *one == org(*at))) {
            self.nodes[at]
                .contents
                .insert(ContentId { record: signed.id, root: private.root }, content.clone());
        }
        signed
    }

    /// What a holder answers when it is asked to endorse: `ok`, or a code.
    pub fn held(&self, at: usize, by: usize, Row { private, content }: &Row) -> String {
        let signed = self
            .food
            .network
            .shared(&self.food.sign(&[ADMINS[by]], Operation::Private(private.clone().into())));
        let own = org(at);
        let ledger = &self.food.ledger;
        let holdings = Holdings::new(&*ledger.state, &self.nodes[at], &own, &ledger.registry);
        let checked = signed.check_held(std::slice::from_ref(content), &holdings).unwrap();
        checked.map_or_else(|refusal| refusal.details().remove(0).code, |()| "ok".into())
    }

    /// A transaction that all its holders have checked and signed.
    pub fn waiting(&mut self, by: usize, of: &str, record: Value) -> SharedTransaction {
        let row = self.row(by, of, record);
        for at in (0..4).filter(|at| row.private.holders.contains(&org(*at))) {
            assert_eq!(self.held(at, by, &row), "ok", "at {at}");
        }
        self.sign(by, &row)
    }

    pub fn decide(&self, waiting: &[SharedTransaction]) -> DecisionDraft {
        let author = identity(PEERS[KEEPER].0);
        let now = self.food.ledger.head.created;
        let node = &self.nodes[KEEPER];
        let ledger = &self.food.ledger;
        let own = &org(KEEPER);
        let contents = &|id: &ContentId| node.content(id);
        let books = Bookkeeping {
            own,
            ledger: &*ledger.state,
            registry: &ledger.registry,
            books: node,
            contents,
        };
        books.decide(&author, waiting.iter().map(|one| &***one), now).unwrap().draft.unwrap()
    }

    pub fn signed(&self, by: Signer, decision: &Decision) -> SharedTransaction {
        self.food.network.shared(&self.food.sign(&[by], Operation::Decide(decision.clone().into())))
    }

    /// `ok`, or why a block with these transactions is invalid.
    pub fn judged(&self, transactions: &[SharedTransaction]) -> String {
        let network = &self.food.network;
        let ledger = &self.food.ledger;
        let block = network.certified(&ledger.head, transactions, &[0, 1, 2, 3]);
        match DecidedBlock::certified(block, &network.id, &ledger.head, &ledger.registry) {
            Ok(_) => check_against_state(transactions, &*ledger.state, &ledger.registry)
                .unwrap()
                .map_err(|it| it.to_string()),
            Err(error) => Err(error.to_string()),
        }
        .map_or_else(|error| error, |()| "ok".into())
    }

    /// Has an honest keeper decide. Returns the results of these transactions.
    pub fn settle(&mut self, waiting: &[SharedTransaction]) -> Vec<String> {
        self.commit(self.decide(waiting), waiting)
    }

    /// Commits a decision, and has all nodes follow it.
    pub fn commit(
        &mut self,
        DecisionDraft { decision, extracts }: DecisionDraft,
        waiting: &[SharedTransaction],
    ) -> Vec<String> {
        let block = [&[self.signed(PEERS[KEEPER], &decision)], waiting].concat();
        assert_eq!(self.judged(&block), "ok");
        let results = self.food.block_of(&block).split_off(1);
        let accepted = waiting
            .iter()
            .zip(&results)
            .filter(|(_, result)| *result == "ok")
            .map(|(one, _)| one.clone());
        let accepted: Vec<_> = accepted.into_iter().collect();
        for ((record, private), content) in
            decision.records(block[0].id, &org(KEEPER)).zip(extracts)
        {
            for at in (0..4).filter(|at| private.recipients().any(|one| *one == org(*at))) {
                self.nodes[at]
                    .contents
                    .insert(ContentId { record, root: private.root }, content.clone());
            }
        }
        accepted.iter().for_each(|one| self.index(one));
        self.decisions.push((block[0].clone(), accepted));
        (0..4).for_each(|at| self.follow(at));
        results
    }

    pub fn index(&mut self, transaction: &SharedTransaction) {
        let private = &transaction.private_records()[0];
        let (Scope { record_type, holders }, Some(PrivateEdit::Create { tag })) =
            (Scope::of(private).unwrap(), private.keyed)
        else {
            return;
        };
        let location = Location {
            owner: transaction.author.organisation.clone(),
            first_holders: holders,
            tag,
        };
        for node in &mut self.nodes {
            let content =
                node.contents.get(&ContentId { record: transaction.id, root: private.root });
            let key = content.map(|content| content.record.to_json().unwrap()["id"].take());
            node.index.extend(key.map(|key| (record_type.clone(), key, location.clone())));
        }
    }

    /// Brings a node's books up to date.
    pub fn follow(&mut self, at: usize) {
        let done = self.books(at, |books| books.position(&org(KEEPER)).unwrap().decisions);
        for ((by, accepted), number) in self.decisions.clone().iter().zip(1..).skip(done as usize) {
            let entry = DecisionEntry::read(&*self.food.ledger.state, &org(KEEPER), number)
                .unwrap()
                .unwrap();
            let accepted = accepted.iter().map(|one| &***one).collect();
            let committed = CommittedDecision {
                entry,
                author: &by.author,
                decision: by.decision().unwrap(),
                accepted,
            };
            let node = &self.nodes[at];
            let ledger = &self.food.ledger;
            let own = &org(at);
            let contents = &|id: &ContentId| node.content(id);
            let books = Bookkeeping {
                own,
                ledger: &*ledger.state,
                registry: &ledger.registry,
                books: node,
                contents,
            };
            let update = books.follow(&committed).unwrap().expect("no content is lacking");
            self.nodes[at].books.extend(update.writes);
        }
    }

    /// Removes a content from all nodes.
    pub fn destroy(&mut self, record: Hash) {
        self.nodes.iter_mut().for_each(|node| node.contents.retain(|id, _| id.record != record));
    }
}
