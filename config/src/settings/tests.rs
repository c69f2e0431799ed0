//! Tests of settings and of the messages for invalid ones.

use std::os::unix::fs::{MetadataExt, chown};

use minidlt_protocol::{
    limits::{MEMPOOL_BYTES, MEMPOOL_TRANSACTIONS},
    registry::{Organisation, User},
};
use openssl::x509::X509;

use super::*;
use crate::{
    authority::Purpose,
    fixture::{Authority, Fixture, Kind, NODE_FILE, certificate, set_mode, tls_key},
    generate_key, load_genesis,
};

fn read(
    fixture: &Fixture,
    environment: &[(&str, &str)],
    flags: &Flags,
) -> Result<Settings, ConfigError> {
    let variables =
        environment.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    load_with(&fixture.path("node0"), variables, flags)
}

/// The message of an error. The fixture's directory is replaced by `D`.
fn line(fixture: &Fixture, result: Result<Settings, ConfigError>) -> String {
    let text = result.err().expect("it must be refused").to_string();
    assert!(!text.contains('\n'), "one line: {text}");
    text.replace(fixture.directory.path().to_str().unwrap(), "D").replace("D/node0/../", "D/")
}

fn plain(fixture: &Fixture) -> Result<Settings, ConfigError> {
    read(fixture, &[], &Flags::default())
}

#[test]
fn settings_have_defaults() {
    let fixture = Fixture::new();
    let settings = plain(&fixture).unwrap();
    assert_eq!(settings.identity.to_string(), "node0@Org01");
    assert_eq!(settings.network, fixture.genesis.id());
    assert_eq!(settings.data_dir, fixture.path("node0/data"));
    assert_eq!(settings.log_level, LevelFilter::Info);
    let mempool = settings.limits.mempool;
    assert_eq!((mempool.transactions, mempool.bytes), (MEMPOOL_TRANSACTIONS, MEMPOOL_BYTES));
    assert_eq!(settings.warnings, Vec::<String>::new());
    assert!(
        load_with(&fixture.path("node0/config.yaml"), std::iter::empty(), &Flags::default())
            .is_ok()
    );
}

#[test]
fn settings_are_overridden_by_higher_layers() {
    let fixture = Fixture::new();
    let level = |environment: &[(&str, &str)], flag: Option<&str>| {
        let flags = Flags { log_level: flag.map(str::to_owned), ..Flags::default() };
        read(&fixture, environment, &flags).unwrap().log_level
    };
    assert_eq!(level(&[], None), LevelFilter::Info);
    fixture.write("node0/config.yaml", format!("{NODE_FILE}log_level: warn\n"));
    assert_eq!(level(&[], None), LevelFilter::Warn);
    assert_eq!(level(&[("MINIDLT_LOG_LEVEL", "debug")], None), LevelFilter::Debug);
    assert_eq!(level(&[("MINIDLT_LOG_LEVEL", "debug")], Some("error")), LevelFilter::Error);
    let nested = [("MINIDLT_LIMITS__MEMPOOL__TRANSACTIONS", "7"), ("OTHER_KEY", "ignored")];
    assert_eq!(read(&fixture, &nested, &Flags::default()).unwrap().limits.mempool.transactions, 7);
}

#[test]
fn membership_proof_is_verified_when_settings_are_read() {
    let fixture = Fixture::new();
    assert!(plain(&fixture).unwrap().introduction.is_none());
    fixture.write("node0/config.yaml", format!("{NODE_FILE}introduction: introduction.json\n"));
    let said = line(&fixture, plain(&fixture));
    assert!(
        said.starts_with(
            "introduction in D/node0/config.yaml: D/node0/introduction.json cannot be read: "
        ),
        "{said}"
    );
    fixture.write("node0/introduction.json", "{}\n");
    let said = line(&fixture, plain(&fixture));
    assert!(
        said.contains(": D/node0/introduction.json: not an introduction: missing field"),
        "{said}"
    );
    assert!(
        said.ends_with("; fetch another from a node of this network: minidlt membership-proof"),
        "{said}"
    );
}

#[test]
fn indexed_fields_are_a_list_or_text_with_commas() {
    let fixture = Fixture::new();
    assert!(plain(&fixture).unwrap().indexes.is_empty());
    fixture.write("node0/config.yaml", format!("{NODE_FILE}indexes: [ISIN, seller.name]\n"));
    assert_eq!(plain(&fixture).unwrap().indexes, ["ISIN", "seller.name"]);
    let variable = [("MINIDLT_INDEXES", "price, ISIN")];
    assert_eq!(read(&fixture, &variable, &Flags::default()).unwrap().indexes, ["price", "ISIN"]);
    for (text, expected) in [
        ("[a, b, a]", "\"a\" appears twice; keep one"),
        ("['']", "\"\" is not a field name; use 1 to 128 bytes, such as ISIN or seller.name"),
        ("{a: b}", "not a list of fields; correct it"),
    ] {
        fixture.write("node0/config.yaml", format!("{NODE_FILE}indexes: {text}\n"));
        let refused = plain(&fixture).map(|_| ()).expect_err("it must be refused").to_string();
        assert!(refused.contains(expected), "{refused}");
    }
}

#[test]
fn endorse_setting_is_a_word_or_a_list() {
    let fixture = Fixture::new();
    assert_eq!(plain(&fixture).unwrap().endorse, Endorse::Everything);
    let endorses = |text: &str| {
        fixture.write("node0/config.yaml", format!("{NODE_FILE}endorse: {text}\n"));
        plain(&fixture).map(|settings| settings.endorse)
    };
    assert_eq!(endorses("nothing").unwrap(), Endorse::Nothing);
    assert_eq!(endorses("everything").unwrap(), Endorse::Everything);
    let listed = ["contract/settlement", "record-type/trade"].map(|key| key.parse().unwrap());
    let text = "[record-type/trade, contract/settlement, record-type/trade]";
    assert_eq!(endorses(text).unwrap(), Endorse::Listed(listed.clone().into()));
    for variable in
        ["record-type/trade,contract/settlement", "[record-type/trade, contract/settlement]"]
    {
        assert_eq!(
            endorses(&format!("'{variable}'")).unwrap(),
            Endorse::Listed(listed.clone().into())
        );
    }
    let long = format!("[{}x]", "x, ".repeat(1_000));
    let write =
        "write everything, nothing or a list such as [record-type/trade, contract/settlement]";
    for (text, expected) in [
        ("trade", &*format!("\"trade\" cannot be endorsed; {write}")),
        ("[]", &*format!("\"[]\" cannot be endorsed; {write}")),
        ("[trade]", &*format!("\"trade\" cannot be endorsed; {write}")),
        ("[policy/orderers]", &*format!("\"policy/orderers\" cannot be endorsed; {write}")),
        (&*long, "1001 is out of range; use a value from 1 to 1000"),
        ("7", "neither a word nor a list of types of records and contracts; correct it"),
    ] {
        let refused = endorses(text).expect_err("it must be refused").to_string();
        let refused = refused.replace(fixture.directory.path().to_str().unwrap(), "D");
        assert_eq!(refused, format!("endorse in D/node0/config.yaml: {expected}"));
    }
    fixture.write("node0/config.yaml", NODE_FILE);
    let variable = [("MINIDLT_ENDORSE", "nothing")];
    assert_eq!(read(&fixture, &variable, &Flags::default()).unwrap().endorse, Endorse::Nothing);
}

/// Invalid node files: a text in the valid file, its replacement, and the expected message.
const FILES: &[(&str, &str, &str)] = &[
    ("name: node0, ", "", "identity.name in D/node0/config.yaml: is missing; add it"),
    (
        "identity: {name: node0, organisation: Org01}",
        "",
        "identity in D/node0/config.yaml: is missing; add it",
    ),
    (
        "name: node0",
        "name: 7",
        "identity.name in D/node0/config.yaml: found unsigned int `7`, expected a string; correct \
         it",
    ),
    (
        "name: node0",
        "name: no/de",
        "identity.name in D/node0/config.yaml: \"no/de\" is not a name: 1 to 64 letters, digits, \
         '.', '_' or '-', a letter or digit first; choose another",
    ),
    (
        "name: node0, ",
        "name: node0, nick: x, ",
        "identity.nick in D/node0/config.yaml: is not known; use one of name, organisation, or \
         remove it",
    ),
    (
        "api_listen",
        "api_lsten",
        "api_lsten in D/node0/config.yaml: is not known; use one of identity, genesis, \
         introduction, key, data_dir, peers_listen, api_listen, api_origins, administrators, \
         health_listen, health_public, sign_in, tls, log_level, log_format, core_dumps, \
         skip_slow_validators, endorse, indexes, prune_after_seconds, private, limits, or remove it",
    ),
    (
        "api_listen: 127.0.0.1:3401",
        "api_listen: localhost",
        "api_listen in D/node0/config.yaml: \"localhost\" is not an IP address with a port; write \
         one such as 127.0.0.1:3401",
    ),
    (
        "127.0.0.1:3402",
        "127.0.0.1:70000",
        "peers_listen in D/node0/config.yaml: \"127.0.0.1:70000\" is not an IP address with a \
         port; write one such as 127.0.0.1:3401",
    ),
    (
        "127.0.0.1:3402",
        "127.0.0.1:0",
        "peers_listen in D/node0/config.yaml: \"127.0.0.1:0\" has port 0; use a port from 1 to \
         65535",
    ),
    (
        "127.0.0.1:3402",
        "0.0.0.0:3401",
        "peers_listen in D/node0/config.yaml: port 3401 is also used by api_listen; use different \
         ports",
    ),
    (
        "health_listen: 127.0.0.1:3403",
        "health_listen: 127.0.0.1:3402",
        "health_listen in D/node0/config.yaml: port 3402 is also used by peers_listen; use \
         different ports",
    ),
    (
        "health_listen: 127.0.0.1:3403",
        "health_listen: 0.0.0.0:3403",
        "health_listen in D/node0/config.yaml: \"0.0.0.0:3403\" can be reached from other \
         machines; write a loopback address such as 127.0.0.1:3403",
    ),
    (
        "api_listen",
        "log_level: loud\napi_listen",
        "log_level in D/node0/config.yaml: \"loud\" is not a level; use off, error, warn, info, \
         debug or trace",
    ),
    (
        "api_listen",
        "log_format: xml\napi_listen",
        "log_format in D/node0/config.yaml: \"xml\" is not a log format; use text or json",
    ),
    (
        "api_listen",
        "limits: {sessions: 0}\napi_listen",
        "limits.sessions in D/node0/config.yaml: 0 is out of range; use a value from 1 to 16384",
    ),
    (
        "api_listen",
        "limits: {sessions: 15}\napi_listen",
        "limits.sessions in D/node0/config.yaml: 15 leaves too few connections besides those with \
         0 other nodes; raise it to 16 at least",
    ),
    (
        "api_listen",
        "limits: {requests: 70000}\napi_listen",
        "limits.requests in D/node0/config.yaml: 70000 is out of range; use a value from 1 to \
         65536",
    ),
    (
        "api_listen",
        "limits: {subscribers: 0}\napi_listen",
        "limits.subscribers in D/node0/config.yaml: 0 is out of range; use a value from 1 to 16384",
    ),
    (
        "api_listen",
        "limits: {sessions: -1}\napi_listen",
        "limits.sessions in D/node0/config.yaml: found signed int `-1`, expected u64; correct it",
    ),
    (
        "api_listen",
        "limits: {mempool: {transactions: 100001}}\napi_listen",
        "limits.mempool.transactions in D/node0/config.yaml: 100001 is out of range; use a value \
         from 1 to 100000",
    ),
    (
        "api_listen",
        "limits: {mempool: {bytes: 1}}\napi_listen",
        "limits.mempool.bytes in D/node0/config.yaml: 1 is out of range; use a value from 4194304 \
         to 268435456",
    ),
    (
        "api_listen",
        "limits: {mempool: 5}\napi_listen",
        "limits.mempool in D/node0/config.yaml: found unsigned int `5`, expected keys below it; \
         correct it",
    ),
    (
        "api_listen",
        "tls: {keys: x}\napi_listen",
        "tls.keys in D/node0/config.yaml: is not known; use one of certificate, key, \
         renew_command, or remove it",
    ),
    (
        "api_listen",
        "limits.sessions: 300\napi_listen",
        "limits.sessions in D/node0/config.yaml: is not known with a dot; write it as `limits:` \
         and, indented below it, `sessions:`",
    ),
    (
        "api_listen",
        "limits: {mempool.bytes: 5000000}\napi_listen",
        "mempool.bytes in D/node0/config.yaml: is not known with a dot; write it as `mempool:` \
         and, indented below it, `bytes:`",
    ),
    (
        "api_listen",
        "genesis: nix.yaml\napi_listen",
        "genesis in D/node0/config.yaml: D/node0/nix.yaml cannot be read: No such file or \
         directory (os error 2); check the path and its permissions",
    ),
    (
        "api_listen",
        "key: nix.key\napi_listen",
        "key in D/node0/config.yaml: D/node0/nix.key cannot be read: No such file or directory (os \
         error 2); check the path and its permissions",
    ),
    (
        "api_listen",
        "key: tls.key\napi_listen",
        "key in D/node0/config.yaml: D/node0/tls.key is also the TLS key; create a separate one \
         with 'minidlt keygen'",
    ),
    (
        "api_listen",
        "data_dir: nix/data\napi_listen",
        "data_dir in D/node0/config.yaml: D/node0/nix cannot be read: No such file or directory \
         (os error 2); check the path and its permissions",
    ),
    (
        "api_listen",
        "tls: {certificate: nix.crt}\napi_listen",
        "tls.certificate in D/node0/config.yaml: D/node0/nix.crt cannot be read: No such file or \
         directory (os error 2); check the path and its permissions",
    ),
    (
        "api_listen",
        "tls: {certificate: config.yaml}\napi_listen",
        "tls.certificate in D/node0/config.yaml: D/node0/config.yaml holds no certificate in PEM; \
         use the one its organisation issued",
    ),
    (
        "api_listen",
        "tls: {key: node.key}\napi_listen",
        "tls.key in D/node0/config.yaml: D/node0/node.key is not the key of the certificate \
         D/node0/tls.crt; use a matching pair",
    ),
    (
        "peers_listen",
        "api_listen: 127.0.0.1:1\npeers_listen",
        "D/node0/config.yaml: duplicate entry with key \"api_listen\"; correct the YAML",
    ),
    ("api_listen", "\tapi_listen", "D/node0/config.yaml: "),
];

#[test]
fn settings_errors_name_the_key_in_the_node_file() {
    let fixture = Fixture::new();
    for (good, bad, expected) in FILES {
        assert!(NODE_FILE.contains(good));
        fixture.write("node0/config.yaml", NODE_FILE.replacen(good, bad, 1));
        let line = line(&fixture, plain(&fixture));
        if expected.ends_with(": ") {
            assert!(line.starts_with(expected) && line.ends_with("; correct the YAML"), "{line}");
        } else {
            assert_eq!(line, *expected);
        }
    }
}

#[test]
fn settings_errors_name_the_variable_or_flag() {
    let fixture = Fixture::new();
    let table = [
        (
            "MINIDLT_API_LISTEN",
            "x",
            "api_listen from the environment variable MINIDLT_API_LISTEN: \"x\" is not an IP \
             address with a port; write one such as 127.0.0.1:3401",
        ),
        (
            "MINIDLT_LIMITS__SESSIONS",
            "0",
            "limits.sessions from the environment variable MINIDLT_LIMITS__SESSIONS: 0 is out of \
             range; use a value from 1 to 16384",
        ),
        (
            "MINIDLT_LIMITS__SESSIONS",
            "few",
            "limits.sessions from the environment variable MINIDLT_LIMITS__SESSIONS: found string \
             \"few\", expected u64; correct it",
        ),
        (
            "MINIDLT_TLS__KEYS",
            "x",
            "tls.keys from the environment variable MINIDLT_TLS__KEYS: is not known; use one of \
             certificate, key, renew_command, or remove it",
        ),
        (
            "MINIDLT_APILISTEN",
            "x",
            "apilisten from the environment variable MINIDLT_APILISTEN: is not known; use one of \
             identity, genesis, introduction, key, data_dir, peers_listen, api_listen, \
             api_origins, administrators, health_listen, health_public, sign_in, tls, \
             log_level, log_format, core_dumps, skip_slow_validators, endorse, indexes, \
             prune_after_seconds, private, limits, or remove it",
        ),
        (
            "MINIDLT_TLS",
            "x",
            "tls from the environment variable MINIDLT_TLS: found string \"x\", expected keys \
             below it; correct it",
        ),
        (
            "MINIDLT_KEY",
            "nix.key",
            "key from the environment variable MINIDLT_KEY: nix.key cannot be read: No such file \
             or directory (os error 2); check the path and its permissions",
        ),
    ];
    for (variable, value, expected) in table {
        assert_eq!(
            line(&fixture, read(&fixture, &[(variable, value)], &Flags::default())),
            expected
        );
    }
    let key = String::from_utf8(generate_key().unwrap().pem).unwrap();
    for (variable, setting) in [("MINIDLT_KEY", "key"), ("MINIDLT_TLS__KEY", "tls.key")] {
        for secret in [&key, &"7f".repeat(32)] {
            let expected = format!(
                "{setting} from the environment variable {variable}: holds a private key instead \
                 of a path; use the path of the key file"
            );
            assert_eq!(
                line(&fixture, read(&fixture, &[(variable, secret)], &Flags::default())),
                expected
            );
        }
    }
    let flags = Flags { health_listen: Some("10.0.0.1:1".to_owned()), ..Flags::default() };
    let expected = "health_listen from the flag --health-listen: \"10.0.0.1:1\" can be reached \
                    from other machines; write a loopback address such as 127.0.0.1:3403";
    assert_eq!(line(&fixture, read(&fixture, &[], &flags)), expected);
}

#[test]
fn kubernetes_service_variables_are_ignored() {
    let fixture = Fixture::new();
    let links = [
        ("MINIDLT_SERVICE_HOST", "10.96.0.17"),
        ("MINIDLT_SERVICE_PORT", "3401"),
        ("MINIDLT_SERVICE_PORT_API", "3401"),
        ("MINIDLT_PORT", "tcp://10.96.0.17:3401"),
        ("MINIDLT_PORT_3401_TCP", "tcp://10.96.0.17:3401"),
        ("MINIDLT_PORT_3401_TCP_PROTO", "tcp"),
        ("MINIDLT_PORT_3401_TCP_PORT", "3401"),
        ("MINIDLT_PORT_3401_TCP_ADDR", "fd00::17"),
        ("MINIDLT_NODE__0_SERVICE_HOST", "10.96.0.18"),
        ("MINIDLT_NODE__0_PORT", "tcp://10.96.0.18:3401"),
    ];
    let settings = read(&fixture, &links, &Flags::default()).unwrap();
    assert_eq!(settings.api_listen.to_string(), "127.0.0.1:3401");
    for misspelt in
        ["MINIDLT_PORT", "MINIDLT_API_PORT", "MINIDLT_PORT_API", "MINIDLT_HOST", "MINIDLT_SERVICE"]
    {
        let said =
            line(&fixture, read(&fixture, &[links[0], (misspelt, "3401")], &Flags::default()));
        let expected = format!(
            "from the environment variable {misspelt}: is not known; use one of identity, "
        );
        assert!(said.contains(&expected), "{said}");
    }
}

#[test]
fn settings_error_for_a_missing_node_file() {
    let fixture = Fixture::new();
    std::fs::remove_file(fixture.path("node0/config.yaml")).unwrap();
    let expected = "D/node0/config.yaml: cannot be read: No such file or directory (os error 2); \
                    check the path and its permissions";
    assert_eq!(line(&fixture, plain(&fixture)), expected);
}

#[test]
fn key_files_must_be_private_and_of_this_node() {
    let fixture = Fixture::new();
    set_mode(&fixture.path("node0/node.key"), 0o644);
    let expected = "key by default: D/node0/node.key has mode 0644, so other users can read it; \
                    run: chmod 600 D/node0/node.key; or, for a secret mounted by root, give it \
                    mode 0440 and the group of this process";
    assert_eq!(line(&fixture, plain(&fixture)), expected);
    set_mode(&fixture.path("node0/node.key"), 0o600);
    set_mode(&fixture.path("node0/tls.key"), 0o604);
    assert!(
        line(&fixture, plain(&fixture))
            .starts_with("tls.key by default: D/node0/tls.key has mode 0604")
    );
    set_mode(&fixture.path("node0/tls.key"), 0o600);

    let other = generate_key().unwrap();
    fixture.write_private("node0/node.key", &other.pem);
    let expected = format!(
        "{} has the public key {}, but the genesis gives node0@Org01 the key {}; unless the key \
         has since been replaced on the ledger, its signatures will be refused",
        fixture.path("node0/node.key").display(),
        other.public_key,
        fixture.genesis.nodes[0].public_key
    );
    assert_eq!(plain(&fixture).unwrap().warnings, [expected]);

    let secret = String::from_utf8(other.pem).unwrap();
    fixture.write_private("node0/node.key", secret.replace("PRIVATE", "PUBLIC"));
    let said = line(&fixture, plain(&fixture));
    let expected = "key by default: D/node0/node.key holds no private key in PEM; write one with \
                    'minidlt keygen'";
    assert_eq!(said, expected);
}

#[test]
fn key_file_may_be_readable_by_group_only_if_owned_by_root() {
    let fixture = Fixture::new();
    let keys = ["node.key", "tls.key"].map(|name| fixture.path("node0").join(name));
    let with_mode = |mode| {
        keys.iter().for_each(|key| set_mode(key, mode));
        plain(&fixture).map(|settings| settings.warnings)
    };
    // Only root can create files that belong to root.
    if keys[0].metadata().unwrap().uid() == 0 {
        for mode in [0o640, 0o440] {
            assert_eq!(with_mode(mode).unwrap(), Vec::<String>::new(), "{mode:o}");
        }
        for mode in [0o660, 0o650, 0o644, 0o604] {
            assert!(with_mode(mode).is_err(), "{mode:o}");
        }
        keys.iter().for_each(|key| chown(key, Some(1), None).unwrap());
    }
    assert!(with_mode(0o640).unwrap_err().to_string().contains("has mode 0640"));
    assert!(with_mode(0o600).is_ok());
}

#[test]
fn certificate_must_be_of_this_node_and_not_from_the_future() {
    let fixture = Fixture::new();
    let refused = |kind: Kind<'_>| {
        fixture.issue("node0", kind);
        line(&fixture, plain(&fixture))
    };
    assert_eq!(
        refused(Kind { name: "node1", ..Kind::default() }),
        "tls.certificate by default: D/node0/tls.crt names the subject [commonName = \"node1\", \
         organizationName = \"Org01\"], but this is CN=node0, O=Org01; use the certificate issued \
         for it"
    );
    let early = refused(Kind { from: 2, ..Kind::default() });
    assert!(
        early.starts_with("tls.certificate by default: D/node0/tls.crt is not valid before "),
        "{early}"
    );
}

#[test]
fn certificate_of_an_unknown_ca_is_a_warning() {
    let fixture = Fixture::new();
    let warning = || {
        let warnings = plain(&fixture).unwrap().warnings;
        assert_eq!(warnings.len(), 1, "{warnings:?}");
        warnings[0].replace(fixture.directory.path().to_str().unwrap(), "D")
    };
    let stranger = Authority::new("Org01");
    let key = tls_key();
    fixture.write(
        "node0/tls.crt",
        certificate(Kind::default(), &key, Some(&stranger)).to_pem().unwrap(),
    );
    fixture.write_private("node0/tls.key", key.private_key_to_pem_pkcs8().unwrap());
    let said = warning();
    let expected = "D/node0/tls.crt: the CA of Org01 does not vouch for the certificate of \
                    node0@Org01 as a server: ";
    let advice = "; have the organisation issue a new one, or use the right genesis; ignore this \
                  if the CA of Org01 has changed since the genesis";
    assert!(said.starts_with(expected) && said.ends_with(advice), "{said}");
    for (only, other) in [(Purpose::Server, "client"), (Purpose::Client, "server")] {
        fixture.issue("node0", Kind { only_for: Some(only), ..Kind::default() });
        let half = warning();
        assert!(
            half.contains(&format!(
                "does not vouch for the certificate of node0@Org01 as a {other}: "
            )),
            "{half}"
        );
    }
    for to in [-1, 10] {
        fixture.issue("node0", Kind { from: -9, to, ..Kind::default() });
        let settings = plain(&fixture).unwrap();
        assert_eq!(settings.warnings, Vec::<String>::new());
        assert_eq!(settings.tls.check(&settings.authority, NODE).is_ok(), to > 0);
        assert!(settings.tls.lapse().unwrap().is_some());
    }
}

#[test]
fn node_missing_in_the_genesis_is_a_warning() {
    let fixture = Fixture::new();
    fixture.write("node0/config.yaml", NODE_FILE.replace("node0", "late"));
    fixture.issue("node0", Kind { name: "late", ..Kind::default() });
    let expected = "key by default: D/node0/node.key is the key of node0@Org01, not of late@Org01; \
                    use the key made for it";
    assert_eq!(line(&fixture, plain(&fixture)), expected);
    fixture.write_private("node0/node.key", generate_key().unwrap().pem);
    let expected =
        "late@Org01 is not in the genesis; peers accept it once a transaction has enrolled it";
    assert_eq!(plain(&fixture).unwrap().warnings, [expected]);
}

#[test]
fn genesis_needs_a_valid_ca_for_each_organisation() {
    let fixture = Fixture::new();
    let refused = |ca: String, copies: bool| {
        let mut genesis = fixture.genesis.clone();
        genesis.organisations[0].ca = ca;
        if copies {
            let twin = genesis.organisations[0].clone();
            genesis.organisations.push(Organisation { name: "Org02".parse().unwrap(), ..twin });
            let admin = genesis.users[0].clone();
            let key = generate_key().unwrap().public_key;
            genesis.users.push(User {
                organisation: "Org02".parse().unwrap(),
                public_key: key,
                ..admin
            });
        }
        fixture.write_genesis(&genesis);
        let text = load_genesis(&fixture.path("genesis.yaml")).unwrap_err().to_string();
        text.replace(fixture.directory.path().to_str().unwrap(), "D")
    };
    let pem = |certificate: X509| String::from_utf8(certificate.to_pem().unwrap()).unwrap();
    let tail = "; correct the genesis on every node";
    assert_eq!(
        refused("junk".to_owned(), false),
        format!("D/genesis.yaml: organisations: Org01: ca holds no certificate in PEM{tail}")
    );
    let key = tls_key();

    assert_eq!(
        refused(pem(certificate(Kind::default(), &key, None)), false),
        format!(
            "D/genesis.yaml: organisations: Org01: ca is not marked as a certificate authority \
             (basicConstraints CA:TRUE){tail}"
        )
    );
    assert_eq!(
        refused(pem(fixture.authority.certificate.clone()), true),
        format!("D/genesis.yaml: organisations: Org02: ca has the key of Org01's ca{tail}")
    );
}

#[test]
fn genesis_errors_name_the_file() {
    let fixture = Fixture::new();
    let text = std::fs::read_to_string(fixture.path("genesis.yaml")).unwrap();
    let mut twice = fixture.genesis.clone();
    twice.nodes.push(twice.nodes[0].clone());
    let mut nowhere = fixture.genesis.clone();
    nowhere.nodes[0].address = "nowhere".to_owned();
    let yaml = |genesis: &Genesis| yaml_serde::to_string(genesis).unwrap();
    let table = [
        (
            yaml(&twice),
            "D/genesis.yaml: nodes: node0@Org01 stands twice; correct the genesis on every node",
        ),
        (
            yaml(&nowhere),
            "D/genesis.yaml: nodes: node0@Org01: address \"nowhere\" is not host:port; correct the \
             genesis on every node",
        ),
        (
            format!("network: x\n{text}"),
            "D/genesis.yaml: duplicate field `network`; correct the YAML",
        ),
        (
            "x: 1".to_owned(),
            "D/genesis.yaml: unknown field `x`, expected one of `network`, `created`, `rules`, \
             `consensus`, `timeouts`, `synchronise`, `organisations`, `nodes`, `users`, \
             `policies`, `record_types`, `books`, `predecessor`; correct the YAML",
        ),
    ];
    for (text, expected) in table {
        fixture.write("genesis.yaml", text);
        assert_eq!(line(&fixture, plain(&fixture)), expected);
    }
}
