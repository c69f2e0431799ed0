//! What an account's owner cannot stop, what it still can, and what a counterparty learns.

use minidlt_protocol::{books::Control, private::PrivateEdit};
use minidlt_sandbox::{Client, RowEdit};

use super::*;

impl Example {
    /// Commits an edit with the claim that only the keeper's node need endorse it.
    fn claim_absence(
        &mut self,
        author: &str,
        valid: &Submission,
        forge: fn(&mut PrivateRecord),
    ) -> Result<()> {
        let mut private = self.private_record(valid);
        private.needs = serde_json::from_value(json!({"organisation": KEEPER, "role": "peer"}))
            .expect("a policy");
        forge(&mut private);
        let draft =
            Draft { contents: valid.contents.clone(), ..Operation::Private(private.into()).into() };
        self.commit_draft(author, draft)
    }
}

#[test]
fn authority_needs_no_node_of_the_owner_from_the_first_secret_on() {
    let mut market = empty_book();
    market.set_running("Harbour", false);
    let registrar = market.users(KEEPER).remove(0);
    let rows = json!([{"id": "limit", "kind": "limit", "from": "Harbour", "sum": 50}]);
    let mut client = Client::new(&mut market.network, registrar);
    client.run(&json!({"load": {}}), json!({"type": "notice"}), &rows).expect("loaded");
    market.accepts(KEEPER, "notice {id: limit, sum: 100}");
    market.refuses(KEEPER, &notice("grant", 30), "peer of Harbour");

    market.set_running("Harbour", true);
    market.accepts(KEEPER, &notice("grant", 30));
    market.accepts("Harbour", &charge(130, "held"));
    // The same key with another owner is another record.
    market.accepts("Harbour", &FREEZE.replace("freeze", "nothing"));
    market.set_running("Harbour", false);
    market.set_running("Fjord", false);
    market.accepts(KEEPER, FREEZE);
    market.refuses(KEEPER, "charge@Harbour {id: C130, status: paid}", REFUSED);
    market.refuses(KEEPER, &notice("levy", 1), REFUSED);
    market.accepts(KEEPER, "cancel charge@Harbour {id: C130}");
    market.refuses(KEEPER, &notice("levy", 31), REFUSED);
    market.accepts(KEEPER, &notice("levy", 20));
    market.accepts(KEEPER, "cancel notice {id: limit}");
    market.accepts(KEEPER, "notice {id: F, kind: lifted}");
    market.set_running("Harbour", true);
    market.agrees_on("10/0");
    assert_eq!(market.node_mut("Harbour").vault.lacking(), []);
}

#[test]
fn new_version_and_unaccepted_reader_give_the_owner_no_veto() {
    let mut market = clearing();
    market.set_running("Harbour", false);
    let mut keyed = key_rules("notice");
    keyed["fixed"] = json!(["from"]);
    keyed["private"]["readers"] = json!(["Baltic", "Regulator"]);
    let change =
        json!({"name": "notice", "revision": 0, "schema": true, "tally": true, "keyed": keyed});
    market.operate(
        "Depository Baltic Fjord Larkspur Meridian",
        json!({"change": {"set_record_type": change}}),
    );
    market.refuses(KEEPER, &notice("limit", 200), "upgrade it");

    let upgrade = RowEdit {
        record_type: name("notice"),
        owner: None,
        version: Some(1),
        fields: serde_json::from_value(json!({"id": "limit"})).expect("fields"),
        cancels: false,
    };
    let draft = market.network.prepare(&market.users(KEEPER)[0], &[upgrade]).expect("an upgrade");
    market.commit_draft(KEEPER, draft).expect("upgraded");
    market.accepts(KEEPER, &notice("limit", 200));
    market.set_running("Harbour", true);
    market.accepts("Harbour", &charge(200, "paid"));
    market.agrees_on("-200/0");
}

#[test]
fn nothing_but_an_act_of_the_authority_does_without_the_owner() {
    let mut market = clearing();
    market.accepts("Harbour", &charge(10, "held"));
    let [freeze, grant, payment, mixed] =
        [FREEZE, &notice("grant", 1), &charge(1, "paid"), "mixed {id: M, from: Harbour}"]
            .map(|edit| market.sign(KEEPER, edit).expect(edit));
    let [by_other, cancellation] =
        [&FREEZE.replace('}', ", to: Fjord}"), "cancel charge@Harbour {id: C10}"]
            .map(|edit| market.sign("Fjord", edit).expect(edit));
    market.set_running("Harbour", false);
    for edit in [&freeze, &grant] {
        fails(market.claim_absence(KEEPER, edit, |_| {}), "its `needs` are not");
    }

    // Validators stop the rest, even if no node checks it.
    market.corrupt_all_nodes();
    for edit in [&payment, &mixed] {
        fails(market.claim_absence(KEEPER, edit, |_| {}), "peer of Harbour");
    }
    let all_holders = "needs a peer of each holder";
    for edit in [&by_other, &cancellation] {
        fails(market.claim_absence("Fjord", edit, |_| {}), all_holders);
    }
    let with_consent = |private: &mut PrivateRecord| {
        private.consent.as_mut().expect("a consent").parties = vec![name("Harbour")];
    };
    fails(market.claim_absence(KEEPER, &freeze, with_consent), all_holders);
    let as_secret = |private: &mut PrivateRecord| {
        private.keyed = Some(PrivateEdit::Secret);
        private.holders.push(name("Larkspur"));
        private.readers.clear();
        private.consent = None;
    };
    fails(market.claim_absence("Fjord", &by_other, as_secret), all_holders);

    // They do not see the content, so the owner finds this one afterwards.
    market.claim_absence(KEEPER, &grant, |_| {}).expect("committed");
    market.set_running("Harbour", true);
    assert_eq!(market.difference_at("Harbour"), Some(DifferenceKind::Rules));
}

#[test]
fn reservation_cannot_grow_too_large_to_be_cancelled() {
    let mut market = clearing();
    let mut keyed = key_rules("charge");
    keyed["moves"][0]["each"] = json!("/lines");
    let change = json!({"name": "bill", "schema": true, "tally": true, "keyed": keyed});
    market.operate(
        "Depository Baltic Fjord Larkspur Meridian",
        json!({"change": {"set_record_type": change}}),
    );
    let account = format!("Harbour/{}", "x".repeat(190));
    market
        .accepts(KEEPER, &format!("notice {{id: desk, kind: limit, from: {account}, sum: 1000}}"));
    let bill = |count: usize| {
        let lines = Value::from_iter(
            (0..count).map(|line| json!({"to": format!("Fjord/{line}"), "sum": 1})),
        );
        format!(
            "bill {{id: B, from: {account}, to: Fjord, day: 2020-01-20, status: held, lines: \
             {lines}}}"
        )
    };
    market.accepts("Harbour", &bill(500));
    market.refuses("Harbour", &bill(1_000), "more than one decision");
}

#[test]
fn counterparty_cannot_tell_a_freeze_from_an_exceeded_limit() {
    let mut market = clearing();
    let mut frozen = market.clone();
    frozen.accepts(KEEPER, FREEZE);
    let over_limit = market.refuses("Fjord Harbour", &charge(101, "paid"), REFUSED);
    assert_eq!(frozen.refuses("Fjord Harbour", &charge(1, "paid"), REFUSED), over_limit);

    let rows = json!([yaml(charge(101, "paid").trim_start_matches("charge "))]);
    for (market, cause) in [(&mut market, "has 100 of EUR"), (&mut frozen, "is frozen")] {
        let mut propose = |author| {
            let user = market.users(author).remove(0);
            let task = json!({"load": {"propose": true}});
            Client::new(&mut market.network, user)
                .run(&task, json!({"type": "charge"}), &rows)
                .map(drop)
        };
        fails(propose("Harbour"), cause);
        propose("Fjord").expect("its comparison shows nothing");
    }

    frozen.accepts("Fjord", &refund(5));
    let vault = &frozen.node_mut("Fjord").vault;
    for id in vault.stored() {
        let text = json!(vault.content(&id).expect("a content").record).to_string();
        assert!(
            !text.contains(r#""account":"Harbour""#)
                && !text.contains(&Control::Freeze.memo_asset("")),
            "{text}"
        );
    }
}

#[test]
fn refusal_of_a_date_or_a_condition_quotes_nothing_to_another_node() {
    let mut market = clearing();
    market.close_through("2019-12-31");
    market.node_mut("Harbour").is_honest = false;
    let valid = market.sign("Harbour", &charge(1, "paid")).expect("signed");
    let mut forged = Vec::from(
        ["2019-07-07", "2999-07-07", "07-07"].map(|day| market.with_field(&valid, "day", day)),
    );
    let mut keyed = key_rules("charge");
    keyed["moves"][0]["when"] = json!("decimal(self.rate) > 0");
    let change = json!({"name": "fee", "schema": true, "tally": true, "keyed": keyed});
    market.operate(
        "Depository Baltic Fjord Larkspur Meridian",
        json!({"change": {"set_record_type": change}}),
    );
    let valid = market
        .sign("Harbour", &charge(1, "paid").replace("charge {", "fee {rate: 1, "))
        .expect("signed");
    forged.push(market.with_field(&valid, "rate", "07-07"));
    for submission in forged {
        let told = market.commit(&submission).expect_err("invalid").to_string();
        assert!(told.contains("do not allow this content") && !told.contains("07-07"), "{told}");
    }
}
