//! What the client's tests need: TLS for mock nodes, a client that accepts any, and a user's
//! directory.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
};

use minidlt_client_base::{NodeClient, http_client};
use minidlt_config::{
    certificates::{Authority, Credential, Purpose},
    generate_key,
    user::{self, USER_FILE, UserFile, UserSettings},
};
use minidlt_protocol::registry::{Organisation, Role, User};
use minidlt_proxy::TlsConnector;
use openssl::ssl::{SslAcceptor, SslAcceptorBuilder, SslMethod, SslVerifyMode};
use tempfile::TempDir;

use crate::fixture::genesis;

/// TLS as `node1@Org01`.
pub fn acceptor() -> SslAcceptorBuilder {
    let node = "node1@Org01".parse().unwrap();
    let organisation = "Org01".parse().unwrap();
    let issued = Authority::new(&organisation)
        .unwrap()
        .issue(&node, &Purpose::Node { host: "localhost" })
        .unwrap();
    acceptor_of(&issued)
}

/// A client for what listens at this port of this machine.
pub fn node_at(port: u16) -> NodeClient {
    let mut connector = TlsConnector::builder().unwrap();
    connector.set_verify(SslVerifyMode::NONE);
    NodeClient::new(format!("https://127.0.0.1:{port}").parse().unwrap(), move || {
        Ok(http_client(connector.build()))
    })
}

/// `node1@Org01` and `node2@Org02` are nodes, `trader@Org01` is the user.
pub struct World {
    pub one: Authority,
    pub two: Authority,
    pub user: UserSettings,
    pub directory: TempDir,
}

impl World {
    pub fn new() -> Self {
        let [one, two] =
            ["Org01", "Org02"].map(|name| Authority::new(&name.parse().unwrap()).unwrap());
        let mut genesis = genesis();
        let key = generate_key().unwrap();
        genesis.organisations = vec![organisation(&one), organisation(&two)];
        genesis.nodes[1].organisation = two.organisation().clone();
        genesis.users[0].public_key = key.public_key;
        // Each organisation must have an admin.
        let admin = User::new(
            "admin@Org02".parse().unwrap(),
            generate_key().unwrap().public_key,
            [Role::Admin].into(),
            Default::default(),
        );
        genesis.users.push(admin);
        let trader = genesis.users[0].identity();
        let certificate = one.issue(&trader, &Purpose::User).unwrap();
        let file = UserFile::new(trader, vec!["https://localhost:3401".into()]);
        let file = UserFile { genesis: "genesis.yaml".into(), ..file };
        let directory = tempfile::tempdir().unwrap();
        let files = [
            ("genesis.yaml", yaml_serde::to_string(&genesis).unwrap().into_bytes()),
            (USER_FILE, yaml_serde::to_string(&file).unwrap().into_bytes()),
            ("user.key", key.pem),
            ("tls.crt", certificate.certificate_pem().unwrap()),
            ("tls.key", certificate.key_pem().unwrap()),
        ];
        for (name, content) in files {
            let path = directory.path().join(name);
            fs::write(&path, content).unwrap();
            fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
        }
        let user = user::load(directory.path()).unwrap();
        Self { one, two, user, directory }
    }
}

pub fn organisation(issuer: &Authority) -> Organisation {
    let ca = String::from_utf8(issuer.certificate_pem().unwrap()).unwrap();
    Organisation::new(issuer.organisation().clone(), ca)
}

/// A TLS server with this certificate, which asks clients for none.
pub fn acceptor_of(issued: &Credential) -> SslAcceptorBuilder {
    let mut acceptor = SslAcceptor::mozilla_modern_v5(SslMethod::tls_server()).unwrap();
    acceptor.set_certificate(issued.certificate()).unwrap();
    acceptor.set_private_key(issued.key()).unwrap();
    acceptor
}
