use std::{
    io::{Read as _, Write as _},
    time::Duration,
};

use minidlt_integration::{
    Client, Cluster, Foreground, Load, Mode, PATIENCE, Plan, checker,
    peer::{Credentials, try_tls},
    program, until,
};

use super::sh;
use crate::manual::{USUAL, marked, type_in};

#[test]
#[ignore = "full"]
fn revoked_certificate_loses_its_connections_at_every_node() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    sh(
        &cluster,
        "cp -rp users/trader users/stolen; echo '{}' | minidlt submit - --format json --wait $T",
        0,
        "1 committed",
    );
    let ask =
        |client: &mut Client| client.request("GET /v1/me HTTP/1.1\r\n", &[], PATIENCE).unwrap();
    let mut open = [0, 1, 2, 3].map(|node| Client::new(&cluster, node, "stolen").patient());
    assert!(open.iter_mut().all(|client| ask(client).0 == 200));
    let mut watch = program(&[]);
    watch
        .args(["watch", "--from", "1", "--node", &cluster.api(2), "--as"])
        .arg(cluster.user("stolen"));
    let mut watch = Foreground::start(watch);
    watch.wait_for("1", PATIENCE);
    // A request that began before, and is answered afterwards.
    let changes = cluster.get(0, "/v1/proposals")["changes"].to_string().replace('"', "");
    let mut slow = try_tls(cluster.api_port(0), &Credentials::of(&cluster.user("stolen"))).unwrap();
    write!(
        slow,
        "GET /v1/proposals?changes={changes} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\
         \r\n"
    )
    .unwrap();

    sh(
        &cluster,
        "minidlt user revoke-certificates trader@Org01 --as users/admin-Org02",
        1,
        "another organisation",
    );
    sh(
        &cluster,
        "minidlt user revoke-certificates trader@Org01 --issued-before 2999-01-01 $A",
        2,
        "not issued yet",
    );
    type_in(&cluster, &marked("node/docs/govern/stolen-keys.md", USUAL, &[]));
    cluster.wait_agreed();
    for client in &mut open {
        // The node may have closed an idle connection.
        assert!(!matches!(client.request("GET /v1/me HTTP/1.1\r\n", &[], PATIENCE), Ok((200, _))));
        client.disconnect();
        assert!(matches!(ask(client), (403, said) if said.contains("is revoked on the ledger")));
    }
    assert_eq!(watch.end(), Some(1));
    sh(
        &cluster,
        r#"minidlt policy set hosted-members '{"majority": "admin"}' --propose $A"#,
        0,
        "",
    );
    let mut answer = String::new();
    slow.get_ref().set_read_timeout(Some(Duration::from_secs(40))).unwrap();
    let _broken = slow.read_to_string(&mut answer);
    assert!(!answer.contains('{'), "{answer}");

    sh(
        &cluster,
        "minidlt user revoke-certificates admin@Org01 --certificate users/trader/tls.crt $A",
        2,
        "no certificate of admin",
    );
    sh(
        &cluster,
        "minidlt user revoke-certificates admin@Org01 --serial $(openssl x509 -in \
         users/admin/tls.crt -noout -serial) $A",
        0,
        "revoked in block",
    );
    sh(&cluster, "minidlt status $A", 1, "is revoked");
    sh(
        &cluster,
        "minidlt renew users/admin --ca organisations/Org01; minidlt status $A",
        0,
        "next in the network: the certificate of node3@Org04",
    );

    let load = Load::start(&cluster, Plan { through: &[1, 2, 3], ..Plan::default() });
    sh(
        &cluster,
        &format!("minidlt node revoke-certificates node0@Org01 --node {} $A", cluster.api(1)),
        0,
        "needs a new certificate",
    );
    for node in 1..4 {
        until("it is disconnected", || {
            cluster
                .log(node)
                .contains("node0@Org01 is closed: this certificate of node0@Org01 is revoked")
        });
    }
    until("it cannot come back", || {
        cluster.metrics(1).contains(r#"connections_refused_total{reason="certificate-revoked"}"#)
    });
    assert!(!cluster.is_ready(0));
    sh(&cluster, "minidlt renew node0 --ca organisations/Org01", 0, "renewed");
    cluster.wait_ready(0);
    checker::check(&mut cluster, &load.finish());
}
