//! `minidlt status`: shows the state of a node and its peers.

use std::io::Write as _;

use minidlt_actors::clocks::TOLERATED_MILLIS;
use minidlt_client::{block_on, counted, time::rfc3339};
use minidlt_protocol::{
    evidence::EvidenceRecord,
    genesis::Origin,
    types::{Height, Identity},
};
use minidlt_wire::{
    Certificates, ConsensusStatus, Fork, IndexState, IndexedField, NextExpiry, Peer, PeerRoute,
    PrivateBook, RecordedEvidence, RenewalStatus, RulesStatus, Status, Validity,
};

use crate::{
    commands::applications::book::check::gap_lines,
    failure::Failure,
    flags::connect::ConnectNode,
    lines::word,
    say::{self, one_line},
};

/// Most lines on what a book lacks. `book check` has more.
const GAP_LINES: usize = 5;

/// Show the status of a node and its peers
///
/// Includes heights, connections, pending transactions and missing validators.
#[derive(Debug, clap::Args)]
pub struct StatusCommand {
    #[command(flatten)]
    connect: ConnectNode,
    /// Print the status as JSON
    #[arg(long)]
    json: bool,
}

impl StatusCommand {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let (node, status) = self.connect.session()?.first_answering().await?;
            if self.json {
                let status = node.raw_status().await?;
                writeln!(say::lines(), "{status:#}")?;
            } else {
                write!(say::lines(), "{}", report(&status))?;

                for book in status.books.iter().filter(|book| book.behind > 0 || !book.whole) {
                    // The status must be shown even if the node cannot tell more.
                    let gaps = node.book_gaps(&book.name).await.unwrap_or_default();
                    for line in gap_lines(book, &gaps).take(GAP_LINES) {
                        writeln!(say::out(), "BOOK       {line}")?;
                    }
                }
            }
            Ok(())
        })
    }
}

/// Formats the status as labelled lines. A label in capitals marks a problem.
fn report(status: &Status) -> String {
    let Status {
        node,
        network,
        consensus,
        voting,
        fork,
        predecessor,
        recoveries: _,
        height,
        head,
        created,
        stale,
        peers,
        rules,
        certificates,
        mempool,
        indexes,
        evidence,
        private_lacking,
        books,
        disk,
        restrictions: _,
        uptime_s,
        version,
    } = status;

    let mut lines = vec![
        format!("node       {node}, version {version}, up {}", uptime(*uptime_s)),
        format!("network    {} ({})", network.name, network.id),
        format!("head       {height}, {head}, {}", rfc3339(*created)),
        format!("mempool    {} transactions, {} bytes", mempool.transactions, mempool.bytes),
    ];
    lines.extend(stale.as_ref().map(|reason| format!("STALE      {reason}")));
    lines.extend(
        disk.map(|disk| format!("{}       {disk}", if disk.short { "DISK" } else { "disk" })),
    );
    if let Some(Origin { network, height, block }) = predecessor {
        lines.push(format!("carries on {network} from block {height}, {block}"));
    }

    lines.extend(agreement(consensus));
    if let Some(reason) = &voting.reason {
        lines.push(format!("voting     {}: {reason}", word(voting.state)));
    }
    if let Some(Fork { ours, theirs, shown_by, .. }) = fork {
        let height = ours.header.height;
        let hash = ours.hash;
        lines.push(format!(
            "FORK       at height {height}: {hash} here, {} shown by {shown_by}",
            theirs.hash
        ));
    }
    lines.push(rules_line(rules));
    if rules.version.is_retired() {
        lines.push(
            "RULES      this ledger takes no records until it adopts version 6 or later".into(),
        );
    }

    let Certificates { own, ca, former_ca, next, renewal } = certificates;
    let organisation = &node.organisation;
    lines.extend(own.map(|own| format!("expires    its certificate {}", when(own))));
    lines.extend(ca.map(|ca| format!("expires    the CA of {organisation} {}", when(ca))));
    lines.extend(
        former_ca.map(|ca| format!("expires    the former CA of {organisation} {}", when(ca))),
    );
    if let Some(NextExpiry { of, expires, days_left, urgent }) = next.clone() {
        lines.push(format!(
            "{}    next in the network: {of} {}",
            if urgent { "EXPIRES" } else { "expires" },
            when(Validity { expires, days_left })
        ));
    }
    lines.extend(renewal.iter().map(|RenewalStatus { due, error }| match error {
        None => format!("renewal    automatic, at {}", rfc3339(*due)),
        Some(error) => format!("RENEWAL    {error}; next attempt at {}", rfc3339(*due)),
    }));

    if indexes.state == IndexState::BeingMade {
        lines.push(index("all", indexes.height, indexes.state));
    }
    lines.extend(
        indexes
            .fields
            .iter()
            .map(|IndexedField { field, height, state }| index(field, *height, *state)),
    );
    lines.extend(indexes.failed.iter().map(|reason| format!("INDEX      {reason}")));

    if *private_lacking > 0 {
        let lacking = counted(*private_lacking, "private record");
        lines.push(format!("private    not here yet: {lacking}; other holders are asked"));
    }
    lines.extend(books.iter().flat_map(|it| book(it, mempool.undecided.get(&it.keeper).copied())));

    lines.extend(peers.iter().map(peer));
    lines.extend(evidence.iter().map(lie));

    lines.push(String::new());
    lines.iter().map(|line| one_line(line)).collect::<Vec<_>>().join("\n")
}

/// Returns the lines about a private book. `undecided` is the number of transactions that wait for
/// the book's keeper, counted over all of that keeper's books.
fn book(book: &PrivateBook, undecided: Option<usize>) -> impl Iterator<Item = String> {
    let PrivateBook { name, keeper, keeper_connected, behind, difference, .. } = book;
    let mut line = format!("book       {name}, keeper {keeper}");
    line.extend((!keeper_connected).then_some(": NOT CONNECTED, so the book waits"));
    line.extend(
        undecided
            .map(|count| format!("; {} waiting for this keeper", counted(count, "transaction"))),
    );
    line.extend(
        (*behind > 0).then(|| format!("; {} still to check", counted(*behind, "decision"))),
    );
    [line].into_iter().chain(
        difference.as_ref().map(|it| format!("BOOK       {name} differs from its records: {it}")),
    )
}

/// Describes which rules version is in force, and what prevents the newest version from taking
/// effect.
fn rules_line(
    RulesStatus { version, known, agreed, waits_for, left_behind, .. }: &RulesStatus,
) -> String {
    if known <= version {
        return format!("rules      version {version}");
    }

    let agreed =
        agreed.iter().filter(|agreed| agreed.version == *known).map(|agreed| agreed.from).min();
    let consent = match agreed {
        Some(Height::GENESIS) => "agreed on".into(),
        Some(from) => format!("agreed on from height {from}"),
        None => format!("available: minidlt rules adopt {known} --propose"),
    };

    let some = |what: &str, who: &[Identity]| {
        if who.is_empty() { String::new() } else { format!("; {what} {}", names(who)) }
    };
    let waits = some("it waits for", waits_for);
    let behind = some("it leaves behind", left_behind);
    format!("rules      version {version}; version {known} is {consent}{waits}{behind}")
}

fn agreement(consensus: &ConsensusStatus) -> Vec<String> {
    let ConsensusStatus { mode, active, height, round, accepted_by, .. } = consensus;
    let mode = word(mode);
    if !active {
        return vec![format!("consensus  {mode}, height {height}: idle")];
    }
    let mut lines = vec![format!("consensus  {mode}, height {height}, round {round}")];
    let awaited = consensus.awaited();
    if !awaited.is_empty() {
        lines.push(format!("           accepted by {}", names(accepted_by)));
        lines.push(format!("           missing     {}", names(awaited)));
    }
    lines
}

fn names(who: &[Identity]) -> String {
    if who.is_empty() {
        return "nobody yet".into();
    }
    who.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

fn when(Validity { expires, days_left }: Validity) -> String {
    match days_left {
        0.. => format!("{}, in {days_left} days", rfc3339(expires)),
        _ => format!("{}, IT HAS RUN OUT", rfc3339(expires)),
    }
}

fn index(of: &str, height: Height, state: IndexState) -> String {
    let making = if state == IndexState::BeingMade { ", being made" } else { "" };
    format!("index      {of}, up to block {height}{making}")
}

/// Describes a peer and the connection to it in one line.
fn peer(peer: &Peer) -> String {
    let Peer {
        identity,
        address,
        state,
        height,
        last_error,
        certificate,
        clock_ahead_ms,
        version,
        route,
    } = peer;

    let address =
        if address.is_empty() { "(only dials out)".into() } else { format!("at {address}") };
    let route = route.map_or("", |route| match route {
        PeerRoute::Inbound => ", inbound",
        PeerRoute::Direct => ", outbound",
        PeerRoute::Proxy => ", outbound through the proxy",
    });
    let state = word(state);
    let height = height.map_or_else(|| "unknown".into(), |height| height.to_string());
    let version =
        version.as_ref().map(|version| format!(", version {version}")).unwrap_or_default();
    let error =
        last_error.as_ref().map(|error| format!(", last error: {error}")).unwrap_or_default();
    let certificate = certificate
        .map(|validity| format!(", certificate until {}", when(validity)))
        .unwrap_or_default();
    let clock = clock_ahead_ms
        .filter(|ahead| ahead.unsigned_abs() > TOLERATED_MILLIS)
        .map(clock)
        .unwrap_or_default();

    format!(
        "peer       {identity} {address}: {state}, height \
         {height}{version}{certificate}{clock}{route}{error}"
    )
}

fn clock(ahead_ms: i64) -> String {
    let side = if ahead_ms > 0 { "AHEAD OF" } else { "BEHIND" };
    format!(", ITS CLOCK IS {} s {side} THIS NODE'S", ahead_ms.unsigned_abs() / 1_000)
}

/// Describes the evidence that a validator signed two conflicting messages.
fn lie(RecordedEvidence { voter, record }: &RecordedEvidence) -> String {
    let EvidenceRecord { height, round, kind, transaction } = record;
    format!(
        "evidence   {voter} signed two {kind}s at height {height}, round {round}: transaction \
         {transaction}"
    )
}

fn uptime(seconds: u64) -> String {
    let days = seconds / 86_400;
    let hours = seconds / 3600 % 24;
    let minutes = seconds / 60 % 60;
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds} s"),
        (0, 0, _) => format!("{minutes} min {} s", seconds % 60),
        (0, _, _) => format!("{hours} h {minutes} min"),
        _ => format!("{days} d {hours} h"),
    }
}

#[cfg(test)]
mod tests {
    use minidlt_wire::PeerState;
    use serde_json::{Value, json};

    use super::*;
    use crate::fixture;

    /// The report on a node with one peer, whose status has these values.
    fn report_with(values: &[(&str, Value)]) -> String {
        let mut status = json!(fixture::status(&[PeerState::Connected]));
        for (place, value) in values {
            *status.pointer_mut(place).expect(place) = value.clone();
        }
        report(&serde_json::from_value(status).unwrap())
    }

    fn node(name: &str) -> Value {
        json!({"name": name, "organisation": "Org01"})
    }

    #[test]
    fn status_names_a_validator_that_equivocated() {
        let hash = "cd".repeat(32);
        let lie = json!({
            "voter": node("node2"),
            "height": 5,
            "round": 1,
            "kind": "prevote",
            "transaction": hash,
        });
        let report = report_with(&[("/evidence", json!([lie]))]);
        let line = format!(
            "evidence   node2@Org01 signed two prevotes at height 5, round 1: transaction {hash}\n"
        );
        assert!(report.ends_with(&line), "{report}");
    }

    #[test]
    fn status_tells_of_private_records_that_are_lacking() {
        let report = report_with(&[("/private_lacking", json!(3))]);
        assert!(report.contains("\nprivate    not here yet: 3 private records; "), "{report}");
    }

    #[test]
    fn status_names_missing_validators() {
        let report = report_with(&[
            ("/consensus/active", json!(true)),
            ("/consensus/missing", json!([node("node2")])),
            ("/peers/0/state", json!("disconnected")),
            ("/peers/0/last_error", json!("connection refused")),
        ]);
        assert!(
            report.contains("up 1 h 1 min") && report.contains("missing     node2@Org01"),
            "{report}"
        );
        assert!(
            report.contains("disconnected, height unknown, last error: connection refused"),
            "{report}"
        );
        assert!(
            report.contains("height 6, round 0\n           accepted by nobody yet\n"),
            "{report}"
        );
    }

    #[test]
    fn status_shows_the_clock_difference_of_a_peer() {
        let line = |ahead: i64| {
            report_with(&[("/peers/0/height", json!(7)), ("/peers/0/clock_ahead_ms", json!(ahead))])
        };
        assert!(
            line(25_400).ends_with("height 7, ITS CLOCK IS 25 s AHEAD OF THIS NODE'S\n"),
            "{}",
            line(25_400)
        );
        assert!(
            line(-3_000).ends_with("height 7, ITS CLOCK IS 3 s BEHIND THIS NODE'S\n"),
            "{}",
            line(-3_000)
        );
        assert!(
            line(40).ends_with("peer       node2@Org01 at h:1: connected, height 7\n"),
            "{}",
            line(40)
        );
    }

    #[test]
    fn status_shows_when_certificates_expire() {
        let report = report_with(&[
            ("/peers/0/certificate", json!({"expires": 86_400_000, "days_left": 29})),
            ("/certificates/own", json!({"expires": 0, "days_left": -1})),
            ("/certificates/ca", json!({"expires": 3_600_000, "days_left": 0})),
        ]);
        let lines = "expires    its certificate 1970-01-01T00:00:00.000Z, IT HAS RUN OUT\n\
                     expires    the CA of Org01 1970-01-01T01:00:00.000Z, in 0 days\n";
        assert!(report.contains(lines), "{report}");
        assert!(
            report.contains(", certificate until 1970-01-02T00:00:00.000Z, in 29 days\n"),
            "{report}"
        );
    }

    #[test]
    fn status_shows_an_index_that_is_being_built() {
        let field =
            |field, height, state| json!({"field": field, "height": height, "state": state});
        let fields = (
            "/indexes/fields",
            json!([field("ISIN", 7, "ready"), field("seller", 2, "being-made")]),
        );
        let all = report_with(&[fields.clone(), ("/indexes/state", json!("being-made"))]);
        assert!(
            all.contains("index      all, up to block 5, being made\nindex      ISIN, "),
            "{all}"
        );
        let report = report_with(&[fields]);
        let lines =
            "index      ISIN, up to block 7\nindex      seller, up to block 2, being made\n";
        assert!(report.contains(lines) && !report.contains("index      all"), "{report}");
    }

    #[test]
    fn status_of_an_idle_node_shows_why_it_does_not_vote_and_a_fork() {
        let receipt = fixture::receipt(&fixture::genesis(), 0);
        let report = report_with(&[
            ("/voting", json!({"state": "waiting", "reason": "too few"})),
            (
                "/fork",
                json!({
                    "ours": receipt.block,
                    "theirs": receipt.next,
                    "shown_by": node("node2"),
                    "seen": 0,
                }),
            ),
        ]);
        assert!(
            report
                .contains("consensus  full-consent, height 6: idle\nvoting     waiting: too few\n"),
            "{report}"
        );
        let ours = receipt.block.hash;
        let theirs = receipt.next.hash;
        let fork = format!("FORK       at height 1: {ours} here, {theirs} shown by node2@Org01\n");
        assert!(report.contains(&fork), "{report}");
    }
}
