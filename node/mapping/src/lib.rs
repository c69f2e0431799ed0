//! Turns XML and JSON documents, such as e-invoices, into records.
//!
//! ```text
//! mapping ─ definition ─┬─▶ rules ──────────┐
//! schema of the type ───┘                   ├─▶ extraction ─▶ records
//! document ─ xml or json ─▶ tree ─ paths ───┤
//! table of parties ─────────────────────────┘
//! ```
//!
//! The crate does no I/O. It is apart from the importer of sheets, whose libraries the clients'
//! WebAssembly cannot link.

#![forbid(unsafe_code)]

mod conversion;
mod definition;
mod error;
mod extraction;
mod json;
mod parties;
mod path;
mod rule;
#[cfg(test)]
mod tests;
mod tree;
mod xml;

use std::collections::BTreeSet;

use minidlt_parse::schema::Fields;
use serde::Serialize;
use serde_json::Value;

use self::{
    definition::{Definition, Original},
    extraction::Extraction,
    path::Path,
    rule::{Compiler, Members},
    tree::{ROOT, Tree},
};
pub use self::{error::DocumentError, parties::Parties};

/// Limit: most bytes of a document that a mapping reads.
pub const MAX_DOCUMENT_BYTES: usize = 32 << 20;
/// Limit: most bytes of a mapping.
pub const MAX_MAPPING_BYTES: usize = 256 << 10;

/// The mappings that are built in, each after its name.
pub const SHIPPED: [(&str, &str); 2] = [
    ("en16931", include_str!("../shipped/en16931.yaml")),
    ("camt.053", include_str!("../shipped/camt.053.yaml")),
];

/// The text of the shipped mapping with this name.
pub fn shipped(name: &str) -> Option<&'static str> {
    SHIPPED.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}

/// Reads documents as records of one type.
pub struct Mapper {
    formats: Vec<Format>,
    parties: Parties,
}

/// One kind of document.
struct Format {
    title: String,
    root: Path,
    records: Path,
    original: Original,
    members: Members,
    /// The fields that the type does not allow.
    foreign: Vec<String>,
}

/// What was read from one document.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct MappedDocument {
    pub records: Vec<MappedRecord>,
    /// The fields that the mapping gives. A record on the ledger keeps its others, such as its
    /// state.
    pub fields: Vec<String>,
    /// The name under which the file is attached to its first record, if it may be. It is not the
    /// file's own, so that two copies make the same transaction.
    pub original: Option<&'static str>,
    /// What people should know.
    pub notes: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct MappedRecord {
    /// The file's name and, if it has several records, the place in it.
    pub place: String,
    pub value: Value,
}

impl Mapper {
    /// Without the text of a `mapping`, each document is read by the shipped one that fits it.
    pub fn new(mapping: Option<&str>, schema: &Value, parties: Parties) -> Result<Self, String> {
        let texts =
            mapping.map_or_else(|| SHIPPED.map(|(_, text)| text).to_vec(), |text| vec![text]);
        let fields = Fields::of(schema);
        let known = fields.names();
        let mut formats = Vec::new();
        for text in texts {
            let Definition { namespaces, documents } = Definition::parse(text)?;
            let compiler = Compiler { namespaces: &namespaces };
            for document in documents {
                let is_foreign = |name: &&String| fields.is_closed() && !known.contains(name);
                let locate = |what| format!("{}: {what}", document.title);
                formats.push(Format {
                    root: Path::parse(&document.root, &namespaces).map_err(locate)?,
                    records: Path::parse(document.records.as_deref().unwrap_or("."), &namespaces)
                        .map_err(locate)?,
                    members: compiler.record(&document.fields, &fields).map_err(locate)?,
                    foreign: document.fields.keys().filter(is_foreign).cloned().collect(),
                    original: document.original,
                    title: document.title,
                });
            }
        }
        Ok(Self { formats, parties })
    }

    /// `file` is the document's name in places and errors.
    pub fn read(&self, file: &str, bytes: &[u8]) -> Result<MappedDocument, DocumentError> {
        parse(bytes).and_then(|tree| self.map(file, &tree)).map_err(|error| error.in_file(file))
    }

    fn map(&self, file: &str, tree: &Tree) -> Result<MappedDocument, DocumentError> {
        for format in &self.formats {
            let roots = format.root.select(tree, &[ROOT])?;
            if !roots.is_empty() {
                return format.read(file, tree, &roots, &self.parties);
            }
        }
        let expected =
            self.formats.iter().map(|format| format.title.as_str()).collect::<Vec<_>>().join("; ");
        Err(DocumentError::new(format!(
            "it is {}, and the mapping reads only: {expected}; leave the file out, or use another \
             mapping",
            tree.kind()
        )))
    }
}

impl Format {
    fn read(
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
        let parts = roots
            .chunks(1)
            .map(|root| self.records.select(tree, root))
            .collect::<Result<Vec<_>, _>>()?;
        let nodes = parts.concat();
        let mut records = Vec::new();
        let mut audiences = BTreeSet::new();
        for node in &nodes {
            let mut extraction = Extraction::new(tree, parties);
            let value = extraction.object(&self.members, *node)?.into();
            audiences.insert(extraction.into_members());
            let place = if nodes.len() == 1 {
                file.into()
            } else {
                format!("{file}: {}", tree.place(*node))
            };
            records.push(MappedRecord { place, value });
        }
        // The holders of one record must not learn those of others.
        let obstacle = match self.original {
            _ if records.is_empty() => Some("it has no records"),
            _ if parts.iter().any(Vec::is_empty) => {
                Some("a part without records may be another party's, so it is not attached")
            }
            Original::Single if records.len() > 1 => {
                Some("it has several records, so it is not attached")
            }
            Original::First if audiences.len() > 1 => {
                Some("its records have different parties, so it is not attached")
            }
            _ => None,
        };
        let name = if tree.is_xml() { "original.xml" } else { "original.json" };
        Ok(MappedDocument {
            records,
            fields: self.members.iter().map(|member| member.name.clone()).collect(),
            original: (obstacle.is_none() && self.original != Original::Never).then_some(name),
            notes: obstacle.iter().map(|note| format!("{file}: {note}")).collect(),
        })
    }
}

fn parse(bytes: &[u8]) -> Result<Tree, DocumentError> {
    if bytes.len() > MAX_DOCUMENT_BYTES {
        let what = format!(
            "it is larger than {} MiB; ask its sender for smaller files",
            MAX_DOCUMENT_BYTES >> 20
        );
        return Err(DocumentError::new(what));
    }
    // This also skips byte order marks, and the zeros of UTF-16.
    let what = match bytes.iter().find(|byte| byte.is_ascii_graphic()) {
        Some(b'<') => return xml::parse(bytes),
        Some(b'{' | b'[') => return json::parse(bytes),
        None => "it is empty; get the file again",
        _ if bytes.starts_with(b"%PDF") => {
            "it is a PDF; ask its sender for XML, or save the XML that a ZUGFeRD or Factur-X \
             invoice has attached"
        }
        _ if bytes.starts_with(b"PK") => "it is an archive or a workbook; unpack an archive first",
        _ => "it is neither XML nor JSON; load a sheet by itself, without a mapping",
    };
    Err(DocumentError::new(what))
}
