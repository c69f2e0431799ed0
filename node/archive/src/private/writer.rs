//! Saves what the inventory has and the archive lacks, for a few blocks at a time. Each run
//! searches the blocks that have no complete index, so it fills earlier gaps.

use std::{
    collections::{BTreeSet, VecDeque},
    io,
    path::Path,
    time::Duration,
};

use minidlt_client_base::{ClientError, Progress, Session, counted, time::now};
use minidlt_config::Recipient;
use minidlt_protocol::types::{Hash, Height, Timestamp};
use tokio::{task::yield_now, time::Instant};

use super::{
    fetcher::{Denials, Fetcher},
    folder::{ATTACHMENTS, Folder, INDEXES, LOGINS, RECORDS, SECRETS, Span, SpanFile},
    index::{Index, SavedObjects},
    inventory::{Inventory, Object},
    logins::LoginWriter,
    merger::{MERGED_FILES, Merger},
    nodes::OwnNodes,
};
use crate::{Archive, ArchiveError, Blocks, file};

/// Limit: an index of an archive ends with the block by which it has so many private records.
const INDEX_OBJECTS: usize = 8_192;
/// Gaps are tried again after a pause that is so many times as long as the last attempt.
const RETRY_PAUSE_FACTOR: u32 = 10;

pub struct PrivateWriter {
    session: Session,
    fetcher: Fetcher,
    logins: LoginWriter,
    skips_missing: bool,
    indexes: Vec<SpanFile>,
    /// With so many indexes, small ones are merged.
    merge_at: usize,
    legacy: Vec<SpanFile>,
    plan: Plan,
    missing: Option<usize>,
    /// The last ones, which are not repeated.
    warnings: BTreeSet<String>,
}

/// The work that is left. It is made again when a member moves to the host.
#[derive(Default)]
struct Plan {
    arrivals: Option<u64>,
    unsearched: VecDeque<Span>,
    /// The last block that was added to those.
    end: Height,
    /// The last blocks, if they have no records and no index.
    empty_tail: Option<Span>,
    gaps: Vec<Gap>,
    retry_at: Option<Instant>,
}

/// Blocks of which something is not saved, with the numbers of contents and attachments.
struct Gap {
    span: Span,
    lacking: usize,
    first_lacking: Option<Hash>,
    skipped: usize,
    refused: usize,
    /// A file of an earlier release may have them.
    unknown: usize,
}

/// What one call of [`PrivateWriter::save`] works with.
struct Pass<'a> {
    archive: &'a Archive,
    blocks: Blocks,
    nodes: OwnNodes,
    /// Read when a node first claims a purge.
    inventory: Option<Inventory>,
}

impl PrivateWriter {
    pub fn open(
        archive: &Path,
        session: Session,
        recipient: Recipient,
        skips_missing: bool,
    ) -> Result<Self, ArchiveError> {
        let own = session.user.identity.organisation.clone();
        let folder = Folder::of(archive, &own, &recipient.fingerprint);
        for name in [RECORDS, INDEXES, SECRETS, ATTACHMENTS, LOGINS] {
            file::tidy(&folder.0.join(name), |_| false);
        }
        Ok(Self {
            session,
            logins: LoginWriter::default(),
            skips_missing,
            indexes: Index::files(&folder)?,
            merge_at: 0,
            legacy: folder.legacy_files()?,
            fetcher: Fetcher { own, recipient, folder },
            plan: Plan::default(),
            missing: None,
            warnings: BTreeSet::new(),
        })
    }

    pub fn missing(&self) -> Option<usize> {
        self.missing
    }

    pub fn skipped(&self) -> usize {
        self.plan.gaps.iter().map(|gap| gap.skipped).sum()
    }

    /// Saves all that the nodes provide, and then fails if something is missing. Returns whether
    /// there is a node of the organisation to ask.
    pub async fn save(
        &mut self,
        archive: &mut Archive,
        progress: &mut dyn Progress,
    ) -> Result<bool, ArchiveError> {
        archive.list()?;
        let Some(nodes) = OwnNodes::find(&self.session, archive.height()).await? else {
            return Ok(false);
        };
        let folder = &self.fetcher.folder.0;
        file::make_directory(folder).map_err(ArchiveError::io(folder))?;
        let logins = self.logins.save(&self.fetcher, &nodes).await;

        let began = Instant::now();
        let is_retry = self.plan.retry_at.is_some_and(|time| time <= began);
        self.update_plan(nodes.arrivals, archive.height(), is_retry);
        let mut pass =
            Pass { archive, blocks: archive.blocks(Height::GENESIS), nodes, inventory: None };
        while let Some(span) = self.plan.unsearched.front().copied() {
            let (searched, objects) = pass.search(span, progress).await?;
            self.save_span(&mut pass, searched, objects).await?;
            self.plan.unsearched.pop_front();
            if searched != span {
                self.plan.unsearched.push_front(Span { first: searched.last.next(), ..span });
            }
        }
        let pause = if is_retry { began.elapsed() * RETRY_PAUSE_FACTOR } else { Duration::ZERO };
        self.plan.retry_at.get_or_insert(began + pause);
        self.merge(pass.nodes.arrivals)?;
        self.report(pass.nodes.failure).and(logins).map(|()| true)
    }

    fn merge(&mut self, arrivals: u64) -> Result<(), ArchiveError> {
        if self.indexes.len() < self.merge_at {
            return Ok(());
        }
        let Fetcher { folder, recipient, .. } = &self.fetcher;
        Merger { folder, recipient, arrivals }.run()?;
        self.indexes = Index::files(folder)?;
        self.merge_at = self.indexes.len() + MERGED_FILES;
        Ok(())
    }

    fn indexed_end(&self) -> Height {
        self.indexes.iter().map(|index| index.span.last).max().unwrap_or_default()
    }

    fn update_plan(&mut self, arrivals: u64, head: Height, is_retry: bool) {
        if self.plan.arrivals != Some(arrivals) {
            let folder = &self.fetcher.folder;
            let is_complete = |index: Index| index.is_complete(arrivals, folder);
            let complete = self
                .indexes
                .iter()
                .filter(|file| Index::read(folder, file).is_some_and(is_complete));
            let end = self.indexed_end().min(head);
            let unsearched =
                Span::up_to(end).without(complete.map(|file| file.span).collect()).into();
            self.plan = Plan { arrivals: Some(arrivals), unsearched, end, ..Plan::default() };
        }
        let plan = &mut self.plan;
        if is_retry {
            plan.retry_at = None;
            plan.unsearched.extend(plan.gaps.drain(..).map(|gap| gap.span));
            plan.unsearched.make_contiguous().sort_unstable();
        }
        if plan.end < head {
            plan.unsearched.push_back(Span { first: plan.end.next(), last: head });
            plan.end = head;
        }
    }

    async fn save_span(
        &mut self,
        pass: &mut Pass<'_>,
        span: Span,
        mut objects: Vec<Object>,
    ) -> Result<(), ArchiveError> {
        let has_objects = !objects.is_empty();
        // No run returns to a complete index, so this machine's clock alone must not shorten one.
        let certain_time = pass.ledger_time()?.min(now());
        objects.retain(|object| !object.has_expired(certain_time));
        let mut saved = SavedObjects::read(&self.fetcher.folder, &self.indexes, span);
        let denials = self.fetcher.fetch(&mut pass.nodes, &objects, &mut saved).await?;
        pass.drop_unheld_of_moved_members(&mut objects, &saved, &denials);
        let is_denied = objects.iter().any(|object| denials.not_held.contains(&object.id()));
        if is_denied && pass.inventory.is_none() {
            pass.inventory = Some(Inventory::read(pass.archive)?);
        }
        if let Some(inventory) = &pass.inventory {
            objects.retain(|object| !inventory.is_erased(object, certain_time));
        }

        // What has expired only by this machine's clock is asked for again, but is no failure.
        let mut index = Index::new(pass.nodes.arrivals);
        for expired in objects.extract_if(.., |object| pass.is_over_by_clock(object)) {
            saved.enter(&expired, &mut index);
        }

        // A node that has failed may have what the others lack.
        if self.skips_missing && pass.nodes.failure.is_none() {
            for object in objects.iter().filter(|object| !denials.refused.contains(&object.id())) {
                if saved.count_missing(object) > 0 && saved.skip(object.id()) {
                    self.session
                        .notices
                        .warn(format_args!("part of private record {} is skipped", object.id()));
                }
            }
        }
        objects.iter().for_each(|object| saved.enter(object, &mut index));

        let is_new = span.last > self.indexed_end();
        let tail = self.plan.empty_tail.take_if(|tail| tail.last.next() == span.first);
        let indexed = Span { first: tail.unwrap_or(span).first, ..span };
        // An empty index spares the next run the search, which is worth a file once for each
        // segment.
        if is_new && !has_objects && indexed.first > pass.archive.segments_end() {
            self.plan.empty_tail = Some(indexed);
        } else if is_new
            || index.missing.is_empty()
            || saved.is_changed()
            || saved.ends_skip(&index)
        {
            self.indexes.push(index.write(&self.fetcher.folder, indexed)?);
        }
        if !index.missing.is_empty() {
            self.plan.gaps.push(self.gap(indexed, &objects, &saved, &denials));
        }
        Ok(())
    }

    fn gap(&self, span: Span, objects: &[Object], saved: &SavedObjects, denials: &Denials) -> Gap {
        let mut gap =
            Gap { span, lacking: 0, first_lacking: None, skipped: 0, refused: 0, unknown: 0 };
        let legacy: Vec<_> = self.legacy.iter().filter(|file| file.span.overlaps(span)).collect();
        for object in objects {
            let count = saved.count_missing(object);
            if denials.refused.contains(&object.id()) {
                gap.refused += count;
            } else if saved.is_skipped(&object.id()) {
                gap.skipped += count;
            } else if legacy.iter().any(|file| file.span.contains(object.height)) {
                gap.unknown += count;
            } else if count > 0 {
                gap.lacking += count;
                gap.first_lacking.get_or_insert(object.id());
            }
        }
        gap
    }

    fn report(&mut self, failure: Option<ClientError>) -> Result<(), ArchiveError> {
        let total = |count: fn(&Gap) -> usize| self.plan.gaps.iter().map(count).sum::<usize>();
        let objects = |count: usize| counted(count, "private object");
        self.missing = Some(total(|gap| gap.lacking + gap.skipped + gap.refused + gap.unknown));

        let mut warnings: BTreeSet<_> = self.logins.warning.clone().into_iter().collect();
        for (count, reason) in [
            (total(|gap| gap.skipped), "that no node has; minidlt verify --private-key lists them"),
            (
                total(|gap| gap.unknown),
                "that no node has; minidlt verify --private-key tells if older files have them",
            ),
        ] {
            warnings.extend((count > 0).then(|| format!("skipped {} {reason}", objects(count))));
        }
        for warning in warnings.difference(&self.warnings) {
            self.session.notices.warn(format_args!("{warning}"));
        }
        self.warnings = warnings;

        let refused = total(|gap| gap.refused);
        if refused > 0 {
            let what = format!("{} of hosted members", objects(refused));
            return Err(ArchiveError::PrivateRefused(what));
        }

        let Some(first) = self.plan.gaps.iter().find_map(|gap| gap.first_lacking) else {
            return Ok(());
        };
        let advice =
            "try again later or, if the loss is permanent, run this once with --skip-missing";
        let reason = io::Error::other(format!(
            "no node provided {}, beginning with record {first}; the rest is saved; {}",
            objects(total(|gap| gap.lacking)),
            failure.map_or_else(|| advice.into(), |failure| failure.to_string())
        ));
        Err(ClientError::File {
            path: self.fetcher.folder.0.clone(),
            action: "be completed",
            reason,
        }
        .into())
    }
}

impl Pass<'_> {
    /// The time of the archive's last block.
    fn ledger_time(&self) -> Result<Timestamp, ArchiveError> {
        let last = self.archive.blocks(self.archive.height()).next().transpose()?;
        Ok(last.map(|(certified, _)| certified.block.header.created).unwrap_or_default())
    }

    /// A member that has moved is owed only what a node still keeps for it.
    fn drop_unheld_of_moved_members(
        &self,
        objects: &mut Vec<Object>,
        saved: &SavedObjects,
        denials: &Denials,
    ) {
        for object in objects.iter_mut() {
            if denials.not_held.contains(&object.id()) && !saved.has_content(object) {
                object.recipients.retain(|name| self.nodes.tenants.contains(name));
            }
        }
        objects.retain(|object| !object.recipients.is_empty());
    }

    fn is_over_by_clock(&self, object: &Object) -> bool {
        match &self.inventory {
            Some(inventory) => inventory.is_erased(object, now()),
            None => object.has_expired(now()),
        }
    }

    /// The objects in the first blocks of a span, as many as belong into one index.
    async fn search(
        &mut self,
        span: Span,
        progress: &mut dyn Progress,
    ) -> Result<(Span, Vec<Object>), ArchiveError> {
        let mut objects = Vec::new();
        let organisations = &self.nodes.tenants | &self.nodes.moved;
        self.blocks.skip_to(span.first);
        for entry in self.blocks.by_ref() {
            let entry = entry?;
            let last = entry.0.block.header.height;
            progress.update(
                last.get(),
                self.archive.height().get(),
                "searched for private records",
            );
            yield_now().await;
            objects.extend(Object::of_block(&entry, &organisations));
            if last >= span.last || objects.len() >= INDEX_OBJECTS {
                return Ok((Span { last, ..span }, objects));
            }
        }
        let directory = self.archive.directory.clone();
        Err(ArchiveError::Missing {
            directory,
            first: self.archive.height().next(),
            last: span.last,
        })
    }
}
