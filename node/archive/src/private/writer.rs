//! Finds an organisation's private records in the blocks of an archive, and saves those that it lacks.

use std::{collections::BTreeSet, io::Write as _, path::Path, pin::pin};

use futures_util::{StreamExt as _, stream};
use minidlt_client_base::{ClientError, NodeClient, Progress, Session, follower::FollowError};
use minidlt_config::Recipient;
use minidlt_protocol::{
    codec,
    private::CustodyChange,
    transaction::{Operation, id_of, open},
    types::{Hash, Height, Name},
};
use tokio::task::yield_now;

use super::{
    ATTACHMENTS, FIRST, Folder, PIECE_BYTES, Place, RECORDS, SECRETS, VERSION,
    cipher::EncryptedFile,
    fetcher::{Batch, Fetcher, Holding},
};
use crate::{Archive, ArchiveError, file, part::Entry};

/// Limit: contents that are asked for at the same time.
const AT_ONCE: usize = 4;

pub struct PrivateWriter {
    fetcher: Fetcher,
    /// What is still to be saved, the earliest last. The first one has no end.
    gaps: Vec<(Place, Option<Place>)>,
    /// From the beginning of the earliest gap up to here, the organisation has no records.
    searched: Place,
    /// The files of records whose secrets and attachments this run has not looked for yet.
    unchecked: Vec<(Place, Place)>,
}

impl PrivateWriter {
    pub fn open(
        archive: &Path,
        session: Session,
        recipient: Recipient,
        without_lost: bool,
    ) -> Result<Self, ArchiveError> {
        let folder = Folder::of(archive, &session.user.identity.organisation, &recipient.fingerprint);
        [RECORDS, SECRETS, ATTACHMENTS].iter().for_each(|name| file::tidy(&folder.0.join(name), |_| false));
        let gaps = folder.gaps()?.into_iter().rev().collect();
        let unchecked = folder.ranges()?;
        Ok(Self {
            fetcher: Fetcher { session, recipient, without_lost, folder },
            gaps,
            searched: Place::default(),
            unchecked,
        })
    }

    /// Saves the records of the blocks up to this one, at the first of the organisation's nodes that gives them.
    pub async fn save(
        &mut self,
        archive: &mut Archive,
        last: Height,
        progress: &mut dyn Progress,
    ) -> Result<(), ArchiveError> {
        if self.gaps.len() == 1 && self.searched.0 > last {
            return Ok(());
        }
        archive.list()?;
        let own = &self.fetcher.session.user.identity.organisation;
        let mut failure = ClientError::Usage(format!(
            "--private: only nodes of {own} can provide private records; specify one with --node"
        ));
        for node in self.fetcher.session.nodes.clone() {
            let saved = match node.is_own().await {
                Ok(true) => self.fill_gaps(&node, archive, progress).await,
                Ok(false) => continue,
                Err(error) => Err(error.into()),
            };
            match saved {
                Err(ArchiveError::Follow(FollowError::Client(error))) => failure = error,
                saved => return saved,
            }
        }
        Err(failure.into())
    }

    async fn fill_gaps(
        &mut self,
        node: &NodeClient,
        archive: &Archive,
        progress: &mut dyn Progress,
    ) -> Result<(), ArchiveError> {
        while let Some(range) = self.unchecked.last().copied() {
            self.fetch_missing(node, archive, range).await?;
            self.unchecked.pop();
        }
        let head = (archive.height().next(), 0);
        while let Some((from, end)) = self.gaps.last().copied() {
            let goal = end.map_or(head, |end| end.min(head));
            if from.max(self.searched) >= goal {
                break;
            }
            let (to, Batch { contents, list, has_records }) =
                self.gather(node, archive, (from.max(self.searched), goal), progress).await?;
            self.searched = to;
            // A file without records spares the next run the search, which is worth it once for each segment.
            if has_records || end.is_some() || from == FIRST || from.0 <= archive.segments_end() {
                if !list.is_empty() {
                    file::write_once(&self.fetcher.folder.list((from, to)), (list.join("\n") + "\n").as_bytes())?;
                }
                let path = self.fetcher.folder.records((from, to));
                let write = |mut file: EncryptedFile<'_>| {
                    file.write_all(&[codec::encode(&VERSION), contents].concat())?;
                    file.finish()
                };
                EncryptedFile::create(&path, &self.fetcher.recipient)
                    .and_then(write)
                    .map_err(ArchiveError::io(&path))?;
                self.gaps.pop();
                self.gaps.extend((Some(to) != end).then_some((to, end)));
            }
        }
        Ok(())
    }

    /// Fetches the secrets and attachments again that a file of records has lost. If that fails, it only warns: the new
    /// records must still be saved.
    async fn fetch_missing(
        &self,
        node: &NodeClient,
        archive: &Archive,
        (from, to): (Place, Place),
    ) -> Result<(), ArchiveError> {
        let fetcher @ Fetcher { session, folder, .. } = &self.fetcher;
        let record_of = |path: &Path| path.file_name()?.to_str()?.split(['-', '.']).next()?.parse().ok();
        let records: BTreeSet<Hash> = folder.missing((from, to))?.iter().filter_map(|path| record_of(path)).collect();
        if records.is_empty() {
            return Ok(());
        }
        for (entry, height) in archive.blocks(from.0).zip((from.0.get()..=to.0.get()).map(Height::new)) {
            yield_now().await;
            let held = holdings(&entry?, &archive.lineage.network_at(height), &session.user.identity.organisation);
            for holding in held.iter().filter(|one| records.contains(&one.record)) {
                let again = async {
                    fetcher.add(node, holding, fetcher.fetch(node, holding).await?, &mut Batch::default()).await
                };
                match again.await {
                    Err(ArchiveError::Follow(error)) => session.notices.warn(format_args!("{error}")),
                    saved => saved?,
                }
            }
        }
        for path in folder.missing((from, to))? {
            session
                .notices
                .warn(format_args!("{} is missing, and no node provided it; restore a copy", path.display()));
        }
        Ok(())
    }

    /// Fetches the records between two places, or as many as fill a file. Also returns where it ended.
    async fn gather(
        &self,
        node: &NodeClient,
        archive: &Archive,
        (from, to): (Place, Place),
        progress: &mut dyn Progress,
    ) -> Result<(Place, Batch), ArchiveError> {
        let (mut batch, mut has) = (Batch::default(), Height::GENESIS);
        for (entry, height) in archive.blocks(from.0).zip((from.0.get()..=to.0.get()).map(Height::new)) {
            progress.update(height.get(), archive.height().get(), "searched for private records");
            yield_now().await;
            let mut held = holdings(
                &entry?,
                &archive.lineage.network_at(height),
                &self.fetcher.session.user.identity.organisation,
            );
            held.retain(|one| (from..to).contains(&one.place));
            if !held.is_empty() && has < height {
                has = node.height_from(height).await?;
            }
            let mut fetched = pin!(
                stream::iter(&held).map(|one| self.fetcher.fetch(node, one)).buffered(AT_ONCE).zip(stream::iter(&held))
            );
            while let Some((content, holding)) = fetched.next().await {
                self.fetcher.add(node, holding, content?, &mut batch).await?;
                // A file ends only between transactions: all records of one have the same place.
                let is_last = || {
                    held.iter()
                        .rfind(|one| one.place == holding.place)
                        .is_some_and(|last| last.record == holding.record)
                };
                if batch.contents.len() >= PIECE_BYTES && is_last() {
                    return Ok(((height, holding.place.1 + 1), batch));
                }
            }
        }
        Ok((to, batch))
    }
}

pub(super) fn holdings((certified, results): &Entry, network: &Hash, own: &Name) -> Vec<Holding> {
    let block = &certified.block;
    let done = block.transactions.iter().zip(results).enumerate().filter(|(_, (_, result))| result.is_ok());
    let mut held = Vec::new();
    for (position, (bytes, _)) in done {
        let Ok((signed, body)) = open(bytes.as_slice()) else { continue };
        let place = (block.header.height, position);
        for (record, private) in body.stored(id_of(network, &signed.body)) {
            if private.recipients().any(|one| one == own) {
                held.push(Holding { place, record, root: private.root, is_secret: private.is_secret() });
            }
        }
        if let Operation::Custody(change) = &body.operation
            && let CustodyChange::Share(share) = &**change
            && share.with == *own
        {
            held.push(Holding { place, record: share.record, root: share.root, is_secret: false });
        }
    }
    held
}
