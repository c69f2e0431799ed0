//! A user's connections to its nodes, and the choice among them.

mod sign_in;

use std::{path::Path, rc::Rc, time::Duration};

use futures_util::{FutureExt as _, future::join_all};
use minidlt_client_core::publication::without_own_node;
use minidlt_config::user::{self, UserSettings};
use minidlt_protocol::{
    keyed::Calculator,
    limits::CLOCK_WINDOW_MILLIS,
    limits::max_lifetime_millis,
    types::{Name, RulesVersion},
};
use minidlt_wire::Status;
use tokio::time::sleep;

use crate::{
    api::{
        proven,
        record_types::{Visibility, existing_type, visibility},
    },
    error::ClientError,
    lineage,
    notices::Notices,
    transport::{
        node::{NodeClient, UserOrganisation, http_client},
        tls::Tls,
        url::NodeUrl,
        verdict::Verdict,
    },
};

const TRUSTED_WITHIN: Duration = Duration::from_secs(1);

/// A transaction from a clock that is ahead is sent again until nodes accept it. Beyond this time,
/// nothing is signed.
const WORTH_WAITING_S: i64 = 60;
/// How far the time of a transaction may be ahead of the clock of the node that accepts it.
const CLOCK_WINDOW_S: i64 = (CLOCK_WINDOW_MILLIS / 1_000).cast_signed();

/// A user, and the nodes it talks to.
#[derive(Clone)]
pub struct Session {
    pub user: Rc<UserSettings>,
    pub nodes: Vec<NodeClient>,
    pub notices: Notices,
}

/// Asks a node for its status, and retries once if it refuses the user's certificate. A node trusts
/// a new CA only a moment after it has the block that adds the CA.
async fn status_once_trusted(node: &NodeClient) -> Result<Status, ClientError> {
    match node.status().await {
        Err(ClientError::RefusesUs { .. }) => {
            sleep(TRUSTED_WITHIN).await;
            node.status().await
        }
        answer => answer,
    }
}

impl Session {
    /// Opens a session as the user of a directory, with the nodes at `urls` or, if there are none,
    /// with the user's own. `ca` is a PEM file of CAs to trust in place of those that the user's
    /// files name. No node is asked yet.
    pub fn open(
        directory: &Path,
        ca: Option<&Path>,
        urls: &[String],
        notices: Notices,
    ) -> Result<Self, ClientError> {
        let user = user::load(directory)?;
        user.warnings.iter().for_each(|warning| notices.warn(warning));

        let urls = if urls.is_empty() { &user.nodes } else { urls };
        let urls: Vec<NodeUrl> = urls.iter().map(|url| url.parse()).collect::<Result<_, _>>()?;
        let tls = Rc::new(Tls::new(&user, ca)?);
        let asker = Rc::new(UserOrganisation {
            organisation: user.home().clone(),
            member: user.identity.organisation.clone(),
            genesis: user.genesis.clone(),
        });
        let nodes = urls
            .into_iter()
            .map(|url| connect(&tls, url).map(|node| node.asked_by(asker.clone(), notices.clone())))
            .collect::<Result<_, _>>()?;

        Ok(Self { user: Rc::new(user), nodes, notices })
    }

    /// Sets whether requests accept an answer that is incomplete or may be out of date. By default,
    /// a node refuses to give one.
    pub fn with_partial(mut self, is_partial: bool) -> Self {
        self.nodes = self.nodes.into_iter().map(|node| node.with_partial(is_partial)).collect();
        self
    }

    /// The first node that answers. If a read fails there later, another one is asked.
    pub async fn into_node(mut self) -> Result<NodeClient, ClientError> {
        let (node, _) = self.first_alive().await?;

        // The others come first: they are asked when this node has failed.
        self.nodes.sort_by_key(|other| other.url() == node.url());
        Ok(node.or_at(move || {
            let mut session = self.clone();
            // `only_of` may since have excluded a node whose connection is still open.
            session.nodes.retain(|node| !node.verdict().is_excluded());
            async move { session.first_alive().await.map(|(another, _)| another) }.boxed_local()
        }))
    }

    /// Returns the first node that answers, and its status. A node that is not current is chosen
    /// last.
    pub async fn first_alive(&self) -> Result<(NodeClient, Status), ClientError> {
        self.first(|status| status.stale.is_none()).await
    }

    /// Returns the first node that answers, even if it is not current, and its status.
    pub async fn first_answering(&self) -> Result<(NodeClient, Status), ClientError> {
        self.first(|_| true).await
    }

    /// Returns the first node whose status passes `is_good`, or else the first that answers, with
    /// its status.
    ///
    /// After an error that may be one node's fault, the next node is asked. Any other error ends
    /// the search, unless a node was already found. A node with an untrusted certificate is
    /// reported, because an impostor may be answering at its address.
    async fn first(
        &self,
        is_good: fn(&Status) -> bool,
    ) -> Result<(NodeClient, Status), ClientError> {
        let mut last = ClientError::no_node();
        let mut distrusted = Vec::new();
        let mut second = None;
        for node in &self.nodes {
            match status_once_trusted(node).await {
                Ok(status) => {
                    distrusted.drain(..).for_each(|error| self.notices.warn(error));
                    match self.check_network(node, &status) {
                        // A node that was found earlier serves the user's network, so it can still
                        // be used.
                        Err(error) if error.may_be_this_nodes() || second.is_some() => {
                            last = error;
                            continue;
                        }
                        checked => checked?,
                    }

                    if is_good(&status) {
                        return Ok((node.clone(), status));
                    }
                    second.get_or_insert_with(|| (node.clone(), status));
                }
                Err(error @ ClientError::Certificate { .. }) => distrusted.push(error),
                Err(error) if error.may_be_this_nodes() || second.is_some() => last = error,
                Err(error) => return Err(error),
            }
        }

        if let Some((node, status)) = second {
            distrusted.iter().for_each(|error| self.notices.warn(error));
            return Ok((node, status));
        }

        let untrusted = distrusted.pop();
        distrusted.iter().for_each(|error| self.notices.warn(error));
        Err(untrusted.unwrap_or_else(|| ClientError::none_answers(self.nodes.len(), last)))
    }

    /// The longest lifetime that the rules in force allow a transaction. No node is asked if the
    /// genesis settles it, so that transactions can be signed offline.
    pub async fn max_lifetime_millis(&self) -> Result<u64, ClientError> {
        let initial = max_lifetime_millis(self.user.genesis.rules);
        if initial == max_lifetime_millis(RulesVersion::LATEST) {
            return Ok(initial);
        }

        let (_, status) = self.first_answering().await?;
        Ok(max_lifetime_millis(status.rules.version))
    }

    /// Checks that a node serves the network of the user's genesis file.
    pub fn check_network(&self, node: &NodeClient, status: &Status) -> Result<(), ClientError> {
        // This saves hashing the genesis.
        if status.network.id == self.user.network {
            return Ok(());
        }
        lineage::check(node, status, &lineage::networks(&self.user.genesis))
    }

    /// Keeps only the nodes of these organisations, because others must not see what is sent. Each
    /// node is asked for its status: only its certificate says whose it is.
    pub async fn only_of(&mut self, organisations: &[Name]) -> Result<(), ClientError> {
        let own = &self.user.identity.organisation;
        let home = self.user.home();
        let organisations = &organisations
            .iter()
            .map(|one| if one == own { home } else { one })
            .cloned()
            .collect::<Vec<_>>();

        let answers = join_all(self.nodes.iter().map(status_once_trusted)).await;
        let unproven = self.prove(organisations, &answers).await;
        let failed = answers.into_iter().find_map(Result::err).or(unproven);

        let has_any = self.nodes.iter().any(|node| node.accept_only(organisations) == Some(true));
        // A node that does not answer now may do so later, and its certificate is checked then.
        self.nodes.retain(|node| node.accept_only(organisations) != Some(false));
        if has_any {
            return Ok(());
        }

        let of = organisations.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let because = match failed {
            // A remaining node may belong to these organisations, and just not be answering now.
            Some(error) if !self.nodes.is_empty() => {
                return Err(ClientError::none_answers(self.nodes.len(), error));
            }
            failed => failed.map(|error| format!("; {error}")).unwrap_or_default(),
        };
        Err(ClientError::Usage(format!(
            "only nodes of {of} may have this private record, and none of the nodes tried has a \
             certificate from such an organisation's own CA, according to the genesis or a ledger \
             proof; specify another with --node{because}"
        )))
    }

    /// Keeps only the nodes of the user's organisation, and returns the first that answers.
    pub async fn own_node(&mut self) -> Result<NodeClient, ClientError> {
        let own = self.user.identity.organisation.clone();
        self.only_of(std::slice::from_ref(&own)).await?;
        self.clone().into_node().await
    }

    /// Returns the calculator for a type's computed fields, if it has any. Only a node of the
    /// user's organisation is asked, because another could invent formulas.
    pub async fn calculator(&self, record_type: &Name) -> Result<Option<Calculator>, ClientError> {
        Ok(Calculator::new(&existing_type(&self.clone().own_node().await?, record_type).await?))
    }

    /// Returns a node that may see the keys of these types: `node`, or [`Self::own_node`] if any
    /// type is private. If the user's organisation has private records of another type, one of its
    /// nodes is preferred.
    pub async fn node_for(
        &mut self,
        node: NodeClient,
        types: &[&Name],
    ) -> Result<NodeClient, ClientError> {
        match visibility(&node, types, &self.user.genesis).await? {
            Visibility::Private => self.own_node().await,
            Visibility::Mixed if !node.is_own().await? => {
                Ok(self.answering_own_node().await.unwrap_or(node))
            }
            Visibility::Mixed | Visibility::Public => Ok(node),
        }
    }

    /// Returns [`Self::own_node`], to tell whether public rows of a type are meant for private
    /// records. If none answers, the session keeps its other nodes.
    pub async fn node_to_judge(&mut self, record_type: &Name) -> Result<NodeClient, ClientError> {
        if self.answering_own_node().await.is_none() {
            return Err(ClientError::Usage(without_own_node(record_type).detail));
        }
        self.own_node().await
    }

    /// Returns a node that can search private records, too: `node`, unless it is another
    /// organisation's and one of the user's own answers.
    pub async fn node_to_search(&self, node: NodeClient) -> NodeClient {
        if node.is_own().await.unwrap_or(false) {
            return node;
        }
        self.answering_own_node().await.unwrap_or(node)
    }

    async fn answering_own_node(&self) -> Option<NodeClient> {
        for node in &self.nodes {
            if node.is_own().await.unwrap_or(false) {
                return Some(node.clone());
            }
        }
        None
    }

    /// Keeps only the nodes that show the user this book. Only the nodes of the user's organisation
    /// show a private book.
    pub async fn for_book(mut self, book: &Name) -> Result<Self, ClientError> {
        // The request that follows explains why a book cannot be read.
        if self
            .first_alive()
            .await?
            .0
            .book(book)
            .await
            .is_ok_and(|found| found.value.keeper.is_some())
        {
            self.own_node().await?;
        }
        Ok(self)
    }

    /// Asks the nodes that have answered to prove the CAs of these organisations, if a node's
    /// certificate is in doubt or not known yet. Returns the last error that prevented a proof.
    async fn prove(
        &self,
        organisations: &[Name],
        answers: &[Result<Status, ClientError>],
    ) -> Option<ClientError> {
        let mut failed = None;
        for organisation in organisations {
            let mut is_wanted = answers.iter().any(Result::is_err);
            for (node, _) in self.nodes.iter().zip(answers).filter(|(_, answer)| answer.is_ok()) {
                if !is_wanted && !node.verdict().doubts(organisation) {
                    continue;
                }
                match proven(node, organisation, &self.user.genesis).await {
                    Ok(claims) => {
                        is_wanted &= claims.is_empty();
                        self.nodes
                            .iter()
                            .for_each(|node| node.verdict().believe(claims.iter().cloned()));
                    }
                    Err(error) => failed = Some(error),
                }
            }
        }
        failed
    }

    /// The first node that answers, for a caller that will sign. A transaction carries the time of
    /// this machine, so its clock is compared with the node's.
    pub async fn first_to_sign_for(&self) -> Result<(NodeClient, Status), ClientError> {
        let (node, status) = self.first_alive().await?;
        let seconds = node.clock_ahead();
        let url = node.url().to_string();

        if seconds > CLOCK_WINDOW_S + WORTH_WAITING_S {
            return Err(ClientError::Clock { url, seconds });
        }
        if seconds > CLOCK_WINDOW_S {
            let late = seconds - CLOCK_WINDOW_S;
            self.notices.warn(format_args!(
                "this machine's clock is {seconds} s ahead of the node's ({url}), which will \
                 accept transactions only {late} s after signing"
            ));
        }
        if seconds < -CLOCK_WINDOW_S {
            let behind = -seconds;
            self.notices.warn(format_args!(
                "this machine's clock is {behind} s behind the node's ({url}): transactions will \
                 expire that much earlier"
            ));
        }

        Ok((node, status))
    }

    /// The node with which to prepare a change of the registry. If none is current, old entries are
    /// accepted, because the change may be what repairs the network. It names the revisions that it
    /// is based on, so it fails if they are out of date.
    pub async fn first_for_change(&self) -> Result<(NodeClient, Status), ClientError> {
        let (node, status) = self.first_to_sign_for().await?;
        Ok((node.with_partial(status.stale.is_some()), status))
    }
}

/// Creates the client for a node. Each node has its own, so that a refused certificate is reported
/// for the right node.
fn connect(tls: &Rc<Tls>, url: NodeUrl) -> Result<NodeClient, ClientError> {
    url.check_proxy()?;
    let verdict = Verdict::default();
    let tls = tls.clone();
    let at = url.clone();
    let seen = verdict.clone();
    Ok(NodeClient::new(url, move || tls.connector(&at, seen).map(http_client))
        .with_verdict(verdict))
}

#[cfg(test)]
mod tests;
