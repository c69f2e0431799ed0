//! Renews certificates of networks that `init` laid out.

use std::{
    fs,
    os::unix::fs::{MetadataExt, PermissionsExt, chown},
};

use minidlt_client::time::now;
use minidlt_config::{
    Flags,
    network::{Local, Network},
};
use minidlt_networks::layout::{Stop, lay_out};
use minidlt_protocol::vote::ConsensusMode;
use openssl::{
    asn1::Asn1Time,
    hash::MessageDigest,
    pkcs12::Pkcs12,
    pkey::PKey,
    x509::{X509Req, extension::ExtendedKeyUsage},
};
use tempfile::TempDir;

use super::*;

fn network() -> (TempDir, PathBuf) {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    let local = Local { nodes: 2, consensus: ConsensusMode::Bft, base_port: 3401 };
    lay_out(&Network::local(local).unwrap(), &dir, &Stop::default()).unwrap();
    (parent, dir)
}

fn renew(path: PathBuf, ca: PathBuf) -> Result<(), Failure> {
    Renew { user: None, hosts: vec![], path, ca: Some(ca), days: 40, csr: None, issued: None }.run()
}

fn certificate(dir: &Path) -> X509 {
    X509::from_pem(&fs::read(dir.join("tls.crt")).unwrap()).unwrap()
}

/// What a renewal keeps: the subject, the host names, and what the certificate may be used for.
fn kept(dir: &Path, network: &Path) -> (String, Vec<String>, [bool; 2]) {
    let certificate = certificate(dir);
    let names = certificate.subject_alt_names().into_iter().flatten();
    let names = names.map(|name| format!("{:?} {:?}", name.dnsname(), name.ipaddress())).collect();
    let authority =
        minidlt_config::load(&network.join("node0"), Flags::default()).unwrap().authority;
    let purposes = [Purpose::Server, Purpose::Client]
        .map(|purpose| authority.check(&certificate, purpose).is_ok());
    (format!("{:?}", certificate.subject_name()), names, purposes)
}

#[test]
fn renewal_keeps_names_and_uses_and_changes_the_key() {
    let (_parent, dir) = network();
    for member in ["node0", "users/trader"] {
        let at = dir.join(member);
        let before = kept(&at, &dir);
        let old = certificate(&at);
        renew(at.clone(), dir.join("organisations/Org01"))
            .unwrap_or_else(|failure| panic!("{failure}"));
        let new = certificate(&at);
        assert_eq!(kept(&at, &dir), before);
        assert!(!new.public_key().unwrap().public_eq(&old.public_key().unwrap()), "{member}");
        let left = Asn1Time::days_from_now(0).unwrap().diff(new.not_after()).unwrap().days;
        assert!(left == 39 || left == 40, "{left}");
        let mode = |name: &str| at.join(name).metadata().unwrap().permissions().mode() & 0o777;
        assert_eq!((mode("tls.key"), mode("tls.crt")), (0o600, 0o644));
        assert_eq!(at.join("tls.key").metadata().unwrap().nlink(), 1);
    }
    assert_eq!(
        minidlt_config::load(&dir.join("node0"), Flags::default()).unwrap().warnings,
        Vec::<String>::new()
    );
    let trader = dir.join("users/trader");
    assert_eq!(user::load(&trader).unwrap().warnings, Vec::<String>::new());
    let bundle = Pkcs12::from_der(&fs::read(trader.join("tls.p12")).unwrap())
        .unwrap()
        .parse2(P12_PASSWORD)
        .unwrap();
    let own = bundle.cert.unwrap();
    let key = bundle.pkey.unwrap();
    assert_eq!(own.to_der().unwrap(), certificate(&trader).to_der().unwrap());
    assert!(own.public_key().unwrap().public_eq(&key));
}

#[test]
fn failed_renewal_keeps_the_old_certificate_and_key() {
    let (_parent, dir) = network();
    let node = dir.join("node0");
    let before = fs::read(node.join("tls.crt")).unwrap();
    let own = dir.join("organisations/Org01");
    let mixed = dir.join("organisations/mixed");
    fs::create_dir(&mixed).unwrap();
    fs::copy(own.join("ca.crt"), mixed.join("ca.crt")).unwrap();
    fs::copy(dir.join("organisations/Org02/ca.key"), mixed.join("ca.key")).unwrap();
    let leaf = dir.join("organisations/leaf");
    fs::create_dir(&leaf).unwrap();
    fs::copy(node.join("tls.crt"), leaf.join("ca.crt")).unwrap();
    fs::copy(node.join("tls.key"), leaf.join("ca.key")).unwrap();
    let exposed = dir.join("organisations/exposed");
    fs::create_dir(&exposed).unwrap();
    fs::copy(own.join("ca.crt"), exposed.join("ca.crt")).unwrap();
    fs::copy(own.join("ca.key"), exposed.join("ca.key")).unwrap();
    fs::set_permissions(exposed.join("ca.key"), fs::Permissions::from_mode(0o604)).unwrap();
    let cases = [
        (dir.join("nowhere"), "ca.crt cannot be read: "),
        (mixed, "is not the key of the ca.crt beside it"),
        (exposed, "chmod 600"),
        (leaf, "ca is not marked"),
        (dir.join("organisations/Org02"), "it comes from the CA of Org02, but node0@Org01 needs"),
    ];
    for (ca, expected) in cases {
        let refused = renew(node.clone(), ca).unwrap_err();
        assert!(refused.code() == 2 && refused.to_string().contains(expected), "{refused}");
    }
    assert_eq!(fs::read(node.join("tls.crt")).unwrap(), before);
    assert!(minidlt_config::load(&node, Flags::default()).is_ok());
    // A certificate from an unknown CA is installed with a warning, because the ledger may know
    // newer CAs.
    let newer = dir.join("organisations/newer");
    let ca = certificates::Authority::new(&"Org01".parse().unwrap()).unwrap();
    fs::create_dir(&newer).unwrap();
    fs::write(newer.join("ca.crt"), ca.certificate_pem().unwrap()).unwrap();
    fs::write(newer.join("ca.key"), ca.key_pem().unwrap()).unwrap();
    fs::set_permissions(newer.join("ca.key"), fs::Permissions::from_mode(0o600)).unwrap();
    renew(node.clone(), newer).unwrap_or_else(|failure| panic!("{failure}"));
    let warnings = minidlt_config::load(&node, Flags::default()).unwrap().warnings;
    assert!(warnings[0].contains("the CA of Org01 does not vouch for"), "{warnings:?}");
}

#[test]
fn renewal_keeps_owner_and_group_of_a_key_of_root() {
    const GROUP: u32 = 7;
    let (_parent, dir) = network();
    let node = dir.join("node0");
    let key = dir.join("node0/tls.key");
    // Only root can give a file to another group.
    if key.metadata().unwrap().uid() == 0 {
        chown(&key, None, Some(GROUP)).unwrap();
        fs::set_permissions(&key, fs::Permissions::from_mode(0o640)).unwrap();
        renew(node, dir.join("organisations/Org01")).unwrap_or_else(|failure| panic!("{failure}"));
        let renewed = key.metadata().unwrap();
        assert_eq!((renewed.uid(), renewed.gid(), renewed.mode() & 0o777), (0, GROUP, 0o640));
    }
}

/// What a CA outside this program makes of a request.
struct Elsewhere {
    copies_names: bool,
    uses: ExtendedKeyUsage,
    /// The end of the validity, in days from now.
    to: i64,
}

impl Elsewhere {
    fn new() -> Self {
        let mut uses = ExtendedKeyUsage::new();
        uses.server_auth().client_auth();
        Self { copies_names: true, uses, to: 90 }
    }

    fn sign(&self, asked: &X509Req, ca: &Path) -> Vec<u8> {
        let issuer = X509::from_pem(&fs::read(ca.join("ca.crt")).unwrap()).unwrap();
        let key = PKey::private_key_from_pem(&fs::read(ca.join("ca.key")).unwrap()).unwrap();
        let day = |days: i64| {
            Asn1Time::from_unix((now().millis() / 1_000).cast_signed() + days * 86_400).unwrap()
        };
        let mut builder = X509::builder().unwrap();
        builder.set_version(2).unwrap();
        builder.set_subject_name(asked.subject_name()).unwrap();
        builder.set_issuer_name(issuer.subject_name()).unwrap();
        builder.set_not_before(&day(-9)).unwrap();
        builder.set_not_after(&day(self.to)).unwrap();
        builder.set_pubkey(&asked.public_key().unwrap()).unwrap();
        builder.append_extension(self.uses.build().unwrap()).unwrap();
        for extension in asked.extensions().unwrap().iter().filter(|_| self.copies_names) {
            builder.append_extension2(extension).unwrap();
        }
        builder.sign(&key, MessageDigest::sha256()).unwrap();
        builder.build().to_pem().unwrap()
    }
}

#[test]
fn renewal_with_a_ca_elsewhere_uses_a_request() {
    let (_parent, dir) = network();
    let node = dir.join("node0");
    let request = dir.join("node0.csr");
    let issued = dir.join("node0.crt");
    let run = |csr: Option<&PathBuf>, issued: Option<&PathBuf>| {
        Renew {
            user: None,
            hosts: vec![],
            path: node.clone(),
            ca: None,
            days: LEAF_DAYS,
            csr: csr.cloned(),
            issued: issued.cloned(),
        }
        .run()
    };
    let said = run(None, Some(&issued)).unwrap_err().to_string();
    assert!(said.contains("create one with --csr"), "{said}");
    run(Some(&request), None).unwrap_or_else(|failure| panic!("{failure}"));
    run(Some(&dir.join("nowhere/node0.csr")), None)
        .expect_err("the request before it still counts");
    let before = kept(&node, &dir);
    let old = ["tls.crt", "tls.key"].map(|name| fs::read(node.join(name)).unwrap());
    let asked = X509Req::from_pem(&fs::read(&request).unwrap()).unwrap();
    assert!(asked.verify(&asked.public_key().unwrap()).unwrap());

    let own = dir.join("organisations/Org01");
    let other = dir.join("organisations/Org02");
    let mut only_client = ExtendedKeyUsage::new();
    only_client.client_auth();
    let bad = [
        (fs::read(dir.join("node1/tls.crt")).unwrap(), "is not the key of the certificate"),
        (
            Elsewhere { copies_names: false, ..Elsewhere::new() }.sign(&asked, &own),
            "-copy_extensions copy",
        ),
        (
            Elsewhere { uses: only_client, ..Elsewhere::new() }.sign(&asked, &own),
            "= serverAuth, clientAuth",
        ),
        (Elsewhere { to: -1, ..Elsewhere::new() }.sign(&asked, &own), "it expired on "),
        (Elsewhere::new().sign(&asked, &other), "it comes from the CA of Org02"),
    ];
    for (certificate, expected) in bad {
        fs::write(&issued, certificate).unwrap();
        let refused = run(None, Some(&issued)).unwrap_err();
        assert!(refused.code() == 2 && refused.to_string().contains(expected), "{refused}");
        assert_eq!(
            ["tls.crt", "tls.key"].map(|name| fs::read(node.join(name)).unwrap()),
            old,
            "{expected}"
        );
    }
    fs::write(&issued, Elsewhere::new().sign(&asked, &own)).unwrap();
    run(None, Some(&issued)).unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(kept(&node, &dir), before);
    assert!(certificate(&node).public_key().unwrap().public_eq(&asked.public_key().unwrap()));
    assert!(!node.join("tls.key.next").exists());
}

#[test]
fn renewal_keeps_all_hosts_but_a_machines_names_for_itself() {
    let check = |before: &[&str], now: &[&str]| {
        let [before, now] = [before, now]
            .map(|hosts| hosts.iter().map(|host| (*host).to_owned()).collect::<Vec<_>>());
        fitness::check_hosts(before, &now).map_err(|unfit| unfit.to_string())
    };
    let usual = ["localhost", "127.0.0.1", "::1", "a.example"];
    check(&usual, &["::1", "127.0.0.1", "A.example", "localhost", "b.example"]).unwrap();
    check(&usual, &["a.example", "localhost"]).unwrap();
    check(&[], &[]).unwrap();
    assert!(check(&usual, &usual[..3]).unwrap_err().contains("does not name a.example, as"));
    assert!(
        check(&usual[..3], &["localhost"])
            .unwrap_err()
            .contains("does not name 127.0.0.1, ::1, as")
    );
}
