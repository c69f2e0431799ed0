//! Exports a chain, or some of its blocks, to a file: as JSON lines, CSV or a workbook.
//!
//! Blocks come in pages from one node. Each must be the next one, and must hold the hash of the one before, so none can
//! be left out. Each has all its transactions and their records. Only one page is in memory at a time.

use std::{path::Path, time::Duration};

use minidlt_protocol::{
    record_type::RecordType,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_wire::ProblemKind;
use serde_json::Value;

use super::{
    error::ExportError,
    file::{Part, Selection, Start, State},
    rows::{Format, What, things},
    table::{Table, put_heading, put_rows},
    workbook,
};
use crate::{
    api::{blocks::RawBlock, ownership::Stranger, record_types::fields},
    error::ClientError,
    notices::Progress,
    transport::node::NodeClient,
};

/// Blocks requested at once. A page has at most about 8 MiB of JSON and one more block.
const PAGE: usize = 50;
/// How often a request to a busy node is repeated, and the pause before, if the node does not name one.
const TRIES: u32 = 10;
const TRY_AFTER: Duration = Duration::from_secs(1);

/// What to export.
pub struct Export<'a> {
    pub node: NodeClient,
    pub network: Hash,
    /// The organisation of the user.
    pub own: Name,
    pub head: Height,
    pub what: What,
    pub format: Format,
    pub fields: Vec<String>,
    /// The only type of records to export. It gives the columns, unless there are `fields`.
    pub record_type: Option<(Name, RecordType)>,
    pub from: Height,
    /// The last block to export; the head if `None`.
    pub to: Option<Height>,
    /// The time up to which blocks were asked for.
    pub until: Option<Timestamp>,
    /// Whether to go on without private records that the node cannot show.
    pub without_lost: bool,
    pub out: &'a Path,
}

impl Export<'_> {
    /// `begun` is the last block of an export that is continued. A node had it, so the range is not checked again.
    fn asked(&self, begun: Option<Height>) -> Result<Selection, ExportError> {
        // The same time may mean a later block now.
        let same = begun.filter(|_| self.until.is_some());
        let to = same.or(self.to).or(begun).unwrap_or(self.head);
        if begun.is_none() {
            self.check_range(to)?;
        }
        let (what, format, fields) = (self.what, self.format, self.fields.clone());
        let record_type = self.record_type.as_ref().map(|(name, found)| (name.clone(), found.revision));
        Ok(Selection {
            network: self.network,
            what,
            format,
            fields,
            from: self.from,
            to,
            until: self.until,
            record_type,
        })
    }

    /// Writes the file, or continues with it. Also returns the fields that no record has. The future may be dropped at
    /// any time, and the export run again.
    pub async fn run(&self, progress: &mut dyn Progress) -> Result<(State, Vec<String>), ExportError> {
        let mut part = match Part::open(self.out, |begun| self.asked(begun))? {
            Start::Part(part) => part,
            Start::Whole(state) => return Ok((state, Vec::new())),
        };
        let (from, to) = (part.state.asked.from, part.state.asked.to);
        let total = to.get() - from.get() + 1;
        let (table, mut waited) = (self.table(), false);
        while part.state.next <= to {
            let blocks = self.page(part.state.next, to, &mut waited).await?;
            self.write(&mut part, &table, blocks, to)?;
            progress.update(part.state.next.get() - from.get(), total, &format!("{} rows", part.state.rows));
        }
        part.finish(&table.sheet_columns())
    }

    fn table(&self) -> Table {
        let schema = self.record_type.as_ref().map(|(_, found)| fields(found));
        Table::new(self.what, self.format, self.fields.clone(), schema.as_ref())
    }

    fn check_range(&self, to: Height) -> Result<(), ExportError> {
        let (from, head) = (self.from, self.head);
        match (to > head, from > to) {
            (true, _) => Err(ExportError::NotYet { to, head }),
            (_, true) => Err(ExportError::Nothing { from, to }),
            _ => Ok(()),
        }
    }

    /// The next page of blocks. A busy node is asked again. Lost records are waited for in vain only once.
    async fn page(&self, next: Height, to: Height, waited: &mut bool) -> Result<Vec<RawBlock>, ExportError> {
        let mut tries = 0;
        loop {
            let gives_up = self.without_lost && tries >= if *waited { 1 } else { TRIES };
            match self.whole_page(next, gives_up).await {
                Ok((blocks, _)) if blocks.is_empty() => {
                    return Err(ExportError::Behind { url: self.node.url().to_string(), next, to });
                }
                Ok((blocks, stranger)) => {
                    *waited |= gives_up;
                    return self.check_shown(&blocks, stranger).map(|()| blocks);
                }
                Err(error) if error.is_transient() && tries < TRIES => {
                    tries += 1;
                    tokio::time::sleep(error.retry_after().unwrap_or(TRY_AFTER)).await;
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Only nodes of the user's organisation show its private records. At others, these would be missing without a word.
    fn check_shown(&self, blocks: &[RawBlock], stranger: Option<Stranger>) -> Result<(), ExportError> {
        let Some(stranger) = stranger else { return Ok(()) };
        match first_private_of(&self.own, blocks) {
            None => Ok(()),
            Some(height) => {
                Err(ExportError::Hidden { height, own: self.own.clone(), url: stranger.url, other: stranger.owner })
            }
        }
    }

    /// A page of blocks, with the private records that the node left out: there were too many, or it is still getting them.
    async fn whole_page(&self, next: Height, gives_up: bool) -> Result<(Vec<RawBlock>, Option<Stranger>), ClientError> {
        let (mut blocks, stranger) = self.node.blocks_with_results(next, PAGE).await?;
        let all = blocks.iter_mut().flat_map(|block| &mut block.content);
        for transaction in all.filter(|transaction| transaction.get("content").is_some_and(Value::is_null)) {
            let id = serde_json::from_value(transaction["id"].clone());
            let id = id.map_err(|_| self.node.unexpected("a transaction without its id"))?;
            match self.node.private(&id).await {
                Ok(found) => {
                    if !found.content.attachments.is_empty() {
                        transaction["attachments"] = serde_json::json!(found.content.attachments);
                    }
                    transaction["content"] = found.content.record.to_json().unwrap_or_default();
                }
                // It was destroyed meanwhile.
                Err(error) if error.is(ProblemKind::NotFound) => {}
                Err(error) if gives_up && error.is(ProblemKind::NotReady) => {
                    self.node.notices.warn(format_args!("the private record of transaction {id} is left out: {error}"));
                }
                Err(error) => return Err(error),
            }
        }
        Ok((blocks, stranger))
    }

    fn write(&self, part: &mut Part, table: &Table, blocks: Vec<RawBlock>, to: Height) -> Result<(), ExportError> {
        let (mut text, mut rows, mut private) = (Vec::new(), 0, 0);
        let (mut next, mut last) = (part.state.next, part.state.last);
        if part.state.bytes == 0 {
            put_heading(&mut text, table)?;
        }
        for block in blocks.into_iter().take_while(|block| block.height <= to) {
            check(&block, next, last)?;
            (next, last) = (block.height.next(), Some(block.hash));
            let mut things = things(self.what, block);
            things.retain(|thing| self.record_type.as_ref().is_none_or(|(name, _)| thing["type"] == name.as_str()));
            rows += things.len() as u64;
            let is_private = |thing: &&Value| match self.what {
                What::Records => thing["holders"].is_array(),
                What::Transactions => thing["transaction"]["content"].is_object(),
                // Tables of blocks have only the number of transactions.
                What::Blocks => {
                    let mut all = thing["content"].as_array().into_iter().flatten();
                    self.format == Format::Jsonl && all.any(|one| one["content"].is_object())
                }
            };
            private += things.iter().filter(is_private).count() as u64;
            put_rows(&mut text, table, &things)?;
        }
        if self.format == Format::Xlsx {
            workbook::check_rows(part.state.rows + rows)?;
        }
        match last {
            Some(last) if next > part.state.next => {
                part.state.private += private;
                part.add(&text, rows, next, last)
            }
            _ => Err(ExportError::NotNext(Height::GENESIS, next)),
        }
    }
}

/// The first block with a private record that this organisation holds, or that gives it an earlier one.
fn first_private_of(own: &Name, blocks: &[RawBlock]) -> Option<Height> {
    let holds = |transaction: &Value| {
        let operation = &transaction["operation"];
        let holders = operation["private"]["holders"].as_array();
        let is_holder = holders.is_some_and(|holders| holders.iter().any(|holder| *holder == own.as_str()));
        is_holder || operation["custody"]["share"]["with"] == own.as_str()
    };
    blocks.iter().find(|block| block.content.iter().any(holds)).map(|block| block.height)
}

fn check(block: &RawBlock, next: Height, last: Option<Hash>) -> Result<(), ExportError> {
    if block.height != next {
        return Err(ExportError::NotNext(block.height, next));
    }
    if last.is_some_and(|last| last != block.previous) {
        return Err(ExportError::NotLinked(next));
    }
    match block.content.iter().all(|transaction| transaction["result"].is_object()) {
        true => Ok(()),
        false => Err(ExportError::NoResult(next)),
    }
}

#[cfg(test)]
mod tests;
