//! One `network.yaml` with hosted members, for `app test`, `demo --app` and `init`.

use minidlt_integration::free_base_port;

use super::Workspace;
use crate::manual::{PidFile, type_at};

const NETWORK: &str = "
network: clearing
organisations: [Centre, Alder, Birch, Cedar]
nodes: [{organisation: Centre}, {organisation: Birch}]
hosted: [{organisation: Alder, host: Birch}, {organisation: Cedar, host: Centre}]
users:
  - {name: centre, organisation: Centre, roles: &all [admin, policyinvoker, submitter]}
  - {name: alder, organisation: Alder, roles: *all}
  - {name: birch, organisation: Birch, roles: *all}
  - {name: cedar, organisation: Cedar, roles: *all}
books: {clearing: clearing.yaml}
record_types: {notice: notice.yaml, charge: charge.yaml}
";

const NEW_HOLDER: &str = "
begin_with: ../first
steps:
  - {as: [centre, birch], apply: .}
  - {as: [centre, alder, birch], accept: charge}
  - as: birch
    load: charge
    rows: [{number: B-1, creditor: Birch, debtor: Alder, amount: 1, day: 2025-11-03, text: Cedar}]
  - {record: charge B-1, visible_to: [Centre, Alder, Birch, Cedar]}
";

fn with_hosted_members() -> Workspace {
    let workspace = Workspace::with_example("clearing");
    workspace.write("network.yaml", NETWORK);
    workspace
}

fn add_holder(workspace: &Workspace) {
    workspace.edit("charge.yaml", "/creditor, /debtor]", "/creditor, /debtor, /text]");
}

#[test]
#[ignore = "full"]
fn hosted_members_and_acceptance_give_the_same_results_on_nodes() {
    let workspace = with_hosted_members();
    let on_nodes =
        |name: &str| format!("{name} --verbose --nodes --base-port {}", free_base_port(2));
    assert_eq!(workspace.test(&on_nodes("ordinary"), 0), workspace.test("ordinary --verbose", 0));

    type_at(workspace.path(), "cp -r pool first");
    add_holder(&workspace);
    workspace.write("scenarios/holder.yaml", NEW_HOLDER);
    assert_eq!(workspace.test(&on_nodes("holder"), 0), workspace.test("holder --verbose", 0));
}

#[test]
#[ignore = "full"]
fn demo_has_hosted_members_and_signers_of_its_change_see_a_summary_first() {
    let workspace = with_hosted_members();
    let _nodes =
        [0, 1].map(|node| PidFile(workspace.path().join(format!("net/node{node}/node.pid"))));
    let run = |script: &str| type_at(workspace.path(), &format!("exec 2>&1\n{script}"));

    let port = free_base_port(2);
    let printed = run(&format!(
        "minidlt demo --app pool --dir net --detach --base-port {port}
        minidlt balance list clearing --as net/users/centre --account Alder --format csv"
    ));
    assert!(printed.contains("Alder,EUR,-749.50"), "{printed}");

    add_holder(&workspace);
    workspace.edit(
        "charge.yaml",
        "type: string, format: date}",
        "type: string, format: date-time}",
    );
    workspace.edit(
        "charge.yaml",
        "type: string, format: date}",
        "type: string, format: date-time}",
    );
    workspace.edit("network.yaml", "notice: notice.yaml", "reminder: notice.yaml");
    let summary = "summary: this sets 2 definitions: 1 existing, 1 new\n  \
                   record type charge: adds holder /text; changes its schema\n  \
                   record type reminder: new; moves amounts in clearing; held by /company, Centre\n\
                   details:\n";

    let printed = run("minidlt app apply pool --out change.json --as net/users/centre");
    let hint = "with --accept, each admin who signs this would accept its new parties\n";
    assert!(printed.starts_with(&format!("{hint}{summary}")), "{printed}");
    assert!(printed.contains("left alone: record types that are only on the network: notice"));
    assert!(printed.contains("the formula of \"due\" may give addMonths a date-time"), "{printed}");

    let printed = run("minidlt endorse change.json --check --as net/users/birch");
    assert!(printed.starts_with(summary) && printed.contains("\"set_definitions\""), "{printed}");

    let printed = run(&format!(
        "id=$(minidlt app apply pool --propose --as net/users/centre 2>&1 | tail -1 | sed 's/.* //')
        minidlt proposals sign $id --as net/users/birch --node https://localhost:{port}"
    ));
    assert!(printed.starts_with(summary) && printed.contains("reminder is new"), "{printed}");
}

#[test]
#[ignore = "full"]
fn hosted_founder_makes_its_own_keys_and_can_leave_its_host() {
    let workspace = with_hosted_members();
    let port = free_base_port(2);
    workspace.edit(
        "network.yaml",
        "Centre}, {organisation: Birch}",
        &format!("Centre, port: {port}}}, {{organisation: Birch, port: {}}}", port + 10),
    );
    let _nodes =
        [0, 1].map(|node| PidFile(workspace.path().join(format!("net/node{node}/node.pid"))));

    let script = format!(
        "for name in Centre Alder Birch Cedar; do
            minidlt init --network pool/network.yaml --organisation $name --dir $name
        done
        test ! -e Birch/users/alder -a ! -e Birch/organisations/Alder
        for name in Centre Alder Birch Cedar; do
            minidlt genesis --network pool/network.yaml --dir $name \
                Centre/Centre.yaml Alder/Alder.yaml Birch/Birch.yaml Cedar/Cedar.yaml
            cmp Centre/genesis.yaml $name/genesis.yaml
        done

        minidlt renew Alder/users/alder --csr alder.csr
        minidlt renew alder.csr --for alder@Alder --ca Birch/organisations/Birch > alder.crt
        minidlt renew Alder/users/alder --issued alder.crt
        cp -r Centre net
        cp -r Birch/node1 net
        minidlt demo --dir net --no-data --detach
        minidlt submit pool/alder.csv --type charge --as Alder/users/alder

        minidlt join net/genesis.yaml --organisation Alder --hosted-by Centre --dir moved \
            --recovery-key Alder/organisations/Alder/recovery.key --node https://localhost:{port}
        minidlt organisation admit moved/request.json --as net/users/centre"
    );
    let printed = type_at(workspace.path(), &script);
    assert!(printed.contains("1 new") && printed.contains("Alder moved"), "{printed}");
}
