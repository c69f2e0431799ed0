//! The example `e-invoices`: documents in, one inbox, and a printable proof out.

use std::fs;

use minidlt_integration::{
    Cluster, Mode,
    commands::{expect, minidlt},
    root, until,
};
use serde_json::{Value, json};

use crate::{
    manual::{marked, type_at, type_in},
    webhooks::{Receiver, configure, deliver},
};

const MARK: &str = "<!-- run by integration/tests/e_invoices.rs -->";
const INVOICE: &str = include_str!("../../node/samples/e-invoices/invoice.xml");

fn network() -> Cluster {
    let folder = root().join("node/samples/e-invoices");
    let file = fs::read_to_string(folder.join("network.yaml")).expect("a network file");
    let absolute =
        |file: String, name| file.replace(name, &folder.join(name).display().to_string());
    let mut cluster = Cluster::init_from(
        &["invoice.yaml", "bank-entry.yaml"].into_iter().fold(file, absolute),
        3,
        Mode::Bft,
    );
    cluster.start_all();
    type_in(&cluster, "minidlt app new network/e-invoices --example e-invoices");
    cluster
}

fn write(cluster: &Cluster, name: &str, text: &str) -> String {
    let path = cluster.directory.path().join(name);
    fs::write(&path, text).expect("written");
    path.display().to_string()
}

fn submit(cluster: &Cluster, user: &str, arguments: &str, code: i32, parts: &[&str]) {
    let parties = cluster.network().join("e-invoices/members.csv");
    expect(
        cluster,
        user,
        &format!("submit {arguments} --type invoice --parties {}", parties.display()),
        code,
        parts,
    );
}

fn await_inbox(cluster: &Cluster, user: &str, part: &str) {
    until(&format!("the inbox of {user} has: {part}"), || {
        minidlt(cluster, user, &["inbox"]).1.contains(part)
    });
}

/// Whether the user's own node has this file as the attachment of an invoice.
fn has_original(cluster: &Cluster, user: &str, number: &str, file: &str) -> bool {
    let script = format!(
        "export MINIDLT_AS=network/users/{user}; saved=$(mktemp -d -p .)
        id=$(minidlt record show invoice Supplier/invoice/{number} --json | jq -r .documents[0].transaction) &&
        minidlt private show $id --save $saved && cmp $saved/*.xml {file} && echo identical || true"
    );
    type_in(cluster, &script).contains("identical")
}

#[test]
#[ignore = "full"]
fn pages_run_as_printed_and_an_altered_proof_is_rejected() {
    let cluster = network();
    let page = marked("node/docs/use/e-invoices.md", MARK, &[]);
    let first = type_in(&cluster, &page);
    for part in [
        "invoice.xml: {\"buyer\":\"Buyer\"",
        "2 items waiting",
        "next: approved or rejected",
        "2 records approved",
    ] {
        assert!(first.contains(part), "{part}: {first}");
    }
    let again = type_in(&cluster, &page);
    assert_eq!(again.matches("2 unchanged").count(), 2, "{again}");
    assert!(again.contains("0 items waiting"), "{again}");
    assert!(has_original(&cluster, "buyer", "R-1001", "network/e-invoices/invoice.xml"));
    assert!(!has_original(&cluster, "carrier", "R-1001", "network/e-invoices/invoice.xml"));
    let saving = format!(
        "private show invoice Supplier/invoice/R-1001 --save {}",
        cluster.directory.path().display()
    );
    expect(
        &cluster,
        "buyer",
        &saving,
        1,
        &["another revision has original.xml", "nothing is saved"],
    );

    type_in(&cluster, &marked("node/docs/build/mappings.md", MARK, &[]));
    expect(&cluster, "buyer", "record list bank-entry", 0, &["-1130.50", "\"-3\"", "250.5"]);

    let proving = marked("node/docs/audit/printable.md", MARK, &[]);
    until("the approval is certified", || {
        type_in(&cluster, &proving).contains("ok: revision 2 of invoice")
    });
    let html = fs::read_to_string(cluster.directory.path().join("R-1001.html")).expect("the page");
    assert!(html.contains("<td>approved</td>") && !html.contains("Pallet"), "{html}");
    let proof = type_in(&cluster, "sed '1,/<template/d; $d' R-1001.html | base64 -d");
    assert!(proof.contains("approved") && !proof.contains("Pallet"), "{proof}");
    let verdict = |name: &str, text: String| {
        write(&cluster, name, &text);
        type_in(
            &cluster,
            &format!(
                "minidlt verify-receipt {name} --genesis network/genesis.yaml || echo exit $?"
            ),
        )
    };
    assert!(verdict("mailed", html.replace('\n', "\r\n")).starts_with("ok: "));
    let alterations = [
        html.replace(">approved<", ">rejected<"),
        html.replace("</style>", "td { color: white }</style>"),
        format!("{html}<p>Paid</p>"),
        format!("<p>Paid</p><!--{html}"),
    ];
    for altered in alterations {
        let said = verdict("altered.html", altered);
        assert!(said.contains("it was altered") && said.contains("exit 1"), "{said}");
    }
}

#[test]
#[ignore = "full"]
fn proposals_and_steps_share_an_inbox_and_a_bad_file_stops_the_load() {
    let cluster = network();
    let mut receiver = Receiver::in_python(0);
    let events = [
        ("plain", "events: [{event: step}]"),
        ("whole", "events: [{event: step, type: invoice, private: true}]"),
    ];
    configure(&cluster, &events.map(|(name, events)| (name, receiver.port, events)));
    let _sender = deliver(&cluster, "buyer", &[]);
    let invoice = |number: &str| INVOICE.replace("R-1001", number);
    let [a, b, c] =
        ["A", "B", "C"].map(|number| write(&cluster, &format!("{number}.xml"), &invoice(number)));

    let bad_files = [
        (invoice("D").replace("DE000000001", "DE9"), "bad.xml: line 17"),
        (invoice("D").replace(">50.00<", ">60.00<"), "bad.xml: invoice Supplier/invoice/D"),
        (invoice("A"), "A.xml has the same key"),
        (invoice("D").replace("Pallet", &"x".repeat(70_000)), "fewer fields"),
    ];
    for (text, cause) in bad_files {
        submit(
            &cluster,
            "seller",
            &format!("{a} {}", write(&cluster, "bad.xml", &text)),
            2,
            &[cause, "nothing was signed"],
        );
    }

    // A VAT number signs nothing.
    submit(&cluster, "buyer", &format!("{a} {b}"), 1, &["submitter of Supplier"]);
    submit(&cluster, "buyer", &format!("{a} {b} --propose"), 0, &["2 records wait in 2 proposals"]);
    let copy = write(&cluster, "copy.xml", &invoice("B"));
    submit(&cluster, "buyer", &format!("{a} {copy} --propose"), 0, &["copy.xml: proposed before"]);
    submit(&cluster, "seller", &c, 0, &["1 new"]);
    await_inbox(&cluster, "seller", "2 items waiting");
    await_inbox(&cluster, "buyer", "1 item waiting");
    await_inbox(&cluster, "carrier", "0 items waiting");
    let mut announced = |name| receiver.first(1, name)[0].to_string();
    let plain = announced("plain");
    assert!(
        plain.contains("minidlt.step.waiting")
            && !plain.contains("Supplier/")
            && !plain.contains("approved"),
        "{plain}"
    );
    assert!(announced("whole").contains("Supplier/invoice/C"));

    let changed = write(&cluster, "changed.xml", &invoice("C").replace("2026-04-01", "2026-05-01"));
    submit(&cluster, "seller", &changed, 2, &["changed.xml: invoice", "--amend"]);
    submit(&cluster, "seller", &format!("{a} {b} {changed} --amend --propose"), 0, &[]);
    await_inbox(&cluster, "buyer", "4 items waiting");
    await_inbox(&cluster, "seller", "0 items waiting");
    let inbox: Value =
        serde_json::from_str(&expect(&cluster, "buyer", "inbox --json", 0, &[])).expect("JSON");
    assert_eq!(
        json!([
            inbox["count"],
            inbox["step_count"],
            inbox["steps"][0]["record"]["content"]["number"]
        ]),
        json!([4, 3, "C"])
    );
    assert!(has_original(&cluster, "seller", "B", &b));
    expect(&cluster, "buyer", "inbox --mail anna@example.com", 1, &["this node sends no mail"]);
}

/// Files that were handed over must verify in every later release, so their wording cannot change.
#[test]
#[ignore = "full"]
fn printable_files_of_the_first_format_stay_valid() {
    let folder = root().join("integration/data/printable");
    let said = type_at(&folder, "minidlt verify-receipt *.html --genesis genesis.yaml");
    assert_eq!(said.matches("ok: ").count(), 3, "{said}");
}
