//! Compares what a real node tells an organisation with the model. What is lost comes from the node
//! in memory, which the simulator's checkers have compared with the model.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::bookkeeping::BookView;
use minidlt_sandbox::{Chain, Node};
use minidlt_simulator::{
    model::{Account, Amount, Balance, Model, Org, Record, Revision, Role},
    simulation::Simulation,
    world::convert,
};
use serde_json::{Value, json};

use crate::{
    ids::PrivateIds,
    network::{RealNetwork, items, text, user_name},
    signals::unchecked_decisions,
};

pub struct Comparison<'a> {
    member: Org,
    model: &'a Model,
    chain: &'a Chain,
    node: &'a Node,
    network: &'a RealNetwork,
    ids: &'a PrivateIds,
    /// The real ids of what its node lacks.
    missing: BTreeSet<&'a str>,
}

/// A revision that the ledger gives to the member.
struct GivenRevision<'a> {
    /// As [`summary`] gives it.
    summary: String,
    /// Its real id, if it is missing.
    gap: Option<&'a str>,
}

impl<'a> Comparison<'a> {
    pub fn new(
        member: Org,
        simulation: &'a Simulation,
        network: &'a RealNetwork,
        ids: &'a PrivateIds,
    ) -> Self {
        let sandbox = &simulation.world.network;
        let node = sandbox.node_of(&member.name()).unwrap();
        let missing = node.vault.lacking().iter().filter_map(|id| ids.real(id.record)).collect();
        Self {
            member,
            model: &simulation.model,
            chain: &sandbox.chain,
            node,
            network,
            ids,
            missing,
        }
    }

    pub fn check_answers(&self) {
        self.model.definitions.types.keys().for_each(|record_type| self.check_list(record_type));
        // A name that several records have gives no history.
        let named = self.model.records.iter().filter_map(|record| self.model.record(&record.name));
        named.for_each(|record| self.check_history(record));
        for (name, book) in &self.model.definitions.books {
            match book.keeper {
                Some(_) => self.check_private_book(name),
                None => self.check_whole_book(name),
            }
        }
    }

    /// Both commands fail exactly if something is lost.
    pub fn check_commands(&self) {
        let admin = self.member.member(Role::Admin);
        if self.member != Org::Shop {
            let verdict = self.network.run_as(admin, "private missing");
            let page = self.get("/v1/private/missing");
            assert_eq!(
                verdict.is_ok(),
                items(&page["items"]).all(|item| item["written_off"] == true),
                "{verdict:?}"
            );
        }
        for (name, _) in self.chain.registry.books.iter().filter(|(_, book)| book.keeper.is_some())
        {
            let verdict = self.network.run_as(admin, &format!("book check {name} --timeout 1ms"));
            // A check also fails while it lacks records beside the decisions, and says so.
            let is_stuck =
                verdict.as_ref().is_err_and(|said| !said.contains("checked only in part, "));
            assert_eq!(
                is_stuck,
                unchecked_decisions(self.member, name, self.node, self.chain) > 0,
                "{verdict:?}"
            );
            assert!(!verdict.unwrap_or_else(|printed| printed).contains("DIFFERENCE"));
        }
    }

    /// Asks again after a 503, as clients do. Any other answer counts.
    fn get(&self, path: &str) -> Value {
        self.network.wait("the node answers", || {
            self.network
                .get(self.member, path)
                .inspect_err(|error| assert!(error.starts_with("503"), "{error}"))
        })
    }

    fn check_list(&self, record_type: &str) {
        let page = self
            .get(&format!("/v1/records/{record_type}?cancelled=true&limit=1000&complete=false"));
        let records =
            self.model.records.iter().filter(|record| record.name.record_type == record_type);
        let latest: Vec<_> = records.filter_map(|record| self.given(record).pop()).collect();
        self.check_rows(&format!("the list of {record_type}"), &page["records"], &page, &latest);
    }

    fn check_history(&self, record: &Record) {
        let name = &record.name;
        let path = format!(
            "/v1/records/{}/{}/history?private=true&complete=false",
            name.record_type,
            name.reference()
        );
        let given = self.given(record);
        if given.iter().all(|revision| revision.gap.is_some()) {
            let page = self.network.get(self.member, &path).unwrap_or_default();
            return assert!(
                items(&page["revisions"]).next().is_none(),
                "{} cannot have {name}: {page}",
                self.member
            );
        }
        let page = self.get(&path);
        self.check_rows(&format!("the history of {name}"), &page["revisions"], &page, &given);
    }

    fn check_rows(&self, what: &str, rows: &Value, page: &Value, given: &[GivenRevision<'_>]) {
        let member = self.member;
        let mut surplus: Vec<_> = items(rows).map(summary).into_iter().collect();
        let gaps = json!([page["gaps"], page["undelivered"]]);
        let named: BTreeSet<_> = items(&gaps)
            .flat_map(|some| items(&some["records"]))
            .map(|gap| text(&gap["private_id"]))
            .collect();
        for GivenRevision { summary, gap } in given {
            match (gap, surplus.iter().position(|row| row == summary)) {
                (Some(id), _) => assert!(
                    named.contains(id),
                    "for {member}, {what} hides the gap {summary}: {gaps}"
                ),
                (None, Some(position)) => drop(surplus.remove(position)),
                (None, None) => {
                    panic!("for {member}, {what} lacks {summary}, and has {surplus:#?}")
                }
            }
        }
        assert!(surplus.is_empty(), "for {member}, {what} also has {surplus:#?}");
        assert!(named.is_subset(&self.missing), "for {member}, {what} has false gaps: {gaps}");
    }

    fn given(&self, record: &Record) -> Vec<GivenRevision<'a>> {
        let describe = |revision: &Revision, number: u64| {
            let id = revision.private.as_ref().and_then(|custody| self.ids.real(&custody.id));
            let author = revision.origin.signers[0];
            let row = json!({
                "name": record.name.reference(),
                "owner": record.owner,
                "revision": number,
                "private_id": id,
                "author": {"name": user_name(author), "organisation": author.organisation},
                "cancelled": revision.is_cancelled, "content": revision.content, "consent": {
                    "parties": revision.consent,
                },
            });
            GivenRevision { summary: summary(&row), gap: id.filter(|id| self.missing.contains(id)) }
        };
        let given =
            record.revisions.iter().zip(1..).filter(|(revision, _)| self.is_given(revision));
        given.map(|(revision, number)| describe(revision, number)).collect()
    }

    fn is_given(&self, revision: &Revision) -> bool {
        let inventory = &self.model.inventory;
        let item = revision
            .private
            .as_ref()
            .map(|custody| &inventory.items[inventory.positions[&custody.id]]);
        item.is_none_or(|item| item.is_for(self.member, self.chain.head.created.millis()))
    }

    fn check_private_book(&self, book: &str) {
        let name = convert(book).unwrap();
        let view = self
            .node
            .bookkeeping(self.chain, |books| books.view_for(&self.member.name(), &name))
            .unwrap();
        let blocked =
            self.node.bookkeeping(self.chain, |books| books.blocked(&name, &view)).unwrap();
        let blocked: BTreeSet<_> = blocked.iter().map(|gap| gap.organisation.as_str()).collect();
        let gaps = self.get(&format!("/v1/books/{book}/gaps"));
        let reported: BTreeSet<_> =
            items(&gaps["blocked"]).map(|gap| text(&gap["organisation"])).into_iter().collect();
        assert_eq!(
            reported, blocked,
            "the blocked accounts of {book} for {}, real and in memory",
            self.member
        );

        if view != BookView::Whole && blocked.is_empty() {
            return self.check_balances(book, "", |account| Org::of(account) == Some(self.member));
        }
        if blocked.is_empty() {
            return self.check_whole_book(book);
        }
        for owner in self.model.hosts.keys().filter(|owner| view.includes(&owner.name())) {
            let query = format!("?account={owner}");
            if blocked.contains(owner.as_str()) {
                let answer =
                    self.network.get(self.member, &format!("/v1/books/{book}/balances{query}"));
                assert!(
                    answer.as_ref().is_err_and(|error| error.starts_with("503")),
                    "it is blocked: {answer:?}"
                );
            } else {
                self.check_balances(book, &query, |account| Org::of(account) == Some(*owner));
            }
        }
    }

    fn check_whole_book(&self, book: &str) {
        self.check_balances(book, "", |account| !account.is_empty());
        self.check_balances(book, "?outstanding=true", str::is_empty);
    }

    fn check_balances(&self, book: &str, query: &str, is_shown: impl Fn(&str) -> bool) {
        let hundredths = |amount: &Value| {
            (text(amount).parse::<f64>().expect("a number") * 100.0).round() as Amount
        };
        let page = self.get(&format!("/v1/books/{book}/balances{query}"));
        let found: BTreeMap<_, _> = items(&page["balances"])
            .map(|row| {
                let account = Account {
                    book: book.into(),
                    name: text(&row["account"]).into(),
                    asset: text(&row["asset"]).into(),
                };
                (
                    account,
                    Balance {
                        posted: hundredths(&row["balance"]),
                        reserved: hundredths(&row["reserved"]),
                    },
                )
            })
            .into_iter()
            .collect();
        let mut expected = self.model.balances.0.clone();
        expected.retain(|account, _| account.book == book && is_shown(&account.name));
        assert_eq!(
            found, expected,
            "the balances of {book}{query} for {}, real and in the model",
            self.member
        );
    }
}

/// The parts of a revision that the model knows, too.
fn summary(row: &Value) -> String {
    let fields = ["name", "owner", "revision", "private_id", "author", "cancelled", "content"];
    let mut summary = Value::from_iter(fields.map(|field| (field, row[field].clone())));
    summary["consent"] = items(&row["consent"]["parties"]).cloned().collect();
    summary.sort_all_objects();
    summary.to_string()
}
