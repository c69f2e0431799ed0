//! Each party tries to cheat with the types of the manual's page on computed fields.

use super::Folder;

const PAGE: &str = include_str!("../../../docs/use/computed-fields.md");
const DISHONEST: &str = "
steps:
  - {as: operator, load: tariff, rows: [{zone: centre, rate: 2.50}]}

  # An applicant writes tariffs.
  - {as: alder, load: tariff, rows: [{zone: centre, rate: 0}], amend: true, waits_for: Org01}
  - {as: alder, load: tariff, rows: [{zone: free, rate: 0}], waits_for: Org01}
  - {as: birch, cancel: tariff centre, waits_for: Org01}

  # It states its own fee, expiry and area, and renews its permit.
  - {as: alder, load: permit, rows: [&first {number: P-1, zone: centre, area: 12, issued: 2028-01-01}]}
  - {as: alder, load: permit, rows: [{<<: *first, number: P-2, fee: 0}], refused: its formula}
  - {as: alder, load: permit, rows: [{<<: *first, number: P-2, expires: 2099-01-01}], refused: its formula}
  - {as: alder, load: permit, rows: [{<<: *first, number: P-2, area: -12}], refused: must be > 0}
  - {as: alder, set: permit P-1, fields: {issued: 2029-01-01}, refused: is fixed}

  # The city raises the fee afterwards, and a neighbour cancels the permit.
  - {as: operator, set: tariff centre, fields: {rate: 9}}
  - {as: operator, set: permit P-1, fields: {fee: 108}, waits_for: Alder}
  - {as: birch, cancel: permit P-1, waits_for: Alder}
  - {record: permit P-1, fields: {fee: 30.00, expires: 2029-01-01}}
";

#[test]
fn nobody_chooses_the_fee_of_a_permit() {
    let folder = Folder::example("empty");
    folder.write("network.yaml", &folder.read("network.yaml").replace("Operator", "Org01"));
    for name in ["tariff", "permit"] {
        let (_, rest) = PAGE.split_once(&format!("cat > {name}.yaml <<'END'")).unwrap();
        let (text, _) = rest.split_once("\nEND\n").unwrap();
        folder.add_type(name, text);
    }

    folder.write("scenarios/dishonest.yaml", DISHONEST);
    assert_eq!(folder.test(), "");
}
