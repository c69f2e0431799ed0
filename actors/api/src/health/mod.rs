//! Health and metrics over plain HTTP. Unless the operator says otherwise, they are served only on
//! a loopback address. Other machines never learn why a program is not ready, because a reason may
//! name members, files or records.

pub mod readiness;

use std::{
    future, io,
    net::{SocketAddr, TcpListener},
    sync::Arc,
    time::Duration,
};

use actix_web::{App, HttpRequest, HttpResponse, HttpServer, dev::ServerHandle, middleware, web};
use minidlt_services::metrics::Metrics;
use minidlt_storage::panics;

use self::readiness::Readiness;
use crate::server::middleware::head_as_get;

/// The sources of health and metrics.
pub struct Health {
    pub readiness: Readiness,
    pub metrics: Arc<Metrics>,
}

/// Who may ask.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    Loopback,
    Network,
}

impl Reach {
    pub fn of(is_public: bool) -> Self {
        if is_public { Self::Network } else { Self::Loopback }
    }
}

/// A running health server.
pub struct HealthServer {
    pub address: SocketAddr,
    handle: ServerHandle,
}

impl HealthServer {
    pub async fn stop(self) {
        self.handle.stop(false).await;
    }
}

/// Limit: connections of the health port. Others wait.
pub const CONNECTIONS: usize = 64;
/// Limit: the time for a request to arrive there. Then the connection is closed.
const TIME: Duration = Duration::from_secs(2);

/// Serves on a listener that is already bound. Refuses an address that is not a loopback address.
pub fn start(health: Health, listener: TcpListener) -> io::Result<HealthServer> {
    start_for(Reach::Loopback, health, listener)
}

pub fn start_for(reach: Reach, health: Health, listener: TcpListener) -> io::Result<HealthServer> {
    let health = web::Data::new(health);
    serve(reach, listener, move |routes| {
        routes.app_data(health.clone()).route("/readyz", web::get().to(ready));
        routes.route("/metrics", web::get().to(metrics));
    })
}

/// How a program that is no node is.
pub struct Report {
    /// In the text format of Prometheus.
    pub metrics: String,
    /// Why it cannot do its work now.
    pub trouble: Option<String>,
}

/// Serves the metrics and readiness of a program that is not a node.
pub fn start_reports(
    reach: Reach,
    report: impl Fn() -> Report + Clone + Send + 'static,
    listener: TcpListener,
) -> io::Result<HealthServer> {
    serve(reach, listener, move |routes| {
        let of_metrics = report.clone();
        let of_readiness = report.clone();
        let metrics = move || {
            future::ready(
                HttpResponse::Ok()
                    .content_type("text/plain; version=0.0.4")
                    .body(of_metrics().metrics),
            )
        };
        routes.route("/metrics", web::get().to(metrics));
        routes.route(
            "/readyz",
            web::get().to(move |request: HttpRequest| {
                future::ready(readiness(&request, of_readiness().trouble, None))
            }),
        );
    })
}

fn serve(
    reach: Reach,
    listener: TcpListener,
    routes: impl Fn(&mut web::ServiceConfig) + Clone + Send + 'static,
) -> io::Result<HealthServer> {
    let address = listener.local_addr()?;
    if reach == Reach::Loopback && !address.ip().is_loopback() {
        let reason =
            format!("health and metrics are served on the loopback alone, not on {address}");
        return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
    }
    let server = HttpServer::new(move || {
        panics::contain_thread();
        App::new()
            .wrap(middleware::from_fn(head_as_get))
            .route("/healthz", web::get().to(async || "ok"))
            .configure(&routes)
    })
    .workers(1)
    .max_connections(CONNECTIONS)
    .client_request_timeout(TIME)
    // No port speaks HTTP/2: `minidlt_services::tls` says why.
    .auto_h2c(false)
    .disable_signals()
    .listen(listener)?
    .run();
    let handle = server.handle();
    actix_web::rt::spawn(async move {
        if let Err(error) = server.await {
            log::error!(error:%; "health: {error}");
        }
    });
    Ok(HealthServer { address, handle })
}

async fn ready(health: web::Data<Health>, request: HttpRequest) -> HttpResponse {
    let unready = health.readiness.check().await.err();
    readiness(
        &request,
        unready.as_ref().map(ToString::to_string),
        unready.map(|unready| unready.has_started()),
    )
}

fn readiness(request: &HttpRequest, reason: Option<String>, started: Option<bool>) -> HttpResponse {
    let is_local = request.peer_addr().is_some_and(|peer| peer.ip().to_canonical().is_loopback());
    let mut response =
        if reason.is_none() { HttpResponse::Ok() } else { HttpResponse::ServiceUnavailable() };
    response.json(minidlt_wire::Readiness {
        ready: reason.is_none(),
        reasons: if is_local { reason.into_iter().collect() } else { Vec::new() },
        started,
    })
}

async fn metrics(health: web::Data<Health>) -> HttpResponse {
    let mut text = String::new();
    match prometheus_client::encoding::text::encode(&mut text, &health.metrics.registry) {
        Ok(()) => HttpResponse::Ok()
            .content_type("application/openmetrics-text; version=1.0.0; charset=utf-8")
            .body(text),
        Err(error) => {
            HttpResponse::InternalServerError().body(format!("metrics do not encode: {error}"))
        }
    }
}
