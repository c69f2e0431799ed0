//! The development build and the optimised one say which they are, and compute the same results.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use minidlt_integration::{
    Cluster, Load, Mode, Plan, alone, binary, checker,
    commands::{done, expect, minidlt},
    contracts::{built, deploy},
    is_optimised, program,
    released::use_records_with_a_key,
    root, run, target, until,
};
use serde_json::{Value, json};

const VERSION: &str = env!("CARGO_PKG_VERSION");

#[test]
#[ignore = "tools: needs iproute2"]
fn program_says_which_build_it_is() {
    let build = if is_optimised() { "optimised" } else { "development" };
    let remark = if is_optimised() { "" } else { " (development build)" };
    assert_eq!(run(program(&[]).arg("--version")), format!("minidlt {VERSION}{remark}\n"));

    let cluster = Cluster::start(1, Mode::Bft);
    until("the node has started", || cluster.log(0).contains("serves its API"));
    let log = cluster.log(0);
    assert_eq!(log.matches(&format!("minidlt {VERSION}, {build} build")).count(), 1, "{log}");

    // `bench` selects ports that nodes of other tests could take.
    alone(|| {
        let report =
            run(program(&[]).args(["bench", "--nodes", "1", "--duration", "1s", "--rate", "10"]));
        let line = report.lines().find(|line| line.starts_with("build ")).unwrap_or_default();
        assert!(line.ends_with(&format!("\"{build}\"")), "{report}");
    });
}

/// Unoptimised functions take more of the stack, and a node that overflows it is gone.
#[test]
fn deepest_schema_check_and_record_fit_the_stacks_of_nodes_and_commands() {
    let cluster = Cluster::start(1, Mode::Bft);
    let write = |file: &str, value: &Value| {
        fs::write(cluster.directory.path().join(file), value.to_string()).expect("written");
    };
    // Sets the type with the largest depth that is accepted.
    let set_deepest = |name: &str,
                       depths: &mut dyn Iterator<Item = usize>,
                       definition: &dyn Fn(usize) -> Value| {
        for (refusals, depth) in depths.enumerate() {
            write("type.json", &definition(depth));
            let set = ["record-type", "set", name, "--from", "type.json"];
            match minidlt(&cluster, "admin", &set) {
                (0, _) => {
                    return assert!(
                        refusals > 0,
                        "{name}: a deeper one than {depth} may be allowed"
                    );
                }
                (_, said) => {
                    assert!(said.contains("nested") || said.contains("within each other"), "{said}")
                }
            }
        }
        panic!("{name}: no depth is accepted");
    };

    set_deepest(
        "schema",
        &mut (120..=128).rev(),
        &|depth| json!({"key": ["id"], "schema": chain_of_schemas(depth)}),
    );
    write("fits.json", &json!({"id": "A", "value": 1}));
    write("misfit.json", &json!({"id": "B", "value": "one"}));
    expect(&cluster, "trader", "submit fits.json --type schema", 0, &["1 new"]);
    expect(&cluster, "trader", "submit misfit.json --type schema", 2, &["value"]);

    let schema = json!({"properties": {"id": {"type": "string"}, "value": {"type": "integer"}}});
    set_deepest("check", &mut (40..=48).rev(), &|depth| {
        let rule = format!("{}self.value > 0{}", "(".repeat(depth), ")".repeat(depth));
        json!({"key": ["id"], "schema": schema, "checks": [{"rule": rule}]})
    });
    expect(&cluster, "trader", "submit fits.json --type check", 0, &["1 new"]);

    set_deepest("sum", &mut (40..=48).rev(), &|depth| {
        let rule = format!("self.value{} > 0", " + 1".repeat(depth));
        json!({"key": ["id"], "schema": schema, "checks": [{"rule": rule}]})
    });
    expect(&cluster, "trader", "submit fits.json --type sum", 0, &["1 new"]);

    let nested = |depth| (0..depth).fold(json!(1), |inner, _| json!({"in": inner}));
    write("deep.json", &nested(31));
    write("deeper.json", &nested(32));
    expect(&cluster, "trader", "submit deep.json --wait", 0, &["1 committed"]);
    expect(&cluster, "trader", "submit deeper.json --wait", 2, &["32"]);
}

/// The field `value` must be an integer, which the last of this many references says.
fn chain_of_schemas(length: usize) -> Value {
    let mut schema =
        json!({"properties": {"id": {"type": "string"}, "value": {"$ref": "#/$defs/0"}}});
    for at in 0..length {
        schema["$defs"][at.to_string()] =
            json!({"anyOf": [{"$ref": format!("#/$defs/{}", at + 1)}]});
    }
    schema["$defs"][length.to_string()] = json!({"type": "integer"});
    schema
}

/// With full consent, a single result that differs stops the network.
#[test]
#[ignore = "long: needs both builds"]
fn network_of_both_builds_agrees() {
    let other = target().join(if is_optimised() { "debug/minidlt" } else { "release/minidlt" });
    let version = |program: &Path| run(Command::new(program).arg("--version"));
    assert_ne!(version(&other), version(&binary()), "run integration/test.sh long builds");

    let mut cluster = Cluster::init(4, Mode::FullConsent);
    for (node, program) in [&binary(), &other, &binary(), &other].into_iter().enumerate() {
        cluster.start_node_of(node, program);
    }
    (0..4).for_each(|node| cluster.wait_ready(node));

    let load = Load::start(&cluster, Plan::default());
    use_records_with_a_key(&cluster);
    deploy(&cluster, "registry", &fs::read(built().join("registry.wasm")).expect("it was built"));
    let document = json!({"hash": "1".repeat(64), "title": "a document"}).to_string();
    done(&cluster, "trader", &["contract", "invoke", "registry", "register", &document]);
    until("the clients get answers", || load.known() >= 500);

    let memory = load.finish();
    checker::check(&mut cluster, &memory);
}

/// A workspace with our launch script, and a program that only prints a word and its build.
struct Workspace(tempfile::TempDir);

impl Workspace {
    fn new() -> Self {
        let workspace =
            Self(tempfile::Builder::new().prefix("with space").tempdir().expect("a directory"));
        for folder in ["node", "src"] {
            fs::create_dir(workspace.path(folder)).expect("a directory");
        }
        for script in ["node/launch.sh", "node/setup.sh"] {
            fs::copy(root().join(script), workspace.path(script)).expect("copied");
        }
        fs::write(workspace.path("Cargo.toml"), "[package]\nname = 'minidlt'\nedition = '2024'\n")
            .expect("written");
        workspace.edit("first");
        workspace.shell("cargo generate-lockfile --offline");
        workspace
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn edit(&self, word: &str) {
        let source = format!(
            r#"fn main() {{ println!("{word}, optimised: {{}}", !cfg!(debug_assertions)); }}"#
        );
        fs::write(self.path("src/main.rs"), source).expect("written");
    }

    fn shell(&self, line: &str) -> String {
        let mut bash = Command::new("bash");
        bash.args(["-euc", line]).current_dir(&self.0).env("CARGO_TARGET_DIR", self.path("target"));
        run(bash.env_remove("RUSTC_WRAPPER"))
    }
}

#[test]
fn launch_script_runs_a_current_program_of_the_chosen_build() {
    let workspace = Workspace::new();
    assert_eq!(workspace.shell("node/launch.sh 4"), "first, optimised: false\n");

    workspace.edit("second");
    assert_eq!(workspace.shell("node/launch.sh 4 --release"), "second, optimised: true\n");
    assert_eq!(workspace.shell("node/launch.sh 4"), "second, optimised: false\n");
}
