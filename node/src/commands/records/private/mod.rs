//! `minidlt private`: shows private records to members of their holders, shares and purges them.

mod copies;
mod write_off;

use std::{fs, io::Write as _, path::PathBuf};

use minidlt_client::{ClientError, NodeClient, Session, block_on, time::rfc3339};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::{
    keyed::Document,
    private::{CustodyChange, PrivateRecord, Purge, Share, check_root},
    types::{Hash, Name},
};
use minidlt_wire::{OneRecordQuery, PrivateRecordContent, Record};

use self::copies::{CheckCopies, Missing};
use crate::{
    change::author::{Act as _, Author},
    failure::{Failure, Interruption},
    flags::{connect::ConnectNode, privacy::Holders},
    say,
};

/// Show, share and purge private records, and check copies
#[derive(Debug, clap::Args)]
pub struct PrivateCommand {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, clap::Subcommand)]
enum What {
    Show(Show),
    Missing(Missing),
    CheckCopies(CheckCopies),
    Share(ShareCommand),
    Purge(PurgeCommand),
    WriteOff(write_off::WriteOff),
}

#[derive(Debug, clap::Args)]
struct Target {
    /// The record's private id, which outside a batch is its transaction's id; or its type,
    /// followed by KEY
    #[arg(value_name = "ID|TYPE")]
    id: String,
    /// The record's key, or KEY@OWNER; selects its latest revision
    #[arg(value_name = "KEY", value_parser = super::record::key)]
    key: Option<String>,
    #[command(flatten)]
    holders: Holders,
}

impl Target {
    async fn id(&self, session: &mut Session) -> Result<Hash, ClientError> {
        let invalid = || {
            ClientError::Usage(format!(
                "{:?}: expected 64 hexadecimal digits, or TYPE KEY",
                self.id
            ))
        };
        let Some(key) = &self.key else { return self.id.parse().map_err(|_| invalid()) };
        let name: Name = self.id.parse().map_err(|_| invalid())?;
        let query = self.holders.query(session);
        let record = session.own_node().await?.held_record(&name, key, &query).await?;
        super::record::warn_of_other_owners(&record);
        let public = || {
            ClientError::Usage(format!(
                "{name} {key} is public; select a private one with --private-to"
            ))
        };
        record.private_id.ok_or_else(public)
    }

    fn change(
        &self,
        author: Author,
        make: impl AsyncFnOnce(&NodeClient, &Name, Hash, PrivateRecord) -> CustodyChange,
    ) -> Result<(), Failure> {
        block_on(async {
            let mut session = author.connect.session()?;
            let id = self.id(&mut session).await?;
            let (node, _) = session.first_to_sign_for().await?;
            let change = make(
                &node,
                &session.user.identity.organisation,
                id,
                node.private_record(&id).await?,
            )
            .await;
            author.how.carry_out(session, &node, change.operation()).await
        })
    }
}

/// The latest revision of a record whose holders may have changed. `None` if the user cannot read
/// it at this node.
async fn latest(node: &NodeClient, id: &Hash, private: &PrivateRecord) -> Option<Record> {
    let name = private.record_type.as_ref()?;
    let types = node.keyed_types().await.ok()?;
    let rules = types.get(name).filter(|rules| rules.private.is_some())?;
    let PrivateRecordContent { key, owner, .. } = node.private(id).await.ok()?;
    let key = if rules.common { key? } else { format!("{}@{}", key?, owner?) };
    let query = OneRecordQuery { private: Some(true), ..OneRecordQuery::default() };
    node.held_record(name, &key, &query).await.ok().filter(|record| !record.holders.is_empty())
}

/// Share one revision of a private record with another organisation
#[derive(Debug, clap::Args)]
struct ShareCommand {
    #[command(flatten)]
    author: Author,
    #[command(flatten)]
    target: Target,
    /// The organisation to share it with
    #[arg(long, value_name = "ORGANISATION")]
    with: Name,
}

/// Delete a private record from the nodes of its holders
///
/// An admin of each current holder must sign. The ledger still shows that the record existed, its
/// author and its holders. For a keyed record, they delete all revisions and the key cannot be
/// reused. A former holder keeps its revisions until it runs this, too.
#[derive(Debug, clap::Args)]
struct PurgeCommand {
    #[command(flatten)]
    author: Author,
    #[command(flatten)]
    target: Target,
}

/// Print a private record as one line of JSON
#[derive(Debug, clap::Args)]
struct Show {
    #[command(flatten)]
    connect: ConnectNode,
    #[command(flatten)]
    target: Target,
    /// Download the attachments to this directory
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
}

impl PrivateCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.what {
            What::Missing(missing) => block_on(missing.run()),
            What::CheckCopies(check) => check.run(),
            What::Show(show) => block_on(async {
                // While nobody reads what is printed, a caught signal would not be heard.
                if show.save.is_none() {
                    return show.show().await;
                }
                // An attachment that is not complete is removed when this is dropped.
                let shown = Interrupts::listen()?.until_interrupted(show.show()).await;
                shown.unwrap_or_else(|signal| {
                    Err(Failure::interrupted(signal, Interruption(signal)))
                })
            }),
            What::Share(ShareCommand { author, target, with }) => {
                target.change(author, async |_, _, record, private| {
                    CustodyChange::Share(Share { record, root: private.root, with })
                })
            }
            What::Purge(PurgeCommand { author, target }) => {
                target.change(author, async |node, own, record, private| {
                    let latest = latest(node, &record, &private).await;
                    let holders = latest
                        .as_ref()
                        .map_or_else(|| private.holders_after(), |latest| latest.holders.clone());
                    if !holders.contains(own) {
                        say::note(format_args!(
                            "{own} is no current holder; a former one can purge after those have"
                        ));
                        return CustodyChange::Purge(Purge { record, holders: vec![own.clone()] });
                    }
                    // The holders must see that the current revision reserves nothing.
                    let current = latest
                        .and_then(|latest| latest.private_id)
                        .filter(|_| private.consent.is_some());
                    CustodyChange::Purge(Purge { record: current.unwrap_or(record), holders })
                })
            }
            What::WriteOff(write_off) => block_on(write_off.run()),
        }
    }
}

impl Show {
    async fn show(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        let id = self.target.id(&mut session).await?;
        let node = session.own_node().await?;
        let PrivateRecordContent { holders, until, content, .. } = node.private(&id).await?;
        let private = node.private_record(&id).await?;
        // The names of its attachments are used only if the author has signed them.
        check_root(&private.root, &content).map_err(Failure::failed)?;
        let record = content.record.to_json().map_err(Failure::failed)?;
        writeln!(say::out(), "{record}")?;
        let holders = holders.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let until = until.map(|until| format!(" until {}", rfc3339(until))).unwrap_or_default();
        // The node does not tell to whom it was given since.
        say::note(format_args!("its author named these holders: {holders}{until}"));
        if let Some(keyed) = &private.keyed {
            let revision = keyed.revision();
            say::note(format_args!(
                "this is revision {revision}; minidlt record show tells whether it is superseded"
            ));
        }
        if self.save.is_some() && content.attachments.is_empty() {
            let latest = latest(&node, &id, &private).await;
            for Document { name, transaction, .. } in
                latest.iter().flat_map(|record| &record.documents)
            {
                say::note(format_args!(
                    "another revision has {name}: minidlt private show {transaction} --save DIR"
                ));
            }
            let what = "--save: nothing is saved, because this revision has no attachments";
            return Err(Failure::failed(ClientError::Usage(what.into())));
        }
        if let Some(directory) = &self.save {
            let failed =
                |reason| ClientError::File { path: directory.clone(), action: "be made", reason };
            fs::create_dir_all(directory).map_err(failed)?;
        }
        for attachment in &content.attachments {
            match &self.save {
                Some(directory) => {
                    let path = node.fetch_attachment(&id, attachment, directory).await?;
                    say::note(format_args!("attachment {}", path.display()));
                }
                None => {
                    let name = &attachment.name;
                    let bytes = attachment.bytes;
                    say::note(format_args!(
                        "attachment {name}, {bytes} bytes; --save DIR writes it to a file"
                    ));
                }
            }
        }
        Ok(())
    }
}
