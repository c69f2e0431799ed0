//! Private types: who holds and reads a record, and what dishonest members and a dishonest majority
//! cannot do.

use minidlt_protocol::{
    codec, genesis,
    governance::{AcceptRecordType, Change, RemoveOrganisation, SetRecordType},
    private::{Attachment, PrivateEdit, PrivateRecord},
    registry::KeyRules,
    transaction::{Operation, Weight},
    types::{Hash, RulesVersion},
};
use serde_json::json;

use super::{
    FARM,
    consortium::{
        Consortium, PEERS, attached, forged, operation, order, org, orgs, rewritten, signers,
    },
    lot, party, verdict, with_orders,
};
use crate::common::{
    ADMINS,
    food::{create, id},
    name,
};

fn accept(by: usize, holders: &[&str], readers: &[usize]) -> Operation {
    let holders = holders.iter().map(ToString::to_string).collect();
    let accept = AcceptRecordType {
        name: name("order"),
        organisation: org(by),
        holders,
        readers: orgs(readers),
    };
    Operation::Change(Change::AcceptRecordType(accept).into())
}

#[test]
fn private_type_takes_no_new_public_record_and_stays_private() {
    let mut all = Consortium::new(&[]);
    assert_eq!(
        verdict(&all.food, FARM, vec![create("order", order("1", json!({})))]),
        "type-is-private"
    );
    assert_eq!(all.food.commit(FARM, vec![lot("L-1", 1)]), "ok");
    assert_ne!(all.set("lot", json!({"holders": ["farm"]})), "ok");
    assert_eq!(all.set("lot", json!({"holders": ["/farm", "Org03"], "readers": ["Org04"]})), "ok");
    let found = &all.food.ledger.registry.record_types[&name("lot")];
    assert_eq!(json!(found.privacy().unwrap().accepted), json!({"Org03": [], "Org04": []}));
    assert!(found.tally_since.is_some());
    assert_eq!(verdict(&all.food, FARM, vec![lot("L-2", 1)]), "type-is-private");
    assert_eq!(
        verdict(&all.food, FARM, vec![all.food.set("lot", "L-1@Org01", json!({"kg": 2}))]),
        "ok"
    );
    assert_ne!(all.set("order", json!(null)), "ok");
}

#[test]
fn content_names_the_holders_and_the_type_the_readers() {
    let mut all = Consortium::new(&[4]);
    assert_eq!(all.compare("1", json!({"bank": "Nobody"})), Err("unknown-organisation"));
    assert_eq!(all.compare("1", json!({"seller": "Org03"})), Err("author-no-holder"));
    assert_eq!(
        all.row("1", json!({"bank": "Org03"})).0.keyed,
        None,
        "these holders have no secret"
    );
    let row = all.row("1", json!({"bank": ""}));
    let rival = all.row("1", json!({"buyer": "Org03"}));
    for readers in [&[][..], &[3], &[3, 4]] {
        let row = forged(&row, |it| it.readers = orgs(readers));
        assert_eq!(all.judged(&signers(&[1, 2, 3]), operation(&[], &[row])), "wrong-readers");
    }
    let without_bank = rewritten(row.clone(), &order("1", json!({"bank": "Org03"})));
    assert!(all.held(2, &[], &[without_bank]).starts_with("wrong-holders"));
    all.agree(&[1, 2], row);
    assert_eq!(all.read(4, "1").unwrap().readers, orgs(&[4]));
    assert_eq!(all.read(3, "1"), Err("missing"));

    let rival = [rival];
    assert!(all.held(1, &[], &rival).starts_with("duplicate-key"));
    assert_eq!(all.commit(&[1, 3], &[], &rival), "ok");
    assert_eq!(all.read(1, "1"), Err("ambiguous-key"));
    all.stores.get_mut(&org(2)).unwrap().contents.clear();
    assert_eq!(all.read(2, "1"), Err("private-not-here"));
}

#[test]
fn majority_gets_no_record_until_all_its_holders_accept() {
    for (holders, readers) in [(&[][..], &[4][..]), (&["Org04"], &[]), (&["/carrier"], &[])] {
        let mut all = Consortium::new(&[]);
        let fields = json!({"carrier": "Org04"});
        all.agree(&[1, 2], all.row("old", fields.clone()));
        let entries = [&["/seller", "/buyer", "/bank"], holders].concat();
        let accepted = json!({"Org04": orgs(&[1, 2]), "/carrier": orgs(&[1, 2])});
        assert_eq!(
            all.set(
                "order",
                json!({"holders": entries, "readers": orgs(readers), "accepted": accepted})
            ),
            "ok"
        );
        assert_eq!(
            all.judged(&signers(&[2, 3, 4]), accept(1, holders, readers)),
            "other-organisation"
        );
        assert_eq!(all.judged(FARM, accept(1, holders, readers)), "role-missing");
        let gets = |all: &Consortium| {
            all.row("new", fields.clone()).0.recipients().any(|one| *one == org(4))
        };
        for by in [2, 1] {
            assert!(!gets(&all));
            assert_eq!(all.execute(&[by], accept(by, holders, readers)), "ok");
        }
        assert!(gets(&all));
        // A change of the type moves no record.
        all.agree(&[1, 2], all.row("old", json!({"carrier": "Org04", "kg": 1})));
        if !readers.is_empty() {
            assert_eq!(
                all.set("order", json!({"holders": ["/seller", "/buyer", "/bank", "Org04"]})),
                "ok"
            );
            assert_ne!(all.execute(&[1], accept(1, &[], readers)), "ok");
            assert!(!gets(&all), "it was accepted only as a reader");
        }
    }
}

#[test]
fn holders_join_and_leave_and_only_current_ones_decide() {
    let mut all = Consortium::new(&[]);
    let terms = [Attachment { name: "terms.txt".into(), bytes: 3, sha256: Hash::ZERO }];
    all.agree(&[1, 2], attached(all.row("1", json!({})), &terms));
    let first = all.read(1, "1").unwrap().private_id.unwrap();
    let join = all.row("1", json!({"bank": "Org03"}));
    assert_eq!((&join.0.joining, &join.1.attachments[..]), (&orgs(&[3]), &terms[..]));
    assert!(all.held(2, &[], &[attached(join.clone(), &[])]).contains("repeats the attachments"));
    let unnamed = [attached(rewritten(join.clone(), &order("1", json!({"kg": 1}))), &terms)];
    assert!([2, 3].iter().all(|at| all.held(*at, &[], &unnamed).starts_with("wrong-holders")));
    let joining = || operation(&[], std::slice::from_ref(&join));
    let weight = all
        .parsed(&[1], joining())
        .content_weight(std::slice::from_ref(&join.1), &all.food.ledger.registry);
    assert_eq!(weight, Weight::Heavy);
    for stripped in [ADMINS[2], PEERS[2], PEERS[1]] {
        let rest: Vec<_> = signers(&[1, 2, 3]).into_iter().filter(|one| *one != stripped).collect();
        assert_eq!(all.judged(&rest, joining()), "private-not-held");
    }
    assert_eq!(all.judged(&signers(&[3, 1, 2]), joining()), "author-no-holder");
    all.agree(&[1, 2, 3], join);
    all.agree(&[1, 2, 3], all.row("1", json!({"bank": "Org03", "buyer": ""})));
    all.agree(&[1, 3], all.row("1", json!({"bank": "Org03", "buyer": "", "kg": 4})));

    let [former, bank] = [2, 3].map(|at| all.read(at, "1").unwrap());
    assert_eq!(
        (former.revision, former.superseded_by, former.holders),
        (3, Some(4), orgs(&[1, 3]))
    );
    assert_eq!((bank.revision, bank.superseded_by, bank.documents.len()), (4, None, 1));
    all.view(3, |view| {
        let found = view.get(&id("order", "1@Org01")).unwrap().unwrap();
        assert_eq!(
            [1, 2].map(|revision| view.revision(&found, revision).unwrap().is_some()),
            [false, true]
        );
    });

    let next = all.row("1", json!({"bank": "Org03", "buyer": "", "kg": 5}));
    let by_former = [forged(&next, |it| (it.holders, it.first_holders) = (orgs(&[1, 2]), vec![]))];
    assert!(all.held(1, &[], &by_former).starts_with("stale-revision"));
    assert!(all.commit(&[1, 2], &[], &by_former).contains("other holders now"));
    for strangers in [&[4][..], &[2, 3, 4]] {
        let claim = forged(&next, |it| it.holders = orgs(strangers));
        assert!(all.commit(strangers, &[], &[claim]).contains("other holders now"));
    }
    assert_eq!(all.purge(&[1, 2], first), "the record has other holders");
    assert!(all.purge(&[2], first).starts_with("only organisations"));
    assert_eq!(all.purge(&[1, 3], first), "ok");
    assert_eq!(all.compare("1", json!({})), Err("record-cancelled"));

    // A former holder keeps its revisions until it signs a purge, too.
    assert_eq!(all.read(2, "1").unwrap().revision, 3);
    assert_eq!(all.purge(&[2], first), "ok");
    assert_eq!(all.read(2, "1"), Err("missing"));
}

#[test]
fn majority_cannot_keep_a_holder_from_leaving() {
    for entry in ["Org02", "/carrier"] {
        let mut all = Consortium::new(&[]);
        all.agree(&[1, 2], all.row("1", json!({"carrier": "Org02"})));
        assert_ne!(all.set("order", json!({"holders": ["/seller", "/bank"]})), "ok");
        assert_eq!(
            all.set("order", json!({"holders": ["/seller", "/buyer", "/bank", entry]})),
            "ok"
        );
        let leaving =
            |all: &Consortium| all.row("1", json!({"carrier": "Org02", "buyer": ""})).0.leaving;
        assert_eq!(leaving(&all), orgs(&[2]));
        assert_eq!(all.execute(&[1], accept(1, &[entry], &[])), "ok");
        assert_eq!(leaving(&all), orgs(&[]));
    }
}

#[test]
fn reader_that_joins_needs_no_earlier_revision() {
    let mut all = Consortium::new(&[4]);
    let terms = [Attachment { name: "terms.txt".into(), bytes: 3, sha256: Hash::ZERO }];
    all.agree(&[1, 2], attached(all.row("1", json!({})), &terms));
    all.stores.get_mut(&org(4)).unwrap().contents.clear();
    all.agree(&[1, 2, 4], all.row("1", json!({"bank": "Org04"})));
    assert_eq!(all.read(4, "1").unwrap().documents.len(), 1);
}

#[test]
fn optional_party_signs_amendments_while_it_is_named_and_always_its_steps() {
    let mut all = Consortium::new(&[]);
    let mut set = SetRecordType::of(
        name("order"),
        all.food.ledger.registry.record_types[&name("order")].clone(),
    );
    let step = json!({"from": "open", "to": "paid", "policy": party("/bank"), "fields": ["bank"]});
    let rules = set.keyed.as_mut().unwrap();
    rules.amend = serde_json::from_value(party("/bank")).unwrap();
    rules.states =
        serde_json::from_value(json!({"field": "status", "first": ["open"], "steps": [step]}))
            .unwrap();
    assert_eq!(all.execute(&[2, 3, 4], Operation::Change(Change::SetRecordType(set).into())), "ok");
    let fields = |status: &str, bank: &str| json!({"status": status, "bank": bank});
    all.agree(&[1, 2], all.row("1", fields("open", "")));

    // The owner stands in for an amendment, but not for a step.
    all.agree(&[1, 2], all.row("1", json!({"status": "open", "bank": "", "kg": 1})));
    assert!(all.compare("1", fields("paid", "")).is_err());
    assert!(all.compare("1", fields("paid", "Org03")).is_ok());
    all.agree(&[1, 2, 3], all.row("1", fields("open", "Org03")));
    assert!(all.compare("1", fields("paid", "")).is_ok());

    let leave = all.row("1", json!({"status": "open", "bank": "", "kg": 2}));
    let without_bank = [signers(&[1, 2]), vec![PEERS[2]]].concat();
    assert_ne!(all.judged(&without_bank, operation(&[], std::slice::from_ref(&leave))), "ok");
    all.agree(&[1, 2, 3], leave);
    assert_eq!(all.read(1, "1").unwrap().holders, orgs(&[1, 2]));
}

#[test]
fn removed_holder_blocks_no_amendment() {
    let mut all = Consortium::new(&[]);
    all.agree(&[1, 2], all.row("1", json!({})));
    let remove =
        Change::RemoveOrganisation(RemoveOrganisation { organisation: org(2), revision: 0 });
    assert_eq!(all.execute(&[1, 3, 4], Operation::Change(remove.into())), "ok");
    let rows = [all.row("1", json!({"kg": 1}))];
    assert_eq!(
        (all.judged(&signers(&[1]), operation(&[], &rows)), all.held(1, &[], &rows).as_str()),
        ("ok", "ok")
    );
    assert_eq!(all.compare("2", json!({})), Err("unfit-holder"));
}

#[test]
fn reference_is_checked_by_the_author_and_shown_to_who_has_its_target() {
    let mut all = Consortium::new(&[]);
    let rows = [all.row("2", json!({"follows": "1"}))];
    assert!(all.held(1, &[], &rows).starts_with("bad-reference"));
    all.agree(&[1, 3], all.row("1", json!({"buyer": "Org03"})));
    all.agree(&[1, 2], rows[0].clone());
    assert_eq!(
        [1, 2].map(|at| all.read(at, "2").unwrap().links),
        [vec![id("order", "1@Org01")], vec![]]
    );
}

#[test]
fn illegal_lists_are_malformed_and_rules_3_refuse_all_that_is_new() {
    let mut all = Consortium::new(&[4]);
    let creation = all.row("1", json!({}));
    all.agree(&[1, 2], creation.clone());
    let join = all.row("1", json!({"bank": "Org03"}));
    for (record, _) in [
        forged(&creation, |it| it.first_holders = orgs(&[3])),
        forged(&creation, |it| it.joining = orgs(&[2])),
        forged(&creation, |it| it.readers = orgs(&[2])),
        forged(&creation, |it| it.readers = orgs(&[4, 3])),
        forged(&creation, |it| it.keyed = Some(PrivateEdit::Secret)),
        forged(&join, |it| it.first_holders = orgs(&[1, 2, 3])),
        forged(&join, |it| it.leaving = orgs(&[3])),
        forged(&join, |it| it.leaving = orgs(&[4])),
        forged(&join, |it| (it.joining, it.leaving) = (vec![], orgs(&[1, 2, 3]))),
        forged(&join, |it| it.keyed = Some(PrivateEdit::Cancel { tag: Hash::ZERO, replaces: 1 })),
    ] {
        assert!(record.check_form().is_err(), "{record:?}");
    }
    let of_lot =
        |row| [forged(row, |it| (it.record_type, it.readers) = (Some(name("lot")), vec![]))];
    assert_eq!(
        all.judged(&signers(&[1, 2, 3]), operation(&[], &of_lot(&join))),
        "bad-private-content"
    );

    let mut third = (*all.food.ledger.registry).clone();
    third.rules = RulesVersion::THIRD;
    for new in [
        operation(&[], std::slice::from_ref(&creation)),
        operation(&[], &of_lot(&join)),
        operation(&[lot("L-1", 1)], &of_lot(&creation)),
        all.setting("lot", json!({"holders": ["/farm"]})),
        accept(1, &[], &[4]),
    ] {
        assert_eq!(
            all.parsed(&[1, 2, 3], new).check_rules(&third).unwrap_err().kind(),
            "rules-too-old"
        );
    }
    // Earlier programs refuse these fields also as null or as an empty list.
    let with = |map: &[u8], field: &str, value: u8| {
        [&[map[0] + 1], &map[1..], &codec::encode(&field), &[value]].concat()
    };
    let plain = codec::encode(&PrivateRecord::new(Hash::ZERO, orgs(&[1])));
    for value in [0xf6, 0x80] {
        for field in ["readers", "first_holders", "joining", "leaving"] {
            assert!(codec::decode::<PrivateRecord>(&with(&plain, field, value), 1 << 10).is_err());
        }
        assert!(
            codec::decode::<KeyRules>(
                &with(&codec::encode(&KeyRules::default()), "private", value),
                1 << 10
            )
            .is_err()
        );
    }
}

#[test]
fn duplicate_is_reported_only_to_an_author_that_holds_it() {
    let mut all = Consortium::new(&[]);
    all.agree(&[1, 2], all.row("1", json!({})));
    all.agree(&[1, 3], all.row("2", json!({"buyer": "Org03"})));
    // A joining holder cannot tell that the key was replaced by a guess.
    let guess =
        rewritten(all.row("1", json!({"bank": "Org03"})), &order("2", json!({"bank": "Org03"})));
    assert!(all.held(3, &[], std::slice::from_ref(&guess)).starts_with("duplicate-key"));
    all.view(3, |view| {
        view.private.unwrap().check(
            &[],
            &[(&guess.0, &guess.1)],
            &org(2),
            &(Default::default()..=Default::default()),
        )
    })
    .unwrap();
}

#[test]
fn genesis_refuses_invalid_private_types() {
    let check = |rules, private| {
        let definition = json!({"schema": true, "keyed": {"key": ["number"], "private": private}});
        genesis::check(&with_orders(rules, definition)).map(drop).map_err(|error| error.to_string())
    };
    let valid = json!({"holders": ["/seller", "Org02"], "readers": ["Org04"]});
    for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
        assert_eq!(check(rules, valid.clone()), Ok(()));
    }
    assert!(
        check(RulesVersion::THIRD, valid).unwrap_err().contains("'private' from 'rules: 4' on")
    );
    for (private, words) in [
        (json!({"holders": ["/seller"], "converted": true}), "the ledger sets"),
        (json!({"holders": ["/seller"], "accepted": {"/seller": []}}), "the ledger sets"),
        (json!({"holders": ["seller"]}), "no organisation"),
        (json!({"holders": ["/seller"], "readers": ["Nobody"]}), "no organisation"),
        (json!({"holders": []}), "'holders'"),
        (json!({"holders": ["Org02"], "readers": ["Org02"]}), "twice"),
    ] {
        let error = check(RulesVersion::LATEST, private).unwrap_err();
        assert!(error.contains(words), "{words}: {error}");
    }
}
