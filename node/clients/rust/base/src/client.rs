//! The usual way into a network.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use minidlt_client_core::{
    exports::{marked_holders, objection_to_publishing},
    publication::objection_without_key,
};
use minidlt_protocol::{
    governance::{Change, SetBook},
    private::Attachment,
    registry::{Book, EntryKey},
    state::ExecutionResult,
    statement::Summary,
    transaction::{Content, Operation},
    types::{Hash, Height, Name},
};
use minidlt_wire::{
    Balances, BalancesQuery, FoundTransactions, Movements, MovementsQuery, OneRecordQuery,
    ProblemKind, Record, TransactionsQuery,
};
use serde_json::Value;

use crate::{
    api::{
        attachments::AttachmentFile,
        documents::attach,
        events::{Events, View},
    },
    changes::{decide_with, result_of},
    error::ClientError,
    keyed::{EditOptions, Request, StepOptions, StepReport, StepRun, changes_of, step_all},
    notices::Notices,
    proofs::{
        receipts,
        statements::{self, Question},
    },
    proposals::{UpgradeReport, UpgradeRun, upgrade_all},
    session::Session,
    signer::{Envelope, Signer},
    time::now,
    transport::node::NodeClient,
};

/// How long a transaction may wait for its commit.
const LIFETIME_MILLIS: u64 = 3_600_000;
/// Time for the block after a transaction's, which its receipt needs.
const RECEIPT_TIMEOUT: Duration = Duration::from_secs(60);

/// A user's connection to a network. If a node fails, the next one in the user's settings is asked.
/// Once it has handled a private type or edit, it uses only nodes of the user's organisation.
pub struct Client {
    session: Session,
    node: NodeClient,
}

/// A transaction that is on the ledger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Commit {
    pub id: Hash,
    pub height: Height,
    /// For a call of a contract, it has what the function returned.
    pub result: ExecutionResult,
}

impl Client {
    /// Connects as the user of a directory, such as `network/users/trader`.
    pub async fn connect(directory: impl AsRef<Path>) -> Result<Self, ClientError> {
        Self::of(Session::open(directory.as_ref(), None, &[], Notices::default())?).await
    }

    /// Connects with other nodes or CAs than the user's own, or with a receiver for notices.
    pub async fn of(session: Session) -> Result<Self, ClientError> {
        let node = session.clone().into_node().await?;
        Ok(Self { session, node })
    }

    /// Signs and submits a record, and waits until it is committed. With a type, it must match
    /// that, and the type has no key. Its empty computed fields are filled.
    ///
    /// Where private records are in use, it is refused: call [`Self::publish`] if it is meant for
    /// all members.
    pub async fn submit(
        &self,
        record: &Value,
        record_type: Option<Name>,
    ) -> Result<Commit, ClientError> {
        let types = self.node.type_catalog().await?;
        let of_export = marked_holders(record).map(|_| objection_to_publishing());
        if let Some(objection) = objection_without_key(&types, record_type.as_ref()).or(of_export) {
            let detail = objection.detail;
            return Err(ClientError::Usage(format!(
                "{detail}; if you mean that, use Client::publish"
            )));
        }
        self.publish(record, record_type).await
    }

    /// [Submits](Self::submit) a record that is meant for all members, permanently.
    pub async fn publish(
        &self,
        record: &Value,
        record_type: Option<Name>,
    ) -> Result<Commit, ClientError> {
        let commit = |record: &Value| {
            let contents = vec![Content::from_json(record)];
            self.commit(Operation::Record {
                record_type: record_type.clone(),
                contents,
                documents: vec![],
            })
        };
        // The type is read only after a refusal, so other records cost no further request.
        let outcome = commit(record).await;
        if let (Err(error), Some(name)) = (&outcome, &record_type)
            && error.is(ProblemKind::RecordDoesNotFit)
            && let Ok(Some(calculator)) = self.session.calculator(name).await
        {
            let mut filled = record.clone();
            calculator
                .fill(&mut filled)
                .map_err(|misfit| ClientError::Usage(misfit.to_string()))?;
            if filled != *record {
                return commit(&filled).await;
            }
        }
        outcome
    }

    /// Signs and submits any operation, such as a call of a contract, and waits until it is
    /// committed. After [`ClientError::Undecided`], look for the transaction before you repeat
    /// this: each call signs a new one.
    pub async fn commit(&self, operation: Operation) -> Result<Commit, ClientError> {
        self.commit_with(operation, &[]).await
    }

    /// [Commits](Self::commit) an operation with documents for all members. They belong to the
    /// operation's records, or to its only edit.
    pub async fn commit_with(
        &self,
        mut operation: Operation,
        files: &[AttachmentFile],
    ) -> Result<Commit, ClientError> {
        attach(&mut operation, files)?;
        let signed =
            Signer::new(&self.session.user, LIFETIME_MILLIS)?.sign_operation(operation, now());
        let signed = signed.map_err(|refusal| {
            ClientError::Usage(format!("it would not be accepted: {refusal}"))
        })?;
        commit(&self.session, signed, files).await
    }

    /// Creates, amends or cancels records with a key, all or none. `None` if they are all so
    /// already.
    pub async fn revise(&self, requests: &[Request]) -> Result<Option<Commit>, ClientError> {
        let options = EditOptions { accept_keys: true, ..EditOptions::default() };
        self.revise_with(requests, options).await
    }

    /// [Revises](Self::revise) records with options, such as whether the user agrees to pay. After
    /// a check, it returns `None`.
    pub async fn revise_with(
        &self,
        requests: &[Request],
        options: EditOptions,
    ) -> Result<Option<Commit>, ClientError> {
        let mut session = self.session.clone();
        let types: Vec<_> = requests.iter().map(|one| &one.record_type).collect();
        let node = session.node_for(self.node.clone(), &types).await?;
        let edits = Request::held_edits(requests, &node, Some(!options.public_only)).await?;
        if edits.is_empty() {
            return Ok(None);
        }
        let (changes, node) = changes_of(&edits, &mut session, node, options).await?;
        let public: Vec<_> =
            changes.iter().filter(|one| !one.is_private()).map(|one| one.edit.clone()).collect();
        if !public.is_empty() {
            // Any other error is left to the submission, which can try other nodes.
            node.check_edits(&public)
                .await
                .err()
                .filter(|it| it.is(ProblemKind::RecordDoesNotFit))
                .map_or(Ok(()), Err)?;
        }
        if options.check {
            return Ok(None);
        }

        commit(&session, Signer::new(&session.user, LIFETIME_MILLIS)?.sign_changes(&changes)?, &[])
            .await
            .map(Some)
    }

    /// Takes a step for all selected records that balances cover. If any is left, it fails with
    /// [`ClientError::IncompleteStep`], unless the run is a check.
    pub async fn step(&self, record_type: &Name, run: &StepRun) -> Result<StepReport, ClientError> {
        self.step_with(record_type, run, StepOptions::default()).await
    }

    /// Takes a [step](Self::step) with options, such as the consent to pay what the records say.
    pub async fn step_with(
        &self,
        record_type: &Name,
        run: &StepRun,
        options: StepOptions,
    ) -> Result<StepReport, ClientError> {
        let report = step_all(&self.session, record_type, run, options, &mut ()).await?;
        if !run.check && !report.errors.is_empty() {
            return Err(ClientError::IncompleteStep(report.into()));
        }
        Ok(report)
    }

    /// Takes open records to the current version of their type, and proposes what others must sign.
    /// If any is left, it fails with [`ClientError::IncompleteUpgrade`], unless the run is a check.
    pub async fn upgrade(
        &self,
        record_type: &Name,
        run: &UpgradeRun,
    ) -> Result<UpgradeReport, ClientError> {
        let report = upgrade_all(&self.session, record_type, run, &()).await?;
        if !run.check && !report.errors.is_empty() {
            return Err(ClientError::IncompleteUpgrade(report.into()));
        }
        Ok(report)
    }

    /// Adds or changes a book, if the user's signature is enough for that.
    pub async fn set_book(&self, name: Name, book: Book) -> Result<Commit, ClientError> {
        let revision = self.node.revision(&EntryKey::Book(name.clone())).await?;
        self.commit(Operation::Change(Change::SetBook(SetBook::new(name, revision, book)).into()))
            .await
    }

    /// Makes the balances of a dated book final up to a past day, if the user's signature meets its
    /// authority.
    pub async fn close_book(
        &self,
        name: Name,
        through: minidlt_protocol::day::Day,
    ) -> Result<Commit, ClientError> {
        let close = minidlt_protocol::governance::CloseBook::new(name, through);
        self.commit(Operation::Change(Change::CloseBook(close).into())).await
    }

    /// A page of a book's balances, now, at a time or by value date.
    pub async fn balances(
        &self,
        book: &Name,
        query: &BalancesQuery,
    ) -> Result<Balances, ClientError> {
        self.node.balances(book, query).await
    }

    /// A page of an account statement.
    pub async fn movements(
        &self,
        book: &Name,
        query: &MovementsQuery,
    ) -> Result<Movements, ClientError> {
        self.node.movements(book, query).await
    }

    /// The current revision of a record. `key` may be `KEY@OWNER`.
    pub async fn record(&self, record_type: &Name, key: &str) -> Result<Record, ClientError> {
        let node = self.session.clone().node_for(self.node.clone(), &[record_type]).await?;
        node.held_record(
            record_type,
            key,
            &OneRecordQuery { private: Some(true), ..Default::default() },
        )
        .await
    }

    /// A page of the transactions that match a query. Each can be read as a
    /// [`minidlt_wire::FoundTransaction`].
    pub async fn find(
        &self,
        query: &TransactionsQuery,
    ) -> Result<FoundTransactions<Value>, ClientError> {
        self.session.node_to_search(self.node.clone()).await.find(query).await
    }

    /// The receipt of a committed transaction, checked against the user's genesis.
    /// `minidlt verify-receipt` reads this text.
    pub async fn receipt(&self, id: &Hash) -> Result<String, ClientError> {
        let genesis = &self.session.user.genesis;
        receipts::fetch_from_any(&self.session.nodes, id, genesis, RECEIPT_TIMEOUT).await
    }

    /// Writes a statement to a file, if it verifies against the user's genesis.
    /// [`statements::verify`] reads its records.
    pub async fn statement(
        &self,
        of: &Name,
        question: &Question,
        file: &Path,
    ) -> Result<Summary, ClientError> {
        statements::fetch(self.session.clone(), of, question, file, &mut ()).await
    }

    /// The names, sizes and digests of a transaction's documents, as its author signed them.
    pub async fn documents(&self, id: &Hash) -> Result<Vec<Attachment>, ClientError> {
        self.session.documents(id).await
    }

    /// Writes one of them to a new file in this directory, if it has that size and digest. Returns
    /// the file's path.
    pub async fn save_document(
        &self,
        id: &Hash,
        document: &Attachment,
        directory: &Path,
    ) -> Result<PathBuf, ClientError> {
        self.session.save_document(id, document, directory).await
    }

    /// The blocks from a height on, or the new ones: each once and in order, also across broken
    /// connections and recoveries. The first block after a recovery has a field `recovery`. See
    /// also [`Events::with_filter`].
    pub fn follow(&self, from: Option<Height>) -> Events {
        Events::new(self.session.nodes.clone(), View::Blocks, from)
    }

    /// For all other requests, such as the queries of contracts.
    pub fn node(&self) -> &NodeClient {
        &self.node
    }
}

async fn commit(
    session: &Session,
    signed: Envelope,
    files: &[AttachmentFile],
) -> Result<Commit, ClientError> {
    let id = signed.id;
    let outcome = decide_with(&session.nodes, &signed.id, &signed.bytes, files).await?;
    let (height, result) =
        result_of(outcome).map_err(|reason| ClientError::NotCommitted { id, reason })?;

    if let ExecutionResult::Failed { reason } = result {
        return Err(ClientError::Failed { id, height, reason });
    }
    Ok(Commit { id, height, result })
}
