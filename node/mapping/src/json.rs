//! Reads JSON as XML would have it: each item of a list is an element with the list's name.

use minidlt_parse::exact;
use serde_json::Value;

use crate::{
    error::{DocumentError, excerpt},
    tree::{ROOT, Tree, TreeBuilder},
};

/// The name of the items of a list that has none.
const ITEM: &str = "item";
/// Limit: most bytes of a document in JSON, which takes more memory than XML.
const MAX_JSON_BYTES: usize = 4 << 20;
/// Limit: most bytes of a name in JSON. Each item of a list repeats it.
const MAX_NAME_BYTES: usize = 256;

pub fn parse(bytes: &[u8]) -> Result<Tree, DocumentError> {
    let refusal = |what| DocumentError::new(format!("{what}; ask its sender for a corrected file"));
    if bytes.len() > MAX_JSON_BYTES {
        return Err(refusal(format!("it has more than {} MiB of JSON", MAX_JSON_BYTES >> 20)));
    }
    let value = exact::parse(bytes).map_err(|error| refusal(excerpt(&error.to_string())))?;
    let mut tree = TreeBuilder::new();
    fill(&mut tree, ROOT, value).map_err(refusal)?;
    Ok(tree.finish())
}

fn fill(tree: &mut TreeBuilder, node: usize, value: Value) -> Result<(), String> {
    tree.node(node).text = match value {
        Value::Object(members) => {
            return members.into_iter().try_for_each(|(name, value)| add(tree, node, &name, value));
        }
        Value::Array(_) => return add(tree, node, ITEM, value),
        Value::String(text) => text,
        // Without an exponent.
        Value::Number(number) if number.is_f64() => number.as_f64().unwrap_or_default().to_string(),
        other => other.to_string(),
    };
    Ok(())
}

fn add(tree: &mut TreeBuilder, parent: usize, name: &str, value: Value) -> Result<(), String> {
    if name.len() > MAX_NAME_BYTES {
        return Err(format!("a name has more than {MAX_NAME_BYTES} bytes"));
    }
    let items = if let Value::Array(items) = value { items } else { vec![value] };
    for item in items.into_iter().filter(|item| !item.is_null()) {
        let node = tree.add(parent, name)?;
        fill(tree, node, item)?;
    }
    Ok(())
}
