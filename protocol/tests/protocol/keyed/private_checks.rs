//! Checks that holders run. Org01 is the author, and may be dishonest.

use minidlt_protocol::{private::PrivateEdit, tagged::PrivateFields};
use serde_json::{Value, json};

use super::{
    checks::{SOON, change_type, checks, schema, states},
    consortium::{Consortium, Row, forged, operation, order, rewritten},
};
use crate::common::{NOW, name};

/// It quotes no value.
const REFUSED: &str =
    "record-does-not-fit: the rules of its type do not allow this content of the private record";

fn consortium(rule: &str) -> Consortium {
    let mut all = Consortium::new(&[]);
    change_type(&mut all.food, "order", |set| {
        (set["schema"], set["checks"]) = (schema(), checks(&[rule]))
    });
    all
}

/// A row whose fields were changed after it was compared.
fn unchecked(all: &Consortium, number: &str, fields: Value) -> Row {
    rewritten(all.row(number, json!({"total": 1})), &order(number, fields))
}

#[test]
fn each_holder_runs_checks_with_and_without_a_key() {
    let mut all = consortium("self.total < 100");
    assert_eq!(all.compare("1", json!({"total": 777})).unwrap_err(), "record-does-not-fit");
    change_type(&mut all.food, "note", |set| {
        (set["schema"], set["checks"]) = (schema(), checks(&["self.total < 100"]))
    });
    for (total, expected) in [(99, "ok"), (777, REFUSED)] {
        let row = unchecked(&all, "1", json!({"total": total}));
        let note = forged(&row, |it| (it.record_type, it.keyed) = (Some(name("note")), None));
        assert_eq!([all.held(2, &[], &[row]), all.held(2, &[], &[note])], [expected; 2]);
    }
    all.agree(&[1, 2], all.row("1", json!({"total": 1})));
    let join = all.row("1", json!({"total": 1, "bank": "Org03"}));
    assert_eq!(
        all.held(3, &[], &[rewritten(join, &order("1", json!({"total": 777, "bank": "Org03"})))]),
        REFUSED
    );
}

#[test]
fn only_a_near_deadline_is_signed_and_blocks_enforce_it() {
    let all = consortium("now <= self.due");
    let near = all.row("1", json!({"due": SOON}));
    let far = all.row("2", json!({"due": "2023-11-20T00:00:00Z"}));
    let deadline = NOW.plus_millis(10_000);
    assert_eq!([near.0.deadline, far.0.deadline], [Some(deadline), None]);
    for later in [None, Some(deadline.plus_millis(1))] {
        assert!(
            all.held(2, &[], &[forged(&near, |it| it.deadline = later)])
                .contains("shorter lifetime")
        );
    }
    let rows = [far, near];
    assert_eq!(all.held(2, &[], &rows), "ok");
    let transaction = all.parsed(&[1, 2], operation(&[], &rows));
    assert_eq!(
        [0, 1].map(|late| transaction.check_time(deadline.plus_millis(late)).is_ok()),
        [true, false]
    );
    let after =
        |days: u64| PrivateFields::default().holding_until(NOW.plus_millis(days * 86_400_000), NOW);
    assert_eq!([14, 15].map(|days| after(days).proposal_deadline.is_some()), [true, false]);
}

#[test]
fn holders_read_only_the_targets_that_they_share_with_the_author() {
    let mut all = consortium("!has(refs.follows) || self.total <= refs.follows.total");
    all.agree(&[1, 2], all.row("shared", json!({"total": 5})));
    all.agree(&[1, 3], all.row("other", json!({"total": 5, "buyer": "Org03"})));
    let after = |target: &str, total: u32| json!({"follows": target, "total": total});
    let answers = |all: &Consortium, fields| {
        let rows = [unchecked(all, "1", fields)];
        [1, 2].map(|at| all.held(at, &[], &rows))
    };
    assert_eq!(all.compare("1", after("shared", 6)).unwrap_err(), "record-does-not-fit");
    assert_eq!(answers(&all, after("shared", 6)), [REFUSED; 2]);
    assert_eq!(answers(&all, after("other", 6)), [REFUSED, "ok"]);
    let together =
        [unchecked(&all, "1", after("shared", 6)), all.row("shared", json!({"total": 6}))];
    assert_eq!(all.held(2, &[], &together), "ok");
    all.agree(&[1, 2], all.row("1", after("shared", 5)));

    // Once the author has left, even a check that a majority wrote for it tells nothing about the
    // target.
    all.agree(&[1, 2], all.row("shared", json!({"total": 5, "seller": "Org02"})));
    let unseen = rewritten(all.row("1", json!({"total": 1})), &order("1", after("shared", 6)));
    all.stores.get_mut(&name("Org01")).unwrap().index.retain(|(key, _)| key != "shared");
    let rows = [unseen];
    assert_eq!(all.held(2, &[], &rows), "ok");
    assert!(
        all.held(1, &[], &rows).starts_with("bad-reference"),
        "the author's organisation must have it"
    );
}

#[test]
fn old_private_records_take_steps_also_with_a_joining_holder() {
    let mut all = consortium("true");
    all.agree(&[1, 2], all.row("1", json!({"status": "open", "total": 777})));
    change_type(&mut all.food, "order", |set| {
        set["schema"]["required"] = json!(["note"]);
        set["checks"] = checks(&["self.total < 100"]);
        set["keyed"]["states"] = states(&["self.paid == self.total"]);
    });
    let paid = |total: u32, paid: u32| {
        json!({
            "status": "paid",
            "total": total,
            "paid": paid,
            "bank": "Org03",
        })
    };
    let step = all.row("1", paid(777, 777));
    for wrong in [paid(777, 1), paid(1, 1)] {
        assert_eq!(all.held(2, &[], &[rewritten(step.clone(), &order("1", wrong))]), REFUSED);
    }
    let tag = *step.0.keyed.unwrap().tag().unwrap();
    let cancel = forged(&step, |it| {
        (it.keyed, it.joining) = (Some(PrivateEdit::Cancel { tag, replaces: 2 }), vec![])
    });
    all.agree(&[1, 2, 3], step);
    all.agree(&[1, 2, 3], cancel);
}
