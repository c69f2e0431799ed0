//! Blocks.

use minidlt_protocol::{
    codec::{self, CodecError},
    types::{Hash, Height, Timestamp},
};
use minidlt_wire::{AnyBlock, Blocks, BlocksQuery, CertifiedBlock, CertifiedBlocksQuery};
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use serde_json::Value;

use super::ownership::{ForeignNode, drop_contents_of};
use crate::{
    error::ClientError,
    transport::{node::NodeClient, url::with_query},
};

/// A block whose transactions are not read.
pub type BlockOutline = AnyBlock<IgnoredAny>;

/// A block with all that the node says about it, to be passed on.
#[derive(Debug, Clone, Deserialize)]
pub struct RawBlock<T = Value> {
    pub height: Height,
    pub hash: Hash,
    pub previous: Hash,
    pub created: Timestamp,
    pub content: Vec<T>,
    #[serde(flatten)]
    pub more: serde_json::Map<String, Value>,
}

/// A page of blocks as JSON that is not read yet, so that the next one can be asked for first.
pub struct BlockPage {
    pub text: Vec<u8>,
    pub blocks: u64,
    /// If another organisation's node gave it. What it says of private records must then be
    /// dropped.
    pub stranger: Option<ForeignNode>,
}

impl NodeClient {
    /// `which` is a height, a hash or `latest`.
    pub async fn block<T: DeserializeOwned>(&self, which: &str) -> Result<T, ClientError> {
        let (mut block, stranger) = self.told(&format!("/v1/blocks/{which}")).await?;
        if stranger.is_some() {
            drop_contents_of(&mut block);
        }
        serde_json::from_value(block).map_err(|error| self.unexpected(&error.to_string()))
    }

    /// A page of blocks.
    pub async fn blocks(&self, from: Height, limit: usize) -> Result<Blocks<Value>, ClientError> {
        let (mut page, stranger): (Blocks<Value>, _) =
            self.told(&page_path(from, limit, false)).await?;
        for block in page.blocks.iter_mut().filter(|_| stranger.is_some()) {
            drop_contents_of(block);
        }
        Ok(page)
    }

    /// A page of blocks as they were signed, each with its certificate and results. It is empty
    /// beyond the node's last block. Only their heights are checked here: the caller has all that
    /// it needs to verify them.
    pub async fn certified_blocks(
        &self,
        query: &CertifiedBlocksQuery,
    ) -> Result<Vec<CertifiedBlock>, ClientError> {
        let path = with_query("/v1/certified-blocks", query);
        let page = self
            .read(async |node| node.answer(node.http()?.get(node.address(&path)), Vec::new()).await)
            .await?;
        let malformed = |error: CodecError| {
            self.unexpected(&format!("a block that cannot be decoded: {error}"))
        };
        let mut blocks = Vec::new();
        let mut rest = page.as_slice();
        while !rest.is_empty() {
            let (item, after) = rest.split_at(codec::first_item(rest).map_err(malformed)?);
            let one: CertifiedBlock = codec::decode(item, item.len()).map_err(malformed)?;
            let expected = query.from.max(1).saturating_add(blocks.len() as u64);
            if one.block.header.height.get() != expected {
                return Err(self.unexpected(&format!(
                    "block {} instead of {expected}",
                    one.block.header.height
                )));
            }
            blocks.push(one);
            rest = after;
        }
        Ok(blocks)
    }

    /// A page of blocks, each transaction with its result.
    pub async fn blocks_with_results(
        &self,
        from: Height,
        limit: usize,
    ) -> Result<BlockPage, ClientError> {
        let count = |node: &Self, text: Vec<u8>| {
            Ok((node.json::<Blocks<IgnoredAny>>(&text)?.blocks.len() as u64, text))
        };
        let ((blocks, text), stranger) = self.told_as(&page_path(from, limit, true), count).await?;
        Ok(BlockPage { text, blocks, stranger })
    }
}

fn page_path(from: Height, limit: usize, results: bool) -> String {
    with_query("/v1/blocks", &BlocksQuery { from: from.get(), limit: Some(limit as u64), results })
}
