//! The vectors of the client core, through the command line and the Rust client.

use std::{fs, path::Path};

use minidlt_client::{
    Notices, Session,
    api::record_types::{existing_type, fields},
    block_on,
    keyed::{Change, Counts, Load, Sending, Sheet, SurveyOptions},
    proposals::{Batch, Group, Proposer},
    signer::Signer,
    submission::input,
};
use minidlt_import::Options;
use minidlt_integration::{Cluster, Mode, commands::minidlt, root};
use serde_json::{Value, json};

/// Loads a file with these options. Returns a text with the counts and the ids, or a line for each
/// refused row.
type FrontEnd = fn(&Cluster, &Path, &Value) -> String;

#[test]
fn command_line_and_rust_client_load_as_the_vectors_say() {
    let text =
        fs::read_to_string(root().join("node/clients/core/vectors.json")).expect("the vectors");
    let vectors = |name| text.replace("$TYPE", name).parse::<Value>().expect("JSON");
    let mut cluster = Cluster::init(4, Mode::Bft);
    let types =
        json!({"command": vectors("command")["type"], "library": vectors("library")["type"]});
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    for (name, load) in [("command", by_command as FrontEnd), ("library", by_library)] {
        items(&vectors(name)["loads"]).for_each(|case| check(&cluster, name, load, case));
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn check(cluster: &Cluster, name: &str, load: FrontEnd, case: &Value) {
    let mut rows: Vec<_> = items(&case["rows"]).cloned().collect();
    rows.splice(
        1..1,
        (0..case["padding"].as_u64().unwrap_or(0))
            .map(|at| json!({"id": format!("pad-{at}"), "to": "Org01"})),
    );
    let columns: Vec<_> = items(&case["options"]["fields"]).filter_map(Value::as_str).collect();
    let cells = |row: &Value| {
        columns
            .iter()
            .map(|name| row.get(name).map(Value::to_string).unwrap_or_default())
            .collect::<Vec<_>>()
    };
    let (file, text) = match columns[..] {
        [] => ("rows.jsonl", rows.iter().map(|row| format!("{row}\n")).collect()),
        _ => (
            "rows.csv",
            rows.iter()
                .fold(columns.join(",") + "\n", |text, row| text + &cells(row).join(",") + "\n"),
        ),
    };
    let file = cluster.directory.path().join(file);
    fs::write(&file, text).expect("written");
    let said = load(cluster, &file, &case["options"]);
    let context = format!("{name}: {}: {said}", case["name"]);
    let refused =
        (0..rows.len()).filter(|row| said.contains(&format!("rows.jsonl: line {}: ", row + 1)));
    assert_eq!(
        Value::from_iter(refused),
        Value::from_iter(items(&case["errors"]).map(|one| one[0].clone())),
        "{context}"
    );
    if case["errors"].is_array() {
        return;
    }
    let get = |path: String| cluster.get(0, &format!("/v1/{path}"));
    let ids = said.lines().filter_map(|line| line.strip_prefix("transaction "));
    let committed: Vec<_> =
        ids.map(|id| get(format!("transactions/{id}"))["transaction"].take()).collect();
    assert_eq!(keys(committed.iter()), case["transactions"], "{context}");
    let listed = get("proposals".into());
    let waiting =
        || items(&listed["proposals"]).filter(|one| one["operation"]["revise"][0]["type"] == name);
    let named = waiting().filter(|one| said.contains(&one["id"].as_str().expect("an id")[..8]));
    assert_eq!(keys(named), case["proposals"], "{context}");
    assert_eq!(waiting().count() as u64, case["waiting"].as_u64().unwrap_or(0), "{context}");
    let [new, amended, unchanged, proposed] = ["new", "changed", "unchanged", "proposed"]
        .map(|kind| case["counts"][kind].as_u64().unwrap_or(0));
    // The command prints no counts if it only proposes.
    if proposed == 0 || !committed.is_empty() {
        assert!(
            said.contains(&Counts { new, amended, unchanged, ..Counts::default() }.to_string()),
            "{context}"
        );
    }
    for (key, content) in case["records"].as_object().into_iter().flatten() {
        assert_eq!(get(format!("records/{name}/{key}"))["content"], *content, "{context}");
    }
}

/// The keys in each transaction, all sorted.
fn keys<'a>(transactions: impl Iterator<Item = &'a Value>) -> Value {
    let of_one = |one: &'a Value| {
        items(&one["operation"]["revise"]).map(|edit| edit["content"]["id"].as_str()).collect()
    };
    let mut all: Vec<Vec<_>> = transactions.map(of_one).collect();
    all.iter_mut().for_each(|keys| keys.sort());
    all.sort();
    json!(all)
}

fn by_command(cluster: &Cluster, file: &Path, options: &Value) -> String {
    let mut words = vec!["submit", file.to_str().expect("a path"), "--type", "command"];
    words.extend(["--amend", "--propose"].into_iter().filter(|flag| options[&flag[2..]] == true));
    words.extend(options["per"].as_str().into_iter().flat_map(|per| ["--per", per]));
    minidlt(cluster, "trader", &words).1
}

fn by_library(cluster: &Cluster, file: &Path, options: &Value) -> String {
    block_on(async {
        let session =
            &Session::open(&cluster.user("trader"), None, &[], Notices::default()).unwrap();
        let node = &session.nodes[0];
        let record_type = &"library".parse().unwrap();
        let file = &input::open(file, None).unwrap().whole().unwrap();
        let amend = options["amend"] == true;
        let schema = Some(fields(&existing_type(node, record_type).await.unwrap()));
        let layout =
            &file.look(&Options { schema, ..Options::default() }, &Notices::default()).unwrap();
        let sheet = Sheet {
            node,
            file,
            layout,
            record_type,
            amend,
            insist: false,
            holders: None,
            documents: &[],
        };
        let survey = sheet.survey_by(SurveyOptions::default(), &mut ()).await.unwrap();
        if survey.objections.count > 0 {
            return survey
                .objections
                .listed
                .iter()
                .map(|(place, what)| format!("rows.jsonl: {place}: {what}\n"))
                .collect();
        }
        let has_references = survey.first.iter().any(|row| row["parent"].is_string());
        let mut load = Load::new(&sheet, survey);
        let mut lines = Vec::new();
        let signer = || Signer::new(&session.user, 3_600_000).unwrap();
        let proposer = Proposer { session, node, attached: &[], replaces: None };
        let most = if options["per"] == "row" { 1 } else { 1_000 };
        let openings = Default::default();
        let batch = Batch {
            proposer,
            record_type,
            is_keyed: true,
            holders: &[],
            most,
            openings,
            insist: false,
        };
        let report = |group: Group| lines.push(group.proposal.id.to_string());
        let changes = load.take_changes(false, &mut ()).await.unwrap();
        if has_references {
            let first = Sending { most, in_order: true, before_proposals: true };
            load.send(&session.nodes, signer(), first, &mut ()).await.unwrap();
        }
        let sign = |part: &[Change]| signer().sign_changes(part);
        batch.propose((changes, &load.places), sign, report).await.unwrap();

        let rest = Sending { most: 1_000, in_order: false, before_proposals: false };
        load.send(&session.nodes, signer(), rest, &mut ()).await.unwrap();
        lines.extend(
            load.ids.iter().map(|id| format!("transaction {id}")).chain([load.counts.to_string()]),
        );
        lines.join("\n")
    })
}
