//! The commands, one file or folder each: the arguments as a `clap::Args`, with a `run` that
//! returns how it ended. To add a command, add its file, its `mod` line, and its line in
//! [`commands!`].

mod app;
mod archive;
mod balance;
mod balance_proof;
mod bench;
mod blocks;
mod book;
mod book_check;
mod book_restate;
mod check_config;
mod compare;
mod console;
mod contract;
mod default_user;
mod deliver;
mod demo;
mod documents;
mod encrypt_key;
mod endorse;
mod export;
mod genesis;
mod inbox;
mod init;
mod join;
mod keygen;
mod membership_proof;
mod mirror;
mod new_admin;
mod node;
mod offline_formulas;
mod organisation;
mod policy;
mod private;
mod private_copies;
mod production;
mod proposals;
mod purge_policy;
mod receipt;
mod record;
mod record_type;
mod recover;
mod recovery_key;
mod renew;
mod restore;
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
mod type_check;
mod user;
mod verify;
mod verify_receipt;
mod watch;
mod write_off;

use crate::failure::Failure;

/// Declares the enum that clap parses, and calls the `run` of each variant.
macro_rules! commands {
    ($($heading:literal { $($variant:ident($arguments:ty),)+ })+) => {
        /// The headings of the help, each with the names of its variants.
        pub const GROUPS: &[(&str, &[&str])] = &[$(($heading, &[$(stringify!($variant)),+])),+];

        #[derive(Debug, clap::Subcommand)]
        pub enum Command {
            $($($variant($arguments),)+)+
        }

        impl Command {
            pub fn run(self) -> Result<(), Failure> {
                match self {
                    $($(Self::$variant(command) => command.run(),)+)+
                }
            }
        }
    };
}

commands! {
    "Getting started" {
        Demo(demo::Demo),
        Use(default_user::DefaultUser),
        Console(console::ConsoleCommand),
    }
    "Working with records" {
        Submit(submit::flags::Submit),
        Inbox(inbox::InboxCommand),
        Record(record::RecordCommand),
        Proposals(proposals::ProposalsCommand),
        Documents(documents::Documents),
        Private(private::PrivateCommand),
        Endorse(endorse::Endorse),
        Send(send::Send),
    }
    "Queries and reports" {
        Balance(balance::BalanceCommand),
        Sql(sql::SqlCommand),
        Transactions(transactions::Transactions),
        Export(export::ExportCommand),
        Blocks(blocks::Blocks),
        Watch(watch::Watch),
    }
    "Auditing" {
        Receipt(receipt::ReceiptCommand),
        Statement(statement::StatementCommand),
        StateProof(state_proof::StateProofCommand),
        VerifyReceipt(verify_receipt::VerifyReceipt),
        Verify(verify::Verify),
        Compare(compare::Compare),
    }
    "Building applications" {
        App(app::AppCommand),
        RecordType(record_type::RecordTypeCommand),
        Book(book::BookCommand),
        Contract(contract::ContractCommand),
        Mirror(mirror::MirrorCommand),
        Deliver(deliver::Deliver),
    }
    "Administering a network" {
        User(user::UserCommand),
        Node(node::NodeCommand),
        Organisation(organisation::OrganisationCommand),
        Policy(policy::PolicyCommand),
        Rules(rules::RulesCommand),
        Keygen(keygen::Keygen),
        EncryptKey(encrypt_key::EncryptKey),
    }
    "Operating nodes" {
        Init(init::Init),
        Join(join::Join),
        Genesis(genesis::GenesisCommand),
        Start(start::Start),
        Status(status::StatusCommand),
        CheckConfig(check_config::CheckConfig),
        Renew(renew::Renew),
        Archive(archive::ArchiveCommand),
        Restore(restore::Restore),
        Recover(recover::Recover),
        MembershipProof(membership_proof::MembershipProofCommand),
        Bench(bench::Bench),
    }
}
