//! `minidlt proposals`: transactions that wait at the nodes for the endorsements of people.

mod answer;
pub mod list;
mod replacement;
mod selection;
mod show;
pub mod words;

use minidlt_client::block_on;

use crate::failure::Failure;

/// Review, sign, decline and withdraw proposals
///
/// A proposal is a transaction that is waiting for signatures. To create one, add --propose to a
/// command that makes a change.
#[derive(Debug, clap::Args)]
pub struct ProposalsCommand {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, clap::Subcommand)]
enum What {
    List(list::List),
    Show(show::Show),
    Sign(answer::Sign),
    Decline(answer::Decline),
    #[command(name = "comment")]
    Remark(answer::Remark),
    Withdraw(answer::Withdraw),
}

impl ProposalsCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.what {
            What::List(list) => block_on(list.run()),
            What::Show(show) => block_on(show.run()),
            What::Sign(sign) => block_on(sign.run()),
            What::Decline(decline) => block_on(decline.run()),
            What::Remark(remark) => block_on(remark.run()),
            What::Withdraw(withdraw) => block_on(withdraw.run()),
        }
    }
}
