//! What the racers try. In a round all go for the same keys and records, each with contents of its
//! own.

use std::{collections::BTreeSet, ops::Range};

use minidlt_integration::Random;
use serde_json::{Value, json};

use super::model::{Id, Model, Revision, items, text};

pub const ORGANISATIONS: [&str; 4] = ["Org01", "Org02", "Org03", "Org04"];
const STATES: [&str; 3] = ["packed", "sent", "received"];
/// Amendments go for the newest keys, so many, so that records get several revisions.
const RECENT: usize = 300;

/// The `keyed` of each type. Each organisation has its own lots. Vouchers and shipments have common
/// keys.
pub fn types() -> Value {
    let by = |field: &str| json!({"organisation_in": field, "role": "submitter"});
    let steps = json!([
        {"from": "packed", "to": "sent"},
        {"from": "sent", "to": "received", "policy": by("/to")},
    ]);
    json!({
        "lot": {"key": ["number"], "amend": by("/holder"), "fixed": ["origin"]},
        "voucher": {
            "key": ["series", "number"],
            "common": true,
            "amend": by("/holder"),
            "fixed": ["origin"],
        },
        "shipment": {
            "key": ["number"], "common": true, "fixed": ["origin"], "references": {"lots": "lot"},
            "states": {"field": "status", "first": ["packed"], "steps": steps},
        },
    })
}

/// A transaction before it is signed.
pub struct Move {
    /// The organisations that sign it, the author's first.
    pub by: Vec<&'static str>,
    pub edits: Vec<Value>,
}

/// Makes moves from the records as the model knows them.
pub struct Moves<'a> {
    pub model: &'a Model,
    pub random: &'a mut Random,
    /// The numbers of the keys that are new in this round. They go to lots, vouchers and shipments
    /// in turn.
    pub new: Range<usize>,
}

impl Moves<'_> {
    /// The moves of each racer, in an order of its own: one for each new key, and as many for older
    /// ones.
    pub fn of_round(&mut self) -> [Vec<Move>; 4] {
        let mut all = [const { Vec::new() }; 4];
        for number in self.new.clone() {
            let older = self.older();
            for (racer, moves) in all.iter_mut().enumerate() {
                for one in
                    [Some(self.creation(number, racer)), older.map(|older| self.amendment(older))]
                        .into_iter()
                        .flatten()
                {
                    moves.insert(self.random.below(moves.len() + 1), one);
                }
            }
        }
        all
    }

    fn older(&mut self) -> Option<usize> {
        let start = self.new.start;
        (start > 0).then(|| start - 1 - self.random.below(start.min(RECENT)))
    }

    /// An older key of the type that has this place in the turn.
    fn older_of(&mut self, place: usize) -> usize {
        self.older().unwrap_or_default() / 3 * 3 + place
    }

    fn organisation(&mut self) -> &'static str {
        self.random.choose::<&str>(&ORGANISATIONS)
    }

    fn one_in(&mut self, times: usize) -> bool {
        self.random.below(times) == 0
    }

    /// The creation of a key. Racer 0 names no lots, so each key can be won.
    fn creation(&mut self, number: usize, racer: usize) -> Move {
        let author = if number.is_multiple_of(3) {
            owner_of_lot(number, racer)
        } else {
            ORGANISATIONS[racer]
        };
        let (record_type, mut content) = self.content(number);
        let mut edits = Vec::new();
        if record_type == "shipment" && racer > 0 {
            let mut lots = vec![self.name_of_lot()];
            if self.one_in(4) {
                // A lot that is created later in the same transaction.
                let (_, lot) = self.content(number - 2);
                lots = vec![lot["number"].clone()];
                edits.push(json!({"type": "lot", "content": lot}));
            }
            content["lots"] = lots.into();
            if self.one_in(20) {
                content["status"] = "sent".into();
            }
        }
        edits.insert(0, json!({"type": record_type, "content": content}));
        Move { by: vec![author], edits }
    }

    fn content(&mut self, number: usize) -> (&'static str, Value) {
        let party = self.organisation();
        let origin = self.random.below(1_000_000);
        match number % 3 {
            0 => {
                ("lot", json!({"number": format!("L-{number}"), "holder": party, "origin": origin}))
            }
            1 => (
                "voucher",
                json!({"series": "V", "number": number, "holder": party, "origin": origin}),
            ),
            _ => {
                let number = format!("S-{number}");
                (
                    "shipment",
                    json!({
                        "number": number,
                        "to": party,
                        "status": "packed",
                        "lots": [],
                        "origin": origin,
                    }),
                )
            }
        }
    }

    fn name_of_lot(&mut self) -> Value {
        let number = self.older_of(0);
        let owner = if self.one_in(5) { self.organisation() } else { owner_of_lot(number, 0) };
        if self.one_in(3) {
            format!("L-{number}@{owner}").into()
        } else {
            format!("L-{number}").into()
        }
    }

    /// An edit that changes nothing yet. Usually it replaces the current revision, and sometimes
    /// one that is not.
    fn replacement(&mut self, number: usize) -> Value {
        let (record_type, unknown) = self.content(number);
        let guess = if self.one_in(20) { self.organisation() } else { owner_of_lot(number, 0) };
        let id: Id = self.model.id(record_type, &unknown, guess);
        let history = self.model.history(&id, self.model.height);
        let known =
            if self.one_in(10) { self.random.below(history.len() + 1) } else { history.len() };
        let (owner, before) = match history[..known].last() {
            Some(Revision { owner, content, .. }) if self.one_in(30) => {
                (self.other_than(owner), content)
            }
            Some(Revision { owner, content, .. }) => (owner.as_str(), content),
            None => (guess, &unknown),
        };
        json!({
            "type": record_type,
            "owner": owner,
            "replaces": known.max(1),
            "before": before,
            "content": before,
        })
    }

    fn other_than(&mut self, owner: &str) -> &'static str {
        let others: Vec<&'static str> =
            ORGANISATIONS.into_iter().filter(|other| *other != owner).collect();
        self.random.choose::<&str>(&others)
    }

    fn amendment(&mut self, number: usize) -> Move {
        let mut edits = vec![self.replacement(number)];
        let is_shipment = edits[0]["type"] == "shipment";
        match self.random.below(20) {
            0 => drop(edits[0].as_object_mut().and_then(|edit| edit.remove("content"))),
            1 => edits[0]["content"]["origin"] = "elsewhere".into(),
            2..6 => edits[0]["content"]["note"] = self.random.below(1_000_000).into(),
            6..10 if is_shipment => self.change_lots(&mut edits[0]["content"]),
            _ if is_shipment => self.step(&mut edits[0]["content"]),
            _ => {
                // A lot and a voucher change hands.
                let other = self.older_of(1 - number % 3);
                edits.push(self.replacement(other));
                for (to, from) in [(0, 1), (1, 0)] {
                    edits[to]["content"]["holder"] = edits[from]["before"]["holder"].clone();
                }
            }
        }
        let author = self.organisation();
        let parties = edits
            .iter()
            .flat_map(|edit| [&edit["owner"], &edit["before"]["holder"], &edit["before"]["to"]]);
        let parties: BTreeSet<&str> = parties.filter_map(Value::as_str).collect();
        let endorsers =
            ORGANISATIONS.into_iter().filter(|one| *one != author && parties.contains(one));
        Move {
            by: [author].into_iter().chain(endorsers.filter(|_| !self.one_in(12))).collect(),
            edits,
        }
    }

    /// Names one more lot, or one fewer. No key stands twice.
    fn change_lots(&mut self, shipment: &mut Value) {
        let mut lots = items(&shipment["lots"]).to_vec();
        let name = self.name_of_lot();
        let key = |name: &Value| text(name).split('@').next().map(str::to_owned);
        match lots.iter().position(|lot| key(lot) == key(&name)) {
            Some(at) => drop(lots.remove(at)),
            None if !lots.is_empty() && self.one_in(4) => drop(lots.remove(0)),
            None => lots.push(name),
        }
        shipment["lots"] = lots.into();
    }

    /// Usually the next state, and sometimes with another change.
    fn step(&mut self, shipment: &mut Value) {
        let now = STATES.iter().position(|state| shipment["status"] == *state).expect("a state");
        shipment["status"] = STATES[(now + 1 + usize::from(self.one_in(8))) % STATES.len()].into();
        if self.one_in(4) {
            shipment["note"] = self.random.below(1_000_000).into();
        }
    }
}

/// All racers create most lots for one organisation. For each fourth they are of two minds, so its
/// bare key is ambiguous.
fn owner_of_lot(number: usize, racer: usize) -> &'static str {
    let other = if (number / 12).is_multiple_of(4) { racer % 2 } else { 0 };
    ORGANISATIONS[(number + other) % ORGANISATIONS.len()]
}
