//! `minidlt console`: prints a link that opens the console.

use std::io::Write as _;

use minidlt_client::block_on;

use crate::{failure::Failure, flags::connect::ConnectNode, say};

/// Print a link that opens the console as this user, with nothing to import
///
/// It works once, within an hour, and hands your signing key to the browser that opens it. The node, which must be of
/// your organisation and have the setting sign_in, gets the key only encrypted. Add a passkey there to come back.
#[derive(Debug, clap::Args)]
pub struct ConsoleCommand {
    #[command(flatten)]
    connect: ConnectNode,
    /// Leave the signing key out: the browser then only reads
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
