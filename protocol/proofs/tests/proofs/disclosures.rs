//! Single fields of private records that are proven to others.

use minidlt_protocol::{
    private::{DisclosedField, Disclosure, DisclosureError, PrivateContent, PrivateRecord},
    transaction::Content,
    vote::ConsensusMode,
};
use serde_json::json;

use crate::common::{BROKER, Network, TRADER, identity, name};

/// The content of a committed private record, and the disclosure of these fields.
fn disclosed(
    network: &Network,
    fields: &[&str],
) -> (PrivateContent, Result<Disclosure, DisclosureError>) {
    let record =
        json!({"ISIN": "CH0012005267", "price": 27.18, "quantity": 100, "till": "2026-12-21"});
    let content = PrivateContent::new(identity(TRADER.0), [3; 32], Content::from_json(&record));
    let root = content.root().expect("it has fields");
    let private = PrivateRecord::new(root, vec![name("Org01"), name("Org03")]);
    let committed = network.shared(&network.private(private));
    let receipt = network.receipt(&network.chain(&[vec![committed], vec![]]), 0, 0);
    let fields: Vec<String> = fields.iter().map(|field| (*field).to_owned()).collect();
    let disclosure = Disclosure::new(receipt, &content, &fields);
    (content, disclosure)
}

#[test]
fn disclosure_proves_its_fields_and_shows_no_others() {
    let network = Network::bft();
    let (_, made) = disclosed(&network, &["quantity", "price"]);
    let text = made.expect("the fields are there").to_text();
    assert!(
        text.contains("27.18") && !text.contains("CH0012005267") && !text.contains("till"),
        "{text}"
    );
    let read = Disclosure::from_text(&text).expect("as it was written");
    assert_eq!(read.verify(&network.genesis).expect("it holds").author.to_string(), TRADER.0);
    let other = crate::common::genesis(ConsensusMode::FullConsent);
    assert!(read.verify(&other).is_err(), "it is of another network");
    assert!(matches!(disclosed(&network, &["colour"]).1, Err(DisclosureError::NoField(_))));
    assert!(
        disclosed(&network, &[]).1.expect("made").verify(&network.genesis).is_err(),
        "it says nothing"
    );
    assert!(
        disclosed(&network, &["price", "price"]).1.expect("made").verify(&network.genesis).is_err()
    );
}

/// Somebody submits the root that he saw on the ledger, before or after the author. Once the author
/// discloses a field, he cannot show it as his own.
#[test]
fn root_of_another_author_proves_nothing() {
    let network = Network::bft();
    let record = Content::from_json(&json!({"bid": 27.18}));
    let by = |author| PrivateContent::new(identity(author), [3; 32], record.clone());
    let own = by(TRADER.0);
    let copied = by(BROKER.0);
    let disclose = |content: &PrivateContent| {
        let root = content.root().expect("it has fields");
        let holders = vec![name("Org01")];
        let private = PrivateRecord::new(root, holders);
        let committed = network.shared(&network.private(private));
        let receipt = network.receipt(&network.chain(&[vec![committed], vec![]]), 0, 0);
        Disclosure::new(receipt, content, &["bid".to_owned()])
            .expect("made")
            .verify(&network.genesis)
            .map(drop)
    };
    assert_eq!(disclose(&own), Ok(()));
    // The trader submitted the broker's root, which is as if the broker had submitted the trader's.
    assert_eq!(disclose(&copied), Err(DisclosureError::Field("bid".into())));
}

/// What others wrote may be more than a record can hold.
#[test]
fn disclosure_of_a_value_that_no_record_can_hold_is_refused() {
    let network = Network::bft();
    let text = disclosed(&network, &["price"]).1.expect("the field is there").to_text();
    for value in
        [format!("{}1{}", "[".repeat(60), "]".repeat(60)), format!("\"{}\"", "a".repeat(1 << 20))]
    {
        let said = Disclosure::from_text(&text.replace("27.18", &value)).unwrap_err().to_string();
        assert!(said.starts_with("not a disclosure: "), "{said}");
    }
}

#[test]
fn edited_disclosure_is_refused() {
    let network = Network::bft();
    let (content, made) = disclosed(&network, &["quantity", "price"]);
    let good = made.expect("the fields are there");
    let refused = |fields: Vec<DisclosedField>| {
        let edited = Disclosure { fields, ..good.clone() };
        assert!(edited.verify(&network.genesis).is_err(), "{:?}", edited.fields);
    };
    let [first, second] = [0, 1].map(|at| good.fields[at].clone());
    refused(vec![DisclosedField { value: second.value.clone(), ..first.clone() }]);
    refused(vec![DisclosedField { name: second.name.clone(), ..first.clone() }]);
    refused(vec![DisclosedField { salt: second.salt, ..first.clone() }]);
    refused(vec![DisclosedField { inclusion: second.inclusion, ..first }]);
    assert_eq!(content.leaves().expect("leaves").len(), 16);

    // One character is another one, at a thousand places all over the text.
    let text = good.to_text();
    let places = text
        .char_indices()
        .map(|(at, _)| at)
        .filter(|at| !text.as_bytes()[*at].is_ascii_whitespace());
    let places: Vec<usize> = places.collect();
    let step = places.len() / 1_000;
    assert!(step > 0);
    for at in places.into_iter().step_by(step) {
        let other = if text.as_bytes()[at] == b'1' { "2" } else { "1" };
        let edited = format!("{}{other}{}", &text[..at], &text[at + 1..]);
        let verified =
            Disclosure::from_text(&edited).and_then(|read| read.verify(&network.genesis));
        assert!(verified.is_err(), "byte {at}: {}", &edited[at.saturating_sub(40)..at + 1]);
    }
}
