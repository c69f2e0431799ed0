//! Follows the chain without trusting a node: for archives, mirrors and other copies.
//!
//! A [`Follower`] hands out each block once and in order, when it has checked the certificate
//! against the validators of that height, the link to the block before, the transactions against
//! their root, and the results. It does not verify the signatures of transactions, or execute them:
//! a quorum has.
//!
//! **The last block.** A block's results are certified by the next header. So the block is held
//! back until that header arrives, which takes at most 500 ms in a running network. A block with
//! only plain records is not held back, because plain records cannot fail.
//!
//! **Nodes.** The follower reads from one node, which announces new blocks by an event. Every ten
//! seconds, a *survey* asks all nodes for their heights. A node that fails, lies or lags is left
//! until the next survey. The follower holds at most two pages of blocks: the next page arrives
//! while the previous one is checked.

mod chain;
mod error;
mod survey;
mod task;

use std::{
    collections::VecDeque,
    mem::{replace, take},
    time::Duration,
};

use minidlt_protocol::{
    codec,
    genesis::Recovery,
    membership::MembershipProof,
    types::{Height, Timestamp},
};
use minidlt_wire::{
    CertifiedBlock, CertifiedBlocksQuery,
    limits::{PAGE_BLOCKS, PAGE_BYTES},
};
use tokio::{task::yield_now, time::Instant};

use self::{chain::Chain, survey::Survey};
pub use self::{
    chain::{CheckedBlock, Position},
    error::{Flaw, FollowError},
    task::Task,
};
use crate::{
    api::events::{Events, View},
    error::ClientError,
    proofs::membership,
    session::Session,
    transport::node::NodeClient,
};

/// Limit: the time between two questions for the heights of all nodes. No node can hold back a
/// block for longer.
const SURVEY_EVERY: Duration = Duration::from_secs(10);
/// Limit: the time for a page of blocks, or a proof of the validators. Then the node has failed.
const ANSWER_TIME: Duration = Duration::from_secs(120);
/// Limit: after waiting so long for a page, the next one is asked of another node.
const SLOW_PAGE: Duration = Duration::from_secs(10);

/// What a follower hands out.
#[derive(Debug)]
pub enum Step {
    Block(Box<CheckedBlock>),
    /// Comes before the first block of the recovered network.
    Recovery(Recovery),
    /// The follower has handed out all blocks that the nodes had at this time, by this machine's
    /// clock.
    Current(Timestamp),
}

pub struct Follower {
    session: Session,
    chain: Chain,
    ready: VecDeque<Step>,
    survey: Survey,
    /// Whether the caller was told that it has all blocks that the survey found.
    is_current: bool,
    next_survey: Task<Survey>,
    source: Source,
    /// The node that gave the last block that was checked.
    giver: usize,
    /// The last warning about each node, which is not repeated.
    warnings: Vec<String>,
}

/// The node that the follower reads from, with its pending blocks and requests.
#[derive(Default)]
struct Source {
    node: usize,
    page: VecDeque<CertifiedBlock>,
    next_page: Option<Task<Result<Vec<CertifiedBlock>, FollowError>>>,
    is_slow: bool,
    events: Option<Events>,
    announced: Height,
}

impl Follower {
    /// Follows the network of the user's genesis through the session's nodes. Starts after the
    /// position of a block that was handed out earlier, or else at the first block. Must be called
    /// within a runtime.
    pub fn new(session: Session, after: Option<Position>) -> Result<Self, FollowError> {
        if session.nodes.is_empty() {
            return Err(ClientError::no_node().into());
        }
        let chain = Chain::new(&session.user.genesis, after)?;
        Ok(Self {
            next_survey: Survey::start(&session, chain.position(), Duration::ZERO),
            warnings: vec![String::new(); session.nodes.len()],
            session,
            chain,
            ready: VecDeque::new(),
            survey: Survey::default(),
            is_current: false,
            source: Source::default(),
            giver: 0,
        })
    }

    /// The height of the last block, as far as nodes have said. For showing progress.
    pub fn head(&self) -> Height {
        let read = self
            .source
            .page
            .back()
            .map_or(self.chain.tip().height, |last| last.block.header.height);
        self.survey.highest().unwrap_or_default().max(read)
    }

    /// Returns the next step, waiting for new blocks if necessary. Nothing is lost if the future is
    /// dropped. After an error that [may pass](FollowError::may_pass), just call it again: it
    /// pauses by itself.
    pub async fn next(&mut self) -> Result<Step, FollowError> {
        loop {
            if let Some(step) = self.ready.pop_front() {
                return Ok(step);
            }
            match self.survey.highest() {
                Some(goal) if !self.is_current && self.chain.position().height >= goal => {
                    self.is_current = true;
                    return self.survey.certain_at().map(Step::Current);
                }
                Some(goal) if !self.next_survey.is_finished() => self.advance(goal).await?,
                _ => {
                    let survey = self.next_survey.output().await;
                    self.adopt(survey)?;
                }
            }
        }
    }

    /// Acts on a finished survey, and schedules the next one.
    fn adopt(&mut self, survey: Survey) -> Result<(), FollowError> {
        let position = self.chain.position();
        let tip = self.chain.tip().height;
        self.next_survey = Survey::start(&self.session, position, SURVEY_EVERY);
        let before = replace(&mut self.survey, survey);

        let is_stuck = !take(&mut self.is_current)
            && tip > position.height
            && self.survey.still_ends_at(tip, &before);
        if let Some(outdated) = self.survey.outdated(is_stuck) {
            return Err(outdated);
        }

        for (node, error) in self.survey.suspects() {
            warn(&self.session, &mut self.warnings[node], error);
        }
        match self.survey.height_of(self.source.node) {
            None => self.leave()?,
            // The node has later blocks, so its event stream may have stopped silently.
            Some(height) if height > tip => self.source.events = None,
            Some(_) => {}
        }

        if is_stuck { Err(FollowError::Uncertified(tip)) } else { Ok(()) }
    }

    /// Takes one step towards `goal`: checks a block, changes node, or fetches a page. With nothing
    /// to fetch, waits for a new block or the next survey.
    async fn advance(&mut self, goal: Height) -> Result<(), FollowError> {
        let at = self.source.node;
        let tip = self.chain.tip().height;
        let node = self.session.nodes[at].clone();
        let has = self.survey.height_of(at).unwrap_or_default().max(self.source.announced);

        let done = if !self.source.page.is_empty() {
            self.check(&node).await
        } else if let Some(other) = self.better_node(has, goal) {
            self.turn_to(other);
            Ok(())
        } else if tip < has {
            self.fetch(&node, has).await
        } else {
            let events = || {
                Events::new(vec![node], View::Ids, Some(tip.next())).with_patience(Duration::ZERO)
            };
            let events = self.source.events.get_or_insert_with(events);
            tokio::select! {
                event = events.next() => event.map(|event| self.source.announced = event.height).map_err(Into::into),
                survey = self.next_survey.output() => return self.adopt(survey),
            }
        };

        done.or_else(|error| self.blame(error))
    }

    /// Another node, if this one is slow, or lacks blocks that others have.
    fn better_node(&mut self, has: Height, goal: Height) -> Option<usize> {
        let tip = self.chain.tip().height;
        let is_needed = take(&mut self.source.is_slow) || (has <= tip && tip < goal);
        self.survey.next_with(self.source.node, tip.next()).filter(|_| is_needed)
    }

    /// Takes the next page, and asks for the one after it.
    async fn fetch(&mut self, node: &NodeClient, has: Height) -> Result<(), FollowError> {
        let from = self.chain.tip().height.next();
        let began = Instant::now();
        let source = &mut self.source;
        let page =
            source.next_page.get_or_insert_with(|| page_from(node, from, has)).output().await;
        source.next_page = None;
        source.page = page?.into();

        let last = source.page.back().map_or(has, |last| last.block.header.height);
        source.is_slow = began.elapsed() > SLOW_PAGE;
        source.next_page = (last < has).then(|| page_from(node, last.next(), has));
        Ok(())
    }

    /// Checks the first block of the page.
    async fn check(&mut self, node: &NodeClient) -> Result<(), FollowError> {
        // Lets the next page arrive.
        yield_now().await;

        let url = || node.url().to_string();
        let height = self.chain.tip().height.next();
        if self.chain.lacks_validators() {
            let text = node.within(ANSWER_TIME, membership::text(node)).await?;
            let learnt = MembershipProof::from_text(&text)
                .and_then(|proof| self.chain.learn_validators(&proof));
            learnt.map_err(|reason| ClientError::BadIntroduction {
                url: url(),
                reason: reason.into(),
            })?;
        }

        let Some(block) = self.source.page.pop_front() else { return Ok(()) };
        self.chain.check(block, &mut self.ready).map_err(|flaw| match flaw {
            Flaw::Link => FollowError::OtherChain(self.chain.tip().height),
            Flaw::EarlierResults => {
                self.source.node = self.giver;
                let url = self.session.nodes[self.giver].url().to_string();
                FollowError::BadBlock { url, height: self.chain.tip().height, flaw }
            }
            flaw => FollowError::BadBlock { url: url(), height, flaw },
        })?;

        self.giver = self.source.node;
        Ok(())
    }

    /// Continues without the current node, which has failed. Returns an error if no node is left,
    /// or no other node could help.
    fn blame(&mut self, error: FollowError) -> Result<(), FollowError> {
        if matches!(error, FollowError::OtherChain(_)) {
            self.turn_to(self.source.node);
            return Err(error);
        }

        let at = self.source.node;
        let said = error.to_string();
        self.survey.strike(at, error);
        // A survey that ended while this node kept us waiting would bring it back at once.
        self.next_survey = Survey::start(&self.session, self.chain.position(), SURVEY_EVERY);
        self.leave()?;
        warn(&self.session, &mut self.warnings[at], &said);
        Ok(())
    }

    /// Leaves a node that has failed, and forgets the block that is held back.
    fn leave(&mut self) -> Result<(), FollowError> {
        self.chain.forget_held();
        let next = self.survey.next_with(self.source.node, Height::GENESIS);
        self.turn_to(next.unwrap_or_default());
        next.map(drop).ok_or_else(|| self.survey.failure())
    }

    fn turn_to(&mut self, node: usize) {
        self.source = Source { node, ..Source::default() };
        self.chain.doubt_validators();
    }
}

/// Starts fetching a page of blocks. The page must be full, or reach `has`, the height that the
/// node claims. So no node can slow the follower down with tiny pages.
fn page_from(
    node: &NodeClient,
    from: Height,
    has: Height,
) -> Task<Result<Vec<CertifiedBlock>, FollowError>> {
    let node = node.clone();
    let query = CertifiedBlocksQuery { from: from.get(), limit: Some(PAGE_BLOCKS) };
    Task::spawn(async move {
        let page = node.within(ANSWER_TIME, node.certified_blocks(&query)).await?;

        let count = page.len() as u64;
        let bytes = page.iter().map(|block| codec::encode(block).len());
        let height = Height::new(from.get() + count);
        if height > has || count >= PAGE_BLOCKS || bytes.sum::<usize>() >= PAGE_BYTES {
            Ok(page)
        } else {
            Err(FollowError::Withheld { url: node.url().to_string(), height })
        }
    })
}

fn warn(session: &Session, last: &mut String, error: impl ToString) {
    let said = error.to_string();
    if *last != said {
        session.notices.warn(format_args!("{said}; trying other nodes"));
        *last = said;
    }
}
