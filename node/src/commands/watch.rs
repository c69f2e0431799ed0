//! `minidlt watch`: shows blocks as they are committed.

use std::io::Write as _;

use minidlt_client::{
    ClientError,
    api::events::{Event, Events, View},
    block_on, with_notice,
};
use minidlt_protocol::types::Height;

use crate::{failure::Failure, flags::connect::ConnectNode, lines::block_line, output::nobody_reads, say};

/// Show blocks as they are committed, until Ctrl-C
#[derive(Debug, clap::Args)]
pub struct Watch {
    #[command(flatten)]
    connect: ConnectNode,
    /// Begin at this height [default: the next block]
    #[arg(long, value_name = "HEIGHT")]
    from: Option<u64>,
    /// Print each block as one line of JSON
    #[arg(long)]
    json: bool,
}

impl Watch {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let nodes = self.connect.session()?.nodes;
            let events = Events::new(nodes, View::Blocks, self.from.map(Height::new));
            let mut events = events.with_notice(|text| say::note(format_args!("minidlt: {text}")));
            let notices = say::notices();
            loop {
                let event = tokio::select! {
                    event = with_notice(events.next(), async { "a block".into() }, &notices) => event?,
                    () = nobody_reads() => return Ok(()),
                };
                let line = if self.json { event.text } else { summary(&event)? };
                writeln!(say::out(), "{line}")?;
            }
        })
    }
}

fn summary(event: &Event) -> Result<String, ClientError> {
    Ok(block_line(&event.read()?))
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
        assert_eq!(line, format!("       7  {hash}      2 transactions  node0@Org01  2000-02-29T00:00:00.000Z"));
    }
}
