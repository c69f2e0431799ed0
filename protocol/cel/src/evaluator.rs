//! Evaluates a rule, within a budget of fuel. Recursion is safe: the parser limits the height of
//! the tree.

use std::{ops::RangeInclusive, rc::Rc};

use minidlt_core::{codec::Json, types::Timestamp};

use crate::{
    cost::Fuel,
    failure::FailureKind::{self, Cost, DivisionByZero, Failed, MissingValue, WrongType},
    functions::Function,
    shape::{Place, Shape},
    syntax::{Loop, Node, Op},
    time::MILLISECOND,
    value::{Computed, Value},
};

#[derive(Clone, Copy)]
pub struct Record<'a> {
    pub content: Json<'a>,
    pub shape: &'a Shape,
}

pub enum Referenced<'a> {
    One(Record<'a>),
    Many(Vec<Record<'a>>),
}

#[derive(Clone, Copy)]
pub struct Input<'a> {
    pub record: Record<'a>,
    pub old: Option<Json<'a>>,
    /// The referenced records, by the field that names them. Absent references are omitted.
    pub refs: &'a [(&'a str, Referenced<'a>)],
    pub now: Timestamp,
}

/// The current item of a loop.
#[derive(Clone)]
pub struct Binding<'a> {
    pub value: Value<'a>,
    /// The list and the position in it. `None` for a key of a map.
    pub origin: Option<(&'a Node, usize)>,
    /// The fuel that was left when the loop reached this item. It distinguishes the item from all
    /// others.
    stamp: u64,
}

/// What made a rule fail.
pub struct Cause<'a> {
    pub kind: FailureKind,
    pub operands: Vec<(&'a Node, Option<Value<'a>>)>,
    pub bindings: Vec<Binding<'a>>,
}

type Evaluated<'a, T = Value<'a>> = Result<T, Rc<Cause<'a>>>;

/// Evaluates a rule. Also returns a range of times around `now` in which the result is the same.
///
/// A rule that is false is evaluated a second time, to find the test that decided. Only the first
/// evaluation is charged to `fuel`.
pub fn evaluate<'a>(
    root: &'a Node,
    input: &'a Input<'a>,
    fuel: &mut u64,
) -> (Evaluated<'a, ()>, RangeInclusive<Timestamp>) {
    let start = |explains| Evaluator::new(input, *fuel, explains);
    let mut first = start(false);
    let result = match first.test(root) {
        Ok(false) => {
            let mut second = start(true);
            second.test(root).and_then(|_| {
                Err(second.last_test.unwrap_or_else(|| first.cause(Failed, Vec::new())))
            })
        }
        other => other.map(drop),
    };

    *fuel = first.fuel.0;
    let [from, until] = first.stable.map(|millis| Timestamp::from_millis(millis as u64));
    (result, from..=until)
}

/// The value of a part of a rule, outside all loops.
pub fn value<'a>(node: &'a Node, input: &'a Input<'a>, fuel: &mut u64) -> Evaluated<'a> {
    let mut evaluator = Evaluator::new(input, *fuel, false);
    let result = evaluator.value(node);
    *fuel = evaluator.fuel.0;
    result
}

struct Evaluator<'a> {
    input: &'a Input<'a>,
    fuel: Fuel,
    bindings: Vec<Binding<'a>>,
    /// The cached results, indexed by [`Node::slot`]. Each has the stamp of the item for which it
    /// was computed.
    kept: Vec<Option<(u64, Evaluated<'a>)>>,
    /// The first and last millisecond in which all comparisons so far have the same results.
    stable: [i128; 2],
    explains: bool,
    /// Evaluation stops as soon as the result is known, so the last test is the one that decided.
    last_test: Option<Rc<Cause<'a>>>,
}

impl<'a> Evaluator<'a> {
    fn new(input: &'a Input<'a>, fuel: u64, explains: bool) -> Self {
        let stable = [0, u64::MAX.into()];
        Self {
            input,
            fuel: Fuel(fuel),
            bindings: vec![],
            kept: vec![],
            stable,
            explains,
            last_test: None,
        }
    }

    #[cold]
    fn cause(
        &self,
        kind: FailureKind,
        operands: Vec<(&'a Node, Option<Value<'a>>)>,
    ) -> Rc<Cause<'a>> {
        Rc::new(Cause { kind, operands, bindings: self.bindings.clone() })
    }

    #[cold]
    fn error(&self, kind: FailureKind, node: &'a Node) -> Rc<Cause<'a>> {
        self.cause(kind, if kind == Cost { Vec::new() } else { vec![(node, None)] })
    }

    fn test(&mut self, node: &'a Node) -> Evaluated<'a, bool> {
        self.last_test = None;
        match self.value(node)? {
            Value::Bool(result) => Ok(result),
            other => Err(self.error(other.unexpected(), node)),
        }
    }

    #[inline]
    fn value(&mut self, node: &'a Node) -> Evaluated<'a> {
        if let Some(slot) = node.slot { self.recall(node, slot) } else { self.compute(node) }
    }

    /// Returns a node's cached result. Computes it first if none is cached for the current item of
    /// the loop on which the node depends.
    fn recall(&mut self, node: &'a Node, slot: usize) -> Evaluated<'a> {
        let stamp = self.bindings[..node.level()].last().map_or(0, |binding| binding.stamp);
        self.kept.resize(self.kept.len().max(slot + 1), None);
        if let Some((_, result)) = self.kept[slot].as_ref().filter(|kept| kept.0 == stamp) {
            return self.fuel.spend(1).map_err(|kind| self.error(kind, node)).and(result.clone());
        }

        // Decoded, a list or an object can be indexed without reading it again.
        let result = self
            .compute(node)
            .and_then(|one| one.decoded(&mut self.fuel).map_err(|kind| self.error(kind, node)));
        self.kept[slot].insert((stamp, result)).1.clone()
    }

    /// Charges for a node and evaluates it, without consulting its cached result.
    fn compute(&mut self, node: &'a Node) -> Evaluated<'a> {
        self.fuel.spend(node.price()).map_err(|kind| self.error(kind, node))?;

        let arguments = &node.arguments;
        let record = self.input.record;
        let result = match &node.op {
            Op::Call(_) | Op::Matches(_) => return self.call(node),
            Op::Literal(value) => value.clone(),
            Op::Record => self.root(record),
            Op::OldRecord => self
                .input
                .old
                .map_or(Value::Null, |content| self.root(Record { content, ..record })),
            // `apply` looks the reference up.
            Op::Refs => Value::Bool(true),
            Op::Now => Value::Time(i128::from(self.input.now.millis()) * MILLISECOND),
            Op::Variable(level) => self.bindings[level - 1].value.clone(),
            Op::List => Value::List(
                arguments.iter().map(|item| self.value(item)).collect::<Result<_, _>>()?,
            ),
            Op::Map => {
                let entries = arguments
                    .chunks(2)
                    .map(|pair| Ok((self.value(&pair[0])?, self.value(&pair[1])?)));
                let entries = entries.collect::<Evaluated<Vec<_>>>()?;
                Value::map(entries, &mut self.fuel).unwrap_or_else(Value::Invalid)
            }
            Op::Logic(decisive) => {
                self.decide(*decisive, 2, |this, index| this.test(&arguments[index]))?
            }
            Op::Conditional => self
                .test(&arguments[0])
                .and_then(|holds| self.value(&arguments[2 - usize::from(holds)]))?,
            Op::Loop(kind) => self.repeat(*kind, arguments)?,
        };
        result.valid().map_err(|kind| self.error(kind, node))
    }

    /// Returns a whole record as a value. A record that is not an object is charged by size,
    /// because it may be one long text, which is read each time.
    fn root(&mut self, record: Record<'a>) -> Value<'a> {
        let cursor = record.content.cursor();
        let place = Place::root(record.shape);
        if cursor.is_map() {
            return Value::StoredMap(cursor, place);
        }
        self.fuel
            .read({ cursor }.step().1.len(), 1)
            .map_or_else(Value::Invalid, |()| Value::read(cursor, || place))
    }

    /// Runs up to `count` tests, until one returns `decisive`. As in CEL, a decisive result wins
    /// over errors, in whichever order they come. Only a `Cost` error ends the tests at once.
    fn decide(
        &mut self,
        decisive: bool,
        count: usize,
        test: impl Fn(&mut Self, usize) -> Evaluated<'a, bool>,
    ) -> Evaluated<'a> {
        let mut result = Ok(Value::Bool(!decisive));
        for index in 0..count {
            match test(self, index) {
                Ok(found) if found == decisive => return Ok(Value::Bool(decisive)),
                Ok(_) => {}
                Err(cause) if cause.kind == Cost => return Err(cause),
                Err(cause) => result = result.and(Err(cause)),
            }
        }
        result
    }

    /// Evaluates a loop: `all`, `exists`, `exists_one`, `filter` or `map`.
    fn repeat(&mut self, kind: Loop, arguments: &'a [Node]) -> Evaluated<'a> {
        let list = self.value(&arguments[0])?;
        let loops = self.bindings.len();
        let items = list.items(&mut self.fuel).map_err(|kind| self.error(kind, &arguments[0]))?;

        let (condition, mapped) =
            arguments[1..].split_at(arguments.len() - 1 - usize::from(kind == Loop::Map));
        let enter = |this: &mut Self, index: usize| {
            let origin = matches!(list, Value::List(_) | Value::StoredList(..))
                .then_some((&arguments[0], index));
            this.bindings.truncate(loops);
            this.bindings.push(Binding { value: items[index].clone(), origin, stamp: this.fuel.0 });
            condition.first().map_or(Ok(true), |condition| this.test(condition))
        };

        let result = if matches!(kind, Loop::All | Loop::Exists) {
            self.decide(kind == Loop::Exists, items.len(), enter)
        } else {
            let mut results = Vec::new();
            let done = items.iter().enumerate().try_for_each(|(index, item)| {
                if enter(self, index)? {
                    results.push(
                        mapped
                            .first()
                            .map_or_else(|| Ok(item.clone()), |mapped| self.value(mapped))?,
                    );
                }
                Ok(())
            });
            done.map(|()| {
                if kind == Loop::ExistsOne {
                    Value::Bool(results.len() == 1)
                } else {
                    Value::List(results.into())
                }
            })
        };

        self.bindings.truncate(loops);
        // The last test explains the result only if a single item decided it.
        if !matches!(
            (kind, &result),
            (Loop::All, Ok(Value::Bool(false))) | (Loop::Exists, Ok(Value::Bool(true)))
        ) {
            self.last_test = None;
        }
        result
    }

    /// Evaluates the operands of a function or pattern match, and applies it. An error is
    /// attributed to the operand that caused it, if that is known.
    fn call(&mut self, node: &'a Node) -> Evaluated<'a> {
        // Results are borrowed where they are: moving them takes longer than most operations.
        let left = self.value(&node.arguments[0]);
        let left = left.as_ref().map_err(Rc::clone)?;
        let right = match node.arguments.get(1) {
            Some(Node { op: Op::Literal(value), .. }) => value,
            Some(argument) => &self.value(argument)?,
            None => &Value::Null,
        };

        let operands = || node.arguments.iter().zip([left, right]);
        let result = self.apply(node, left, right).map_err(|kind| {
            match (kind, operands().find(|operand| matches!(operand.1, Value::Null))) {
                (WrongType | MissingValue, Some((null, _))) => self.error(MissingValue, null),
                (DivisionByZero, _) => self.error(kind, &node.arguments[1]),
                _ => self.error(kind, node),
            }
        })?;

        if let (true, Value::Bool(holds)) = (self.explains, &result) {
            let shown = match node.op {
                Op::Call(Function::Not) => return Ok(result),
                Op::Call(Function::Has) => vec![(node, (!holds).then_some(Value::Null))],
                Op::Call(Function::Index) => vec![(node, Some(result.clone()))],
                _ => operands().map(|(operand, value)| (operand, Some(value.clone()))).collect(),
            };
            self.last_test = Some(self.cause(Failed, shown));
        }
        Ok(result)
    }

    /// Applies a node's function or pattern to its evaluated operands.
    fn apply(&mut self, node: &Node, left: &Value<'a>, right: &Value<'a>) -> Computed<Value<'a>> {
        match (&node.op, left) {
            (Op::Call(function), _) if matches!(node.arguments[0].op, Op::Refs) => {
                let found = self
                    .input
                    .refs
                    .iter()
                    .find(|(field, _)| Some(*field) == node.arguments[1].text());
                match found.map(|(_, referenced)| referenced) {
                    found if *function == Function::Has => Ok(Value::Bool(found.is_some())),
                    Some(Referenced::One(record)) => self.root(*record).valid(),
                    Some(Referenced::Many(records)) => {
                        self.fuel.spend(records.len() as u64)?;
                        Ok(Value::List(
                            records
                                .iter()
                                .map(|one| self.root(*one).valid())
                                .collect::<Result<_, _>>()?,
                        ))
                    }
                    None => Err(MissingValue),
                }
            }
            (Op::Call(Function::Index), _) => {
                left.get(right, &mut self.fuel)?.ok_or(MissingValue)?.valid()
            }
            (Op::Call(function), _) => {
                if let (Function::Compare(results), Some(differences)) =
                    (function, left.differences(right))
                {
                    self.narrow(
                        *results,
                        differences,
                        node.arguments[0].slope() - node.arguments[1].slope(),
                    );
                }
                function.apply(left, right, &mut self.fuel)
            }
            (Op::Matches(pattern), Value::Text(text)) => self
                .fuel
                .read(text.len(), 2 * pattern.reads())
                .map(|()| Value::Bool(pattern.matches(text))),
            _ => Err(WrongType),
        }
    }

    /// Ends the stable range where a comparison changes its result.
    ///
    /// `less`, `equal` and `greater` are the comparison's result for each ordering. `least` and
    /// `most` bound the left side minus the right side, a difference that grows with `now` at the
    /// rate `slope`.
    fn narrow(
        &mut self,
        [less, equal, greater]: [bool; 3],
        (least, most): (i128, i128),
        slope: i128,
    ) {
        // The nanoseconds from now until the sides become equal, and until they differ again.
        let changes = match slope {
            0 => return,
            1 => [(less, -most), (greater, 1 - least)],
            _ => [(greater, least), (less, 1 + most)],
        };

        let now = i128::from(self.input.now.millis());
        for (_, nanos) in changes.into_iter().filter(|change| change.0 != equal) {
            match now + (nanos + MILLISECOND - 1).div_euclid(MILLISECOND) {
                change if change <= now => self.stable[0] = self.stable[0].max(change),
                change => self.stable[1] = self.stable[1].min(change - 1),
            }
        }
    }
}
