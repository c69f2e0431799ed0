//! Applies the rules of a mapping to one record of a document.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::{
    definition::IdentifierKind,
    error::{DocumentError, quoted},
    parties::Parties,
    rule::{IdentifierPath, Indicator, Member, Operation, Rule},
    tree::Tree,
};

/// What an object and a value take in memory besides their texts. This counts as work.
const OBJECT_BYTES: usize = 256;
const VALUE_BYTES: usize = 32;
/// Most identifiers of a party in a message.
const NAMED_IDENTIFIERS: usize = 5;
const ADVICE: &str = "have the file or the mapping corrected";

type Result<T> = std::result::Result<T, DocumentError>;

pub struct Extraction<'a> {
    tree: &'a Tree,
    parties: &'a Parties,
    /// Those that the record names so far, each after its field.
    members: BTreeSet<(&'a str, &'a str)>,
}

/// A rule, and what its path has found.
#[derive(Clone, Copy)]
struct Match<'a, 'n> {
    field: &'a str,
    rule: &'a Rule,
    /// Where the path began.
    context: usize,
    nodes: &'n [usize],
}

impl<'a> Extraction<'a> {
    pub fn new(tree: &'a Tree, parties: &'a Parties) -> Self {
        Self { tree, parties, members: BTreeSet::new() }
    }

    pub fn into_members(self) -> BTreeSet<(&'a str, &'a str)> {
        self.members
    }

    pub fn object(&mut self, members: &'a [Member], node: usize) -> Result<Map<String, Value>> {
        self.tree.charge(OBJECT_BYTES)?;
        let mut object = Map::new();
        for member in members {
            object.extend(self.field(member, node)?.map(|value| (member.name.clone(), value)));
        }
        Ok(object)
    }

    fn field(&mut self, member: &'a Member, context: usize) -> Result<Option<Value>> {
        for rule in &member.alternatives {
            let nodes = rule.path.select(self.tree, &[context])?;
            let found = Match { field: &member.name, rule, context, nodes: &nodes };
            let value = if rule.is_list { self.list(found)? } else { self.value(found)? };
            if value.is_some() {
                return Ok(value);
            }
        }
        Ok(None)
    }

    fn list(&mut self, found: Match<'a, '_>) -> Result<Option<Value>> {
        let mut items = Vec::new();
        for nodes in found.nodes.chunks(1) {
            items.extend(self.value(Match { nodes, context: nodes[0], ..found })?);
        }
        Ok((!items.is_empty()).then(|| items.into()))
    }

    fn value(&mut self, found: Match<'a, '_>) -> Result<Option<Value>> {
        let Match { field, rule, nodes, .. } = found;
        let Some(&first) = nodes.first() else { return Ok(None) };
        let tree = self.tree;
        let text = match &rule.operation {
            Operation::Object(_) | Operation::Position if nodes.len() > 1 => {
                return Err(tree.error(nodes[1], format_args!("{field} is given twice; {ADVICE}")));
            }
            Operation::Object(members) => {
                return Ok(Some(self.object(members, first)?)
                    .filter(|all| rule.is_list || !all.is_empty())
                    .map(Value::from));
            }
            Operation::Position => Some(tree.position(first).to_string()),
            Operation::Constant(text) => Some(text.clone()),
            Operation::Text => self.single_text(found)?.map(String::from),
            Operation::Join(separator) => {
                Some(self.texts(nodes)?.join(separator)).filter(|text| !text.is_empty())
            }
            Operation::Concat(separator) => {
                Some(self.all_texts(nodes)?.join(separator)).filter(|text| !text.is_empty())
            }
            Operation::Latest => {
                let dates = self.texts(nodes)?.into_iter();
                dates.max_by_key(|date| date.replace('-', "")).map(String::from)
            }
            Operation::Signed(indicator) => self.signed_amount(found, indicator)?,
            Operation::Parts(rules) => self.parts(field, rules, first)?,
            Operation::Party(paths) => self.party(found, paths)?,
            Operation::Code(table) => {
                let unknown = |code| {
                    tree.error(
                        first,
                        format_args!("{field}: code {} is unknown; {ADVICE}", quoted(code)),
                    )
                };
                self.single_text(found)?
                    .map(|code| table.get(code).cloned().ok_or_else(|| unknown(code)))
                    .transpose()?
            }
        };
        let Some(text) = text else { return Ok(None) };
        tree.charge(VALUE_BYTES + field.len() + text.len())?;
        let unfit = |expected| {
            tree.error(
                first,
                format_args!("{field}: {} is not {expected}; {ADVICE}", quoted(&text)),
            )
        };
        rule.conversion.apply(&text).map(Some).map_err(unfit)
    }

    /// `None` unless each rule gives a text.
    fn parts(
        &mut self,
        field: &'a str,
        rules: &'a [Rule],
        context: usize,
    ) -> Result<Option<String>> {
        let mut parts = Vec::new();
        for rule in rules {
            let nodes = rule.path.select(self.tree, &[context])?;
            let Some(Value::String(part)) =
                self.value(Match { field, rule, context, nodes: &nodes })?
            else {
                return Ok(None);
            };
            parts.push(part);
        }
        Ok(Some(parts.join(":")))
    }

    /// Those that are not empty.
    fn all_texts(&self, nodes: &[usize]) -> Result<Vec<&'a str>> {
        let mut texts =
            nodes.iter().map(|node| self.tree.text(*node)).collect::<Result<Vec<_>>>()?;
        texts.retain(|text| !text.is_empty());
        Ok(texts)
    }

    /// The same, each once.
    fn texts(&self, nodes: &[usize]) -> Result<Vec<&'a str>> {
        let mut texts = self.all_texts(nodes)?;
        let mut seen = BTreeSet::new();
        texts.retain(|text| nodes.len() == 1 || seen.insert(*text));
        Ok(texts)
    }

    /// Two programs must not read different amounts from one file, so neither of two values wins.
    fn single_text(&self, Match { field, nodes, .. }: Match<'a, '_>) -> Result<Option<&'a str>> {
        let texts = self.texts(nodes)?;
        if let [first, second, ..] = texts[..] {
            let what = format!(
                "{field} is given as {} and as {}; {ADVICE}",
                quoted(first),
                quoted(second)
            );
            return Err(self.tree.error(nodes[1], what));
        }
        Ok(texts.first().copied())
    }

    fn signed_amount(
        &self,
        found: Match<'a, '_>,
        Indicator { path, plus, minus }: &Indicator,
    ) -> Result<Option<String>> {
        let Some(amount) = self.single_text(found)? else { return Ok(None) };
        let indicators = path.select(self.tree, &[found.context])?;
        let digits = amount.strip_prefix('+').unwrap_or(amount);
        let what = match self.single_text(Match { nodes: &indicators, ..found })? {
            _ if digits.starts_with('-') => "has a minus sign besides its indicator".into(),
            Some(code) if code == plus => return Ok(Some(digits.into())),
            Some(code) if code == minus => return Ok(Some(format!("-{digits}"))),
            _ => format!("is marked neither {plus} nor {minus}"),
        };
        Err(self.tree.error(found.nodes[0], format_args!("{} {what}; {ADVICE}", found.field)))
    }

    /// The most reliable identifiers must be known: a sister company may have the same address or
    /// nearly the same name. The others must not contradict them.
    fn party(&mut self, found: Match<'a, '_>, paths: &[IdentifierPath]) -> Result<Option<String>> {
        let Match { field, nodes, .. } = found;
        let mut kinds = Vec::new();
        for IdentifierPath { path, kind } in paths {
            let nodes = path.select(self.tree, nodes)?;
            let texts = self.texts(&nodes)?;
            if !texts.is_empty() {
                kinds.push(Identifiers { node: nodes[0], kind: *kind, texts });
            }
        }

        let Some(first) = kinds.first() else { return Ok(None) };
        let refusal = |texts: &[&str], what: &str| {
            let named: Vec<_> =
                texts.iter().take(NAMED_IDENTIFIERS).map(|text| quoted(text)).collect();
            self.tree.error(first.node, format_args!("the {field} {} {what}", named.join(", ")))
        };
        if !first.texts.iter().any(|text| self.parties.knows(text)) {
            let error = refusal(&first.texts, "is unknown; add it to the table of parties");
            return Err(DocumentError { unknown_party: Some(first.texts[0].into()), ..error });
        }

        let all: Vec<_> = kinds.iter().flat_map(|kind| kind.texts.iter().copied()).collect();
        let member = self
            .parties
            .member_with(&all, self.deciding(&kinds))
            .map_err(|what| refusal(&all, &what))?;
        if let Some(what) = self.contradiction(member, &kinds) {
            return Err(refusal(&all, &what));
        }

        self.members.insert((field, member));
        Ok(Some(member.into()))
    }

    /// Completes a sentence about a party, if the table describes its member as another company.
    fn contradiction(&self, member: &str, kinds: &[Identifiers<'a>]) -> Option<String> {
        let is_known =
            |stated: &Identifiers<'_>| stated.texts.iter().any(|text| self.parties.knows(text));
        // Companies change their names. But register numbers repeat from court to court, so one
        // alone does not outweigh another name.
        let mut known = kinds.iter().filter(|stated| is_known(stated));
        let needs_name = known.all(|stated| stated.kind == Some(IdentifierKind::Register));

        let mut unknown = kinds.iter().filter(|stated| !is_known(stated));
        unknown.find_map(|stated| {
            let kind = stated.kind.filter(|kind| needs_name || *kind != IdentifierKind::Name)?;
            self.parties.contradiction(member, kind, &stated.texts)
        })
    }

    /// The most reliable identifiers that are not a group's. Only they tell its companies apart.
    fn deciding<'k>(&self, kinds: &'k [Identifiers<'a>]) -> &'k [&'a str] {
        let is_of_group = |texts: &[&str]| texts.iter().all(|text| self.parties.is_shared(text));
        let mut kinds = kinds.iter().map(|kind| kind.texts.as_slice());
        kinds.find(|texts| !is_of_group(texts)).unwrap_or_default()
    }
}

/// The identifiers of one kind that a party has.
struct Identifiers<'a> {
    node: usize,
    kind: Option<IdentifierKind>,
    texts: Vec<&'a str>,
}
