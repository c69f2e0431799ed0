//! Parses a rule by recursive descent, and resolves its names.

use crate::{
    cost::Fuel,
    failure::{Compiled, refuse, unknown},
    functions::{Function::*, NAMED},
    lexer::Lexer,
    syntax::{Loop, Node, Op, Pattern},
    value::Value,
};

/// Limit: longest rule of a check, in bytes.
pub const MAX_RULE_BYTES: usize = 2_048;
/// Limit: deepest nesting of operators, calls and brackets in a check.
const MAX_RULE_DEPTH: usize = 48;
/// Limit: deepest nesting of loops in a check.
const MAX_RULE_LOOPS: usize = 8;
const TOO_DEEP: &str = "the rule is nested too deeply; split it into several checks";

pub type PatternCompiler<'a> = dyn FnMut(&str) -> Result<Box<dyn Pattern>, String> + 'a;

/// Each with its precedence.
const OPERATORS: [(&str, u8, Op); 14] = [
    ("||", 0, Op::Logic(true)),
    ("&&", 1, Op::Logic(false)),
    ("==", 2, Op::Call(Compare([false, true, false]))),
    ("!=", 2, Op::Call(Compare([true, false, true]))),
    ("<=", 2, Op::Call(Compare([true, true, false]))),
    (">=", 2, Op::Call(Compare([false, true, true]))),
    ("<", 2, Op::Call(Compare([true, false, false]))),
    (">", 2, Op::Call(Compare([false, false, true]))),
    ("in", 2, Op::Call(In)),
    ("+", 3, Op::Call(Add)),
    ("-", 3, Op::Call(Subtract)),
    ("*", 4, Op::Call(Multiply)),
    ("/", 4, Op::Call(Divide)),
    ("%", 4, Op::Call(Remainder)),
];
const LOOPS: [(&str, Loop); 5] = [
    ("all", Loop::All),
    ("exists", Loop::Exists),
    ("exists_one", Loop::ExistsOne),
    ("filter", Loop::Filter),
    ("map", Loop::Map),
];

pub fn parse(source: &str, patterns: &mut PatternCompiler) -> Compiled<Node> {
    if source.len() > MAX_RULE_BYTES {
        return refuse(
            source,
            MAX_RULE_BYTES,
            format!("the rule is longer than {MAX_RULE_BYTES} bytes; split it"),
        );
    }

    let mut parser = Parser {
        lexer: Lexer { source, at: 0, end: 0 },
        patterns,
        names: Vec::new(),
        depth: 0,
        slots: 0,
    };
    parser.lexer.advance(0);
    let root = parser.expression()?;
    if parser.lexer.rest().is_empty() { Ok(root) } else { parser.lexer.expected("an operator") }
}

/// Parses a rule without compiling its patterns, which is costly. The tree may be inspected, but
/// must not be evaluated.
pub fn parse_without_patterns(source: &str) -> Compiled<Node> {
    parse(source, &mut |_| Ok(Box::new(NoPattern)))
}

struct NoPattern;

impl Pattern for NoPattern {
    fn matches(&self, _: &str) -> bool {
        false
    }

    fn reads(&self) -> u64 {
        0
    }
}

struct Parser<'a, 'p> {
    lexer: Lexer<'a>,
    patterns: &'a mut PatternCompiler<'p>,
    /// The variables of the loops around this position.
    names: Vec<&'a str>,
    depth: usize,
    slots: usize,
}

impl Parser<'_, '_> {
    /// Makes the node that ends with the last token.
    fn node(
        &mut self,
        op: Op,
        mut arguments: Vec<Node>,
        start: usize,
        at: usize,
    ) -> Compiled<Node> {
        let height = 1 + arguments.iter().map(|argument| argument.height).max().unwrap_or(0);
        if height > MAX_RULE_DEPTH {
            return refuse(self.lexer.source, at, TOO_DEEP);
        }

        let own = if let Op::Variable(level) = op { 1 << level } else { 0 };
        let inner = self.names.len() + 1;
        let variables =
            arguments.iter().fold(own, |all, argument| all | argument.variables) & !(1 << inner);
        let op = self.folded(&op, &arguments)?.map_or(op, Op::Literal);
        let mut node = Node {
            op,
            arguments: Vec::new(),
            span: start..self.lexer.end,
            at,
            height,
            variables,
            slot: None,
        };

        // An argument that stays the same while an enclosing loop advances gets a slot, in which
        // the evaluator caches its result.
        for (index, argument) in arguments.iter_mut().enumerate() {
            let level =
                if matches!(node.op, Op::Loop(_)) && index > 0 { inner } else { node.level() };
            if argument.level() < level && argument.literal().is_none() {
                argument.slot = Some(self.slots);
                self.slots += 1;
            }
        }
        node.arguments = arguments;
        Ok(node)
    }

    /// The value of a list, a negative number, a time or a duration that is written out.
    fn folded(&self, op: &Op, arguments: &[Node]) -> Compiled<Option<Value<'static>>> {
        let literals: Option<Vec<_>> =
            arguments.iter().map(|argument| argument.literal().cloned()).collect();
        let (function, value, example) = match (op, literals.as_deref()) {
            (Op::List, Some(items)) => return Ok(Some(Value::List(items.into()))),
            (Op::Call(Negate), Some([value])) => (Negate, value, "a number"),
            (Op::Call(ToTime), Some([value])) => {
                (ToTime, value, "a time like '2026-03-01' or '2026-03-01T12:00:00Z'")
            }
            (Op::Call(ToDuration), Some([value])) => {
                (ToDuration, value, "a duration like '30d' or '1h30m'")
            }
            _ => return Ok(None),
        };

        let folded = function.apply(value, &Value::Null, &mut Fuel(u64::MAX));
        folded
            .map(Some)
            .or_else(|_| refuse(self.lexer.source, arguments[0].at, format!("expected {example}")))
    }

    fn deeper(&mut self, parse: impl FnOnce(&mut Self) -> Compiled<Node>) -> Compiled<Node> {
        self.depth += 1;
        let node = if self.depth > MAX_RULE_DEPTH {
            refuse(self.lexer.source, self.lexer.at, TOO_DEEP)
        } else {
            parse(self)
        };
        self.depth -= 1;
        node
    }

    fn expression(&mut self) -> Compiled<Node> {
        let start = self.lexer.at;
        let condition = self.binary(0)?;
        let at = self.lexer.at;
        if !self.lexer.eat("?") {
            return Ok(condition);
        }

        let yes = self.binary(0)?;
        let () = self.lexer.expect(":")?;
        let no = self.deeper(Self::expression)?;
        self.node(Op::Conditional, vec![condition, yes, no], start, at)
    }

    /// Parses a chain of binary operators whose precedence is `least` or higher.
    fn binary(&mut self, least: u8) -> Compiled<Node> {
        let start = self.lexer.at;
        let mut left = self.deeper(Self::unary)?;
        while let Some((sign, precedence, op)) =
            OPERATORS.into_iter().find(|one| one.1 >= least && self.lexer.eat(one.0))
        {
            let at = self.lexer.end - sign.len();
            let right = self.deeper(|parser| parser.binary(precedence + 1))?;
            left = self.node(op, vec![left, right], start, at)?;
        }
        Ok(left)
    }

    /// Parses an operand with its prefix operators, and the indexes, fields and method calls that
    /// follow it.
    fn unary(&mut self) -> Compiled<Node> {
        let start = self.lexer.at;
        if let Some((_, function)) =
            [("!", Not), ("-", Negate)].into_iter().find(|(sign, _)| self.lexer.eat(sign))
        {
            let operand = self.deeper(Self::unary)?;
            return self.node(Op::Call(function), vec![operand], start, start);
        }

        let mut node = self.primary()?;
        loop {
            let (at, key) = if self.lexer.eat("[") {
                (self.lexer.at, self.enclosed("]")?)
            } else if self.lexer.eat(".") {
                let at = self.lexer.at;
                let name = self.lexer.name("a field's name")?;
                if self.lexer.eat("(") {
                    node = self.call(name, vec![node], start, at)?;
                    continue;
                }
                (at, self.node(Op::Literal(Value::text(name)), Vec::new(), at, at)?)
            } else {
                return Ok(node);
            };
            node = self.node(Op::Call(Index), vec![node, key], start, at)?;
        }
    }

    fn enclosed(&mut self, end: &str) -> Compiled<Node> {
        self.expression().and_then(|node| self.lexer.expect(end).map(|()| node))
    }

    fn primary(&mut self) -> Compiled<Node> {
        let at = self.lexer.at;
        let (op, arguments) = match self.lexer.literal()? {
            Some(value) => (Op::Literal(value), Vec::new()),
            None if self.lexer.eat("(") => return self.enclosed(")"),
            None if self.lexer.eat("[") => (Op::List, self.sequence("]")?),
            None if self.lexer.eat("{") => (Op::Map, self.sequence("}")?),
            None => match self.lexer.name("a value")? {
                name if self.lexer.eat("(") => return self.call(name, Vec::new(), at, at),
                name => (self.variable(name, at)?, Vec::new()),
            },
        };
        self.node(op, arguments, at, at)
    }

    fn variable(&self, name: &str, at: usize) -> Compiled<Op> {
        let hint = "use self.FIELD, oldSelf, refs or now, and put text in quotes";
        match (self.names.iter().rposition(|known| *known == name), name) {
            (Some(index), _) => Ok(Op::Variable(index + 1)),
            (_, "self") => Ok(Op::Record),
            (_, "oldSelf") => Ok(Op::OldRecord),
            (_, "refs") => Ok(Op::Refs),
            (_, "now") => Ok(Op::Now),
            _ => refuse(self.lexer.source, at, format!("unknown name {name:?}; {hint}")),
        }
    }

    fn sequence(&mut self, end: &str) -> Compiled<Vec<Node>> {
        let mut nodes = Vec::new();
        while !self.lexer.eat(end) {
            if end == "}" {
                nodes.push(self.enclosed(":")?);
            }
            nodes.push(self.expression()?);
            if !self.lexer.eat(",") {
                return self.lexer.expect(end).map(|()| nodes);
            }
        }
        Ok(nodes)
    }

    /// Parses a call after its opening parenthesis. For a method call, `arguments` already holds
    /// the receiver: `a.f(b)` and `f(a, b)` are the same, except for loops.
    fn call(
        &mut self,
        name: &str,
        mut arguments: Vec<Node>,
        start: usize,
        at: usize,
    ) -> Compiled<Node> {
        let source = self.lexer.source;
        let loops = self.names.len();
        let kind = LOOPS.iter().find(|known| known.0 == name).map(|known| known.1);
        let misused = |usage: &str| refuse(source, at, format!("expected {usage}"));
        let loop_usage = || misused(&format!("LIST.{name}(NAME, EXPRESSION)"));

        match kind {
            Some(_) if arguments.is_empty() => return loop_usage(),
            Some(_) if loops == MAX_RULE_LOOPS => return refuse(source, at, TOO_DEEP),
            Some(_) => self
                .names
                .push((self.lexer.name("a name for the item")?, self.lexer.expect(",")?).0),
            None => {}
        }
        arguments.extend(self.sequence(")")?);
        self.names.truncate(loops);

        let op = match (kind, name, &mut arguments[..]) {
            (Some(kind), _, [_, _]) | (Some(kind @ Loop::Map), _, [_, _, _]) => Op::Loop(kind),
            (Some(_), ..) => return loop_usage(),
            (_, "has", [Node { op: Op::Call(Index), .. }]) => {
                return Ok(Node {
                    op: Op::Call(Has),
                    span: start..self.lexer.end,
                    ..arguments.remove(0)
                });
            }
            (_, "has", _) => return misused("has(self.FIELD)"),
            (_, "matches", [_, Node { op: Op::Literal(Value::Text(pattern)), at, .. }]) => {
                Op::Matches((self.patterns)(pattern).or_else(|reason| refuse(source, *at, reason))?)
            }
            (_, "matches", _) => return misused("TEXT.matches('PATTERN')"),
            _ => match NAMED.iter().find(|known| known.0 == name) {
                Some(known) => Op::Call(known.1),
                None => {
                    let known = NAMED
                        .iter()
                        .map(|one| one.0)
                        .chain(LOOPS.map(|one| one.0))
                        .chain(["has", "matches"]);
                    return refuse(source, at, unknown("function", name, known));
                }
            },
        };

        // Short forms are expanded: `min(a, b)` means `min([a, b])`, and rounding defaults to 0
        // decimal places.
        match (&op, arguments.len()) {
            (Op::Call(Extreme(_)), 2..) => {
                arguments = vec![self.node(Op::List, arguments, start, at)?]
            }
            (Op::Call(Round(_)), 1) => arguments.push(self.node(
                Op::Literal(Value::Number(0u64.into())),
                vec![],
                at,
                at,
            )?),
            _ => {}
        }
        self.node(op, arguments, start, at)
    }
}
