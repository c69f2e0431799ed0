//! The commands, one file each: the arguments as a `clap::Args`, with a `run` that returns how it ended. To add a
//! command, add its file, its `mod` line, and its line in [`commands!`].
//!
//! Commands share these modules:
//!
//! | module | holds |
//! |---|---|
//! | [`change`] | signs a change of a member, policy, record type or contract, and submits it or writes it to a file |
//! | [`member`] | what the commands for users and for nodes have in common |
//! | [`look`] | lists and shows the same entries, and who changed them |
//! | [`comparison`] | compares what an operation sets with what is on the ledger |
//! | [`fetching`] | fetches a proof, and writes it |
//! | [`reading`] | the flags that say how to read a file of records |
//! | [`flags`] | the flags in place of a node's settings |
//! | [`failure`] | turns errors into exit codes |

mod bench;
mod blocks;
mod change;
mod check_config;
mod compare;
mod comparison;
mod contract;
mod demo;
mod endorse;
mod export;
mod failure;
mod fetching;
mod flags;
mod genesis;
mod init;
mod introduction;
mod keygen;
mod look;
mod manual;
mod member;
mod names;
mod node;
mod organisation;
mod policy;
mod private;
mod proposals;
mod reading;
mod receipt;
mod record_type;
mod renew;
mod restore;
mod revive;
mod rules;
mod send;
mod start;
mod state_proof;
mod status;
mod submit;
mod transactions;
mod user;
mod verify;
mod verify_receipt;
mod watch;

pub use self::failure::{EXIT_CODES, Failure, Misuse};

/// Declares the enum that clap parses, and calls the `run` of each variant.
macro_rules! commands {
    ($($variant:ident($arguments:ty),)+) => {
        #[derive(Debug, clap::Subcommand)]
        pub enum Command {
            $($variant($arguments),)+
        }

        impl Command {
            pub fn run(self) -> Result<(), Failure> {
                match self {
                    $(Self::$variant(command) => command.run(),)+
                }
            }
        }
    };
}

commands! {
    Demo(demo::Demo),
    Init(init::Init),
    Genesis(genesis::GenesisCommand),
    Start(start::Start),
    Keygen(keygen::Keygen),
    CheckConfig(check_config::CheckConfig),
    Renew(renew::Renew),
    Restore(restore::Restore),
    Revive(revive::Revive),
    Submit(submit::Submit),
    Private(private::PrivateCommand),
    User(user::UserCommand),
    Node(node::NodeCommand),
    Organisation(organisation::OrganisationCommand),
    Policy(policy::PolicyCommand),
    RecordType(record_type::RecordTypeCommand),
    Rules(rules::RulesCommand),
    Contract(contract::ContractCommand),
    Proposals(proposals::ProposalsCommand),
    Endorse(endorse::Endorse),
    Send(send::Send),
    Status(status::StatusCommand),
    Blocks(blocks::Blocks),
    Transactions(transactions::Transactions),
    Export(export::ExportCommand),
    Watch(watch::Watch),
    Compare(compare::Compare),
    Receipt(receipt::ReceiptCommand),
    StateProof(state_proof::StateProofCommand),
    Introduction(introduction::IntroductionCommand),
    Verify(verify::Verify),
    VerifyReceipt(verify_receipt::VerifyReceipt),
    Bench(bench::Bench),
    Manual(manual::Manual),
}
