//! Records with a key through the command line: what the manual's examples leave out, above all
//! what is refused. Everything runs with public types, and again with private ones.

use std::{fs, thread};

use minidlt_client::{
    Notices, Session, block_on,
    keyed::{Load, LoadError, Sending, Sheet},
    signer::Signer,
    submission::input,
};
use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, expect},
    program, root, run, until,
};
use minidlt_protocol::genesis::Genesis;
use serde_json::{Value, json};

const LOTS: &str = "number,product,kg,made\n";

/// A farm and a mill, with the types of the food chain.
fn network_file() -> String {
    let types = root().join("node/samples/food").display().to_string();
    let roles = "roles: [admin, policyinvoker, submitter]";
    format!(
        "organisations: [Farm, Mill]\nnodes: [{{organisation: Farm}}, {{organisation: Mill}}]\n\
         users: [{{name: admin, organisation: Farm, {roles}}}, {{name: farmer, organisation: Farm, \
         {roles}}}, {{name: miller, organisation: Mill, {roles}}}]\n\
         record_types: {{lot: {types}/lot.yaml, shipment: {types}/shipment.yaml}}\n"
    )
}

/// A network, and the `private` of all its types.
struct Chain(Cluster, Option<Value>);

impl Chain {
    fn start(is_private: bool) -> Self {
        let mut cluster = Cluster::init_from(&network_file(), 2, Mode::Bft);
        let private = is_private.then(|| json!({"holders": ["Farm", "Mill"]}));
        cluster.change_genesis(|genesis| {
            for rules in genesis.record_types.values_mut().filter_map(|one| one.keyed.as_mut()) {
                rules.private = serde_json::from_value(json!(private)).expect("holders");
            }
        });
        cluster.start_all();
        Self(cluster, private)
    }

    /// Marks each place where the two kinds of type differ.
    fn either<T>(&self, public: T, private: T) -> T {
        if self.1.is_some() { private } else { public }
    }

    fn write_type(&self, name: &str, mut file: Value) {
        if let Some(private) = &self.1 {
            file["private"] = private.clone();
        }
        self.write(name, file);
    }

    fn path(&self, name: &str) -> String {
        self.0.directory.path().join(name).display().to_string()
    }

    fn write(&self, name: &str, text: impl ToString) {
        fs::write(self.path(name), text.to_string()).expect("written");
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect("a file")
    }

    /// The miller has a node of their own, and takes turns with the farmer.
    #[track_caller]
    fn run(&self, user: &str, command: &str, code: i32, parts: &[&str]) -> String {
        let catch_up = || {
            until("both have all blocks", || {
                user == "farmer" || self.0.height(0) == self.0.height(1)
            })
        };
        catch_up();
        let said = expect(&self.0, user, command, code, parts);
        catch_up();
        said
    }

    #[track_caller]
    fn load(&self, sheet: &str, flags: &str, code: i32, parts: &[&str]) -> String {
        self.write("sheet.csv", sheet);
        self.run("farmer", format!("submit ./sheet.csv --type lot {flags}").trim_end(), code, parts)
    }

    fn record(&self, name: &str) -> Value {
        let said = self.run("farmer", &format!("record show {name} --json"), 0, &[]);
        serde_json::Deserializer::from_str(&said)
            .into_iter::<Value>()
            .next()
            .expect("a record")
            .expect("JSON")
    }
}

/// Makes a test of each list of steps, in the modules `public` and `private`.
macro_rules! for_both_kinds {
    ($($name:ident: $($step:ident),+;)+) => {
        for_both_kinds!(@ public, false, $($name: $($step),+;)+);
        for_both_kinds!(@ private, true, $($name: $($step),+;)+);
    };
    (@ $module:ident, $is_private:literal, $($name:ident: $($step:ident),+;)+) => {
        mod $module {$(
            #[test]
            #[ignore = "full"]
            fn $name() {
                let chain = super::Chain::start($is_private);
                $(super::$step(&chain);)+
            }
        )+}
    };
}

for_both_kinds! {
    records_are_loaded_amended_and_refused: sheets_are_loaded_whole_or_not_at_all, exports_cannot_undo_what_others_changed,
        people_are_asked_in_words, records_of_other_owners_are_not_overlooked;
    types_decide_how_values_count: types_are_replaced_with_care, times_and_amounts_count_by_value,
        large_amendments_take_several_transactions;
    races_have_one_winner: loser_of_a_race_leaves_the_winner_alone, two_at_once_load_each_row_once;
    keys_and_references_are_checked: suspicious_keys_are_created_only_on_purpose, rows_load_in_any_order;
}

#[test]
#[ignore = "full"]
fn founders_come_to_one_genesis_with_the_types_of_their_network_file() {
    let directory = tempfile::tempdir().expect("a directory");
    let minidlt =
        |line: &str| run(program(&[]).args(line.split(' ')).current_dir(directory.path()));
    fs::write(directory.path().join("network.yaml"), network_file()).expect("written");
    let founders = ["Farm", "Mill"];
    for name in founders {
        minidlt(&format!("init --network network.yaml --organisation {name} --dir {name}"));
    }
    let [one, other] = founders.map(|name| {
        minidlt(&format!(
            "genesis --network network.yaml --dir {name} Farm/Farm.yaml Mill/Mill.yaml"
        ));
        fs::read_to_string(directory.path().join(name).join("genesis.yaml")).expect("a genesis")
    });
    assert_eq!(one, other);
    let types = yaml_serde::from_str::<Genesis>(&one).expect("a genesis").record_types;
    let keyed: Vec<&str> = types
        .iter()
        .filter(|(_, one)| one.keyed.is_some())
        .map(|(name, _)| name.as_str())
        .collect();
    assert_eq!(keyed, ["lot", "shipment"]);
}

fn sheets_are_loaded_whole_or_not_at_all(chain: &Chain) {
    let first = format!("{LOTS}L-1,wheat,480,2026-08-03\nL-2,rye,300,2026-08-03\n");
    let read = r#"{"kg":480,"made":"2026-08-03","number":"L-1","product":"wheat"}"#;
    chain.load(
        &first.replace("2026-08-03", "3 Aug 2026"),
        "--check",
        0,
        &[read, "2 new, 0 unchanged, if it is submitted"],
    );
    let said =
        chain.load(&first, "--receipts ./receipts", 0, &["2 new, 0 unchanged", "1 receipts in"]);
    let id = &said.split_once("transaction ").expect("an id").1[..64];
    let bad = format!(
        "{LOTS}L-1,wheat,510,2026-08-03\nL-2,oats,300,2026-08-03\nL-3,rye,1,2026-08-04\n\
         L-3,rye,1,2026-08-04\n\
         L-4,rye,-1,2026-08-04\n"
    );
    let expected = [
        "line 2: lot L-1: kg 480 → 510\n",
        "line 3: lot L-2: product \"rye\" → \"oats\": 'product' is fixed",
        "line 5: lot L-3: line 4 has the same key",
        "line 6: lot L-4: at /kg",
        "1 record different from the ledger (to amend: --amend), 3 records refused; nothing was \
         signed",
    ];
    chain.load(&bad, "", 2, &expected);
    chain.run("farmer", "record show lot L-3", 1, &["there is no lot L-3"]);
    chain.load(
        "number,kg\nL-1,510\n",
        "--amend",
        0,
        &["line 2: amends lot L-1: kg 480 → 510", "0 new, 1 amended"],
    );
    assert_eq!(
        chain.record("lot L-1")["content"]["product"],
        "wheat",
        "a field without a column stays"
    );
    chain.run(
        "farmer",
        &format!("receipt {id} --out ./r.json"),
        0,
        &[chain.either("1 of lot L-1@Farm is", "1 of lot "), "superseded by revision 2"],
    );
    let genesis = chain.0.network().join("genesis.yaml").display().to_string();
    let verified =
        chain.0.minidlt(&["verify-receipt", &chain.path("r.json"), "--genesis", &genesis]).stdout;
    assert!(
        String::from_utf8_lossy(&verified)
            .contains("does not show whether its revisions are still current")
    );
    chain.load(&first, "--amend", 2, &["bring back revision 1", "--force"]);
    chain.load(&first, "--amend --force", 0, &["kg 510 → 480", "0 new, 1 amended, 1 unchanged"]);
    let named = "number,product,kg,made,made_from\nF-2,flour,1,2026-08-05,F-1\n\
                 F-1,flour,1,2026-08-05,L-1\n";
    chain.load(named, "--records-per-transaction 1", 0, &["2 new"]);
    let lost = named.replace("F-2", "F-3").replace(",F-1\n", ",F-9\n");
    chain.load(
        &lost,
        "",
        2,
        &[
            "line 2: it names lot F-9@Farm, which is neither on the ledger nor",
            "nothing was signed",
        ],
    );
}

fn exports_cannot_undo_what_others_changed(chain: &Chain) {
    chain.run(
        "farmer",
        "record list lot --where kg:ge:300 --out ./lots.xlsx",
        0,
        &["2 records in"],
    );
    let unknown = "the schema has no field \"Weight\"";
    chain.run("farmer", "record list lot --where Weight:ge:300", 2, &[unknown]);
    chain.run("farmer", "record step shipment received --where Weight:ge:300", 2, &[unknown]);
    chain.run("farmer", "record list lot --where made:ge:01.08.2026", 1, &["nor a date such as"]);
    let export = chain.run(
        "farmer",
        "record list lot --where kg:ge:300 --format csv",
        0,
        &["_revision,_owner"],
    );
    chain.run("farmer", "record set lot L-2 kg=301 --revision 7", 1, &["has revision 1, not 7"]);
    chain.run(
        "farmer",
        "record set lot L-2 kg=301",
        0,
        &["amends lot L-2: kg 300 → 301", "the lot amended in block"],
    );
    chain.run(
        "farmer",
        "submit ./lots.xlsx --type lot --amend",
        0,
        &["0 new, 1 unchanged, 1 amended since the export"],
    );
    chain.load(
        &export.replace(",300,", ",299,"),
        "--amend",
        2,
        &["it has revision 2, and this is made from revision 1"],
    );
    chain.run(
        "farmer",
        "record cancel lot L-2",
        0,
        &["cancels lot L-2", "the lot cancelled in block"],
    );
    chain.run(
        "farmer",
        "record history lot L-2",
        0,
        &["  created {", "  kg 300 → 301  ", "  cancelled  "],
    );
    chain.run("farmer", "record set lot L-2 kg=1", 1, &["it was cancelled"]);
    chain.run(
        "farmer",
        &format!("export records --format csv --out ./all.csv{}", chain.either("", " --private")),
        0,
        &["8 records of blocks"],
    );
    let all = chain.read("all.csv");
    let cancelled: Vec<_> = all.lines().filter(|line| line.contains(",lot,cancelled,")).collect();
    assert!(matches!(cancelled[..], [line] if line.contains("L-2")), "{all}");
    chain.run(
        "farmer",
        "transactions --where number:eq:L-2",
        0,
        &[chain.either("amends lot L-2: kg 300 → 301 (superseded by", "\"kg\":301")],
    );
}

fn people_are_asked_in_words(chain: &Chain) {
    let shipment = |lot: &str| {
        json!({
            "number": "S-1",
            "from": "Farm",
            "to": "Mill",
            "lots": [lot],
            "dispatched": "2026-08-07",
            "status": "packed",
        })
    };
    let both = |lot| {
        json!([
            {"type": "lot", "key": "L-1", "set": {"kg": 7}},
            {"type": "shipment", "create": shipment(lot)},
        ])
    };
    chain.write("both.json", both("L-2"));
    chain.run("farmer", "record apply ./both.json", 1, &["names lot L-2, which is cancelled"]);
    assert_eq!(chain.record("lot L-1")["content"]["kg"], 480, "nothing is half applied");
    chain.write("both.json", both("L-1"));
    chain.run(
        "farmer",
        "record apply ./both.json",
        0,
        &["creates shipment S-1", "2 records changed in block"],
    );
    chain.run(
        "farmer",
        "record set shipment S-1 status=received",
        1,
        &["submitter of Mill", "--propose"],
    );
    chain.run(
        "farmer",
        "record set shipment S-1 stauts=received",
        2,
        &["the schema has no field \"stauts\""],
    );
    chain.write("late.csv", "number,dispatched\nS-1,2026-08-09\n");
    chain.run(
        "farmer",
        "submit ./late.csv --type shipment --amend",
        1,
        &["submitter of Mill", "--propose"],
    );
    let public = "amends shipment S-1: dispatched \"2026-08-07\" → \"2026-08-09\"";
    chain.run(
        "farmer",
        "submit ./late.csv --type shipment --amend --out ./late.json",
        0,
        &["once it is sent"],
    );
    chain.run("miller", "endorse ./late.json", 0, &[public]);
    let said = chain.run(
        "farmer",
        "submit ./late.csv --type shipment --amend --propose",
        0,
        &["submitter of Mill"],
    );
    let id = &said.split_once("proposals sign ").expect("an id").1[..64];
    until("the proposal arrives", || {
        chain.0.request(1, "miller", &format!("/v1/proposals/{id}"), &[]).0 == 200
    });
    chain.run("miller", "proposals list --mine", 0, &[public]);
    chain.run(
        "miller",
        &format!("proposals sign {id}"),
        0,
        &[public, "the shipment amended in block"],
    );
    chain.run(
        "miller",
        "record links lot L-1 --depth 1",
        0,
        &["1  lot F-1@Farm  names", "1  shipment S-1@Farm  names"],
    );
    let earlier = format!("record links lot L-1 --at {}", chain.record("lot F-1")["height"]);
    assert!(!chain.run("miller", &earlier, 0, &["F-1"]).contains("S-1"));
    chain.write("origin.txt", "Field 7");
    chain.run("farmer", "record attach lot F-2 ./origin.txt", 0, &["adds documents to lot F-2"]);
    assert_eq!(chain.record("lot F-2")["documents"][0]["name"], "origin.txt");
}

fn records_of_other_owners_are_not_overlooked(chain: &Chain) {
    chain.write("came.csv", "number,status\nS-1,received\n");
    chain.run(
        "miller",
        "submit ./came.csv --type shipment --amend",
        2,
        &["that of Farm, give it a column _owner"],
    );
    chain.write("came.csv", "number,status,_owner\nS-1,received,Farm\n");
    chain.run("miller", "submit ./came.csv --type shipment --amend", 0, &["1 amended"]);
    chain.write("old.csv", "number,status\nS-1,packed\n");
    let said = chain.run(
        "farmer",
        "submit ./old.csv --type shipment",
        2,
        &["cannot come back", "Leave the row out"],
    );
    assert!(!said.contains("insist"), "{said}");

    let lots = "number,product,kg,made,made_from\nL-1,rye,1,2026-08-05,\n\
                G-1,flour,1,2026-08-05,L-1\nG-2,flour,1,2026-08-05,L-1@Farm\n";
    chain.write("own.csv", lots);
    chain.run("miller", "submit ./own.csv --type lot", 0, &["3 new"]);
    for command in ["show", "history", "links"] {
        chain.run(
            "miller",
            &format!("record {command} lot L-1"),
            0,
            &["only to lot L-1@Mill", "key is used by L-1@Farm"],
        );
        assert!(
            !chain
                .run("miller", &format!("record {command} lot L-1@Mill"), 0, &[])
                .contains("applies only to")
        );
    }
    for (name, expected) in [("L-1", "F-1 G-1 G-2"), ("L-1@Farm", "F-1 G-2"), ("L-1@Mill", "G-1")] {
        let said =
            chain.run("miller", &format!("record list lot --where made_from:eq:{name}"), 0, &[]);
        let keys: Vec<&str> = said.lines().filter_map(|line| line.split('@').next()).collect();
        assert_eq!(keys.join(" "), expected, "{name}");
    }
}

fn times_and_amounts_count_by_value(chain: &Chain) {
    let [time, decimal] =
        ["date-time", "decimal"].map(|format| json!({"type": "string", "format": format}));
    let fields =
        json!({"sold": time, "paid": time, "price": decimal, "article": {"type": "string"}});
    let sale = json!({
        "schema": {"properties": fields},
        "key": ["sold"],
        "fixed": ["paid"],
        "indexes": ["price"],
    });
    chain.write_type("sale.yaml", sale);
    agree(
        &chain.0,
        0,
        &["record-type", "set", "sale", "--from", &chain.path("sale.yaml")],
        "farmer",
        &["miller"],
    );
    let load = |sheet: &str, code, said: &str| {
        chain.write("sales.csv", sheet);
        chain.run("farmer", "submit ./sales.csv --type sale --amend", code, &[said])
    };
    let first = "sold,paid,price,article\n2026-03-01T00:30:00+02:00,2026-04-01T10:00:00Z,9.50,007\n\
                 2026-02-28T20:00:00-05:00,2026-04-02T10:00:00Z,100.00,4.10\n";
    load(first, 0, "2 new");
    for (condition, expected) in [
        ("sold:ge:2026-03", [false, true]),
        ("sold:eq:2026-02-28T22:30:00Z", [true, false]),
        ("paid:le:2026-04-01T09:00:00-01:00", [true, false]),
        ("price:ge:20", [false, true]),
        ("price:lt:\"20\"", [true, false]),
        ("price:eq:9.5", [true, false]),
        ("price:gt:9.50000000000000000001", [false, true]),
        ("article:eq:7", [false, false]),
        ("article:eq:4.1", [false, false]),
    ] {
        for command in ["record list", "transactions --type"] {
            let said = chain.run("farmer", &format!("{command} sale --where {condition}"), 0, &[]);
            assert_eq!(
                ["+02:00", "-05:00"].map(|offset| said.contains(offset)),
                expected,
                "{condition}: {said}"
            );
        }
    }
    let respelled = first.replace("10:00:00Z", "11:00:00+01:00").replace("100.00", "100");
    load(&respelled, 0, "0 new, 2 unchanged");
    load(&respelled.replace("4.10", "4.1"), 0, "1 amended, 1 unchanged");
    chain.run(
        "farmer",
        "record list sale --where article:eq:4.1",
        0,
        &["2026-04-02T10:00:00Z", "100.00"],
    );
    load(&respelled, 2, "bring back revision 1");
    for (condition, reason) in [
        ("paid:le:2026-04-01", "lt with the day after the last"),
        ("price:eq:9,50", "the field is a number"),
    ] {
        for command in ["record list", "transactions --type"] {
            chain.run("farmer", &format!("{command} sale --where {condition}"), 1, &[reason]);
        }
    }
    chain.run("farmer", "record list sale --through 9999-01-01", 0, &["100.00"]);
    chain.run("farmer", "record list sale --through 2001-01-01", 0, &["no sale found"]);
}

fn types_are_replaced_with_care(chain: &Chain) {
    let place = json!({
        "type": "object",
        "properties": {"city": {"type": "string"}, "zip": {"type": "string"}},
    });
    let place = json!({"allOf": [place, {"required": ["city", "zip"]}]});
    let schema = json!({
        "properties": {"id": {"type": "string"}, "note": {"type": "string"}, "place": place},
    });
    chain.write_type(
        "silo.yaml",
        json!({"schema": schema, "key": ["id"], "fixed": ["id"], "indexes": ["note"]}),
    );
    agree(
        &chain.0,
        0,
        &["record-type", "set", "silo", "--from", &chain.path("silo.yaml")],
        "farmer",
        &["miller"],
    );
    chain.run(
        "farmer",
        "record-type list",
        0,
        &[
            chain.either("key id  indexes note", "key id  private to Farm"),
            "lots → lot  states in status",
        ],
    );
    chain.write("silo.json", json!({"id": "A", "place": {"city": "Ulm\u{1b}[2J", "zip": "1"}}));
    chain.run("farmer", "submit ./silo.json --type silo", 0, &["1 new"]);
    // An empty cell is no change to a missing field, and a member without a column stays.
    chain.write("silo.csv", "id,note,place.zip\nA,,1\n");
    chain.run("farmer", "submit ./silo.csv --type silo", 0, &["0 new, 1 unchanged"]);
    chain.write("silo.csv", "id,note,place.zip\nA,,2\n");
    assert!(
        !chain
            .run("farmer", "submit ./silo.csv --type silo --amend", 0, &["1 amended"])
            .contains('\u{1b}')
    );
    assert_eq!(
        chain.record("silo A")["content"],
        json!({"id": "A", "place": {"city": "Ulm\u{1b}[2J", "zip": "2"}})
    );
    // Nor is it one to an empty text, which is exported so.
    chain.write("silo.json", json!({"id": "B", "note": ""}));
    chain.run("farmer", "submit ./silo.json --type silo", 0, &["1 new"]);
    chain.run("farmer", "record list silo --where id:eq:B --out ./silos.csv", 0, &[]);
    assert!(chain.read("silos.csv").contains("\nB,,,1,"), "{}", chain.read("silos.csv"));
    chain.run("farmer", "submit ./silos.csv --type silo", 0, &["0 new, 1 unchanged"]);

    chain.write_type("silo.yaml", json!({"schema": {"required": ["id"]}, "key": ["id"]}));
    let set = "record-type set silo --from ./silo.yaml --out ./type.json";
    chain.run("farmer", set, 0, &["this removes ", "`fixed`, `indexes`"]);
    chain.run("farmer", &format!("{set} --keep"), 0, &[]);
    assert!(
        chain.read("type.json").contains("\"fixed\"")
            && chain.read("type.json").contains("\"indexes\"")
    );
    chain.write_type(
        "silo.yaml",
        json!({"schema": schema, "key": ["id"], "references": {"note": "lot"}}),
    );
    chain.run("farmer", set, 0, &["get its links only when they are amended"]);
    chain.write_type("silo.yaml", json!({"schema": schema, "key": ["note"]}));
    chain.run("farmer", set, 2, &["silo.yaml: ", "never change"]);
}

/// The rows are small, and each edit has its record twice.
fn large_amendments_take_several_transactions(chain: &Chain) {
    let silo = |n| {
        format!(
            "{}\n",
            json!({"id": format!("C-{n}"), "place": {"city": "x".repeat(60_000), "zip": "1"}})
        )
    };
    chain.write("silos.jsonl", (0..10).map(silo).collect::<String>());
    chain.run("farmer", "submit ./silos.jsonl --type silo", 0, &["10 new"]);
    chain.write(
        "silos.csv",
        "id,note\n".to_owned() + &(0..10).map(|n| format!("C-{n},full\n")).collect::<String>(),
    );
    let said = chain.run("farmer", "submit ./silos.csv --type silo --amend", 0, &["10 amended"]);
    assert_eq!(said.matches("transaction ").count(), 2, "{said}");
}

/// With the library, so that the winner can come between the survey and the load.
fn loser_of_a_race_leaves_the_winner_alone(chain: &Chain) {
    chain.write("loser.csv", format!("{LOTS}R-1,rye,1,2026-08-03\n"));
    let ended = block_on(async {
        let session =
            Session::open(&chain.0.user("farmer"), None, &[], Notices::default()).unwrap();
        let file = input::open(chain.path("loser.csv").as_ref(), None).unwrap().whole().unwrap();
        let layout = file.look(&Default::default(), &Notices::default()).unwrap();
        let node = &session.nodes[0];
        let record_type = &"lot".parse().unwrap();
        let sheet = Sheet {
            node,
            file: &file,
            layout: &layout,
            record_type,
            amend: true,
            insist: false,
            holders: None,
            documents: &[],
        };
        let survey = sheet.survey_by(Default::default(), &mut ()).await.unwrap();
        let mut load = Load::new(&sheet, survey);
        chain.load(&format!("{LOTS}R-1,rye,2,2026-08-03\n"), "", 0, &["1 new"]);
        let signer = Signer::new(&session.user, 60_000).unwrap();
        let sending = Sending { most: 1, in_order: false, before_proposals: false };
        load.send(&session.nodes, signer, sending, &mut ()).await
    });
    assert!(matches!(ended, Err(LoadError::Overtaken { .. })), "{ended:?}");
    assert_eq!(chain.record("lot R-1")["content"]["kg"], 2);
}

fn two_at_once_load_each_row_once(chain: &Chain) {
    let rows: String = (0..1_100).map(|n| format!("M-{n},wheat,1,2026-08-03\n")).collect();
    chain.write("many.csv", LOTS.to_owned() + &rows);
    let load = || {
        let said = chain.run("farmer", "submit ./many.csv --type lot", 0, &[]);
        let counts = said
            .lines()
            .find_map(|line| line.strip_suffix(" unchanged")?.split_once(" new, "))
            .expect("counts");
        let [new, unchanged] =
            [counts.0, counts.1].map(|count| count.parse::<u64>().expect("a number"));
        assert_eq!(new + unchanged, 1_100, "{said}");
        new
    };
    let new = thread::scope(|scope| {
        [scope.spawn(load), scope.spawn(load)].map(|one| one.join().expect("it ends well"))
    });
    assert_eq!(new[0] + new[1], 1_100);
    assert_eq!(
        chain
            .run("miller", "record list lot --where product:eq:wheat", 0, &[])
            .matches("M-")
            .count(),
        2 * 1_100
    );
}

fn suspicious_keys_are_created_only_on_purpose(chain: &Chain) {
    let odd = format!("{LOTS}Cafe\u{301},rye,1,2026-08-03\n4.01235E+12,rye,1,2026-08-03\n");
    chain.load(
        &odd,
        "",
        2,
        &["NFC", "a spreadsheet has rounded", "2 records with a suspicious key"],
    );
    let keys = (0..1_000).map(|number| format!("F-{number},rye,1,2026-08-03\n"));
    let apart = format!(
        "{LOTS}007,rye,1,2026-08-03\n{}7,rye,1,2026-08-03\n",
        keys.into_iter().collect::<String>()
    );
    chain.load(&apart, "--check", 2, &["has a key that looks the same", "--accept-keys"]);
    chain.load(&odd, "--accept-keys", 0, &["2 new"]);
    chain.load(&odd.replace(",1,", ",2,"), "--amend", 0, &["2 amended"]);
    let lot = json!({"number": "Café", "product": "rye", "kg": 1, "made": "2026-08-03"});
    chain.write("twin.json", json!([{"type": "lot", "create": lot}]));
    chain.run(
        "farmer",
        "record apply ./twin.json",
        2,
        &[r#""Caf\u{e9}" looks like "Cafe\u{301}""#],
    );
}

/// In the order of the file, each transaction would wait for the other. T-1 and T-2 name each
/// other.
fn rows_load_in_any_order(chain: &Chain) {
    let rows = [(3, 2), (1, 2), (4, 3), (2, 1)]
        .map(|(lot, from)| format!("T-{lot},rye,1,2026-08-03,T-{from}\n"));
    chain.load(
        &format!("number,product,kg,made,made_from\n{}", rows.concat()),
        "--records-per-transaction 2",
        0,
        &["4 new"],
    );
    chain.run("farmer", "export records --type lot --out ./lots.jsonl", 0, &[]);
    chain.write("last.jsonl", chain.read("lots.jsonl").lines().last().expect("a record"));
    chain.run(
        "farmer",
        "submit ./last.jsonl --type lot",
        0,
        &["it is an export", "0 new, 1 unchanged"],
    );

    let mut private: Value = serde_json::from_str(&chain.read("last.jsonl")).expect("JSON");
    private["holders"] = json!(["Farm", "Mill"]);
    chain.write("private.jsonl", private);
    chain.run("farmer", "submit ./private.jsonl", 2, &["export of a private record"]);
    let (code, part) = chain.either((2, "export of a private record"), (0, "1 unchanged"));
    chain.run("farmer", "submit ./private.jsonl --type lot", code, &[part]);
    chain.run(
        "farmer",
        "submit ./private.jsonl --private-to Mill --check",
        0,
        &["1 record can be submitted"],
    );

    // The farm has T-1 and T-2. The mill brings a T-1 of its own.
    chain.write(
        "own.csv",
        "number,product,kg,made,made_from\nU-1,rye,1,2026-08-03,T-1\nT-1,rye,1,2026-08-03,T-2\n",
    );
    chain.run("miller", "submit ./own.csv --type lot --records-per-transaction 1", 0, &["2 new"]);
    for (name, owner) in [("lot U-1@Mill", "Mill"), ("lot T-1@Mill", "Farm")] {
        assert_eq!(chain.record(name)["links"][0]["owner"], owner, "{name}");
    }
}
