//! Makes `protocol/tests/statements.json`: sound statements and 1,000 false ones, on which all
//! verifiers must agree.
//!
//! A statement is a list of numbers of `parts`, which are base64. Put together, they are its file.

use std::{collections::BTreeSet, env, fs, path::PathBuf};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    codec,
    statement::{MAGIC, Part, Period, RecordName},
    tally::Excerpt,
    transaction::{Content, Operation},
    types::{Height, RulesVersion},
};
use serde_json::json;

use super::books::{Books, private_lot, time};
use crate::common::{food::id, identity};

const FALSE_STATEMENTS: usize = 1_000;

type Forgery = (&'static str, Vec<Part>);

fn is_record(part: &Part) -> bool {
    matches!(part, Part::Excerpt { .. } | Part::Revision { .. })
}

pub fn with(parts: &[Part], change: impl FnOnce(&mut Vec<Part>)) -> Vec<Part> {
    let mut parts = parts.to_vec();
    change(&mut parts);
    parts
}

/// The ways in which one part can be changed.
fn changes(part: &Part) -> Vec<(&'static str, Part)> {
    let other = || Content::from_json(&json!({"buyer": "Org03", "price": 1, "number": "L-1"}));
    let mut changes = Vec::new();
    let mut change = |what, change: &dyn Fn(&mut Part)| {
        let mut changed = part.clone();
        change(&mut changed);
        changes.extend((changed != *part).then_some((what, changed)));
    };
    let in_excerpt = |part: &mut Part, change: &dyn Fn(&mut Excerpt)| {
        let Part::Excerpt { bytes, .. } = part else { return };
        let mut excerpt = codec::decode(bytes, bytes.len()).unwrap();
        change(&mut excerpt);
        *bytes = codec::encode(&excerpt).into();
    };
    change("changed", &|part| {
        in_excerpt(part, &|excerpt| excerpt.author = identity("auditor@Org03"))
    });
    change("changed", &|part| {
        in_excerpt(part, &|excerpt| match &mut excerpt.operation {
            Operation::Record { contents, .. } => contents[0] = other(),
            Operation::Revise(edits) => edits[0].content = Some(other()),
            _ => {}
        });
    });
    change("left out", &|part| {
        in_excerpt(part, &|excerpt| match &mut excerpt.operation {
            Operation::Record { contents, .. } => contents.truncate(1),
            Operation::Revise(edits) => edits.truncate(1),
            _ => {}
        });
    });
    change("changed", &|part| match part {
        Part::Excerpt { fields, .. } | Part::Revision { fields, .. } if !fields.is_empty() => {
            fields[0].value = Content::from_json(&json!(1));
        }
        Part::Revision { bytes, .. } => *bytes.last_mut().unwrap() ^= 1,
        Part::Block { height, .. } => *height = Height::new(99),
        _ => {}
    });
    change("moved", &|part| {
        if let Part::Block { created, .. } = part {
            *created = created.plus_millis(1);
        }
    });
    changes
}

fn of_records(parts: &[Part]) -> Vec<Forgery> {
    let body = 2..parts.len() - 1;
    let mut all = Vec::new();
    for at in body.clone() {
        all.push(("left out", with(parts, |parts| drop(parts.remove(at)))));
        all.push(("repeated", with(parts, |parts| parts.insert(at, parts[at].clone()))));
        all.extend(
            changes(&parts[at])
                .into_iter()
                .map(|(what, part)| (what, with(parts, |parts| parts[at] = part))),
        );
        for to in
            body.clone().filter(|to| *to != at && to.abs_diff(at) <= 3 && is_record(&parts[at]))
        {
            let moved = |parts: &mut Vec<Part>| {
                let part = parts.remove(at);
                parts.insert(to, part);
            };
            all.push(("moved", with(parts, moved)));
        }
        if matches!(parts[at], Part::Block { .. }) {
            let end = at + 1 + parts[at + 1..].iter().take_while(|part| is_record(part)).count();
            all.push(("left out", with(parts, |parts| drop(parts.drain(at..end)))));
            all.push((
                "repeated",
                with(parts, |all| drop(all.splice(at..at, parts[at..end].to_vec()))),
            ));
        }
    }
    all
}

fn of_period(parts: &[Part], others: &[&Period]) -> Vec<Forgery> {
    let Part::Period(period) = &parts[1] else { return vec![] };
    let mut all = Vec::new();
    let mut change = |what, change: &dyn Fn(&mut Period)| {
        let mut changed = period.clone();
        change(&mut changed);
        all.extend(
            (changed != *period)
                .then(|| (what, with(parts, |parts| parts[1] = Part::Period(changed)))),
        );
    };
    let times = parts.iter().filter_map(|part| {
        if let Part::Block { created, .. } = part { Some(*created) } else { None }
    });
    let first = times.clone().min();
    let last = times.max();
    change("bound shifted", &|it| {
        it.since = it.previous.as_ref().map_or(it.since, |one| one.posting.created)
    });
    change("bound shifted", &|it| it.since = first.map_or(it.since, |first| first.plus_millis(1)));
    change("bound shifted", &|it| it.until = last.unwrap_or(it.until));
    change("bound shifted", &|it| {
        it.until = it.next.as_ref().map_or(time(13), |one| one.posting.created).plus_millis(1);
    });
    change("bound shifted", &|it| {
        it.since = it.previous.take().map_or(it.since, |one| one.posting.created)
    });
    change("bound shifted", &|it| it.until = it.next.take().map_or(it.until, |_| time(13)));
    for other in others.iter().filter(|other| other.tally != period.tally) {
        change("another tally", &|it| (it.tally, it.path) = (other.tally, other.path.clone()));
        let rename = |it: &mut Period| {
            it.record_type = other.record_type.clone();
            it.definition = other.definition.clone();
            it.organisation = other.organisation.clone();
            it.member = other.member.clone();
        };
        change("another tally", &rename);
        change("another tally", &|it| {
            rename(it);
            it.tally = other.tally;
            it.path = other.path.clone();
        });
    }
    all
}

#[test]
fn false_statements_are_refused() {
    checked_vectors(&Books::new());
}

#[test]
fn statements_equal_the_shared_vectors() {
    assert_approved("statements.json", &checked_vectors(&Books::under(RulesVersion::THIRD)));
}

/// Checks that sound statements verify and false ones do not. Returns them all as JSON.
fn checked_vectors(books: &Books) -> String {
    let sound = [
        books.period("trade", "Org03", 2, 6, &["deal.pdf", "price"]),
        books.period("lot", "Org01", 0, 13, &["kg"]),
        books.period("trade", "Org04", 0, 13, &[]),
        books.period("trade", "Org03", 4, 5, &[]),
        books.period("trade", "Org03", 6, 13, &[]),
        books.period("trade", "Org01", 0, 10, &["price"]),
        books.history(RecordName::Public(id("lot", "L-1@Org01"))),
        books.history(private_lot()),
    ];
    let periods = sound[..3]
        .iter()
        .filter_map(|parts| if let Part::Period(one) = &parts[1] { Some(&**one) } else { None });
    let periods: Vec<&Period> = periods.collect();
    let records: Vec<&Part> = sound.iter().flatten().filter(|part| is_record(part)).collect();
    let added = records.iter().flat_map(|record| {
        let places = sound.iter().flat_map(|parts| (2..parts.len()).map(move |at| (parts, at)));
        places
            .map(|(parts, at)| ("added", with(parts, |parts| parts.insert(at, (*record).clone()))))
    });
    let forgeries =
        sound.iter().flat_map(|parts| [of_records(parts), of_period(parts, &periods)].concat());

    let mut pool = vec![MAGIC.to_vec()];
    let mut numbers = |parts: &[Part]| {
        let number = |bytes: Vec<u8>| {
            pool.iter().position(|known| *known == bytes).unwrap_or_else(|| {
                pool.push(bytes);
                pool.len() - 1
            })
        };
        parts
            .iter()
            .map(Part::to_bytes)
            .map(number)
            .fold("0".to_owned(), |all, one| format!("{all} {one}"))
    };
    let good = sound.iter().map(|parts| {
        let (summary, entries) = books.verify(parts).unwrap();
        json!({
            "parts": numbers(parts),
            "says": summary.to_string(),
            "counts": summary.counts,
            "entries": entries,
        })
    });
    let good: Vec<_> = good.collect();
    let mut bad = BTreeSet::new();
    let mut seen = BTreeSet::new();
    for (what, parts) in forgeries.chain(added.step_by(3)) {
        if bad.len() < FALSE_STATEMENTS && seen.insert(numbers(&parts)) {
            let line = format!("{what}: {}", numbers(&parts));
            assert!(books.verify(&parts).is_err(), "{line}: {parts:?}");
            bad.insert(line);
        }
    }
    assert_eq!(bad.len(), FALSE_STATEMENTS);
    assert_eq!(
        bad.iter().map(|line| line.split(':').next()).collect::<BTreeSet<_>>().len(),
        7,
        "of all kinds"
    );

    let genesis = json!(books.genesis()).to_string();
    let parts: Vec<_> = pool.iter().map(|one| STANDARD.encode(one)).collect();
    let good = good.iter().map(ToString::to_string).collect::<Vec<_>>().join(",\n  ");
    let genesis = json!(genesis);
    let parts = json!(parts);
    let bad = json!(bad);
    format!(
        "{{\"genesis\": {genesis},\n\"sound\": [\n  {good}\n],\n\"false\": {bad:#},\n\
         \"parts\": {parts:#}}}\n"
    )
}

pub fn assert_approved(file: &str, made: &str) {
    let path =
        PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").unwrap()).join("../tests").join(file);
    if env::var_os("MINIDLT_APPROVE_VECTORS").is_some_and(|value| value == "1") {
        fs::write(&path, made).unwrap();
    }
    assert!(
        made == fs::read_to_string(path).unwrap(),
        "a format has changed; see protocol/docs/changing-a-format.md"
    );
}
