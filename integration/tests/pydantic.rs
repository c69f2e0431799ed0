//! Schemas and records as pydantic writes them.

use std::{fs, process::Command};

use minidlt_integration::{Cluster, Mode, commands::expect, run};

use crate::websocket::python;

const MODELS: &str = r#"
import json, pathlib
from decimal import Decimal
from typing import Annotated
from pydantic import Field, create_model

amounts = {
    "plain": Decimal,
    "bounded": Annotated[Decimal | None, Field(max_digits=12, decimal_places=2)],
    "declared": Annotated[Decimal, Field(json_schema_extra={"format": "decimal"})],
}
for name, amount in amounts.items():
    bill = create_model("Bill", total=amount, paid=amount)
    for mode in "validation", "serialization":
        definition = {"schema": bill.model_json_schema(mode=mode), "checks": [{"rule": "self.paid <= self.total"}]}
        pathlib.Path(f"{name}-{mode}.yaml").write_text(json.dumps(definition))
for paid in "95.00", "1000.00":
    pathlib.Path(f"{paid}.json").write_text(bill(total="900.00", paid=paid).model_dump_json())
"#;
const ADVICE: &str = "`format: decimal`";

fn start() -> Cluster {
    let mut cluster = Cluster::init(1, Mode::Bft);
    run(Command::new(python()).args(["-c", MODELS]).current_dir(cluster.directory.path()));
    cluster.start_all();
    cluster
}

#[test]
#[ignore = "full"]
fn amounts_are_compared_by_value_or_their_type_is_refused() {
    let cluster = start();
    let file = |name: &str| cluster.directory.path().join(format!("{name}.yaml"));
    let plain = fs::read_to_string(file("plain-validation")).expect("a type");
    let converted =
        plain.replace("self.paid <= self.total", "decimal(self.paid) <= decimal(self.total)");
    fs::write(file("converted"), converted).expect("written");
    for name in
        ["plain-validation", "plain-serialization", "bounded-validation", "bounded-serialization"]
    {
        expect(
            &cluster,
            "admin",
            &format!("record-type set {name} --from {name}.yaml"),
            2,
            &[ADVICE],
        );
    }
    for name in ["declared-validation", "declared-serialization", "converted"] {
        expect(&cluster, "admin", &format!("record-type set {name} --from {name}.yaml"), 0, &[]);
        expect(&cluster, "trader", &format!("submit 95.00.json --type {name} --wait"), 0, &[]);
        expect(
            &cluster,
            "trader",
            &format!("submit 1000.00.json --type {name} --wait"),
            2,
            &["is 1,000"],
        );
    }
}
