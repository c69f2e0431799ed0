//! Tests of the fake ledger: its limits, its error messages, and how it returns ranges in pages.

use minidlt_contract::{fake::limits::*, json::read, prelude::*};

object! {
    #[derive(Debug)]
    struct Write { key: String, bytes: u64 }

    struct Span { from: String, to: String, limit: u32, after: Option<String> }
}

export!(
    write,
    write_many,
    remove,
    emit_many,
    emit_as,
    answer,
    give_reason,
    overflow,
    look,
    sizes,
    who,
    count_up,
    free
);

fn write(what: Write) -> Result<()> {
    state::put(&what.key, &vec![b'x'; what.bytes as usize]);
    Ok(())
}

/// Writes this many keys, each with a value of this many bytes.
fn write_many(what: (u64, u64)) -> Result<()> {
    (0..what.0)
        .for_each(|number| state::put(&format!("many/{number:05}"), &vec![b'x'; what.1 as usize]));
    Ok(())
}

fn remove(key: String) -> Result<()> {
    state::delete(&key);
    Ok(())
}

fn emit_many(count: u64) -> Result<()> {
    (0..count).for_each(|number| emit("counted", &number));
    Ok(())
}

fn emit_as(name: String) -> Result<()> {
    emit(&name, &"x".repeat(MAX_EVENT_BYTES - 2));
    Ok(())
}

fn answer(chars: u64) -> Result<String> {
    Ok("x".repeat(chars as usize))
}

fn give_reason(reason: String) -> Result<()> {
    state::put("before", b"it failed");
    emit("before", &());
    fail!("{reason}")
}

fn overflow(number: u64) -> Result<u64> {
    state::put("before", b"it panicked");
    Ok(u64::MAX.checked_add(number).expect("room for one more"))
}

fn look(count: u64) -> Result<()> {
    for number in 0..count {
        let mut id = TransactionId([0; 32]);
        id.0[0] = number as u8;
        // Reading the same transaction again does not count.
        ensure!(record(&id)?.is_none() && record(&id)?.is_none(), "a record from nowhere");
    }
    Ok(())
}

/// Returns the keys of a range with the sizes of their values.
fn sizes(span: Span) -> Result<Vec<String>> {
    let entries =
        state::range(&span.from, &span.to).after(&span.after.unwrap_or_default()).limit(span.limit);
    Ok(entries.map(|(key, value)| format!("{key} {}", value.len())).collect())
}

fn free(account: String) -> Result<Amount<2>> {
    Ok(books::balance("cash", &account, "EUR")?.available)
}

fn who(_: ()) -> Result<Json> {
    let caller = caller()?;
    let signers: Vec<String> =
        caller.signers().map(|signer| format!("{} {:?}", signer.identity, signer.roles)).collect();
    Ok(Json::object([
        ("signers", signers.to_json()),
        ("height", height().to_json()),
        ("time", time().to_json()),
    ]))
}

fn count_up(_: ()) -> Result<u64> {
    let count = state::load("count")?.unwrap_or(0_u64) + 1;
    state::store("count", &count);
    Ok(count)
}

fn ada() -> Signers {
    Signers::of("ada@Org01")
}

#[track_caller]
fn fails(function: &str, arguments: &str, reason: &str) {
    let mut ledger = Ledger::new(FUNCTIONS);
    assert_eq!(ledger.invoke(&ada(), function, arguments).unwrap_err(), reason);
    assert!(ledger.state().is_empty(), "what failed wrote nothing");
}

#[track_caller]
fn goes(function: &str, arguments: &str) -> Ledger {
    let mut ledger = Ledger::new(FUNCTIONS);
    ledger.invoke(&ada(), function, arguments).unwrap();
    ledger
}

fn write_of(key: &str, bytes: usize) -> String {
    format!(r#"{{"key":"{key}","bytes":{bytes}}}"#)
}

#[test]
fn fake_ledger_limits_keys_and_values() {
    let key = "a key that it gave is not 1 to 128 visible ASCII characters";
    fails("write", &write_of("", 1), key);
    fails("write", &write_of("a b", 1), key);
    fails("write", &write_of("ü", 1), key);
    fails("write", &write_of(&"k".repeat(129), 1), "a key of more than 128 bytes");
    fails(
        "write",
        &write_of("k", 0),
        "an empty value, which could not be proven; delete the key instead",
    );
    fails("write", &write_of("k", MAX_VALUE_BYTES + 1), "a value of more than 65536 bytes");
    goes("write", &write_of(&"k".repeat(128), MAX_VALUE_BYTES));
}

#[test]
fn fake_ledger_limits_writes() {
    assert_eq!(goes("write_many", "[1000,1]").state().len(), MAX_WRITES);
    fails("write_many", "[1001,1]", "more than 1000 keys written");
    fails("write_many", "[17,65000]", "more than 1048576 bytes written");
}

#[test]
fn fake_ledger_limits_events_results_reasons_and_reads() {
    goes("emit_many", "16");
    fails("emit_many", "17", "more than 16 events");
    goes("emit_as", r#""an.event-1""#);
    let name =
        "an event's name that is none: letters, digits, '.', '_' or '-', a letter or digit first";
    for bad in ["", ".first", "two words", "ü"] {
        fails("emit_as", &format!("\"{bad}\""), name);
    }
    fails("emit_as", &format!("\"{}\"", "n".repeat(65)), "an event's name of more than 64 bytes");
    goes("answer", &(MAX_OUTPUT_BYTES - 2).to_string());
    fails("answer", &(MAX_OUTPUT_BYTES - 1).to_string(), "a result of more than 32768 bytes");
    fails("give_reason", &format!("\"{}\"", "ab".repeat(150)), &"ab".repeat(100));
    fails("give_reason", r#""two\nlines""#, "two\\nlines");
    goes("look", "16");
    fails("look", "17", "more than 16 looks at records");
    fails("nothing", "1", "it offers no function 'nothing'");
    let rounded =
        "has more digits than a 64-bit float keeps and would be rounded; write it as a string";
    fails("answer", "12345678901234567.89", &format!("the number 12345678901234567.89 {rounded}"));
    let rounded = "does not fit 64 bits and would be rounded; write it as a string";
    fails(
        "answer",
        "[123456789012345678901234567890]",
        &format!("the integer 123456789012345678901234567890 {rounded}"),
    );
    let arguments = format!("\"{}\"", "a".repeat(MAX_ARGUMENTS_BYTES - 1));
    fails("answer", &arguments, "its arguments have 49153 bytes as JSON, at most 49152 may be");
}

#[test]
fn failed_call_changes_nothing() {
    fails("give_reason", r#""no""#, "no");
    fails("overflow", "1", "panicked: room for one more");
    fails("overflow", r#""1""#, "a number was expected, not a text");
    let mut ledger = goes("count_up", "null");
    ledger.invoke(&ada(), "overflow", "1").unwrap_err();
    assert_eq!(ledger.invoke(&ada(), "count_up", "null").unwrap().result, "2");
}

#[test]
fn query_cannot_write() {
    let mut ledger = Ledger::new(FUNCTIONS);
    let reason = "a query writes nothing and emits no events";
    for (function, arguments) in
        [("count_up", "null"), ("remove", r#""count""#), ("emit_many", "1")]
    {
        assert_eq!(ledger.query(&ada(), function, arguments).unwrap_err(), reason);
    }
    ledger.invoke(&ada(), "count_up", "null").unwrap();
    assert_eq!(ledger.query(&ada(), "remove", r#""count""#).unwrap_err(), reason);
    assert_eq!(ledger.value("count").as_deref(), Some("1"));
}

#[test]
fn range_is_in_order_across_pages() {
    // The SDK reads pages of 4 KiB. Small entries share a page; the large one does not fit, and is
    // read again.
    let mut ledger = goes("write_many", "[900,30]");
    for (key, bytes) in
        [("a", 3), ("big", 60_000), ("many", 5), ("many/", 6), ("many0", 7), ("z", 5000)]
    {
        ledger.invoke(&ada(), "write", &write_of(key, bytes)).unwrap();
    }
    let ask = |from: &str, to: &str, limit: u32, after: &str| -> Vec<String> {
        let span = format!(r#"{{"from":"{from}","to":"{to}","limit":{limit},"after":"{after}"}}"#);
        let result = ledger.query(&ada(), "sizes", &span).unwrap().result;
        read(&result).unwrap()
    };
    let expected: Vec<String> =
        ledger.state().iter().map(|(key, value)| format!("{key} {}", value.len())).collect();
    assert_eq!(expected.len(), 906);
    assert_eq!(ask("", "", 906, ""), expected);
    assert_eq!(
        ask("", "", 5000, "many/00897"),
        ["many/00898 30", "many/00899 30", "many0 7", "z 5000"]
    );
    assert_eq!(ask("b", "many/00001", 9, ""), ["big 60000", "many 5", "many/ 6", "many/00000 30"]);
    assert_eq!(ask("b", "c", 1, "a"), ["big 60000"]);
    assert_eq!(ask("b", "z", 2, "big"), ["many 5", "many/ 6"]);
    assert!(
        ask("c", "b", 9, "").is_empty()
            && ask("c", "c", 9, "").is_empty()
            && ask("", "", 0, "").is_empty()
    );
}

#[test]
fn caller_height_and_time_are_those_of_the_call() {
    let mut ledger = Ledger::new(FUNCTIONS);
    let signers = ada().with_roles(&["admin", "submitter"]).endorsed_by("bo@Org02");
    let answer = ledger.invoke(&signers, "who", "null").unwrap().result;
    let expected = r#"{"height":1,"signers":["ada@Org01 [\"admin\", \"submitter\"]","bo@Org02 [\"submitter\"]"],"time":1700000001000}"#;
    assert_eq!(answer, expected);
    assert_eq!((ledger.height(), ledger.time()), (1, 1_700_000_001_000));
}

#[test]
fn time_goes_on_from_the_one_that_is_set() {
    let mut ledger = Ledger::new(FUNCTIONS);
    ledger.set_time(1_800_000_000_000);
    assert!(ledger
        .query(&ada(), "who", "null")
        .unwrap()
        .result
        .ends_with(r#""time":1800000000000}"#));
    assert!(ledger
        .invoke(&ada(), "who", "null")
        .unwrap()
        .result
        .ends_with(r#""time":1800000001000}"#));
}

#[test]
fn contract_continues_with_the_state_that_is_put() {
    let mut ledger = Ledger::new(FUNCTIONS);
    ledger.put("count", "41");
    assert_eq!(ledger.invoke(&ada(), "count_up", "null").unwrap().result, "42");
}

#[test]
#[should_panic(expected = "an empty value, which could not be proven; delete the key instead")]
fn state_that_the_ledger_cannot_have_is_not_put() {
    Ledger::new(FUNCTIONS).put("count", "");
}

#[test]
fn balance_is_read_from_a_known_book() {
    let mut ledger = Ledger::new(FUNCTIONS);
    let free = |ledger: &Ledger, account: &str| {
        ledger.query(&Signers::of("ada@Bank"), "free", &format!("{account:?}"))
    };
    assert!(free(&ledger, "Bank").unwrap_err().contains("no book 'cash'"));
    ledger.set_balance("cash", "Bank", "EUR", "100.5", "30");
    assert_eq!(free(&ledger, "Bank").unwrap().result, r#""70.50""#);
    assert_eq!(free(&ledger, "Bank/desk").unwrap().result, r#""0.00""#);
    assert!(free(&ledger, "Bank/").unwrap_err().contains("not an account"));
}
