/** Shows which open records would no longer fit a changed type. */

import { type api, visible, writeJson } from "minidlt/browser";
import { useState } from "preact/hooks";

import { counted, sentence } from "../formats/words.js";
import { useRecordType } from "../registry/record-types.js";
import { impactOf } from "../screens/record-types/impact.js";
import { useResource } from "../ui/load.js";
import { Notice } from "../ui/notice.js";
import { usePlaceholder } from "../ui/placeholders.js";
import { RecordLink } from "../ui/record-link.js";

export function TypeImpact({ of: set }: { readonly of: api.SetRecordType }) {
  const [now] = useRecordType(set.name, set.revision);
  if (now.state !== "ready") return null;
  return (
    <>
      {now.value.versions && (
        <Notice>
          Existing records keep their version of this type, and can still take its steps and be cancelled. New rules
          apply to them only if their parties agree to upgrade them.
        </Notice>
      )}
      <OpenRecords key={writeJson(set)} set={set} now={now.value} />
    </>
  );
}

interface OpenRecordsProps {
  readonly set: api.SetRecordType;
  readonly now: api.RecordType;
  readonly isNewVersion?: boolean;
}

export function OpenRecords({ set, now, isNewVersion = false }: OpenRecordsProps) {
  const [read, setRead] = useState(0);
  const [scan] = useResource((signal) => impactOf(set, now, isNewVersion, signal, setRead), [now, isNewVersion]);
  // Signing waits for the result. A signer who may not read the records can still sign.
  usePlaceholder(scan.state === "loading" ? "loading" : "ready");
  if (scan.state === "loading") return <p class="quiet loading">Checked {counted(read, "record")} …</p>;
  if (scan.state === "failed") return <Notice tone="warn">Open records were not checked: {scan.error.message}</Notice>;
  if (scan.value === null) return null;
  const { unfit, summary, examples, notes } = scan.value;
  return (
    <section
      class={`notice stack ${unfit > 0 ? "warn" : ""}`}
      aria-label={`Effect on open records of type ${set.name}`}
    >
      <p role="status">{[`record type ${set.name}: ${summary}`, ...notes].map(sentence).join(" ")}</p>
      {examples.map(({ name, holders, reason }, at) => (
        <p key={at}>
          <RecordLink to={{ type: set.name, name, holders: holders[0] ? holders : undefined }} />: {visible(reason)}
        </p>
      ))}
    </section>
  );
}
