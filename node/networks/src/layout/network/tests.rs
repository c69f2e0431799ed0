use std::{
    collections::BTreeSet,
    fs::{self, Permissions},
    net::Ipv6Addr,
    os::unix::fs::{PermissionsExt, symlink},
    path::PathBuf,
    process::Command,
};

use minidlt_config::{
    Administrators, Flags, Founder,
    authority::Purpose,
    network::{Local, Newcomer},
    user,
};
use minidlt_protocol::{
    governance::ca,
    registry::default_policy,
    types::{Name, RulesVersion},
    vote::ConsensusMode,
};
use openssl::{nid::Nid, pkcs12::Pkcs12, pkey::PKey, x509::X509};

use super::*;
use crate::{
    interrupt::Signal,
    layout::{P12_PASSWORD, founding},
};

fn lay_out(network: &Network, dir: &Path) -> Result<Genesis, LayoutError> {
    super::lay_out(network, dir, &Stop::default())
}

fn local(nodes: usize) -> Network {
    Network::local(Local { nodes, consensus: ConsensusMode::Bft, base_port: 3401 }).unwrap()
}

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().permissions().mode() & 0o777
}

/// Every path below `at`, relative to `root`.
fn list(root: &Path, at: &Path, found: &mut BTreeSet<String>) {
    for entry in fs::read_dir(at).unwrap() {
        let path = entry.unwrap().path();
        found.insert(path.strip_prefix(root).unwrap().to_str().unwrap().to_owned());
        if path.is_dir() {
            list(root, &path, found);
        }
    }
}

#[test]
fn network_does_not_begin_with_rules_that_take_no_records() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");

    let refusal = lay_out(&Network { rules: RulesVersion::FIFTH, ..local(1) }, &dir).unwrap_err();
    assert!(refusal.to_string().contains("`rules: 5`"), "{refusal}");
    assert!(!dir.exists());

    let genesis = lay_out(&Network { rules: RulesVersion::SIXTH, ..local(1) }, &dir).unwrap();
    assert_eq!(genesis.rules, RulesVersion::SIXTH);
}

#[test]
fn init_writes_exactly_the_documented_files() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    lay_out(&local(2), &dir).unwrap();
    let mut found = BTreeSet::new();
    list(&dir, &dir, &mut found);
    let mut expected: BTreeSet<String> =
        ["genesis.yaml", "ca.crt", "organisations", "users"].map(str::to_owned).into();
    let parts = [
        (
            vec!["organisations/Org01", "organisations/Org02"],
            vec!["ca.crt", "ca.key", "archive.key"],
        ),
        (
            vec!["node0", "node1"],
            vec![
                "config.yaml",
                "node.key",
                "tls.crt",
                "tls.key",
                "data",
                "data/signer-0.log",
                "data/signer-1.log",
            ],
        ),
        (
            vec!["users/admin", "users/admin-Org02", "users/trader"],
            vec!["user.yaml", "user.key", "tls.crt", "tls.key", "tls.p12"],
        ),
    ];
    for (directories, files) in parts {
        for directory in directories {
            expected.extend([directory.to_owned(), format!("{directory}/archive.crt")]);
            expected.extend(files.iter().map(|file| format!("{directory}/{file}")));
        }
    }
    assert_eq!(found, expected);
    for path in found {
        let at = dir.join(&path);
        let private = [".key", ".p12", ".log"].iter().any(|end| path.ends_with(end));
        match (at.is_dir(), private) {
            (true, _) if path == "organisations" || path == "users" => {
                assert_eq!(mode(&at) & 0o700, 0o700, "{path}")
            }
            (true, _) => assert_eq!(mode(&at), 0o700, "{path}"),
            (false, true) => assert_eq!(mode(&at), 0o600, "{path}"),
            (false, false) => assert_eq!(mode(&at) & 0o600, 0o600, "{path}"),
        }
    }
    let left: Vec<_> = fs::read_dir(parent.path()).unwrap().collect();
    assert_eq!(left.len(), 1, "the staging directory is gone");
}

#[test]
fn init_files_load_without_warnings() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    let genesis = lay_out(&local(4), &dir).unwrap();
    for node in &genesis.nodes {
        let settings =
            minidlt_config::load(&dir.join(node.name.as_str()), Flags::default()).unwrap();
        assert_eq!((settings.identity, settings.network), (node.identity(), genesis.id()));
        assert_eq!(settings.peers_listen.to_string(), node.address);
        let key = dir.join(format!("organisations/{}/archive.key", node.organisation));
        let key = minidlt_config::RecipientKey::load(&key).unwrap();
        assert_eq!(settings.private.archive_to.unwrap().fingerprint, key.fingerprint);
        assert_eq!(settings.warnings, Vec::<String>::new());
    }
    for member in &genesis.users {
        let settings = user::load(&dir.join("users").join(member.name.as_str())).unwrap();
        assert_eq!(settings.signing_key().unwrap().0.public_key(), member.public_key);
        assert_eq!((settings.identity, settings.network), (member.identity(), genesis.id()));
        assert_eq!(settings.warnings, Vec::<String>::new());
    }
    let trader = user::load(&dir.join("users/trader")).unwrap();
    let ports = [3401, 3411, 3421, 3431].map(|port| format!("https://127.0.0.1:{port}"));
    assert_eq!(trader.nodes, ports);
    let names: Vec<&str> = genesis.policies.keys().map(Name::as_str).collect();
    assert_eq!(names, ["orderers", "organisations", "policies"]);
    assert!(genesis.policies.values().all(|policy| *policy == default_policy()));
}

#[test]
fn init_lets_only_its_own_organisation_administer_a_node() {
    let parent = tempfile::tempdir().unwrap();
    let file = parent.path().join("network.yaml");
    fs::write(
        &file,
        "organisations: [Org01, Org02]\nnodes: [{organisation: Org01}, {organisation: Org02}]\n",
    )
    .unwrap();
    let network = Network::load(&file, None, 3401).unwrap();
    let [here, together, apart, joins] =
        ["here", "together", "apart", "joins"].map(|name| parent.path().join(name));
    let genesis = lay_out(&local(2), &here).unwrap();
    lay_out(&network, &together).unwrap();
    founding::lay_out_own(&network, &"Org02".parse().unwrap(), &apart, &Stop::default()).unwrap();
    let organisation = "Org03".parse().unwrap();
    let joining = Newcomer {
        network: network.name,
        nodes: 2,
        organisation,
        host: "127.0.0.1".into(),
        base_port: 3401,
    };
    lay_out_joining(&Network::joining(joining).unwrap(), &genesis, &joins, &Stop::default())
        .unwrap();
    for node in
        [here.join("node1"), together.join("node0"), apart.join("node1"), joins.join("node2")]
    {
        let text = fs::read_to_string(node.join("config.yaml")).unwrap();
        assert!(text.lines().any(|line| line == "administrators: own"), "{text}");
    }

    // The same holds for a file without that line.
    let file = here.join("node1/config.yaml");
    let text = fs::read_to_string(&file).unwrap();
    fs::write(&file, text.replace("administrators: own\n", "")).unwrap();
    let settings = minidlt_config::load(&here.join("node1"), Flags::default()).unwrap();
    assert_eq!(settings.administrators, Administrators::Own);
}

#[test]
fn init_lets_nodes_listen_where_others_reach_them() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    let file = parent.path().join("network.yaml");
    let hosts = [
        ("::1", "[::1]"),
        ("[::1]", "[::1]"),
        ("0:0:0:0:0:0:0:1", "[::1]"),
        ("127.0.0.2", "127.0.0.2"),
        ("localhost", "127.0.0.1"),
        ("192.0.2.7", "0.0.0.0"),
        ("2001:DB8::7", "[::]"),
        ("a.example", "[::]"),
    ];
    let node = |(host, _): &(&str, &str)| format!("- {{organisation: A, host: '{host}'}}\n");
    let nodes: String = hosts.iter().map(node).collect();
    fs::write(&file, format!("organisations: [A]\nnodes:\n{nodes}")).unwrap();
    let genesis = lay_out(&Network::load(&file, None, 3401).unwrap(), &dir).unwrap();
    for (at, (_, interface)) in hosts.iter().enumerate() {
        let node = minidlt_config::load(&dir.join(format!("node{at}")), Flags::default()).unwrap();
        let listens = [node.api_listen, node.peers_listen, node.health_listen]
            .map(|address| address.to_string());
        let port = 3401 + 10 * at;
        let expected = [format!("{interface}:{port}"), format!("{interface}:{}", port + 1)];
        assert_eq!(listens[..2], expected);
        assert_eq!(listens[2], format!("127.0.0.1:{}", port + 2));
    }
    let addresses: Vec<&str> = genesis.nodes.iter().map(|node| node.address.as_str()).collect();
    assert_eq!(addresses[..3], ["[::1]:3402", "[::1]:3412", "[::1]:3422"]);
    assert_eq!(addresses[6], "[2001:db8::7]:3462");
    assert_eq!(user::load(&dir.join("users/trader")).unwrap().nodes[0], "https://[::1]:3401");
}

#[test]
fn init_keys_have_the_curves_that_tools_expect() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    lay_out(&local(1), &dir).unwrap();
    let keys = [
        ("node0/node.key", Nid::SECP256K1),
        ("node0/tls.key", Nid::X9_62_PRIME256V1),
        ("users/admin/tls.key", Nid::X9_62_PRIME256V1),
        ("organisations/Org01/ca.key", Nid::X9_62_PRIME256V1),
    ];
    for (path, curve) in keys {
        let pem = fs::read(dir.join(path)).unwrap();
        assert!(pem.starts_with(b"-----BEGIN PRIVATE KEY-----"), "{path} is PKCS#8");
        let key = PKey::private_key_from_pem(&pem).unwrap();
        assert_eq!(key.ec_key().unwrap().group().curve_name(), Some(curve), "{path}");
    }
    let users = PKey::private_key_from_pem(&fs::read(dir.join("users/admin/user.key")).unwrap());
    assert_eq!(users.unwrap().id(), openssl::pkey::Id::ED25519);

    let bundle = Pkcs12::from_der(&fs::read(dir.join("users/admin/tls.p12")).unwrap()).unwrap();
    let bundle = bundle.parse2(P12_PASSWORD).unwrap();
    let certificate = X509::from_pem(&fs::read(dir.join("users/admin/tls.crt")).unwrap()).unwrap();
    assert_eq!(bundle.cert.unwrap().to_der().unwrap(), certificate.to_der().unwrap());
    assert!(bundle.pkey.is_some() && bundle.ca.unwrap().len() == 1);
}

#[test]
fn init_makes_cas_that_the_ledger_accepts() {
    let genesis = lay_out(&local(2), &tempfile::tempdir().unwrap().path().join("network")).unwrap();
    assert_eq!(genesis.organisations.len(), 2);
    for organisation in genesis.organisations {
        assert_eq!(ca::check(&organisation.ca), Ok(()), "{}", organisation.name);
    }
}

#[test]
fn user_bundle_uses_algorithms_that_old_browsers_read() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    lay_out(&local(1), &dir).unwrap();
    let bundle = dir.join("users/admin/tls.p12");
    let mut openssl = Command::new("openssl");
    openssl
        .args(["pkcs12", "-info", "-noout", "-passin", &format!("pass:{P12_PASSWORD}"), "-in"])
        .arg(bundle);
    let said = openssl.output().unwrap();
    let printed = String::from_utf8(said.stderr).unwrap();
    assert!(said.status.success(), "{printed}");
    assert!(printed.contains("MAC: sha1, "), "{printed}");
    assert_eq!(
        printed.matches("pbeWithSHA1And3-KeyTripleDES-CBC").count(),
        2,
        "certificates and key: {printed}"
    );
}

#[test]
fn certificates_name_owner_uses_and_hosts() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    let file = parent.path().join("network.yaml");
    let text = "organisations: [A, B]\nnodes:\n- {organisation: A, host: a.example}\n\
                - {organisation: B, host: 192.0.2.7}\n";
    fs::write(&file, text).unwrap();
    let network = Network::load(&file, None, 3401).unwrap();
    lay_out(&network, &dir).unwrap();
    let certificate = |path: &str| X509::from_pem(&fs::read(dir.join(path)).unwrap()).unwrap();
    let authority = minidlt_config::load(&dir.join("node0"), Flags::default()).unwrap().authority;
    let members = [
        ("node0", "node0@A", true),
        ("node1", "node1@B", true),
        ("users/admin-B", "admin-B@B", false),
    ];
    for (at, who, is_server) in members {
        let certificate = certificate(&format!("{at}/tls.crt"));
        assert_eq!(authority.check(&certificate, Purpose::Client), Ok(who.parse().unwrap()));
        assert_eq!(authority.check(&certificate, Purpose::Server).is_ok(), is_server, "{who}");
    }
    let names = |path: &str| -> Vec<String> {
        let names = certificate(path).subject_alt_names().unwrap();
        let text = |name: &openssl::x509::GeneralNameRef| {
            name.dnsname()
                .map(str::to_owned)
                .unwrap_or_else(|| format!("{:?}", name.ipaddress().unwrap()))
        };
        names.iter().map(text).collect()
    };
    let loopback = format!("{:?}", Ipv6Addr::LOCALHOST.octets());
    assert_eq!(names("node0/tls.crt"), ["localhost", "[127, 0, 0, 1]", &loopback, "a.example"]);
    assert_eq!(
        names("node1/tls.crt"),
        ["localhost", "[127, 0, 0, 1]", &loopback, "[192, 0, 2, 7]"]
    );
    let bundle = X509::stack_from_pem(&fs::read(dir.join("ca.crt")).unwrap()).unwrap();
    assert_eq!(bundle.len(), 2);
    for node in ["node0", "node1"] {
        minidlt_config::load(&dir.join(node), Flags::default()).unwrap();
    }
}

#[test]
fn init_does_not_overwrite_a_network() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    lay_out(&local(1), &dir).unwrap();
    let before = fs::read(dir.join("genesis.yaml")).unwrap();
    assert!(matches!(lay_out(&local(1), &dir), Err(LayoutError::Exists(path)) if path == dir));
    assert_eq!(fs::read(dir.join("genesis.yaml")).unwrap(), before);
    let empty = parent.path().join("empty");
    fs::create_dir(&empty).unwrap();
    fs::set_permissions(&empty, Permissions::from_mode(0o750)).unwrap();
    lay_out(&local(1), &empty).unwrap();
    assert_eq!(mode(&empty), 0o750, "its owner chose the mode");
}

#[test]
fn init_refuses_a_target_that_cannot_be_replaced() {
    let parent = tempfile::tempdir().unwrap();
    let [empty, link] = ["empty", "link"].map(|name| parent.path().join(name));
    fs::create_dir(&empty).unwrap();
    symlink(&empty, &link).unwrap();
    let refused = lay_out(&local(1), &link).unwrap_err();
    assert!(matches!(&refused, LayoutError::NotReplaceable(path) if *path == link), "{refused}");
    assert!(refused.to_string().ends_with("link/network"), "{refused}");
    assert!(matches!(lay_out(&local(1), &empty.join("..")), Err(LayoutError::Exists(_))));
    assert_eq!(fs::read_dir(parent.path()).unwrap().count(), 2);
}

#[test]
fn staging_that_is_not_published_leaves_nothing() {
    let parent = tempfile::tempdir().unwrap();
    let staging = StagingDirectory::new(&parent.path().join("network"), Stop::default()).unwrap();
    staging.private_directory("node0").unwrap();
    staging.private("node0/node.key", b"secret").unwrap();
    drop(staging);
    assert_eq!(fs::read_dir(parent.path()).unwrap().count(), 0);
}

#[test]
fn init_leaves_nothing_when_it_is_stopped() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    let stop = Stop::default();
    let staging = StagingDirectory::new(&dir, stop.clone()).unwrap();
    staging.private_directory("node0").unwrap();
    staging.private("node0/node.key", b"secret").unwrap();
    stop.set(Signal::Terminate);
    stop.set(Signal::Interrupt);
    let stopped = |outcome: Result<(), LayoutError>| {
        matches!(outcome, Err(LayoutError::Stopped(Signal::Terminate)))
    };
    assert!(stopped(staging.private("node0/tls.key", b"secret")));
    assert!(stopped(staging.publish()));
    assert!(stopped(super::lay_out(&local(1), &dir, &stop).map(drop)));
    assert_eq!(fs::read_dir(parent.path()).unwrap().count(), 0);
}

#[test]
fn leftovers_are_only_those_of_killed_runs() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    // Larger than any process id.
    let dead = parent.path().join(".network.init-4194305");
    for name in
        [".network.init-4194305", ".other.init-4194305", ".network.init-x", "network.init-4194305"]
    {
        fs::create_dir(parent.path().join(name)).unwrap();
    }
    let own = parent.path().join(format!(".network.init-{}", std::process::id()));
    fs::create_dir(&own).unwrap();
    assert!(matches!(lay_out(&local(1), &dir), Err(LayoutError::Leftover(path)) if path == dead));
    fs::remove_dir(&dead).expect("it is for its owner to remove");
    assert!(matches!(lay_out(&local(1), &dir), Err(LayoutError::Leftover(path)) if path == own));
    fs::remove_dir(&own).unwrap();
    lay_out(&local(1), &dir).unwrap();
}

/// Two organisations that found a network: the directory of each, and the file that it gives to the
/// other.
fn two_founders(parent: &Path) -> (Network, [PathBuf; 2], [Founder; 2]) {
    let network = local(2);
    let names = ["Org01", "Org02"];
    let directories = names.map(|name| parent.join(name));
    let founders = std::array::from_fn(|at| {
        let name = names[at];
        let dir = &directories[at];
        founding::lay_out_own(&network, &name.parse().unwrap(), dir, &Stop::default()).unwrap();
        Founder::load(&dir.join(format!("{name}.yaml"))).unwrap()
    });
    (network, directories, founders)
}

#[test]
fn founders_make_the_same_genesis_and_keep_their_keys() {
    let parent = tempfile::tempdir().unwrap();
    let (network, directories, [first, second]) = two_founders(parent.path());
    assert!(
        !directories[0].join("node1").exists()
            && !directories[0].join("organisations/Org02").exists()
    );
    let theirs = [vec![first.clone(), second.clone()], vec![second, first]];
    let genesis = std::array::from_fn::<_, 2, _>(|at| {
        founding::found(&network, &theirs[at], &directories[at]).unwrap()
    });
    assert_eq!(genesis[0], genesis[1]);
    for (at, own) in directories.iter().enumerate() {
        let settings =
            minidlt_config::load(&own.join(format!("node{at}")), Flags::default()).unwrap();
        assert_eq!((settings.network, settings.warnings), (genesis[0].id(), vec![]));
    }
    assert_eq!(
        user::load(&directories[0].join("users/trader")).unwrap().warnings,
        Vec::<String>::new()
    );
}

#[test]
fn founding_refuses_bad_files_of_founders() {
    let parent = tempfile::tempdir().unwrap();
    let (network, directories, [first, second]) = two_founders(parent.path());
    let refused = |founders: &[Founder]| {
        founding::found(&network, founders, &directories[0]).unwrap_err().to_string()
    };
    assert!(
        refused(std::slice::from_ref(&first)).contains("that of Org02 is missing or given twice")
    );
    assert!(
        refused(&[first.clone(), second.clone(), second.clone()])
            .contains("that of Org02 is missing or given twice")
    );
    let nameless = Founder { nodes: Default::default(), ..second.clone() };
    assert!(refused(&[first.clone(), nameless]).starts_with("node1@Org02 is in the network file"));
    let stranger = Founder { organisation: "Org03".parse().unwrap(), ..second.clone() };
    assert!(
        refused(&[first.clone(), second.clone(), stranger])
            .starts_with("Org03 is not an organisation")
    );
    let ahead = Founder { created: now().plus_millis(60_000), ..second.clone() };
    assert!(
        refused(&[first.clone(), ahead])
            .contains("the file of Org02 differs from this clock by more than 30 s")
    );
    let borrowed = Founder { ca: first.ca.clone(), ..second };
    assert!(refused(&[first, borrowed]).contains("has the key of Org01's ca"));
    assert!(!directories[0].join("genesis.yaml").exists());
}
