//! The JSON that exports write around a record.

use minidlt_client_core::exports::{marked_holders, names_in, objection_to_publishing};
use serde_json::Value;

use crate::{
    Audience, CONTENT, HOLDERS, NOT_LIVE, Note, OWNER, PLACE, REVISION, Record, RecordError,
};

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
    Err(RecordError::Invalid { file: file.into(), place: *place, what: NOT_LIVE.into() })
}

impl Audience {
    /// Returns the record that `open` finds in a row. Refuses an exported row that lists its
    /// holders, if it would reach anybody else.
    pub(crate) fn admit(
        &self,
        Record { place, value }: Record,
        open: fn(Value) -> Value,
        file: &str,
    ) -> Result<Record, RecordError> {
        let holders = common_holders(&value);
        if let Some(what) = holders.as_ref().and_then(|holders| self.objection(holders)) {
            return Err(RecordError::Invalid { file: file.into(), place, what });
        }

        let mut value = open(value);
        if let Some(members) = value.as_object_mut() {
            members.remove(HOLDERS);
            if let (Self::Keyed, Some(holders)) = (self, holders) {
                members.insert(HOLDERS.into(), holders.into());
            }
        }
        Ok(Record { place, value })
    }

    fn objection(&self, holders: &[String]) -> Option<String> {
        match self {
            Self::Public => Some(format!(
                "{}; give its --type if it has a key, or else its holders with --private-to, or \
                 remove it from the file",
                objection_to_publishing().detail
            )),
            Self::Holders(names) => {
                let name = names.iter().find(|name| !holders.contains(name))?;
                Some(format!(
                    "it is an export of a private record that {name} does not hold; load it \
                     separately, with --private-to for its own holders"
                ))
            }
            Self::Keyed | Self::Unchecked => None,
        }
    }
}

/// Returns those who hold all private contents of an exported row, or `None` if it has none.
fn common_holders(line: &Value) -> Option<Vec<String>> {
    let lists = listed_holders(line);
    let common = lists.first()?.iter().filter(|name| lists.iter().all(|list| list.contains(name)));
    Some(common.map(ToString::to_string).collect())
}

/// Returns the holders of each private content in an exported record, a row of a view or a
/// statement, a transaction, or a block.
fn listed_holders(line: &Value) -> Vec<Vec<&str>> {
    let operation = &line["operation"];
    let mut lists = Vec::new();
    if line["holders"].is_array() && has_record(line) {
        lists.push(names_in(&line["holders"]));
    }
    lists.extend(marked_holders(line));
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
                (Audience::Keyed, true),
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
    fn mark_is_kept_only_for_the_client_core() {
        for (audience, private) in [
            (Audience::Keyed, json!({"kg": 4, "_holders": ["A", "B"]})),
            (Audience::Holders(vec!["B".into()]), json!({"kg": 4})),
        ] {
            let mut file = Cursor::new("kg,_holders\n3,\n4,\"A, B\"\n");
            let options = Options { audience, ..Options::default() };
            let (layout, _) = look(&mut file, "f", Format::Table, &options).unwrap();
            file.set_position(0);

            let values: Vec<_> = layout.records(file).map(|record| record.unwrap().value).collect();
            assert_eq!(values, [json!({"kg": 3}), private]);
            assert_eq!(layout.fields(), Some(vec!["kg".into()]));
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
