//! Counts the open records that would no longer fit after a change of their type. The caller
//! fetches the pages, because this module needs the schema engine and so cannot be one of the
//! verifier's tasks.

use minidlt_core::types::{Name, Timestamp};
use minidlt_rules::{
    api::rows::Record,
    registry::{Check, RecordType, States},
};
use serde::Serialize;
use serde_json::Value;

/// Limit: no further page is read after so many records, or after this time.
const MAX_RECORDS: u64 = 100_000;
const MAX_MILLIS: u64 = 30_000;
const MAX_EXAMPLES: usize = 5;

#[derive(Debug, Clone, Default, Serialize)]
pub struct Report {
    pub read: u64,
    /// The number of records that are neither cancelled nor in a final state.
    pub open: u64,
    pub unfit: u64,
    pub summary: String,
    pub examples: Vec<Example>,
    /// What the counts leave out.
    pub notes: Vec<String>,
}

#[derive(Debug, Clone, Serialize)]
pub struct Example {
    pub name: String,
    pub holders: Vec<Name>,
    pub reason: String,
}

pub struct Impact {
    /// The type before and after the change.
    types: [RecordType; 2],
    deadline: Timestamp,
    already_unfit: u64,
    is_lacking: bool,
    is_new_version: bool,
    report: Report,
}

impl Impact {
    /// Starts a count. Returns `None` if the change cannot affect existing records, and an error if
    /// a check is invalid.
    pub fn new(
        before: &RecordType,
        after: &RecordType,
        now: Timestamp,
    ) -> Result<Option<Self>, String> {
        Self::of_change(before, after, false, now)
    }

    /// Starts a count for a change that may create a new version of the type. Returns `None` if the
    /// change cannot affect existing records. But for a new version of a keyed type, it always
    /// counts the open records, which keep their version.
    pub fn of_change(
        before: &RecordType,
        after: &RecordType,
        is_new_version: bool,
        now: Timestamp,
    ) -> Result<Option<Self>, String> {
        let terms = [before, after].map(|of| (&of.schema, &of.checks, of.states()));
        if before.keyed.is_none() || (terms[0] == terms[1] && !is_new_version) {
            return Ok(None);
        }

        let (old, known) = without_context(before)?;
        let (new, skipped) = without_context(after)?;
        let added =
            skipped.into_iter().filter(|(_, rule)| known.iter().all(|(_, other)| other != rule));
        let notes = added.map(|(name, _)| {
            format!("check {name} was not run: it depends on more than the record")
        });

        let report = Report { notes: notes.collect(), ..Report::default() };
        let deadline = now.plus_millis(MAX_MILLIS);
        Ok(Some(Self {
            types: [old, new],
            deadline,
            already_unfit: 0,
            is_lacking: false,
            is_new_version,
            report,
        }))
    }

    /// Examines a page of records. Returns whether to fetch the next one.
    pub fn add(
        &mut self,
        records: &[Record],
        has_next: bool,
        lacking: Option<usize>,
        now: Timestamp,
    ) -> bool {
        self.report.read += records.len() as u64;
        self.is_lacking |= lacking > Some(0);
        records
            .iter()
            .filter(|one| !one.cancelled && one.superseded_by.is_none())
            .for_each(|one| self.examine(one));

        let is_within_limits = self.report.read < MAX_RECORDS && now < self.deadline;
        if has_next && !is_within_limits {
            self.report
                .notes
                .push(format!("only the first {} records were examined", self.report.read));
        }
        has_next && is_within_limits
    }

    pub fn report(&self) -> Report {
        let mut report = self.report.clone();
        let already = self.already_unfit;
        let records = if report.open == 1 { "record" } else { "records" };
        report.summary = format!(
            "{} of {} open {records} that you can see would no longer fit",
            report.unfit, report.open
        );

        if self.is_new_version && report.open > 0 {
            let keep = if report.open == 1 { "keeps its" } else { "keep their" };
            report.notes.push(format!(
                "{} open {records} {keep} version, and must fit only to be upgraded",
                report.open
            ));
        }
        report.notes.extend(
            (already > 0).then(|| format!("{already} more did not fit before this change either")),
        );
        report.notes.extend(
            self.is_lacking.then(|| "the node is still fetching some private records".into()),
        );
        report
    }

    /// Counts a record if it is open, and notes whether the change would make it unfit.
    fn examine(&mut self, record: &Record) {
        let content = record.content.to_json().unwrap_or_default();
        let [before, after] = &self.types;
        let [was, is] = [before, after].map(|of| dead_end(of.states()?, &content));
        let is_closed = match before.states() {
            Some(_) => matches!(was, Some((true, _))) && (is.is_some() || after.states().is_none()),
            None => matches!(is, Some((true, _))),
        };
        if is_closed {
            return;
        }

        self.report.open += 1;
        let mismatch =
            |of: &RecordType| of.check_content(None, &record.content, record.created).err();
        let reason = match (is, mismatch(after)) {
            (None, None) => return,
            (Some((_, state)), _) if was.is_none() => {
                format!("no step would lead on from its state {state}")
            }
            (_, Some(reason)) if mismatch(before).is_none() => reason.to_string(),
            _ => {
                self.already_unfit += 1;
                return;
            }
        };

        self.report.unfit += 1;
        if self.report.examples.len() < MAX_EXAMPLES {
            self.report.examples.push(Example {
                name: record.name.clone(),
                holders: record.holders.clone(),
                reason,
            });
        }
    }
}

/// Returns `Some((is_known, state))` if no step leaves the record's state. `is_known` says whether
/// the type has that state.
fn dead_end<'a>(
    States { field, first, steps, .. }: &States,
    content: &'a Value,
) -> Option<(bool, &'a Value)> {
    let state = content.get(field).filter(|state| steps.iter().all(|step| **state != step.from))?;
    Some((first.iter().chain(steps.iter().map(|step| &step.to)).any(|known| state == known), state))
}

/// Returns the type with only the checks that depend on the content alone. Also returns the name
/// and rule of each skipped check.
fn without_context(of: &RecordType) -> Result<(RecordType, Vec<(String, String)>), String> {
    let mut checks = of.checks.clone();
    let mut skipped = Vec::new();
    for (at, one) in of.compiled_checks().map_err(|error| error.to_string())?.iter().enumerate() {
        let uses = one.rule.uses();
        if uses.old || uses.now || !uses.refs.is_empty() || at >= checks.len() {
            skipped.push((one.name.clone(), one.check.rule.clone()));
            // Removing the check would renumber the others.
            if let Some(Check { rule, .. }) = checks.get_mut(at) {
                *rule = "true".into();
            }
        }
    }

    Ok((
        RecordType { checks, keyed: of.keyed.clone(), ..RecordType::new(of.schema.clone()) },
        skipped,
    ))
}

#[cfg(test)]
mod tests {
    use minidlt_core::types::Hash;
    use serde_json::{from_value, json};

    use super::*;

    const START: Timestamp = Timestamp::from_millis(0);
    const LATE: &str = "now < timestamp('1970-01-02T00:00:00Z')";

    fn definition(required: &[&str], rules: &[&str], payable: &[&str]) -> RecordType {
        let steps: Value = payable.iter().map(|from| json!({"from": from, "to": "paid"})).collect();
        let checks: Value = [LATE].iter().chain(rules).map(|rule| json!({"rule": rule})).collect();
        let keyed = json!({
            "key": ["id"],
            "states": {"field": "status", "first": ["issued"], "steps": steps},
        });
        let schema =
            json!({"properties": {"total": {"type": "number"}, "due": {}}, "required": required});
        from_value(json!({"schema": schema, "keyed": keyed, "checks": checks, "revision": 0}))
            .unwrap()
    }

    fn record(content: Value) -> Record {
        from_value(json!({
            "type": "invoice",
            "key": "",
            "name": content["id"],
            "owner": "A",
            "revision": 1,
            "cancelled": false,
            "content": content, "links": [], "author": {
                "name": "a",
                "organisation": "A",
            }, "transaction": Hash::ZERO,
            "height": 1, "created": 1_000_000_000,
        }))
        .unwrap()
    }

    #[test]
    fn impact_counts_open_records_that_the_change_breaks() {
        let before = definition(&["total"], &[], &["issued", "held"]);
        assert!(Impact::new(&before, &before, START).unwrap().is_none());
        let after = definition(
            &["total", "due"],
            &["self.total > 0", "self.total == oldSelf.total"],
            &["issued"],
        );
        let mut impact = Impact::new(&before, &after, START).unwrap().unwrap();
        let records = [
            json!({"id": "fits", "status": "issued", "total": 1, "due": 1}),
            json!({"id": "closed", "status": "paid", "total": 1}),
            json!({"id": "older", "status": "issued"}),
            json!({"id": "schema", "status": "issued", "total": 1}),
            json!({"id": "check", "status": "issued", "total": 0, "due": 1}),
            json!({"id": "state", "status": "held", "total": 1, "due": 1}),
        ];
        assert!(!impact.add(&records.map(record), false, None, START));
        let Report { summary, examples, notes, .. } = impact.report();
        assert_eq!(summary, "3 of 5 open records that you can see would no longer fit");
        assert_eq!(
            examples.iter().map(|one| one.name.as_str()).collect::<Vec<_>>(),
            ["schema", "check", "state"]
        );
        assert!(examples[1].reason.starts_with("check 2 "), "{examples:?}");
        let skipped = "check 3 was not run: it depends on more than the record";
        assert_eq!(notes, [skipped, "1 more did not fit before this change either"]);
    }

    #[test]
    fn impact_is_bounded_and_says_so() {
        let before = definition(&[], &[], &["issued"]);
        let after = definition(&["due"], &[], &["issued"]);
        let mut impact = Impact::new(&before, &after, START).unwrap().unwrap();
        let page = vec![record(json!({"id": "1", "status": "issued"})); 4];
        assert!(impact.add(&page, true, Some(1), START));
        assert!(!impact.add(&page, true, None, START.plus_millis(MAX_MILLIS)));
        let Report { unfit, examples, notes, .. } = impact.report();
        assert_eq!((unfit, examples.len()), (8, MAX_EXAMPLES));
        assert_eq!(
            notes,
            [
                "only the first 8 records were examined",
                "the node is still fetching some private records"
            ]
        );
    }
}
