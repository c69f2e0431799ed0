//! The documents in an archive: each a plain file that has its SHA-256 as its name.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Read as _,
    path::{Path, PathBuf},
};

use minidlt_client_base::{
    ClientError, NodeClient, Progress, Session,
    api::{attachments::CHUNK, documents::from_any},
    follower::CheckedBlock,
};
use minidlt_protocol::{
    private::{Attachment, PrivateContent},
    transaction::{id_of, open},
    types::{Hash, Height},
};
use minidlt_wire::ProblemKind;
use openssl::sha::Sha256;

use super::{
    Archive, ArchiveError,
    file::{self, NewFile},
    part::{Entry, Part},
};

const DOCUMENTS: &str = "documents";
const LIST: &str = ".json";
const LOST: &str = "lost";

/// The documents of each transaction that has any.
type Lists = BTreeMap<Hash, Vec<Attachment>>;

fn path_of(archive: &Path, document: &Attachment) -> PathBuf {
    archive.join(DOCUMENTS).join(document.sha256.to_string())
}

/// The loss of a document that is saved is no longer accepted.
fn end_skip(document: &Path) {
    // Usually there is no marker, and write-once storage refuses to remove one.
    let _stays = fs::remove_file(document.with_extension(LOST));
}

impl Archive {
    /// Whether a run has met a document, or a block names one. A copy may lack the whole folder.
    pub fn has_documents(&self) -> bool {
        self.directory.join(DOCUMENTS).is_dir()
            || self.documents().flatten().any(|of_block| !of_block.is_empty())
    }

    /// For each block, the transactions that took effect and have documents, with what a vault
    /// keeps for them.
    pub fn documents(
        &self,
    ) -> impl Iterator<Item = Result<Vec<(Hash, PrivateContent)>, ArchiveError>> {
        self.documents_from(Height::GENESIS)
    }

    fn documents_from(
        &self,
        first: Height,
    ) -> impl Iterator<Item = Result<Vec<(Hash, PrivateContent)>, ArchiveError>> {
        let of_transaction = |bytes: &[u8]| {
            let (signed, body) = open(bytes).ok()?;
            let id = || id_of(&body.network, &signed.body);
            body.documents(id).map(|content| (id(), content))
        };
        let of_block = move |(certified, results): Entry| {
            let block = &certified.block;
            let done = block.transactions.iter().zip(&results);
            let done =
                done.filter(|(_, result)| block.header.rules.has_documents() && result.is_ok());
            done.filter_map(|(bytes, _)| of_transaction(bytes.as_slice())).collect()
        };
        self.blocks(first).map(move |entry| entry.map(of_block))
    }

    /// The documents that these blocks name.
    fn search(&self, first: Height, last: Height) -> Result<Lists, ArchiveError> {
        let mut lists = Lists::new();
        for (_, of_block) in (first.get()..=last.get()).zip(self.documents_from(first)) {
            lists.extend(of_block?.into_iter().map(|(id, content)| (id, content.attachments)));
        }
        Ok(lists)
    }

    /// The documents that a segment names. The result is kept beside it, so it is searched once.
    fn search_segment(&self, segment: &Part) -> Result<Lists, ArchiveError> {
        let path = segment.path(&self.directory).with_extension(DOCUMENTS);
        let kept = file::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        if let Some(lists) = kept {
            return Ok(lists);
        }

        let lists = self.search(segment.first, segment.last)?;
        file::write_once(&path, serde_json::json!(lists).to_string().as_bytes())?;
        Ok(lists)
    }

    /// Gives a document to `take`, in pieces, and then checks it. Returns whether the archive has
    /// it: a run may have left it out as lost.
    pub fn document<E: From<ArchiveError>>(
        &self,
        document: &Attachment,
        mut take: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<bool, E> {
        let path = path_of(&self.directory, document);
        if !path.exists() {
            let is_lost = path.with_extension(LOST).exists();
            return if is_lost {
                Ok(false)
            } else {
                Err(ArchiveError::MissingDocument(path).into())
            };
        }
        let mut file = File::open(&path).map_err(ArchiveError::io(&path))?.take(document.bytes);
        let mut chunk = vec![0; CHUNK];
        let mut hasher = Sha256::new();
        while let read @ 1.. = file.read(&mut chunk).map_err(ArchiveError::io(&path))? {
            hasher.update(&chunk[..read]);
            take(&chunk[..read])?;
        }
        let is_at_end = file.into_inner().read(&mut chunk).map_err(ArchiveError::io(&path))? == 0;
        if is_at_end && hasher.finish() == *document.sha256.as_bytes() {
            Ok(true)
        } else {
            Err(ArchiveError::damaged(&path, "it is not the document that was signed").into())
        }
    }
}

/// Saves the documents that an archive lacks.
pub(super) struct DocumentWriter {
    archive: PathBuf,
    session: Session,
    /// By digest, each with a transaction that names it.
    wanted: BTreeMap<Hash, (Hash, Attachment)>,
    /// Whether to leave out those that all nodes lack.
    pub without_lost: bool,
}

impl DocumentWriter {
    /// Finds what earlier runs have not fetched, or what was removed since.
    pub fn open(archive: &Archive, session: Session) -> Result<Self, ArchiveError> {
        let folder = archive.directory.join(DOCUMENTS);
        file::tidy(&folder, |_| false);
        let mut writer = Self {
            archive: archive.directory.clone(),
            session,
            wanted: BTreeMap::new(),
            without_lost: false,
        };
        for name in file::names(&folder)? {
            let Some(id) = name.strip_suffix(LIST).and_then(|id| id.parse().ok()) else { continue };
            let path = folder.join(name);
            let list = serde_json::from_slice(&file::read(&path)?);
            writer.want(id, list.map_err(|error| ArchiveError::damaged(&path, error))?);
        }

        // The lists may be gone with their documents, so the blocks have the last word.
        let segments = archive.segments().map(|segment| archive.search_segment(segment));
        let recent = archive.search(archive.segments_end().next(), archive.height());
        for searched in segments.chain([recent]) {
            match searched {
                Ok(lists) => lists.into_iter().for_each(|(id, list)| writer.want(id, list)),
                // Damage in old blocks must not keep new ones from being saved.
                Err(error) => writer.session.notices.warn(format_args!("{error}")),
            }
        }
        Ok(writer)
    }

    fn want(&mut self, id: Hash, documents: Vec<Attachment>) {
        for document in documents {
            let path = path_of(&self.archive, &document);
            if path.exists() {
                end_skip(&path);
            } else {
                self.wanted.insert(document.sha256, (id, document));
            }
        }
    }

    /// Lists the documents of a block. This comes before the block is written, because earlier
    /// releases rely on these lists alone.
    pub fn list(&mut self, block: &CheckedBlock) -> Result<(), ArchiveError> {
        for ((id, body), result) in block.transactions.iter().zip(&block.results) {
            let documents = body.operation.documents();
            if result.is_ok() && !documents.is_empty() {
                let path = self.archive.join(DOCUMENTS).join(format!("{id}{LIST}"));
                file::write_once(&path, serde_json::json!(documents).to_string().as_bytes())?;
                // One that was lost is there again.
                for lost in documents
                    .iter()
                    .map(|document| path_of(&self.archive, document).with_extension(LOST))
                {
                    if lost.exists() {
                        fs::remove_file(&lost).map_err(ArchiveError::io(&lost))?;
                    }
                }
                self.want(*id, documents);
            }
        }
        Ok(())
    }

    /// Fetches what is wanted. One that all nodes lack does not hold up the others.
    pub async fn save(&mut self, progress: &mut dyn Progress) -> Result<(), ArchiveError> {
        let wanted: Vec<_> = self.wanted.values().cloned().collect();
        let mut saved = Ok(());
        for ((id, document), done) in wanted.iter().zip(1..) {
            let path = path_of(&self.archive, document);
            let download = async |node: &NodeClient| {
                let failed =
                    |reason| ClientError::File { path: path.clone(), action: "be written", reason };
                let mut file = NewFile::create(&path).map_err(failed)?;
                node.within(NodeClient::TRANSFER, node.write_attachment(id, document, &mut file))
                    .await?;
                file.finish().map_err(failed)
            };
            if path.with_extension(LOST).exists() {
                // Each run asks once whether a skipped document is back, and does not wait for it.
                for node in &self.session.nodes {
                    if download(node).await.is_ok() {
                        end_skip(&path);
                        break;
                    }
                }
                self.wanted.remove(&document.sha256);
                continue;
            }
            match from_any(&self.session.nodes, download).await {
                Ok(()) => {}
                Err(error @ ClientError::Unexpected { .. }) => {
                    saved = Err(error.into());
                    continue;
                }
                Err(error) if !error.is(ProblemKind::NotReady) => return Err(error.into()),
                Err(_) if self.without_lost => {
                    file::write_once(&path.with_extension(LOST), &[])?;
                    self.session
                        .notices
                        .warn(format_args!("document {:?} of {id} is skipped", document.name));
                }
                Err(_) => {
                    saved = Err(ArchiveError::NoDocument {
                        name: document.name.clone(),
                        transaction: *id,
                    });
                    continue;
                }
            }
            self.wanted.remove(&document.sha256);
            progress.update(done, wanted.len() as u64, "documents saved");
        }
        saved
    }
}
