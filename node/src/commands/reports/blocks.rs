//! `minidlt blocks`: blocks as JSON.

use std::io::Write as _;

use minidlt_client::block_on;
use minidlt_protocol::types::Height;
use minidlt_wire::{Blocks as Page, limits::PAGE_BLOCKS};
use serde_json::Value;
use thiserror::Error;

use crate::{
    failure::Failure,
    flags::{connect::ReadNode, values::count},
    say,
};

/// Show blocks as JSON
#[derive(Debug, clap::Args)]
pub struct Blocks {
    #[command(flatten)]
    connect: ReadNode,
    /// Start at this height [default: 0, the genesis]
    #[arg(long, value_name = "HEIGHT", conflicts_with = "block")]
    from: Option<u64>,
    /// Show at most this many blocks
    #[arg(
        long,
        value_name = "N",
        default_value_t = 20,
        value_parser = count,
        conflicts_with = "block"
    )]
    limit: usize,
    /// Show only this block: a height, a hash or latest
    #[arg(value_name = "HEIGHT|HASH", value_parser = which)]
    block: Option<String>,
}

#[derive(Debug, Error)]
#[error("there is no block {0} yet; minidlt status shows the height of the chain")]
struct NotYet(Height);

fn which(text: &str) -> Result<String, String> {
    let hash = text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let known = text == "latest" || text.parse::<u64>().is_ok() || hash;
    if known {
        Ok(text.into())
    } else {
        Err("expected a height, a hash of 64 hexadecimal digits, or latest".into())
    }
}

impl Blocks {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let node = self.connect.node().await?;
            if let Some(block) = &self.block {
                let block: Value = node.block(block).await?;
                writeln!(say::lines(), "{block:#}")?;
                return Ok(());
            }
            let mut from = self.from.map(Height::new);
            let mut left = self.limit;
            while left > 0 {
                let Page { blocks, next } =
                    node.blocks(from.unwrap_or_default(), left.min(PAGE_BLOCKS as usize)).await?;
                if let (true, Some(height)) = (blocks.is_empty() && left == self.limit, from) {
                    return Err(Failure::failed(NotYet(height)));
                }
                blocks.iter().try_for_each(|block| writeln!(say::lines(), "{block:#}"))?;
                left = left.saturating_sub(blocks.len());
                match next {
                    Some(next) if !blocks.is_empty() => from = Some(next),
                    _ => break,
                }
            }
            Ok(())
        })
    }
}
