//! `minidlt console`: prints a link that opens the console.

use std::io::Write as _;

use minidlt_client::block_on;

use crate::{failure::Failure, flags::connect::ConnectNode, say};

/// Print a sign-in link for the web console
///
/// The link works once, expires after an hour, and transfers your signing key to the browser that
/// opens it. The node sees the key only in encrypted form. It must belong to your organisation and
/// have sign_in configured. Add a passkey in the console to sign in again later.
#[derive(Debug, clap::Args)]
pub struct ConsoleCommand {
    #[command(flatten)]
    connect: ConnectNode,
    /// Do not transfer the signing key; the session is then read-only
    #[arg(long)]
    no_key: bool,
}

impl ConsoleCommand {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let link = self.connect.session()?.console_link(!self.no_key).await?;
            Ok(writeln!(say::out(), "{link}")?)
        })
    }
}
