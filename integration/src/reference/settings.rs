//! `settings.md`: the fields of the structs that the files are read into. The defaults are those
//! that the crate gives.

use std::fs;

use minidlt_config::{
    network::{DEFAULT_BASE_PORT, Network},
    raw::Defaults,
    user::UserFile,
};
use serde_json::{Value, json};
use syn::Field;

use super::{
    source::{Code, Source, innermost, name_of, names_in},
    table,
};

pub fn page(code: &Code) -> String {
    let layers = code.file("config/src/layers.rs");
    let flags = layers.structure("Flags").expect("the flags").fields.iter();
    let flags: Vec<_> =
        flags.map(|flag| format!("`{}`", minidlt_config::Flags::name(&name_of(flag)))).collect();
    let mut user = json!(UserFile::new("user@Org".parse().expect("an identity"), Vec::new()));
    user["identity"] = Value::Null;
    user["nodes"] = Value::Null;
    format!(
        "# Settings\n\nAll keys of the files of a node, a user, a new network and a record type. A \
         dot in a key means nesting. [Configure a node](../operate/settings.md) shows the usual \
         way.\n\n\
         ## Node file\n\n{}\n## Environment\n\n{}\n\nThese keys also have a flag: {}.\n\n\
         ## User file\n\n{}\n## Network file\n\n{}\n## Type file\n\n{}",
        file(code, "config/src/raw.rs", "NodeFile", &json!(Defaults::default())),
        code.prose(layers, &code.constant(layers, "ENVIRONMENT_PREFIX").1.attrs),
        flags.join(", "),
        file(code, "config/src/user.rs", "UserFile", &user),
        file(code, "config/src/network.rs", "NetworkFile", &network_defaults()),
        file(
            code,
            "config/src/type_file.rs",
            "RawType",
            &json!({ "common": false, "strict": true })
        ),
    )
}

/// What the shortest network file leads to.
fn network_defaults() -> Value {
    let file = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&file, "{organisations: [Org], nodes: [{organisation: Org}]}").expect("written");
    let network = Network::load(file.path(), None, DEFAULT_BASE_PORT).expect("a network");
    let node = &network.nodes[0];
    let node =
        json!({ "name": node.name, "host": node.host, "roles": node.roles, "port": node.port });
    json!({
        "network": network.name,
        "consensus": network.consensus,
        "synchronise": network.synchronise,
        "nodes": node,
    })
}

fn file(code: &Code, path: &str, name: &str, defaults: &Value) -> String {
    let source = code.file(path);
    let file = source.structure(name).expect(name);
    let rows: Vec<_> =
        file.fields.iter().flat_map(|field| keys(code, source, "", field, defaults)).collect();
    format!(
        "{}\n\n{}",
        code.prose(source, &file.attrs),
        table(["key", "default", "meaning"], &rows)
    )
}

/// The row of a field, and those of the keys below it.
fn keys(
    code: &Code,
    source: &Source,
    above: &str,
    field: &Field,
    defaults: &Value,
) -> Vec<[String; 3]> {
    let key = format!("{above}{}", name_of(field));
    let default = &defaults[name_of(field)];
    let meaning = code.prose(source, &field.attrs);
    let below = source.structure(&innermost(&field.ty));
    assert!(!meaning.is_empty() || below.is_some(), "{}: {key} needs a comment", source.path);
    let shown = match default {
        Value::Null | Value::Object(_) if is_optional(field) => "optional".to_owned(),
        Value::Null | Value::Object(_) => "required".to_owned(),
        _ => format!("`{}`", default.to_string().replace('"', "").replace(',', ", ")),
    };
    let own = (!meaning.is_empty()).then(|| [format!("`{key}`"), shown, meaning]);
    let above = format!("{key}{}.", if names_in(&field.ty)[0] == "Vec" { "[]" } else { "" });
    let below = below.iter().flat_map(|below| &below.fields);
    own.into_iter()
        .chain(below.flat_map(|field| keys(code, source, &above, field, default)))
        .collect()
}

fn is_optional(field: &Field) -> bool {
    let lists = field.attrs.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    names_in(&field.ty)[0] == "Option"
        || lists.into_iter().any(|list| list.tokens.to_string().starts_with("default"))
}
