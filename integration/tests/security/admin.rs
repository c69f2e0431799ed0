use minidlt_integration::{Cluster, Mode};

use super::sh;
use crate::manual::{marked, type_in};

#[test]
#[ignore = "full"]
fn lost_admin_is_replaced_only_by_its_ca_together_with_the_others() {
    let cluster = Cluster::start(4, Mode::Bft);
    let request = "minidlt organisation request-admin admin@Org01 --key other.key $T";
    sh(
        &cluster,
        "minidlt user enrol thief@Org01 --new users/thief --roles admin $A; minidlt keygen --out \
         other.key > other.hex",
        0,
        "",
    );
    sh(
        &cluster,
        &format!("below organisations/Org01 sub; {request} --issuer sub"),
        2,
        "did not issue the approval",
    );
    sh(
        &cluster,
        &format!(
            "{request} --issuer organisations/Org01 --out good.json; {request} --csr csr; sign \
             organisations/Org02 <csr >false.crt"
        ),
        0,
        "",
    );
    let send = |edit: &str, author: &str, others: &str, part: &str| {
        let script = format!("rm -f tx; jq {edit} good.json >edited; minidlt organisation replace-admin edited --out tx --as users/{author}
            for n in {others}; do minidlt endorse tx --as users/admin-Org0$n; done; minidlt send tx --as users/{author}");
        sh(&cluster, &script, 1, part);
    };
    // All others without the CA, with an ordinary certificate of it, and with its approval of
    // somebody else.
    send(
        "--rawfile c false.crt '.certificate = $c'",
        "admin-Org02",
        "3 4",
        "did not issue the approval",
    );
    send(
        "--rawfile c users/admin/tls.crt '.certificate = $c'",
        "admin-Org02",
        "3 4",
        "approved another admin",
    );
    send(r#"'.request.admin.name = "ours"'"#, "admin-Org02", "3 4", "approved another admin");
    // The CA without a majority.
    send(".", "admin-Org02", "", "is not met");
    send(".", "admin", "2 3", "another organisation with a vote");

    let page = marked(
        "node/docs/govern/stolen-keys.md",
        "<!-- run by integration/tests/security/admin.rs -->",
        &[],
    );
    type_in(&cluster, &format!("rm network/users/admin/user.key\n{page}"));
    cluster.wait_agreed();
    assert_eq!(cluster.get(0, "/v1/users/thief@Org01").to_string().matches("suspended").count(), 1);
    sh(
        &cluster,
        "minidlt user revoke thief@Org01 $A; minidlt organisation history Org01 $A",
        0,
        "admin-Org02@Org02",
    );
    send(".", "admin-Org02", "3 4", "has revision 1 by now");
}

#[test]
#[ignore = "full"]
fn admin_that_an_external_ca_approves_needs_a_new_certificate() {
    let cluster = Cluster::start(1, Mode::Bft);
    for (n, key, hash) in
        [(1, "rsa:2048", "-sha512"), (2, "ec -pkeyopt ec_paramgen_curve:P-384", "-sha384")]
    {
        let script = format!(
            r#"ca ca{n} -newkey {key}; minidlt organisation change-ca Org01 --ca ca{n}/ca.crt $A
            rm users/admin/user.key; minidlt keygen --out users/admin/user.key
            request="minidlt organisation request-admin admin@Org01 --key users/admin/user.key $T"
            $request --csr csr; sign ca{n} "{hash} -days 0" <csr >expired; sign ca{n} {hash} <csr >crt
            $request --issued expired 2>&1 | grep 'has expired' >expired.log || test -s expired.log
            $request --issued crt; minidlt organisation replace-admin admin-request.json $T
            minidlt user list $A 2>&1 | tee refused.log || true; grep -q 'is revoked\|was revoked' refused.log
            minidlt renew users/admin --ca organisations/Org01
            minidlt organisation change-ca Org01 --ca organisations/Org01/ca.crt $A"#
        );
        sh(&cluster, &script, 0, "made the only admin in block");
    }
}

/// OpenSSL's options for a CA's key, and for its signature.
const FURTHER_KINDS: [(&str, &str); 6] = [
    ("rsa:2048", "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest"),
    ("rsa-pss -pkeyopt rsa_keygen_bits:2048", "-sha384 -sigopt rsa_pss_saltlen:max"),
    // More primes are found sooner.
    ("rsa:4160 -pkeyopt rsa_keygen_primes:4", ""),
    ("ec -pkeyopt ec_paramgen_curve:P-521", "-sha256"),
    ("ec -pkeyopt ec_paramgen_curve:P-521", "-sha512"),
    ("ed25519", ""),
];

#[test]
#[ignore = "full"]
fn further_kinds_of_cas_approve_an_admin() {
    let cluster = Cluster::start(1, Mode::Bft);
    let request = "minidlt organisation request-admin admin@Org01 --key new.key $T";
    // Whoever writes the file by hand skips the checks of request-admin.
    let submit = |approval: &str| {
        format!(
                "jq --rawfile c {approval} '.certificate = $c | .request.revision += 1' blank.json >edited
            minidlt organisation replace-admin edited $T"
            )
    };
    for (key, signature) in FURTHER_KINDS {
        let script = format!(
            r#"rm -rf company forger new.key; minidlt keygen --out new.key
            {request} --issuer organisations/Org01 --out blank.json
            ca company -newkey {key}; mv company forger; ca company -newkey {key}
            minidlt organisation change-ca Org01 --ca company/ca.crt $A; {request} --csr csr
            for ca in company forger; do sign $ca "{signature}" <csr >$ca.crt; done"#
        );
        sh(&cluster, &script, 0, "");
        sh(&cluster, &submit("forger.crt"), 1, "did not issue the approval");
        let script = format!(
            "{request} --issued company.crt; {}; mv new.key users/admin/user.key
            minidlt renew users/admin --ca organisations/Org01",
            submit("company.crt")
        );
        sh(&cluster, &script, 0, "made the only admin in block");
        sh(
            &cluster,
            "minidlt organisation change-ca Org01 --ca organisations/Org01/ca.crt $A",
            0,
            "",
        );
    }
    sh(
        &cluster,
        "ca rare -newkey ed448; minidlt organisation change-ca Org01 --ca rare/ca.crt $A",
        2,
        "could not approve a new admin",
    );
}
