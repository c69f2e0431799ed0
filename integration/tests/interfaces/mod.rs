//! What programs rely on in the previous release: commands, flags, exit codes, the API, metrics and
//! the client libraries. Something may be added. What is gone, or means something else, must be listed
//! in the release's file `breaks`, and so in the changelog. Settings are stored, so those of all
//! releases must still be read.
//!
//! `data/released/COMMIT/` has what that release offered. To record the commands and the clients of
//! a new one, run these tests at its commit, with `TEST_RECORD` set to such a directory.

mod api;
mod clients;
mod commands;
mod phrases;

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use minidlt_integration::{Cluster, Mode, binary, released, root, run};

use crate::websocket::python;

/// The directories with what each release offered.
fn releases() -> Vec<PathBuf> {
    released::commits().iter().map(|commit| released::directory().join(commit)).collect()
}

fn previous_release() -> PathBuf {
    released::directory().join(released::PREVIOUS)
}

/// Fails unless each difference is a line of the file `breaks`.
fn assert_all_listed(mut differences: Vec<String>) {
    let breaks = read(&previous_release(), "breaks");
    differences.retain(|difference| !breaks.lines().any(|line| line == difference));
    assert!(
        differences.is_empty(),
        "restore these, or list them in data/released/{}/breaks:
{}",
        released::PREVIOUS,
        differences.join(
            "
"
        )
    );
}

fn read(release: &Path, file: &str) -> String {
    fs::read_to_string(release.join(file))
        .unwrap_or_else(|error| panic!("{file} of {}: {error}", release.display()))
}

fn manual(page: &str) -> String {
    fs::read_to_string(root().join("node/docs").join(page)).expect("a page")
}

/// Writes what today's program offers, if it is to be a release.
fn record(file: &str, text: &str) {
    if let Some(directory) = env::var_os("TEST_RECORD") {
        fs::write(Path::new(&directory).join(file), text).expect("it is written");
    }
}

#[test]
fn interfaces_take_the_settings_of_the_page() {
    let page = manual("operate/settings.md");
    let folder = tempfile::tempdir().expect("a directory");
    let blocks = |language| {
        page.split("```").filter_map(|block| block.strip_prefix(language)).collect::<Vec<_>>()
    };
    let [node, network] = blocks("yaml\n")[..] else { panic!("two files") };
    let script = format!(
        "minidlt() {{ \"$0\" \"$@\"; }}; echo \"$1\" > network.yaml
        minidlt init --dir network --network network.yaml
        echo \"$2\" >> network/node0/config.yaml; {}",
        blocks("sh\n").concat()
    );
    let said = run(Command::new("bash")
        .args(["-ec", &script])
        .arg(binary())
        .args([network, node])
        .current_dir(&folder));
    assert_eq!(said.matches("ok: ").count(), 2, "{said}");
}

#[test]
fn interfaces_have_the_commands_and_flags_of_the_previous_release() {
    let today = commands::Command::of(&binary());
    record(
        "commands.json",
        &format!(
            "{:#}
",
            today.to_json()
        ),
    );
    let then = commands::Command::read(&read(&previous_release(), "commands.json"));
    assert_all_listed(then.missing_in(&today, "minidlt"));
}

#[test]
fn interfaces_have_the_api_of_the_previous_release() {
    let today =
        fs::read_to_string(root().join("actors/wire/openapi.json")).expect("the API's description");
    assert_all_listed(api::missing(&read(&previous_release(), "openapi.json"), &today));
}

#[test]
#[ignore = "tools: needs Python and Node.js"]
fn interfaces_have_the_clients_of_the_previous_release() {
    let scripts = root().join("integration/tests/interfaces");
    let clients = root().join("node/clients");
    let in_python = run(Command::new(python())
        .arg(scripts.join("python.py"))
        .env("PYTHONPATH", clients.join("python/src")));
    let in_typescript = run(Command::new("node")
        .arg(scripts.join("typescript.mjs"))
        .arg(clients.join("typescript")));

    let mut differences = Vec::new();
    for (language, today) in [("python", in_python), ("typescript", in_typescript)] {
        record(language, &today);
        let missing = clients::missing(&read(&previous_release(), language), &today);
        differences.extend(missing.iter().map(|line| format!("{language}: {line}")));
    }
    assert_all_listed(differences);
}

/// Settings in files and in the environment. The files have every key that the release knew.
#[test]
fn interfaces_take_the_settings_of_each_release() {
    for release in releases() {
        let folder = tempfile::tempdir().expect("a directory");
        let at = |path: &str| folder.path().join(path);
        run(Command::new(binary())
            .args(["init", "--network"])
            .arg(release.join("network.yaml"))
            .arg("--dir")
            .arg(at("network")));
        let wrapping_keys =
            "umask 077; openssl rand -hex 32 >wrapping.key; openssl rand -hex 32 >former.key";
        run(Command::new("sh").args(["-ec", wrapping_keys]).current_dir(at("network/node0")));
        for (member, file) in [("node0", "config.yaml"), ("users/admin-alpha", "user.yaml")] {
            let directory = at("network").join(member);
            fs::write(directory.join(file), read(&release, file)).expect("written");
            let said = run(Command::new(binary()).arg("check-config").arg(&directory));
            assert!(said.starts_with("ok: "), "{file} of {}: {said}", release.display());
        }
        let environment = read(&release, "environment");
        let variables = environment.lines().map(|line| line.split_once('=').expect("NAME=VALUE"));
        let mut check = Command::new(binary());
        check
            .arg("check-config")
            .arg(at("network/node0"))
            .current_dir(at("network/node0"))
            .envs(variables);
        assert!(run(&mut check).starts_with("ok: "));
    }
}

/// `metrics` has a line for each metric: its name, then its type. Those with labels appear only
/// after the first event, so they are looked for in the manual.
#[test]
fn interfaces_have_the_metrics_of_the_previous_release() {
    let cluster = Cluster::start(1, Mode::Bft);
    let shown = cluster.metrics(0);
    let page = manual("reference/metrics.md");
    for line in read(&previous_release(), "metrics").lines() {
        let (name, kind) = line.split_once(' ').expect("a name and a type");
        let total = if kind == "counter" { "_total" } else { "" };
        let mut rows = page.lines().filter(|row| row.starts_with(&format!("| `{name}{total}{{")));
        let has_labels = rows.any(|row| row.contains(&format!("| {kind} |")));
        assert!(
            shown.contains(&format!(
                "# TYPE {line}
"
            )) || has_labels,
            "{line}: {shown}"
        );
    }
}
