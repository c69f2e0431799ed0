//! Turns XML and JSON documents, such as e-invoices, into records.
//!
//! ```text
//! mapping ─ definition ─┬─▶ rules ──────────┐
//! schema of the type ───┘                   ├─▶ extraction ─▶ records, or a statement's bookings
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
mod format;
#[cfg(test)]
mod invoice_tests;
mod json;
mod omissions;
mod parties;
mod path;
mod rule;
mod statement;
#[cfg(test)]
mod tests;
mod tree;
mod xml;

use std::collections::BTreeMap;

use minidlt_parse::schema::Fields;
use serde::Serialize;
use serde_json::Value;

use self::{
    definition::{Definition, UnreadForm},
    format::Format,
    path::Path,
    rule::Compiler,
    tree::{ROOT, Tree},
};
pub use self::{
    error::DocumentError,
    parties::Parties,
    statement::{BookingSet, Evidence, check_statements},
};

/// Limit: most bytes of a document that a mapping reads.
pub const MAX_DOCUMENT_BYTES: usize = 32 << 20;
/// Limit: most bytes of a mapping.
pub const MAX_MAPPING_BYTES: usize = 256 << 10;

/// The first field of a statement in MT940 follows within so many bytes of headers.
const MT940_START: usize = 200;

/// Today's version of a mapping, and then the one for the types of release 0.5.0.
macro_rules! versions {
    ($file:literal) => {
        concat!(
            include_str!(concat!("../shipped/", $file)),
            "---\n",
            include_str!(concat!("../shipped/0.5.0/", $file))
        )
    };
}

/// The mappings that are built in, each after its name.
pub const SHIPPED: [(&str, &str); 2] =
    [("en16931", versions!("en16931.yaml")), ("camt.053", versions!("camt.053.yaml"))];

/// The text of the shipped mapping with this name.
pub fn shipped(name: &str) -> Option<&'static str> {
    SHIPPED.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}

/// Reads documents as records of one type.
pub struct Mapper {
    formats: Vec<Format>,
    /// The forms that are refused by their names, each after its root.
    unread: Vec<(Path, UnreadForm)>,
    parties: Parties,
}

/// What was read from one document.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct MappedDocument {
    pub records: Vec<MappedRecord>,
    /// The fields that the mapping gives. A record on the ledger keeps its others, such as its
    /// state.
    pub fields: Vec<String>,
    /// The name under which the file is attached to one of its records, if it may be. It is not the
    /// file's own, so that two copies make the same transaction.
    pub original: Option<&'static str>,
    /// The position of that record.
    pub attached_to: usize,
    /// What people should know. A note that names no file is the same for many documents.
    pub notes: Vec<String>,
    /// How many values the mapping leaves out, by their paths.
    pub left_out: BTreeMap<String, u64>,
    /// What to do if a record differs from the ledger, unless that is to amend it.
    pub if_changed: Option<String>,
    /// Whether its records are bookings. Other files may have them, too: see [`BookingSet`].
    pub is_statement: bool,
    /// For [`check_statements`].
    pub evidence: Vec<Evidence>,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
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

        let mut mapper = Self { formats: Vec::new(), unread: Vec::new(), parties };
        for text in texts {
            for definition in Definition::parse_all(text)? {
                mapper.add(definition, &fields)?;
            }
        }
        Ok(mapper)
    }

    fn add(&mut self, definition: Definition, fields: &Fields) -> Result<(), String> {
        let Definition { namespaces, documents, unread } = definition;
        let compiler = Compiler { namespaces: &namespaces, known: &fields.names() };
        for document in documents {
            let title = document.title.clone();
            let format = Format::new(document, &compiler, fields);
            self.formats.push(format.map_err(|what| format!("{title}: {what}"))?);
        }

        for form in unread {
            let root = Path::parse(&form.root, &namespaces);
            self.unread.push((root.map_err(|what| format!("{}: {what}", form.title))?, form));
        }
        Ok(())
    }

    /// `file` is the document's name in places and errors.
    pub fn read(&self, file: &str, bytes: &[u8]) -> Result<MappedDocument, DocumentError> {
        parse(bytes).and_then(|tree| self.map(file, &tree)).map_err(|error| error.in_file(file))
    }

    fn map(&self, file: &str, tree: &Tree) -> Result<MappedDocument, DocumentError> {
        for format in self.formats.iter().filter(|format| format.lacking.is_none()) {
            let roots = format.root.select(tree, &[ROOT])?;
            if !roots.is_empty() {
                let mut document = format.read(file, tree, &roots, &self.parties)?;
                // The part that is not read may be another party's.
                if let Some(UnreadForm { title, .. }) = self.unread_form(tree)? {
                    document.original = None;
                    let note =
                        format!("it also has {title}, which is left out, so it is not attached");
                    document.notes.push(format!("{file}: {note}"));
                }
                return Ok(document);
            }
        }
        Err(self.refusal(tree)?)
    }

    fn unread_form(&self, tree: &Tree) -> Result<Option<&UnreadForm>, DocumentError> {
        for (root, form) in &self.unread {
            if !root.select(tree, &[ROOT])?.is_empty() {
                return Ok(Some(form));
            }
        }
        Ok(None)
    }

    /// Says what a document is that no format reads, and what to do.
    fn refusal(&self, tree: &Tree) -> Result<DocumentError, DocumentError> {
        let mut kind = tree.kind();
        let mut advice = String::from("leave the file out, or use another mapping");

        if let Some(form) = self.unread_form(tree)? {
            kind.clone_from(&form.title);
            advice.clone_from(&form.advice);
        }
        for format in &self.formats {
            if let Some(field) = &format.lacking
                && !format.root.select(tree, &[ROOT])?.is_empty()
            {
                advice = format!("this form needs a newer record type, with the field {field}");
            }
        }

        let mut titles: Vec<_> = self
            .formats
            .iter()
            .filter(|format| format.lacking.is_none())
            .map(|format| format.title.as_str())
            .collect();
        // An older version of a format has the start of its title.
        titles.sort_unstable_by(|one, other| other.cmp(one));
        titles.dedup_by(|title, longer| longer.starts_with(*title));
        Ok(DocumentError::new(format!(
            "it is {kind}, and the mapping reads only: {}; {advice}",
            titles.join("; ")
        )))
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
        _ if bytes.starts_with(b"UNA") || bytes.starts_with(b"UNB") => {
            "it is EDIFACT; ask its sender for UBL or CII"
        }
        _ if bytes.windows(4).take(MT940_START).any(|start| start == b":20:") => {
            "it is a statement in MT940; export it from the bank as camt.053"
        }
        _ => "it is neither XML nor JSON; load a sheet by itself, without a mapping",
    };
    Err(DocumentError::new(what))
}
