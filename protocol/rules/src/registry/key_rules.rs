//! What a record type says about records with a key: which fields make it, and how a record may
//! change.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{Check, Move, Phase, Policy, Privacy};
use crate::detail::coded;
use minidlt_core::{
    codec::clip,
    limits::MAX_HOLDERS,
    private::is_false,
    types::{Name, RulesVersion},
};

/// Limit: most fields of a record type's `key`.
pub const MAX_KEY_FIELDS: usize = 8;
/// Limit: most `references` of a record type, and most `indexes`.
pub const MAX_INDEXED_FIELDS: usize = 16;
/// Limit: most entries in any other list of a record type, such as `fixed` or `steps`.
pub const MAX_TYPE_LIST: usize = 64;
/// Limit: most bytes of the name of a field or a state in a record type.
pub const MAX_FIELD_BYTES: usize = 128;

/// The rules of a type whose records have a key. A field is named as in queries: `number`, or
/// `lines.lot`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyRules {
    /// The fields that make the key. Each holds text or a whole number. Never changes.
    pub key: Vec<String>,
    /// Whether a key is taken for all organisations at once. Otherwise each has its own keys. Never
    /// changes.
    #[serde(default, skip_serializing_if = "is_false")]
    pub common: bool,
    /// Who must sign an amendment. If left out: the type's policy, and a submitter of the record's
    /// owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amend: Option<Policy>,
    /// Who must sign a cancellation. If left out, the same as for an amendment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancel: Option<Policy>,
    /// Fields that no amendment changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fixed: Vec<String>,
    /// Fields that name records, each with the type of these.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub references: BTreeMap<String, Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub states: Option<States>,
    /// Makes its new records private. It is never removed. From version 4 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Privacy")]
    pub private: Option<Privacy>,
    /// What its records move in books. From version 4 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub moves: Vec<Move>,
}

/// The values that a field goes through.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct States {
    /// A field at the top level.
    pub field: String,
    /// The values that a new record may have.
    pub first: Vec<String>,
    pub steps: Vec<Step>,
    /// The states in which moves reserve the payer's amount.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub pending: Vec<String>,
    /// The states in which moves count.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub posted: Vec<String>,
}

/// A change of state that is allowed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Step {
    pub from: String,
    pub to: String,
    /// Who must sign it. If left out, the same as for an amendment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    /// Fields at the top level that may change with it, by the same signatures.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<String>,
    /// Whether documents or attachments may be added with it, by the same signatures. From version
    /// 4 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    pub documents: Option<bool>,
    /// Conditions for taking it. From version 4 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub checks: Vec<Check>,
    /// Whether it is signed by the parties of the moves that have not consented yet.
    #[serde(rename = "match")]
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    pub matches: Option<bool>,
}

/// Why the key, the references, the states or the indexes of a type are refused. The texts are in
/// results of blocks.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum DefinitionError {
    Count { list: &'static str, count: usize, least: usize, most: usize },
    Repeated { list: &'static str, entry: String },
    Name { list: &'static str, entry: String },
    Pointer { list: &'static str, entry: String },
    Target(Name),
    FixedState,
    OtherKey,
    StaysPrivate,
    PointerRemoved(String),
    Stranger(String),
    NotAdded(String),
    OtherMoves,
    NoMoves,
    PrivateMoves(Name),
    PublicMoves(Name),
    OtherKeeper(Name),
    KeeperNoHolder(Name),
    UnknownKeeper(Name),
    MatchKey,
    NothingPosted,
    UnknownState(String),
    UnknownBook(Name),
    MoveValue { list: &'static str, entry: String },
    MoveForm,
    NoAsset(Name),
    RecordAsset(Name),
    OpenAmount,
    Decimals(u32),
    OtherBook,
    NoIssuer,
    AssetType(Name),
    Option(#[from] super::OptionError),
}

coded! { DefinitionError:
    Count { list, count, least, most } => "list-length",
        "'{list}' has {count} entries; it needs from {least} to {most}";
    Repeated { list, entry } => "entry-repeated", "'{list}' has {entry:?} twice";
    Name { list, entry } => "bad-name",
        "'{list}' has {entry:?}; a name has 1 to {limit} bytes and no control character", limit = MAX_FIELD_BYTES;
    Pointer { list, entry } => "name-is-pointer",
        "'{list}' has {entry:?}; name a field without a slash before it, and a field within it as \
         `outer.inner`";
    Target(name) => "unknown-target",
        "'references' names the type '{name}', which is not there or has no key; set that type \
         first";
    FixedState => "fixed-state",
        "the field of 'states' is in 'key' or 'fixed', so it could never change";
    OtherKey => "key-changed",
        "'key' and 'common' can be given only to a new type, and never change; make a type with \
         another name";
    StaysPrivate => "stays-private",
        "'private' cannot be removed from a type; keep it, or make a type with another name";
    PointerRemoved(entry) => "pointer-removed",
        "{entry:?} cannot be removed from 'holders', or its party could never leave a record; keep \
         it";
    Stranger(entry) => "unknown-party",
        "'private' has {entry:?}, which is no organisation; write its exact name, or a field as \
         /field";
    NotAdded(entry) => "not-added",
        "{entry:?} is not a holder or reader that was added to it; look at the type again";
    OtherMoves => "moves-changed",
        "only a new type can get 'moves'; it then keeps some, its keeper, and the books whose \
         assets are its records. Under rules 4, moves, their references and the meaning of \
         existing states never change. Keep them, or make a type with another name";
    NoMoves => "no-moves",
        "'pending', 'posted' and 'match' need 'moves'; add moves, or leave these out";
    PrivateMoves(name) => "private-moves",
        "all members read book '{name}', so it would reveal what a private type moves; use a book \
         with a 'keeper'";
    PublicMoves(name) => "public-moves",
        "book '{name}' has a keeper, so only a type with 'private' can move it";
    OtherKeeper(name) => "other-keeper",
        "book '{name}' has another keeper than the type's first book; one must decide all";
    KeeperNoHolder(name) => "keeper-not-listed",
        "{name} keeps the books that it moves; add it to 'holders' in 'private'";
    UnknownKeeper(name) => "unknown-keeper",
        "its 'keeper' is {name}, which is no organisation; write the exact name";
    MatchKey => "match-key",
        "a step with 'match' needs 'common: true', so that all parties mean the same record";
    NothingPosted => "nothing-posted",
        "its moves would never count; list the states in which they do as 'posted'";
    UnknownState(entry) => "unknown-state",
        "{entry:?} is pending or posted, but not in 'first' or a step; correct it";
    UnknownBook(name) => "unknown-book",
        "'moves' names the book '{name}', which does not exist; set that book first";
    MoveValue { list, entry } => "bad-move-value",
        "a move has {entry:?} as '{list}'; write a field as /field, or a constant that is valid \
         there";
    MoveForm => "bad-move-form",
        "a move needs 'from' or 'to', and cannot read the field of 'states'";
    NoAsset(name) => "no-asset",
        "a move in book '{name}' needs 'asset', unless the book has this type as 'assets'";
    RecordAsset(name) => "record-asset",
        "a record of type '{name}' is issued only by its own move, without 'asset'; any other move \
         needs 'from', and a field from 'references' as 'asset'";
    OpenAmount => "open-amount",
        "an owner could raise the amount that its record issues; list that field in 'fixed', or \
         require a person of another party wherever it can change: in 'amend', and in the 'policy' \
         of each step that has it in 'fields'";
    Decimals(limit) => "book-decimals", "'decimals' must be from 0 to {limit}";
    OtherBook => "book-changed",
        "'decimals', 'spend', 'assets' and 'keeper' never change, and a book without 'issue' never \
         gets one; make a book with another name";
    NoIssuer => "no-issuer",
        "it needs 'issue', the policy for new amounts, with a role of people, because nodes sign \
         for anybody; only a new book with 'assets' or 'authority' can lack it";
    AssetType(name) => "asset-type",
        "the type '{name}' has no move in it; set the book first, and then a new type";
    @transparent Option;
}

impl KeyRules {
    /// Checks all that needs no other type.
    pub(super) fn check(&self) -> Result<(), DefinitionError> {
        check_fields("key", &self.key, (1, MAX_KEY_FIELDS))?;
        check_fields("fixed", &self.fixed, (0, MAX_TYPE_LIST))?;
        check_fields("references", self.references.keys(), (0, MAX_INDEXED_FIELDS))?;
        if let Some(privacy) = &self.private {
            check_names("holders", &privacy.holders, (1, MAX_HOLDERS))?;
            check_distinct("private", privacy.names().map(Into::into).collect(), (0, MAX_HOLDERS))?;
        }
        let Some(states @ States { field, first, steps, pending, posted }) = &self.states else {
            return Ok(());
        };
        check_fields("field", [field], (1, 1))?;
        if self.key.contains(field) || self.fixed.contains(field) {
            return Err(DefinitionError::FixedState);
        }
        check_names("first", first, (1, MAX_TYPE_LIST))?;
        check_distinct("steps", steps.iter().map(Step::name).collect(), (1, MAX_TYPE_LIST))?;
        check_names("pending and posted", pending.iter().chain(posted), (0, MAX_TYPE_LIST))?;
        if let Some(unknown) =
            pending.iter().chain(posted).find(|state| !states.names().any(|it| it == *state))
        {
            return Err(DefinitionError::UnknownState(unknown.clone()));
        }
        steps.iter().try_for_each(|step| {
            check_names("steps", [&step.from, &step.to], (2, 2))?;
            check_fields("fields", &step.fields, (0, MAX_TYPE_LIST))
        })
    }

    /// Whether the programs of these rules can read it, if they know keyed records at all.
    pub fn is_allowed_by(&self, rules: RulesVersion) -> bool {
        let is_new = |step: &Step| step.documents.is_some() || !step.checks.is_empty();
        rules.has_step_documents()
            || !(self.private.is_some() || self.uses_books() || self.steps().any(is_new))
    }

    /// Whether it has moves, or anything that only they give a meaning.
    pub fn uses_books(&self) -> bool {
        let has_phases = self
            .states
            .iter()
            .any(|states| !states.pending.is_empty() || !states.posted.is_empty());
        !self.moves.is_empty() || has_phases || self.steps().any(|step| step.matches.is_some())
    }

    /// Unlike a pointer, a condition can tell apart two spellings of a content, by its fuel or its
    /// very large numbers.
    pub(crate) fn has_conditions(&self) -> bool {
        self.moves.iter().any(|stated| stated.when.is_some())
    }

    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.states.iter().flat_map(|states| &states.steps)
    }

    pub fn match_steps(&self) -> impl Iterator<Item = &Step> {
        self.steps().filter(|step| step.is_match())
    }

    /// Whether the parties must consent again if this top-level field changes with this step.
    pub fn is_term(&self, field: &str, step: &Step) -> bool {
        let is_of_step = step
            .fields
            .iter()
            .chain(self.states.iter().map(|states| &states.field))
            .any(|it| it == field);
        !is_of_step || self.moves.iter().any(|one| one.reads(field))
    }

    /// Whether its records go to readers, who need a tally to prove that they miss none.
    pub fn has_readers(&self) -> bool {
        self.private.as_ref().is_some_and(|privacy| !privacy.readers.is_empty())
    }

    /// Whether it has been private from the start, and so has no public records.
    pub fn is_all_private(&self) -> bool {
        self.private.as_ref().is_some_and(|privacy| !privacy.converted)
    }

    /// All its policies.
    pub fn policies(&self) -> impl Iterator<Item = &Policy> {
        self.amend.iter().chain(&self.cancel).chain(self.steps().flat_map(|step| &step.policy))
    }
}

impl States {
    pub fn phase(&self, state: &str) -> Phase {
        let mut lists =
            [(&self.posted, Phase::Posted), (&self.pending, Phase::Pending)].into_iter();
        lists
            .find(|(list, _)| list.iter().any(|it| it == state))
            .map_or(Phase::Idle, |(_, phase)| phase)
    }

    /// Whether a step leads away from payment, as a dispute or a rejection does: every way from it
    /// to a pending or posted state leads back through the state that it left.
    pub fn is_dispute(&self, step: &Step) -> bool {
        if step.from == step.to {
            return false;
        }

        let mut seen = vec![&step.from, &step.to];
        let mut open = vec![&step.to];
        while let Some(state) = open.pop() {
            if self.phase(state) != Phase::Idle {
                return false;
            }
            for next in &self.steps {
                if next.from == *state && !seen.contains(&&next.to) {
                    seen.push(&next.to);
                    open.push(&next.to);
                }
            }
        }
        true
    }

    /// Whether a step changes this top-level field by its own signatures.
    pub(crate) fn may_change(&self, step: &Step, field: &str) -> bool {
        self.field == field || step.fields.iter().any(|own| own == field)
    }

    /// All states, some of them several times.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.first.iter().chain(self.steps.iter().flat_map(|step| [&step.from, &step.to]))
    }

    /// The steps by which a record may have come to this state, since it last had one that new
    /// records have.
    pub fn steps_to<'a>(&'a self, state: &'a str) -> Vec<&'a Step> {
        let mut into: BTreeMap<&str, Vec<&Step>> = BTreeMap::new();
        self.steps.iter().for_each(|step| into.entry(&step.to).or_default().push(step));
        self.first.iter().for_each(|first| drop(into.remove(first.as_str())));
        let mut open = vec![state];
        let mut found = Vec::new();
        while let Some(state) = open.pop() {
            for step in into.remove(state).unwrap_or_default() {
                open.push(&step.from);
                found.push(step);
            }
        }
        found
    }
}

impl Step {
    pub fn is_match(&self) -> bool {
        self.matches == Some(true)
    }

    /// Such as `packed → received`.
    pub fn name(&self) -> String {
        format!("{} → {}", self.from, self.to)
    }
}

pub(super) fn check_fields<'a>(
    list: &'static str,
    fields: impl IntoIterator<Item = &'a String> + Clone,
    bounds: (usize, usize),
) -> Result<(), DefinitionError> {
    check_names(list, fields.clone(), bounds)?;
    // Policies use JSON pointers, so people will try them here. Such a field would silently find
    // nothing.
    let pointer = fields.into_iter().find(|field| field.starts_with('/'));
    pointer.map_or(Ok(()), |entry| Err(DefinitionError::Pointer { list, entry: entry.clone() }))
}

fn check_names<'a>(
    list: &'static str,
    names: impl IntoIterator<Item = &'a String>,
    bounds: (usize, usize),
) -> Result<(), DefinitionError> {
    let names: Vec<String> = names.into_iter().cloned().collect();
    let is_name = |name: &str| {
        (1..=MAX_FIELD_BYTES).contains(&name.len()) && !name.contains(char::is_control)
    };
    match names.iter().find(|name| !is_name(name)) {
        Some(name) => {
            Err(DefinitionError::Name { list, entry: clip(&name.replace(char::is_control, "?")) })
        }
        None => check_distinct(list, names, bounds),
    }
}

fn check_distinct(
    list: &'static str,
    mut entries: Vec<String>,
    (least, most): (usize, usize),
) -> Result<(), DefinitionError> {
    if !(least..=most).contains(&entries.len()) {
        return Err(DefinitionError::Count { list, count: entries.len(), least, most });
    }
    entries.sort_unstable();
    let twice = entries.windows(2).find(|pair| pair[0] == pair[1]);
    twice.map_or(Ok(()), |pair| Err(DefinitionError::Repeated { list, entry: clip(&pair[0]) }))
}
