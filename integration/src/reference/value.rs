//! The value of a constant, as people write it.

use syn::{BinOp, Expr, ExprLit, ExprPath, Lit, Member};

use super::source::{Code, Source};

const BYTES: [(u64, &str); 4] =
    [(1 << 30, " GiB"), (1 << 20, " MiB"), (1 << 10, " KiB"), (1, " bytes")];
const MILLIS: [(u64, &str); 3] = [(3_600_000, " h"), (1_000, " s"), (1, " ms")];

impl Code {
    /// The unit is that of a `Duration`, or the one in `name`.
    pub fn value(&self, source: &Source, name: &str, expression: &Expr) -> String {
        let value = |expression: &Expr| self.value(source, name, expression);
        match expression {
            Expr::Path(path) => {
                let (source, constant) = self.constant(source, &last(path));
                self.value(source, name, &constant.expr)
            }
            Expr::Array(array) => array.elems.iter().map(value).collect::<Vec<_>>().join("; "),
            Expr::Range(range) => range
                .start
                .iter()
                .chain(&range.end)
                .map(|end| value(end))
                .collect::<Vec<_>>()
                .join(" to "),
            Expr::Struct(fields) => {
                let fields = fields.fields.iter().map(|field| {
                    let Member::Named(name) = &field.member else {
                        panic!("{name} has a field without a name")
                    };
                    format!("{name}: {}", self.value(source, &name.to_string(), &field.expr))
                });
                fields.collect::<Vec<_>>().join(", ")
            }
            Expr::Call(call) => match &*call.func {
                Expr::Path(path) if last(path) == "from_secs" => {
                    amount("millis", 1_000 * self.number(source, &call.args[0]))
                }
                Expr::Path(path) if last(path) == "from_millis" => {
                    amount("millis", self.number(source, &call.args[0]))
                }
                Expr::Path(path) if last(path) == "new" => value(&call.args[0]),
                _ => panic!("{}: {name} is made by an unknown function", source.path),
            },
            _ => amount(name, self.number(source, expression)),
        }
    }

    fn number(&self, source: &Source, expression: &Expr) -> u64 {
        match expression {
            Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => {
                number.base10_parse().expect("a number")
            }
            Expr::Paren(inner) => self.number(source, &inner.expr),
            Expr::Cast(inner) => self.number(source, &inner.expr),
            Expr::Path(path) => {
                let (source, constant) = self.constant(source, &last(path));
                self.number(source, &constant.expr)
            }
            Expr::Binary(both) => {
                let left = self.number(source, &both.left);
                let right = self.number(source, &both.right);
                match both.op {
                    BinOp::Add(_) => left + right,
                    BinOp::Mul(_) => left * right,
                    BinOp::Div(_) => left / right,
                    BinOp::Shl(_) => left << right,
                    _ => panic!("{}: a limit is computed with an unknown operator", source.path),
                }
            }
            _ => panic!("{}: a limit is computed in an unknown way", source.path),
        }
    }
}

fn last(path: &ExprPath) -> String {
    path.path.segments.last().expect("a name").ident.to_string()
}

/// A number in the largest unit that divides it.
fn amount(name: &str, number: u64) -> String {
    let name = name.to_lowercase();
    let units: &[(u64, &str)] =
        match name.split('_').find(|word| ["bytes", "millis"].contains(word)) {
            Some("bytes") => &BYTES,
            Some(_) => &MILLIS,
            None => &[(1, "")],
        };
    let (size, unit) =
        units.iter().find(|(size, _)| number.is_multiple_of(*size)).expect("the last is 1");
    let digits = (number / size).to_string();
    let groups: Vec<_> = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
    groups.join(",") + unit
}
