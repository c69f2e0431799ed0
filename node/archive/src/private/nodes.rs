//! The nodes that can provide an organisation's private records, and whose records these include.

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::join_all;
use minidlt_client_base::{ClientError, NodeClient, Session};
use minidlt_protocol::{
    registry::Organisation,
    types::{Height, Name},
};
use tokio::time::{Instant, sleep};

/// Limit: the time for a node to tell an archive whom it serves. Then it is left out until the next
/// blocks are saved.
const SURVEY_TIME: Duration = Duration::from_secs(20);
/// The last block may have come from a node that is a moment ahead.
const CATCH_UP_TIME: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(100);

pub struct OwnNodes {
    /// Those that have not failed.
    pub nodes: Vec<NodeClient>,
    /// The last failure of a node that may have what the others lack.
    pub failure: Option<ClientError>,
    /// The user's organisation, and those that it hosts.
    pub tenants: BTreeSet<Name>,
    /// The others that have ever changed their host. The nodes may still keep records for them.
    pub moved: BTreeSet<Name>,
    pub arrivals: u64,
    pub is_hosted: bool,
}

impl OwnNodes {
    /// Finds those that have this block. `None` if all nodes belong to other organisations.
    pub async fn find(session: &Session, height: Height) -> Result<Option<Self>, ClientError> {
        let own = &session.user.identity.organisation;
        let mut found = Self {
            nodes: Vec::new(),
            failure: None,
            tenants: [own.clone()].into(),
            moved: BTreeSet::new(),
            arrivals: 0,
            is_hosted: false,
        };
        let answers = join_all(
            session.nodes.iter().map(|node| node.within(SURVEY_TIME, survey(node, height))),
        )
        .await;
        for (node, answer) in session.nodes.iter().zip(answers) {
            match answer {
                Ok(Some(organisations)) => found.add(node, own, organisations),
                Ok(None) => {}
                Err(error) => found.failure = Some(error),
            }
        }
        if found.nodes.is_empty() {
            return found.failure.map_or(Ok(None), Err);
        }
        Ok(Some(found))
    }

    fn add(&mut self, node: &NodeClient, own: &Name, organisations: Vec<Organisation>) {
        self.nodes.push(node.clone());
        for organisation in organisations {
            if organisation.name == *own {
                self.arrivals = self.arrivals.max(organisation.arrivals);
                self.is_hosted = organisation.host().is_some();
            } else if organisation.host() == Some(own) {
                self.tenants.insert(organisation.name);
            } else if organisation.hosting.is_some_and(|hosting| hosting.former_host.is_some()) {
                self.moved.insert(organisation.name);
            }
        }
    }

    /// Continues without a node. Returns its error if it was the last one.
    pub fn leave_out(
        &mut self,
        failed: &NodeClient,
        error: ClientError,
    ) -> Result<(), ClientError> {
        self.nodes.retain(|node| node.url() != failed.url());
        if self.nodes.is_empty() {
            return Err(error);
        }
        self.failure = Some(error);
        Ok(())
    }
}

/// `None` for a node of another organisation.
async fn survey(
    node: &NodeClient,
    height: Height,
) -> Result<Option<Vec<Organisation>>, ClientError> {
    if !node.is_own().await? {
        return Ok(None);
    }
    let began = Instant::now();
    while let Err(error) = node.height_from(height).await {
        if began.elapsed() >= CATCH_UP_TIME {
            return Err(error);
        }
        sleep(PAUSE).await;
    }
    node.organisations().await.map(Some)
}
