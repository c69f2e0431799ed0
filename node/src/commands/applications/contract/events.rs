//! Shows the events of a contract.

use std::io::Write as _;

use minidlt_client::{
    ClientError,
    api::events::{Event, Events, View},
    block_on,
    time::rfc3339,
    with_notice,
};
use minidlt_protocol::types::{Height, Name};
use minidlt_wire::{ContractEvent, ContractEvents};

use crate::{
    failure::Failure,
    flags::connect::ConnectNode,
    output::nobody_reads,
    say::{self, one_line},
};

/// Print a contract's events as they are committed, until interrupted
#[derive(Debug, clap::Args)]
pub struct EventsOf {
    #[command(flatten)]
    connect: ConnectNode,
    /// The contract's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// Show only events with this name
    #[arg(long, value_name = "EVENT")]
    event: Option<Name>,
    /// Start at this height [default: the next block]
    #[arg(long, value_name = "HEIGHT")]
    from: Option<u64>,
    /// Print each block's events as one line of JSON
    #[arg(long)]
    json: bool,
}

impl EventsOf {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let session = self.connect.session()?;
            if let Ok((node, _)) = session.first_alive().await
                && let Ok(None) = node.contract(&self.name).await
            {
                let node = node.url();
                say::note(format_args!(
                    "minidlt: {node} knows no contract {} yet; waiting for one",
                    self.name
                ));
            }
            let awaited = format!("an event of contract {}", self.name);
            let view = View::Contract { name: self.name, event: self.event };
            let events = Events::new(session.nodes, view, self.from.map(Height::new));
            let mut events = events.with_notice(|text| say::note(format_args!("minidlt: {text}")));
            let notices = say::notices();
            loop {
                let event = tokio::select! {
                    event = with_notice(events.next(), async { awaited.clone() }, &notices) => event?,
                    () = nobody_reads() => return Ok(()),
                };
                let lines = if self.json { vec![event.text] } else { lines(&event)? };
                let mut out = say::out();
                lines.iter().try_for_each(|line| writeln!(out, "{line}"))?;
            }
        })
    }
}

fn lines(event: &Event) -> Result<Vec<String>, ClientError> {
    let ContractEvents { height, created, events, .. } = event.read()?;
    let time = rfc3339(created.unwrap_or_default());
    let line = |ContractEvent { transaction, author, event, .. }: ContractEvent| {
        format!(
            "block {height}  {time}  {}  {}  {author}  {transaction}",
            event.name,
            one_line(&event.data)
        )
    };
    Ok(events.into_iter().map(line).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contract_event_is_shown_in_one_line() {
        let id = "ab".repeat(32);
        let text = format!(
            r#"{{"height": 7, "created": 951782400000, "contract": "keeper", "events": [{{"transaction": "{id}", "position": 0,
            "author": {{"name": "trader", "organisation": "Org01"}}, "name": "kept", "data": "{{\"n\":\n1}}"}}]}}"#
        );
        let line =
            format!("block 7  2000-02-29T00:00:00.000Z  kept  {{\"n\":\\n1}}  trader@Org01  {id}");
        assert_eq!(lines(&Event { height: Height::new(7), text }).unwrap(), [line]);
    }
}
