//! What companies' CAs do differently from those that `init` creates.

use minidlt_integration::{Cluster, Mode, until};

use super::sh;

#[test]
#[ignore = "full"]
fn certificates_are_installed_in_the_formats_that_cas_deliver() {
    let cluster = Cluster::init(1, Mode::Bft);
    let prepare = "ca root $EC; minidlt renew node0 --ca root; below root upper; below upper lower
        openssl req -x509 -key lower/ca.key -subj /O=Org01/CN=lower -CA upper/ca.crt -CAkey upper/ca.key -days 1 -out earlier.crt";
    sh(&cluster, prepare, 0, "");
    let bundle = "cat root/ca.crt upper/ca.crt crt lower/ca.crt >all; openssl crl2pkcs7 -nocrl \
                  -certfile all";
    for (issuer, convert) in [
        ("root", "openssl x509 -in crt -outform DER"),
        ("root", "iconv -t UTF-16 crt"),
        ("lower", bundle),
        ("lower", &format!("{bundle} -outform DER")),
        // As AD CS labels it.
        ("lower", &format!("{bundle} | sed s/PKCS7/CERTIFICATE/")),
        ("lower", "head -qc -1 crt lower/ca.crt upper/ca.crt"),
        ("lower", "cat crt earlier.crt lower/ca.crt upper/ca.crt"),
    ] {
        let chain = if issuer == "root" { "crt" } else { "crt lower/ca.crt upper/ca.crt" };
        let script = format!(
            "minidlt renew node0 --csr csr; sign {issuer} <csr >crt; {convert} >delivered
            minidlt renew node0 --issued delivered; cat {chain} | cmp - node0/tls.crt"
        );
        sh(&cluster, &script, 0, "renewed");
    }
    sh(
        &cluster,
        "minidlt renew node0 --csr csr; minidlt renew node0 --issued csr",
        2,
        "holds no certificate",
    );
}

#[test]
#[ignore = "full"]
fn renewal_waits_for_a_ca_whose_clock_is_a_little_ahead() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let sign = |offset: &str| {
        let ca = "../organisations/Org01";
        format!(
            "faketime -f {offset} openssl x509 -req -CA {ca}/ca.crt -CAkey {ca}/ca.key -days 1 \
             -copy_extensions copy"
        )
    };
    // The last one is due for renewal.
    for (offset, code, said) in
        [("+1h", 2, "is not valid before"), ("+2", 0, "renewed"), ("-20h", 0, "renewed")]
    {
        let script = format!(
            "cd node0; minidlt renew . --csr csr; {} <csr >crt; minidlt renew . --issued crt",
            sign(offset)
        );
        sh(&cluster, &script, code, said);
    }
    sh(
        &cluster,
        &format!(
            "sed -i '/^tls:/a\\  renew_command: {} -outform DER' node0/config.yaml",
            sign("+2")
        ),
        0,
        "",
    );
    cluster.start_all();
    until("a renewal", || cluster.log(0).contains("the certificate was renewed"));
    assert!(!cluster.log(0).contains("was not renewed"));
}

#[test]
#[ignore = "full"]
fn ledger_says_whose_a_ca_with_a_companys_name_is() {
    for name in ["Acme Bank AG", "Acme"] {
        let mut cluster = Cluster::start(2, Mode::Bft);
        let script = format!(
            "ca company $EC -subj '/C=DE/O={name}/CN=Ledger CA'; cat company/ca.crt >>ca.crt
            echo 'ca: ../../ca.crt' | tee -a users/*/user.yaml
            minidlt organisation change-ca Org01 --ca company/ca.crt --out change.json $A
            minidlt endorse change.json --as users/admin-Org02; minidlt send change.json $A
            minidlt renew node0 --ca company
            minidlt renew users/trader --csr csr; sign company <csr >crt; minidlt renew users/trader --issued crt"
        );
        sh(&cluster, &script, 0, "renewed");
        cluster.wait_agreed();
        cluster.stop_node(0);
        cluster.start_node(0);
        cluster.wait_ready(0);
        // The admin's own certificate is from the former CA, so it needs the ledger's proof.
        for user in ["$A", "$T"] {
            let submit = format!(
                "jq -n '{{n: 1}}' | minidlt submit - --format json --private-to Org01 --wait {user}"
            );
            assert!(!sh(&cluster, &submit, 0, "1 committed").contains("vouch"));
        }
        let visit = "minidlt status --as users/admin-Org02 --node $(grep -om1 \
                     'https://[a-z0-9.:]*' users/admin/user.yaml)";
        sh(&cluster, visit, 0, "node0@Org01");
        sh(&cluster, &format!("cp company/ca.crt ca.crt; {visit}"), 0, "node0@Org01");
    }
}

#[test]
#[ignore = "full"]
fn ca_that_is_reissued_with_its_key_keeps_its_certificates() {
    let cluster = Cluster::start(1, Mode::Bft);
    let change = "minidlt organisation change-ca Org01 $A --ca";
    let script = format!(
        "ca root $EC; below root ledger; {change} ledger/ca.crt
        head -c -1 ledger/ca.crt >>ca.crt; echo 'ca: ../../ca.crt' | tee -a users/*/user.yaml
        for member in node0 users/admin; do minidlt renew $member --ca ledger; done"
    );
    sh(&cluster, &script, 0, "renewed");
    until("the node has the new certificate", || cluster.log(0).contains("is in use now"));
    let reissue = |options: &str| {
        format!(
            "openssl req -x509 -key ledger/ca.key -subj /O=Org01/CN=ledger -CA root/ca.crt -CAkey \
             root/ca.key {options} -outform DER -out new.cer; {change} new.cer"
        )
    };
    sh(&cluster, &reissue("-days 100"), 2, "has the key of Org01's ca");
    sh(&cluster, &reissue("-days 2000 -subj /O=Org01/CN=other"), 2, "has the key of Org01's ca");
    sh(&cluster, &reissue("-days 2000"), 0, "in block");
    let finish = "openssl x509 -inform DER -in new.cer >>ca.crt; minidlt organisation \
                  drop-former-ca Org01 $A; minidlt status $A";
    sh(&cluster, finish, 0, "node0@Org01");
    assert!(!cluster.log(0).contains("has the key of"));
}

#[test]
#[ignore = "full"]
fn certificate_of_one_day_causes_a_warning_only_in_its_last_hours() {
    let cluster = Cluster::init(1, Mode::Bft);
    let script =
        "minidlt renew users/trader --csr csr; sign organisations/Org01 '-days 1' <csr >crt
        minidlt renew users/trader --issued crt; minidlt check-config users/trader";
    assert!(!sh(&cluster, script, 0, "ok: ").contains("expires"));
    sh(
        &cluster,
        "faketime -f +1230m minidlt check-config users/trader",
        0,
        ", in 3 hours; renew it",
    );
}
