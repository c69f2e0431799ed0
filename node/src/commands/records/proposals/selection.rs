//! The proposals that a command is about, and doing the same with each of them.

use std::{collections::BTreeSet, path::Path};

use futures_util::{StreamExt as _, stream};
use minidlt_client::{
    ClientError, NodeClient, Progress as _,
    api::patiently,
    counted,
    files::read_text,
    keyed::Keys,
    proposals::{Review, UNDER_WAY},
};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::types::{Hash, Name};
use minidlt_wire::Folder;
use thiserror::Error;

use super::words::review_text;
use crate::{failure::Failure, progress::Meter, say};

/// Limit: most bytes of a file that names proposals to be signed, declined or withdrawn.
const MAX_REVIEW_BYTES: usize = 256 << 20;

/// A proposal that the user has named.
pub struct Choice {
    pub id: Hash,
    /// What the user's file says about it.
    pub text: Option<String>,
}

impl Choice {
    pub fn of(id: Hash) -> Self {
        Self { id, text: None }
    }

    pub async fn fetch(&self, node: &NodeClient, network: &Hash) -> Result<Review, ClientError> {
        patiently(async || Review::fetch(node, &self.id, network).await).await
    }

    /// Refuses a line that was edited: who deletes one of its records must not believe that he
    /// leaves that out.
    pub fn check(&self, review: &Review, signer: &Name, keys: &Keys) -> Result<(), ClientError> {
        if self.text.as_ref().is_some_and(|text| text != review_text(review, signer, keys).trim()) {
            return Err(ClientError::Usage(
                "its line does not say what it does; delete whole lines, and edit none".into(),
            ));
        }
        Ok(())
    }
}

/// Parses an id, or its first digits.
pub fn id(text: &str) -> Result<String, String> {
    let is_id = (4..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_id {
        Ok(text.to_ascii_lowercase())
    } else {
        Err("expected 4 to 64 hexadecimal digits".into())
    }
}

/// The proposal whose id begins so: one that waits, or else one that has ended.
pub async fn find(digits: &str, node: &NodeClient) -> Result<Hash, ClientError> {
    if let Ok(id) = digits.parse() {
        return Ok(id);
    }

    // The repair of a lost record may need a proposal.
    let node = node.accepting_gaps();
    for folder in [None, Some(Folder::Ended)] {
        let all = node.proposals_in(folder, None).await?.proposals.into_iter().map(|one| one.id);
        match all.filter(|id| id.to_string().starts_with(digits)).collect::<Vec<_>>()[..] {
            [] => {}
            [id] => return Ok(id),
            _ => {
                return Err(ClientError::Usage(format!(
                    "several proposals begin with {digits}: give more digits"
                )));
            }
        }
    }
    Err(ClientError::Usage(format!("no proposal begins with {digits}")))
}

/// The proposals of a file, or else those with these ids; each once.
pub async fn choose(
    ids: &[String],
    from: Option<&Path>,
    node: &NodeClient,
) -> Result<Vec<Choice>, ClientError> {
    let mut choices = from.map(read).transpose()?.unwrap_or_default();
    for digits in ids {
        choices.push(Choice::of(find(digits, node).await?));
    }
    let mut seen = BTreeSet::new();
    choices.retain(|choice| seen.insert(choice.id));
    Ok(choices)
}

fn read(path: &Path) -> Result<Vec<Choice>, ClientError> {
    let text = read_text(path, MAX_REVIEW_BYTES)?;
    let lines = (1..)
        .zip(text.lines().map(str::trim))
        .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
    let choice = |(number, line): (u64, &str)| {
        let (id, text) = line
            .split_once(char::is_whitespace)
            .map_or((line, None), |(id, rest)| (id, Some(rest.trim())));
        let what = || {
            format!(
                "line {number} does not begin with the whole id of a proposal; nothing was done"
            )
        };
        let id =
            id.parse().map_err(|_| ClientError::Content { path: path.into(), what: what() })?;
        Ok(Choice { id, text: text.map(str::to_owned) })
    };
    lines.map(choice).collect()
}

/// How far a command has come with its proposals.
#[derive(Debug, Error)]
#[error("{} {what}{}", counted(*done, "proposal"), rest(*failed, all - done - failed))]
pub struct Tally {
    what: &'static str,
    all: usize,
    done: usize,
    failed: usize,
}

fn rest(failed: usize, left: usize) -> String {
    let any = |count: usize, what: &str| {
        if count == 0 { String::new() } else { format!(", {count} {what}") }
    };
    any(failed, "not") + &any(left, "left when this was interrupted")
}

impl Tally {
    /// Says the numbers, as a failure if anything failed.
    pub fn conclude(self) -> Result<(), Failure> {
        if self.failed > 0 {
            return Err(Failure::failed(self));
        }
        say::note(self);
        Ok(())
    }
}

/// Does something with each proposal, a few at a time, and prints what `act` says of it. One
/// failure stops no other.
pub async fn each(
    choices: &[Choice],
    what: &'static str,
    act: impl AsyncFn(&Choice) -> Result<Option<String>, Failure>,
) -> Result<Tally, Failure> {
    let mut tally = Tally { what, all: choices.len(), done: 0, failed: 0 };
    let mut progress = Meter::new("proposals");
    let work = async {
        let act = &act;
        let acts =
            stream::iter(choices).map(|choice| async move { (choice.id, act(choice).await) });
        let mut outcomes = acts.buffered(UNDER_WAY);
        while let Some((id, outcome)) = outcomes.next().await {
            *(if outcome.is_ok() { &mut tally.done } else { &mut tally.failed }) += 1;
            match outcome {
                Ok(said) => said.iter().for_each(|said| progress.print(&format!("{id}  {said}"))),
                Err(failure) => progress.note(&format!("{id}  not {what}: {failure}")),
            }
            progress.update((tally.done + tally.failed) as u64, tally.all as u64, what);
        }
    };
    let ended = Interrupts::listen()?.until_interrupted(work).await;
    progress.finish();
    match ended {
        Ok(()) => Ok(tally),
        Err(signal) => Err(Failure::interrupted(signal, tally)),
    }
}
