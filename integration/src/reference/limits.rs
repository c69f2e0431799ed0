//! `limits.md`. A limit is a field of a struct `Limits`, a public constant in a module `limits`, or
//! a constant whose comment begins with `Limit:`.

use syn::{Attribute, Expr, Member, Visibility};

use super::{
    capitalised,
    source::{Code, Source, comment, name_of},
    table,
};

const MARK: &str = "Limit: ";

/// The title of each part, the file whose comment opens it, and its folders.
const PARTS: [(&str, &str, &[&str]); 8] = [
    ("Protocol", "protocol/core/src/limits.rs", &["protocol/"]),
    ("Long reads", "actors/wire/src/limits/long_reads.rs", &["actors/wire/src/limits/"]),
    (
        "Mail",
        "actors/api/src/mail/mod.rs",
        &["actors/api/src/mail/", "actors/api/src/routes/inbox/"],
    ),
    ("YAML", "config/parse/src/yaml/limits.rs", &["config/parse/src/yaml/"]),
    ("Sheets", "node/import/src/limits.rs", &["node/import/"]),
    ("Mappings", "node/mapping/src/tree.rs", &["node/mapping/"]),
    (
        "API",
        "actors/wire/src/limits.rs",
        &["actors/wire/", "actors/api/", "actors/logic/src/reads/", "actors/services/src/logins/"],
    ),
    (
        "Node",
        "actors/services/src/quota.rs",
        &["actors/src/", "actors/logic/", "actors/services/", "actors/storage/"],
    ),
];

pub fn page(code: &Code) -> String {
    let mut page = "# Limits\n\nThe limits of [the protocol](#protocol), of [long \
                    reads](#long-reads), of [mail](#mail), of [YAML](#yaml), of [sheets](#sheets), of \
                    [mappings](#mappings), of [the API](#api) and of [a node](#node). An operator can change only those that are \
                    [settings](settings.md). What is refused or dropped is [counted](metrics.md).\n"
        .to_owned();
    // A folder belongs to the first part that names it.
    let mut listed = std::collections::BTreeSet::new();
    for (title, opening, folders) in PARTS {
        let opening = code.file(opening);
        page += &format!("\n## {title}\n\n{}\n", code.prose(opening, &opening.file.attrs));
        let all = code.0.chunk_by(|one, next| one.folder() == next.folder());
        for sources in folders
            .iter()
            .flat_map(|folder| all.clone().filter(move |all| all[0].path.starts_with(folder)))
        {
            let rows: Vec<_> = sources.iter().flat_map(|source| rows(code, source)).collect();
            if !rows.is_empty() && listed.insert(&sources[0].path) {
                let heading = sources[0].folder().replace("/src", "");
                page +=
                    &format!("\n### {heading}\n\n{}", table(["name", "value", "meaning"], &rows));
            }
        }
    }
    page
}

fn rows(code: &Code, source: &Source) -> Vec<[String; 3]> {
    let row = |name: String, attributes: &[Attribute], value: &Expr| {
        let prose = code.prose(source, attributes);
        assert!(!prose.is_empty(), "{}: {name} needs a comment", source.path);
        let meaning = prose.strip_prefix(MARK).map_or(prose.clone(), capitalised);
        [format!("[`{name}`](../../../{})", source.path), code.value(source, &name, value), meaning]
    };
    let mut rows = Vec::new();
    let default = source.methods("Limits").into_iter().find(|(name, _)| name == "default");
    if let (Some(limits), Some((_, Expr::Struct(default)))) = (source.structure("Limits"), default)
    {
        for field in &limits.fields {
            let name = name_of(field);
            let value = default
                .fields
                .iter()
                .find(|one| matches!(&one.member, Member::Named(one) if *one == name));
            rows.push(row(name, &field.attrs, &value.expect("a default").expr));
        }
    }
    for constant in source.constants() {
        let text = comment(&constant.attrs);
        let link = format!("[`{}`]", constant.ident);
        let is_listed =
            source.path.contains("/limits") && matches!(constant.vis, Visibility::Public(_));
        let is_told_by_another =
            text.is_empty() && source.constants().any(|one| comment(&one.attrs).contains(&link));
        if text.starts_with(MARK) || (is_listed && !is_told_by_another) {
            rows.push(row(constant.ident.to_string(), &constant.attrs, &constant.expr));
        }
    }
    rows
}
