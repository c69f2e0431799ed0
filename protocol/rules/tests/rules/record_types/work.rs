//! Generated schemas and records: the looks that they are charged against the processor time that
//! they take. `TEST_SEED` chooses other ones.

use std::{sync::LazyLock, time::Duration};

use minidlt_protocol::{
    keyed::{Edit, Edits, demands, references},
    record_type::{MAX_COMPILE_COST, RecordType, Records, Schema},
    registry::KeyRules,
    transaction::Content,
    types::RulesVersion,
};
use nix::time::{ClockId, clock_gettime};
use proptest::{
    prelude::*,
    sample::select,
    strategy::ValueTree,
    test_runner::{RngSeed, TestRunner},
};
use serde_json::{Map, Value, json};

use crate::common::name;

/// Work may take so many times its price.
const TOLERANCE: f64 = 6.0;
/// Looks that are too few to measure.
const NOISE: u64 = 20_000;

/// The nanoseconds of a look in this build on this machine, and at least those that the prices
/// assume.
static LOOK: LazyLock<f64> = LazyLock::new(|| {
    let schema =
        compile(&json!({"$defs": {}, "items": {"allOf": vec![json!({"minimum": 0}); 100]}}))
            .unwrap();
    let record = [Content::from_json(&json!(vec![1; 1_000]))];
    (nanos(|| schema.check(&record).unwrap()) / 100_000.0).max(30.0)
});

fn nanos(work: impl FnOnce()) -> f64 {
    let now = || Duration::from(clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).unwrap());
    let began = now();
    work();
    (now() - began).as_nanos() as f64
}

/// Other load only makes work slower, so the best of three runs counts.
fn assert_priced(what: &str, looks: u64, work: impl Fn()) {
    let each = (0..3).map(|_| nanos(&work) / (looks + NOISE) as f64);
    let mut each =
        each.inspect(|each| println!("{each:5.0} ns for each of {looks:8} looks: {what:.120}"));
    assert!(
        each.any(|each| each <= TOLERANCE * *LOOK),
        "a look takes {:.0} ns: {what:.300}",
        *LOOK
    );
}

fn compile(schema: &Value) -> Option<Schema> {
    Schema::compile_by(&Content::from_json(schema), RulesVersion::LATEST).ok()
}

fn size(record: &Content) -> Records {
    Edits::of(&[Edit::create(name("part"), record.clone())]).unwrap().0.remove(0).1
}

fn patterns() -> impl Strategy<Value = Vec<Value>> {
    let atom = select(
        &[
            "a",
            ".",
            "[ab]",
            r"\w",
            r"\S",
            "(?:.?)",
            "(a|ab|)",
            "[^é]",
            "(?:(?!ab).)",
            r"\s\s\s\s\s\s\s\s",
        ][..],
    );
    let piece = (atom, 1..40, 0..4).prop_map(|(atom, count, kind)| match kind {
        0 => format!("{atom}{{{count}}}"),
        1 => format!("{atom}{{0,{count}}}"),
        2 => format!("{atom}*"),
        _ => atom.to_owned(),
    });
    let ends = select(&[("^", "$"), ("^", ""), ("", "$"), ("", ""), ("^(?!", ")")][..]);
    (prop::collection::vec(piece, 1..4), ends, 1..24).prop_map(|(pieces, (start, end), count)| {
        (0..count)
            .map(|n| json!({"pattern": format!("{start}{}{n}{end}", pieces.concat())}))
            .collect()
    })
}

fn schemas() -> impl Strategy<Value = Value> {
    let keyword = select(vec![
        json!(false),
        json!({"maxLength": 1}),
        json!({"enum": [7, "x", [1]]}),
        json!({"required": ["x", "y"]}),
        json!({"format": "uri"}),
        json!({"uniqueItems": true}),
        json!({"maximum": -1e18}),
        json!({"$ref": "#"}),
    ]);
    let parts = prop_oneof![2 => patterns(), 1 => (keyword, 1..480_usize).prop_map(|(one, count)| vec![one; count])];
    let name = select(&[0, 0, 0, 1_000, 12_000][..]);
    (parts, select(&["anyOf", "allOf"][..]), name, any::<bool>()).prop_map(
        |(parts, keyword, name, is_extended)| {
            let mut schema = match name {
                0 => json!({"items": {keyword: parts}}),
                _ => json!({"properties": {"~".repeat(name): {keyword: parts}}}),
            };
            if is_extended {
                schema["$defs"] = json!({});
            }
            schema
        },
    )
}

#[test]
#[ignore = "ci"]
fn generated_schemas_take_no_more_work_than_they_are_charged() {
    let seed = std::env::var("TEST_SEED").map_or(1, |seed| seed.parse().unwrap());
    println!("TEST_SEED={seed}; a look takes {:.0} ns", *LOOK);
    let mut runner = TestRunner::new(ProptestConfig {
        rng_seed: RngSeed::Fixed(seed),
        ..ProptestConfig::default()
    });
    let text = "[abé ]{30000}".new_tree(&mut runner).unwrap().current();
    let records = [
        json!([text]),
        json!(vec!["abab"; 100]),
        json!(vec![json!({"a": [1, 2]}); 30]),
        json!(vec![1.5; 100]),
    ];
    let mut taken = 0;
    for _ in 0..40 {
        let json = schemas().new_tree(&mut runner).unwrap().current();
        let schema = compile(&json);
        let price = schema.as_ref().map_or(MAX_COMPILE_COST, Schema::compile_cost);
        assert_priced(&format!("compiling {json}"), price, || drop(compile(&json)));
        let Some(of_type) = schema.map(RecordType::new) else { continue };
        taken += 1;
        assert_eq!(
            Schema::compile(of_type.schema.content()).unwrap().load(),
            of_type.schema.load(),
            "on a ledger"
        );
        for record in records.iter().map(|record| [Content::from_json(record)]) {
            let price = of_type.validation_cost(&size(&record[0]))
                + of_type.rereading_cost(&size(&record[0]));
            // Describing misfits has no price: they are in no block, and nodes charge their sender
            // the time.
            let price =
                if of_type.schema.check_exactly(&record).is_ok() { price } else { 8 * price };
            assert_priced(&format!("checking {json}"), price, || {
                drop(of_type.schema.check_exactly(&record))
            });
        }
    }
    assert!(taken >= 15, "only {taken} were taken");
}

#[test]
fn deep_fields_take_no_more_work_than_they_are_charged() {
    let path = |depth: usize| vec!["a"; depth].join(".");
    let keyed = KeyRules { key: vec!["number".into()], ..KeyRules::default() };
    let linked = (0..16).map(|n| (format!("{}.f{n}", path(28)), name("part"))).collect();
    let list = json!(vec![Map::new(); 10_000]);
    for (what, rules, end) in [
        ("references", KeyRules { references: linked, ..keyed.clone() }, list.clone()),
        (
            "fixed within fixed",
            KeyRules { fixed: (1..28).map(path).collect(), ..keyed.clone() },
            list,
        ),
        (
            "text",
            KeyRules { fixed: (0..64).map(|n| format!("a.f{n}")).collect(), ..keyed },
            json!("é".repeat(30_000)),
        ),
    ] {
        let deep = (1..28).fold(end, |inner, _| json!({"a": inner}));
        let [before, content] =
            [1, 2].map(|z| Content::from_json(&json!({"a": deep, "number": 1, "z": z})));
        let edits = [Edit {
            replaces: Some(1),
            before: Some(before),
            ..Edit::create(name("part"), content.clone())
        }];
        let of_type = RecordType {
            keyed: Some(rules.clone()),
            ..RecordType::new(compile(&json!(true)).unwrap())
        };
        let size = &Edits::of(&edits).unwrap().0[0].1;
        assert_priced(what, of_type.revision_cost(size) + of_type.rereading_cost(size), || {
            demands(&edits[0], &of_type, &rules, &name("Org01"), RulesVersion::LATEST).unwrap();
            references(&rules, &content).unwrap();
        });
    }
}
