//! A purge binds those who signed it.

use std::fs;

use minidlt_integration::until;
use serde_json::json;

use super::{BUYER, LOAD, Market, READER, SELLER, USERS};
use crate::webhooks::{Receiver, configure, deliver};

const NOTES: [&str; 3] = ["NOTE-agreed", "NOTE-agreed", "NOTE-alone"];

/// Checks that an organisation's node and mirror have exactly the first `count` revisions.
#[track_caller]
fn has(market: &Market, who: usize, ids: &[String], count: usize) {
    for (at, id) in ids.iter().enumerate() {
        let expected: &[u16] = if at < count { &[200] } else { &[403, 404] };
        let path = format!("/v1/transactions/{id}/private");
        until("it has its revisions", || expected.contains(&market.get(who, &path).0));
    }
    market.lists(who, &NOTES[..count].last().map(|note| format!("A:{note}")).unwrap_or_default());
    market.run(who, &format!("mirror --to {who}.sqlite --private --once"), &[]);
    let read =
        |end| fs::read(market.0.directory.path().join(format!("{who}.{end}"))).unwrap_or_default();
    let mirror = String::from_utf8_lossy(&["sqlite", "sqlite-wal"].map(read).concat()).into_owned();
    for text in [mirror, market.get(who, "/v1/records/invoice/A/history").1.to_string()] {
        assert_eq!(
            NOTES.into_iter().filter(|note| text.contains(note)).collect::<Vec<_>>(),
            NOTES[..count]
        );
    }
}

#[test]
#[ignore = "full"]
fn former_holder_keeps_its_revisions_until_it_purges_them() {
    let mut market = Market::start();
    market.load("A,Org02,NOTE-agreed", &["1 new"]);
    let mut ids = vec![market.private_id("A")];
    market.agree(r#"policy set private.purge {"majority":"peer"}"#, &[BUYER, READER]);
    market.fails(BUYER, "policy accept private.purge", 2, &["counts nodes"]);
    let any = ["Org01", "Org02"]
        .map(|organisation| json!({"organisation": organisation, "role": "admin"}));
    market.agree(&format!("policy set private.purge {}", json!({"any": any})), &[BUYER, READER]);
    market.fails(SELLER, "private purge invoice A", 1, &["admin of Org02"]);
    for change in ["buyer=", "note=NOTE-alone"] {
        market.commit(SELLER, &format!("record set invoice A {change}"), &[]);
        ids.push(market.private_id("A"));
    }
    has(&market, READER, &ids, 3);
    market.fails(BUYER, "private purge invoice A", 1, &["a former one can purge after"]);
    market.commit(SELLER, "private purge invoice A", &["purged in block"]);
    market.fails(SELLER, LOAD, 2, &["its key stays taken"]);
    has(&market, SELLER, &ids, 0);
    has(&market, READER, &ids, 2);
    market.run(READER, "mirror --to 3.sqlite --private --verify", &[]);
    market.run(READER, "record list invoice --where note:eq:NOTE-agreed", &["A@Org01"]);

    // The buyer gets them back from the reader, and the seller does not.
    for (who, count) in [(BUYER, 2), (SELLER, 0)] {
        market.0.kill_node(who);
        fs::remove_dir_all(market.0.node(who).join("data/private")).unwrap();
        fs::remove_file(market.0.node(who).join("data/private.keys")).unwrap();
        market.start_node(who);
        has(&market, who, &ids, count);
    }
    market.run(BUYER, "sql --private select(note)from(invoice_private_history)", &["NOTE-agreed"]);
    market.run(BUYER, "statement --type invoice --key A --disclose note --out history", &[]);
    market.verifies("history", &["NOTE-agreed", "1 of these is purged"]);

    market.commit(BUYER, "private purge invoice A", &["purged in block"]);
    has(&market, BUYER, &ids, 0);
    has(&market, READER, &ids, 0);
    let mut receiver = Receiver::in_javascript(&market.0);
    configure(
        &market.0,
        &[("erp", receiver.port, "ca: network/ca.crt, events: [{event: private.purged}]")],
    );
    let _sender = deliver(&market.0, USERS[READER], &[]);
    assert_eq!(
        [(); 2].map(|()| receiver.next()["body"]["data"]["keep"].clone()),
        [json!(ids[..2]), json!(null)]
    );

    market.load("B,Org02,open", &["1 new"]);
    market.fails(BUYER, "policy accept private.purge --revision 0", 2, &["has revision 1"]);
    market.commit(BUYER, "policy accept private.purge", &["purge the records of Org02"]);
    market.commit(SELLER, "private purge invoice B", &[]);
    market.lists(BUYER, "");
}
