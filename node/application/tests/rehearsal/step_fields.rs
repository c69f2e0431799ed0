//! The warning that a new record can have the field by which a step chooses its moves.

use super::Folder;

const SHIPMENT: &str = r#"
schema: {properties: {id: {}, sent: {type: integer}, agreed: {type: integer}, status: {}}}
key: [id]
states:
  field: status
  first: [sent]
  posted: [settled]
  steps: [{from: sent, to: settled, fields: [agreed]}]
moves:
  - {when: "!has(self.agreed)", book: stock, asset: X, from: Alder, to: Birch, amount: /sent}
  - {when: has(self.agreed), book: stock, asset: X, from: Alder, to: Birch, amount: /agreed}
"#;

fn test(checks: &str) -> String {
    let folder = Folder::example("empty");
    folder.write("stock.yaml", "decimals: 0\nissue: {organisation: Operator, role: admin}");
    folder.edit("network.yaml", "books: {", "books: {stock: stock.yaml");
    folder.add_type("shipment", &format!("{SHIPMENT}{checks}"));
    folder.test()
}

#[test]
fn field_that_chooses_a_move_gets_a_warning_until_its_advice_is_followed() {
    let printed = test("");
    assert!(printed.contains("whoever creates a record can set it, too"), "{printed}");

    let advice = printed.split('"').nth(1).unwrap();
    assert_eq!(test(&format!("checks: [{{rule: \"{advice}\"}}]")), "");
}
