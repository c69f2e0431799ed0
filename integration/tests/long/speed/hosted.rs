//! The cost of a thousand hosted members.

use minidlt_integration::{Author, Client, Cluster, Mode, PATIENCE, figures::Aim, now};
use minidlt_protocol::{
    crypto::SecretKey,
    governance::{Join, JoinRequest},
};
use serde_json::json;

use crate::bench::{bench, figure};

const ADMINS: [&str; 4] = ["admin", "admin-Org02", "admin-Org03", "admin-Org04"];

fn admit(cluster: &Cluster, count: usize) {
    let admins = ADMINS.map(|name| Author::of(cluster, name));
    let mut clients = [0, 1, 2, 3].map(|node| Client::new(cluster, node, ADMINS[node]).patient());
    for number in 0..count {
        let key = |kind| {
            SecretKey::from_bytes(&std::array::from_fn(|at| {
                [kind, number as u8, (number >> 8) as u8][at % 3]
            }))
            .expect("a key")
        };
        let host = &admins[number % 4];
        let request = json!({
            "network": host.network,
            "created": now(),
            "organisation": format!("Farm{number}"),
            "admin": "admin",
            "admin_key": key(1).public_key(),
            "host": host.identity.organisation,
            "recovery_key": key(2).public_key(),
        });
        let request: JoinRequest = serde_json::from_value(request).expect("a request");
        let join = Join { signature: key(1).sign(&request.statement()), request };
        let signed = host.sign_with(
            &host.body_of(0, &json!({"change": {"join": join}})),
            [1, 2].map(|next| &admins[(number + next) % 4]),
        );
        let (_, answer) = clients[number % 4].submit(&signed, PATIENCE / 2).expect("an answer");
        assert!(answer.contains(r#""ok""#), "{answer}");
    }
}

#[test]
fn thousand_hosted_members_cost_little() {
    let [plain, hosting] = [(); 2].map(|()| Cluster::start(4, Mode::Bft));
    admit(&hosting, 1_000);
    let rate = |cluster: &Cluster| {
        figure(
            &bench("hosted", "5s", &["--network", &cluster.network().display().to_string()]),
            "committed_per_s",
        )
    };
    let mut ratios = [(); 3].map(|()| rate(&hosting) / rate(&plain));
    ratios.sort_by(f64::total_cmp);
    let memory = [0, 1, 2, 3].map(|node| hosting.peak_memory(node));
    println!("with hosted members: {ratios:.2?} of the rate, {memory:?} MiB");
    Aim::AtLeast(0.8).report("rate with hosted members to that without", ratios[1]);
    let peak = memory.into_iter().max().expect("there are nodes");
    Aim::AtMost(500.0).report("peak memory with hosted members, MiB", peak as f64);
}
