//! Commands, webhooks and a node's requests to its sign-in provider go through the proxy that
//! `HTTPS_PROXY` names.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_integration::{
    Cluster, Foreground, Mode, PATIENCE, free_base_port, output_within, program, run,
};
use serde_json::json;

use crate::webhooks::{Receiver, SECRETS};

/// Only the proxy knows where this is (RFC 6761), so whatever arrives there came through it.
const HOST: &str = "node.invalid";

fn write(cluster: &Cluster, name: &str, text: &str) {
    let path = cluster.directory.path().join(name);
    fs::write(&path, text).expect("written");
    fs::set_permissions(path, fs::Permissions::from_mode(0o600)).expect("private");
}

fn start(cluster: &Cluster, words: &str, ready: &str) -> Foreground {
    let mut command = Command::new("env");
    command.args(words.split(' ')).current_dir(&cluster.directory);
    let mut server = Foreground::start(command);
    server.wait_for(ready, PATIENCE);
    server
}

fn start_proxy(cluster: &Cluster, port: u16) -> Foreground {
    write(cluster, "hosts", &format!("127.0.0.1 {HOST} another.invalid\n"));
    write(cluster, "proxy.conf", &format!("Listen 127.0.0.1\nPort {port}\nBasicAuth ann secret\n"));
    let words = "LD_PRELOAD=libnss_wrapper.so NSS_WRAPPER_HOSTS=hosts tinyproxy -d -c proxy.conf";
    start(cluster, words, "Accepting connections")
}

/// Serves a provider's metadata and keys, with the node's certificate.
fn start_provider(cluster: &Cluster, port: u16) -> Foreground {
    let issuer = format!("https://{HOST}:{port}");
    let metadata = json!({
        "issuer": issuer,
        "authorization_endpoint": format!("{issuer}/auth"),
        "jwks_uri": format!("{issuer}/keys"),
        "response_types_supported": ["code"], "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["RS256"],
    });
    fs::create_dir(cluster.directory.path().join(".well-known")).expect("a directory");
    for (path, body) in
        [(".well-known/openid-configuration", metadata), ("keys", json!({"keys": []}))]
    {
        write(
            cluster,
            path,
            &format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.to_string().len()),
        );
    }
    let identity = "-cert network/node0/tls.crt -key network/node0/tls.key";
    start(cluster, &format!("openssl s_server -HTTP -accept 127.0.0.1:{port} {identity}"), "ACCEPT")
}

/// Gives the node a certificate that also names [`HOST`].
fn certify(cluster: &Cluster) {
    let words = format!(
        "req -x509 -CA organisations/Org01/ca.crt -CAkey organisations/Org01/ca.key -days 90 \
         -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /O=Org01/CN=node0 -addext \
         basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth -addext \
         subjectAltName=DNS:{HOST},IP:127.0.0.1 -keyout node0/tls.key -out node0/tls.crt"
    );
    run(Command::new("openssl").args(words.split(' ')).current_dir(cluster.network()));
}

fn assert_webhook_arrives(cluster: &Cluster, mut minidlt: Command) {
    let mut receiver = Receiver::in_javascript(cluster);
    let url = format!("https://{HOST}:{}/", receiver.port);
    let erp = json!({
        "url": url,
        "secrets": "erp.secret",
        "headers": "erp.headers",
        "events": [{"event": "record"}],
    });
    write(cluster, "hooks.yaml", &json!({"receivers": {"erp": erp}}).to_string());
    write(cluster, "erp.secret", SECRETS[1]);
    write(cluster, "erp.headers", "Authorization: Bearer 4711\n");
    minidlt
        .args(["deliver", "--config", "hooks.yaml", "--as", "network/users/trader"])
        .current_dir(&cluster.directory);
    let _sender = Foreground::start(minidlt);
    let headers = &receiver.next()["headers"];
    assert_eq!(headers["authorization"], "Bearer 4711");
    assert_eq!(headers["user-agent"], concat!("minidlt/", env!("CARGO_PKG_VERSION")));
    assert!(headers["proxy-authorization"].is_null());
}

#[test]
#[ignore = "full"]
fn commands_webhooks_and_sign_in_go_through_the_proxy() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let port = free_base_port(1);
    let provider = port + 1;
    let sign_in = port + 2;
    certify(&cluster);
    let _servers = (start_proxy(&cluster, port), start_provider(&cluster, provider));
    let variable = |password: &str| format!("HTTPS_PROXY=http://ann:{password}@127.0.0.1:{port}");
    let trust =
        format!("SSL_CERT_FILE={}", cluster.network().join("organisations/Org01/ca.crt").display());
    let environment = ["env", "no_proxy=other.invalid", &variable("secret"), &trust];
    let settings = format!("{{issuer: 'https://{HOST}:{provider}', client: minidlt}}");
    cluster.configure(
        0,
        &format!("sign_in: {{address: '127.0.0.1:{sign_in}', provider: {settings}}}\n"),
    );
    cluster.start_node_by(0, &environment);
    cluster.wait_ready(0);

    let url = format!("http://localhost:{sign_in}/v1/sign-in/provider");
    let answer = run(Command::new("curl").args(["--silent", "--include", "--noproxy", "*", &url]));
    assert!(answer.contains(&format!("location: https://{HOST}:{provider}/auth?")), "{answer}");

    let minidlt = |password: &str, host: &str, words: &[&str]| {
        let mut command = program(&["env", "no_proxy=other.invalid", &variable(password)]);
        command
            .args(words)
            .args(["--as", "network/users/trader", "--node"])
            .current_dir(&cluster.directory);
        let output =
            output_within(command.arg(format!("https://{host}:{}", cluster.api_port(0))), PATIENCE);
        (
            output.status.code(),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    };
    write(&cluster, "one.json", r#"{"lot": 7}"#);
    let (code, said) = minidlt("s%65cret", HOST, &["submit", "--blocks", "one.json"]);
    assert!(
        code == Some(0) && said.contains("node0@Org01") && said.contains("1 committed"),
        "{said}"
    );
    assert_webhook_arrives(&cluster, program(&environment));

    assert_eq!(
        minidlt("guessed", "127.0.0.1", &["status"]).0,
        Some(0),
        "this machine is reached directly"
    );

    let (code, said) = minidlt("secret", "another.invalid", &["status"]);
    assert!(
        code == Some(1) && said.contains("is not trusted"),
        "the proxy cannot lead elsewhere: {said}"
    );

    let (code, said) = minidlt("guessed", HOST, &["status"]);
    assert!(
        code == Some(1)
            && said.contains(&format!("the proxy 127.0.0.1:{port} (HTTPS_PROXY): it requires")),
        "{said}"
    );
    assert!(!said.contains("guessed") && !said.contains(&STANDARD.encode("ann:guessed")), "{said}");
}
