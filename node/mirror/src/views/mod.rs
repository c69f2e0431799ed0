//! Typed views for each record type. Columns are only ever added, under names that are stored:
//! PostgreSQL refuses anything else once somebody has built a view on ours. Views are created in
//! transactions of their own, so that a failure here cannot hold up the copying of rows.

mod column;
mod names;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use minidlt_client_base::Notices;
use minidlt_import::Fields;
use minidlt_protocol::{
    types::Name,
    values::{Format, Formats},
};
use serde_json::Value;
use tokio::time::Instant;

use self::column::{Column, Kind};
pub use self::{
    column::{is_long_text, stored_time},
    names::is_keyword,
};
use crate::{
    database::{Database, Dialect, identifier, literal},
    error::MirrorError,
    holding::PrivateStorage,
    layout::{COLUMNS, VIEWS},
    row::{Cells, SqlRow},
};

/// Limit: most columns for the fields of a type. Others are in `_content` alone.
const MOST_COLUMNS: usize = 300;
/// Limit: the pause after a view could not be made, as while somebody's long query reads it.
const PAUSE: Duration = Duration::from_secs(10);

/// One of the views of a type.
struct Form {
    ending: &'static str,
    source: &'static str,
    /// The additional columns of the source that the view has if the type has a key.
    keyed: &'static str,
    is_history: bool,
    is_private: bool,
}

const FORMS: [Form; 4] = [
    Form {
        ending: "",
        source: "ledger_current",
        keyed: "key owner revision",
        is_history: false,
        is_private: false,
    },
    Form {
        ending: "_history",
        source: "ledger_revisions",
        keyed: "key owner revision cancelled replaced",
        is_history: true,
        is_private: false,
    },
    Form {
        ending: "_private",
        source: "ledger_private_current",
        keyed: "revision",
        is_history: false,
        is_private: true,
    },
    Form {
        ending: "_private_history",
        source: "ledger_private_revisions",
        keyed: "revision cancelled replaced",
        is_history: true,
        is_private: true,
    },
];

pub struct Views {
    outdated: BTreeSet<Name>,
    private: Option<PrivateStorage>,
    next_try: Instant,
}

/// The names of a type's views and columns, and the order of the columns.
struct Plan {
    view: String,
    columns: Vec<Column>,
    /// The number of field columns that come before the columns common to all types.
    initial: usize,
    /// The number of field columns that come before the key, owner and readers of private views.
    /// Layout 1 did not have these three.
    migrated: usize,
    is_keyed: bool,
    /// Whether the type has always been private, so that a view of its public records would be empty.
    is_all_private: bool,
    /// Columns in which release 0.3.0 did not read decimals as numbers, each with the numeric
    /// column that was just added for the same field.
    superseded: Vec<(String, String)>,
}

impl Views {
    /// Marks the views of these types as outdated, so that a dropped or changed view is restored.
    pub fn new(types: impl IntoIterator<Item = Name>, private: Option<PrivateStorage>) -> Self {
        Self { outdated: types.into_iter().collect(), private, next_try: Instant::now() }
    }

    pub fn outdate(&mut self, types: Vec<Name>) {
        self.outdated.extend(types);
    }

    pub fn are_current(&self) -> bool {
        self.outdated.is_empty()
    }

    /// Recreates the outdated views. If a type fails, the others are still tried, and the last
    /// error is returned.
    pub async fn update(
        &mut self,
        database: &Database,
        notices: &Notices,
    ) -> Result<(), MirrorError> {
        if self.next_try > Instant::now() {
            return Ok(());
        }

        let mut failure = None;
        for name in self.outdated.clone() {
            database.begin().await?;
            match self.define(database, &name).await {
                Ok(Plan { view, superseded, .. }) => {
                    database.execute("commit").await?;
                    self.outdated.remove(&name);
                    for (old, new) in superseded {
                        notices.warn(format_args!(
                            "{view}.{old} has decimals but stays non-numeric, because your views \
                             may depend on it; compare, sort and sum by the new column {new}"
                        ));
                    }
                }
                Err(error) => {
                    database.execute("rollback").await?;
                    failure = Some(MirrorError::View(name, error.into()));
                    self.next_try = Instant::now() + PAUSE;
                }
            }
        }

        failure.map_or(Ok(()), Err)
    }

    /// Creates or replaces all views of a type.
    async fn define(&self, database: &Database, name: &Name) -> Result<Plan, MirrorError> {
        let mut plan = plan_of(database, name).await?;
        let dialect = database.dialect();
        if dialect == Dialect::Sqlite && !plan.superseded.is_empty() {
            // SQLite lets a column change its kind, so the type gets the columns of a fresh copy.
            database
                .execute(&format!(
                    "delete from ledger_columns where type = {}",
                    literal(name.as_str())
                ))
                .await?;
            plan = plan_of(database, name).await?;
        }

        if dialect == Dialect::Postgres {
            // While this waits for a lock, new rows wait too, and so do other readers of the view.
            database.execute("set local lock_timeout = '200ms'").await?;
        }

        for form in FORMS.iter().filter(|form| plan.is_keyed || !form.is_history) {
            let Some(keeping) =
                (if form.is_private { self.private } else { Some(PrivateStorage::Database) })
            else {
                continue;
            };
            let view = identifier(&format!("{}{}", plan.view, form.ending));
            if plan.is_all_private && !form.is_private {
                drop_unused(database, &view).await?;
                continue;
            }

            let create = match dialect {
                Dialect::Postgres => "create or replace view".into(),
                Dialect::Sqlite if keeping == PrivateStorage::Memory => {
                    format!("drop view if exists temp.{view}; create temp view")
                }
                Dialect::Sqlite => format!("drop view if exists {view}; create view"),
            };
            let rights = if form.is_private && dialect == Dialect::Postgres {
                " with (security_invoker)"
            } else {
                ""
            };

            let columns = plan.select(form, dialect);
            let of_type = literal(name.as_str());
            database
                .execute(&format!(
                    "{create} {view}{rights} as select {columns} from {} r where r.type = \
                     {of_type}",
                    form.source
                ))
                .await?;
        }
        Ok(plan)
    }
}

/// Drops an empty view that an earlier release made. PostgreSQL keeps it while a user's own view
/// depends on it.
async fn drop_unused(database: &Database, view: &str) -> Result<(), MirrorError> {
    let drop = format!("drop view if exists {view}");
    let script = match database.dialect() {
        Dialect::Sqlite => drop,
        Dialect::Postgres => format!(
            "do $$ begin {drop}; exception when dependent_objects_still_exist then null; end $$"
        ),
    };
    database.execute(&script).await
}

impl Plan {
    /// Returns the select list of a view. Columns that were added later come last, so that no
    /// column moves.
    fn select(&self, form: &Form, dialect: Dialect) -> String {
        let field =
            |column: &Column| format!("{} as {}", column.value(dialect), identifier(&column.name));
        let (initial, later) = self.columns.split_at(self.initial.min(self.columns.len()));
        let keyed = form.keyed.split(' ').filter(|_| self.is_keyed);
        let held = ["holders", "until", "attachments"].into_iter().filter(|_| form.is_private);
        let common = keyed.chain(held).chain(["created", "author", "height", "id", "content"]);
        let common = common.map(|name| format!("r.{name} as _{name}"));
        let flaws = format!("{} as _flaws", column::flaws(&self.columns, dialect));

        let (earlier, later) =
            later.split_at(self.migrated.saturating_sub(self.initial).min(later.len()));
        let added =
            ["key", "owner", "readers"].into_iter().filter(|_| form.is_private && self.is_keyed);

        let all =
            initial.iter().map(field).chain(common).chain([flaws]).chain(earlier.iter().map(field));
        let all = all
            .chain(added.map(|name| format!("r.{name} as _{name}")))
            .chain(later.iter().map(field));
        all.collect::<Vec<_>>().join(",\n")
    }
}

/// Reads the stored names of a type's view and columns. Stores new names for the fields that the
/// type's revisions have added.
async fn plan_of(database: &Database, name: &Name) -> Result<Plan, MirrorError> {
    let of_type = literal(name.as_str());
    let stored = format!(
        "select field, name, kind from ledger_columns where type = {of_type} order by ordinal"
    );
    let read = |row: &SqlRow| {
        Ok(Column {
            field: database.cell(row, 0)?,
            name: database.cell(row, 1)?,
            kind: database.cell(row, 2)?,
            is_decimal: false,
        })
    };
    let mut columns: Vec<Column> =
        database.query(&stored).await?.iter().map(read).collect::<Result<_, MirrorError>>()?;

    let revisions = format!(
        "select entry from ledger_registry where kind = 'record-type' and name = {of_type} order \
         by height, position"
    );
    let mut added = Vec::new();
    let mut initial = None;
    let mut is_keyed = false;
    let mut is_all_private = false;
    let mut seen = BTreeSet::new();
    let mut superseded = Vec::new();
    let mut units = BTreeMap::new();
    for row in &database.query(&revisions).await? {
        let entry: Value = database.cell(row, 0)?;
        let fields = Fields::of(&entry["schema"]);
        let formats = Formats::of(&entry["schema"]);
        for field in fields.names().into_iter().take(MOST_COLUMNS) {
            let is_decimal = formats.get(&field) == Some(Format::Decimal);
            let kind = Kind::of(&fields.get(&field), is_decimal);
            let is_decimal = is_decimal && kind == Kind::Number;
            units.insert(field.clone(), fields.get(&field).shape.unit.as_deref().map(literal));
            let began_as_decimal = seen.insert(field.clone()) && is_decimal;

            if let Some(column) =
                columns.iter_mut().find(|column| column.field == field && column.kind == kind)
            {
                column.is_decimal |= is_decimal;
            } else if columns.len() < MOST_COLUMNS {
                let (column, note) = names::of_column(&field, &columns);
                let old = columns.iter().find(|old| began_as_decimal && old.field == field);
                superseded.extend(old.map(|old| (old.name.clone(), column.clone())));
                let cells = Cells::default()
                    .plain(name)
                    .plain(columns.len() + 1)
                    .plain(&field)
                    .plain(&column);
                added.push(cells.plain(kind.name()).optional(note).row());
                columns.push(Column { field, name: column, kind, is_decimal });
            }
        }
        initial.get_or_insert(columns.len());
        is_keyed = entry.get("keyed").is_some();
        let privacy = &entry["keyed"]["private"];
        is_all_private = privacy.is_object() && privacy["converted"] != true;
    }
    database.insert(COLUMNS, &added).await?;

    let describe = |Column { field, name, is_decimal, .. }: &Column| {
        let unit = units.get(field).and_then(Option::as_deref).unwrap_or("null");
        let format = if *is_decimal { "'decimal'" } else { "null" };
        let name = literal(name);
        format!(
            "update ledger_columns set unit = {unit}, format = {format} where type = {of_type} and \
             name = {name};"
        )
    };
    database.execute(&columns.iter().map(describe).collect::<String>()).await?;

    if let Some(row) = database
        .query(&format!(
            "select name, initial, coalesce(migrated, 0) from ledger_views where type = {of_type}"
        ))
        .await?
        .first()
    {
        return Ok(Plan {
            view: database.cell(row, 0)?,
            columns,
            initial: database.cell(row, 1)?,
            migrated: database.cell(row, 2)?,
            is_keyed,
            is_all_private,
            superseded,
        });
    }

    let (view, note) = free_name(database, name).await?;
    let initial = initial.unwrap_or_default();
    database
        .insert(
            VIEWS,
            &[Cells::default().plain(name).plain(&view).plain(initial).optional(note).row()],
        )
        .await?;
    Ok(Plan { view, columns, initial, migrated: 0, is_keyed, is_all_private, superseded })
}

/// Finds a base name that is free for all views of a type, including views that do not exist yet.
async fn free_name(
    database: &Database,
    name: &Name,
) -> Result<(String, Option<&'static str>), MirrorError> {
    let forms = |view: &str| FORMS.map(|form| format!("{view}{}", form.ending));
    let others = database.query("select name from ledger_views").await?;
    let promised: BTreeSet<String> =
        others.iter().flatten().flatten().flat_map(|view| forms(view)).collect();
    let longest = FORMS.iter().map(|form| form.ending.len()).max().unwrap_or_default();

    let mut number = 1;
    loop {
        let (view, note) = names::of_view(name, number, longest);
        let mut is_taken = false;
        for form in forms(&view) {
            is_taken = is_taken || promised.contains(&form) || database.is_taken(&form).await?;
        }
        if !is_taken {
            return Ok((view, note));
        }
        number += 1;
    }
}
