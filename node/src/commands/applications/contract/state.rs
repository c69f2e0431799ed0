//! Shows the state of a contract.

use std::io::Write as _;

use minidlt_client::block_on;
use minidlt_protocol::types::{Height, Name};
use minidlt_wire::{StateEntry, StateQuery};

use crate::{
    entries::print_history, failure::Failure, flags::connect::ReadNode, lines::value_text, say,
};

/// Show a contract's state, one key per line
#[derive(Debug, clap::Args)]
pub struct State {
    #[command(flatten)]
    connect: ReadNode,
    /// The contract's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// Show only this key
    #[arg(value_name = "KEY")]
    key: Option<String>,
    /// Show the state after this block [default: the latest block]
    #[arg(long, value_name = "HEIGHT", conflicts_with = "history")]
    height: Option<u64>,
    /// Show which transactions changed the key, in which blocks, and its value after each block
    #[arg(long, requires = "key")]
    history: bool,
}

impl State {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            match &self.key {
                None => self.all().await,
                Some(key) if self.history => self.past(key).await,
                Some(key) => self.one(key).await,
            }
        })
    }

    /// All pages are of the same height, however long this takes.
    async fn all(&self) -> Result<(), Failure> {
        let node = self.connect.node().await?;
        let mut query =
            StateQuery { height: self.height.map(Height::new), ..StateQuery::default() };
        loop {
            let page = node.state_page(&self.name, &query).await?;
            let mut out = say::out();
            page.entries.iter().try_for_each(|StateEntry { key, value }| {
                writeln!(out, "{key}  {}", value_text(value))
            })?;
            match page.next {
                Some(next) => (query.from, query.height) = (next, Some(page.height)),
                None => return Ok(()),
            }
        }
    }

    async fn one(&self, key: &str) -> Result<(), Failure> {
        let node = self.connect.node().await?;
        let entry = node.state_value(&self.name, key, self.height.map(Height::new)).await?.entry;
        writeln!(say::out(), "{}", value_text(&entry.value))?;
        Ok(())
    }

    async fn past(&self, key: &str) -> Result<(), Failure> {
        let node = self.connect.node().await?;
        print_history(async |query| node.key_history(&self.name, key, query).await).await
    }
}
