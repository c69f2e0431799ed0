//! Changes of an organisation's CA that could lock its members out. An invalid CA certificate is
//! refused before anybody signs it. If all nodes refuse the organisation's certificates, its admin
//! can still sign a change of the CA, since signing keys do not depend on certificates.

use std::{fs, path::Path, process::Command};

use minidlt_integration::{
    Author, CBOR, Cluster, Mode,
    commands::{agree, block_of, done, minidlt},
    peer::Credentials,
    until,
};
use minidlt_protocol::{
    codec,
    governance::{Change, ChangeOrganisation},
    transaction::{Body, Endorsement, Operation, SignedTransaction, statement_of},
    types::RulesVersion,
};
use serde_json::json;

use crate::clients::python_client;

const ADMINS: [&str; 3] = ["admin", "admin-Org02", "admin-Org03"];

fn openssl(directory: &Path, words: &str) {
    let made = Command::new("openssl")
        .args(words.split(' '))
        .current_dir(directory)
        .output()
        .expect("openssl");
    assert!(made.status.success(), "openssl {words}: {made:?}");
}

/// Creates a root CA and an issuing CA below it. Returns the path of the issuing CA's certificate.
fn issuing_ca(directory: &Path) -> String {
    let curve = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes";
    openssl(
        directory,
        &format!("req -x509 {curve} -days 900 -subj /CN=Root -keyout root.key -out root.crt"),
    );
    openssl(
        directory,
        &format!("req -new {curve} -subj /O=Org04/CN=Issuing -keyout issuing.key -out issuing.csr"),
    );
    fs::write(directory.join("ca.cnf"), "basicConstraints=critical,CA:TRUE\n").expect("written");
    let issue = "x509 -req -in issuing.csr -CA root.crt -CAkey root.key -CAcreateserial -days 800 \
                 -extfile ca.cnf";
    openssl(directory, &format!("{issue} -out issuing.crt"));
    directory.join("issuing.crt").display().to_string()
}

/// Replaces the CA in an organisation's directory with a new one. Returns the path of its
/// certificate.
fn another_ca(cluster: &Cluster, organisation: &str) -> String {
    ca_in(&cluster.network().join("organisations").join(organisation), organisation)
}

/// Makes a CA in this directory. Returns the path of its certificate.
fn ca_in(directory: &Path, organisation: &str) -> String {
    let subject = format!("-subj /O={organisation}/CN=Another");
    let curve = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes";
    let usage = "-addext keyUsage=critical,keyCertSign,cRLSign";
    openssl(
        directory,
        &format!("req -x509 {curve} -days 900 {subject} {usage} -keyout ca.key -out ca.crt"),
    );
    directory.join("ca.crt").display().to_string()
}

#[test]
#[ignore = "full"]
fn ca_certificate_that_is_invalid_is_refused_before_signing() {
    // Only these rules refuse an intermediate CA. Their ledgers still take changes of members.
    let mut cluster = Cluster::init(4, Mode::Bft);
    cluster.change_genesis(|genesis| genesis.rules = RulesVersion::THIRD);
    cluster.start_all();
    let directory = cluster.directory.path();
    let issuing = issuing_ca(directory);
    let own = cluster.network().join("organisations/Org04");
    let [key, other] = [own.join("ca.key"), cluster.network().join("organisations/Org03/ca.crt")];
    let [key, other] = [key, other].map(|path| path.display().to_string());
    let file = directory.join("change.json").display().to_string();
    let admin_key = cluster.user("trader").join("user.key").display().to_string();
    let change = ["organisation", "change-ca", "Org04"];
    let add = ["organisation", "add", "Org05", "--admin", "admin", "--admin-key", &admin_key];
    let cases = [
        (&issuing, "is not self-signed"),
        (&key, "holds no certificate in PEM"),
        (&other, "has the key of Org03's ca"),
    ];
    for words in [&change[..], &add[..]] {
        for (ca, expected) in cases {
            for out in [&["--out", &file][..], &[]] {
                let (code, said) =
                    minidlt(&cluster, "admin-Org04", &[words, &["--ca", ca], out].concat());
                assert!(
                    code == 2 && said.contains(expected) && !said.contains("PRIVATE"),
                    "{code}: {said}"
                );
                assert!(!directory.join("change.json").exists(), "nothing was signed");
            }
        }
    }

    // A node refuses the certificate, too, both when it prepares the change and when it receives a
    // signed one.
    let author = Author::of(&cluster, "admin-Org04");
    let ca = fs::read_to_string(&issuing).expect("it was made");
    let organisation = "Org04".parse().expect("a name");
    let change = Change::ChangeOrganisation(ChangeOrganisation {
        organisation,
        revision: 0,
        ca: Some(ca.clone()),
    });
    let asked = json!({ "change": change }).to_string();
    let prepared = cluster.post(3, "admin-Org04", "/prepare", "application/json", asked.as_bytes());
    assert_eq!((prepared.status, prepared.problem().as_str()), (422, "bad-ca"), "{prepared:?}");
    let body = Body { operation: Operation::Change(change.into()), ..author.body(1, &json!(null)) };
    let mut signed = SignedTransaction::sign(&body, &author.key);
    for admin in ADMINS {
        let Author { identity, key, .. } = Author::of(&cluster, admin);
        let endorsement = Endorsement {
            endorser: identity,
            signature: key.sign(&statement_of(&body.network, &signed.body)),
        };
        signed.endorsements.push(endorsement);
    }
    let sent = cluster.post(3, "admin-Org04", "", CBOR, &codec::encode(&signed));
    assert_eq!((sent.status, sent.problem().as_str()), (422, "bad-ca"), "{sent:?}");
    assert!(sent.body.contains("is not self-signed"), "{sent:?}");
}

/// The organisation's certificates are from a CA that is no longer on the ledger, and the key of
/// the current CA is lost. Another member sends the change for it.
#[test]
#[ignore = "full"]
fn ca_change_readmits_an_organisation_that_was_locked_out() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    assert!(
        done(&cluster, "admin", &["organisation", "show", "Org04"]).contains("\"revision\": 0")
    );
    let lost = another_ca(&cluster, "Org04");
    agree(
        &cluster,
        3,
        &["organisation", "change-ca", "Org04", "--ca", &lost],
        "admin-Org04",
        &ADMINS,
    );
    agree(&cluster, 3, &["organisation", "drop-former-ca", "Org04"], "admin-Org04", &ADMINS);
    until("nobody of Org04 is believed", || minidlt(&cluster, "admin-Org04", &["status"]).0 != 0);
    // Existing sessions are not closed, so node 3 is restarted.
    assert_eq!(cluster.stop_node(3), 0);
    cluster.start_node(3);

    let next = another_ca(&cluster, "Org04");
    let file = cluster.directory.path().join("back.json").display().to_string();
    let seen = done(&cluster, "admin", &["organisation", "show", "Org04"]);
    assert!(seen.contains("\"revision\": 2"), "{seen}");
    let change =
        ["organisation", "change-ca", "Org04", "--ca", &next, "--revision", "2", "--out", &file];
    done(&cluster, "admin-Org04", &change);
    ADMINS.iter().for_each(|admin| drop(done(&cluster, admin, &["endorse", &file])));
    let height = block_of(&done(&cluster, "admin", &["send", &file]));
    until("all others know", || (0..3).all(|node| cluster.height(node) >= height));

    // With certificates of the new CA everything works again. A running node loads its new
    // certificate by itself.
    for (name, directory) in
        [("node3", cluster.node(3)), ("admin-Org04", cluster.user("admin-Org04"))]
    {
        Credentials::issue(&cluster, name, "Org04").write(&directory);
    }
    until("node 3 follows the others again", || {
        cluster.metric(3, "minidlt_height") as u64 >= height
    });
    done(&cluster, "admin-Org04", &["status", "--node", &cluster.api(3), "--ca", &next]);
}

/// Adds this line to a user's settings.
fn set(cluster: &Cluster, user: &str, line: &str) {
    let path = cluster.user(user).join("user.yaml");
    let settings = fs::read_to_string(&path).expect("settings");
    fs::write(path, format!("{}\n{line}\n", settings.trim_end())).expect("written");
}

/// One organisation replaces its CA as the manual says. Its node then shows a certificate that the
/// genesis does not vouch for.
#[test]
#[ignore = "full"]
fn users_who_name_the_new_ca_notice_no_change_of_it() {
    let cluster = Cluster::start(4, Mode::Bft);
    let organisations = cluster.network().join("organisations");
    let [former, next] =
        ["Org01", "Org01-2027"].map(|name| organisations.join(name).display().to_string());
    fs::create_dir(&next).expect("a directory");
    let made = ca_in(Path::new(&next), "Org01");
    let all = cluster.network().join("ca.crt");
    let trusted =
        [&all, Path::new(&made)].map(|path| fs::read_to_string(path).expect("PEM")).concat();
    fs::write(&all, trusted).expect("written");
    for user in ["trader", "admin-Org02"] {
        set(&cluster, user, "ca: ../../ca.crt");
    }
    let trader = cluster.user("trader");
    let at = trader.display().to_string();
    let checked =
        || String::from_utf8_lossy(&cluster.minidlt(&["check-config", &at]).stderr).into_owned();
    assert!(
        checked().contains("Once the ledger has the newer one, and not before, minidlt renew "),
        "{}",
        checked()
    );
    agree(
        &cluster,
        0,
        &["organisation", "change-ca", "Org01", "--ca", &made],
        "admin",
        &ADMINS[1..],
    );
    let renew = |directory: &Path, words: &[&str]| {
        let directory = directory.display().to_string();
        let renewed = cluster.minidlt(&[&["renew", &directory], words].concat());
        assert!(renewed.status.success(), "{renewed:?}");
        String::from_utf8_lossy(&renewed.stderr).into_owned()
    };
    renew(&cluster.node(0), &["--ca", &next]);
    until("it shows the new one", || cluster.log(0).contains("is in use now, until "));

    let first = cluster.api(0);
    for user in ["trader", "admin-Org02"] {
        let said = done(&cluster, user, &["status", "--node", &first]);
        assert!(said.starts_with("node       node0@Org01"), "{said}");
    }
    // The node proves that its CA is that of Org01 to a member whose certificate is from the former
    // one.
    let record = cluster.directory.path().join("private.json").display().to_string();
    fs::write(&record, r#"{"price": "27.18"}"#).expect("written");
    done(&cluster, "trader", &["submit", &record, "--private-to", "Org02", "--node", &first]);
    let submit = "import sys, minidlt; minidlt.Ledger.open(sys.argv[1]).submit({'price': 1}, \
                  private_to=[]).committed()";
    let python = python_client(&cluster).args(["-c", submit, &at]).output().expect("Python");
    assert!(python.status.success(), "{python:?}");
    until("its own node is believed", || {
        done(&cluster, "trader", &["transactions", "--json", "--node", &first]).contains("27.18")
    });
    // Whoever does not know the new CA reaches the other nodes, and learns why not this one.
    let (code, said) = minidlt(&cluster, "admin-Org03", &["status", "--node", &first]);
    assert!(code == 1 && said.contains("is not trusted"), "{said}");
    let path = cluster.user("admin-Org03").join("user.yaml");
    let settings = fs::read_to_string(&path)
        .expect("settings")
        .replace("nodes:\n", &format!("nodes:\n- {first}\n"));
    fs::write(path, settings).expect("written");
    let said = done(&cluster, "admin-Org03", &["status"]);
    assert!(
        said.contains("node2@Org03") && said.contains(&format!("{first} is not trusted")),
        "{said}"
    );

    // The directory that `init` made has the former CA.
    let advice = format!("minidlt renew {at} --ca {next}");
    assert!(
        checked().contains("is from the former CA of Org01") && checked().contains(&advice),
        "{}",
        checked()
    );
    let said = renew(&trader, &["--ca", &former]);
    assert!(said.contains("is from the former CA of Org01") && said.contains(&advice), "{said}");
    let said = renew(&trader, &["--ca", &next, "--days", "9"]);
    assert!(!said.contains("former CA"), "{said}");
    let said = done(&cluster, "trader", &["status"]);
    assert!(said.contains(" days; renew it: ") && said.contains(&advice), "{said}");
}
