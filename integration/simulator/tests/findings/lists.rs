//! What members' lists say in the same market, while Bank withholds contents.

use minidlt_sandbox::Result;
use minidlt_simulator::model::Org;
use serde_json::{Value, json};

use super::{Market, deposit};

impl Market {
    fn deposits(&self, member: Org, query: &str) -> Result<Value> {
        self.0.world.read(member, &format!("/v1/records/deposit?{query}"))
    }

    /// Depot is the other holder of each deposit, so it is stopped.
    fn withhold(&mut self) {
        self.perform(json!({"Stop": "Depot"}));
        self.perform(json!({"Custody": {"Withhold": {"node": "Bank", "withholds": true}}}));
    }
}

#[test]
fn stranger_cannot_make_the_lists_of_a_reader_fail() {
    let mut market = Market::new(&["Bank"]);
    market.commit("Bank", deposit("D1", "Bank"));
    market.perform(json!({"Stop": "Mill"}));
    market.commit("Bank", deposit("D2", "Bank"));
    market.withhold();
    market.perform(json!({"Start": "Mill"}));

    let page = market.deposits(Org::Mill, "").unwrap();
    assert_eq!(page["records"].as_array().unwrap().len(), 1, "{page}");
    assert!(page["gaps"].is_null() && page["undelivered"]["missing"] == 1, "{page}");
}

#[test]
fn list_of_a_holder_is_refused_until_its_loss_is_written_off() {
    let mut market = Market::new(&["Bank"]);
    market.commit("Bank", deposit("D1", "Farm"));
    market.withhold();
    market.perform(json!({"Stop": "Mill"}));
    market.perform(json!({"Wipe": "Farm"}));

    let refusal = market.deposits(Org::Farm, "").unwrap_err().to_string();
    assert!(refusal.contains("lacks 1 private record"), "{refusal}");
    assert_eq!(market.deposits(Org::Farm, "partial=true").unwrap()["gaps"]["missing"], 1);

    market.perform(json!({"Custody": {"WriteOff": "Farm"}}));
    assert_eq!(market.deposits(Org::Farm, "").unwrap()["gaps"]["written_off"], 1);
}
