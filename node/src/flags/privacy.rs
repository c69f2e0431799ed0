//! Finds records by key, whether they are public or private.

use minidlt_client::{ClientError, NodeClient, Session};
use minidlt_client_core::private::holders;
use minidlt_protocol::types::Name;
use minidlt_wire::OneRecordQuery;

#[derive(Debug, Default, clap::Args)]
pub struct Holders {
    /// Select only private records held by exactly these organisations and yours
    #[arg(long, value_name = "ORGANISATION,…", value_delimiter = ',')]
    pub private_to: Vec<Name>,
}

// The same for commands that also read public records.
#[derive(Debug, Default, clap::Args)]
pub struct Privacy {
    #[command(flatten)]
    pub holders: Holders,
    /// Select only public records, and confirm that any new values are meant to be public
    #[arg(long, conflicts_with = "private_to")]
    pub public_only: bool,
}

impl Holders {
    /// Empty if none are given.
    pub fn names(&self, session: &Session) -> Vec<Name> {
        if self.private_to.is_empty() {
            vec![]
        } else {
            holders(&session.user.identity.organisation, &self.private_to)
        }
    }

    pub fn query(&self, session: &Session) -> OneRecordQuery {
        let holders = Some(self.names(session)).filter(|all| !all.is_empty());
        let holders = holders.map(|all| all.iter().map(Name::as_str).collect::<Vec<_>>().join(","));
        OneRecordQuery {
            private: holders.is_none().then_some(true),
            holders,
            ..OneRecordQuery::default()
        }
    }
}

impl Privacy {
    pub fn query(&self, session: &Session) -> OneRecordQuery {
        if self.public_only {
            OneRecordQuery { private: Some(false), ..OneRecordQuery::default() }
        } else {
            self.holders.query(session)
        }
    }

    /// The node to ask. If the records are known to be private, only the user's organisation may
    /// learn their keys.
    pub async fn node(
        &self,
        session: &mut Session,
        types: &[&Name],
    ) -> Result<NodeClient, ClientError> {
        if !self.holders.private_to.is_empty() {
            return session.own_node().await;
        }
        let any = session.clone().into_node().await?;
        session.node_for(any, types).await
    }
}
