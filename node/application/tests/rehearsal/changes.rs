//! What a majority's change of one type may do to the records of others.

use super::Folder;

const INVOICE: &str = "
schema: {properties: {id: {}, seller: {}, amount: {type: number}, discount: {type: number}}}
key: [id]
private: {holders: [/seller]}
";
const OFFER: &str = "
schema:
  properties:
    {id: {}, seller: {}, bank: {type: string}, agent: {type: string}, invoice: {type: string},
     amount: {type: number}, memo: {type: number}}
key: [id]
references: {invoice: invoice}
private: {holders: [/seller, /bank]}
computed: {amount: refs.invoice.amount}
";
const SHIPMENT: &str = "
schema: {properties: {id: {type: string}}, additionalProperties: false}
key: [id]
common: true
";
const SALE: &str = "
schema: {properties: {id: {}, shipment: {type: string}, status: {}}}
key: [id]
references: {shipment: shipment}
moves: [{book: cash, asset: EUR, to: Birch, amount: '5'}]
states:
  field: status
  first: [ordered]
  posted: [paid]
  steps: [{from: ordered, to: paid, fields: [shipment]}]
";
const APPLY: &str = "{as: [operator, birch], apply: .";

/// Returns a folder with these types, and the same one as `first/`.
fn second_year(types: &[(&str, &str)]) -> Folder {
    let folder = Folder::example("empty");
    folder.write("cash.yaml", "decimals: 0\nissue: {organisation: Operator, role: admin}");
    folder.edit("network.yaml", "books: {", "books: {cash: cash.yaml");
    for (name, text) in types {
        folder.add_type(name, text);
        folder.write(&format!("first/{name}.yaml"), text);
    }
    for file in ["network.yaml", "cash.yaml"] {
        folder.write(&format!("first/{file}"), &folder.read(file));
    }
    folder
}

fn run(folder: &Folder, steps: &[&str]) -> String {
    let steps = steps.join("\n  - ");
    folder.write("scenarios/second.yaml", &format!("begin_with: first\nsteps:\n  - {steps}"));
    folder.test()
}

fn change_offer(from: &str, to: &str) -> String {
    let folder = second_year(&[("invoice", INVOICE), ("offer", OFFER)]);
    folder.edit("offer.yaml", from, to);
    run(&folder, &[&format!("{APPLY}}}")])
}

#[test]
fn change_cannot_choose_a_holder_or_the_private_record_that_is_read() {
    let state = "states: {field: bank, first: [Birch], steps: [{from: Birch, to: Alder}]}";
    for (filled, field) in [
        ("computed: {bank: \"'Birch'\", ", "bank"),
        ("computed: {bank: self.agent, ", "bank"),
        (&format!("{state}\ncomputed: {{"), "bank"),
        ("computed: {invoice: \"'INV-1'\", ", "invoice"),
    ] {
        let printed = change_offer("computed: {", filled);
        assert!(printed.contains("decides who gets a record"), "{filled}: {printed}");
        assert!(printed.contains(field), "{printed}");
    }
    assert_eq!(change_offer("computed: {", "computed: {agent: \"'Birch'\", "), "");
}

#[test]
fn changed_formula_reads_no_more_of_a_private_record() {
    let formula = "amount: refs.invoice.amount";
    for changed in [
        "amount: refs.invoice.discount",
        "amount: refs.invoice.amount, memo: refs.invoice.amount",
        "amount: '[refs.invoice].map(it, it.discount).sum()'",
    ] {
        let printed = change_offer(formula, changed);
        assert!(printed.contains("would copy more of the private record"), "{changed}: {printed}");
    }
    assert_eq!(change_offer(formula, "amount: refs.invoice.amount * 0.9"), "");
}

/// Pays an old sale with a new shipment, and a new sale with an old one.
fn pay_across_versions(from: &str, to: &str) -> String {
    let folder = second_year(&[("shipment", SHIPMENT), ("sale", SALE)]);
    folder.edit("shipment.yaml", from, to);
    run(
        &folder,
        &[
            "{as: operator, load: sale, rows: [{id: OLD}]}",
            "{as: operator, load: shipment, rows: [{id: EARLY}]}",
            &format!("{APPLY}}}"),
            "{as: operator, load: sale, rows: [{id: NEW}]}",
            "{as: operator, load: shipment, rows: [{id: LATE}]}",
            "{as: operator, step: sale OLD, to: paid, fields: {shipment: LATE}}",
            "{as: operator, step: sale NEW, to: paid, fields: {shipment: EARLY}}",
        ],
    )
}

#[test]
fn link_that_no_check_reads_accepts_a_version_with_a_further_optional_field() {
    assert_eq!(pay_across_versions("{id: ", "{carrier: {type: string}, id: "), "");

    let policy = "policy: {organisation: Operator, role: admin}\ncommon";
    for (from, to) in [("{type: string}", "{}"), ("false", "true"), ("common", policy)] {
        let printed = pay_across_versions(from, to);
        assert!(printed.contains("second.yaml:8: operator: expected success"), "{to}: {printed}");
    }
}

#[test]
fn key_of_a_type_with_moves_is_read_as_before() {
    let change = |file: &str, from: &str, to: &str| {
        let folder = second_year(&[("shipment", SHIPMENT), ("sale", SALE)]);
        folder.edit(file, from, to);
        run(&folder, &[&format!("{APPLY}}}")])
    };

    for schema in ["{type: integer}", "{format: date}"] {
        let printed = change("sale.yaml", "id: {}", &format!("id: {schema}"));
        assert!(printed.contains("an old file would get other keys"), "{printed}");
    }
    assert_eq!(change("sale.yaml", "id: {}", "id: {type: string, maxLength: 9}"), "");
    assert_eq!(change("shipment.yaml", "string", "string, format: date"), "");
}

#[test]
fn holder_is_chosen_neither_by_a_conversion_nor_by_another_target() {
    let note = "
schema: {properties: {id: {}, to: {type: string}, order: {type: string}}}
key: [id]
references: {order: order}
computed: {to: refs.order.to}
private: {holders: [/to]}
";
    let order = "{schema: {properties: {id: {}, to: {type: string}}}, key: [id]}";
    let change = |first: &str, second: &str| {
        let folder = second_year(&[("order", order), ("other", order), ("note", first)]);
        folder.write("note.yaml", second);
        run(&folder, &[&format!("{APPLY}}}")])
    };

    let public = note.replace("private: {holders: [/to]}", "");
    let retargeted = note.replace("order: order", "order: other");
    for printed in [change(&public, note), change(note, &retargeted)] {
        assert!(printed.contains("decides who gets a record"), "{printed}");
    }
    assert_eq!(change(note, &format!("{note}indexes: [to]")), "");
}
