//! An HTTP client that keeps its connection. Loads and polls use it, since starting `curl` for each
//! request would use most of the machine's time.
//!
//! It implements only the part of HTTP/1.1 that the API uses. Each request has its own time limit,
//! independent of the node's.

use std::{
    io::{self, BufReader, Write},
    net::{IpAddr, Ipv4Addr, SocketAddr, TcpStream},
    path::PathBuf,
    time::Duration,
};

use openssl::ssl::{Ssl, SslContext, SslFiletype, SslMethod, SslStream, SslVerifyMode, SslVersion};

use crate::{Cluster, PATIENCE, http::read_answer};

/// Time limit for connecting, and for each read and write of the TLS handshake.
const CONNECT_WITHIN: Duration = Duration::from_secs(1);

/// A user's connection to the API of one node. Its sockets belong to the network namespace of the
/// thread that uses it.
pub struct Client {
    /// The CAs that it trusts.
    authorities: PathBuf,
    /// The user's directory.
    user: PathBuf,
    host: String,
    address: SocketAddr,
    connect_within: Duration,
    stream: Option<BufReader<SslStream<TcpStream>>>,
}

impl Client {
    pub fn new(cluster: &Cluster, node: usize, user: &str) -> Self {
        let host = cluster.host(node);
        let address = host.parse::<IpAddr>().unwrap_or(Ipv4Addr::LOCALHOST.into());
        Self {
            authorities: cluster.network().join("ca.crt"),
            user: cluster.user(user),
            host,
            address: SocketAddr::new(address, cluster.api_port(node)),
            connect_within: CONNECT_WITHIN,
            stream: None,
        }
    }

    /// Lets connecting take as long as the machine needs. Otherwise the client soon gives up, to
    /// try another node.
    pub fn patient(self) -> Self {
        Self { connect_within: PATIENCE, ..self }
    }

    /// Sends a request and returns the status and the body. Fails if no complete answer comes
    /// within the time limit.
    pub fn request(
        &mut self,
        head: &str,
        body: &[u8],
        within: Duration,
    ) -> io::Result<(u16, String)> {
        let answer = self.exchange(head, body, within);
        if answer.is_err() {
            // An answer may still arrive on this connection. It must not be taken for the answer to
            // the next request.
            self.stream = None;
        }
        answer
    }

    /// Closes the connection. The next request opens a new one.
    pub fn disconnect(&mut self) {
        self.stream = None;
    }

    /// Submits a transaction and waits up to `wait` for its commit.
    pub fn submit(&mut self, transaction: &[u8], wait: Duration) -> io::Result<(u16, String)> {
        let path = format!("/v1/transactions?wait=committed&timeout={}ms", wait.as_millis());
        let head = format!("POST {path} HTTP/1.1\r\ncontent-type: {}\r\n", crate::CBOR);
        self.request(&head, transaction, wait + CONNECT_WITHIN)
    }

    fn exchange(&mut self, head: &str, body: &[u8], within: Duration) -> io::Result<(u16, String)> {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => self.connect()?,
        };
        stream.get_ref().get_ref().set_read_timeout(Some(within))?;
        let request =
            format!("{head}host: {}\r\ncontent-length: {}\r\n\r\n", self.host, body.len());
        // A single write, so that the request is a single TLS record.
        stream.get_mut().write_all(&[request.as_bytes(), body].concat())?;
        let answer = read_answer(&mut stream)?;
        self.stream = Some(stream);
        Ok(answer)
    }

    /// Reads the certificates as they are now: a test may have replaced them.
    fn session(&self) -> io::Result<Ssl> {
        // `SslConnector` would also parse and trust the CAs of the system.
        let mut builder = SslContext::builder(SslMethod::tls_client())?;
        builder.set_verify(SslVerifyMode::PEER);
        builder.set_min_proto_version(Some(SslVersion::TLS1_3))?;
        builder.set_ca_file(&self.authorities)?;
        builder.set_certificate_chain_file(self.user.join("tls.crt"))?;
        builder.set_private_key_file(self.user.join("tls.key"), SslFiletype::PEM)?;

        let mut session = Ssl::new(&builder.build())?;
        match self.host.parse() {
            Ok(address) => session.param_mut().set_ip(address)?,
            Err(_) => session.param_mut().set_host(&self.host)?,
        }
        Ok(session)
    }

    fn connect(&self) -> io::Result<BufReader<SslStream<TcpStream>>> {
        let stream = TcpStream::connect_timeout(&self.address, self.connect_within)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(self.connect_within))?;
        stream.set_write_timeout(Some(self.connect_within))?;
        self.session()?.connect(stream).map(BufReader::new).map_err(io::Error::other)
    }
}
