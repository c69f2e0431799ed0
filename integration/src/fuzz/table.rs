//! Fuzz target `table`: files of records from users. Reading a file gives the same records each
//! time, or it is refused.

use std::io::Cursor;

use minidlt_import::{Format, Options, RecordError, look};
use serde_json::Value;

const FORMATS: [Format; 3] = [Format::Table, Format::Json, Format::JsonLines];

pub fn run(bytes: &[u8]) {
    let Some((mode, bytes)) = bytes.split_first() else { return };
    let format = FORMATS[usize::from(*mode) % FORMATS.len()];
    let Ok((looked, notes)) = look(&mut Cursor::new(bytes), "f", format, &Options::default())
    else {
        return;
    };
    let read = || -> Result<Vec<Value>, RecordError> {
        looked
            .records(Cursor::new(bytes.to_vec()))
            .map(|record| record.map(|record| record.value))
            .collect()
    };
    let records = read();
    match (&records, read()) {
        (Ok(records), Ok(again)) => assert_eq!(records, &again),
        (first, again) => assert!(first.is_err() && again.is_err(), "it is refused each time"),
    }
    if let (Format::Table, Ok(records)) = (format, records) {
        assert!(records.iter().all(Value::is_object));
        assert!(
            notes.iter().all(|note| !note.to_string().contains('\n')),
            "a note is a line: {notes:?}"
        );
    }
}
