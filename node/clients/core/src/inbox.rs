//! Finds the waiting proposals that make the same edits as the user's own rows, and lists breaks.
//! Only the signed bytes of a proposal count.
//!
//! An *offer* is a proposal whose edits are all among the user's rows, so that the user can sign it
//! instead. In a *match step*, a party's row confirms another party's record. A *break* is such a
//! row that differs from the record in its *terms*, the compared values, and waits as a proposal. A
//! *tag* stands for a private record's key on the ledger.

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_core::{
    codec,
    content::Content,
    private::{Attachment, PrivateContent},
    types::{Hash, Identity, Name},
};
use minidlt_rules::{
    advice::{Matching, matching_of, matching_row, values::Formats},
    api::{draft::Draft, rows::PrivateFields},
    books::Transfer,
    keyed::{Edit, FieldChange, changes},
    private::{PrivateEdit, PrivateRecord},
    registry::{KeyRules, organisation_of},
    transaction::{Body, Operation},
    withdrawal::Withdrawal,
};
use serde::{Deserialize as _, Serialize};
use serde_json::{Value, json};

use crate::{
    catalog::TypeCatalog,
    differences::fingerprint,
    error::{Error, NOT_HERE, Result},
    host::{Host, for_each_proposal},
    private::{attachments, content_of, edits_of},
    proposals::{UNDER_WAY, items, list, private_rows},
    sheet::{Change, Sheet, changes_version, has_match},
    states::scalar_of,
    verdict::takes_step,
};

/// The fingerprints of an edit. Two edits are equal if they share one.
type Forms = Vec<[u8; 32]>;

/// A proposal whose edits are all among the user's rows.
#[derive(Debug, Clone, Serialize)]
pub struct Offer {
    pub proposal: Hash,
    /// The user's rows that equal the proposal's edits. Never empty.
    pub rows: Vec<usize>,
    /// Whether the proposal asks for the user's signature. If not, the user's organisation has
    /// signed it already.
    pub asks_you: bool,
    /// Its edits that take a match step, by row. Such an edit may pay at once, where the row alone
    /// would not.
    #[serde(skip)]
    pub matches: BTreeMap<usize, Edit>,
}

/// The definitions that are needed to compare contents by value.
struct Definitions<'a> {
    types: &'a TypeCatalog,
    /// The type that `formats` describes.
    of: Name,
    formats: Formats,
}

impl Definitions<'_> {
    /// Returns a cheap identifier that equal edits share: the tag of a private edit, or the texts
    /// in the key of a public amendment.
    fn subject(&self, keyed: Option<PrivateEdit>, before: Option<&Content>) -> Vec<u8> {
        let fields = self.types.get(&self.of).into_iter().flat_map(|rules| &rules.key);
        let texts =
            fields.filter_map(|field| Some(scalar_of(before?, field))).filter(Value::is_string);
        codec::encode(&(keyed, texts.into_iter().collect::<Vec<_>>()))
    }

    fn subjects(&self, operation: &Operation) -> Vec<Vec<u8>> {
        let public = operation.edits().iter().map(|edit| self.subject(None, edit.before.as_ref()));
        let private =
            operation.private_records().iter().map(|record| self.subject(record.keyed, None));
        let unkeyed =
            matches!(operation, Operation::Record { .. }).then(|| self.subject(None, None));
        public.chain(private).chain(unkeyed).collect()
    }

    /// Normalises the values of a content. Key fields stay unchanged, because another spelling
    /// names another record.
    fn normal(&self, of: &Name, mut content: Value) -> Value {
        for (field, value) in content.as_object_mut().into_iter().flatten() {
            if *of == self.of && self.types.get(of).is_none_or(|rules| !rules.key.contains(field)) {
                self.formats.normalise(field, value);
            }
        }
        content
    }
}

pub(crate) struct Inbox<'a> {
    known: Definitions<'a>,
    own: &'a Name,
    proposals: Vec<(Offer, Vec<Forms>)>,
    rows: BTreeMap<[u8; 32], Vec<usize>>,
    /// The subjects of all proposed edits.
    subjects: BTreeSet<Vec<u8>>,
}

impl<'a> Inbox<'a> {
    /// Reads the proposals for type `of` that ask for the user's signature, or that organisation
    /// `own` has endorsed for another.
    pub async fn read<H: Host>(
        host: &H,
        of: &Name,
        types: &'a TypeCatalog,
        own: &'a Name,
    ) -> Result<Self, H::Error> {
        let is_own = |user: &Value| user["organisation"] == own.as_str();
        let is_wanted = |one: &Value| {
            (one["asks_you"] == true
                || (!is_own(&one["author"]) && items(&one["endorsers"]).any(is_own)))
                && (one["refusal"].is_null() || one["refusal"]["kind"] == "shortfall")
        };
        let listed = match waiting(host, of, is_wanted).await {
            Err(error) if error.is("not-found") || error.is("forbidden") => Vec::new(),
            found => found?,
        };

        let found = if listed.is_empty() {
            Ok(Value::Null)
        } else {
            host.get(&format!("/v1/record-types/{of}")).await
        };
        let found = match found {
            // No header certifies a new type yet.
            Err(error) if error.is("not-found") || error.is("nothing-certified") => Value::Null,
            found => found?,
        };
        let known =
            Definitions { types, of: of.clone(), formats: Formats::of(&found["value"]["schema"]) };

        let is_match =
            |edit: &Edit| types.of_edit(edit).is_some_and(|it| takes_step(matching_of(it, edit)));
        let read = |draft: Draft, edits: Vec<Option<Edit>>, asks_you| {
            let forms = forms(&draft, &edits, &known);
            // The matches are keyed by their position in the proposal until the rows are known.
            let matches = edits
                .into_iter()
                .enumerate()
                .filter_map(|(at, edit)| Some((at, edit.filter(is_match)?)));
            let offer =
                Offer { proposal: draft.id, rows: vec![], asks_you, matches: matches.collect() };
            ((offer, forms), known.subjects(&draft.body.operation))
        };
        let (proposals, subjects): (Vec<_>, Vec<_>) =
            drafts((host, types), listed, read).await?.into_iter().unzip();

        let rows = proposals
            .iter()
            .flat_map(|(_, edits)| edits)
            .flatten()
            .map(|form| (*form, vec![]))
            .collect();
        Ok(Self { known, own, proposals, rows, subjects: subjects.into_iter().flatten().collect() })
    }

    /// Notes one of the user's changes, and returns whether any proposal has it. With
    /// `only_matches`, the proposed edit must take a match step: an old file must not sign an
    /// amendment that restores its terms.
    pub fn add(
        &mut self,
        Change { row, edit, private, matching, .. }: &Change,
        only_matches: bool,
    ) -> bool {
        if !self.may_have(edit, private) {
            return false;
        }

        let record =
            (!private.holders.is_empty()).then(|| private.record(&edit.record_type, Hash::ZERO));
        let files = attachments(private, &edit.documents);
        let mut forms = Vec::new();
        if !self.withholds_consent(edit) {
            forms.push(agreed(edit, json!(edit.content), (record.as_ref(), &files), &self.known));
        }
        if !only_matches {
            forms.extend(upgrade(edit, (record.as_ref(), &files), self.own, &self.known));
        }
        if !only_matches || takes_step(*matching) {
            forms.push(match record {
                None => public(edit, self.own, &self.known),
                Some(record) => held(record, content_of(edit).as_ref(), &files, &self.known),
            });
        }

        forms.iter().filter_map(|form| self.rows.get_mut(form).map(|rows| rows.push(*row))).count()
            > 0
    }

    /// Whether the user's organisation would pay by the record, and this edit does not agree to
    /// that. A match with the same terms would.
    fn withholds_consent(&self, edit: &Edit) -> bool {
        let Some(consent) = &edit.consent else { return false };
        if consent.after.parties.contains(self.own) {
            return false;
        }

        let Ok(moves) = self.known.types.edit_moves(edit, self.own) else { return true };
        let payers = moves.after.transfers.iter().filter_map(Transfer::consenting_payer);
        payers.filter_map(organisation_of).any(|payer| payer == *self.own)
    }

    /// Whether any proposal may have this edit. This quick test comes first because fingerprints
    /// are costly, and few rows of a large sheet have a proposal for their record.
    fn may_have(&self, edit: &Edit, private: &PrivateFields) -> bool {
        let keyed = private.keyed.filter(|_| !private.holders.is_empty());
        let before = edit.before.as_ref().filter(|_| private.holders.is_empty());
        !self.subjects.is_empty() && self.subjects.contains(&self.known.subject(keyed, before))
    }

    /// Returns the proposals whose edits are all among the added rows. No row is in two offers.
    pub fn offers(mut self) -> Vec<Offer> {
        // Signed proposals take their rows first, so that such a row does not sign an identical
        // proposal, too.
        self.proposals.sort_by_key(|(offer, _)| offer.asks_you);
        let mut used = BTreeSet::<usize>::new();

        let fill = |(mut offer, edits): (Offer, Vec<Forms>)| {
            let mut rows = BTreeSet::<usize>::new();
            let mut matches = std::mem::take(&mut offer.matches);
            for (at, forms) in edits.into_iter().enumerate() {
                let row = forms
                    .iter()
                    .flat_map(|form| &self.rows[form])
                    .find(|row| !used.contains(*row) && rows.insert(**row))?;
                offer.matches.extend(matches.remove(&at).map(|edit| (*row, edit)));
            }

            offer.rows.extend(&rows);
            used.extend(rows);
            Some(offer).filter(|offer| !offer.rows.is_empty())
        };

        self.proposals.into_iter().filter_map(fill).collect()
    }
}

/// The proposals that these changes of organisation `own` would sign.
pub async fn offers<'a, H: Host>(
    (host, types, own): (&H, &TypeCatalog, &Name),
    changes: impl IntoIterator<Item = &'a Change>,
) -> Result<Vec<Offer>, H::Error> {
    let mut changes = changes.into_iter().peekable();
    let Some(first) = changes.peek() else { return Ok(vec![]) };
    let mut inbox = Inbox::read(host, &first.edit.record_type, types, own).await?;
    changes.for_each(|change| _ = inbox.add(change, false));
    Ok(inbox.offers())
}

/// The proposal that asks for the user's signature and makes exactly these changes.
pub async fn equal<H: Host>(
    of: (&H, &TypeCatalog, &Name),
    changes: &[Change],
) -> Result<Option<Offer>, H::Error> {
    Ok(offers(of, changes)
        .await?
        .into_iter()
        .find(|offer| offer.asks_you && offer.rows.len() == changes.len()))
}

/// Removes from `changes` the unkeyed records that would sign a proposal, and returns those
/// proposals. `with_signed` includes the proposals that were signed before.
///
/// The changes of unkeyed records do not state holders, retention or files, so a sheet with any of
/// these signs nothing.
pub async fn take_offered<H: Host>(
    (host, sheet, own): (&H, &Sheet, &Name),
    changes: &mut Vec<Change>,
    with_signed: bool,
) -> Result<Vec<Offer>, H::Error> {
    let is_plain = !sheet.is_private() && sheet.options.attachments.is_empty();
    let waiting = changes.iter().filter(|change| is_plain && !change.waits_for.is_empty());
    let mut found = offers((host, &TypeCatalog::default(), own), waiting).await?;
    found.retain(|offer| offer.asks_you || with_signed);

    let taken: BTreeSet<_> = found.iter().flat_map(|offer| offer.rows.clone()).collect();
    changes.retain(|change| !taken.contains(&change.row));
    Ok(found)
}

/// Signs equal proposals that others made at the same moment as the user proposed these keyed
/// changes. If both sides sign, only one proposal takes effect.
pub async fn sign_crossed<H: Host>(
    of @ (host, types, _): (&H, &TypeCatalog, &Name),
    proposed: &[Vec<Change>],
    sign: impl AsyncFn(&Offer) -> Result<(), H::Error>,
) -> Result<(), H::Error> {
    let is_shared = |edit: &Edit| {
        edit.replaces.is_some() || types.get(&edit.record_type).is_some_and(|it| it.common)
    };
    if proposed.iter().flatten().any(|change| is_shared(&change.edit) && !change.is_break()) {
        host.pause().await;
        for offer in
            offers(of, proposed.iter().flatten()).await?.iter().filter(|offer| offer.asks_you)
        {
            // The other proposal may have ended by now. The user's own stands anyway.
            let _signed = sign(offer).await;
        }
    }
    Ok(())
}

/// Returns the fingerprints of each edit of a proposal. Empty if the proposal does anything that
/// rows cannot.
fn forms(
    draft: &Draft,
    edits: &[Option<Edit>],
    known @ Definitions { types, .. }: &Definitions<'_>,
) -> Vec<Forms> {
    let operation = &draft.body.operation;
    let author = &draft.body.author.organisation;
    let of_match = |edit: &Edit, kept: (Option<&PrivateRecord>, &[Attachment])| {
        let as_row = |rules: &KeyRules, steps| {
            matching_row(rules, Some(&json!(edit.before)), json!(edit.content), steps)
        };
        let rules = types.of_edit(edit).filter(|rules| matching_of(rules, edit).is_some());
        // The fields of other steps are not compared, so a break must leave them as they are.
        let row = rules
            .filter(|rules| as_row(rules, true) == json!(edit.content))
            .map(|rules| as_row(rules, false));
        row.map(|row| agreed(edit, row, kept, known))
    };

    let of_edit = |edit: &Edit| {
        Forms::from_iter(
            of_match(edit, (None, &edit.documents))
                .into_iter()
                .chain(upgrade(edit, (None, &[]), author, known))
                .chain([public(edit, author, known)]),
        )
    };

    match operation {
        Operation::Record { record_type: Some(name), contents, documents }
            if documents.is_empty() =>
        {
            let is_keyed = types.contains_key(name);
            contents
                .iter()
                .filter(|_| !is_keyed)
                .map(|it| of_edit(&Edit::create(name.clone(), it.clone())))
                .collect()
        }
        _ if operation.private_records().len() != draft.contents().len() => vec![],
        _ => {
            let private = operation.private_records().iter().zip(draft.contents());
            let private =
                private.zip(&edits[operation.edits().len()..]).map(|((record, it), edit)| {
                    let mut forms = Vec::new();
                    if let Some(edit) = edit {
                        forms.extend(of_match(edit, (Some(record), &it.attachments)));
                        forms.extend(upgrade(edit, (Some(record), &it.attachments), author, known));
                    }
                    forms.push(held(record.clone(), Some(&it.record), &it.attachments, known));
                    forms
                });
            operation.edits().iter().map(of_edit).chain(private).collect()
        }
    }
}

/// Returns the fingerprint of a public edit.
fn public(
    edit: &Edit,
    author: &Name,
    known @ Definitions { types, .. }: &Definitions<'_>,
) -> [u8; 32] {
    let owner = types
        .get(&edit.record_type)
        .filter(|it| !it.common)
        .map(|_| edit.owner.as_ref().unwrap_or(author));
    let rest = Edit { owner: owner.cloned(), content: None, ..edit.clone() };
    fingerprint(&json!([rest, known.normal(&edit.record_type, json!(edit.content))]))
}

/// Returns the fingerprint of the terms that an edit agrees to. A corrected row takes no match
/// step, but shares this fingerprint with the break that has the same terms.
fn agreed(
    edit: &Edit,
    row: Value,
    (private, files): (Option<&PrivateRecord>, &[Attachment]),
    known: &Definitions<'_>,
) -> [u8; 32] {
    let row = known.normal(&edit.record_type, row);
    let terms = edit.consent.as_ref().map(|consent| consent.after.terms);
    let private = private
        .map(|record| held(PrivateRecord { consent: None, ..record.clone() }, None, &[], known));
    fingerprint(&json!([edit.record_type, edit.replaces, edit.before, files, terms, row, private]))
}

/// Returns the fingerprint that an upgrade would have without the consent of its author. Each party
/// adds its own unasked, so two that run the same command would otherwise make rival proposals.
fn upgrade(
    edit: &Edit,
    (private, files): (Option<&PrivateRecord>, &[Attachment]),
    author: &Name,
    known: &Definitions<'_>,
) -> Option<[u8; 32]> {
    if !changes_version(edit) {
        return None;
    }

    if let Some(record) = private {
        let mut record = record.clone();
        record.consent.as_mut()?.parties.retain(|party| party != author);
        return Some(held(record, edit.content.as_ref(), files, known));
    }

    let mut edit = edit.clone();
    edit.consent.as_mut()?.after.parties.retain(|party| party != author);
    Some(public(&edit, author, known))
}

/// Returns the fingerprint of a private edit. It leaves out `needs` and `deadline`, which depend on
/// the author and the time, and which the holders check.
fn held(
    record: PrivateRecord,
    content: Option<&Content>,
    files: &[Attachment],
    known: &Definitions<'_>,
) -> [u8; 32] {
    let content = record.record_type.as_ref().map(|of| known.normal(of, json!(content)));
    let record = PrivateRecord { root: Hash::ZERO, needs: None, deadline: None, ..record };
    fingerprint(&json!([record, content, files]))
}

/// Lists the wanted proposals that may have records of a type.
async fn waiting<H: Host>(
    host: &H,
    of: &Name,
    is_wanted: impl Fn(&Value) -> bool,
) -> Result<Vec<Value>, H::Error> {
    list(host, "/v1/proposals", |proposal| is_wanted(proposal) && may_have(proposal, of)).await
}

pub(crate) fn may_have(proposal: &Value, record_type: &Name) -> bool {
    let operation = &proposal["operation"];
    operation.is_null() || operation.to_string().contains(&format!("\"{record_type}\""))
}

/// Reads the signed bytes of listed proposals. `read` also gets the edits, and whether the user is
/// asked. The private edits come last, and are `None` unless they may take a match step.
async fn drafts<H: Host, T>(
    (host, types): (&H, &TypeCatalog),
    listed: Vec<Value>,
    read: impl Fn(Draft, Vec<Option<Edit>>, bool) -> T,
) -> Result<Vec<T>, H::Error> {
    let matching = types.with_only(|name| types.all_rules(name).any(has_match));
    let fetch = async |listed: Value| -> Result<Option<T>, H::Error> {
        let id = Hash::deserialize(&listed["id"])
            .map_err(|_| Error::Node("a proposal without an id"))?;
        let whole = match host.get(&format!("/v1/proposals/{id}")).await {
            Err(error) if error.is("not-found") => return Ok(None),
            whole => whole?,
        };
        let Some(draft) = draft_of(&whole).filter(|it| it.id == id) else { return Ok(None) };

        let private = edits_of((host, &matching), &draft.body.operation, draft.contents()).await?;
        let edits = draft.body.operation.edits().iter().cloned().map(Some).chain(private).collect();
        Ok(Some(read(draft, edits, listed["asks_you"] == true)))
    };

    let all: Vec<_> = stream::iter(listed).map(&fetch).buffered(UNDER_WAY).try_collect().await?;
    Ok(all.into_iter().flatten().collect())
}

/// Decodes a fetched proposal. Its id covers the network, which the signer must still check.
fn draft_of(whole: &Value) -> Option<Draft> {
    let bytes = STANDARD.decode(whole["transaction"]["body"].as_str()?).ok()?;
    let body: Body = codec::decode(&bytes, bytes.len()).ok()?;
    let contents = private_rows(whole)
        .map(|(_, it)| PrivateContent::deserialize(it).ok())
        .collect::<Option<_>>()?;
    Draft::from_json(whole["transaction"].clone(), &body.network).ok()?.with_contents(contents).ok()
}

/// A party's row that differs from its record, and waits as a proposal.
#[derive(Debug, Clone, Serialize)]
pub struct Break {
    pub proposal: Hash,
    pub name: String,
    pub author: Identity,
    pub asks_you: bool,
    /// The changes from the ledger's terms to the proposed ones.
    pub changes: Vec<FieldChange>,
}

/// Lists the breaks of a type. Fails if the node still lacks private contents that may be among
/// them.
pub async fn breaks<H: Host>(
    host: &H,
    of: &Name,
    types: &TypeCatalog,
) -> Result<Vec<Break>, H::Error> {
    let read = |Draft { id: proposal, body, .. }: Draft, edits: Vec<Option<Edit>>, asks_you| {
        let describe = |edit: &Edit| {
            let rules = types.of_edit(edit)?;
            matching_of(rules, edit)
                .filter(|kind| *kind == Matching::Break && edit.record_type == *of)?;
            let name = edit.id(rules, &body.author.organisation).ok()?.name();
            let before = json!(edit.before);
            let changes =
                changes(&before, &matching_row(rules, Some(&before), json!(edit.content), false));
            Some(Break { proposal, name, author: body.author.clone(), asks_you, changes })
        };
        edits.iter().flatten().filter_map(describe).collect::<Vec<_>>()
    };

    let is_private = types.get(of).is_some_and(|rules| rules.private.is_some());
    let mut listed = Vec::new();
    let add = |proposal: &Value| {
        listed.extend(may_have(proposal, of).then(|| proposal.clone()));
        Ok(())
    };
    let gaps = for_each_proposal(host, "/v1/proposals", add).await?;

    let has_unnamed = gaps.awaited().count() < gaps.missing;
    if gaps.awaited().any(|gap| gap.record_type.as_ref() == Some(of))
        || (is_private && (gaps.hidden || has_unnamed))
    {
        return Err(Error::refused(NOT_HERE, gaps));
    }

    Ok(drafts((host, &types.with_only(|name| name == of)), listed, read).await?.concat())
}

/// The earlier breaks of the user's organisation that these changes correct. Until they are
/// withdrawn, the other party can sign them.
pub async fn outdated_breaks<H: Host>(
    (host, types, user): (&H, &TypeCatalog, &Identity),
    changes: &[Change],
) -> Result<Vec<Withdrawal>, H::Error> {
    let record = |edit: &Edit| fingerprint(&json!([edit.record_type, edit.replaces, edit.before]));
    let content = |edit: &Edit| fingerprint(&json!(edit.content));
    let reports = changes.iter().filter(|change| takes_step(change.matching));

    // By its tag, a private break is found even while the node refuses its terms, as during a
    // suspension.
    let tagged: BTreeMap<_, _> = reports
        .clone()
        .filter_map(|change| Some((*change.private.keyed?.tag()?, &change.edit)))
        .collect();
    let private_edit = |draft: &Draft| {
        let keyed = draft.body.operation.private_records().first()?.keyed?;
        let report =
            tagged.get(keyed.tag()?).filter(|report| report.replaces == keyed.replaces())?;
        Some(Edit {
            content: Some(draft.contents().first()?.record.clone()),
            ..Edit::clone(report)
        })
    };

    let reports: BTreeMap<_, _> =
        reports.map(|change| (record(&change.edit), &change.edit)).collect();
    let Some(first) = reports.values().next() else { return Ok(vec![]) };

    let read = |draft: Draft, edits: Vec<Option<Edit>>, _: bool| {
        let [edit] = &edits[..] else { return None };
        let edit = &edit.clone().or_else(|| private_edit(&draft))?;
        let Draft { id: proposal, body, .. } = draft;
        matching_of(types.of_edit(edit)?, edit)?;
        let is_outdated = body.author.organisation == user.organisation
            && content(reports.get(&record(edit))?) != content(edit);
        // Only as a replacement can a submitter withdraw a colleague's offer, and only then do the
        // holders keep a private content, by which an old file is recognised.
        is_outdated.then_some(Withdrawal { proposal, replaced: true, user: body.author })
    };

    let is_own =
        |proposal: &Value| proposal["author"]["organisation"] == user.organisation.as_str();
    let listed = waiting(host, &first.record_type, is_own).await?;
    Ok(drafts((host, types), listed, read).await?.into_iter().flatten().collect())
}

/// Says what to do if the user may not withdraw an outdated break.
pub fn explain_withdrawal<E>(
    Withdrawal { proposal, user, .. }: &Withdrawal,
    error: Error<E>,
) -> Error<E> {
    const NOT_PERMITTED: &str = "withdrawal-not-permitted";
    if !error.is(NOT_PERMITTED) {
        return error;
    }
    let detail = format!(
        "a row corrects a break of {user}, which the other party can still accept; have that user \
         or an admin withdraw proposal {proposal}, and load the rows again"
    );
    Error::refused(NOT_PERMITTED, detail)
}

/// Returns a query condition for each state in which records wait for a match.
pub fn unmatched(rules: &KeyRules) -> Vec<String> {
    let all = rules
        .match_steps()
        .filter_map(|step| Some(format!("{}:eq:{}", rules.states.as_ref()?.field, step.from)));
    all.into_iter().collect::<BTreeSet<_>>().into_iter().collect()
}
