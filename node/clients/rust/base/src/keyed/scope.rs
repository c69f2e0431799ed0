//! Says which records a run of steps or upgrades is limited to, and finds the node that may learn
//! that.

use minidlt_client_core::{
    catalog::TypeCatalog,
    private::holders,
    publication::PrivateMatches,
    review::ReviewedRecord,
    selection::names_records,
    sheet::{Options, Sheet},
};
use minidlt_protocol::types::Name;

use crate::{
    api::authorities::AuthorityNotices, error::ClientError, session::Session,
    transport::node::NodeClient,
};

/// The records that a run is limited to, besides by its conditions. The default limits nothing.
#[derive(Debug, Clone, Default)]
pub struct RunScope {
    /// Each is `KEY` or `KEY@OWNER`, and means one record.
    pub keys: Vec<String>,
    /// The records that a check has reported. One that has changed since is an error.
    pub reviewed: Option<Vec<ReviewedRecord>>,
    /// If given, only records that just these organisations and the user's hold are taken.
    pub private_to: Vec<Name>,
    /// Whether only public records are taken.
    pub public_only: bool,
}

/// What a run works with.
pub(crate) struct RunContext {
    /// It has only the nodes that may see the run's records.
    pub session: Session,
    pub node: NodeClient,
    pub types: TypeCatalog,
    pub sheet: Sheet,
}

impl RunScope {
    /// Connects for a run on the records of a type. Keys that may mean private records go only to
    /// nodes of the user's organisation.
    pub(crate) async fn open(
        self,
        session: &Session,
        record_type: &Name,
        conditions: &[String],
    ) -> Result<RunContext, ClientError> {
        let (first_node, _) = session.first_to_sign_for().await?;
        let mut session = session.clone();
        let mut node = session.node_for(first_node, &[record_type]).await?;

        let types = node.type_catalog().await?;
        let options = self.into_options(&session.user.identity.organisation);
        let sheet = Sheet::new(record_type, &types, options);

        if sheet.options.holders.is_some() {
            node = session.own_node().await?;
        } else if sheet.may_mean_private() && names_records(&sheet, conditions) {
            node = session.node_to_judge(record_type).await?;
        }

        node.note_authorities(types.books(record_type), &AuthorityNotices::default()).await?;
        Ok(RunContext { session, node, types, sheet })
    }

    fn into_options(self, organisation: &Name) -> Options {
        let Self { keys, reviewed, private_to, public_only } = self;

        let mut options = Options { keys, reviewed, ..Options::default() };
        if !private_to.is_empty() {
            options.holders = Some(holders(organisation, &private_to));
        }
        if public_only {
            options.private_matches = PrivateMatches::Ignore;
        }
        options
    }
}
