//! The private records of a whole transaction, for clients that follow the chain.
//!
//! A *gap* is a record that the caller should get, but that the node cannot show because it lacks a
//! content. The gap is *written off* if the caller's organisation has accepted that loss.

use actix_web::{HttpResponse, web};
use minidlt_logic::stores::{VaultNotes as _, VaultStore as _};
use minidlt_protocol::{
    keyed::{Edit, Moment, keyed_type},
    private::{PrivateEdit, PrivateRecord},
    private_keyed::{Scope, TagEntry, TagTable},
    transaction::{Content, open},
    types::{Hash, Name},
    view::TransactionView,
};
use minidlt_services::private_records::Access;
use minidlt_storage::{ledger::reader::ReadError, vault::Visibility};
use minidlt_wire::{
    ContentsQuery, Gap, Gaps, HeldContent, HeldContents, WithGaps, limits::PAGE_BYTES,
};

use super::wait;
use crate::{
    State,
    server::{
        auth::By,
        json::encode,
        parameters::{Query, part},
        problem::Problem,
        turns::in_turn,
    },
};

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(query): Query<ContentsQuery>,
) -> Result<HttpResponse, Problem> {
    let id: Hash = part("id", &path)?;
    let node = state.clone();
    let access = wait::access(&state, &caller.identity, id).await?;
    in_turn(&state.pages, &caller.identity, move || encode(&page(&node, &access, id, &query)?))
        .await
}

/// Returns one page of the transaction's private records that the caller may read.
fn page(
    state: &State,
    access: &Access,
    id: Hash,
    query: &ContentsQuery,
) -> Result<WithGaps<HeldContents>, Problem> {
    let (_, bytes) =
        state.api.ledger.transaction(&id)?.ok_or_else(|| Problem::not_committed(&id))?;
    let (_, body) = open(bytes.as_slice()).map_err(|error| ReadError(error.to_string()))?;

    let mut page = HeldContents::default();
    let mut bytes = 0;
    let mut gaps = Gaps::default();
    for (at, record) in
        body.operation.private_ids(id).enumerate().skip(query.from.unwrap_or_default())
    {
        if bytes >= PAGE_BYTES {
            page.next = Some(at);
            break;
        }

        if let Some(held) = read(state, access, record, query.before == Some(true), &mut gaps)? {
            access.log(&held.private_id);
            bytes += size(&held);
            if held.before.is_some()
                && let Some(version) = version_before_upgrade(state, record.1)?
            {
                page.upgraded_from.insert(held.private_id, version);
            }
            page.records.push(held);
        }
    }

    // Clients assume that a record was purged if it is neither listed nor counted here.
    page.lacking = gaps.missing + gaps.written_off;
    Ok(WithGaps::new(page, gaps))
}

/// If this amendment upgrades its record to another type version, returns the previous version.
fn version_before_upgrade(
    state: &State,
    private: &PrivateRecord,
) -> Result<Option<u64>, ReadError> {
    let (Some(consent), Some(PrivateEdit::Amend { replaces, .. })) =
        (&private.consent, private.keyed)
    else {
        return Ok(None);
    };

    // `terms` is the type version under which a revision was signed.
    let before = entry(state, private, replaces)?.and_then(|(_, replaced)| replaced.consent);
    Ok(Some(before.map_or(0, |before| before.terms)).filter(|version| *version != consent.terms))
}

pub fn size(held: &HeldContent) -> usize {
    held.content.size() + held.before.as_ref().map_or(0, |before| before.as_bytes().len())
}

/// Reads one private record for the caller. `with_before` also asks for the content that an
/// amendment replaces.
///
/// Returns `None` if the caller may not read the record, or if the node lacks a needed content. In
/// the second case, the record is added to `gaps`.
pub fn read(
    state: &State,
    access: &Access,
    (private_id, private): (Hash, &PrivateRecord),
    with_before: bool,
    gaps: &mut Gaps,
) -> Result<Option<HeldContent>, Problem> {
    let content = match access.view().content(&private_id, private)? {
        Visibility::Content(content) => *content,
        Visibility::Nothing => return Ok(None),
        Visibility::NotHere => {
            gaps.add(access.view().gap(private_id, private.record_type.as_ref())?);
            return Ok(None);
        }
    };

    // Only an amendment comes with the content that it replaces. The caller's organisation gets
    // that content if it was a holder or reader of it, and no purge has taken it away.
    let own = access.view().organisation;
    let mut before = None;
    if with_before
        && let Some(PrivateEdit::Amend { replaces, .. }) = private.keyed
        && let Some((scope, replaced)) = entry(state, private, replaces)?
        && (replaced.holders_in(&scope).contains(own) || replaced.readers.contains(own))
        && !state.api.vault.is_purged_for(&replaced.content().record, own)?
    {
        before = state.api.vault.get(&replaced.content())?.map(|earlier| earlier.record);
        // A missing earlier content is a gap, unless the organisation is joining: it becomes a
        // holder with this revision. It was only a reader before, and the holders may have withheld
        // that content from it.
        if before.is_none() && !private.joining.contains(own) {
            let written_off = state.api.vault.is_written_off(&replaced.content().record, own)?;
            gaps.add(Gap::new(private_id, private.record_type.clone(), written_off));
            return Ok(None);
        }
    }

    let (key, owner) =
        key_and_owner(state, private, &content.record, &content.author.organisation)?.unzip();
    Ok(Some(HeldContent { private_id, content, key, owner, before }))
}

/// Looks up the ledger's entry for a revision of the record that `private` belongs to. Returns
/// `None` if the record has no key, or no such revision.
fn entry(
    state: &State,
    private: &PrivateRecord,
    revision: u64,
) -> Result<Option<(Scope, TagEntry)>, ReadError> {
    let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else { return Ok(None) };
    let found = TagTable::at(&state.api.ledger.state(), Moment::LATEST).get(
        &scope,
        keyed.tag(),
        revision,
    )?;
    Ok(found.map(|entry| (scope, entry)))
}

/// Names each keyed private record whose content the view shows, by filling in its key and owner.
pub fn add_names(state: &State, view: &mut TransactionView) -> Result<(), ReadError> {
    for (at, private) in view.body.operation.private_records().iter().enumerate() {
        // A batch has a row for each record. A single record uses the fields of the view itself.
        let (content, key, owner) = match view.private.get_mut(at) {
            Some(row) => (&row.content, &mut row.key, &mut row.owner),
            None => (&view.content, &mut view.key, &mut view.owner),
        };
        if let Some(Some(content)) = content {
            (*key, *owner) =
                key_and_owner(state, private, content, &view.body.author.organisation)?.unzip();
        }
    }
    Ok(())
}

/// Returns a record's key and the organisation that created it, or `None` if it has no key.
pub fn key_and_owner(
    state: &State,
    private: &PrivateRecord,
    content: &Content,
    author: &Name,
) -> Result<Option<(String, Name)>, ReadError> {
    let owner = entry(state, private, 1)?.map_or_else(|| author.clone(), |(_, first)| first.owner);
    let registry = state.api.members.registry();
    let id = private.keyed.and(private.record_type.as_ref()).and_then(|name| {
        let (_, rules) = keyed_type(name, &registry).ok()?;
        Edit::create(name.clone(), content.clone()).id(rules, &owner).ok()
    });
    Ok(id.map(|id| (id.key, owner)))
}
