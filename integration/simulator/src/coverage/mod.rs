//! Counts what was reached. A run in which nearly everything is refused tests nothing.
//!
//! New actions, operations and options are counted without further code. A new [`Feature`] needs a
//! line in `meetings`.

mod cases;
mod judgements;
mod meetings;
mod options;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use minidlt_protocol::{
    genesis::TypeDefinition,
    registry::Book,
    transaction::{Operation, open},
};
use minidlt_sandbox::{Error, Fault, Network, Result};
use serde_json::{Value, json};

use self::{judgements::Judgements, options::CATALOGUE};
pub use self::{
    judgements::{give_up, judge},
    meetings::{Marks, Occasion},
};
use crate::{
    feature::Feature,
    history::{Action, listed},
    model::Model,
};

/// The options that no history uses, each with the reason. One that is used after all is reported,
/// too.
const EXCEPTIONS: &[(&str, &str)] = &[
    ("Book.closed_through", "only the ledger sets it"),
    ("Privacy.accepted", "only the ledger sets it"),
    ("Privacy.converted", "only the ledger sets it"),
];

#[derive(Debug, Clone, Default)]
pub struct Coverage {
    actions: BTreeMap<String, Results>,
    /// Of the transactions that were submitted to a node, or committed.
    operations: BTreeMap<String, Results>,
    options: BTreeMap<&'static str, u64>,
    /// By where they happened.
    cases: BTreeMap<&'static str, BTreeMap<&'static str, u64>>,
    /// The lesser one first.
    pairs: BTreeMap<[Feature; 2], u64>,
    faults: BTreeMap<Fault, u64>,
    judgements: Judgements,
}

#[derive(Debug, Clone, Default)]
struct Results {
    accepted: u64,
    /// By their kind.
    refusals: BTreeMap<String, u64>,
}

fn add<K: Ord>(counts: &mut BTreeMap<K, u64>, more: impl IntoIterator<Item = (K, u64)>) {
    more.into_iter().for_each(|(key, count)| *counts.entry(key).or_default() += count);
}

fn pairs(features: &[Feature]) -> impl Iterator<Item = [Feature; 2]> {
    let with_greater = move |first: Feature| {
        features.iter().filter(move |second| first < **second).map(move |second| [first, *second])
    };
    features.iter().copied().flat_map(with_greater)
}

/// The names of an enum's variant, and of those directly inside it.
fn variants(value: &Value) -> impl Iterator<Item = &str> {
    let nested = std::iter::successors(Some(value), |outer| outer.as_object()?.values().next());
    nested.map_while(|value| {
        Some(value.as_object().filter(|members| members.len() == 1)?.keys().next()?.as_str())
    })
}

fn name_of_action(action: &Action) -> String {
    let value = if let Action::Submit(transaction) = action {
        json!(transaction.request)
    } else {
        json!(action)
    };
    let names = variants(&value).take_while(|name| name.starts_with(char::is_uppercase));
    names.chain(value.as_str()).collect::<Vec<_>>().join(".")
}

/// As in the manual.
fn name_of_operation(operation: &Value) -> String {
    match variants(operation).collect::<Vec<_>>()[..] {
        ["change", kind, ..] => kind.into(),
        [group @ ("contract" | "custody"), kind, ..] => format!("{group}.{kind}"),
        [name, ..] => name.into(),
        [] => operation.to_string(),
    }
}

impl Coverage {
    pub fn count_action(&mut self, action: &Action, result: &Result<()>) {
        self.judgements.merge(Judgements::take_recent());

        let results = self.actions.entry(name_of_action(action)).or_default();
        match result {
            Err(Error::Refusal(objection)) => {
                add(&mut results.refusals, [(objection.kind.clone(), 1)])
            }
            _ => results.accepted += 1,
        }
        let Err(Error::Refusal(objection)) = result else { return };
        for code in cases::REFUSALS {
            if objection.kind == code {
                add(self.cases.entry(code).or_default(), [("in a block", 1)]);
            } else if objection.errors.iter().any(|error| error.code == code) {
                add(self.cases.entry(code).or_default(), [("before a block", 1)]);
            }
        }
    }

    /// For a transaction that has revised the records at these positions.
    pub fn count_cases(&mut self, revised: &[usize], model: &Model) {
        for (case, place) in cases::find(revised, model) {
            add(self.cases.entry(case).or_default(), [(place, 1)]);
        }
    }

    /// Counts an operation that took effect, with the features that [met](Marks::meet) in it.
    pub fn count_commit(&mut self, operation: &Value, features: BTreeSet<Feature>) {
        self.operations.entry(name_of_operation(operation)).or_default().accepted += 1;
        self.count_options::<Operation>(operation);
        add(
            &mut self.pairs,
            pairs(&features.into_iter().collect::<Vec<_>>()).map(|pair| (pair, 1)),
        );
    }

    /// At the end of a history: counts its genesis, its faults, and the transactions that never took
    /// effect.
    pub fn count_rest(&mut self, network: &Network) {
        add(&mut self.faults, network.faults.counts.clone());

        let genesis = network.chain.lineage.founding();
        genesis
            .record_types
            .values()
            .for_each(|definition| self.count_options::<TypeDefinition>(&json!(definition)));
        genesis.books.values().for_each(|book| self.count_options::<Book>(&json!(book)));
        let committed = network.chain.blocks.iter().flat_map(|block| &block.transactions);
        let all = committed
            .map(|transaction| (&transaction.id, &transaction.bytes))
            .chain(&network.submitted);
        for (id, bytes) in
            all.filter(|(id, _)| network.result_of(id).is_err()).collect::<BTreeMap<_, _>>()
        {
            let Ok((_, body)) = open(bytes.as_slice()) else { continue };
            let kind = if network.chain.transaction(id).is_some() {
                "in a block"
            } else {
                "before a block"
            };
            let results =
                self.operations.entry(name_of_operation(&json!(body.operation))).or_default();
            add(&mut results.refusals, [(kind.into(), 1)]);
        }
    }

    fn count_options<T: schemars::JsonSchema>(&mut self, value: &Value) {
        let mut used = BTreeSet::new();
        CATALOGUE.find::<T>(value, &mut used);
        add(&mut self.options, used.into_iter().map(|option| (option, 1)));
    }

    pub fn merge(&mut self, other: Self) {
        for (own, more) in
            [(&mut self.actions, other.actions), (&mut self.operations, other.operations)]
        {
            for (name, results) in more {
                let sum = own.entry(name).or_default();
                sum.accepted += results.accepted;
                add(&mut sum.refusals, results.refusals);
            }
        }
        for (case, places) in other.cases {
            add(self.cases.entry(case).or_default(), places);
        }
        add(&mut self.options, other.options);
        add(&mut self.pairs, other.pairs);
        add(&mut self.faults, other.faults);
        self.judgements.merge(other.judgements);
    }

    /// A sentence for each operation, option or case that was never accepted, and for each
    /// exception that is wrong.
    pub fn gaps(&self) -> Vec<String> {
        let excepted: BTreeSet<_> = EXCEPTIONS.iter().map(|(option, _)| *option).collect();
        let all = CATALOGUE.options.iter().map(String::as_str);
        let unused: BTreeSet<_> = all.filter(|option| !self.options.contains_key(option)).collect();
        let missing = unused
            .difference(&excepted)
            .map(|option| format!("{option} was never accepted: generate it"));
        let unreached = cases::CASES.iter().filter(|(case, _)| !self.cases.contains_key(case));
        missing
            .chain(
                unreached.map(|(case, _)| format!("it never happened that {case}: generate that")),
            )
            .chain(
                excepted
                    .difference(&unused)
                    .map(|option| format!("{option} needs no exception: remove it")),
            )
            .collect()
    }

    /// A sentence for each pair of features that never met. All can, but rare ones take thousands
    /// of seeds.
    pub fn pair_gaps(&self) -> Vec<String> {
        let unmet = pairs(Feature::ALL).filter(|pair| !self.pairs.contains_key(pair));
        unmet.map(|[first, second]| format!("{first:?} never met {second:?}")).collect()
    }

    fn write_pairs(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Accepted transactions in which two features met")?;
        for feature in Feature::ALL {
            let partners = self.pairs.iter().filter(|([first, _], _)| first == feature);
            let partners =
                listed(partners.map(|([_, second], count)| format!("{second:?} {count}")));
            if !partners.is_empty() {
                writeln!(f, "  {feature:?}: {partners}")?;
            }
        }
        Ok(())
    }
}

impl fmt::Display for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let refused: u64 = self.refusals.values().sum();
        let mut kinds: Vec<_> = self.refusals.iter().collect();
        kinds.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        let kinds = listed(kinds.iter().map(|(kind, count)| format!("{kind} {count}")));
        write!(f, "{:>8} {refused:>8}  {kinds}", self.accepted)
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (title, table) in
            [("Action", &self.actions), ("Operation of the ledger", &self.operations)]
        {
            writeln!(f, "{title:<28}accepted  refused")?;
            table.iter().try_for_each(|(name, results)| writeln!(f, "  {name:<26}{results}"))?;
        }
        let mut rarest: Vec<_> = self.options.iter().collect();
        rarest.sort_by_key(|(_, count)| **count);
        let rarest =
            listed(rarest.iter().take(30).map(|(option, count)| format!("{option} {count}")));
        writeln!(
            f,
            "{} of {} options were accepted. The rarest: {rarest}",
            self.options.len(),
            CATALOGUE.options.len()
        )?;
        EXCEPTIONS
            .iter()
            .try_for_each(|(option, reason)| writeln!(f, "  Never {option}: {reason}"))?;
        writeln!(f, "Cases in books")?;
        for (case, places) in &self.cases {
            writeln!(
                f,
                "  {case:<26}{}",
                listed(places.iter().map(|(place, count)| format!("{place} {count}")))
            )?;
        }
        let faults = self.faults.iter().map(|(fault, count)| format!("{fault:?} {count}"));
        writeln!(f, "Faults of messages and nodes: {}", listed(faults))?;
        self.write_pairs(f)?;
        self.judgements.fmt(f)
    }
}
