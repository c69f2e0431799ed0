//! Messages to the DisplayNames actor, from this node's API.

use std::io;

use actix::Message;
use minidlt_protocol::{display_names::DisplayName, types::Identity};

/// Sets the display name of a user of this node's organisation, or erases it. The caller has the
/// right to. The answer comes when it is on disk.
#[derive(Debug, Clone, Message)]
#[rtype(result = "io::Result<()>")]
pub struct SetDisplayName {
    pub user: Identity,
    pub name: Option<DisplayName>,
}
