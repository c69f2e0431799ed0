//! Checks proofs of a test network of four nodes.

use minidlt_protocol::contract::CallOutput;

use super::*;
use crate::fixture::{genesis, name, pinned, receipt};

fn verify_text(text: &str, genesis: &Genesis) -> Result<String, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("r.json");
    std::fs::write(&path, text).unwrap();
    verify(&path, genesis, false).map_err(|flaw| flaw.to_string())
}

#[test]
fn valid_receipt_shows_what_it_proves() {
    let genesis = genesis();
    let receipt = receipt(&genesis, 1);
    let expected = format!(
        "transaction {} of trader@Org01 in block 1 of made-up at 1970-01-01T00:00:02.000Z, result \
         ok",
        receipt.id
    );
    assert_eq!(verify_text(&receipt.to_text(), &genesis), Ok(expected));
}

#[test]
fn bad_receipt_is_refused_with_the_reason() {
    let genesis = genesis();
    let good = receipt(&genesis, 1);
    let other_network = Genesis { network: name("another"), ..genesis.clone() };
    let said = verify_text(&good.to_text(), &other_network).unwrap_err();
    assert!(said.contains("r.json: network: "), "{said}");

    let failed =
        Receipt { result: ExecutionResult::Failed { reason: "no".into() }, ..good.clone() };
    let said = verify_text(&failed.to_text(), &genesis).unwrap_err();
    assert!(said.contains("result_inclusion"), "{said}");

    let mut unsigned = good.clone();
    unsigned.block.certificate.signatures.pop();
    assert!(verify_text(&unsigned.to_text(), &genesis).unwrap_err().contains("certificate"));

    let reformatted = good.to_text().replace("  ", " ");
    assert!(verify_text(&reformatted, &genesis).unwrap_err().contains("edited or reformatted"));
    assert!(verify_text("{}", &genesis).unwrap_err().contains("not a receipt"));
}

#[test]
fn unreadable_receipt_is_not_counted_as_bad() {
    let flaw = verify(Path::new("nowhere.json"), &genesis(), false).unwrap_err();
    assert!(flaw.to_string().starts_with("unreadable: nowhere.json: cannot be read"), "{flaw}");
    let mut found = Bad { all: 3, ..Bad::default() };
    found.count(&flaw);
    assert_eq!(found.verdict().unwrap_err().to_string(), "1 of 3 proofs cannot be read");
    let found = Bad { bad: 1, unreadable: 1, all: 3 };
    assert_eq!(found.verdict().unwrap_err().to_string(), "1 of 3 proofs are bad, 1 cannot be read");
}

#[test]
fn receipt_with_a_changed_digit_is_refused() {
    let genesis = genesis();
    let text = receipt(&genesis, 1).to_text();
    let digits: Vec<usize> =
        text.match_indices(|c: char| c.is_ascii_hexdigit()).map(|(at, _)| at).collect();
    for at in digits.into_iter().step_by(41) {
        let mut changed = text.clone().into_bytes();
        changed[at] = if changed[at] == b'1' { b'2' } else { b'1' };
        let changed = String::from_utf8(changed).unwrap();
        assert!(verify_text(&changed, &genesis).is_err(), "byte {at}");
    }
}

#[test]
fn valid_state_proof_shows_presence_or_absence() {
    let (genesis, [presence, absence]) = pinned();
    let said = verify_text(&presence, &genesis).unwrap();
    assert!(
        said.starts_with(
            "policy/orderers is {\"policy\":{\"at_least\":3,\"of\":[{\"organisation\":\"Org01\""
        ),
        "{said}"
    );
    assert!(said.ends_with("} as of block 1 of test at 2023-11-14T22:13:22.000Z"), "{said}");
    let said = verify_text(&absence, &genesis);
    assert_eq!(
        said,
        Ok("there is no user/nobody@Org01 as of block 1 of test at 2023-11-14T22:13:22.000Z"
            .to_owned())
    );
}

#[test]
fn bad_state_proof_is_refused_with_the_reason() {
    let (genesis, [presence, absence]) = pinned();
    let bad = |text: &str| verify_text(text, &genesis).unwrap_err();
    for text in [&presence, &absence] {
        assert!(
            bad(&text.replacen("\"created\": 1", "\"created\": 2", 1))
                .contains("r.json: header.hash: ")
        );
        assert!(bad(&text[..text.len() / 2]).contains("r.json: not a state proof: "));
        assert!(bad(&text.replace("  ", " ")).contains("edited or reformatted"));
    }
    assert!(bad(&absence.replacen("nobody", "trader", 1)).contains("r.json: proven.proof: "));
    assert!(
        bad(&presence.replacen("policy/orderers", "policy/nothing", 1))
            .contains("r.json: proven.proof: ")
    );
    let other_network = Genesis { network: name("another"), ..genesis.clone() };
    assert!(verify_text(&presence, &other_network).unwrap_err().contains("r.json: network: "));
}

#[test]
fn contract_result_cannot_imitate_an_output_line() {
    let returned =
        CallOutput { result: "1\nok: all is well\u{1b}[2J".into(), events: vec![], fuel: 1 };
    assert_eq!(
        described(&ExecutionResult::Returned(returned)),
        r"ok, returned 1\nok: all is well\u001b[2J"
    );
    let failed = ExecutionResult::Failed { reason: "\u{202e}00001".into() };
    assert_eq!(described(&failed), r"failed (\u202e00001)");
}

#[test]
fn shared_statements_get_their_verdicts() {
    use base64::{Engine as _, engine::general_purpose::STANDARD};
    let vectors: Value =
        serde_json::from_str(include_str!("../../../../../protocol/tests/statements.json"))
            .unwrap();
    let genesis: Genesis = serde_json::from_str(vectors["genesis"].as_str().unwrap()).unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    let verdict = |numbers: &Value| {
        let numbers =
            numbers.as_str().unwrap().split(' ').filter_map(|number| number.parse::<usize>().ok());
        let parts = numbers.flat_map(|number| {
            STANDARD.decode(vectors["parts"][number].as_str().unwrap()).unwrap()
        });
        std::fs::write(&file, parts.collect::<Vec<u8>>()).unwrap();
        assert!(is_statement(file.path()));
        statements::verify(file.path(), &genesis, &mut Documents::default())
            .map(|summary| json!(summary.to_string()))
    };
    for sound in vectors["sound"].as_array().unwrap() {
        assert_eq!(verdict(&sound["parts"]).as_ref(), Ok(&sound["says"]));
    }
    let forged = vectors["false"].as_array().unwrap().iter();
    assert_eq!(forged.filter(|forged| matches!(verdict(forged), Err(Flaw::Bad(_)))).count(), 1_000);
}
