//! Which field of a record each column of a table is.

use std::collections::BTreeMap;

use crate::{
    Note,
    names::typed,
    schema::{Field, Fields, Shape, Type},
};

/// The column with the revision of a record that has a key.
pub const REVISION: &str = "_revision";
/// The column with the organisation that owns the key.
pub const OWNER: &str = "_owner";
/// The columns with which exports of the chain say where a record stands.
pub const PLACE: [&str; 8] = ["height", "position", "index", "created", "id", "author", "type", "result"];
/// The column of these exports with the whole record. A field with the name of another column is `content.NAME`.
pub const CONTENT: &str = "content";

/// Where the cells of a column go.
#[derive(Debug, Clone, Default)]
pub struct Target {
    /// The field, after the objects that it is within. Empty if the column is left out.
    pub path: Vec<String>,
    /// `None` if no schema has it.
    pub field: Option<Field>,
}

impl Target {
    fn of(field: &Field) -> Self {
        Self { path: vec![field.name.clone()], field: Some(field.clone()) }
    }

    fn unknown(name: &str) -> Self {
        Self { path: [name].into_iter().filter(|name| !name.is_empty()).map(Into::into).collect(), field: None }
    }

    pub fn name(&self) -> String {
        self.path.join(".")
    }
}

#[derive(Debug, Default)]
pub struct Matching {
    /// One for each column.
    pub targets: Vec<Target>,
    /// If the table is an export of a type, a column in which each exported row has a value.
    pub mark: Option<usize>,
}

impl Matching {
    /// `map` has headings, each with its field or with nothing.
    pub fn new(headings: &[String], map: &[(String, String)], fields: Option<&Fields>) -> Result<Self, String> {
        let is_of_chain = fields.is_some() && is_of_chain(headings);
        let mut names: Vec<&str> = headings.iter().map(String::as_str).collect();
        if fields.is_some() && has_exported_fields(headings) {
            let (own, others) = names.split_at_mut(PLACE.len());
            own.fill("");
            // With `--columns`, it can be a field.
            let is_whole =
                is_of_chain || fields.is_some_and(|fields| !fields.names().iter().any(|name| name == CONTENT));
            for name in others {
                *name = if *name == CONTENT && is_whole { "" } else { without_prefix(name) };
            }
        }
        for (at, field) in mapped(headings, map)? {
            names[at] = field;
        }
        let targets = match fields {
            Some(fields) => targets(&names, headings, fields)?,
            None => names.into_iter().map(Target::unknown).collect(),
        };
        check_overlaps(headings, &targets)?;
        let column = |name: &str| headings.iter().position(|heading| heading == name).filter(|_| fields.is_some());
        Ok(Self { targets, mark: is_of_chain.then_some(0).or_else(|| column(REVISION)).or_else(|| column(OWNER)) })
    }

    /// What people would not expect from the headings and their own flags.
    pub fn notes(&self, headings: &[String], map: &[(String, String)], fields: Option<&Fields>) -> Vec<Note> {
        let export = if fields.is_some() && has_exported_fields(headings) { Note::Export } else { Note::WholeExport };
        let export = has_place(headings).then_some(export);
        let Some(fields) = fields else { return Vec::from_iter(export) };
        let is_mapped = |heading: &str| map.iter().any(|(mapped, _)| folded(mapped) == folded(heading));
        let columns = || headings.iter().zip(&self.targets).filter(|(_, target)| !target.path.is_empty());
        let matched: Vec<_> = columns()
            .map(|(heading, target)| (heading.clone(), target.name()))
            .filter(|(heading, field)| heading != field && !is_mapped(heading))
            .collect();
        let unknown: Vec<_> = columns()
            .filter(|(heading, target)| target.field.is_none() && !is_mapped(heading))
            .map(|(heading, _)| heading.clone())
            .collect();
        let is_unknown = !unknown.is_empty() && !fields.names().is_empty();
        let notes = [
            export,
            (!matched.is_empty()).then_some(Note::Matched { columns: matched }),
            is_unknown.then_some(Note::Unknown { columns: unknown }),
        ];
        notes.into_iter().flatten().collect()
    }
}

/// Whether these are the headings of an export of one type from the chain.
fn is_of_chain(headings: &[String]) -> bool {
    has_exported_fields(headings) && headings[PLACE.len()] == CONTENT
}

/// Whether they are those of any export of records that has columns for fields, such as the console's.
fn has_exported_fields(headings: &[String]) -> bool {
    has_place(headings) && headings[PLACE.len()..].iter().any(|heading| heading != CONTENT)
}

fn has_place(headings: &[String]) -> bool {
    headings.iter().take(PLACE.len()).eq(PLACE)
}

fn without_prefix(heading: &str) -> &str {
    let name = heading.strip_prefix(CONTENT).and_then(|rest| rest.strip_prefix('.'));
    name.filter(|name| PLACE.contains(name) || *name == CONTENT).unwrap_or(heading)
}

/// A name as it is compared. CSV for spreadsheets has an apostrophe before one such as `@type`.
fn folded(name: &str) -> String {
    name.trim_start_matches('\'').split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
}

/// The columns that `--map` names, and what it says for each.
fn mapped<'a>(headings: &[String], map: &'a [(String, String)]) -> Result<BTreeMap<usize, &'a str>, String> {
    let mut mapped = BTreeMap::new();
    for (heading, field) in map {
        let is_exact = headings.contains(heading);
        let fits = |one: &String| if is_exact { one == heading } else { folded(one) == folded(heading) };
        if !headings.iter().any(fits) {
            return Err(format!("--map: it has no column {heading:?}; its columns are {}", typed(headings)));
        }
        for (at, _) in headings.iter().enumerate().filter(|(_, one)| fits(one)) {
            if mapped.insert(at, field.as_str()).is_some_and(|other| other != field) {
                return Err(format!("--map names column {heading:?} twice; map it to one field"));
            }
        }
    }
    Ok(mapped)
}

/// Finds each name among the fields. A field that one column names exactly is not open to the others.
fn targets(names: &[&str], headings: &[String], fields: &Fields) -> Result<Vec<Target>, String> {
    let all = fields.within(&[]);
    let open: Vec<Field> = all.iter().filter(|field| !names.contains(&field.name.as_str())).cloned().collect();
    let target = |(name, heading): (&&str, &String)| {
        let exact = || all.iter().find(|field| field.name == *name).cloned();
        if let Some(field) = own_field(name).or_else(exact) {
            return Ok(Target::of(&field));
        }
        let found = match named(name, &open) {
            Ok(None) => nested(name, fields),
            found => found.map(|field| field.map(Target::of)),
        };
        let found = found.map_err(|[one, other]| {
            let flag = typed(&[format!("{heading}={one}")]);
            format!("column {heading:?} matches the fields {one:?} and {other:?}; choose one, as in --map {flag}")
        })?;
        Ok(found.unwrap_or_else(|| Target::unknown(name)))
    };
    names.iter().zip(headings).map(target).collect()
}

/// The fields that any type's table may have.
pub fn own_field(name: &str) -> Option<Field> {
    let of = match name {
        REVISION => Type::Number,
        OWNER => Type::Text,
        _ => return None,
    };
    let shape = Shape { types: vec![of], takes_null: false, takes_empty_text: false, ..Shape::default() };
    Some(Field { name: name.into(), shape, ..Field::default() })
}

/// The field with this name or title. The error has two that fit.
fn named<'a>(name: &str, fields: &'a [Field]) -> Result<Option<&'a Field>, [String; 2]> {
    if let Some(exact) = fields.iter().find(|field| field.name == name) {
        return Ok(Some(exact));
    }
    let name = folded(name);
    let fits = |field: &&Field| field.title.iter().chain([&field.name]).any(|own| folded(own) == name);
    let mut fitting = fields.iter().filter(|_| !name.is_empty()).filter(fits);
    match (fitting.next(), fitting.next()) {
        (Some(one), Some(other)) => Err([one.name.clone(), other.name.clone()]),
        (one, _) => Ok(one),
    }
}

/// The member of an object that a name such as `address.city` means.
fn nested(name: &str, fields: &Fields) -> Result<Option<Target>, [String; 2]> {
    if !name.contains('.') {
        return Ok(None);
    }
    let mut target = Target::default();
    for step in name.split('.') {
        let members = fields.within(&target.path);
        let whole = |name: String| [&target.path[..], &[name]].concat().join(".");
        let Some(field) = named(step, &members).map_err(|both| both.map(whole))? else { return Ok(None) };
        target.path.push(field.name.clone());
        target.field = Some(field.clone());
    }
    Ok(Some(target))
}

/// Refuses two columns for one field. Those with the same heading are refused with the rest of the heading.
fn check_overlaps(headings: &[String], targets: &[Target]) -> Result<(), String> {
    let mut columns: Vec<_> = targets.iter().zip(headings).filter(|(target, _)| !target.path.is_empty()).collect();
    columns.sort_by_key(|(target, _)| &target.path);
    let mut pairs = columns.iter().zip(columns.iter().skip(1));
    match pairs.find(|((outer, one), (inner, other))| inner.path.starts_with(&outer.path) && one != other) {
        None => Ok(()),
        Some(((target, one), (_, other))) => Err(format!(
            "the columns {one:?} and {other:?} are both for the field {:?}; leave one out, as in --map {}, or give it \
             another field",
            target.name(),
            typed(&[format!("{other}=")])
        )),
    }
}
