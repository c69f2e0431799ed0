//! A private reference does not lead to an unrelated record with the same key.

use std::fs;

use minidlt_integration::{Cluster, Mode};
use minidlt_protocol::registry::Role;
use serde_json::{Value, json};

use super::{POSTGRES, SQLITE, Site, expect};

#[test]
#[ignore = "full"]
fn private_link_leads_only_to_a_record_that_its_writer_had() {
    let cluster = Cluster::init(2, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]))
    });
    let private = json!({"holders": ["/seller", "/buyer"]});
    let invoice = json!({"key": ["id"], "references": {"note": "note"}, "private": private});
    let types = json!({
        "note": {"schema": {}, "keyed": {"key": ["id"], "private": private}},
        "invoice": {"schema": {}, "keyed": invoice},
    });
    let site = Site::of(cluster, types);
    let submit = |user: &str, record_type: &str, record: Value| {
        fs::write(site.cluster.directory.path().join("in.json"), record.to_string()).unwrap();
        let words = ["submit", "in.json", "--type", record_type, "--wait"];
        expect(&mut site.command(user, &words), 0, "");
        site.cluster.wait_agreed();
    };

    submit("trader", "note", json!({"id": "N-1", "seller": "Org01"}));
    submit("admin-Org02", "note", json!({"id": "N-1", "seller": "Org02"}));
    submit("trader", "note", json!({"id": "N-2", "seller": "Org01", "buyer": "Org02"}));
    for (id, note) in [("I-1", "N-1"), ("I-2", "N-2")] {
        let invoice = json!({"id": id, "seller": "Org02", "buyer": "Org01", "note": note});
        submit("admin-Org02", "invoice", invoice);
    }

    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once --private", 0, "has all blocks");
    }
    let links = "select key, target_owner from ledger_private_links order by 1";
    site.both_give(links, "I-1|\nI-2|Org01");

    let shown = site.expect(&["record", "links", "invoice", "I-1"], 0, "");
    assert!(!shown.contains("N-1@Org01"), "{shown}");
    site.expect(&["record", "links", "invoice", "I-2"], 0, "N-2@Org01");
}

#[test]
#[ignore = "full"]
fn private_view_of_a_longer_name_does_not_excuse_a_public_one() {
    let private =
        json!({"schema": {}, "keyed": {"key": ["id"], "private": {"holders": ["/seller"]}}});
    let site = Site::start(json!({"invoice": private, "e-invoice": private}));

    let query = "select count(*) from invoice union all select count(*) from e_invoice_private";
    site.expect(&["sql", "--private", query], 2, "query invoice_private with --private");
}
