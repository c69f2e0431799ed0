//! Private records with a key as a holder sees them: by their keys, and with their contents. And what it checks of a
//! content before it endorses. That is no rule of blocks, because only holders can do it.

use hmac::{Hmac, Mac as _};
use sha2::Sha256;

use super::{
    needs::needs,
    table::{Scope, Standing, TagEntry, TagTable},
};
use crate::{
    keyed::{
        Demand, EarlierLinks, Edit, EditRefusal, Lookup, Moment, RecordId, RecordTable, Reference, Revision, Revisions,
        are_same, check_size, demands, keyed_type, references, resolve, split_name,
    },
    private::{ContentId, PrivateEdit, PrivateRecord, PrivateRefused},
    registry::{KeyRules, Policy, RecordType, Registry},
};
use minidlt_core::{
    codec,
    private::PrivateContent,
    types::{Hash, Name, RulesVersion},
};
use minidlt_state::{StateError, StateReader};

/// The private contents that a node has.
pub trait Contents {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError>;
}

#[derive(Debug)]
pub enum HoldingsError {
    State(StateError),
    Refused(PrivateRefused),
}

impl From<StateError> for HoldingsError {
    fn from(error: StateError) -> Self {
        Self::State(error)
    }
}

impl From<PrivateRefused> for HoldingsError {
    fn from(refused: PrivateRefused) -> Self {
        Self::Refused(refused)
    }
}

impl From<EditRefusal> for HoldingsError {
    fn from(refusal: EditRefusal) -> Self {
        Self::Refused(refusal.into())
    }
}

/// The records of one type and one set of holders, at one moment.
pub struct Holdings<'a, R: ?Sized> {
    reader: &'a R,
    contents: &'a dyn Contents,
    moment: Moment,
    scope: Scope,
    /// `None` until the holders have one. Then they have no records, either.
    secret: Option<Hmac<Sha256>>,
}

impl<'a, R: StateReader + ?Sized> Holdings<'a, R> {
    pub fn at(reader: &'a R, contents: &'a dyn Contents, scope: Scope, moment: Moment) -> Result<Self, HoldingsError> {
        let secret = TagTable::at(reader, moment).get(&scope, None, 1)?.map(|entry| {
            // A salt is a hash of the content's seed.
            let fields = contents.content(&entry.content())?.and_then(|content| content.fields().ok());
            let secret = fields.and_then(|fields| Hmac::new_from_slice(fields.first()?.salt.as_bytes()).ok());
            Ok::<_, HoldingsError>(secret.ok_or(PrivateRefused::NotHere)?)
        });
        Ok(Self { reader, contents, moment, scope, secret: secret.transpose()? })
    }

    pub fn holders(&self) -> &[Name] {
        &self.scope.holders
    }

    pub fn has_secret(&self) -> bool {
        self.secret.is_some()
    }

    /// `None` if the holders have no secret yet.
    pub fn tag(&self, id: &RecordId) -> Option<Hash> {
        let mac = self.secret.clone()?.chain_update(codec::encode(&(&id.key, &id.owner)));
        Some(Hash::from_bytes(mac.finalize().into_bytes().into()))
    }

    /// Finds a record by its name, as [`RecordTable::find`] does.
    pub fn find(&self, rules: &KeyRules, name: &str, own: &Name, registry: &Registry) -> Result<Lookup, HoldingsError> {
        self.find_entry(rules, name, own, registry)?.try_map(|id, entry| self.revision(id, entry))
    }

    /// The same without its content, so also if it was purged.
    pub fn find_entry(
        &self,
        rules: &KeyRules,
        name: &str,
        own: &Name,
        registry: &Registry,
    ) -> Result<Lookup<TagEntry>, StateError> {
        let (key, named) = split_name(name, rules, registry);
        let of = |owner: &Name| {
            let id = RecordId::new(&self.scope.record_type, rules, key.into(), owner);
            Ok::<_, StateError>(self.last(&id)?.map(|entry| (id, entry)))
        };
        let mut all = Vec::from_iter(of(named.as_ref().unwrap_or(own))?);
        if all.is_empty() && named.is_none() && !rules.common {
            all = self.scope.holders.iter().filter_map(|owner| of(owner).transpose()).collect::<Result<_, _>>()?;
        }
        if all.iter().any(|(_, entry)| entry.standing == Standing::Active) {
            all.retain(|(_, entry)| entry.standing == Standing::Active);
        }
        Ok(match <[_; 1]>::try_from(all) {
            Ok([(id, entry)]) => Lookup::Found(id, entry.into()),
            Err(all) if all.is_empty() => Lookup::Missing,
            Err(all) => Lookup::Ambiguous(all.into_iter().map(|(id, _)| id).collect()),
        })
    }

    /// Whether there is such a record, or was until it was purged. No content is read.
    pub fn has(&self, id: &RecordId) -> Result<bool, StateError> {
        Ok(self.last(id)?.is_some())
    }

    fn last(&self, id: &RecordId) -> Result<Option<TagEntry>, StateError> {
        self.tag(id).map_or(Ok(None), |tag| TagTable::at(self.reader, self.moment).last(&self.scope, Some(&tag)))
    }

    fn revision(&self, id: &RecordId, entry: TagEntry) -> Result<Revision, HoldingsError> {
        let Some(content) = self.contents.content(&entry.content())? else {
            let last = TagTable::at(self.reader, Moment::LATEST).last(&self.scope, self.tag(id).as_ref())?;
            let is_purged = last.is_some_and(|last| last.standing == Standing::Purged);
            return Err(if is_purged { EditRefusal::Purged.into() } else { PrivateRefused::NotHere.into() });
        };
        let TagEntry { revision, owner, standing, author, transaction, height, created, .. } = entry;
        let (cancelled, content, links) = (standing == Standing::Cancelled, content.record, vec![]);
        Ok(Revision {
            revision,
            owner,
            cancelled,
            content,
            links,
            documents: vec![],
            author,
            transaction,
            height,
            created,
            previous: None,
        })
    }

    /// Checks a revision against its tag, the one before, and its type. Returns the policies that it must meet.
    fn check(
        &self,
        (keyed, PrivateContent { record: content, attachments, .. }): (PrivateEdit, &PrivateContent),
        (record_type, rules): (&RecordType, &KeyRules),
        author: &Name,
        registry: &Registry,
    ) -> Result<Vec<Demand>, HoldingsError> {
        let table = TagTable::at(self.reader, self.moment);
        let replaced = keyed.replaces().map(|revision| table.get(&self.scope, keyed.tag(), revision)).transpose()?;
        let replaced = replaced.map(|found| found.ok_or(PrivateRefused::NotHere)).transpose()?;
        let owner = replaced.as_ref().map(|entry| entry.owner.clone());
        let mut edit = Edit { owner, ..Edit::create(self.scope.record_type.clone(), content.clone()) };
        let id = edit.id(rules, author)?;
        if keyed.tag() != Some(&self.tag(&id).ok_or(PrivateRefused::NotHere)?) {
            return Err(PrivateRefused::Claim("its tag is not that of its key").into());
        }
        check_size(content)?;
        if let Some(entry) = replaced {
            let before = self.revision(&id, entry)?;
            let cancels = matches!(keyed, PrivateEdit::Cancel { .. });
            if cancels && !are_same(&before.content, content) {
                return Err(PrivateRefused::Claim("a cancellation repeats the content that it replaces").into());
            }
            edit = before.edit(edit.record_type, edit.content.filter(|_| !cancels));
        }
        if registry.rules >= RulesVersion::FOURTH {
            edit.documents.clone_from(attachments);
        }
        let demands = demands(&edit, record_type, rules, author, registry.rules)?;
        if let Some(content) = &edit.content {
            let named = references(rules, content)?.into_iter().collect();
            self.check_references(named, &edit, (edit.owner(author), &[]), registry)??;
        }
        Ok(demands)
    }

    /// Whether a reference names a private record of the same holders that is not cancelled.
    fn has_target(
        &self,
        (_, target, name): &Reference<'_>,
        own: &Name,
        registry: &Registry,
    ) -> Result<bool, HoldingsError> {
        let Ok((_, rules)) = keyed_type(target, registry) else { return Ok(false) };
        let scope = Scope { record_type: (*target).clone(), holders: self.scope.holders.clone() };
        match Self::at(self.reader, self.contents, scope, self.moment)?.find(rules, name, own, registry) {
            Ok(found) => Ok(matches!(found, Lookup::Found(_, found) if !found.cancelled)),
            Err(HoldingsError::Refused(PrivateRefused::Edit(_))) => Ok(false),
            Err(error) => Err(error),
        }
    }
}

impl<R: StateReader + ?Sized> Revisions for Holdings<'_, R> {
    type Error = HoldingsError;

    fn current(&self, id: &RecordId) -> Result<Option<Revision>, HoldingsError> {
        self.last(id)?.map(|entry| self.revision(id, entry)).transpose()
    }

    fn earlier(&self, id: &RecordId, revision: u64) -> Result<Revision, HoldingsError> {
        let tag = self.tag(id).ok_or(EditRefusal::Missing)?;
        let entry = TagTable::at(self.reader, self.moment).get(&self.scope, Some(&tag), revision)?;
        self.revision(id, entry.ok_or(EditRefusal::Missing)?)
    }

    fn other_owners(&self, id: &RecordId) -> Result<Vec<Name>, HoldingsError> {
        let mut others = Vec::new();
        for owner in self.scope.holders.iter().filter(|owner| id.owner.as_ref().is_some_and(|own| own != *owner)) {
            others.extend(self.has(&RecordId { owner: Some(owner.clone()), ..id.clone() })?.then(|| owner.clone()));
        }
        Ok(others)
    }

    /// No links are stored, so what the replaced content named is not looked up again.
    fn check_references(
        &self,
        named: Vec<Reference<'_>>,
        edit: &Edit,
        (owner, _): (&Name, &[RecordId]),
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, HoldingsError> {
        let rules = keyed_type(&edit.record_type, registry).ok().map(|(_, rules)| rules);
        let kept = rules.zip(edit.before.as_ref()).and_then(|(rules, before)| references(rules, before).ok());
        let (kept, public) = (kept.unwrap_or_default(), RecordTable::at(self.reader, self.moment));
        for reference in named.iter().filter(|reference| !kept.contains(reference)) {
            if let Err(refusal) =
                resolve(&public, [reference.clone()], owner, &EarlierLinks::default(), None, registry)?
                && !self.has_target(reference, owner, registry)?
            {
                return Ok(Err(refusal));
            }
        }
        Ok(Ok(()))
    }
}

/// Checks what a private record says of its content: its tag, and the signatures that it needs. `author` is an
/// organisation.
pub fn check_held(
    (private, content): (&PrivateRecord, &PrivateContent),
    author: &Name,
    (reader, contents): (&(impl StateReader + ?Sized), &dyn Contents),
    registry: &Registry,
) -> Result<(), HoldingsError> {
    let Some((name, record_type)) = private.record_type.as_ref().and_then(|it| registry.record_types.get_key_value(it))
    else {
        return Ok(());
    };
    let policies: Vec<Policy> = match (private.keyed, Scope::of(private).zip(record_type.keyed.as_ref())) {
        (Some(PrivateEdit::Secret), _) if !content.attachments.is_empty() => {
            return Err(PrivateRefused::Claim("a secret has no attachments").into());
        }
        (Some(PrivateEdit::Secret), _) => vec![],
        (Some(keyed), Some((scope, rules))) => {
            let holdings = Holdings::at(reader, contents, scope, Moment::LATEST)?;
            let demands = holdings.check((keyed, content), (record_type, rules), author, registry)?;
            demands.into_iter().map(|demand| demand.policy).collect()
        }
        _ => Vec::from_iter(record_type.policy_for_private(&content.record)),
    };
    if needs(name, policies, &private.holders, author)? != private.needs {
        let why = if content.attachments.is_empty() {
            "its `needs` are not the signatures that its type asks for"
        } else {
            "its `needs` are not the signatures that its type asks for; attach files to a step only if that has `documents: true`"
        };
        return Err(PrivateRefused::Claim(why).into());
    }
    Ok(())
}
