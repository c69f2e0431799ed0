/** What the person is told of a submission that ended with its page, and how it goes on. */

import { counted } from "../../formats/words.js";
import type { Log } from "../../journal/log.js";
import { Action } from "../../ui/action.js";
import { Time } from "../../ui/time.js";

interface InterruptionProps {
  readonly log: Log;
  /** Waits for what may be on the ledger. */
  readonly resume: () => Promise<void>;
}

/** Stands in the place of all else while nobody knows what is on the ledger. */
export function Interruption({ log, resume }: InterruptionProps) {
  const { sent, committed, missing } = log.counts;
  return (
    <section class="card" aria-label="Interrupted">
      <h2>The page was closed before the submission finished</h2>
      <p>
        Submission of {nameOf(log)}, started at <Time ms={log.of.time} />:
      </p>
      <ul>
        {committed > 0 && <li>{counted(committed, "record")} on the ledger</li>}
        <li>{counted(sent, "record")} signed and possibly on the ledger</li>
        {missing > 0 && <li>{counted(missing, "record")} not sent. You can submit them afterwards.</li>}
      </ul>
      <p>Finishing resends the signed transactions. This creates no duplicates and does not need your key.</p>
      <div class="row">
        <Action run={resume} class="main">
          Finish the submission
        </Action>
      </div>
    </section>
  );
}

/** Says what is still to be submitted, when the fate of all that was sent is known. */
export function MissingRecords({ log }: { readonly log: Log }) {
  const { committed, missing } = log.counts;
  return (
    <div class="notice warn stack" role="status">
      <span>
        The submission is incomplete. {counted(missing, "record")} of {nameOf(log)} {missing === 1 ? "is" : "are"} not
        on the ledger. To continue, {log.of.file === undefined ? "enter them" : "drop the file"} again.
        {committed > 0 && ` What is already on the ledger will be skipped: ${counted(committed, "record")}.`}
      </span>
      <div>
        <Action run={() => log.forget()}>Do not submit the rest</Action>
      </div>
    </div>
  );
}

function nameOf({ of: { file, total } }: Log): string {
  return file ?? counted(total, "record");
}
