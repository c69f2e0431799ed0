//! The peer protocol as a test speaks it: TLS connections to a node, and signed messages in the
//! name of another node.

use std::{
    fs,
    io::{self, Read, Write},
    net::TcpStream,
    path::Path,
    time::{Duration, Instant},
};

use minidlt_protocol::{
    codec,
    crypto::{Domain, SecretKey, Statement, digest},
    limits::MAX_FRAME_BYTES,
    message::{Alive, Content, Message, Payload, Recipient, SyncContent},
    types::{Hash, Height, Identity, RulesVersion, Timestamp},
    vote::{Proposal, SignedProposal, SignedVote, Vote},
};
use openssl::{
    asn1::Asn1Time,
    bn::BigNum,
    ec::{EcGroup, EcKey},
    error::ErrorStack,
    hash::MessageDigest,
    nid::Nid,
    pkey::{PKey, Private},
    ssl::{Ssl, SslContext, SslMethod, SslRef, SslStream, SslVersion},
    x509::{
        X509, X509NameBuilder,
        extension::{ExtendedKeyUsage, SubjectAlternativeName},
    },
};

use crate::{Cluster, PATIENCE, now, secret_key};

pub type Stream = SslStream<TcpStream>;

/// A TLS certificate and its key.
pub struct Credentials {
    certificate: X509,
    key: PKey<Private>,
}

impl Credentials {
    /// Reads the credentials of the node or user in this directory.
    pub fn of(directory: &Path) -> Self {
        let certificate = X509::from_pem(&read(&directory.join("tls.crt"))).expect("a certificate");
        let key = PKey::private_key_from_pem(&read(&directory.join("tls.key"))).expect("a key");
        Self { certificate, key }
    }

    /// Replaces the credentials of the member in this directory.
    pub fn write(&self, directory: &Path) {
        let certificate = self.certificate.to_pem();
        let key = self.key.private_key_to_pem_pkcs8();
        for (name, pem) in [("tls.crt", certificate), ("tls.key", key)] {
            // Overwriting a file keeps its permissions.
            fs::write(directory.join(name), pem.expect("PEM")).expect("written");
        }
    }

    /// Creates credentials for a node of this name, valid for a day, from the organisation's CA.
    pub fn issue(cluster: &Cluster, name: &str, organisation: &str) -> Self {
        Self::issue_until(cluster, name, organisation, 24 * 3_600)
    }

    /// Like [`Self::issue`], but the certificate expires after `seconds` from now. A negative
    /// number means that it has expired already.
    pub fn issue_until(cluster: &Cluster, name: &str, organisation: &str, seconds: i64) -> Self {
        let ca = cluster.network().join("organisations").join(organisation);
        let issuer = X509::from_pem(&read(&ca.join("ca.crt"))).expect("the CA's certificate");
        let issuers_key =
            PKey::private_key_from_pem(&read(&ca.join("ca.key"))).expect("the CA's key");
        issue(name, organisation, (&issuer, &issuers_key), seconds).expect("a certificate")
    }
}

fn read(path: &Path) -> Vec<u8> {
    fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn issue(
    name: &str,
    organisation: &str,
    (issuer, issuers_key): (&X509, &PKey<Private>),
    seconds: i64,
) -> Result<Credentials, ErrorStack> {
    let key =
        PKey::from_ec_key(EcKey::generate(&*EcGroup::from_curve_name(Nid::X9_62_PRIME256V1)?)?)?;
    let mut subject = X509NameBuilder::new()?;
    subject.append_entry_by_nid(Nid::ORGANIZATIONNAME, organisation)?;
    subject.append_entry_by_nid(Nid::COMMONNAME, name)?;
    let subject = subject.build();
    let until = now().millis() as i64 / 1_000 + seconds;
    let from = Asn1Time::from_unix(until - 48 * 3_600)?;
    let until = Asn1Time::from_unix(until)?;
    let serial = BigNum::from_u32(1)?.to_asn1_integer()?;
    let mut builder = X509::builder()?;
    builder.set_version(2)?;
    builder.set_serial_number(&serial)?;
    builder.set_subject_name(&subject)?;
    builder.set_issuer_name(issuer.subject_name())?;
    builder.set_not_before(&from)?;
    builder.set_not_after(&until)?;
    builder.set_pubkey(&key)?;
    builder.append_extension(ExtendedKeyUsage::new().server_auth().client_auth().build()?)?;
    let names = SubjectAlternativeName::new()
        .dns("localhost")
        .ip("127.0.0.1")
        .build(&builder.x509v3_context(None, None))?;
    builder.append_extension(names)?;
    builder.sign(issuers_key, MessageDigest::sha256())?;
    Ok(Credentials { certificate: builder.build(), key })
}

/// Opens a TCP connection to this port and sends nothing.
pub fn connect(port: u16) -> TcpStream {
    let stream = TcpStream::connect(("127.0.0.1", port)).expect("the port is open");
    stream.set_read_timeout(Some(PATIENCE)).expect("a time limit");
    stream
}

/// Prepares the client side of a TLS connection. With TLS 1.3 the client learns only at its first
/// read whether the node accepts its certificate.
pub fn client(credentials: Option<&Credentials>, newest: SslVersion) -> Ssl {
    let make = || {
        let mut context = SslContext::builder(SslMethod::tls())?;
        context.set_max_proto_version(Some(newest))?;
        // A system may prefer P-384. Its handshakes are so slow that idle connections expire before
        // a crowd is complete.
        context.set_groups_list("P-256")?;
        // The test claims to know the newest rules. Otherwise the nodes of a new network would
        // refuse it.
        let known = format!("minidlt/{}", RulesVersion::LATEST);
        context.set_alpn_protos(&[&[known.len() as u8], known.as_bytes()].concat())?;
        if let Some(Credentials { certificate, key }) = credentials {
            context.set_certificate(certificate)?;
            context.set_private_key(key)?;
        }
        Ssl::new(&context.build())
    };
    make().expect("a client's end")
}

/// Opens a TLS 1.3 connection with credentials that the node accepts.
pub fn tls(port: u16, credentials: &Credentials) -> Stream {
    try_tls(port, credentials).expect("TLS stands")
}

/// Like [`tls`], but returns an error, since the node may not run.
pub fn try_tls(port: u16, credentials: &Credentials) -> io::Result<Stream> {
    let tcp = TcpStream::connect(("127.0.0.1", port))?;
    tcp.set_read_timeout(Some(PATIENCE))?;
    tcp.set_nodelay(true)?;
    let mut stream = SslStream::new(client(Some(credentials), SslVersion::TLS1_3), tcp)?;
    stream.connect().map_err(io::Error::other)?;
    Ok(stream)
}

/// Returns the first message of a TLS handshake.
pub fn client_hello() -> Vec<u8> {
    let unanswered = SilentStream(Vec::new());
    let mut stream =
        SslStream::new(client(None, SslVersion::TLS1_3), unanswered).expect("a stream");
    assert!(stream.connect().is_err(), "it waits for an answer");
    stream.get_ref().0.clone()
}

/// A stream that keeps written bytes and never has an answer.
struct SilentStream(Vec<u8>);

impl Read for SilentStream {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::ErrorKind::WouldBlock.into())
    }
}

impl Write for SilentStream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads until the node closes the connection. Returns the time since `since`.
pub fn closed(mut stream: impl Read, since: Instant) -> Duration {
    let mut sink = [0; 4096];
    loop {
        match stream.read(&mut sink) {
            Ok(0) => return since.elapsed(),
            Ok(_) => {}
            Err(error)
                if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut) =>
            {
                panic!("the node did not close the connection")
            }
            // A TCP reset or a TLS alert ends the connection, too.
            Err(_) => return since.elapsed(),
        }
    }
}

/// Signs messages as node `me` to node `to`.
pub struct PeerSigner {
    me: Identity,
    to: Identity,
    key: SecretKey,
}

impl PeerSigner {
    /// Reads the key of `node`, to sign messages to node `to`.
    pub fn of(cluster: &Cluster, node: usize, to: usize) -> Self {
        let nodes = cluster.genesis().nodes;
        let key = secret_key(&cluster.node(node).join("node.key"));
        Self { me: nodes[node].identity(), to: nodes[to].identity(), key }
    }

    /// Returns the frame of an `Alive` message for this connection, from a node at genesis.
    pub fn alive(&self, stream: &Stream, network: &Hash) -> Vec<u8> {
        self.alive_under(RulesVersion::LATEST, stream, network)
    }

    /// The same, from a node on whose ledger these rules are in force.
    pub fn alive_under(&self, rules: RulesVersion, stream: &Stream, network: &Hash) -> Vec<u8> {
        let binding = Some(binding(stream.ssl(), network));
        let alive = Alive {
            network: *network,
            height: Height::GENESIS,
            head: *network,
            binding,
            rules,
            program: None,
        };
        self.say(network, &Content::Sync(SyncContent::Alive(alive)))
    }

    /// Returns the frame of a signed message with this content and the current time.
    pub fn say(&self, network: &Hash, content: &Content) -> Vec<u8> {
        frame(&codec::encode(&self.sign_message(network, &codec::encode(content), now())))
    }

    /// Signs a message with these bytes as its content and this time. The bytes need not be a valid
    /// content.
    pub fn sign_message(&self, network: &Hash, content: &[u8], timestamp: Timestamp) -> Message {
        let recipient = Recipient::One(self.to.clone());
        let size = content.len() as u64;
        let who = codec::encode(&self.me);
        let whom = codec::encode(&recipient);
        let length = size.to_be_bytes();
        let time = timestamp.millis().to_be_bytes();
        let signature = self.key.sign(&Statement::new(
            Domain::Message,
            network,
            [&who[..], &whom, &length, &time, content],
        ));
        let payload = Payload {
            size,
            timestamp,
            signature: Some(signature),
            content: content.to_vec().into(),
        };
        Message { sender: self.me.clone(), recipient, payload }
    }

    /// Signs this vote.
    pub fn vote(&self, network: &Hash, vote: Vote) -> SignedVote {
        let signature = self.key.sign(&vote.statement(network));
        SignedVote { voter: self.me.clone(), vote, signature }
    }

    /// Signs this proposal.
    pub fn proposal(&self, network: &Hash, proposal: Proposal) -> SignedProposal {
        let signature = self.key.sign(&proposal.statement(network));
        SignedProposal { proposer: self.me.clone(), proposal, signature }
    }
}

/// Returns the channel binding (RFC 9266): the hash of the keying material that this connection
/// exports. See `protocol/docs/formats.md`.
fn binding(ssl: &SslRef, network: &Hash) -> Hash {
    let mut exported = [0; 32];
    ssl.export_keying_material(&mut exported, "EXPORTER-Channel-Binding", Some(&[]))
        .expect("an exporter");
    digest(Domain::Alive, network, &[&exported])
}

/// Puts a message in a frame: its length in four bytes, then its bytes.
pub fn frame(message: &[u8]) -> Vec<u8> {
    let length = u32::try_from(message.len()).expect("a small message");
    [&length.to_be_bytes(), message].concat()
}

/// Decodes a message's content, if it is valid. Does not check the signature.
pub fn content_of(message: &[u8]) -> Option<Content> {
    let message: Message = codec::decode(message, MAX_FRAME_BYTES).ok()?;
    codec::decode(&message.payload.content, MAX_FRAME_BYTES).ok()
}
