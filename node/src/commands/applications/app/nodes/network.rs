//! All users of a temporary network. A step may follow the last at another node, so each write
//! waits for all nodes.

use std::{
    collections::BTreeMap,
    path::Path,
    time::{Duration, Instant},
};

use actix_rt::time::sleep;
use futures_util::future::try_join_all;
use minidlt_client::{ClientError, proposals::Review};
use minidlt_config::network::Network;
use minidlt_protocol::{
    registry::{Registry, Role},
    types::{Identity, Name},
};
use minidlt_sandbox::{Call, Reply};
use minidlt_wire::{PeerState, ProblemKind, Status};

use super::user::{TIMEOUT, User};

const ASK_EVERY: Duration = Duration::from_millis(20);
/// A holder drops a proposal that fails its checks, and says nothing.
const GOSSIP_TIME: Duration = Duration::from_secs(20);
/// A node tells its time in whole seconds, and a little late.
const CLOCK_TOLERANCE_SECONDS: i64 = 2;

pub struct Users {
    by_name: BTreeMap<Name, User>,
    /// One of each organisation.
    admins: BTreeMap<Name, User>,
}

impl Users {
    pub async fn connect(layout: &Network, directory: &Path) -> Result<Self, ClientError> {
        let mut users = Self { by_name: BTreeMap::new(), admins: BTreeMap::new() };
        for member in &layout.users {
            let user = User::connect(&directory.join("users").join(member.name.as_str())).await?;
            if member.roles.contains(&Role::Admin) {
                users.admins.insert(member.organisation.clone(), user.clone());
            }
            users.by_name.insert(member.name.clone(), user);
        }
        users.synchronise().await?;
        Ok(users)
    }

    pub async fn registry(&self) -> Result<Registry, ClientError> {
        let admin = self.admins.values().next().ok_or_else(ClientError::no_node)?;
        admin.node.registry(admin.session.user.genesis.consensus).await
    }

    pub async fn perform(
        &self,
        user: &Identity,
        calls: Vec<Call>,
    ) -> Result<Vec<Reply>, ClientError> {
        let user = self.user(user)?;
        let writes = calls.iter().any(|call| !matches!(call, Call::Http { .. }));
        let replies =
            try_join_all(calls.into_iter().map(|call| self.perform_one(user, call))).await?;
        if writes {
            self.synchronise().await?;
        }
        Ok(replies)
    }

    fn user(&self, identity: &Identity) -> Result<&User, ClientError> {
        self.by_name.get(&identity.name).ok_or_else(ClientError::no_node)
    }

    async fn perform_one(&self, user: &User, call: Call) -> Result<Reply, ClientError> {
        let proposes = matches!(call, Call::Propose(_) | Call::Sign { .. });
        let reply = user.perform(call).await?;
        if proposes
            && let Reply::Text(id) = &reply
            && let Ok(id) = id.parse()
        {
            let review = user.review(&id).await?;
            if review.proposal.complete || review.proposal.ended.is_some() {
                return self.user(&review.proposal.author)?.complete(&review.draft).await;
            }
            self.await_gossip(&review).await?;
        }
        Ok(reply)
    }

    /// Waits until all who may see a proposal have its signatures.
    async fn await_gossip(
        &self,
        Review { proposal, draft, .. }: &Review,
    ) -> Result<(), ClientError> {
        let began = Instant::now();
        let private = draft.body.operation.private_records().first();
        for (organisation, admin) in &self.admins {
            if private.is_none_or(|private| private.holders.contains(organisation)) {
                let is_over = async || match admin.review(&proposal.id).await {
                    Err(error) if error.is(ProblemKind::NotFound) => {
                        Ok(began.elapsed() > GOSSIP_TIME)
                    }
                    copy => copy.map(|copy| {
                        copy.proposal.endorsers == proposal.endorsers && !copy.lacks_content()
                    }),
                };
                until(&format!("{organisation} has the proposal"), is_over).await?;
            }
        }
        Ok(())
    }

    /// Waits until all nodes have the same time, the last block, and their private contents and
    /// books.
    pub async fn synchronise(&self) -> Result<(), ClientError> {
        let are_current = async || {
            let statuses =
                try_join_all(self.admins.values().map(|admin| admin.node.status())).await?;
            let has_time = self
                .admins
                .values()
                .all(|admin| admin.node.clock_ahead().abs() <= CLOCK_TOLERANCE_SECONDS);
            Ok(has_time
                && statuses
                    .iter()
                    .all(|status| status.height == statuses[0].height && is_idle(status)))
        };
        until("all nodes have caught up", are_current).await
    }
}

fn is_idle(status: &Status) -> bool {
    status.indexes.height >= status.height
        && status.private_lacking == 0
        && status.books.iter().all(|book| book.behind == 0)
        && status.peers.iter().all(|peer| peer.state == PeerState::Connected)
}

pub async fn until(
    goal: &str,
    is_reached: impl AsyncFn() -> Result<bool, ClientError>,
) -> Result<(), ClientError> {
    let began = Instant::now();
    while !is_reached().await? {
        if began.elapsed() > TIMEOUT {
            let seconds = TIMEOUT.as_secs();
            return Err(ClientError::Usage(format!(
                "timed out after {seconds} s, waiting until {goal}; try again"
            )));
        }
        sleep(ASK_EVERY).await;
    }
    Ok(())
}
