//! The JSON that exports write around a record.

use serde_json::Value;

use crate::{Audience, CONTENT, Note, OWNER, PLACE, REVISION, Record, RecordError};

/// The members of what `record list --json` and `record show --json` print, besides the content.
const OF_REVISION: [&str; 8] =
    ["type", "key", "name", "owner", "revision", "cancelled", "links", "transaction"];
const OF_TRANSACTION: [&str; 5] = ["height", "position", "created", "result", "transaction"];
const OF_BLOCK: [&str; 5] = ["height", "hash", "previous", "results_root", "state_root"];

/// The record in an exported line. Any other value is the record itself.
pub fn opened(mut line: Value) -> Value {
    if !has_record(&line) {
        return line;
    }
    let mut record = line[CONTENT].take();
    if let Some(members) = record.as_object_mut().filter(|_| has_all(&line, &OF_REVISION)) {
        members.extend([
            (REVISION.into(), line["revision"].take()),
            (OWNER.into(), line["owner"].take()),
        ]);
    }
    record
}

/// Refuses the export of a cancelled record.
pub fn check_live(Record { place, value }: &Record, file: &str) -> Result<(), RecordError> {
    if value["cancelled"] != true || !has_record(value) {
        return Ok(());
    }
    let what = "it is an export of a cancelled record, and would be loaded as an active one; \
                remove it from the file";
    Err(RecordError::Invalid { file: file.into(), place: *place, what: what.into() })
}

impl Audience {
    /// Refuses an exported row that lists its holders, if it would reach anybody else.
    pub(crate) fn check(&self, record: &Record, file: &str) -> Result<(), RecordError> {
        if *self == Self::Unchecked {
            return Ok(());
        }

        let lists = listed_holders(&record.value);
        let what = match self {
            Self::Holders(names) => {
                let is_new =
                    |name: &&String| lists.iter().any(|list| !list.contains(&name.as_str()));
                let Some(name) = names.iter().find(is_new) else { return Ok(()) };
                format!(
                    "it is an export of a private record that {name} does not hold; load it \
                     separately, with --private-to for its own holders"
                )
            }
            _ if lists.is_empty() => return Ok(()),
            _ => {
                "it is an export of a private record, and would become permanently visible to all \
                  members; specify its holders with --private-to, or remove it from the file"
                    .to_owned()
            }
        };
        Err(RecordError::Invalid { file: file.into(), place: record.place, what })
    }
}

/// Returns the holders of each private content in an exported record, a row of a view or a
/// statement, a transaction, or a block.
fn listed_holders(line: &Value) -> Vec<Vec<&str>> {
    let operation = &line["operation"];
    let mut lists = Vec::new();
    if line["holders"].is_array() && has_record(line) {
        lists.push(names_in(&line["holders"]));
    }
    if !line["_holders"].is_null() && line["_holders"] != "" {
        lists.push(names_in(&line["_holders"]));
    }
    if operation["private"]["holders"].is_array() && !line[CONTENT].is_null() {
        lists.push(names_in(&operation["private"]["holders"]));
    }

    // All private records of a batch have the same holders.
    let mut contents = line["private"].as_array().into_iter().flatten();
    if operation["batch"].is_object() && contents.any(|one| !one[CONTENT].is_null()) {
        lists.push(names_in(&operation["batch"]["private"][0]["holders"]));
    }

    let parts = line[CONTENT].as_array().into_iter().flatten().chain(line.get("transaction"));
    lists.extend(parts.flat_map(listed_holders));
    lists
}

/// Returns the names in a list, or in a cell that has one as JSON or SQL writes it.
fn names_in(list: &Value) -> Vec<&str> {
    match list {
        Value::Array(names) => names.iter().filter_map(Value::as_str).collect(),
        Value::String(cell) => cell.split(['[', ']', '{', '}', '"', ',', ';', ' ']).collect(),
        _ => Vec::new(),
    }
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
    fn private_export_reaches_only_its_holders() {
        let mut record =
            json!({"author": {"organisation": "O"}, "content": {"kg": 4}, "holders": ["O"]});
        PLACE.into_iter().filter(|name| *name != "author").for_each(|name| record[name] = json!(1));
        let transaction = json!({"operation": {"private": {"holders": ["O"]}}, "content": 4});
        let lines = [
            record,
            json!({"content": [transaction]}),
            json!({"transaction": transaction}),
            json!({"operation": {"batch": {"private": [{"holders": ["O"]}]}}, "private": [{"content": 4}]}),
            json!({"_holders": ["O"]}),
        ];
        let files = lines
            .map(|line| (Format::JsonLines, format!("{}\n{line}", json!({"holders": ["Ann"]}))));
        for (format, text) in
            files.into_iter().chain([(Format::Table, "kg,_holders\n3,\n4,O\n".into())])
        {
            for (audience, is_read) in [
                (Audience::Public, false),
                (Audience::Holders(vec!["O".into()]), true),
                (Audience::Holders(vec!["O".into(), "Rival".into()]), false),
                (Audience::Unchecked, true),
            ] {
                let mut file = Cursor::new(text.clone());
                let options = Options { audience, ..Options::default() };
                let (layout, _) = look(&mut file, "f", format, &options).unwrap();
                file.set_position(0);
                let piped = (format == Format::JsonLines)
                    .then(|| stream(file.clone(), "f", format, &options));
                for records in piped.into_iter().chain([layout.records(file)]) {
                    assert_eq!(
                        records.map(|record| record.is_ok()).collect::<Vec<_>>(),
                        [true, is_read],
                        "{text}"
                    );
                }
            }
        }
    }

    #[test]
    fn export_of_a_cancelled_record_is_refused() {
        let is_read = |line: &Value| {
            stream(Cursor::new(line.to_string()), "f", Format::JsonLines, &Options::default())
                .next()
                .unwrap()
                .is_ok()
        };
        let mut line = json!({"author": {"organisation": "O"}, "content": {"cancelled": true}});
        OF_REVISION.into_iter().for_each(|name| line[name] = json!(false));
        assert!(is_read(&line) && is_read(&line[CONTENT]));
        line["cancelled"] = json!(true);
        assert!(!is_read(&line));
    }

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
            let (layout, notes) =
                look(&mut file, "f", Format::JsonLines, &Options::default()).unwrap();
            assert_eq!(notes, note.into_iter().collect::<Vec<_>>());
            for mut records in [
                layout.records(file.clone()),
                stream(file, "f", Format::JsonLines, &Options::default()),
            ] {
                assert_eq!(records.next().unwrap().unwrap().value, record);
            }
        }
    }
}
