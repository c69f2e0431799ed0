//! `minidlt app` against running networks.

use std::fs;

use minidlt_integration::{
    Cluster, Mode,
    commands::{expect, minidlt},
    free_base_port,
    released::{commits, renew_certificates, with_each},
    root, until,
};

use crate::manual::{PidFile, marked, type_at, type_in};

/// A book, and five types that use it and refer to each other.
fn write_application(cluster: &Cluster) -> String {
    let folder = cluster.directory.path().join("points");
    fs::create_dir(&folder).expect("a folder");
    let mut manifest =
        "organisations: []\nnodes: []\nbooks: {points: points.yaml}\nrecord_types:\n".to_owned();
    for number in 0..5 {
        manifest += &format!("  t{number}: t{number}.yaml\n");
        let next = (number + 1) % 5;
        let definition = format!(
            "schema: {{}}\nkey: [id]\nreferences: {{next: t{next}}}\n\
             moves: [{{book: points, asset: P, to: /to, amount: 3}}]\n"
        );
        fs::write(folder.join(format!("t{number}.yaml")), definition).expect("written");
    }
    fs::write(folder.join("points.yaml"), "decimals: 0\nissue: {organisation: Org01, role: admin}")
        .expect("written");
    fs::write(folder.join("network.yaml"), manifest).expect("written");
    folder.display().to_string()
}

fn propose(cluster: &Cluster, folder: &str) -> String {
    let said = expect(cluster, "admin", &format!("app apply {folder} --propose"), 0, &[]);
    said.split(|next: char| !next.is_ascii_hexdigit())
        .find(|word| word.len() == 64)
        .expect("an id")
        .into()
}

fn sign(cluster: &Cluster, proposal: &str) -> (i32, String) {
    minidlt(cluster, "admin-Org02", &["proposals", "sign", proposal, "--node", &cluster.api(0)])
}

fn await_no_changes(cluster: &Cluster, folder: &str) {
    until("it is applied", || {
        minidlt(cluster, "admin", &["app", "diff", folder]) == (0, "no changes\n".into())
    });
}

#[test]
#[ignore = "full"]
fn book_and_five_types_take_one_proposal_and_an_overtaken_one_changes_nothing() {
    let cluster = Cluster::start(2, Mode::Bft);
    let folder = write_application(&cluster);
    expect(
        &cluster,
        "admin",
        &format!("app diff {folder} --exit-code"),
        1,
        &["6 definitions would change"],
    );
    expect(&cluster, "admin", &format!("app apply {folder}"), 1, &["policy 'policies' is not met"]);
    let (code, said) = sign(&cluster, &propose(&cluster, &folder));
    assert_eq!(code, 0, "{said}");
    await_no_changes(&cluster, &folder);
    let used = type_in(
        &cluster,
        r#"export MINIDLT_AS=network/users/admin
        echo '{"id": "A", "to": "Org02"}' > rows.jsonl
        minidlt submit rows.jsonl --type t0
        minidlt app export copy
        minidlt app apply copy
        echo 'fixed: [to]' | tee -a points/t0.yaml >> points/t1.yaml
        echo 'indexes: [to]' >> copy/types/t1.yaml"#,
    );
    assert!(used.contains("1 new") && used.ends_with("no changes\n"), "{used}");

    expect(
        &cluster,
        "admin",
        &format!("app diff {folder}"),
        0,
        &["fixed", "version 1", "2 definitions would change"],
    );
    let slower = propose(&cluster, &folder);
    let copy = cluster.directory.path().join("copy").display().to_string();
    sign(&cluster, &propose(&cluster, &copy));
    await_no_changes(&cluster, &copy);
    let (code, said) = sign(&cluster, &slower);
    assert!(code != 0 && said.contains("has revision 1 by now"), "{code}: {said}");
    expect(&cluster, "admin", &format!("app diff {copy} --exit-code"), 0, &["no changes"]);
}

#[test]
#[ignore = "ci"]
fn definitions_of_each_release_export_and_compare_as_unchanged() {
    let name = "applications::definitions_of_each_release_export_and_compare_as_unchanged";
    with_each(&commits(), name, |mut cluster| {
        renew_certificates(&cluster);
        cluster.start_all();
        let said = type_in(
            &cluster,
            "export MINIDLT_AS=network/users/admin
            minidlt app export copy >&2
            test $(ls copy/types | wc -l) = $(minidlt record-type list | wc -l)
            minidlt app diff copy --exit-code
            minidlt app apply copy --propose",
        );
        assert_eq!(said, "no changes\nno changes\n");
    });
}

#[test]
#[ignore = "full"]
fn export_of_each_release_can_be_explained_and_tested() {
    let name = "applications::export_of_each_release_can_be_explained_and_tested";
    with_each(&commits(), name, |mut cluster| {
        renew_certificates(&cluster);
        cluster.start_all();
        type_in(
            &cluster,
            "minidlt app export copy --as network/users/admin
            minidlt app explain copy
            minidlt app test copy",
        );
    });
}

#[test]
#[ignore = "full"]
fn tutorial_runs_as_printed() {
    const PAGE: &str = "node/docs/build/tutorial.md";
    let directory = tempfile::tempdir().expect("a directory");
    let _nodes = [0, 1, 2]
        .map(|node| PidFile(directory.path().join(format!("network/node{node}/node.pid"))));
    let port = free_base_port(3);
    // A script is faster than a person: Birch's node may not have the proposal yet.
    let script = marked(PAGE, "<!-- run by integration/tests/applications.rs: tutorial -->", &[])
        .replace("--detach", &format!("--detach --base-port {port}"))
        .replace("proposals sign", &format!("proposals sign --node https://localhost:{port}"));
    let printed = type_at(directory.path(), &script);
    let page = fs::read_to_string(root().join(PAGE)).expect("the page");
    let shown = page.split("```").filter_map(|block| block.strip_prefix("text\n"));
    for expected in shown.chain(["3 definitions would change", "\nno changes\n"]) {
        assert!(printed.contains(expected), "{expected}: {printed}");
    }
}

#[test]
#[ignore = "full"]
fn recipes_pass_their_scenarios() {
    let directory = tempfile::tempdir().expect("a directory");
    let script = marked(
        "node/docs/build/recipes.md",
        "<!-- run by integration/tests/applications.rs: recipes -->",
        &[],
    );
    let printed = type_at(directory.path(), &script);
    assert!(
        ["opening", "fee", "escrow", "correction"].iter().all(|name| printed.contains(name)),
        "{printed}"
    );
}
