//! Keyed records. What their routes share: finding the type, the moment and the record that a request means.

pub mod compare;
mod cursor;
pub mod history;
mod holders;
pub mod lists;
mod new_keys;
mod references;

use actix_web::{HttpResponse, http::header, web};
use minidlt_protocol::{
    keyed::{
        Lookup, Moment, RecordId, RecordTable, Revision, Revisions as _, check_key, check_spelling, keyed_type,
        split_name,
    },
    record_proof::MAX_PROVEN_OWNERS,
    registry::{KeyRules, RecordType, Registry},
    statement::RecordName,
    tagged::Scope,
    transaction::Refusal,
    types::{Height, Identity, Name},
};
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::{OneRecordQuery, ProblemKind, Record, RecordQuery};

use self::holders::Holders;
use super::wait;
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

/// A type with a key.
pub fn type_named<'a>(name: &Name, registry: &'a Registry) -> Result<(&'a RecordType, &'a KeyRules), Problem> {
    keyed_type(name, registry).map_err(|refused| match registry.record_types.contains_key(name) {
        true => Problem::refused(&Refusal::from(refused)),
        false => no_type(name),
    })
}

pub fn no_type(name: &Name) -> Problem {
    Problem::not_found(format!("there is no record type '{name}'"))
}

/// The moment that was asked for, or else that of the head; and the last block that can count.
fn moment(state: &State, RecordQuery { height, time }: RecordQuery) -> Result<(Moment, Height), Problem> {
    let head = state.api.ledger.head();
    let latest = Moment { created: head.created, height: head.height };
    match (height, time) {
        (Some(_), Some(_)) => Err(Problem::bad_request("height with time: give one of them")),
        (Some(height), None) if height > head.height => Err(Problem::no_such_block(height, head.height)),
        (Some(height), None) => Ok((state.api.ledger.moment(height)?, height)),
        (None, time) => Ok((time.map_or(latest, |time| latest.min(Moment::after(time))), head.height)),
    }
}

/// A record as a path names it, and who asks.
pub(super) struct Target {
    pub record_type: Name,
    name: String,
    own: Name,
    /// `None` if the record is public.
    holders: Option<Holders>,
}

/// The record that a [`Target`] means.
struct Found {
    id: RecordId,
    revision: Revision,
    other_owners: Vec<Name>,
}

impl From<Found> for Record {
    fn from(Found { id, revision, other_owners }: Found) -> Self {
        Self { other_owners, ..Self::new(id, revision) }
    }
}

impl Target {
    pub fn new((record_type, name): (String, String), caller: &Identity) -> Result<Self, Problem> {
        Ok(Self { record_type: part("type", &record_type)?, name, own: caller.organisation.clone(), holders: None })
    }

    /// The private record of this name, if the query names holders.
    pub fn held_by(self, state: &State, caller: &Identity, holders: Option<&str>) -> Result<Self, Problem> {
        let Some(holders) = holders else { return Ok(self) };
        let names = holders.split(',').map(|name| part("holders", name)).collect::<Result<_, _>>()?;
        Ok(Self { holders: Some(Holders::new(state, caller, &self.record_type, names)?), ..self })
    }

    /// A revision that a later one has replaced.
    fn earlier(&self, state: &State, id: &RecordId, revision: u64) -> Result<Revision, Problem> {
        let reader = state.api.ledger.state();
        let Some(holders) = &self.holders else {
            return Ok(RecordTable::at(&*reader, Moment::LATEST).replaced(id, revision).map_err(ReadError::from)?);
        };
        let found = holders.at(&reader, Moment::LATEST)?.earlier(id, revision)?;
        holders.log(&found);
        Ok(found)
    }

    /// The other organisations whose records a key alone might have meant.
    fn other_owners(&self, state: &State, id: &RecordId, moment: Moment) -> Result<Vec<Name>, Problem> {
        let reader = state.api.ledger.state();
        Ok(match &self.holders {
            _ if self.name != id.key => vec![],
            Some(holders) => holders.at(&reader, moment)?.other_owners(id)?,
            None => RecordTable::at(&*reader, moment).other_owners(id).map_err(ReadError::from)?,
        })
    }

    /// `None` if there is no such record at this moment.
    fn look_up(&self, state: &State, moment: Moment) -> Result<Option<(RecordId, Revision)>, Problem> {
        let (Self { record_type, name, own, holders }, registry) = (self, state.api.members.registry());
        let (RecordType { schema, .. }, rules) = type_named(record_type, &registry)?;
        let (key, _) = split_name(name, rules, &registry);
        check_key(key).map_err(|why| wrong("key", name, format_args!("it {why}")))?;
        let reader = state.api.ledger.state();
        let found = match holders {
            Some(holders) => holders.at(&reader, moment)?.find(rules, name, own, &registry)?,
            None => RecordTable::at(&*reader, moment)
                .find((record_type, rules), name, own, &registry)
                .map_err(ReadError::from)?,
        };
        match found {
            Lookup::Found(id, revision) => {
                holders.iter().for_each(|holders| holders.log(&revision));
                Ok(Some((id, *revision)))
            }
            // Only now: a record may be from an earlier schema.
            Lookup::Missing => match check_spelling(key, rules, schema.content()) {
                Ok(()) => Ok(None),
                Err(why) => Err(wrong("key", name, why)),
            },
            Lookup::Ambiguous(ids) => {
                let names = ids.iter().map(RecordId::name).collect::<Vec<_>>().join(", ");
                let detail = format!("several organisations have a {record_type} {name}; ask for one of {names}");
                Err(Problem::new(ProblemKind::AmbiguousKey, detail))
            }
        }
    }

    fn find(&self, state: &State, asked: RecordQuery) -> Result<Found, Problem> {
        self.find_at(state, moment(state, asked)?, asked.time.is_some())
    }

    fn find_at(&self, state: &State, (moment, height): (Moment, Height), is_time: bool) -> Result<Found, Problem> {
        let absent = || {
            let when = if is_time { "at that time".into() } else { format!("as of block {height}") };
            let held = self.holders.as_ref().map(|holders| format!(" that exactly {holders} hold")).unwrap_or_default();
            Problem::not_found(format!("there is no {} {}{held} {when}", self.record_type, self.name)).at(height)
        };
        let (id, revision) = self.look_up(state, moment)?.ok_or_else(absent)?;
        Ok(Found { other_owners: self.other_owners(state, &id, moment)?, id, revision })
    }

    /// How a statement names the record, and the fields that hold its key.
    pub fn for_statement(&self, state: &State) -> Result<(RecordName, Vec<String>), Problem> {
        let registry = state.api.members.registry();
        let Some(holders) = &self.holders else {
            return Ok((RecordName::Public(self.find(state, RecordQuery::default())?.id), vec![]));
        };
        let ((_, rules), reader) = (type_named(&self.record_type, &registry)?, state.api.ledger.state());
        let holdings = holders.at(&reader, Moment::LATEST)?;
        // A purged record has no content to be found by, and still has a history.
        let id = match holdings.find_entry(rules, &self.name, &self.own, &registry).map_err(ReadError::from)? {
            Lookup::Found(id, _) => id,
            _ => self.find(state, RecordQuery::default())?.id,
        };
        let tag = holdings.tag(&id).ok_or_else(|| Problem::internal("a private record has no tag"))?;
        let Scope { record_type, holders } = holders.scope.clone();
        // A key within an object is not shown unasked, because the whole object would be.
        let fields = rules.key.iter().filter(|field| !field.contains('.')).cloned().collect();
        Ok((RecordName::Private { record_type, holders, tag }, fields))
    }

    /// The records whose absence shows that there is none of this name.
    fn candidates(&self, registry: &Registry) -> Result<Vec<RecordId>, Problem> {
        let (_, rules) = type_named(&self.record_type, registry)?;
        let (key, owner) = split_name(&self.name, rules, registry);
        let owners = match owner.as_ref().or(rules.common.then_some(&self.own)) {
            Some(only) => vec![only],
            None => registry.organisations.keys().collect(),
        };
        if owners.len() > MAX_PROVEN_OWNERS {
            return Err(wrong("key", key, "too many organisations might have it; name one, as in KEY@OWNER"));
        }
        Ok(owners.into_iter().map(|owner| RecordId::new(&self.record_type, rules, key.into(), owner)).collect())
    }
}

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    Query(OneRecordQuery { height, time, holders }): Query<OneRecordQuery>,
) -> Result<HttpResponse, Problem> {
    let (target, reading) = (Target::new(path.into_inner(), &caller.identity)?, state.clone());
    let target = target.held_by(&state, &caller.identity, holders.as_deref())?;
    in_turn(&state.shown, &caller.identity, move || {
        encode(&Record::from(target.find(&reading, RecordQuery { height, time })?))
    })
    .await
}

pub async fn proof(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, Problem> {
    let (target, reading) = (Target::new(path.into_inner(), &caller.identity)?, state.clone());
    let file = format!("attachment; filename=\"{}.proof.json\"", target.record_type);
    wait::certified(&state).await;
    let made = made_in_turn(&state.pages, &caller.identity, move || {
        let ledger = &reading.api.ledger;
        let head = ledger.head();
        let certified = head.height.previous().ok_or_else(Problem::nothing_certified)?;
        let ids = match target.look_up(&reading, ledger.moment(certified)?)? {
            Some((id, _)) => vec![id],
            None => target.candidates(&reading.api.members.registry())?,
        };
        Ok(ledger.record_proof(&head, &ids)?.ok_or_else(Problem::nothing_certified)?.to_text())
    });
    // The text is canonical, so a client must write it to a file unchanged.
    let text = made.await?;
    Ok(HttpResponse::Ok()
        .content_type("application/json")
        .insert_header((header::CONTENT_DISPOSITION, file))
        .body(text))
}
