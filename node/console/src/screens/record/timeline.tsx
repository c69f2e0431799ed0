/** The revisions of a record, the last one first: who signed each, and what it changed. */

import { type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { differencesOf } from "../../formats/differences.js";
import { textOf } from "../../formats/json.js";
import { stepOutcome } from "../../formats/steps.js";
import { capitalised, enumerate } from "../../formats/words.js";
import { audienceOf } from "../../operations/audience.js";
import type { RecordType } from "../../registry/record-types.js";
import { memberOf, useRegistry } from "../../registry/registry.js";
import { FieldValue } from "../../ui/field-value.js";
import { LineTable, fitsLineTable } from "../../ui/line-table.js";
import { useResource } from "../../ui/load.js";
import { ResourceView } from "../../ui/notice.js";
import { Pager } from "../../ui/pager.js";
import { Time } from "../../ui/time.js";
import { Member } from "../../ui/values.js";
import { type AddressedRecord, revisionsOf } from "./reading.js";

/** Limit: how many are shown at once. */
const PAGE = 10;

interface TimelineProps {
  readonly record: AddressedRecord;
  readonly type: RecordType;
}

export function Timeline({ record, type }: TimelineProps) {
  const [skipped, skip] = useState(0);
  const last = record.revision - skipped;
  const [revisions, again] = useResource(
    (signal) => revisionsOf(record.address, Math.max(1, last - PAGE + 1), last, signal),
    [last],
  );
  return (
    <section class="card" aria-label="History">
      <h2>History</h2>
      <ResourceView of={revisions} again={again}>
        {(revisions) => (
          <ol class="timeline">
            {revisions.toReversed().map((one) => (
              <Revision key={one.revision} of={one} record={record} type={type} />
            ))}
            {revisions.length < Math.min(PAGE, last) && (
              <li class="quiet">Your organisation did not get the other revisions, or has written them off.</li>
            )}
          </ol>
        )}
      </ResourceView>
      <Pager count={record.revision} size={PAGE} first={skipped} show={skip} />
    </section>
  );
}

function Revision({ of, record, type }: TimelineProps & { readonly of: api.HistoricRecord }) {
  const { nodes } = useRegistry();
  const {
    revision,
    private_id: transaction = of.transaction,
    author,
    endorsers,
    created,
    cancelled,
    changes,
    documents = [],
    links,
  } = of;
  const step = changes.find(({ field }) => field === type.keyed?.states?.field);
  const change = step ? capitalised(stepOutcome(textOf(step.to))) : "Amended";
  const deed = cancelled ? "Cancelled" : revision === 1 ? "Created" : change;
  const version = type.versions?.current ? ` under version ${of.consent?.terms ?? 0}` : "";
  const added = documents.filter((one) => one.transaction === transaction).map(({ name }) => name);
  // Nodes do not know them of a block from before a recovery.
  const signers = [author, ...(endorsers ?? [])];
  const people = signers.filter((who) => !memberOf(nodes, who));
  const peers = [...new Set(signers.filter((who) => memberOf(nodes, who)).map((who) => who.organisation))];
  return (
    <li>
      <div class="head">
        <strong>{visible(deed + version)}</strong>
        <span class="quiet small">
          <Time ms={created} short />
        </span>
      </div>
      {differencesOf(changes, type.fields, of.content).map(({ title, ...sides }) => {
        const before = { ...sides.before, links: record.links, holders: record.holders };
        const after = { ...sides.after, links, holders: record.holders };
        return (
          <div key={title} class="change">
            <bdi class="quiet">{visible(title)}</bdi>
            {fitsLineTable(sides) ? (
              <LineTable before={before} after={after} Value={FieldValue} />
            ) : (
              <>
                <div class="quiet">
                  <FieldValue {...before} />
                </div>
                →
                <div>
                  <FieldValue {...after} />
                </div>
              </>
            )}
          </div>
        );
      })}
      {audienceOf(of) !== audienceOf(record) && <p class="quiet small">{audienceOf(of)}</p>}
      {added.length > 0 && <p>Added {visible(enumerate(added))}</p>}
      <p class="quiet small">
        <a href={href("transaction", transaction)}>Revision {revision}</a>, signed by{" "}
        {people.map((who, at) => [at > 0 && (at === people.length - 1 ? " and " : ", "), <Member of={who} />])}
        {peers.length > 0 && `, endorsed by the nodes of ${enumerate(peers)}`}
      </p>
    </li>
  );
}
