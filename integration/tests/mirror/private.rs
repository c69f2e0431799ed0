//! Private records are copied only on request, and go with a purge and at their term.

use std::{fs, os::unix::fs::PermissionsExt as _};

use minidlt_integration::{Cluster, Mode, PATIENCE, commands::agree, until};
use minidlt_protocol::registry::Role;
use serde_json::json;

use super::{POSTGRES, SQLITE, Site, expect};
use crate::private::is_somewhere;

#[test]
#[ignore = "full"]
fn private_records_are_copied_on_request_and_deleted_in_time() {
    let schema = json!({"properties": {"number": {"type": "string"}, "terms": {"type": "string"}}});
    let cluster = Cluster::init(2, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]))
    });
    let site = Site::of(
        cluster,
        json!({
            "deal": {"schema": schema, "keyed": {"key": ["number"]}},
            "memo": {"schema": schema},
        }),
    );
    let here = site.cluster.directory.path();
    let submit = |user: &str, name: &str, flags: &str| {
        fs::write(
            here.join("in.json"),
            json!({"number": name, "terms": format!("secret of {name}")}).to_string(),
        )
        .expect("written");
        let words = [vec!["submit", "in.json", "--wait"], flags.split(' ').collect()].concat();
        let said = expect(&mut site.command(user, &words), 0, "");
        said.split_once("transaction ").map(|(_, rest)| rest[..64].to_owned()).unwrap_or_default()
    };
    let is_on_disk = |file: &str, text: &str| {
        let has = |name: String| {
            fs::read(here.join(name))
                .is_ok_and(|bytes| bytes.windows(text.len()).any(|part| part == text.as_bytes()))
        };
        has(file.into()) || has(format!("{file}-wal"))
    };
    submit("trader", "D-1", "--type deal --private-to Org01");
    site.expect(
        &["record", "set", "deal", "D-1", "terms=secret of D-1, amended", "--private-to", "Org01"],
        0,
        "",
    );
    let foreign = submit("admin-Org02", "theirs", "--type memo --private-to Org02");
    site.cluster.wait_agreed();
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once", 1, "add --private to copy them too, or --public-only");
    }
    site.both_give("select count(*) from ledger_commitments", "3");
    site.mirror_both();
    assert!(
        !is_on_disk(SQLITE, "secret of")
            && site.server.query("select to_regclass('ledger_private')").is_empty()
    );
    site.both_give(
        "select distinct endorser from ledger_endorsements order by 1",
        "node0@Org01\nnode1@Org02",
    );

    site.expect(&["sql", "select terms from deal_private"], 2, "need --private");
    site.expect(
        &["sql", "--private", "select terms from deal_private"],
        0,
        "terms\nsecret of D-1, amended\n",
    );
    let select =
        "select terms from deal_private where _created = strftime('%Y-%m-%dT%H:%M:%fZ', _created)";
    site.expect(&["sql", "--private", select], 0, "secret of D-1, amended");
    assert!(here.join(".cache").exists() && !is_somewhere(&here.join(".cache"), b"secret of"));

    let mut mirrors = [POSTGRES, SQLITE].map(|to| site.follow(to, &["--private"]));
    mirrors.iter_mut().for_each(|mirror| mirror.wait_for("has all blocks", PATIENCE));
    site.both_give(
        "select _revision, terms from deal_private_history order by 1",
        "1|secret of D-1\n2|secret of D-1, amended",
    );
    site.both_give("select count(*) from memo_private", "0");
    site.server.administer("create role bi; grant bi to analyst");
    site.server.query("grant select on all tables in schema public to bi");
    let seen = || site.server.query("set role bi; select count(*) from deal_private");
    assert_eq!(seen(), "0");
    site.server.query("create policy readers on ledger_private for select to bi using (true)");
    assert_eq!(seen(), "1");
    assert_eq!(
        fs::metadata(here.join(SQLITE)).expect("a file").permissions().mode() & 0o777,
        0o600
    );
    let memos_become = |expected: &str| {
        for database in [POSTGRES, SQLITE] {
            until(expected, || {
                site.query(database, "select number from memo_private order by 1") == expected
            });
        }
    };
    expect(
        &mut site.command("admin-Org02", &["private", "share", &foreign, "--with", "Org01"]),
        0,
        "",
    );
    submit("trader", "brief", "--type memo --private-to Org01 --keep-for 10s");
    memos_become("brief\ntheirs");
    memos_become("theirs");
    drop(mirrors);

    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--verify --private", 0, "are what the ledger says");
        site.query(
            to,
            &format!("update ledger_private set content = '{{}}' where id = '{foreign}'"),
        );
        site.mirror(to, "--verify", 1, "not compared: 3 private records; add --private");
        site.mirror(to, "--verify --public-only", 0, "not compared: 3 private records");
        site.mirror(
            to,
            "--verify --private",
            1,
            &format!("ledger_private, id {foreign}: differs in content"),
        );
    }
    // A purge names one revision, and reaches a mirror that no longer asks for private records.
    let first = site.server.query("select _id from deal_private_history where _revision = 1");
    assert!(is_on_disk(SQLITE, "secret of D-1"));
    expect(&mut site.command("admin", &["private", "purge", &first]), 0, "");
    site.server.query(
        "create table kept as table ledger_private; grant all on all tables in schema public to bi",
    );
    let as_other_role = format!("{POSTGRES}?options=-crole%3Dbi");
    site.mirror(&as_other_role, "--once", 1, "row-level security policy");
    site.mirror(
        &as_other_role,
        "--verify --public-only",
        0,
        "row security may hide private records",
    );
    site.mirror_both();
    site.both_give("select id from ledger_private", &foreign);
    // What release 0.3.0 left behind under such a role.
    site.server.query("insert into ledger_private table kept on conflict do nothing");
    site.mirror(POSTGRES, "--once", 0, "has all blocks");
    site.both_give("select id from ledger_private", &foreign);
    assert!(!is_on_disk(SQLITE, "secret of D-1") && !is_on_disk(SQLITE, "secret of brief"));
    site.mirror(POSTGRES, "--once --private --redo-from 0", 0, "has all blocks");
    assert_eq!(
        site.server.query("select content ->> 'terms' from ledger_private"),
        "secret of theirs"
    );
}

#[test]
#[ignore = "full"]
fn private_batches_are_copied_with_keys_holders_and_links() {
    let schema = json!({
        "properties": {
            "number": {"type": "string"},
            "seller": {"type": "string"},
            "deal": {"type": "string"},
        },
    });
    let deal =
        json!({"key": ["number"], "private": {"holders": ["/seller"], "readers": ["Org01"]}});
    let bill = json!({
        "key": ["number"],
        "references": {"deal": "deal"},
        "private": {"holders": ["/seller", "Org01"]},
    });
    let cluster = Cluster::init(2, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]))
    });
    let site = Site::of(
        cluster,
        json!({
            "deal": {"schema": schema, "keyed": deal},
            "bill": {"schema": schema, "keyed": bill},
        }),
    );
    let mirrors = [POSTGRES, SQLITE].map(|to| site.follow(to, &["--private"])).map(|mut mirror| {
        mirror.wait_for("has all blocks", PATIENCE);
        mirror
    });
    let becomes = |select: &str, expected: &str| {
        for database in [POSTGRES, SQLITE] {
            until(select, || site.query(database, select) == expected);
        }
    };
    let as_seller = |words: &[&str]| expect(&mut site.command("admin-Org02", words), 0, "");
    fs::write(
        site.cluster.directory.path().join("in.csv"),
        "number,seller,deal\nA,Org02,B\nB,Org02,A\n",
    )
    .expect("written");
    for name in ["deal", "bill"] {
        as_seller(&["submit", "in.csv", "--type", name, "--wait"]);
    }
    as_seller(&["record", "set", "bill", "A", "seller=Org01"]);
    becomes(
        "select _key, _holders, _readers from deal_private order by 1",
        "A|Org02|Org01\nB|Org02|Org01",
    );
    becomes(
        "select _key, _owner, _revision, _holders from bill_private order by 1",
        "A|Org02|2|Org01\nB|Org02|1|Org01,Org02",
    );
    site.both_give("select count(*) from ledger_transactions where operation = 'batch'", "2");
    let links = "select key, target_key, target_owner from ledger_private_links order by 1";
    site.both_give(links, "A|B|Org02\nB|A|Org02");
    site.expect(&["sql", "--private", "--format", "csv", links], 0, "A,B,Org02");
    site.expect(&["sql", "select count(*) from bill"], 2, "query bill_private with --private");

    let first = site
        .server
        .query("select _id from bill_private_history where _key = 'A' and _revision = 1");
    expect(&mut site.command("admin", &["private", "purge", &first]), 0, "");
    becomes("select _key from bill_private_history", "B");
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--verify --private", 0, "are what the ledger says");
    }

    // Earlier releases made this view, which was always empty.
    drop(mirrors);
    for to in [POSTGRES, SQLITE] {
        site.query(to, "create view bill as select 1 as one");
        site.mirror(to, "--once --private", 0, "has all blocks");
    }
    assert_eq!(site.server.query("select to_regclass('bill')"), "");
    assert_eq!(site.query(SQLITE, "select name from sqlite_schema where name = 'bill'"), "");
}

#[test]
#[ignore = "full"]
fn only_own_users_and_private_types_make_a_mirror_need_a_flag() {
    let cluster = Cluster::init(2, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]))
    });
    let site = Site::of(cluster, json!({"memo": {"schema": {}}}));
    until("the nodes are connected", || site.expect(&["status"], 0, "").contains(": connected"));

    let here = site.cluster.directory.path();
    fs::write(here.join("in.json"), r#"{"text": "unasked"}"#).unwrap();
    let send = ["submit", "in.json", "--type", "memo", "--private-to", "Org01"];
    expect(&mut site.command("admin-Org02", &send), 0, "");
    site.cluster.wait_agreed();

    let refusal = "add --private to copy them too, or --public-only";
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once", 0, "has all blocks");
    }
    let of_sender = ["mirror", "--to", "sender.sqlite", "--once"];
    expect(&mut site.command("admin-Org02", &of_sender), 1, refusal);

    let mut running = site.follow(SQLITE, &[]);
    running.wait_for("has all blocks", PATIENCE);
    let deal = json!({
        "schema": {"properties": {"id": {"type": "string"}}},
        "key": ["id"],
        "private": {"holders": ["Org01", "Org02"]},
    });
    let file = here.join("deal.yaml").display().to_string();
    fs::write(&file, deal.to_string()).unwrap();
    let define = ["record-type", "set", "deal", "--from", file.as_str()];
    agree(&site.cluster, 0, &define, "admin", &["admin-Org02"]);
    site.cluster.wait_agreed();
    site.mirror(POSTGRES, "--once", 1, refusal);
    running.wait_for(refusal, PATIENCE);
}

/// A site with one public and one private record of the type `memo`.
fn with_memos() -> Site {
    let site = Site::start(json!({"memo": {"schema": {}}, "fee": {"schema": {}}}));
    site.record("memo", json!([{"text": "public"}]));
    fs::write(site.cluster.directory.path().join("in.json"), r#"{"text": "private"}"#).unwrap();
    site.expect(&["submit", "in.json", "--type", "memo", "--private-to", "Org01", "--wait"], 0, "");
    site
}

#[test]
#[ignore = "full"]
fn mirror_check_tells_a_deleted_private_record_from_one_that_is_not_fetched_yet() {
    let site = with_memos();
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once --private", 0, "has all blocks");
        site.query(to, "delete from ledger_private");
        site.mirror(to, "--verify --private", 1, "is missing");

        site.mirror(to, "--once --public-only", 0, "has all blocks");
        site.mirror(to, "--verify --private", 1, "not compared: 1 private record");
        site.mirror(to, "--verify --private --partial", 0, "not compared: 1 private record");
    }
}

#[test]
#[ignore = "full"]
fn repair_replaces_a_private_record_only_once_a_node_has_sent_it() {
    let mut site = with_memos();
    let select = "select content ->> 'text' from ledger_private";
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once --private", 0, "has all blocks");
        site.query(to, "update ledger_private set content = '{}'");
        site.query(to, "insert into ledger_private (id, content) values ('stray', '{}')");
        site.mirror(to, "--verify --private", 1, "--private --redo-from");
        let said = site.mirror(to, "--once --private --redo-from 1", 2, "no block names");
        assert_eq!(site.query(to, "select count(*) from ledger_private"), "2");

        site.query(to, said.split_once("again: ").unwrap().1);
        site.mirror(to, "--once --private --redo-from 1", 0, "has all blocks");
    }
    site.both_give(select, "private");

    assert_eq!(site.cluster.stop_node(0), 0);
    site.cluster.lose_private_records(0);
    site.cluster.start_all();
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once --private --complete --redo-from 0", 0, "has all blocks");
    }
    site.both_give(select, "private");

    site.mirror(SQLITE, "--verify --private", 1, "not compared: 1 private record");
    let lost = site.query(SQLITE, "select id from ledger_private");
    expect(&mut site.command("admin", &["private", "write-off", &lost]), 0, "1 private record");
    site.mirror(SQLITE, "--verify --private", 0, "written off, not compared: 1 private record");
}

#[test]
#[ignore = "full"]
fn mirror_hides_a_restored_file_with_private_records() {
    let site = with_memos();
    let file = site.cluster.directory.path().join(SQLITE);
    site.mirror(SQLITE, "--once --private", 0, "has all blocks");

    for (before, after) in [(0o640, 0o640), (0o644, 0o600)] {
        fs::set_permissions(&file, fs::Permissions::from_mode(before)).unwrap();
        site.mirror(SQLITE, "--once", 0, "has all blocks");
        assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, after);
    }
}

#[test]
#[ignore = "full"]
fn query_leaves_out_the_private_records_of_a_type_only_on_request() {
    let site = with_memos();
    let omission = "query memo_private too";
    site.expect(&["sql", "select count(*) from memo"], 2, omission);
    site.expect(&["sql", "--private", "select count(*) from memo"], 2, omission);
    site.expect(&["sql", "--public-only", "select count(*) from memo"], 0, "count");

    let both = "select _content from memo union all select _content from memo_private";
    site.expect(&["sql", "--private", both], 0, "private");
    site.expect(&["sql", "--complete", "select count(*) from fee"], 0, "0");
}
