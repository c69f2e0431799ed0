//! Health and metrics of the commands that follow the chain.

use std::{
    io,
    net::{SocketAddr, TcpListener},
};

use minidlt_actors::api::health::start_reports;
pub use minidlt_actors::api::health::{Reach, Report};
use thiserror::Error;

use crate::failure::Failure;

#[derive(Debug, Error)]
#[error("--health-listen {0}: {1}")]
struct ListenError(SocketAddr, io::Error);

/// Serves `/healthz`, `/readyz` and `/metrics`, if an address was given.
pub fn serve(
    reach: Reach,
    address: Option<SocketAddr>,
    report: impl Fn() -> Report + Clone + Send + 'static,
) -> Result<(), Failure> {
    let Some(address) = address else { return Ok(()) };
    let started =
        TcpListener::bind(address).and_then(|listener| start_reports(reach, report, listener));
    started.map(drop).map_err(|error| Failure::usage(ListenError(address, error)))
}

/// In the text format of Prometheus.
pub fn gauge(name: &str, help: &str, value: u64) -> String {
    gauges(name, help, [(String::new(), value)])
}

/// Formats a gauge with several values for Prometheus. Each value follows its labels in braces.
pub fn gauges(name: &str, help: &str, values: impl IntoIterator<Item = (String, u64)>) -> String {
    let head = format!("# HELP minidlt_{name} {help}\n# TYPE minidlt_{name} gauge\n");
    values
        .into_iter()
        .fold(head, |text, (labels, value)| format!("{text}minidlt_{name}{labels} {value}\n"))
}
