//! Counts and logs incoming connections that did not become a session.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    net::SocketAddr,
    sync::Arc,
    time::Instant,
};

use minidlt_services::{
    log_limit::{LogLimit, OneLine, RepeatedErrorLog},
    metrics::{Metrics, count},
    quota::Source,
};

use crate::session::disconnect::DisconnectReason;

/// Limit: how often each reason is logged at first for a source whose connections are refused. Then
/// once an hour.
const LINES: u32 = 5;
/// Limit: most sources and reasons that are remembered. Beyond this, all are forgotten, and logged
/// as if they were new.
const SOURCES: usize = 256;

pub struct Refusals {
    metrics: Arc<Metrics>,
    /// A limit for each kind of refusal, so that one kind cannot hide another. There are few kinds.
    log: BTreeMap<&'static str, LogLimit>,
    /// By the source and a hash of the reason's text, which may name one of several nodes behind an
    /// address. `None` is the system, which could not accept a connection.
    sources: BTreeMap<(Option<Source>, u64), RepeatedErrorLog>,
}

impl Refusals {
    pub fn new(metrics: Arc<Metrics>) -> Self {
        Self { metrics, log: BTreeMap::new(), sources: BTreeMap::new() }
    }

    /// Counts a refusal, and logs it within the limits of its kind and source. `who` is `None` if
    /// the system could not accept a connection.
    pub fn tell(&mut self, who: Option<SocketAddr>, why: &DisconnectReason) {
        let kind = why.kind();
        let now = Instant::now();
        count(&self.metrics.connections_refused, kind);
        if self.sources.len() >= SOURCES {
            self.sources.clear();
        }
        let source = who.map(|address| Source::from(address.ip()));
        let text = OneLine(why).to_string();
        let mut hasher = DefaultHasher::new();
        text.hash(&mut hasher);
        let trouble = self
            .sources
            .entry((source, hasher.finish()))
            .or_insert_with(|| RepeatedErrorLog::new(LINES));
        let Some(lasting) = trouble.notice(kind, now) else { return };
        let Some(more) = self.log.entry(kind).or_default().allow() else { return };
        trouble.logged(kind, now);
        let address = who.map(|address| address.to_string());
        let who = address.as_deref().unwrap_or("those who connect");
        log::warn!(
            address,
            reason = kind,
            error:% = why,
            held_back = more;
            "no connection with {who}: {text}{lasting}{more}"
        );
    }
}
