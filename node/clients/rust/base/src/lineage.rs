//! Whether a node serves the user's network. A recovery gives a chain another id, and either of
//! them may be from before it.

use minidlt_protocol::{
    genesis::Genesis,
    types::{Hash, Height},
};
use minidlt_wire::Status;

use crate::{error::ClientError, transport::node::NodeClient};

/// The ids that the chain of this genesis has had, the oldest first. The last is its own.
pub fn networks(genesis: &Genesis) -> Vec<Hash> {
    let former = genesis.successions().into_iter().map(|(_, predecessor)| predecessor.genesis.id());
    former.chain([genesis.id()]).collect()
}

/// Checks that a node serves the last of these [`networks`].
pub fn check(node: &NodeClient, status: &Status, networks: &[Hash]) -> Result<(), ClientError> {
    let url = node.url().to_string();
    let theirs = status.network.id;
    let Some((ours, former)) = networks.split_last().filter(|(ours, _)| **ours != theirs) else {
        return Ok(());
    };
    Err(match status.recoveries.iter().find(|recovery| recovery.before == *ours) {
        Some(recovery) => ClientError::OutdatedGenesis { url, height: recovery.height },
        None if former.contains(&theirs) => ClientError::OutdatedNode { url },
        None => {
            ClientError::OtherNetwork { url, theirs: theirs.to_string(), ours: ours.to_string() }
        }
    })
}

/// The network that a stream reads. It follows the chain across recoveries.
pub(crate) struct StreamNetwork {
    networks: Vec<Hash>,
    /// Whether a node has served the last of them. Only then is the stream's height known to be one
    /// of that network.
    was_served: bool,
}

impl StreamNetwork {
    pub fn of(genesis: &Genesis) -> Self {
        Self { networks: networks(genesis), was_served: false }
    }

    /// Checks that a node has the chain of the blocks before `next`. Warns once of each recovery.
    pub fn check(
        &mut self,
        node: &NodeClient,
        status: &Status,
        next: Height,
    ) -> Result<(), ClientError> {
        let replaced = |why| Err(ClientError::ChainReplaced { url: node.url().to_string(), why });
        match check(node, status, &self.networks) {
            Err(ClientError::OutdatedGenesis { height, .. })
                if self.was_served && next > height.next() =>
            {
                return replaced(format!(
                    "the network was recovered after block {height}, without the later ones"
                ));
            }
            Err(outdated @ ClientError::OutdatedGenesis { .. }) => {
                node.notices.warn(format_args!("{outdated}; this stream continues"));
                let former = status.recoveries.iter().map(|recovery| recovery.before);
                self.networks = former.chain([status.network.id]).collect();
            }
            Err(ClientError::OtherNetwork { theirs, ours, .. }) => {
                return replaced(format!("it serves network {theirs}, and not {ours}"));
            }
            checked => checked?,
        }
        self.was_served = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::genesis::Recovery;

    use super::*;
    use crate::{fixture, mock_node::node_at};

    const fn id(number: u8) -> Hash {
        Hash::from_bytes([number; 32])
    }

    /// The status of a network that was recovered after these blocks. Its ids count from 0.
    fn recovered(heights: &[u64]) -> Status {
        let mut status = fixture::status(&[]);
        status.network.id = id(0);
        for (number, height) in (0..).zip(heights) {
            let height = Height::new(*height);
            let before = id(number);
            let after = id(number + 1);
            status.recoveries.push(Recovery { height, before, after, without: Vec::new() });
            status.network.id = after;
        }
        status
    }

    #[test]
    fn whoever_is_from_before_a_recovery_is_named() {
        let said = |status, networks: &[u8]| {
            check(&node_at(1), &status, &networks.iter().copied().map(id).collect::<Vec<_>>())
        };
        assert!(said(recovered(&[5]), &[0, 1]).is_ok());
        let file = said(recovered(&[5, 9]), &[0, 1]).unwrap_err();
        assert!(
            file.to_string().contains("recovered after block 9, ") && !file.may_be_this_nodes(),
            "{file}"
        );
        let node = said(recovered(&[]), &[0, 1]).unwrap_err();
        assert!(
            matches!(node, ClientError::OutdatedNode { .. }) && node.may_be_this_nodes(),
            "{node}"
        );
        assert!(matches!(said(recovered(&[5]), &[7]), Err(ClientError::OtherNetwork { .. })));
    }

    #[test]
    fn stream_crosses_a_recovery_unless_it_has_read_beyond() {
        let node = node_at(1);
        let after = |first: u8, steps: &[(&[u64], u64)]| {
            let mut stream = StreamNetwork { networks: vec![id(first)], was_served: false };
            steps.iter().try_for_each(|(heights, next)| {
                stream.check(&node, &recovered(heights), Height::new(*next))
            })
        };
        let is_replaced = |checked| matches!(checked, Err(ClientError::ChainReplaced { .. }));
        assert!(after(0, &[(&[], 1), (&[5], 6), (&[5], 9), (&[5, 9], 10)]).is_ok());
        assert!(after(0, &[(&[5], 20)]).is_ok(), "it was begun after the recovery");
        assert!(is_replaced(after(0, &[(&[], 1), (&[5], 7)])));
        assert!(is_replaced(after(0, &[(&[5], 1), (&[5, 9], 11)])));
        assert!(is_replaced(after(7, &[(&[5], 1)])));
        assert!(after(0, &[(&[5], 6), (&[], 8)]).unwrap_err().is_transient(), "it never goes back");
    }
}
