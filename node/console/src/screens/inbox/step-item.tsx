/** A record that waits for the person's step, as Home and the inbox list it. */

import { type api, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { stepPhrase } from "../../formats/steps.js";
import { enumerate } from "../../formats/words.js";
import { useInbox } from "../../ledger/inbox.js";
import { useKnownTypes } from "../../registry/record-types.js";
import { GapNotice } from "../../ui/gap-notice.js";
import { Mark, ResourceView } from "../../ui/notice.js";
import { RecordItem } from "../../ui/record-item.js";

export function StepItem({ of, children }: { readonly of: api.WaitingStep; readonly children?: ComponentChildren }) {
  const type = useKnownTypes().find(({ name }) => name === of.record.type);
  if (!type) return null;
  return (
    <RecordItem of={of.record} type={type}>
      <Mark tone="warn">
        to{" "}
        {visible(
          enumerate(
            of.next.map((state) => stepPhrase(state)),
            "or",
          ),
        )}
      </Mark>
      {children}
    </RecordItem>
  );
}

/** Says what the list of steps lacks. */
export function InboxLimits() {
  const { inbox, again } = useInbox();
  if (inbox.state === "loading") return null;
  return (
    <ResourceView of={inbox} again={again}>
      {({ gaps, more, steps, step_count }) => (
        <>
          <GapNotice of={gaps} subject="The list of steps" />
          {(more || (steps.length > 0 && steps.length < step_count)) && (
            <p class="quiet small">More records may be waiting. Filter a type’s table by its state to see them all.</p>
          )}
        </>
      )}
    </ResourceView>
  );
}
