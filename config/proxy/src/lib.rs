//! Outgoing connections: TLS, the proxy that the environment names, and an HTTP client that uses
//! both.

#![forbid(unsafe_code)]

pub mod http;
mod proxy;
mod socket;
mod tls;

pub use self::{
    proxy::{InvalidProxy, Proxy, TUNNEL_TIMEOUT},
    tls::{TlsConnector, TlsConnectorBuilder},
};

/// Web application firewalls block requests without a `User-Agent`.
pub const USER_AGENT: &str = concat!("minidlt/", env!("CARGO_PKG_VERSION"));
