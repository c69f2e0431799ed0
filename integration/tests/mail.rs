//! Mail about inboxes, through a real Postfix, and through servers that fail.

use std::{fs, net::TcpListener, os::unix::fs::PermissionsExt as _};

use minidlt_integration::{
    Cluster, Mode, Postfix, commands::expect, free_base_port, not_run, until,
};

use crate::manual::type_in;

const NETWORK: &str = "
organisations: [Org01]
nodes: [{organisation: Org01}]
users:
  - {name: admin, organisation: Org01, roles: [admin, policyinvoker, submitter]}
  - {name: full, organisation: Org01, roles: [submitter]}
  - {name: gone, organisation: Org01, roles: [submitter]}
  - {name: info, organisation: Org01, roles: [submitter]}
";
const TASK: &str = r#"
export MINIDLT_AS=network/users/admin
cat > task.yaml <<END
schema: {}
key: [id]
states:
  field: status
  first: [open]
  steps: [{from: open, to: approved, policy: {organisation: Org01, role: submitter}}]
END
printf 'id\nT-1\n' > tasks.csv
minidlt record-type set task --from task.yaml
minidlt submit tasks.csv --type task
"#;

fn network(mail: &str) -> Cluster {
    let cluster = Cluster::init_from(NETWORK, 1, Mode::Bft);
    let port = free_base_port(1);
    let sign_in = format!("address: '127.0.0.1:{port}', url: 'http://localhost:{port}'");
    cluster.configure(0, &format!("sign_in: {{{sign_in}, mail: {{{mail}}}}}"));
    cluster
}

fn set_password(cluster: &Cluster, password: &str) {
    let file = cluster.node(0).join("smtp.password");
    fs::write(&file, password).expect("written");
    fs::set_permissions(file, fs::Permissions::from_mode(0o600)).expect("it is ours");
}

fn subscribe(cluster: &Cluster, user: &str, domain: &str) {
    expect(cluster, user, &format!("inbox --mail {user}@{domain}"), 0, &[]);
}

fn failures(cluster: &Cluster, reason: &str) -> f64 {
    let series = format!("minidlt_mail_failed_total{{reason=\"{reason}\"}} ");
    let metrics = cluster.metrics(0);
    let count = metrics.lines().find_map(|line| line.strip_prefix(&series));
    count.map_or(0.0, |count| count.parse().expect("a number"))
}

#[test]
#[ignore = "full"]
fn postfix_refuses_a_login_once_and_then_takes_each_address_on_its_merits() {
    let Some(postfix) = Postfix::start() else {
        return not_run("mail through Postfix", "Postfix runs only as root");
    };
    let mut cluster = network(&format!(
        "server: 'smtp://127.0.0.1:{}', from: 'Acme, Inc. <ledger@a.example>', user: ledger, \
         password_file: smtp.password, ca: {}",
        postfix.port,
        postfix.certificate().display()
    ));
    set_password(&cluster, "expired");
    cluster.start_all();
    subscribe(&cluster, "full", "b.example");
    subscribe(&cluster, "gone", "b.example");
    subscribe(&cluster, "info", "büro.example");
    type_in(&cluster, TASK);

    until("the login is refused", || failures(&cluster, "refused") > 0.0);
    assert_eq!(cluster.metric(0, "minidlt_mail_server_failing"), 1.0);
    expect(&cluster, "info", "inbox", 0, &["could not be sent"]);

    cluster.stop_node(0);
    set_password(&cluster, Postfix::PASSWORD);
    cluster.start_all();
    until("the full mailbox is tried again", || failures(&cluster, "deferred") >= 3.0);

    assert_eq!(failures(&cluster, "rejected"), 1.0);
    assert_eq!(cluster.metric(0, "minidlt_mail_sent_total"), 1.0);
    assert_eq!(cluster.metric(0, "minidlt_mail_server_failing"), 0.0);
    assert_eq!(postfix.log().matches("authentication failed").count(), 1, "{}", postfix.log());
    let [message] = &postfix.queue()[..] else { panic!("one message: {}", postfix.log()) };
    for part in
        ["To: info@xn--bro-hoa.example", "<ledger@a.example>", "List-Unsubscribe", "1 to approve"]
    {
        assert!(message.contains(part), "{part}: {message}");
    }
    assert!(!cluster.log(0).contains(Postfix::PASSWORD));
}

#[test]
#[ignore = "full"]
fn silent_server_and_damaged_subscriptions_stop_nothing() {
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = silent.local_addr().expect("an address");
    let mut cluster = network(&format!("server: 'smtps://{address}', from: ledger@a.example"));
    cluster.start_all();
    cluster.stop_node(0);

    fs::write(cluster.node(0).join("data/mail.json"), "").expect("written");
    cluster.start_all();
    assert!(cluster.log(0).contains("users must subscribe to mail again"));
    subscribe(&cluster, "info", "b.example");
    type_in(&cluster, TASK);

    until("the node gives up", || cluster.log(0).contains("the server did not answer in 20 s"));
    assert!(failures(&cluster, "unreachable") > 0.0);
}

#[test]
#[ignore = "full"]
fn check_config_refuses_a_sender_that_would_stop_the_node() {
    let cluster = network("server: 'smtp://127.0.0.1', from: 'a@a.example; b@a.example'");
    let said = type_in(&cluster, "minidlt check-config network/node0 2>&1 || echo exit $?");
    assert!(said.contains("sign_in.mail.from: write one") && said.contains("exit 2"), "{said}");
}
