//! Runs the check of a whole chain for a command: shows its progress, and lets it end in order at a
//! signal.

use std::{
    cell::RefCell, error::Error, ops::ControlFlow, panic, sync::OnceLock, thread, time::Instant,
};

use minidlt_actors::{
    fatal,
    store::verify::{Options, Progress, ScratchSpace, Stage},
};
use minidlt_client::{Progress as _, block_on};
use minidlt_networks::interrupt::Interrupts;
use tokio::sync::oneshot;

use crate::{
    failure::Failure,
    progress::{Meter, time_left},
    say,
};

/// The first signal has the work save its checkpoint, or remove its temporary files. A second one
/// ends the process.
pub fn run<T: Send, E: Error + Send + 'static>(
    scratch: ScratchSpace,
    work: impl FnOnce(&Options<'_>) -> Result<T, E> + Send,
    failure: impl FnOnce(E) -> Failure,
) -> Result<T, Failure> {
    let signal = &OnceLock::new();
    let (working, mut ended) = oneshot::channel::<()>();
    let work = move || {
        let _working = working;
        let shown = RefCell::new(None);
        let progress = &|progress| {
            show(&mut shown.borrow_mut(), progress);
            if signal.get().is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        work(&Options { scratch, progress, ..Options::default() })
    };
    let done = thread::scope(|scope| {
        block_on(async {
            let mut interrupts = Interrupts::listen()?;
            let work = scope.spawn(work);
            while let Err(heard) = interrupts.until_interrupted(&mut ended).await {
                if signal.set(heard).is_err() {
                    fatal::exit(heard.exit_code());
                }
            }
            Ok::<_, Failure>(work.join().unwrap_or_else(|payload| panic::resume_unwind(payload)))
        })
    })?;
    done.map_err(|error| match signal.get() {
        Some(signal) => Failure::interrupted(*signal, error),
        None => failure(error),
    })
}

/// The meter of a stage, and the time and the share at which it began.
struct StageMeter {
    stage: Stage,
    meter: Meter,
    began: (Instant, f64),
}

impl Drop for StageMeter {
    fn drop(&mut self) {
        self.meter.finish();
    }
}

fn show(shown: &mut Option<StageMeter>, progress: Progress) {
    let (stage, done, total, share) = match progress {
        Progress::At { stage, done, total, share } => (stage, done, total, share),
        Progress::Resumed(height) => {
            *shown = None;
            return say::note(format_args!(
                "resuming after block {height}, the last one verified by an earlier run"
            ));
        }
    };
    let (unit, what, shift) = match stage {
        Stage::Copy => ("MiB", "copied", 20),
        Stage::Blocks => ("blocks", "checked", 0),
        Stage::Table(name) => ("rows", name, 0),
        Stage::Search => ("blocks", "checked again, to find a wrong row", 0),
    };
    // By transactions alone, a few with thousands of records each would promise days.
    let share = if stage == Stage::Blocks {
        share.midpoint(done as f64 / total.max(1) as f64)
    } else {
        share
    };
    drop(shown.take_if(|shown| shown.stage != stage));
    let begin = || StageMeter { stage, meter: Meter::new(unit), began: (Instant::now(), share) };
    let StageMeter { meter, began: (since, from), .. } = shown.get_or_insert_with(begin);
    let left = time_left(since.elapsed(), *from, share)
        .map(|left| format!(", {left} left"))
        .unwrap_or_default();
    meter.update(done >> shift, total >> shift, &format!("{what}{left}"));
}
