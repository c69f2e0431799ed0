//! The modules of the workspace's crates, and what their names refer to.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use syn::{Attribute, Ident, Item, Meta, UseTree, Visibility};

/// By their paths, which begin with the crate.
#[derive(Default)]
pub struct Modules(pub BTreeMap<String, Module>);

#[derive(Default)]
pub struct Module {
    pub items: Vec<Item>,
    /// The names of the items, and whether each is public.
    declared: Vec<(String, bool)>,
    imports: Vec<Import>,
}

struct Import {
    path: Vec<String>,
    /// `None` for a glob.
    name: Option<String>,
    is_public: bool,
}

/// The names that are being looked up. Imports may form cycles.
type Trail = Vec<String>;

impl Modules {
    /// Reads `minidlt-client`, and the crates of the workspace from which anything is re-exported.
    pub fn read(root: &Path) -> Self {
        let mut modules = Self::default();
        let mut due = vec!["minidlt_client".to_owned()];
        let manifest = fs::read_to_string(root.join("Cargo.toml")).expect("the workspace");
        while let Some(name) = due.pop() {
            let start = format!("{} = {{ path = \"", name.replace('_', "-"));
            let folder =
                manifest.lines().find_map(|line| line.strip_prefix(&start)?.split('"').next());
            let Some(folder) = folder.filter(|_| !modules.0.contains_key(&name)) else { continue };
            let folder = root.join(folder);
            let source = if folder.join("lib.rs").exists() { folder } else { folder.join("src") };
            modules.add(name, parse(&source.join("lib.rs")), &source);
            let exports = modules
                .0
                .values()
                .flat_map(|module| &module.imports)
                .filter(|import| import.is_public);
            due.extend(exports.map(|import| import.path[0].clone()).collect::<BTreeSet<_>>());
        }
        modules
    }

    fn add(&mut self, path: String, items: Vec<Item>, folder: &Path) {
        let mut module = Module::default();
        for item in items {
            module
                .declared
                .extend(declaration(&item).map(|(name, is_public)| (name.to_string(), is_public)));
            match item {
                Item::Use(item) => {
                    module.import(&item.tree, Vec::new(), is_public(&item.vis, &item.attrs))
                }
                Item::Mod(child) if !has_attribute(&child.attrs, "cfg", "test") => {
                    let folder = folder.join(child.ident.to_string());
                    let file = folder.with_extension("rs");
                    let file = if file.exists() { file } else { folder.join("mod.rs") };
                    let items = child.content.map_or_else(|| parse(&file), |(_, items)| items);
                    self.add(format!("{path}::{}", child.ident), items, &folder);
                }
                item => module.items.push(item),
            }
        }
        self.0.insert(path, module);
    }

    /// The public names of a module, each with the path of its definition.
    pub fn exports(&self, path: &str) -> BTreeSet<(String, String)> {
        let Some(module) = self.0.get(path) else { return BTreeSet::new() };
        let declared = module.declared.iter().filter(|(_, is_public)| *is_public);
        let mut exports: BTreeSet<_> =
            declared.map(|(name, _)| (name.clone(), format!("{path}::{name}"))).collect();
        for import in module.imports.iter().filter(|import| import.is_public) {
            // Items that a macro or a foreign crate defines are known only by name.
            let target = self.resolve(path, &import.path).unwrap_or_default();
            match &import.name {
                Some(name) => exports.extend([(name.clone(), target)]),
                None => exports.extend(self.exports(&target)),
            }
        }
        exports
    }

    /// The definition that a path means in a module.
    pub fn resolve(&self, module: &str, path: &[String]) -> Option<String> {
        self.follow(module, path, &mut Trail::new())
    }

    fn follow(&self, module: &str, path: &[String], trail: &mut Trail) -> Option<String> {
        let mut place = module.to_owned();
        for (at, name) in path.iter().enumerate() {
            let child = format!("{place}::{name}");
            place = match name.as_str() {
                "self" => place,
                "crate" => place.split("::").next()?.into(),
                "super" => place.rsplit_once("::")?.0.into(),
                _ if self.0.contains_key(name) => name.clone(),
                _ if at + 1 < path.len() && self.0.contains_key(&child) => child,
                _ if trail.contains(&child) => return None,
                _ => {
                    trail.push(child);
                    let found = self.look_up(&place, name, trail);
                    trail.pop();
                    found?
                }
            };
        }
        Some(place)
    }

    /// Named imports come first, because a function may be named like the private module that
    /// defines it.
    fn look_up(&self, path: &str, name: &str, trail: &mut Trail) -> Option<String> {
        let module = self.0.get(path)?;
        if let Some(import) =
            module.imports.iter().find(|import| import.name.as_deref() == Some(name))
        {
            return self.follow(path, &import.path, trail);
        }
        if module.declared.iter().any(|(declared, _)| declared == name) {
            return Some(format!("{path}::{name}"));
        }
        let mut globs = module.imports.iter().filter(|import| import.name.is_none());
        globs.find_map(|glob| self.follow(path, &[&glob.path[..], &[name.into()]].concat(), trail))
    }
}

impl Module {
    fn import(&mut self, tree: &UseTree, mut path: Vec<String>, is_public: bool) {
        let name = match tree {
            UseTree::Path(step) => {
                path.push(step.ident.to_string());
                return self.import(&step.tree, path, is_public);
            }
            UseTree::Group(group) => {
                return group
                    .items
                    .iter()
                    .for_each(|tree| self.import(tree, path.clone(), is_public));
            }
            UseTree::Name(last) => {
                path.extend((last.ident != "self").then(|| last.ident.to_string()));
                path.last().cloned()
            }
            UseTree::Rename(last) => {
                path.push(last.ident.to_string());
                Some(last.rename.to_string())
            }
            UseTree::Glob(_) => None,
        };
        self.imports.push(Import { path, name, is_public });
    }
}

fn parse(file: &Path) -> Vec<Item> {
    let text =
        fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    syn::parse_file(&text).expect("Rust").items
}

/// The name of an item, and whether it is public.
pub fn declaration(item: &Item) -> Option<(&Ident, bool)> {
    let (name, visibility, attributes) = match item {
        Item::Const(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Enum(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Fn(item) => (&item.sig.ident, &item.vis, &item.attrs),
        Item::Mod(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Static(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Struct(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Trait(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Type(item) => (&item.ident, &item.vis, &item.attrs),
        _ => return None,
    };
    Some((name, is_public(visibility, attributes)))
}

pub fn is_public(visibility: &Visibility, attributes: &[Attribute]) -> bool {
    matches!(visibility, Visibility::Public(_))
        && !has_attribute(attributes, "doc", "hidden")
        && !has_attribute(attributes, "cfg", "test")
}

pub fn has_attribute(attributes: &[Attribute], name: &str, argument: &str) -> bool {
    arguments(attributes, name).iter().any(|found| found == argument)
}

/// Such as `Debug` and `Clone` for `derive`.
pub fn arguments(attributes: &[Attribute], name: &str) -> Vec<String> {
    let mut found = Vec::new();
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident(name)) {
        if let Meta::List(list) = &attribute.meta {
            let text = list.tokens.to_string();
            found.extend(
                text.split(',').filter_map(|path| path.split_whitespace().last()).map(String::from),
            );
        }
    }
    found
}
