//! `minidlt export`: writes a chain, or a part of it, to a file for other programs.

use std::{io::Write as _, path::PathBuf};

use minidlt_client::{
    Progress as _,
    api::record_types::existing_type,
    block_on,
    export::{Export, Format, State, What, blocks_between},
};
use minidlt_networks::interrupt::{Interrupts, Signal};
use minidlt_protocol::types::{Height, Name, Timestamp};
use thiserror::Error;

use crate::{
    failure::Failure,
    flags::{
        connect::ReadNode,
        export,
        names::{Names, trimmed},
        private_records::PrivateFlags,
        time::{PeriodEnd, time},
    },
    progress::Meter,
    say,
};

/// Export blocks, transactions or records to a file
///
/// To resume an interrupted export, run the same command again.
#[derive(Debug, clap::Args)]
pub struct ExportCommand {
    /// What to export
    #[arg(value_name = "WHAT", value_parser = export::what())]
    what: What,
    #[command(flatten)]
    connect: ReadNode,
    /// The output file, which must not exist; an incomplete export is kept in FILE.part and
    /// FILE.part.json
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// The format of the output file [default: from the extension of --out, or else jsonl]
    #[arg(long, value_parser = export::format())]
    format: Option<Format>,
    /// Start at this height
    #[arg(
        long,
        value_name = "HEIGHT",
        default_value_t = 1,
        value_parser = clap::value_parser!(u64).range(1..),
        help_heading = "Filters"
    )]
    from: u64,
    /// End at this height [default: the latest block when the export starts]
    #[arg(
        long,
        value_name = "HEIGHT",
        value_parser = clap::value_parser!(u64).range(1..),
        conflicts_with_all = ["through", "until"],
        help_heading = "Filters"
    )]
    to: Option<u64>,
    /// Start at this time: 2026-12-22 (midnight UTC), 2026-12-22T10:00:00Z, or milliseconds since
    /// 1970
    #[arg(
        long,
        value_name = "TIME",
        value_parser = time,
        conflicts_with = "from",
        help_heading = "Filters"
    )]
    since: Option<Timestamp>,
    #[command(flatten)]
    end: PeriodEnd,
    /// Export only records of this type
    #[arg(long = "type", value_name = "NAME", help_heading = "Filters")]
    record_type: Option<Name>,
    /// Record fields to export as columns, by name or dotted path [default: a content column with
    /// the record as JSON; with --type, also the type's fields]
    #[arg(long, value_name = "FIELD,…", value_parser = trimmed)]
    columns: Vec<Names>,
    /// Write a row for each item of this list [default FIELD: the only list of objects]
    #[arg(
        long,
        value_name = "FIELD",
        num_args = 0..=1,
        default_missing_value = "",
        requires = "record_type"
    )]
    lines: Option<String>,
    #[command(flatten)]
    private: PrivateFlags,
    /// Skip and report private records that the node cannot provide; they may be permanently lost
    #[arg(long = "skip-missing")]
    without_lost: bool,
}

#[derive(Debug, Error)]
enum NotExported {
    #[error("--columns applies only to records in a table; use export records --format csv")]
    Columns,
    #[error("--lines applies only to a table with all fields; use --format csv, without --columns")]
    Lines,
    #[error("--type: only records have a type; use export records")]
    Type,
    #[error("interrupted by {0}; run the same command to resume")]
    Interrupted(Signal),
}

impl ExportCommand {
    pub fn run(self) -> Result<(), Failure> {
        let format = Format::of_file(&self.out, self.format)?;
        if !self.columns.is_empty() && (self.what != What::Records || format == Format::Jsonl) {
            return Err(Failure::usage(NotExported::Columns));
        }
        if self.record_type.is_some() && self.what != What::Records {
            return Err(Failure::usage(NotExported::Type));
        }
        if self.lines.is_some() && (format == Format::Jsonl || !self.columns.is_empty()) {
            return Err(Failure::usage(NotExported::Lines));
        }
        block_on(self.export(format))
    }

    async fn export(self, format: Format) -> Result<(), Failure> {
        let session = self.connect.session()?;
        let end = self.end.last();
        let mut interrupts = Interrupts::listen()?;
        let mut progress = Meter::new("blocks");
        let exporting = async {
            let (node, _) = session.first_alive().await?;
            let head = node.current_height().await?;
            let (since, until) = blocks_between(&node, self.since, end, head).await?;
            let record_type = match &self.record_type {
                Some(name) => Some((name.clone(), existing_type(&node, name).await?)),
                None => None,
            };
            let private = self.private.choice().for_type(record_type.as_ref().map(|(_, of)| of));
            let export = Export {
                node,
                // The chain's first id, so that an export goes on across a recovery.
                network: session.user.genesis.at(Height::GENESIS).id(),
                own: session.user.identity.organisation.clone(),
                head,
                what: self.what,
                format,
                fields: self.columns.concat(),
                record_type,
                from: since.unwrap_or(Height::new(self.from)),
                to: until.or(self.to.map(Height::new)),
                until: end,
                private,
                without_lost: self.without_lost,
                out: &self.out,
            };
            export.run(self.lines.as_deref(), &mut progress).await
        };
        let State { asked, rows, private, .. } = tokio::select! {
            exported = exporting => exported?,
            signal = interrupts.next() => {
                return Err(Failure::interrupted(signal, NotExported::Interrupted(signal)));
            }
        };
        progress.finish();
        let from = asked.from;
        let to = asked.to;
        let out = self.out.display();
        let what = if self.lines.is_some() { "rows".into() } else { self.what.to_string() };
        let private = if private > 0 { format!(", {private} of them private") } else { "".into() };
        Ok(writeln!(say::out(), "{rows} {what} of blocks {from} to {to} in {out}{private}")?)
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};

    use super::*;

    #[test]
    fn spaces_around_names_of_columns_are_removed() {
        let words = [
            "it",
            "records",
            "--as",
            "x",
            "--out",
            "x",
            "--columns",
            r"Preis\, EUR, unit price ,Menge",
        ];
        let given = ExportCommand::augment_args(clap::Command::new("it")).get_matches_from(words);
        assert_eq!(
            ExportCommand::from_arg_matches(&given).unwrap().columns.concat(),
            ["Preis, EUR", "unit price", "Menge"]
        );
    }
}
