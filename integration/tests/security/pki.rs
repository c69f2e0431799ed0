use std::{
    fs,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Cluster, Load, Mode, Plan, checker, commands::agree, figures, signal, until,
};

use super::sh;
use crate::manual::{USUAL, marked, type_in};

#[test]
#[ignore = "full"]
fn chains_lead_to_the_ca_on_the_ledger_or_are_refused() {
    let mut cluster = Cluster::start(2, Mode::Bft);
    type_in(&cluster, &marked("node/docs/operate/pki.md", USUAL, &[]));
    let works = |cluster: &mut Cluster| {
        cluster.stop_node(0);
        cluster.start_node(0);
        cluster.wait_ready(0);
        sh(
            cluster,
            "jq -n '{n: 1}' | minidlt submit - --format json --private-to Org01,Org02 --wait $T",
            0,
            "1 committed",
        );
    };
    works(&mut cluster);
    let change_ca = |cluster: &Cluster, ca: &str| {
        agree(
            cluster,
            0,
            &["organisation", "change-ca", "Org01", "--ca", &format!("network/{ca}/ca.crt")],
            "admin",
            &["admin-Org02"],
        );
        sh(cluster, &format!("cat {ca}/ca.crt >>ca.crt"), 0, "");
    };
    // The company's root stays off the ledger.
    sh(
        &cluster,
        "ca root $EC; below root ledger; below ledger issuing; below root sibling; echo 'ca: \
         ../../ca.crt' | tee -a users/*/user.yaml",
        0,
        "",
    );
    change_ca(&cluster, "ledger");
    let before = fs::read(cluster.node(0).join("tls.crt")).unwrap();
    sh(
        &cluster,
        "minidlt renew node0 --csr csr; sign issuing <csr >crt; minidlt renew node0 --issued crt",
        2,
        "chain is incomplete",
    );
    assert_eq!(fs::read(cluster.node(0).join("tls.crt")).unwrap(), before);
    sh(
        &cluster,
        "cat issuing/ca.crt >>crt; minidlt renew node0 --issued crt; minidlt renew users/trader \
         --ca ledger",
        0,
        "renewed",
    );
    works(&mut cluster);

    // Nobody beside it, below another member's CA, or with an ordinary certificate names a member.
    sh(
        &cluster,
        "below organisations/Org02 foreign; mkdir leaf users/false; cp users/trader/tls.crt \
         leaf/ca.crt; cp users/trader/tls.key leaf/ca.key",
        0,
        "",
    );
    for issuer in ["root", "sibling", "foreign", "leaf", "issuing"] {
        sh(
            &cluster,
            &format!(
                "openssl req -new -nodes $EC -subj /O=Org01/CN=admin -keyout users/false/tls.key | sign {issuer} >crt
            cat crt {issuer}/ca.crt root/ca.crt >users/false/tls.crt"
            ),
            0,
            "",
        );
        assert_eq!(
            cluster.request(1, "false", "/v1/me", &[]).0 == 200,
            issuer == "issuing",
            "{issuer}"
        );
    }
}

#[test]
#[ignore = "full"]
fn short_certificates_are_renewed_under_load_and_bad_ones_are_refused() {
    let seconds = figures::size(20, 60);
    let renewals = figures::size(1, 5);
    let mut cluster = Cluster::init(4, Mode::Bft);
    for node in 0..4 {
        let ca = format!("../organisations/Org0{}", node + 1);
        let settings = "[ca]\ndefault_ca=it\n[it]\ndatabase=issued\nserial=serial\n\
                        new_certs_dir=.\nunique_subject=no\ncopy_extensions=copy\npolicy=names\n\
                        [names]\norganizationName=supplied\ncommonName=supplied\n";
        fs::write(cluster.node(node).join("ca.cnf"), settings).unwrap();
        let sign = format!(
            "touch issued; openssl ca -config ca.cnf -batch -rand_serial -md sha256 -in /dev/stdin \
             -cert {ca}/ca.crt -keyfile {ca}/ca.key -enddate $(date -u -d '{seconds} seconds' \
             +%y%m%d%H%M%SZ)"
        );
        fs::write(cluster.node(node).join("sign.sh"), sign).unwrap();
        sh(
            &cluster,
            &format!(
                "cd node{node}; minidlt renew . --csr csr; sh sign.sh <csr >crt; minidlt renew . --issued crt
            sed -i '/^tls:/a\\  renew_command: sh sign.sh' config.yaml"
            ),
            0,
            "renewed",
        );
    }
    cluster.start_all();
    let load = Load::start(&cluster, Plan::default());
    let began = Instant::now();
    for count in 1..=renewals {
        (0..4).for_each(|node| {
            until("a renewal", || {
                cluster.log(node).matches("the certificate was renewed").count() >= count
            })
        });
    }
    // The connections are older than any certificate, and yet the nodes know each other's dates.
    until("the first certificates have expired", || {
        began.elapsed() > Duration::from_secs(seconds as u64)
    });
    until("no expiry is near", || {
        cluster.get(0, "/v1/status")["certificates"]["next"]["urgent"] == false
    });
    assert!((0..4).all(|node| cluster.metric(node, "minidlt_sessions_ended_total") == 0.0));
    let memory = load.finish();

    let answer = "minidlt renew - --for node3@Org04 --hosts localhost,127.0.0.1,::1 --ca \
                  ../organisations/Org04";
    let answer = answer.replace("minidlt", &minidlt_integration::binary().display().to_string());
    let mut kept = None;
    for (command, why) in [
        ("echo token-17 >&2; exit 3".into(), "failed with exit status: 3"),
        ("echo '<html>'".into(), "holds no certificate"),
        ("cat tls.crt".into(), "is not the key of the certificate"),
        (answer.replace("ons/Org04", "ons/Org01"), "does not vouch"),
        (answer.replace("localhost,", ""), "does not name localhost"),
    ] {
        fs::write(cluster.node(3).join("sign.sh"), command).unwrap();
        signal("HUP", cluster.pid(3).into());
        until(why, || cluster.log(3).contains(why));
        let files =
            ["tls.crt", "tls.key"].map(|file| fs::read(cluster.node(3).join(file)).unwrap());
        assert!(*kept.get_or_insert(files.clone()) == files);
    }
    assert_eq!(cluster.metric(3, "minidlt_renewal_failing"), 1.0);
    until("the others warn", || {
        cluster.get(0, "/v1/status")["certificates"]["next"]["of"]
            == "the certificate of node3@Org04"
            && cluster.metric(0, "minidlt_certificates_expiring") >= 1.0
    });
    fs::write(cluster.node(3).join("sign.sh"), answer).unwrap();
    until("it is renewed", || cluster.metric(3, "minidlt_renewal_failing") == 0.0);
    println!("{:?}", checker::check(&mut cluster, &memory));
}
