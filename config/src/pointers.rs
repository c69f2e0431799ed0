//! Checks the JSON pointers of a type file against its schema. The rules' own function splits them,
//! so a pointer that passes here finds its field in a record.

use minidlt_parse::schema::{Fields, PathStep, Type};
use minidlt_protocol::registry::pointer_steps;

/// Checks the pointer of a holder or a policy, which may enter a list by a position.
pub fn check_party(pointer: &str, fields: &Fields) -> Result<(), String> {
    let names: Vec<_> = pointer_steps(pointer).collect();

    let mut steps = Vec::new();
    for name in &names {
        let is_position = !steps.is_empty() && name.parse::<usize>().is_ok();
        steps.push(if is_position { PathStep::Item } else { PathStep::Member(name) });
    }
    fields.check_exact_path(&steps).map_err(|reason| with_advice(reason, pointer))?;

    if is_compound(pointer, fields) {
        return Err(format!(
            "{pointer} is a list or object, which cannot name an organisation; use one text field \
             for each party"
        ));
    }
    Ok(())
}

/// Returns whether the schema makes a field a list or an object, and never a text.
fn is_compound(pointer: &str, fields: &Fields) -> bool {
    let mut path: Vec<String> = pointer_steps(pointer).map(Into::into).collect();
    let Some(name) = path.pop() else { return false };
    let Some(field) = fields.within(&path).into_iter().find(|field| field.name == name) else {
        return false;
    };

    let types = field.shape.types;
    !types.contains(&Type::Text) && (types.contains(&Type::List) || types.contains(&Type::Object))
}

/// Checks a pointer of a move. With `each`, its field may be in the items of that list, or in the
/// record. A constant passes.
pub fn check_move_value(pointer: &str, each: Option<&str>, fields: &Fields) -> Result<(), String> {
    let names: Vec<_> = pointer_steps(pointer).collect();
    let own_steps: Vec<_> = names.iter().map(|name| PathStep::Member(name)).collect();
    let mut result = fields.check_exact_path(&own_steps);

    if let Some(each) = each.filter(|_| result.is_err()) {
        let list: Vec<_> = pointer_steps(each).collect();
        let mut steps: Vec<_> = list.iter().map(|name| PathStep::Member(name)).collect();
        steps.push(PathStep::Item);
        steps.extend(own_steps);
        result = fields.check_exact_path(&steps);
    }
    result.map_err(|reason| with_advice(reason, pointer))
}

fn with_advice(reason: String, pointer: &str) -> String {
    if !pointer.contains('.') {
        return reason;
    }
    format!("{reason}; for a field within another, write {}", pointer.replace('.', "/"))
}
