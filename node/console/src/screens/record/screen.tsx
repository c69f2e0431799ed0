/** The page of a keyed record: `#/record/TYPE/NAME`, and behind that the holders of a private one. */

import { refusals, visible } from "minidlt/browser";
import { useEffect } from "preact/hooks";

import { type ScreenProps, href } from "../../browser/router.js";
import { useRecordUpdates } from "../../ledger/record-updates.js";
import { useSession } from "../../ledger/session.js";
import { audienceOf } from "../../operations/audience.js";
import { recordTitle } from "../../registry/main-fields.js";
import { type RecordType, useRecordTypes } from "../../registry/record-types.js";
import { WithRegistry } from "../../registry/registry.js";
import { WithVersion, earlierVersionOf } from "../../registry/type-versions.js";
import { PrivateElsewhere } from "../../signing/foreign-node.js";
import { Members } from "../../ui/field-value.js";
import { useLiveResource } from "../../ui/load.js";
import { Mark, Notice, ResourceView } from "../../ui/notice.js";
import { StateMark } from "../../ui/record-item.js";
import { type RecordAddress, RecordLink } from "../../ui/record-link.js";
import { Actions } from "./actions.js";
import { Documents } from "./documents.js";
import { Figures } from "./figures.js";
import { FinalActions } from "./final-actions.js";
import { Links } from "./links.js";
import { Proposals } from "./proposals.js";
import { type AddressedRecord, recordAt } from "./reading.js";
import "./screen.css";
import { Timeline } from "./timeline.js";
import { useEditing } from "./use-editing.js";

const REFRESH_MS = 1000;

export function RecordScreen({ path }: ScreenProps) {
  const [type = "", name = "", holders] = path;
  const [types, again] = useRecordTypes();
  const { isAtHome } = useSession().keys;
  const found = types.state === "ready" ? types.value.find((one) => one.name === type) : undefined;
  if (!isAtHome && (holders ?? found?.keyed?.private)) return <PrivateElsewhere />;
  if (found?.keyed && name !== "") {
    const address = { type, name, holders: holders ? holders.split(",") : undefined };
    return <Lookup key={path.join("/")} type={found} address={address} />;
  }
  return (
    <>
      <h1>Record</h1>
      <ResourceView of={types} again={again}>
        {() => (
          <Notice tone="warn">
            This address does not identify a record. Choose a type in the menu, or search for the key.
          </Notice>
        )}
      </ResourceView>
    </>
  );
}

function Lookup({ type, address }: { readonly type: RecordType; readonly address: RecordAddress }) {
  const { ledger } = useSession();
  const [record, again] = useLiveResource(() => recordAt(ledger, address), [], useRecordUpdates(REFRESH_MS));
  const title =
    record.state === "ready"
      ? recordTitle(type, record.value.key, record.value.content)
      : visible(`${type.title} ${address.name}`);
  useEffect(() => void (document.title = `${title} · minidlt`), [title]);
  if (record.state === "ready") {
    return (
      <WithVersion of={record.value} type={type}>
        {(type) => <Details record={record.value} type={type} title={title} again={again} />}
      </WithVersion>
    );
  }
  const error = record.state === "failed" ? record.error : undefined;
  return (
    <>
      <h1 class="lines">{title}</h1>
      {error instanceof refusals.NotFound || error instanceof refusals.AmbiguousKey ? (
        <Notice tone="warn">
          Could not load the record: <bdi>{visible(error.problem.detail ?? error.message)}</bdi>.{" "}
          <a href={href("search", address.name.replace(/@[^@]*$/, ""))}>Search for this key</a>
        </Notice>
      ) : (
        <ResourceView of={record} again={again} />
      )}
    </>
  );
}

interface DetailsProps {
  readonly record: AddressedRecord;
  readonly type: RecordType;
  readonly title: string;
  readonly again: () => void;
}

function Details({ record, type, title, again }: DetailsProps) {
  const own = useSession().me.identity.organisation;
  const {
    key,
    owner,
    holders,
    readers = [],
    superseded_by,
    cancelled,
    content,
    links,
    other_owners: others = [],
  } = record;
  const editing = useEditing(record, type, again);
  const earlier = earlierVersionOf(record, type);
  const current = type.versions?.current ?? 0;
  return (
    <>
      <header class="record-head">
        <div>
          <div class="row">
            <h1 class="lines">{title}</h1>
            <StateMark of={record} type={type} />
            {holders && <Mark>private</Mark>}
          </div>
          <Figures content={content} type={type} />
          <p class="quiet">
            Created by {owner}. {audienceOf(record)}
            {current > 0 && ` Version ${earlier ?? current} of its type applies.`}
          </p>
        </div>
        <Actions record={record} type={type} title={title} editing={editing} />
      </header>
      {cancelled && (
        <Notice tone="warn">This record was permanently cancelled. Its last content is shown below.</Notice>
      )}
      {holders && (superseded_by !== undefined || ![...holders, ...readers].includes(own)) && (
        <Notice tone="warn">
          {own} has revision {record.revision}, and does not get later ones.
          {superseded_by && ` It is superseded by revision ${superseded_by}.`}
        </Notice>
      )}
      {earlier !== undefined && !cancelled && (
        <Notice>
          This record keeps the steps and payments of version {earlier}; new records get version {current}. Its parties
          can agree to upgrade it with <code>minidlt record upgrade {type.name}</code>.
        </Notice>
      )}
      {others.length > 0 && (
        <Notice>
          Other organisations also have a record with this key:{" "}
          {others.map((other, at) => [
            at > 0 && ", ",
            <RecordLink to={{ type: type.name, name: `${key}@${other}`, holders }}>{other}</RecordLink>,
          ])}
          .
        </Notice>
      )}
      <Proposals record={record} />
      <WithRegistry>
        <div class="columns wide">
          <section class="card" aria-label="Fields">
            <h2>Fields</h2>
            <Members of={type.fields} value={content} links={links} holders={holders} />
            <Documents record={record} />
          </section>
          <Timeline record={record} type={type} />
        </div>
        <Links record={record} />
      </WithRegistry>
      <FinalActions record={record} editing={editing} />
    </>
  );
}
