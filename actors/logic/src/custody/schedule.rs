//! Which node is asked for which lacking content next.
//!
//! Each content is requested from one source at a time, and goes to the next if that does not
//! deliver it. Each source has its own queue, so a slow one delays only what it was asked for.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use minidlt_protocol::{
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    private::{ContentId, PrivateContent},
    types::{Hash, Identity},
};

/// Limit: most lacking contents that are queued. The others wait for the next pass over all that is
/// lacking.
const MAX_QUEUED: usize = 32_768;
/// Limit: most lacking attachments that are fetched at a time; from the nodes of one organisation,
/// one.
const MAX_ATTACHMENTS: usize = 4;
/// Limit: a source may take this long for each answer that is not empty, and a second more for each
/// [`MIN_BYTES_A_SECOND`] in it. One that keeps taking longer counts as absent until the next pass.
const TIME_FOR_ANSWER: Duration = Duration::from_millis(500);
const MIN_BYTES_A_SECOND: u32 = 100_000;
/// After a smaller answer there was room for any further content, so its sender has none.
const FULL_ANSWER_BYTES: u64 = MAX_PROPOSED_BYTES as u64 / 4;

/// Attachments have their own queues, because one may take minutes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Payload {
    Contents,
    Attachment,
}

#[derive(Debug, Clone)]
pub struct Need {
    pub id: ContentId,
    pub payload: Payload,
    /// The nodes that may have it and were not asked yet, the preferred ones first.
    pub sources: Vec<Identity>,
}

#[derive(Debug)]
pub struct Request {
    pub peer: Identity,
    pub payload: Payload,
    pub needs: Vec<Need>,
    /// After this time without an answer, the peer counts as absent.
    pub timeout: Duration,
}

#[derive(Debug, Default)]
pub struct Answer {
    /// What matched the ledger.
    pub delivered: BTreeSet<ContentId>,
    /// How many of the last requested contents may not have fitted into the message.
    pub cut_off: usize,
    pub bytes: u64,
    pub took: Duration,
}

impl Request {
    pub fn records(&self) -> Vec<Hash> {
        self.needs.iter().map(|need| need.id.record).collect()
    }

    /// Measures the peer's answer. It counts only if none of these contents proves to be forged.
    pub fn answer(&self, contents: &[(Hash, PrivateContent)], took: Duration) -> Answer {
        // Only what was requested counts, and only once, so padding buys a source no time.
        let sizes: BTreeMap<_, _> =
            contents.iter().map(|(id, content)| (*id, content.size() as u64)).collect();
        let requested = || self.needs.iter().map(|need| need.id);
        let bytes = requested().filter_map(|id| sizes.get(&id.record)).sum();

        let delivered = requested().filter(|id| sizes.contains_key(&id.record)).collect();
        let after_last = requested().rev().take_while(|id| !sizes.contains_key(&id.record)).count();
        let cut_off = if bytes >= FULL_ANSWER_BYTES { after_last } else { 0 };
        Answer { delivered, cut_off, bytes, took }
    }
}

#[derive(Default)]
struct Queue {
    needs: VecDeque<Need>,
    is_busy: bool,
    /// How much longer its answers took than they may.
    delay: Duration,
    is_absent: bool,
}

pub struct Schedule {
    queues: BTreeMap<(Identity, Payload), Queue>,
    /// All that is queued or requested.
    open: BTreeSet<ContentId>,
    /// The part of it that the current pass waits for.
    of_pass: BTreeSet<ContentId>,
    /// The delay at which a source counts as absent.
    max_delay: Duration,
    /// How many contents and attachments were delivered so far.
    pub delivered: usize,
    /// How often a source has become absent.
    pub failures: usize,
}

impl Schedule {
    pub fn new(max_delay: Duration) -> Self {
        Self {
            queues: BTreeMap::new(),
            open: BTreeSet::new(),
            of_pass: BTreeSet::new(),
            max_delay,
            delivered: 0,
            failures: 0,
        }
    }

    /// Gives each source another chance.
    pub fn begin_pass(&mut self, max_delay: Duration) {
        self.max_delay = max_delay;
        for queue in self.queues.values_mut() {
            queue.delay = Duration::ZERO;
            queue.is_absent = false;
        }
    }

    pub fn left_in_pass(&self) -> usize {
        self.of_pass.len()
    }

    pub fn add_to_pass(&mut self, need: Need) {
        self.of_pass.insert(need.id);
        if self.open.insert(need.id) {
            self.pass_on(need);
        }
    }

    /// Adds what a new block gives to this node. No pass waits for it, so a flood of new records
    /// cannot prolong one.
    pub fn add_new(&mut self, need: Need) {
        if self.open.len() < MAX_QUEUED && self.open.insert(need.id) {
            self.pass_on(need);
        }
    }

    /// Queues a need at the source with the least to do, or gives it up if none is left.
    fn pass_on(&mut self, mut need: Need) {
        let load = |peer: &Identity| match self.queues.get(&(peer.clone(), need.payload)) {
            None => Some(0),
            // A pass can take long, and a new record must not wait for the next one.
            Some(queue) if queue.is_absent => {
                (!self.of_pass.contains(&need.id)).then_some(usize::MAX)
            }
            Some(queue) => {
                Some(queue.needs.len() / need.payload.per_request() + usize::from(queue.is_busy))
            }
        };
        let best =
            need.sources.iter().enumerate().filter_map(|(at, peer)| Some((load(peer)?, at))).min();
        let Some((_, at)) = best else { return self.close(&need.id) };
        let peer = need.sources.remove(at);
        self.queues.entry((peer, need.payload)).or_default().needs.push_back(need);
    }

    fn close(&mut self, id: &ContentId) {
        self.open.remove(id);
        self.of_pass.remove(id);
    }

    /// A request that can be sent now. Its outcome must be reported to [`Self::finish`].
    pub fn next_request(&mut self) -> Option<Request> {
        let busy = self
            .queues
            .iter()
            .filter(|((_, payload), queue)| *payload == Payload::Attachment && queue.is_busy);
        let sending: BTreeSet<_> = busy.map(|((peer, _), _)| peer.organisation.clone()).collect();
        let ((peer, payload), queue) =
            self.queues.iter_mut().find(|((peer, payload), queue)| {
                let has_place =
                    sending.len() < MAX_ATTACHMENTS && !sending.contains(&peer.organisation);
                !queue.is_busy
                    && !queue.needs.is_empty()
                    && (*payload == Payload::Contents || has_place)
            })?;
        queue.is_busy = true;
        let needs = queue.needs.drain(..queue.needs.len().min(payload.per_request())).collect();
        let timeout = self.max_delay.saturating_sub(queue.delay) + TIME_FOR_ANSWER;
        Some(Request { peer: peer.clone(), payload: *payload, needs, timeout })
    }

    /// `None` means that the peer was silent, or sent false bytes.
    pub fn finish(
        &mut self,
        Request { peer, payload, mut needs, .. }: Request,
        answer: Option<Answer>,
    ) {
        let queue = self.queues.entry((peer, payload)).or_default();
        queue.is_busy = false;
        if let Some(answer) = &answer {
            let allowed = TIME_FOR_ANSWER + Duration::from_secs(answer.bytes) / MIN_BYTES_A_SECOND;
            queue.delay += answer.took;
            if !answer.delivered.is_empty() {
                queue.delay = queue.delay.saturating_sub(allowed);
            }
            queue.needs.extend(needs.split_off(needs.len().saturating_sub(answer.cut_off)));
        }
        if answer.is_none() || queue.delay >= self.max_delay {
            queue.is_absent = true;
            self.failures += 1;
            needs.extend(queue.needs.drain(..));
        }
        let delivered = answer.unwrap_or_default().delivered;
        for need in needs {
            if delivered.contains(&need.id) {
                self.delivered += 1;
                self.close(&need.id);
            } else {
                self.pass_on(need);
            }
        }
    }
}

impl Payload {
    fn per_request(self) -> usize {
        match self {
            Self::Contents => MAX_PROPOSED,
            Self::Attachment => 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::{private::private_id, types::Hash};

    use super::*;

    const MAX_DELAY: Duration = Duration::from_secs(10);

    fn need(number: u16, sources: &[&str]) -> Need {
        let id = ContentId { record: private_id(&Hash::ZERO, Some(number)), root: Hash::ZERO };
        let sources = sources.iter().map(|name| format!("node@{name}").parse().unwrap()).collect();
        Need { id, payload: Payload::Contents, sources }
    }

    fn lacking(count: u16, sources: &[&str]) -> Schedule {
        let mut schedule = Schedule::new(MAX_DELAY);
        (0..count).for_each(|number| schedule.add_to_pass(need(number, sources)));
        schedule
    }

    fn first(count: usize, request: &Request) -> Answer {
        Answer {
            delivered: request.needs.iter().take(count).map(|need| need.id).collect(),
            ..Answer::default()
        }
    }

    /// Runs a pass in which each source behaves as its name says. Returns for how many contents
    /// each was asked.
    fn run(schedule: &mut Schedule) -> BTreeMap<String, usize> {
        let mut asked = BTreeMap::new();
        while let Some(request) = schedule.next_request() {
            let name = request.peer.organisation.to_string();
            let count = request.needs.len();
            let answer = match name.as_str() {
                "Silent" => None,
                "Empty" | "Wiped" => Some(Answer::default()),
                "Stalling" => Some(Answer { took: TIME_FOR_ANSWER, ..Answer::default() }),
                "Trickling" => Some(Answer { took: Duration::from_secs(3), ..first(1, &request) }),
                "Large" => Some(Answer {
                    cut_off: count.saturating_sub(2),
                    bytes: 2 << 20,
                    took: Duration::from_secs(9),
                    ..first(2, &request)
                }),
                _ => Some(first(count, &request)),
            };
            *asked.entry(name).or_default() += count;
            schedule.finish(request, answer);
        }
        assert_eq!((schedule.left_in_pass(), schedule.open.len()), (0, 0));
        asked
    }

    #[test]
    fn backlog_is_spread_and_nothing_is_requested_twice() {
        assert_eq!(
            run(&mut lacking(1_024, &["One", "Other"])).into_values().collect::<Vec<_>>(),
            [512, 512]
        );
        assert_eq!(
            run(&mut lacking(200, &["Own", "Other"])).into_keys().collect::<Vec<_>>(),
            ["Own"]
        );
    }

    #[test]
    fn one_honest_source_delivers_all_in_one_pass() {
        let mut schedule = lacking(9_000, &["Silent", "Empty", "Trickling", "Honest"]);
        let asked = run(&mut schedule);
        assert_eq!(schedule.delivered, 9_000);
        assert_eq!(
            (asked["Silent"], asked["Trickling"]),
            (MAX_PROPOSED, 4 * MAX_PROPOSED),
            "then they are absent"
        );
    }

    #[test]
    fn pass_gives_up_only_after_each_source() {
        assert_eq!(
            run(&mut lacking(700, &["Empty", "Wiped"])).into_values().collect::<Vec<_>>(),
            [700, 700]
        );
    }

    #[test]
    fn empty_answers_buy_no_time() {
        assert_eq!(run(&mut lacking(9_000, &["Stalling"]))["Stalling"], 20 * MAX_PROPOSED);
    }

    #[test]
    fn full_messages_on_a_slow_link_are_no_trickle() {
        let mut schedule = lacking(300, &["Large"]);
        run(&mut schedule);
        assert_eq!(schedule.delivered, 300);
    }

    #[test]
    fn absent_source_is_asked_again_in_the_next_pass() {
        let mut schedule = lacking(1, &["Silent"]);
        run(&mut schedule);
        schedule.add_to_pass(need(0, &["Silent"]));
        assert!(schedule.next_request().is_none());
        schedule.add_new(need(1, &["Silent"]));
        schedule.add_new(need(2, &["Silent", "Honest"]));
        assert_eq!(run(&mut schedule)["Silent"], 1, "only as the last resort for a new record");
        schedule.begin_pass(MAX_DELAY);
        schedule.add_to_pass(need(0, &["Silent"]));
        assert!(schedule.next_request().is_some());
    }

    #[test]
    fn pass_waits_only_for_what_it_has_found() {
        let mut schedule = Schedule::new(MAX_DELAY);
        (0..5).for_each(|number| schedule.add_new(need(number, &["Honest"])));
        schedule.add_to_pass(need(3, &["Honest"]));
        assert_eq!(schedule.left_in_pass(), 1);
        assert_eq!(run(&mut schedule)["Honest"], 5);
    }
}
