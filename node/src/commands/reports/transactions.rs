//! `minidlt transactions`: finds transactions.

use std::{
    collections::BTreeSet,
    io::Write as _,
    path::{Path, PathBuf},
    slice,
};

use clap::builder::PossibleValuesParser;
use minidlt_client::{
    ClientError, NodeClient,
    api::record_types::{fields, record_type},
    block_on, counted,
    export::{Format, SearchExport},
    keyed::Keys,
    time::rfc3339,
};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::{
    governance::operations,
    registry::EntryKey,
    state::ExecutionResult,
    transaction::{Operation, readable},
    types::{Height, Identity, Name, Timestamp},
};
use minidlt_wire::{FoundTransaction, Order, TransactionsQuery, limits::PAGE_TRANSACTIONS};
use serde::Deserialize as _;
use serde_json::Value;

use crate::{
    failure::{Failure, Interruption},
    flags::{
        completeness::Completeness,
        connect::ConnectNode,
        export, names,
        private_records::PrivateFlags,
        time::{PeriodEnd, time},
        values::count,
    },
    lines::{edits_of, edits_told},
    say::{self, one_line},
};

/// How many transactions a terminal shows by default. A program would not notice a limit, so it gets
/// all.
const TERMINAL_LIMIT: usize = 20;

/// Find transactions by content, author or time
#[derive(Debug, clap::Args)]
pub struct Transactions {
    #[command(flatten)]
    connect: ConnectNode,
    /// Match a record field, where OP is eq, ge, gt, le or lt; if repeated, all must match
    #[arg(long = "where", value_name = "FIELD:OP:VALUE", help_heading = "Filters")]
    conditions: Vec<String>,
    /// Only transactions by this author
    #[arg(long, value_name = "NAME@ORGANISATION", help_heading = "Filters")]
    author: Option<Identity>,
    /// Only transactions by members of this organisation
    #[arg(long, value_name = "NAME", help_heading = "Filters")]
    organisation: Option<Name>,
    /// Only this operation: record, revise, private, batch, custody, evidence, change, contract,
    /// invoke, withdraw, or a specific change such as enrol_user or contract.deploy
    #[arg(
        long,
        value_name = "KIND",
        value_parser = PossibleValuesParser::new(operations()),
        hide_possible_values = true,
        help_heading = "Filters"
    )]
    operation: Option<String>,
    /// Only transactions with records of this type
    #[arg(long = "type", value_name = "NAME", help_heading = "Filters")]
    record_type: Option<Name>,
    /// Only transactions that call or change this contract
    #[arg(long, value_name = "NAME", help_heading = "Filters")]
    contract: Option<Name>,
    /// Start at this height
    #[arg(long, value_name = "HEIGHT", help_heading = "Filters")]
    from: Option<u64>,
    /// End at this height
    #[arg(long, value_name = "HEIGHT", help_heading = "Filters")]
    to: Option<u64>,
    /// Start at this block time: 2026-12-22 (midnight UTC), 2026-12-22T10:00:00Z, or milliseconds
    /// since 1970
    #[arg(long, value_name = "TIME", value_parser = time, help_heading = "Filters")]
    since: Option<Timestamp>,
    #[command(flatten)]
    end: PeriodEnd,
    /// Show the newest first
    #[arg(long, help_heading = "Output")]
    newest: bool,
    /// Show at most this many transactions [default: all, or 20 as text on a terminal]
    #[arg(long, value_name = "N", value_parser = count, help_heading = "Output")]
    limit: Option<usize>,
    /// Print each transaction as one line of JSON
    #[arg(long, help_heading = "Output")]
    json: bool,
    /// Export all matching records to this file, which must not exist, instead of printing
    #[arg(long, value_name = "FILE", conflicts_with = "json", help_heading = "Output")]
    out: Option<PathBuf>,
    /// The format of the output file [default: from the extension of --out, or else jsonl]
    #[arg(long, requires = "out", value_parser = export::format(), help_heading = "Output")]
    format: Option<Format>,
    /// Record fields to export as columns, by name or dotted path [default: a content column with
    /// the record as JSON; with --type, also the type's fields]
    #[arg(
        long,
        value_name = "FIELD,…",
        requires = "out",
        value_parser = names::trimmed,
        help_heading = "Output"
    )]
    columns: Vec<names::Names>,
    #[command(flatten)]
    private: PrivateFlags,
    #[command(flatten)]
    completeness: Completeness,
}

impl Transactions {
    fn format(&self) -> Result<Format, ClientError> {
        Ok(export::chosen(self.out.as_deref(), self.format)?.unwrap_or(Format::Jsonl))
    }

    pub fn run(self) -> Result<(), Failure> {
        if self.format()? == Format::Jsonl && !self.columns.is_empty() {
            let what = "--columns: JSON lines always include all fields; add --format csv or xlsx";
            return Err(ClientError::Usage(what.into()).into());
        }

        block_on(async {
            // Signals are caught only for an export. Printing stalls while nobody reads the output,
            // and a caught signal would then go unhandled.
            if self.out.is_none() {
                return self.find().await;
            }

            let mut interrupts = Interrupts::listen()?;
            // An interruption drops the future, which removes the incomplete file.
            let found = interrupts.until_interrupted(self.find()).await;
            found.unwrap_or_else(|signal| Err(Failure::interrupted(signal, Interruption(signal))))
        })
    }

    fn query(&self) -> TransactionsQuery {
        TransactionsQuery {
            conditions: Some(self.conditions.clone()),
            author: self.author.as_ref().map(ToString::to_string),
            organisation: self.organisation.clone(),
            operation: self.operation.clone(),
            record_type: self.record_type.clone(),
            contract: self.contract.clone(),
            from: self.from.map(Height::new),
            to: self.to.map(Height::new),
            since: self.since,
            until: self.end.last(),
            order: self.newest.then_some(Order::Desc),
            ..TransactionsQuery::default()
        }
    }

    /// Fetches the matching transactions page by page, and prints or exports them.
    async fn find(self) -> Result<(), Failure> {
        let session = self.completeness.apply(self.connect.session()?);
        let node = session.node_to_search(session.clone().into_node().await?).await;

        let mut file = match &self.out {
            Some(out) => Some(self.begin_file(out, &node).await?),
            None => None,
        };

        let is_for_people = file.is_none() && !self.json && say::is_terminal();
        let limit = self.limit.unwrap_or(if is_for_people { TERMINAL_LIMIT } else { usize::MAX });
        let mut query = self.query();
        let mut left = limit;
        let mut searched_to = None;
        let mut report = self.completeness.report(self.json);
        let mut reached = Height::GENESIS;
        loop {
            query.limit = Some(left.min(PAGE_TRANSACTIONS));
            let page = report.take(node.find_with_gaps(&query).await)?;

            // If a node fails, another one answers, and may have fewer blocks.
            if page.to < reached && !self.newest {
                let to = page.to;
                let what = format!(
                    "another node answered, whose last block is {to}; run the same command again"
                );
                return Err(Failure::failed(ClientError::Usage(what)));
            }
            reached = page.to;

            left = left.saturating_sub(page.transactions.len());
            match &mut file {
                Some(file) => {
                    page.transactions.into_iter().try_for_each(|found| file.add(found))?
                }
                None => self.print(&page.transactions, &node).await?,
            }
            if page.partial {
                searched_to = Some(page.to);
            }

            match page.next {
                Some(next) if left > 0 => query.after = Some(next),
                Some(_) if self.limit.is_none() => {
                    say::note(format_args!(
                        "these are the first {limit}; for more, use --limit, or --out FILE"
                    ));
                    break;
                }
                _ if left == limit => {
                    say::note(format_args!("no transaction found{}", self.strangers(&node).await));
                    break;
                }
                _ => break,
            }
        }

        report.finish();
        if let Some(height) = searched_to {
            say::note(format_args!("this node has searched only up to block {height}"));
        }
        if let (Some(file), Some(out)) = (file, &self.out) {
            writeln!(say::out(), "{} in {}", counted(file.finish()?, "record"), out.display())?;
        }
        Ok(())
    }

    async fn begin_file(&self, out: &Path, node: &NodeClient) -> Result<SearchExport, Failure> {
        let definition = match &self.record_type {
            Some(name) => record_type(node, name).await?.map(|(found, _)| found),
            None => None,
        };

        let schema = definition.as_ref().map(fields);
        let private = self.private.choice().for_type(definition.as_ref());
        let columns = self.columns.concat();
        Ok(SearchExport::begin(out, self.format()?, columns, schema.as_ref(), private)?)
    }

    async fn print(&self, transactions: &[Value], node: &NodeClient) -> Result<(), Failure> {
        let has_edits = transactions.iter().any(|found| edits_of(&found["transaction"]).is_some());
        let keys = if has_edits { Keys::of_node(node).await } else { Keys::default() };
        let mut out = say::out();
        for found in transactions {
            let line =
                if self.json { found.to_string() } else { line_of(found, node.url(), &keys)? };
            writeln!(out, "{line}")?;
        }
        Ok(())
    }

    /// Returns a remark for each name in the filters that the ledger does not know, because such a
    /// name is probably mistyped.
    async fn strangers(&self, node: &NodeClient) -> String {
        let named = [
            self.record_type.clone().map(|name| ("type", vec![EntryKey::RecordType(name)])),
            self.contract.clone().map(|name| ("contract", vec![EntryKey::Contract(name)])),
            self.organisation
                .clone()
                .map(|name| ("organisation", vec![EntryKey::Organisation(name)])),
            self.author
                .clone()
                .map(|who| ("member", vec![EntryKey::User(who.clone()), EntryKey::Node(who)])),
        ];

        let mut strangers = String::new();
        for (what, keys) in named.into_iter().flatten() {
            let mut is_known = false;
            for key in &keys {
                // If the node does not answer, nothing is said about the name.
                is_known |= !matches!(node.revision(key).await, Ok(None));
            }
            if !is_known {
                strangers += &format!("; there is no {what} {}", keys[0].name());
            }
        }
        strangers
    }
}

/// Formats a transaction as one line, with its position, time, author and operation. The line shows
/// the records that match the search or, without a search, the number of records. A private record
/// is shown if the node shows it to this user.
fn line_of(found: &Value, url: &impl ToString, keys: &Keys) -> Result<String, ClientError> {
    let unexpected =
        |what: &str| ClientError::Unexpected { url: url.to_string(), what: format!("no {what}") };
    let found = FoundTransaction::<Value>::deserialize(found)
        .map_err(|error| unexpected(&format!("transaction: {error}")))?;
    // The transaction is left as JSON: its operation may be one of a later version.
    let FoundTransaction {
        id,
        height,
        position,
        result,
        created,
        matches,
        revisions,
        transaction,
        ..
    } = &found;
    let author: Identity =
        serde_json::from_value(transaction["author"].clone()).map_err(|_| unexpected("author"))?;
    let (name, operation) =
        match transaction["operation"].as_object().and_then(|operation| operation.iter().next()) {
            Some((name, operation)) => (name.as_str(), operation),
            None => return Err(unexpected("operation")),
        };

    let contents = match transaction.get("content").filter(|content| !content.is_null()) {
        Some(private) => slice::from_ref(private),
        None => operation["contents"].as_array().map(Vec::as_slice).unwrap_or_default(),
    };
    let shown: Vec<String> = match (contents, matches.as_slice()) {
        ([one], []) => vec![one.to_string()],
        (all, []) if !all.is_empty() => vec![format!("{} records", all.len())],
        (all, some) => some.iter().filter_map(|at| all.get(*at)).map(Value::to_string).collect(),
    };
    let what = match edits_told(transaction, matches, revisions, keys) {
        edits if name == "batch" => {
            [edits.unwrap_or_default(), private_rows(transaction, matches)].concat().join("; ")
        }
        Some(edits) => edits.join("; "),
        None if name == "decide" => decided(operation),
        None if shown.is_empty() => {
            short(&transaction["operation"]).unwrap_or_else(|| operation.clone()).to_string()
        }
        None => shown.join(" "),
    };

    let failed = if matches!(result, ExecutionResult::Failed { .. }) { "  failed" } else { "" };
    let time = rfc3339(*created);
    let agreed = agreed(transaction, operation);
    Ok(one_line(&format!(
        "block {height}.{position}  {time}  {author}  {name}{failed}  {what}{agreed}  {id}"
    )))
}

/// Describes a decision by the keeper of private books. The transactions that it accepts or refuses
/// follow it in the same block.
fn decided(decision: &Value) -> String {
    let [all, refused] =
        ["transactions", "refused"].map(|list| decision[list].as_array().map_or(0, Vec::len));
    let books = decision["extracts"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|extract| extract["book"].as_str());
    let books =
        books.into_iter().collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>().join(", ");
    let books = if books.is_empty() { books } else { format!("; moves {books}") };
    format!(
        "the next {}: {} accepted, {refused} refused{books}",
        counted(all, "transaction"),
        all.saturating_sub(refused)
    )
}

/// The private records of a batch that were searched for or, without a search, their number.
fn private_rows(transaction: &Value, matches: &[usize]) -> Vec<String> {
    let count = |part: &str| transaction["operation"]["batch"][part].as_array().map_or(0, Vec::len);
    if matches.is_empty() {
        return vec![counted(count("private"), "private record")];
    }
    let rows =
        matches.iter().filter_map(|at| transaction["private"].get(at.checked_sub(count("edits"))?));
    rows.filter_map(|row| {
        Some(format!("{} ({})", row.get("content")?, row["private_id"].as_str()?))
    })
    .collect()
}

/// Describes a record's type and endorsers, which distinguish it from a record that looks alike.
fn agreed(transaction: &Value, operation: &Value) -> String {
    let of_type = operation["type"].as_str().map(|name| format!("  type {name}"));
    let endorsers = transaction["endorsements"].as_array().into_iter().flatten();
    let endorsers = endorsers.filter_map(|one| Identity::deserialize(&one["endorser"]).ok());
    let endorsers: Vec<String> = endorsers.map(|who| who.to_string()).collect();
    let endorsed =
        (!endorsers.is_empty()).then(|| format!("  endorsed by {}", endorsers.join(", ")));
    [of_type, endorsed].into_iter().flatten().collect()
}

/// An operation as JSON, with a module's hash and size in place of its bytes. `None` if this
/// version does not know the operation.
fn short(operation: &Value) -> Option<Value> {
    let operation: Operation = serde_json::from_value(operation.clone()).ok()?;
    readable(&operation).ok()?.as_object_mut()?.values_mut().next().map(Value::take)
}

#[cfg(test)]
mod tests {
    use clap::Args as _;
    use minidlt_protocol::contract::ModuleBytes;
    use serde_json::json;

    use super::*;

    #[test]
    fn operations_to_find_are_all_that_transactions_have() {
        let command = Transactions::augment_args(clap::Command::new("it"));
        let parse =
            |kind| command.clone().try_get_matches_from(["it", "--as", "x", "--operation", kind]);
        for kind in [
            "record",
            "private",
            "custody",
            "custody.share",
            "evidence",
            "change",
            "enrol_user",
            "contract",
        ] {
            assert!(parse(kind).is_ok(), "{kind}");
        }
        let said = parse("records").unwrap_err().to_string();
        assert!(
            said.contains("[possible values: record, revise, private, ")
                && said.contains("'record'"),
            "{said}"
        );
    }

    #[test]
    fn found_transaction_is_shown_with_its_matching_records() {
        let found = |contents: Value, matches: Value| {
            json!({
                "id": "ab".repeat(32),
                "status": "committed",
                "height": 6,
                "position": 1,
                "created": 951_782_400_000_u64,
                "matches": matches,
                "result": {"status": "ok"},
                "transaction": {
                    "author": {"name": "trader", "organisation": "Org01"},
                    "operation": {"record": {"contents": contents}},
                }
            })
        };
        let line_of = |found: &Value, url| {
            line_of(found, url, &Keys::default()).map(|line| line.replace(&"ab".repeat(32), "ab"))
        };
        let line = |contents, matches| line_of(&found(contents, matches), &"url").unwrap();
        let begin = "block 6.1  2000-02-29T00:00:00.000Z  trader@Org01  record  ";
        assert_eq!(line(json!([{"a": 1}]), json!([])), format!("{begin}{{\"a\":1}}  ab"));
        assert_eq!(line(json!([1, 2, 3]), json!([0, 2])), format!("{begin}1 3  ab"));
        assert_eq!(line(json!([1, 2, 3]), json!([])), format!("{begin}3 records  ab"));
        let mut agreed = found(json!([{"a": 1}]), json!([]));
        agreed["transaction"]["operation"]["record"]["type"] = json!("trade");
        assert_eq!(
            line_of(&agreed, &"url").unwrap(),
            format!("{begin}{{\"a\":1}}  type trade  ab")
        );
        let endorser = |name: &str| {
            json!({
                "endorser": {"name": name, "organisation": "Org02"},
                "signature": "00",
            })
        };
        agreed["transaction"]["endorsements"] = json!([endorser("clerk"), endorser("node1")]);
        let expected =
            format!("{begin}{{\"a\":1}}  type trade  endorsed by clerk@Org02, node1@Org02  ab");
        assert_eq!(line_of(&agreed, &"url").unwrap(), expected);
        let mut private = found(json!([]), json!([]));
        private["transaction"]["operation"] = json!({"private": {"root": "cd"}});
        assert!(line_of(&private, &"url").unwrap().ends_with("  private  {\"root\":\"cd\"}  ab"));
        private["transaction"]["content"] = json!({"a": 1});
        assert!(line_of(&private, &"url").unwrap().ends_with("  private  {\"a\":1}  ab"));
        let mut change = found(json!([]), json!([]));
        change["transaction"]["operation"] = json!({"change": {"enrol_user": {}}});
        change["result"] = json!({"status": "failed", "reason": "stale"});
        assert!(
            line_of(&change, &"url").unwrap().ends_with("change  failed  {\"enrol_user\":{}}  ab")
        );
        change["result"] = json!({"status": "returned", "result": "", "events": [], "fuel": 1});
        assert!(
            line_of(&change, &"url").unwrap().ends_with("change  {\"enrol_user\":{}}  ab"),
            "it took effect"
        );
        let module = ModuleBytes::from(vec![0; 100_000]);
        let policy = json!({"organisation": "Org01", "role": "admin"});
        let deploy = json!({"name": "keeper", "version": "1", "module": module, "policy": policy});
        change["transaction"]["operation"] = json!({"contract": {"deploy": deploy}});
        let line = line_of(&change, &"url").unwrap();
        let brought = json!({"bytes": 100_000, "hash": module.hash()});
        assert!(line.len() < 500 && line.contains(&format!("\"module\":{brought}")), "{line:.500}");
        assert!(line_of(&json!({}), &"url").is_err());
    }
}
