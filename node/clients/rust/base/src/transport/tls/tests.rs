//! Servers with different certificates, and whether a user of Org01 trusts them.

use std::{fs, os::unix::net::UnixStream, thread};

use actix_web::{App, HttpResponse, HttpServer, web};
use minidlt_config::{
    certificates::{Authority as Issuer, Credential, Purpose as Use},
    user::{USER_FILE, UserFile},
};
use minidlt_protocol::registry::Organisation;

use super::*;
use crate::{
    mock_node::{World, acceptor_of, organisation},
    notices::Notices,
    session::Session,
    transport::node::{NodeClient, http_client},
};

/// A certificate for localhost that names `who`.
fn issue(issuer: &Issuer, who: &str) -> Credential {
    issuer.issue(&who.parse().unwrap(), &Use::Node { host: "localhost" }).unwrap()
}

/// As [`issue`], but not valid any more.
fn expired(issuer: &Issuer, who: &str) -> Credential {
    issuer.renew(issue(issuer, who).certificate(), true, 0).unwrap()
}

/// Connects to a server with this certificate. `host` is the host in the URL.
fn visit(tls: &Tls, host: &str, server: &Credential) -> Result<(), RejectedCertificate> {
    let url = format!("https://{host}:3401").parse().unwrap();
    let verdict = Verdict::default();
    let connector = tls.connector(&url, verdict.clone()).unwrap();
    let (near, far) = UnixStream::pair().unwrap();
    let acceptor = acceptor_of(server).build();
    let serving = thread::spawn(move || acceptor.accept(far).is_ok());
    let connected = connector.connect(host, near).is_ok();
    // The client may disconnect before the server has finished its handshake. Only the client's
    // view counts.
    let _maybe_cut_off = serving.join().unwrap();
    let distrust = verdict.take();
    assert_eq!(connected, distrust.is_none(), "{distrust:?}");
    distrust.map_or(Ok(()), Err)
}

#[test]
fn node_certificate_must_match_its_organisation_and_the_genesis() {
    let World { one, two, user, .. } = World::new();
    let tls = Tls::new(&user, None).unwrap();
    assert_eq!(visit(&tls, "localhost", &issue(&one, "node1@Org01")), Ok(()));
    for address in ["127.0.0.1", "[::1]", "[0:0:0:0:0:0:0:1]"] {
        assert_eq!(visit(&tls, address, &issue(&two, "node2@Org02")), Ok(()), "{address}");
    }

    let stranger = Issuer::new(one.organisation()).unwrap();
    let users_own = one.issue(&user.identity, &Use::User).unwrap();
    let cases = [
        (
            "another organisation's CA",
            issue(&two, "node1@Org01"),
            "localhost",
            "the CA of Org01 does not vouch for",
            Remedy::Report,
        ),
        (
            "another member's later node",
            issue(&two, "node9@Org02"),
            "localhost",
            "not a node in your genesis file",
            Remedy::LaterNode,
        ),
        (
            "a user as a server",
            issue(&one, "trader@Org01"),
            "localhost",
            "not a node in your genesis",
            Remedy::LaterNode,
        ),
        // Here the reason comes from OpenSSL, in words that differ between versions:
        ("a certificate for clients alone", users_own, "localhost", "", Remedy::LaterCa),
        ("an expired one", expired(&one, "node1@Org01"), "localhost", "", Remedy::Renewal),
        ("another host", issue(&one, "node1@Org01"), "example.org", "", Remedy::OtherHost),
        ("another address", issue(&one, "node1@Org01"), "127.0.0.2", "", Remedy::OtherHost),
        (
            "another IPv6 address",
            issue(&one, "node1@Org01"),
            "[2001:db8::7]",
            "",
            Remedy::OtherHost,
        ),
        ("a stranger's CA", issue(&stranger, "node1@Org01"), "localhost", "", Remedy::LaterCa),
    ];
    for (what, server, host, reason, remedy) in cases {
        let RejectedCertificate { subject, reason: found, remedy: advised } =
            visit(&tls, host, &server).expect_err(what);
        assert!(!found.is_empty() && found.contains(reason), "{what}: {found}");
        assert_eq!(advised, remedy, "{what}");
        assert!(
            subject.contains(if what.contains("later") { "Org02" } else { "Org01" }),
            "{what}: {subject}"
        );
    }

    assert_eq!(
        visit(&tls, "localhost", &issue(&one, "node9@Org01")),
        Ok(()),
        "a second node of its own"
    );
    let with_its_ca = UserSettings { later: [two.organisation().clone()].into(), ..user };
    let tls = Tls::new(&with_its_ca, None).unwrap();
    assert_eq!(visit(&tls, "localhost", &issue(&two, "node9@Org02")), Ok(()), "as the remedy says");
}

#[test]
fn both_cas_are_trusted_while_an_organisation_replaces_one() {
    let World { one, user, .. } = World::new();
    let next = Issuer::new(one.organisation()).unwrap();
    let overlap = Organisation { former_ca: Some(organisation(&one).ca), ..organisation(&next) };
    let authority = Arc::new(Authority::new(&[overlap]).unwrap());
    let tls = Tls::new(&UserSettings { authority, ..user }, None).unwrap();
    for issuer in [&one, &next] {
        assert_eq!(visit(&tls, "localhost", &issue(issuer, "node1@Org01")), Ok(()));
        visit(&tls, "example.org", &issue(issuer, "node1@Org01")).unwrap_err();
    }
    let stranger = Issuer::new(one.organisation()).unwrap();
    visit(&tls, "localhost", &issue(&stranger, "node1@Org01")).unwrap_err();
}

#[test]
fn ca_file_replaces_the_cas_of_the_genesis() {
    let World { one, two, user, directory } = World::new();
    let path = directory.path().join("ca.pem");
    fs::write(&path, two.certificate_pem().unwrap()).unwrap();
    let tls = Tls::new(&user, Some(path.as_path())).unwrap();
    assert_eq!(visit(&tls, "localhost", &issue(&two, "gateway@Org01")), Ok(()));
    visit(&tls, "localhost", &issue(&one, "node1@Org01")).unwrap_err();
    assert_eq!(visit(&tls, "[::1]", &issue(&two, "gateway@Org01")), Ok(()));
    for host in ["example.org", "[2001:db8::7]"] {
        visit(&tls, host, &issue(&two, "node2@Org02")).unwrap_err();
    }

    fs::write(&path, "no certificate").unwrap();
    assert!(matches!(Tls::new(&user, Some(path.as_path())), Err(ClientError::Content { .. })));
}

/// Starts a server with this certificate, and returns its URL.
fn serve(certificate: &Credential, answer: &'static str) -> String {
    let app = move || App::new().default_service(web::to(move || async move { answer }));
    let server = HttpServer::new(app)
        .workers(1)
        .disable_signals()
        .bind_openssl("127.0.0.1:0", acceptor_of(certificate));
    let server = server.unwrap();
    let url = format!("https://127.0.0.1:{}", server.addrs()[0].port());
    actix_rt::spawn(server.run());
    url
}

/// Whether a user who gives these CAs with `--ca` would send a private record of `holder` to a
/// server with this certificate. The server answers all the same, as an impostor would, and proves
/// nothing.
fn is_holder(world: &World, given: &[&Issuer], server: &Credential, holder: &str) -> bool {
    let ca = world.directory.path().join("ca.pem");
    fs::write(
        &ca,
        given.iter().flat_map(|issuer| issuer.certificate_pem().unwrap()).collect::<Vec<u8>>(),
    )
    .unwrap();
    is_holder_with(world, Some(&ca), server, holder)
}

fn is_holder_with(world: &World, ca: Option<&Path>, server: &Credential, holder: &str) -> bool {
    actix_rt::System::new().block_on(async {
        let url = [serve(server, "{}")];
        let session =
            || Session::open(world.directory.path(), ca, &url, Notices::default()).unwrap();
        let holders = [holder.parse().unwrap()];
        let mut asked = session();
        asked.nodes[0].raw_status().await.expect("it is trusted for all else");
        let is_kept = asked.only_of(&holders).await.is_ok();
        // A server that answers only later is judged in its handshake.
        let late = session().nodes.remove(0);
        assert_eq!(late.accept_only(&holders), None);
        assert_eq!(late.raw_status().await.is_ok(), is_kept);
        is_kept
    })
}

#[test]
fn node_is_a_holder_only_under_the_ca_of_its_own_organisation() {
    let world = World::new();
    let [next, joined] =
        ["Org01", "Org05"].map(|name| Issuer::new(&name.parse().unwrap()).unwrap());
    let one = &world.one;
    let two = &world.two;
    let cases = [
        ("the CA of the genesis", one, "node1@Org01", "Org01", true),
        ("that of another holder", two, "node2@Org02", "Org02", true),
        ("a later CA that only says so", &next, "node1@Org01", "Org01", false),
        ("the same, of an organisation that joined", &joined, "node5@Org05", "Org05", false),
        ("no holder", two, "node2@Org02", "Org01", false),
        ("another CA of the genesis", two, "node1@Org01", "Org01", false),
        ("another CA that only the file has", &joined, "node1@Org01", "Org01", false),
        ("a CA of the genesis, for one that joined", two, "node5@Org05", "Org05", false),
    ];
    for (what, issuer, node, holder, expected) in cases {
        assert_eq!(
            is_holder(&world, &[one, two, &next, &joined], &issue(issuer, node), holder),
            expected,
            "{what}"
        );
    }
}

#[test]
fn later_ca_needs_no_proof_only_if_it_issued_the_users_certificate() {
    let world = World::new();
    let later = Issuer::new(&"Org01".parse().unwrap()).unwrap();
    let write = |name: &str, content: Vec<u8>| {
        fs::write(world.directory.path().join(name), content).unwrap()
    };
    let file = UserFile::new(world.user.identity.clone(), world.user.nodes.clone());
    let file = UserFile { genesis: "genesis.yaml".into(), ca: Some("later.crt".into()), ..file };
    write(USER_FILE, yaml_serde::to_string(&file).unwrap().into_bytes());
    write("later.crt", later.certificate_pem().unwrap());
    let server = issue(&later, "node1@Org01");
    assert!(!is_holder_with(&world, None, &server, "Org01"));
    let renewed = later.issue(&world.user.identity, &Use::User).unwrap();
    write("tls.crt", renewed.certificate_pem().unwrap());
    write("tls.key", renewed.key_pem().unwrap());
    assert!(is_holder_with(&world, None, &server, "Org01"));
    assert!(is_holder(&world, &[&later], &server, "Org01"));
}

#[test]
fn contents_are_believed_only_from_the_own_node_that_gave_the_answer() {
    // It passes for a block, a page of blocks, and what a search has found.
    const ANSWER: &str = r#"{
        "content": [{"content": {"price": "secret"}, "attachments": ["secret"]}],
        "blocks": [{"content": [{"content": {"price": "secret"}}]}],
        "transactions": [{"transaction": {"content": {"price": "secret"}}}], "from": 1, "to": 1, "partial": false,
        "looked_at": 1
    }"#;
    let world = World::new();
    let later = Issuer::new(&"Org01".parse().unwrap()).unwrap();
    let ca = world.directory.path().join("ca.pem");
    fs::write(
        &ca,
        [&world.one, &world.two, &later].map(|issuer| issuer.certificate_pem().unwrap()).concat(),
    )
    .unwrap();
    let own = issue(&world.one, "node1@Org01");
    let others = [issue(&world.two, "node2@Org02"), issue(&later, "node1@Org01")];
    actix_rt::System::new().block_on(async {
        for (server, expected) in [(&own, true), (&others[0], false), (&others[1], false)] {
            // The user's own node is asked first, and fails.
            let urls = [serve(&own, "no JSON"), serve(server, ANSWER)];
            let nodes = Session::open(world.directory.path(), Some(&ca), &urls, Notices::default())
                .unwrap()
                .nodes;
            let second = nodes[1].clone();
            let node =
                nodes[0].clone().or_at(move || Box::pin(std::future::ready(Ok(second.clone()))));
            let told = [
                node.block::<serde_json::Value>("1").await.unwrap()["content"].to_string(),
                node.blocks(Default::default(), 1).await.unwrap().blocks[0].to_string(),
                node.find(&Default::default()).await.unwrap().transactions[0].to_string(),
            ];
            assert_eq!(told.map(|told| told.contains("secret")), [expected; 3]);
        }
    });
}

#[test]
fn refused_certificate_is_explained_in_each_error() {
    let World { two, user, .. } = World::new();
    let forged = issue(&two, "node1@Org01");
    let tls = Tls::new(&user, None).unwrap();
    actix_rt::System::new().block_on(async {
        let server = HttpServer::new(|| App::new().route("/", web::get().to(HttpResponse::Ok)));
        let server = server
            .workers(1)
            .disable_signals()
            .bind_openssl("127.0.0.1:0", acceptor_of(&forged))
            .unwrap();
        let url = format!("https://127.0.0.1:{}", server.addrs()[0].port());
        let at: NodeUrl = url.parse().unwrap();
        actix_rt::spawn(server.run());
        let verdict = Verdict::default();
        let to = at.clone();
        let seen = verdict.clone();
        let make = move || tls.connector(&to, seen).map(http_client);
        let node = NodeClient::new(at, make).with_verdict(verdict);
        for _ in 0..2 {
            let error = node.status().await.unwrap_err();
            assert!(
                !error.is_transient() && matches!(error, ClientError::Certificate { .. }),
                "{error:?}"
            );
            let line = error.to_string();
            assert!(
                line.starts_with(&format!("{url} is not trusted: its certificate, for [")),
                "{line}"
            );
            assert!(
                line.contains("node1") && line.contains("the CA of Org01 does not vouch for"),
                "{line}"
            );
            assert!(!line.contains("--ca"), "nobody is advised to trust it: {line}");
        }
    });
}

#[test]
fn ca_with_a_companys_name_makes_no_holder_without_a_proof() {
    let World { one, directory, .. } = World::new();
    let company = Issuer::new(&"Acme".parse().unwrap()).unwrap();
    fs::write(directory.path().join("ca.crt"), company.certificate_pem().unwrap()).unwrap();
    let settings = directory.path().join(USER_FILE);
    fs::write(&settings, fs::read_to_string(&settings).unwrap() + "ca: ca.crt\n").unwrap();
    let tls = Tls::new(&minidlt_config::user::load(&settings).unwrap(), None).unwrap();

    let verdict = Verdict::default();
    let connector =
        tls.connector(&"https://localhost:3401".parse().unwrap(), verdict.clone()).unwrap();
    let (near, far) = UnixStream::pair().unwrap();
    let acceptor = acceptor_of(&issue(&company, "node1@Org01")).build();
    let serving = thread::spawn(move || acceptor.accept(far).is_ok());
    let _connection = connector.connect("localhost", near).unwrap();
    assert!(serving.join().unwrap());
    assert_eq!(verdict.is_of(std::slice::from_ref(one.organisation())), Some(false));
    assert_eq!(verdict.node(), None);
}
