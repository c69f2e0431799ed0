//! Shows what a record names, and what names it.

use std::io::Write as _;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser as _};
use minidlt_client::{block_on, keyed::walk_with_gaps};
use minidlt_wire::{Direction, Directions, LinksQuery, RecordLink, RecordQuery};
use serde_json::json;

use super::{Privacy, Target, read::View, state, warn_of_other_owners};
use crate::{
    failure::Failure,
    flags::{completeness::Completeness, connect::ConnectNode},
    say,
};

/// Trace references to and from a record, for example for a product recall
///
/// Records are listed nearest first, each preceded by its distance. Cancelled records are included.
#[derive(Debug, clap::Args)]
pub struct Links {
    #[command(flatten)]
    connect: ConnectNode,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    privacy: Privacy,
    /// Which references to follow
    #[arg(long, default_value = "both", value_parser = PossibleValuesParser::new([
        PossibleValue::new("out").help("Records that it refers to"),
        PossibleValue::new("in").help("Records that refer to it"),
        PossibleValue::new("both").help("Both directions, outgoing first"),
    ]).try_map(|name| serde_json::from_value::<Directions>(name.into())))]
    direction: Directions,
    /// Follow at most this many references in a row [default: no limit]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    depth: Option<u32>,
    #[command(flatten)]
    view: View,
    #[command(flatten)]
    completeness: Completeness,
}

impl Links {
    pub fn run(self) -> Result<(), Failure> {
        let Self {
            connect,
            target: Target { record_type, key },
            privacy,
            direction,
            depth,
            view,
            completeness,
        } = self;
        let RecordQuery { height, time } = view.moment();
        let query =
            LinksQuery { direction: Some(direction), depth, height, time, ..LinksQuery::default() };
        let mut is_any = false;
        let print = |link: RecordLink| {
            is_any = true;
            let line = if view.json { json!(link).to_string() } else { line_of(&link) };
            writeln!(say::out(), "{line}").map_err(Failure::from)
        };
        let walked = block_on(async {
            let mut session = completeness.apply(connect.session()?);
            let query = LinksQuery {
                holders: privacy.query(&session).holders,
                private: Some(!privacy.public_only),
                ..query
            };
            walk_with_gaps(
                &privacy.node(&mut session, &[&record_type]).await?,
                (&record_type, &key),
                &query,
                print,
            )
            .await
        })?;
        // The warnings come last, where a long list does not hide them.
        let mut report = completeness.report(view.json);
        warn_of_other_owners(&report.take(Ok(walked))?);
        report.finish();
        if !is_any {
            say::note(format_args!("no link of {record_type} {key} found"));
        }
        Ok(())
    }
}

fn line_of(RecordLink { direction, depth, via, record }: &RecordLink) -> String {
    let how = match direction {
        Direction::Out => "is named by",
        Direction::In => "names",
    };
    format!(
        "{depth}  {} {}  {how} {via}  {}",
        record.record_type,
        record.name,
        state(record, &Default::default())
    )
}
