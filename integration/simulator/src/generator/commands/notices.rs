//! Public records without a key.

use minidlt_protocol::{registry::Registry, types::Name};
use serde_json::json;

use super::{Generator, admin, change};
use crate::{history::Command, model::Org};

const TYPE: &str = "bulletin";

impl Generator {
    pub(super) fn notice_command(&mut self, founder: Org, registry: &Registry) -> Option<Command> {
        if !registry.record_types.contains_key(&TYPE.parse::<Name>().ok()?) || self.chance(12) {
            return Some(self.notice_type(founder));
        }
        let count = self.random.u32(1..=2);
        let contents = (0..count)
            .map(|_| json!({"to": self.one_of(Org::FOUNDERS), "amount": self.random.i32(-6..97)}));
        let mut record = json!({"contents": contents.into_iter().collect::<Vec<_>>()});
        record["type"] = json!(self.chance(85).then_some(TYPE));
        let record = self.with_options(record, json!({"documents": ["$document scan.pdf"]}), 40);
        Some(Command::new(self.person(founder), json!({"record": record})))
    }

    fn notice_type(&mut self, founder: Org) -> Command {
        let two_people = json!({"organisation_in": "/to", "role": "submitter", "count": 2});
        let policies =
            [two_people, json!({"organisation_in": "/to", "role": "peer"}), self.founders_policy()];
        let properties =
            json!({"to": {"type": "string"}, "amount": {"type": "integer", "minimum": 0}});
        let content = json!({
            "name": TYPE,
            "revision": self.revision_of("record-type", TYPE),
            "schema": {"type": "object", "properties": properties},
            "policy": self.one_of(policies),
            "standing": self.chance(10).then_some("suspended"),
        });
        let check = json!({"rule": "self.amount <= 90", "message": "too much", "field": "amount"});
        change(
            admin(founder),
            "set_record_type",
            self.with_options(content, json!({"tally": true, "checks": [check]}), 60),
        )
    }
}
