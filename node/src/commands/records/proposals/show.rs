//! `minidlt proposals show`, and what `sign` shows of a single proposal.

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::{attachments::FileOwner, authorities::AuthorityNotices, proposals::missing},
    keyed::Keys,
    proposals::{ProposalProof, Review, SigningKeys, files},
    time::rfc3339,
};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::{draft::Draft, private::Attachment, transaction::Operation};

use super::{
    replacement::changes,
    selection::{find, id},
    words::{outcome, said},
};
use crate::{
    change::{amendments, commit::NotCommitted, comparison, impact, overview},
    commands::{administration::policy, records::endorse},
    failure::{Failure, Interruption},
    flags::connect::ReadNode,
    output::write_private_proof,
    say,
};

/// Show a proposal's changes, status and comments
#[derive(Debug, clap::Args)]
pub struct Show {
    #[command(flatten)]
    connect: ReadNode,
    /// The proposal's id, or a prefix of it
    #[arg(value_name = "ID", value_parser = id)]
    id: String,
    /// Exit with 0 even if the proposal has ended; implied by --save and --out
    #[arg(long)]
    ended: bool,
    /// Download the attachments to this directory
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    /// Write the proposal to FILE for `minidlt verify`, including private content,
    /// signatures, declines and comments
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

impl Show {
    pub async fn run(self) -> Result<(), Failure> {
        let session = self.connect.session()?;
        let (node, _) = session.first_alive().await?;
        let review =
            Review::fetch(&node, &find(&self.id, &node).await?, &session.user.network).await?;
        if let Some(path) = &self.out {
            let proof = ProposalProof::fetch(&review, &node, &session.user.genesis).await?;
            write_private_proof(path, proof.to_text())?;
        }
        if let Some(directory) = &self.save {
            // A file that is not complete is removed when this is dropped.
            let saved = Interrupts::listen()?
                .until_interrupted(save(&review.draft, directory, &node))
                .await;
            saved.map_err(|signal| Failure::interrupted(signal, Interruption(signal)))??;
        }
        present(&review, Extent::Whole, &session, &node).await??;
        let proposal = review.proposal;
        let mut out = say::out();
        proposal.policies.iter().try_for_each(|needed| policy::show(&mut out, needed))?;
        match (&proposal.ended, &proposal.refusal) {
            // Scripts that wait for the end of a proposal go by this.
            (Some(ending), _) if !self.ended && self.save.is_none() && self.out.is_none() => {
                let what = format!("it waits no more; {}: {}", outcome(ending), ending.reason);
                return Err(Failure::failed(ClientError::Usage(what)));
            }
            (Some(ending), _) => writeln!(out, "{}: {}", outcome(ending), ending.reason)?,
            (None, Some(refusal)) if proposal.complete => {
                return Err(Failure::failed(NotCommitted::Refused(refusal.detail.clone())));
            }
            (None, Some(refusal)) => writeln!(out, "it would be refused: {}", refusal.detail)?,
            (None, None) => writeln!(out, "waits for {}", missing(&proposal))?,
        }
        Ok(())
    }
}

/// Each file is checked against the size and the digest that are signed.
async fn save(draft: &Draft, directory: &Path, node: &NodeClient) -> Result<(), ClientError> {
    let failed = |reason| ClientError::File { path: directory.into(), action: "be made", reason };
    fs::create_dir_all(directory).map_err(failed)?;
    let operation = &draft.body.operation;
    let private = operation.private_ids(draft.id).zip(draft.contents());
    let attachments = private
        .flat_map(|((id, _), content)| content.attachments.iter().map(move |it| (id, it.clone())));
    for (id, file) in
        attachments.chain(operation.documents().into_iter().map(|file| (draft.id, file)))
    {
        let path = node.fetch_attachment(FileOwner::Proposal(&id), &file, directory).await?;
        say::note(format_args!("saved {}", path.display()));
    }
    Ok(())
}

/// How much of a change that sets several definitions is printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// What is new or different. The unchanged rest of an application fills many screens.
    Differences,
    Whole,
}

/// Prints what a proposal does, what that changes, and its notes. The inner error is that of
/// printing.
pub async fn present(
    review: &Review,
    extent: Extent,
    session: &Session,
    node: &NodeClient,
) -> Result<io::Result<()>, ClientError> {
    let Review { proposal, draft, moves } = review;
    let keys = Keys::of_node(node).await;
    let of_file = |Attachment { name, bytes, sha256 }| {
        format!("file     {name}, {bytes} bytes, SHA-256 {sha256}")
    };
    let mut lines: Vec<String> =
        files(&draft.body.operation, draft.contents()).into_iter().map(of_file).collect();
    lines.extend(
        review
            .lacks_content()
            .then(|| "its private content is destroyed, or not for you to see here".into()),
    );
    if proposal.ended.is_none() {
        lines.extend(amendments::describe(draft, async || Ok(node.clone())).await);
    }
    if let Some(former) = &proposal.replaces {
        match Review::fetch(node, former, &session.user.network).await {
            Ok(before) if before.lacks_content() || review.lacks_content() => {
                lines.push(format!("replaces {former}, whose content cannot be compared any more"));
            }
            Ok(before) => {
                lines.push(format!("replaces {former}:"));
                lines.extend(
                    changes(&before.draft, draft, &keys).iter().map(|change| format!("  {change}")),
                );
            }
            Err(error) => {
                lines.push(format!("replaces {former}, which cannot be compared: {error}"))
            }
        }
    }
    let names = node.display_names().await?;
    lines.extend(
        names
            .of(&draft.body.author)
            .map(|name| format!("proposed by {}", name.beside(&draft.body.author))),
    );
    let writers = proposal.notes.iter().map(|signed| &signed.note.by);
    let signers = SigningKeys::fetch(writers, node, &session.user.genesis).await?;
    for signed in &proposal.notes {
        let doubt = if signers.have_signed(signed, draft) {
            ""
        } else {
            "NOT SIGNED with the key on the ledger: "
        };
        lines.push(format!(
            "{}  {doubt}{}",
            rfc3339(signed.note.created),
            said(&signed.note, &names)
        ));
    }

    // The ledger no longer shows what an ended proposal would have changed.
    if proposal.ended.is_none()
        && let Err(error) = overview::show(&draft.body.operation, Some(node)).await
    {
        return Ok(Err(error));
    }

    let is_compared = proposal.ended.is_none()
        && matches!(&draft.body.operation, Operation::Change(change) if change.definitions().is_some());
    let mut printed = Ok(());
    let is_brief = is_compared && extent == Extent::Differences;
    if is_brief {
        lines.push(format!(
            "to read every definition in full: minidlt proposals show {}",
            proposal.id
        ));
    } else {
        printed = endorse::show_operation(draft);
    }

    let signer = &session.user.identity.organisation;
    printed = printed.and_then(|()| endorse::show_effects((draft, moves), signer, &keys));
    if printed.is_ok() && proposal.ended.is_none() {
        node.note_authorities(
            keys.catalog().books_of(&draft.body.operation),
            &AuthorityNotices::default(),
        )
        .await?;
        printed = match comparison::show(node, &draft.body.operation).await {
            // Nobody is to sign what was not printed.
            Ok(false) if is_brief => endorse::show_operation(draft),
            outcome => outcome.map(drop),
        };
        printed = printed.and(impact::show(&draft.body.operation, || Ok(session.clone())).await);
    }
    Ok(printed.and_then(|()| lines.iter().try_for_each(|line| writeln!(say::out(), "{line}"))))
}
