//! A registry of certificates, and the example `clearing` as the manual shows it.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command};

use minidlt_integration::{Cluster, Mode, commands::expect, free_base_port, root, run};

use crate::{
    manual::{PidFile, blocks, marked, type_at},
    websocket::python,
};

const CLEARING: &str = "<!-- run by integration/tests/manual.rs: clearing -->";
const PAYMENT: &str = "<!-- run by integration/tests/balances/pilots.rs: payment -->";

/// A script is faster than a person, so each command waits until all nodes have the blocks of the
/// last one.
const IN_STEP: &str = r#"
    exec 2>&1
    heights() { for user in ../users/*; do command minidlt status --json --as "$user" | grep -o '"height": *[0-9]*' | head -1; done; }
    minidlt() {
        for _ in {1..200}; do [ -d ../users ] && [ "$(heights | sort -u | wc -l)" -gt 1 ] || break; done
        command minidlt "$@"
    }
"#;

#[test]
#[ignore = "full"]
fn clearing_example_shows_a_debt_nets_a_ring_and_keeps_a_closed_month() {
    let directory = tempfile::tempdir().expect("a directory");
    let _nodes = [0, 1, 2, 3]
        .map(|node| PidFile(directory.path().join(format!("pool/node{node}/node.pid"))));
    let detach = format!("--detach --base-port {}", free_base_port(4));
    let page = marked("node/docs/use/authority.md", CLEARING, &[]).replace("--detach", &detach);
    let afterwards = r#"
        refuse() { if minidlt "$@"; then exit 1; fi; }
        sed s/N-4/N-5/ levy.csv | sed s/12-05/11-05/ > closed.csv
        refuse submit closed.csv --type notice
        refuse balance list clearing --account Alder --as ../users/birch
        echo "settled: $(minidlt record list charge --where status:eq:settled --format csv | grep -c settled)"
        for day in 11-30 12-01 12-31; do
            echo $day $(minidlt balance list clearing --value-date 2025-$day --format csv 2>/dev/null | tail -n+2 | cut -d, -f1,3)
        done
        for user in centre alder birch cedar; do minidlt book check --as ../users/$user; done
        minidlt demo stop --dir ..
    "#;
    let printed = type_at(directory.path(), &[IN_STEP, &page, afterwards].concat());
    let expected = [
        "-749.50      0.00    4250.50  5000.00",
        "is closed through 2025-11-30",
        "settled: 7",
        "11-30 Alder,-749.50 Birch,749.50\n",
        "12-01 Alder,-829.50 Birch,829.50\n",
        "12-31 Alder,-829.50 Birch,529.50 Cedar,260.00 Centre,40.00\n",
        "ok: Alder had -749.5 of EUR in book clearing by value date 2025-11-30 (final",
    ];
    for part in expected {
        assert!(printed.contains(part), "expected {part:?} in {printed}");
    }
}

#[test]
#[ignore = "full"]
fn tour_leaves_a_shortfall_that_the_python_example_settles_once() {
    let directory = tempfile::tempdir().expect("a directory");
    let _nodes = [0, 1, 2, 3]
        .map(|node| PidFile(directory.path().join(format!("accounts/node{node}/node.pid"))));
    let detach = format!("--detach --base-port {}", free_base_port(4));
    let tour = marked("node/docs/use/tour.md", PAYMENT, &[]).replace("--detach", &detach);
    let printed =
        type_at(directory.path(), &(IN_STEP.replace("../users", "accounts/users") + &tour));
    let expected = [
        "only the accounts of Cedar are listed",
        "Cedar    EUR     300.00",
        "charge A-3@Alder: Cedar has 180 of EUR available in book 'clearing', and needs 500; ",
        "\n1 record settled\n",
        "\nA-3 must wait\n",
        "ok: Cedar had 180 of EUR",
    ];
    for part in expected {
        assert!(printed.contains(part), "expected {part:?} in {printed}");
    }

    let mut program = Command::new(python());
    program.current_dir(directory.path()).env("PYTHONPATH", root().join("node/clients/python/src"));
    program.arg("-c").arg(blocks("node/docs/build/clients.md", PAYMENT, "python\n"));
    assert_eq!(run(&mut program), "A-3@Alder shortfall\n1 settled\nbalance -320 available 680\n");
    assert_eq!(run(&mut program), "0 settled\nbalance -320 available 680\n");
}

const REGISTRY: &str = "
organisations: [Registry, Farm]
nodes: [{organisation: Registry}, {organisation: Farm, roles: [peer]}]
users:
  - {name: admin, organisation: Registry, roles: &all [admin, nodeinvoker, policyinvoker, submitter]}
  - {name: farmer, organisation: Farm, roles: *all}
books: {energy: FILES/energy.yaml}
record_types: {batch: FILES/batch.yaml, ruling: FILES/ruling.yaml, transfer: FILES/transfer.yaml}
";

/// The type's name, and the rest of its file.
const TYPES: [(&str, &str); 3] = [
    ("batch", "moves: [{book: energy, to: /holder, amount: /mwh}]"),
    (
        "ruling",
        "references: {batch: batch}
freezes: [{when: '!has(self.batch)', book: energy, account: /holder}]
moves: [{when: has(self.batch), book: energy, asset: /batch, from: /holder, amount: /mwh, forced: true}]",
    ),
    (
        "transfer",
        "references: {batch: batch}\nmoves: [{book: energy, asset: /batch, from: Farm, to: \
         /holder, amount: /mwh}]",
    ),
];

fn start_registry(is_private: bool) -> Cluster {
    let files = tempfile::tempdir().expect("a directory");
    let write = |name: &str, text: String| {
        fs::write(files.path().join(format!("{name}.yaml")), text).expect("written")
    };
    let keeper = if is_private { "keeper: Registry" } else { "" };
    let holders = if is_private { "private: {holders: [Registry, /holder]}" } else { "" };
    let admin = "{organisation: Registry, role: admin}";
    write(
        "energy",
        format!("decimals: 0\nassets: batch\nissue: {admin}\nauthority: {admin}\n{keeper}"),
    );
    let fields = "{id: {type: string}, holder: {type: string}, batch: {type: string, minLength: \
                  1}, mwh: {type: integer}}";
    for (name, rest) in TYPES {
        write(
            name,
            format!("schema: {{properties: {fields}}}\nkey: [id]\ncommon: true\n{holders}\n{rest}"),
        );
    }
    let mut cluster = Cluster::init_from(
        &REGISTRY.replace("FILES", &files.path().display().to_string()),
        2,
        Mode::Bft,
    );
    cluster.start_all();
    cluster
}

#[test]
#[ignore = "full"]
fn registry_withdraws_an_over_issue_freezes_an_account_and_expires_certificates() {
    for is_private in [false, true] {
        let cluster = start_registry(is_private);
        let run = |user: &str, line: &str, code: i32, part: &str| {
            cluster.wait_agreed();
            expect(&cluster, user, line, code, &[part])
        };
        let load = |user: &str, record_type: &str, rows: &str, code: i32, part: &str| {
            fs::write(
                cluster.directory.path().join("rows.csv"),
                format!("id,holder,batch,mwh\n{rows}\n"),
            )
            .expect("written");
            run(user, &format!("submit rows.csv --type {record_type}"), code, part)
        };
        load("admin", "batch", "W-1,Farm,,1000", 0, "1 new");
        load("farmer", "transfer", "T-1,Farm/sold,W-1,30", 0, "1 new");
        load("farmer", "ruling", "R-1,Farm/sold,W-1,30", 1, "admin of Registry");
        load("admin", "ruling", "R-1,Farm,W-1,900", 0, "1 new");
        run("admin", "balance list energy --outstanding --format csv", 0, "W-1,100");

        load("admin", "ruling", "R-2,Farm,,", 0, "1 new");
        load("farmer", "transfer", "T-2,Farm/sold,W-1,1", 2, "the account Farm is frozen");
        run("farmer", "record set transfer T-1 mwh=100", 1, "the account Farm is frozen");

        load(
            "admin",
            "ruling",
            "R-3,Farm,W-1,70\nR-4,Farm/sold,W-1,31",
            2,
            "Farm/sold has 30 of W-1",
        );
        load("admin", "ruling", "R-3,Farm,W-1,70\nR-4,Farm/sold,W-1,30", 0, "2 new");
        run("admin", "balance list energy --outstanding --zero --format csv", 0, "W-1,0");
        run("farmer", "balance history energy --account Farm --asset W-1", 0, "forced");

        for command in ["list energy", "history energy --account Farm --asset W-1"] {
            let saved = cluster.directory.path().join("saved.csv");
            run("farmer", &format!("balance {command} --out saved.csv"), 0, "");
            assert_eq!(fs::metadata(&saved).expect("saved").permissions().mode() & 0o777, 0o600);
            fs::remove_file(saved).expect("removed");
        }
    }
}
