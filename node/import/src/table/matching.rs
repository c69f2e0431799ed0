//! Matches the columns of a table to the fields of a record.
//!
//! Several rows with the same key can form one record. Each row is then a *line*: an item of one
//! list in that record.

use std::{collections::BTreeMap, slice};

use minidlt_parse::schema::Fields as Members;

use crate::{
    HOLDERS, Note,
    names::typed,
    schema::{Field, Fields, Shape, Type},
};

/// The column with the revision of a record that has a key.
pub const REVISION: &str = "_revision";
/// The column with the organisation that owns the key.
pub const OWNER: &str = "_owner";
/// The columns with which the console's export of records without a key ends.
const COMMIT: [&str; 2] = ["_committed", "_author"];
/// The columns with which exports of the chain say where a record stands.
pub const PLACE: [&str; 8] =
    ["height", "position", "index", "created", "id", "author", "type", "result"];
/// The column of these exports with the whole record. A field with the name of another column is
/// `content.NAME`.
pub const CONTENT: &str = "content";

/// What these exports have as the `result` of a row that cancels its record.
pub const CANCELLED: &str = "cancelled";

/// Where the cells of a column go.
#[derive(Debug, Clone, Default)]
pub struct Target {
    /// The names of the enclosing objects, then that of the field. Empty if the column is left out.
    pub path: Vec<String>,
    /// `None` if no schema has it.
    pub field: Option<Field>,
    /// Whether the path begins with the list that gets an item from each row.
    pub is_line: bool,
}

impl Target {
    fn of(field: &Field) -> Self {
        Self { path: vec![field.name.clone()], field: Some(field.clone()), is_line: false }
    }

    fn unknown(name: &str) -> Self {
        Self {
            path: [name].into_iter().filter(|name| !name.is_empty()).map(Into::into).collect(),
            ..Self::default()
        }
    }

    pub fn name(&self) -> String {
        self.path.join(".")
    }

    /// The path within the item, for a line. Otherwise the whole path.
    pub fn own_path(&self) -> &[String] {
        &self.path[usize::from(self.is_line)..]
    }
}

/// How rows form records with lines.
#[derive(Debug)]
pub struct Grouping {
    pub list: Field,
    /// The columns of the key.
    pub key: Vec<usize>,
    /// The columns by which an export separates records with the same key: the owner, or the place
    /// in the chain.
    pub scope: Vec<usize>,
    /// Whether the headings also fit records without lines. Then only a repeated key shows that
    /// there are lines.
    pub may_be_flat: bool,
}

#[derive(Debug, Default)]
pub struct Matching {
    /// One for each column.
    pub targets: Vec<Target>,
    /// If the table is an export of a type, a column in which each exported row has a value.
    pub mark: Option<usize>,
    pub grouping: Option<Grouping>,
}

impl Matching {
    /// Matches the headings to fields. `map` comes from `--map`: it pairs a heading with its field,
    /// or with an empty name to skip the column.
    pub fn new(
        headings: &[String],
        map: &[(String, String)],
        fields: Option<&Fields>,
    ) -> Result<Self, String> {
        let is_of_chain = fields.is_some() && is_of_chain(headings);
        let mut names: Vec<&str> = headings.iter().map(String::as_str).collect();
        if fields.is_some() && has_exported_fields(headings) {
            let (own, others) = names.split_at_mut(PLACE.len());
            own.fill("");
            // In an export made with `--columns`, `content` can be a field instead of the whole
            // record.
            let is_whole = is_of_chain
                || fields.is_some_and(|fields| !fields.names().iter().any(|name| name == CONTENT));
            for name in others {
                *name = if *name == CONTENT && is_whole { "" } else { without_prefix(name) };
            }
        }
        let commit = if fields.is_some() { position_of(headings, COMMIT) } else { None };
        if let Some(at) = commit {
            names[at..at + COMMIT.len()].fill("");
        }
        for (at, field) in mapped(headings, map)? {
            names[at] = field;
        }

        let mut targets = match fields {
            Some(fields) => targets(&names, headings, fields)?,
            None => names.iter().copied().map(Target::unknown).collect(),
        };
        let grouping =
            fields.map(|fields| grouping(&mut targets, headings, fields)).transpose()?.flatten();
        check_overlaps(headings, &targets)?;
        if let Some(fields) = fields {
            check_holders(&names, headings, &targets, fields)?;
        }

        let column = |name: &str| {
            headings.iter().position(|heading| heading == name).filter(|_| fields.is_some())
        };
        let mark = is_of_chain.then_some(0).or_else(|| column(REVISION)).or_else(|| column(OWNER));
        let mark = mark.or(commit.map(|at| at + 1));
        Ok(Self { targets, mark, grouping })
    }

    /// Returns notes on matches that users would not expect from the headings and their own flags.
    pub fn notes(
        &self,
        headings: &[String],
        map: &[(String, String)],
        fields: Option<&Fields>,
    ) -> Vec<Note> {
        let export = if fields.is_some() && has_exported_fields(headings) {
            Note::Export
        } else {
            Note::WholeExport
        };
        let export = has_place(headings).then_some(export);
        if fields.is_none() {
            return export.into_iter().collect();
        }

        let columns =
            headings.iter().zip(&self.targets).filter(|(_, target)| !target.path.is_empty());
        let matched: Vec<_> = columns
            .map(|(heading, target)| (heading.clone(), target.name()))
            .filter(|(heading, field)| heading != field && !is_mapped(heading, map))
            .collect();

        let notes = [
            export,
            self.grouping.as_ref().map(|grouping| Note::Lines { list: grouping.list.name.clone() }),
            (!matched.is_empty()).then_some(Note::Matched { columns: matched }),
        ];
        notes.into_iter().flatten().collect()
    }

    /// Returns the headings that would add fields which neither the type, the user nor an export
    /// names.
    pub fn unknown(
        &self,
        headings: &[String],
        map: &[(String, String)],
        fields: &Fields,
    ) -> Vec<String> {
        let is_unknown = |(heading, target): &(&String, &Target)| {
            let is_named = is_mapped(heading, map) || fields.expects(heading);
            target.field.is_none() && !target.path.is_empty() && !is_named
        };
        let columns = headings.iter().zip(&self.targets).skip(exported_columns(headings));
        columns.filter(is_unknown).map(|(heading, _)| heading.clone()).collect()
    }
}

/// Returns how many of the first columns an export has filled from its records, which may have
/// fields that their type does not name. A person adds columns after them.
fn exported_columns(headings: &[String]) -> usize {
    if has_exported_fields(headings) && !is_of_chain(headings) {
        return headings.len();
    }
    let end = position_of(headings, [REVISION, OWNER]).or_else(|| position_of(headings, COMMIT));
    end.unwrap_or_default()
}

fn position_of(headings: &[String], pair: [&str; 2]) -> Option<usize> {
    headings.windows(2).position(|neighbours| neighbours == pair)
}

fn is_mapped(heading: &str, map: &[(String, String)]) -> bool {
    map.iter().any(|(mapped, _)| folded(mapped) == folded(heading))
}

/// Whether these are the headings of an export of one type from the chain.
fn is_of_chain(headings: &[String]) -> bool {
    has_exported_fields(headings) && headings[PLACE.len()] == CONTENT
}

/// Whether the headings belong to any export of records that has columns for fields, such as the
/// console's.
fn has_exported_fields(headings: &[String]) -> bool {
    let is_field = |heading: &String| heading != CONTENT && heading != HOLDERS;
    has_place(headings) && headings[PLACE.len()..].iter().any(is_field)
}

fn has_place(headings: &[String]) -> bool {
    headings.iter().take(PLACE.len()).eq(PLACE)
}

fn without_prefix(heading: &str) -> &str {
    let name = heading.strip_prefix(CONTENT).and_then(|rest| rest.strip_prefix('.'));
    name.filter(|name| PLACE.contains(name) || *name == CONTENT).unwrap_or(heading)
}

/// Normalises a name for comparison. CSV for spreadsheets has an apostrophe before a name such as
/// `@type`.
fn folded(name: &str) -> String {
    name.trim_start_matches('\'').split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
}

/// The columns that `--map` names, and what it says for each.
fn mapped<'a>(
    headings: &[String],
    map: &'a [(String, String)],
) -> Result<BTreeMap<usize, &'a str>, String> {
    let mut mapped = BTreeMap::new();
    for (heading, field) in map {
        let is_exact = headings.contains(heading);
        let fits =
            |one: &String| if is_exact { one == heading } else { folded(one) == folded(heading) };
        if !headings.iter().any(fits) {
            return Err(format!(
                "--map: it has no column {heading:?}; its columns are {}",
                typed(headings)
            ));
        }
        for (at, _) in headings.iter().enumerate().filter(|(_, one)| fits(one)) {
            if mapped.insert(at, field.as_str()).is_some_and(|other| other != field) {
                return Err(format!("--map names column {heading:?} twice; map it to one field"));
            }
        }
    }
    Ok(mapped)
}

/// Finds each name among the fields. If a column names a field exactly, no other column can match
/// that field loosely.
fn targets(names: &[&str], headings: &[String], fields: &Fields) -> Result<Vec<Target>, String> {
    let all = fields.within(&[]);
    let open: Vec<Field> =
        all.iter().filter(|field| !names.contains(&field.name.as_str())).cloned().collect();
    let target = |(name, heading): (&&str, &String)| {
        let exact = || all.iter().find(|field| field.name == *name).cloned();
        if let Some(field) = own_field(name).or_else(exact) {
            return Ok(Target::of(&field));
        }
        let found = find(name, &open, fields).map_err(|both| ambiguous(heading, both))?;
        Ok(found.unwrap_or_else(|| Target::unknown(name)))
    };
    names.iter().zip(headings).map(target).collect()
}

fn find(name: &str, open: &[Field], fields: &Members) -> Result<Option<Target>, [String; 2]> {
    named(name, open)?.map_or_else(|| nested(name, fields), |field| Ok(Some(Target::of(field))))
}

fn ambiguous(heading: &str, [one, other]: [String; 2]) -> String {
    let flag = typed(&[format!("{heading}={one}")]);
    format!(
        "column {heading:?} matches the fields {one:?} and {other:?}; choose one, as in --map \
         {flag}"
    )
}

/// Assigns unknown columns to the list of objects that they fit best, so that rows become its
/// lines. A list that has a column of its own is not considered.
fn grouping(
    targets: &mut [Target],
    headings: &[String],
    fields: &Fields,
) -> Result<Option<Grouping>, String> {
    let column = |name: &str| targets.iter().position(|target| target.name() == name);
    let key: Option<Vec<usize>> = fields.key.iter().map(|name| column(name)).collect();
    let Some(key) = key.filter(|key| !key.is_empty() && !fields.is_flat) else { return Ok(None) };
    let scope = if has_place(headings) {
        vec![0, 1, 2]
    } else {
        column(OWNER).into_iter().collect::<Vec<_>>()
    };

    let mut candidates = Vec::new();
    for (list, items) in fields.lists().filter(|(list, _)| column(&list.name).is_none()) {
        let members = items.within(&[]);
        let mut found = Vec::new();
        let mut is_named = false;
        for at in (0..targets.len()).filter(|at| targets[*at].field.is_none() && !key.contains(at))
        {
            let name = targets[at].name();
            let is_list = |(start, _): &(&str, &str)| {
                matches!(named(start, slice::from_ref(&list)), Ok(Some(_)))
            };
            let mut splits =
                name.match_indices(['.', '/']).map(|(end, _)| (&name[..end], &name[end + 1..]));
            let rest = splits.find(is_list).map(|(_, rest)| rest.trim());
            let target = find(rest.unwrap_or(&name), &members, &items)
                .map_err(|both| ambiguous(&headings[at], both))?;
            // Exports name the list in each of its columns.
            if let Some(target) = target.filter(|_| rest.is_some() || scope.is_empty()) {
                is_named |= rest.is_some();
                found.push((at, target));
            }
        }

        let is_given = |field: &Field| {
            !field.is_required || found.iter().any(|(_, one)| one.path[0] == field.name)
        };
        let is_needed = list.is_required && found.len() > 1 && members.iter().all(is_given);
        // If the headings name two lists, these tie, however many columns each has.
        let rank = if is_named { usize::MAX } else { found.len() };
        candidates.push((rank, list, found, !is_named && !is_needed && !fields.is_closed()));
    }

    candidates.sort_by_key(|(rank, ..)| *rank);
    let Some((rank @ 1.., list, found, may_be_flat)) = candidates.pop() else { return Ok(None) };
    if let Some((_, other, ..)) = candidates.pop().filter(|(other, ..)| *other == rank) {
        let what = format!(
            "the columns fit both {:?} and {:?}, but rows can be the lines of only one list; \
             choose with --map HEADING=LIST.FIELD, or skip columns with --map HEADING=",
            other.name, list.name
        );
        return if may_be_flat { Ok(None) } else { Err(what) };
    }

    for (at, Target { path, field, .. }) in found {
        targets[at] =
            Target { path: [vec![list.name.clone()], path].concat(), field, is_line: true };
    }
    Ok(Some(Grouping { list, key, scope, may_be_flat }))
}

/// Returns the field for `_revision`, `_owner` or `_holders`, which the table of any type may have.
pub fn own_field(name: &str) -> Option<Field> {
    let of = match name {
        REVISION => Type::Number,
        OWNER | HOLDERS => Type::Text,
        _ => return None,
    };
    let shape =
        Shape { types: vec![of], takes_null: false, takes_empty_text: false, ..Shape::default() };
    Some(Field { name: name.into(), shape, ..Field::default() })
}

/// Returns the field with this name or title. If several match, the error names two of them.
fn named<'a>(name: &str, fields: &'a [Field]) -> Result<Option<&'a Field>, [String; 2]> {
    if let Some(exact) = fields.iter().find(|field| field.name == name) {
        return Ok(Some(exact));
    }

    let name = folded(name);
    let fits =
        |field: &&Field| field.title.iter().chain([&field.name]).any(|own| folded(own) == name);
    let mut fitting = fields.iter().filter(|_| !name.is_empty()).filter(fits);
    match (fitting.next(), fitting.next()) {
        (Some(one), Some(other)) => Err([one.name.clone(), other.name.clone()]),
        (one, _) => Ok(one),
    }
}

/// The member of an object that a name such as `address.city` means.
fn nested(name: &str, fields: &Members) -> Result<Option<Target>, [String; 2]> {
    if !name.contains('.') {
        return Ok(None);
    }
    let mut target = Target::default();
    for step in name.split('.') {
        let members = fields.within(&target.path);
        let whole = |name: String| [&target.path[..], &[name]].concat().join(".");
        let Some(field) = named(step, &members).map_err(|both| both.map(whole))? else {
            return Ok(None);
        };
        target.path.push(field.name.clone());
        target.field = Some(field.clone());
    }
    Ok(Some(target))
}

/// Returns the field that a column with this heading would be for, such as `address.city`.
pub fn field_of(heading: &str, map: &[(String, String)], fields: &Fields) -> Option<String> {
    if let Some((_, field)) = map.iter().find(|(mapped, _)| folded(mapped) == folded(heading)) {
        return Some(field.clone());
    }
    Some(find(heading, &fields.within(&[]), fields).ok()??.name())
}

/// Refuses a column that only a title leads to a holder's field. A majority can move titles, and
/// must not choose who gets a record.
fn check_holders(
    names: &[&str],
    headings: &[String],
    targets: &[Target],
    fields: &Fields,
) -> Result<(), String> {
    let steps = |name: &str| name.split(['.', '/']).map(folded).collect::<Vec<_>>();

    for ((name, heading), target) in names.iter().zip(headings).zip(targets) {
        let has_holder = fields.holders.iter().any(|path| path.starts_with(&target.path));
        let field = target.name();
        let is_named = [steps(&field), steps(&target.own_path().join("."))].contains(&steps(name));

        if has_holder && !target.path.is_empty() && !is_named {
            return Err(format!(
                "column {heading:?} matches only the title of the field {field:?}, which decides \
                 who gets the record; if that is meant, rename the column, or add --map {}",
                typed(&[format!("{heading}={field}")])
            ));
        }
    }
    Ok(())
}

/// Refuses two columns for one field. Columns with identical headings are left to the survey's
/// check of the names.
fn check_overlaps(headings: &[String], targets: &[Target]) -> Result<(), String> {
    let mut columns: Vec<_> =
        targets.iter().zip(headings).filter(|(target, _)| !target.path.is_empty()).collect();
    columns.sort_by_key(|(target, _)| &target.path);
    let mut pairs = columns.iter().zip(columns.iter().skip(1));
    match pairs
        .find(|((outer, one), (inner, other))| inner.path.starts_with(&outer.path) && one != other)
    {
        None => Ok(()),
        Some(((target, one), (_, other))) => Err(format!(
            "the columns {one:?} and {other:?} are both for the field {:?}; leave one out, as in \
             --map {}, or give it another field",
            target.name(),
            typed(&[format!("{other}=")])
        )),
    }
}
