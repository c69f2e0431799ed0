//! What a history may contain. Each seed switches on only some features, so that their combinations
//! are common.

macro_rules! features {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
        pub enum Feature {
            $($(#[$doc])* $name,)*
        }

        impl Feature {
            pub const ALL: &[Self] = &[$(Self::$name,)*];
        }
    };
}

features! {
    /// Users, nodes, keys, policies, further organisations, and a contract.
    Administration,
    /// The network begins under the oldest rules that a node runs, and adopts newer ones.
    Adoption,
    /// Books with an authority: limits, freezes and forced moves.
    Authority,
    Batches,
    BookChanges,
    Cancellations,
    /// All work against one party, which signs nothing.
    Collusion,
    /// Time passes, and checks read it.
    Deadlines,
    Dishonesty,
    /// Also public records without a key.
    Documents,
    Hosting,
    /// Bills, deals, and commands that can be misunderstood.
    Intent,
    /// Books and types that the genesis lacks.
    LateDefinitions,
    Lines,
    /// Wiped disks, and archives.
    Losses,
    Matching,
    /// `signed` and `when`.
    MoveOptions,
    Outages,
    PartyChanges,
    Privacy,
    Proposals,
    PurgePolicy,
    Purges,
    /// Transactions that were prepared from the same state share a block. Also rings of debts.
    Races,
    Readers,
    RecordAssets,
    Recovery,
    References,
    Removals,
    Reservations,
    /// Also private records without a key.
    Shares,
    Sheets,
    TypeChanges,
    /// Messages are dropped, delayed and duplicated, and nodes restart between two steps.
    Unreliable,
    /// With an authority, also closings.
    ValueDates,
}
