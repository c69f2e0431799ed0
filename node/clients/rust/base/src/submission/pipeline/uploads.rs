//! Sends the attachments of a record to the node that takes the record.

use futures_util::FutureExt as _;
use minidlt_protocol::types::Hash;
use minidlt_wire::Problem;

use super::Pipeline;
use crate::{api::attachments::AttachmentFile, error::ClientError};

impl Pipeline<'_> {
    /// Sends the attachments that the node lacks.
    pub(super) fn upload(&mut self, id: Hash, problem: &Problem) {
        let is_missing = |one: &&AttachmentFile| problem.missing.contains(&one.attachment.name);
        let attached: Vec<AttachmentFile> =
            self.options.attachments.iter().filter(is_missing).cloned().collect();
        let (false, Some(node)) = (attached.is_empty(), self.nodes.get(self.at).cloned()) else {
            return self.rejected(&id, problem);
        };
        let sending = async move {
            for one in &attached {
                node.send_attachment(&id, one).await?;
            }
            Ok(())
        };
        self.uploads.push(sending.map(move |sent| (id, sent)).boxed_local());
    }

    pub(super) fn on_uploaded(&mut self, id: Hash, sent: Result<(), ClientError>) {
        match sent {
            Ok(()) => self.ready.push_back(id),
            Err(error) if error.is_transient() => {
                if let ClientError::Refused { problem, .. } = &error {
                    self.say_not_yet(problem);
                }
                self.send_again(&[id], error);
            }
            Err(error) => self.outcome.error = Some(error),
        }
    }
}
