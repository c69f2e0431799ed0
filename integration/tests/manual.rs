//! Tests the manual: runs its commands exactly as they are printed, and checks its links and its
//! terms.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use minidlt_integration::{
    Cluster, Mode, Postgres, binary,
    commands::{done, refused},
    free_base_port, root, run, until,
};
use serde_json::{Value, json};

use crate::{
    clients::{node, python_client},
    websocket::python,
};

/// Marks the block in which `curl` and `openssl` submit a record.
const CURL: &str = "<!-- run by integration/tests/manual.rs -->";
/// Marks blocks that need nothing but a network and the blocks before them.
pub const USUAL: &str = "<!-- run by integration/tests/manual.rs: usual -->";
/// Marks a program in Python.
const PYTHON: &str = "<!-- run by integration/tests/manual.rs: python -->";
/// Marks the program that uses the client for TypeScript.
const TYPESCRIPT: &str = "<!-- run by integration/tests/manual.rs: typescript -->";
/// Marks the block about record types.
const TYPES: &str = "<!-- run by integration/tests/manual.rs: types -->";
/// Marks the block about tables with a type.
const TABLES: &str = "<!-- run by integration/tests/manual.rs: tables -->";
/// Marks the block about documents.
const DOCUMENTS: &str = "<!-- run by integration/tests/manual.rs: documents -->";
/// Marks the block about contracts.
const CONTRACT: &str = "<!-- run by integration/tests/manual.rs: contract -->";
/// Marks the blocks about a private record.
const PRIVATE: &str = "<!-- run by integration/tests/manual.rs: private -->";
/// Marks the blocks about the settlement of a trade.
const SETTLEMENT: &str = "<!-- run by integration/tests/manual.rs: settlement -->";
/// Marks the blocks in which users sign with a token.
const TOKEN: &str = "<!-- run by integration/tests/manual.rs: token -->";
/// Marks the blocks in which an organisation joins.
const JOINS: &str = "<!-- run by integration/tests/manual.rs: joins -->";
/// Marks the blocks that make an archive.
const ARCHIVE: &str = "<!-- run by integration/tests/manual.rs: archive -->";
/// Marks the blocks that restore nodes from it.
const RESTORE: &str = "<!-- run by integration/tests/manual.rs: restore -->";
/// Marks the blocks about the food chain.
const FOOD: &str = "<!-- run by integration/tests/manual.rs: food -->";
/// Marks the blocks that query it in SQL.
const SQL: &str = "<!-- run by integration/tests/manual.rs: sql -->";
/// Marks the blocks about amounts and checks.
const INVOICES: &str = "<!-- run by integration/tests/manual.rs: invoices -->";
/// Marks the blocks about matching and settling.
const SECURITIES: &str = "<!-- run by integration/tests/manual.rs: securities -->";
/// Marks the block in which a second financing is refused.
const FINANCING: &str = "<!-- run by integration/tests/manual.rs: financing -->";
/// Marks the block about records as assets.
const MASS_BALANCE: &str = "<!-- run by integration/tests/manual.rs: mass balance -->";
/// Marks the block that says who must agree to an order.
const ORDER_TYPE: &str = "<!-- run by integration/tests/manual.rs: order type -->";
/// Marks the blocks in which they do.
const ORDER: &str = "<!-- run by integration/tests/manual.rs: order -->";
/// Marks the block that prints a link to the console.
const SIGN_IN: &str = "<!-- run by integration/tests/manual.rs: sign-in -->";

const PRIVATE_BOOKS: &str = "node/docs/use/private-books.md";

#[test]
#[ignore = "full"]
fn manual_shows_the_usual_way() {
    let cluster = Cluster::start(4, Mode::Bft);
    for (page, expected) in [
        ("use/tour", r#"{"ISIN":"US0378331005","buyer":"Beta","price":27.18}"#),
        ("use/records", "560 committed, 0 rejected, 0 dumped"),
        ("use/queries", r#""price":25.94"#),
        ("govern/members", "user clerk@Org01 suspended in block "),
        ("govern/policies", "policy orderers set in block "),
        ("audit/proofs", "ok: user/trader@Org01 is "),
        ("operate/recovery", "ok: "),
        ("operate/verify", "resuming after block "),
        ("operate/certificates", "node node0@Org01 given another key in block "),
    ] {
        let script = marked(&format!("node/docs/{page}.md"), USUAL, &[("3401", cluster.base_port)]);
        // A script is faster than a person: the other nodes may not have the proposal yet.
        let at_first_node =
            format!("proposals sign --node https://localhost:{}", cluster.base_port);
        let printed = type_in(&cluster, &script.replace("proposals sign", &at_first_node));
        assert!(printed.contains(expected), "{page}: {printed}");
    }
}

#[test]
#[ignore = "full"]
fn manual_gives_a_node_an_address_for_signing_in() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let port = free_base_port(1).to_string();
    let page = fs::read_to_string(root().join("node/docs/operate/sign-in.md")).expect("the page");
    let settings: String =
        page.split("```").filter_map(|block| block.strip_prefix("yaml\n")).collect();
    cluster.configure(0, &settings.replace("0.0.0.0", "127.0.0.1").replace("3407", &port));
    let files = "cd network/node0; umask 077; echo secret > provider.secret; n=ledger.example
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$n -addext subjectAltName=DNS:$n -keyout $n.key -out $n.crt";
    type_in(&cluster, &format!("{files} -days 2"));
    cluster.start_all();
    until("it warns", || cluster.log(0).contains("sign_in.certificate expires in "));
    let expires =
        || cluster.metric(0, r#"minidlt_certificate_expires_seconds{certificate="sign_in"}"#);
    let first = expires();
    type_in(&cluster, files);
    until("the renewed certificate is in use", || expires() > first);

    let link = type_in(&cluster, &marked("node/docs/operate/sign-in.md", SIGN_IN, &[]));
    let (url, rest) = link.trim().split_once("/#/link/").expect("a link");
    let (token, _secret) = rest.split_once('/').expect("it carries the key");
    let curl = format!(
        "curl -sS --cacert network/node0/ledger.example.crt --resolve \
         ledger.example:{port}:127.0.0.1 --noproxy '*' -b jar -c jar"
    );
    let open = format!(r#"{curl} {url}/v1/sign-in/link -d '{{"token": "{token}"}}'"#);
    let said = type_in(
        &cluster,
        &format!("{open}; {curl} {url}/v1/me; {curl} -X POST {url}/v1/admin/stop; {open}; cat jar"),
    );
    for expected in [
        r#""identity":{"name":"admin""#,
        "needs a certificate",
        "was used before",
        "__Host-minidlt",
    ] {
        assert!(said.contains(expected), "{expected}: {said}");
    }
    // The session came from a certificate.
    done(&cluster, "admin", &["user", "revoke-certificates", "admin@Org01"]);
    until("it has ended", || {
        type_in(&cluster, &format!("{curl} -i {url}/v1/me")).starts_with("HTTP/1.1 401")
    });
}

#[test]
#[ignore = "full"]
fn manual_program_encodes_and_signs_transactions() {
    let cluster = Cluster::start(4, Mode::Bft);
    let program = blocks("node/docs/build/signing.md", PYTHON, "python\n");
    let printed = run(python_client(&cluster)
        .arg("-c")
        .arg(program.replace("3401", &cluster.base_port.to_string())));
    assert!(printed.contains(r#""accepted":3"#), "{printed}");
}

#[test]
#[ignore = "full"]
fn manual_commits_a_record_with_curl_and_openssl() {
    for kind in ["secp256k1", "ed25519", "p256"] {
        let mut cluster = Cluster::init_with(4, Mode::Bft, &["--keys", kind]);
        cluster.start_all();
        let script = marked("node/docs/build/http.md", CURL, &[("3401", cluster.base_port)]);
        assert!(script.contains("openssl pkeyutl -sign") && script.contains("curl"), "{script}");
        let printed = type_in(&cluster, &script);
        assert!(printed.contains("\"status\":\"committed\""), "{kind}: {printed}");
        assert!(cluster.wait_agreed() >= 1);
    }
}

#[test]
#[ignore = "tools: needs Python"]
fn manual_program_in_python_submits_and_verifies() {
    let cluster = Cluster::start(4, Mode::Bft);
    let program = blocks("node/docs/build/clients.md", PYTHON, "python\n");
    let printed = run(python_client(&cluster).arg("-c").arg(program));
    let height =
        printed.strip_prefix("block ").and_then(|rest| rest.split(' ').next()).expect("a height");
    let record = "{'ISIN': 'US0378331005', 'price': 27.18}";
    let history = "1 []\n2 [{'field': 'kg', 'from': 500, 'to': 480}]\n";
    let parties = "[0, 2] a submitter of Org02\n[1] a submitter of Org03\n";
    let expected = format!(
        "block {height} result ok\n{height} [{record}]\n1 new, 2 unchanged\n{history}{parties}"
    );
    assert_eq!(printed, expected);
}

#[test]
#[ignore = "tools: needs Node.js"]
fn manual_program_in_typescript_submits_and_verifies() {
    let cluster = Cluster::start(4, Mode::Bft);
    // Installed as a user's project has it.
    let modules = cluster.directory.path().join("node_modules");
    fs::create_dir(&modules).expect("a directory");
    symlink(root().join("node/clients/typescript"), modules.join("minidlt")).expect("a link");
    let program = cluster.directory.path().join("trade.mjs");
    fs::write(&program, blocks("node/docs/build/clients.md", TYPESCRIPT, "js\n")).expect("written");
    let printed = run(node(&cluster).arg(program));
    let height =
        printed.strip_prefix("block ").and_then(|rest| rest.split(' ').next()).expect("a height");
    let record = "{ ISIN: 'US0378331005', price: 27.18 }";
    assert_eq!(printed, format!("block {height} result ok\n{height} [ {record} ]\n"));
}

/// Returns all code blocks of a page that have this mark, as one program.
pub fn blocks(page: &str, mark: &str, language: &str) -> String {
    let page = fs::read_to_string(root().join(page)).expect("the page");
    let marked = page.split(mark).skip(1);
    marked
        .map(|marked| {
            marked.split("```").nth(1).and_then(|one| one.strip_prefix(language)).expect("a block")
        })
        .collect()
}

/// Returns all code blocks of a page that have this mark, as one script. Replaces the ports with
/// those of the test.
pub fn marked(page: &str, mark: &str, ports: &[(&str, u16)]) -> String {
    let script = with_absolute_paths(&blocks(page, mark, "sh\n"));
    ports.iter().fold(script, |script, (port, here)| script.replace(port, &here.to_string()))
}

/// Tests run in another directory, so paths into the repository must be absolute.
fn with_absolute_paths(script: &str) -> String {
    let absolute =
        |script: String, folder| script.replace(folder, &root().join(folder).display().to_string());
    ["integration/", "node/samples/"].into_iter().fold(script.to_owned(), absolute)
}

/// Runs a script from the manual, with the program in `PATH`.
pub fn type_in(cluster: &Cluster, script: &str) -> String {
    type_at(cluster.directory.path(), script)
}

pub fn type_at(directory: &Path, script: &str) -> String {
    let program = binary().parent().expect("its directory").display().to_string();
    let path = format!("{program}:{}", std::env::var("PATH").unwrap_or_default());
    let mut bash = Command::new("bash");
    bash.args(["-euo", "pipefail", "-c", script]).env("PATH", path).current_dir(directory);
    bash.env("XDG_CONFIG_HOME", directory.join(".config")).env_remove("MINIDLT_AS");
    run(&mut bash)
}

#[test]
#[ignore = "full"]
fn manual_trade_is_recorded_only_by_a_party_and_claims_no_other_signature() {
    let cluster = Cluster::start(4, Mode::Bft);
    let printed = type_in(&cluster, &marked("node/docs/govern/record-types.md", TYPES, &[]));
    assert!(printed.contains("record type trade set in block "), "{printed}");
    assert!(printed.contains("1 committed, 0 rejected, 0 dumped"), "{printed}");
    let (_, id) = printed.rsplit_once("transaction ").expect("an id");
    let at = format!("/v1/transactions/{}", id.lines().next().expect("a line"));
    let transaction = cluster.get(0, &at)["transaction"].clone();
    assert!(transaction["endorsements"].as_array().is_none_or(Vec::is_empty), "{transaction}");

    let script = "cp sale.json other.json
        minidlt submit --type trade --wait other.json --as network/users/admin-Org03 2>&1 || echo no";
    let printed = type_in(&cluster, script);
    assert!(printed.trim_end().ends_with("\nno") && printed.contains("Org01"), "{printed}");
}

#[test]
#[ignore = "full"]
fn manual_table_meets_its_type_and_loads_from_its_export() {
    let cluster = Cluster::start(4, Mode::Bft);
    let printed = type_in(&cluster, &marked("node/docs/use/records.md", TABLES, &[]));
    let record = r#"{"lots":["L-1","L-2"],"number":"007","sent":"2024-01-31"}"#;
    assert!(printed.contains(&format!("{record}\n1 record can be submitted")), "{printed}");

    let script = r#"trader="--as network/users/trader"
        echo '{"of": "no type"}' | minidlt submit - --format json --wait $trader
        minidlt export records --type delivery --format csv --out all.csv $trader
        minidlt transactions --type delivery --format csv --out found.csv $trader
        minidlt record-type template delivery --out filled.csv $trader
        echo '007,1/31/2024,L-1; L-2' >> filled.csv
        minidlt submit filled.csv --type delivery --check $trader"#;
    assert!(type_in(&cluster, script).contains(record));
    let read =
        |name: &str| fs::read_to_string(cluster.directory.path().join(name)).expect("a file");
    let all = read("all.csv");
    let heading = "height,position,index,created,id,author,type,result,content,number,sent,lots";
    assert!(all.starts_with(heading) && all.ends_with(",007,2024-01-31,\"L-1, L-2\"\n"), "{all}");
    assert_eq!((all.lines().count(), &all), (2, &read("found.csv")));
}

#[test]
#[ignore = "full"]
fn manual_document_goes_to_another_member() {
    let cluster = Cluster::start(4, Mode::Bft);
    let printed = type_in(&cluster, &marked("node/docs/use/records.md", DOCUMENTS, &[]));
    assert!(
        printed.contains("document report.txt, 18 bytes, SHA-256 ")
            && printed.ends_with("No residues found\n"),
        "{printed}"
    );
}

#[test]
#[ignore = "full"]
fn manual_food_chain_takes_no_code() {
    let directory = tempfile::tempdir().expect("a directory");
    let _nodes = [0, 1, 2, 3]
        .map(|node| PidFile(directory.path().join(format!("chain/node{node}/node.pid"))));
    let port = free_base_port(4);
    let tour = marked("node/docs/use/tour.md", FOOD, &[])
        .replace("--detach", &format!("--detach --base-port {port}"));
    // What the page takes for given: records of a type without a key.
    let old = r#"
        echo '{"properties": {"number": {"type": "string"}, "product": {}, "kg": {}, "made": {}}}' > old.json
        minidlt record-type set old-lot --schema old.json --out type.json $farmer
        for user in miller baker; do minidlt endorse type.json --as chain/users/$user; done
        minidlt send type.json $farmer
        echo '{"number": "L-0007", "product": "rye", "kg": 440, "made": "2025-08-01"}' > lot-7.json
        minidlt submit lot-7.json --type old-lot --wait $farmer
    "#;
    // A script is faster than a person: the other nodes may not have the proposal yet.
    let keys = marked("node/docs/use/keys.md", FOOD, &[])
        .replace("--mine", &format!("--mine --node https://localhost:{port}"));
    let printed = type_at(directory.path(), &[&tour, old, &keys].concat());
    let expected = [
        "baker@Bakery loads bakery-shipments.csv: 2 new",
        "\n10 new, 20 unchanged\n0 new, 30 unchanged\nline 13: amends lot L-0042: kg 480 → 510\n",
        "\n0 new, 1 amended, 29 unchanged\n",
        "  farmer@Farm  kg 480 → 510  ",
        "the shipment amended in block ",
        "\n3  shipment S-5@Bakery  names lot B-1@Bakery",
        "ok: revision 2 of lot L-0042@Farm is the current one at block ",
        "there is no lot L-0099 of Bakery, Farm, Mill, Shop;",
        ": kg 550 → 555\n",
        "the lot cancelled in block ",
        "\n  amends shipment S-2: dispatched \"2026-08-07\" → \"2026-08-08\": {",
        "the batch of 3 records changed in block ",
        "\"kg\": 480",
        "S-1@Farm  revision 2  ",
        "2  lot L-0042@Farm  is named by lot F-1@Mill",
        "\n1 new, 0 unchanged\n",
    ];
    let mut rest = printed.as_str();
    for part in expected {
        rest = &rest[rest.find(part).unwrap_or_else(|| panic!("{part} comes next: {printed}"))..];
    }
}

#[test]
#[ignore = "full"]
fn manual_food_chain_is_summed_and_recalled_in_sql_psql_and_pandas() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Postgres::start();
    let _nodes = [0, 1, 2, 3]
        .map(|node| PidFile(directory.path().join(format!("chain/node{node}/node.pid"))));
    let python = PathBuf::from(python()).with_file_name("");
    let variables: String =
        server.variables().iter().map(|(name, value)| format!("export {name}={value}\n")).collect();
    let script = [
        format!(
            "minidlt demo --example food --dir chain --detach --base-port {} >&2\n",
            free_base_port(4)
        ),
        format!("{variables}export XDG_CACHE_HOME=$PWD PATH={}:$PATH\n", python.display()),
        marked("node/docs/use/sql.md", SQL, &[]),
        marked("node/docs/operate/mirror.md", SQL, &[]),
    ];
    let printed = type_at(directory.path(), &script.concat());
    // Each program lays its table out in its own way.
    let words =
        printed.split([' ', '|']).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    let sheet =
        fs::read_to_string(root().join("node/samples/food/farm-lots.csv")).expect("a sheet");
    let rye = sheet
        .lines()
        .filter_map(|line| line.split_once(",rye,")?.1.split(',').next()?.parse::<u64>().ok());
    assert_eq!(words.matches(&format!("2026-08 rye {}", rye.sum::<u64>())).count(), 3, "{printed}");
    assert_eq!(words.matches("shipment S-5 Bakery").count(), 3, "{printed}");
    assert!(!words.contains("lot B-2") && words.contains("are what the ledger says"), "{printed}");
}

/// Runs an example of the page on balances, whose network is in `folder`. The output must have
/// these parts in order.
fn run_balances(mark: &str, (folder, nodes): (&str, usize), afterwards: &str, expected: &[&str]) {
    let directory = tempfile::tempdir().expect("a directory");
    let pid_file = |node| PidFile(directory.path().join(format!("{folder}/node{node}/node.pid")));
    let _nodes: Vec<_> = (0..nodes).map(pid_file).collect();
    let detach = format!("--detach --base-port {}", free_base_port(nodes));
    let script = marked("node/docs/use/balances.md", mark, &[]).replace("--detach", &detach);
    let printed = type_at(directory.path(), &format!("exec 2>&1\n{script}{afterwards}"));
    let mut rest = printed.as_str();
    for part in expected {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part} comes next: {printed}")).1;
    }
}

#[test]
#[ignore = "full"]
fn manual_securities_settle_after_a_break_and_a_shortfall() {
    let afterwards = r#"
        echo "settled: $(minidlt record list trade --where status:eq:settled --format csv | grep -c T-)"
        minidlt submit baltic.csv --type trade --as ../users/baltic
        echo "Harbour sees $(minidlt balance list cash --as ../users/harbour | grep -c USD)"
    "#;
    let expected = [
        "baltic@Baltic reports its trades: 169 new",
        "1 break",
        "Fjord/client has 40 of US5949181045 available in book 'shares', and needs 100",
        "558 records settled",
        "price 25.92 → 26.01",
        "1 signed",
        "T-560 lacks 60 shares",
        "closing balance",
        "ok: Fjord/client had 0 of US5949181045",
        "3 movements; none is missing",
        "settled: 560",
        "0 new, 169 unchanged",
        "Harbour sees 1",
        "ok: Harbour had ",
    ];
    let private = marked(PRIVATE_BOOKS, SECURITIES, &[])
        + &marked("node/docs/audit/keepers.md", SECURITIES, &[]);
    run_balances(SECURITIES, ("market", 9), &[afterwards, &private].concat(), &expected);
}

#[test]
#[ignore = "full"]
fn manual_mass_balance_limits_deliveries_milling_and_shipments() {
    let afterwards = r#"
        refuse() { if minidlt "${@:2}" --as ../users/$1; then exit 1; fi; }
        for used in 180 50000; do
            { head -1 milling.csv; echo F-2,Mill,flour,50000,L-0042,$used; } > flour.csv
            refuse miller submit flour.csv --type lot
        done
        refuse farmer record set lot L-0042 kg=50000
        refuse farmer record set shipment S-3 kg=500
        refuse miller record cancel lot F-1
    "#;
    let expected = [
        "baker@Bakery delivers 80: 1 new",
        "Bakery has 20 of PO-1@Shop available in book 'ordered', and needs 80",
        "\nrefused\n",
        "A lot cannot weigh more than its inputs",
        "Mill has 180 of L-0042@Farm available in book 'stock', and needs 50000",
        "Farm has 100 of L-0040@Farm available in book 'stock', and needs 480",
        "Mill has 225.5 of F-1@Mill available in book 'stock', and needs 525.5",
    ];
    run_balances(MASS_BALANCE, ("goods", 4), afterwards, &expected);
}

#[test]
#[ignore = "full"]
fn manual_invoices_are_checked_and_the_demo_can_be_repeated() {
    let directory = tempfile::tempdir().expect("a directory");
    let _nodes = [0, 1, 2, 3, 4]
        .map(|node| PidFile(directory.path().join(format!("trade/node{node}/node.pid"))));
    let page = "node/docs/use/checks.md";
    let detach = format!("--detach --base-port {}", free_base_port(5));
    let text = fs::read_to_string(root().join(page)).expect("the page");
    let checks: String =
        text.split("```").filter_map(|block| block.strip_prefix("yaml\n")).collect();
    fs::write(directory.path().join("checks.yaml"), checks).expect("written");
    let afterwards = r#"
        sed '/^checks:/,$d' invoice.yaml | cat - ../../checks.yaml > page.yaml
        minidlt record-type check page.yaml
        minidlt record-type check en16931.yaml
        minidlt demo stop --dir ..
        minidlt demo --example invoices --dir .. --detach | tee again.txt
        eval "$(sed -n 's/^a payment that fails a check: //p' again.txt)" || true
    "#;
    let script = marked(page, INVOICES, &[]).replace("--detach", &detach)
        + &marked(PRIVATE_BOOKS, FINANCING, &[]);
    let printed = type_at(directory.path(), &format!("exec 2>&1\n{script}{afterwards}"));
    let expected = [
        "seller@Supplier loads invoices.csv: 5 new",
        "buyer@Buyer loads payments.csv: 0 new, 1 amended",
        "wrong-total.csv: line 2: ",
        "The total must be the sum of the lines: total is 99,999; the sum is 1,250",
        "\nrefused\n",
        "1 new, 0 unchanged",
        "0 new, 6 unchanged",
        "record type invoice: 5 of 5 open records that you can see would no longer fit",
        "\nalready financed\n",
        "Supplier has 250 of PO-1@Buyer available in book 'ordered', and needs 1000",
        "\nexceeds the order\n",
        "seller@Supplier loads invoices.csv: skipped",
        "buyer@Buyer loads payments.csv: 0 new, 1 unchanged",
        "An invoice must be paid in full: paid is 1,000; total is 158,163",
    ];
    let (_, refusal) =
        printed.split_once("would no longer fit").expect("the block before the financing");
    assert!(
        refusal.split_once("already financed").is_some_and(|(said, _)| !said.contains("North")),
        "{printed}"
    );
    let mut rest = printed.as_str();
    for part in expected {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part} comes next: {printed}")).1;
    }
}

#[test]
#[ignore = "full"]
fn manual_contract_is_deployed_called_and_queried() {
    let cluster = Cluster::start(4, Mode::Bft);
    let printed = type_in(&cluster, &marked("node/docs/build/contracts.md", CONTRACT, &[]));
    assert!(
        printed.contains("contract registry deployed in block ") && printed.contains(", in force"),
        "{printed}"
    );
    assert!(printed.contains("contract registry invoked in block "), "{printed}");
    let found = printed.lines().last().expect("an answer");
    assert!(
        found.contains("\"title\":\"our genesis\"") && found.contains("trader@Org01"),
        "{found}"
    );
}

#[test]
#[ignore = "full"]
fn manual_private_record_is_shown_disclosed_shared_and_purged() {
    let cluster = Cluster::start(4, Mode::Bft);
    let script = marked("node/docs/use/private-records.md", PRIVATE, &[]);
    let afterwards = r#"
        minidlt receipt $id --disclose price --out price.json $seller
        minidlt verify-receipt price.json --genesis network/genesis.yaml
        command minidlt private show $id $buyer || echo "not for Org02"
        minidlt record list invoice $seller
    "#;
    let printed = type_in(&cluster, &[PATIENTLY, &script, afterwards].concat());
    assert!(cluster.directory.path().join("notes/note.txt").exists());
    let expected = [
        "2 new, 0 unchanged",
        "INV-17@Org01  revision 1, private to Org01, Org02  {",
        "read by Org04; Org03 joins",
        "invoice INV-17@Org01, revision 2, ",
        r#""bank": "Org03""#,
        "ok: revision 1 of invoice INV-18@Org01 is the current one at ",
        r#": {"amount":950,"number":"INV-18"}"#,
        " purged in block ",
        r#"{"price":27.18,"volume":100}"#,
        " shared in block ",
        r#", result ok, "price": 27.18"#,
        "not for Org02",
        "INV-17@Org01  revision 2, private to Org01, Org02, Org03  {",
    ];
    let mut rest = printed.as_str();
    for part in expected {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part} comes next: {printed}")).1;
    }
    assert!(
        !printed.contains("INV-18@Org01  revision"),
        "it is filtered out, and then purged: {printed}"
    );
}

/// A script is faster than people: their nodes may not have a proposal yet. So they try again.
const PATIENTLY: &str = r#"minidlt() {
    [ "$1" != start ] || exec minidlt "$@"
    for _ in $(seq 100); do command minidlt "$@" && return; sleep 0.2; done
    false
}
"#;

/// Enrols two treasurers of Org01, and sets the type `order`, as the manual does.
pub fn set_order_type(cluster: &Cluster) {
    type_in(cluster, &[PATIENTLY, &marked("node/docs/use/agreement.md", ORDER_TYPE, &[])].concat());
    let has_it = |node| cluster.get(node, "/v1/record-types").to_string().contains("treasurer");
    until("all nodes have the type", || (0..cluster.size()).all(has_it));
}

#[test]
#[ignore = "full"]
fn manual_order_is_declined_replaced_and_signed() {
    let cluster = Cluster::start(4, Mode::Bft);
    set_order_type(&cluster);
    let printed =
        type_in(&cluster, &[PATIENTLY, &marked("node/docs/use/agreement.md", ORDER, &[])].concat());
    let expected = [
        "waits for an admin of Org02 and two treasurers of Org01",
        "declined; it has ended",
        "ok: proposal ",
        "admin-Org02@Org02 declined: We agreed on 52000",
        "  order: amount 48000 → 52000\n",
        "trader@Org01 remarked: Sorry, that was last year's price",
        "it waits for an admin of Org02 and one more treasurer of Org01",
        "\n{\"amount\":52000,",
        "line 4: proposed; waits for two treasurers of Org01 and an admin of Org03",
        "  signed; it waits for one more treasurer of Org01 and an admin of Org03",
    ];
    let mut rest = printed.as_str();
    for part in expected {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part} comes next: {printed}")).1;
    }
}

#[test]
#[ignore = "full"]
fn manual_archive_brings_back_a_network_that_lost_all_disks() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let before = r#"trader="--as network/users/trader"
        minidlt submit node/samples/trades.csv --wait $trader
        minidlt user change trader@Org01 --roles submitter,auditor --as network/users/admin
        echo '{"price": 27.18}' | tee terms.json > invoice.txt
        minidlt submit terms.json --private-to Org03 --attach invoice.txt --wait $trader | sed -n 's/^transaction //p'"#;
    let printed = type_in(&cluster, &with_absolute_paths(before));
    let private = format!(
        "/v1/transactions/{}/attachments/invoice.txt",
        printed.lines().last().expect("an id")
    );
    let height = cluster.wait_agreed();
    let chain = cluster.chain(1);
    let printed = type_in(&cluster, &marked("node/docs/operate/archive.md", ARCHIVE, &[]));
    assert!(printed.contains("ok: 1 private record and 1 attachment of Org01"), "{printed}");
    for node in 0..4 {
        cluster.kill_node(node);
        fs::remove_dir_all(cluster.node(node).join("data")).expect("removed");
    }

    let printed = type_in(&cluster, &marked("node/docs/operate/archive.md", RESTORE, &[]));
    let next = (height + 1).to_string();
    assert!(
        printed.contains(&format!("minidlt start network/node3 --vote-from {next}\n")),
        "{printed}"
    );
    (0..4).for_each(|node| cluster.start_node_with(node, &["--vote-from", &next]));
    (0..4).for_each(|node| cluster.wait_ready(node));
    assert_eq!(cluster.chain(1), chain);
    let invoice = (200, "{\"price\": 27.18}\n".to_owned());
    until("the other holder has it again", || {
        cluster.request(2, "admin-Org03", &private, &[]) == invoice
    });
    crate::archive::commit_one(&cluster, 3, 1);
    let printed = type_in(&cluster, "minidlt archive backup --as network/users/trader");
    assert!(
        printed.contains("has all blocks up to ") && !printed.contains(", 0 of them new"),
        "{printed}"
    );
}

#[test]
#[ignore = "full"]
fn manual_settlement_succeeds_and_fails_without_enough_cash() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let printed = type_in(&cluster, &marked("integration/contracts/README.md", SETTLEMENT, &[]));
    let balances: Vec<Value> = printed
        .lines()
        .rev()
        .take(2)
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect();
    let held = |volume: u64| json!([{"ISIN": "US5949181045", "volume": volume}]);
    // 9,200 securities at 39.81 each. Before, the seller had 10,000 securities, and the buyer had
    // 400,000.00 in cash.
    assert_eq!(
        balances[1],
        json!({"cash": "366252.00", "holdings": held(800)}),
        "the seller's: {printed}"
    );
    assert_eq!(
        balances[0],
        json!({"cash": "33748.00", "holdings": held(9200)}),
        "the buyer's: {printed}"
    );

    // With `--fuel` there is no simulation, which would refuse the call. So the call is committed
    // as failed.
    let before = cluster.get(0, "/v1/contracts/settlement/state")["entries"].clone();
    let trade = json!({"reference": "T-2", "trade": {
        "date": "2000-02-01", "ISIN": "US5949181045", "price": 50, "volume": 700,
        "seller": "Larkspur Capital", "buyer": "Fjord Asset Management",
    }});
    let call = cluster.directory.path().join("call.json").display().to_string();
    let invoke = [
        "contract",
        "invoke",
        "settlement",
        "settle",
        &trade.to_string(),
        "--fuel",
        "10000000",
        "--out",
        &call,
    ];
    done(&cluster, "admin", &invoke);
    done(&cluster, "admin-Org02", &["endorse", &call]);
    let said = refused(&cluster, "admin", &["send", &call]);
    assert!(said.contains("Fjord Asset Management has 33748.00, 35000.00 is to be paid"), "{said}");
    cluster.wait_agreed();
    for node in 0..cluster.size() {
        assert_eq!(
            cluster.get(node, "/v1/contracts/settlement/state")["entries"],
            before,
            "node {node}"
        );
    }
    cluster.stop_and_verify(0);
}

#[test]
#[ignore = "full"]
fn manual_token_signs_records_and_proposals() {
    let mut cluster = Cluster::init_with(4, Mode::Bft, &["--keys", "p256"]);
    cluster.start_all();
    let printed = type_in(
        &cluster,
        &marked("node/docs/use/tokens.md", TOKEN, &[("3401", cluster.base_port)]),
    );
    let expected = [
        "1 committed",
        "signed by payer@Org01; the file has 0 endorsements",
        "the record kept in block ",
    ];
    let mut rest = printed.as_str();
    for part in expected {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part} comes next: {printed}")).1;
    }
    let mut python = python_client(&cluster);
    python.env("SOFTHSM2_CONF", cluster.directory.path().join("softhsm2.conf")).env("PIN", "1234");
    assert!(
        run(python.arg("-c").arg(blocks("node/docs/use/tokens.md", PYTHON, "python\n")))
            .starts_with("block ")
    );
}

#[test]
#[ignore = "full"]
fn manual_steps_let_a_fifth_organisation_join() {
    let cluster = Cluster::start(4, Mode::Bft);
    let own = free_base_port(1);
    // The page uses `network/` and the default ports. Only the ports are different here.
    let ports = [("3441", own), ("3443", own + 2)];
    let _node = PidFile(cluster.directory.path().join("org05/node.pid"));
    let printed = type_in(
        &cluster,
        &[PATIENTLY, &marked("node/docs/govern/joining.md", JOINS, &ports)].concat(),
    );
    assert!(printed.contains("node       node0@Org05, version "), "{printed}");
    let roles = |node| cluster.get(node, "/v1/nodes/node0@Org05")["value"]["roles"].take();
    cluster.wait_agreed();
    until("it is a validator", || (0..4).all(|node| roles(node) == json!(["peer", "orderer"])));
}

#[test]
#[ignore = "full"]
fn manual_steps_host_a_member() {
    let cluster = Cluster::start(4, Mode::Bft);
    let steps = marked("node/docs/govern/hosting.md", JOINS, &[("3401", cluster.base_port)]);
    let printed = type_in(&cluster, &[PATIENTLY, &steps].concat());
    assert!(printed.contains("Farm  active  hosted by Org01  no vote"), "{printed}");
}

/// The pid file of a node that the script starts. Dropping it kills the node.
pub struct PidFile(pub PathBuf);

impl Drop for PidFile {
    fn drop(&mut self) {
        if let Some(process) =
            fs::read_to_string(&self.0).ok().and_then(|pid| pid.trim().parse::<u32>().ok())
        {
            // The node may have ended already.
            let _gone_already = Command::new("kill").args(["-KILL", &process.to_string()]).status();
        }
    }
}

/// Finds the files below a directory, except what tools and earlier releases left.
fn files(directory: &Path, found: &mut Vec<PathBuf>) {
    let skipped = ["target", "node_modules", "dist", "corpus"];
    for entry in
        fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path())
    {
        if !entry.is_dir() {
            found.push(entry);
        } else if !directory.ends_with("released")
            && !skipped.iter().any(|name| entry.ends_with(name))
        {
            files(&entry, found);
        }
    }
}

/// Returns all files of text, each with its text.
fn texts() -> Vec<(PathBuf, String)> {
    let mut all = vec![root().join("README.md")];
    for folder in ["protocol", "config", "actors", "node", "integration"] {
        files(&root().join(folder), &mut all);
    }
    all.into_iter()
        .filter_map(|file| fs::read_to_string(&file).ok().map(|text| (file, text)))
        .collect()
}

/// Returns all pages, each with its text.
fn pages() -> Vec<(PathBuf, String)> {
    let mut pages = texts();
    pages.retain(|(file, _)| file.extension().is_some_and(|extension| extension == "md"));
    assert!(pages.len() > 20, "only {} pages", pages.len());
    pages
}

/// Returns the anchor that GitHub gives to a heading.
fn anchor(heading: &str) -> String {
    let heading = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || " -_".contains(*letter));
    kept.map(|letter| if letter == ' ' { '-' } else { letter }).collect()
}

#[test]
fn manual_links_lead_to_existing_pages_and_headings() {
    let mut broken = Vec::new();
    for (page, text) in pages() {
        let links = text.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
        for link in links.filter(|link| !link.contains("://")) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target =
                if file.is_empty() { page.clone() } else { page.with_file_name("").join(file) };
            let has_heading = || {
                let text = fs::read_to_string(&target).unwrap_or_default();
                text.lines().any(|line| line.starts_with('#') && anchor(line) == heading)
            };
            if !target.exists() || !(heading.is_empty() || has_heading()) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn reading_guide_names_functions_that_its_files_define() {
    let folder = root().join("node/docs");
    let page = fs::read_to_string(folder.join("architecture.md")).expect("the page");
    let guide = page.split("\n## ").find(|part| part.starts_with("Reading guide")).expect("it");
    let rows: Vec<_> = guide.lines().filter(|line| line.ends_with("` |")).collect();
    assert!(!rows.is_empty(), "the guide has no table");

    let mut missing = Vec::new();
    for row in rows {
        let (_, link) = row.rsplit_once("](").expect("a link");
        let (file, functions) = link.split_once(") |").expect("a cell with functions");
        let source = fs::read_to_string(folder.join(file)).expect(file);

        for name in functions.split('`').skip(1).step_by(2) {
            if !source.contains(&format!("fn {name}(")) && !source.contains(&format!("fn {name}<"))
            {
                missing.push(format!("{file}: {name}"));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

#[test]
fn manual_has_the_pages_that_messages_and_comments_name() {
    let mut missing = Vec::new();
    for (file, text) in texts() {
        for rest in text.split("node/docs/").skip(1) {
            let end = rest
                .find(|letter: char| !letter.is_ascii_alphanumeric() && !"/._-".contains(letter));
            let page = Path::new(rest[..end.unwrap_or(rest.len())].trim_end_matches('.'));
            let is_page = page.extension().is_some_and(|extension| extension == "md");
            if is_page && !root().join("node/docs").join(page).exists() {
                missing.push(format!("{}: {}", file.display(), page.display()));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

#[test]
fn manual_uses_standard_terms() {
    let retired = [
        ("pass over", "skip"),
        ("passed over", "skipped"),
        ("passes over", "skips"),
        ("goes on", "continues"),
        ("mend", "repair"),
        ("mends", "repairs"),
        ("anew", "again"),
        ("for ever", "permanently"),
        ("patience", "timeout"),
        ("door", "sign-in page"),
        ("node's word", "unverified"),
        ("rule of blocks", "block validity rule"),
        ("records with a key", "keyed records"),
    ];
    let mut found = Vec::new();
    for (page, text) in pages().into_iter().filter(|(_, text)| !text.starts_with("<!-- Generated"))
    {
        // Code and quoted output are exempt: released names and messages cannot change.
        let prose = text.split('`').step_by(2).flat_map(str::split_whitespace);
        let words: Vec<_> =
            prose.map(|word| word.trim_matches(|letter: char| !letter.is_alphanumeric())).collect();
        let prose = format!(" {} ", words.join(" ").to_lowercase());
        for (phrase, standard) in retired {
            if prose.contains(&format!(" {phrase} ")) {
                found.push(format!("{}: write '{standard}', not '{phrase}'", page.display()));
            }
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}
