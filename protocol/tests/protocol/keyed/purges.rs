//! Whom a purge binds. The stores erase nothing, like a host that has the contents for another
//! member.

use minidlt_protocol::{
    inventory::Purges,
    private::{CustodyChange, PrivateRecord, Purge},
    transaction::Operation,
    types::{Hash, RulesVersion},
};
use serde_json::{Value, json};

use super::consortium::{Consortium, PEERS, org, orgs};
use crate::common::{ADMINS, food::id, identity};

/// Org02 holds revisions 1 and 2, Org03 holds 3 and 4, and Org01 all five. Org04 reads them. Also
/// returns their ids.
fn with_former_holders(rules: RulesVersion) -> (Consortium, Vec<Hash>) {
    let mut all = Consortium::under(rules, &[4]);
    let mut ids = Vec::new();
    let revisions =
        [(&[1, 2][..], "Org02"), (&[1, 2], ""), (&[1, 3], "Org03"), (&[1, 3], ""), (&[1], "")];
    for (holders, buyer) in revisions {
        all.agree(holders, all.row("1", json!({"buyer": buyer, "kg": ids.len()})));
        ids.extend(all.read(1, "1").unwrap().private_id);
    }
    (all, ids)
}

/// The numbers of the revisions that each organisation reads.
fn seen(all: &Consortium) -> [String; 4] {
    [1, 2, 3, 4].map(|at| {
        all.view(at, |view| {
            let Some(latest) = view.get(&id("order", "1@Org01")).unwrap() else {
                return String::new();
            };
            let numbers =
                (1..=6).filter(|number| view.revision(&latest, *number).unwrap().is_some());
            numbers.map(|number| number.to_string()).collect()
        })
    })
}

fn change(value: Value) -> Operation {
    Operation::Change(serde_json::from_value(value).unwrap())
}

fn purge(record: Hash, holders: &[usize]) -> Operation {
    Operation::Custody(CustodyChange::Purge(Purge { record, holders: orgs(holders) }).into())
}

#[test]
fn former_holders_and_their_readers_keep_revisions_until_they_sign() {
    let (mut all, ids) = with_former_holders(RulesVersion::LATEST);
    assert!(all.purge(&[2], ids[0]).starts_with("only organisations"), "it cannot end the record");
    assert_eq!(all.purge(&[1], ids[0]), "ok");
    assert_eq!(seen(&all), ["", "12", "34", "1234"]);
    assert_eq!(all.read(2, "1").unwrap().superseded_by, Some(5));
    assert_eq!(all.compare("1", json!({})), Err("record-cancelled"));

    // Nobody signs for another: neither its node, nor a reader, nor the holder of other revisions.
    assert_eq!(
        all.judged(&[ADMINS[0], PEERS[0], PEERS[1]], purge(ids[0], &[1, 2])),
        "private-not-held"
    );
    for stranger in [3, 4] {
        assert!(all.purge(&[stranger], ids[0]).starts_with("only organisations"));
    }
    assert_eq!(all.purge(&[1], ids[1]), "ok");
    assert_eq!(seen(&all), ["", "12", "34", "1234"]);

    assert_eq!(all.purge(&[3], ids[3]), "ok");
    assert_eq!(seen(&all), ["", "12", "", "12"]);
    assert_eq!(all.purge(&[2], ids[0]), "ok");
    assert_eq!(seen(&all), [""; 4]);
}

#[test]
fn purge_of_version_4_binds_all_for_ever() {
    let (mut all, ids) = with_former_holders(RulesVersion::FOURTH);
    let repeated = Purge { record: ids[0], holders: orgs(&[1]) };
    let mut followed = Purges::default();
    for rules in [RulesVersion::FOURTH, RulesVersion::FIFTH, RulesVersion::LATEST] {
        all.food.adopt(rules);
        followed.add(&repeated, &all.food.ledger.registry);
        assert_eq!(all.purge(&[1], ids[0]), "ok");
        assert_eq!(seen(&all), [""; 4]);
        assert!(followed.erases(&PrivateRecord::new(Hash::ZERO, orgs(&[1, 2])), &org(2)));
        assert!(all.purge(&[2], ids[0]).starts_with("only organisations"));
    }
}

#[test]
fn readers_do_not_wait_for_a_removed_holder() {
    let (mut all, ids) = with_former_holders(RulesVersion::LATEST);
    assert_eq!(all.purge(&[1], ids[4]), "ok");
    let removal = change(json!({"remove_organisation": {"organisation": "Org03", "revision": 0}}));
    assert_eq!(all.execute(&[1, 2, 4], removal), "ok");
    assert_eq!(seen(&all)[3], "1234");
    assert_eq!(all.purge(&[1], ids[4]), "ok");
    assert_eq!(seen(&all)[3], "12");
}

#[test]
fn policy_stands_in_only_for_holders_that_have_accepted_it() {
    let set = |all: &mut Consortium, revision: Option<u64>, role: &str| {
        let policy = json!({"organisation": "Org01", "role": role});
        let set = json!({
            "set_policy": {"name": "private.purge", "revision": revision, "policy": policy},
        });
        assert_eq!(all.execute(&[1, 3, 4], change(set)), "ok");
    };
    let accept = |revision: u64| {
        let roles = json!(["admin", format!("accepts-purge-{revision}")]);
        change(json!({
            "change_user": {"user": identity(ADMINS[1].0), "revision": revision, "roles": roles},
        }))
    };
    let by_seller =
        |all: &Consortium| all.judged(&[ADMINS[0], PEERS[0], PEERS[1]], purge(Hash::ZERO, &[1, 2]));

    let mut old = Consortium::under(RulesVersion::FOURTH, &[]);
    set(&mut old, None, "admin");
    assert_eq!(by_seller(&old), "ok");

    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut all = Consortium::under(rules, &[]);
        set(&mut all, None, "admin");
        assert_eq!(by_seller(&all), "private-not-held");
        assert_eq!(
            all.judged(&[ADMINS[0], ADMINS[1], PEERS[0], PEERS[1]], purge(Hash::ZERO, &[1, 2])),
            "ok"
        );
        assert_ne!(
            all.judged(&[ADMINS[0], ADMINS[2], ADMINS[3]], accept(0)),
            "ok",
            "a majority cannot accept for it"
        );
        assert_eq!(all.execute(&[2], accept(0)), "ok");
        assert_eq!(by_seller(&all), "ok");

        for (revision, role, accepted) in [(1, "submitter", "ok"), (2, "peer", "private-not-held")]
        {
            set(&mut all, Some(revision - 1), role);
            assert_eq!(by_seller(&all), "private-not-held", "it accepted another revision");
            assert_eq!(all.execute(&[2], accept(revision)), "ok");
            assert_eq!(by_seller(&all), accepted);
        }
    }
}
