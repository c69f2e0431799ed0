//! TLS with the company's ordinary server certificate. It asks for none of the client.

use std::{
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_config::{SiteCertificate, tls::Validity};
use minidlt_services::{
    blocking,
    log_limit::RepeatedErrorLog,
    metrics::{Metrics, certificate_gauge},
    tls::{Credentials, site_acceptor},
};
use openssl::ssl::{ClientHelloResponse, SslAcceptor, SslAcceptorBuilder};
use tokio::{sync::watch, time::timeout};

/// Limit: the time after which a new connection gets a renewed `sign_in.certificate`.
const SITE_CERTIFICATE_TIME: Duration = Duration::from_secs(10);
/// As in the alert `MinidltSignInCertificateEnds`.
const WARNING_DAYS: i64 = 7;

/// Goes on with the certificate that it has while the files cannot be used.
pub fn acceptor(files: SiteCertificate, metrics: Arc<Metrics>) -> io::Result<SslAcceptorBuilder> {
    let mut acceptor = read(&files)?;
    let (renewed, current) = watch::channel(read(&files)?.build());
    acceptor.set_client_hello_callback(move |ssl, _| {
        ssl.set_ssl_context(current.borrow().context()).map(|()| ClientHelloResponse::SUCCESS)
    });
    actix_web::rt::spawn(renew(files, renewed, metrics));
    Ok(acceptor)
}

/// Runs as long as the acceptor lives, also while nobody connects: the metric must show a renewal.
async fn renew(files: SiteCertificate, current: watch::Sender<SslAcceptor>, metrics: Arc<Metrics>) {
    let mut trouble = RepeatedErrorLog::new(1);
    let mut is_due = |reason| {
        trouble
            .notice(reason, Instant::now())
            .inspect(|_| trouble.logged(reason, Instant::now()))
            .is_some()
    };
    loop {
        let validity =
            current.borrow().context().certificate().and_then(|own| Validity::of(own).ok());
        certificate_gauge(&metrics, "sign_in", validity);
        match validity {
            Some(validity) if validity.is_over() && is_due("expired") => {
                log::error!("sign_in.certificate has expired, so nobody can sign in; renew it")
            }
            Some(validity)
                if (0..WARNING_DAYS).contains(&validity.days_left()) && is_due("expires") =>
            {
                log::warn!("sign_in.certificate expires in {}; renew it", validity.time_left())
            }
            _ => {}
        }
        if timeout(SITE_CERTIFICATE_TIME, current.closed()).await.is_ok() {
            return;
        }
        let files = files.clone();
        match blocking::run(move || read(&files)).await {
            Ok(Ok(renewed)) => drop(current.send_replace(renewed.build())),
            Ok(Err(error)) if is_due("unusable") => {
                log::warn!(error:%; "sign-in: the certificate stays as it was: {error}")
            }
            _ => {}
        }
    }
}

fn read(files: &SiteCertificate) -> io::Result<SslAcceptorBuilder> {
    let (chain, key) =
        files.read().map_err(|(key, problem)| io::Error::other(format!("{key}: {problem}")))?;
    site_acceptor(&Credentials { chain, key }).map_err(io::Error::other)
}
