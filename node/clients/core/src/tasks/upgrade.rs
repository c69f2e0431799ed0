//! A run of upgrades as a task.

use minidlt_core::types::Hash;
use minidlt_rules::withdrawal::Withdrawal;
use serde_json::{Value, json};

use super::{
    exchange::RequestId,
    failure::{Failure, described},
    job::Job,
};
use crate::{
    error::{Error, Result},
    inbox::Offer,
    sheet::Change,
    upgrades::{UpgradeRun, UpgradeSender},
};

impl Job {
    pub async fn upgrade(&self, run: &UpgradeRun) -> std::result::Result<Value, Failure> {
        let plan = run.plan(self, self.sheet.clone(), &self.author).await?;
        let report = if run.check { plan.report } else { plan.send(self).await? };
        let mut shown = json!(report);
        if run.check {
            shown["records"] = json!(report.records);
        }
        shown["errors"] = json!(described(report.errors));
        Ok(shown)
    }

    async fn send(&self, kind: &'static str, part: &[Change]) -> Result<Hash, RequestId> {
        let (_, id) = self.exchange.request(kind, self.keyed_transaction(part)?).await?;
        id.parse().map_err(|_| Error::Node("a transaction without its id"))
    }
}

impl UpgradeSender<RequestId> for Job {
    async fn commit(&self, part: &[Change]) -> Result<Hash, RequestId> {
        self.send("submit", part).await
    }

    async fn propose(&self, part: &[Change]) -> Result<Hash, RequestId> {
        self.send("propose", part).await
    }

    async fn sign(&self, offer: &Offer) -> Result<(), RequestId> {
        Job::sign(self, offer).await.map(drop)
    }

    async fn withdraw(&self, withdrawal: Withdrawal) -> Result<(), RequestId> {
        Job::withdraw(self, withdrawal).await
    }
}
