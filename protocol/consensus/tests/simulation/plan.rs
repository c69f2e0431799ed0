//! The parameters of a run: how many nodes there are, and what goes wrong until when.

use minidlt_consensus::sync::Synchronise;
use minidlt_core::vote::ConsensusMode;

use super::validators::Change;

/// How the driver of the core is written: correctly, or with one mistake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shell {
    Correct,
    /// Sends messages before it syncs the vote log.
    SkipsSync,
    /// Restarts with an empty vote log, and with a signer that has forgotten everything.
    ForgetsAll,
    /// Restarts with an empty vote log. The signer has its own record and remembers.
    ForgetsLog,
    /// A node that lost its disk behaves like a new one, and votes at once.
    TrustsEmptyDisk,
    /// Keeps the first validator set, whatever the blocks change.
    KeepsFirstVoters,
}

/// One node behaves differently for some time. Times are in milliseconds.
#[derive(Debug, Clone, Copy)]
pub struct Spell {
    pub node: usize,
    pub from: u64,
    pub until: u64,
    pub kind: SpellKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SpellKind {
    /// It is switched off.
    Absent,
    /// Its signer refuses everything.
    SignerRefuses,
    /// It finds every block invalid.
    Objects,
}

#[derive(Debug, Clone)]
pub struct Plan {
    pub seed: u64,
    pub nodes: usize,
    pub mode: ConsensusMode,
    /// This many nodes are validators at the start.
    pub first_voters: usize,
    /// How the validator set changes. Each item is in one block, and blocks without changes may
    /// come between them.
    pub changes: Vec<Vec<Change>>,
    /// The first `byzantine` nodes are Byzantine.
    pub byzantine: usize,
    /// They begin and end their sessions at will, with each node by itself, also after the faults.
    pub flapping: bool,
    pub shell: Shell,
    /// Until this time, messages are lost and nodes crash.
    pub faults_until: u64,
    pub drop_permille: u64,
    pub repeat_permille: u64,
    /// The probability of a crash at each output that a node carries out.
    pub crash_permille: u64,
    /// How often a node loses its disk. The next one does so only when the last one votes again.
    pub wipes: u64,
    /// The node loses only its chain, and keeps its vote log.
    pub keeps_log: bool,
    /// How many validators must match before a node takes part.
    pub policy: Synchronise,
    pub partitions: bool,
    pub most_delay: u64,
    pub spell: Option<Spell>,
    /// The height that all honest nodes must reach during the faults.
    pub heights_amid: u64,
    /// How many blocks must follow after the faults. 0 if there are so many faulty nodes that the
    /// others may get stuck.
    pub heights_after: u64,
}

impl Plan {
    /// A network without faults.
    pub fn calm(seed: u64, nodes: usize, mode: ConsensusMode) -> Self {
        Self {
            seed,
            nodes,
            mode,
            first_voters: nodes,
            changes: Vec::new(),
            byzantine: 0,
            flapping: false,
            shell: Shell::Correct,
            faults_until: 0,
            drop_permille: 0,
            repeat_permille: 0,
            crash_permille: 0,
            wipes: 0,
            keeps_log: false,
            policy: Synchronise::Quorum,
            partitions: false,
            most_delay: 20,
            spell: None,
            heights_amid: 0,
            heights_after: 5,
        }
    }

    /// A network with all kinds of faults for some seconds.
    pub fn rough(seed: u64, nodes: usize, mode: ConsensusMode) -> Self {
        Self {
            faults_until: 6_000,
            // In every third run, many messages are lost and nodes crash often.
            drop_permille: if seed.is_multiple_of(3) { 250 } else { 60 },
            repeat_permille: 100,
            crash_permille: if seed.is_multiple_of(3) { 30 } else { 8 },
            policy: [Synchronise::Any, Synchronise::Quorum, Synchronise::All]
                [(seed % 7 % 3) as usize],
            partitions: seed % 2 == 1,
            most_delay: if seed % 5 == 4 { 300 } else { 40 },
            heights_after: 3,
            ..Self::calm(seed, nodes, mode)
        }
    }
}
