//! The commands, in a folder for each heading of `help --all`. A command is a `clap::Args` with a `run`
//! that returns how it ended. To add one, add its file, its `mod` line, and its line in
//! [`commands!`].

mod administration;
mod applications;
mod audit;
mod getting_started;
mod operation;
mod records;
mod reports;

use crate::failure::Failure;

/// Headings, each with the names of its variants of [`Command`].
pub type Groups = &'static [(&'static str, &'static [&'static str])];

/// What `--help` lists. The others are in `help --all`, the reference and the completions.
pub const EVERYDAY: Groups = &[
    ("Getting started", &["Demo", "Use", "Console", "App"]),
    (
        "Daily work",
        &[
            "Inbox",
            "Submit",
            "Record",
            "Proposals",
            "Balance",
            "Sql",
            "Export",
            "Statement",
            "Verify",
        ],
    ),
    ("Running a network", &["Init", "Join", "Start", "Status", "User", "Organisation", "Archive"]),
];

/// Declares the enum that clap parses, and calls the `run` of each variant.
macro_rules! commands {
    ($($heading:literal { $($variant:ident($arguments:ty),)+ })+) => {
        /// The headings of the help, each with the names of its variants.
        pub const GROUPS: Groups = &[$(($heading, &[$(stringify!($variant)),+])),+];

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
        Demo(getting_started::demo::Demo),
        Use(getting_started::default_user::DefaultUser),
        Console(getting_started::console::ConsoleCommand),
    }
    "Working with records" {
        Submit(records::submit::flags::Submit),
        Inbox(records::inbox::InboxCommand),
        Record(records::record::RecordCommand),
        Proposals(records::proposals::ProposalsCommand),
        Documents(records::documents::Documents),
        Private(records::private::PrivateCommand),
        Endorse(records::endorse::Endorse),
        Send(records::send::Send),
    }
    "Queries and reports" {
        Balance(reports::balance::BalanceCommand),
        Sql(reports::sql::SqlCommand),
        Transactions(reports::transactions::Transactions),
        Export(reports::export::ExportCommand),
        Blocks(reports::blocks::Blocks),
        Watch(reports::watch::Watch),
    }
    "Auditing" {
        Receipt(audit::receipt::ReceiptCommand),
        Statement(audit::statement::StatementCommand),
        StateProof(audit::state_proof::StateProofCommand),
        VerifyReceipt(audit::verify_receipt::VerifyReceipt),
        Verify(audit::verify::Verify),
        Compare(audit::compare::Compare),
    }
    "Building applications" {
        App(applications::app::AppCommand),
        RecordType(applications::record_type::RecordTypeCommand),
        Book(applications::book::BookCommand),
        Contract(applications::contract::ContractCommand),
        Mirror(applications::mirror::MirrorCommand),
        Deliver(applications::deliver::Deliver),
    }
    "Administering a network" {
        User(administration::user::UserCommand),
        Node(administration::node::NodeCommand),
        Organisation(administration::organisation::OrganisationCommand),
        Policy(administration::policy::PolicyCommand),
        Rules(administration::rules::RulesCommand),
        Keygen(administration::keygen::Keygen),
        EncryptKey(administration::encrypt_key::EncryptKey),
    }
    "Operating nodes" {
        Init(operation::init::Init),
        Join(operation::join::Join),
        Genesis(operation::genesis::GenesisCommand),
        Start(operation::start::Start),
        Status(operation::status::StatusCommand),
        CheckConfig(operation::check_config::CheckConfig),
        Renew(operation::renew::Renew),
        Archive(operation::archive::ArchiveCommand),
        CheckArchive(operation::check_archive::CheckArchive),
        Rebuild(operation::rebuild::Rebuild),
        Restore(operation::restore::Restore),
        Recover(operation::recover::Recover),
        MembershipProof(operation::membership_proof::MembershipProofCommand),
        Bench(operation::bench::Bench),
    }
}
