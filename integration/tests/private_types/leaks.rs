//! Parties change, records are purged and nodes are killed at random. Each key, and the note of
//! each revision, is a unique mark. At the end every organisation finds exactly the marks that a
//! model gives it.

use std::{collections::BTreeSet, fs};

use minidlt_integration::{Foreground, Random, figures, program, until};
use serde_json::json;

use super::{BANK, BUYER, LOAD, Market, READER, SELLER, USERS};
use crate::{
    private::is_somewhere,
    webhooks::{Receiver, configure, deliver},
};

const MARK: &str = "MARKED-";
/// What a field has for each party. The seller holds every record, so its number stands for an
/// empty field.
const NAMES: [&str; 3] = ["", "Org02", "Org03"];
const FIELDS: [&str; 2] = ["buyer", "financier"];

struct Revision {
    id: String,
    note: String,
    recipients: BTreeSet<usize>,
}

struct Invoice {
    key: String,
    parties: [usize; 2],
    revisions: Vec<Revision>,
}

impl Invoice {
    /// Adds the revision that was just committed.
    fn revise(&mut self, market: &Market, note: String, parties: [usize; 2]) {
        let recipients: BTreeSet<_> =
            [[SELLER, READER], self.parties, parties].concat().into_iter().collect();
        self.revisions.push(Revision { id: market.private_id(&self.key), note, recipients });
        self.parties = parties;
    }

    fn seen_by(&self, who: usize) -> Vec<&Revision> {
        self.revisions.iter().filter(|one| one.recipients.contains(&who)).collect()
    }

    fn marks(&self, who: usize) -> BTreeSet<&str> {
        self.seen_by(who)
            .into_iter()
            .flat_map(|one| [self.key.as_str(), one.note.as_str()])
            .collect()
    }
}

fn marks_in(text: &str) -> BTreeSet<&str> {
    text.match_indices(MARK).filter_map(|(at, _)| text.get(at..at + MARK.len() + 5)).collect()
}

struct Model {
    market: Market,
    random: Random,
    invoices: Vec<Invoice>,
    marks: usize,
}

impl Model {
    fn mark(&mut self) -> String {
        self.marks += 1;
        format!("{MARK}{:05}", self.marks)
    }

    fn load_while_a_node_is_killed(&mut self) {
        let rows =
            [BUYER, BANK, BUYER, BANK, SELLER].map(|buyer| (self.mark(), buyer, self.mark()));
        let market = &mut self.market;
        market.sheet(
            &rows
                .each_ref()
                .map(|(key, buyer, note)| format!("{key},{},{note}", NAMES[*buyer]))
                .join(" "),
        );
        let mut command = program(&[]);
        let height = market.0.height(SELLER);
        let victim = self.random.below(4);
        command
            .args(LOAD.split(' '))
            .arg("--as")
            .arg(market.0.user(USERS[SELLER]))
            .current_dir(&market.0.directory);
        let mut load = Foreground::start(command);
        until("the first block is committed", || market.0.height(SELLER) > height);
        market.0.kill_node(victim);
        market.start_node(victim);
        assert!(matches!(load.end(), Some(0 | 1)), "{:?}", load.seen);
        market.0.wait_agreed();
        market.commit(SELLER, LOAD, &[]);
        for (key, buyer, note) in rows {
            let mut invoice = Invoice { key, parties: [buyer, SELLER], revisions: vec![] };
            invoice.revise(market, note, [buyer, SELLER]);
            self.invoices.push(invoice);
        }
    }

    fn change_a_party(&mut self, at: usize) {
        let mut note = self.mark();
        let field = self.random.below(2);
        let invoice = &mut self.invoices[at];
        let mut parties = invoice.parties;
        let party = (invoice.parties[field] + 1 + self.random.below(2)) % 3;
        parties[field] = party;

        // An amendment that removes a holder changes nothing else.
        let former = invoice.parties[field];
        if former != SELLER && !parties.contains(&former) {
            note.clone_from(&invoice.revisions.last().expect("a revision").note);
        }
        let line = format!(
            "record set invoice {} {}={} note={note}",
            invoice.key, FIELDS[field], NAMES[party]
        );
        let joins = party != SELLER && !invoice.parties.contains(&party);
        let shown = if joins {
            self.market.join(party, &line)
        } else {
            self.market.commit(SELLER, &line, &[])
        };
        invoice.revise(&self.market, note, parties);
        assert!(!joins || marks_in(&shown).is_subset(&invoice.marks(party)), "{shown}");
    }

    fn purge_while_a_node_is_down(&mut self, at: usize) {
        let invoice = &mut self.invoices[at];
        let (holders, others): (Vec<_>, Vec<_>) =
            (BUYER..=READER).partition(|who| invoice.parties.contains(who));
        let victim = *self.random.choose(&others);
        self.market.0.kill_node(victim);
        self.market.agree(
            &format!("private purge {}", self.random.choose(&invoice.revisions).id),
            &holders,
        );
        self.market.start_node(victim);
        self.market.0.wait_agreed();
        invoice.revisions.iter_mut().for_each(|one| one.recipients.clear());
    }

    /// The same, where former holders keep their revisions, and so does the reader.
    fn purge_without_former_holders(&mut self, at: usize) {
        let before: Vec<_> = self.invoices[at]
            .revisions
            .iter()
            .map(|revision| revision.recipients.clone())
            .collect();
        self.purge_while_a_node_is_down(at);
        let Invoice { parties, revisions, .. } = &mut self.invoices[at];
        for (revision, mut keeping) in revisions.iter_mut().zip(before) {
            keeping.retain(|who| *who != SELLER && !parties.contains(who));
            if keeping != BTreeSet::from([READER]) {
                revision.recipients = keeping;
            }
        }
    }

    fn choose(&mut self) -> usize {
        let left =
            (0..self.invoices.len()).filter(|at| !self.invoices[*at].seen_by(SELLER).is_empty());
        let left: Vec<_> = left.into_iter().collect();
        *self.random.choose(&left)
    }

    fn check_records(&self, who: usize) {
        let latest: Vec<_> =
            self.invoices.iter().filter_map(|one| Some((one, one.seen_by(who).pop()?))).collect();
        let expected: Vec<_> =
            latest.iter().map(|(invoice, last)| format!("{}:{}", invoice.key, last.note)).collect();
        for (record, (invoice, last)) in
            self.market.lists(who, &expected.join(" ")).iter().zip(latest)
        {
            let current = record.get("superseded_by").unwrap_or(&record["revision"]);
            assert_eq!(
                json!([record["private_id"], current]),
                json!([last.id, invoice.revisions.len()])
            );
        }
        let mut get = self.market.client(who, who);
        for Revision { id, note, recipients } in self.invoices.iter().flat_map(|one| &one.revisions)
        {
            let expected: &[u16] = if recipients.contains(&who) { &[200] } else { &[403, 404] };
            let path = format!("/v1/transactions/{id}/private");
            until(&format!("node {who} answers {expected:?} for {note}"), || {
                expected.contains(&get(&path).0)
            });
        }
    }

    /// What a node tells a user, without the keys that its errors repeat from the question.
    fn answers(&self, node: usize, who: usize) -> String {
        let height = self.market.0.height(node);
        let mut get = self.market.client(node, who);
        let lists = ["records/invoice?", "transactions?", "proposals?folder=ended&"]
            .map(|list| format!("{list}partial=true"));
        let paths = (1..=height).map(|height| format!("blocks/{height}")).chain(lists);
        let mut text: String =
            paths.map(|path| get(&format!("/v1/{path}")).1.to_string()).collect();
        for Invoice { key, .. } in &self.invoices {
            let (status, answer) = get(&format!("/v1/records/invoice/{key}/history"));
            text += &if status == 200 {
                answer.to_string()
            } else {
                answer.to_string().replace(key.as_str(), "")
            };
        }
        text
    }

    fn mirror(&self, who: usize) -> String {
        self.market.run(who, &format!("mirror --to {who}.sqlite --private --once"), &[]);
        let read = |end| {
            fs::read(self.market.0.directory.path().join(format!("{who}.{end}")))
                .unwrap_or_default()
        };
        String::from_utf8_lossy(&["sqlite", "sqlite-wal"].map(read).concat()).into_owned()
    }

    /// All events up to the one that has this text.
    fn webhooks(&self, who: usize, receiver: &mut Receiver, last: &str) -> String {
        let settings =
            "ca: network/ca.crt, events: [{event: record, private: true}, {event: private}]";
        configure(&self.market.0, &[(&format!("erp{who}"), receiver.port, settings)]);
        let _sender = deliver(&self.market.0, USERS[who], &[]);
        let mut text = String::new();
        while !text.contains(last) {
            text += &receiver.next().to_string();
        }
        text
    }
}

#[test]
#[ignore = "full"]
fn organisations_find_exactly_the_marks_that_they_keep() {
    let mut model =
        Model { market: Market::start(), random: Random::seeded(), invoices: vec![], marks: 0 };
    for _ in 0..figures::knob("TEST_PRIVATE_ROUNDS", 1) {
        model.load_while_a_node_is_killed();
        let purged = model.choose();
        (0..2).for_each(|_| model.change_a_party(purged));
        model.purge_without_former_holders(purged);
        let kept = model.choose();
        (0..4).for_each(|_| model.change_a_party(kept));
    }
    let market = &model.market;
    let public = "PUBLIC-CONTROL";
    market.write("lot.json", json!({"number": public}));
    market.commit(SELLER, "submit lot.json --type lot", &["1 new"]);

    let mut receiver = Receiver::in_javascript(&market.0);
    for who in SELLER..=READER {
        model.check_records(who);
        let expected: BTreeSet<&str> =
            model.invoices.iter().flat_map(|one| one.marks(who)).collect();
        assert!(!expected.is_empty());
        assert_eq!(marks_in(&model.answers(who, who)), expected, "answers of node {who}");
        assert_eq!(marks_in(&model.mirror(who)), expected, "mirror of node {who}");
        assert_eq!(
            marks_in(&model.webhooks(who, &mut receiver, public)),
            expected,
            "webhooks of node {who}"
        );
        // Not even a holder has a mark in clear. The directory includes the log.
        assert_eq!(
            [public, MARK].map(|text| is_somewhere(&market.0.node(who), text.as_bytes())),
            [true, false]
        );
        assert!(!market.0.metrics(who).contains(MARK));
    }
    assert_eq!(
        marks_in(&model.answers(SELLER, BANK)),
        BTreeSet::new(),
        "at another organisation's node"
    );
}
