//! Fetches private contents and attachments from the organisation's nodes, and writes their files.
//! A missing or false content does not hold up the others.
//!
//! A *secret* is the content with which holders hide the keys of their records. A node sends it
//! encrypted, and it gets its own file.

use std::{collections::BTreeSet, path::Path};

use minidlt_client_base::{
    ClientError, NodeClient, api::custody::ANSWER_TIME, follower::FollowError,
};
use minidlt_config::Recipient;
use minidlt_protocol::{
    codec,
    inventory::ContentKind,
    limits::MAX_ATTACHMENTS,
    private::{Attachment, check_root},
    types::{Hash, Name},
};
use minidlt_wire::{
    ArchivedContent, ArchivedContents, ProblemKind,
    limits::{ARCHIVED_CONTENTS, ARCHIVED_PART_BYTES},
};

use super::{
    cipher::{self, EncryptedFile},
    folder::{Folder, Span, SpanFile},
    index::SavedObjects,
    inventory::Object,
    nodes::OwnNodes,
};
use crate::{
    ArchiveError,
    file::{self, NewFile},
};

pub struct Fetcher {
    pub own: Name,
    pub recipient: Recipient,
    pub folder: Folder,
}

/// The contents that nodes did not provide, by the reason that they gave.
#[derive(Default)]
pub struct Denials {
    /// The contents that a node says it does not hold. Only the chain can confirm this claim.
    pub not_held: BTreeSet<Hash>,
    /// The contents of hosted members, at nodes that are not set up to archive them.
    pub refused: BTreeSet<Hash>,
}

/// An attachment to download. If the node encrypts it, the user knows only its size.
enum Download<'a> {
    Plain(&'a Attachment),
    Encrypted { bytes: u64 },
}

impl Fetcher {
    /// Asks one node after another for what is still missing.
    pub async fn fetch(
        &self,
        nodes: &mut OwnNodes,
        objects: &[Object],
        saved: &mut SavedObjects,
    ) -> Result<Denials, ArchiveError> {
        let mut denials = Denials::default();
        for node in nodes.nodes.clone() {
            let wanted: Vec<_> =
                objects.iter().filter(|object| saved.count_missing(object) > 0).collect();
            let mut transfer = Transfer {
                fetcher: self,
                node: &node,
                saved,
                denials: &mut denials,
                failure: &mut nodes.failure,
            };
            match transfer.run(&wanted).await {
                Err(ArchiveError::Follow(FollowError::Client(error))) => {
                    nodes.leave_out(&node, error)?;
                }
                ended => ended?,
            }
        }
        Ok(denials)
    }
}

/// The work with one node.
struct Transfer<'a> {
    fetcher: &'a Fetcher,
    node: &'a NodeClient,
    saved: &'a mut SavedObjects,
    denials: &'a mut Denials,
    failure: &'a mut Option<ClientError>,
}

impl Transfer<'_> {
    async fn run(&mut self, mut wanted: &[&Object]) -> Result<(), ArchiveError> {
        while !wanted.is_empty() {
            let asked = &wanted[..wanted.len().min(ARCHIVED_CONTENTS)];
            let ids: Vec<_> = asked.iter().map(|object| object.id()).collect();
            let mut page =
                match self.node.archived_contents(self.fetcher.recipient.pem(), &ids).await {
                    Ok(page) => page,
                    Err(error) if error.is(ProblemKind::NotReady) => {
                        // The node may have these contents, so they must not be skipped.
                        *self.failure = Some(error);
                        return Ok(());
                    }
                    Err(error) => return Err(error.into()),
                };

            self.discard_false(asked, &mut page);
            self.save_records(asked, &page)?;
            for (object, content) in asked.iter().zip(&page.contents) {
                self.save_files(object.id(), content).await?;
            }
            wanted = &wanted[page.contents.len()..];
        }
        Ok(())
    }

    /// Marks each content that contradicts the ledger as missing. Only `verify` can check the
    /// contents that the node has encrypted.
    fn discard_false(&mut self, objects: &[&Object], page: &mut ArchivedContents) {
        for (object, content) in objects.iter().zip(&mut page.contents) {
            let is_possible = match content {
                ArchivedContent::Plain(content) => {
                    check_root(&object.holding.id.root, content).is_ok()
                }
                ArchivedContent::Secret(_) => object.holding.kind == ContentKind::Secret,
                ArchivedContent::Encrypted(_) | ArchivedContent::Refused => {
                    object.recipients.iter().any(|recipient| *recipient != self.fetcher.own)
                }
                _ => true,
            };

            if !is_possible {
                let what = format!("content that does not match private record {}", object.id());
                *self.failure = Some(self.node.unexpected(&what));
                *content = ArchivedContent::Missing;
            }
        }
    }

    /// Writes the page's new records to one encrypted file.
    fn save_records(
        &mut self,
        objects: &[&Object],
        page: &ArchivedContents,
    ) -> Result<(), ArchiveError> {
        let mut plain = Vec::new();
        let mut encrypted: &[u8] = &[];
        let mut new = Vec::new();
        for (object, content) in objects.iter().zip(&page.contents) {
            match content {
                _ if self.saved.file_of(object).is_some() => continue,
                ArchivedContent::Plain(content) => {
                    plain.extend(codec::encode(&object.id()));
                    plain.extend(codec::encode(content));
                    self.saved.expect_attachments(object.id(), content.attachments.len());
                }
                ArchivedContent::Encrypted(attachments) => {
                    encrypted = &page.encrypted;
                    self.saved.expect_attachments(object.id(), attachments.len());
                }
                _ => continue,
            }
            new.push(object);
        }

        let Some((first, last)) = new.first().zip(new.last()) else { return Ok(()) };
        let ids: Vec<_> = new.iter().map(|object| object.id()).collect();
        let file = SpanFile::of_records(
            Span { first: first.height, last: last.height },
            &codec::encode(&ids),
        );
        let path = self.fetcher.folder.records(&file.name);
        cipher::write_records(&path, &self.fetcher.recipient, &plain, encrypted)
            .map_err(ArchiveError::io(&path))?;

        ids.into_iter().for_each(|id| self.saved.add_content(id, &file));
        Ok(())
    }

    /// Saves a secret, or the attachments of a record.
    async fn save_files(
        &mut self,
        id: Hash,
        content: &ArchivedContent,
    ) -> Result<(), ArchiveError> {
        let mut downloads = Vec::new();
        match content {
            ArchivedContent::Plain(content) => {
                downloads.extend(content.attachments.iter().map(Download::Plain))
            }
            ArchivedContent::Encrypted(sizes) => {
                downloads.extend(
                    sizes
                        .iter()
                        .take(MAX_ATTACHMENTS)
                        .map(|bytes| Download::Encrypted { bytes: *bytes }),
                );
            }
            ArchivedContent::Secret(message) => {
                file::write_once(&self.fetcher.folder.secret(&id), message)?
            }
            ArchivedContent::NotHeld => self.denials.not_held.extend([id]),
            ArchivedContent::Refused => self.denials.refused.extend([id]),
            _ => {}
        }

        for (index, download) in downloads.into_iter().enumerate() {
            let path = self.fetcher.folder.attachment(&id, index);
            if path.exists() {
                continue;
            }

            match self
                .node
                .within(NodeClient::TRANSFER, self.download(&id, index, download, &path))
                .await
            {
                Ok(()) => {}
                Err(ClientError::File { reason, .. }) => {
                    return Err(ArchiveError::Io { path, reason });
                }
                Err(error)
                    if error.is(ProblemKind::NotReady) || error.is(ProblemKind::NotFound) => {}
                Err(error) => {
                    // A damaged file breaks the connection, too. Only a node that is down is left
                    // out.
                    self.node.within(ANSWER_TIME, self.node.status()).await?;
                    *self.failure = Some(error);
                }
            }
        }
        Ok(())
    }

    async fn download(
        &self,
        id: &Hash,
        index: usize,
        download: Download<'_>,
        path: &Path,
    ) -> Result<(), ClientError> {
        let failed = |reason| ClientError::File { path: path.into(), action: "be written", reason };
        let recipient = &self.fetcher.recipient;
        match download {
            Download::Plain(attachment) => {
                let mut file = EncryptedFile::create(path, recipient).map_err(failed)?;
                self.node.write_attachment(id, attachment, &mut file).await?;
                file.finish().map_err(failed)
            }
            Download::Encrypted { bytes } => {
                let mut file = NewFile::create(path).map_err(failed)?;
                for part in 0..bytes.div_ceil(ARCHIVED_PART_BYTES) {
                    let message =
                        self.node.archived_attachment(recipient.pem(), id, index, part).await?;
                    file.append(&message).map_err(failed)?;
                }
                file.finish().map_err(failed)
            }
        }
    }
}
