//! Lists the records of a type, or exports them as a sheet that can be edited and loaded back.

use std::{
    collections::{BTreeSet, VecDeque},
    fs::File,
    io::{self, BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
};

use minidlt_client::{
    ClientError, NodeClient, Progress as _,
    api::record_types::{existing_type, fields_with_lines},
    block_on, counted,
    export::{Format, PrivateRecords, TableFile, holders_cell},
    keyed::unmatched,
};
use minidlt_client_core::merge::EXPORT_CELLS;
use minidlt_import::{Fields, HOLDERS, Kind, OWNER, REVISION, RowWriter};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::types::Name;
use minidlt_wire::{Record, RecordPage, RecordQuery, RecordsQuery, limits::PAGE_RECORDS};
use serde_json::{Map, Value, json};

use super::{Privacy, read::View, state};
use crate::{
    aligned_table,
    failure::{Failure, Interruption},
    flags::{
        completeness::{Completeness, GapReport},
        connect::ConnectNode,
        export,
        private_records::choice,
        values::count,
    },
    progress::Meter,
    say,
};

/// Most fields that a warning names as having no column.
const NAMED_FIELDS: usize = 20;

/// List or export the records of a type
///
/// Exports include the columns _revision and _owner, so you can edit one and load it with
/// `minidlt submit --amend` without overwriting changes that others have made since.
#[derive(Debug, clap::Args)]
pub struct List {
    #[command(flatten)]
    connect: ConnectNode,
    /// The record type
    #[arg(value_name = "TYPE")]
    record_type: Name,
    /// Filter by a condition, where OP is eq, ge, gt, le or lt; if repeated, all must match
    #[arg(long = "where", value_name = "FIELD:OP:VALUE")]
    conditions: Vec<String>,
    /// List only records that wait for another party's matching row; see also
    /// `minidlt proposals list --breaks`
    #[arg(long)]
    unmatched: bool,
    /// List only records created by this organisation
    #[arg(long, value_name = "ORGANISATION")]
    owner: Option<Name>,
    /// Include private records in an export [default: only if the type has always been private]
    ///
    /// Without this flag or --public-only, the first private record refuses the export.
    #[arg(long, conflicts_with = "public_only")]
    private: bool,
    #[command(flatten)]
    privacy: Privacy,
    /// Include cancelled records
    #[arg(long, conflicts_with_all = ["format", "out", "lines"])]
    cancelled: bool,
    /// List at most this many records [default: all]
    #[arg(long, value_name = "N", value_parser = count)]
    limit: Option<usize>,
    #[command(flatten)]
    view: View,
    #[command(flatten)]
    completeness: Completeness,
    /// Export in this format [default: from the extension of --out]
    #[arg(long, conflicts_with = "json", value_parser = export::format())]
    format: Option<Format>,
    /// Export to this file, which must not exist [default: standard output, or TYPE.xlsx for a
    /// workbook on a terminal]
    #[arg(long, value_name = "FILE", conflicts_with = "json")]
    out: Option<PathBuf>,
    /// Show or export a row for each item of this list [default FIELD: the only list of objects]
    #[arg(
        long,
        value_name = "FIELD",
        num_args = 0..=1,
        default_missing_value = "",
        conflicts_with = "json"
    )]
    lines: Option<String>,
}

/// The pages that are still to come.
struct Pages {
    node: NodeClient,
    record_type: Name,
    /// The remaining queries, as a stack: the last one is sent next.
    queries: Vec<RecordsQuery>,
    left: usize,
    private: PrivateRecords,
    report: GapReport,
    /// Whether the output is a table. A table cannot mark a revision as superseded, so it omits
    /// superseded revisions.
    is_table: bool,
    superseded: usize,
    /// The failure of a list that has no record.
    if_empty: Option<ClientError>,
}

impl Pages {
    /// Returns the next page of records, which is empty only at the end.
    async fn next(&mut self) -> Result<Vec<Record>, Failure> {
        while let Some(query) = self.queries.pop().filter(|_| self.left > 0) {
            let query = RecordsQuery { limit: Some(self.left.min(PAGE_RECORDS)), ..query };
            let page = self.node.records_with_gaps(&self.record_type, &query).await;
            let RecordPage { mut records, next, .. } = self.report.take(page)?;
            self.superseded += records
                .extract_if(.., |record| self.is_table && record.superseded_by.is_some())
                .count();

            records.truncate(self.left);
            if records.iter().any(|record| !record.holders.is_empty()) {
                self.private.admit()?;
            }
            self.left = self.left.saturating_sub(records.len());
            self.queries.extend(next.is_some().then_some(RecordsQuery { after: next, ..query }));
            if !records.is_empty() {
                self.if_empty = None;
                return Ok(records);
            }
        }

        match self.if_empty.take() {
            Some(error) => Err(error.into()),
            None => Ok(Vec::new()),
        }
    }

    fn finish(&self) {
        if self.superseded > 0 {
            let records = counted(self.superseded, "superseded record");
            say::warn(format_args!(
                "left out: {records}, whose later revisions your organisation does not get; --json \
                 lists them"
            ));
        }
        self.report.finish();
    }
}

/// Returns the error for conditions that have selected nothing, if one may be misspelt. They are not
/// refused beforehand, because records may have fields that their schema does not list.
pub fn unknown_field(conditions: &[String], fields: &Fields) -> Option<ClientError> {
    let mut of_content = conditions.iter().filter(|condition| !condition.starts_with(OWNER));
    let doubt = of_content.find_map(|condition| doubt(condition, fields))?;
    Some(ClientError::Usage(format!("--where selects nothing, and {doubt}")))
}

fn doubt(condition: &str, fields: &Fields) -> Option<String> {
    // A field's own name may contain these signs.
    let mut ends = condition.match_indices([':', '.']);
    if ends.any(|(end, _)| fields.expects(&condition[..end])) {
        return None;
    }

    let field = condition.split(':').next()?;
    Some(format!("the schema has no field {field:?}; it has {}", fields.names().join(", ")))
}

impl List {
    /// Builds the queries from the flags, and prints or exports the matching records.
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let RecordQuery { height, time } = self.view.moment();
            let conditions = Some(self.conditions.clone());
            let owner = self.owner.clone();
            let query = RecordsQuery {
                conditions,
                owner,
                cancelled: Some(self.cancelled),
                height,
                time,
                ..Default::default()
            };

            let mut session = self.completeness.apply(self.connect.session()?);
            let record_type = self.record_type.clone();
            let query = RecordsQuery { holders: self.privacy.query(&session).holders, ..query };
            let node = self.privacy.node(&mut session, &[&record_type]).await?;

            let format = export::chosen(self.out.as_deref(), self.format)?;
            if self.lines.is_some() && format == Some(Format::Jsonl) {
                return Err(ClientError::Usage(
                    "--lines applies only to tables; use --format csv".into(),
                )
                .into());
            }

            let needs_type =
                format.is_some() || self.lines.is_some() || !self.conditions.is_empty();
            let definition =
                if needs_type { Some(existing_type(&node, &record_type).await?) } else { None };
            let fields = match &definition {
                Some(definition) => fields_with_lines(definition, self.lines.as_deref())?,
                None => Fields::default(),
            };

            let is_asked = format.is_none() || self.private || query.holders.is_some();
            let private = choice(is_asked && !self.privacy.public_only, self.privacy.public_only)
                .for_type(definition.as_ref());
            let query = RecordsQuery { private: Some(private != PrivateRecords::LeftOut), ..query };
            let queries =
                if self.unmatched { self.only_unmatched(query, &node).await? } else { vec![query] };

            let pages = &mut Pages {
                node,
                record_type,
                queries,
                left: self.limit.unwrap_or(usize::MAX),
                private,
                report: self.completeness.report(self.view.json || format == Some(Format::Jsonl)),
                is_table: format.is_some() || self.lines.is_some(),
                superseded: 0,
                if_empty: unknown_field(&self.conditions, &fields),
            };
            match format {
                Some(format) => self.export(pages, fields, format).await?,
                None if self.lines.is_some() => print_lines(pages, &fields).await?,
                None => self.print(pages).await?,
            }
            pages.finish();
            Ok(())
        })
    }

    /// Splits `query` into one query for each state in which records wait for a match.
    async fn only_unmatched(
        &self,
        query: RecordsQuery,
        node: &NodeClient,
    ) -> Result<Vec<RecordsQuery>, ClientError> {
        existing_type(node, &self.record_type).await?;
        let states: BTreeSet<_> =
            node.type_catalog().await?.all_rules(&self.record_type).flat_map(unmatched).collect();
        if states.is_empty() {
            return Err(ClientError::Usage(format!(
                "--unmatched: type {} has no step with `match`",
                self.record_type
            )));
        }

        let conditions =
            states.into_iter().map(|state| Some([self.conditions.clone(), vec![state]].concat()));
        Ok(conditions.map(|conditions| RecordsQuery { conditions, ..query.clone() }).collect())
    }

    async fn print(&self, pages: &mut Pages) -> Result<(), Failure> {
        let mut records = pages.next().await?;
        let types =
            if self.view.json { Default::default() } else { pages.node.type_catalog().await? };
        if records.is_empty() {
            say::note(format_args!("no {} found", self.record_type));
        }

        while !records.is_empty() {
            for record in &records {
                let line = if self.view.json {
                    json!(record).to_string()
                } else {
                    format!("{}  {}", record.name, state(record, &types))
                };
                writeln!(say::out(), "{line}")?;
            }
            records = pages.next().await?;
        }
        Ok(())
    }

    /// Exports the records to a file or, through a temporary file, to standard output.
    async fn export(
        &self,
        pages: &mut Pages,
        fields: Fields,
        format: Format,
    ) -> Result<(), Failure> {
        let unfit = (format == Format::Xlsx && say::is_terminal())
            .then(|| format!("{}.xlsx", self.record_type).into());
        let mut interrupts = Interrupts::listen()?;
        // An interruption drops the future, which removes the incomplete file.
        let write = async |out: &Path| {
            let written = interrupts.until_interrupted(write(pages, fields, format, out)).await;
            written.unwrap_or_else(|signal| Err(Failure::interrupted(signal, Interruption(signal))))
        };

        if let Some(out) = self.out.clone().or(unfit) {
            let count = write(&out).await?;
            return Ok(writeln!(say::out(), "{} in {}", counted(count, "record"), out.display())?);
        }

        let directory = tempfile::tempdir()?;
        let out = directory.path().join("records");
        write(&out).await?;
        let file = File::open(out)?;
        drop(directory);
        // Printing stalls while nobody reads the output. Another thread prints, so that this one
        // can still handle signals.
        let printed = interrupts
            .until_interrupted(actix_rt::task::spawn_blocking(|| print_file(file)))
            .await?;
        Ok(printed.map_err(Failure::failed)??)
    }
}

/// Prints a table with a row for each item of the list that `--lines` names.
async fn print_lines(pages: &mut Pages, fields: &Fields) -> Result<(), Failure> {
    let writer = RowWriter::new(fields, &[fields.names(), vec![OWNER.into()]].concat());
    let columns = writer.columns.iter().map(|one| {
        (one.heading().to_owned(), one.kind() == Kind::Number || one.field.shape.is_decimal)
    });

    let mut records = VecDeque::<Record>::new();
    let mut rows = VecDeque::<Vec<Value>>::new();
    let next = async || -> Result<_, Failure> {
        if records.is_empty() {
            records.extend(pages.next().await?);
        }
        if rows.is_empty()
            && let Some(record) = records.pop_front()
        {
            let mut row = content(&record).unwrap_or_default();
            row.insert(OWNER.into(), json!(record.owner));
            rows.extend(writer.rows(&row.into(), true, |_| true));
        }
        Ok(rows.pop_front())
    };
    aligned_table::print(columns.collect(), next).await
}

fn content(record: &Record) -> Option<Map<String, Value>> {
    record.content.to_json().ok()?.as_object().cloned()
}

/// Writes the records to `out`, and returns their number. The columns are the type's fields, any
/// other fields of the records on the first page, the revision, the owner and perhaps the holders.
async fn write(
    pages: &mut Pages,
    fields: Fields,
    format: Format,
    out: &Path,
) -> Result<u64, Failure> {
    let mut records = pages.next().await?;
    let mut columns = fields.names();
    let seen = records.iter().filter_map(content).flatten().map(|(field, _)| field);
    columns.extend(seen.filter(|field| !columns.contains(field)).collect::<BTreeSet<_>>());
    columns.retain(|field| !EXPORT_CELLS.contains(&field.as_str()));
    columns.extend([REVISION, OWNER].map(String::from));
    if pages.private == PrivateRecords::Included {
        columns.push(HOLDERS.into());
    }
    let lines = fields.lines().map(|list| (list.to_owned(), fields.items(list).names()));
    let mut file = TableFile::begin(out, format, fields, columns.clone())?;

    let mut progress = Meter::new("records");
    let mut count = 0;
    let mut lacking = BTreeSet::new();
    while !records.is_empty() {
        for record in &records {
            let mut row = content(record).unwrap_or_default();
            // Empty strings become empty cells, which leave them unchanged when the table is loaded
            // back.
            row.retain(|_, value| format == Format::Jsonl || *value != "");

            let room = NAMED_FIELDS - lacking.len();
            lacking.extend(row.keys().filter(|field| !columns.contains(field)).take(room).cloned());
            if let Some((list, known)) = &lines {
                let items = row
                    .get(list)
                    .and_then(Value::as_array)
                    .into_iter()
                    .flatten()
                    .filter_map(Value::as_object);
                let others = items.flat_map(Map::keys).filter(|field| !known.contains(field));
                lacking.extend(
                    others
                        .take(NAMED_FIELDS - lacking.len())
                        .map(|field| format!("{list}.{field}")),
                );
            }

            row.extend([
                (REVISION.into(), json!(record.revision)),
                (OWNER.into(), json!(record.owner)),
            ]);
            if !record.holders.is_empty() {
                let names = record.holders.iter().map(Name::as_str);
                let is_json = format == Format::Jsonl;
                let mark = if is_json { json!(record.holders) } else { holders_cell(names) };
                row.insert(HOLDERS.into(), mark);
            }
            file.add(&row.into())?;
            count += 1;
        }

        progress.update(count, count, "exported");
        records = pages.next().await?;
    }
    progress.finish();

    if format != Format::Jsonl && !lacking.is_empty() {
        let lacking = lacking.into_iter().collect::<Vec<_>>().join(", ");
        say::warn(format_args!(
            "the schema lacks the fields {lacking}, so they have no column; --format jsonl has all"
        ));
    }
    file.finish()?;
    Ok(count)
}

/// Prints a file line by line, so that no character is cut in two.
fn print_file(file: File) -> io::Result<()> {
    let mut file = BufReader::new(file);
    let mut line = Vec::new();
    while file.read_until(b'\n', &mut line)? > 0 {
        say::document(&line)?;
        line.clear();
    }
    Ok(())
}
