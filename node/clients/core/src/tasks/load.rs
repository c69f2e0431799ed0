//! The task `load`: surveys keyed rows, and is the libraries' front end for [`deliver`].

use std::{cell::RefCell, collections::BTreeMap};

use minidlt_rules::api::rows::{COMPARED_ROWS, ComparedRow, Objection};
use serde::Serialize;
use serde_json::{Value, json};

use super::{
    failure::{Failure, RowErrors},
    job::Job,
    options::Delivery,
};
use crate::{
    error::{NOT_HERE, Reason},
    inbox::Offer,
    load::{
        Load, RowsToPropose, Sending, Unsent,
        delivery::{DeliveryOptions, FrontEnd, Occasion, Prerequisites, deliver},
        in_memory,
    },
    proposal_round::{ProposalRound, Proposals, RoundOptions},
    proposals::{EarlierProposal, Records},
    sheet::{Change, InputRow},
    survey::{Counts, Finding, Plan, survey},
    verdict::takes_step,
};

/// Commits or proposes rows. Returns the counts, and the ids in the order of the rows.
pub async fn load(job: &Job, rows: &[InputRow], delivery: &Delivery) -> Result<Value, Failure> {
    let plan = survey_rows(job, rows, delivery).await?;
    let accepted_terms = plan.accepted_terms.clone();
    let outsiders = plan.outsiders.clone();
    let load = Load::new(job, job.sheet.clone(), || in_memory(rows), plan);

    let options = DeliveryOptions {
        propose: if delivery.propose { Some(RowsToPropose::Waiting) } else { None },
        prerequisites: Prerequisites::AfterPreparation,
        rows_per_transaction: COMPARED_ROWS,
    };
    let mut library = Library { job, delivery, load, history: RefCell::default() };
    deliver(&mut library, options).await?;

    let history = library.history.take();
    let mut report = json!(history.report(library.load.counts(), history.by_first_row.values()));
    if !accepted_terms.is_empty() {
        report["accepted_terms"] = json!(accepted_terms);
    }
    if !outsiders.is_empty() {
        report["outsiders"] = json!(outsiders);
    }
    Ok(report)
}

/// Compares the rows with the ledger, and fails unless all can be loaded.
async fn survey_rows(job: &Job, rows: &[InputRow], delivery: &Delivery) -> Result<Plan, Failure> {
    let signs_alone = !delivery.propose && !delivery.endorsers;
    let mut missing_signatures = Vec::new();
    let inspect = |row: &InputRow, verdict: &ComparedRow, _: &Finding<'_>| {
        if signs_alone && !verdict.waits_for.is_empty() && !takes_step(verdict.matching) {
            let reason = Reason::NeedsSignatures { people: verdict.waits_for.clone() };
            missing_signatures.push(reason.at(row.number, verdict));
        }
    };

    let mut errors = RowErrors::default();
    let plan =
        survey((job, &job.sheet), in_memory(rows), inspect, |error| errors.add(error)).await?;

    // A row that signs a waiting proposal needs none of its own.
    let offered_rows = plan.offered();
    for error in missing_signatures {
        if !offered_rows.contains(&error.row) {
            errors.add(error);
        }
    }

    errors.into_result()?;
    Ok(plan)
}

/// Runs the stages of a load by requests to a client library.
struct Library<'a> {
    job: &'a Job,
    delivery: &'a Delivery,
    load: Load<'a, Job>,
    history: RefCell<History>,
}

impl FrontEnd for Library<'_> {
    type Error = Failure;
    type Proposals = Proposals;

    fn left(&self) -> u64 {
        self.load.left()
    }

    async fn agree_on_secrets(&mut self) -> Result<(), Failure> {
        Ok(self.load.agree_on_secrets(async |part: &[Change]| self.job.commit(part).await).await?)
    }

    async fn sign_waiting(&mut self) -> Result<(), Failure> {
        let sign = async |offer: &Offer| {
            if offer.asks_you {
                self.job.sign(offer).await?;
            }
            self.add_id(offer.rows[0], Id::Proposal(json!(offer.proposal)));
            Ok(())
        };
        self.load.sign_waiting(sign).await?;
        Ok(())
    }

    async fn take_waiting(&mut self, rows: RowsToPropose) -> Result<Vec<Change>, Failure> {
        let mut changes = Vec::new();
        for page in self.load.pages(usize::MAX) {
            changes.extend(self.load.take_waiting(page?, rows).await?);
        }
        Ok(changes)
    }

    fn take_breaks(&mut self) -> Vec<Change> {
        self.load.take_breaks()
    }

    async fn prepare_proposals(
        &mut self,
        mut changes: Vec<Change>,
        occasion: Occasion,
    ) -> Result<Proposals, Failure> {
        let Self { job, delivery, .. } = *self;
        let round = ProposalRound {
            author: job.author.clone(),
            types: job.sheet.types(),
            records: Records::Keyed,
            options: self.round_options(occasion),
        };

        let withdraw = async |withdrawal| job.withdraw(withdrawal).await;
        let earlier = round.review(job, &job.sheet, &mut changes, withdraw, Value::clone).await?;
        for EarlierProposal { proposal, rows } in earlier {
            if proposal["ended"].is_null() {
                self.add_proposal(rows[0], rows.len(), proposal["id"].clone());
            } else {
                self.history.borrow_mut().declined_rows += rows.len();
            }
        }

        match occasion {
            Occasion::Request => {
                let proposals = round.group(changes, delivery.rows_per_proposal(&job.sheet)?);
                delivery.check_proposal_count(proposals.parts().len())?;
                Ok(proposals)
            }
            Occasion::Breaks => Ok(round.group(changes, COMPARED_ROWS)),
        }
    }

    async fn propose(&mut self, proposals: Proposals) -> Result<(), Failure> {
        let send = async |part: &[Change]| {
            let id = self.job.propose(part).await?;
            self.add_proposal(part[0].row, part.len(), id.into());
            Ok(())
        };
        let sign = async |offer: &Offer| self.job.sign(offer).await.map(drop);

        Ok(proposals.send(self.job, send, sign).await?)
    }

    fn check_without_proposals(&self) -> Result<(), Failure> {
        self.delivery.rows_per_proposal(&self.job.sheet)?;
        self.delivery.check_proposal_count(0)
    }

    async fn commit(&mut self, sending: Sending) -> Result<(), Failure> {
        let commit = async |part: &[Change]| self.job.commit(part).await;
        let report = |part: &[Change], id| self.add_id(part[0].row, Id::Transaction(id));
        Ok(self.load.run(sending, commit, report).await?)
    }

    fn check_sent(&mut self) -> Result<(), Failure> {
        let set_aside = self.load.take_unsent();
        let deferred = self.load.deferred_by_cause();

        let mut unsent = Vec::new();
        for Unsent { rows, holders, cause, .. } in &set_aside {
            unsent.push(json!({ "rows": rows, "holders": holders, "request": cause }));
        }
        for (cause, rows) in &deferred {
            unsent.push(json!({ "rows": rows, "holders": [], "refused": missing_content(cause) }));
        }

        if let Some(first) = set_aside.first() {
            return Err(Failure::Unsent { request: first.cause, unsent });
        }
        if let Some(cause) = deferred.keys().next() {
            return Err(Failure::Deferred { refused: missing_content(cause), unsent });
        }
        Ok(())
    }
}

impl Library<'_> {
    /// Returns the options of a round. Each one named here differs from the command line's.
    fn round_options(&self, occasion: Occasion) -> RoundOptions {
        let delivery = self.delivery;

        match occasion {
            Occasion::Request if delivery.replaces => {
                RoundOptions { groups_by_parties: true, ..RoundOptions::replacement() }
            }
            Occasion::Request => RoundOptions {
                skips_proposed: delivery.may_reuse_proposals(),
                signs_crossed: delivery.may_reuse_proposals(),
                ..RoundOptions::default()
            },
            Occasion::Breaks => RoundOptions {
                withdraws_outdated: !delivery.replaces,
                signs_crossed: false,
                ..RoundOptions::default()
            },
        }
    }

    fn add_proposal(&self, first_row: usize, row_count: usize, id: Value) {
        self.history.borrow_mut().proposed_rows += row_count;
        self.add_id(first_row, Id::Proposal(id));
    }

    /// Keeps an id for the final report, and adds it to the next report of progress.
    fn add_id(&self, first_row: usize, id: Id) {
        let mut history = self.history.borrow_mut();
        history.by_first_row.insert(first_row, id.clone());

        let mut progress = self.job.exchange.progress.borrow_mut();
        if progress.is_null() {
            // The library has taken the last report, and must get each id only once.
            history.recent.clear();
        }
        history.recent.push(id);
        *progress = json!(history.report(self.load.counts(), &history.recent));
    }
}

fn missing_content(cause: &str) -> Objection {
    Reason::refused(NOT_HERE, cause).into_objection()
}

#[derive(Clone)]
enum Id {
    Transaction(String),
    Proposal(Value),
}

/// What a load has committed and proposed so far.
#[derive(Default)]
struct History {
    proposed_rows: usize,
    declined_rows: usize,
    by_first_row: BTreeMap<usize, Id>,
    /// The ids in the latest report of progress.
    recent: Vec<Id>,
}

/// The progress or the result of a load, as the libraries read it.
#[derive(Serialize)]
struct LoadReport<'a> {
    #[serde(flatten)]
    counts: Counts,
    proposed: usize,
    declined: usize,
    transactions: Vec<&'a str>,
    proposals: Vec<&'a Value>,
}

impl History {
    fn report<'a>(&self, counts: Counts, ids: impl IntoIterator<Item = &'a Id>) -> LoadReport<'a> {
        let mut report = LoadReport {
            counts,
            proposed: self.proposed_rows,
            declined: self.declined_rows,
            transactions: Vec::new(),
            proposals: Vec::new(),
        };

        for id in ids {
            match id {
                Id::Transaction(id) => report.transactions.push(id),
                Id::Proposal(id) => report.proposals.push(id),
            }
        }
        report
    }
}
