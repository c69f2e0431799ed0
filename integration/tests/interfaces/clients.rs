//! Compares the public names and signatures of a client library. `python.py` and `typescript.mjs`
//! print them as lines: a place, such as `Ledger.submit`, a verb, and the rest.
//!
//! | verb | a program may | so a later release may |
//! |---|---|---|
//! | `is`, `has`, `takes` | use the name, pass this | add lines |
//! | `needs`, `gives` | leave out the other arguments, expect no other type | remove lines |

use std::collections::BTreeSet;

/// The place of a line, and whether the line is a burden on programs.
fn read(line: &str) -> (&str, bool) {
    let mut words = line.split(' ');
    (words.next().unwrap_or_default(), matches!(words.next(), Some("needs" | "gives")))
}

/// What breaks a program that was written for the client of `then`.
pub fn missing(then: &str, now: &str) -> Vec<String> {
    let [then, now] = [then, now].map(|text| text.lines().collect::<BTreeSet<_>>());
    let places: BTreeSet<&str> = then.iter().map(|line| read(line).0).collect();
    let gone =
        then.difference(&now).filter(|line| !read(line).1).map(|line| format!("no longer: {line}"));
    let added = now
        .difference(&then)
        .filter(|line| matches!(read(line), (place, true) if places.contains(place)));
    gone.chain(added.map(|line| format!("new: {line}"))).collect()
}

#[test]
fn interfaces_of_clients_may_offer_more_and_demand_less() {
    let then = "f is callable\nf needs a\nf takes b\nf() gives string";
    let more = "f is callable\nf takes b\nf takes c\nf() gives string\ng is callable\ng needs a";
    assert_eq!(missing(then, more), Vec::<String>::new());
    let less = "f is callable\nf needs a\nf needs c\nf() gives null\nf() gives string";
    assert_eq!(
        missing(then, less),
        ["no longer: f takes b", "new: f needs c", "new: f() gives null"]
    );
}
