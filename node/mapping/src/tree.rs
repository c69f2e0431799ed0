//! A document as named nodes, whether it was XML or JSON. An attribute is a child whose name begins
//! with `@`.

use std::{cell::Cell, collections::BTreeSet, fmt::Display, ops::Index, rc::Rc};

use crate::error::{DocumentError, excerpt, quoted};

/// Limit: most elements and attributes of a document.
const MAX_NODES: usize = 2_000_000;
/// Limit: deepest nesting of a document.
const MAX_DEPTH: u8 = 64;
/// Limit: work on one document, as the nodes that its paths visit plus the bytes that they read.
const MAX_WORK: usize = 192 << 20;

/// The node above the root element.
pub const ROOT: usize = 0;

#[derive(Default)]
pub struct Node {
    pub name: Rc<str>,
    pub namespace: Option<Rc<str>>,
    pub text: String,
    /// `None` in JSON.
    pub line: Option<u32>,
    pub parent: usize,
    /// Ordered by name, and then as in the document.
    children: Vec<usize>,
    depth: u8,
    /// Whether a rule has read its text, or a condition has found it.
    pub is_read: Cell<bool>,
}

/// Nodes are numbered in the order of the document.
pub struct Tree {
    nodes: Vec<Node>,
    work: Cell<usize>,
}

#[derive(Default)]
pub struct TreeBuilder {
    nodes: Vec<Node>,
    /// Names and namespaces, each kept once.
    names: BTreeSet<Rc<str>>,
}

impl TreeBuilder {
    pub fn new() -> Self {
        Self { nodes: vec![Node::default()], ..Self::default() }
    }

    pub fn intern(&mut self, name: &str) -> Rc<str> {
        if let Some(known) = self.names.get(name) {
            return known.clone();
        }
        let new = Rc::<str>::from(name);
        self.names.insert(new.clone());
        new
    }

    pub fn add(&mut self, parent: usize, name: &str) -> Result<usize, String> {
        let id = self.nodes.len();
        let depth = self.nodes[parent].depth + 1;
        if id > MAX_NODES {
            return Err(format!("it has more than {MAX_NODES} elements"));
        }
        if depth > MAX_DEPTH {
            return Err(format!("it is nested more than {MAX_DEPTH} deep"));
        }
        let name = self.intern(name);
        self.nodes[parent].children.push(id);
        self.nodes.push(Node { name, parent, depth, ..Node::default() });
        Ok(id)
    }

    pub fn node(&mut self, id: usize) -> &mut Node {
        &mut self.nodes[id]
    }

    pub fn is_empty(&self) -> bool {
        self.nodes.len() == 1
    }

    /// Sorts the children, so that each of many entries finds its statement's account at once.
    pub fn finish(self) -> Tree {
        let mut nodes = self.nodes;
        for id in 0..nodes.len() {
            let mut children = std::mem::take(&mut nodes[id].children);
            children.sort_by_key(|child| &nodes[*child].name);
            nodes[id].children = children;
        }
        Tree { nodes, work: Cell::new(0) }
    }
}

impl Tree {
    /// In the order of the document, from the [`ROOT`] on.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// All children, or those with this name in any namespace.
    pub fn children(&self, parent: usize, name: Option<&str>) -> &[usize] {
        let all = &self[parent].children;
        let Some(name) = name else { return all };
        let first = all.partition_point(|child| &*self[*child].name < name);
        let end = all.partition_point(|child| &*self[*child].name <= name);
        &all[first..end]
    }

    /// Its number among its siblings of the same name, from 1.
    pub fn position(&self, id: usize) -> usize {
        self.namesakes(id).partition_point(|sibling| *sibling < id) + 1
    }

    fn namesakes(&self, id: usize) -> &[usize] {
        self.children(self[id].parent, Some(&self[id].name))
    }

    pub fn text(&self, id: usize) -> Result<&str, DocumentError> {
        self[id].is_read.set(true);
        self.peek(id)
    }

    /// Returns a text that still counts as left out.
    pub fn peek(&self, id: usize) -> Result<&str, DocumentError> {
        self.charge(self[id].text.len())?;
        Ok(self[id].text.trim())
    }

    pub fn charge(&self, work: usize) -> Result<(), DocumentError> {
        self.work.set(self.work.get().saturating_add(work));
        if self.work.get() > MAX_WORK {
            return Err(DocumentError::new(
                "its records are too many or too large; ask its sender for smaller files",
            ));
        }
        Ok(())
    }

    /// Such as `line 12, Stmt/Ntry[2]/Amt`. Many files have only one line.
    pub fn place(&self, id: usize) -> String {
        let mut steps = Vec::new();
        let mut node = id;
        while node != ROOT {
            let name = excerpt(&self[node].name);
            let is_repeated = self.namesakes(node).len() > 1;
            steps.push(if is_repeated { format!("{name}[{}]", self.position(node)) } else { name });
            node = self[node].parent;
        }
        steps.reverse();
        let line = self[id].line.map(|line| format!("line {line}, ")).unwrap_or_default();
        format!("{line}/{}", steps.join("/"))
    }

    pub fn error(&self, id: usize, what: impl Display) -> DocumentError {
        DocumentError::new(format!("{}: {what}", self.place(id)))
    }

    pub fn is_xml(&self) -> bool {
        self.nodes.last().is_some_and(|node| node.line.is_some())
    }

    /// What the document calls itself.
    pub fn kind(&self) -> String {
        match self.nodes.get(ROOT + 1).filter(|_| self.is_xml()) {
            Some(Node { name, namespace: Some(uri), .. }) => {
                format!("{} in {}", quoted(name), quoted(uri))
            }
            Some(Node { name, .. }) => format!("{} without a namespace", quoted(name)),
            None => "some other JSON".into(),
        }
    }
}

impl Index<usize> for Tree {
    type Output = Node;

    fn index(&self, id: usize) -> &Node {
        &self.nodes[id]
    }
}
