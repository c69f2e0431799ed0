//! Names the values that made a rule fail.

use minidlt_core::codec::Cursor;

use crate::{
    evaluator::{Binding, Cause, Input},
    failure::{Failure, FailureKind, Operand},
    functions::Function::{Has, Index},
    syntax::{Loop, Node, Op},
    time::DAY,
    value::Value,
};

const MAX_SHOWN_BYTES: usize = 100;
const MAX_POINTER_BYTES: usize = 256;

/// Where a value is: as people read it, and as a pointer if it is in `self`.
struct Path(String, Option<String>);

impl Path {
    fn root() -> Self {
        Self(String::new(), Some(String::new()))
    }

    fn join(self, key: &Value) -> Option<Self> {
        let Self(name, pointer) = self;
        let step = key.string().filter(|step| step.len() <= MAX_POINTER_BYTES)?;
        let dot = if name.is_empty() { "" } else { "." };
        let name = if matches!(key, Value::Text(_)) {
            format!("{name}{dot}{step}")
        } else {
            format!("{name}[{step}]")
        };
        Some(Self(
            name,
            pointer
                .map(|pointer| format!("{pointer}/{}", step.replace('~', "~0").replace('/', "~1"))),
        ))
    }

    fn of(node: &Node, bindings: &[Binding], record: Cursor) -> Option<Self> {
        match &node.op {
            Op::Record => Some(Self::root()),
            Op::OldRecord => Some(Self("oldSelf".into(), None)),
            Op::Refs => Some(Self("refs".into(), None)),
            Op::Variable(level) => {
                let Binding { value, origin, .. } = bindings.get(level - 1)?;
                let (list, at) = (*origin)?;
                let path = Self::of(unfiltered(list), bindings, record)?;
                let is_filtered = matches!(list.op, Op::Loop(Loop::Filter));
                if is_filtered {
                    path.1.and(Self::root().find(record, value.cursor()?))
                } else {
                    path.join(&index(at))
                }
            }
            Op::Call(Index | Has) => {
                Self::of(&node.arguments[0], bindings, record)?.join(match &node.arguments[1].op {
                    Op::Variable(level) => &bindings.get(level - 1)?.value,
                    _ => node.arguments[1].literal()?,
                })
            }
            _ => None,
        }
    }

    /// Follows only literal keys, and loops over the lists that these lead to.
    fn literal(node: &Node, bindings: &[Binding]) -> Option<Self> {
        match &node.op {
            Op::Record => Some(Self::root()),
            Op::OldRecord | Op::Refs => Some(Self(String::new(), None)),
            Op::Variable(level) => {
                Self::literal(unfiltered(bindings.get(level - 1)?.origin?.0), bindings)
            }
            Op::Call(Index) => {
                Self::literal(&node.arguments[0], bindings)?.join(node.arguments[1].literal()?)
            }
            _ => None,
        }
    }

    /// Finds an item of `self` by its address, which `filter` does not change.
    fn find(self, mut cursor: Cursor, item: Cursor) -> Option<Self> {
        if std::ptr::eq(cursor.rest(), item.rest()) {
            return Some(self);
        }
        let is_map = cursor.is_map();
        for at in 0..cursor.step().0 >> u8::from(is_map) {
            let name = is_map.then(|| cursor.step().1);
            let start = cursor;
            if cursor.skip().as_ptr_range().contains(&item.rest().as_ptr()) {
                let key =
                    name.map_or(index(at), |name| Value::text(&String::from_utf8_lossy(name)));
                return self.join(&key)?.find(start, item);
            }
        }
        None
    }
}

fn unfiltered(list: &Node) -> &Node {
    if matches!(list.op, Op::Loop(Loop::Filter)) { unfiltered(&list.arguments[0]) } else { list }
}

fn index(at: usize) -> Value<'static> {
    Value::Number((at as u64).into())
}

pub fn explain(source: &str, input: &Input, cause: &Cause) -> Failure {
    let path = |node: &Node| Path::of(node, &cause.bindings, input.record.content.cursor());
    let operand = |at: usize| {
        let (node, value) = cause.operands.get(at)?;
        let name = path(node).map(|path| path.0).filter(|name| !name.is_empty());
        let name = shortened(name.as_deref().unwrap_or(&source[node.span.clone()]));
        let value = value.as_ref().and_then(shown);
        (node.literal().is_none() || cause.kind != FailureKind::Failed)
            .then_some(Operand { name, value })
    };
    let operands = || cause.operands.iter().map(|operand| operand.0);
    let field = operands()
        .find_map(|node| path(node)?.1)
        .or_else(|| operands().find_map(|node| within(node, &path)));
    let field = field.filter(|pointer| (1..=MAX_POINTER_BYTES).contains(&pointer.len()));
    let literal_path = operands()
        .next()
        .and_then(|node| Some(Path::literal(node, &cause.bindings)?.1.unwrap_or_default()));
    Failure { kind: cause.kind, field, literal_path, left: operand(0), right: operand(1) }
}

/// The first field of `self` in an expression, outside the bodies of its loops.
fn within(node: &Node, path: &impl Fn(&Node) -> Option<Path>) -> Option<String> {
    let searched =
        if matches!(node.op, Op::Loop(_)) { &node.arguments[..1] } else { &node.arguments };
    path(node)
        .map_or_else(|| searched.iter().find_map(|argument| within(argument, path)), |path| path.1)
}

fn shown(value: &Value) -> Option<String> {
    match value {
        Value::Null => Some("null".into()),
        Value::Text(text) => Some(shortened(&format!("\"{}\"", &**text))),
        Value::Duration(nanos) if nanos % DAY == 0 => Some(format!("{}d", nanos / DAY)),
        _ => value.string(),
    }
}

/// On one line, and without its middle if it is long.
fn shortened(text: &str) -> String {
    let half = MAX_SHOWN_BYTES / 2 - 2;
    let ends = || {
        [
            &text[..text.floor_char_boundary(half)],
            &text[text.ceil_char_boundary(text.len() - half)..],
        ]
    };
    if text.len() > MAX_SHOWN_BYTES { ends().join("…") } else { text.into() }
        .replace(char::is_control, " ")
}
