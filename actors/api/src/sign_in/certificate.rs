//! TLS with the company's ordinary server certificate. It asks for none of the client.

use std::{
    io,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use minidlt_config::SiteCertificate;
use minidlt_services::tls::{Credentials, site_acceptor};
use openssl::ssl::{ClientHelloResponse, SslAcceptorBuilder};

/// Limit: the time after which a new connection gets a renewed `sign_in.certificate`.
const SITE_CERTIFICATE_TIME: Duration = Duration::from_secs(10);

/// Goes on with the certificate that it has while the files cannot be used.
pub fn acceptor(files: SiteCertificate) -> io::Result<SslAcceptorBuilder> {
    let (mut acceptor, current) = (read(&files)?, Mutex::new((Instant::now(), read(&files)?.build())));
    acceptor.set_client_hello_callback(move |ssl, _| {
        let (read_at, current) = &mut *current.lock().unwrap_or_else(PoisonError::into_inner);
        if read_at.elapsed() > SITE_CERTIFICATE_TIME {
            *read_at = Instant::now();
            match read(&files) {
                Ok(renewed) => *current = renewed.build(),
                Err(error) => log::warn!(error:%; "sign-in: the certificate stays as it was: {error}"),
            }
        }
        ssl.set_ssl_context(current.context()).map(|()| ClientHelloResponse::SUCCESS)
    });
    Ok(acceptor)
}

fn read(files: &SiteCertificate) -> io::Result<SslAcceptorBuilder> {
    let (chain, key) = files.read().map_err(|(key, problem)| io::Error::other(format!("{key}: {problem}")))?;
    site_acceptor(&Credentials { chain, key }).map_err(io::Error::other)
}
