//! Reads one kind of document.

use std::collections::BTreeSet;

use minidlt_parse::schema::Fields;
use serde_json::{Map, Value};

use crate::{
    MappedDocument, MappedRecord,
    definition::{Document, Original, Refusal},
    error::DocumentError,
    extraction::Extraction,
    omissions::omissions,
    parties::Parties,
    path::Path,
    rule::{Compiler, Members},
    statement::{ADDED_FIELDS, BOOKING, Bookings, Reading, StatementRules},
    tree::Tree,
};

pub struct Format {
    pub title: String,
    pub root: Path,
    /// The field that the type would need, if it is for another type.
    pub lacking: Option<String>,
    records: Path,
    original: Original,
    warning: Option<String>,
    if_changed: Option<String>,
    refused: Vec<RefusedMark>,
    statement: Option<StatementRules>,
    members: Members,
    /// The fields that it gives.
    fields: Vec<String>,
    /// Those of them that the type does not allow.
    foreign: Vec<String>,
}

struct RefusedMark {
    path: Path,
    message: String,
}

/// A record, and where the document has it.
struct Entry {
    node: usize,
    value: Map<String, Value>,
}

impl Format {
    pub fn new(
        document: Document,
        compiler: &Compiler<'_>,
        of_type: &Fields,
    ) -> Result<Self, String> {
        let path = |text: &str| Path::parse(text, compiler.namespaces);
        let known = of_type.names();

        let members = compiler.record(&document.fields, of_type)?;
        let mut fields: Vec<_> = members.iter().map(|member| member.name.clone()).collect();
        if document.statement.is_some() {
            fields.extend(ADDED_FIELDS.map(String::from));
        }
        let is_foreign = |name: &&String| of_type.is_closed() && !known.contains(name);

        let foreign: Vec<_> = fields.iter().filter(is_foreign).cloned().collect();

        // An earlier type may have that one field by chance, but not all others.
        let lacking = match document.for_types_with {
            Some(field) if !known.contains(&field) => Some(field),
            Some(_) => foreign.first().cloned(),
            None => None,
        };

        let mut refused = Vec::new();
        for Refusal { path: text, message } in document.refused {
            refused.push(RefusedMark { path: path(&text)?, message });
        }

        Ok(Self {
            refused,
            root: path(&document.root)?,
            records: path(document.records.as_deref().unwrap_or("."))?,
            lacking,
            members,
            statement: document
                .statement
                .map(|rules| StatementRules::new(rules, compiler))
                .transpose()?,
            foreign,
            fields,
            title: document.title,
            original: document.original,
            warning: document.warning,
            if_changed: document.if_changed,
        })
    }

    pub fn read(
        &self,
        file: &str,
        tree: &Tree,
        roots: &[usize],
        parties: &Parties,
    ) -> Result<MappedDocument, DocumentError> {
        // No field is dropped: without its kind, a credit note would look like an invoice.
        if !self.foreign.is_empty() {
            return Err(DocumentError::new(format!(
                "it is read as {}, but the record type has no field {}; choose a type that fits, \
                 such as one of the example e-invoices, or use another mapping",
                self.title,
                self.foreign.join(", ")
            )));
        }
        self.check_marks(tree, roots)?;

        let mut document = MappedDocument {
            fields: self.fields.clone(),
            notes: self.warning.iter().cloned().collect(),
            if_changed: self.if_changed.clone(),
            is_statement: self.statement.is_some(),
            ..MappedDocument::default()
        };
        let mut entries = Vec::new();
        let mut audiences = BTreeSet::new();
        let mut has_empty_part = false;
        let mut bookings = Bookings::default();

        for &root in roots {
            let (notes, evidence) = (&mut document.notes, &mut document.evidence);
            let mut reading = Reading { tree, root, file, notes, evidence };
            let mut nodes = self.records.select(tree, &[root])?;
            if let Some(statement) = &self.statement {
                statement.drop_pending(&mut nodes, &mut reading)?;
            }
            has_empty_part |= nodes.is_empty();

            let mut part = Vec::new();
            for node in nodes {
                let mut extraction = Extraction::new(tree, parties);
                part.push(Entry { node, value: extraction.object(&self.members, node)? });
                audiences.insert(extraction.into_members());
            }

            match &self.statement {
                None => entries.extend(part),
                Some(rules) => book(rules, part, &mut bookings, &mut reading, &mut entries)?,
            }
        }

        // The holders of one record must not learn those of others.
        let obstacle = match self.original {
            _ if entries.is_empty() => Some("it has no records"),
            _ if has_empty_part => {
                Some("a part without records may be another party's, so it is not attached")
            }
            Original::Single if entries.len() > 1 => {
                Some("it has several records, so it is not attached")
            }
            Original::First if audiences.len() > 1 => {
                Some("its records have different parties, so it is not attached")
            }
            _ => None,
        };
        document.notes.extend(obstacle.map(|note| format!("{file}: {note}")));
        if obstacle.is_none() && self.original != Original::Never {
            document.original = Some(if tree.is_xml() { "original.xml" } else { "original.json" });
        }
        if document.is_statement {
            document.attached_to = latest_booking(&entries);
            // A booking keeps the texts that only another export has.
            document.fields = vec![BOOKING.into()];
        }

        document.records = placed(entries, file, tree);
        document.left_out = omissions(tree);
        Ok(document)
    }

    fn check_marks(&self, tree: &Tree, roots: &[usize]) -> Result<(), DocumentError> {
        for RefusedMark { path, message } in &self.refused {
            if let Some(&node) = path.select(tree, roots)?.first() {
                return Err(tree.error(node, message));
            }
        }
        Ok(())
    }
}

/// Adds the records of one statement's entries to `booked`.
fn book(
    rules: &StatementRules,
    mut entries: Vec<Entry>,
    bookings: &mut Bookings,
    reading: &mut Reading<'_>,
    booked: &mut Vec<Entry>,
) -> Result<(), DocumentError> {
    let heading = rules.heading(reading)?;
    rules.mark_days(&heading, entries.iter_mut().map(|entry| &mut entry.value), reading)?;
    bookings.begin(heading.clone());

    let mut of_statement = Vec::new();
    for Entry { node, value } in entries {
        let (booking, values) = bookings.add(value, reading.tree)?;
        of_statement.push(booking);
        booked.extend(values.into_iter().map(|value| Entry { node, value }));
    }
    rules.check(heading.balances, of_statement, reading)
}

/// Where exports overlap, the earlier entries are on the ledger already, and would get no file.
fn latest_booking(entries: &[Entry]) -> usize {
    let day = |at: &usize| entries[*at].value.get("booked").and_then(Value::as_str);
    (0..entries.len()).max_by_key(day).unwrap_or_default()
}

fn placed(entries: Vec<Entry>, file: &str, tree: &Tree) -> Vec<MappedRecord> {
    let is_single = entries.len() == 1;
    let record = |Entry { node, value }| {
        let place = if is_single { file.into() } else { format!("{file}: {}", tree.place(node)) };
        MappedRecord { place, value: value.into() }
    };
    entries.into_iter().map(record).collect()
}
