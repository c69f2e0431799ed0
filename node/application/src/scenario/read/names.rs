//! The names that a step may use. A file that cannot be read has its own mistake, so it allows any.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_config::{TypeFile, network::Network};
use minidlt_import::Fields;
use minidlt_protocol::{
    registry::{Book, KeyRules, Privacy},
    types::{Identity, Name},
};

use crate::{
    folder::Application,
    scenario::{
        fields::fields_of_file,
        steps::{RecordName, listed},
    },
};

pub struct Names<'a> {
    members: Option<&'a Network>,
    books: BTreeMap<Name, Option<Book>>,
    /// All definitions of each type until now, the newest first.
    types: BTreeMap<Name, Vec<Option<TypeFile>>>,
    /// Otherwise there may be other books and types.
    is_complete: bool,
}

impl<'a> Names<'a> {
    pub fn new(members: Option<&'a Network>) -> Self {
        Self { members, books: BTreeMap::new(), types: BTreeMap::new(), is_complete: true }
    }

    pub fn add(&mut self, definitions: Option<&Application>) {
        self.is_complete &= definitions.is_some_and(|definitions| definitions.network.is_whole);
        let Some(Application { network, books, types }) = definitions else { return };
        for name in network.value.books.keys() {
            let book = books.get(name).filter(|book| book.is_whole);
            self.books.insert(name.clone(), book.map(|book| book.value.clone()));
        }
        for name in network.value.record_types.keys() {
            let file = types.get(name).filter(|file| file.is_whole);
            self.types
                .entry(name.clone())
                .or_default()
                .insert(0, file.map(|file| file.value.clone()));
        }
    }

    pub fn user(&self, text: &str) -> Result<Identity, String> {
        let users = self.members.map(|members| &members.users);
        let name =
            known("user", text, users.map(|users| users.iter().map(|user| &user.name).collect()))?;
        let user = users.into_iter().flatten().find(|user| user.name == name);
        Ok(Identity { organisation: user.map_or(&name, |user| &user.organisation).clone(), name })
    }

    pub fn organisation(&self, text: &str) -> Result<Name, String> {
        known(
            "organisation",
            text,
            self.members.map(|members| members.organisations.iter().collect()),
        )
    }

    pub fn account(&self, text: &str) -> Result<String, String> {
        self.organisation(text.split_once('/').map_or(text, |(owner, _)| owner))
            .map(|_| text.into())
    }

    pub fn book(&self, text: &str) -> Result<Name, String> {
        known("book", text, self.is_complete.then(|| self.books.keys().collect()))
    }

    pub fn lacks_dates(&self, book: &Name) -> bool {
        matches!(self.books.get(book), Some(Some(book)) if !book.dated)
    }

    pub fn record_type(&self, text: &str) -> Result<Name, String> {
        known("record type", text, self.is_complete.then(|| self.types.keys().collect()))
    }

    pub fn keyed_type(&self, text: &str) -> Result<Name, String> {
        let name = self.record_type(text)?;
        if self.versions(Some(&name)).iter().any(|file| file.keyed.is_none()) {
            return Err(format!("type {name} has no key, so its records can only be loaded"));
        }
        Ok(name)
    }

    pub fn private_type(&self, text: &str) -> Result<Name, String> {
        let name = self.record_type(text)?;
        let is_known = !self.versions(Some(&name)).is_empty();
        if is_known && self.privacy(Some(&name)).next().is_none() {
            return Err(format!("type {name} is not private, so it has no holders to accept"));
        }
        Ok(name)
    }

    pub fn holder(&self, record_type: Option<&Name>, text: &str) -> Result<String, String> {
        let all: Vec<_> = self.privacy(record_type).flat_map(|privacy| &privacy.holders).collect();
        let is_known = !self.versions(record_type).is_empty();
        if is_known && all.iter().all(|holder| *holder != text) {
            return Err(unknown("holder", text, all));
        }
        Ok(text.into())
    }

    pub fn reader(&self, record_type: Option<&Name>, text: &str) -> Result<Name, String> {
        let name = self.organisation(text)?;
        let all: Vec<_> = self.privacy(record_type).flat_map(|privacy| &privacy.readers).collect();
        let is_known = !self.versions(record_type).is_empty();
        if is_known && !all.contains(&&name) {
            return Err(unknown("reader", text, all));
        }
        Ok(name)
    }

    pub fn record(&self, text: &str) -> Result<RecordName, String> {
        let (record_type, key) =
            text.split_once(' ').ok_or("expected a type and a key, such as order O-1")?;
        Ok(RecordName { record_type: self.keyed_type(record_type)?, key: key.trim().into() })
    }

    pub fn state(&self, record_type: Option<&Name>, text: &str) -> Result<String, String> {
        let mut all = BTreeSet::new();
        for states in self.rules(record_type).flat_map(|rules| &rules.states) {
            all.extend(states.first.iter().map(String::as_str));
            all.extend(states.steps.iter().map(|step| step.to.as_str()));
        }
        let is_known = all.contains(text) || self.versions(record_type).is_empty();
        if is_known { Ok(text.into()) } else { Err(unknown("state", text, all)) }
    }

    pub fn is_reference(&self, record_type: Option<&Name>, field: &str) -> bool {
        self.rules(record_type).any(|rules| rules.references.contains_key(field))
    }

    /// The error under the newest definition, unless any passes.
    pub fn check<T, E>(
        &self,
        record_type: Option<&Name>,
        test: impl Fn(&Fields) -> Result<T, E>,
    ) -> Result<(), E> {
        let mut errors = Vec::new();
        for file in self.versions(record_type) {
            match test(&fields_of_file(file)) {
                Ok(_) => return Ok(()),
                Err(error) => errors.push(error),
            }
        }
        errors.into_iter().next().map_or(Ok(()), Err)
    }

    fn rules(&self, record_type: Option<&Name>) -> impl Iterator<Item = &KeyRules> {
        self.versions(record_type).into_iter().flat_map(|file| &file.keyed)
    }

    fn privacy(&self, record_type: Option<&Name>) -> impl Iterator<Item = &Privacy> {
        self.rules(record_type).flat_map(|rules| &rules.private)
    }

    /// Empty unless all are known.
    fn versions(&self, record_type: Option<&Name>) -> Vec<&TypeFile> {
        let files = record_type.and_then(|name| self.types.get(name)).filter(|_| self.is_complete);
        files.and_then(|files| files.iter().map(Option::as_ref).collect()).unwrap_or_default()
    }
}

fn known(kind: &str, text: &str, names: Option<Vec<&Name>>) -> Result<Name, String> {
    match names {
        Some(names) if names.iter().all(|name| name.as_str() != text) => {
            Err(format!("there is no {kind} '{text}'; network.yaml lists: {}", listed(names, ", ")))
        }
        _ => text.parse().map_err(|error| format!("{text:?}: {error}")),
    }
}

fn unknown(kind: &str, text: &str, names: impl IntoIterator<Item = impl ToString>) -> String {
    format!("there is no {kind} '{text}'; there are: {}", listed(names, ", "))
}
