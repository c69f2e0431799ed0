//! `minidlt record-type`: types of records. A type says what its records must contain, and whose
//! signatures they need.

mod check;
mod offline_formulas;
mod template;

use std::{collections::BTreeSet, io::Write as _, path::PathBuf};

use minidlt_client::{
    ClientError, NodeClient,
    api::record_types::{existing_type, type_version},
    block_on,
};
use minidlt_config::{SchemaFile, TypeFile};
use minidlt_protocol::{
    governance::{AcceptRecordType, Change, SetDefinitions, SetRecordType},
    registry::{DefinitionError, KeyRules, MemberStatus, Move, Policy, Privacy, States, Step},
    types::Name,
};
use minidlt_wire::ListedRecordType;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;

use self::{
    check::{TypeCheck, check_conditions, load_file},
    template::Template,
};
use crate::{
    change::{
        acceptance::AcceptFlag,
        author::{Act as _, Author},
    },
    entries::{self, EntryAction, Kind},
    failure::Failure,
    flags::policy,
    say,
};

/// Define, suspend and list record types
#[derive(Debug, clap::Args)]
pub struct RecordTypeCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Set(Set),
    /// Accept the holders and readers that were added to a private type, as an admin of your
    /// organisation
    Accept(Accept),
    /// Suspend a type: its records are refused until it is resumed
    ///
    /// In a type with versions, existing records can still take their steps and be cancelled.
    Suspend(OfOne),
    /// Resume a suspended type
    Resume(OfOne),
    Template(Template),
    Check(TypeCheck),
    /// Print the JSON Schema of type files, for editors
    Schema,
    /// List the record types, one per line
    List(entries::List),
    Show(Show),
    /// Show the changes to a type, with their authors and blocks
    History(entries::OfOne),
}

/// Show a type as JSON
#[derive(Debug, clap::Args)]
struct Show {
    #[command(flatten)]
    entry: entries::OfOne,
    /// Show this version, under which earlier records live [default: the current one]
    #[arg(long, value_name = "N")]
    version: Option<u64>,
}

/// Create or change a record type
///
/// An existing type keeps what the flags omit. A file given with --from is the whole type. The
/// command reports the open records that would no longer fit. To see that before anything changes,
/// use --out.
#[derive(Debug, clap::Args)]
struct Set {
    #[command(flatten)]
    author: Author,
    /// The record type's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// Read the schema, key, policies, references, indexes, states, moves and checks from this YAML
    /// file; see settings.md in the manual
    #[arg(long, value_name = "FILE", conflicts_with_all = ["schema", "policy"])]
    from: Option<PathBuf>,
    /// The JSON Schema file (2020-12 or draft-07) that records must match
    #[arg(long, value_name = "FILE", required_unless_present_any = ["from", "policy", "tally", "keep"])]
    schema: Option<PathBuf>,
    /// Who must sign each record, as JSON or a JSON file [default: unchanged, or only its author]
    ///
    /// The author's signature counts towards the policy, so if two parties must agree, list both:
    /// '{"all": [{"organisation": "Org01", "role": "submitter"}, {"organisation": "Org02", "role":
    /// "submitter"}]}'. An organisation can also come from a field of the record:
    /// '{"organisation_in": "/seller", "role": "submitter"}'.
    #[arg(long, value_name = "FILE|JSON")]
    policy: Option<String>,
    /// Keep a tally of future records, which lets `minidlt statement` prove completeness; cannot be
    /// turned off
    #[arg(long)]
    tally: bool,
    /// With --from, keep the options of the existing type that the file omits
    #[arg(long)]
    keep: bool,
    #[command(flatten)]
    accept: AcceptFlag,
}

#[derive(Debug, clap::Args)]
struct OfOne {
    #[command(flatten)]
    author: Author,
    /// The record type's name
    #[arg(value_name = "NAME")]
    name: Name,
}

#[derive(Debug, clap::Args)]
struct Accept {
    #[command(flatten)]
    of: OfOne,
    /// Accept this holder, and no entry that you do not name; can be repeated
    #[arg(long, value_name = "/FIELD|ORGANISATION")]
    holder: Vec<String>,
    /// Accept this reader, and no entry that you do not name; can be repeated
    #[arg(long, value_name = "ORGANISATION")]
    reader: Vec<Name>,
}

impl RecordTypeCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Set(set) => set.run(),
            Action::Accept(accept) => accept.run(),
            Action::Suspend(of) => of.stand(MemberStatus::Suspended),
            Action::Resume(of) => of.stand(MemberStatus::Active),
            Action::Template(template) => template.run(),
            Action::Check(check) => check.run(),
            Action::Schema => Ok(say::document(TypeFile::json_schema().as_bytes())?),
            Action::List(list) => EntryAction::List(list).run(Kind::RecordType),
            Action::Show(show) => show.run(),
            Action::History(entry) => EntryAction::History(entry).run(Kind::RecordType),
        }
    }
}

impl Show {
    fn run(self) -> Result<(), Failure> {
        let Some(version) = self.version else {
            return EntryAction::Show(self.entry).run(Kind::RecordType);
        };
        let name: Name = self.entry.name.parse().map_err(Failure::usage)?;
        let found = block_on(async {
            type_version(&self.entry.connect.node().await?, &name, version).await
        })?;
        Ok(writeln!(say::lines(), "{:#}", json!(found))?)
    }
}

impl Set {
    fn run(self) -> Result<(), Failure> {
        let Self { author, name, from, schema: path, policy, tally, keep, accept } = self;
        let file = from.as_deref().map(load_file).transpose()?;
        let schema = match &file {
            Some(file) => Some(file.schema.clone()),
            None => path.as_deref().map(SchemaFile::load).transpose()?,
        };
        let policy = policy.as_deref().map(policy::parse).transpose()?;

        let is_whole = from.is_some() && !keep;

        author.make_if_needed(async |node| {
            let rules = node.status().await?.rules.version;
            let listed = node.listed_type(&name).await?;
            let given = |schema| {
                let set = match file {
                    Some(file) => file.under(rules).into_change(name.clone()),
                    None => SetRecordType { policy, ..SetRecordType::new(name.clone(), schema) },
                };
                SetRecordType { tally: tally || set.tally, ..set }
            };
            let set = match schema.map(|schema| schema.under(rules)) {
                Some(schema) if is_whole || listed.is_none() => {
                    replacing(given(schema), listed.as_ref())?
                }
                schema => {
                    let now = whole(node, &name).await?;
                    kept(given(schema.unwrap_or_else(|| now.schema.clone())), now)
                }
            };

            if let Some((path, compiled)) = from.as_ref().or(path.as_ref()).zip(set.compile().ok())
            {
                check_conditions(path, &compiled)?;
            }

            // A new schema can break the checks that are kept.
            if let Some(path) =
                from.or(path.filter(|_| set.compile().is_ok_and(|of| of.has_checks())))
            {
                let content = |error: ClientError| match error {
                    ClientError::Refused { problem, .. } if problem.status == UNPROCESSABLE => {
                        ClientError::Content { path, what: with_exact_cause(problem.detail, &set) }
                    }
                    error => error,
                };
                node.check_change(&Change::SetRecordType(set.clone())).await.map_err(content)?;
            }

            let mut definitions = SetDefinitions::default();
            definitions.record_types.push(set);
            accept.change(definitions, node).await
        })
    }
}

/// The status with which a node refuses what a transaction says.
const UNPROCESSABLE: u16 = 422;

/// The text of a node's refusal is consensus, and so cannot gain the move or step that is at fault.
fn with_exact_cause(mut refusal: String, set: &SetRecordType) -> String {
    let Ok(compiled) = set.compile() else { return refusal };
    for error in [DefinitionError::MoveForm, DefinitionError::OpenAmount] {
        refusal = refusal.replace(&error.to_string(), &compiled.explain(&error));
    }
    refusal
}

/// Returns the options of `given`, and takes those that it omits from `now`. This works because an
/// unused option is not serialised.
fn overlay<T: Serialize + DeserializeOwned>(given: &T, now: &T) -> T {
    let mut options = json!(now);
    for (name, value) in json!(given).as_object().into_iter().flatten() {
        options[name] = value.clone();
    }
    serde_json::from_value(options).expect("each option is that of a valid value")
}

/// Completes the given type with the settings of the current type.
fn kept(given: SetRecordType, now: SetRecordType) -> SetRecordType {
    let others = overlay(&given, &now);
    // A round trip through JSON may change the bytes of a schema.
    SetRecordType { schema: given.schema, keyed: kept_rules(given.keyed, now.keyed), ..others }
}

fn kept_rules(given: Option<KeyRules>, now: Option<KeyRules>) -> Option<KeyRules> {
    let Some((given, now)) = given.clone().zip(now.clone()) else { return given.or(now) };
    let others = overlay(&given, &now);
    Some(KeyRules {
        states: kept_states(given.states, now.states),
        moves: kept_moves(given.moves, now.moves),
        ..others
    })
}

/// Merges the given moves with the current ones. A type file lists `moves`, `limits` and `freezes`
/// separately, so each list is kept unless it is given.
fn kept_moves(given: Vec<Move>, mut now: Vec<Move>) -> Vec<Move> {
    if !given.is_empty() {
        now.retain(|old| given.iter().all(|new| new.control != old.control));
        now.extend(given);
        now.sort_by_key(|it| it.control);
    }
    now
}

/// Merges the given states with the current ones. A given step redefines who signs it and what it
/// may change. Its other options are kept.
fn kept_states(given: Option<States>, now: Option<States>) -> Option<States> {
    let Some((mut given, now)) = given.clone().zip(now.clone()) else { return given.or(now) };
    for step in &mut given.steps {
        let Some(same) = now.steps.iter().find(|other| other.name() == step.name()) else {
            continue;
        };
        *step = overlay(
            step,
            &Step { policy: None, fields: Vec::new(), documents: None, ..same.clone() },
        );
    }
    Some(overlay(&given, &now))
}

/// Returns a change that replaces the current type, if there is one. A suspended type stays so,
/// because a type file cannot state that.
fn replacing(
    set: SetRecordType,
    now: Option<&ListedRecordType>,
) -> Result<SetRecordType, ClientError> {
    let (Some(now), name) = (now, &set.name) else { return Ok(set) };
    if now.keyed.is_some() && set.keyed.is_none() {
        let what = format!(
            "record type {name} has a key, which cannot be removed; specify `key`, or add --keep"
        );
        return Err(ClientError::Usage(what));
    }
    if privacy(&now.keyed).is_some() && privacy(&set.keyed).is_none() {
        let what = format!(
            "record type {name} is private, which cannot be undone; specify `private`, or add \
             --keep"
        );
        return Err(ClientError::Usage(what));
    }

    let staying = options(&set.policy, &set.keyed, &set.indexes);
    let removed: Vec<_> = options(&now.policy, &now.keyed, &now.indexes)
        .difference(&staying)
        .map(|option| format!("`{option}`"))
        .collect();
    if !removed.is_empty() {
        say::note(format_args!("this removes {} of record type {name}", removed.join(", ")));
    }

    let standing = Some(now.standing).filter(|standing| !standing.is_active());
    Ok(SetRecordType { revision: Some(now.revision), standing, ..set })
}

/// Returns the names of the options that are set.
fn options(
    policy: &Option<Policy>,
    keyed: &Option<KeyRules>,
    indexes: &[String],
) -> BTreeSet<String> {
    let keyed = json!(keyed);
    let mut names: BTreeSet<_> =
        keyed.as_object().into_iter().flatten().map(|(name, _)| name.clone()).collect();
    names.extend(policy.is_some().then(|| "policy".to_owned()));
    names.extend((!indexes.is_empty()).then(|| "indexes".to_owned()));
    names
}

fn privacy(keyed: &Option<KeyRules>) -> Option<&Privacy> {
    keyed.as_ref()?.private.as_ref()
}

/// Returns a change that repeats the current definition of a type.
async fn whole(node: &NodeClient, name: &Name) -> Result<SetRecordType, ClientError> {
    Ok(SetRecordType::of(name.clone(), existing_type(node, name).await?))
}

impl Accept {
    fn run(self) -> Result<(), Failure> {
        let Self { of: OfOne { author, name }, holder, reader } = self;
        block_on(async {
            let session = author.connect.session()?;
            let (node, _) = session.first_to_sign_for().await?;
            let own = session.user.identity.organisation.clone();
            let found = existing_type(&node, &name).await?;

            let mut privacy = found.privacy().cloned();
            if let Some(privacy) =
                privacy.as_mut().filter(|_| !holder.is_empty() || !reader.is_empty())
            {
                let holders = holder
                    .iter()
                    .filter(|it| !privacy.holders.contains(it))
                    .map(|it| format!("holder {it}"));
                let readers = reader
                    .iter()
                    .filter(|it| !privacy.readers.contains(it))
                    .map(|it| format!("reader {it}"));
                if let Some(entry) = holders.chain(readers).next() {
                    let what = format!(
                        "record type {name} has no {entry}; see minidlt record-type show {name}"
                    );
                    return Err(ClientError::Usage(what).into());
                }
                privacy.holders.retain(|entry| holder.contains(entry));
                privacy.readers.retain(|entry| reader.contains(entry));
            }

            let Some(accept) =
                privacy.and_then(|privacy| AcceptRecordType::pending(name, own, &privacy))
            else {
                return Ok(writeln!(say::out(), "nothing to accept; nothing was signed")?);
            };

            let holders = accept.holders.iter().map(|entry| format!("holder {entry}"));
            let entries: Vec<_> = holders
                .chain(accept.readers.iter().map(|entry| format!("reader {entry}")))
                .collect();
            writeln!(say::out(), "accepts {}", entries.join(", ")).map_err(Failure::failed)?;
            author.how.carry_out(session, &node, Change::AcceptRecordType(accept).operation()).await
        })
    }
}

impl OfOne {
    /// Suspends or resumes the type. The change repeats the whole type, so that its endorsers see
    /// the result.
    fn stand(self, standing: MemberStatus) -> Result<(), Failure> {
        let Self { author, name } = self;
        author.make(async |node| {
            Ok(Change::SetRecordType(SetRecordType {
                standing: Some(standing),
                ..whole(node, &name).await?
            }))
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn generated_schema_of_type_files_is_up_to_date() {
        expect_test::expect_file!["../../../../docs/reference/type-file.schema.json"]
            .assert_eq(&TypeFile::json_schema());
    }

    #[test]
    fn every_option_that_is_not_given_is_kept() {
        let samples = crate::change::samples::changes();
        let now = samples.iter().flat_map(Change::types_set).next().unwrap();
        let keyed = KeyRules { key: now.keyed.clone().unwrap().key, ..KeyRules::default() };
        let given = SetRecordType {
            keyed: Some(keyed),
            ..SetRecordType::new(now.name.clone(), now.schema.clone())
        };
        assert_eq!(kept(given, now.clone()), *now);
    }

    #[test]
    fn meaning_of_states_is_kept() {
        let given = json!({"field": "status", "first": ["a"], "steps": [{"from": "a", "to": "b"}]});
        let mut now = given.clone();
        now["pending"] = json!(["a"]);
        now["posted"] = json!(["b"]);
        now["steps"][0]["match"] = json!(true);
        let [given, now] =
            [given, now].map(|states| serde_json::from_value::<Option<States>>(states).unwrap());
        assert_eq!(kept_states(given, now.clone()), now);
    }

    #[test]
    fn checks_of_steps_are_kept_unless_others_are_given() {
        let states = |step: Value| -> Option<States> {
            serde_json::from_value(json!({"field": "status", "first": ["a"], "steps": [step]}))
                .unwrap()
        };
        let [old, new] = ["x", "y"]
            .map(|rule| states(json!({"from": "a", "to": "b", "checks": [{"rule": rule}]})));
        assert_eq!(kept_states(states(json!({"from": "a", "to": "b"})), old.clone()), old);
        assert_eq!(kept_states(new.clone(), old), new);
    }
}
