//! Rewrites OpenDocument so that calamine gives the text that a cell shows.
//!
//! The library adds the text of a shape to the cell to which it is anchored. It also takes a cell
//! without a type as empty, although the type is optional.

use std::io::{BufRead, BufReader, BufWriter, Cursor, Write};

use quick_xml::{
    Reader, Writer,
    events::{BytesStart, Event},
};
use zip::{ZipArchive, ZipWriter, write::SimpleFileOptions};

use super::{
    Refusal,
    archive::{Archive, Element},
};

const CONTENT: &str = "content.xml";

/// Returns the archive without shapes, and with a type for each cell that has a text.
pub fn as_shown(bytes: Vec<u8>) -> Result<Vec<u8>, Refusal> {
    // calamine tells better why a file cannot be read, such as for its password.
    if !is_misread(&bytes).unwrap_or(false) {
        return Ok(bytes);
    }

    let mut zip = ZipArchive::new(Cursor::new(&bytes))?;
    let mut copy = ZipWriter::new(Cursor::new(Vec::new()));
    let content = zip.index_for_name(CONTENT);
    for index in 0..zip.len() {
        if Some(index) == content {
            copy.start_file(CONTENT, SimpleFileOptions::default())?;
            rewrite(BufReader::new(zip.by_index(index)?), BufWriter::new(&mut copy))?;
        } else {
            copy.raw_copy_file(zip.by_index_raw(index)?)?;
        }
    }
    Ok(copy.finish()?.into_inner())
}

fn is_misread(bytes: &[u8]) -> Result<bool, Refusal> {
    let mut is_misread = false;
    let mut lacks_type = false;
    Archive::new(bytes)?.visit(CONTENT, |element| {
        if element.is("table-cell") || element.is("covered-table-cell") {
            lacks_type = is_untyped_cell(&element);
        }
        is_misread |= is_shape(&element) || (lacks_type && is_paragraph(&element));
    })?;
    Ok(is_misread)
}

fn rewrite(source: impl BufRead, target: impl Write) -> Result<(), Refusal> {
    let mut reader = Reader::from_reader(source);
    reader.config_mut().check_end_names = false;
    let mut writer = Writer::new(target);
    let mut buffer = Vec::new();
    // The start of a cell without a type waits until it is known whether a text follows.
    let mut untyped: Option<BytesStart<'static>> = None;

    loop {
        buffer.clear();
        let event = reader.read_event_into(&mut buffer)?;
        let mut is_text = false;
        let mut next_untyped = None;
        match &event {
            Event::Eof => return Ok(writer.into_inner().flush()?),
            Event::Text(_) if untyped.is_some() => continue,
            Event::Empty(tag) if is_shape(&Element::of(tag)) => continue,
            Event::Start(tag) => {
                let element = Element::of(tag);
                if is_shape(&element) || element.is("annotation") {
                    reader.read_to_end_into(tag.name(), &mut Vec::new())?;
                    continue;
                }
                is_text = is_paragraph(&element);
                next_untyped = is_untyped_cell(&element).then(|| tag.to_owned());
            }
            _ => {}
        }

        if let Some(mut cell) = untyped {
            if is_text {
                cell.push_attribute(("office:value-type", "string"));
            }
            writer.write_event(Event::Start(cell))?;
        }
        untyped = next_untyped;
        if untyped.is_none() {
            writer.write_event(event)?;
        }
    }
}

/// A formula without a type has no result.
fn is_untyped_cell(element: &Element<'_>) -> bool {
    element.is("table-cell")
        && element.text("value-type").is_none()
        && element.text("formula").is_none()
}

fn is_shape(element: &Element<'_>) -> bool {
    element.has_prefix("draw")
}

fn is_paragraph(element: &Element<'_>) -> bool {
    element.is("p") || element.is("h")
}
