//! The sandbox refuses on arrival what nodes refuse, even if a block could contain it.

use minidlt_protocol::transaction::{Content, MAX_OBJECTS, Operation};
use openssl::{
    asn1::Asn1Time,
    error::ErrorStack,
    hash::MessageDigest,
    pkey::PKey,
    x509::{X509, X509Name, extension::BasicConstraints},
};
use serde_json::{Value, json};

use super::{Example, name};

const EVERYBODY: &str = "Supplier Buyer NorthBank SouthBank Registry";

#[test]
fn sandbox_refuses_a_record_of_too_many_objects() {
    let mut example = Example::start("invoices");
    let any_json = json!({"name": "note", "schema": true});
    example.operate(EVERYBODY, json!({"change": {"set_record_type": any_json}}));

    let objects = json!(vec![json!({"a": 1}); MAX_OBJECTS + 1]);
    let record = Operation::Record {
        record_type: Some(name("note")),
        // Only a transaction of several records may be this large.
        contents: vec![Content::from_json(&objects), Content::from_json(&json!(1))],
        documents: vec![],
    };
    assert_refused(&mut example, record, "record 0 has more than 32768 objects");
}

#[test]
fn sandbox_refuses_an_expired_ca() {
    let mut example = Example::start("invoices");

    let expired = serde_json::from_value(change_of_ca("20210101000000Z")).expect("an operation");
    assert_refused(&mut example, expired, "the CA that it gives Supplier expired on");

    example.operate(EVERYBODY, change_of_ca("22000101000000Z"));
}

/// Asserts that an operation can be neither submitted nor proposed.
#[track_caller]
fn assert_refused(example: &mut Example, operation: Operation, cause: &str) {
    let users = example.users(EVERYBODY);
    let network = &mut example.network;
    let proposal = network.sign(&users[0], operation.into()).expect("signed");
    let mut submission = proposal.clone();
    network.endorse(&mut submission, &users).expect("endorsed");

    for result in [network.submit(&submission), network.propose(&proposal)] {
        let refusal = result.expect_err(cause).to_string();
        assert!(refusal.contains(cause), "{refusal}");
    }
    assert!(network.proposal(&proposal.id).is_none());
}

/// Returns the operation that gives the supplier a new CA, which expires at this time.
fn change_of_ca(expiry: &str) -> Value {
    let ca = String::from_utf8(ca_certificate(expiry).expect("a certificate")).expect("PEM");
    json!({
        "change": {"change_organisation": {"organisation": "Supplier", "revision": 0, "ca": ca}},
    })
}

fn ca_certificate(expiry: &str) -> Result<Vec<u8>, ErrorStack> {
    let key = PKey::generate_ed25519()?;
    let mut subject = X509Name::builder()?;
    subject.append_entry_by_text("CN", "Supplier")?;
    let subject = subject.build();

    let mut certificate = X509::builder()?;
    certificate.set_version(2)?;
    certificate.set_issuer_name(&subject)?;
    certificate.set_subject_name(&subject)?;
    certificate.set_not_before(&*Asn1Time::from_str_x509("20200101000000Z")?)?;
    certificate.set_not_after(&*Asn1Time::from_str_x509(expiry)?)?;
    certificate.set_pubkey(&key)?;
    certificate.append_extension(BasicConstraints::new().ca().build()?)?;
    certificate.sign(&key, MessageDigest::null())?;
    certificate.build().to_pem()
}
