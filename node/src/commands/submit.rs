//! `minidlt submit`: signs records and submits them.

use std::{
    collections::BTreeSet,
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    time::Duration,
};

use minidlt_config::user::UserSettings;
use minidlt_import::kinds_of_schema;
use minidlt_protocol::{
    draft::Draft,
    genesis::Genesis,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_LIFETIME_MILLIS, MAX_RECORDS, MAX_TRANSACTION_BYTES},
    private::Attachment,
    record_type::Schema,
    registry::{EntryKey, Policy, SignerRole},
    types::{Hash, Identity, Name},
};
use openssl::sha::sha256;
use serde::Deserialize as _;
use thiserror::Error;

use super::{
    Failure,
    change::next_step,
    names,
    proposals::propose,
    reading::{Reading, check, look},
};
use crate::{
    client::{
        ClientError, NodeClient,
        attachments::Attached,
        changes::{find, write_new_draft},
        connect::{ConnectNode, Session},
        hiding::Hider,
        progress::Progress,
        receipts::{Fetched, fetch_all},
        record_types::record_type,
        records::{self, Input, Records},
        run::block_on,
        submission::{
            Heading, Kept, Options, Outcome, Private, Seen, Signer, Source, Submitted, Tally, Wanted,
            check_old_networks, journal::signed_before, settle, submit_all, warn_if_submitted,
        },
    },
    interrupt::{Interrupts, Signal},
    say,
    time::parse_duration,
};

/// Sign and submit the records of a file: a table, a workbook or JSON
#[derive(Debug, clap::Args)]
pub struct Submit {
    #[command(flatten)]
    connect: ConnectNode,
    /// Read the records from this file, or - for standard input
    file: PathBuf,
    /// Check the file, show its first records as they would be on the ledger, and submit nothing
    #[arg(long, conflicts_with_all = ["wait", "blocks", "receipts", "out", "propose"])]
    check: bool,
    /// Wait until all records are committed; exit with 0 only if they were
    #[arg(long)]
    wait: bool,
    /// Show each block that is committed meanwhile; this waits like --wait
    #[arg(long)]
    blocks: bool,
    /// Fetch and check each transaction's receipt, and write it to this directory as ID.json; this waits like --wait
    #[arg(long, value_name = "DIR")]
    receipts: Option<PathBuf>,
    /// Put this many records into each transaction; they share its signature and its result
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = record_count)]
    records_per_transaction: usize,
    /// Submit records of this type, which they must match
    #[arg(long = "type", value_name = "NAME")]
    record_type: Option<Name>,
    /// Write the records, as one transaction, to FILE, to be endorsed and sent, and submit nothing
    #[arg(long, value_name = "FILE", conflicts_with_all = ["wait", "blocks", "receipts"])]
    out: Option<PathBuf>,
    /// Let the records wait at the nodes, as one transaction, until all who must sign them have signed: see minidlt proposals
    #[arg(long, conflicts_with_all = ["wait", "blocks", "receipts", "out"])]
    propose: bool,
    /// Replace these fields by salted hashes before they leave this machine
    #[arg(long, value_name = "FIELD,…", value_parser = names::exact)]
    hash: Vec<names::Names>,
    /// Keep the salts and values behind the hashes in this file [default: FILE.openings.jsonl]
    #[arg(long, value_name = "FILE", requires = "hash")]
    openings: Option<PathBuf>,
    /// Let only these organisations see the records, and your own; the others see that there is one, by whom and for
    /// whom
    #[arg(long, value_name = "ORGANISATION,…", value_delimiter = ',', conflicts_with_all = ["records_per_transaction", "propose"])]
    private_to: Vec<Name>,
    /// Attach this file to the private record; the input must hold one record
    #[arg(long, value_name = "FILE,…", requires = "private_to", conflicts_with = "out")]
    attach: Vec<PathBuf>,
    /// Have private records destroyed after this time, such as 90d or 12h
    #[arg(long, value_name = "TIME", requires = "private_to", value_parser = keep_for)]
    keep_for: Option<Duration>,
    /// Let a transaction expire (be dumped) if it is not committed within this time, such as 30s or 1h, at most 24h, which
    /// --propose has by default
    #[arg(
        long,
        value_name = "TIME",
        default_value = "1h",
        default_value_if("propose", "true", "24h"),
        value_parser = lifetime
    )]
    lifetime: Duration,
    #[command(flatten)]
    reading: Reading,
}

/// Time for the block after the last transaction's, which its receipt needs.
const RECEIPT_PATIENCE: Duration = Duration::from_secs(60);
/// Most transaction ids that are printed.
const MAX_IDS_PRINTED: usize = 10;
/// Most organisations that are named if one is unknown.
const SHOWN_ORGANISATIONS: usize = 10;
/// One more shows that there are too many to print.
pub const IDS_KEPT: usize = MAX_IDS_PRINTED + 1;

fn record_count(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count| (1..=MAX_RECORDS).contains(count));
    count.ok_or_else(|| format!("expected a number from 1 to {MAX_RECORDS}"))
}

/// Parses the lifetime of a transaction.
pub fn lifetime(text: &str) -> Result<Duration, String> {
    let most = Duration::from_millis(MAX_LIFETIME_MILLIS);
    let lifetime = parse_duration(text)?;
    let fits = !lifetime.is_zero() && lifetime <= most;
    fits.then_some(lifetime).ok_or_else(|| "expected more than nothing and at most 24h".into())
}

/// Without a unit, somebody who means days would lose his records after seconds.
fn keep_for(text: &str) -> Result<Duration, String> {
    if text.ends_with(|last: char| last.is_ascii_digit()) {
        return Err(format!("{text} of what? Say {text}d for days, or {text}h for hours"));
    }
    let time = parse_duration(text)?;
    if time.is_zero() { Err("expected more than nothing".into()) } else { Ok(time) }
}

#[derive(Debug, Error)]
enum Incomplete {
    #[error("not all records were committed: {0}")]
    NotCommitted(Tally),
    #[error("not all records were accepted: {0}")]
    NotAccepted(Tally),
    #[error("{error}; {tally}")]
    Stopped { error: ClientError, tally: Tally },
    #[error("the result cannot be printed: {reason}; {tally}")]
    Unprinted { reason: io::Error, tally: Tally },
    #[error("{missing} receipts are missing, {bad} are bad; {tally}")]
    Receipts { missing: usize, bad: usize, tally: Tally },
    #[error("interrupted by {signal}: {} records sent, {tally}{}", tally.sent(), lacking(*missing))]
    Interrupted { signal: Signal, tally: Tally, missing: usize },
}

fn lacking(receipts: usize) -> String {
    if receipts == 0 { String::new() } else { format!("; {receipts} receipts are missing") }
}

#[derive(Debug, Error)]
#[error("--receipts {}: this directory cannot be made: {reason}", path.display())]
struct NoDirectory {
    path: PathBuf,
    reason: io::Error,
}

impl Submit {
    pub fn run(self) -> Result<(), Failure> {
        block_on(self.submit())
    }

    fn waits(&self) -> bool {
        self.wait || self.blocks || self.receipts.is_some()
    }

    async fn submit(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        // Errors in the input are reported before a node is asked. This also comes before signals are caught, because a
        // pipe may take long, and Ctrl-C must still end it.
        let input = records::open(&self.file, self.reading.format)?;
        let attached = Attached::read_all(&self.attach)?;
        let Some((records, mut seen)) = self.look(input, &session, &attached).await? else { return Ok(()) };
        let excused = seen.as_mut().map(|seen| std::mem::take(&mut seen.excused)).unwrap_or_default();
        let (signer, network, author) =
            (self.signer(&session.user)?, session.user.network, session.user.identity.clone());
        if let Some(out) = &self.out {
            let source = self.source(records, signer, &author, &mut Kept::default(), &[])?;
            return write_file(source, &network, out, &session.nodes).await;
        }
        if self.propose {
            let (node, _) = session.first_to_sign_for().await?;
            let source = self.source(records, signer, &author, &mut Kept::default(), &[])?;
            let (_, draft) = one_transaction(source, &network, "--propose").await?;
            return propose(&session.nodes, &node, &draft).await;
        }
        self.make_receipts_directory()?;
        if seen.is_some() {
            check_old_networks(&self.file, &session.user.genesis)?;
        }
        let submitted = seen.map(|seen| self.submitted(seen, &session.user, &attached));
        let mut kept = submitted.map(Kept::open).transpose()?.unwrap_or_default();
        let is_first = kept.left.transactions.is_empty();
        let mut interrupts = Interrupts::listen()?;
        let nothing = |signal| {
            let outcome = Outcome { interrupted: Some(signal), ..Outcome::default() };
            conclude(outcome, self.waits(), Fetched::default())
        };
        let holders = self.holders(&author);
        if !holders.is_empty() {
            tokio::select! {
                found = session.only_of(&holders) => found?,
                signal = interrupts.next() => return nothing(signal),
            }
        }
        let (alive, status) = tokio::select! {
            found = session.first_to_sign_for() => found?,
            signal = interrupts.next() => return nothing(signal),
        };
        tokio::select! {
            checked = check_holders(&alive, &holders) => checked?,
            signal = interrupts.next() => return nothing(signal),
        }
        let mut nodes = session.nodes.clone();
        nodes.sort_by_key(|node| node.url() != alive.url());
        let genesis = session.user.genesis.clone();
        let before = tokio::select! {
            before = settle(&mut kept, &nodes, &author, signer.public_key()) => before.map_err(|error| match error {
                // The network may tell later.
                ClientError::Usage(_) => Failure::failed(error),
                error => error.into(),
            })?,
            signal = interrupts.next() => return nothing(signal),
        };
        // What an earlier run signed is sent as it is, or is on the ledger. The rest is signed anew, and must be right.
        let stays: BTreeSet<Hash> =
            kept.left.transactions.values().flat_map(|earlier| earlier.records.iter().copied()).collect();
        if let Some((_, what)) = excused.iter().find(|(digest, _)| !stays.contains(digest)) {
            let what = format!("{what}; nothing was sent now");
            return Err(ClientError::Content { path: self.file.clone(), what }.into());
        }
        kept.begin()?;
        let source = self.source(records, signer, &author, &mut kept, &attached)?;
        let keep_ids = if self.receipts.is_some() { usize::MAX } else { IDS_KEPT };
        let options = Options { wait: self.waits(), blocks: self.blocks, keep_ids, attachments: &attached };
        let mut progress = Progress::new("records");
        let source = source.start();
        let submitting = submit_all(nodes.clone(), status.height, source, options, &mut interrupts, &mut progress);
        let mut outcome = before.and(submitting.await, keep_ids);

        let mut fetched = None;
        if let Some(directory) = &self.receipts {
            fetched = Some(fetch_receipts(&nodes, &mut outcome, &genesis, directory, &mut interrupts).await);
        }
        // A failure is reported even if the result cannot be printed.
        let printed = self.print(&outcome, fetched, &attached);
        if outcome.tally.rejected > 0 {
            session.user.signing_key()?.1.iter().for_each(say::warn);
            self.name_propose(&alive).await;
        }
        let begins_anew = is_first && outcome.is_all_refused();
        let tally = outcome.tally;
        if let Err(failure) = conclude(outcome, options.wait, fetched.unwrap_or_default()) {
            if begins_anew {
                kept.begin_anew()
            } else {
                kept.tell()
            }
            return Err(failure);
        }
        // Who sees this fail gives the command again, which must not submit all once more.
        if let Err(reason) = printed
            && reason.kind() != io::ErrorKind::BrokenPipe
        {
            kept.tell();
            return Err(Failure::failed(Incomplete::Unprinted { reason, tally }));
        }
        kept.finish();
        Ok(())
    }

    /// Checks a file before anything of it is signed. JSON lines from a pipe are not checked, because each is signed as
    /// it arrives. Returns `None` if only a check was asked for.
    async fn look(
        &self,
        input: Input,
        session: &Session,
        attached: &[Attached],
    ) -> Result<Option<(Records, Option<Seen>)>, Failure> {
        let opened = match input {
            Input::File(opened) => opened,
            Input::Stream(_) if self.check => {
                return Err(ClientError::Usage(
                    "--check looks at a file; JSON lines from a pipe are signed as they come".into(),
                )
                .into());
            }
            Input::Stream(_) if !attached.is_empty() => {
                return Err(ClientError::Usage("--attach takes a record from a file, not from a pipe".into()).into());
            }
            Input::Stream(records) => return Ok(Some((records, None))),
        };
        let schema = self.schema(session).await?;
        let content = schema.as_ref().and_then(|schema| schema.content().to_json().ok());
        let kinds = content.map(|schema| kinds_of_schema(&schema)).unwrap_or_default();
        let looked = look(&opened, &self.reading.options(kinds)?)?;
        let is_small = self.records_per_transaction == 1 && self.private_to.is_empty();
        let bytes = if is_small { MAX_TRANSACTION_BYTES } else { MAX_BULK_TRANSACTION_BYTES };
        let attachments: Vec<Attachment> = attached.iter().map(|one| one.attachment.clone()).collect();
        let openings = (!self.hash.is_empty()).then(|| self.openings());
        // These sign all records anew.
        let signs_anew = self.out.is_some() || self.propose;
        let signed =
            if signs_anew { None } else { signed_before(&self.file, &session.user.network, openings.as_deref()) };
        let wanted = Wanted {
            schema: schema.as_ref(),
            hashed: &self.hash.concat(),
            bytes,
            is_private: !self.private_to.is_empty(),
            attachments: &attachments,
            signed: signed.as_ref(),
        };
        let seen = check(&opened, &looked, &wanted)?;
        if !attached.is_empty() && seen.count != 1 {
            let what =
                format!("--attach: {} holds {} records; attachments belong to a single one", opened.name(), seen.count);
            return Err(ClientError::Usage(what).into());
        }
        if !self.check {
            return Ok(Some((opened.records(&looked).map_err(ClientError::from)?, (!opened.is_copy).then_some(seen))));
        }
        if !self.private_to.is_empty() {
            match session.first_alive().await {
                Ok((node, _)) => check_holders(&node, &self.holders(&session.user.identity)).await?,
                Err(error) => say::warn(format_args!("the organisations were not looked up: {error}")),
            }
        }
        let mut out = say::out();
        seen.first.iter().try_for_each(|record| writeln!(out, "{record}"))?;
        writeln!(out, "{} can be submitted; nothing was", say::counted(seen.count, "record"))?;
        warn_if_submitted(&self.submitted(seen, &session.user, attached));
        Ok(None)
    }

    /// Identifies this submission among others of the same file.
    fn submitted(&self, seen: Seen, user: &UserSettings, attached: &[Attached]) -> Submitted<'_> {
        let of =
            |digest: &Hash| Hash::from_bytes(sha256(format!("{} {} {digest}", user.network, user.identity).as_bytes()));
        let record_type = self.record_type.as_ref().map(ToString::to_string).unwrap_or_default();
        let mut options = format!("{record_type} {} {}", self.records_per_transaction, self.hash.concat().join(","));
        if !self.private_to.is_empty() {
            let holders = self.holders(&user.identity).iter().map(ToString::to_string).collect::<Vec<_>>();
            options.push_str(&format!(" private to {} for {:?}", holders.join(","), self.keep_for));
        }
        for Attached { attachment, .. } in attached {
            options.push_str(&format!(" with {} {}", attachment.sha256, attachment.name));
        }
        let heading = Heading { contents: of(&seen.digest), options, records: seen.count, finished: None };
        Submitted {
            file: &self.file,
            heading,
            records: seen.digests,
            network: user.network,
            author: user.identity.clone(),
            openings: (!self.hash.is_empty()).then(|| self.openings()),
        }
    }

    /// The schema of the type of all records. With `--out`, no node is needed otherwise, so the command goes on without
    /// the schema if no node answers.
    async fn schema(&self, session: &Session) -> Result<Option<Schema>, ClientError> {
        let Some(name) = &self.record_type else { return Ok(None) };
        let found = match session.first_alive().await {
            Ok((node, _)) => match record_type(&node, name).await {
                // Nodes would refuse each record.
                Ok(None) => {
                    Err(ClientError::NoEntry { url: node.url().to_string(), key: EntryKey::RecordType(name.clone()) })
                }
                Ok(Some((found, _))) => {
                    if !found.standing.is_active() {
                        say::warn(format_args!("record type {name} is {}: no record of it is taken", found.standing));
                    }
                    Ok(Some(found.schema))
                }
                Err(error) => Err(error),
            },
            Err(error) => Err(error),
        };
        match found {
            Err(error) if self.out.is_some() => {
                say::warn(format_args!(
                    "the records are not held against type {name}, which could not be asked for: {error}"
                ));
                Ok(None)
            }
            found => found,
        }
    }

    fn signer(&self, user: &UserSettings) -> Result<Signer, ClientError> {
        // A private record that is committed after its term would be of no use.
        let lifetime = self.keep_for.map_or(self.lifetime, |time| time.min(self.lifetime));
        let millis = u64::try_from(lifetime.as_millis()).unwrap_or(MAX_LIFETIME_MILLIS);
        if self.out.is_some() { Signer::to_file(user, millis) } else { Signer::new(user, millis) }
    }

    fn source(
        &self,
        records: Records,
        signer: Signer,
        author: &Identity,
        kept: &mut Kept,
        attached: &[Attached],
    ) -> Result<Source, ClientError> {
        let (hider, holders) = (self.hider()?, self.holders(author));
        let attachments = attached.iter().map(|one| one.attachment.clone()).collect();
        let private = Private { holders, keep_for: self.keep_for, attachments };
        Ok(Source {
            records,
            journal: kept.journal.take(),
            left: std::mem::take(&mut kept.left),
            hider,
            signer,
            records_per_transaction: self.records_per_transaction,
            record_type: self.record_type.clone(),
            private: (!private.holders.is_empty()).then_some(private),
            file: self.file.display().to_string(),
        })
    }

    /// The organisations that hold private records, in order. Empty if the records are not private.
    fn holders(&self, user: &Identity) -> Vec<Name> {
        let own = (!self.private_to.is_empty()).then(|| user.organisation.clone());
        self.private_to.iter().cloned().chain(own).collect::<BTreeSet<_>>().into_iter().collect()
    }

    fn make_receipts_directory(&self) -> Result<(), Failure> {
        let Some(path) = &self.receipts else { return Ok(()) };
        fs::create_dir_all(path).map_err(|reason| Failure::usage(NoDirectory { path: path.clone(), reason }))
    }

    fn print(&self, outcome: &Outcome, fetched: Option<Fetched>, attached: &[Attached]) -> io::Result<()> {
        if !outcome.ids.is_empty() {
            let sent = attached.iter().map(|one| &one.attachment);
            sent.for_each(|Attachment { name, bytes, .. }| say::note(format_args!("attachment {name}, {bytes} bytes")));
        }
        if let (Some(fetched), Some(directory)) = (fetched, &self.receipts) {
            writeln!(say::out(), "{} receipts in {}", fetched.good, directory.display())?;
        }
        print(outcome)
    }

    /// Says how people sign, if the records' type asks for them. A private record cannot be proposed.
    async fn name_propose(&self, node: &NodeClient) {
        let Some(name) = self.record_type.as_ref().filter(|_| self.private_to.is_empty()) else { return };
        let Ok(Some(found)) = find(node, &EntryKey::RecordType(name.clone())).await else { return };
        if Policy::deserialize(&found["policy"]).is_ok_and(|policy| asks_people(&policy)) {
            say::note(format_args!(
                "people have to sign records of type {name}: with --propose, the records wait at the nodes until all have \
                 signed"
            ));
        }
    }

    /// The file with what opens hidden fields.
    fn openings(&self) -> PathBuf {
        self.openings.clone().unwrap_or_else(|| default_openings(&self.file))
    }

    fn hider(&self) -> Result<Option<Hider>, crate::client::hiding::HidingError> {
        if self.hash.is_empty() {
            return Ok(None);
        }
        let path = self.openings();
        say::note(format_args!("salts and values behind the hashes go to {}; keep it safe and secret", path.display()));
        Hider::new(self.hash.concat(), &path).map(Some)
    }
}

/// Prints the ids and the tally. The tally is the last line, on success and on failure.
pub fn print(outcome: &Outcome) -> io::Result<()> {
    let mut out = say::out();
    if outcome.ids.len() <= MAX_IDS_PRINTED {
        outcome.ids.iter().try_for_each(|id| writeln!(out, "transaction {id}"))?;
    }
    if !outcome.missing.is_empty() {
        let names: Vec<String> = outcome.missing.iter().map(ToString::to_string).collect();
        writeln!(out, "dumped while the acceptance of {} was missing", names.join(", "))?;
    }
    writeln!(out, "{}", outcome.tally)
}

/// Signs the records as one transaction. Returns their number, too.
async fn one_transaction(source: Source, network: &Hash, flag: &str) -> Result<(usize, Draft), Failure> {
    let mut signed = source.start();
    let first = signed.recv().await.transpose()?;
    let first = first.ok_or_else(|| ClientError::Usage("there is no record".into()))?;
    if signed.recv().await.transpose()?.is_some() {
        let what = format!("{flag} takes what one transaction holds; see --records-per-transaction");
        return Err(ClientError::Usage(what).into());
    }
    Ok((first.records, Draft::of(first.bytes, network).map_err(Failure::usage)?))
}

fn asks_people(policy: &Policy) -> bool {
    match policy {
        Policy::Majority { majority: role } | Policy::Named { role, .. } | Policy::Leaf { role, .. } => {
            matches!(role, SignerRole::User(_))
        }
        composed => composed.parts().iter().any(asks_people),
    }
}

async fn write_file(source: Source, network: &Hash, out: &Path, nodes: &[NodeClient]) -> Result<(), Failure> {
    let (count, draft) = one_transaction(source, network, "--out").await?;
    write_new_draft(&draft, out, nodes).await?;
    writeln!(say::out(), "{} to be kept; have {} {}", say::counted(count, "record"), out.display(), next_step(&draft))?;
    Ok(())
}

fn default_openings(file: &Path) -> PathBuf {
    let mut name = if file == Path::new("-") { "stdin".into() } else { file.as_os_str().to_owned() };
    name.push(".openings.jsonl");
    name.into()
}

/// Fetches receipts until a signal comes. If this ends early, `outcome` has the reason.
async fn fetch_receipts(
    nodes: &[NodeClient],
    outcome: &mut Outcome,
    genesis: &Genesis,
    directory: &Path,
    interrupts: &mut Interrupts,
) -> Fetched {
    if outcome.interrupted.is_none() {
        let mut progress = Progress::new("receipts");
        let fetching = fetch_all(nodes, &outcome.ids, genesis, directory, RECEIPT_PATIENCE, &mut progress);
        tokio::select! {
            fetched = fetching => match fetched {
                Ok(fetched) => return fetched,
                Err(error) => outcome.error = outcome.error.take().or(Some(error)),
            },
            signal = interrupts.next() => outcome.interrupted = Some(signal),
        }
        progress.finish();
    }
    as_they_lie_there(directory, &outcome.ids)
}

/// Counts the receipts in a directory. Each is there complete and verified, or not at all.
fn as_they_lie_there(directory: &Path, ids: &[Hash]) -> Fetched {
    let good = ids.iter().filter(|id| directory.join(format!("{id}.json")).exists()).count();
    Fetched { good, bad: 0, missing: ids.len() - good }
}

/// Checks that the organisations exist which are to hold private records.
async fn check_holders(node: &NodeClient, holders: &[Name]) -> Result<(), ClientError> {
    if holders.is_empty() {
        return Ok(());
    }
    let known = node.entries("organisations").await?;
    let known: BTreeSet<&str> = known.iter().filter_map(|one| one["name"].as_str()).collect();
    match holders.iter().find(|holder| !known.contains(holder.as_str())) {
        None => Ok(()),
        Some(unknown) => {
            let shown = known.into_iter().take(SHOWN_ORGANISATIONS).collect::<Vec<_>>().join(", ");
            Err(ClientError::Usage(format!("--private-to: there is no organisation {unknown}; there are {shown}")))
        }
    }
}

/// Whether everything was done that was asked for.
pub fn conclude(outcome: Outcome, waited: bool, fetched: Fetched) -> Result<(), Failure> {
    let Outcome { tally, error, input_error, interrupted, .. } = outcome;
    let Fetched { missing, bad, .. } = fetched;
    if let Some(signal) = interrupted {
        return Err(Failure::interrupted(signal, Incomplete::Interrupted { signal, tally, missing }));
    }
    if let Some(error) = error.or(input_error) {
        return Err(Failure::failed(Incomplete::Stopped { error, tally }));
    }
    if waited && tally.committed < tally.signed {
        return Err(Failure::failed(Incomplete::NotCommitted(tally)));
    }
    if tally.accepted < tally.signed {
        return Err(Failure::failed(Incomplete::NotAccepted(tally)));
    }
    if missing > 0 || bad > 0 {
        return Err(Failure::failed(Incomplete::Receipts { missing, bad, tally }));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policy_asks_people_unless_only_nodes_sign() {
        let part = |role: &str| serde_json::json!({"organisation_in": "/buyer", "role": role});
        let asks = |roles: [&str; 2]| {
            let all = roles.map(part);
            asks_people(&serde_json::from_value(serde_json::json!({ "all": all })).unwrap())
        };
        assert!(asks(["peer", "submitter"]) && !asks(["peer", "peer"]));
    }

    #[test]
    fn openings_file_is_beside_the_input_file() {
        assert_eq!(default_openings(Path::new("a/trades.csv")), Path::new("a/trades.csv.openings.jsonl"));
        assert_eq!(default_openings(Path::new("-")), Path::new("stdin.openings.jsonl"));
    }

    #[test]
    fn submission_succeeds_only_if_all_are_committed() {
        let all = Tally { signed: 3, accepted: 3, committed: 3, ..Tally::default() };
        let outcome = |tally| Outcome { tally, ..Outcome::default() };
        let none = Fetched::default();
        assert!(conclude(outcome(all), true, none).is_ok());
        assert!(conclude(outcome(all), true, Fetched { missing: 1, ..none }).is_err());
        let bad = conclude(outcome(all), true, Fetched { good: 2, bad: 1, missing: 0 }).unwrap_err();
        assert!(bad.to_string().starts_with("0 receipts are missing, 1 are bad; "), "{bad}");
        let pending = Tally { committed: 0, pending: 3, ..all };
        assert!(conclude(outcome(pending), false, none).is_ok());
        let rejected = conclude(outcome(Tally { committed: 2, rejected: 1, ..all }), true, none).unwrap_err();
        assert!(rejected.to_string().ends_with("2 committed, 1 rejected, 0 dumped"), "{rejected}");
        let mut stopped = outcome(all);
        stopped.input_error = Some(ClientError::Usage("line 3: not JSON".into()));
        assert!(conclude(stopped, true, none).is_err());
    }

    #[test]
    fn interrupted_submission_reports_what_was_done() {
        let tally = Tally { signed: 9, accepted: 7, committed: 4, undecided: 3, unsent: 2, ..Tally::default() };
        let outcome = Outcome { tally, interrupted: Some(Signal::Interrupt), ..Outcome::default() };
        let fetched = Fetched { good: 1, bad: 0, missing: 3 };
        assert_eq!(
            conclude(outcome, true, fetched).unwrap_err().to_string(),
            "interrupted by SIGINT: 7 records sent, 4 committed, 0 rejected, 0 dumped, \
             3 undecided (they may yet be committed), 2 not sent; 3 receipts are missing"
        );
    }

    #[test]
    fn receipts_are_counted_in_their_directory() {
        let directory = tempfile::tempdir().unwrap();
        let ids = [Hash::from_bytes([1; 32]), Hash::from_bytes([2; 32])];
        fs::write(directory.path().join(format!("{}.json", ids[1])), "{}").unwrap();
        fs::write(directory.path().join(format!("{}.json.part", ids[0])), "{").unwrap();
        assert_eq!(as_they_lie_there(directory.path(), &ids), Fetched { good: 1, bad: 0, missing: 1 });
    }
}
