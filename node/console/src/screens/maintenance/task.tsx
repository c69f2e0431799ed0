import type { ComponentChildren } from "preact";
import { useEffect, useId, useState } from "preact/hooks";

import { NodeProblem } from "../../ledger/requests.js";
import { Notice } from "../../ui/notice.js";
import { Question } from "../../ui/question.js";
import { Time } from "../../ui/time.js";
import { useWork } from "./work.js";

interface TaskProps<Result> {
  readonly title: string;
  /** What it causes. */
  readonly about: ComponentChildren;
  /** What stands on the button. */
  readonly button: string;
  /** What is asked once more before it is done. */
  readonly question?: { readonly title: string; readonly text: string } | undefined;
  /** It ends something. */
  readonly isDestructive?: boolean;
  readonly act: () => Promise<Result>;
  /** Says what came of it. */
  readonly outcome: (result: Result) => ComponentChildren;
  /** What the person gives with it. */
  readonly children?: ComponentChildren;
}

/** Something that an administrator has the node do. */
export function Task<Result>(given: TaskProps<Result>) {
  const { title, about, button, question, isDestructive = false, act, outcome, children } = given;
  const [work, begin] = useWork<Result>(title);
  const [isAsking, setAsking] = useState(false);
  const heading = useId();
  return (
    <section class="card" aria-labelledby={heading}>
      <h2 id={heading}>{title}</h2>
      <p class="quiet">{about}</p>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (work.state === "running") return;
          if (question) setAsking(true);
          else begin(act);
        }}
      >
        {children}
        {/* A disabled button would lose the focus. */}
        <button class={isDestructive ? "danger" : ""} aria-disabled={work.state === "running"}>
          {button}
        </button>
      </form>
      <div role="status">
        {work.state === "running" && <Progress since={work.since} />}
        {work.state === "done" && (
          <div class="notice answer">
            {outcome(work.result)}
            <p class="quiet small">
              <Time ms={work.at} short />
            </p>
          </div>
        )}
      </div>
      {work.state === "failed" && <Notice tone="bad">{reason(work.error)}</Notice>}
      {question && isAsking && (
        <Question
          {...question}
          {...{ button, isDestructive }}
          answer={(isYes) => {
            setAsking(false);
            if (isYes) begin(act);
          }}
        />
      )}
    </section>
  );
}

function reason(error: Error): string {
  if (error instanceof NodeProblem) return error.message;
  return "The connection was lost before the node responded. The task may still run: check the node’s log.";
}

function Progress({ since }: { readonly since: number }) {
  const [now, setNow] = useState(since);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return (
    <div class="stack">
      <progress aria-label="The node is working" />
      <p class="quiet">
        The node is working<span aria-hidden="true"> ({Math.round((now - since) / 1000)} s)</span>. You can open other
        pages in the meantime.
      </p>
    </div>
  );
}
