//! Finds an organisation's private records in the blocks of an archive, fetches them from its nodes, and encrypts them.

use std::{io::Write as _, path::Path, pin::pin, time::Duration};

use futures_util::{StreamExt as _, stream};
use minidlt_config::Recipient;
use minidlt_protocol::{
    codec,
    private::{CustodyChange, PrivateContent, check_root},
    transaction::{Operation, id_of, open},
    types::{Hash, Height, Name},
};
use minidlt_wire::ProblemKind;
use tokio::task::yield_now;

use super::{ATTACHMENTS, FIRST, Folder, PIECE_BYTES, Place, RECORDS, SECRETS, VERSION, cipher::EncryptedFile};
use crate::{
    archive::{Archive, ArchiveError, file, part::Entry},
    error::ClientError,
    follower::FollowError,
    notices::Progress,
    session::Session,
    transport::node::NodeClient,
};

/// Limit: contents that are asked for at the same time.
const AT_ONCE: usize = 4;
/// Limit: the time for a node to give one content, or its status.
const ANSWER_TIME: Duration = Duration::from_secs(60);

pub struct PrivateWriter {
    session: Session,
    recipient: Recipient,
    without_lost: bool,
    folder: Folder,
    /// What is still to be saved, the earliest last. The first one has no end.
    gaps: Vec<(Place, Option<Place>)>,
    /// From the beginning of the earliest gap up to here, the organisation has no records.
    searched: Place,
}

/// A private record that the ledger gives to the organisation.
struct Holding {
    /// Of the transaction that does so.
    place: Place,
    record: Hash,
    root: Hash,
    is_secret: bool,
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
        Ok(Self { session, recipient, without_lost, folder, gaps, searched: Place::default() })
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
        let own = &self.session.user.identity.organisation;
        let mut failure =
            ClientError::Usage(format!("--private: only nodes of {own} can give them; name one with --node"));
        for node in self.session.nodes.clone() {
            let is_own = async { node.status().await.map(drop).and(node.stranger().await).map(|it| it.is_none()) };
            let saved = match node.within(ANSWER_TIME, is_own).await {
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
        let head = (archive.height().next(), 0);
        while let Some((from, end)) = self.gaps.last().copied() {
            let goal = end.map_or(head, |end| end.min(head));
            if from.max(self.searched) >= goal {
                break;
            }
            let (to, contents) = self.gather(node, archive, (from.max(self.searched), goal), progress).await?;
            self.searched = to;
            // A file without records spares the next run the search, which is worth it once for each segment.
            if !contents.is_empty() || end.is_some() || from == FIRST || from.0 <= archive.segments_end() {
                let path = self.folder.records((from, to));
                let write = |mut file: EncryptedFile<'_>| {
                    file.write_all(&[codec::encode(&VERSION), contents].concat())?;
                    file.finish()
                };
                EncryptedFile::create(&path, &self.recipient).and_then(write).map_err(ArchiveError::io(&path))?;
                self.gaps.pop();
                self.gaps.extend((Some(to) != end).then_some((to, end)));
            }
        }
        Ok(())
    }

    /// Fetches the records between two places, or as many as fill a file. Returns where it ended, and them encoded.
    async fn gather(
        &self,
        node: &NodeClient,
        archive: &Archive,
        (from, to): (Place, Place),
        progress: &mut dyn Progress,
    ) -> Result<(Place, Vec<u8>), ArchiveError> {
        let (mut contents, mut has) = (Vec::new(), Height::GENESIS);
        for (entry, height) in archive.blocks(from.0).zip((from.0.get()..=to.0.get()).map(Height::new)) {
            progress.update(height.get(), archive.height().get(), "searched for private records");
            yield_now().await;
            let mut held =
                holdings(&entry?, &archive.lineage.network_at(height), &self.session.user.identity.organisation);
            held.retain(|one| (from..to).contains(&one.place));
            if !held.is_empty() && has < height {
                has = node.within(ANSWER_TIME, node.status()).await?.height;
            }
            // Its "not found" would be taken for a purge.
            if !held.is_empty() && has < height {
                return Err(node.unreachable(format_args!("it does not have block {height} yet")).into());
            }
            let mut fetched =
                pin!(stream::iter(&held).map(|one| self.fetch(node, one)).buffered(AT_ONCE).zip(stream::iter(&held)));
            while let Some((content, Holding { place, record, .. })) = fetched.next().await {
                if let Some(content) = content? {
                    self.save_attachments(node, record, &content).await?;
                    contents.extend([codec::encode(record), codec::encode(&content)].concat());
                }
                if contents.len() >= PIECE_BYTES {
                    return Ok(((place.0, place.1 + 1), contents));
                }
            }
        }
        Ok((to, contents))
    }

    /// A content, unless it is gone. A secret is saved at once: the node has encrypted it.
    async fn fetch(&self, node: &NodeClient, holding: &Holding) -> Result<Option<PrivateContent>, ArchiveError> {
        let Holding { record, root, .. } = holding;
        if holding.is_secret {
            let secret = node.within(ANSWER_TIME, node.encrypted_secret(record, self.recipient.fingerprint)).await;
            let saved =
                self.unless_gone(secret, record)?.map(|secret| file::write_once(&self.folder.secret(record), &secret));
            return saved.transpose().map(|_| None);
        }
        let content = self.unless_gone(node.within(ANSWER_TIME, node.private(record)).await, record)?;
        match content.map(|shown| shown.content) {
            Some(content) if check_root(root, &content).is_err() => {
                Err(node.unexpected(&format!("a content that is not that of private record {record}")).into())
            }
            content => Ok(content),
        }
    }

    async fn save_attachments(
        &self,
        node: &NodeClient,
        record: &Hash,
        content: &PrivateContent,
    ) -> Result<(), ArchiveError> {
        for (index, attachment) in content.attachments.iter().enumerate() {
            let path = self.folder.attachment(record, index);
            if path.exists() {
                continue;
            }
            let mut file = EncryptedFile::create(&path, &self.recipient).map_err(ArchiveError::io(&path))?;
            let fetched = node.within(NodeClient::TRANSFER, node.write_attachment(record, attachment, &mut file)).await;
            if self.unless_gone(fetched, record)?.is_some() {
                file.finish().map_err(ArchiveError::io(&path))?;
            }
        }
        Ok(())
    }

    /// `None` for what was purged or is past its term and, if the user says so, for what the node cannot give.
    fn unless_gone<T>(&self, answer: Result<T, ClientError>, record: &Hash) -> Result<Option<T>, ClientError> {
        match answer {
            Err(error) if error.is(ProblemKind::NotFound) => Ok(None),
            Err(error) if self.without_lost && error.is(ProblemKind::NotReady) => {
                self.session.notices.warn(format_args!("of private record {record}, something is left out: {error}"));
                Ok(None)
            }
            answer => answer.map(Some),
        }
    }
}

fn holdings((certified, results): &Entry, network: &Hash, own: &Name) -> Vec<Holding> {
    let block = &certified.block;
    let done = block.transactions.iter().zip(results).enumerate().filter(|(_, (_, result))| result.is_ok());
    let holding = |position, bytes: &[u8]| {
        let (signed, body) = open(bytes).ok()?;
        let (record, root, is_secret) = match body.operation {
            Operation::Private(private) if private.holders.contains(own) => {
                (id_of(network, &signed.body), private.root, private.is_secret())
            }
            Operation::Custody(change) => match *change {
                CustodyChange::Share(share) if share.with == *own => (share.record, share.root, false),
                _ => return None,
            },
            _ => return None,
        };
        Some(Holding { place: (block.header.height, position), record, root, is_secret })
    };
    done.filter_map(|(position, (bytes, _))| holding(position, bytes.as_slice())).collect()
}
