//! The HTTP/1.1 client for nodes, webhooks and sign-in providers. It follows no redirects.
//!
//! awc is built without its own TLS, with which each client would parse the system's CAs twice. It
//! then refuses the scheme `https`. So [`RenameScheme`] gives such a request another scheme, and
//! [`connect`] makes the handshake.

use std::{io, pin::Pin, rc::Rc, time::Duration};

use actix_http::{RequestHead, RequestHeadType};
use actix_service::{Service, fn_service, forward_ready};
use actix_tls::{
    accept::openssl::TlsStream,
    connect::{ConnectError, ConnectInfo, Connection, ConnectorService},
};
use awc::{Client, ConnectRequest, Connector, http::Uri, middleware::Transform};
use tokio::{net::TcpStream, time::timeout};
use tokio_openssl::SslStream;

use crate::{
    proxy::{Proxy, TUNNEL_TIMEOUT},
    socket::Socket,
    tls::TlsConnector,
};

/// What `https` and `wss` are called inside awc. It is never sent.
const TLS_SCHEME: &str = "tls";
const TLS_PORT: u16 = 443;

/// The time limits of an HTTP client.
#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    /// For opening a connection, and again for its handshake. A proxy has [`TUNNEL_TIMEOUT`]
    /// instead of the first.
    pub connect: Duration,
    /// Until an answer begins. Without it, the caller must limit each request.
    pub answer: Option<Duration>,
}

/// Makes a client. It uses the proxy, if any, for addresses with TLS, and connects directly to all
/// others.
///
/// It keeps connections by host and port, whatever the scheme. So give a client one scheme, or
/// close each connection.
pub fn client(tls: TlsConnector, timeouts: Timeouts) -> Client {
    let service = fn_service(move |target| connect(target, tls.clone(), timeouts.connect));
    // The limits of the single steps come first, because their errors say more.
    let all_steps = TUNNEL_TIMEOUT.saturating_add(timeouts.connect.saturating_mul(2));
    let connector = Connector::new().connector(service).timeout(all_steps);

    let builder =
        Client::builder().connector(connector).wrap(RenameScheme { next: () }).disable_redirects();
    match timeouts.answer {
        Some(limit) => builder.timeout(limit).finish(),
        None => builder.disable_timeout().finish(),
    }
}

async fn connect(
    target: ConnectInfo<Uri>,
    tls: TlsConnector,
    limit: Duration,
) -> Result<Connection<Uri, Socket>, ConnectError> {
    let uri = target.request().clone();
    if matches!(uri.scheme_str(), Some("http" | "ws")) {
        let stream = dial(target, limit).await?;
        return Ok(Connection::new(uri, Socket::new(stream)));
    }

    let target = target.set_port(uri.port_u16().unwrap_or(TLS_PORT));
    let host = target.hostname().to_owned();
    let proxy = Proxy::of(&host, target.port())
        .map_err(|error| ConnectError::Io(io::Error::other(error)))?;
    let stream = match proxy {
        Some(proxy) => proxy.tunnel().await.map_err(ConnectError::Io)?,
        None => dial(target, limit).await?,
    };

    let handshake = timeout(limit, handshake(&tls, &host, stream));
    let stream = handshake.await.map_err(|_| timed_out())?.map_err(ConnectError::Io)?;
    Ok(Connection::new(uri, Socket::new(stream)))
}

async fn dial(target: ConnectInfo<Uri>, limit: Duration) -> Result<TcpStream, ConnectError> {
    let connection = timeout(limit, ConnectorService::default().call(target))
        .await
        .map_err(|_| timed_out())??;
    let (stream, _uri) = connection.into_parts();
    Ok(stream)
}

async fn handshake(
    tls: &TlsConnector,
    host: &str,
    stream: TcpStream,
) -> io::Result<TlsStream<TcpStream>> {
    let mut stream = SslStream::new(tls.session(host)?, stream)?;
    Pin::new(&mut stream).connect().await.map_err(io::Error::other)?;
    Ok(stream.into())
}

fn timed_out() -> ConnectError {
    ConnectError::Io(io::Error::new(
        io::ErrorKind::TimedOut,
        "Timeout while establishing connection",
    ))
}

/// The middleware that gives requests with TLS the scheme [`TLS_SCHEME`], and hands them to the
/// next service.
struct RenameScheme<S> {
    next: S,
}

impl<S: Service<ConnectRequest>> Transform<S, ConnectRequest> for RenameScheme<()> {
    type Transform = RenameScheme<S>;

    fn new_transform(self, next: S) -> RenameScheme<S> {
        RenameScheme { next }
    }
}

impl<S: Service<ConnectRequest>> Service<ConnectRequest> for RenameScheme<S> {
    type Response = S::Response;
    type Error = S::Error;
    type Future = S::Future;

    forward_ready!(next);

    fn call(&self, mut request: ConnectRequest) -> S::Future {
        let head = match &mut request {
            ConnectRequest::Client(RequestHeadType::Owned(head), ..)
            | ConnectRequest::Tunnel(head, _) => head,
            ConnectRequest::Client(RequestHeadType::Rc(head, _), ..) => Rc::make_mut(head),
        };
        rename_scheme(head);
        self.next.call(request)
    }
}

fn rename_scheme(head: &mut RequestHead) {
    if !matches!(head.uri.scheme_str(), Some("https" | "wss")) {
        return;
    }
    let mut parts = head.uri.clone().into_parts();
    parts.scheme = TLS_SCHEME.parse().ok();
    // If this failed, awc would refuse the request. It would not send it without TLS.
    if let Ok(renamed) = Uri::from_parts(parts) {
        head.uri = renamed;
    }
}
