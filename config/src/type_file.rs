//! Reads a record type from its author's files: either a schema alone, or a type file that defines
//! the whole type.
//!
//! A *move* is a transfer in a book that each record of the type makes.

use std::{collections::BTreeMap, path::Path};

use minidlt_parse::{
    exact,
    schema::{Fields, PathStep, Type, with_order},
};
use minidlt_protocol::{
    genesis::TypeDefinition,
    record_type::Schema,
    registry::{
        Book, Check, ComputedField, KeyRules, Move, Policy, Privacy, States, pointer_steps,
    },
    transaction::Content,
    types::{Name, RulesVersion},
};
use schemars::{JsonSchema, generate::SchemaSettings};
use serde::Deserialize;
use serde_json::Value;

use crate::{
    computed,
    error::{ConfigError, Origin, Problem, one_line},
    files::{parse_yaml, read_file, read_text},
    pointers::{check_move_value, check_party},
};

/// An encoded schema has at most 32 KiB. As text, it may also have much white space.
const MAX_SCHEMA_TEXT_BYTES: usize = 512 << 10;

/// A whole record type, for `minidlt record-type set --from FILE` and the network file. A field is
/// named as in queries: `number`, or `lines.lot`.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(title = "minidlt type file")]
#[serde(deny_unknown_fields)]
struct RawType {
    /// The path of a JSON Schema, relative to this file; or the schema itself.
    #[schemars(with = "String", extend("type" = ["string", "object"]))]
    schema: yaml_serde::Value,
    /// With `false`, it is only a warning if the type does not fit its schema, for example if it
    /// names a field that the schema does not list. `app export` writes that for such a type.
    strict: Option<bool>,
    /// A list of the fields that make a record's key. Only a new type can get one, and it never
    /// changes.
    key: Option<Vec<String>>,
    /// With `true`, keys are unique across all organisations. Otherwise each has its own keys. It
    /// never changes.
    #[serde(default)]
    common: bool,
    /// Who must sign a new record, besides its author.
    policy: Option<Policy>,
    /// Who must sign an amendment. By default those of `policy`, and a submitter of the
    /// organisation that made the record.
    amend: Option<Policy>,
    /// Who must sign a cancellation. By default the same as for an amendment.
    cancel: Option<Policy>,
    /// A list of the fields that cannot be amended.
    #[serde(default)]
    fixed: Vec<String>,
    /// Fields that refer to records by key, each with the target type: `{lots: lot}`.
    #[serde(default)]
    references: BTreeMap<String, Name>,
    /// A list of the fields that every node indexes.
    #[serde(default)]
    indexes: Vec<String>,
    /// With `true`, the ledger keeps a tally of its records, so that statements prove that none is
    /// missing. It cannot be turned off.
    #[serde(default)]
    tally: bool,
    /// The workflow of a status `field`: `first` lists its initial values. Each of `steps` has
    /// `from` and `to`, and may have a `policy` in place of `amend`, `fields` that may change with
    /// it, and `documents: true` if it may add files.
    states: Option<States>,
    /// Makes new records private. `holders` lists organisations, or fields that name one:
    /// `[/seller, /buyer]`. `readers` lists organisations that get each revision after its commit.
    /// It needs `key`, and cannot be removed.
    #[serde(default, deserialize_with = "privacy")]
    private: Option<Privacy>,
    /// A list of conditions that records must meet. Each has a `rule`, such as
    /// `self.due >= self.issued`, and may have a `message` and the `field` to correct. With
    /// `always: true`, it also runs on every step and cancellation. Steps can have `checks`, too.
    #[serde(default)]
    checks: Vec<Check>,
    /// Fields that clients fill in, each with its formula: `{total: "self.quantity * self.price"}`.
    /// The ledger refuses any other value.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, String>")]
    computed: yaml_serde::Mapping,
    /// A list of what each record moves: `book`, `asset`, `from`, `to` and `amount`, as constants
    /// or as `/field`, and `each` for the items of a list. With `states`, they count in those
    /// listed as `posted`, and reserve in those listed as `pending`; a step with `match: true` is
    /// signed by the other parties. A type never gains or loses all its moves. A move may also have
    /// a condition `when`, a value `date`, `signed: true` for negative amounts, and `forced: true`.
    #[serde(default)]
    moves: Vec<Move>,
    /// A list of the credit limits that each record gives: `book`, `account`, `asset` and `amount`,
    /// and optionally `each` and `when`. They count as moves do, and need the book's authority.
    #[serde(default)]
    limits: Vec<crate::controls::Limit>,
    /// The same for the accounts that each record freezes: `book` and `account`.
    #[serde(default)]
    freezes: Vec<crate::controls::Freeze>,
}

/// Checks the fields that a move names against the schema. With a misspelt field, the type would
/// refuse all its records.
fn check_move(stated: &Move, fields: &Fields) -> Result<(), String> {
    for value in stated
        .values()
        .into_iter()
        .flatten()
        .chain(stated.each.as_deref())
        .chain(stated.date.as_deref())
    {
        check_move_value(value, stated.each.as_deref(), fields)?;
    }
    check_presence_tests(stated, fields)?;

    // A column of amounts may be named after its asset, as in `asset: EUR, amount: /EUR`.
    let is_field =
        |name: &&String| fields.names().contains(name) && stated.amount != format!("/{name}");
    if let Some(name) = stated.asset.as_ref().filter(is_field) {
        return Err(format!(
            "the asset {name:?} is a constant with the name of a field; write /{name}"
        ));
    }
    Ok(())
}

/// Checks the field of the states, or one of a step.
fn check_top_level(field: &str, fields: &Fields) -> Result<(), String> {
    let result = fields.check_exact_path(&[PathStep::Member(field)]);
    if result.is_err() && fields.check_path(field).is_ok() {
        return Err(format!("{field:?} is within another field; name one at the top level"));
    }
    result
}

/// Refuses a move whose condition only tests the presence of a text field that may be empty. An
/// empty cell of a sheet gives such a field the empty text, so `has()` would be true for every row.
fn check_presence_tests(stated: &Move, fields: &Fields) -> Result<(), String> {
    let Some(when) = stated.when.as_ref() else { return Ok(()) };
    let items = stated.each.as_ref().map(|list| fields.items(list.trim_start_matches('/')));
    for name in when.fields() {
        let shape = items.as_ref().unwrap_or(fields).get(name).shape;
        let test = format!("has(self.{name})");
        let reads_value = when.as_str().replace(&test, "").contains(name);
        if shape.types.contains(&Type::Text) && shape.takes_empty_text && !reads_value {
            return Err(format!(
                "{test} would also be true for an empty cell; give {name:?} `minLength: 1` in the \
                 schema"
            ));
        }
    }
    Ok(())
}

/// Reads a book file, without checking it against the ledger's rules.
pub fn load_book(path: &Path) -> Result<Book, ConfigError> {
    parse_book(path, &read_file(path)?)
}

pub fn parse_book(path: &Path, text: &str) -> Result<Book, ConfigError> {
    parse_yaml(path, text)
}

fn wrong_in(path: &Path, key: &str, what: &str) -> ConfigError {
    ConfigError::key(key, Origin::File(path.to_owned()), Problem::Wrong(one_line(what)))
}

/// Deserialises the `private` key. An empty `private:` is an error, so that it cannot be mistaken
/// for a public type.
fn privacy<'de, D: serde::Deserializer<'de>>(source: D) -> Result<Option<Privacy>, D::Error> {
    let written = Value::deserialize(source)?;
    let is_known = |fields: &&Value| {
        fields
            .as_object()
            .is_some_and(|it| it.keys().all(|key| key == "holders" || key == "readers"))
    };
    let privacy =
        Some(&written).filter(is_known).and_then(|fields| Privacy::deserialize(fields).ok());
    let expected = "private needs a list `holders`, and may have a list `readers`, as in {holders: \
                    [/seller, /buyer]}";
    privacy.map(Some).ok_or_else(|| serde::de::Error::custom(expected))
}

/// Refuses a number that the YAML parser rounds. The same digits are fine in a text or a comment,
/// where replacing them removes no number.
fn check_numbers(yaml: &str) -> Result<(), exact::ExactError> {
    let count = |yaml: &str| {
        let json: Value = crate::yaml::from_str(yaml).ok()?;
        Some(exact::number_spans(json.to_string().as_bytes()).count())
    };
    let is_number = |word: &str| count(&yaml.replace(word, &format!("x{word}"))) != count(yaml);
    yaml.split(|next: char| !next.is_ascii_alphanumeric() && !"+-.".contains(next))
        .find_map(|word| {
            exact::check_number(word.trim_start_matches('+')).err().filter(|_| is_number(word))
        })
        .map_or(Ok(()), Err)
}

/// Returns the line number of a rule that needs quotes. YAML drops a leading `!` as a tag, which
/// would invert the rule.
fn unquoted_rule(yaml: &str) -> Option<usize> {
    let is_invalid = crate::yaml::from_str::<yaml_serde::Value>(yaml).is_err();
    yaml.match_indices("rule:").find_map(|(at, key)| {
        let before = yaml[..at].rsplit('\n').next()?.trim();
        let rule = yaml[at + key.len()..].trim_start();
        let is_key =
            !before.starts_with('#') && (before.is_empty() || before.ends_with(['-', '{', ',']));
        let has_colon =
            is_invalid && !rule.starts_with(['"', '\'']) && rule.lines().next()?.contains(" : ");
        (is_key && (rule.starts_with('!') || has_colon)).then(|| yaml[..at].split('\n').count())
    })
}

/// A schema in two forms: as its author wrote it, and with the order of its fields noted in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchemaFile {
    pub plain: Content,
    pub ordered: Content,
}

impl SchemaFile {
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let text = read_text(path, MAX_SCHEMA_TEXT_BYTES)?;
        let invalid = |error: exact::ExactError| {
            ConfigError::file(path, Problem::Wrong(one_line(&error.to_string())))
        };
        let json = exact::parse(text.as_bytes()).map_err(invalid)?;
        Fields::of(&json)
            .check_units()
            .map_err(|what| ConfigError::file(path, Problem::Wrong(one_line(&what))))?;
        Self::of(json, &mut serde_json::Deserializer::from_str(&text))
            .map_err(|error| invalid(error.into()))
    }

    fn of<'de, D: serde::Deserializer<'de>>(schema: Value, source: D) -> Result<Self, D::Error> {
        Ok(Self {
            plain: Content::from_json(&schema),
            ordered: Content::from_json(&with_order(schema, source)?),
        })
    }

    /// Returns the schema with its field order if this version of the rules accepts that form, and
    /// otherwise the plain schema.
    pub fn under(&self, rules: RulesVersion) -> Content {
        if Schema::compile_by(&self.ordered, rules).is_ok() {
            self.ordered.clone()
        } else {
            self.plain.clone()
        }
    }
}

/// A parsed type file. [`Self::load`] checks that its fields are all in its schema, but not that
/// the ledger's rules accept it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TypeFile {
    pub schema: SchemaFile,
    pub policy: Option<Policy>,
    pub keyed: Option<KeyRules>,
    pub indexes: Vec<String>,
    pub tally: bool,
    pub checks: Vec<Check>,
    /// Otherwise its [mistakes](Self::mistakes) are only warnings.
    pub is_strict: bool,
}

impl TypeFile {
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let file = Self::parse(path, &read_file(path)?)?;
        if !file.is_strict {
            return Ok(file);
        }
        file.mistakes(path).into_iter().next().map_or(Ok(file), Err)
    }

    /// Parses a type file, and leaves the check for [mistakes](Self::mistakes) to the caller,
    /// because a type that is already on a ledger may have some.
    pub fn parse(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let wrong = |key: &str, what: String| wrong_in(path, key, &what);
        if let Some(line) = unquoted_rule(text) {
            let what = format!(
                "line {line}: a rule that starts with ! or contains a colon needs double quotes"
            );
            return Err(wrong("checks", what));
        }

        let RawType {
            schema,
            strict,
            key,
            common,
            policy,
            amend,
            cancel,
            fixed,
            references,
            indexes,
            tally,
            states,
            private,
            mut checks,
            computed,
            moves,
            limits,
            freezes,
        } = parse_yaml(path, text)?;
        let moves = {
            let controls =
                limits.into_iter().map(Move::from).chain(freezes.into_iter().map(Move::from));
            moves.into_iter().chain(controls).collect()
        };

        check_numbers(text).map_err(|error| wrong("schema", error.to_string()))?;
        let schema = match schema {
            yaml_serde::Value::String(file) => SchemaFile::load(&path.with_file_name(file))?,
            inline if inline.is_mapping() || inline.is_bool() => Value::deserialize(&inline)
                .and_then(|json| SchemaFile::of(json, &inline))
                .map_err(|error| wrong("schema", error.to_string()))?,
            _ => {
                return Err(wrong(
                    "schema",
                    "it is neither the path of a file nor a schema".into(),
                ));
            }
        };

        let rules = KeyRules {
            key: vec![],
            common,
            amend,
            cancel,
            fixed,
            references,
            states,
            private,
            moves,
        };
        let tally = tally || rules.has_readers();
        let mut keyed = match key {
            Some(key) => Some(KeyRules { key, ..rules }),
            None if rules == KeyRules::default() => None,
            None => {
                let what = "it is missing; common, amend, cancel, fixed, references, states, moves \
                            and private need it";
                return Err(wrong("key", what.into()));
            }
        };

        let formulas = computed::read(computed).map_err(|what| wrong("computed", what))?;
        checks.extend(computed::expand(&formulas, &schema.plain, &mut keyed));
        Ok(Self {
            schema,
            policy,
            keyed,
            indexes,
            tally,
            checks,
            is_strict: strict.unwrap_or(true),
        })
    }

    /// Returns an error for each place where the type does not fit its own schema.
    pub fn mistakes(&self, path: &Path) -> Vec<ConfigError> {
        let fields = Fields::of(&self.schema.plain.to_json().unwrap_or_default());
        let named = self.named_fields().into_iter();
        let mut results: Vec<_> =
            named.map(|(list, field)| (list, fields.check_path(&field))).collect();
        for field in self.state_fields() {
            results.push(("states", check_top_level(field, &fields)));
        }
        for (list, pointer) in self.party_pointers() {
            results.push((list, check_party(pointer, &fields)));
        }
        results.push(("schema", fields.check_units()));
        let moves = self.keyed.iter().flat_map(|rules| &rules.moves);
        results.extend(moves.map(|stated| ("moves", check_move(stated, &fields))));
        results.push(("states", self.check_states(&fields)));

        let of_formulas =
            computed::mistakes(&self.checks, &fields, self.keyed.as_ref()).into_iter();
        let of_formulas =
            of_formulas.map(|(field, what)| wrong_in(path, &format!("computed.{field}"), &what));
        of_formulas
            .chain(
                results
                    .into_iter()
                    .filter_map(|(key, result)| Some(wrong_in(path, key, &result.err()?))),
            )
            .collect()
    }

    pub fn under(&self, rules: RulesVersion) -> TypeDefinition {
        let Self { schema, policy, keyed, indexes, tally, checks, .. } = self.clone();
        TypeDefinition { schema: schema.under(rules), policy, keyed, indexes, tally, checks }
    }

    /// The JSON Schema of type files, in the draft that most editors know.
    pub fn json_schema() -> String {
        let mut schema =
            SchemaSettings::draft07().into_generator().into_root_schema_for::<RawType>().to_value();
        if let Some(Value::Object(privacy)) = schema.pointer_mut("/definitions/Privacy/properties")
        {
            // The ledger sets the rest.
            privacy.retain(|part, _| part == "holders" || part == "readers");
        }
        format!("{schema:#}\n")
    }

    /// Returns the top-level fields that the type names, and its schema does not list.
    pub fn unlisted_fields(&self) -> Vec<String> {
        let fields = Fields::of(&self.schema.plain.to_json().unwrap_or_default());
        let is_unlisted = |field: &str| fields.check_path(field).is_err();

        let mut named: Vec<_> = self.named_fields().into_iter().map(|(_, field)| field).collect();
        named.extend(self.state_fields().into_iter().cloned());
        for (_, pointer) in self.party_pointers() {
            named.extend(pointer_steps(pointer).next().map(String::from));
        }
        for stated in self.keyed.iter().flat_map(|rules| &rules.moves) {
            for value in stated.values().into_iter().flatten().chain(stated.date.as_deref()) {
                // With `each`, a value may be a field of the item or of the record.
                let candidates = stated.fields(value);
                if candidates.iter().all(|field| is_unlisted(field)) {
                    named.extend(candidates);
                }
            }
        }

        named.retain(|field| is_unlisted(field));
        let top_level = named.iter().filter_map(|field| field.split('.').next());
        top_level.filter(|field| is_unlisted(field)).map(String::from).collect()
    }

    /// Returns each field that the type names as queries do, with the key of the type file under
    /// which it appears.
    fn named_fields(&self) -> Vec<(&'static str, String)> {
        let mut named: Vec<_> =
            self.indexes.iter().map(|field| ("indexes", field.clone())).collect();
        if let Some(KeyRules { key, fixed, references, .. }) = &self.keyed {
            named.extend(key.iter().map(|field| ("key", field.clone())));
            named.extend(fixed.iter().map(|field| ("fixed", field.clone())));
            named.extend(references.keys().map(|field| ("references", field.clone())));
        }

        let steps =
            self.keyed.iter().flat_map(|rules| &rules.states).flat_map(|states| &states.steps);
        let checks = self.checks.iter().chain(steps.flat_map(|step| &step.checks));
        let checks = checks.filter(|check| ComputedField::of(check).is_none());
        named.extend(checks.filter_map(|check| Some(("checks", check.field.clone()?))));
        named
    }

    /// Returns the field of the states, and those of the steps.
    fn state_fields(&self) -> Vec<&String> {
        let Some(states) = self.keyed.as_ref().and_then(|rules| rules.states.as_ref()) else {
            return Vec::new();
        };
        states.steps.iter().flat_map(|step| &step.fields).chain([&states.field]).collect()
    }

    /// Returns the pointers of its policies and holders, each with its key in the type file.
    fn party_pointers(&self) -> Vec<(&'static str, &str)> {
        let policies = self.policy.iter().chain(self.keyed.iter().flat_map(KeyRules::policies));
        let holders =
            self.keyed.iter().flat_map(|rules| &rules.private).flat_map(Privacy::pointers);

        let signers =
            policies.flat_map(Policy::pointers).map(|pointer| ("organisation_in", pointer));
        signers.chain(holders.map(|pointer| ("private", pointer))).collect()
    }

    /// Checks that the schema allows each state that a record can enter. A forbidden state could
    /// never be reached.
    fn check_states(&self, fields: &Fields) -> Result<(), String> {
        let Some(States { field, first, steps, .. }) =
            self.keyed.as_ref().and_then(|rules| rules.states.as_ref())
        else {
            return Ok(());
        };

        let choices = fields.get(field).shape.choices;
        // A step may lead out of a state that only earlier schemas had.
        let mut states = first.iter().chain(steps.iter().map(|step| &step.to));
        match states
            .find(|state| !choices.is_empty() && !choices.iter().any(|choice| choice == *state))
        {
            Some(state) => Err(format!(
                "{field:?} cannot be {state:?}: the schema allows {}",
                Value::from(choices)
            )),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;

    #[test]
    fn schema_file_keeps_the_order_of_its_fields_where_the_rules_allow() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("trade.json");
        fs::write(&path, "\u{feff}{\"properties\": {\"b\": {}, \"a\": {}}}\n").unwrap();
        let under = |rules| SchemaFile::load(&path).unwrap().under(rules).to_json().unwrap();
        assert_eq!(under(RulesVersion::SECOND), json!({"properties": {"a": {}, "b": {}}}));
        assert_eq!(under(RulesVersion::THIRD)["x-order"], json!(["b", "a"]));
        fs::write(&path, "{").unwrap();
        let said = SchemaFile::load(&path).unwrap_err().to_string();
        assert!(said.contains("trade.json: not JSON: "), "{said}");
    }

    #[test]
    fn unit_pointer_names_a_field_of_the_item_or_the_record() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let load = |unit: &str| {
            let line = json!({
                "properties": {
                    "unit": {"type": "string"},
                    "price": {"x-unit": unit},
                    "part": {"$ref": "#/$defs/line"},
                },
            });
            let fields = json!({
                "terms": {"properties": {"currency": {}}},
                "lines": {"items": {"$ref": "#/$defs/line"}},
            });
            fs::write(
                &file,
                json!({"schema": {"properties": fields, "$defs": {"line": line}}}).to_string(),
            )
            .unwrap();
            TypeFile::load(file.path()).err().map(|error| error.to_string())
        };
        assert_eq!(["km/h", "/unit", "/terms/currency"].map(load), [None, None, None]);
        assert!(load("unit").unwrap().contains("write /unit"));
        let said = load("/terms/curency").unwrap();
        assert!(
            said.contains(
                "x-unit of \"price\": the schema has no field \"/terms/curency\"; \"terms\" has"
            ),
            "{said}"
        );
    }

    #[test]
    fn inline_schema_refuses_numbers_that_would_be_rounded() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let load = |schema: &str| {
            fs::write(&file, format!("schema: {}", schema.replace("LONG", "9999999999999999.99")))
                .unwrap();
            TypeFile::load(file.path()).map(drop).map_err(|error| error.to_string())
        };
        assert_eq!(
            load("{maximum: 1e16, minimum: +.50, const: 'LONG', title: up to LONG} # LONG"),
            Ok(())
        );
        for schema in ["{maximum: LONG}", "{enum: [1,-LONG]}"] {
            let said = load(schema).unwrap_err();
            assert!(said.contains("9999999999999999.99 has more digits"), "{said}");
        }
    }

    #[test]
    fn schema_of_type_files_has_only_what_authors_write() {
        let schema: Value = serde_json::from_str(&TypeFile::json_schema()).unwrap();
        assert_eq!(
            (&schema["required"], &schema["additionalProperties"]),
            (&json!(["schema"]), &json!(false))
        );
        assert_eq!(schema["definitions"]["Privacy"]["properties"].as_object().unwrap().len(), 2);
    }

    #[test]
    fn type_file_names_only_what_its_schema_has() {
        let directory = tempfile::tempdir().unwrap();
        let lines = json!({"type": "array", "items": {"properties": {"lot": {}}}});
        let schema = json!({
            "properties": {"number": {}, "lines": lines, "status": {"enum": ["packed", "gone"]}},
        });
        fs::write(directory.path().join("s.json"), schema.to_string()).unwrap();
        let load = |text: &str| {
            let path = directory.path().join("type.yaml");
            fs::write(&path, text).unwrap();
            TypeFile::load(&path).map_err(|error| error.to_string())
        };
        let whole = load(
            "{schema: s.json, key: [number], references: {lines.lot: lot}, indexes: [status]}",
        )
        .unwrap();
        assert_eq!(
            (whole.schema.plain.to_json().unwrap(), whole.keyed.unwrap().references.len()),
            (schema, 1)
        );
        let inline =
            load("schema: {properties: {b: {}, a: {}}}").unwrap().under(RulesVersion::THIRD);
        assert_eq!(
            (inline.schema.to_json().unwrap()["x-order"].clone(), inline.keyed),
            (json!(["b", "a"]), None)
        );
        for (more, expected) in [
            ("key: [numbr]", "the schema has no field \"numbr\"; it has lines, number, status"),
            (
                "key: [number], references: {lines.lots: lot}",
                "no field \"lines.lots\"; \"lines\" has lot",
            ),
            ("key: [number], references: {lot: lot}", "no field \"lot\""),
            ("policy: {organisation_in: /to, role: peer}", "no field \"to\""),
            ("private: {holders: [Org01]}", "it is missing"),
            ("key: [number], private: {holders: [/buyer]}", "no field \"buyer\""),
            ("key: [number], private: {holders: [Org01], converted: true}", "private needs a list"),
            (
                "key: [number], moves: [{book: b, each: /lines, asset: /lot, to: /ot, amount: 1}]",
                "\"lines.ot\"",
            ),
            ("checks: [{rule: ! has(self.number)}]", "line 1: a rule that starts with !"),
            (
                "checks: [\n{rule: true ? true : false}]",
                "line 2: a rule that starts with ! or contains a colon",
            ),
            (
                "key: [number], moves: [{book: b, asset: number, to: Org01, amount: 1}]",
                "write /number",
            ),
            ("keys: [number]", "unknown field `keys`"),
            ("fixed: [number]", "it is missing"),
            (
                "key: [number], states: {field: status, first: [packt], steps: []}",
                "cannot be \"packt\"",
            ),
        ] {
            let said = load(&format!("{{schema: s.json, {more}}}")).unwrap_err();
            assert!(said.contains(expected) && said.contains("type.yaml"), "{said}");
        }
    }

    #[test]
    fn path_is_checked_as_the_rules_read_it() {
        let party = json!({"properties": {"name": {}}});
        let fields = json!({"id": {}, "buyer": party, "agents": {"items": party}, "e.mail": {}});
        let mistake = |more: &str| {
            let path = Path::new("deal.yaml");
            let text = format!("{{schema: {}, key: [id], {more}}}", json!({"properties": fields}));
            let mistakes = TypeFile::parse(path, &text).unwrap().mistakes(path);
            mistakes.first().map(ToString::to_string).unwrap_or_default()
        };

        for good in [
            "private: {holders: [/buyer/name, /agents/0/name, /e.mail]}",
            "fixed: [buyer.name, agents.name]",
            "moves: [{book: b, asset: EUR, each: /agents, from: /buyer/name, to: /name, amount: 1}]",
        ] {
            assert_eq!(mistake(good), "", "{good}");
        }
        for (bad, expected) in [
            ("private: {holders: [/buyer.name]}", "write /buyer/name"),
            ("private: {holders: [/buyer/nme]}", "\"buyer\" has name"),
            ("private: {holders: [/agents/name]}", "\"agents\" is a list"),
            ("policy: {organisation_in: /buyer.name, role: peer}", "write /buyer/name"),
            ("moves: [{book: b, asset: EUR, to: /buyer.name, amount: 1}]", "write /buyer/name"),
            ("moves: [{book: b, asset: EUR, to: /agents/0/name, amount: 1}]", "is a list"),
            ("states: {field: buyer.name, first: [new], steps: []}", "at the top level"),
        ] {
            assert!(mistake(bad).contains(expected), "{bad}: {}", mistake(bad));
        }
    }

    #[test]
    fn condition_must_not_take_an_empty_cell_for_a_value() {
        let is_accepted = |article: Value, when: &str| {
            let lines = json!({
                "type": "array",
                "items": {"type": "object", "properties": {"article": article}},
            });
            let stated = json!({"book": "b", "each": "/lines", "amount": 1, "when": when});
            let fields = Fields::of(&json!({"properties": {"lines": lines}}));
            check_presence_tests(&serde_json::from_value(stated).unwrap(), &fields).is_ok()
        };
        assert!(!is_accepted(json!({"type": "string"}), "has(self.article)"));
        assert!(is_accepted(json!({"type": "string"}), "has(self.article) && self.article != ''"));
        assert!(is_accepted(json!({"type": "string", "minLength": 1}), "has(self.article)"));
        assert!(is_accepted(json!({"type": "integer"}), "has(self.article)"));
    }
}
