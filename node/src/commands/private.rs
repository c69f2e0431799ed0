//! `minidlt private`: shows private records to members of their holders, shares and purges them.

use std::{fs, io::Write as _, path::PathBuf};

use minidlt_client::{ClientError, block_on, time::rfc3339};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::{
    private::{CustodyChange, Purge, Share, check_root},
    types::{Hash, Name},
};
use minidlt_wire::PrivateRecordContent;

use crate::{
    change::author::Author,
    failure::{Failure, Interruption},
    flags::connect::ConnectNode,
    say,
};

/// Show, share and purge private records
#[derive(Debug, clap::Args)]
pub struct PrivateCommand {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, clap::Subcommand)]
enum What {
    Show(Show),
    Share(ShareCommand),
    Purge(PurgeCommand),
}

/// Share a private record with another organisation
#[derive(Debug, clap::Args)]
struct ShareCommand {
    #[command(flatten)]
    author: Author,
    /// The id of the record's transaction
    #[arg(value_name = "ID")]
    id: Hash,
    /// The organisation to share it with
    #[arg(long, value_name = "ORGANISATION")]
    with: Name,
}

/// Delete a private record from the nodes of all holders
///
/// An admin of each holder must sign. The ledger still shows that the record existed, its author and its holders. For a
/// keyed record, all revisions are deleted and the key cannot be reused.
#[derive(Debug, clap::Args)]
struct PurgeCommand {
    #[command(flatten)]
    author: Author,
    /// The id of the record's transaction
    #[arg(value_name = "ID")]
    id: Hash,
}

/// Print a private record as one line of JSON
#[derive(Debug, clap::Args)]
struct Show {
    #[command(flatten)]
    connect: ConnectNode,
    /// The id of the record's transaction
    #[arg(value_name = "ID")]
    id: Hash,
    /// Download the attachments to this directory
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
}

impl PrivateCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.what {
            What::Show(show) => block_on(async {
                // While nobody reads what is printed, a caught signal would not be heard.
                if show.save.is_none() {
                    return show.show().await;
                }
                // An attachment that is not complete is removed when this is dropped.
                let shown = Interrupts::listen()?.unless_told(show.show()).await;
                shown.unwrap_or_else(|signal| Err(Failure::interrupted(signal, Interruption(signal))))
            }),
            What::Share(ShareCommand { author, id, with }) => author.make(async |node| {
                let root = node.private_record(&id).await?.root;
                Ok(CustodyChange::Share(Share { record: id, root, with }))
            }),
            What::Purge(PurgeCommand { author, id }) => author.make(async |node| {
                let holders = node.private_record(&id).await?.holders;
                Ok(CustodyChange::Purge(Purge { record: id, holders }))
            }),
        }
    }
}

impl Show {
    async fn show(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        session.only_of(&[session.user.identity.organisation.clone()]).await?;
        let node = session.into_node().await?;
        let PrivateRecordContent { holders, until, content, .. } = node.private(&self.id).await?;
        // The names of its attachments are used only if the author has signed them.
        check_root(&node.private_record(&self.id).await?.root, &content).map_err(Failure::failed)?;
        let record = content.record.to_json().map_err(Failure::failed)?;
        writeln!(say::out(), "{record}")?;
        let holders = holders.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let until = until.map(|until| format!(" until {}", rfc3339(until))).unwrap_or_default();
        // The node does not tell to whom it was given since.
        say::note(format_args!("its author named these holders: {holders}{until}"));
        if let Some(directory) = &self.save {
            let failed = |reason| ClientError::File { path: directory.clone(), action: "be made", reason };
            fs::create_dir_all(directory).map_err(failed)?;
        }
        for attachment in &content.attachments {
            match &self.save {
                Some(directory) => {
                    let path = node.fetch_attachment(&self.id, attachment, directory).await?;
                    say::note(format_args!("attachment {}", path.display()));
                }
                None => {
                    let (name, bytes) = (&attachment.name, attachment.bytes);
                    say::note(format_args!("attachment {name}, {bytes} bytes; --save DIR writes it to a file"));
                }
            }
        }
        Ok(())
    }
}
