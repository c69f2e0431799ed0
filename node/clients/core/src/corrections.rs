//! Finds the user's waiting proposals that newer edits correct. Both would make the same revision
//! of a record, so only one can be committed, and the signers must not be offered the wrong one.
//!
//! Records without a key cannot be recognised, so their author names the proposal to replace.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_core::{
    content::Content,
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_rules::{
    api::draft::Draft,
    keyed::{Edit, terms_of},
    private::PrivateEdit,
    withdrawal::Withdrawal,
};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{
    catalog::TypeCatalog,
    differences::fingerprint,
    error::{Error, Result},
    host::Host,
    proposals::{UNDER_WAY, edits, items, list, private_rows, whole},
    sheet::Change,
    verdict::takes_step,
};

const WAITING: &str = "/v1/proposals";
const YOURS: &str = "/v1/proposals?folder=yours";
const ENDED: &str = "/v1/proposals?folder=ended";

type Fingerprint = [u8; 32];

/// The content that each of some edits has, by the revision that it would make.
type Contents = BTreeMap<Fingerprint, Fingerprint>;

/// Compares a user's new edits with the proposals that the same user made before.
pub struct Corrections<'a, H> {
    pub host: &'a H,
    pub types: &'a TypeCatalog,
    pub author: &'a Identity,
}

/// A proposal of the user or a colleague.
struct OwnProposal {
    /// The proposal, as the node lists it.
    listed: Value,
    contents: Contents,
    /// The number of its edits, with those whose content the user cannot read.
    edit_count: usize,
}

impl<H: Host> Corrections<'_, H> {
    /// Returns the withdrawals that must be committed before these changes are proposed. Without
    /// `force`, it refuses a change that an earlier correction has replaced, as in an old file.
    pub async fn of_changes(
        &self,
        changes: &[Change],
        force: bool,
    ) -> Result<Vec<Withdrawal>, H::Error> {
        let mut all = Contents::new();
        let mut without_reports = Contents::new();
        for change in changes {
            let Some((revision, content)) = self.identify_change(change) else { continue };
            all.insert(revision, content);
            if !takes_step(change.matching) {
                without_reports.insert(revision, content);
            }
        }
        if all.is_empty() {
            return Ok(Vec::new());
        }

        if !force && !without_reports.is_empty() {
            self.check_not_replaced(&without_reports).await?;
        }

        let author = json!(self.author);
        let waiting = self.read(YOURS, |listed| listed["author"] == author).await?;
        let proposed = all.keys().copied().collect();

        // A break is alone in its proposal, and has rules of its own: see `outdated_breaks`. But
        // matches that wait for further signers share one.
        let (single, shared): (Vec<_>, Vec<_>) =
            waiting.into_iter().partition(|old| old.edit_count == 1);
        let mut withdrawals = self.withdrawals(&single, &without_reports, &proposed)?;
        withdrawals.extend(self.withdrawals(&shared, &all, &proposed)?);
        Ok(withdrawals)
    }

    /// Returns the withdrawals that must be committed before this transaction is proposed. It
    /// corrects only proposals that are older than itself.
    pub async fn of_draft(&self, draft: &Draft) -> Result<Vec<Withdrawal>, H::Error> {
        let proposal = json!({ "operation": draft.body.operation, "contents": draft.contents() });
        let contents = self.contents_of(&proposal);
        if contents.is_empty() || draft.body.author != *self.author {
            return Ok(Vec::new());
        }

        let author = json!(self.author);
        let is_older = |listed: &Value| {
            let created = Timestamp::deserialize(&listed["created"]);
            listed["author"] == author && created.is_ok_and(|time| time < draft.body.created)
        };
        let waiting = self.read(YOURS, is_older).await?;
        self.withdrawals(&waiting, &contents, &contents.keys().copied().collect())
    }

    /// Chooses the proposals that have other contents. A proposal ends as a whole, so each of its
    /// records must be `proposed` again.
    fn withdrawals(
        &self,
        waiting: &[OwnProposal],
        contents: &Contents,
        proposed: &BTreeSet<Fingerprint>,
    ) -> Result<Vec<Withdrawal>, H::Error> {
        let mut withdrawals = Vec::new();
        for old in waiting {
            let is_corrected = old.contents.iter().any(|(revision, content)| {
                contents.get(revision).is_some_and(|new_content| new_content != content)
            });
            if !is_corrected {
                continue;
            }

            let Ok(proposal) = Hash::deserialize(&old.listed["id"]) else {
                return Err(Error::Node("a proposal without an id"));
            };
            let kept = old.contents.keys().filter(|revision| proposed.contains(*revision)).count();
            if kept < old.edit_count {
                let detail = format!(
                    "your proposal {proposal} has other values for one of these records, and also \
                     has records that are not proposed now; propose them all together, or \
                     withdraw it first"
                );
                return Err(Error::refused("bad-request", detail));
            }

            withdrawals.push(Withdrawal { proposal, user: self.author.clone(), replaced: true });
        }
        Ok(withdrawals)
    }

    /// Refuses the contents of a replaced proposal while its correction waits. A colleague may have
    /// the old file, too.
    async fn check_not_replaced(&self, contents: &Contents) -> Result<(), H::Error> {
        let organisation = self.author.organisation.as_str();
        let is_ours = |listed: &Value| listed["author"]["organisation"] == organisation;
        let is_replaced =
            |listed: &Value| is_ours(listed) && listed["ended"]["outcome"] == "replaced";

        let mut repeated = Contents::new();
        for old in self.read(ENDED, is_replaced).await? {
            let edits = old.contents.into_iter();
            repeated.extend(edits.filter(|(revision, old)| contents.get(revision) == Some(old)));
        }
        if repeated.is_empty() {
            return Ok(());
        }

        let waiting = self.read(WAITING, is_ours).await?;
        for (revision, content) in &repeated {
            // The correction of one row proposes the others again.
            if waiting.iter().any(|other| other.contents.get(revision) == Some(content)) {
                continue;
            }

            if let Some(newer) = waiting.iter().find(|it| it.contents.contains_key(revision)) {
                let id = newer.listed["id"].as_str().unwrap_or_default();
                let detail = format!(
                    "a row has values that proposal {id} has corrected; use the newer file, or \
                     force to propose them again"
                );
                return Err(Error::refused("earlier-revision", detail));
            }
        }
        Ok(())
    }

    /// Reads the wanted proposals of a list.
    async fn read(
        &self,
        path: &str,
        is_wanted: impl Fn(&Value) -> bool,
    ) -> Result<Vec<OwnProposal>, H::Error> {
        let listed = list(self.host, path, is_wanted).await?;
        let proposals = stream::iter(listed).map(|listed| self.fetch(listed));
        proposals.buffered(UNDER_WAY).try_collect().await
    }

    async fn fetch(&self, listed: Value) -> Result<OwnProposal, H::Error> {
        let proposal = whole(self.host, &listed).await?;
        let operation = &proposal["operation"];
        let private_count = items(&operation["batch"]["private"]).count()
            + usize::from(operation["private"].is_object());

        let edit_count = edits(&proposal).count() + private_count;
        Ok(OwnProposal { listed, contents: self.contents_of(&proposal), edit_count })
    }

    fn contents_of(&self, proposal: &Value) -> Contents {
        let mut contents = Contents::new();
        for edit in edits(proposal).filter_map(|edit| Edit::deserialize(edit).ok()) {
            contents.extend(self.identify_public(&edit));
        }

        for (record, content) in private_rows(proposal) {
            if let Ok(name) = Name::deserialize(&record["type"])
                && let Ok(keyed) = PrivateEdit::deserialize(&record["keyed"])
            {
                let version = record["consent"]["terms"].as_u64().unwrap_or(0);
                let content = Content::from_json(&content["record"]);
                contents.extend(self.identify_private(name, keyed, version, content));
            }
        }
        contents
    }

    fn identify_change(&self, change: &Change) -> Option<(Fingerprint, Fingerprint)> {
        let Change { edit, private, .. } = change;
        if !change.is_private() {
            return self.identify_public(edit);
        }

        // A record has no tag until its holders have a secret.
        let keyed = private.keyed.unwrap_or(PrivateEdit::Create { tag: Hash::ZERO });
        let version = terms_of(private.consent.as_ref());
        self.identify_private(edit.record_type.clone(), keyed, version, edit.content.clone()?)
    }

    /// Returns the revision that a public edit makes, and its content.
    fn identify_public(&self, edit: &Edit) -> Option<(Fingerprint, Fingerprint)> {
        let rules = self.types.get(&edit.record_type)?;
        let id = edit.id(rules, &self.author.organisation).ok()?;
        let version = terms_of(edit.consent.as_ref().map(|consent| &consent.after));

        let revision = json!([id, predecessor(edit.replaces, version)]);
        Some((fingerprint(&revision), fingerprint(&json!(edit.content))))
    }

    /// Returns the revision that a private edit makes, and its content.
    fn identify_private(
        &self,
        record_type: Name,
        keyed: PrivateEdit,
        version: u64,
        content: Content,
    ) -> Option<(Fingerprint, Fingerprint)> {
        let rules = self.types.get(&record_type)?;
        let is_cancellation = matches!(keyed, PrivateEdit::Cancel { .. });
        let new_content = if is_cancellation { Value::Null } else { json!(content) };
        let id = Edit::create(record_type, content).id(rules, &self.author.organisation).ok()?;

        // A new record of a private type gets its holders from its fields. So a correction may
        // have other holders, and with them another tag.
        let is_found_by_key = keyed.replaces().is_none() && rules.private.is_some();
        let tag = if is_found_by_key { None } else { keyed.tag() };

        let revision = json!([id, predecessor(keyed.replaces(), version), tag]);
        Some((fingerprint(&revision), fingerprint(&new_content)))
    }
}

/// Identifies the revision that an edit replaces, if any. The type version keeps an upgrade from
/// counting as the correction of an amendment.
fn predecessor(replaces: Option<u64>, version: u64) -> Option<[u64; 2]> {
    replaces.map(|revision| [revision, version])
}
