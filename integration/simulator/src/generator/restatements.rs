//! Losses that private books cannot make up for, and what people do about them.

use serde_json::json;

use super::{Generator, edits::next_steps};
use crate::{
    history::{
        Action, BookLoss, Garbling, Mistake, Patch, Request, Restatement, Row, RowChange, Subject,
    },
    model::{Entry, Extract, Model, Org, Record, Role, Root},
    world::World,
};

impl Generator {
    pub(super) fn book_loss(&mut self, world: &World, model: &Model) -> Option<Action> {
        let must_reserve = self.chance(80);
        let record = self.record(model, |record| {
            record.tag.is_some()
                && (!must_reserve || record.is_binding())
                && !record.last_change().is_empty()
        })?;
        let keeper = model.definitions.keeper_of(&record.name.record_type)?;
        let content = &model.decisions.entry(&record.current().private.as_ref()?.id)?.content;
        let is_away = |founder: &Org| *founder != keeper && !is_running(*founder, world);
        let may_come_back =
            Org::FOUNDERS.iter().any(|founder| is_away(founder) && world.holds(*founder, content));
        if !(may_come_back && world.holds(keeper, content))
            && self.chance(if world.waiting_for(keeper).is_empty() { 95 } else { 30 })
        {
            return None;
        }
        let percent = self.one_of([0, 60, 100, 100]);
        Some(self.loss_of(record, percent, world))
    }

    /// A node that is down is spared, so what is lost may come back.
    fn loss_of(&mut self, record: &Record, percent_of_extracts: u32, world: &World) -> Action {
        let spared = Org::FOUNDERS.into_iter().filter(|founder| !is_running(*founder, world));
        let extracts = self.some_of(record.holders(), percent_of_extracts);
        Action::LoseBooks(BookLoss {
            record: record.name.clone(),
            extracts,
            spared: spared.collect(),
        })
    }

    /// A dishonest keeper's node endorses what an honest one would refuse.
    pub(super) fn false_restatement(&mut self, _: &World, model: &Model) -> Option<Action> {
        let must_reserve = self.chance(85);
        let is_purged = self.chance(30);
        let is_wanted = |record: &Record| {
            if is_purged {
                record.is_purged()
            } else {
                !must_reserve || record.last_change().values().any(|change| change.reserved > 0)
            }
        };
        let extracts = model.decisions.extracts.iter().rev().filter(|extract| {
            model.dishonest.contains(&extract.keeper)
                && !extract.truth.changes.is_empty()
                && extract.entries.iter().any(|entry| is_wanted(&model.records[entry.record]))
        });
        let extract = self.pick(extracts.take(4))?;
        let name = model.records[self.pick(&extract.entries)?.record].name.clone();
        let releases = self.chance(if is_purged { 70 } else { 15 });
        self.restate(
            extract,
            if releases { Subject::Release(name) } else { Subject::Record(name) },
            100,
        )
    }

    /// A dishonest keeper gets rid of a record that reserves an amount, and releases another
    /// amount.
    pub(super) fn false_release(&mut self, world: &World, model: &Model) -> Option<Action> {
        let (extract, entry) =
            reservations(model).find(|(extract, _)| model.dishonest.contains(&extract.keeper))?;
        let record = &model.records[entry.record];
        if world.holds(extract.keeper, &entry.content) && self.chance(60) {
            return Some(self.loss_of(record, 0, world));
        }
        let subject = Subject::Release(record.name.clone());
        self.purge_by_keeper(record, model).or_else(|| self.restate(extract, subject, 100))
    }

    pub(super) fn garble_restatement(&mut self, _: &World, model: &Model) -> Option<Action> {
        let extract = self.pick(&model.decisions.extracts)?;
        let subject =
            Subject::Record(model.records[self.pick(&extract.entries)?.record].name.clone());
        let [zero, one, two] = ["0", "1", "2"].map(|digit| digit.repeat(64));
        let listed = |book: &str, organisation: Org, replaced: &str| {
            json!({
                "book": book,
                "organisation": organisation,
                "root": one,
                "balances": replaced,
                "readers": [],
            })
        };
        let own = listed(&extract.book, extract.organisation, &one);
        let other =
            listed(self.pick(model.definitions.books.keys())?, self.organisation(model), &two);
        let replacements = [
            ("follows", json!(one)),
            ("refused", json!([one])),
            ("extracts", json!([own, own])),
            ("extracts", json!([own, other])),
            ("extracts/0/balances", json!(zero)),
            ("extracts/0/organisation", json!("Nobody")),
        ];
        let variants = replacements.map(|(path, value)| {
            vec![Patch { pointer: format!("/operation/decide/{path}"), value }]
        });
        let restatement = Restatement {
            book: extract.book.clone(),
            organisation: extract.organisation,
            subject,
            mistake: None,
        };
        let author = extract.keeper.member(Role::Admin);
        Some(Action::Garble(Garbling {
            author,
            request: Request::Restate(restatement),
            variants: variants.into(),
        }))
    }

    /// What follows a lie or a false restatement in its copy of the history.
    pub fn sequel(&mut self, world: &World, model: &Model) -> Option<Action> {
        let used = self.use_misstated(world, model).filter(|_| self.chance(70));
        used.or_else(|| self.overtake(world, model))
            .or_else(|| self.hide_false_mark(world, model))
            .or_else(|| self.correct(model))
            .or_else(|| self.cover_up(world, model))
    }

    /// Auditors cannot post the marked accounts, or get the record only after the mark.
    fn hide_false_mark(&mut self, world: &World, model: &Model) -> Option<Action> {
        let marked = model
            .decisions
            .extracts
            .iter()
            .rfind(|extract| extract.root == Root::Mark && extract.is_false())?;
        let keeper = marked.keeper;
        let mut entry = marked.entries.first()?;
        if is_running(keeper, world) {
            if self.chance(50) {
                return Some(Action::Stop(keeper));
            }
            let of_owner = model
                .decisions
                .of(&marked.book)
                .filter(|extract| extract.organisation == marked.organisation);
            entry = self.pick(of_owner.flat_map(|extract| &extract.entries))?;
        } else if !Org::FOUNDERS
            .into_iter()
            .any(|node| is_running(node, world) && world.holds(node, &entry.content))
        {
            return Some(Action::Start(keeper));
        }
        Some(self.loss_of(&model.records[entry.record], 100, world))
    }

    /// A reservation is understated while the only node with its record is down. Then that node
    /// comes back.
    pub(super) fn understate(&mut self, world: &World, model: &Model) -> Option<Action> {
        let (extract, entry) = reservations(model).next()?;
        let record = &model.records[entry.record];
        let has_copy = |node: &Org| *node != extract.keeper && world.holds(*node, &entry.content);
        let holder = Org::FOUNDERS
            .into_iter()
            .filter(has_copy)
            .min_by_key(|node| is_running(*node, world))?;
        if is_running(holder, world) {
            (extract.replacement.is_none() && self.chance(8)).then_some(Action::Stop(holder))
        } else if extract.replacement.is_some() || self.chance(10) {
            Some(Action::Start(holder))
        } else if world.holds(extract.keeper, &extract.original.content) {
            Some(self.loss_of(record, 100, world))
        } else {
            self.restate(extract, Subject::Record(record.name.clone()), 100)
        }
    }

    /// Something that might hide what the last decision has done.
    fn cover_up(&mut self, world: &World, model: &Model) -> Option<Action> {
        let extract = self.pick(model.decisions.extracts.iter().rev().take(2))?;
        let record = &model.records[self.pick(&extract.entries)?.record];
        match self.random.u32(..10) {
            0..4 => Some(self.loss_of(record, 15, world)),
            4 | 5 => self.purge_by_keeper(record, model),
            6 | 7 => self.restate(extract, Subject::Record(record.name.clone()), 20),
            8 if model.is_member(Org::Shop) => self.move_shop(model),
            _ => self.founder(model).map(Action::Wipe),
        }
    }

    pub(super) fn restate_missing(&mut self, world: &World, model: &Model) -> Option<Action> {
        let (name, book) = self.pick(&model.definitions.books)?;
        let blocked = self.pick(world.blocked(name, book.keeper?).ok()?)?;
        let is_lost = |extract: &&Extract| {
            !world.holds(
                extract.keeper,
                &extract.replacement.as_ref().unwrap_or(&extract.original).content,
            )
        };
        let extract = model
            .decisions
            .of(name)
            .filter(|extract| extract.organisation == blocked)
            .find(is_lost)?;
        self.restate(extract, Subject::Missing, 60)
    }

    /// Mostly corrects a false restatement, and sometimes restates what needs none.
    pub(super) fn restate_again(&mut self, world: &World, model: &Model) -> Option<Action> {
        let lacks_record = |extract: &Extract| {
            extract.entries.iter().any(|entry| !world.holds(extract.keeper, &entry.content))
        };
        match self.random.u32(..12) {
            0 => self.restate_any(|extract| !extract.truth.changes.is_empty(), 60, model),
            1 | 2 => self.restate_any(
                |extract| extract.replacement.is_some() || extract.is_release,
                80,
                model,
            ),
            3 | 4 => self.restate_any(
                |extract| !extract.truth.changes.is_empty() && lacks_record(extract),
                90,
                model,
            ),
            _ => self.correct(model),
        }
    }

    fn correct(&mut self, model: &Model) -> Option<Action> {
        self.restate_any(|extract| extract.misstatement().is_some(), 20, model)
    }

    fn restate_any(
        &mut self,
        is_wanted: impl Fn(&Extract) -> bool,
        percent_mistaken: u32,
        model: &Model,
    ) -> Option<Action> {
        let extract =
            self.pick(model.decisions.extracts.iter().filter(|extract| is_wanted(extract)))?;
        let record = &model.records[self.pick(&extract.entries)?.record];
        self.restate(extract, Subject::Record(record.name.clone()), percent_mistaken)
    }

    /// Business goes on with the records and accounts of a false restatement.
    pub(super) fn use_misstated(&mut self, world: &World, model: &Model) -> Option<Action> {
        let extract = self.pick(
            model.decisions.extracts.iter().filter(|extract| extract.misstatement().is_some()),
        )?;
        let entry = self.pick(&extract.entries)?;
        let record = &model.records[entry.record];
        let (author, row) = match self.random.u32(..10) {
            0..7 if record.is_open() && world.holds(extract.keeper, &entry.content) => {
                let step = self.pick(next_steps(record, model));
                let change = step.map_or(RowChange::Cancel, |step| {
                    RowChange::Set(self.step_fields(step, record, model))
                });
                (extract.organisation, Row { record: record.name.clone(), change })
            }
            7 | 8 => {
                let (name, side) = self.one_of([("deposit", "/to"), ("payment", "/from")]);
                (0..8).filter_map(|_| self.creation(name, model)).find(|(_, row)| {
                    matches!(
                        &row.change,
                        RowChange::Create(fields)
                            if fields.party(side) == Some(extract.organisation)
                    )
                })?
            }
            9 if extract.organisation == Org::Shop => return self.move_shop(model),
            _ => return None,
        };
        let author = self.person(author);
        Some(self.submit(author, row.into()))
    }

    fn move_shop(&mut self, model: &Model) -> Option<Action> {
        let host = self.founder(model)?;
        Some(self.submit(host.member(Role::Admin), Request::Host(host)))
    }

    /// Purges a lost record with a reservation or a control, or releases that: sometimes too early,
    /// or a second time.
    pub(super) fn release(&mut self, world: &World, model: &Model) -> Option<Action> {
        let is_careless = self.chance(15);
        let extracts = &model.decisions.extracts;
        let reserving = extracts.iter().filter(|extract| {
            extract.truth.all().any(|(account, change)| {
                change.reserved > 0 || (account.is_control() && !account.name.is_empty())
            })
        });
        let entries =
            reserving.flat_map(|extract| extract.entries.iter().map(move |entry| (extract, entry)));
        let is_any = is_careless && self.chance(30);
        let lost = entries
            .filter(|(extract, entry)| is_any || !world.holds(extract.keeper, &entry.content));
        let (extract, entry) = self.pick(lost)?;
        let record = &model.records[entry.record];
        let is_released =
            model.decisions.releases(&extract.book, extract.organisation, entry.record) > 0;
        if !record.is_binding() || (is_released && !is_careless) {
            None
        } else if record.is_purged() || is_careless {
            self.restate(extract, Subject::Release(record.name.clone()), 30)
        } else {
            self.purge_by_keeper(record, model)
        }
    }

    fn purge_by_keeper(&mut self, record: &Record, model: &Model) -> Option<Action> {
        if record.is_purged() {
            return None;
        }
        let keeper = model.definitions.keeper_of(&record.name.record_type)?;
        Some(self.submit(keeper.member(Role::Admin), Request::Purge(record.name.clone())))
    }

    /// For the accounts of this extract.
    fn restate(
        &mut self,
        extract: &Extract,
        subject: Subject,
        percent_mistaken: u32,
    ) -> Option<Action> {
        let anybody = self.one_of(Org::FOUNDERS);
        let reader = self.pick(extract.readers.iter().copied()).unwrap_or(anybody);
        let mistake = match self.random.u32(..12) {
            0..3 if subject == Subject::Missing => Mistake::Uncompleted,
            7..10 if subject == Subject::Missing => Mistake::Receiver(anybody),
            5.. if matches!(subject, Subject::Release(_)) => Mistake::Reader(reader),
            0 if matches!(subject, Subject::Record(_)) => Mistake::WithoutRelease,
            0..7 if extract.truth.all().any(|(_, change)| change.reserved != 0) => {
                Mistake::Reserved(self.one_of([-1, -1, 2]))
            }
            5..9 if extract
                .truth
                .changes
                .values()
                .flatten()
                .any(|(slot, _)| slot.date.is_some()) =>
            {
                Mistake::Backdate
            }
            0..9 => Mistake::Amount(self.one_of([-30, -1, 1, 200])),
            9 => Mistake::Receiver(anybody),
            10 => Mistake::Reader(reader),
            _ => Mistake::Target(anybody),
        };
        let author = match self.random.u32(..20) {
            0 => extract.keeper.member(Role::Submitter),
            1 => extract.organisation.member(Role::Admin),
            _ => extract.keeper.member(Role::Admin),
        };
        let mistake =
            (self.chance(percent_mistaken) && !extract.truth.changes.is_empty()).then_some(mistake);
        let restatement = Restatement {
            book: extract.book.clone(),
            organisation: extract.organisation,
            subject,
            mistake,
        };
        Some(self.submit(author, Request::Restate(restatement)))
    }
}

fn is_running(founder: Org, world: &World) -> bool {
    world.network.node_of(&founder.name()).is_ok()
}

/// The current revisions that have reserved an amount, each with its payer's extract, if that can
/// be restated.
fn reservations(model: &Model) -> impl Iterator<Item = (&Extract, &Entry)> {
    let extracts = model.decisions.extracts.iter();
    let entries = extracts
        .flat_map(|extract| extract.entries.iter().map(move |entry| (&**extract, &**entry)));
    entries.filter(|(extract, entry)| {
        model.records[entry.record].current().origin.id == entry.transaction
            && extract.truth.of(entry).any(|(_, change)| change.reserved > 0)
    })
}
