//! `minidlt inbox`: what waits for the user, and mail about it.

mod step_line;

use std::io::Write as _;

use minidlt_client::{NodeClient, block_on, counted};
use minidlt_wire::MailStatus;
use serde_json::json;

use super::proposals::list::asking;
use crate::{
    failure::Failure,
    flags::{completeness::Completeness, connect::ConnectNode},
    say,
};

/// List the proposals, breaks and steps that wait for you
///
/// Answer proposals and breaks with `minidlt proposals`. Take a step for several records with
/// `minidlt record step`.
#[derive(Debug, clap::Args)]
pub struct InboxCommand {
    #[command(flatten)]
    connect: ConnectNode,
    /// Print the inbox as JSON, with the content of each record
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    completeness: Completeness,
    /// Instead of a list, ask for mail to this address when something arrives; `off` stops it
    #[arg(long, value_name = "ADDRESS|off", conflicts_with = "json")]
    mail: Option<String>,
    /// Get one message a day, while anything waits
    #[arg(long, requires = "mail")]
    daily: bool,
}

impl InboxCommand {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let mut session = self.completeness.apply(self.connect.session()?);
            if let Some(address) = &self.mail {
                return self.subscribe(&session.own_node().await?, address).await;
            }
            let node = session.node_to_search(session.clone().into_node().await?).await;
            self.list(&node).await
        })
    }

    async fn subscribe(&self, node: &NodeClient, address: &str) -> Result<(), Failure> {
        node.set_mail(if address == "off" { "" } else { address }, self.daily).await?;
        let what = match node.mail().await? {
            MailStatus { address, .. } if address.is_empty() => "you no mail".into(),
            MailStatus { address, daily: true, .. } => {
                format!("mail to {address} once a day, while anything waits")
            }
            MailStatus { address, .. } => format!("mail to {address} when something arrives"),
        };
        Ok(writeln!(say::out(), "{} sends {what}", node.url())?)
    }

    async fn list(&self, node: &NodeClient) -> Result<(), Failure> {
        let mut report = self.completeness.report(self.json);
        let inbox = report.take(node.inbox().await)?;
        report.finish();
        if self.json {
            return Ok(writeln!(say::out(), "{}", json!(inbox))?);
        }
        let proposals = asking(node).await?;
        proposals.iter().try_for_each(|entry| writeln!(say::lines(), "{entry}"))?;
        if !inbox.steps.is_empty() {
            let types = node.type_catalog().await?;
            for step in &inbox.steps {
                writeln!(say::out(), "{}", step_line::describe(step, &types))?;
            }
        }
        let least = if inbox.more { "at least " } else { "" };
        writeln!(
            say::out(),
            "{least}{} waiting for you",
            counted(proposals.len() + inbox.step_count, "item")
        )?;
        if inbox.step_count > 0 {
            say::note(
                "to take a step: minidlt record step TYPE STATE KEY…, or without keys for all",
            );
        }
        for acceptance in &inbox.acceptances {
            let name = &acceptance.name;
            let added = acceptance.entries().collect::<Vec<_>>().join(", ");
            say::note(format_args!(
                "type {name} has gained {added}, which gets none of your records until you run: \
                 minidlt record-type accept {name}"
            ));
        }
        if node.mail().await?.failing {
            say::warn(
                "the last mail to you could not be sent; check your address, or ask the node's \
                 operator",
            );
        }
        Ok(())
    }
}
