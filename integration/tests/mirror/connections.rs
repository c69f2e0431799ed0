//! The ways to a database: through PgBouncer, by a list of hosts, and as a reader who cannot write.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    process::Command,
};

use minidlt_integration::{PATIENCE, Postgres, free_base_port, run, until};
use serde_json::json;

use super::{POSTGRES, SQLITE, Site, expect};
use crate::clients::python_client;

#[test]
#[ignore = "full"]
fn mirror_works_with_a_pooler_several_hosts_and_read_only_readers() {
    let mut site = Site::start(json!({"note": {"schema": true}}));
    site.record("note", json!([{"text": "first"}]));
    nothing_stays_on_pooled_connections(&site);
    pooled_mirror_is_the_only_writer(&site);
    hosts_are_chosen_as_by_psql(&mut site);
    file_is_read_without_the_right_to_write(&site);
}

fn nothing_stays_on_pooled_connections(site: &Site) {
    let (_pooler, url) = site.server.pooler();
    let state = "select name, setting from pg_settings union all select name, statement from \
                 pg_prepared_statements";
    let state = || run(site.server.psql().args([&url, "--command", state]));
    let before = state();
    site.mirror(&url, "--once --private", 0, "has all blocks");
    assert_eq!(state(), before);
    site.mirror(POSTGRES, "--once", 0, "has all blocks");
    site.mirror(&url, "--verify", 0, "are what the ledger says");
    assert_eq!(state(), before);
}

fn pooled_mirror_is_the_only_writer(site: &Site) {
    let (_pooler, url) = site.server.pooler();
    let mut mirror = site.follow(&url, &[]);
    mirror.wait_for("has all blocks", PATIENCE);
    site.mirror(&url, "--once", 1, "another mirror writes to it");
    let of_lock = |what: &str| {
        site.server.query(&format!(
            "select {what} from pg_locks join pg_stat_activity using (pid) where locktype = \
             'advisory'"
        ))
    };
    until("the lock does not hold back VACUUM", || {
        of_lock("backend_xid is null and backend_xmin is null") == "t"
    });
    assert_eq!(of_lock("pg_terminate_backend(pid)"), "t");
    site.record("note", json!([{"text": "second"}]));
    mirror.wait_for("trying again", PATIENCE);
    mirror.wait_for("has all blocks", PATIENCE);
    assert_eq!([of_lock("count(*)"), site.server.query("select count(*) from note")], ["1", "2"]);
    drop(mirror);

    let mut direct = site.follow(POSTGRES, &[]);
    direct.wait_for("has all blocks", PATIENCE);
    until("without a pooler, no transaction stays open", || of_lock("state") == "idle");
}

fn hosts_are_chosen_as_by_psql(site: &mut Site) {
    let [up, down] = [site.server.query("show port"), free_base_port(1).to_string()]
        .map(|port| format!("127.0.0.1:{port}"));
    let passwords = site.cluster.directory.path().join(".pgpass");
    fs::write(
        &passwords,
        format!("{down}:*:*:other\n{up}:ledger:analyst:{}\n", Postgres::PASSWORD),
    )
    .expect("written");
    fs::set_permissions(&passwords, Permissions::from_mode(0o600)).expect("set");
    let check = |site: &Site, role: &str, is_found: bool| {
        let url = format!("postgresql://{down},{up}/ledger?target_session_attrs={role}");
        let by_file = |mut command: Command| {
            command.env_remove("PGPASSWORD").env("PGPASSFILE", &passwords);
            command
        };
        let psql = by_file(site.server.psql())
            .args([&url, "--no-password", "--command", "select"])
            .output();
        assert_eq!(psql.expect("it runs").status.success(), is_found, "{url}");
        let (code, part) =
            if is_found { (0, "are what the ledger says") } else { (1, "none was reached") };
        expect(
            &mut by_file(site.command("trader", &["mirror", "--verify", "--to", &url])),
            code,
            part,
        );
    };
    for (role, is_found) in
        [("read-write", true), ("primary", true), ("prefer-standby", true), ("standby", false)]
    {
        check(site, role, is_found);
    }
    site.server.become_standby();
    check(site, "standby", true);
    check(site, "primary", false);
}

fn file_is_read_without_the_right_to_write(site: &Site) {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join(SQLITE).display().to_string();
    site.mirror(&file, "--once", 0, "has all blocks");
    site.mirror(&file, "--verify", 0, "are what the ledger says");
    let chmod = |mode: &str| run(Command::new("chmod").args(["-R", mode]).arg(directory.path()));
    chmod("a=rX");
    let script = "import os, sqlite3, sys\nif os.getuid() == 0: os.setuid(65534)\n\
                  print(*sqlite3.connect(sys.argv[1]).execute('select count(*) from \
                  note').fetchone())";
    assert_eq!(run(python_client(&site.cluster).args(["-c", script, &file])).trim(), "2");
    chmod("u+w");
}
