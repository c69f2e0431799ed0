//! Databases and nodes that fail: the mirror says so in one line, and goes on by itself where it
//! can.

use std::process::Command;

use minidlt_integration::{
    Cluster, Foreground, Mode, PATIENCE, Postgres, free_base_port, not_run, program, run, until,
};
use serde_json::json;

use super::{POSTGRES, SQLITE, Site, expect};
use crate::{
    archive::follower::{change_page, liar},
    disk::small_disk::SmallDisk,
};

fn site() -> Site {
    let site = Site::start(json!({"note": {"schema": true}}));
    site.record("note", json!([{"text": "first"}]));
    site
}

#[test]
#[ignore = "full"]
fn unfit_database_is_refused_in_one_line() {
    let mut site = site();
    site.server.administer(
        "create database latin owner analyst encoding 'LATIN1' locale 'C' template template0",
    );
    site.mirror_both();
    let away = format!("postgresql://localhost:{}/ledger", free_base_port(1));
    for (to, code, part) in [
        (away.as_str(), 1, "is the server running"),
        ("postgresql://analyst:wrong@/ledger", 1, "PGPASSWORD"),
        ("postgresql:///none", 1, "create it with createdb"),
        ("postgresql:///postgres", 1, "the role must own the database"),
        ("postgresql:///ledger?options=-csearch_path%3Dnone", 1, "no schema in its search_path"),
        ("postgresql:///latin", 2, "its encoding is LATIN1"),
        ("postgresql:///ledger?sslmode=require", 1, "TLS"),
        (
            &format!("mysql://analyst:{}@localhost/ledger", Postgres::PASSWORD),
            2,
            "specify postgresql://",
        ),
        (
            &format!("postgresql:/analyst:{}@localhost/ledger", Postgres::PASSWORD),
            2,
            "specify postgresql://",
        ),
        ("network/genesis.yaml", 2, "not an SQLite database"),
        ("none/ledger.sqlite", 2, "its directory does not exist"),
    ] {
        assert_eq!(site.mirror(to, "--once", code, part).lines().count(), 1, "{to}");
    }

    let node = site.cluster.node(0);
    site.server.use_tls(&node.join("tls.crt"), &node.join("tls.key"));
    let other = Cluster::init(1, Mode::Bft);
    let with_tls = |host: &str, mode: &str, of: &Cluster| {
        format!(
            "postgresql://{host}/ledger?hostaddr=127.0.0.1&sslmode={mode}&sslrootcert={}/ca.crt",
            of.network().display()
        )
    };
    site.mirror(
        &with_tls("localhost", "verify-full", &site.cluster),
        "--once",
        0,
        "has all blocks",
    );
    site.mirror(
        &with_tls("other.invalid", "verify-ca", &site.cluster),
        "--once",
        0,
        "has all blocks",
    );
    // Without a file of CAs, those of the system count, and they do not know this server.
    let by_system = "postgresql://localhost/ledger?hostaddr=127.0.0.1&sslmode=verify-full";
    site.mirror(by_system, "--once", 1, "certificate verify failed");
    site.mirror(
        &with_tls("other.invalid", "verify-full", &site.cluster),
        "--once",
        1,
        "hostname mismatch",
    );
    site.mirror(
        &with_tls("localhost", "verify-ca", &other),
        "--once",
        1,
        "certificate verify failed",
    );

    for to in [POSTGRES, SQLITE] {
        let mut stranger = program(&[]);
        stranger.args(["mirror", "--to", to, "--redo-from", "0", "--as"]).arg(other.user("trader"));
        expect(
            stranger.envs(site.server.variables()).current_dir(site.cluster.directory.path()),
            2,
            "a copy of another network",
        );
        site.query(to, "update ledger_mirror set layout = 99");
        site.mirror(to, "--once", 2, "a newer version of this program");
    }
    site.both_give("select count(*) from note", "1");
}

#[test]
#[ignore = "full"]
fn mirror_waits_for_its_database_and_for_another_mirror() {
    let mut site = site();
    let address = format!("127.0.0.1:{}", free_base_port(1));
    let served = |path: &str| {
        run(Command::new("curl").args(["--silent", &format!("http://{address}/{path}")]))
    };
    let mut first = site.follow(POSTGRES, &["--health-listen", &address]);
    first.wait_for("has all blocks", PATIENCE);
    until("it is ready", || served("readyz").contains("\"ready\":true"));

    site.server.administer("alter database ledger set default_transaction_read_only = on");
    site.server.kill();
    site.record("note", json!([{"text": "second"}]));
    first.wait_for("is the server running", PATIENCE);
    site.server.resume();
    first.wait_for("name a database that can be written to", PATIENCE);
    until("it says why", || served("readyz").contains("read-only"));
    site.server.administer("alter database ledger reset default_transaction_read_only");
    first.wait_for("has all blocks", PATIENCE);
    let height = site.cluster.wait_agreed();
    until("it has the last block", || {
        served("metrics").contains(&format!("\nminidlt_mirror_height {height}\n"))
    });
    assert!(served("metrics").contains("\nminidlt_mirror_lag_blocks 0\n"));

    let mut of_file = site.follow(SQLITE, &[]);
    of_file.wait_for("has all blocks", PATIENCE);
    let mut seconds = [POSTGRES, SQLITE].map(|to| site.follow(to, &[]));
    seconds.iter_mut().for_each(|second| second.wait_for("another mirror writes to it", PATIENCE));
    assert_eq!((first.interrupt(), of_file.interrupt()), (Some(130), Some(130)));
    site.record("note", json!([{"text": "third"}]));
    seconds.iter_mut().for_each(|second| second.wait_for("has all blocks", PATIENCE));
    site.both_give("select count(*) from note", "3");
}

#[test]
#[ignore = "full"]
fn mirror_waits_for_room_on_its_disk() {
    let site = site();
    let directory = tempfile::tempdir().expect("a directory");
    let disk = match SmallDisk::at(directory.path()) {
        Ok(disk) => disk,
        Err(why) => return not_run("a full disk", &why),
    };
    let on_disk = |flags: &[&str]| {
        let mut command = program(&disk.words().iter().map(String::as_str).collect::<Vec<_>>());
        command
            .args(["mirror", "--to"])
            .arg(directory.path().join(SQLITE))
            .args(flags)
            .arg("--as")
            .arg(site.cluster.user("trader"));
        command
    };
    let mut mirror = Foreground::start(on_disk(&[]));
    mirror.wait_for("has all blocks", PATIENCE);
    disk.fill();
    site.record("note", json!([{"text": "x".repeat(50_000)}]));
    mirror.wait_for("make room there", PATIENCE);
    disk.resize("64m");
    mirror.wait_for("has all blocks", PATIENCE);
    expect(&mut on_disk(&["--verify"]), 0, &format!("up to block {}", site.cluster.wait_agreed()));
}

#[test]
#[ignore = "full"]
fn edits_by_hand_are_found_and_mended_and_lies_are_not_copied() {
    let site = site();
    site.cluster.wait_agreed();
    site.record("note", json!([{"price": 0.1}, {"price": 2}]));
    let height = site.cluster.wait_agreed();
    let forger = liar(&site.cluster, |path, body| {
        change_page(path, body, |blocks| {
            blocks.iter_mut().for_each(|one| one.block.transactions.clear())
        });
    });
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, &format!("--once --node {forger}"), 1, "returned an invalid block 1");
        assert_eq!(site.query(to, "select max(height) from ledger_blocks"), "0");
        site.mirror(to, "--once", 0, "has all blocks");
        site.query(to, "create view report as select * from note");
        for (edit, found, from) in [
            (
                r#"update ledger_records set content = '{"price": 0.10000000000000000001}' where height = 3 and item = 0"#,
                "ledger_records, height 3, position 0, item 0: differs in content",
                3,
            ),
            (
                "delete from ledger_transactions where height = 1",
                "ledger_transactions, height 1, position 0: is missing",
                1,
            ),
            (
                "insert into ledger_endorsements values (2, 0, 'a@b', 'b')",
                "endorser a@b: the ledger has no such row",
                2,
            ),
            ("insert into ledger_endorsements values (-1, 0, 'a@b', 'b')", "height -1", 0),
            (
                "update ledger_registry set standing = 'revoked' where name = 'trader@Org01'",
                "differs in standing",
                0,
            ),
            (
                "insert into ledger_blocks select 9, network, hash, created, proposer, 0 from \
                 ledger_blocks where height = 1",
                "the copy has block 9, and the nodes have only 4",
                5,
            ),
        ] {
            site.query(to, edit);
            let said = site.mirror(to, "--verify", 1, found);
            assert!(said.trim_end().ends_with(&format!("--redo-from {from}")), "{said}");
            site.mirror(
                to,
                &format!("--once --redo-from {from}"),
                0,
                &format!("has all blocks up to {height}"),
            );
            site.mirror(to, "--verify", 0, "are what the ledger says");
        }
        site.query(to, "delete from ledger_blocks where height >= 3");
        site.mirror(to, "--once", 1, "it was changed by hand");
    }
    site.both_give("select count(*) from report", "3");
}
