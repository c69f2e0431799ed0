//! Four organisations with the private type `order`. Each has only the contents that were meant for
//! it.

use std::collections::BTreeMap;

use minidlt_protocol::{
    governance::{Change, SetRecordType},
    keyed::{ComparisonContext, Edit, Lookup, Moment, RowToCompare, Verdict, keyed_type},
    private::{
        Attachment, ContentId, CustodyChange, PrivateContent, PrivateEdit, PrivateRecord, Purge,
    },
    registry::Role,
    rows::Record,
    state::{StateError, StateReader},
    tagged::{
        Contents, Holdings, HoldingsError, Location, PrivateFields, RecordView, Scope, TagTable,
    },
    transaction::{Content, Operation, Transaction},
    types::{Hash, Name, RulesVersion},
    values::Formats,
};
use serde_json::{Value, json};

use super::with_orders;
use crate::common::{
    ADMINS,
    food::{Food, Signer},
    identity, name,
};

pub const PEERS: [Signer; 4] =
    [("node0@Org01", 1), ("node1@Org02", 2), ("node2@Org03", 3), ("node3@Org04", 4)];

pub type Row = (PrivateRecord, PrivateContent);

pub fn org(number: usize) -> Name {
    name(&format!("Org0{number}"))
}

pub fn orgs(numbers: &[usize]) -> Vec<Name> {
    numbers.iter().copied().map(org).collect()
}

/// The admins and the peers of these organisations. The first is the author.
pub fn signers(numbers: &[usize]) -> Vec<Signer> {
    numbers.iter().flat_map(|number| [ADMINS[number - 1], PEERS[number - 1]]).collect()
}

/// An order that Org01 sells to Org02, unless `fields` say otherwise.
pub fn order(number: &str, fields: Value) -> Value {
    let mut order = json!({"number": number, "seller": "Org01", "buyer": "Org02"});
    order.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    order
}

pub fn operation(edits: &[Edit], rows: &[Row]) -> Operation {
    Operation::revising(edits.to_vec(), rows.iter().map(|row| row.0.clone()).collect())
}

#[derive(Default)]
pub struct Store {
    pub contents: BTreeMap<ContentId, PrivateContent>,
    pub index: Vec<(Value, Location)>,
}

impl Contents for Store {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        Ok(self.contents.get(id).cloned())
    }

    fn is_shared(&self, id: &ContentId) -> Result<bool, StateError> {
        Ok(self.contents.contains_key(id))
    }

    fn locate(&self, _: &Name, key: &str) -> Result<Vec<Location>, HoldingsError> {
        Ok(self
            .index
            .iter()
            .filter(|(known, _)| known == key)
            .map(|(_, location)| location.clone())
            .collect())
    }
}

pub struct Consortium {
    pub food: Food,
    pub stores: BTreeMap<Name, Store>,
}

impl Consortium {
    /// With secrets of Org01 and Org02, and of Org01 and Org03.
    pub fn new(readers: &[usize]) -> Self {
        Self::under(RulesVersion::LATEST, readers)
    }

    pub fn under(rules: RulesVersion, readers: &[usize]) -> Self {
        let private = json!({"holders": ["/seller", "/buyer", "/bank"], "readers": orgs(readers)});
        let keyed = json!({
            "key": ["number"],
            "references": {"lot": "lot", "follows": "order"},
            "private": private,
        });
        let schema = json!({"properties": {"kg": {"type": "number"}}});
        let mut genesis = with_orders(rules, json!({"schema": schema, "keyed": keyed}));
        genesis
            .users
            .iter_mut()
            .for_each(|user| user.roles.extend([Role::Submitter, Role::PolicyInvoker]));
        let mut all = Self {
            food: Food::of(genesis),
            stores: (1..=4).map(|n| (org(n), Store::default())).collect(),
        };
        for pair in [[1, 2], [1, 3]] {
            let fields = PrivateFields {
                keyed: Some(PrivateEdit::Secret),
                holders: orgs(&pair),
                ..Default::default()
            };
            assert_eq!(
                all.commit(&pair, &[], &[all.sealed(&fields, &json!({"secret": true}))]),
                "ok"
            );
        }
        all
    }

    fn sealed(&self, fields: &PrivateFields, record: &Value) -> Row {
        let content = PrivateContent::new(
            identity(ADMINS[0].0),
            [self.food.chain.len() as u8; 32],
            Content::from_json(record),
        );
        attached((fields.record(&name("order"), Hash::ZERO), content), &fields.attachments)
    }

    pub fn view<T>(&self, at: usize, read: impl FnOnce(RecordView<'_, dyn StateReader>) -> T) -> T {
        let reader: &dyn StateReader = &*self.food.ledger.state;
        let registry = &*self.food.ledger.registry;
        let own = org(at);
        let holdings = Holdings::new(reader, &self.stores[&own], &own, registry);
        read(RecordView {
            reader,
            registry,
            moment: Moment::LATEST,
            private: Some(&holdings),
            holders: &[],
        })
    }

    /// An order as an organisation reads it, or the kind of the problem.
    pub fn read(&self, at: usize, number: &str) -> Result<Record, &'static str> {
        self.view(at, |view| match view.find(&name("order"), number, &org(at)).map_err(kind)? {
            Lookup::Found(_, found) => Ok(view.complete(*found).unwrap().into()),
            _ => Err("missing"),
        })
    }

    /// What Org01 submits for an order, or the kind of the refusal.
    pub fn compare(&self, number: &str, fields: Value) -> Result<Row, &'static str> {
        let of = name("order");
        let author = identity(ADMINS[0].0);
        let record = order(number, fields);
        let row =
            RowToCompare { content: Content::from_json(&record), revision: None, owner: None };
        self.view(1, |table| {
            let registry = table.registry;
            let (found, rules) = keyed_type(&of, registry).unwrap();
            let record_type = (&of, found, rules);
            let formats = Formats::of_type(found);
            let sheet = ComparisonContext {
                table,
                registry,
                record_type,
                formats,
                author: &author.organisation,
                fields: None,
                insist: false,
                cancel: false,
                now: self.food.ledger.head.created,
            };
            let compared = sheet.compare(&row).map_err(kind)?;
            if let Verdict::Refused(refusal) = &compared.verdict {
                return Err(refusal.kind());
            }
            Ok(self.sealed(
                &sheet.private_fields(&row, &compared, &author).map_err(kind)?.unwrap(),
                &record,
            ))
        })
    }

    pub fn row(&self, number: &str, fields: Value) -> Row {
        self.compare(number, fields).unwrap()
    }

    pub fn parsed(&self, by: &[usize], operation: Operation) -> Transaction {
        Transaction::parse((&self.food.sign(&signers(by), operation)).into(), &self.food.network.id)
            .unwrap()
    }

    /// What a holder answers Org01: `ok`, or the kind and the text that it sends.
    pub fn held(&self, at: usize, edits: &[Edit], rows: &[Row]) -> String {
        let transaction = self.parsed(&[1], operation(edits, rows));
        let contents: Vec<_> = rows.iter().map(|row| row.1.clone()).collect();
        let checked = self.view(at, |view| {
            transaction.check_contents(
                &transaction.contents_for(&org(at)),
                &contents,
                view.registry,
            )?;
            transaction.check_held(&contents, view.private.unwrap()).unwrap()
        });
        let answer = checked.err().as_ref().map(minidlt_protocol::endorsement::Reason::from);
        answer.map_or("ok".into(), |answer| format!("{}: {}", answer.kind, answer.reason))
    }

    /// What the rules of blocks say.
    pub fn judged(&self, signers: &[Signer], operation: Operation) -> &'static str {
        self.food.check(signers, operation).map_or_else(|refusal| refusal.kind(), |_| "ok")
    }

    pub fn execute(&mut self, by: &[usize], operation: Operation) -> String {
        let transaction = self.food.network.shared(&self.food.sign(&signers(by), operation));
        self.food.block_of(&[transaction]).remove(0)
    }

    /// Commits without the holders' checks, and delivers the contents.
    pub fn commit(&mut self, by: &[usize], edits: &[Edit], rows: &[Row]) -> String {
        let transaction = self.parsed(by, operation(edits, rows));
        let result = self.execute(by, operation(edits, rows));
        for ((record, private), (_, content)) in
            transaction.private_ids().zip(rows).filter(|_| result == "ok")
        {
            let scope = Scope::of(private).unwrap();
            let tag = private.keyed.unwrap().tag().copied();
            let entry =
                TagTable::at(&self.food.ledger.state, Moment::LATEST).last(&scope, tag.as_ref());
            let location = tag.map(|tag| Location {
                owner: entry.unwrap().unwrap().owner,
                first_holders: scope.holders,
                tag,
            });
            for recipient in private.recipients() {
                let store = self.stores.get_mut(recipient).unwrap();
                store.contents.insert(ContentId { record, root: private.root }, content.clone());
                store.index.extend(
                    location
                        .clone()
                        .map(|it| (content.record.to_json().unwrap()["number"].clone(), it)),
                );
            }
        }
        result
    }

    /// Commits a row that exactly these holders accept.
    pub fn agree(&mut self, holders: &[usize], row: Row) {
        assert_eq!(row.0.holders, orgs(holders));
        let rows = [row];
        holders.iter().for_each(|at| assert_eq!(self.held(*at, &[], &rows), "ok"));
        assert_eq!(self.commit(holders, &[], &rows), "ok");
    }

    pub fn purge(&mut self, holders: &[usize], record: Hash) -> String {
        self.execute(
            holders,
            Operation::Custody(
                CustodyChange::Purge(Purge { record, holders: orgs(holders) }).into(),
            ),
        )
    }

    /// The change that gives a type this `private`.
    pub fn setting(&self, of: &str, private: Value) -> Operation {
        let mut set =
            SetRecordType::of(name(of), self.food.ledger.registry.record_types[&name(of)].clone());
        set.keyed.as_mut().unwrap().private = serde_json::from_value(private).unwrap();
        Operation::Change(Change::SetRecordType(set).into())
    }

    /// All but Org01 make that change.
    pub fn set(&mut self, of: &str, private: Value) -> String {
        self.execute(&[2, 3, 4], self.setting(of, private))
    }
}

pub fn attached((record, content): Row, files: &[Attachment]) -> Row {
    let content = content.with_attachments(files.to_vec());
    (PrivateRecord { root: content.root().unwrap(), ..record }, content)
}

/// The same row with another content.
pub fn rewritten((record, mut content): Row, value: &Value) -> Row {
    content.record = Content::from_json(value);
    attached((record, content), &[])
}

/// The same row with other signed fields.
pub fn forged(row: &Row, forge: impl FnOnce(&mut PrivateRecord)) -> Row {
    let mut row = row.clone();
    forge(&mut row.0);
    row
}

fn kind(error: HoldingsError) -> &'static str {
    match error {
        HoldingsError::Refused(refused) => refused.kind(),
        HoldingsError::State(error) => panic!("{error}"),
    }
}
