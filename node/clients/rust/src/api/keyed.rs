//! Reads a record by its key.

use awc::http::StatusCode;
use minidlt_protocol::types::Name;
use minidlt_wire::Record;

use crate::{
    error::ClientError,
    transport::{node::NodeClient, url::escaped},
};

impl NodeClient {
    /// The current revision of a record; `None` if there is none with this name.
    pub async fn keyed_record(&self, record_type: &Name, name: &str) -> Result<Option<Record>, ClientError> {
        match self.get(&format!("/v1/records/{record_type}/{}", escaped(name))).await {
            Err(ClientError::Refused { problem, .. }) if problem.status == StatusCode::NOT_FOUND.as_u16() => Ok(None),
            answer => answer.map(Some),
        }
    }
}
