//! Checks a rule's fields and types, and finds what it reads and costs. An operation is refused
//! only if no values that the schema allows would fit it.
//!
//! Cost is measured in *looks*, the unit of fuel. A node's *passes* are how often it goes over the
//! records in one evaluation. Its *level* is the depth of the innermost loop whose variable it
//! uses, or 0.

use std::{collections::BTreeSet, rc::Rc};

use crate::{
    ambiguity::{Finder, Term},
    cost::{Cost, ITEM_LOOKS, MEMBER_LOOKS, Passes},
    failure::{CompileError, Compiled, refuse, unknown},
    functions::Function::{self, *},
    offsets::OffsetFinder,
    shape::{ANY, BOOL, Kinds, LIST, MAP, Place, Shape, TEXT, TIME},
    syntax::{Loop, Node, Op},
};

/// Limit: how often nested loops of a check may pass over a list, going by `maxItems`.
const MAX_RULE_PASSES: u64 = 10_000;

/// A field that names other records.
pub struct Reference<'a> {
    pub field: &'a str,
    /// The shape of the referenced type. It is used only to refuse a rule.
    pub shape: Option<&'a Shape>,
}

/// The inputs that a rule reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Uses {
    /// Top-level fields of `self` and `oldSelf`, and those that hold the references in `refs`.
    pub fields: BTreeSet<String>,
    /// Whether the rule uses a record as a whole.
    pub all_fields: bool,
    pub old: bool,
    pub now: bool,
    pub refs: BTreeSet<String>,
}

impl Uses {
    pub fn reads(&self, field: &str) -> bool {
        self.all_fields || self.fields.contains(field)
    }
}

#[derive(Clone)]
struct Type<'a> {
    kinds: Kinds,
    place: Place<'a>,
    /// The type of the items, if this is a computed list.
    items: Option<Rc<Self>>,
    max_items: Option<u64>,
    /// Whether the items are written out in the rule.
    is_written: bool,
    /// The passes needed to read all of the expression's values during one evaluation.
    passes: Passes,
}

impl<'a> Type<'a> {
    fn of(kinds: Kinds) -> Self {
        Self {
            kinds,
            place: Place::default(),
            items: None,
            max_items: None,
            is_written: false,
            passes: Passes::ONE,
        }
    }

    fn at(place: Place<'a>) -> Self {
        place.field().map_or(Self::of(ANY), |field| Self {
            place,
            max_items: field.max_items,
            ..Self::of(field.kinds)
        })
    }

    fn list(items: Self, max_items: Option<u64>, is_written: bool) -> Self {
        Self { items: Some(items.into()), max_items, is_written, ..Self::of(LIST) }
    }

    fn item(&self) -> Self {
        self.items
            .as_deref()
            .cloned()
            .unwrap_or_else(|| Self::at(self.place.follow(|field| field.items)))
    }

    fn term<'b>(&'b self, node: &'b Node) -> Term<'b> {
        let Self { kinds, place, .. } = if self.kinds == LIST { self.item() } else { self.clone() };
        Term { node, kinds, place }
    }

    /// Returns the type of a value that is either `self` or `other`, or their concatenation.
    fn union(&self, other: &Self, kinds: Kinds) -> Self {
        let max_items =
            self.max_items.zip(other.max_items).map(|(one, other)| one.saturating_add(other));
        let typed =
            [(self, other), (other, self)].into_iter().find(|pair| pair.1.max_items == Some(0));
        let items = typed
            .map_or_else(|| Self::of(self.item().kinds | other.item().kinds), |pair| pair.0.item());
        Self { kinds, ..Self::list(items, max_items, self.is_written && other.is_written) }
    }

    fn name(&self) -> String {
        let names = [
            "true or false",
            "a number",
            "text",
            "a date or time",
            "a duration",
            "a list",
            "an object",
        ];
        let name = |kinds: Kinds| {
            (0..7).filter(|bit| kinds >> bit & 1 == 1).map(|bit| names[bit]).collect::<Vec<_>>()
        };
        match (self.kinds, self.item().kinds) {
            (ANY, _) => "any value".into(),
            (LIST, items @ ..ANY) => format!("a list (each item {})", name(items).join(" or ")),
            (kinds, _) => name(kinds).join(" or "),
        }
    }
}

pub struct Findings {
    pub uses: Uses,
    pub cost: Cost,
    pub ambiguity: Option<CompileError>,
    pub adds_months_to_time: bool,
}

pub fn check(source: &str, root: &Node, shape: &Shape, refs: &[Reference]) -> Compiled<Findings> {
    let mut checker = Checker {
        source,
        record: Place::root(shape),
        refs,
        loops: vec![(Type::of(ANY), 1)],
        uses: Uses::default(),
        cost: Cost::default(),
        ambiguities: Finder::default(),
        offsets: OffsetFinder::default(),
    };

    let result = checker.check(root, root)?;
    checker.require(root, &result, BOOL)?;
    Ok(Findings {
        uses: checker.uses,
        cost: checker.cost,
        ambiguity: checker.ambiguities.finish(source),
        adds_months_to_time: checker.offsets.is_found,
    })
}

struct Checker<'a> {
    source: &'a str,
    record: Place<'a>,
    refs: &'a [Reference<'a>],
    /// For each level, the type of the loop's variable, and an upper bound on the items that the
    /// variable's passes do not count yet. Level 0 is outside all loops.
    loops: Vec<(Type<'a>, u64)>,
    uses: Uses,
    cost: Cost,
    ambiguities: Finder,
    offsets: OffsetFinder,
}

impl<'a> Checker<'a> {
    fn require(&self, node: &Node, found: &Type, kinds: Kinds) -> Compiled<()> {
        let reason =
            || format!("wrong type: expected {}, found {}", Type::of(kinds).name(), found.name());
        if found.kinds & kinds != 0 { Ok(()) } else { refuse(self.source, node.at, reason()) }
    }

    /// Checks a node and its arguments, adds their cost, and returns the node's type.
    fn check(&mut self, node: &Node, parent: &Node) -> Compiled<Type<'a>> {
        self.note_use(node, parent)?;

        let mut arguments = Vec::new();
        let mut passes = self.loops[node.level()].0.passes;
        let loops = self.loops.len();
        for argument in &node.arguments {
            let found = self.check(argument, node)?;
            let is_range = matches!(node.op, Op::Loop(_)) && arguments.is_empty();
            let is_traversed = match node.op {
                Op::Call(In) => {
                    arguments.len() == 1 && found.kinds & LIST != 0 && argument.literal().is_none()
                }
                Op::Call(Add) | Op::Conditional => found.kinds == LIST,
                _ => is_range,
            };
            passes = passes.max(if is_traversed {
                self.traverse(node, argument, &found)?
            } else {
                found.passes
            });

            if is_range {
                self.require(argument, &found, LIST | MAP)?;
                let item = if found.kinds == MAP && !found.is_written {
                    Type::of(TEXT)
                } else {
                    found.item()
                };
                let uncounted =
                    if found.is_written { 1 } else { found.max_items.unwrap_or(u64::MAX) };
                self.loops.push((Type { passes, ..item }, uncounted));
            }
            arguments.push(found);
        }
        self.loops.truncate(loops);

        let result = self.result(node, &arguments)?;
        if result.kinds == 0 {
            let reason = "the schema is too complex to find this type; simplify it, and write $ref \
                          as #/$defs/NAME";
            return refuse(self.source, node.at, reason);
        }

        let operands: Vec<_> =
            arguments.iter().zip(&node.arguments).map(|(found, part)| found.term(part)).collect();
        self.ambiguities.visit(Term { node, kinds: result.kinds, place: result.place }, &operands);
        self.offsets.visit(result.term(node));
        self.charge(node, &arguments, &result, passes);
        Ok(Type {
            passes: if result.kinds & (LIST | MAP) != 0 { passes } else { Passes::ONE },
            ..result
        })
    }

    /// Records which inputs a node reads, and refuses a misplaced `refs` or `now`.
    fn note_use(&mut self, node: &Node, parent: &Node) -> Compiled<()> {
        let key = parent
            .arguments
            .get(1)
            .and_then(Node::text)
            .filter(|_| matches!(parent.op, Op::Call(Index | Has)));
        match (&node.op, key) {
            (Op::Record | Op::OldRecord, Some(name)) => _ = self.uses.fields.insert(name.into()),
            (Op::Record | Op::OldRecord, None) => self.uses.all_fields = true,
            (Op::Refs, None) => return refuse(self.source, node.at, "expected refs.FIELD"),
            _ => {}
        }
        self.uses.old |= matches!(node.op, Op::OldRecord);
        self.uses.now |= matches!(node.op, Op::Now);

        let is_alone =
            || parent.arguments.iter().filter(|argument| argument.slope() != 0).count() == 1;
        if node.slope() != 0
            && !((matches!(parent.op, Op::Call(Compare(_))) || parent.slope() != 0) && is_alone())
        {
            let reason = "now must be on one side of a comparison, with at most one + or -, as in \
                          now <= self.due";
            return refuse(self.source, node.at, reason);
        }
        Ok(())
    }

    /// The passes of a node that goes through a list. If the list stays the same while loops around
    /// the node advance, either the list or these loops need a bound.
    fn traverse(&self, node: &Node, list: &Node, found: &Type) -> Compiled<Passes> {
        let around = self.loops[list.level() + 1..=node.level()]
            .iter()
            .map(|one| one.1)
            .fold(1, u64::saturating_mul);
        let items = found.max_items.unwrap_or(u64::MAX).min(if found.is_written {
            u64::MAX
        } else {
            around
        });
        let own = self.loops[node.level()].0.passes;
        let passes = own.times(items, found.is_written).max(found.passes);

        let remedy = format_args!(
            "give one of the lists a maxItems of at most {MAX_RULE_PASSES} in this type's schema"
        );
        match passes.most {
            ..=MAX_RULE_PASSES => Ok(passes),
            _ => refuse(
                self.source,
                list.at,
                format!("too high a cost: a loop inside a loop; {remedy}"),
            ),
        }
    }

    /// Adds the cost of one node to the cost of the rule.
    fn charge(&mut self, node: &Node, arguments: &[Type], result: &Type, passes: Passes) {
        let decoding = |kinds: Kinds| match kinds {
            MAP.. => MEMBER_LOOKS + 1,
            LIST.. => ITEM_LOOKS + 1,
            _ => u64::from(kinds & TEXT != 0),
        };
        let read = || {
            node.arguments
                .iter()
                .zip(arguments)
                .filter(|one| one.0.literal().is_none())
                .map(|one| one.1)
        };

        // `reading` is charged for each unit of the records' size.
        let reading = match &node.op {
            Op::Call(Index | Has) if node.arguments[1].text().is_some() => 1,
            Op::Call(Compare(_)) if arguments[0].kinds & arguments[1].kinds >= LIST => {
                2 * MEMBER_LOOKS
            }
            Op::Call(Compare(_)) => decoding(arguments[0].kinds & arguments[1].kinds),
            Op::Call(Subtract | Multiply | Divide | Remainder | Round(_) | Negate | Not | Abs) => 0,
            Op::Call(Add) => 2 * decoding(result.kinds),
            Op::Call(_) | Op::Map => read().map(|argument| decoding(argument.kinds)).sum(),
            Op::Loop(_) => decoding(arguments[0].kinds) + 2,
            Op::Matches(pattern) => 2 * pattern.reads(),
            Op::Record | Op::OldRecord => (result.kinds & MAP == 0).into(),
            _ => 0,
        };

        // Literals and cached results are charged to the node that uses them.
        let used = |one: &Node| match (&one.op, &node.op) {
            (Op::Literal(_), Op::Call(Index | Has)) => 1,
            (Op::Literal(_), _) => 1 + one.span.len() as u64 / 2,
            _ => one.slot.is_some().into(),
        };
        let price = node.price() + node.arguments.iter().map(used).sum::<u64>();
        let kept = if node.slot.is_some() { decoding(result.kinds) } else { 0 };
        self.cost.fixed += price;
        self.cost.add(reading + kept + if node.level() > 0 { price } else { 0 }, passes);
    }

    /// Returns the type of a node's result, given the types of its arguments.
    fn result(&mut self, node: &Node, arguments: &[Type<'a>]) -> Compiled<Type<'a>> {
        let require =
            |index: usize, kinds| self.require(&node.arguments[index], &arguments[index], kinds);
        let written = |kinds, step| {
            let items =
                arguments.iter().step_by(step).map(|item| item.kinds).reduce(|all, one| all | one);
            Type {
                kinds,
                ..Type::list(
                    Type::of(items.unwrap_or(ANY)),
                    Some((arguments.len() / step) as u64),
                    true,
                )
            }
        };

        Ok(match (&node.op, arguments) {
            (Op::Literal(value), _) if value.kinds() != LIST => Type::of(value.kinds()),
            (Op::Literal(_) | Op::List, _) => written(LIST, 1),
            (Op::Map, _) => written(MAP, 2),
            (Op::Record | Op::OldRecord, _) => Type::at(self.record),
            (Op::Refs, _) => Type::of(MAP),
            (Op::Now, _) => Type::of(TIME),
            (Op::Variable(level), _) => self.loops[*level].0.clone(),
            (Op::Logic(_), _) => require(0, BOOL).and(require(1, BOOL)).map(|()| Type::of(BOOL))?,
            (Op::Matches(_), _) => require(0, TEXT).map(|()| Type::of(BOOL))?,
            (Op::Conditional, _) => {
                require(0, BOOL).and(require(2, arguments[1].kinds))?;
                arguments[1].union(&arguments[2], arguments[1].kinds | arguments[2].kinds)
            }
            (Op::Loop(kind @ (Loop::Map | Loop::Filter)), [list, .., last]) => {
                require(1, if *kind == Loop::Map && arguments.len() == 2 { ANY } else { BOOL })?;
                Type::list(
                    if *kind == Loop::Map { last.clone() } else { list.item() },
                    list.max_items,
                    list.is_written,
                )
            }
            (Op::Loop(_), _) => require(1, BOOL).map(|()| Type::of(BOOL))?,
            (Op::Call(function), _) => self.call(node, *function, arguments)?,
        })
    }

    /// Returns the type of a function's result. Refuses the call if the arguments do not fit, which
    /// an empty set of kinds (0) indicates.
    fn call(
        &mut self,
        node: &Node,
        function: Function,
        arguments: &[Type<'a>],
    ) -> Compiled<Type<'a>> {
        let kinds: Vec<_> = arguments.iter().map(|argument| argument.kinds).collect();
        match (
            function.result(&kinds, arguments.last().map_or(ANY, |last| last.item().kinds)),
            function,
        ) {
            (0, _) if arguments.is_empty() => refuse(self.source, node.at, "expected an argument"),
            (0, Index | Has) if kinds[0] == LIST => {
                let hint = "to read each item, write LIST.map(x, x.FIELD).sum() or LIST.all(x, \
                            x.FIELD > 0)";
                refuse(
                    self.source,
                    node.at,
                    format!("wrong type: expected an object, found a list; {hint}"),
                )
            }
            (0, Index | Has) => self.require(node, &arguments[0], MAP).map(|()| Type::of(ANY)),
            (0, _) => {
                let found = arguments.iter().map(Type::name).collect::<Vec<_>>().join(" and ");
                let hint =
                    "; to convert text, give the field a format, or use decimal() or timestamp()";
                let hint = match (kinds.contains(&TEXT), kinds.contains(&TIME)) {
                    (true, _) => hint,
                    _ if function == AddMonths => "; write addMonths(DATE, MONTHS)",
                    (_, true) => {
                        "; write days as duration('30d'), and a date as timestamp('2026-01-31')"
                    }
                    _ => "",
                };
                refuse(
                    self.source,
                    node.at,
                    format!("wrong type: this operation does not take {found}{hint}"),
                )
            }
            (_, Index) => self.member(node, &arguments[0]),
            (_, Has) => self.member(node, &arguments[0]).map(|_| Type::of(BOOL)),
            (LIST, Add) => Ok(arguments[0].union(&arguments[1], LIST)),
            (kinds, _) => Ok(Type::of(kinds)),
        }
    }

    /// Returns the type of the member or item that `node` selects from `owner`.
    fn member(&mut self, node: &Node, owner: &Type<'a>) -> Compiled<Type<'a>> {
        let closed = owner
            .place
            .field()
            .filter(|field| field.other_members.is_none() && !field.members.is_empty());
        match (node.arguments[1].text(), closed) {
            (Some(name), _) if matches!(node.arguments[0].op, Op::Refs) => {
                self.referenced(node, name)
            }
            (Some(name), Some(field)) if !field.members.contains_key(name) => refuse(
                self.source,
                node.at,
                unknown("field", name, field.members.keys().map(String::as_str)),
            ),
            (Some(name), _) => Ok(Type::at(owner.place.member(name))),
            _ if owner.kinds == LIST => Ok(owner.item()),
            _ => Ok(Type::at(
                owner
                    .place
                    .follow(|field| field.other_members.filter(|_| field.members.is_empty())),
            )),
        }
    }

    /// Returns the type of `refs.NAME`, and records that the rule reads this reference.
    fn referenced(&mut self, node: &Node, name: &str) -> Compiled<Type<'a>> {
        let Some(reference) = self.refs.iter().find(|reference| reference.field == name) else {
            return refuse(
                self.source,
                node.at,
                unknown("reference", name, self.refs.iter().map(|one| one.field)),
            );
        };

        self.ambiguities.has_untyped_refs |= reference.shape.is_none();
        self.uses.refs.insert(name.into());
        self.uses.fields.extend([name].into_iter().chain(name.split('.').next()).map(String::from));

        let record =
            Type { kinds: MAP, ..Type::at(reference.shape.map(Place::root).unwrap_or_default()) };
        let field = Type::at(self.record.member(name));
        Ok(match field.kinds {
            LIST => Type::list(record, field.max_items, false),
            kinds if kinds & LIST == 0 && !name.contains('.') => record,
            _ => Type { kinds: LIST | MAP, place: record.place, ..Type::list(record, None, false) },
        })
    }
}
