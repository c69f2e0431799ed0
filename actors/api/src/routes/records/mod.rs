//! The routes of keyed records, and their shared code, which finds the record that a request refers
//! to.

pub mod compare;
pub mod history;
pub mod lists;

use actix_web::{HttpResponse, http::header, web};
pub use minidlt_logic::reads::selection;
use minidlt_logic::reads::{
    Reader,
    cursor::as_of,
    index::{AsOf, View},
    records::{ambiguous, check_one_reading, type_named},
};
use minidlt_protocol::{
    advice::ViewedRecord,
    inventory::Gaps,
    keyed::{Lookup, Moment, RecordId, Revisions as _, check_key, check_spelling, split_name},
    private::PrivateRefused,
    private_keyed::{HeldRecord, HoldingsError, Scope, Standing},
    record_proof::{MAX_PROVEN_OWNERS, ProveError, RecordProof},
    registry::{RecordType, Registry},
    statement::RecordName,
    types::{Height, Identity, Name},
};
use minidlt_storage::vault::IndexedContents;
use minidlt_wire::{OneRecordQuery, Record, RecordProofQuery, RecordQuery};

use self::selection::{Selection, named};
use super::{
    reader::{with_reader, with_view},
    wait,
};
use crate::{
    State,
    server::{
        auth::By,
        json::encode,
        parameters::{Query, part, wrong},
        problem::Problem,
        turns::{in_turn, made_in_turn},
    },
};

/// The record that a request's path names, with the caller and its access.
pub(super) struct Target {
    pub record_type: Name,
    name: String,
    caller: Identity,
    selection: Selection,
}

/// Adds the links and documents of a private revision. If this node lacks a content needed for
/// them, and the type does not declare `private`, the revision is returned without them.
fn complete(view: &View<'_>, found: ViewedRecord) -> Result<ViewedRecord, HoldingsError> {
    match view.complete(found.clone()) {
        Err(HoldingsError::Refused(PrivateRefused::NotHere))
            if view.registry.privacy(&found.id.record_type).is_none() =>
        {
            Ok(found)
        }
        completed => completed,
    }
}

/// Returns the clause to append to "not found" if this node lacks private revisions. They are
/// either still being fetched, or written off (accepted as lost by an admin).
fn lacking(contents: Option<&IndexedContents<'_>>) -> String {
    let gaps: Gaps = contents.into_iter().flat_map(IndexedContents::all_gaps).collect();
    match gaps.missing {
        0 if gaps.written_off > 0 => {
            format!(", but it may be among those that are written off ({})", gaps.written_off)
        }
        0 => String::new(),
        count => format!(
            ", but it may be among the private revisions that this node is still getting ({count})"
        ),
    }
}

impl Target {
    /// `holders` and `private` are the parameters with these names.
    pub fn new(
        state: &State,
        caller: &Identity,
        path: web::Path<(String, String)>,
        holders: Option<&str>,
        private: Option<bool>,
    ) -> Result<Self, Problem> {
        let (record_type, name) = path.into_inner();
        let record_type = part("type", &record_type)?;
        let selection = with_reader(state, caller, |reader| {
            Selection::new(reader, &record_type, named(holders)?, private)
        })?;
        Ok(Self { record_type, name, caller: caller.clone(), selection })
    }

    fn read<T>(
        &self,
        state: &State,
        moment: Moment,
        read: impl FnOnce(&Reader<'_>, &View<'_>, Option<&IndexedContents<'_>>) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        with_view(state, &self.caller, &self.selection, moment, read)
    }

    /// Returns the other organisations that own a record with this key, if the request named no
    /// owner. For a public record, the private index is not consulted.
    fn other_owners(&self, view: &View<'_>, found: &ViewedRecord) -> Result<Vec<Name>, Problem> {
        let view = View { private: view.private.filter(|_| found.private.is_some()), ..*view };
        Ok(if self.name == found.id.key { view.other_owners(&found.id)? } else { vec![] })
    }

    /// Resolves the name to a record, without its content. Returns `None` if there is no such
    /// record.
    fn identify(
        &self,
        view: &View<'_>,
        contents: Option<&IndexedContents<'_>>,
    ) -> Result<Option<(RecordId, Option<HeldRecord>)>, Problem> {
        let Self { record_type, name, caller, .. } = self;
        let own = &caller.organisation;
        let (RecordType { schema, .. }, rules) = type_named(record_type, view.registry)?;
        let (key, _) = split_name(name, rules, view.registry);
        check_key(key).map_err(|why| wrong("key", name, format_args!("it {why}")))?;
        check_one_reading(view, record_type, name, own)?;

        match view.identify(record_type, name, own)? {
            Lookup::Found(id, held) => Ok(Some((id, *held))),
            Lookup::Missing => {
                // Check the spelling only after the look-up has failed: an existing record may have
                // a key from an earlier schema.
                check_spelling(key, rules, schema.content())
                    .map_err(|why| wrong("key", name, why))?;
                if contents.map_or(Ok(false), |contents| contents.lacks_held(record_type))? {
                    let detail = format!(
                        "this node has no {record_type} {name}{}; try again later",
                        lacking(contents)
                    );
                    return Err(Problem::not_ready(detail));
                }
                Ok(None)
            }
            Lookup::Ambiguous(ids) => Err(ambiguous(record_type, name, &ids).into()),
        }
    }

    /// Builds the "not found" error, with hints on why the record may exist nonetheless.
    fn absent(
        &self,
        reader: &Reader<'_>,
        contents: Option<&IndexedContents<'_>>,
        (height, is_time): (Height, bool),
    ) -> Problem {
        let when = if is_time { "at that time".into() } else { format!("as of block {height}") };
        let holders = &self.selection.holders;
        let held = if holders.is_empty() {
            String::new()
        } else {
            let names: Vec<_> = holders.iter().map(Name::as_str).collect();
            format!(" that exactly {} hold", names.join(", "))
        };

        let Self { record_type, name, .. } = self;
        let hint = match self.selection.hint(reader, record_type) {
            Ok(hint) => hint,
            Err(error) => return error.into(),
        };

        Problem::not_found(format!(
            "there is no {record_type} {name}{held} {when}{}{hint}",
            lacking(contents)
        ))
        .at(height)
    }

    /// Returns the record's latest revision. `when` is for the error: the last block that counts,
    /// and whether the request gave a time.
    fn find(
        &self,
        reader: &Reader<'_>,
        view: &View<'_>,
        contents: Option<&IndexedContents<'_>>,
        when: (Height, bool),
    ) -> Result<ViewedRecord, Problem> {
        let found = match self.identify(view, contents)? {
            Some((_, Some(held))) => view.latest(&held)?,
            Some((id, None)) => view.get(&id)?,
            None => None,
        };
        found.ok_or_else(|| self.absent(reader, contents, when))
    }

    fn show(
        &self,
        reader: &Reader<'_>,
        view: &View<'_>,
        found: ViewedRecord,
    ) -> Result<Record, Problem> {
        let other_owners = self.other_owners(view, &found)?;
        Ok(Record { other_owners, ..self.selection.show(reader, complete(view, found)?) })
    }

    /// How a statement names the record, and the fields that hold its key. A purged record still
    /// has a history.
    pub fn for_statement(&self, state: &State) -> Result<(RecordName, Vec<String>), Problem> {
        let AsOf { moment, height } = as_of(&*state.api.ledger, RecordQuery::default())?;
        self.read(state, moment, |reader, view, contents| {
            let (id, held) = self
                .identify(view, contents)?
                .ok_or_else(|| self.absent(reader, contents, (height, false)))?;
            let Some(HeldRecord { scope: Scope { record_type, holders }, tag, .. }) = held else {
                return Ok((RecordName::Public(id), vec![]));
            };

            let (_, rules) = type_named(&record_type, view.registry)?;
            // A nested key field is not disclosed by default, because that would disclose the whole
            // object around it.
            let fields = rules.key.iter().filter(|field| !field.contains('.')).cloned().collect();
            Ok((RecordName::Private { record_type, holders, tag }, fields))
        })
    }

    /// Returns a proof of the record's current revision, or of its absence.
    fn prove(&self, state: &State, disclose: Option<&str>) -> Result<RecordProof, Problem> {
        let ledger = &state.api.ledger;
        let head = ledger.head();
        let certified = head.height.previous().ok_or_else(Problem::nothing_certified)?;

        self.read(state, ledger.moment(certified)?, |reader, view, contents| {
            let (_, rules) = type_named(&self.record_type, view.registry)?;
            let ids = match (self.identify(view, contents)?, contents) {
                (Some((_, Some(held))), Some(contents)) => {
                    // A host may have the current revision for another of its members.
                    let latest = view.latest(&held)?.map(|found| found.revision.revision);
                    if latest != Some(held.last.revision) && held.last.standing != Standing::Purged
                    {
                        return Err(ProveError::NotHeld(held.last.revision).into());
                    }

                    let head = ledger.certified_at(head.height, head.certified_version)?;
                    let head = head.ok_or_else(Problem::nothing_certified)?;
                    let disclose = minidlt_parse::names::of_parameter(disclose);
                    let (proof, id) =
                        RecordProof::of_private(&**view.reader, head, &held, contents, &disclose)?;
                    (reader.log)(&id);
                    return Ok(proof);
                }
                (Some((id, _)), _) => vec![id],
                // The absence of a private record cannot be proven.
                _ if !view.holders.is_empty() || rules.is_all_private() => {
                    return Err(self.absent(reader, contents, (certified, false)));
                }
                _ => self.candidates(view.registry)?,
            };

            ledger.record_proof(&head, &ids)?.ok_or_else(Problem::nothing_certified)
        })
    }

    /// Returns every id that the name could refer to. A proof of absence must cover them all.
    fn candidates(&self, registry: &Registry) -> Result<Vec<RecordId>, Problem> {
        let (_, rules) = type_named(&self.record_type, registry)?;
        let (key, owner) = split_name(&self.name, rules, registry);
        let owners = match owner.as_ref().or(rules.common.then_some(&self.caller.organisation)) {
            Some(only) => vec![only],
            None => registry.organisations.keys().collect(),
        };
        if owners.len() > MAX_PROVEN_OWNERS {
            return Err(wrong(
                "key",
                key,
                "too many organisations might have it; name one, as in KEY@OWNER",
            )
            .into());
        }

        Ok(owners
            .into_iter()
            .map(|owner| RecordId::new(&self.record_type, rules, key.into(), owner))
            .collect())
    }
}

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    Query(OneRecordQuery { height, time, holders, private }): Query<OneRecordQuery>,
) -> Result<HttpResponse, Problem> {
    let target = Target::new(&state, &caller.identity, path, holders.as_deref(), private)?;
    let reading = state.clone();

    in_turn(&state.shown, &caller.identity, move || {
        let AsOf { moment, height } = as_of(&*reading.api.ledger, RecordQuery { height, time })?;
        target.read(&reading, moment, |reader, view, contents| {
            let found = target.find(reader, view, contents, (height, time.is_some()))?;
            encode(&target.show(reader, view, found)?)
        })
    })
    .await
}

pub async fn proof(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    Query(RecordProofQuery { holders, private, disclose }): Query<RecordProofQuery>,
) -> Result<HttpResponse, Problem> {
    let target = Target::new(&state, &caller.identity, path, holders.as_deref(), private)?;
    let reading = state.clone();
    let file = format!("attachment; filename=\"{}.proof.json\"", target.record_type);

    wait::certified(&state).await;
    let made = made_in_turn(&state.pages, &caller.identity, move || {
        Ok(target.prove(&reading, disclose.as_deref())?.to_text())
    });

    // The text is canonical, so a client must write it to a file unchanged.
    let text = made.await?;
    Ok(HttpResponse::Ok()
        .content_type("application/json")
        .insert_header((header::CONTENT_DISPOSITION, file))
        .body(text))
}
