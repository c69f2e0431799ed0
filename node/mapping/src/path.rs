//! Paths: a part of XPath 1.0.
//!
//! ```text
//! path      = route ("|" route)*
//! route     = "/" | "/"? step ("/" step)*
//! step      = ("." | ".." | "*" | "@"? (prefix ":")? name) ("[" predicate "]")*
//! predicate = number | "last()" | "not(" predicate ")" | path | path "=" (number | "'" text "'" | path)
//! ```

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    error::DocumentError,
    tree::{Node, ROOT, Tree},
};

/// The prefix whose namespace elements have if a path gives none.
const DEFAULT: &str = "default";
/// Limit: deepest nesting of the conditions in a path.
const MAX_NESTING: usize = 8;

/// URIs by prefix. A `*` at the end, or at both ends, stands for any text.
pub type Namespaces = BTreeMap<String, String>;

pub struct Path(Vec<Vec<Step>>);

struct Step {
    axis: Axis,
    predicates: Vec<Predicate>,
}

enum Axis {
    Root,
    Same,
    Parent,
    Elements,
    Child { name: String, namespace: String },
}

enum Predicate {
    Position(usize),
    Last,
    Not(Box<Predicate>),
    Exists(Path),
    HasText(Path, String),
    HasNumber(Path, u64),
    Equal(Path, Path),
}

impl Path {
    pub fn parse(text: &str, namespaces: &Namespaces) -> Result<Self, String> {
        let mut parser = Parser { rest: text, namespaces };
        let what = match parser.path(0) {
            Ok(path) if parser.rest.trim().is_empty() => return Ok(path),
            Ok(_) => parser.expected("/, | or ["),
            Err(what) => what,
        };
        Err(format!("path {text:?}: {what}"))
    }

    /// The path `.`.
    pub fn same() -> Self {
        Self(vec![vec![Step { axis: Axis::Same, predicates: Vec::new() }]])
    }

    /// Returns the nodes that the path leads to from any node in `from`, in document order.
    pub fn select(&self, tree: &Tree, from: &[usize]) -> Result<Vec<usize>, DocumentError> {
        let mut found = Vec::new();
        for route in &self.0 {
            found.extend(
                route.iter().try_fold(from.to_vec(), |nodes, step| step.take(tree, &nodes))?,
            );
        }
        found.sort_unstable();
        found.dedup();
        Ok(found)
    }

    fn texts<'a>(&self, tree: &'a Tree, from: usize) -> Result<BTreeSet<&'a str>, DocumentError> {
        self.select(tree, &[from])?.into_iter().map(|node| tree.peek(node)).collect()
    }

    /// Only a text that is wanted counts as read.
    fn finds(
        &self,
        tree: &Tree,
        from: usize,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<bool, DocumentError> {
        let mut is_found = false;
        for node in self.select(tree, &[from])? {
            if is_wanted(tree.peek(node)?) {
                tree[node].is_read.set(true);
                is_found = true;
            }
        }
        Ok(is_found)
    }
}

impl Step {
    fn take(&self, tree: &Tree, from: &[usize]) -> Result<Vec<usize>, DocumentError> {
        let mut found = Vec::new();
        tree.charge(1 + from.len() * (1 + self.predicates.len()))?;
        for node in from {
            let candidates = self.axis.nodes(tree, *node)?;
            found.extend(
                self.predicates
                    .iter()
                    .try_fold(candidates, |nodes, test| test.filter(tree, nodes))?,
            );
        }
        found.dedup();
        Ok(found)
    }
}

impl Axis {
    fn nodes(&self, tree: &Tree, from: usize) -> Result<Vec<usize>, DocumentError> {
        let children = |name, is_wanted: &dyn Fn(&Node) -> bool| {
            let mut children = tree.children(from, name).to_vec();
            tree.charge(children.len())?;
            children.retain(|child| is_wanted(&tree[*child]));
            children.sort_unstable();
            Ok(children)
        };

        match self {
            Self::Root => Ok(vec![ROOT]),
            Self::Same => Ok(vec![from]),
            Self::Parent => Ok(vec![tree[from].parent]),
            Self::Elements => children(None, &|child| !child.name.starts_with('@')),
            Self::Child { name, namespace } => {
                children(Some(name.as_str()), &|child| is_in(child, namespace))
            }
        }
    }
}

fn is_in(node: &Node, namespace: &str) -> bool {
    let uri = node.namespace.as_deref().unwrap_or_default();
    let Some(pattern) = namespace.strip_suffix('*') else { return uri == namespace };
    pattern.strip_prefix('*').map_or(uri.starts_with(pattern), |middle| uri.contains(middle))
}

impl Predicate {
    fn filter(&self, tree: &Tree, nodes: Vec<usize>) -> Result<Vec<usize>, DocumentError> {
        let mut kept = Vec::new();
        for (at, node) in nodes.iter().enumerate() {
            if self.holds(tree, &nodes, at)? {
                kept.push(*node);
            }
        }
        Ok(kept)
    }

    fn holds(&self, tree: &Tree, nodes: &[usize], at: usize) -> Result<bool, DocumentError> {
        let node = nodes[at];
        Ok(match self {
            Self::Position(wanted) => at + 1 == *wanted,
            Self::Last => at + 1 == nodes.len(),
            Self::Not(inner) => !inner.holds(tree, nodes, at)?,
            Self::Exists(path) => !path.select(tree, &[node])?.is_empty(),
            Self::HasText(path, text) => path.finds(tree, node, |found| found == text)?,
            Self::HasNumber(path, number) => {
                path.finds(tree, node, |found| found.parse() == Ok(*number))?
            }
            Self::Equal(left, right) => {
                let texts = right.texts(tree, node)?;
                left.finds(tree, node, |found| texts.contains(found))?
            }
        })
    }
}

struct Parser<'a> {
    rest: &'a str,
    namespaces: &'a Namespaces,
}

impl<'a> Parser<'a> {
    fn path(&mut self, nesting: usize) -> Result<Path, String> {
        if nesting > MAX_NESTING {
            return Err(format!("conditions are nested more than {MAX_NESTING} deep"));
        }
        let mut routes = vec![self.route(nesting)?];
        while self.skip("|") {
            routes.push(self.route(nesting)?);
        }
        Ok(Path(routes))
    }

    fn route(&mut self, nesting: usize) -> Result<Vec<Step>, String> {
        let mut steps = Vec::new();
        if self.skip("/") {
            steps.push(Step { axis: Axis::Root, predicates: Vec::new() });
            if self.rest.is_empty() {
                return Ok(steps);
            }
        }

        loop {
            let mut step = Step { axis: self.axis()?, predicates: Vec::new() };
            while self.skip("[") {
                step.predicates.push(self.predicate(nesting + 1)?);
                if !self.skip("]") {
                    return Err(self.expected("= or ]"));
                }
            }
            steps.push(step);
            if !self.skip("/") {
                return Ok(steps);
            }
        }
    }

    fn axis(&mut self) -> Result<Axis, String> {
        for (sign, axis) in [("..", Axis::Parent), (".", Axis::Same), ("*", Axis::Elements)] {
            if self.skip(sign) {
                return Ok(axis);
            }
        }

        let mark = if self.skip("@") { "@" } else { "" };
        let first = self.name()?;
        // The default namespace applies to elements, but not to attributes.
        if !self.skip(":") {
            let namespace = self
                .namespaces
                .get(DEFAULT)
                .filter(|_| mark.is_empty())
                .cloned()
                .unwrap_or_default();
            return Ok(Axis::Child { name: format!("{mark}{first}"), namespace });
        }

        let namespace = self
            .namespaces
            .get(first)
            .ok_or_else(|| format!("add the prefix {first} to `namespaces`"))?;
        Ok(Axis::Child { name: format!("{mark}{}", self.name()?), namespace: namespace.clone() })
    }

    fn predicate(&mut self, nesting: usize) -> Result<Predicate, String> {
        if self.rest.starts_with(|first: char| first.is_ascii_digit()) {
            let position = self.name()?.parse().ok().filter(|position| *position > 0);
            return position
                .map(Predicate::Position)
                .ok_or_else(|| "positions are numbers from 1".into());
        }

        if self.skip("last()") {
            return Ok(Predicate::Last);
        }
        if nesting <= MAX_NESTING && self.skip("not(") {
            let inner = self.predicate(nesting + 1)?;
            if !self.skip(")") {
                return Err(self.expected(")"));
            }
            return Ok(Predicate::Not(inner.into()));
        }

        let left = self.path(nesting)?;
        if !self.skip("=") {
            return Ok(Predicate::Exists(left));
        }

        if let Some(quote) = ["'", "\""].into_iter().find(|quote| self.skip(quote)) {
            let (text, rest) =
                self.rest.split_once(quote).ok_or("a quotation mark is not closed")?;
            self.rest = rest;
            return Ok(Predicate::HasText(left, text.into()));
        }

        if self.rest.starts_with(|first: char| first.is_ascii_digit()) {
            let number = self.name()?.parse().map_err(|_| "put quotation marks around a text")?;
            return Ok(Predicate::HasNumber(left, number));
        }

        // Otherwise a text without its quotation marks would be a path that silently finds nothing.
        if !self.rest.starts_with(['/', '.']) {
            return Err(
                self.expected("a text in quotation marks, or a path that begins with / or .")
            );
        }
        Ok(Predicate::Equal(left, self.path(nesting)?))
    }

    fn name(&mut self) -> Result<&'a str, String> {
        let ends = |letter: char| !letter.is_alphanumeric() && !"_-.$".contains(letter);
        let (name, rest) = self.rest.split_at(self.rest.find(ends).unwrap_or(self.rest.len()));
        self.rest = rest;
        if name.is_empty() { Err(self.expected("a name")) } else { Ok(name) }
    }

    /// Consumes any whitespace, then `sign` if it comes next. Returns whether `sign` was there.
    fn skip(&mut self, sign: &str) -> bool {
        self.rest = self.rest.trim_start();
        self.rest.strip_prefix(sign).map(|rest| self.rest = rest).is_some()
    }

    fn expected(&self, what: &str) -> String {
        format!("expected {what} at {:?}", self.rest)
    }
}
