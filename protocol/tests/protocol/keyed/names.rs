//! Names that could be read in two ways: those of records, and those of fields.

use minidlt_protocol::keyed::RecordId;
use serde_json::{Value, json};

use super::{
    checks::{change_type, setting},
    consortium::{Consortium, org, signers},
    lot,
};
use crate::common::{ADMINS, name};

#[test]
fn only_an_own_key_gives_a_whole_name_a_second_reading() {
    let mut all = Consortium::new(&[]);
    let lots = vec![lot("anna@Org02", 1), lot("ben@farm.example", 1)];
    assert_eq!(all.food.commit(&signers(&[1]), lots), "ok");
    all.agree(&[1, 2], all.row("7@Org02", json!({})));

    let other_reading = |all: &Consortium, at: usize, of: &str, text: &str| {
        let found = all.view(at, |view| view.other_reading(&name(of), text, &org(at)).unwrap());
        found.as_ref().map(RecordId::name)
    };
    for (of, text) in [("lot", "anna@Org02"), ("order", "7@Org02")] {
        assert_eq!(other_reading(&all, 1, of, text), Some(format!("{text}@Org01")));
        assert_eq!(other_reading(&all, 1, of, &format!("{text}@Org01")), None);
        assert_eq!(other_reading(&all, 2, of, text), None, "nobody can block another's names");
    }
    assert_eq!(other_reading(&all, 1, "lot", "ben@farm.example"), None, "that is no member");

    let cancellation = all.food.cancel("lot", "anna@Org02@Org01");
    assert_eq!(all.food.commit(&signers(&[1]), vec![cancellation]), "ok");
    assert_eq!(other_reading(&all, 1, "lot", "anna@Org02"), None);
}

fn add_holder(set: &mut Value, pointer: &str) {
    let party = json!({"type": "object", "properties": {"name": {"type": "string"}}});
    set["schema"] = json!({"properties": {
        "agent": party,
        "agents": {"type": "array", "items": party},
        "e.mail": {"type": "string"},
    }});
    set["keyed"]["private"]["holders"].as_array_mut().unwrap().push(pointer.into());
}

#[test]
fn new_pointer_that_is_written_as_in_a_query_is_refused_on_arrival() {
    let mut all = Consortium::new(&[]);
    let on_arrival = |all: &Consortium, pointer: &str| {
        let operation = setting(&all.food, "order", |set| add_holder(set, pointer));
        let transaction = all.food.check(&ADMINS, operation).unwrap();
        transaction.check_cost(&all.food.ledger.registry).map_err(|refusal| refusal.to_string())
    };

    for pointer in ["/agent/name", "/agents/0/name", "/e.mail", "/unlisted/name"] {
        assert_eq!(on_arrival(&all, pointer), Ok(()), "{pointer}");
    }
    for pointer in ["/agent.name", "/agents/name"] {
        let refusal = on_arrival(&all, pointer).unwrap_err();
        assert!(refusal.contains(&format!("it has no field at \"{pointer}\"")), "{refusal}");
    }

    // A holder's pointer cannot be removed, so a type that has one must stay changeable.
    change_type(&mut all.food, "order", |set| add_holder(set, "/agent.name"));
    assert_eq!(on_arrival(&all, "/agent/name"), Ok(()));
}
