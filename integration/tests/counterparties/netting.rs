//! Rings of debts in a private book. Nobody has funds.

use minidlt_protocol::{
    bookkeeping::WaitingGroups,
    books::{BalanceId, BookTable},
    keyed::Moment,
};
use minidlt_sandbox::Client;
use serde_json::{Value, json};

use super::{Example, name, yaml};

const TYPES: &str = "
debt:
  schema: {type: object}
  tally: true
  keyed:
    key: [id]
    common: true
    private: &private {holders: [Depository, /from, /to], readers: [Regulator]}
    moves: [{book: cash, asset: USD, from: /from, to: /to, amount: /amount}]
    states: &states
      field: status
      first: [open, settled]
      posted: [settled]
      steps: [{from: open, to: settled, policy: {organisation: Depository, role: submitter}}]
lot:
  schema: {type: object}
  tally: true
  keyed:
    key: [id]
    common: true
    private: *private
    references: {input: lot}
    moves: [{book: goods, to: /to, amount: '5'}, {book: goods, each: /uses, asset: /input, from: /to, amount: /used}]
    states: *states
";
const RING: [&str; 3] = ["A Baltic Fjord 70", "B Fjord Harbour 70", "C Harbour Baltic 70"];

pub(super) fn clearing(debts: &[&str]) -> Example {
    let mut example = Example::changed("securities", |genesis| {
        genesis["record_types"] = yaml(TYPES);
        genesis["books"]["goods"] = yaml("{decimals: 0, keeper: Depository, assets: lot}");
    });
    for words in debts {
        let (signers, edit) = debt(words, "open");
        example.accepts(&signers, &edit);
    }
    example
}

/// The signers and the edit for `ID FROM TO AMOUNT`.
fn debt(words: &str, status: &str) -> (String, String) {
    let [id, from, to, amount] = words.split(' ').collect::<Vec<_>>()[..] else {
        panic!("{words}")
    };
    let edit =
        format!("debt {{id: {id}, from: {from}, to: {to}, amount: {amount}, status: {status}}}");
    (format!("{from} {to}"), edit)
}

fn step(record_type: &str, id: &str) -> (String, String) {
    ("Depository".into(), format!("{record_type} {{id: {id}, status: settled}}"))
}

impl Example {
    /// Whether each takes effect if all wait for the same decision, without labels.
    fn decide_together<const N: usize>(&mut self, edits: [(String, String); N]) -> [bool; N] {
        let signed = edits.map(|(signers, edit)| self.sign(&signers, &edit).expect(&edit));
        signed.iter().for_each(|submission| self.network.submit(submission).expect("endorsed"));
        self.network.settle().expect("blocks");
        self.assert_sound_and_empty();
        signed.map(|submission| self.network.result_of(&submission.id).is_ok())
    }

    fn run_steps(&mut self, killed_after: Option<usize>) -> Option<Value> {
        let user = self.users("Depository").remove(0);
        let mut client = Client::new(&mut self.network, user);
        client.killed_after = killed_after;
        client.run(&json!({"step": {"state": "settled"}}), json!({"type": "debt"}), &json!([])).ok()
    }

    fn assert_sound_and_empty(&self) {
        assert_eq!(self.network.mempool.undecided().count(), 0);
        for (organisation, node) in &self.network.nodes {
            node.bookkeeping(&self.network.chain, |books| {
                assert_eq!(
                    books.audit(&name("cash")).expect("an audit").difference,
                    None,
                    "{organisation}"
                );
                let own = BalanceId::new(&name("cash"), organisation.as_str(), "USD");
                assert_eq!(
                    BookTable::at(books.books, Moment::LATEST).balance(&own).expect("read"),
                    Default::default()
                );
            });
        }
    }

    /// How many transactions the keeper holds back, so many seconds from now.
    fn held(&self, groups: &mut WaitingGroups, seconds: u64) -> usize {
        let waiting = || self.network.mempool.undecided().map(|shared| &***shared);
        let now = self.network.now.plus_millis(1_000 * seconds);
        let keeper = &self.network.nodes[&name("Depository")];
        keeper
            .bookkeeping(&self.network.chain, |books| groups.update(waiting(), books, now))
            .expect("labels");
        waiting().filter(|transaction| groups.is_held(&transaction.id)).count()
    }
}

#[test]
fn ring_settles_and_other_debts_do_not() {
    let debts = [&RING[..], &["X Baltic Fjord 900", "Y Fjord Larkspur 1"]].concat();
    let mut example = clearing(&debts);
    let steps = ["X", "A", "B", "Y", "C"].map(|id| step("debt", id));
    assert_eq!(example.clone().decide_together(steps), [false, true, true, false, true]);

    for stepped in [3, 0] {
        let report = example.run_steps(None).expect("a report");
        assert_eq!(report["stepped"], stepped);
        let errors = report["errors"].as_array().expect("errors");
        assert_eq!(errors.len(), 2);
        assert!(errors.iter().all(|error| error["kind"] == "shortfall"), "{report}");
    }
    example.assert_sound_and_empty();
}

#[test]
fn netting_skips_no_other_check() {
    let mut example = clearing(&RING);
    let [a, b, c] = ["A", "B", "C"].map(|id| step("debt", id));
    let twice = [&a, &b, &c, &a, &b, &c].map(Clone::clone);
    assert_eq!(example.clone().decide_together(twice), [true, true, true, false, false, false]);

    let cancellation = ("Baltic Fjord".into(), "cancel debt {id: A}".into());
    assert_eq!(
        example.clone().decide_together([a, b, c, cancellation]),
        [false, false, false, true]
    );

    for (last, nets) in
        [("F Harbour Baltic 5", true), ("D Harbour Baltic 5", false), ("F Harbour Baltic 4", false)]
    {
        let mut ring =
            ["D Baltic Fjord 5", "E Fjord Harbour 5", last].map(|words| debt(words, "settled"));
        ring[2].0 = "Baltic Harbour".into();
        assert_eq!(example.clone().decide_together(ring), [nets; 3], "{last}");
    }

    let with_self_transfer = ["D Baltic Fjord 5", "E Fjord Fjord 5", "F Fjord Baltic 5"];
    assert_eq!(
        example.decide_together(with_self_transfer.map(|words| debt(words, "settled"))),
        [true, false, true]
    );
}

#[test]
fn lots_are_not_made_of_each_other_across_transactions() {
    let mut example = clearing(&[]);
    example.accepts("Baltic", "lot {id: K, to: Baltic, uses: [], status: open}");
    example.accepts("Baltic", "lot {id: L, to: Baltic, input: K, uses: [{used: 1}], status: open}");
    let steps = ["K", "L"].map(|id| step("lot", id));
    assert_eq!(example.clone().decide_together(steps.clone()), [true; 2]);

    example.accepts("Baltic", "lot {id: K, input: L, uses: [{used: 1}]}");
    assert_eq!(example.decide_together(steps), [false; 2]);
}

#[test]
fn keeper_awaits_the_rest_of_a_group_for_a_while_and_nothing_else() {
    let mut example = clearing(&RING);
    let (signers, edit) = debt("X Fjord Baltic 70", "settled");
    let ordinary = example.sign(&signers, &edit).expect("signed");
    example.network.submit(&ordinary).expect("endorsed");
    let groups = &mut WaitingGroups::default();
    example.run_steps(Some(1));
    assert_eq!(example.held(groups, 0), 1);

    // Three labelled transactions wait now, but one repeats another.
    example.run_steps(Some(2));
    assert_eq!([9, 18, 19].map(|seconds| example.held(groups, seconds)), [3, 3, 0]);

    example.run_steps(Some(3));
    assert_eq!(example.held(groups, 20), 0);
    example.network.settle().expect("blocks");
    assert!(
        example.network.result_of(&ordinary.id).is_err(),
        "it has claimed what the ring passes around"
    );
    let report = example.run_steps(None).expect("a report");
    assert_eq!(json!([report["stepped"], report["errors"]]), json!([0, []]));
    example.assert_sound_and_empty();
}

#[test]
fn incomplete_group_is_decided_after_its_wait() {
    let mut example = clearing(&RING);
    example.run_steps(Some(1));
    assert_eq!(example.held(&mut WaitingGroups::default(), 0), 1);

    example.network.settle().expect("blocks");
    example.assert_sound_and_empty();
}

#[test]
fn many_uncovered_payments_of_one_account_do_not_stop_a_ring() {
    let edits: [_; 23] = std::array::from_fn(|number| {
        let uncovered = format!("X{number} Larkspur Meridian 1");
        debt(RING.get(number).copied().unwrap_or(&uncovered), "settled")
    });
    assert_eq!(
        clearing(&[]).decide_together(edits),
        std::array::from_fn(|number| number < RING.len())
    );
}
