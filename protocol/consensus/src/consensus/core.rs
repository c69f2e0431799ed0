//! The core, which decides one height. It wraps the state of the consensus library.
//!
//! Input passes admission before it reaches the library. The [`EffectHandler`] converts the effects
//! of the library to outputs.
//!
//! A *polka* is a quorum of prevotes for one block in one round.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    api::{
        Fault, Input, LogEntry, MAX_SUPPORTED_VALIDATORS, Output, Refusal, Settings, Signer,
        StartError, Status, Step,
    },
    convert,
    effects::EffectHandler,
    engine::{
        self, Adapter, Engine, EngineError, EngineInput, EngineValidatorSet, Params, State,
        ValuePayload, VoteExtensionPolicy,
    },
    guard::VoteGuard,
    timers::{Timer, TimerKind},
};
use minidlt_core::{
    types::{Hash, Identity, Round},
    vote::{Phase, SignedProposal},
};

/// Consensus on one height, from its start to the decision.
pub struct Core {
    pub(super) state: State<Engine>,
    pub(super) effects: EffectHandler,
    pub(super) validator_set: EngineValidatorSet,
    /// The accepted proposals, by round.
    pub(super) proposals: BTreeMap<Round, Vec<SignedProposal>>,
    /// The verdicts on the bodies of proposed blocks.
    pub(super) bodies: BTreeMap<Hash, bool>,
    /// The validators whose equivocation was reported: `true` for votes, `false` for proposals.
    pub(super) accused: BTreeSet<(Identity, bool)>,
    /// The validators whose proposals are not waited for.
    pub(super) absent: BTreeSet<Identity>,
}

impl Core {
    /// Starts a height, or resumes it from its vote log. An empty log means a new height.
    ///
    /// The first outputs set the timers, repeat the messages of the current round, and ask for what
    /// is missing. If the log already leads to a decision, the decision is the only output.
    pub fn start(
        settings: Settings,
        log: Vec<LogEntry>,
        signer: &mut dyn Signer,
    ) -> Result<(Self, Vec<Output>), StartError> {
        let mut core = Self::new(settings)?;
        let foreign = |entry: &LogEntry| entry.height() != core.effects.height;
        if let Some((at, entry)) = log.iter().enumerate().find(|(_, entry)| foreign(entry)) {
            return Err(StartError::ForeignEntry {
                at,
                height: core.effects.height,
                found: entry.height(),
            });
        }

        core.effects.replaying = !log.is_empty();
        if core.effects.replaying {
            // The index is left empty, because this node's votes in the log are counted like all
            // others. See the module `effects`.
            core.state.index_wal_entries(std::iter::empty());
        }

        let height = Adapter(core.effects.height);
        let validator_set = core.validator_set.clone();
        // No target time is given, because the library would then read the clock.
        core.feed(
            EngineInput::StartHeight(
                height,
                validator_set,
                false,
                None,
                VoteExtensionPolicy::Disabled,
            ),
            signer,
        );

        core.replay(log, signer);
        if core.effects.replaying {
            core.state.reset_entries_index();
            core.effects.replaying = false;
            core.take_up(signer);
        }

        core.keep_moving();
        let outputs = core.take_outputs();
        Ok((core, outputs))
    }

    /// Processes one input, and returns what the driver must do.
    pub fn step(&mut self, input: Input, signer: &mut dyn Signer) -> Vec<Output> {
        let taken = match input {
            _ if self.effects.decided => Err(Refusal::Decided),
            Input::Message(message) => self.on_message(message, signer),
            Input::Built { round, block } => self.on_built(round, block, signer),
            Input::Body { block, valid } => self.on_body(block, valid, signer),
            Input::Timeout(timer) => self.on_timeout(timer, signer),
            Input::Rebroadcast { quorum_restored } => {
                self.rebroadcast(quorum_restored, signer);
                Ok(())
            }
            Input::Absent(absent) => {
                self.absent = absent;
                Ok(())
            }
        };
        if let Err(refusal) = taken {
            self.effects.emit(Output::Refused(refusal));
        }

        self.end_needless_timeouts(signer);
        self.keep_moving();
        self.take_outputs()
    }

    pub fn status(&self) -> Status {
        let round = self.round();
        let driver = &self.state.driver;
        let step = match () {
            () if self.effects.decided || driver.step_is_commit() => Step::Decided,
            () if driver.step_is_precommit() => Step::Precommit,
            () if driver.step_is_prevote() => Step::Prevote,
            () => Step::Propose,
        };
        let locked = driver.round_state().locked.as_ref();
        Status {
            height: self.effects.height,
            round,
            step,
            proposer: self.proposer().clone(),
            locked: locked
                .and_then(|locked| Some((convert::round_out(locked.round)?, locked.value.0))),
            prevotes: self.votes(round, Phase::Prevote),
            precommits: self.votes(round, Phase::Precommit),
        }
    }

    /// Checks the settings, and creates a core whose height has not started yet.
    fn new(settings: Settings) -> Result<Self, StartError> {
        let Settings { me, validators, height, timeouts } = settings;
        let count = validators.as_slice().len();
        if count > MAX_SUPPORTED_VALIDATORS {
            return Err(StartError::TooManyVoters(count));
        }
        if validators.get(&me).is_none() {
            return Err(StartError::NotAValidator(me));
        }

        let mode = validators.mode();
        let quorum = validators.quorum();
        let validator_set = EngineValidatorSet::new(validators)
            .ok_or_else(|| StartError::NotAValidator(me.clone()))?;
        let params = Params {
            address: Adapter(me.clone()),
            threshold_params: engine::thresholds(mode),
            value_payload: ValuePayload::ProposalAndParts,
            enabled: true,
        };
        // The library's queue for later heights stays empty, because admission refuses other
        // heights.
        let state = State::new(Engine, Adapter(height), validator_set.clone(), params, 1, 1);

        let effects = EffectHandler {
            me,
            height,
            timeouts,
            quorum,
            replaying: false,
            decided: false,
            decision: None,
            guard: VoteGuard::new(height),
            timers: BTreeSet::new(),
            calm_round: Round::ZERO,
            unsigned: BTreeMap::new(),
            unsigned_proposal: None,
            wants_block: None,
            made: Vec::new(),
            outputs: Vec::new(),
        };
        let (proposals, bodies, accused, absent) = Default::default();
        Ok(Self { state, effects, validator_set, proposals, bodies, accused, absent })
    }

    /// Makes sure that the propose step has a timeout, so that it ends. The library sets none if
    /// the proposer proposes a known block again, because this step ends at once. But it does not
    /// end if the signer refuses the proposal.
    fn keep_moving(&mut self) {
        let timer =
            Timer { height: self.effects.height, round: self.round(), kind: TimerKind::Propose };
        let waits = !self.effects.decided && self.state.driver.step_is_propose();
        if waits && !self.effects.timers.contains(&timer) {
            self.effects.schedule(timer);
        }
    }

    pub(super) fn feed(&mut self, input: EngineInput<Engine>, signer: &mut dyn Signer) {
        let effects = &mut self.effects;
        let done: Result<(), EngineError<Engine>> = engine::process!(
            input: input,
            state: &mut self.state,
            metrics: &(),
            with: effect => Ok::<_, std::convert::Infallible>(effects.handle(effect, signer))
        );
        if let Err(error) = done {
            self.effects.fault(Fault::Library(error.to_string()));
        }

        // Own proposals do not pass admission, so they are recorded here.
        std::mem::take(&mut self.effects.made)
            .iter()
            .for_each(|proposal| self.note_proposal(proposal));
    }

    /// Whether a proposal for the current round is here.
    pub fn has_proposal(&self) -> bool {
        self.proposals.get(&self.round()).is_some_and(|all| !all.is_empty())
    }

    /// The proposer of the current round.
    pub fn proposer(&self) -> &Identity {
        self.validator_set.proposer(self.effects.height, convert::round_in(self.round()))
    }

    /// The current round.
    pub fn round(&self) -> Round {
        convert::round_out(self.state.round()).unwrap_or(Round::ZERO)
    }

    /// The validators that this round is waiting for, as far as this node knows.
    ///
    /// These are the validators that have not prevoted for the block or, once a quorum has, have
    /// not precommitted. If this node accepted the block, nil votes of others count as missing. If
    /// this node voted nil, only validators without a vote count as missing. If it has neither
    /// voted nor seen a proposal, the answer is the proposer.
    pub fn missing(&self, round: Round) -> Vec<Identity> {
        let validators = self.validator_set.validators().as_slice();
        let prevotes = self.votes(round, Phase::Prevote);
        let mine = prevotes.get(&self.effects.me);
        if mine.is_none() && self.proposals.get(&round).is_none_or(Vec::is_empty) {
            return vec![
                self.validator_set.proposer(self.effects.height, convert::round_in(round)).clone(),
            ];
        }

        let accepted = mine.is_some_and(Option::is_some);
        let without = |votes: &BTreeMap<Identity, Option<Hash>>| -> Vec<Identity> {
            let accepts = |voter: &&Identity| {
                votes.get(voter).is_some_and(|vote| vote.is_some() || !accepted)
            };
            validators
                .iter()
                .map(|voter| &voter.identity)
                .filter(|voter| !accepts(voter))
                .cloned()
                .collect()
        };
        let polka = prevotes.values().flatten().count() >= self.effects.quorum;
        if polka { without(&self.votes(round, Phase::Precommit)) } else { without(&prevotes) }
    }

    /// Whether a quorum has accepted this block in some round so far. Others may then be locked on
    /// it.
    pub fn has_polka(&self, block: &Hash) -> bool {
        (0..=self.round().get()).map(Round::new).any(|round| {
            let accepts = self
                .votes(round, Phase::Prevote)
                .into_values()
                .flatten()
                .filter(|one| one == block)
                .count();
            let shown =
                self.state.polka_certificate(convert::round_in(round), &Adapter(*block)).is_some();
            shown || accepts >= self.effects.quorum
        })
    }

    pub(super) fn votes(&self, round: Round, phase: Phase) -> BTreeMap<Identity, Option<Hash>> {
        let Some(votes) = self.state.driver.votes().per_round(convert::round_in(round)) else {
            return BTreeMap::new();
        };
        let all = votes.received_votes().iter().filter_map(convert::vote_out);
        all.filter(|one| one.vote.phase == phase).map(|one| (one.voter, one.vote.block)).collect()
    }

    fn take_outputs(&mut self) -> Vec<Output> {
        // The decision is reported after a replay too: if there still is a vote log, the block has
        // not been stored yet.
        self.effects.outputs.extend(self.effects.decision.take().map(Output::Decided));
        std::mem::take(&mut self.effects.outputs)
    }
}
