//! Fuzz target `transaction`: transactions from users.

use minidlt_protocol::{
    codec,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_RECORDS},
    transaction::{Body, Refusal, SignedTransaction, Transaction, statement_of},
    view::TransactionView,
};

use super::{
    fixture::{NETWORK, key_of_user},
    memory::bounded,
    network::{NOW, TRADER, identity, node},
};

pub fn run(bytes: &[u8]) {
    let Some((mode, bytes)) = bytes.split_first() else { return };
    match mode % 2 {
        0 => taken(bytes),
        _ => signed(bytes),
    }
}

/// Checks a transaction as a node does when it receives one.
pub fn taken(bytes: &[u8]) {
    let parsed = bounded(bytes.len(), || Transaction::parse(bytes.to_vec().into(), &NETWORK.id));
    let Ok(transaction) = parsed else { return };
    assert_eq!(transaction.bytes.as_slice(), bytes);
    assert!(transaction.records() <= MAX_RECORDS && bytes.len() <= MAX_BULK_TRANSACTION_BYTES);
    let shown =
        TransactionView::of(&NETWORK.id, &transaction.bytes).expect("what is taken can be shown");
    assert_eq!(shown.id, transaction.id);
    serde_json::to_string(&shown).expect("its records are JSON");
    // Only panics matter here, not the results.
    let _standing =
        transaction.check_time(NOW).and(transaction.authorise(&NETWORK.registry, Some(&node(0))));
    let Ok(verified) = transaction.verify(&NETWORK.registry) else { return };
    let author = key_of_user(&verified.author).expect("all users' keys are known");
    assert_eq!(
        author.sign(&verified.statement()),
        verified.signature,
        "it is what {} signs",
        verified.author
    );
    let body = verified.body().expect("it was decoded before");
    assert_eq!(
        (body.network, body.author, body.nonce),
        (NETWORK.id, verified.author.clone(), shown.body.nonce)
    );
}

/// Signs a body as its claimed author. The body need not be valid.
fn signed(body: &[u8]) {
    let decoded = codec::decode::<Body>(body, MAX_BULK_TRANSACTION_BYTES);
    let author = decoded.map_or_else(|_| identity(TRADER.0), |body| body.author);
    let key = key_of_user(&author)
        .or_else(|| key_of_user(&identity(TRADER.0)))
        .expect("the trader's key");
    let statement = statement_of(&NETWORK.id, body);
    let bytes = codec::encode(&SignedTransaction::new(body.to_vec(), key.sign(&statement)));
    taken(&bytes);
    let Ok(transaction) = Transaction::parse(bytes.into(), &NETWORK.id) else { return };
    assert_eq!(transaction.id, statement.digest());
    match transaction.verify(&NETWORK.registry) {
        Ok(verified) => assert_eq!(verified.author, author),
        Err(Refusal::UnknownAuthor(unknown)) => assert_eq!(unknown, author),
        // The network does not have this record type or keyed records, or the deployed module is
        // invalid.
        Err(Refusal::Record(_) | Refusal::Edit(_) | Refusal::Contract(_)) => {}
        Err(other) => panic!("what its author signed was refused: {other}"),
    }
}
