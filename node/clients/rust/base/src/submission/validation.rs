//! Checks all records before the first is signed: what is committed stays for ever, and half a file
//! on the ledger is worse than none.

use std::collections::HashSet;

use minidlt_import::{Faults, Record, RecordError, Records};
use minidlt_protocol::{
    private::Attachment,
    record_type::{Fit, RecordType, Schema},
    transaction::Content,
    types::Hash,
};
use openssl::sha::Sha256;
use serde_json::Value;

use super::{
    finished::{Print, print_of},
    journal::digest,
};
use crate::time::now;

/// How many records are kept to be shown.
pub const SHOWN: usize = 3;

/// What all records must satisfy.
#[derive(Default)]
pub struct Requirements<'a> {
    pub schema: Option<&'a Schema>,
    /// Fields that will be replaced by hashes.
    pub hashed: &'a [String],
    /// Most bytes of an encoded record.
    pub bytes: usize,
    /// Whether only some organisations hold the records.
    pub is_private: bool,
    /// The files that belong to the record.
    pub attachments: &'a [Attachment],
    /// The digests of the records that an earlier run signed. `None` if there was none.
    pub signed: Option<&'a HashSet<Hash>>,
}

/// What was found in the records.
#[derive(Debug, Default)]
pub struct Survey {
    pub count: u64,
    /// The first records, as they would be on the ledger.
    pub first: Vec<Value>,
    /// Digest of all records in their order.
    pub digest: Hash,
    /// The print of each record, which recognises it if it is submitted again.
    pub prints: Vec<Print>,
    /// The digest of each record, if they are needed.
    pub digests: Vec<Hash>,
    /// The faults of records that an earlier run signed. They matter if these are signed anew.
    pub excused: Vec<(Hash, String)>,
}

/// Reads all records, and refuses all of them if one is bad. Also applies the schema and the checks
/// of the type `of`.
pub fn look_through(
    records: Records,
    file: &str,
    wanted: &Requirements,
    of: Option<&RecordType>,
) -> Result<Survey, RecordError> {
    let mut seen = Survey::default();
    let mut faults = Faults::default();
    let mut hasher = Sha256::new();
    for record in records {
        let Record { place, mut value } = match record {
            Ok(record) => record,
            Err(RecordError::Invalid { place, what, .. }) => {
                faults.add(place, what);
                continue;
            }
            Err(error) => return Err(error),
        };
        if value.get("minidlt_transaction").is_some() {
            faults.add(
                place,
                format!(
                    "a transaction that --out wrote, not a record; submit it with: minidlt send \
                     {file}"
                ),
            );
            continue;
        }
        let read = Content::from_json(&value);
        hasher.update(read.as_bytes());
        let digest = digest(&read);
        seen.prints.push(print_of(&digest));
        if wanted.signed.is_some() {
            seen.digests.push(digest);
        }
        // The type may be stricter by now, and what is on the ledger must stay in the file.
        let was_signed = wanted.signed.is_some_and(|signed| signed.contains(&digest));
        match wanted.hidden(read, &mut value).and_then(|content| wanted.check(&content, of)) {
            Err(what) if was_signed => seen.excused.push((digest, format!("{place}: {what}"))),
            Err(what) => faults.add(place, what),
            Ok(()) if seen.first.len() < SHOWN => seen.first.push(value),
            Ok(()) => {}
        }
        seen.count += 1;
    }
    faults.into_result(file).map(|()| Survey { digest: Hash::from_bytes(hasher.finish()), ..seen })
}

impl Requirements<'_> {
    /// The record with its fields hidden.
    fn hidden(&self, content: Content, value: &mut Value) -> Result<Content, String> {
        if self.hashed.is_empty() {
            return Ok(content);
        }
        for field in self.hashed {
            let hidden = value
                .get_mut(field)
                .ok_or_else(|| format!("no field {field:?} to hide; check --hash"))?;
            *hidden = Hash::ZERO.to_string().into();
        }
        Ok(Content::from_json(value))
    }

    fn check(&self, content: &Content, of: Option<&RecordType>) -> Result<(), String> {
        let private = self.is_private.then_some(self.attachments);
        let fit = Fit { schema: self.schema, bytes: self.bytes, private };
        fit.check(content.clone()).map_err(|unfit| unfit.to_string())?;
        of.map_or(Ok(()), |of| {
            of.check_content(None, content, now()).map(drop).map_err(|error| error.to_string())
        })
    }
}

#[cfg(test)]
mod tests {
    use minidlt_import::Place;
    use serde_json::json;

    use super::*;

    fn look(values: Vec<Value>, wanted: &Requirements) -> Result<Survey, RecordError> {
        let records =
            (2..).zip(values).map(|(line, value)| Ok(Record { place: Place::Line(line), value }));
        look_through(Box::new(records.collect::<Vec<_>>().into_iter()), "trades.csv", wanted, None)
    }

    /// The type became stricter after a part of the file was committed.
    #[test]
    fn records_that_were_signed_before_are_not_held_against_a_new_schema() {
        let schema =
            Schema::compile(&Content::from_json(&json!({"properties": {"qty": {"minimum": 5}}})))
                .unwrap();
        let signed = HashSet::from([digest(&Content::from_json(&json!({"qty": 1})))]);
        let wanted = Requirements {
            schema: Some(&schema),
            hashed: &[],
            bytes: 1024,
            is_private: false,
            attachments: &[],
            signed: Some(&signed),
        };
        assert_eq!(
            look(vec![json!({"qty": 1}), json!({"qty": 7})], &wanted).unwrap().digests.len(),
            2
        );
        assert!(
            look(vec![json!({"qty": 1}), json!({"qty": 2})], &wanted)
                .unwrap_err()
                .to_string()
                .contains("line 3")
        );
    }

    #[test]
    fn records_that_violate_their_type_are_listed_by_line() {
        let schema =
            json!({"properties": {"qty": {"exclusiveMinimum": 0}, "price": {"type": "string"}}});
        let schema = Schema::compile(&Content::from_json(&schema)).unwrap();
        let hashed = ["price".to_owned()];
        let wanted = Requirements {
            schema: Some(&schema),
            hashed: &hashed,
            bytes: 1024,
            is_private: false,
            attachments: &[],
            signed: None,
        };
        let seen =
            look(vec![json!({"qty": 1, "price": 2.5}), json!({"qty": 2, "price": 3})], &wanted)
                .unwrap();
        assert_eq!((seen.count, seen.first[0]["price"].as_str().map(str::len)), (2, Some(64)));
        let said = look(vec![json!({"qty": 1})], &wanted).unwrap_err().to_string();
        assert_eq!(said, "trades.csv: line 2: no field \"price\" to hide; check --hash");
        let wanted = Requirements { hashed: &[], ..wanted };
        let other = look(vec![json!({"qty": 1, "price": "x"})], &wanted).unwrap().digest;
        assert_ne!(other, look(vec![json!({"qty": 1, "price": "y"})], &wanted).unwrap().digest);
        let said =
            look(vec![json!({"qty": 1}), json!({"qty": -3})], &wanted).unwrap_err().to_string();
        assert_eq!(said, "trades.csv: line 3: at /qty: must be > 0 but got -3");
        let error = look(vec![json!({"qty": 0}); 30], &wanted).unwrap_err();
        assert!(matches!(
            &error,
            RecordError::Several { faults, .. }
                if (faults.listed.len(), faults.more) == (20, 10)
        ));
        assert_eq!(
            error.to_string(),
            "trades.csv: 30 of its records are refused; nothing was signed"
        );
    }

    #[test]
    fn records_that_fail_a_check_are_refused_unsigned() {
        let of = json!({
            "schema": {},
            "checks": [{"rule": "self.a < self.b", "message": "Too low."}],
            "revision": 0,
        });
        let of: RecordType = serde_json::from_value(of).unwrap();
        let records =
            [3, 2].map(|b| Ok(Record { place: Place::Line(b), value: json!({"a": 2, "b": b}) }));
        let wanted = Requirements { bytes: 1024, ..Requirements::default() };
        let said = look_through(Box::new(records.into_iter()), "f", &wanted, Some(&of))
            .unwrap_err()
            .to_string();
        assert!(said.starts_with("f: line 2: Too low: a is 2"), "{said}");
    }

    #[test]
    fn file_of_a_transaction_is_no_record() {
        let wanted = Requirements {
            schema: None,
            hashed: &[],
            bytes: 1024,
            is_private: false,
            attachments: &[],
            signed: None,
        };
        let said = look(vec![json!({"minidlt_transaction": 1, "operation": {}})], &wanted)
            .unwrap_err()
            .to_string();
        assert!(said.ends_with("submit it with: minidlt send trades.csv"), "{said}");
    }

    #[test]
    fn records_that_no_node_accepts_are_refused_unsigned() {
        let deep = (0..200).fold(json!(1), |value, _| json!([value]));
        let wanted = Requirements {
            schema: None,
            hashed: &[],
            bytes: 1024,
            is_private: false,
            attachments: &[],
            signed: None,
        };
        assert!(look(vec![deep], &wanted).is_err());
        let long = json!({"note": "x".repeat(1024)});
        assert!(look(vec![long], &wanted).unwrap_err().to_string().contains("a record may have"));
        assert!(look(vec![json!([1]), json!({})], &wanted).is_ok());
        let wanted = Requirements { is_private: true, ..wanted };
        for record in [json!([1]), json!({})] {
            let said = look(vec![json!({"a": 1}), record], &wanted).unwrap_err().to_string();
            assert_eq!(
                said,
                "trades.csv: line 3: a private record is a JSON object with at least one field"
            );
        }
    }
}
