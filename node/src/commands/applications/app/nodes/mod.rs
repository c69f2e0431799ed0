//! Runs a scenario on real nodes of this machine. They and their files are gone afterwards, also
//! after a signal.

mod clock;
mod network;
mod user;

use std::{io, mem, net::Ipv4Addr, path::PathBuf, sync::Arc};

use actix_rt::{System, SystemRunner};
use minidlt_application::scenario::{Backend, Scenario, StepReport};
use minidlt_client::{ClientError, time::now};
use minidlt_config::network::{Network, PORT_STRIDE};
use minidlt_networks::{
    bench::{Cluster, free_ports},
    interrupt::Interrupts,
    layout::{Stop, lay_out},
};
use minidlt_protocol::{
    registry::Registry,
    types::{Identity, Timestamp},
};
use minidlt_sandbox::{Call, Error, Reply};

use self::{clock::Clock, network::Users};
use crate::{failure::Failure, say};

pub struct Launcher {
    runtime: Runtime,
    base_port: Option<u16>,
    clock: Option<Clock>,
}

struct Runtime {
    interrupts: Interrupts,
    system: SystemRunner,
}

struct Nodes<'a> {
    launcher: &'a mut Launcher,
    users: Users,
}

impl Launcher {
    pub fn new(base_port: Option<u16>, clock_file: Option<PathBuf>) -> io::Result<Self> {
        let system = System::new();
        let interrupts = system.block_on(async { Interrupts::listen() })?;
        Ok(Self {
            runtime: Runtime { interrupts, system },
            base_port,
            clock: clock_file.map(Clock::new),
        })
    }

    pub fn run(&mut self, scenario: &Scenario) -> Result<Vec<StepReport>, Failure> {
        let reports = self.run_on_cluster(scenario);
        self.runtime.interrupts.last().map_or(reports, |signal| Err(signal.into()))
    }

    fn run_on_cluster(&mut self, scenario: &Scenario) -> Result<Vec<StepReport>, Failure> {
        if let Some(clock) = &self.clock {
            self.runtime.wait(clock.set(scenario.start)).map_err(Failure::failed)?;
        }
        let base_port =
            self.base_port.map_or_else(|| free_ports(scenario.layout.nodes.len()), Ok)?;
        let layout = on_this_machine(scenario.layout.clone(), base_port)?;
        let mut cluster = Cluster::empty(say::notices())?;
        let directory = cluster.directory().to_owned();
        lay_out(&layout, &directory, &Stop::default())?;
        cluster.launch(&layout, &directory, None, None)?;
        self.runtime.wait(cluster.ready()).map_err(Failure::failed)?;
        let users =
            self.runtime.wait(Users::connect(&layout, &directory)).map_err(Failure::failed)?;
        let reports = scenario.run(&mut Nodes { launcher: self, users });
        cluster.check_alive()?;
        reports.map_err(Failure::failed)
    }
}

/// The folder may name the hosts of a real network. As in memory, each user talks to one node of
/// its own organisation, or of its host.
fn on_this_machine(mut layout: Network, base_port: u16) -> Result<Network, ClientError> {
    let mut ports = (base_port..u16::MAX - PORT_STRIDE)
        .step_by(PORT_STRIDE.into())
        .take_while(|port| *port > 0);
    for node in &mut layout.nodes {
        node.host = Ipv4Addr::LOCALHOST.to_string();
        let unfit = || {
            ClientError::Usage(format!(
                "--base-port {base_port} leaves a node without ports; use another"
            ))
        };
        node.port = ports.next().ok_or_else(unfit)?;
    }

    let mut users = mem::take(&mut layout.users);
    for user in &mut users {
        let home = layout.host_of(&user.organisation);
        let gateway = layout.nodes.iter().position(|node| node.organisation == *home);
        user.gateways = Vec::from_iter(gateway);
    }
    layout.users = users;
    Ok(layout)
}

impl Runtime {
    /// Fails at once after a signal, so that the scenario ends.
    fn wait<T>(
        &mut self,
        work: impl Future<Output = Result<T, impl ToString>>,
    ) -> Result<T, Error> {
        if let Some(signal) = self.interrupts.last() {
            return Err(Error::fault(signal));
        }
        self.system
            .block_on(self.interrupts.until_interrupted(work))
            .map_err(Error::fault)?
            .map_err(Error::fault)
    }
}

impl Backend for Nodes<'_> {
    fn perform(&mut self, user: &Identity, calls: Vec<Call>) -> Result<Vec<Reply>, Error> {
        self.launcher.runtime.wait(self.users.perform(user, calls))
    }

    fn registry(&mut self) -> Result<Arc<Registry>, Error> {
        self.launcher.runtime.wait(self.users.registry()).map(Arc::new)
    }

    fn now(&self) -> Timestamp {
        now()
    }

    fn advance_to(&mut self, time: Timestamp) -> Result<(), Error> {
        let Launcher { runtime, clock, .. } = self.launcher;
        runtime.wait(
            clock.as_ref().ok_or_else(|| Error::fault("its clock cannot be set"))?.set(Some(time)),
        )?;
        runtime.wait(self.users.synchronise())
    }
}
