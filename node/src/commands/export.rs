//! `minidlt export`: writes a chain, or a part of it, to a file for other programs.

use std::{io::Write as _, path::PathBuf};

use minidlt_protocol::types::{Height, Timestamp};
use thiserror::Error;

use super::{
    Failure,
    names::{Names, trimmed},
};
use crate::{
    client::{
        ClientError, NodeClient,
        connect::ConnectNode,
        export::{Export, ExportError, Format, State, What},
        progress::Progress,
        run::block_on,
    },
    interrupt::{Interrupts, Signal},
    say,
    time::parse_time,
};

/// Write blocks, transactions or records to a file of JSON lines or CSV
///
/// If the export is interrupted, give the same command again: it continues where it ended.
#[derive(Debug, clap::Args)]
pub struct ExportCommand {
    /// Write a line for each of these
    #[arg(value_name = "WHAT")]
    what: What,
    #[command(flatten)]
    connect: ConnectNode,
    /// Write to this file, which must not exist; until it is complete, FILE.part and FILE.part.json hold the export
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[arg(long, default_value = "jsonl")]
    format: Format,
    /// Begin at this height
    #[arg(long, value_name = "HEIGHT", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    from: u64,
    /// End at this height [default: that of the last block when the export begins]
    #[arg(long, value_name = "HEIGHT", value_parser = clap::value_parser!(u64).range(1..))]
    to: Option<u64>,
    /// Begin with the first block from this time on: 2026-12-22 (midnight UTC), 2026-12-22T10:00:00Z, or milliseconds
    /// since 1970
    #[arg(long, value_name = "TIME", value_parser = parse_time, conflicts_with = "from")]
    since: Option<Timestamp>,
    /// End with the last block up to this time, written in the same way; 2026-12-22 ends when that day begins
    #[arg(long, value_name = "TIME", value_parser = parse_time, conflicts_with = "to")]
    until: Option<Timestamp>,
    /// Write these fields of records as columns of CSV, by name or as a path with dots [default: one column, content,
    /// with each record as JSON]
    #[arg(long, value_name = "FIELD,…", value_parser = trimmed)]
    columns: Vec<Names>,
    /// Leave out private records that the node cannot show, and name them; they may be lost for good
    #[arg(long)]
    without_lost: bool,
}

#[derive(Debug, Error)]
enum NotExported {
    #[error("--columns: only records in CSV have columns of their own: give export records --format csv")]
    Columns,
    #[error("interrupted by {0}; the same command goes on")]
    Interrupted(Signal),
}

impl ExportCommand {
    pub fn run(self) -> Result<(), Failure> {
        if !self.columns.is_empty() && (self.what != What::Records || self.format == Format::Jsonl) {
            return Err(Failure::usage(NotExported::Columns));
        }
        self.format.misfit(&self.out).iter().for_each(say::warn);
        block_on(self.export())
    }

    async fn export(self) -> Result<(), Failure> {
        let session = self.connect.session()?;
        let mut interrupts = Interrupts::listen()?;
        let mut progress = Progress::new("blocks");
        let exporting = async {
            let (node, status) = session.first_alive().await?;
            let (since, until) = blocks_between(&node, self.since, self.until, status.height).await?;
            if let Some(lack) = status.lack(node.url()).filter(|_| self.to.is_none() && self.until.is_none()) {
                say::warn(format_args!("{lack}: export the rest later, or give another --node"));
            }
            let export = Export {
                node,
                network: session.user.network,
                own: session.user.identity.organisation.clone(),
                head: status.height,
                what: self.what,
                format: self.format,
                fields: self.columns.concat(),
                from: since.unwrap_or(Height::new(self.from)),
                to: until.or(self.to.map(Height::new)),
                until: self.until,
                without_lost: self.without_lost,
                out: &self.out,
            };
            export.run(&mut progress).await
        };
        let (State { asked, rows, private, .. }, empty) = tokio::select! {
            exported = exporting => exported?,
            signal = interrupts.next() => {
                return Err(Failure::interrupted(signal, NotExported::Interrupted(signal)));
            }
        };
        progress.finish();
        let (from, to, out) = (asked.from, asked.to, self.out.display());
        writeln!(say::out(), "{rows} {} of blocks {from} to {to} in {out}", self.what)?;
        if private > 0 {
            let (count, are) = if private == 1 { ("one".to_owned(), "is") } else { (private.to_string(), "are") };
            say::note(format_args!("{count} of them {are} private: only the holders may have the file"));
        }
        if !empty.is_empty() {
            let fields = empty.join(", ");
            say::warn(format_args!(
                "--columns: no exported record has a value for {fields}; write names as the records do, also their capitals, \
                 and a comma in a name as \\,"
            ));
        }
        Ok(())
    }
}

/// The first block from a time on, and the last one up to a time. `None` where no time is given, or the chain ends before it.
async fn blocks_between(
    node: &NodeClient,
    since: Option<Timestamp>,
    until: Option<Timestamp>,
    head: Height,
) -> Result<(Option<Height>, Option<Height>), ExportError> {
    let time = |name, time: Option<Timestamp>| time.map(|time| (name, time.millis().to_string()));
    let times: Vec<_> = [time("since", since), time("until", until)].into_iter().flatten().collect();
    if times.is_empty() {
        return Ok((None, None));
    }
    let page = async |order: &str| {
        let others = [("limit", "1".to_owned()), ("order", order.to_owned())];
        node.find(&times.iter().cloned().chain(others).collect::<Vec<_>>()).await
    };
    let (oldest, newest) = (page("asc").await?, page("desc").await?);
    // Later blocks may also be within these times, or only they.
    if (oldest.partial && oldest.from > oldest.to) || (newest.partial && until.is_some()) {
        return Err(ExportError::NotIndexed { url: node.url().to_string(), indexed: newest.to });
    }
    let (first, last) = (oldest.from, newest.to);
    if first > last {
        return Err(ClientError::Usage("there is no block between these times".into()).into());
    }
    Ok((since.map(|_| first), until.map(|_| last).filter(|last| *last < head)))
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use actix_web::{App, HttpResponse, HttpServer, web};
    use clap::{Args as _, FromArgMatches as _};
    use serde_json::json;

    use super::*;
    use crate::client::mock_node::{acceptor, node_at};

    /// Asks for the blocks between two times. The node finds `from` to `to`, as far as it has indexed its 90 blocks.
    fn between([from, to]: [u64; 2], partial: bool, times: [Option<u64>; 2]) -> Result<[Option<u64>; 2], ExportError> {
        let page = json!({ "transactions": [], "next": null, "from": from, "to": to, "partial": partial });
        let found = block_on(async {
            let answer = move || ready(HttpResponse::Ok().json(&page));
            let server = HttpServer::new(move || App::new().route("/v1/transactions", web::get().to(answer.clone())));
            let server = server.workers(1).disable_signals().bind_openssl("127.0.0.1:0", acceptor()).unwrap();
            let node = node_at(server.addrs()[0].port());
            actix_rt::spawn(server.run());
            let [since, until] = times.map(|time| time.map(Timestamp::from_millis));
            blocks_between(&node, since, until, Height::new(90)).await
        });
        found.map(|(since, until)| [since, until].map(|height| height.map(Height::get)))
    }

    #[test]
    fn blocks_of_a_time_are_known_only_as_far_as_the_index_goes() {
        let [march, april] = [Some(3), Some(4)];
        assert_eq!(between([20, 60], false, [march, april]).unwrap(), [Some(20), Some(60)]);
        assert_eq!(between([20, 40], true, [march, None]).unwrap(), [Some(20), None], "the first one is indexed");
        for (blocks, times) in [([20, 40], [march, april]), ([41, 40], [march, None]), ([1, 40], [None, april])] {
            let said = between(blocks, true, times).unwrap_err();
            assert!(matches!(&said, ExportError::NotIndexed { indexed, .. } if indexed.get() == 40), "{said}");
        }
        let said = between([61, 60], false, [march, april]).unwrap_err().to_string();
        assert_eq!(said, "there is no block between these times");
    }

    #[test]
    fn spaces_around_names_of_columns_are_removed() {
        let words = ["it", "records", "--as", "x", "--out", "x", "--columns", r"Preis\, EUR, unit price ,Menge"];
        let given = ExportCommand::augment_args(clap::Command::new("it")).get_matches_from(words);
        assert_eq!(
            ExportCommand::from_arg_matches(&given).unwrap().columns.concat(),
            ["Preis, EUR", "unit price", "Menge"]
        );
    }
}
