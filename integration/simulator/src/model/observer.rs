//! Reads committed transactions into the model.

use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{
    Model, changes,
    decisions::ListedExtract,
    definitions::{Book, Definitions},
    fields::Fields,
    members::Org,
    record::{Custody, Origin, Record, RecordName, Revision},
};

/// A transaction that took effect.
pub struct Commit {
    pub origin: Arc<Origin>,
    /// As the API shows it.
    pub operation: Value,
    /// Its private records, each with its `id` and `content`.
    pub private: Vec<Value>,
    pub extracts: Vec<ListedExtract>,
}

impl Commit {
    pub fn public_edits(&self) -> impl Iterator<Item = &Value> {
        let operation = &self.operation;
        let edits = operation["revise"].as_array().or(operation["batch"]["edits"].as_array());
        edits.into_iter().flatten()
    }

    /// The names in its parts of this kind.
    pub fn changed(&self, wanted: &str) -> impl Iterator<Item = &str> {
        let parts = changes::parts(&self.operation["change"]).into_iter();
        parts.filter(move |(kind, _)| *kind == wanted).filter_map(|(_, part)| part["name"].as_str())
    }
}

fn read<T: DeserializeOwned>(value: &Value) -> Option<T> {
    T::deserialize(value).ok()
}

impl Model {
    /// `time` is in milliseconds.
    fn redefine(&mut self, time: u64) -> &mut Definitions {
        self.replaced.push((self.definitions.clone(), time));
        Arc::make_mut(&mut self.definitions)
    }

    /// Returns the positions of the records that have got a revision.
    pub fn observe(&mut self, commit: &Commit) -> Vec<usize> {
        self.commits += 1;
        let Commit { origin, operation, private, extracts } = commit;
        self.decisions.observe(&operation["decide"], extracts, origin, &mut self.balances);
        self.observe_change(&operation["change"], origin);
        if let Some(id) = operation["custody"]["purge"]["record"].as_str() {
            let is_named = |revision: &Arc<Revision>| {
                revision.private.as_ref().is_some_and(|custody| custody.id == id)
            };
            for record in &mut self.records {
                if record.revisions.iter().any(is_named) {
                    record.purged_by.get_or_insert(origin.sequence);
                }
            }
        }
        let mut revised: Vec<_> =
            commit.public_edits().filter_map(|edit| self.observe_edit(edit, origin)).collect();
        revised.extend(private.iter().filter_map(|record| self.observe_private(record, origin)));
        self.observe_custody(commit, &revised);
        revised
    }

    fn observe_custody(
        &mut self,
        Commit { origin, operation, private, .. }: &Commit,
        revised: &[usize],
    ) {
        private.iter().for_each(|record| {
            self.inventory.observe_record(record, &origin.signers, revised, &self.records)
        });
        if let Some(author) = origin.signers.first() {
            self.inventory.observe_decision(&operation["decide"], &origin.id, author.organisation);
        }
        self.inventory.observe_share(&operation["custody"]["share"]);
        self.inventory.observe_purge(&operation["custody"]["purge"], &self.records);
    }

    /// All its parts take effect at once.
    fn observe_change(&mut self, change: &Value, origin: &Origin) {
        let before = self.definitions.clone();
        let replaced = self.replaced.len();
        for (kind, part) in changes::parts(change) {
            self.inventory.agreements.observe(kind, part, &origin.signers, &before);
            self.observe_part(kind, part, origin.committed_millis, &before);
        }
        self.inventory.agreements.observe_acceptances(change, &origin.signers);
        self.replaced.truncate(replaced + 1);
    }

    fn observe_part(
        &mut self,
        kind: &str,
        change: &Value,
        time: u64,
        before: &Definitions,
    ) -> Option<()> {
        match kind {
            "set_record_type" => {
                change.get("keyed")?;
                self.redefine(time).set_type(change["name"].as_str()?, read(change)?, before);
            }
            "set_book" => {
                let name: String = read(&change["name"])?;
                let mut book: Book = read(change)?;
                book.unit = book.unit.or_else(|| before.books.get(&name)?.unit.clone());
                self.redefine(time).books.insert(name, book);
            }
            "close_book" => {
                self.redefine(time)
                    .closed
                    .insert(read(&change["name"])?, read(&change["through"])?);
            }
            "join" => {
                let member = read(&change["request"]["organisation"])?;
                self.hosts.insert(member, read(&change["request"]["host"]).unwrap_or(member));
                self.inventory.hostings.insert((member, self.hosts[&member]));
            }
            "remove_organisation" => {
                self.hosts.remove(&read(&change["organisation"])?);
            }
            _ => {}
        }
        Some(())
    }

    fn observe_edit(&mut self, edit: &Value, origin: &Arc<Origin>) -> Option<usize> {
        let current = origin.definitions.types.get(edit["type"].as_str()?)?;
        let mut revision = Revision {
            content: read(edit.get("content").unwrap_or(&edit["before"]))?,
            is_cancelled: edit["content"].is_null(),
            has_documents: edit["documents"].is_array(),
            replaces: read(&edit["replaces"]).unwrap_or_default(),
            consent: read(&edit["consent"]["after"]["parties"]).unwrap_or_default(),
            version: read(&edit["consent"]["after"]["terms"]).unwrap_or(current.version),
            private: None,
            origin: origin.clone(),
        };
        let owner = read(&edit["owner"]).unwrap_or(origin.signers.first()?.organisation);
        let before: Option<Fields> = read(&edit["before"]);
        let name = self.name_of(
            edit["type"].as_str()?,
            before.as_ref().unwrap_or(&revision.content),
            owner,
        )?;

        // An edit that names no version keeps that of its record.
        if edit["consent"].is_null()
            && let Some(stored) = self.namesakes(&name).find(|record| record.tag.is_none())
        {
            revision.version = stored.current().version;
        }

        Some(self.add(Record {
            name,
            owner,
            tag: None,
            revisions: vec![revision.into()],
            purged_by: None,
        }))
    }

    fn observe_private(&mut self, private: &Value, origin: &Arc<Origin>) -> Option<usize> {
        let (kind, keyed) = private["keyed"].as_object()?.iter().next()?;
        let first_holders = private.get("first_holders").unwrap_or(&private["holders"]);
        let tag = Some(format!("{} {first_holders} {}", private["type"].as_str()?, keyed["tag"]));
        // There is only one file, and a join repeats it.
        let mut earlier = self
            .records
            .iter()
            .filter(|record| record.tag == tag)
            .flat_map(|record| &record.revisions);
        let repeats_file =
            private["joining"].is_array() && earlier.any(|revision| revision.has_documents);
        let revision = Revision {
            content: read(&private["content"])?,
            is_cancelled: kind == "cancel",
            has_documents: private["has_files"] == true && !repeats_file,
            replaces: read(&keyed["replaces"]).unwrap_or_default(),
            consent: read(&private["consent"]["parties"]).unwrap_or_default(),
            version: read(&private["consent"]["terms"]).unwrap_or_default(),
            private: Some(read::<Custody>(private)?),
            origin: origin.clone(),
        };
        let owner = origin.signers.first()?.organisation;
        let name = self.name_of(private["type"].as_str()?, &revision.content, owner)?;
        Some(self.add(Record {
            name,
            owner,
            tag,
            revisions: vec![revision.into()],
            purged_by: None,
        }))
    }

    pub fn name_of(&self, record_type: &str, content: &Fields, owner: Org) -> Option<RecordName> {
        let is_common = self.definitions.types.get(record_type)?.keyed.common;
        let key = content.text("/id").unwrap_or_default().into();
        Some(RecordName {
            record_type: record_type.into(),
            key,
            owner: (!is_common).then_some(owner),
        })
    }

    /// Adds a record, or its revision to the one that exists.
    fn add(&mut self, new: Record) -> usize {
        let is_same =
            |known: &Record| known.tag == new.tag && (new.tag.is_some() || known.name == new.name);
        let position = self.records.iter().position(is_same).unwrap_or(self.records.len());
        match self.records.get_mut(position) {
            Some(known) => known.revisions.extend(new.revisions),
            None => self.records.push(new),
        }
        let flows = self.records[position].last_change();
        self.balances.apply(&flows);
        self.turnover.apply(&flows, &self.records[position].current().origin);
        self.decisions.accept(position, &self.records[position]);
        position
    }
}
