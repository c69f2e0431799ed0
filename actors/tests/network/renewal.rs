//! Certificates and CAs that change while nodes run.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    pin::Pin,
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_actors::{
    messages::network::{Class, PeerState},
    metrics::{Certificate, Metrics},
    tls::{self, Credentials, Live, Renewal, RenewalOutcome},
};
use minidlt_config::tls::{ExpiryNotice, TlsFiles, Validity};
use minidlt_protocol::{
    message::{PoolContent, Recipient},
    registry::Organisation,
};
use openssl::{ssl::Ssl, x509::X509};
use tempfile::TempDir;
use tokio_openssl::SslStream;

use crate::{
    certificates::Ca,
    cluster::{Delivery, Network, gossip, identity, limits},
    raw::Raw,
};

fn validity(credentials: &Credentials) -> Option<Validity> {
    Some(Validity::of(&credentials.chain[0]).unwrap())
}

fn serial(certificate: Option<X509>) -> String {
    certificate.unwrap().serial_number().to_bn().unwrap().to_string()
}

#[actix_rt::test]
async fn renewed_certificate_is_shown_on_new_connections() {
    let mut network = Network::new(3);
    let mut zero = network.start(0, limits()).await;
    let mut one = network.start(1, limits()).await;
    let mut two = network.start(2, limits()).await;
    zero.hear_change(1, true).await;
    two.hear_change(1, true).await;
    let before = zero.view(1).await.certificate;
    let renewed = network.cas[1].issue_for("node1", "Org1", 0..90);
    one.tls.renew(renewed.clone()).unwrap();

    // Node 1 dials node 2 again, and later node 0 dials node 1.
    two.close().await;
    one.hear_change(2, false).await;
    let mut two = network.start(2, limits()).await;
    two.hear_change(1, true).await;
    assert_eq!(two.view(1).await.certificate, validity(&renewed));
    one.sign_message(Recipient::One(identity(0)), Class::Transactions, gossip(b"a")).await;
    let expected = Delivery::Pool(identity(1), PoolContent::Gossip(vec![b"a".to_vec().into()]));
    let heard = zero
        .hear(|heard| *heard == expected || *heard == Delivery::Changed(identity(1), false))
        .await;
    assert_eq!(heard, expected, "the session went on");
    assert_eq!(zero.view(1).await.certificate, before, "it still is the one of its handshake");
    zero.close().await;
    let mut zero = network.start(0, limits()).await;
    zero.hear_change(1, true).await;
    assert_eq!(zero.view(1).await.certificate, validity(&renewed));
    let gauge = |metrics: &Metrics, certificate| {
        metrics.certificate_expires_seconds.get_or_create(&Certificate { certificate }).get()
    };
    assert_eq!(Some(gauge(&one.metrics, "own")), validity(&renewed).map(Validity::seconds));
    zero.hear_change(2, true).await;
    let first =
        [zero.view(1).await, zero.view(2).await].iter().filter_map(|peer| peer.certificate).min();
    assert_eq!(Some(gauge(&zero.metrics, "peer")), first.map(Validity::seconds));
}

#[actix_rt::test]
async fn expired_certificate_is_refused_until_it_is_renewed() {
    let mut network = Network::new(3);
    let mut one = network.start(1, limits()).await;
    one.tls.renew(network.cas[1].issue_for("node1", "Org1", -9..-1)).unwrap();
    let mut zero = network.start(0, limits()).await;
    let mut two = network.start(2, limits()).await;
    // Node 0 dials node 1, and node 1 dials node 2.
    for node in [&zero, &two] {
        node.refused_connection("untrusted-certificate").await;
    }
    let view = zero.view(1).await;
    let expected =
        "the certificate for node1@Org1 that it shows was refused: certificate has expired";
    assert_eq!((view.state, view.last_error.as_deref()), (PeerState::Disconnected, Some(expected)));
    one.tls.renew(network.credentials(1)).unwrap();
    for node in [&mut zero, &mut two] {
        node.hear_change(1, true).await;
    }
    one.hear_change(0, true).await;
}

#[actix_rt::test]
async fn replaced_ca_is_trusted_until_the_overlap_ends() {
    let mut network = Network::new(2);
    let mut one = network.start(1, limits()).await;
    let mut organisations = network.genesis.organisations.clone();
    // Both CAs have the same subject, and nothing in a certificate tells which of them signed it.
    let next = Ca::new("Org0");
    let replaced = Organisation {
        former_ca: Some(organisations[0].ca.clone()),
        ca: next.pem(),
        ..organisations[0].clone()
    };
    organisations[0] = replaced.clone();
    one.tls.set_authority(&organisations).unwrap();
    for ca in [&network.cas[0], &next] {
        let session = Raw::join_by(&network, 0, &ca.issue("node0", "Org0"), 1).await;
        one.hear_change(0, true).await;
        drop(session);
        one.hear_change(0, false).await;
    }
    let refused = |credentials: Credentials| {
        let address = network.address(1).to_owned();
        let authority = network.authority();
        let id = network.id();
        async move { Raw::connect(&address, &credentials, &authority, id).await.closed().await }
    };
    refused(Ca::new("Org0").issue("node0", "Org0")).await;
    one.refused_connection("untrusted-certificate").await;
    organisations[0] = Organisation { former_ca: None, ..replaced };
    one.tls.set_authority(&organisations).unwrap();
    refused(network.cas[0].issue("node0", "Org0")).await;
    crate::cluster::counted(&one.metrics.connections_refused, "untrusted-certificate", 2).await;
    // An invalid CA of one organisation does not affect the CAs of others.
    organisations[1].ca = organisations[0].ca.clone();
    organisations.reverse();
    one.tls.set_authority(&organisations).unwrap();
    let _session = Raw::join_by(&network, 0, &next.issue("node0", "Org0"), 1).await;
    one.hear_change(0, true).await;
}

/// Connects like a client of the API, with or without the server's name in the first message.
/// Returns the serial number of the server's certificate, and the protocol that was chosen.
async fn call(
    tls: &Arc<Live>,
    acceptor: &openssl::ssl::SslAcceptor,
    network: &Network,
    name: bool,
) -> (String, Vec<u8>) {
    let (near, far) = tokio::io::duplex(1 << 16);
    let trader = network.cas[0].issue("trader", "Org0");
    let mut client = Ssl::new(&tls::peer_context(&trader, &tls.now().authority).unwrap()).unwrap();
    client.set_alpn_protos(b"\x02h2\x08http/1.1").unwrap();
    if name {
        client.set_hostname("localhost").unwrap();
    }
    let mut client = SslStream::new(client, near).unwrap();
    let mut server = SslStream::new(Ssl::new(acceptor.context()).unwrap(), far).unwrap();
    let (connected, accepted) =
        tokio::join!(Pin::new(&mut client).connect(), Pin::new(&mut server).accept());
    connected.and(accepted).unwrap();
    assert_eq!(tls.now().authority.identify(server.ssl()).unwrap().to_string(), "trader@Org0");
    (
        serial(client.ssl().peer_certificate()),
        client.ssl().selected_alpn_protocol().unwrap().to_vec(),
    )
}

#[actix_rt::test]
async fn renewed_certificate_is_shown_by_the_api() {
    let network = Network::new(2);
    let live = network.tls(1, Arc::new(Metrics::new()));
    let acceptor = live.acceptor().unwrap().build();
    for _ in 0..2 {
        let renewed = network.credentials(1);
        live.renew(renewed.clone()).unwrap();
        let expected = (serial(Some(renewed.chain[0].clone())), b"http/1.1".to_vec());
        for name in [true, false] {
            assert_eq!(
                call(&live, &acceptor, &network, name).await,
                expected,
                "with a name: {name}"
            );
        }
    }
    // The trusted CAs change, too.
    let mut organisations = network.genesis.organisations.clone();
    organisations[0].ca = Ca::new("Org0").pem();
    live.set_authority(&organisations).unwrap();
    let (near, far) = tokio::io::duplex(1 << 16);
    let trader =
        tls::peer_context(&network.cas[0].issue("trader", "Org0"), &network.authority()).unwrap();
    let mut client = SslStream::new(Ssl::new(&trader).unwrap(), near).unwrap();
    let mut server = SslStream::new(Ssl::new(acceptor.context()).unwrap(), far).unwrap();
    let (_, accepted) =
        tokio::join!(Pin::new(&mut client).connect(), Pin::new(&mut server).accept());
    assert!(accepted.is_err());
}

#[test]
fn expiring_certificate_is_logged_once_a_day() {
    let network = Network::new(2);
    let live = network.tls(1, Arc::new(Metrics::new()));
    let files = Files::new();
    let mut renewal = Renewal::new(files.files.clone(), live.clone());
    let start = Instant::now();
    let mut said = |hours: u64, until: i64| {
        live.renew(network.cas[1].issue_for("node1", "Org1", -9..until)).unwrap();
        let said = renewal.say(start + Duration::from_secs(hours * 3_600));
        said.contains(&"own")
    };
    assert!(
        !said(0, 90) && said(1, 10) && !said(2, 10) && !said(24, 9) && said(25, 9),
        "once a day"
    );
    assert!(said(26, -1) && !said(27, -1) && said(50, -1), "an error at once");
    assert!(!said(51, 90) && said(52, 10), "renewed, it begins anew");
}

/// The files of a node's certificate.
struct Files {
    directory: TempDir,
    files: TlsFiles,
}

impl Files {
    fn new() -> Self {
        let directory = TempDir::new().unwrap();
        let [certificate, key] = ["tls.crt", "tls.key"].map(|name| directory.path().join(name));
        let files = TlsFiles {
            identity: identity(1),
            directory: directory.path().to_owned(),
            certificate,
            key,
        };
        Self { directory, files }
    }

    fn write(&self, Credentials { chain, key }: &Credentials) {
        fs::write(&self.files.certificate, chain[0].to_pem().unwrap()).unwrap();
        fs::write(&self.files.key, key.private_key_to_pem_pkcs8().unwrap()).unwrap();
        fs::set_permissions(&self.files.key, fs::Permissions::from_mode(0o600)).unwrap();
    }
}

#[test]
fn renewed_certificate_is_used_only_if_it_is_valid() {
    let network = Network::new(2);
    let live = network.tls(1, Arc::new(Metrics::new()));
    let files = Files::new();
    let mut renewal = Renewal::new(files.files.clone(), live.clone());
    let shown = || live.now().certificate().map(|own| own.to_der().unwrap());
    let first = network.credentials(1);
    files.write(&first);
    assert_eq!(
        (renewal.look(false), renewal.look(true)),
        (RenewalOutcome::Renewed, RenewalOutcome::Same)
    );
    let in_use = shown();
    assert_eq!(in_use, Some(first.chain[0].to_der().unwrap()));

    let mixed = Credentials { key: network.credentials(1).key, ..network.credentials(1) };
    let ca = &network.cas[1];
    let cases = [
        (mixed, "is not the key of the certificate"),
        (ca.issue_for("node1", "Org1", -9..-1), "expired on "),
        (ca.issue_for("node1", "Org1", 2..9), "is not valid before "),
        (ca.issue("node2", "Org1"), "names the subject "),
        (
            network.cas[0].issue("node1", "Org1"),
            "the CA of Org1 does not vouch for the certificate of node1@Org1",
        ),
    ];
    for (credentials, expected) in cases {
        files.write(&credentials);
        let RenewalOutcome::Refused(why) = renewal.look(false) else {
            panic!("refused: {expected}")
        };
        assert!(
            why.contains(expected) && why.contains(files.directory.path().to_str().unwrap()),
            "{why}"
        );
        assert_eq!(shown(), in_use, "the old one stays: {why}");
    }
    fs::remove_file(&files.files.certificate).unwrap();
    assert!(matches!(
        renewal.look(false),
        RenewalOutcome::Refused(why) if why.contains("cannot be read")
    ));

    // A certificate that was refused is used when the ledger has its CA.
    let next = Ca::new("Org1");
    files.write(&next.issue("node1", "Org1"));
    assert!(matches!(renewal.look(false), RenewalOutcome::Refused(_)));
    let mut organisations = network.genesis.organisations.clone();
    organisations[1].former_ca = Some(std::mem::replace(&mut organisations[1].ca, next.pem()));
    live.set_authority(&organisations).unwrap();
    assert_eq!(renewal.look(false), RenewalOutcome::Renewed);

    // It is also used if the certificate in use is invalid: a node that nobody connects with cannot
    // learn of a new CA.
    let unheard = Ca::new("Org1");
    files.write(&unheard.issue("node1", "Org1"));
    assert!(matches!(renewal.look(false), RenewalOutcome::Refused(_)));
    organisations[1].ca = organisations[1].former_ca.take().unwrap();
    live.set_authority(&organisations).unwrap();
    assert_eq!(renewal.look(false), RenewalOutcome::Renewed);
}

#[test]
fn expiring_certificate_is_logged_with_the_command_to_renew_it() {
    let network = Network::new(2);
    let live = network.tls(1, Arc::new(Metrics::new()));
    let files = Files::new();
    let renewal = Renewal::new(files.files.clone(), live.clone());
    let of = |which: &str| {
        renewal.lapses().into_iter().find_map(|(found, lapse)| (found == which).then_some(lapse))
    };
    live.renew(network.cas[1].issue_for("node1", "Org1", 0..90)).unwrap();
    assert_eq!(of("own"), None);
    let command = format!("minidlt renew {} --ca ", files.directory.path().display());
    live.renew(network.cas[1].issue_for("node1", "Org1", 0..10)).unwrap();
    let Some(ExpiryNotice::Soon(said)) = of("own") else { panic!("a warning") };
    assert!(said.contains("tls.crt runs out in ") && said.contains(&command), "{said}");
    live.renew(network.cas[1].issue_for("node1", "Org1", -9..-1)).unwrap();
    let Some(ExpiryNotice::Over(said)) = of("own") else { panic!("an error") };
    assert!(
        said.contains("has run out: no node and no client connects") && said.contains(&command),
        "{said}"
    );
    assert_eq!(of("issuer"), None, "its CA is the right one");
    live.renew(network.cas[0].issue("node1", "Org1")).unwrap();
    let Some(ExpiryNotice::Soon(said)) = of("issuer") else {
        panic!("a warning: the ledger may be old")
    };
    assert!(said.contains("by the ledger as this node has it"), "{said}");
    live.set_turned_away(true);
    let Some(ExpiryNotice::Over(said)) = of("issuer") else { panic!("an error") };
    assert!(said.contains("the CA of Org1 does not vouch for"), "{said}");
    // The CAs of these tests are valid for one day.
    assert!(matches!(
        of("ca"),
        Some(ExpiryNotice::Soon(said))
            if said.starts_with("the CA of Org1 runs out in ")
    ));
    assert_eq!(of("former_ca"), None);
}

/// Its ledger still trusts the CA before, and nobody gives it a newer one.
#[test]
fn node_that_others_turn_away_uses_a_certificate_of_a_ca_that_it_does_not_know() {
    let network = Network::new(2);
    let live = network.tls(1, Arc::new(Metrics::new()));
    let files = Files::new();
    let mut renewal = Renewal::new(files.files.clone(), live.clone());
    files.write(&network.cas[0].issue("node1", "Org1"));
    assert!(matches!(renewal.look(false), RenewalOutcome::Refused(_)));
    live.set_turned_away(true);
    assert_eq!(renewal.look(false), RenewalOutcome::Renewed);
}

/// The directory that `minidlt init` made still has the CA before. A certificate that it issues
/// would be refused.
#[test]
fn renewal_names_no_directory_of_a_ca_that_was_replaced() {
    let network = Network::new(2);
    let live = network.tls(1, Arc::new(Metrics::new()));
    let mut files = Files::new();
    let above = files.directory.path().to_owned();
    let directory = files.directory.path().join("organisations/Org1");
    files.files.directory = above.join("node1");
    fs::create_dir_all(&directory).unwrap();
    fs::write(directory.join("ca.crt"), network.cas[1].pem()).unwrap();
    fs::write(directory.join("ca.key"), "a key").unwrap();
    let renewal = Renewal::new(files.files.clone(), live.clone());
    live.renew(network.cas[1].issue_for("node1", "Org1", 0..10)).unwrap();
    let said = || {
        renewal
            .lapses()
            .into_iter()
            .find(|(which, _)| *which == "own")
            .map(|(_, lapse)| format!("{lapse:?}"))
    };
    let directory = directory.display().to_string();
    let before = said().unwrap();
    assert!(before.contains(&format!("--ca {directory}")), "{before}");

    let next = Ca::new("Org1");
    let mut organisations = network.genesis.organisations.clone();
    organisations[1].former_ca = Some(std::mem::replace(&mut organisations[1].ca, next.pem()));
    live.set_authority(&organisations).unwrap();
    let after = said().unwrap();
    assert!(
        !after.contains(&directory) && after.contains("the CA that the ledger has for Org1"),
        "{after}"
    );
}
