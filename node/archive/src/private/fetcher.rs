//! Fetches a private record from the nodes of its holder, and saves its secret or attachments.

use minidlt_client_base::{ClientError, NodeClient, Session, api::custody::ANSWER_TIME};
use minidlt_config::Recipient;
use minidlt_protocol::{codec, private::PrivateContent, types::Hash};
use minidlt_wire::ProblemKind;

use super::{Folder, Place, attachment_name, cipher::EncryptedFile, secret_name};
use crate::{ArchiveError, file};

pub(super) struct Fetcher {
    pub session: Session,
    pub recipient: Recipient,
    pub without_lost: bool,
    pub folder: Folder,
}

/// What goes into a file of records, and into its list.
#[derive(Default)]
pub struct Batch {
    pub contents: Vec<u8>,
    pub list: Vec<String>,
    /// Whether the organisation has any record there, also one that is gone.
    pub has_records: bool,
}

/// A private record that the ledger gives to the organisation.
pub struct Holding {
    /// Of the transaction that does so.
    pub place: Place,
    pub record: Hash,
    pub root: Hash,
    pub is_secret: bool,
}

impl Fetcher {
    /// A content, unless it is gone. A secret is saved at once: the node has encrypted it.
    pub async fn fetch(&self, node: &NodeClient, holding: &Holding) -> Result<Option<PrivateContent>, ArchiveError> {
        let Holding { record, root, .. } = holding;
        if holding.is_secret {
            let to = self.recipient.fingerprint;
            let secret = async |node: &NodeClient| node.within(ANSWER_TIME, node.encrypted_secret(record, to)).await;
            let saved = self
                .ask(node, holding, secret)
                .await?
                .map(|secret| file::write_once(&self.folder.secret(record), &secret));
            return saved.transpose().map(|_| None);
        }
        let content = async |node: &NodeClient| node.checked_private(record, root).await;
        Ok(self.ask(node, holding, content).await?)
    }

    /// Adds what was fetched to a batch, and saves its attachments.
    pub async fn add(
        &self,
        node: &NodeClient,
        holding: &Holding,
        content: Option<PrivateContent>,
        batch: &mut Batch,
    ) -> Result<(), ArchiveError> {
        let record = &holding.record;
        batch.has_records = true;
        // Also one that was left out: it is never purged, and its keys are of no use without it.
        batch.list.extend(holding.is_secret.then(|| secret_name(record)));
        let Some(content) = content else { return Ok(()) };
        for (index, attachment) in content.attachments.iter().enumerate() {
            let path = self.folder.attachment(record, index);
            let download = async |node: &NodeClient| {
                let failed = |reason| ClientError::File { path: path.clone(), action: "be written", reason };
                let mut file = EncryptedFile::create(&path, &self.recipient).map_err(failed)?;
                node.within(NodeClient::TRANSFER, node.write_attachment(record, attachment, &mut file)).await?;
                Ok(file)
            };
            if !path.exists() {
                let Some(file) = self.ask(node, holding, download).await? else { continue };
                file.finish().map_err(ArchiveError::io(&path))?;
            }
            batch.list.push(attachment_name(record, index));
        }
        batch.contents.extend([codec::encode(record), codec::encode(&content)].concat());
        Ok(())
    }

    /// Asks this node and, if it lacks the thing, the organisation's others. `None` for what was purged or is past its
    /// term and, if the user says so, for what each of them says that it lacks.
    async fn ask<T>(
        &self,
        node: &NodeClient,
        Holding { place, record, .. }: &Holding,
        request: impl AsyncFn(&NodeClient) -> Result<T, ClientError>,
    ) -> Result<Option<T>, ClientError> {
        let is_lacking = |error: &ClientError| error.is(ProblemKind::NotReady);
        let (mut answer, mut failure) = (request(node).await, None);
        for other in self.session.nodes.iter().filter(|other| other.url() != node.url()) {
            if !answer.as_ref().is_err_and(is_lacking) {
                break;
            }
            let can_tell = async {
                Ok::<_, ClientError>(other.is_own().await? && other.height_from(place.0).await.map(|_| true)?)
            };
            match can_tell.await {
                Ok(false) => {}
                Ok(true) => match request(other).await {
                    Err(error) if !is_lacking(&error) && !error.is(ProblemKind::NotFound) => failure = Some(error),
                    given => answer = given,
                },
                Err(error) => failure = Some(error),
            }
        }
        match (answer, failure) {
            (Err(error), _) if error.is(ProblemKind::NotFound) => Ok(None),
            (Err(_), Some(failure)) if self.without_lost => Err(failure),
            (Err(error), None) if self.without_lost && is_lacking(&error) => {
                self.session.notices.warn(format_args!("part of private record {record} is skipped: {error}"));
                Ok(None)
            }
            (answer, _) => answer.map(Some),
        }
    }
}
