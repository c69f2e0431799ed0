//! What a schema says about the type of each field. Schemas can be recursive, so this is a graph.
//!
//! A *place* is a position in a record, and its *parts* are the subschemas that apply there. The
//! work is measured in *looks*, the unit of fuel.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

/// A set of the types that a value may have. Any value may also be null.
pub type Kinds = u8;
pub const BOOL: Kinds = 1;
pub const NUMBER: Kinds = 2;
pub const TEXT: Kinds = 4;
pub const TIME: Kinds = 8;
pub const DURATION: Kinds = 16;
pub const LIST: Kinds = 32;
pub const MAP: Kinds = 64;
pub const ANY: Kinds = 127;

/// Limit: most looks for finding the types of a schema's fields, outermost first. Checks cannot
/// name the rest.
const MAX_SHAPE_COST: u64 = 1 << 19;
const LOOKS_PER_PART: u64 = 16;
/// How pydantic's patterns for a `Decimal` begin, in the releases that write one. Clients get it
/// from the API's description.
pub const PYDANTIC_DECIMAL: &str = "^(?!^[-+.]*$)[+-]?0*";

/// The types of a schema's fields. The default shape describes a schema that allows everything.
#[derive(Debug, Default)]
pub struct Shape {
    fields: Vec<Field>,
    root: usize,
    cost: u64,
}

/// One place in a record. `members`, `other_members` and `items` hold indexes into
/// [`Shape::fields`].
#[derive(Debug, Clone, Default)]
pub struct Field {
    /// The types that the value may have. Empty if the schema could not be followed.
    pub kinds: Kinds,
    /// The type that text in this field is parsed as: `NUMBER`, `TIME`, or 0 for plain text.
    pub format: Kinds,
    /// Whether the field has the format `date`, and so means a whole day.
    pub is_date: bool,
    /// Whether the schema gives the field the type `string`, regardless of its format.
    pub is_string: bool,
    pub max_items: Option<u64>,
    pub members: BTreeMap<String, usize>,
    pub other_members: Option<usize>,
    pub items: Option<usize>,
}

/// The one type that a schema gives to all values of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Declared {
    Boolean,
    /// A number, or decimal text.
    Number,
    Date,
    DateTime,
}

/// A field with its shape. `None` is untyped.
#[derive(Clone, Copy, Default)]
pub struct Place<'a>(Option<(&'a Shape, &'a Field)>);

impl<'a> Place<'a> {
    pub fn root(shape: &'a Shape) -> Self {
        Self(shape.fields.get(shape.root).map(|field| (shape, field)))
    }

    pub fn field(self) -> Option<&'a Field> {
        self.0.map(|(_, field)| field)
    }

    pub fn follow(self, step: impl FnOnce(&Field) -> Option<usize>) -> Self {
        Self(self.0.and_then(|(shape, field)| Some((shape, &shape.fields[step(field)?]))))
    }

    pub fn member(self, name: &str) -> Self {
        self.follow(|field| field.members.get(name).copied().or(field.other_members))
    }

    /// The member with this name, if the schema names it.
    fn named(self, name: &str) -> Self {
        self.follow(|field| field.members.get(name).copied())
    }

    /// The items of a list, or else the place itself.
    fn or_items(self) -> Self {
        let items = self.follow(|list| list.items);
        if items.field().is_some() { items } else { self }
    }
}

/// Subschemas for one place, each with whether it always applies.
type Parts<'a> = Vec<(&'a Value, bool)>;

impl Shape {
    pub fn of(schema: &Value) -> Self {
        let mut builder = Builder {
            root: schema,
            places: vec![vec![(schema, true)]],
            known: BTreeMap::new(),
            cost: 0,
        };

        let mut fields = Vec::new();
        while let Some(parts) = builder.places.get_mut(fields.len()).map(std::mem::take) {
            fields.push(
                builder.expand(parts).and_then(|parts| builder.field(&parts)).unwrap_or_default(),
            );
        }
        Self { fields, root: 0, cost: builder.cost.min(MAX_SHAPE_COST) }
    }

    /// Whether the schema names the field at this path, which may lead through the items of a list.
    pub fn declares(&self, path: impl Iterator<Item = impl AsRef<str>>) -> bool {
        let end = path.fold(Place::root(self), |place, name| {
            let named = |field: &Field| field.members.get(name.as_ref()).copied();
            let member = place.follow(named);
            if member.field().is_some() {
                member
            } else {
                place.follow(|list| list.items).follow(named)
            }
        });
        end.field().is_some()
    }

    /// Whether the schema names the value at these steps of a JSON pointer, which enters a list only
    /// by a position.
    pub fn declares_pointer(&self, steps: impl Iterator<Item = impl AsRef<str>>) -> bool {
        let mut place = Place::root(self);
        for step in steps {
            let member = place.named(step.as_ref());
            let is_position = member.field().is_none() && step.as_ref().parse::<usize>().is_ok();
            place = if is_position { place.follow(|list| list.items) } else { member };
        }
        place.field().is_some()
    }

    /// Returns the type of a field that is named as in queries, such as `lines.price`. `None` if the
    /// field may have plain text, or several types.
    pub fn declared(&self, name: &str) -> Option<Declared> {
        let root = Place::root(self);
        let mut place = root.named(name);
        if place.field().is_none() {
            place = name.split('.').fold(root, |outer, step| outer.or_items().named(step));
        }

        let field = place.or_items().field()?;
        let has_only_format = field.kinds == ANY & !TEXT;
        match if has_only_format { field.format } else { field.kinds } {
            BOOL => Some(Declared::Boolean),
            NUMBER => Some(Declared::Number),
            TIME if field.is_date => Some(Declared::Date),
            TIME => Some(Declared::DateTime),
            _ => None,
        }
    }

    /// Returns the shape of the field at this path, or of its items if it is a list. In the result,
    /// formatted text such as a decimal or a date is plain text.
    pub fn unformatted_at(&self, mut path: impl Iterator<Item = impl AsRef<str>>) -> Self {
        let member = |owner: usize, name: &str| self.fields.get(owner)?.members.get(name).copied();
        let Some(end) = path.try_fold(self.root, |owner, name| member(owner, name.as_ref())) else {
            return Self::default();
        };
        let list = self.fields.get(end).filter(|field| field.kinds & MAP == 0);
        let Some(root) = list.map_or(Some(end), |list| list.items) else { return Self::default() };

        let mut fields = self.fields.clone();
        for field in fields.iter_mut().filter(|field| field.format != 0) {
            *field = Field { kinds: TEXT, ..Field::default() };
        }
        Self { fields, root, cost: self.cost }
    }

    /// The looks that [`Self::of`] took.
    pub fn compile_cost(&self) -> u64 {
        self.cost
    }
}

struct Builder<'a> {
    root: &'a Value,
    places: Vec<Parts<'a>>,
    /// The index in `places` of each list of parts. The map is never iterated, so the order of the
    /// addresses has no effect.
    known: BTreeMap<Vec<(*const Value, bool)>, usize>,
    cost: u64,
}

impl<'a> Builder<'a> {
    fn spend(&mut self, parts: usize, bytes: usize) -> Option<()> {
        self.cost += LOOKS_PER_PART * parts as u64 + bytes as u64;
        (self.cost <= MAX_SHAPE_COST).then_some(())
    }

    fn place(&mut self, parts: Parts<'a>) -> usize {
        let key = parts.iter().map(|(part, always)| (std::ptr::from_ref(*part), *always)).collect();
        *self.known.entry(key).or_insert_with(|| {
            self.places.push(parts);
            self.places.len() - 1
        })
    }

    /// Follows a pointer from the root, or the `$anchor` or `$id` of a definition.
    fn resolve(&mut self, reference: &str) -> Option<&'a Value> {
        self.spend(0, reference.len())?;
        let local = reference
            .strip_prefix(self.root["$id"].as_str().unwrap_or_default())
            .unwrap_or(reference);
        let fragment = local.strip_prefix('#').and_then(percent_decoded);
        fragment.as_ref().and_then(|pointer| self.root.pointer(pointer)).or_else(|| {
            let definitions =
                members(&self.root["$defs"]).chain(members(&self.root["definitions"]));
            let mut paid = definitions
                .map_while(|(_, part)| self.spend(1, reference.len() / 16).map(|()| part));
            paid.find(|part| {
                part["$id"] == reference
                    || fragment.as_ref().is_some_and(|name| part["$anchor"] == *name)
            })
        })
    }

    /// Adds the subschemas that apply to the same value.
    fn expand(&mut self, mut open: Parts<'a>) -> Option<Parts<'a>> {
        let mut parts = Vec::new();
        let mut seen = BTreeSet::new();
        while let Some((part, always)) = open.pop() {
            self.spend(1, 0)?;
            if !seen.insert((std::ptr::from_ref(part), always)) {
                continue;
            }
            parts.push((part, always));

            if let Some(reference) = part["$ref"].as_str() {
                open.push((self.resolve(reference)?, always));
            }

            let [all, any, one, values] =
                ["allOf", "anyOf", "oneOf", "enum"].map(|keyword| list(&part[keyword]));
            let dependent = members(&part["dependentSchemas"]).map(|(_, part)| part);
            let conditional: Vec<_> =
                dependent.chain(part.get("then")).chain(part.get("else")).collect();
            self.spend(
                all.len() + any.len() + one.len() + conditional.len(),
                values.len() + list(&part["type"]).len(),
            )?;

            open.extend(
                all.iter()
                    .map(|part| (part, always))
                    .chain(conditional.into_iter().map(|part| (part, false))),
            );
            for choices in [any, one] {
                let choices: Vec<_> =
                    choices.iter().filter(|choice| choice["type"] != "null").collect();
                open.extend(choices.iter().map(|choice| (*choice, always && choices.len() == 1)));
            }
        }
        Some(parts)
    }

    /// Combines the parts of one place into a field, and queues the places of its members and
    /// items. Returns `None` if the cost limit is exceeded.
    fn field(&mut self, parts: &Parts<'a>) -> Option<Field> {
        let mut named = BTreeMap::<&str, Parts>::new();
        let mut others = Vec::new();
        let mut items = Vec::new();
        for &(part, always) in parts {
            let required = list(&part["required"])
                .iter()
                .map(|name| (name.as_str().unwrap_or_default(), None));
            for (name, member) in
                members(&part["properties"]).map(|(name, one)| (name, Some(one))).chain(required)
            {
                self.spend(1, name.len())?;
                named.entry(name).or_default().extend(member.map(|member| (member, always)));
            }

            let before = others.len() + items.len();
            let rest = ["additionalProperties", "unevaluatedProperties"]
                .into_iter()
                .filter_map(|name| part.get(name));
            let patterned = members(&part["patternProperties"]).map(|(_, member)| (member, false));
            let is_only = always && part.get("patternProperties").is_none();
            others.extend(
                rest.filter(|member| **member != false)
                    .map(|member| (member, is_only))
                    .chain(patterned),
            );

            let tuple = list(part.get("prefixItems").unwrap_or(&part["items"]));
            items.extend(
                tuple
                    .iter()
                    .chain(part.get("items"))
                    .map(|item| (item, always && tuple.is_empty())),
            );
            self.spend(others.len() + items.len() - before, 0)?;
        }

        let (kinds, format) = kinds_and_format(parts);
        let bound = |part: &Value| part["maxItems"].as_u64().or(part["maxProperties"].as_u64());
        let max_items =
            parts.iter().filter_map(|(part, always)| bound(part).filter(|_| *always)).min();
        let [other_members, items] =
            [others, items].map(|parts| (!parts.is_empty()).then(|| self.place(parts)));
        let members =
            named.into_iter().map(|(name, parts)| (name.into(), self.place(parts))).collect();

        let is_date = parts.iter().any(|(part, _)| part["format"] == "date");
        let mut types =
            parts.iter().flat_map(|(part, _)| list(&part["type"]).iter().chain(part.get("type")));
        let is_string = types.any(|name| name == "string");
        Some(Field { kinds, format, is_date, is_string, max_items, members, other_members, items })
    }
}

/// Returns the types that a place may have, and the type that its text is parsed as. The parts that
/// always apply decide the types. If they name none, a type from any other part is possible.
fn kinds_and_format(parts: &Parts) -> (Kinds, Kinds) {
    let mut all = ANY;
    let mut some = 0;
    let mut format = 0;
    let mut is_formatted = false;
    let mut has_plain_text = false;
    for &(part, always) in parts {
        let own = match part["format"].as_str() {
            Some("decimal") => NUMBER,
            Some("date" | "date-time") => TIME,
            _ if part["pattern"]
                .as_str()
                .is_some_and(|pattern| pattern.starts_with(PYDANTIC_DECIMAL)) =>
            {
                NUMBER
            }
            _ => 0,
        };

        let names =
            list(&part["type"]).iter().chain(part.get("type")).map(|name| match name.as_str() {
                Some("boolean") => BOOL,
                Some("number" | "integer") => NUMBER,
                Some("string") => TEXT,
                Some("array") => LIST,
                Some("object") => MAP,
                _ => 0,
            });
        let values = list(&part["enum"]).iter().chain(part.get("const")).map(|value| match value {
            Value::Null => 0,
            Value::Bool(_) => BOOL,
            Value::Number(_) => NUMBER,
            Value::String(_) => TEXT,
            _ => LIST | MAP,
        });
        let kinds = names.chain(values).fold(0, |all, one| all | one);

        all &= if always && kinds != 0 { kinds } else { ANY };
        some |= kinds;
        format |= own;
        is_formatted |= always && own != 0;
        has_plain_text |= kinds & TEXT != 0 && own == 0;
    }

    let kinds = [all, some].into_iter().find(|kinds| ![0, ANY].contains(kinds)).unwrap_or(ANY);
    let replaced = if is_formatted || (format != 0 && !has_plain_text) { TEXT } else { 0 };
    (kinds & !replaced | format, format)
}

fn percent_decoded(text: &str) -> Option<String> {
    let mut pieces = text.split('%');
    let mut bytes = Vec::from(pieces.next()?);
    for piece in pieces {
        bytes.push(u8::from_str_radix(piece.get(..2)?, 16).ok()?);
        bytes.extend(piece[2..].bytes());
    }
    String::from_utf8(bytes).ok()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

fn members(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(name, member)| (name.as_str(), member))
}
