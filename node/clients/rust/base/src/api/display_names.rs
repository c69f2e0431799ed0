//! What users are called. That is not on the ledger, so nothing proves it.

use minidlt_protocol::{display_names::DisplayName, types::Identity};
use minidlt_wire::DisplayNames;
use serde_json::json;

use crate::{
    error::ClientError,
    transport::node::{JSON, NodeClient},
};

impl NodeClient {
    /// The display names of all organisations' users.
    pub async fn display_names(&self) -> Result<DisplayNames, ClientError> {
        self.get("/v1/display-names").await
    }

    /// Sets a user's display name, or erases it. Only a node of the user's organisation can.
    pub async fn set_display_name(
        &self,
        user: &Identity,
        name: Option<&DisplayName>,
    ) -> Result<(), ClientError> {
        let request = self
            .http()?
            .put(self.address(&format!("/v1/users/{user}/display-name")))
            .content_type(JSON);
        let body = json!({ "display_name": name.map_or_else(|| json!(""), |name| json!(name)) });
        self.answer(request, body.to_string().into_bytes()).await.map(drop)
    }
}
