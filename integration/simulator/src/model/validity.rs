//! What the protocol's pages forbid in an operation, whoever signs it. Each function returns the
//! first such flaw.

use serde::Deserialize as _;
use serde_json::Value;

use super::{
    Model, changes,
    definitions::{Book, Control, Definitions, Move, RecordType},
    fields::Fields,
    members::{Org, Role},
    policy::Policy,
    record::{Record, RecordName},
};

pub type Flaw = Option<&'static str>;

/// The first version of the rules that checks `format: decimal`.
const RULES_WITH_DECIMALS: u32 = 7;

fn first<const N: usize>(rules: [(bool, &'static str); N]) -> Flaw {
    rules.into_iter().find_map(|(is_broken, flaw)| is_broken.then_some(flaw))
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn is_ordered(names: &[Value]) -> bool {
    names.is_sorted_by(|name, next| name.as_str() < next.as_str())
}

fn private_records(operation: &Value) -> impl Iterator<Item = &Value> {
    operation.get("private").into_iter().chain(items(&operation["batch"]["private"]))
}

/// One that shows without the registry.
pub fn flaw_of_form(operation: &Value) -> Flaw {
    let batch = items(&operation["batch"]["private"]);
    private_records(operation)
        .find_map(flaw_of_private_form)
        .or_else(|| flaw_of_decision(&operation["decide"]))
        .or(first([
            (
                batch.iter().any(|record| record["holders"] != batch[0]["holders"]),
                "a batch has different holders",
            ),
            (
                batch.iter().any(|record| !record["keyed"].is_object()),
                "a batch has a record without a key",
            ),
            (
                items(&operation["batch"]["edits"]).iter().any(|edit| edit["documents"].is_array()),
                "a batch has documents",
            ),
        ]))
}

fn flaw_of_decision(decision: &Value) -> Flaw {
    let [transactions, refused, extracts] =
        ["transactions", "refused", "extracts"].map(|list| items(&decision[list]));
    if refused.iter().any(|id| !transactions.contains(id)) {
        return Some("a decision refuses what it does not name");
    }
    let restated = extracts.first().filter(|_| transactions.is_empty())?;
    let is_set =
        |hash: &Value| hash.as_str().is_some_and(|hash| hash.bytes().any(|digit| digit != b'0'));
    let is_release = is_set(&decision["follows"]);
    let differs = |field: &str| extracts.iter().any(|extract| extract[field] != restated[field]);
    let replaced: Vec<_> = extracts.iter().map(|extract| &extract["balances"]).collect();
    first([
        (
            differs("book") || differs("organisation"),
            "a restatement has several books or organisations",
        ),
        (
            is_release && (extracts.len() > 1 || is_set(replaced[0])),
            "a release does something else, too",
        ),
        (
            !is_release && !replaced.iter().all(|id| is_set(id)),
            "a restated extract replaces nothing",
        ),
        (
            (1..replaced.len()).any(|end| replaced[..end].contains(&replaced[end])),
            "an extract is replaced twice",
        ),
    ])
}

fn flaw_of_extract(extract: &Value) -> Flaw {
    Org::of(extract["organisation"].as_str()?)
        .is_none()
        .then_some("an extract is for an unknown organisation")
}

fn flaw_of_private_form(record: &Value) -> Flaw {
    let lists = ["holders", "readers", "first_holders", "joining", "leaving"]
        .map(|list| items(&record[list]));
    let [holders, readers, first_holders, joining, leaving] = lists;
    let keyed = &record["keyed"];
    let is_later = keyed["amend"].is_object() || keyed["cancel"].is_object();
    let movers = [joining, leaving].concat();
    first([
        (!lists.into_iter().all(is_ordered), "a list of organisations is not in order"),
        (!keyed.is_null() && record["type"].is_null(), "a keyed record has no type"),
        (!keyed.is_null() && !record["until"].is_null(), "a keyed record expires"),
        (keyed["amend"]["replaces"] == 0, "it replaces revision 0"),
        (!keyed.is_object() && !readers.is_empty(), "it has readers and no key"),
        (!keyed.is_object() && !record["consent"].is_null(), "it has consent and no key"),
        (!record["needs"]["organisation_in"].is_null(), "its `needs` read the content"),
        (readers.iter().any(|reader| holders.contains(reader)), "a holder is a reader"),
        (
            first_holders == holders || (!is_later && !first_holders.is_empty()),
            "its `first_holders` are superfluous",
        ),
        (!movers.is_empty() && keyed["amend"].is_null(), "holders change without an amendment"),
        (movers.iter().any(|mover| !holders.contains(mover)), "an outsider joins or leaves"),
        (joining.iter().any(|mover| leaving.contains(mover)), "a holder joins and leaves"),
        (joining == holders || leaving == holders, "it has no holder before or after"),
    ])
}

impl Model {
    /// One that shows against the current definitions.
    pub fn flaw(&self, operation: &Value, author: Org) -> Flaw {
        let of_edits =
            items(&operation["revise"]).iter().find_map(|edit| self.flaw_of_edit(edit, author));
        let is_repeated = matches!(items(&operation["revise"]), [edit, .., last] if edit == last);
        of_edits
            .or(is_repeated.then_some("it edits a record twice"))
            .or((operation["withdraw"]["user"]["name"] == "node")
                .then_some("it withdraws the signature of a node"))
            .or_else(|| {
                private_records(operation)
                    .find_map(|record| self.flaw_of_private_record(record, author))
            })
            .or_else(|| items(&operation["decide"]["extracts"]).iter().find_map(flaw_of_extract))
            .or_else(|| self.flaw_of_book(&operation["change"]["set_book"]))
            .or_else(|| self.flaw_of_type(&operation["change"]["set_record_type"]))
    }

    /// For several that were just set together. Each must be a valid successor, beside the new
    /// state of the others.
    pub fn flaw_of_definitions(&self, change: &Value) -> Flaw {
        let former = self.former_definitions();
        changes::parts(change).into_iter().find_map(|(kind, part)| {
            let name = part["name"].as_str()?;
            let mut others = Definitions::clone(&self.definitions);
            let beside =
                |others: Definitions| Self { definitions: others.into(), ..Self::default() };
            match kind {
                "set_book" => {
                    others.books.remove(name);
                    others
                        .books
                        .extend(former.books.get(name).map(|book| (name.into(), book.clone())));
                    beside(others).flaw_of_book(part)
                }
                "set_record_type" => {
                    others.types.remove(name);
                    others
                        .types
                        .extend(former.types.get(name).map(|old| (name.into(), old.clone())));
                    beside(others).flaw_of_type(part)
                }
                _ => None,
            }
        })
    }

    /// One that shows only against the current records.
    pub fn conflict(&self, operation: &Value, author: Org) -> Flaw {
        let edit = &operation["revise"][0];
        let name = self.edited(edit, author)?;
        let content = &edit["content"];
        let has_key = |lot: &&Record| {
            lot.tag.is_none() && lot.name.record_type == "lot" && content["lot"] == lot.name.key
        };
        let lots: Vec<_> = self.records.iter().filter(has_key).collect();
        let is_new_trade = name.record_type == "trade" && edit["before"].is_null();
        let has_counterparty = ["from", "to"]
            .iter()
            .any(|side| content[side].as_str().and_then(Org::of) != Some(author));
        let is_unclear = lots.len() > 1 && lots.iter().any(|lot| lot.owner == author);
        first([
            (
                self.record(&name).is_some_and(|record| record.tag.is_none() && !record.is_open()),
                "its record is cancelled",
            ),
            (
                edit["before"].is_null()
                    && self.consumes_itself(edit, author, |name| name.key.clone()),
                "it is its own input",
            ),
            (
                is_new_trade && has_counterparty && is_unclear && self.moves_lot(edit, &name),
                "a counterparty could mean another asset",
            ),
        ])
    }

    fn edited(&self, edit: &Value, author: Org) -> Option<RecordName> {
        let owner = edit["owner"].as_str().and_then(Org::of).unwrap_or(author);
        self.name_of(edit["type"].as_str()?, &Fields::deserialize(&edit["content"]).ok()?, owner)
    }

    fn version_in(&self, edit: &Value, name: &RecordName) -> &RecordType {
        self.definitions.version(
            &name.record_type,
            edit["consent"]["after"]["terms"].as_u64().unwrap_or_default(),
        )
    }

    fn moves_lot(&self, edit: &Value, name: &RecordName) -> bool {
        let content = Fields::deserialize(&edit["content"]).unwrap_or_default();
        let mut moves = self.version_in(edit, name).keyed.moves.iter();
        moves.any(|rule| {
            rule.asset.as_deref() == Some("/lot")
                && !rule.forced
                && rule.subjects(&content).any(|subject| rule.applies_to(subject))
        })
    }

    fn consumes_itself(&self, edit: &Value, author: Org, spell: fn(&RecordName) -> String) -> bool {
        let content = &edit["content"];
        content["lines"][0].is_object()
            && self.edited(edit, author).is_some_and(|name| {
                self.moves_lot(edit, &name)
                    && self.version_in(edit, &name).keyed.references.get("lot")
                        == Some(&name.record_type)
                    && content["lot"] == spell(&name)
            })
    }

    fn flaw_of_edit(&self, edit: &Value, author: Org) -> Flaw {
        let name = edit["type"].as_str()?;
        let current = self.definitions.types.get(name)?;
        let consent = &edit["consent"]["after"];
        let version = consent["terms"].as_u64().unwrap_or(current.version);
        let record_type = self.definitions.version(name, version);
        let former = self
            .definitions
            .version(name, edit["consent"]["before"]["terms"].as_u64().unwrap_or_default());
        let is_upgrade = !consent.is_null() && former.version < record_type.version;
        let moves = &record_type.keyed.moves;
        let content = &edit["content"];
        let is_new = edit["before"].is_null();
        let comes_later = |field: &str| {
            record_type.steps().iter().any(|step| step.fields.iter().any(|own| own == field))
        };
        let is_missing =
            |field: &str| content.is_object() && (content[field].is_null() || content[field] == "");
        let applies = |rule: &&Move| {
            rule.each.is_none() && content.as_object().is_some_and(|fields| rule.applies_to(fields))
        };
        let lacks_field = |rule: &Move| {
            let sources = [&rule.amount].into_iter().chain(rule.sources());
            let first_missing = sources
                .filter_map(|source| source.strip_prefix('/'))
                .find(|field| is_missing(field));
            first_missing.is_some_and(|field| !comes_later(field))
        };
        let has_new_bad_rate = content["rate"] != edit["before"]["rate"]
            && content["rate"].as_str().is_some_and(|rate| rate.contains(','));
        first([
            (has_new_bad_rate && self.rules >= RULES_WITH_DECIMALS, "a decimal has a comma"),
            (is_new && current.keyed.private.is_some(), "a private type gets a public record"),
            (
                is_new && edit["owner"].as_str().is_some_and(|owner| owner != author.as_str()),
                "it is created for another",
            ),
            (
                !is_new && content.is_object() && content["id"] != edit["before"]["id"],
                "its key changes",
            ),
            (
                !is_new && !is_upgrade && *content == edit["before"] && edit["documents"].is_null(),
                "it changes nothing",
            ),
            (self.consumes_itself(edit, author, RecordName::reference), "it is its own input"),
            (!is_ordered(items(&consent["parties"])), "its parties are not in order"),
            (moves.iter().filter(applies).any(lacks_field), "a move reads an empty field"),
            (
                moves.iter().any(|rule| rule.each.is_some()) && content["lines"][0].is_number(),
                "a line has no fields",
            ),
        ])
        .or(self.flaw_of_consent(consent, name, is_new))
    }

    fn flaw_of_consent(&self, consent: &Value, name: &str, is_new: bool) -> Flaw {
        let current = &self.definitions.types[name];
        let has_moves = !current.keyed.moves.is_empty();
        let Some(version) = consent["terms"].as_u64() else {
            return has_moves.then_some("it has moves and no consent");
        };
        let is_open = version == current.version || self.definitions.is_awaited(name, version);
        first([
            (!has_moves && !self.definitions.is_versioned(name), "it has consent and no versions"),
            (!has_moves && !items(&consent["parties"]).is_empty(), "it has parties and no moves"),
            (
                self.definitions.version(name, version).version != version,
                "it consents to unknown terms",
            ),
            (is_new && !is_open, "it is created under a replaced version"),
        ])
    }

    fn flaw_of_private_record(&self, record: &Value, author: Org) -> Flaw {
        let name = record["type"].as_str()?;
        let rules = &self.definitions.types.get(name)?.keyed;
        let lists =
            |list: &str, member: Org| items(&record[list]).contains(&member.as_str().into());
        let holds_before = |member| lists("holders", member) && !lists("joining", member);
        let may_read = |member: &Org| {
            rules.private.as_ref().is_some_and(|privacy| privacy.readers.contains(member))
        };
        let changes_holders = !record["joining"].is_null() || !record["leaving"].is_null();
        let keeper = self.definitions.keeper_of(name);
        first([
            (!holds_before(author), "its author is no holder"),
            (
                keeper.is_some_and(|keeper| !holds_before(keeper) || lists("leaving", keeper)),
                "its keeper is no holder",
            ),
            (keeper.is_none() && !rules.moves.is_empty(), "it moves a public book"),
            (
                Org::ALL.iter().any(|member| lists("readers", *member) && !may_read(member)),
                "it has a further reader",
            ),
            (changes_holders && rules.private.is_none(), "holders change outside a private type"),
        ])
        .or_else(|| {
            self.flaw_of_consent(
                &record["consent"],
                name,
                record["keyed"].as_object()?.contains_key("create"),
            )
        })
    }

    fn flaw_of_book(&self, change: &Value) -> Flaw {
        if change["keeper"].as_str().is_some_and(|keeper| Org::of(keeper).is_none()) {
            return Some("its keeper is no member");
        }
        let name = change["name"].as_str()?;
        let book = Book::deserialize(change).ok()?;
        let before = self.definitions.books.get(name).unwrap_or(&book);
        let is_new_issuer =
            self.definitions.books.get(name).is_none_or(|before| before.issue != book.issue);
        let asset_type = book.assets.as_ref().and_then(|assets| self.definitions.types.get(assets));
        let handed_over = Book {
            issue: book.issue.clone(),
            authority: book.authority.clone(),
            unit: book.unit.clone(),
            ..before.clone()
        };
        let needs_issuer =
            (book.assets.is_none() && book.authority.is_none()) || before.issue.is_some();
        first([
            (book.decimals > 18, "it has too many decimals"),
            (before.issue.is_none() && book.issue.is_some(), "it gains an issuer"),
            (is_new_issuer && book.issue.as_ref().is_some_and(Policy::is_node), "a node issues"),
            (handed_over != book, "more than its issuer and its authority change"),
            (book.issue.is_none() && needs_issuer, "anybody could issue"),
            (
                asset_type
                    .is_some_and(|assets| assets.keyed.moves.iter().all(|rule| rule.book != name)),
                "nothing issues it",
            ),
        ])
        .or(self.definitions.flaw_of_book_options(name, &book))
    }

    fn flaw_of_type(&self, change: &Value) -> Flaw {
        let name = change["name"].as_str()?;
        let new = RecordType::deserialize(change).ok()?;
        let rules = &new.keyed;
        let before = &self.definitions.types.get(name).unwrap_or(&new).keyed;
        let posted = rules.states.as_ref().map(|states| &states.posted);
        let [old_keeper, keeper] = [before, rules]
            .map(|rules| Some(self.definitions.books.get(&rules.moves.first()?.book)?.keeper));
        rules.moves.iter().find_map(|rule| self.flaw_of_move(rule, name, &new)).or(first([
            (old_keeper != keeper, "it gains or loses all moves, or gets another keeper"),
            (before.common != rules.common, "its keys change"),
            (before.private.is_some() && rules.private.is_none(), "it becomes public"),
            (
                posted.is_some_and(|posted| posted.is_empty() != rules.moves.is_empty()),
                "it has only one of moves and `posted`",
            ),
            (
                !rules.common && new.steps().iter().any(|step| step.is_match),
                "it matches without common keys",
            ),
        ]))
    }

    fn flaw_of_move(&self, rule: &Move, name: &str, record_type: &RecordType) -> Flaw {
        let rules = &record_type.keyed;
        let book = self.definitions.books.get(&rule.book)?;
        let holders = rules.private.as_ref().map_or(&[][..], |privacy| &privacy.holders);
        let has_default_policies = record_type.policy.is_none() && rules.amend.is_none();
        let is_open = has_default_policies && !rules.fixed.contains(&"amount".into());
        let is_payment = rule.control.is_none();
        let issues_record = is_payment && rule.from.is_none() && book.assets.is_some();
        first([
            (rule.from.is_none() && rule.to.is_none(), "a move has no account"),
            (
                rules.states.is_some() && rule.sources().any(|source| source == "/status"),
                "a move reads the state",
            ),
            (
                book.keeper.is_some() != rules.private.is_some(),
                "only one of type and book is private",
            ),
            (
                book.keeper.is_some_and(|keeper| !holders.contains(&keeper.to_string())),
                "its keeper is no holder",
            ),
            (
                self.definitions.books.get(&rules.moves[0].book)?.keeper != book.keeper,
                "it has two keepers",
            ),
            (
                is_payment && rule.asset.is_none() && book.assets.as_deref() != Some(name),
                "a move has no asset",
            ),
            (rule.asset.is_some() && issues_record, "it issues another record"),
            (
                issues_record && book.issue.is_none() && (is_open || rule.when.is_some()),
                "an owner could issue more",
            ),
        ])
        .or(flaw_of_move_options(rule, book))
    }
}

impl Definitions {
    /// For a book that is set under these definitions.
    pub fn flaw_of_book_options(&self, name: &str, book: &Book) -> Flaw {
        let before = self.books.get(name).unwrap_or(book);
        let people: Vec<_> =
            book.authority.iter().flat_map(|policy| policy.members(&Fields::default())).collect();
        let is_outside = |keeper: Org| people.iter().any(|person| person.organisation != keeper);
        first([
            (
                before.authority.is_some() != book.authority.is_some(),
                "it gains or loses an authority",
            ),
            (before.dated != book.dated, "it gains or loses dates"),
            (
                before.unit.is_some() && book.unit.is_some() && before.unit != book.unit,
                "its unit changes",
            ),
            (people.iter().any(|person| person.role == Role::Peer), "a node is its authority"),
            (book.keeper.is_some_and(is_outside), "its authority is not its keeper"),
        ])
    }
}

fn flaw_of_move_options(rule: &Move, book: &Book) -> Flaw {
    let has_payment_option = rule.signed || rule.forced || rule.date.is_some();
    let is_one_sided = rule.from.is_none() || rule.to.is_none();
    first([
        (rule.needs_authority() && book.authority.is_none(), "its book has no authority"),
        (rule.date.is_some() && !book.dated, "its book has no dates"),
        (rule.forced && (rule.from.is_none() || rule.signed), "a forced move has no certain payer"),
        (
            rule.control.is_some() && (rule.from.is_some() || has_payment_option),
            "a control is a payment",
        ),
        (
            book.assets.is_some() && rule.control == Some(Control::Limit),
            "it gives credit in records",
        ),
        (book.assets.is_some() && rule.signed && is_one_sided, "a negative amount issues a record"),
    ])
}
