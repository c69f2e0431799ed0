//! Which rows a load compares a second time.

use std::cell::Cell;

use futures_util::FutureExt as _;
use minidlt_core::{content::Content, types::Name};
use minidlt_rules::api::rows::{ComparedRows, Rows};
use serde_json::{Value, json};

use super::read;
use crate::{
    error::Result,
    host::Host,
    load::{Load, in_memory},
    publication::PrivateMatches,
    sheet::{InputRow, Options, Sheet},
    survey::survey,
};

/// Takes each row for its verdict, and counts the rows.
struct Echo(Cell<usize>);

impl Host for Echo {
    type Error = ();
    const PRIVATE_AT_ONCE: usize = 1;

    async fn get(&self, path: &str) -> Result<Value, ()> {
        unreachable!("{path}")
    }

    async fn compare(&self, _: &Name, asked: &Rows) -> Result<ComparedRows, ()> {
        self.0.set(self.0.get() + asked.rows.len());
        Ok(read(&json!({
            "height": 1,
            "rows": asked.rows.iter().map(|row| &row.content).collect::<Vec<_>>(),
        })))
    }

    async fn pause(&self) {}
}

#[test]
fn new_row_is_compared_once_unless_it_has_changed_or_needs_more() {
    let row = |at, name, people| {
        InputRow::whole(
            at,
            Content::from_json(&json!({"status": "new", "name": name, "waits_for": people})),
        )
    };
    let host = Echo(0.into());
    let rows = [row(0, "A", ""), row(1, "B", "an admin")];
    let sheet = Sheet { record_type: "lot".parse().unwrap(), options: Options::default() };
    let plan = survey((&host, &sheet), in_memory(&rows), |_, _, _| (), drop)
        .now_or_never()
        .unwrap()
        .unwrap();
    let load = Load::new(&host, sheet, || in_memory(&rows), plan);
    for (row, name, compared) in
        [(rows[0].clone(), "A", 2), (rows[1].clone(), "B", 3), (row(0, "C", ""), "C", 4)]
    {
        let changes = load.changes(vec![row]).now_or_never().unwrap().unwrap();
        assert_eq!((changes[0].name.as_deref(), host.0.get()), (Some(name), compared));
    }
}

#[test]
fn exported_private_row_reaches_only_its_holders() {
    let rows = [json!("Org01, Org02"), json!("")].map(|mark| {
        let content = Content::from_json(&json!({"status": "new", "_holders": mark}));
        InputRow::keyed(0, content).unwrap()
    });
    assert_eq!(rows[0].given.content.to_json().unwrap(), json!({"status": "new"}));

    let to = |name: &str| Options {
        holders: Some(read(&json!([name, "Own"]))),
        organisation: "Own".parse().ok(),
        ..Options::default()
    };
    let public_only = Options { private_matches: PrivateMatches::Ignore, ..Options::default() };
    let forced = Options { force: true, accept_keys: true, ..public_only.clone() };

    for (options, is_refused, compared) in [
        (Options::default(), true, 1),
        (Options { is_mixed: true, ..Options::default() }, true, 2),
        (public_only, true, 1),
        (forced, false, 2),
        (to("Org02"), false, 2),
        (to("Rival"), true, 2),
    ] {
        let host = Echo(0.into());
        let sheet = Sheet { record_type: "lot".parse().unwrap(), options };
        let verdicts = sheet.compare(&host, &rows).now_or_never().unwrap().unwrap();

        let refused: Vec<_> = verdicts.iter().map(|verdict| verdict.refusal.is_some()).collect();
        assert_eq!((refused, host.0.get()), (vec![is_refused, false], compared), "{sheet:?}");
    }
}
