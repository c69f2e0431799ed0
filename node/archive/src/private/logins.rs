//! The logins in an archive, as nodes exchange them: buckets, and signed lists of their hashes. A
//! change adds one of each.

use std::{collections::BTreeMap, path::PathBuf};

use minidlt_protocol::{
    codec, merkle,
    message::{Content, LoginMessage, Message, claimed},
    types::Hash,
};
use minidlt_wire::{ArchivedLogins, ProblemKind};

use super::{
    PrivateReader,
    fetcher::Fetcher,
    folder::{ENDING, Folder, LOGINS},
    nodes::OwnNodes,
};
use crate::{ArchiveError, file};

const LIST: &str = ".list.cms";

fn path_of(folder: &Folder, name: &Hash, ending: &str) -> PathBuf {
    folder.0.join(LOGINS).join(format!("{name}{ending}"))
}

#[derive(Default)]
pub struct LoginWriter {
    /// The last list of each node, by its URL.
    known: BTreeMap<String, Hash>,
    pub warning: Option<String>,
}

impl LoginWriter {
    /// Asks each node, because only some may have sign-in. Fails if one refuses, or none answers.
    pub async fn save(&mut self, fetcher: &Fetcher, nodes: &OwnNodes) -> Result<(), ArchiveError> {
        self.warning = None;
        let mut failures = 0;
        let mut is_refused = false;
        for node in nodes.nodes.iter().filter(|_| !nodes.is_hosted) {
            let url = node.url().to_string();
            match node.archived_logins(fetcher.recipient.pem(), self.known.get(&url).copied()).await
            {
                Ok(ArchivedLogins { buckets, list: Some((name, list)), .. }) => {
                    let buckets = buckets
                        .iter()
                        .map(|(hash, bucket)| (path_of(&fetcher.folder, hash, ENDING), bucket));
                    // The list comes last, so it never names a bucket that was not written.
                    for (path, message) in
                        buckets.chain([(path_of(&fetcher.folder, &name, LIST), &list)])
                    {
                        if !path.exists() {
                            file::write_once(&path, message)?;
                        }
                    }
                    self.known.insert(url, name);
                }
                Ok(_) => {}
                Err(error) if error.is(ProblemKind::Forbidden) => is_refused = true,
                Err(error) => {
                    failures += usize::from(!error.is(ProblemKind::NotReady));
                    if failures == nodes.nodes.len() {
                        return Err(error.into());
                    }
                    self.warning = Some(format!("the logins of a node are not saved: {error}"));
                }
            }
        }

        if is_refused {
            return Err(ArchiveError::PrivateRefused("the logins".into()));
        }
        Ok(())
    }
}

/// The logins that a node had at one time. Whoever takes them checks the signature of the message.
pub struct LoginList {
    pub path: PathBuf,
    pub message: Message,
    pub buckets: Vec<Hash>,
}

impl PrivateReader<'_> {
    /// In no particular order.
    pub fn login_lists(
        &self,
    ) -> Result<impl Iterator<Item = Result<LoginList, ArchiveError>>, ArchiveError> {
        let directory = self.folder.0.join(LOGINS);
        let names = file::names(&directory)?.into_iter().filter(|name| name.ends_with(LIST));
        Ok(names.map(move |name| {
            let path = directory.join(name);
            let frame = self.plain(&path)?;
            match codec::decode(&frame, frame.len()).ok().zip(claimed(&frame, frame.len())) {
                Some((message, Content::Logins(LoginMessage::Have(buckets)))) => {
                    Ok(LoginList { path, message, buckets })
                }
                _ => Err(ArchiveError::damaged(&path, "it is not a list of logins")),
            }
        }))
    }

    pub fn login_bucket(&self, hash: &Hash) -> Result<Vec<u8>, ArchiveError> {
        let path = path_of(&self.folder, hash, ENDING);
        if !path.exists() {
            return Err(ArchiveError::MissingPrivate(path));
        }
        let bucket = self.plain(&path)?;
        if merkle::leaf_hash(&bucket) != *hash {
            return Err(ArchiveError::damaged(
                &path,
                "it does not have the logins that the node signed",
            ));
        }
        Ok(bucket)
    }
}
