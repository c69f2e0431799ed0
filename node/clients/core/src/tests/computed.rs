//! Which computed values of a node are signed.

use std::cell::RefCell;

use futures_util::FutureExt as _;
use minidlt_core::{
    content::Content,
    types::{Hash, Name},
};
use minidlt_rules::{
    advice::Compute,
    api::rows::{ComparedRows, Rows},
    registry::ComputedField,
};
use serde_json::{Value, json};

use super::{author, read};
use crate::{
    error::{Error, Result},
    host::Host,
    load::{Load, in_memory},
    sheet::{InputRow, Options, Sheet},
    survey::survey,
};

/// Gives each row this value. The type computes only `fee`.
struct Gateway(RefCell<Value>);

impl Host for Gateway {
    type Error = ();
    const PRIVATE_AT_ONCE: usize = 1;

    async fn get(&self, path: &str) -> Result<Value, ()> {
        unreachable!("{path}")
    }

    async fn get_from_own_node(&self, _: &str) -> Result<Value, ()> {
        let check = ComputedField::new("fee", "refs.tariff.fee", None).to_check();
        Ok(json!({"record_types": [{"name": "job", "checks": [check]}]}))
    }

    async fn compare(&self, _: &Name, asked: &Rows) -> Result<ComparedRows, ()> {
        let mut verdict = json!({"status": "new", "name": "J", "computed": [self.0]});
        if json!(asked.rows[0].content)["id"] == "old" {
            verdict["status"] = "changed".into();
            verdict["current"] = json!({
                "type": "job",
                "key": "old",
                "name": "old",
                "owner": "Org01",
                "revision": 1,
                "cancelled": false,
                "content": {"id": "old", "tariff": "A", "fee": 5}, "links": [], "author": author(),
                "transaction": Hash::ZERO, "height": 1, "created": 0,
            });
        }
        Ok(read(&json!({"height": 1, "rows": [verdict]})))
    }

    async fn pause(&self) {}
}

fn sheet() -> Sheet {
    Sheet {
        record_type: "job".parse().unwrap(),
        options: Options { compute: Some(Compute::Empty), ..Options::default() },
    }
}

#[test]
fn node_can_neither_replace_a_given_value_nor_fill_another_field() {
    let rows = [InputRow::whole(0, Content::from_json(&json!({"fee": 1})))];
    for field in ["fee", "discount"] {
        let host = Gateway(json!({"field": field, "value": 9}).into());
        assert!(
            matches!(sheet().compare(&host, &rows).now_or_never(), Some(Err(Error::Node(_)))),
            "{field}"
        );
    }
}

#[test]
fn value_that_changes_after_the_survey_is_not_signed() {
    let rows = [InputRow::whole(0, Content::from_json(&json!({})))];
    let host = Gateway(json!({"field": "fee", "value": 9}).into());
    let plan = survey((&host, &sheet()), in_memory(&rows), |_, _, _| (), drop)
        .now_or_never()
        .unwrap()
        .unwrap();
    let load = Load::new(&host, sheet(), || in_memory(&rows), plan);
    load.forget_changes();
    let changes = || load.changes(rows.to_vec()).now_or_never().unwrap();
    assert_eq!(json!(changes().unwrap()[0].edit.content), json!({"fee": 9}));
    host.0.borrow_mut()["value"] = 10.into();
    assert!(matches!(changes(), Err(Error::Row(_))));
}

#[test]
fn node_reprices_a_record_only_if_the_row_changes_an_input() {
    for (tariff, fee, is_signed) in [("A", 5, true), ("A", 9, false), ("B", 9, true)] {
        let rows = [InputRow::whole(
            0,
            Content::from_json(&json!({"id": "old", "tariff": tariff, "note": "new"})),
        )];
        let host = Gateway(json!({"field": "fee", "value": fee}).into());
        assert_eq!(
            sheet().compare(&host, &rows).now_or_never().unwrap().is_ok(),
            is_signed,
            "{tariff}, {fee}"
        );
    }
}
