//! Lists what `minidlt-client` exports, in the lines that `clients.rs` compares.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use syn::{Attribute, Fields, ImplItem, Item, ItemEnum, ItemImpl, ItemTrait, TraitItem, Type};

use super::{
    modules::{Modules, arguments, declaration, has_attribute, is_public},
    types::{path_text, signature_text, type_text},
};

/// Programs may write a literal of it, or match it without a wildcard.
pub const EXHAUSTIVE: &str = " is exhaustive";

pub fn snapshot(root: &Path) -> String {
    let modules = Modules::read(root);
    let facts = facts(&modules);
    let mut lines = BTreeSet::new();
    let mut due = vec![(String::new(), "minidlt_client".to_owned())];
    while let Some((prefix, module)) = due.pop() {
        for (name, definition) in modules.exports(&module) {
            lines.insert(format!("{prefix}{name} is public\n"));
            lines.extend(
                facts
                    .get(&definition)
                    .into_iter()
                    .flatten()
                    .map(|fact| format!("{prefix}{name}{fact}\n")),
            );
            due.push((format!("{prefix}{name}::"), definition));
        }
    }
    lines.into_iter().collect()
}

/// For the path of each definition: its lines, without the name at their start.
fn facts(modules: &Modules) -> BTreeMap<String, Vec<String>> {
    let mut facts = BTreeMap::<_, Vec<_>>::new();
    for (path, module) in &modules.0 {
        for item in &module.items {
            let subject = match item {
                Item::Impl(block) => {
                    implemented(block).and_then(|name| modules.resolve(path, &name))
                }
                _ => declaration(item).map(|(name, _)| format!("{path}::{name}")),
            };
            if let Some(subject) = subject {
                facts.entry(subject).or_default().extend(of_item(item));
            }
        }
    }
    facts
}

fn implemented(block: &ItemImpl) -> Option<Vec<String>> {
    let Type::Path(kind) = &*block.self_ty else { return None };
    Some(kind.path.segments.iter().map(|segment| segment.ident.to_string()).collect())
}

fn of_item(item: &Item) -> Vec<String> {
    match item {
        Item::Fn(item) => vec![format!(" is {}", signature_text(&item.sig))],
        Item::Const(item) => vec![format!(" is {}", type_text(&item.ty))],
        Item::Static(item) => vec![format!(" is {}", type_text(&item.ty))],
        Item::Type(item) => vec![format!(" is {}", type_text(&item.ty))],
        Item::Struct(item) => {
            [derived(&item.attrs), of_fields(&item.fields, &item.attrs, false)].concat()
        }
        Item::Enum(item) => [derived(&item.attrs), of_variants(item)].concat(),
        Item::Trait(item) => of_trait(item),
        Item::Impl(block) if !has_attribute(&block.attrs, "cfg", "test") => of_impl(block),
        _ => Vec::new(),
    }
}

fn derived(attributes: &[Attribute]) -> Vec<String> {
    arguments(attributes, "derive").iter().map(|name| format!(" is {name}")).collect()
}

/// Programs that were written against a release do not enable this feature.
fn is_stable(attributes: &[Attribute]) -> bool {
    !has_attribute(attributes, "cfg", "\"unstable-types\"")
}

fn may_grow(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("non_exhaustive"))
}

fn of_fields(fields: &Fields, attributes: &[Attribute], is_variant: bool) -> Vec<String> {
    let mut facts = Vec::new();
    let mut needed = Vec::new();
    let fields: Vec<_> = fields.iter().filter(|field| is_stable(&field.attrs)).collect();
    for (at, field) in
        fields.iter().enumerate().filter(|(_, field)| is_variant || is_public(&field.vis, &[]))
    {
        let name = field.ident.as_ref().map_or_else(|| at.to_string(), ToString::to_string);
        facts.push(format!(" has {name}: {}", type_text(&field.ty)));
        needed.push(format!(" needs {name}"));
    }
    if needed.len() == fields.len() && !may_grow(attributes) {
        facts.push(if is_variant { " is a variant" } else { EXHAUSTIVE }.into());
        facts.extend(needed);
    }
    facts
}

fn of_variants(item: &ItemEnum) -> Vec<String> {
    let mut facts = Vec::new();
    let variants = item.variants.iter().filter(|variant| is_stable(&variant.attrs));
    for variant in variants.clone() {
        let fields = of_fields(&variant.fields, &variant.attrs, true);
        facts.extend(fields.iter().map(|fact| format!("::{}{fact}", variant.ident)));
    }
    if !may_grow(&item.attrs) {
        facts.push(EXHAUSTIVE.into());
        facts.extend(variants.map(|variant| format!(" gives {}", variant.ident)));
    }
    facts
}

fn of_trait(item: &ItemTrait) -> Vec<String> {
    let mut facts = Vec::new();
    for member in &item.items {
        let (name, kind, is_required) = match member {
            TraitItem::Fn(member) => {
                (&member.sig.ident, signature_text(&member.sig), member.default.is_none())
            }
            TraitItem::Const(member) => {
                (&member.ident, type_text(&member.ty), member.default.is_none())
            }
            TraitItem::Type(member) => (&member.ident, "a type".into(), true),
            _ => continue,
        };
        facts.push(format!("::{name} is {kind}"));
        facts.extend(is_required.then(|| format!(" needs {name}")));
    }
    facts
}

fn of_impl(block: &ItemImpl) -> Vec<String> {
    if let Some((_, name, _)) = &block.trait_ {
        return vec![format!(" is {}", path_text(name))];
    }
    let fact = |member: &ImplItem| match member {
        ImplItem::Fn(member) if is_public(&member.vis, &member.attrs) => {
            Some(format!("::{} is {}", member.sig.ident, signature_text(&member.sig)))
        }
        ImplItem::Const(member) if is_public(&member.vis, &member.attrs) => {
            Some(format!("::{} is {}", member.ident, type_text(&member.ty)))
        }
        _ => None,
    };
    block.items.iter().filter_map(fact).collect()
}
