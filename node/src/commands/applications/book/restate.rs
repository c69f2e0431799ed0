//! `minidlt book restate`: continues a private book after an extract or a record is lost for good.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_client::{
    ClientError, NodeClient, counted,
    files::{read_text, write_private},
};
use minidlt_protocol::{
    bookkeeping::Worksheet,
    draft::{Draft, MAX_DRAFT_BYTES},
    types::{Hash, Name},
};
use minidlt_wire::WorksheetQuery;
use serde_json::json;

use crate::{
    change::author::Delivery, failure::Failure, flags::connect::ConnectNode, output::to_device, say,
};

/// Restate accounts of a private book after an extract or a record is lost for good
///
/// For an admin of the keeper. Write a worksheet with --worksheet, complete the records that are
/// marked as lost, and sign it with --from. The book's issuer and authority, and an admin of the
/// organisation, must sign, too. Every node that has or later gets the original checks the
/// restatement against it.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("step").required(true))]
pub struct BookRestate {
    #[command(flatten)]
    connect: ConnectNode,
    /// The book's name
    book: Name,
    /// The organisation whose accounts are restated
    organisation: Name,
    /// Write what the node still knows of the lost extracts to this new file
    #[arg(long, value_name = "FILE", group = "step", conflicts_with = "out")]
    worksheet: Option<PathBuf>,
    /// Sign this completed worksheet
    #[arg(long, value_name = "FILE", group = "step")]
    from: Option<PathBuf>,
    /// Release what this lost record reserves, and lift its limits and freezes; purge it first
    #[arg(long, value_name = "ID", group = "step")]
    release: Option<Hash>,
    /// Write the transaction to FILE for `minidlt endorse` and `minidlt send`, instead of
    /// submitting it
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

impl BookRestate {
    pub async fn run(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        let node = session.own_node().await?;
        let sheet = self.sheet(&node).await?;
        if let Some(path) = &self.worksheet {
            return write(&sheet, path);
        }
        let book = node.book(&self.book).await?.value;
        let delivery = Delivery::to(self.out);
        let signed = delivery.signer(&session).await?.sign_restatement(&sheet, &book)?;
        let draft = Draft::of(signed.bytes, &session.user.network).map_err(Failure::usage)?;
        delivery.deliver(&session, &node, &draft).await
    }

    async fn sheet(&self, node: &NodeClient) -> Result<Worksheet, ClientError> {
        let Some(path) = &self.from else {
            return node
                .worksheet(
                    &self.book,
                    &WorksheetQuery::new(self.organisation.clone(), self.release),
                )
                .await;
        };
        let wrong = |what| ClientError::Content { path: path.clone(), what };
        let sheet = serde_json::from_str::<Worksheet>(&read_text(path, MAX_DRAFT_BYTES)?);
        let sheet = sheet.map_err(|error| wrong(format!("not a worksheet: {error}")))?;
        if sheet.book != self.book || sheet.organisation != self.organisation {
            return Err(wrong(format!(
                "it restates the accounts of {} in book {}",
                sheet.organisation, sheet.book
            )));
        }
        let records = sheet.extracts.iter().flat_map(|extract| &extract.records);
        let empty = records.filter(|record| record.lost && record.moves.is_empty()).count();
        if empty > 0 {
            return Err(wrong(format!(
                "it gives no moves for {}; complete them, or write \"lost\": false where the \
                 accounts of {} did not change",
                counted(empty, "lost record"),
                sheet.organisation
            )));
        }
        Ok(sheet)
    }
}

fn write(sheet: &Worksheet, path: &Path) -> Result<(), Failure> {
    if path.is_file() {
        let what = "exists already; sign it with --from, or name another file".into();
        return Err(ClientError::Content { path: path.into(), what }.into());
    }
    write_private(path, format!("{:#}\n", json!(sheet)), to_device)?;
    let lost = sheet
        .extracts
        .iter()
        .flat_map(|extract| &extract.records)
        .filter(|record| record.lost)
        .count();
    let extracts = counted(sheet.extracts.len(), "extract");
    let records = counted(lost, "lost record");
    writeln!(
        say::out(),
        "{}: {extracts}; complete the moves of {records}, then sign it with --from",
        path.display()
    )?;
    Ok(())
}
