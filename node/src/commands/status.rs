//! `minidlt status`: shows the state of a node and its peers.

use std::io::Write as _;

use minidlt_actors::clocks::TOLERATED_MILLIS;
use minidlt_client::{
    answers::{At, Certificates, Consensus, Evidence, Fork, IndexOf, Peer, Place, Rules, Status, Validity},
    block_on, counted,
    time::rfc3339,
};
use minidlt_protocol::{
    genesis::Origin,
    types::{Height, Identity},
};

use crate::{
    failure::Failure,
    flags::connect::ConnectNode,
    say::{self, one_line},
};

/// Show a node and its peers: heights, connections, what waits and who is missing
#[derive(Debug, clap::Args)]
pub struct StatusCommand {
    #[command(flatten)]
    connect: ConnectNode,
    /// Print the node's answer as JSON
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
            }
            Ok(())
        })
    }
}

fn report(status: &Status) -> String {
    let Status {
        node,
        network,
        consensus,
        voting,
        fork,
        predecessor,
        height,
        head,
        created,
        peers,
        rules,
        certificates,
        mempool,
        indexes,
        evidence,
        private_lacking,
        uptime_s,
        version,
    } = status;
    let mut lines = vec![
        format!("node       {node}, version {version}, up {}", uptime(*uptime_s)),
        format!("network    {} ({})", network.name, network.id),
        format!("head       {height}, {head}, {}", rfc3339(*created)),
        format!("mempool    {} transactions, {} bytes", mempool.transactions, mempool.bytes),
    ];
    if let Some(Origin { network, height, block }) = predecessor {
        lines.push(format!("carries on {network} from block {height}, {block}"));
    }
    lines.extend(agreement(consensus));
    if let Some(reason) = &voting.reason {
        lines.push(format!("voting     {}: {reason}", voting.state));
    }
    if let Some(Fork { ours, theirs, shown_by }) = fork {
        let Place { header: At { height }, hash } = ours;
        lines.push(format!("FORK       at height {height}: {hash} here, {} shown by {shown_by}", theirs.hash));
    }
    lines.push(rules_line(rules));
    let Certificates { own, ca, former_ca } = certificates;
    let organisation = &node.organisation;
    lines.extend(own.map(|own| format!("expires    its certificate {}", when(own))));
    lines.extend(ca.map(|ca| format!("expires    the CA of {organisation} {}", when(ca))));
    lines.extend(former_ca.map(|ca| format!("expires    the former CA of {organisation} {}", when(ca))));
    if indexes.state == BEING_MADE {
        lines.push(index("all", indexes.height, &indexes.state));
    }
    lines.extend(indexes.fields.iter().map(|IndexOf { field, height, state }| index(field, *height, state)));
    lines.extend(indexes.failed.iter().map(|reason| format!("INDEX      {reason}")));
    if *private_lacking > 0 {
        let lacking = counted(*private_lacking, "private record");
        lines.push(format!("private    not here yet: {lacking}; other holders are asked"));
    }
    lines.extend(peers.iter().map(peer));
    lines.extend(evidence.iter().map(lie));
    lines.push(String::new());
    lines.iter().map(|line| one_line(line)).collect::<Vec<_>>().join("\n")
}

/// Tells which rules are in force, and what keeps the newest version from being so.
fn rules_line(Rules { version, known, agreed, waits_for, left_behind }: &Rules) -> String {
    if known <= version {
        return format!("rules      version {version}");
    }
    let agreed = agreed.iter().filter(|agreed| agreed.version == *known).map(|agreed| agreed.from).min();
    let consent = match agreed {
        Some(Height::GENESIS) => "agreed on".into(),
        Some(from) => format!("agreed on from height {from}"),
        None => format!("to agree on: minidlt rules adopt {known}"),
    };
    let some = |what: &str, who: &[Identity]| match who.is_empty() {
        true => String::new(),
        false => format!("; {what} {}", names(who)),
    };
    let (waits, behind) = (some("it waits for", waits_for), some("it leaves behind", left_behind));
    format!("rules      version {version}; version {known} is {consent}{waits}{behind}")
}

fn agreement(consensus: &Consensus) -> Vec<String> {
    let Consensus { mode, active, height, round, accepted_by, .. } = consensus;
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

const BEING_MADE: &str = "being-made";

fn index(of: &str, height: Height, state: &str) -> String {
    let making = if state == BEING_MADE { ", being made" } else { "" };
    format!("index      {of}, up to block {height}{making}")
}

fn peer(peer: &Peer) -> String {
    let Peer { name, organisation, address, state, height, last_error, certificate, clock_ahead_ms, version } = peer;
    let height = height.map_or_else(|| "unknown".into(), |height| height.to_string());
    let version = version.as_ref().map(|version| format!(", version {version}")).unwrap_or_default();
    let error = last_error.as_ref().map(|error| format!(", last error: {error}")).unwrap_or_default();
    let certificate = certificate.map(|validity| format!(", certificate until {}", when(validity))).unwrap_or_default();
    let clock = clock_ahead_ms.filter(|ahead| ahead.unsigned_abs() > TOLERATED_MILLIS).map(clock).unwrap_or_default();
    format!(
        "peer       {name}@{organisation} at {address}: {state}, height {height}{version}{certificate}{clock}{error}"
    )
}

fn clock(ahead_ms: i64) -> String {
    let side = if ahead_ms > 0 { "AHEAD OF" } else { "BEHIND" };
    format!(", ITS CLOCK IS {} s {side} THIS NODE'S", ahead_ms.unsigned_abs() / 1_000)
}

fn lie(Evidence { voter, height, round, kind, transaction }: &Evidence) -> String {
    format!("evidence   {voter} signed two {kind}s at height {height}, round {round}: transaction {transaction}")
}

fn uptime(seconds: u64) -> String {
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60);
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds} s"),
        (0, 0, _) => format!("{minutes} min {} s", seconds % 60),
        (0, _, _) => format!("{hours} h {minutes} min"),
        _ => format!("{days} d {hours} h"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The report on a node with these fields in the JSON of its consensus and of its peer.
    fn status(consensus: &str, peer: &str) -> String {
        let (hash, other) = ("ab".repeat(32), "cd".repeat(32));
        let text = format!(
            r#"{{"node": {{"name": "node0", "organisation": "Org01"}}, "network": {{"name": "trades", "id": "{hash}"}},
            "consensus": {{"mode": "full-consent", "height": 8, "block": null, {consensus}}},
            "voting": {{"state": "waiting", "from": 8, "reason": "too few"}},
            "fork": {{"shown_by": {{"name": "node2", "organisation": "Org03"}},
                "ours": {{"hash": "{hash}", "header": {{"height": 5}}}},
                "theirs": {{"hash": "{other}", "header": {{"height": 5}}}}}},
            "height": 7, "head": "{hash}", "created": 0, "uptime_s": 3661, "version": "0.1.0",
            "peers": [{{"name": "node3", "organisation": "Org04", "address": "localhost:3432", {peer}}}],
            "mempool": {{"transactions": 1, "bytes": 300}}}}"#
        );
        report(&serde_json::from_str(&text).unwrap())
    }

    #[test]
    fn status_names_a_validator_that_equivocated() {
        let hash = "cd".repeat(32);
        let lie = format!(
            r#""state": "connected", "height": 7, "last_error": null}}], "evidence": [{{"height": 5, "round": 1,
            "voter": {{"name": "node3", "organisation": "Org04"}}, "kind": "prevote", "transaction": "{hash}""#
        );
        let report = status(r#""active": false, "round": 0, "accepted_by": [], "missing": []"#, &lie);
        let line = format!("evidence   node3@Org04 signed two prevotes at height 5, round 1: transaction {hash}\n");
        assert!(report.ends_with(&line), "{report}");
    }

    #[test]
    fn status_tells_of_private_records_that_are_lacking() {
        let consensus = r#""active": false, "round": 0, "accepted_by": [], "missing": []"#;
        let report = status(
            consensus,
            &format!(
                r#"{THERE}}}], "private_lacking": 3, "evidence": [{{"height": 5, "round": 1,
            "voter": {{"name": "node3", "organisation": "Org04"}}, "kind": "prevote", "transaction": "{}""#,
                "cd".repeat(32)
            ),
        );
        assert!(report.contains("\nprivate    not here yet: 3 private records; "), "{report}");
    }

    const LOST: &str = r#""state": "disconnected", "height": null, "last_error": "connection refused""#;
    const THERE: &str = r#""state": "connected", "height": 7, "last_error": null"#;

    #[test]
    fn status_names_missing_validators() {
        let consensus = r#""active": true, "round": 1, "accepted_by": [{"name": "node0", "organisation": "Org01"}],
            "missing": [{"name": "node3", "organisation": "Org04"}]"#;
        let report = status(consensus, LOST);
        assert!(report.contains("up 1 h 1 min") && report.contains("missing     node3@Org04"), "{report}");
        assert!(report.contains("disconnected, height unknown, last error: connection refused"), "{report}");
        let nobody = r#""active": true, "round": 0, "missing": [{"name": "node3", "organisation": "Org04"}]"#;
        let report = status(nobody, THERE);
        assert!(report.contains("height 8, round 0\n           accepted by nobody yet\n"), "{report}");
    }

    #[test]
    fn status_shows_the_clock_difference_of_a_peer() {
        let line = |ahead: i64| {
            let peer = format!(r#"{THERE}, "clock_ahead_ms": {ahead}"#);
            status(r#""active": false, "round": 0, "accepted_by": [], "missing": []"#, &peer)
        };
        assert!(line(25_400).ends_with("height 7, ITS CLOCK IS 25 s AHEAD OF THIS NODE'S\n"), "{}", line(25_400));
        assert!(line(-3_000).ends_with("height 7, ITS CLOCK IS 3 s BEHIND THIS NODE'S\n"), "{}", line(-3_000));
        assert!(line(40).ends_with("height 7\n"), "{}", line(40));
    }

    #[test]
    fn status_shows_when_certificates_expire() {
        let peer = r#""state": "connected", "height": 7, "last_error": null, "certificate": {"expires": 86400000,
            "days_left": 29}}], "certificates": {"own": {"expires": 0, "days_left": -1}, "ca": {"expires": 3600000,
            "days_left": 0}, "former_ca": null}, "evidence": [{"voter": {"name": "a", "organisation": "b"}, "height": 1,
            "round": 0, "kind": "prevote", "transaction": "HASH""#;
        let peer = peer.replace("HASH", &"cd".repeat(32));
        let report = status(r#""active": false, "round": 0, "accepted_by": [], "missing": []"#, &peer);
        let lines = "expires    its certificate 1970-01-01T00:00:00.000Z, IT HAS RUN OUT\n\
                     expires    the CA of Org01 1970-01-01T01:00:00.000Z, in 0 days\n";
        assert!(report.contains(lines), "{report}");
        assert!(report.contains(", height 7, certificate until 1970-01-02T00:00:00.000Z, in 29 days\n"), "{report}");
    }

    #[test]
    fn status_shows_an_index_that_is_being_built() {
        let indexes = r#""state": "connected", "height": 7, "last_error": null}], "indexes": {"height": 7, "failed": null,
            "fields": [{"field": "ISIN", "height": 7, "state": "ready"},
                {"field": "seller", "height": 2, "state": "being-made"}]}, "evidence": [{"voter": {"name": "a",
            "organisation": "b"}, "height": 1, "round": 0, "kind": "prevote", "transaction": "HASH""#;
        let indexes = indexes.replace("HASH", &"cd".repeat(32));
        let report = status(r#""active": false, "round": 0, "accepted_by": [], "missing": []"#, &indexes);
        let lines = "index      ISIN, up to block 7\nindex      seller, up to block 2, being made\n";
        assert!(report.contains(lines) && !report.contains("index      all"), "{report}");
        let all = indexes.replace(r#""height": 7, "failed""#, r#""height": 1, "state": "being-made", "failed""#);
        let report = status(r#""active": false, "round": 0, "accepted_by": [], "missing": []"#, &all);
        assert!(report.contains("index      all, up to block 1, being made\nindex      ISIN, "), "{report}");
    }

    #[test]
    fn status_of_an_idle_network_has_no_missing_validators() {
        let report = status(r#""active": false, "round": 0, "accepted_by": [], "missing": []"#, THERE);
        let end = "consensus  full-consent, height 8: idle\n\
                   voting     waiting: too few\n";
        assert!(report.contains(end), "{report}");
        let (ours, theirs) = ("ab".repeat(32), "cd".repeat(32));
        let fork = format!("FORK       at height 5: {ours} here, {theirs} shown by node2@Org03\n");
        assert!(report.contains(&fork), "{report}");
        let end = "\
                   peer       node3@Org04 at localhost:3432: connected, height 7\n";
        assert!(report.ends_with(end), "{report}");
    }
}
