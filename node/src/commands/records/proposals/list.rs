//! `minidlt proposals list`.
//!
//! A *break* is a proposed row that differs from what the other party reported.

use std::{
    collections::BTreeMap,
    io::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_client::{
    ClientError, NodeClient, Progress as _, Session,
    api::{
        authorities::AuthorityNotices,
        proposals::{Proposal, missing},
    },
    counted,
    files::write_private,
    keyed::Keys,
    proposals::UNDER_WAY,
    time::rfc3339,
};
use minidlt_protocol::{
    keyed::{Edit, Matching, matching_of},
    proposals::NoteKind,
    transaction::Operation,
    types::{Hash, Identity, Name},
};
use minidlt_wire::{DisplayNames, Folder, ProblemKind, WaitingProposals};
use serde::Deserialize as _;
use tokio::time::sleep;

use super::{
    selection::Choice,
    words::{does, outcome, review_text, said},
};
use crate::{
    change::{amendments::private_edits, commit::invitation},
    failure::Failure,
    flags::{completeness::Completeness, connect::ConnectNode},
    output::{nobody_reads, to_device},
    progress::Meter,
    say::{self, one_line},
};

/// How much of an operation is printed in a list.
const LISTED_CHARS: usize = 160;
/// The least time between two lists that are followed. While thousands are proposed, each would
/// bring one.
const PAUSE: Duration = Duration::from_millis(250);

/// List pending proposals and the signatures they need
#[derive(Debug, clap::Args)]
pub struct List {
    #[command(flatten)]
    connect: ConnectNode,
    /// List only proposals that need your signature
    #[arg(long)]
    mine: bool,
    /// List proposals that ended in the last 30 days, with their outcomes
    #[arg(long, conflicts_with = "mine")]
    ended: bool,
    /// List only proposals by this user
    #[arg(long, value_name = "NAME@ORGANISATION")]
    author: Option<Identity>,
    /// List only proposals with records of this type
    #[arg(long = "type", value_name = "NAME")]
    record_type: Option<Name>,
    /// List only breaks: rows that differ from what the other party reported
    #[arg(long)]
    breaks: bool,
    /// Keep running, and list proposals as they arrive, change or end
    #[arg(long)]
    follow: bool,
    /// Write each proposal in full as one line of FILE, for use with sign, decline or withdraw
    /// --from
    #[arg(long, value_name = "FILE", conflicts_with_all = ["follow", "ended"])]
    out: Option<PathBuf>,
    #[command(flatten)]
    completeness: Completeness,
}

impl List {
    /// Prints the proposals, or writes them to `--out`. With `--follow`, continues to print each
    /// proposal that arrives, changes or ends.
    pub async fn run(self) -> Result<(), Failure> {
        let session = self.completeness.apply(self.connect.session()?);
        let node = session.node_to_search(session.clone().into_node().await?).await;
        let folder =
            if self.ended { Some(Folder::Ended) } else { self.mine.then_some(Folder::AsksYou) };

        let mut known = None;
        let mut before = BTreeMap::new();
        let mut private = BTreeMap::new();
        let mut reported = None;
        loop {
            let found = tokio::select! {
                found = node.proposals_with_gaps(folder, known) => found?,
                () = nobody_reads() => return Ok(()),
            };
            let has_other_gaps = reported.replace(found.gaps.clone()) != reported;
            let mut report = self.completeness.report(false);
            let WaitingProposals { changes, proposals, .. } = report.take(Ok(found))?;
            if has_other_gaps {
                report.finish();
            }

            let keys = if self.breaks {
                Keys::of_catalog(node.type_catalog().await?)
            } else {
                Keys::of_node(&node).await
            };
            let mut proposals = self.chosen(proposals, &node).await?;
            if self.breaks || self.out.is_none() {
                private = amendments(&proposals, private, &keys, &node).await?;
            }
            let private_of = |one: &Proposal| private.get(&one.id).map_or(&[][..], Vec::as_slice);
            proposals.retain(|one| !self.breaks || !breaks(one, private_of(one), &keys).is_empty());

            if let Some(path) = &self.out {
                return write_review(&proposals, path, (&node, &session), &keys).await;
            }

            let names = node.display_names().await?;
            let mut out = say::lines();
            let mut now = BTreeMap::new();
            for proposal in &proposals {
                let entry = entry(proposal, private_of(proposal), &keys, &names);
                if before.remove(&proposal.id).as_ref() != Some(&entry) {
                    writeln!(out, "{entry}")?;
                }
                now.insert(proposal.id, entry);
            }

            // The proposals that remain in `before` have left the list since the last pass.
            for gone in before.keys() {
                match node.proposal_or_ended(gone).await {
                    Ok(whole) if whole.proposal.ended.is_some() => {
                        writeln!(out, "{}", entry(&whole.proposal, &[], &keys, &names))?
                    }
                    Err(error) if !error.is(ProblemKind::NotFound) => return Err(error.into()),
                    _ => {}
                }
            }

            if !self.follow {
                match (self.ended, self.mine) {
                    _ if !proposals.is_empty() => {}
                    _ if self.breaks => say::note("there are no breaks"),
                    (true, _) => say::note("no proposal has ended lately"),
                    (_, true) => say::note("nothing waits for your signature"),
                    _ => say::note("nothing waits for signatures"),
                }
                return Ok(());
            }

            known = Some(changes);
            before = now;
            sleep(PAUSE).await;
        }
    }

    /// Returns the proposals that match the flags.
    async fn chosen(
        &self,
        mut proposals: Vec<Proposal>,
        node: &NodeClient,
    ) -> Result<Vec<Proposal>, ClientError> {
        proposals.retain(|one| one.asks_you || !self.mine);
        proposals.retain(|one| self.author.as_ref().is_none_or(|author| *author == one.author));

        // The list omits large operations and contents, so they are fetched if a filter needs them.
        let needs_operation = self.breaks || self.record_type.is_some();
        let lacks_content = |one: &Proposal| {
            let is_private =
                operation_of(one).is_some_and(|operation| !operation.private_records().is_empty());
            self.breaks && is_private && one.content.is_none() && one.contents.is_empty()
        };
        for large in proposals
            .iter_mut()
            .filter(|one| needs_operation && (one.operation.is_none() || lacks_content(one)))
        {
            let Proposal { operation, content, contents, .. } =
                node.proposal_or_ended(&large.id).await?.proposal;
            large.operation = operation;
            large.content = content;
            large.contents = contents;
        }

        let Some(name) = &self.record_type else { return Ok(proposals) };
        proposals.retain(|one| match one.operation.as_ref().map(Operation::deserialize) {
            Some(Ok(Operation::Record { record_type, .. })) => record_type.as_ref() == Some(name),
            Some(Ok(operation)) => {
                operation.edits().iter().any(|edit| edit.record_type == *name)
                    || operation
                        .private_records()
                        .iter()
                        .any(|private| private.record_type.as_ref() == Some(name))
            }
            _ => false,
        });
        Ok(proposals)
    }
}

/// The entry of each proposal that asks for the user's signature.
pub async fn asking(node: &NodeClient) -> Result<Vec<String>, ClientError> {
    let proposals = node.proposals_in(Some(Folder::AsksYou), None).await?.proposals;
    let keys = Keys::of_node(node).await;
    let private = amendments(&proposals, BTreeMap::new(), &keys, node).await?;
    let names = node.display_names().await?;
    let private_of = |proposal: &Proposal| private.get(&proposal.id).map_or(&[][..], Vec::as_slice);
    Ok(proposals
        .iter()
        .map(|proposal| entry(proposal, private_of(proposal), &keys, &names))
        .collect())
}

/// Writes the `--out` file, with a line for each proposal. Users sign on the basis of this file, so
/// each line is derived from the proposal's signed bytes: a node's list is unverified, and omits
/// much.
async fn write_review(
    proposals: &[Proposal],
    path: &Path,
    (node, session): (&NodeClient, &Session),
    keys: &Keys,
) -> Result<(), Failure> {
    let fetch = |proposal: &Proposal| {
        let choice = Choice::of(proposal.id);
        async move { choice.fetch(node, &session.user.network).await }
    };
    let mut reviews = stream::iter(proposals).map(fetch).buffered(UNDER_WAY);

    let mut progress = Meter::new("proposals");
    let mut lines = Vec::new();
    let mut books = Vec::new();
    while let Some(review) = reviews.try_next().await? {
        books.extend(keys.catalog().books_of(&review.draft.body.operation));
        lines.push(format!(
            "{}  {}\n",
            review.draft.id,
            review_text(&review, &session.user.identity.organisation, keys)
        ));
        progress.update(lines.len() as u64, proposals.len() as u64, "read");
    }
    progress.finish();

    node.note_authorities(books, &AuthorityNotices::default()).await?;
    write_private(path, lines.concat(), to_device)?;
    let count = counted(lines.len(), "proposal");
    let path = path.display();
    say::note(format_args!(
        "{count} in {path}; delete the lines of those that you leave out, and give it as --from"
    ));
    Ok(())
}

fn operation_of(proposal: &Proposal) -> Option<Operation> {
    Operation::deserialize(proposal.operation.as_ref()?).ok()
}

/// Returns the private amendments of each pending proposal, found by comparing it with its records.
/// Amendments that are already in `known` are reused.
async fn amendments(
    proposals: &[Proposal],
    mut known: BTreeMap<Hash, Vec<Edit>>,
    keys: &Keys,
    node: &NodeClient,
) -> Result<BTreeMap<Hash, Vec<Edit>>, ClientError> {
    let compare = async |(one, known): (&Proposal, Option<Vec<Edit>>)| {
        let Some(operation) =
            operation_of(one).filter(|_| known.as_ref().is_none_or(Vec::is_empty))
        else {
            return Ok((one.id, known.unwrap_or_default()));
        };
        match private_edits((&operation, one.content.iter().chain(&one.contents)), keys, node).await
        {
            Err(error @ ClientError::Refused { .. }) => {
                say::note(format_args!("{} cannot be compared with its records: {error}", one.id));
                Ok((one.id, Vec::new()))
            }
            edits => edits.map(|edits| (one.id, edits)),
        }
    };

    let waiting =
        proposals.iter().filter(|one| one.ended.is_none()).map(|one| (one, known.remove(&one.id)));
    stream::iter(waiting).map(&compare).buffered(UNDER_WAY).try_collect().await
}

/// A line for each break in a proposal, with all fields that differ.
fn breaks(proposal: &Proposal, private: &[Edit], keys: &Keys) -> Vec<String> {
    let operation = operation_of(proposal);
    let matching = |edit: &Edit| matching_of(keys.catalog().of_edit(edit)?, edit);
    let edits = operation
        .iter()
        .flat_map(Operation::edits)
        .chain(private)
        .filter(|edit| matching(edit) == Some(Matching::Break));
    edits
        .map(|edit| format!("break: {}", one_line(&keys.tell(edit, &proposal.author.organisation))))
        .collect()
}

/// The lines about one proposal, whose private amendments are `private`.
fn entry(proposal: &Proposal, private: &[Edit], keys: &Keys, names: &DisplayNames) -> String {
    let Proposal { id, author, .. } = proposal;
    let what = match proposal
        .operation
        .as_ref()
        .map(|operation| (Operation::deserialize(operation), operation))
    {
        Some((Ok(operation), _)) => {
            does(&operation, proposal.content.iter().chain(&proposal.contents), author, keys)
        }
        // For an operation that changes a contract, the list has only a summary.
        Some((Err(_), summary)) => one_line(&summary.to_string()),
        None => "a large operation: show it".into(),
    };

    let when = proposal
        .ended
        .as_ref()
        .map_or_else(|| format!("until {}", rfc3339(proposal.expires)), outcome);
    let mut lines = vec![format!("{id}  {}  {when}", names.show(author))];
    let amended: Vec<_> =
        private.iter().map(|edit| keys.tell(edit, &author.organisation)).collect();
    for text in [what, one_line(&amended.join("; "))].into_iter().filter(|text| !text.is_empty()) {
        lines.push(
            text.char_indices()
                .nth(LISTED_CHARS)
                .map_or_else(|| text.clone(), |(end, _)| format!("{}…", &text[..end])),
        );
    }

    lines.extend(breaks(proposal, private, keys));
    lines.extend(proposal.replaces.map(|former| format!("replaces {former}")));
    let notes = proposal.notes.iter().map(|signed| &signed.note);
    lines.extend(notes.filter(|note| note.kind != NoteKind::Replace).map(|note| said(note, names)));

    let state = match (&proposal.ended, &proposal.refusal) {
        (Some(ending), _) => ending.reason.clone(),
        (_, Some(refusal)) => format!("it would be refused: {}", refusal.detail),
        _ if proposal.complete => "all have signed".into(),
        _ if proposal.asks_you => invitation(proposal),
        _ => format!("waits for {}", missing(proposal)),
    };
    let signed: String =
        proposal.endorsers.iter().map(|who| format!("{} has signed; ", names.show(who))).collect();
    lines.push(format!("{signed}{}", one_line(&state)));
    lines.join("\n  ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn private_break_is_listed_with_its_differences() {
        let proposal = json!({
            "id": Hash::ZERO, "author": {
                "name": "a",
                "organisation": "Org01",
            }, "created": 0, "expires": 0,
            "endorsers": [], "complete": false, "asks_you": true, "policies": [], "waits_for": "",
        });
        let states = json!({
            "field": "s",
            "first": ["new"],
            "steps": [{"from": "new", "to": "agreed", "match": true}],
        });
        let types = json!({"trade": {"key": ["id"], "common": true, "states": states}});
        let keys = Keys::from(BTreeMap::deserialize(types).unwrap());
        let listed = |sum: u64| {
            let before = json!({"id": "A", "s": "new", "sum": 700});
            let content = json!({"id": "A", "s": "agreed", "sum": sum});
            let edit = Edit::deserialize(
                json!({"type": "trade", "replaces": 1, "before": before, "content": content}),
            );
            entry(
                &Proposal::deserialize(&proposal).unwrap(),
                &[edit.unwrap()],
                &keys,
                &DisplayNames::default(),
            )
        };
        assert!(
            listed(70).contains(r#"break: amends trade A: s "new" → "agreed", sum 700 → 70"#),
            "{}",
            listed(70)
        );
        assert!(listed(700).contains("amends trade A") && !listed(700).contains("break"));
    }

    #[test]
    fn listed_proposal_says_whom_it_waits_for() {
        let proposal = |asks_you: bool| {
            let leaf = |met: bool, rule: &str| json!({"met": met, "rule": rule});
            let parts = [
                leaf(true, "admin of Org01"),
                leaf(false, "admin of Org02"),
                leaf(false, "admin of Org03"),
            ];
            serde_json::from_value::<Proposal>(json!({
                "id": "ab".repeat(32), "author": {
                    "name": "admin",
                    "organisation": "Org01",
                }, "created": 0, "expires": 0,
                "operation": {"change": {}},
                "endorsers": [],
                "complete": false,
                "refusal": null,
                "asks_you": asks_you,
                "waits_for": "admin of Org02, admin of Org03",
                "policies": [
                    {"policy": "policies", "met": false, "rule": "all of these 3", "parts": parts},
                ],
            }))
            .unwrap()
        };
        let line_of =
            |proposal: &Proposal| entry(proposal, &[], &Keys::default(), &DisplayNames::default());
        let line = line_of(&proposal(false));
        assert_eq!(
            line,
            format!(
                "{}  admin@Org01  until 1970-01-01T00:00:00.000Z\n  {{\"change\":{{}}}}\n  waits \
                 for admin of Org02, admin of Org03",
                "ab".repeat(32)
            )
        );
        assert!(
            line_of(&proposal(true))
                .ends_with(&format!("to sign it: minidlt proposals sign {}", "ab".repeat(32)))
        );
        let set =
            json!({"change": {"set_policy": {"name": "rules.2", "policy": {"majority": "admin"}}}});
        let rules = line_of(&Proposal { operation: Some(set), ..proposal(true) });
        assert!(
            rules.contains("\n  version 2 of the rules, to be agreed on: {\"change\":"),
            "{rules}"
        );
    }
}
