//! Finds where the control-flow paths of a function meet.
//!
//! A compiler keeps each local in values that are written once (static single assignment). Where
//! paths meet that may bring different values, it creates a new value, and each path passes its own
//! one. So a local that is set costs something at each meeting point around it. In most functions,
//! this is nothing; in a function made for it, it is almost everything. [`super::frame`] and
//! [`super::work`] count these values.

use wasmparser::{BlockType, Operator};

use super::signature::Signature;

/// A place where paths can meet: the end of a block, or the beginning of a loop.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct JoinPoint {
    pub is_loop: bool,
    /// The number of paths that lead there. A branch table counts once for each of its targets
    /// there.
    pub paths: u64,
    /// Most values that differ between these paths: the locals set within, the results, and the
    /// fuel.
    pub values: u64,
    /// The number of locals that are read or set within.
    pub touched: u64,
    /// The number of results or, for a loop, of parameters.
    pub operands: u64,
}

/// A `block`, `loop` or `if` that has not ended yet.
struct Open {
    is_loop: bool,
    /// A reachable `if` that has no `else` so far.
    may_skip: bool,
    /// The number of results or, for a loop, of parameters.
    operands: u64,
    paths: u64,
}

pub struct Paths {
    open: Vec<Open>,
    /// How many of the open blocks are loops.
    loops: u32,
    /// Two bit sets for each open block, in words of 64 bits: the locals that are set in it, and
    /// those that are read or set.
    locals: Vec<u64>,
    words: usize,
}

impl Paths {
    /// Starts a function with this many locals, parameters included, and results.
    pub fn new(locals: u32, results: usize) -> Self {
        let mut paths =
            Self { open: vec![], loops: 0, locals: vec![], words: locals.div_ceil(64) as usize };
        paths.enter(false, false, results);
        paths
    }

    fn enter(&mut self, is_loop: bool, may_skip: bool, operands: usize) {
        self.open.push(Open { is_loop, may_skip, operands: operands as u64, paths: 0 });
        self.loops += u32::from(is_loop);
        self.locals.resize(self.locals.len() + 2 * self.words, 0);
    }

    fn touch(&mut self, local: u32, is_set: bool) {
        let word = local as usize / 64;
        let bit = 1 << (local % 64);
        let touched = self.locals.len().checked_sub(self.words);
        let sets = touched.and_then(|at| at.checked_sub(self.words)).filter(|_| is_set);
        for at in [touched, sets].into_iter().flatten() {
            if let Some(word) = self.locals.get_mut(at + word) {
                *word |= bit;
            }
        }
    }

    fn lead(&mut self, depth: u32) {
        let at = self.open.len().checked_sub(1 + depth as usize);
        if let Some(open) = at.and_then(|at| self.open.get_mut(at)) {
            open.paths += 1;
        }
    }

    /// The current nesting of loops.
    pub fn loops(&self) -> u32 {
        self.loops
    }

    /// Follows an instruction. `is_reachable` tells whether the code before it can be reached.
    /// Returns the meeting point that the instruction completes.
    pub fn follow(
        &mut self,
        operator: &Operator<'_>,
        is_reachable: bool,
        typed: &impl Fn(u32) -> Signature,
    ) -> Option<JoinPoint> {
        let of = |block: &BlockType| match block {
            BlockType::Empty => Signature::default(),
            BlockType::Type(_) => Signature { results: 1, ..Signature::default() },
            BlockType::FuncType(of) => typed(*of),
        };
        match operator {
            Operator::LocalGet { local_index } => self.touch(*local_index, false),
            Operator::LocalSet { local_index } | Operator::LocalTee { local_index } => {
                self.touch(*local_index, true)
            }
            Operator::Block { blockty } => self.enter(false, false, of(blockty).results),
            Operator::Loop { blockty } => self.enter(true, false, of(blockty).params),
            Operator::If { blockty } => self.enter(false, is_reachable, of(blockty).results),
            Operator::Else => {
                if is_reachable {
                    self.lead(0);
                }
                if let Some(open) = self.open.last_mut() {
                    open.may_skip = false;
                }
            }
            Operator::End => return self.leave(is_reachable),
            _ if !is_reachable => {}
            Operator::Br { relative_depth } | Operator::BrIf { relative_depth } => {
                self.lead(*relative_depth)
            }
            Operator::BrTable { targets } => {
                targets
                    .targets()
                    .flatten()
                    .chain([targets.default()])
                    .for_each(|depth| self.lead(depth));
            }
            Operator::Return => self.lead(self.open.len().saturating_sub(1) as u32),
            _ => {}
        }
        None
    }

    fn leave(&mut self, is_reachable: bool) -> Option<JoinPoint> {
        let Open { is_loop, may_skip, operands, mut paths } = self.open.pop()?;
        self.loops -= u32::from(is_loop);
        paths += if is_loop { 1 } else { u64::from(is_reachable) + u64::from(may_skip) };
        let inner = self.locals.split_off(self.locals.len().saturating_sub(2 * self.words));
        let outer = self.locals.len().saturating_sub(inner.len());
        self.locals.iter_mut().skip(outer).zip(&inner).for_each(|(outer, inner)| *outer |= inner);
        let count =
            |words: &[u64]| words.iter().map(|word| u64::from(word.count_ones())).sum::<u64>();
        let (set, touched) = inner.split_at(self.words);
        let values = if paths > 1 { 1 + operands + count(set) } else { 0 };
        Some(JoinPoint { is_loop, paths, values, touched: count(touched), operands })
    }
}

#[cfg(test)]
mod tests {
    use wasmparser::{Parser, Payload};

    use super::*;

    /// The meeting points in a function with three locals and one result.
    fn meetings(body: &str) -> Vec<JoinPoint> {
        let module =
            wat::parse_str(format!("(module (func (param i32 i32 i32) (result i32) {body}))"))
                .unwrap();
        let mut paths = Paths::new(3, 1);
        let mut all = Vec::new();
        for payload in Parser::new(0).parse_all(&module) {
            if let Payload::CodeSectionEntry(body) = payload.unwrap() {
                for operator in body.get_operators_reader().unwrap() {
                    all.extend(paths.follow(&operator.unwrap(), true, &|_| Signature::default()));
                }
            }
        }
        all
    }

    #[test]
    fn locals_that_are_set_count_where_paths_meet() {
        let plain = JoinPoint { paths: 1, ..JoinPoint::default() };
        // The end of the function, which has one result.
        let end = JoinPoint { operands: 1, ..plain };
        assert_eq!(meetings("local.get 0"), [JoinPoint { touched: 1, ..end }]);
        let set = "i32.const 1 local.set 1 local.get 2 drop";
        let within = JoinPoint { touched: 2, ..plain };
        let end = JoinPoint { touched: 3, ..end };
        assert_eq!(meetings(&format!("block {set} end local.get 0")), [within, end]);
        let met = JoinPoint { paths: 2, values: 2, ..within };
        assert_eq!(meetings(&format!("local.get 0 if {set} end local.get 0"))[0], met);
        assert_eq!(meetings(&format!("local.get 0 if {set} else end local.get 0"))[0], met);
        let looped = JoinPoint { is_loop: true, touched: 3, ..met };
        assert_eq!(
            meetings(&format!("loop {set} local.get 0 br_if 0 end local.get 0")),
            [looped, end]
        );
        assert_eq!(
            meetings(&format!("loop {set} end local.get 0"))[0],
            JoinPoint { is_loop: true, ..within }
        );
        let table = format!("block block local.get 0 br_table 0 1 1 0 end {set} end local.get 0");
        let first = JoinPoint { paths: 3, values: 1, touched: 1, ..plain };
        assert_eq!(meetings(&table)[..2], [first, JoinPoint { paths: 3, touched: 3, ..met }]);
        let ended =
            meetings("local.get 0 if i32.const 1 local.set 0 i32.const 1 return end local.get 0");
        assert_eq!(ended[1], JoinPoint { paths: 2, values: 3, touched: 1, ..end });
    }
}
