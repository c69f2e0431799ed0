//! What a node does at a panic: it aborts, unless the panic is
//! [contained](minidlt_storage::panics).

use std::{
    panic::{self, PanicHookInfo},
    process,
    sync::{LazyLock, Mutex, PoisonError},
};

use minidlt_storage::panics;
use prometheus_client::metrics::counter::Counter;

use crate::log_limit::LogLimit;

/// The contained panics of this process.
pub(crate) static PANICS: LazyLock<Counter> = LazyLock::new(Counter::default);
static LOG: LazyLock<Mutex<LogLimit>> = LazyLock::new(Mutex::default);

pub fn install() {
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        if panics::is_contained() {
            return note(panic);
        }
        report(panic);
        process::abort();
    }));
}

fn note(panic: &PanicHookInfo<'_>) {
    PANICS.inc();
    let Some(more) = LOG.lock().unwrap_or_else(PoisonError::into_inner).allow() else { return };
    let place = panic.location().map(ToString::to_string).unwrap_or_default();
    // A message that was formatted may quote a private record.
    let words = panic
        .payload()
        .downcast_ref::<&str>()
        .map(|words| format!(" ({words})"))
        .unwrap_or_default();
    log::error!(
        held_back = more;
        "a panic at {place}{words} ended a request or a connection; the node continues. This is a \
         bug: please report it{more}"
    );
}
