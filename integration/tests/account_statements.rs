//! The statement of a private, dated account: its period, the records behind its lines, and its
//! printable file.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::expect, root};
use minidlt_protocol::{
    codec,
    statement::{MAGIC, Part},
};

use crate::manual::{type_at, type_in};

const SETUP: &str = r#"
export MINIDLT_AS=network/users/admin
cat > book.yaml <<END
{decimals: 2, keeper: Org01, authority: {organisation: Org01, role: admin}, dated: true}
END
cat > limit.yaml <<END
schema: {type: object}
key: [number]
private: {holders: [Org01]}
limits: [{book: clearing, account: Org01/a, asset: EUR, amount: /sum}]
END
cat > charge.yaml <<END
schema: {type: object}
key: [number]
private: {holders: [Org01]}
moves: [{book: clearing, asset: EUR, from: Org01/a, to: Org01/b, amount: /sum, date: /day}]
END
cat > charges.csv <<END
number,sum,day,text
C-1,700,2020-11-20,MARKED
C-2,49.5,2020-11-30,MARKED
C-3,100,2020-12-01,MARKED
END
minidlt book set clearing --from book.yaml
minidlt record-type set limit --from limit.yaml
minidlt record-type set charge --from charge.yaml
printf 'number,sum\nL-1,5000\n' > limits.csv
minidlt submit limits.csv --type limit
minidlt submit charges.csv --type charge --accept-keys
"#;

const PROVE: &str = "balance proof clearing --account Org01/a --asset EUR --since 2020-11-01";

#[test]
#[ignore = "full"]
fn statement_counts_by_value_date_and_names_only_its_own_records() {
    let cluster = Cluster::start(1, Mode::Bft);
    type_in(&cluster, SETUP);
    cluster.wait_agreed();
    let run = |line: &str, code, parts: &[&str]| expect(&cluster, "admin", line, code, parts);
    let verify =
        |file: &str| format!("minidlt verify {file} --genesis network/genesis.yaml --show");
    let path = |name: &str| cluster.directory.path().join(name);

    let november = format!("{PROVE} --through 2020-11-30");
    run(&format!("{november} --disclose number --out named"), 0, &["had -749.5 of EUR"]);
    let shown = type_in(&cluster, &verify("named"));
    assert!(shown.contains("C-1") && shown.contains("C-2"), "{shown}");

    // December's charge is in the same transaction and in the same posting.
    let file = fs::read(path("named")).expect("a statement");
    let text = String::from_utf8_lossy(&file);
    assert!(!text.contains("C-3") && !text.contains("MARKED"));

    for (forgery, parts) in forgeries(&parts_of(&file)) {
        let bytes = parts.iter().flat_map(Part::to_bytes);
        fs::write(path("forged"), MAGIC.iter().copied().chain(bytes).collect::<Vec<_>>())
            .expect("written");
        let said = type_in(&cluster, &format!("{} 2>&1 || true", verify("forged")));
        assert!(said.contains("bad: "), "{forgery}: {said}");
    }

    run(&format!("{november} --disclose number --printable --out november.html"), 0, &[]);
    let page = fs::read_to_string(path("november.html")).expect("a page");
    for part in ["Closing balance -749.50 EUR", "by value date", "Reserved", "number: C-2"] {
        assert!(page.contains(part), "{part}");
    }
    fs::write(path("saved.html"), format!("\u{feff}{page}\n\n")).expect("written");
    assert!(type_in(&cluster, &verify("saved.html")).starts_with("ok: "));

    run(&format!("{PROVE} --until 2020-11-30 --printable --out booked.html"), 0, &[]);
    let page = fs::read_to_string(path("booked.html")).expect("a page");
    assert!(page.contains("this statement counts by time of booking"));
}

fn parts_of(file: &[u8]) -> Vec<Part> {
    let mut rest = &file[MAGIC.len()..];
    let mut parts = Vec::new();
    while let Some((size, after)) = rest.split_first_chunk() {
        let (part, after) = after.split_at(u32::from_be_bytes(*size) as usize);
        parts.push(codec::decode(part, part.len()).expect("a part"));
        rest = after;
    }
    parts
}

/// What the sender of a statement might try, in order to give a line another record.
fn forgeries(genuine: &[Part]) -> Vec<(&'static str, Vec<Part>)> {
    let at = genuine.iter().position(|part| matches!(part, Part::LineFields(_))).expect("fields");

    let mut swapped = genuine.to_vec();
    let Part::LineFields(fields) = &mut swapped[at] else { unreachable!() };
    let [first, second] = &mut fields.records[..] else { panic!("two lines") };
    std::mem::swap(&mut first.id, &mut second.id);

    let mut undeclared = genuine.to_vec();
    let Part::Balance(balance) = &mut undeclared[1] else { panic!("a balance") };
    balance.disclosed.clear();

    let mut without_line = genuine.to_vec();
    without_line.insert(genuine.len() - 1, genuine[at].clone());

    vec![("swapped", swapped), ("undeclared", undeclared), ("without a line", without_line)]
}

/// Files that were handed over must verify in every later release, so their wording cannot change.
#[test]
#[ignore = "full"]
fn printable_files_of_the_second_format_stay_valid() {
    let folder = root().join("integration/data/printable/second");
    let said = type_at(&folder, "minidlt verify *.html --genesis genesis.yaml");
    assert_eq!(said.matches("ok: ").count(), 4, "{said}");
}
