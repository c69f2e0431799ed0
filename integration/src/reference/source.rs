//! The parsed source of the program.

use std::{fs, path::Path};

use syn::{
    Attribute, Expr, ExprLit, Field, ImplItem, Item, ItemConst, ItemStruct, Lit, Stmt, Type,
    Visibility,
};

use crate::root;

/// Not a part of the program.
const SKIPPED: [&str; 5] = ["tests", "tests.rs", "fixture.rs", "sdk", "target"];

/// All files, by their paths.
pub struct Code(pub Vec<Source>);

pub struct Source {
    /// From the root of the repository.
    pub path: String,
    pub file: syn::File,
}

impl Code {
    pub fn read(folders: &[&str]) -> Self {
        let mut code = Self(Vec::new());
        folders.iter().for_each(|folder| code.add(folder));
        code.0.sort_by_key(|source| (source.folder().to_owned(), source.path.clone()));
        code
    }

    fn add(&mut self, path: &str) {
        let at = root().join(path);
        if at.is_dir() {
            for entry in fs::read_dir(at).expect("a directory") {
                let name = entry.expect("an entry").file_name().into_string().expect("a name");
                if !SKIPPED.contains(&name.as_str()) {
                    self.add(&format!("{path}/{name}"));
                }
            }
        } else if Path::new(path).extension().is_some_and(|ending| ending == "rs") {
            let file = syn::parse_file(&fs::read_to_string(at).expect("a file")).expect(path);
            self.0.push(Source { path: path.to_owned(), file });
        }
    }

    pub fn file(&self, path: &str) -> &Source {
        self.0.iter().find(|source| source.path == path).expect(path)
    }

    /// The constant of this name in `near`, or else the only one that other files can see.
    pub fn constant<'a>(&'a self, near: &'a Source, name: &str) -> (&'a Source, &'a ItemConst) {
        let named =
            |source: &'a Source| Some((source, source.constants().find(|one| one.ident == name)?));
        named(near).unwrap_or_else(|| {
            let seen = |(_, one): &(&Source, &ItemConst)| !matches!(one.vis, Visibility::Inherited);
            let found: Vec<_> = self.0.iter().filter_map(named).filter(seen).collect();
            assert!(found.len() == 1, "{}: {} constants are named {name}", near.path, found.len());
            found[0]
        })
    }

    /// The first paragraph of a comment, with the values of the constants that it links.
    pub fn prose(&self, source: &Source, attributes: &[Attribute]) -> String {
        let text = comment(attributes);
        let mut parts = text.split("[`");
        let mut prose = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (link, rest) = part.split_once("`]").expect("the end of a link");
            let name = link.rsplit("::").next().unwrap_or(link);
            if name.contains(char::is_lowercase) {
                prose += &format!("`{link}`");
            } else {
                let (source, constant) = self.constant(source, name);
                prose += &self.value(source, name, &constant.expr);
            }
            prose += rest
                .strip_prefix('(')
                .and_then(|target| target.split_once(')'))
                .map_or(rest, |(_, rest)| rest);
        }
        prose
    }
}

impl Source {
    pub fn folder(&self) -> &str {
        self.path.rsplit_once('/').map_or("", |(folder, _)| folder)
    }

    pub fn constants(&self) -> impl Iterator<Item = &ItemConst> {
        self.file
            .items
            .iter()
            .filter_map(|item| if let Item::Const(one) = item { Some(one) } else { None })
    }

    pub fn structure(&self, name: &str) -> Option<&ItemStruct> {
        self.file.items.iter().find_map(|item| match item {
            Item::Struct(one) if one.ident == name => Some(one),
            _ => None,
        })
    }

    /// The name and the last expression of each method of a type.
    pub fn methods(&self, of: &str) -> Vec<(String, &Expr)> {
        let items = self.file.items.iter().flat_map(|item| match item {
            Item::Impl(block) if innermost(&block.self_ty) == of => block.items.as_slice(),
            _ => &[],
        });
        let methods = items.filter_map(|item| {
            let ImplItem::Fn(method) = item else { return None };
            let Stmt::Expr(last, None) = method.block.stmts.last()? else { return None };
            Some((method.sig.ident.to_string(), last))
        });
        methods.collect()
    }
}

/// The first paragraph of a comment, as one line.
pub fn comment(attributes: &[Attribute]) -> String {
    let lines = attributes.iter().filter(|attribute| attribute.path().is_ident("doc"));
    let lines = lines.filter_map(|line| text(&line.meta.require_name_value().ok()?.value));
    lines.take_while(|line| !line.is_empty()).collect::<String>().trim().to_owned()
}

pub fn text(expression: &Expr) -> Option<String> {
    if let Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) = expression {
        Some(text.value())
    } else {
        None
    }
}

pub fn name_of(field: &Field) -> String {
    field.ident.as_ref().expect("a named field").to_string()
}

/// The names in a type, the outermost first: `Family`, `Field`, `Gauge` for `Family<Field, Gauge>`.
pub fn names_in(kind: &Type) -> Vec<String> {
    let Type::Path(path) = kind else { return Vec::new() };
    let last = path.path.segments.last().expect("a name");
    let mut names = vec![last.ident.to_string()];
    if let syn::PathArguments::AngleBracketed(within) = &last.arguments {
        for argument in &within.args {
            if let syn::GenericArgument::Type(kind) = argument {
                names.extend(names_in(kind));
            }
        }
    }
    names
}

/// `Name` for `Option<Vec<Name>>`.
pub fn innermost(kind: &Type) -> String {
    names_in(kind).pop().unwrap_or_default()
}
