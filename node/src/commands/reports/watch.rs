//! `minidlt watch`: shows blocks as they are committed.

use std::io::Write as _;

use minidlt_client::{
    ClientError, Session,
    api::{
        blocks::RawBlock,
        events::{Event, Events, View},
        record_types::existing_type,
    },
    block_on,
    keyed::{Keys, listed},
    with_notice,
};
use minidlt_protocol::types::{Height, Name};
use minidlt_wire::conditions::{Condition, ConditionError};
use serde::de::IgnoredAny;
use serde_json::Value;

use crate::{
    failure::Failure,
    flags::connect::ConnectNode,
    lines::{block_line, edits_told},
    output::nobody_reads,
    say,
};

/// Most lines about the records of one block.
const TOLD_LINES: usize = 20;

/// Print blocks as they are committed, until interrupted
#[derive(Debug, clap::Args)]
pub struct Watch {
    #[command(flatten)]
    connect: ConnectNode,
    /// Start at this height [default: the next block]
    #[arg(long, value_name = "HEIGHT")]
    from: Option<u64>,
    /// Show only blocks and transactions with a record of this type
    #[arg(long = "type", value_name = "NAME")]
    record_type: Option<Name>,
    /// Show only blocks and transactions with a matching record, as in `minidlt transactions`; may
    /// be repeated
    #[arg(long = "where", value_name = "FIELD:OP:VALUE", value_parser = condition)]
    conditions: Vec<String>,
    /// Print each block as one line of JSON
    #[arg(long)]
    json: bool,
}

/// Checked here: the client cannot read why a node refuses a stream.
fn condition(text: &str) -> Result<String, ConditionError> {
    text.parse::<Condition>().map(|_| text.into())
}

impl Watch {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let session = self.connect.session()?;
            let events =
                Events::new(session.nodes.clone(), View::Blocks, self.from.map(Height::new));
            let is_filtered = self.record_type.is_some() || !self.conditions.is_empty();
            if let Some(name) = &self.record_type {
                existing_type(&session.first_answering().await?.0, name).await?;
            }
            let events = events.with_filter(self.record_type, self.conditions);
            let mut events = events.with_notice(|text| say::note(format_args!("minidlt: {text}")));
            let notices = say::notices();
            loop {
                let event = tokio::select! {
                    event = with_notice(events.next(), async { "a block".into() }, &notices) => event?,
                    () = nobody_reads() => return Ok(()),
                };
                if is_filtered && event.read::<RawBlock<IgnoredAny>>()?.content.is_empty() {
                    continue;
                }
                if self.json {
                    writeln!(say::out(), "{}", event.text)?;
                    continue;
                }
                writeln!(say::out(), "{}", summary(&event)?)?;
                edits(&event, &session)
                    .await?
                    .iter()
                    .try_for_each(|line| writeln!(say::out(), "          {line}"))?;
            }
        })
    }
}

fn summary(event: &Event) -> Result<String, ClientError> {
    Ok(block_line(&event.read()?))
}

/// What a block did to keyed records.
async fn edits(event: &Event, session: &Session) -> Result<Vec<String>, ClientError> {
    if !event.text.contains("\"revise\"") && !event.text.contains("\"edits\"") {
        return Ok(Vec::new());
    }
    let keys = match session.first_answering().await {
        Ok((node, _)) => Keys::of_node(&node).await,
        Err(_) => Keys::default(),
    };
    let block: Value = event.read()?;
    let done = block["content"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|one| one["result"]["status"] != "failed");
    let lines: Vec<String> =
        done.filter_map(|one| edits_told(one, &[], &[], &keys)).flatten().collect();
    Ok(listed(lines.into_iter(), TOLD_LINES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn committed_block_is_shown_in_one_line() {
        let hash = "ab".repeat(32);
        let text = format!(
            r#"{{"height": 7, "hash": "{hash}", "previous": "{hash}", "created": 951782400000, "round": 0,
            "transactions_root": "{hash}", "results_root": "{hash}", "state_root": "{hash}",
            "proposer": {{"name": "node0", "organisation": "Org01"}}, "content": [{{"id": "x"}}, {{}}]}}"#
        );
        let line = summary(&Event { height: Height::new(7), text }).unwrap();
        assert_eq!(
            line,
            format!("       7  {hash}      2 transactions  node0@Org01  2000-02-29T00:00:00.000Z")
        );
    }
}
