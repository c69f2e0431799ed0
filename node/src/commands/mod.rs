//! The commands, one file or folder each: the arguments as a `clap::Args`, with a `run` that returns how it ended. To add a
//! command, add its file, its `mod` line, and its line in [`commands!`].

mod archive;
mod bench;
mod blocks;
mod check_config;
mod compare;
mod console;
mod contract;
mod deliver;
mod demo;
mod documents;
mod endorse;
mod export;
mod genesis;
mod init;
mod introduction;
mod keygen;
mod mirror;
mod node;
mod organisation;
mod policy;
mod private;
mod proposals;
mod receipt;
mod record;
mod record_type;
mod renew;
mod restore;
mod revive;
mod rules;
mod send;
mod sql;
mod start;
mod state_proof;
mod statement;
mod status;
mod submit;
mod template;
mod transactions;
mod user;
mod verify;
mod verify_receipt;
mod watch;

use crate::failure::Failure;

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
    Archive(archive::ArchiveCommand),
    Restore(restore::Restore),
    Revive(revive::Revive),
    Console(console::ConsoleCommand),
    Submit(submit::flags::Submit),
    Record(record::RecordCommand),
    Documents(documents::Documents),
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
    Sql(sql::SqlCommand),
    Mirror(mirror::MirrorCommand),
    Watch(watch::Watch),
    Deliver(deliver::Deliver),
    Compare(compare::Compare),
    Receipt(receipt::ReceiptCommand),
    Statement(statement::StatementCommand),
    StateProof(state_proof::StateProofCommand),
    Introduction(introduction::IntroductionCommand),
    Verify(verify::Verify),
    VerifyReceipt(verify_receipt::VerifyReceipt),
    Bench(bench::Bench),

}
