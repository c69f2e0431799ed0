//! Commands without `--as`.

use std::fs;

use minidlt_integration::{Cluster, Mode, program};

#[test]
#[ignore = "full"]
fn user_comes_from_the_flag_then_the_environment_then_the_default() {
    let cluster = Cluster::start(1, Mode::Bft);
    let top = cluster.directory.path();
    let users = cluster.network().join("users");
    let expect_in =
        |directory: &std::path::Path, variable: &str, line: &str, code: i32, expected: &str| {
            let mut command = program(&[]);
            command
                .env("XDG_CONFIG_HOME", top.join("config"))
                .env("MINIDLT_AS", variable)
                .current_dir(directory);
            let output = command.args(line.split(' ')).output().expect("it runs");
            let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("UTF-8");
            assert!(
                output.status.code() == Some(code) && text.contains(expected),
                "{line}: {}: {text}",
                output.status
            );
            text
        };
    let expect = |variable, line, code, expected| expect_in(&users, variable, line, code, expected);

    expect("", "status", 2, "save a default with `minidlt use DIR`");
    expect("", "use trader", 0, "trader@Org01 (/");
    expect("", "use nobody", 2, "nobody");
    expect_in(top, "", "use", 0, "trader@Org01 (/");

    fs::write(users.join("record.json"), r#"{"a": 1}"#).expect("written");
    expect("", "submit record.json --out draft.json", 0, "acting as trader@Org01\n");
    fs::copy(users.join("draft.json"), users.join("copy.json")).expect("copied");
    assert!(
        expect("admin", "endorse draft.json", 0, "endorsed by admin@Org01")
            .contains("acting as admin@Org01\n")
    );
    assert!(
        !expect("trader", "endorse copy.json --as admin", 0, "endorsed by admin@Org01")
            .contains("acting as")
    );
    expect("admin", "use trader", 2, "MINIDLT_AS is set");
    // A node refuses other unknown variables with this prefix.
    expect("admin", "check-config ../node0", 0, "ok: node0@Org01");

    // A user that cannot be loaded is never replaced by another.
    expect("nobody", "status", 2, "cannot load the user set by MINIDLT_AS");
    fs::rename(users.join("trader"), users.join("moved")).expect("renamed");
    expect("", "status", 2, "cannot load the user set by `minidlt use`");
    expect("", "status --as admin", 0, "node0@Org01");
    expect("", "use --clear", 0, "");
    expect("", "use", 2, "no user selected");
}
