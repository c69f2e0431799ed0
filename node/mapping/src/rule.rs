//! Checks the fields of a mapping, and joins them with those of a record type.

use std::collections::BTreeMap;

use minidlt_parse::schema::{Field, Fields};

use crate::{
    conversion::Conversion,
    definition::{Alternatives, FieldSources, Identifier, IdentifierKind, Sign, Source},
    path::{Namespaces, Path},
};

pub type Members = Vec<Member>;

/// A field of a record, or of an object in it.
pub struct Member {
    pub name: String,
    pub alternatives: Vec<Rule>,
}

pub struct Rule {
    pub path: Path,
    /// Whether each node is an item of a list.
    pub is_list: bool,
    pub operation: Operation,
    pub conversion: Conversion,
}

/// What becomes of the nodes that a path finds.
pub enum Operation {
    Text,
    Constant(String),
    /// Values by their codes.
    Code(BTreeMap<String, String>),
    /// The different texts.
    Join(String),
    /// All texts.
    Concat(String),
    /// The latest of several dates.
    Latest,
    Signed(Indicator),
    /// The member that the texts at these paths name.
    Party(Vec<IdentifierPath>),
    Position,
    Object(Members),
    /// The texts of these rules, with colons between them.
    Parts(Vec<Rule>),
}

pub struct IdentifierPath {
    pub path: Path,
    pub kind: Option<IdentifierKind>,
}

pub struct Indicator {
    pub path: Path,
    pub plus: String,
    pub minus: String,
}

pub struct Compiler<'a> {
    pub namespaces: &'a Namespaces,
    /// The names of the type's fields.
    pub known: &'a [String],
}

/// An object in the schema.
#[derive(Clone)]
struct Scope {
    /// The fields of the record, or of the items of one of its lists.
    fields: Fields,
    within: Vec<String>,
    is_record: bool,
}

impl Scope {
    fn enter(&self, name: &str, is_list: bool) -> Self {
        let mut scope = Self { is_record: false, ..self.clone() };
        if is_list && self.is_record {
            scope.fields = self.fields.items(name);
        } else {
            scope.within.push(name.into());
        }
        scope
    }
}

impl Compiler<'_> {
    pub fn record(&self, sources: &FieldSources, fields: &Fields) -> Result<Members, String> {
        self.members(
            sources,
            &Scope { fields: fields.clone(), within: Vec::new(), is_record: true },
        )
    }

    fn members(&self, sources: &FieldSources, scope: &Scope) -> Result<Members, String> {
        let known = scope.fields.within(&scope.within);
        let mut members = Vec::new();
        for (name, alternatives) in sources {
            let field = known.iter().find(|field| field.name == *name).cloned();
            let field = field.unwrap_or_else(|| Field { name: name.clone(), ..Field::default() });
            let rules = self.rules(alternatives, &field, scope);
            let alternatives = rules.map_err(|what| format!("{name}: {what}"))?;
            if !alternatives.is_empty() {
                members.push(Member { name: name.clone(), alternatives });
            }
        }
        Ok(members)
    }

    /// Returns the rules that apply to the type.
    fn rules(
        &self,
        sources: &Alternatives,
        field: &Field,
        scope: &Scope,
    ) -> Result<Vec<Rule>, String> {
        let applies = |source: &&Source| {
            source.for_types_with.as_ref().is_none_or(|needed| self.known.contains(needed))
        };
        sources.0.iter().filter(applies).map(|source| self.rule(source, field, scope)).collect()
    }

    fn rule(&self, source: &Source, field: &Field, scope: &Scope) -> Result<Rule, String> {
        let Source {
            for_types_with: _,
            path,
            each,
            value,
            codes,
            join,
            concat,
            sign,
            party,
            identifiers,
            latest,
            position,
            fields,
            parts,
        } = source;
        let is_list = each.is_some();
        if is_list && path.is_some() {
            return Err("give `path` for one value, or `each` for a list".into());
        }
        let object = |fields| self.members(fields, &scope.enter(&field.name, is_list));
        let operations = [
            value.clone().map(Operation::Constant),
            codes.as_ref().map(by_code).transpose()?.map(Operation::Code),
            join.clone().map(Operation::Join),
            concat.clone().map(Operation::Concat),
            sign.as_ref().map(|sign| self.indicator(sign)).transpose()?.map(Operation::Signed),
            party
                .then(|| Operation::Party(vec![IdentifierPath { path: Path::same(), kind: None }])),
            identifiers
                .as_deref()
                .map(|all| all.iter().map(|one| self.identifier(one)).collect())
                .transpose()?
                .map(Operation::Party),
            latest.then_some(Operation::Latest),
            position.then_some(Operation::Position),
            fields.as_ref().map(object).transpose()?.map(Operation::Object),
            parts
                .as_ref()
                .map(|parts| self.rules(parts, &Field::default(), scope))
                .transpose()?
                .map(Operation::Parts),
        ];
        let mut operations = operations.into_iter().flatten();
        let operation = operations.next().unwrap_or(Operation::Text);
        if operations.next().is_some() {
            return Err(
                "give only one of value, codes, join, concat, sign, party, identifiers, latest, \
                 position, fields and parts"
                    .into(),
            );
        }
        let path =
            Path::parse(path.as_deref().or(each.as_deref()).unwrap_or("."), self.namespaces)?;
        let conversion = Conversion::of(if is_list { &field.item } else { &field.shape });
        Ok(Rule { path, is_list, operation, conversion })
    }

    fn identifier(&self, identifier: &Identifier) -> Result<IdentifierPath, String> {
        let with_kind =
            |text, kind| Ok(IdentifierPath { path: Path::parse(text, self.namespaces)?, kind });
        match identifier {
            Identifier::Path(path) => with_kind(path, None),
            Identifier::OfKind { path, kind } => with_kind(path, Some(*kind)),
        }
    }

    fn indicator(&self, Sign { path, plus, minus }: &Sign) -> Result<Indicator, String> {
        Ok(Indicator {
            path: Path::parse(path, self.namespaces)?,
            plus: plus.clone(),
            minus: minus.clone(),
        })
    }
}

fn by_code(values: &BTreeMap<String, Vec<String>>) -> Result<BTreeMap<String, String>, String> {
    let mut table = BTreeMap::new();
    for (value, codes) in values {
        for code in codes {
            if table.insert(code.clone(), value.clone()).is_some() {
                return Err(format!("the code {code} stands twice; remove one"));
            }
        }
    }
    Ok(table)
}
