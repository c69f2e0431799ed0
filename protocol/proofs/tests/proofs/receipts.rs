//! Receipts. Every edit is found and named.

use std::sync::LazyLock;

use minidlt_protocol::{
    receipt::{MAX_RECEIPT_BYTES, Receipt, ReceiptError},
    state::ExecutionResult,
    state_proof::{Base64, ProvenEntry},
    types::{Hash, Height, Round},
    validator_history::ValidatorSetChange,
    vote::{CertificateError, ConsensusMode},
};
use proptest::prelude::*;

use crate::common::{BROKER, NOW, Network, TRADER, network, node};

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);

/// The receipt of the third of five transactions.
static RECEIPT: LazyLock<Receipt> = LazyLock::new(|| receipt_of(&NETWORK, 5, 2));

fn receipt_of(network: &Network, transactions: u64, position: usize) -> Receipt {
    let list = (0..transactions)
        .map(|n| network.transaction(if n % 2 == 0 { TRADER } else { BROKER }, n))
        .collect();
    let chain = network.chain(&[vec![], list, vec![]]);
    network.receipt(&chain, 1, position)
}

fn read(text: &str) -> Result<(), ReceiptError> {
    Receipt::from_text(text)?.verify(&NETWORK.genesis).map(|_| ())
}

#[test]
fn receipt_verifies_for_every_position_and_size_of_block() {
    for count in 1..=9 {
        for position in 0..count {
            let receipt = receipt_of(&NETWORK, count, position as usize);
            assert_eq!(read(&receipt.to_text()), Ok(()), "{position} of {count}");
        }
    }
    let all = network(ConsensusMode::FullConsent);
    let receipt = receipt_of(&all, 3, 1);
    assert!(receipt.verify(&all.genesis).is_ok());
    assert!(receipt.verify(&NETWORK.genesis).is_err(), "another network's genesis");
}

#[test]
fn receipt_returns_the_transaction() {
    let transaction = RECEIPT.verify(&NETWORK.genesis).unwrap();
    assert_eq!(transaction.id, RECEIPT.id);
    assert_eq!(transaction.body().unwrap(), NETWORK.body(TRADER.0, 2));
}

/// A change, and a text that the error must contain.
type Edit = (&'static str, fn(&mut Receipt));

const EDITS: &[Edit] = &[
    ("minidlt_receipt", |r| r.minidlt_receipt = 2),
    ("network", |r| r.network = Hash::ZERO),
    ("id", |r| r.id = Hash::ZERO),
    ("height", |r| r.height = Height::new(1)),
    ("transaction", |r| r.transaction = "not base64".into()),
    ("transaction", |r| r.transaction.truncate(8)),
    ("inclusion: the path", |r| r.inclusion.position = 1),
    ("inclusion: the path", |r| r.inclusion.count = u64::MAX),
    ("inclusion: the path", |r| r.inclusion.path[0] = Hash::ZERO),
    ("inclusion: the path", |r| r.inclusion.path.truncate(1)),
    ("inclusion: the path", |r| r.inclusion.path.push(Hash::ZERO)),
    ("inclusion: the path", |r| r.inclusion.path = vec![Hash::ZERO; 100]),
    ("block.hash", |r| r.block.hash = Hash::ZERO),
    ("block.hash", |r| r.block.header.height = Height::new(1)),
    ("block.hash", |r| r.block.header.round = Round::new(1)),
    ("block.hash", |r| r.block.header.created = NOW),
    ("block.hash", |r| r.block.header.previous = Hash::ZERO),
    ("block.hash", |r| r.block.header.proposer = node(3)),
    ("block.hash", |r| r.block.header.transactions_root = Hash::ZERO),
    ("block.hash", |r| r.block.header.results_root = Hash::ZERO),
    ("block.hash", |r| r.block.header.state_root = Hash::ZERO),
    ("certificate.height", |r| r.block.certificate.height = Height::new(1)),
    ("block.certificate", |r| r.block.certificate.round = Round::new(1)),
    ("certificate.block", |r| r.block.certificate.block = Hash::ZERO),
    ("certificate.signatures", |r| drop(r.block.certificate.signatures.pop())),
    ("certificate.signatures", |r| r.block.certificate.signatures.clear()),
    ("block.certificate", |r| r.block.certificate.signatures.swap(0, 1)),
    ("block.certificate", |r| r.block.certificate.signatures[0].voter = node(3)),
    ("block.certificate", |r| {
        r.block.certificate.signatures[1] = r.block.certificate.signatures[0].clone()
    }),
    ("result_inclusion", |r| r.result = ExecutionResult::Failed { reason: "no".into() }),
    ("result_inclusion", |r| r.result_inclusion.position = 1),
    ("result_inclusion", |r| r.result_inclusion.count = 6),
    ("result_inclusion", |r| r.result_inclusion.path[1] = Hash::ZERO),
    ("next.hash", |r| r.next.hash = Hash::ZERO),
    ("next.hash", |r| r.next.header.results_root = Hash::ZERO),
    ("certificate.height", |r| r.next.certificate.height = Height::new(9)),
    ("next.certificate", |r| r.next.certificate.round = Round::new(1)),
    ("next.certificate", |r| r.next.certificate.signatures.swap(1, 2)),
    ("certificate.signatures", |r| drop(r.next.certificate.signatures.remove(0))),
    ("next.header.height", |r| r.next = r.block.clone()),
    ("height", |r| r.block = r.next.clone()),
    // The inclusion path is the same for the third of five leaves and the third of six.
    ("result_inclusion", |r| (r.inclusion.count, r.result_inclusion.count) = (6, 6)),
    ("next.header.previous", |r| {
        let other = receipt_of(&NETWORK, 4, 2);
        r.next = other.next;
    }),
];

#[test]
fn receipt_names_every_edit() {
    for (at, (named, edit)) in EDITS.iter().enumerate() {
        let mut receipt = RECEIPT.clone();
        edit(&mut receipt);
        let error = read(&receipt.to_text()).expect_err(named).to_string();
        assert!(error.contains(named), "edit {at}: {error:?} does not name {named}");
    }
}

#[test]
fn receipt_has_exactly_a_quorum_of_signatures() {
    let mut receipt = RECEIPT.clone();
    let Receipt { block, .. } = &mut receipt;
    block.certificate =
        NETWORK.certificate(block.header.height, Round::ZERO, block.hash, &[0, 1, 2, 3]);
    assert!(read(&receipt.to_text()).unwrap_err().to_string().contains("certificate.signatures"));
    block_signed_by(&mut receipt, &[2, 0, 1]);
    let error = read(&receipt.to_text()).unwrap_err().to_string();
    let reason = CertificateError::OutOfOrder { voter: node(0) }.to_string();
    assert!(error.starts_with("block.certificate") && error.ends_with(&reason), "{error}");
}

fn block_signed_by(receipt: &mut Receipt, nodes: &[u8]) {
    let block = &mut receipt.block;
    block.certificate = NETWORK.certificate(block.header.height, Round::ZERO, block.hash, nodes);
}

#[test]
fn receipt_text_has_one_form() {
    let text = RECEIPT.to_text();
    let spelling = |changed: String| match read(&changed) {
        Err(ReceiptError::NotCanonical { line }) => line,
        other => panic!("{other:?}"),
    };
    let lines = text.lines().count();
    assert_eq!(spelling(text.trim_end().to_owned()), lines + 1);
    assert_eq!(spelling(format!("{text}\n")), lines + 2);
    assert_eq!(spelling(format!(" {text}")), 1);
    assert_eq!(spelling(text.replace('\n', "\r\n")), 1);
    assert_eq!(spelling(text.replacen("  \"id\"", "\t\"id\"", 1)), 4);
    assert_eq!(spelling(text.replacen(": ", ":", 1)), 2);
    assert_eq!(
        spelling(text.replacen("\"minidlt_receipt\": 1", "\"\\u006dinidlt_receipt\": 1", 1)),
        2
    );
    let hexadecimal = RECEIPT.id.to_string();
    assert_eq!(spelling(text.replacen(&hexadecimal, &hexadecimal.to_uppercase(), 1)), 4);
    let compact = serde_json::to_string(&*RECEIPT).unwrap();
    assert_eq!(spelling(compact), 1);
    let twice = text.replacen("{", "{\n  \"minidlt_receipt\": 1,", 1);
    assert!(matches!(read(&twice), Err(ReceiptError::Malformed(_))));
    let size = MAX_RECEIPT_BYTES + 1;
    assert_eq!(read(&" ".repeat(size)), Err(ReceiptError::Oversized { size }));
}

/// Each receipt holds all changes of validators since the genesis.
#[test]
fn receipt_has_room_for_a_thousand_changes_of_a_hundred_validators() {
    let mut header = RECEIPT.block.clone();
    let signature = header.certificate.signatures[0].clone();
    header.certificate.signatures = vec![signature; 67];
    // An existence proof contains the value, too.
    let value = Some(Base64(vec![0; 100 * 100]));
    let proof = Base64(vec![0; 100 * 100 + 2_000]);
    let change = ValidatorSetChange {
        header,
        proven: ProvenEntry { key: "voters/1000000".into(), value, proof },
    };
    let receipt = Receipt { voter_changes: vec![change; 100], ..RECEIPT.clone() };
    let text = receipt.to_text();
    assert!(10 * text.len() < MAX_RECEIPT_BYTES, "100 changes take {} bytes", text.len());
    assert_eq!(Receipt::from_text(&text), Ok(receipt));
}

/// The last character of base64 has unused bits. They must be zero.
#[test]
fn receipt_base64_has_one_form() {
    let padded = |receipt: &Receipt| receipt.transaction.ends_with('=');
    let receipt = (0..3)
        .map(|extra| {
            let body = NETWORK.body_of(TRADER.0, 1, &[serde_json::json!("x".repeat(extra))]);
            let signed = minidlt_protocol::transaction::SignedTransaction::sign(
                &body,
                &crate::common::key(TRADER.1),
            );
            NETWORK.receipt(&NETWORK.chain(&[vec![NETWORK.shared(&signed)], vec![]]), 0, 0)
        })
        .find(padded)
        .expect("one of three lengths is padded");
    assert_eq!(read(&receipt.to_text()), Ok(()));
    let mut changed = receipt.clone();
    let last = changed.transaction.trim_end_matches('=').len() - 1;
    let next = char::from(changed.transaction.as_bytes()[last] + 1);
    changed.transaction.replace_range(last..=last, &next.to_string());
    assert!(read(&changed.to_text()).is_err());
}

/// Every byte of the text, with a few of its bits flipped.
#[test]
fn receipt_with_any_flipped_byte_is_refused() {
    let step = if std::env::var_os("TEST_LONG").is_some() { 1 } else { 5 };
    let text = RECEIPT.to_text().into_bytes();
    for at in (0..text.len()).step_by(step) {
        // These flip upper and lower case, change to a neighbouring digit, and make the text
        // invalid UTF-8.
        for flip in [0x20, 0x01, 0x80] {
            let mut changed = text.clone();
            changed[at] ^= flip;
            let found =
                std::str::from_utf8(&changed).map_or(true, |changed| read(changed).is_err());
            assert!(found, "byte {at} flipped by {flip:#x}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn receipt_with_random_changes_is_refused(at in any::<prop::sample::Index>(), with in any::<char>(), cut in any::<bool>()) {
        let text = RECEIPT.to_text();
        let at = at.index(text.len());
        let changed = if cut {
            text[..at].to_owned()
        } else {
            let mut changed = text.clone();
            changed.replace_range(at..=at, &with.to_string());
            changed
        };
        prop_assume!(changed != text);
        prop_assert!(read(&changed).is_err());
    }
}
