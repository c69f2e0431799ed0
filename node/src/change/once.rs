//! Makes a transaction that would take effect twice if its command signed it twice. A command that
//! ends before it knows the outcome leaves a journal, and its repetition continues from there.

use minidlt_client::{
    ClientError, NodeClient, Session, api::transactions::TransactionOutcome, block_on,
    submission::SingleJournal,
};
use minidlt_protocol::{draft::Draft, transaction::Operation};

use super::{
    author::{Act, Author, Delivery},
    commit::{is_decided, report},
};
use crate::{failure::Failure, say, xdg};

impl Author {
    /// Makes a transaction like [`Author::make`]. `intent` is what the user has stated of it.
    pub fn make_once<A: Act>(
        self,
        intent: A,
        act: impl AsyncFnOnce(&NodeClient) -> Result<A, ClientError>,
    ) -> Result<(), Failure> {
        if self.how.writes_file() {
            return self.make(act);
        }

        let Self { connect, how } = self;
        block_on(async {
            let session = connect.session()?;
            let (node, _) = session.first_to_sign_for().await?;
            let mut journal = open_journal(&intent.operation(), &session)?;

            if let Some(draft) = earlier_draft(&mut journal, &how, &session, &node).await? {
                let outcome = resume(&draft, &how, &session, &node).await;
                return conclude(journal, outcome);
            }

            let signing = async {
                let draft = how.prepare(&session, &node, act(&node).await?.operation()).await?;
                journal.keep(&draft)?;
                Ok::<_, Failure>(draft)
            };
            match signing.await {
                Ok(draft) => conclude(journal, how.deliver(&session, &node, &draft).await),
                Err(failure) => {
                    remove(journal);
                    Err(failure)
                }
            }
        })
    }
}

fn open_journal(intent: &Operation, session: &Session) -> Result<SingleJournal, ClientError> {
    let Some(directory) = xdg::directory("XDG_STATE_HOME", ".local/state") else {
        return Err(ClientError::Usage("HOME is not set; set it or XDG_STATE_HOME".into()));
    };
    SingleJournal::open(&directory.join("journals"), intent, &session.user)
}

/// Returns what an interrupted run has signed, if that is or may yet be committed.
async fn earlier_draft(
    journal: &mut SingleJournal,
    how: &Delivery,
    session: &Session,
    node: &NodeClient,
) -> Result<Option<Draft>, ClientError> {
    if !journal.is_resumed() {
        return Ok(None);
    }

    let mut nodes = session.nodes.clone();
    nodes.sort_by_key(|other| other.url() != node.url());
    let key = how.signer(session).await?.public_key();
    journal.earlier(&nodes, key).await
}

async fn resume(
    draft: &Draft,
    how: &Delivery,
    session: &Session,
    node: &NodeClient,
) -> Result<(), Failure> {
    say::note(format_args!("resuming transaction {}, which this command signed before", draft.id));

    // It may have expired since its commit, and then no node would take it again.
    match node.transaction(&draft.id).await {
        Ok(fate @ TransactionOutcome::Committed(_)) => report(&session.nodes, draft, fate).await,
        _ => how.deliver(session, node, draft).await,
    }
}

/// Keeps the journal unless the user has been told the outcome.
fn conclude(journal: SingleJournal, outcome: Result<(), Failure>) -> Result<(), Failure> {
    match &outcome {
        Err(failure) if !is_decided(failure) => {
            say::note("run the same command to resume; nothing is committed twice");
        }
        _ => remove(journal),
    }
    outcome
}

fn remove(journal: SingleJournal) {
    if let Err(error) = journal.remove() {
        say::warn(format_args!("{error}; remove it before you repeat this command"));
    }
}
