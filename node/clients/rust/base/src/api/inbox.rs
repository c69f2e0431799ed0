//! What waits for the user, and mail about it. Ask a node of the user's organisation.

use minidlt_wire::{Inbox, MailStatus, WithGaps};
use serde_json::json;

use crate::{
    error::ClientError,
    transport::node::{JSON, NodeClient},
};

const MAIL: &str = "/v1/inbox/mail";

impl NodeClient {
    pub async fn inbox(&self) -> Result<WithGaps<Inbox>, ClientError> {
        self.get_with_gaps("/v1/inbox").await
    }

    pub async fn mail(&self) -> Result<MailStatus, ClientError> {
        self.get(MAIL).await
    }

    /// The empty address unsubscribes.
    pub async fn set_mail(&self, address: &str, daily: bool) -> Result<(), ClientError> {
        let request = self.http()?.put(self.address(MAIL)).content_type(JSON);
        self.answer(request, json!({ "address": address, "daily": daily }).to_string().into_bytes())
            .await
            .map(drop)
    }
}
