//! Turns a schema into *parts*, one for each subschema, and each `$ref` into the position of a
//! part. Compilation continues after a flaw, to find the other flaws.

use std::collections::BTreeMap;

use minidlt_core::quotation::quote;
use serde_json::{Map, Value};

use super::{
    assertion::{Assertion, Range},
    datum::pointer,
    flaws::Flaws,
    keyword::{self, Draft, Keyword},
    part::{Applicator, Members, Part, PartId},
    pattern::Patterns,
    uri,
};
use crate::schema::{mismatch::told, pattern::PatternCompiler};

/// Limit: most schemas in a schema, itself included.
pub const MAX_SUBSCHEMAS: usize = 4_000;
/// Limit: longest `$id` in a schema, in bytes, with what it takes from those around it.
const MAX_ID_BYTES: usize = 1 << 10;

/// The parts of a schema, and the JSON pointer to each. They may be applied only if no flaw was
/// found.
pub fn parts(
    schema: &Value,
    patterns: &mut PatternCompiler,
    flaws: &mut Flaws,
) -> (Vec<Part>, Vec<String>) {
    let mut compiler = Compiler {
        draft: schema.get("$schema").and_then(Draft::named).unwrap_or(Draft::Of2020),
        parts: Vec::new(),
        places: Vec::new(),
        names: BTreeMap::from([(String::new(), 0)]),
        references: Vec::new(),
        patterns: Patterns::new(patterns),
        flaws,
    };

    compiler.part(schema, String::new(), "");
    if compiler.parts.len() > MAX_SUBSCHEMAS {
        compiler.flaws.add("", &format!("more than {MAX_SUBSCHEMAS} schemas within it"));
        return (Vec::new(), Vec::new());
    }

    compiler.link();
    (compiler.parts, compiler.places)
}

struct Compiler<'a> {
    draft: Draft,
    parts: Vec<Part>,
    places: Vec<String>,
    /// The parts with an `$id`, as `URI`, and those with an anchor, as `URI#anchor`.
    names: BTreeMap<String, PartId>,
    /// Each `$ref` with its part and its base.
    references: Vec<(PartId, String, &'a str)>,
    patterns: Patterns<'a>,
    flaws: &'a mut Flaws,
}

/// The keywords of one schema that mean something only together.
#[derive(Default)]
struct Siblings<'a> {
    counts: BTreeMap<&'a str, u64>,
    single: BTreeMap<&'a str, PartId>,
    lists: BTreeMap<&'a str, Vec<PartId>>,
    maps: BTreeMap<&'a str, BTreeMap<String, PartId>>,
}

impl Siblings<'_> {
    fn range(&self, min: &str, max: &str) -> Option<Range> {
        let min = self.counts.get(min).copied();
        let max = self.counts.get(max).copied();
        min.or(max).map(|_| Range { min: min.unwrap_or(0), max: max.unwrap_or(u64::MAX) })
    }
}

impl<'a> Compiler<'a> {
    /// Compiles the subschema at the JSON pointer `at`. The recursion is bounded, because a schema
    /// is nested no deeper than other CBOR.
    fn part(&mut self, schema: &'a Value, at: String, base: &str) -> PartId {
        let id = self.parts.len();
        if id > MAX_SUBSCHEMAS {
            return 0;
        }

        self.parts.push(Part::default());
        self.places.push(at.clone());

        match schema {
            Value::Bool(true) => {}
            Value::Bool(false) => self.parts[id].assertions.push(Assertion::Never),
            Value::Object(keywords) => {
                let reference = keywords.get("$ref").and_then(Value::as_str);
                // In draft-07, nothing beside a `$ref` counts. References may still point into it.
                let is_replaced = self.draft == Draft::Seven && reference.is_some();
                let base =
                    if is_replaced { base.to_owned() } else { self.identify(id, keywords, base) };
                let part = self.keywords(keywords, &at, &base);
                self.parts[id] =
                    Part { told: told(schema), ..if is_replaced { Part::default() } else { part } };
                self.references.extend(reference.map(|reference| (id, base, reference)));
            }
            _ => self.flaws.add(&at, "must be a schema: an object, true or false"),
        }
        id
    }

    /// Notes the names of a part, and returns the base of the references in it.
    fn identify(&mut self, id: PartId, keywords: &Map<String, Value>, outer: &str) -> String {
        let text = |keyword| keywords.get(keyword).and_then(Value::as_str);
        let (base, fragment) =
            text("$id").map_or((outer.to_owned(), ""), |own| uri::resolve(outer, own));
        let mut flaw =
            |keyword, reason: &str| self.flaws.add(&pointer(&self.places[id], keyword), reason);
        if base.len() > MAX_ID_BYTES {
            flaw("$id", &format!("longer than {MAX_ID_BYTES} bytes"));
            return outer.to_owned();
        }

        let anchor = |name| format!("{base}#{name}");
        let names = [
            ("$id", (base != outer).then(|| base.clone())),
            ("$id", (!fragment.is_empty()).then(|| anchor(fragment))),
            ("$anchor", text("$anchor").map(anchor)),
        ];
        for (keyword, name) in names {
            if name.is_some_and(|name| *self.names.entry(name).or_insert(id) != id) {
                flaw(keyword, "another part of the schema has the same name");
            }
        }
        base
    }

    /// Compiles the keywords of one schema object into a part.
    fn keywords(&mut self, keywords: &'a Map<String, Value>, place: &str, base: &str) -> Part {
        let has_unique_items = keywords.get("uniqueItems") == Some(&Value::Bool(true));
        let is_decimal = keywords.get("format").is_some_and(|format| format == "decimal");
        let mut part = Part { has_unique_items, is_decimal, ..Part::default() };
        let mut siblings = Siblings::default();

        for (name, value) in keywords {
            let at = pointer(place, name);
            let items = value.as_array().into_iter().flatten();
            let members = value.as_object().into_iter().flatten();
            match Keyword::read(name, value, self.draft, &mut self.patterns) {
                // The type is checked first: if it is wrong, no other fault is worth reporting.
                Ok(Keyword::Assertion(first @ Assertion::Type(_))) => {
                    part.assertions.insert(0, first)
                }
                Ok(Keyword::Assertion(assertion)) => part.assertions.push(assertion),
                Ok(Keyword::Count(count)) => drop(siblings.counts.insert(name, count)),
                Ok(Keyword::Schema) => {
                    siblings.single.insert(name, self.part(value, at, base));
                }
                Ok(Keyword::ListOfSchemas) => {
                    let parts = items
                        .enumerate()
                        .map(|(index, one)| self.part(one, format!("{at}/{index}"), base));
                    siblings.lists.insert(name, parts.collect());
                }
                Ok(Keyword::MapOfSchemas) => {
                    let parts = members.map(|(name, one)| {
                        (name.clone(), self.part(one, pointer(&at, name), base))
                    });
                    siblings.maps.insert(name, parts.collect());
                }
                Ok(Keyword::Dependencies) => {
                    members.for_each(|(name, one)| {
                        self.dependency(&mut part, name, one, pointer(&at, name), base)
                    });
                }
                Ok(Keyword::Other) => {}
                Err(reason) => self.flaws.add(&at, &reason),
            }
        }

        part.assertions.extend(siblings.range("minLength", "maxLength").map(Assertion::Length));
        part.assertions.extend(siblings.range("minItems", "maxItems").map(Assertion::Items));
        part.assertions
            .extend(siblings.range("minProperties", "maxProperties").map(Assertion::Properties));
        part.applicators.extend(self.applicators(siblings, place));
        part
    }

    fn dependency(
        &mut self,
        part: &mut Part,
        name: &str,
        value: &'a Value,
        at: String,
        base: &str,
    ) {
        match value.is_array().then(|| keyword::names(value)) {
            Some(Ok(names)) => {
                part.assertions.push(Assertion::Required { when: Some(name.into()), names })
            }
            Some(Err(reason)) => self.flaws.add(&at, reason),
            None => part
                .applicators
                .push(Applicator::Dependent(name.into(), self.part(value, at, base))),
        }
    }

    /// Builds the applicators of a part from its keywords that have subschemas.
    fn applicators(&mut self, siblings: Siblings<'_>, place: &str) -> Vec<Applicator> {
        let Siblings { counts, single, mut lists, mut maps } = siblings;
        let one = |keyword: &str| single.get(keyword).copied();

        let named = maps.remove("properties").unwrap_or_default();
        let others = one("additionalProperties");
        let mut matched = Vec::new();
        for (source, part) in maps.remove("patternProperties").unwrap_or_default() {
            match self.patterns.compile(&source) {
                Ok(pattern) => matched.push((pattern, part)),
                Err(reason) => {
                    self.flaws.add(&pointer(&pointer(place, "patternProperties"), &source), &reason)
                }
            }
        }
        let has_members = !named.is_empty() || !matched.is_empty() || others.is_some();

        let (first, rest) = match lists.remove("items") {
            Some(first) => (first, one("additionalItems")),
            None => (lists.remove("prefixItems").unwrap_or_default(), one("items")),
        };

        let count = |keyword: &str, default| counts.get(keyword).copied().unwrap_or(default);
        let contained = Range { min: count("minContains", 1), max: count("maxContains", u64::MAX) };

        let all = [
            has_members.then_some(Applicator::Members(Members { named, matched, others })),
            one("propertyNames").map(Applicator::Names),
            (!first.is_empty() || rest.is_some())
                .then_some(Applicator::Items { first, others: rest }),
            one("contains").map(|part| Applicator::Contains(part, contained)),
            lists.remove("allOf").map(Applicator::AllOf),
            lists.remove("anyOf").map(Applicator::AnyOf),
            lists.remove("oneOf").map(Applicator::OneOf),
            one("not").map(Applicator::Not),
            one("if").map(|condition| Applicator::If {
                condition,
                then: one("then"),
                otherwise: one("else"),
            }),
            one("unevaluatedProperties").map(Applicator::UnevaluatedMembers),
            one("unevaluatedItems").map(Applicator::UnevaluatedItems),
        ];
        all.into_iter().flatten().collect()
    }

    /// Resolves the references, and marks the parts that are used more than once.
    fn link(&mut self) {
        let by_place: BTreeMap<&[u8], PartId> =
            self.places.iter().map(String::as_bytes).zip(0..).collect();
        for (id, base, reference) in &self.references {
            let (uri, fragment) = uri::resolve(base, reference);
            let at = || pointer(&self.places[*id], "$ref");
            let Some(document) = self.names.get(&uri) else {
                self.flaws.add(
                    &at(),
                    &format!("nothing is fetched, so copy into $defs what {} holds", quote(&uri)),
                );
                continue;
            };

            let target = match uri::decode(fragment) {
                Some(steps) if steps.is_empty() || steps.starts_with(b"/") => {
                    by_place.get([self.places[*document].as_bytes(), &steps].concat().as_slice())
                }
                _ => self.names.get(&format!("{uri}#{fragment}")),
            };
            match target {
                Some(target) => {
                    self.parts[*id].applicators.insert(0, Applicator::Reference(*target))
                }
                None => {
                    self.flaws.add(&at(), &format!("there is no schema at {}", quote(reference)))
                }
            }
        }

        let mut is_used = vec![false; self.parts.len()];
        for edges in self.parts.iter().map(Part::edges).collect::<Vec<_>>() {
            for target in edges.all() {
                self.parts[target].is_shared = std::mem::replace(&mut is_used[target], true);
            }
        }
    }
}
