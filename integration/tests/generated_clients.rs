//! Clients generated from the API's OpenAPI description by common tools. They use a node with a
//! user's certificate.

use std::{
    env, fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
    thread,
};

use minidlt_integration::{Cluster, Mode, root, run};

use crate::websocket::python;

/// Directory of the npm packages in `clients/package.json`.
pub fn node_modules() -> PathBuf {
    let path = env::var_os("TEST_NODE_MODULES");
    path.expect("TEST_NODE_MODULES names packages of npm; integration/test.sh installs them").into()
}

/// Runs a client with the URL of a node, the CA certificate and the user's directory. Returns its
/// output.
fn drive(client: &mut Command, cluster: &Cluster) -> String {
    run(client
        .arg(cluster.api(0))
        .arg(cluster.network().join("ca.crt"))
        .arg(cluster.user("trader")))
}

/// Generates the Python client with openapi-python-client, which must accept the whole description
/// without a warning. Then runs it.
fn by_python(cluster: &Cluster, description: &Path) -> String {
    let directory = cluster.directory.path().join("python");
    let clients = root().join("integration/clients");
    fs::create_dir(&directory).expect("a new directory");
    let words = [
        "-m",
        "openapi_python_client",
        "generate",
        "--meta",
        "none",
        "--fail-on-warning",
        "--config",
    ];
    let mut generate = Command::new(python());
    generate.args(words).arg(clients.join("generator.yaml")).arg("--path").arg(description);
    run(generate.arg("--output-path").arg(directory.join("minidlt_client")));
    drive(
        Command::new(python()).arg(clients.join("client.py")).env("PYTHONPATH", &directory),
        cluster,
    )
}

/// Generates types with openapi-typescript, compiles the client against them, and runs it with
/// openapi-fetch.
fn by_typescript(cluster: &Cluster, description: &Path) -> String {
    let directory = cluster.directory.path().join("typescript");
    let clients = root().join("integration/clients");
    fs::create_dir(&directory).expect("a new directory");
    for name in ["client.ts", "package.json", "tsconfig.json"] {
        fs::copy(clients.join(name), directory.join(name)).expect("copied");
    }
    symlink(node_modules(), directory.join("node_modules")).expect("linked");
    let node = |script: &str| {
        let mut command = Command::new("node");
        command.current_dir(&directory).arg(script);
        command
    };
    run(node("node_modules/openapi-typescript/bin/cli.js")
        .arg(description)
        .args(["--output", "api.ts"]));
    run(&mut node("node_modules/typescript/bin/tsc"));
    drive(&mut node("client.js"), cluster)
}

#[test]
#[ignore = "full"]
fn generated_clients_submit_and_find_records_and_read_errors() {
    let cluster = Cluster::start(1, Mode::Bft);
    let (status, text) = cluster.request(0, "trader", "/v1/openapi.json", &[]);
    assert_eq!(status, 200, "{text}");
    let description = cluster.directory.path().join("openapi.json");
    fs::write(&description, text).expect("written");
    run(Command::new(python()).args(["-m", "openapi_spec_validator"]).arg(&description));

    let cluster = &cluster;
    let description = &description;
    let ids = thread::scope(|scope| {
        let python = scope.spawn(|| by_python(cluster, description));
        let typescript = scope.spawn(|| by_typescript(cluster, description));
        [("python", python), ("typescript", typescript)]
            .map(|(by, client)| (by, client.join().expect("it ends well")))
    });
    for (by, id) in ids {
        let found = cluster.get(0, &format!("/v1/transactions/{}", id.trim()));
        assert_eq!(found["transaction"]["operation"]["record"]["contents"][0]["by"], by, "{found}");
    }
}
