//! Keeps a copy of the ledger in a database up to date. After any failure of the database, it
//! resumes from what is stored, so nothing is lost or doubled.
//!
//! A private record's *term* is the time until which it may be kept. A missing record is *written
//! off* if its loss has been accepted.

use std::{mem::take, time::Duration};

use minidlt_client_base::{Progress, Session};
use minidlt_protocol::{
    genesis::{Lineage, Recovery},
    types::{Height, Name, Timestamp},
};
use tokio::time::{Instant, sleep_until, timeout};

use crate::{
    book_layout,
    database::{Access, Database, Target},
    error::{Fault, MirrorError},
    feed::{Delivery, Feed, FeedEvent},
    gaps,
    holding::PrivateStorage,
    layout::{self, CHAIN},
    private::{Contents, check_organisation},
    query::LocalCopy,
    registry,
    views::Views,
};

/// Limit: the pause before a database is tried again.
const PAUSE: Duration = Duration::from_secs(1);
/// Limit: the longest wait for blocks. Then private records are deleted that have reached their
/// term.
const LONGEST_WAIT: Duration = Duration::from_secs(5);

/// How much of the ledger a copy has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Coverage {
    pub height: Height,
    /// The last block that nodes have reported.
    pub head: Height,
    /// The latest time as of which this run knows the copy to be complete: it had all blocks, its
    /// views were up to date, and its private records were fetched or counted in `lacking`.
    pub complete_at: Option<Timestamp>,
    /// Private records that it should have, that no node gave, and that are not written off.
    pub lacking: u64,
    /// Those of them that name the organisation only as a reader.
    pub undelivered: u64,
    /// After [`Mirror::notice_private`]: whether the network has a private type, or the copy lacks a
    /// private record that the organisation's users have signed. Records that were only received do
    /// not count, because any member can send one.
    pub leaves_out_private: bool,
}

pub struct Mirror {
    session: Session,
    target: Target,
    private: Option<PrivateStorage>,
    redo_from: Option<Height>,
    /// The last block of the copy before a repair, until all private contents were asked for again.
    repair: Option<Height>,
    /// The next block in which to look for private records that are left out, if that is wanted.
    unsearched: Option<Height>,
    writer: Option<Writer>,
    next_try: Instant,
    coverage: Coverage,
}

/// The state that lasts as long as one connection to the database.
struct Writer {
    database: Database,
    feed: Feed,
    views: Views,
    contents: Option<Contents>,
    /// The copy's height when the connection was opened.
    began: Height,
    /// The latest time at which the network had no further blocks, or `None` while catching up. It
    /// becomes [`Coverage::complete_at`] once private records and views have caught up, too.
    caught_up_at: Option<Timestamp>,
}

impl Mirror {
    /// Nothing is opened yet. Without `private`, no private record is added, and those that are
    /// there are still deleted.
    pub fn new(session: Session, target: Target, private: Option<PrivateStorage>) -> Self {
        let next_try = Instant::now();
        let coverage = Coverage::default();
        Self {
            session,
            target,
            private,
            redo_from: None,
            repair: None,
            unsearched: None,
            writer: None,
            next_try,
            coverage,
        }
    }

    /// Makes the next [`Self::advance`] delete the rows from this block on, and copy them again.
    /// Private contents stay until a node has sent them again.
    pub fn redo_from(&mut self, height: Height) {
        self.redo_from = Some(height);
        self.writer = None;
    }

    /// Makes it find out [`Coverage::leaves_out_private`].
    pub fn notice_private(&mut self) {
        self.unsearched = Some(Height::GENESIS);
    }

    pub fn coverage(&self) -> Coverage {
        self.coverage
    }

    /// Copies until [`Self::coverage`] may have changed. After an error that [may
    /// pass](MirrorError::may_pass), just call it again: it pauses by itself. Must be called within
    /// a runtime.
    pub async fn advance(&mut self, progress: &mut dyn Progress) -> Result<(), MirrorError> {
        // If this future is dropped, so is the connection, and with it an open transaction.
        let mut writer = match self.writer.take() {
            Some(writer) => writer,
            None => {
                sleep_until(self.next_try).await;
                self.open().await.inspect_err(|_| self.next_try = Instant::now() + PAUSE)?
            }
        };

        let mut advanced = writer.advance(&self.session, &mut self.coverage, progress).await;
        if advanced.is_ok() {
            advanced = self.search_private(&writer.database).await;
        }

        if !writer.contents.as_ref().is_some_and(Contents::is_repairing) {
            self.repair = None;
        }
        match advanced {
            Err(MirrorError::Database { .. }) => self.next_try = Instant::now() + PAUSE,
            _ => self.writer = Some(writer),
        }
        advanced
    }

    async fn search_private(&mut self, database: &Database) -> Result<(), MirrorError> {
        let Some(from) = self.unsearched else { return Ok(()) };
        // While it catches up, a later block may still purge a record.
        if self.coverage.complete_at.is_none() || self.coverage.leaves_out_private {
            return Ok(());
        }

        let own = &self.session.user.identity.organisation;
        let lineage = Lineage::of(&self.session.user.genesis);
        self.coverage.leaves_out_private =
            registry::has_private_type(database, &lineage, from.get()).await?
                || gaps::lacks_signed(database, own, from.get()).await?;
        self.unsearched = Some(self.coverage.height.next());
        Ok(())
    }

    /// The private books that the user's organisation reads, but not whole.
    pub fn partial_books(&self) -> Vec<Name> {
        let contents = self.writer.as_ref().and_then(|writer| writer.contents.as_ref());
        contents.map(Contents::partial_books).unwrap_or_default()
    }

    /// The copy in SQLite that it has written to, with the private records that are in memory.
    pub fn into_copy(self) -> Option<LocalCopy> {
        self.writer?.database.into_sqlite().map(LocalCopy)
    }

    /// Connects to the database, migrates it, and starts the feed after its last block.
    async fn open(&mut self) -> Result<Writer, MirrorError> {
        let database = Database::open(&self.target, Access::Write).await?;
        let lineage = Lineage::of(&self.session.user.genesis);
        layout::migrate(&database).await?;
        book_layout::migrate(&database).await?;
        layout::check_network(&database, &lineage).await?;

        // A restored file may have lost its mode. Access for a group is taken as intended.
        if database.has(layout::PRIVATE.name).await?
            && database.is_world_readable()
            && let Err(error) = database.hide_files()
        {
            self.session.notices.warn(format_args!(
                "all users can read the private records in {}; have its owner run chmod 600 on it \
                 ({error})",
                self.target
            ));
        }

        // If no node answers, expired records are still deleted.
        let redo = self.delete_blocks_to_redo(&database).await;

        let own = &self.session.user.identity.organisation;
        let mut contents = Contents::open(&database, (&lineage, own), self.private).await?;
        // Delete expired records now, so that they go even if a later step fails on every attempt.
        if let Some(contents) = &mut contents {
            contents.expire(&database).await?;
            if let Some(last) = self.repair {
                contents.repair(last);
            }
        }

        let after = match layout::position(&database).await? {
            Some(position) => Some((position, registry::load(&database, &lineage).await?)),
            None => None,
        };
        let began = after.as_ref().map_or(Height::GENESIS, |(position, _)| position.height);
        self.coverage.height = began;
        redo?;

        let types = after.iter().flat_map(|(_, registry)| registry.record_types.keys().cloned());
        let views = Views::new(types, contents.as_ref().map(Contents::keeping));
        let feed = Feed::start(&self.session, after, Height::new(u64::MAX))?;
        Ok(Writer { database, feed, views, contents, began, caught_up_at: None })
    }

    /// Deletes the rows that must be copied again, but only while a node can provide them. That
    /// completes the step to layout 4.
    async fn delete_blocks_to_redo(&mut self, database: &Database) -> Result<(), MirrorError> {
        if let Some(height) = self.redo_from {
            self.session.first_answering().await?;
            // Once the blocks are gone, nothing shows whose records the copy has.
            if database.has(layout::PRIVATE.name).await? {
                check_organisation(database, &self.session.user.identity.organisation).await?;
            }

            let last = database.value("select max(height) from ledger_blocks").await?;
            layout::delete_from(database, height).await?;
            self.repair = Some(Height::new(last.unwrap_or_default()));
            self.redo_from = None;
        }

        if let Some(height) = layout::fourth::first_block_beyond_layout(database).await? {
            self.session.first_answering().await?;
            layout::delete_with_movements(database, height).await?;
            self.session.notices.note(format_args!(
                "the blocks from {height} on are copied again, once: an earlier release wrote them \
                 without knowing their rules"
            ));
        }
        layout::fourth::migrate(database).await
    }
}

impl Writer {
    /// Does one round of work: writes the next blocks if any come in time, deletes and fetches
    /// private records, and updates the views.
    async fn advance(
        &mut self,
        session: &Session,
        coverage: &mut Coverage,
        progress: &mut dyn Progress,
    ) -> Result<(), MirrorError> {
        // Do not wait for blocks while there are private records to fetch.
        let is_fetch_due =
            self.caught_up_at.is_some() && self.contents.as_ref().is_some_and(Contents::is_due);
        let wait = if is_fetch_due { Duration::ZERO } else { LONGEST_WAIT };

        // A failure to follow the network is returned last, so that the local work is still done.
        let mut feed_error = None;
        if let Ok(first) = timeout(wait, self.feed.next()).await {
            let Delivery { batch, head, news } =
                self.write(first.map_err(|fault| self.database.fault(fault))?).await?;
            coverage.height = batch.last.map_or(Height::GENESIS, |last| last.height);
            coverage.head = head;
            if self.caught_up_at.is_none() {
                let since = |height: Height| height.get().saturating_sub(self.began.get());
                progress.update(since(coverage.height), since(head), "copied");
            }

            match news {
                None => {}
                Some(FeedEvent::Current(at)) => self.caught_up_at = Some(at),
                Some(FeedEvent::Recovery(Recovery { height, after, .. })) => {
                    progress.note(&format!(
                        "the network was recovered after block {height}, as {after}"
                    ));
                }
                Some(FeedEvent::Failure(error)) => feed_error = Some(error),
            }
        }

        let Self { database, views, contents, caught_up_at, .. } = self;
        if let Some(contents) = contents {
            contents.expire(database).await?;
            // Fetch only after catching up, because later blocks may purge the records.
            if caught_up_at.is_some() && feed_error.is_none() {
                // Progress is shown only until the copy is complete for the first time.
                let progress: &mut dyn Progress =
                    if coverage.complete_at.is_none() { progress } else { &mut () };
                let fetched = contents.fetch(database, session, progress).await;
                if !matches!(fetched, Err(MirrorError::Database { .. })) {
                    contents.note_gaps(database, session).await?;
                    contents.note_verdicts(database, session).await?;
                }
                coverage.lacking = contents.lacking();
                fetched?;

                let own = &session.user.identity.organisation;
                coverage.undelivered = gaps::count_undelivered(database, own).await?;
            }
        }

        views.update(database, &session.notices).await?;
        if views.are_current() && contents.as_ref().is_none_or(Contents::is_complete) {
            coverage.complete_at = coverage.complete_at.max(*caught_up_at);
        }

        feed_error.map_or(Ok(()), |error| Err(error.into()))
    }

    /// Writes batches in one database transaction until one ends at the end of a block, and returns
    /// that last delivery. Even an empty batch verifies that the database is reachable, and still
    /// ends with the block that was written last.
    async fn write(&mut self, mut delivery: Delivery) -> Result<Delivery, MirrorError> {
        let database = &self.database;
        database.begin().await?;
        if layout::position(database).await? != delivery.batch.after {
            return Err(database.fault(Fault::Edited(
                "its last block is not the one that was written last".into(),
            )));
        }

        loop {
            let batch = &mut delivery.batch;
            for table in CHAIN {
                let rows = batch.take(table, database).await?;
                database.insert(table, &rows).await?;
                if let Some(contents) = self.contents.as_mut().filter(|_| !rows.is_empty()) {
                    contents.heed(database, table, &rows).await?;
                }
            }
            self.views.outdate(take(&mut batch.types));

            if batch.partial.is_none() {
                return database.execute("commit").await.map(|()| delivery);
            }
            delivery = self.feed.next().await.map_err(|fault| database.fault(fault))?;
        }
    }
}
