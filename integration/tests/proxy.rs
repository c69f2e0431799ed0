//! Commands reach nodes through the proxy that `HTTPS_PROXY` names.

use std::{
    fs,
    io::{self, BufRead as _, BufReader, Write as _},
    net::{Shutdown, TcpListener, TcpStream},
    process::Command,
    sync::mpsc::{Receiver, channel},
    thread,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_integration::{Cluster, Mode, PATIENCE, output_within, program, run};

/// Only the proxy knows where this is (RFC 6761).
const HOST: &str = "node.invalid";

/// Starts a proxy that connects `ann` with this port, whichever host she asks for. Returns its own port, and the first line
/// of each request.
fn proxy(node: u16) -> (u16, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let (port, (tell, told)) = (listener.local_addr().expect("an address").port(), channel());
    let authorised = format!("Proxy-Authorization: Basic {}", STANDARD.encode("ann:s@cret"));
    thread::spawn(move || {
        for mut client in listener.incoming().map_while(Result::ok) {
            let lines = BufReader::new(&client).lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            tell.send(head.first().cloned().unwrap_or_default()).expect("the test listens");
            if !head.contains(&authorised) {
                write!(client, "HTTP/1.1 407 {}\r\n\r\n", head.join(" ")).expect("sent");
                continue;
            }
            let server = TcpStream::connect(("127.0.0.1", node)).expect("the node");
            client.write_all(b"HTTP/1.1 200 Connection established\r\nVia: test\r\n\r\n").expect("sent");
            for ends in [[&client, &server], [&server, &client]] {
                let [mut from, mut to] = ends.map(|end| end.try_clone().expect("a second handle"));
                thread::spawn(move || io::copy(&mut from, &mut to).and_then(|_| to.shutdown(Shutdown::Write)));
            }
        }
    });
    (port, told)
}

/// Gives the node a certificate that also names [`HOST`].
fn certify(cluster: &Cluster) {
    let words = format!(
        "req -x509 -CA organisations/Org01/ca.crt -CAkey organisations/Org01/ca.key -days 90 -newkey ec -pkeyopt \
         ec_paramgen_curve:prime256v1 -nodes -subj /O=Org01/CN=node0 -addext basicConstraints=CA:FALSE -addext \
         extendedKeyUsage=serverAuth,clientAuth -addext subjectAltName=DNS:{HOST},IP:127.0.0.1 -keyout node0/tls.key -out \
         node0/tls.crt"
    );
    run(Command::new("openssl").args(words.split(' ')).current_dir(cluster.network()));
}

#[test]
fn requests_and_streams_go_through_the_proxy() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    certify(&cluster);
    cluster.start_all();
    let (port, asked) = proxy(cluster.api_port(0));
    let minidlt = |password: &str, host: &str, words: &[&str]| {
        let mut command = program(&[]);
        command.env("HTTPS_PROXY", format!("http://ann:{password}@127.0.0.1:{port}"));
        command.env_remove("no_proxy").env("NO_PROXY", "other.invalid").current_dir(cluster.directory.path());
        command.args(words).args(["--as", "network/users/trader", "--node"]);
        let output = output_within(command.arg(format!("https://{host}:{}", cluster.api_port(0))), PATIENCE);
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    fs::write(cluster.directory.path().join("one.json"), r#"{"lot": 7}"#).expect("written");
    let (code, said) = minidlt("s%40cret", HOST, &["submit", "--blocks", "one.json"]);
    assert!(code == Some(0) && said.contains("node0@Org01") && said.contains("1 committed"), "{said}");
    let requests: Vec<String> = asked.try_iter().collect();
    let expected = format!("CONNECT {HOST}:{} HTTP/1.1", cluster.api_port(0));
    assert!(requests.len() >= 2 && requests.iter().all(|request| *request == expected), "{requests:?}");

    assert_eq!(minidlt("s%40cret", "127.0.0.1", &["status"]).0, Some(0));
    assert_eq!(asked.try_iter().count(), 0, "this machine is reached directly");

    let (code, said) = minidlt("s%40cret", "another.invalid", &["status"]);
    assert!(code == Some(1) && said.contains("is not trusted"), "the proxy cannot lead elsewhere: {said}");

    let (code, said) = minidlt("guessed", HOST, &["status"]);
    assert!(
        code == Some(1) && said.contains(&format!("the proxy 127.0.0.1:{port} (HTTPS_PROXY): it asks for")),
        "{said}"
    );
    assert!(!said.contains("guessed") && !said.contains(&STANDARD.encode("ann:guessed")), "{said}");
}
