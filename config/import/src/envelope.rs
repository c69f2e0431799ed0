//! The JSON that exports write around a record.

use serde_json::Value;

use crate::{CONTENT, Note, OWNER, PLACE, REVISION};

/// The members of what `record list --json` and `record show --json` print, besides the content.
const OF_REVISION: [&str; 8] = ["type", "key", "name", "owner", "revision", "cancelled", "links", "transaction"];
const OF_TRANSACTION: [&str; 5] = ["height", "position", "created", "result", "transaction"];
const OF_BLOCK: [&str; 5] = ["height", "hash", "previous", "results_root", "state_root"];

/// The record in an exported line. Any other value is the record itself.
pub fn opened(mut line: Value) -> Value {
    if !has_record(&line) {
        return line;
    }
    let mut record = line[CONTENT].take();
    if let Some(members) = record.as_object_mut().filter(|_| has_all(&line, &OF_REVISION)) {
        members.extend([(REVISION.into(), line["revision"].take()), (OWNER.into(), line["owner"].take())]);
    }
    record
}

/// What to say about a file that begins with this value.
pub fn note(first: &Value) -> Option<Note> {
    let is_other = has_all(first, &OF_TRANSACTION) || has_all(first, &OF_BLOCK);
    has_record(first).then_some(Note::Envelope).or_else(|| is_other.then_some(Note::WholeExport))
}

fn has_record(line: &Value) -> bool {
    line.get(CONTENT).is_some()
        && line["author"]["organisation"].is_string()
        && (has_all(line, &PLACE) || has_all(line, &OF_REVISION))
}

fn has_all(line: &Value, names: &[&str]) -> bool {
    names.iter().all(|name| line.get(name).is_some())
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use serde_json::json;

    use super::*;
    use crate::{Format, Options, look, stream};

    #[test]
    fn exported_json_is_read_as_its_records() {
        let line = |names: &[&str]| {
            let own = [("author", json!({"organisation": "O"})), (CONTENT, json!({"kg": 4}))];
            names.iter().map(|name| (*name, json!(1))).chain(own).collect::<Value>()
        };
        for (names, record, note) in [
            (&PLACE[..], json!({"kg": 4}), Some(Note::Envelope)),
            (&OF_REVISION, json!({"kg": 4, "_revision": 1, "_owner": 1}), Some(Note::Envelope)),
            (&OF_TRANSACTION, line(&OF_TRANSACTION), Some(Note::WholeExport)),
            (&PLACE[1..], line(&PLACE[1..]), None),
        ] {
            let mut file = Cursor::new(line(names).to_string());
            let (layout, notes) = look(&mut file, "f", Format::JsonLines, &Options::default()).unwrap();
            assert_eq!(notes, Vec::from_iter(note));
            for mut records in [layout.records(file.clone()), stream(file, "f", Format::JsonLines)] {
                assert_eq!(records.next().unwrap().unwrap().value, record);
            }
        }
    }
}
