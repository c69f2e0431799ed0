//! Checks that a printable file shows what its proof says.

use std::{
    fs::File,
    io::{Read as _, Write as _},
    path::Path,
};

use minidlt_client::files::read;
use minidlt_client_core::printable::{MAX_FILE_BYTES, verify};
use minidlt_protocol::genesis::Genesis;
use tempfile::NamedTempFile;

use super::Flaw;

/// The proof in a printable file, as a file of its own. `None` for any other file.
pub fn contained_proof(path: &Path, genesis: &Genesis) -> Result<Option<NamedTempFile>, Flaw> {
    if !is_page(path) {
        return Ok(None);
    }
    // A plain proof may have any name, unless a browser would show markup from its records.
    let html = read(path, 2 * MAX_FILE_BYTES)?;
    if !html.contains(&b'<') {
        return Ok(None);
    }
    let name = path.display();
    let proof = verify(&String::from_utf8_lossy(&html), genesis)
        .map_err(|what| Flaw::Bad(format!("{name}: {what}")))?;
    let copy =
        NamedTempFile::new().and_then(|mut copy| copy.write_all(&proof).map(|()| Some(copy)));
    copy.map_err(|error| {
        Flaw::Unreadable(format!("{name}: no temporary file for its proof: {error}; set TMPDIR"))
    })
}

pub fn is_page(path: &Path) -> bool {
    path.is_file() && (has_html_name(path) || begins_with_doctype(path))
}

fn has_html_name(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| extension.to_string_lossy().to_lowercase().contains("htm"))
}

fn begins_with_doctype(path: &Path) -> bool {
    let mut beginning = [0; 5];
    if File::open(path).and_then(|mut file| file.read_exact(&mut beginning)).is_err() {
        return false;
    }
    beginning.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&beginning).starts_with(b"<!")
}
