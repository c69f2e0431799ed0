//! Finds the one record that a request names.

use minidlt_protocol::{
    advice::ViewedRecord,
    inventory::Gaps,
    keyed::{Lookup, RecordId, Revisions as _, check_key, check_spelling, split_name},
    private::PrivateRefused,
    private_keyed::{HeldRecord, HoldingsError, Scope},
    registry::RecordType,
    statement::RecordName,
    types::{Height, Name},
};
use minidlt_wire::{ProblemKind::NotReady, Record};

use super::{
    error::{Error, Result},
    index::{AsOf, View},
    parameters::{part, wrong},
    reader::Reader,
    records::{ambiguous, check_one_reading, type_named},
    selection::{Selection, named},
};

/// A record as a request's path names it.
pub struct Target {
    pub record_type: Name,
    /// `KEY` or `KEY@OWNER`.
    pub name: String,
    pub selection: Selection,
}

impl Target {
    /// `holders` and `private` are the parameters with these names.
    pub fn parse(
        reader: &Reader<'_>,
        (record_type, name): (String, String),
        holders: Option<&str>,
        private: Option<bool>,
    ) -> Result<Self> {
        let record_type = part("type", &record_type)?;
        let selection = Selection::new(reader, &record_type, named(holders)?, private)?;
        Ok(Self { record_type, name, selection })
    }

    /// The record as it was at a moment. `is_time` says whether the request gave that as a time.
    pub fn get(&self, reader: &Reader<'_>, as_of: AsOf, is_time: bool) -> Result<Record> {
        let AsOf { moment, height } = as_of;
        self.selection.read(reader, moment, |view| {
            self.show(reader, view, self.find(reader, view, (height, is_time))?)
        })
    }

    /// How a statement names the record, and the fields that hold its key. A purged record still
    /// has a history.
    pub fn for_statement(
        &self,
        reader: &Reader<'_>,
        AsOf { moment, height }: AsOf,
    ) -> Result<(RecordName, Vec<String>)> {
        self.selection.read(reader, moment, |view| {
            let Some((id, held)) = self.identify(reader, view)? else {
                return self.absent(reader, view, (height, false));
            };
            let Some(HeldRecord { scope: Scope { record_type, holders }, tag, .. }) = held else {
                return Ok((RecordName::Public(id), vec![]));
            };

            let (_, rules) = type_named(&record_type, view.registry)?;
            // A nested key field is not disclosed by default, because that would disclose the whole
            // object around it.
            let fields = rules.key.iter().filter(|field| !field.contains('.')).cloned().collect();
            Ok((RecordName::Private { record_type, holders, tag }, fields))
        })
    }

    /// Resolves the name to a record, without its content. Returns `None` if there is no such
    /// record.
    pub fn identify(
        &self,
        reader: &Reader<'_>,
        view: &View<'_>,
    ) -> Result<Option<(RecordId, Option<HeldRecord>)>> {
        let Self { record_type, name, .. } = self;
        let own = reader.organisation();
        let (RecordType { schema, .. }, rules) = type_named(record_type, view.registry)?;
        let (key, _) = split_name(name, rules, view.registry);
        check_key(key).map_err(|why| wrong("key", name, format_args!("it {why}")))?;
        check_one_reading(view, record_type, name, own)?;

        match view.identify(record_type, name, own)? {
            Lookup::Found(id, held) => return Ok(Some((id, *held))),
            Lookup::Ambiguous(ids) => return Err(ambiguous(record_type, name, &ids)),
            Lookup::Missing => {}
        }

        // This comes last, because an existing record may have a key from an earlier schema.
        check_spelling(key, rules, schema.content()).map_err(|why| wrong("key", name, why))?;
        if view.private.is_some() && reader.index.lacks_held(record_type)? {
            let lacking = self.lacking(reader, view);
            let detail = format!("this node has no {record_type} {name}{lacking}; try again later");
            return Err(Error::new(NotReady, detail));
        }
        Ok(None)
    }

    /// Returns the record's latest revision. `when` is for the error: the last block that counts,
    /// and whether the request gave a time.
    pub fn find(
        &self,
        reader: &Reader<'_>,
        view: &View<'_>,
        when: (Height, bool),
    ) -> Result<ViewedRecord> {
        let found = match self.identify(reader, view)? {
            Some((_, Some(held))) => view.latest(&held)?,
            Some((id, None)) => view.get(&id)?,
            None => None,
        };
        found.map_or_else(|| self.absent(reader, view, when), Ok)
    }

    /// Fails with "not found", and with hints on why the record may exist nonetheless.
    pub fn absent<T>(
        &self,
        reader: &Reader<'_>,
        view: &View<'_>,
        (height, is_time): (Height, bool),
    ) -> Result<T> {
        let Self { record_type, name, selection } = self;
        let when = if is_time { "at that time".into() } else { format!("as of block {height}") };
        let held = if selection.holders.is_empty() {
            String::new()
        } else {
            let names: Vec<_> = selection.holders.iter().map(Name::as_str).collect();
            format!(" that exactly {} hold", names.join(", "))
        };

        let lacking = self.lacking(reader, view);
        let hint = selection.hint(reader, record_type)?;
        let detail = format!("there is no {record_type} {name}{held} {when}{lacking}{hint}");
        Err(Error::not_found_at(height, detail))
    }

    /// Returns the clause to append to "not found" if this node lacks private revisions. They are
    /// either still being fetched, or written off.
    fn lacking(&self, reader: &Reader<'_>, view: &View<'_>) -> String {
        if view.private.is_none() {
            return String::new();
        }

        let gaps = reader.index.gaps(&self.record_type);
        let Gaps { missing, written_off, .. } = gaps.into_iter().collect();
        if missing > 0 {
            format!(
                ", but it may be among the private revisions that this node is still getting \
                 ({missing})"
            )
        } else if written_off > 0 {
            format!(", but it may be among those that are written off ({written_off})")
        } else {
            String::new()
        }
    }

    pub fn show(
        &self,
        reader: &Reader<'_>,
        view: &View<'_>,
        found: ViewedRecord,
    ) -> Result<Record> {
        let other_owners = self.other_owners(view, &found)?;
        Ok(Record { other_owners, ..self.selection.show(reader, complete(view, found)?) })
    }

    /// Returns the other organisations that own a record with this key, if the request named no
    /// owner. For a public record, the private index is not consulted.
    pub(super) fn other_owners(&self, view: &View<'_>, found: &ViewedRecord) -> Result<Vec<Name>> {
        let view = View { private: view.private.filter(|_| found.private.is_some()), ..*view };
        Ok(if self.name == found.id.key { view.other_owners(&found.id)? } else { vec![] })
    }
}

/// Adds the links and documents of a private revision. If this node lacks a content needed for
/// them, and the type does not declare `private`, the revision is returned without them.
pub(super) fn complete(
    view: &View<'_>,
    found: ViewedRecord,
) -> Result<ViewedRecord, HoldingsError> {
    match view.complete(found.clone()) {
        Err(HoldingsError::Refused(PrivateRefused::NotHere))
            if view.registry.privacy(&found.id.record_type).is_none() =>
        {
            Ok(found)
        }
        completed => completed,
    }
}
