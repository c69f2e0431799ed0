//! The zip archive that a workbook is, and the XML of its parts.

use std::io::{BufReader, Cursor, Read, Write as _};

use quick_xml::{
    XmlVersion,
    events::{BytesStart, Event},
};
use zip::{CompressionMethod, ZipArchive, ZipWriter, write::SimpleFileOptions};

use super::Refusal;
use crate::limits::{MAX_UNPACKED_BYTES, MAX_VALUE_BYTES};

/// How a compound file begins: the format of .xls, and of workbooks with a password.
const COMPOUND_FILE: [u8; 4] = [0xd0, 0xcf, 0x11, 0xe0];
/// Entries of OpenDocument that some programs leave out, and that calamine asks for.
const ODS_ENTRIES: [(&str, &str); 2] = [
    ("mimetype", "application/vnd.oasis.opendocument.spreadsheet"),
    ("META-INF/manifest.xml", "<manifest/>"),
];

/// The archive as calamine takes it, if no part is damaged or too large.
pub fn checked(bytes: Vec<u8>) -> Result<Vec<u8>, Refusal> {
    if bytes.starts_with(&COMPOUND_FILE) {
        return Err(Refusal::Unreadable("it has a password, or the old format .xls".into()));
    }
    let mut zip = ZipArchive::new(Cursor::new(&bytes))?;
    // calamine stops before the end of a part, where its checksum is compared.
    let mut left = MAX_UNPACKED_BYTES;
    for index in 0..zip.len() {
        let is_xml = zip
            .name_for_index(index)
            .is_some_and(|name| name.is_ok_and(|name| name.ends_with(".xml")));
        let part = zip.by_index(index).map_err(Refusal::from);
        match part.and_then(|part| unpack(part, is_xml, &mut left)) {
            // A damaged picture changes no cell.
            Err(Refusal::Unreadable(_)) if !is_xml => {}
            unpacked => unpacked?,
        }
    }
    let has = |name| zip.index_for_name(name).is_some();
    let missing: Vec<_> =
        ODS_ENTRIES.into_iter().filter(|(name, _)| has("content.xml") && !has(name)).collect();
    if missing.is_empty() && zip.validate_header_consistency().is_ok() {
        return Ok(bytes);
    }
    // An entry has two headers. Spreadsheet programs go by the one in the directory; calamine wants
    // both to agree.
    let mut copy = ZipWriter::new(Cursor::new(Vec::new()));
    for index in 0..zip.len() {
        copy.raw_copy_file(zip.by_index_raw(index)?)?;
    }
    for (name, content) in missing {
        copy.start_file(
            name,
            SimpleFileOptions::default().compression_method(CompressionMethod::Stored),
        )?;
        copy.write_all(content.as_bytes())?;
    }
    Ok(copy.finish()?.into_inner())
}

/// Reads a part to its end, and takes its size from `left`. The directory may state a false size.
fn unpack(mut part: impl Read, is_xml: bool, left: &mut u64) -> Result<(), Refusal> {
    let mut chunk = [0; 16 << 10];
    let mut text_bytes = 0;
    loop {
        let length = part.read(&mut chunk)?;
        if length == 0 {
            return Ok(());
        }
        *left = left.checked_sub(length as u64).ok_or_else(Refusal::unpacked_bytes)?;

        text_bytes = if chunk[..length].contains(&b'<') { 0 } else { text_bytes + length };
        if is_xml && text_bytes > MAX_VALUE_BYTES {
            return Err(Refusal::Unclear(format!(
                "a cell has more than {MAX_VALUE_BYTES} bytes, the limit for a record; shorten it"
            )));
        }
    }
}

pub struct Archive<'a>(ZipArchive<Cursor<&'a [u8]>>);

impl<'a> Archive<'a> {
    pub fn new(bytes: &'a [u8]) -> Result<Self, Refusal> {
        Ok(Self(ZipArchive::new(Cursor::new(bytes))?))
    }

    /// Visits the elements of a part in their order.
    pub fn visit(&mut self, part: &str, mut visit: impl FnMut(Element<'_>)) -> Result<(), Refusal> {
        self.read(part, |event| {
            if let Event::Start(tag) | Event::Empty(tag) = event {
                visit(Element::of(tag));
            }
            Ok(())
        })
    }

    /// Reads the XML of a part. Its name may have other capitals and slashes than the entry's.
    pub fn read(
        &mut self,
        part: &str,
        mut take: impl FnMut(&Event<'_>) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let plain =
            |name: &str| name.replace('\\', "/").trim_start_matches('/').to_ascii_lowercase();
        let index =
            self.0.file_names().position(|name| name.is_ok_and(|name| plain(&name) == plain(part)));
        let index =
            index.ok_or_else(|| Refusal::Unreadable(format!("it lacks the part {part:?}")))?;
        let mut xml = quick_xml::Reader::from_reader(BufReader::new(self.0.by_index(index)?));
        xml.config_mut().check_end_names = false;
        let mut buffer = Vec::new();
        loop {
            match xml.read_event_into(&mut buffer)? {
                Event::Eof => return Ok(()),
                event => take(&event)?,
            }
            buffer.clear();
        }
    }
}

/// An element of XML. Names are given without their prefixes.
pub struct Element<'a>(BytesStart<'a>);

impl<'a> Element<'a> {
    pub fn of(tag: &'a BytesStart<'_>) -> Self {
        Self(tag.borrow())
    }

    pub fn has_prefix(&self, prefix: &str) -> bool {
        self.0.name().prefix().is_some_and(|own| own.as_ref() == prefix)
    }

    pub fn is(&self, name: &str) -> bool {
        self.0.local_name().as_ref() == name
    }

    pub fn text(&self, attribute: &str) -> Option<String> {
        let mut attributes = self.0.attributes();
        let found = attributes
            .with_checks(false)
            .map_while(Result::ok)
            .find(|one| one.key.local_name().as_ref() == attribute)?;
        Some(found.normalized_value(XmlVersion::Implicit1_0).ok()?.into_owned())
    }

    pub fn number<T: std::str::FromStr>(&self, attribute: &str) -> Option<T> {
        self.text(attribute)?.parse().ok()
    }

    pub fn flag(&self, attribute: &str) -> Option<bool> {
        self.text(attribute).map(|text| text == "1" || text == "true")
    }
}
