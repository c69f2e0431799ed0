//! Cards and HSMs that differ from SoftHSM's defaults.

use minidlt_integration::{Cluster, Mode, root};

use super::sh;

const URI: &str = r#""pkcs11:token=card;object=key?module-path=$PWD/module.so&pin-value=1234""#;
const CARD: &str =
    "pkcs11-tool --module $PWD/module.so --token-label card --login --pin 1234 --id 02 --label key";

/// Makes an empty token. `macros` are those of `token_quirks.c`.
fn new_token(cluster: &Cluster, macros: &str) {
    let source = root().join("integration/tests/security/token_quirks.c");
    let script = format!(
        r#"rm -rf tokens card.key; mkdir tokens; echo "directories.tokendir = $PWD/tokens" >softhsm2.conf
        SOFTHSM2_CONF=softhsm2.conf softhsm2-util --init-token --free --label card --so-pin 0000 --pin 1234
        cc -shared -fPIC -I/usr/include/p11-kit-1 -o module.so -DSETTINGS="\"$PWD/softhsm2.conf\"" {macros} '{}' -ldl"#,
        source.display()
    );
    sh(cluster, &script, 0, "");
}

#[track_caller]
fn assert_user_signs(cluster: &Cluster, create_key: &str) {
    let script = format!(
        "{create_key}; echo {URI} >users/trader/user.key; minidlt user rotate-key trader@Org01 --key {URI} $A
        seq 3 | jq -c '{{n: .}}' | minidlt submit - --format jsonl --wait $T"
    );
    sh(cluster, &script, 0, "3 committed");
}

#[test]
#[ignore = "full"]
fn card_signs_with_a_pin_for_each_use_and_without_a_public_key() {
    let cluster = Cluster::start(1, Mode::Bft);
    new_token(&cluster, "");
    assert_user_signs(
        &cluster,
        &format!("{CARD} --keypairgen --key-type EC:prime256v1 --usage-sign --always-auth"),
    );
    new_token(&cluster, "");
    let import =
        format!("ca holder $EC; {CARD} --write-object holder/ca.key --type privkey --usage-sign");
    sh(
        &cluster,
        &format!("{import}; minidlt user rotate-key trader@Org01 --key {URI} $A"),
        2,
        "0 public keys or certificates",
    );
    assert_user_signs(&cluster, &format!("{CARD} --write-object holder/ca.crt --type cert"));
}

#[test]
#[ignore = "full"]
fn keys_are_generated_in_tokens_with_restrictions() {
    let cluster = Cluster::start(1, Mode::Bft);
    let keygen = format!("minidlt keygen --token {URI} --out card.key");
    for macros in ["-DONLY_READ_WRITE", "-DCURVE=BY_NAME", "-DCURVE=BY_GNU_OID"] {
        new_token(&cluster, macros);
        assert_user_signs(&cluster, &format!("{keygen} --kind ed25519"));
    }
    new_token(&cluster, "-DCURVE=BY_NAME");
    sh(&cluster, &format!("{keygen} --kind p256"), 2, "create the key with the token's own tool");
}

#[test]
#[ignore = "full"]
fn token_with_a_length_limit_is_not_enrolled_or_else_refuses_only_long_transactions() {
    for error in ["CKR_DATA_LEN_RANGE", "CKR_FUNCTION_FAILED"] {
        let cluster = Cluster::start(1, Mode::Bft);
        new_token(&cluster, &format!("-DTOO_LONG={error}"));
        let rotate = "minidlt node rotate-key node0@Org01 $A --key";
        let script = format!(
            "minidlt keygen --kind ed25519 --token {URI} --out node0/node.key.next >public; \
             {rotate} {URI}"
        );
        sh(&cluster, &script, 2, "does not sign long transactions");
        // The public key alone does not show the limit.
        let script = format!(
            r#"{rotate} $(cat public)
            echo '{{schema: {{type: object}}, policy: {{organisation: Org01, role: peer}}}}' >order.yaml
            minidlt record-type set order --from order.yaml $A
            printf '{{"text": "%0*d"}}\n' 10 0 4000 0 20 0 | minidlt submit - --format jsonl --type order --wait $T"#
        );
        let said = sh(&cluster, &script, 1, "too long for the Ed25519 key");
        assert!(said.contains("2 committed, 1 rejected"), "{said}");
        assert!(!cluster.log(0).contains("cannot sign"));
    }
}
