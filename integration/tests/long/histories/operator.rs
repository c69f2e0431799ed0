//! What operators do to nodes, by the manual's page on backup and recovery.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    process::Command,
};

use minidlt_integration::{run, until};
use minidlt_simulator::model::{Member, Org, Role};
use serde_json::json;

use crate::network::{RealNetwork, Verdict, items, text};

const NEW_ARCHIVE_KEY: &str =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=archive";

#[derive(Default)]
pub struct Operator {
    /// The height at which the idle network is.
    pub height: u64,
    /// The height at which each node last started without its vote log. `None` if it has yet to
    /// start.
    lost_vote_logs: BTreeMap<Org, Option<u64>>,
    fillers: u64,
}

impl Operator {
    pub fn launch(network: &mut RealNetwork) -> Self {
        for founder in Org::FOUNDERS {
            let line = format!("{NEW_ARCHIVE_KEY} -keyout {founder}.key -out {founder}.crt");
            run(Command::new("openssl")
                .args(line.split(' '))
                .current_dir(&network.cluster.directory));
            let setting = format!("private: {{archive_to: ../../{founder}.crt}}\n");
            network.cluster.configure(network.node_of(founder), &setting);
        }
        network.cluster.start_all();
        Self::default()
    }

    pub fn kill(network: &mut RealNetwork, founder: Org) {
        if network.is_served(founder) {
            network.cluster.kill_node(network.node_of(founder));
        }
    }

    pub fn wipe(&mut self, network: &mut RealNetwork, founder: Org) {
        Self::kill(network, founder);
        let data = network.cluster.node(network.node_of(founder)).join("data");
        if data.exists() {
            fs::remove_dir_all(data).expect("removed");
        }
        self.lost_vote_logs.insert(founder, None);
    }

    pub fn archive(network: &RealNetwork, founder: Org) -> Verdict {
        network.run_as(
            founder.member(Role::Admin),
            &format!("archive archive-{founder} --private {founder}.crt"),
        )
    }

    pub fn restore(network: &RealNetwork, founder: Org) -> Verdict {
        let node = network.node_of(founder);
        let line = format!(
            "restore network/node{node} --from archive-{founder} --private-key {founder}.key"
        );
        network.run(&mut network.command(&line))
    }

    /// Continues the chain under a recovery genesis, with all nodes.
    pub fn recover(&mut self, network: &mut RealNetwork, signers: &BTreeSet<Member>) {
        let ledger = |node: usize| format!("--from network/node{node}/data/ledger");
        for node in network.cluster.running() {
            assert_eq!(network.cluster.stop_node(node), 0);
        }
        let create = format!(
            "recover create {} --genesis network/genesis.yaml --out recovery.yaml",
            ledger(0)
        );
        network.run(&mut network.command(&create)).unwrap();
        for signer in signers {
            let own = ledger(network.node_of(signer.organisation));
            network.run_as(*signer, &format!("recover sign recovery.yaml {own}")).unwrap();
        }
        let genesis = network.path("network/genesis.yaml");
        fs::rename(network.path("recovery.yaml"), &genesis).expect("renamed");
        if let Some(shop) = &network.shop {
            fs::copy(genesis, network.path(&shop.directory).join("genesis.yaml")).expect("copied");
        }
        for node in 0..network.cluster.size() {
            network
                .run(&mut network.command(&format!("restore network/node{node} {}", ledger(node))))
                .unwrap();
        }
        self.lost_vote_logs.clear();
        network.cluster.start_all();
    }

    /// Writes off all that a member lacks.
    pub fn write_off(network: &RealNetwork, member: Org) -> Verdict {
        let page = network.get(member, "/v1/private/missing").unwrap();
        let own = items(&page["items"])
            .filter(|item| items(&item["organisations"]).any(|name| name == member.as_str()));
        let ids: Vec<_> = own.map(|item| text(&item["id"])).into_iter().collect();
        if ids.is_empty() {
            return Err(format!("{member} lacks nothing"));
        }
        network.run_as(member.member(Role::Admin), &format!("private write-off {}", ids.join(" ")))
    }

    /// Returns when the node is ready. `others` are the founders whose nodes vote.
    pub fn start(&mut self, network: &mut RealNetwork, founder: Org, others: &[Org]) {
        let node = network.node_of(founder);
        let started = self.lost_vote_logs.get(&founder);
        if started.is_none_or(|started| started.is_some_and(|height| height < self.height)) {
            network.cluster.start_node(node);
            return network.cluster.wait_ready(node);
        }
        self.lost_vote_logs.insert(founder, Some(self.height));
        let [submitter, _, _] = others else {
            // The network needs its vote.
            network.cluster.start_node_with(node, &["--vote-from", &(self.height + 1).to_string()]);
            return network.cluster.wait_ready(node);
        };
        network.cluster.start_node(node);
        network.cluster.wait_started(node);
        until(&format!("the node of {founder} is ready, in a network that is not idle"), || {
            self.fillers += 1;
            network.write("filler.json", json!({"filler": self.fillers}));
            network
                .run_as(submitter.member(Role::Submitter), "submit filler.json --public-only")
                .unwrap();
            network.cluster.is_ready(node)
        });
    }
}
