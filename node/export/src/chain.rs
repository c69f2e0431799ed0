//! Exports a chain, or some of its blocks, to a file: as JSON lines, CSV or a workbook.
//!
//! Blocks come in pages from one node. Each must be the next one, and must hold the hash of the one
//! before, so none can be left out. Each has all its transactions and their records. The node makes
//! the next page while one is written, so two are in memory.
//!
//! A missing private record is *written off* if the node has given it up as lost. The export skips
//! such records instead of waiting for them. A missing record is *undelivered* if the organisation is
//! only its reader. Any member can cause one, so the export asks twice, and then skips it, too.

use std::{collections::BTreeMap, path::Path, time::Duration};

use minidlt_client_base::{
    ClientError, NodeClient, Progress,
    api::{
        blocks::{BlockPage, RawBlock},
        ownership::ForeignNode,
        record_types::fields_with_lines,
    },
};
use minidlt_import::workbook;
use minidlt_protocol::{
    inventory::Gaps,
    record_type::RecordType,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_wire::{Blocks, HeldContent, PrivateRecordContent, ProblemKind};
use serde_json::{Value, json};

use super::{
    error::ExportError,
    file::{Part, Selection, Start, State},
    privacy::PrivateRecords,
    records::{Place, Record, Transaction},
    rows::{Format, What, transactions, whole},
    table::{Table, check_columns, put_heading, put_rows},
};

/// Blocks requested at once. A page has at most about 8 MiB of JSON and one more block.
const PAGE: usize = 50;
/// How often a request to a busy node is repeated, and the pause before, if the node does not name
/// one.
const TRIES: u32 = 10;
const TRY_AFTER: Duration = Duration::from_secs(1);

type Block = RawBlock<Transaction>;

/// Which missing private records are skipped, besides those that are written off.
#[derive(Clone, Copy)]
struct Skips {
    lost: bool,
    undelivered: bool,
}

impl Skips {
    fn includes(self, is_undelivered: bool) -> bool {
        self.lost || (self.undelivered && is_undelivered)
    }
}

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
    pub private: PrivateRecords,
    /// Whether to go on without private records that the node cannot show.
    pub without_lost: bool,
    pub out: &'a Path,
}

impl Export<'_> {
    /// Returns the selection to export. If an export is being continued, `begun` is the last block
    /// of its range. A node had that block, so the range is not checked again.
    fn asked(&self, begun: Option<Height>) -> Result<Selection, ExportError> {
        // The same time may mean a later block now.
        let same = begun.filter(|_| self.until.is_some());
        let to = same.or(self.to).or(begun).unwrap_or(self.head);
        if begun.is_none() {
            self.check_range(to)?;
        }

        let what = self.what;
        let format = self.format;
        let fields = self.fields.clone();
        let record_type =
            self.record_type.as_ref().map(|(name, found)| (name.clone(), found.revision));
        Ok(Selection {
            network: self.network,
            what,
            format,
            fields,
            from: self.from,
            to,
            until: self.until,
            record_type,
            lines: None,
            private: Some(self.private),
        })
    }

    /// Writes or continues the file. If the type gives the columns, each item of the list `lines`
    /// gets a row. The future may be dropped at any time, and the export run again.
    pub async fn run(
        &self,
        lines: Option<&str>,
        progress: &mut dyn Progress,
    ) -> Result<State, ExportError> {
        let table = self.table(lines)?;
        let asked = |begun| {
            self.asked(begun).map(|asked| Selection { lines: lines.map(Into::into), ..asked })
        };
        let mut part = match Part::open(self.out, asked)? {
            Start::Part(part) => part,
            Start::Whole(state) => return Ok(state),
        };

        match self.fill(&mut part, &table, progress).await {
            Ok(()) => part.finish(&table.sheet_columns()),
            Err(error @ ExportError::Private) => part.discard().and(Err(error)),
            Err(error) => Err(error),
        }
    }

    /// Appends the rows of all remaining blocks.
    async fn fill(
        &self,
        part: &mut Part,
        table: &Table,
        progress: &mut dyn Progress,
    ) -> Result<(), ExportError> {
        let from = part.state.asked.from;
        let to = part.state.asked.to;
        let total = to.get() - from.get() + 1;
        let mut waited = false;
        let mut ahead = None;
        while part.state.next <= to {
            let page = match ahead {
                Some(page) => page?,
                None => self.page(part.state.next, to).await?,
            };

            let after = Height::new(part.state.next.get().saturating_add(page.blocks));
            // A failure to fetch the next page is reported only after this page is written.
            let asking =
                async { Ok(if after <= to { Some(self.page(after, to).await) } else { None }) };
            let writing = async {
                // Writing holds this thread, so the request must leave first.
                tokio::task::yield_now().await;
                let blocks = self.read(&page, to, &mut waited).await?;
                self.write(part, table, &page, blocks)?;
                progress.update(
                    part.state.next.get() - from.get(),
                    total,
                    &format!("{} rows", part.state.rows),
                );
                Ok::<_, ExportError>(())
            };
            (ahead, ()) = tokio::try_join!(asking, writing)?;
        }
        Ok(())
    }

    fn table(&self, lines: Option<&str>) -> Result<Table, ExportError> {
        let schema = self
            .record_type
            .as_ref()
            .map(|(_, found)| fields_with_lines(found, lines))
            .transpose()?;
        if let Some(schema) = &schema {
            check_columns(&self.fields, schema)?;
        }

        let table = Table::new(self.what, self.format, self.fields.clone(), schema.as_ref());
        Ok(table.marking(self.private))
    }

    fn check_range(&self, to: Height) -> Result<(), ExportError> {
        let from = self.from;
        let head = self.head;
        match (to > head, from > to) {
            (true, _) => Err(ExportError::NotYet { to, head }),
            (_, true) => Err(ExportError::Nothing { from, to }),
            _ => Ok(()),
        }
    }

    async fn page(&self, next: Height, to: Height) -> Result<BlockPage, ExportError> {
        match patiently(async |_| self.node.blocks_with_results(next, PAGE).await).await? {
            page if page.blocks == 0 => {
                Err(ExportError::Behind { url: self.node.url().to_string(), next, to })
            }
            page => Ok(page),
        }
    }

    /// Returns the blocks of a page up to `to`, with the private records that are exported. `waited`
    /// is set once the export has given up waiting for lost records, so that later pages wait only
    /// briefly.
    async fn read(
        &self,
        page: &BlockPage,
        to: Height,
        waited: &mut bool,
    ) -> Result<Vec<Block>, ExportError> {
        let Blocks::<Block> { mut blocks, .. } = self.node.json(&page.text)?;
        blocks.retain(|block| block.height <= to);

        // Tables of blocks have only the number of transactions.
        let is_public = self.private == PrivateRecords::LeftOut
            || (self.what == What::Blocks && self.format != Format::Jsonl);
        if !is_public && let Some(stranger) = page.stranger.clone() {
            self.check_shown(&blocks, stranger)?;
        }

        for transaction in blocks.iter_mut().flat_map(|block| &mut block.content) {
            // Another organisation's node is not trusted for the contents of private records.
            if is_public || page.stranger.is_some() {
                transaction.hide_private();
            } else if self.what == What::Records {
                transaction.hide_unlisted(self.record_type.as_ref().map(|(name, _)| name));
            }
            if transaction.lacks_private() {
                self.private.admit()?;
            }
        }

        let patience = if *waited { 1 } else { TRIES };
        let completing = patiently(async |tries| {
            let skips =
                Skips { lost: self.without_lost && tries >= patience, undelivered: tries > 0 };
            self.add_private(&mut blocks, skips).await.map(|()| skips.lost)
        });
        *waited |= completing.await?;
        Ok(blocks)
    }

    /// Refuses blocks from another organisation's node if the user's organisation holds a private
    /// record in them. Only its own nodes show these records, so they would be silently missing.
    fn check_shown(&self, blocks: &[Block], stranger: ForeignNode) -> Result<(), ExportError> {
        match first_private_of(&self.own, blocks) {
            None => Ok(()),
            Some(height) => Err(ExportError::Hidden {
                height,
                own: self.own.clone(),
                url: stranger.url,
                other: stranger.owner,
            }),
        }
    }

    /// Gets the private records that the node left out: there were too many, or it is still getting
    /// them.
    async fn add_private(&self, blocks: &mut [Block], skips: Skips) -> Result<(), ClientError> {
        for transaction in blocks.iter_mut().flat_map(|block| &mut block.content) {
            if !transaction.lacks_private() {
                continue;
            }

            let id: Hash = transaction
                .id
                .parse()
                .map_err(|_| self.node.unexpected("a transaction without its id"))?;

            // The transaction is a single private record.
            let omitted = transaction.omitted();
            if omitted.is_empty() {
                let gives_up = skips.includes(transaction.is_read_by(&self.own, None));
                let mut found = self.content(&id, gives_up).await;
                if found.as_ref().is_err_and(|error| error.is(ProblemKind::NotReady))
                    && let Ok(all) =
                        self.node.private_contents_with_gaps(&id, false, |_| None).await
                    && are_written_off(&all.gaps)
                {
                    found = self.content(&id, true).await;
                }
                if let Some(HeldContent { content: found, key, owner, .. }) = found? {
                    transaction.key = key.map(Value::from);
                    transaction.owner = owner.map(|owner| json!(owner));
                    transaction.attachments =
                        (!found.attachments.is_empty()).then(|| json!(found.attachments));
                    transaction.content = Some(found.record.to_json().unwrap_or_default());
                }
                continue;
            }

            let all = self
                .node
                .private_contents_with_gaps(&id, false, |id| omitted.get(id).map(|(_, root)| *root))
                .await?;
            let skips = Skips { lost: skips.lost || are_written_off(&all.gaps), ..skips };
            let mut all: BTreeMap<_, _> =
                all.answer.records.into_iter().map(|held| (held.private_id, held)).collect();

            for (id, (at, _)) in omitted {
                let gives_up = skips.includes(transaction.is_read_by(&self.own, Some(at)));
                // A request for the record alone tells why it is missing.
                let found = match all.remove(&id) {
                    None => self.content(&id, gives_up).await?,
                    found => found,
                };
                let Some(HeldContent { content: found, key, owner, .. }) = found else { continue };
                transaction.private[at]["key"] = json!(key);
                transaction.private[at]["owner"] = json!(owner);
                transaction.private[at]["content"] = found.record.to_json().unwrap_or_default();
                if !found.attachments.is_empty() {
                    transaction.private[at]["attachments"] = json!(found.attachments);
                }
            }
        }
        Ok(())
    }

    /// Fetches one private record. Returns `None` if it is gone, or if the node lacks it and
    /// `gives_up` is set.
    async fn content(&self, id: &Hash, gives_up: bool) -> Result<Option<HeldContent>, ClientError> {
        match self.node.private(id).await {
            Ok(PrivateRecordContent { content, key, owner, .. }) => {
                return Ok(Some(HeldContent {
                    private_id: *id,
                    content,
                    key,
                    owner,
                    before: None,
                }));
            }
            // It was destroyed meanwhile.
            Err(error) if error.is(ProblemKind::NotFound) => {}
            Err(error) if gives_up && error.is(ProblemKind::NotReady) => {
                self.node.notices.warn(format_args!(
                    "the private record of transaction {id} is skipped: {error}"
                ));
            }
            Err(error) => return Err(error),
        }
        Ok(None)
    }

    /// Checks that the blocks of a page continue the chain, and appends their rows to the file.
    fn write(
        &self,
        part: &mut Part,
        table: &Table,
        page: &BlockPage,
        blocks: Vec<Block>,
    ) -> Result<(), ExportError> {
        let mut text = Vec::with_capacity(page.text.len());
        let mut rows = 0;
        let mut private = 0;
        let mut next = part.state.next;
        let mut last = part.state.last;

        if part.state.bytes == 0 {
            put_heading(&mut text, table)?;
        }

        let mut wholes = match self.what {
            What::Records => Vec::new().into_iter(),
            _ => self.node.json::<Blocks<RawBlock>>(&page.text)?.blocks.into_iter(),
        };
        for block in blocks {
            check(&block, next, last)?;
            next = block.height.next();
            last = Some(block.hash);
            let (more, more_private) = match wholes.next() {
                None => self.put_records(&mut text, table, &block)?,
                Some(whole) => self.put_whole(&mut text, table, block, whole)?,
            };
            if more_private > 0 {
                self.private.admit()?;
            }
            rows += more as u64;
            private += more_private as u64;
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

    /// Appends the rows for a block's records. Returns the number of rows, and how many of them are
    /// private.
    fn put_records(
        &self,
        text: &mut Vec<u8>,
        table: &Table,
        block: &Block,
    ) -> Result<(usize, usize), ExportError> {
        let place = |position| Place { height: block.height, position, created: block.created };
        let all = block
            .content
            .iter()
            .enumerate()
            .flat_map(|(position, one)| one.records(place(position)));
        let is_wanted = |record: &Record<'_>| {
            self.record_type.as_ref().is_none_or(|(name, _)| *record.r#type == name.as_str())
        };
        let records: Vec<_> = all.filter(is_wanted).collect();
        put_rows(text, table, &records)?;
        let private = records.iter().filter(|record| record.holders.is_some());
        Ok((
            records.iter().map(|one| table.count(one)).sum(),
            private.map(|one| table.count(one)).sum(),
        ))
    }

    /// Appends the rows for a block or its transactions. Returns the number of rows, and how many
    /// of them are private. `raw` has the node's whole answer, and `block` has the private records.
    fn put_whole(
        &self,
        text: &mut Vec<u8>,
        table: &Table,
        block: Block,
        mut raw: RawBlock,
    ) -> Result<(usize, usize), ExportError> {
        let private = block.content.iter().filter(|one| one.shows_private()).count();
        block
            .content
            .into_iter()
            .zip(&mut raw.content)
            .for_each(|(one, whole)| one.put_private(whole));

        let (rows, private) = match self.what {
            What::Blocks => (vec![whole(raw)], usize::from(private > 0)),
            _ => (transactions(raw), private),
        };
        put_rows(text, table, &rows)?;
        Ok((rows.len(), private))
    }
}

fn are_written_off(gaps: &Gaps) -> bool {
    gaps.is_complete() && gaps.written_off > 0
}

/// Repeats a request while its error is transient, up to [`TRIES`] times. `ask` receives the number
/// of failures so far.
async fn patiently<T>(
    mut ask: impl AsyncFnMut(u32) -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    let mut tries = 0;
    loop {
        match ask(tries).await {
            Err(error) if error.is_transient() && tries < TRIES => {
                tries += 1;
                tokio::time::sleep(error.retry_after().unwrap_or(TRY_AFTER)).await;
            }
            answer => return answer,
        }
    }
}

fn first_private_of(own: &Name, blocks: &[Block]) -> Option<Height> {
    blocks
        .iter()
        .find(|block| block.content.iter().any(|one| one.is_held_by(own)))
        .map(|block| block.height)
}

fn check(block: &Block, next: Height, last: Option<Hash>) -> Result<(), ExportError> {
    if block.height != next {
        return Err(ExportError::NotNext(block.height, next));
    }
    if last.is_some_and(|last| last != block.previous) {
        return Err(ExportError::NotLinked(next));
    }
    if block.content.iter().all(|transaction| transaction.result.is_object()) {
        Ok(())
    } else {
        Err(ExportError::NoResult(next))
    }
}

#[cfg(test)]
mod tests;
