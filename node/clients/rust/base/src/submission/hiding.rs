//! `submit --hash`: replaces fields that not everyone may read by salted hashes, before a record
//! leaves the machine. What opens them is kept in a file.

use std::{
    collections::HashMap,
    fs::{self, File, OpenOptions},
    io::{self, BufWriter, Write as _},
    os::unix::fs::{FileExt as _, OpenOptionsExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

use minidlt_config::sync_parent;
use minidlt_import::Record;
use minidlt_protocol::{
    hiding::{Opening, SALT_BYTES, hide, wrong_field},
    transaction::Content,
};
use openssl::rand::rand_bytes;
use serde_json::Value;

use crate::error::HidingError;

/// Hides fields, and keeps their openings in a file that only its owner can read.
pub struct Hider {
    fields: Vec<String>,
    path: PathBuf,
    openings: BufWriter<File>,
}

impl Hider {
    /// Appends to the openings file if it exists, because openings of earlier records are still
    /// needed.
    pub fn new(fields: Vec<String>, path: &Path) -> Result<Self, HidingError> {
        if let Some(field) = wrong_field(&fields) {
            return Err(HidingError::Fields(field.clone()));
        }
        let failed = |reason| HidingError::Openings { path: path.into(), reason };
        let file = open_to_append(path).map_err(failed)?;
        file.set_permissions(fs::Permissions::from_mode(0o600)).map_err(failed)?;
        Ok(Self { fields, path: path.into(), openings: BufWriter::new(file) })
    }

    pub fn hide(&mut self, record: &mut Record) -> Result<(), HidingError> {
        for field in &self.fields {
            let mut salt = [0; SALT_BYTES];
            rand_bytes(&mut salt)?;
            let opening = hide(&mut record.value, field, salt, &record.place.to_string());
            let opening = opening.ok_or_else(|| HidingError::NoField {
                place: record.place,
                field: field.clone(),
            })?;
            let line = serde_json::to_string(&opening).expect("JSON values always encode");
            writeln!(self.openings, "{line}")
                .map_err(|reason| HidingError::Openings { path: self.path.clone(), reason })?;
        }
        Ok(())
    }

    /// Syncs the openings to disk. This must happen before their records are sent.
    pub fn keep(&mut self) -> Result<(), HidingError> {
        let kept = self.openings.flush().and_then(|()| self.openings.get_ref().sync_data());
        kept.map_err(|reason| HidingError::Openings { path: self.path.clone(), reason })
    }
}

/// The values that were hidden before, by their hashes.
#[derive(Debug, Default)]
pub struct Openings(HashMap<String, Value>);

impl Openings {
    /// Reads an openings file. A line that was torn by a crash opens nothing, as its record was not
    /// sent. It may end in the middle of a character.
    pub fn read(path: &Path) -> io::Result<Self> {
        let bytes = fs::read(path)?;
        let text = String::from_utf8_lossy(&bytes);
        let openings = text.lines().filter_map(|line| serde_json::from_str::<Opening>(line).ok());
        Ok(Self(openings.map(|opening| (opening.hash, opening.value)).collect()))
    }

    /// A record with the values in place of their hashes.
    pub fn reveal(&self, record: Content) -> Content {
        let value = if self.0.is_empty() { None } else { record.to_json().ok() };
        let Some(Value::Object(mut fields)) = value else { return record };
        for field in fields.values_mut() {
            if let Some(hidden) = field.as_str().and_then(|hash| self.0.get(hash)) {
                *field = hidden.clone();
            }
        }
        Content::from_json(&Value::Object(fields))
    }
}

/// Opens the openings file. The name of a new file is synced at once, so that the openings can be
/// found after a crash.
fn open_to_append(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.append(true).mode(0o600);
    match options.clone().create_new(true).open(path) {
        Ok(file) => sync_parent(path).map(|()| file),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            let mut file = options.open(path)?;
            if is_torn(path)? {
                file.write_all(b"\n")?;
            }
            Ok(file)
        }
        Err(error) => Err(error),
    }
}

/// Whether the last line was cut off by a crash or a full disk. The next opening must not share it.
fn is_torn(path: &Path) -> io::Result<bool> {
    let found = path.metadata()?;
    if !found.is_file() || found.len() == 0 {
        return Ok(false);
    }
    let mut last = [0];
    File::open(path)?.read_exact_at(&mut last, found.len() - 1)?;
    Ok(last != *b"\n")
}

#[cfg(test)]
mod tests {
    use minidlt_import::Place;
    use serde_json::json;

    use super::*;

    #[test]
    fn hidden_field_is_opened_by_its_salt() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("o.jsonl");
        let record = Record {
            place: Place::Line(2),
            value: json!({"seller": "A", "price": 1.5, "volume": 3}),
        };
        let mut submitted = Vec::new();
        for _ in 0..2 {
            let mut hider = Hider::new(vec!["seller".into(), "price".into()], &path).unwrap();
            let mut hidden = record.clone();
            hider.hide(&mut hidden).unwrap();
            hider.keep().unwrap();
            assert_eq!(hidden.value["volume"], json!(3));
            submitted.push(hidden.value);
        }
        let text = fs::read_to_string(&path).unwrap();
        let openings: Vec<Opening> =
            text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(openings.len(), 4, "a second run adds to the file");
        for (opening, record) in openings.iter().zip([0, 0, 1, 1].map(|at| &submitted[at])) {
            assert!(opening.opens(record));
            assert_eq!(opening.record, "line 2");
        }
        let revealed = Openings::read(&path).unwrap().reveal(Content::from_json(&submitted[1]));
        assert_eq!(revealed, Content::from_json(&record.value));
        assert_ne!(openings[0].hash, openings[2].hash, "each has its own salt");
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }

    /// A full disk or a crash can cut off the last line, also inside a character.
    #[test]
    fn opening_after_a_torn_line_can_be_read() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("o.jsonl");
        let record = Record { place: Place::Line(2), value: json!({"seller": "Zürich"}) };
        let hide = || {
            let mut hider = Hider::new(vec!["seller".into()], &path).unwrap();
            let mut hidden = record.clone();
            hider.hide(&mut hidden).unwrap();
            hider.keep().unwrap();
            Content::from_json(&hidden.value)
        };
        hide();
        let whole = fs::read(&path).unwrap();
        let inside = whole.iter().position(|byte| !byte.is_ascii()).unwrap() + 1;
        fs::write(&path, &whole[..inside]).unwrap();
        let submitted = hide();
        assert_eq!(
            Openings::read(&path).unwrap().reveal(submitted),
            Content::from_json(&record.value)
        );
    }

    #[test]
    fn hidden_fields_have_unique_names() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("o");
        for wrong in [vec!["a", "b", "a"], vec!["a", ""]] {
            let fields = wrong.iter().map(ToString::to_string).collect();
            assert!(matches!(Hider::new(fields, &path), Err(HidingError::Fields(_))), "{wrong:?}");
        }
        assert!(!path.exists());
    }

    #[test]
    fn hiding_an_unknown_field_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let mut hider = Hider::new(vec!["seler".into()], &dir.path().join("o")).unwrap();
        let mut record = Record { place: Place::Element(3), value: json!({"seller": "A"}) };
        assert!(
            hider
                .hide(&mut record)
                .unwrap_err()
                .to_string()
                .contains("record 3 has no field \"seler\"")
        );
    }
}
