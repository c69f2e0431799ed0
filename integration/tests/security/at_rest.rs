use std::fs;

use minidlt_integration::{Cluster, Mode, until};

use super::sh;
use crate::{
    archive::private::{PRICE, start_holder, submit},
    fault_points::private_archive::{submit_with_attachment, wait_shown},
};

#[test]
#[ignore = "full"]
fn encrypted_keys_work_with_their_passphrase_only() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let files = "node0/node.key node0/tls.key users/trader/user.key users/trader/tls.key \
                 organisations/Org01/ca.key";
    let encrypt = format!("minidlt encrypt-key {files} --passphrase-file secrets/passphrase");
    sh(&cluster, "mkdir secrets; echo 'größe 7' >secrets/passphrase", 0, "");
    sh(&cluster, &encrypt, 2, "tls.p12 has the same key");
    sh(&cluster, "head -1 node0/node.key", 0, "BEGIN PRIVATE");
    sh(&cluster, &format!("rm users/trader/tls.p12; {encrypt}"), 0, "encrypted: ");
    sh(&cluster, "minidlt start node0", 2, "node.key is encrypted");
    sh(
        &cluster,
        "echo other >wrong; MINIDLT_PASSPHRASE_FILE=wrong minidlt start node0",
        2,
        "node.key is wrong",
    );
    let credentials = format!("CREDENTIALS_DIRECTORY={}/secrets", cluster.network().display());
    cluster.start_node_by(0, &["env", &credentials]);
    cluster.wait_ready(0);
    let typed = sh(
        &cluster,
        r#"echo '{}' >one.json; touch screen
        (until grep -q Passphrase screen; do sleep 0.05; done; cat secrets/passphrase) | script -qefc "minidlt submit one.json --wait $T" screen"#,
        0,
        "1 committed",
    );
    assert_eq!(typed.matches("Passphrase of").count(), 1, "{typed}");
    sh(
        &cluster,
        "MINIDLT_PASSPHRASE_FILE=secrets/passphrase minidlt renew node0 --ca organisations/Org01
        openssl pkey -in node0/tls.key -passin file:secrets/passphrase -noout; head -1 node0/tls.key",
        0,
        "BEGIN ENCRYPTED",
    );
    until("the node reads the new key", || cluster.log(0).contains("is in use now"));
}

#[test]
#[ignore = "full"]
fn data_directory_is_useless_without_the_wrapping_key() {
    let mut cluster = start_holder();
    let first = submit_with_attachment(&cluster, "before");
    submit(&cluster, "D-1", " --type deal");
    sh(
        &cluster,
        r#"for key in one two; do openssl rand -hex 32 >$key; done; cp one node0/data/inside
        minidlt user enrol second@Org01 --new users/second --roles admin $A
        minidlt policy set policies '{"organisation": "Org01", "role": "admin", "count": 2}' $A
        id=$(minidlt policy set hosted-members '{"majority": "admin"}' --propose $A | sed 's/.* //'); echo $id >id
        minidlt proposals comment $id 'quoted-price' $A; grep -rq quoted-price node0/data"#,
        0,
        "",
    );
    let network = cluster.network();
    let setting = |which: &str, file: &str| {
        format!("MINIDLT_PRIVATE__{which}WRAPPING_KEY={}/{file}", network.display())
    };
    let restart = |cluster: &mut Cluster, settings: &[&str]| {
        cluster.start_node_by(0, &[&["env"], settings].concat());
        cluster.wait_ready(0);
        wait_shown(cluster, &first);
        sh(cluster, "minidlt record show deal D-1 --private-to Org01 $T", 0, PRICE);
        sh(cluster, "minidlt proposals show $(cat id) $A", 0, "quoted-price");
        let number = format!("after-{}", cluster.height(0));
        wait_shown(cluster, &submit_with_attachment(cluster, &number));
        assert_eq!(cluster.stop_node(0), 0);
    };
    cluster.stop_node(0);
    let plain_keys = || {
        ["private.keys", "private.index/keys"]
            .map(|file| fs::read(network.join("node0/data").join(file)).unwrap())
            .map(|file| file.as_chunks::<32>().0.concat())
            .concat()
    };
    let mut secrets = plain_keys();
    restart(&mut cluster, &[&setting("", "one")]);

    for (settings, part) in [
        (String::new(), "that the settings lack"),
        (setting("", "two"), "that the settings lack"),
        (setting("", "gone"), "cannot be read"),
        (setting("", "node0/data/inside"), "inside data_dir"),
    ] {
        for command in ["start", "check-config"] {
            sh(&cluster, &format!("{settings} minidlt {command} node0"), 2, part);
        }
    }
    restart(&mut cluster, &[&setting("", "two"), &setting("FORMER_", "one")]);
    sh(
        &cluster,
        &format!("{} minidlt start node0", setting("", "one")),
        2,
        "that the settings lack",
    );
    sh(&cluster, "cp -a node0/data copy; tar -cf copy.tar copy", 0, "");
    restart(&mut cluster, &[&setting("FORMER_", "two")]);

    // The copy has no text, and none of the keys from before or since.
    secrets.extend(plain_keys());
    let copy = fs::read(network.join("copy.tar")).unwrap();
    let keys: std::collections::BTreeSet<_> =
        secrets.chunks(32).filter(|key| *key != [0; 32]).collect();
    assert!(keys.len() > 8 && !copy.windows(32).any(|bytes| keys.contains(bytes)));
    sh(&cluster, &format!("grep -aF -e quoted-price -e 'Invoice 17' -e '{PRICE}' copy.tar"), 1, "");
    sh(
        &cluster,
        "rm -r node0/data; mv copy node0/data; cd node0/data; mv private.keys-* private.keys; mv \
         proposals/keys-* proposals/keys",
        0,
        "",
    );
    cluster.start_all();
    assert_ne!(
        cluster.request(0, "trader", &format!("/v1/transactions/{first}/private"), &[]).0,
        200
    );
}

#[test]
#[ignore = "full"]
fn group_may_write_keys_only_on_its_own_volume() {
    let cluster = Cluster::init(1, Mode::Bft);
    sh(&cluster, "chmod -R g+rwX node0; minidlt check-config node0", 2, "has mode 0660");
    // The rest of what Kubernetes' fsGroup does.
    sh(&cluster, "chmod g+s node0; minidlt check-config node0", 0, "ok: ");
    sh(
        &cluster,
        "minidlt renew node0 --ca organisations/Org01; stat -c 'mode %a' node0/tls.key",
        0,
        "mode 660",
    );
    sh(&cluster, "chmod o+r node0/node.key; minidlt check-config node0", 2, "has mode 0664");
}
