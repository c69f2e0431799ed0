//! The client's side of TLS.
//!
//! It takes the place of OpenSSL's `SslConnector`, whose builder always parses the system's bundle
//! of CAs. That takes longer than most commands do, and a client of a node trusts none of those
//! CAs.

use std::{
    io::{Read, Write},
    net::IpAddr,
    ops::{Deref, DerefMut},
};

use openssl::{
    error::ErrorStack,
    ssl::{
        HandshakeError, Ssl, SslContext, SslContextBuilder, SslMethod, SslMode, SslOptions,
        SslStream, SslVerifyMode,
    },
    x509::verify::X509CheckFlags,
};

/// The weak ciphers of TLS 1.2 are left out.
const CIPHERS: &str = "DEFAULT:!aNULL:!eNULL:!MD5:!3DES:!DES:!RC4:!IDEA:!SEED:!aDSS:!SRP:!PSK";

/// Opens TLS connections. The server's certificate must be from a trusted CA, and must name the
/// host.
#[derive(Debug, Clone)]
pub struct TlsConnector(SslContext);

/// The settings of a [`TlsConnector`].
pub struct TlsConnectorBuilder(SslContextBuilder);

impl TlsConnector {
    /// Begins a connector that trusts no CA. `set_default_verify_paths` adds those of the system.
    pub fn builder() -> Result<TlsConnectorBuilder, ErrorStack> {
        let mut context = SslContextBuilder::new(SslMethod::tls_client())?;
        context.set_verify(SslVerifyMode::PEER);
        context.set_cipher_list(CIPHERS)?;

        let workarounds = SslOptions::ALL - SslOptions::DONT_INSERT_EMPTY_FRAGMENTS;
        context.set_options(workarounds | SslOptions::NO_COMPRESSION | SslOptions::NO_SSLV3);
        // A write that would block is repeated later, perhaps from another buffer.
        let writes = SslMode::ACCEPT_MOVING_WRITE_BUFFER | SslMode::ENABLE_PARTIAL_WRITE;
        context.set_mode(writes | SslMode::AUTO_RETRY | SslMode::RELEASE_BUFFERS);

        Ok(TlsConnectorBuilder(context))
    }

    /// Makes the handshake on a blocking stream.
    pub fn connect<S: Read + Write>(
        &self,
        host: &str,
        stream: S,
    ) -> Result<SslStream<S>, HandshakeError<S>> {
        self.session(host)?.connect(stream)
    }

    /// Prepares one connection to this host. An IPv6 address may be in brackets, as in a URL.
    pub(crate) fn session(&self, host: &str) -> Result<Ssl, ErrorStack> {
        let mut session = Ssl::new(&self.0)?;
        session.param_mut().set_hostflags(X509CheckFlags::NO_PARTIAL_WILDCARDS);

        if let Ok(address) = host.trim_matches(['[', ']']).parse::<IpAddr>() {
            // An address is not sent as the server's name (RFC 6066, 3).
            session.param_mut().set_ip(address)?;
        } else {
            session.set_hostname(host)?;
            session.param_mut().set_host(host)?;
        }
        Ok(session)
    }
}

impl TlsConnectorBuilder {
    pub fn build(self) -> TlsConnector {
        TlsConnector(self.0.build())
    }
}

impl Deref for TlsConnectorBuilder {
    type Target = SslContextBuilder;

    fn deref(&self) -> &SslContextBuilder {
        &self.0
    }
}

impl DerefMut for TlsConnectorBuilder {
    fn deref_mut(&mut self) -> &mut SslContextBuilder {
        &mut self.0
    }
}

#[cfg(test)]
mod tests {
    use openssl::ssl::NameType;

    use super::*;

    #[test]
    fn tls_takes_no_address_for_a_server_name() {
        let connector = TlsConnector::builder().unwrap().build();
        for host in ["[::1]", "::1", "127.0.0.1"] {
            let session = connector.session(host).unwrap();
            assert_eq!(session.servername(NameType::HOST_NAME), None, "{host}");
        }

        let session = connector.session("localhost").unwrap();
        assert_eq!(session.servername(NameType::HOST_NAME), Some("localhost"));
    }
}
