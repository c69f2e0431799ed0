//! The routes of keyed records, and their shared code, which finds the type, the moment and the
//! record that a request refers to.

pub mod compare;
pub mod cursor;
pub mod history;
pub mod lists;
mod references;
pub mod selection;

use actix_web::{HttpResponse, http::header, web};
use minidlt_protocol::{
    advice::ViewedRecord,
    inventory::Gaps,
    keyed::{
        Lookup, Moment, RecordId, Revisions as _, check_key, check_spelling, keyed_type, split_name,
    },
    private::PrivateRefused,
    private_keyed::{HeldRecord, HoldingsError, Scope, Standing},
    record_proof::{MAX_PROVEN_OWNERS, ProveError, RecordProof},
    registry::{KeyRules, RecordType, Registry},
    statement::RecordName,
    transaction::Refusal,
    types::{Height, Identity, Name},
};
use minidlt_storage::vault::IndexedContents;
use minidlt_wire::{OneRecordQuery, ProblemKind, Record, RecordProofQuery, RecordQuery};

use self::selection::{Selection, View, listed, named};
use super::wait;
use crate::{
    State,
    server::{
        auth::By,
        json::encode,
        parameters::{Query, check_time, part, wrong},
        problem::Problem,
        turns::{in_turn, made_in_turn},
    },
};

/// Looks up a record type and its key rules. Fails if the type is unknown or has no key.
pub fn type_named<'a>(
    name: &Name,
    registry: &'a Registry,
) -> Result<(&'a RecordType, &'a KeyRules), Problem> {
    keyed_type(name, registry).map_err(|refused| {
        if registry.record_types.contains_key(name) {
            Problem::refused(&Refusal::from(refused))
        } else {
            no_type(name)
        }
    })
}

pub fn no_type(name: &Name) -> Problem {
    Problem::not_found(format!("there is no record type '{name}'"))
}

pub fn ambiguous(record_type: &Name, name: &str, ids: &[RecordId]) -> Problem {
    let names = ids.iter().map(RecordId::name).collect::<Vec<_>>().join(", ");
    let detail =
        format!("several organisations have a {record_type} {name}; ask for one of {names}");
    Problem::new(ProblemKind::AmbiguousKey, detail)
}

/// Refuses a name that is both `KEY@OWNER` and the key of one of the caller's own records.
pub fn check_one_reading(
    view: &View<'_>,
    record_type: &Name,
    name: &str,
    own: &Name,
) -> Result<(), Problem> {
    let Some(id) = view.other_reading(record_type, name, own)? else { return Ok(()) };
    let detail = format!(
        "{name} has two readings: as KEY@OWNER, and as the key of your own {record_type}; for that \
         record, write {}",
        id.name()
    );
    Err(Problem::new(ProblemKind::AmbiguousKey, detail))
}

/// Returns the requested moment (by default the head's), and the height of the last block that can
/// affect the answer.
fn moment(
    state: &State,
    RecordQuery { height, time }: RecordQuery,
) -> Result<(Moment, Height), Problem> {
    let head = state.api.ledger.head();
    let latest = Moment { created: head.created, height: head.height };
    check_time("time", time)?;

    match (height, time) {
        (Some(_), Some(_)) => Err(Problem::bad_request("height with time: give one of them")),
        (Some(height), None) if height > head.height => {
            Err(Problem::no_such_block(height, head.height))
        }
        (Some(height), None) => Ok((state.api.ledger.moment(height)?, height)),
        (None, time) => {
            Ok((time.map_or(latest, |time| latest.min(Moment::after(time))), head.height))
        }
    }
}

/// The record that a request's path names, with the caller's organisation and access.
pub(super) struct Target {
    pub record_type: Name,
    name: String,
    own: Name,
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
    pub fn new((record_type, name): (String, String), caller: &Identity) -> Result<Self, Problem> {
        let own = caller.organisation.clone();
        let selection = Selection::default();
        Ok(Self { record_type: part("type", &record_type)?, name, own, selection })
    }

    /// Applies the parameters `holders` and `private`.
    pub fn held_by(
        self,
        state: &State,
        caller: &Identity,
        holders: Option<&str>,
        private: Option<bool>,
    ) -> Result<Self, Problem> {
        Ok(Self {
            selection: Selection::new(state, caller, &self.record_type, named(holders)?, private)?,
            ..self
        })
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
        let Self { record_type, name, own, .. } = self;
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
            Lookup::Ambiguous(ids) => Err(ambiguous(record_type, name, &ids)),
        }
    }

    /// Builds the "not found" error, with hints on why the record may exist nonetheless.
    fn absent(
        &self,
        view: &View<'_>,
        contents: Option<&IndexedContents<'_>>,
        (height, is_time): (Height, bool),
    ) -> Problem {
        let when = if is_time { "at that time".into() } else { format!("as of block {height}") };
        let holders = &self.selection.holders;
        let held = if holders.is_empty() {
            String::new()
        } else {
            format!(" that exactly {} hold", listed(holders))
        };

        let Self { record_type, name, .. } = self;
        let hint = match self.selection.hint(view, record_type) {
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
        view: &View<'_>,
        contents: Option<&IndexedContents<'_>>,
        when: (Height, bool),
    ) -> Result<ViewedRecord, Problem> {
        let found = match self.identify(view, contents)? {
            Some((_, Some(held))) => view.latest(&held)?,
            Some((id, None)) => view.get(&id)?,
            None => None,
        };
        found.ok_or_else(|| self.absent(view, contents, when))
    }

    fn show(&self, view: &View<'_>, found: ViewedRecord) -> Result<Record, Problem> {
        let other_owners = self.other_owners(view, &found)?;
        Ok(Record { other_owners, ..self.selection.show(complete(view, found)?) })
    }

    /// How a statement names the record, and the fields that hold its key. A purged record still
    /// has a history.
    pub fn for_statement(&self, state: &State) -> Result<(RecordName, Vec<String>), Problem> {
        let (moment, height) = moment(state, RecordQuery::default())?;
        self.selection.read(state, moment, |view, contents| {
            let (id, held) = self
                .identify(view, contents)?
                .ok_or_else(|| self.absent(view, contents, (height, false)))?;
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

        self.selection.read(state, ledger.moment(certified)?, |view, contents| {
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
                    self.selection.access.iter().for_each(|access| access.log(&id));
                    return Ok(proof);
                }
                (Some((id, _)), _) => vec![id],
                // The absence of a private record cannot be proven.
                _ if !view.holders.is_empty() || rules.is_all_private() => {
                    return Err(self.absent(view, contents, (certified, false)));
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
        let owners = match owner.as_ref().or(rules.common.then_some(&self.own)) {
            Some(only) => vec![only],
            None => registry.organisations.keys().collect(),
        };
        if owners.len() > MAX_PROVEN_OWNERS {
            return Err(wrong(
                "key",
                key,
                "too many organisations might have it; name one, as in KEY@OWNER",
            ));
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
    let target = Target::new(path.into_inner(), &caller.identity)?;
    let reading = state.clone();
    let target = target.held_by(&state, &caller.identity, holders.as_deref(), private)?;

    in_turn(&state.shown, &caller.identity, move || {
        let (moment, height) = moment(&reading, RecordQuery { height, time })?;
        target.selection.read(&reading, moment, |view, contents| {
            encode(&target.show(view, target.find(view, contents, (height, time.is_some()))?)?)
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
    let target = Target::new(path.into_inner(), &caller.identity)?;
    let reading = state.clone();
    let target = target.held_by(&state, &caller.identity, holders.as_deref(), private)?;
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
