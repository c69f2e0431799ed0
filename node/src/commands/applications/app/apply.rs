//! `minidlt app diff` and `apply`: the one change that gives a network the definitions of a folder.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_application::{Application, Mistakes};
use minidlt_client::{ClientError, NodeClient, Session, block_on, counted};
use minidlt_config::typed;
use minidlt_protocol::{
    codec,
    governance::{Change, MAX_DEFINITIONS, SetDefinitions},
    limits::MAX_TRANSACTION_BYTES,
};
use thiserror::Error;

use crate::{
    application::report,
    change::{
        acceptance::AcceptFlag,
        author::{Act as _, Author},
        comparison, impact, overview,
    },
    failure::Failure,
    flags::connect::ConnectNode,
    say,
};

/// What a transaction needs besides its change.
const ENVELOPE_BYTES: usize = 1 << 10;

/// Show what applying a folder would change, and what happens to open records
///
/// It also lists the differences that applying leaves alone, such as members, or types that the
/// folder does not name. These do not count for --exit-code.
#[derive(Debug, clap::Args)]
pub struct Diff {
    #[command(flatten)]
    connect: ConnectNode,
    /// The application's folder
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Exit with 1 if there is a difference
    #[arg(long)]
    exit_code: bool,
    #[command(flatten)]
    accept: AcceptFlag,
}

/// Set all definitions that differ from a folder's, in one transaction
///
/// Either all of them change or none. Books, types and policies that the folder does not name stay
/// as they are, and so do members.
#[derive(Debug, clap::Args)]
pub struct Apply {
    #[command(flatten)]
    author: Author,
    /// The application's folder
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    #[command(flatten)]
    accept: AcceptFlag,
}

#[derive(Debug, Error)]
#[error("the network differs from the folder")]
struct Difference;

impl Diff {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let session = self.connect.session()?;
            let (node, _) = session.first_to_sign_for().await?;
            let Some(change) = compare(&self.folder, &self.accept, &session, &node).await? else {
                return Ok(());
            };
            let count =
                counted(change.definitions().map_or(1, |set| set.keys().count()), "definition");
            impact::show(&change.operation(), || Ok(session.clone())).await?;
            writeln!(
                say::out(),
                "{count} would change; to propose that: minidlt app apply {} --propose",
                typed(&self.folder)
            )?;
            if self.exit_code { Err(Failure::failed(Difference)) } else { Ok(()) }
        })
    }
}

impl Apply {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let session = self.author.connect.session()?;
            let (node, _) = session.first_to_sign_for().await?;
            let Some(change) = compare(&self.folder, &self.accept, &session, &node).await? else {
                return Ok(());
            };
            node.check_change(&change).await?;
            self.author.how.carry_out(session, &node, change.operation()).await
        })
    }
}

/// Prints the difference, and returns the change that removes it.
async fn compare(
    folder: &Path,
    accept: &AcceptFlag,
    session: &Session,
    node: &NodeClient,
) -> Result<Option<Change>, Failure> {
    let mut mistakes = Mistakes::default();
    let Some(application) = Application::read(folder, &mut mistakes) else {
        return Err(report(mistakes));
    };
    let registry = node.registry(session.user.genesis.consensus).await?;
    let plan = application.plan(&registry, &mut mistakes);
    let plan = mistakes.or(Some(plan)).map_err(report)?;
    let change = accept.change(plan, node).await?;
    match &change {
        Some(change) => {
            let operation = change.clone().operation();
            overview::show(&operation, Some(node)).await?;
            comparison::show(node, &operation).await?;
        }
        None => writeln!(say::out(), "no changes")?,
    }
    for difference in application.remainder(&registry) {
        say::note(format_args!("left alone: {difference}"));
    }

    if let Some(Change::SetDefinitions(set)) = &change {
        check_fit(set)?;
    }
    Ok(change)
}

/// Whether one transaction can set them all.
fn check_fit(set: &SetDefinitions) -> Result<(), ClientError> {
    let count = set.keys().count();
    let bytes = codec::encode(set).len() + ENVELOPE_BYTES;
    if count <= MAX_DEFINITIONS && bytes <= MAX_TRANSACTION_BYTES {
        return Ok(());
    }
    Err(ClientError::Usage(format!(
        "{count} definitions with {bytes} bytes differ, and a transaction takes {MAX_DEFINITIONS} \
         with {MAX_TRANSACTION_BYTES}; leave some out of network.yaml, and apply those afterwards"
    )))
}
