//! The contents of private records: taken with their transactions, and shown to members of this node's organisation.

use std::{
    collections::BTreeSet,
    slice, thread,
    time::{Duration, Instant},
};

use actix_web::{HttpResponse, web};
use minidlt_protocol::{
    private::{ContentId, CustodyChange, PrivateContent, PrivateRecord, PrivateRefused, WithContent, private_record},
    registry::Registry,
    transaction::{Effect, Refusal, Transaction, TransactionBytes},
    types::{Hash, Name, Timestamp},
};
use minidlt_services::messages::mempool::NotAdmitted;
use minidlt_storage::vault::{New, Visibility};
use serde::Serialize;

use super::{
    State, auth::By, blocking, limits::COMMITTED_WAIT, parameters::part, problem::Problem, questions::encode,
    turns::in_turn, wait,
};

/// A submitted transaction, with the content if it holds a private record.
pub struct Submission {
    pub transaction: TransactionBytes,
    pub content: Option<PrivateContent>,
}

impl From<TransactionBytes> for Submission {
    fn from(transaction: TransactionBytes) -> Self {
        Self { transaction, content: None }
    }
}

impl Submission {
    /// Reads an item of a submission: a signed transaction, or a map of it and the content.
    pub fn read(bytes: &[u8]) -> Result<Self, Refusal> {
        match WithContent::read(bytes) {
            None => Ok(TransactionBytes::from(bytes.to_vec()).into()),
            Some(Ok(WithContent { transaction, content })) => Ok(Self { transaction, content: Some(content) }),
            Some(Err(error)) => Err(Refusal::Malformed(error.to_string())),
        }
    }
}

/// Keeps the contents of private records that lack only endorsements, so that their holders can be asked. Refuses those
/// that nobody could hold, and changes of custody that the ledger contradicts. `contents` has one for each answer of the
/// Mempool, if it came.
pub async fn keep(
    state: &web::Data<State>,
    answers: Vec<Result<Hash, NotAdmitted>>,
    contents: Vec<Option<PrivateContent>>,
) -> Result<Vec<Result<Hash, NotAdmitted>>, Problem> {
    let is_private = |answer: &Result<Hash, NotAdmitted>| match answer {
        Err(NotAdmitted::LacksEndorsements(_, of)) => matches!(of.effect, Effect::Private(_) | Effect::Custody(_)),
        _ => false,
    };
    if !answers.iter().any(is_private) && contents.iter().all(Option::is_none) {
        return Ok(answers);
    }
    let state = state.clone();
    blocking(move || keep_all(&state, answers, contents)).await
}

fn keep_all(
    state: &State,
    mut answers: Vec<Result<Hash, NotAdmitted>>,
    contents: Vec<Option<PrivateContent>>,
) -> Result<Vec<Result<Hash, NotAdmitted>>, Problem> {
    let registry = state.api.members.registry();
    let mut new = Vec::new();
    for (answer, content) in answers.iter_mut().zip(contents) {
        let Err(NotAdmitted::LacksEndorsements(_, transaction)) = answer else { continue };
        let checked = match (&transaction.effect, content) {
            (Effect::Private(_), content) => check(state, transaction, content, &registry)?,
            (_, Some(_)) => Err(Refusal::Malformed("it holds no private record, and came with a content".into())),
            (Effect::Custody(change), None) => check_custody(state, transaction, change)?.map(|()| None),
            (_, None) => continue,
        };
        match checked {
            Ok(content) => new.extend(content),
            Err(refusal) => *answer = Err(refusal.into()),
        }
    }
    let full = state.api.vault.keep(&new)?;
    for answer in &mut answers {
        if let Err(NotAdmitted::LacksEndorsements(_, transaction)) = answer
            && let Err(refusal) = offer(state, transaction, &full)?
        {
            *answer = Err(refusal.into());
        }
    }
    Ok(answers)
}

/// Lets the holders of a transaction's private record fetch its attachments. Refuses it if something of it is not here.
fn offer(state: &State, transaction: &Transaction, full: &BTreeSet<ContentId>) -> Result<Result<(), Refusal>, Problem> {
    let (vault, own) = (&state.api.vault, &state.api.me.organisation);
    let (to, id) = match &transaction.effect {
        Effect::Private(private) => (&private.holders[..], transaction.content_for(own)),
        Effect::Custody(change) => match &**change {
            CustodyChange::Share(share) => (slice::from_ref(&share.with), transaction.content_for(&share.with)),
            CustodyChange::Purge(_) => return Ok(Ok(())),
        },
        _ => return Ok(Ok(())),
    };
    let Some(id) = id else { return Ok(Ok(())) };
    if full.contains(&id) {
        return Ok(Err(vault.no_room(&id, &transaction.author.organisation)?.into()));
    }
    let missing: Vec<String> = vault.missing(&id)?.into_iter().map(|wanted| wanted.attachment.name).collect();
    if !missing.is_empty() {
        return Ok(Err(PrivateRefused::Attachments(missing).into()));
    }
    vault.offer_attachments(&id, to, transaction.expires)?;
    Ok(Ok(()))
}

/// Checks a new private record. Returns its content.
fn check(
    state: &State,
    transaction: &Transaction,
    content: Option<PrivateContent>,
    registry: &Registry,
) -> Result<Result<Option<New>, Refusal>, Problem> {
    let not_here = || Ok(Err(PrivateRefused::Gateway(state.api.me.clone()).into()));
    let Some(id) = transaction.content_for(&state.api.me.organisation) else { return not_here() };
    // What is here already is checked, too: it may have come with a share, which says nothing about its type.
    let found = content.map_or_else(|| state.api.vault.get(&id), |content| Ok(Some(content)))?;
    let Some(content) = found else { return not_here() };
    let fits = transaction.check_content(&id, &content, registry);
    let fits = fits.and_then(|()| Ok(state.api.vault.check_attachments(&content)?));
    Ok(fits.map(|()| Some(New::of(transaction, id, content))))
}

/// Checks a change of custody against the record. Without this check, anybody who may submit here could have the content
/// sent to his own organisation. This node signs a share that passes: that its author may read the record.
fn check_custody(
    state: &State,
    transaction: &Transaction,
    change: &CustodyChange,
) -> Result<Result<(), Refusal>, Problem> {
    let found = state.api.ledger.transaction(change.record())?;
    let private = found.and_then(|(_, bytes)| private_record(&bytes));
    let refused = |reason| Ok(Err(PrivateRefused::Custody(reason).into()));
    if let Err(reason) = change.check_record(private.as_ref(), &transaction.author) {
        return refused(reason);
    }
    if state.api.vault.is_purged(change.record())? {
        return refused("the record was destroyed");
    }
    if let CustodyChange::Share(share) = change {
        let until = private.as_ref().and_then(|private| private.until);
        if until.is_some_and(|until| until < state.api.members.ledger_clock().now) {
            // Its term is over, also if this node has not destroyed it yet.
            return refused("the record was destroyed");
        }
        let author = &transaction.author;
        if author.organisation != state.api.me.organisation {
            return Ok(Err(PrivateRefused::ShareGateway(author.organisation.clone()).into()));
        }
        if state.access(author).is_err() {
            return refused("its author may not read the record");
        }
        if state.api.vault.shared_with(&share.record)?.contains(&share.with) {
            return refused("the organisation holds the record already");
        }
    }
    let shared = match change {
        CustodyChange::Share(share) => transaction.content_for(&share.with),
        CustodyChange::Purge(_) => None,
    };
    let vault = &state.api.vault;
    let is_here = match shared {
        Some(id) => vault.holds(&id)? && vault.missing(&id)?.is_empty(),
        None => true,
    };
    Ok(if is_here { Ok(()) } else { Err(PrivateRefused::Gateway(state.api.me.clone()).into()) })
}

/// A private record with its content.
#[derive(Serialize)]
struct Shown {
    content: Box<PrivateContent>,
    holders: Vec<Name>,
    id: Hash,
    #[serde(rename = "type")]
    record_type: Option<Name>,
    until: Option<Timestamp>,
}

/// Shows the content of a committed private record.
pub async fn get(state: web::Data<State>, By(caller): By, path: web::Path<String>) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    let access = state.access(&caller.identity)?;
    wait::committed(&state, vec![id], COMMITTED_WAIT).await?;
    let reading = state.clone();
    let made = in_turn(&reading.shown, &caller.identity, move || {
        let transaction = state.api.ledger.transaction(&id)?.ok_or_else(|| Problem::not_committed(&id))?;
        let private = private_record(&transaction.1)
            .ok_or_else(|| Problem::not_found(format!("transaction {id} holds no private record")))?;
        let Visibility::Content(content) = access.shown(&state).content(&id, &private)? else {
            return Err(why_not_shown(&state, &id, private)?);
        };
        access.log(&state, &id);
        let PrivateRecord { holders, record_type, until, .. } = private;
        encode(&Shown { content, holders, id, record_type, until })
    });
    made.await
}

/// How long an answer waits until the last blocks are searched.
const SEARCHED_WITHIN: Duration = Duration::from_millis(200);

/// Why this node cannot show a private record that is on the ledger.
pub fn why_not_shown(state: &State, id: &Hash, private: PrivateRecord) -> Result<Problem, Problem> {
    let (vault, own) = (&state.api.vault, &state.api.me.organisation);
    let is_over = private.until.is_some_and(|until| until < state.api.members.ledger_clock().now);
    if is_over || vault.is_purged(id)? {
        return Ok(Problem::not_found(format!("the private record of transaction {id} was destroyed by its holders")));
    }
    // Read before the rows, which are written first. The search follows a new block within milliseconds.
    let (head, began) = (state.api.ledger.head().height, Instant::now());
    while !private.holders.contains(own) && vault.searched() < head && began.elapsed() < SEARCHED_WITHIN {
        thread::sleep(Duration::from_millis(5));
    }
    let is_searched = vault.searched() >= head;
    let content = ContentId { record: *id, root: private.root };
    let is_ours = private.holders.contains(own) || vault.is_lacking(&content)? || vault.is_held(&content)?;
    let others = [private.holders, vault.shared_with(id)?, vault.claimed_by(id)?].concat();
    let others: Vec<String> = others.iter().filter(|one| *one != own).map(ToString::to_string).collect();
    Ok(match (is_ours, others.join(", ")) {
        // They may share it with this organisation.
        (false, _) if !is_searched => {
            Problem::not_ready("this node is still searching the last blocks for private records")
        }
        (false, _) => Problem::not_found(format!("{own} does not hold the private record of transaction {id}")),
        (true, none) if none.is_empty() => Problem::not_ready(format!(
            "this node has lost the private record of transaction {id}, and only another node of {own} can have it; if none \
             has, purge it"
        )),
        (true, others) => Problem::not_ready(format!(
            "this node is still getting the private record of transaction {id}; nodes of {own}, {others} can have it"
        )),
    })
}
