//! Reads the committed edits of a network as JSON.

use std::{collections::BTreeSet, sync::Arc};

use minidlt_protocol::{
    keyed::TypeVersion,
    transaction::Transaction,
    types::{Height, Identity, Name, Timestamp},
};
use minidlt_sandbox::{Error, Network, Result};
use serde_json::{Value, json};

use super::terms::Terms;
use crate::world::{convert, with_content};

#[derive(Default)]
pub(super) struct Records {
    pub all: Vec<Record>,
    /// How many revisions they have together.
    revisions: usize,
    observed: Height,
}

pub(super) struct Record {
    pub record_type: Name,
    pub owner: Name,
    /// What tells it from the other records of its type.
    identity: Value,
    /// Never empty.
    pub revisions: Vec<Revision>,
}

pub(super) struct Revision {
    /// Its position among the revisions of all records.
    pub sequence: usize,
    /// A cancellation repeats that of the revision before.
    pub content: Value,
    pub is_cancelled: bool,
    pub version: u64,
    pub terms: Arc<Terms>,
    pub author: Identity,
    /// The organisations whose people have signed.
    pub signers: BTreeSet<String>,
    pub time: Timestamp,
    pub private_id: Option<String>,
}

/// What public and private edits have in common.
struct Edit<'a> {
    record_type: Name,
    owner: Option<Name>,
    content: &'a Value,
    is_cancelled: bool,
    version: Option<u64>,
    private: Option<&'a Value>,
}

impl Record {
    pub fn current(&self) -> &Revision {
        &self.revisions[self.revisions.len() - 1]
    }

    pub fn previous(&self) -> Option<&Revision> {
        self.revisions.iter().nth_back(1)
    }
}

impl Records {
    /// Reads the new blocks. Returns the positions of the records that have got a revision.
    pub fn observe(&mut self, network: &Network) -> Result<Vec<usize>> {
        let mut revised = Vec::new();
        for block in network.chain.blocks_after(self.observed) {
            self.observed = block.header.height;
            for (transaction, result) in block.transactions.iter().zip(&block.results) {
                if result.is_ok() {
                    revised.extend(self.read(transaction, block.header.created, network)?);
                }
            }
        }
        Ok(revised)
    }

    fn read(
        &mut self,
        transaction: &Transaction,
        time: Timestamp,
        network: &Network,
    ) -> Result<Vec<usize>> {
        let operation = json!(transaction.body()?.operation);
        let public = operation["revise"].as_array().or(operation["batch"]["edits"].as_array());
        let private: Vec<_> = transaction
            .private_ids()
            .map(|(id, record)| with_content(network, record, id, &record.root))
            .collect();

        let mut edits = Vec::new();
        for edit in public.into_iter().flatten() {
            edits.push(Edit::public(edit)?);
        }
        // The others are secrets, and records without a key.
        for record in private.iter().filter(|record| record["keyed"].is_object()) {
            edits.push(Edit::private(record)?);
        }

        edits.iter().map(|edit| self.add(edit, transaction, time, network)).collect()
    }

    fn add(
        &mut self,
        edit: &Edit<'_>,
        transaction: &Transaction,
        time: Timestamp,
        network: &Network,
    ) -> Result<usize> {
        let registry = &network.chain.registry;
        let name = &edit.record_type;
        let unknown = || Error::fault(format!("the type {name} is unknown"));

        let current = registry.record_types.get(name).ok_or_else(unknown)?;
        let owner = edit.owner.as_ref().unwrap_or(&transaction.author.organisation);
        let identity = edit.identity(&convert(current)?, owner);
        let is_same = |known: &Record| known.record_type == *name && known.identity == identity;
        let position = self.all.iter().position(is_same).unwrap_or(self.all.len());

        let stored = self.all.get(position).map(|known| known.current().version);
        let version = edit.version.or(stored).unwrap_or(current.terms);
        let definition = TypeVersion::new(name, version, registry).ok_or_else(unknown)?;

        let people = transaction.signed_by().filter(|signer| registry.users.contains_key(*signer));
        let revision = Revision {
            sequence: self.revisions,
            content: edit.content.clone(),
            is_cancelled: edit.is_cancelled,
            version,
            terms: Arc::new(convert(definition.record_type)?),
            author: transaction.author.clone(),
            signers: people.map(|person| person.organisation.to_string()).collect(),
            time,
            private_id: edit.private.and_then(|private| private["id"].as_str()).map(String::from),
        };
        self.revisions += 1;

        match self.all.get_mut(position) {
            Some(known) => known.revisions.push(revision),
            None => self.all.push(Record {
                record_type: name.clone(),
                owner: owner.clone(),
                identity,
                revisions: vec![revision],
            }),
        }
        Ok(position)
    }
}

impl<'a> Edit<'a> {
    fn public(edit: &'a Value) -> Result<Self> {
        let is_cancelled = edit["content"].is_null();
        let consent = &edit["consent"]["after"];

        Ok(Self {
            record_type: convert(&edit["type"])?,
            owner: convert(&edit["owner"])?,
            content: if is_cancelled { &edit["before"] } else { &edit["content"] },
            is_cancelled,
            version: consent.is_object().then(|| consent["terms"].as_u64().unwrap_or_default()),
            private: None,
        })
    }

    fn private(record: &'a Value) -> Result<Self> {
        Ok(Self {
            record_type: convert(&record["type"])?,
            owner: None,
            content: &record["content"],
            is_cancelled: record["keyed"]["cancel"].is_object(),
            version: Some(record["consent"]["terms"].as_u64().unwrap_or_default()),
            private: Some(record),
        })
    }

    fn identity(&self, terms: &Terms, owner: &Name) -> Value {
        let Some(private) = self.private else {
            let owner = if terms.keyed.common { None } else { Some(owner) };
            return json!({"key": terms.key_of(self.content), "owner": owner});
        };

        let action = private["keyed"].as_object().and_then(|keyed| keyed.values().next());
        let holders = private.get("first_holders").unwrap_or(&private["holders"]);
        json!({"tag": action.map(|action| &action["tag"]), "holders": holders})
    }
}
