/** What a change means for the records of its types, and for other types. The client core finds that out. */

import { type api, visible, writeJson } from "minidlt/browser";

import { omitted } from "../formats/json.js";
import { sentence } from "../formats/words.js";
import { useNodeStatus } from "../ledger/status.js";
import { changeOf } from "../registry/record-type.js";
import { type RecordType, useRecordTypes } from "../registry/record-types.js";
import { type Registry, useRegistry } from "../registry/registry.js";
import { Reader } from "../screens/submit/reader.js";
import { useResource } from "../ui/load.js";
import { Notice } from "../ui/notice.js";
import { usePlaceholder } from "../ui/placeholders.js";
import { partFor, partsOf } from "./definitions.js";
import { OpenRecords } from "./impact.js";

interface TypeReview {
  readonly is_new_version: boolean;
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
}

export function TypeReviews({ change }: { readonly change: api.Change }) {
  const [types] = useRecordTypes();
  const hasKey = partsOf(change).some(({ set_record_type }) => set_record_type?.keyed);
  if (!hasKey || types.state !== "ready") return null;
  return <Reviews key={writeJson(change)} change={change} types={types.value} />;
}

function Reviews({ change, types }: { readonly change: api.Change; readonly types: readonly RecordType[] }) {
  const registry = useRegistry();
  const rules = useNodeStatus().status.rules.version;
  const load = async () => {
    const current = { rules, ...currentDefinitions(change, types, registry) };
    return (await Reader.load()).ask({ review_types: { current, change } }) as Record<string, TypeReview>;
  };
  const [reviews] = useResource(load, [types, registry, rules]);
  // Signing waits for the result, and goes on without one.
  usePlaceholder(reviews.state === "loading" ? "loading" : "ready");
  if (reviews.state === "loading") return <p class="quiet loading">Checking the effect on records …</p>;
  if (reviews.state === "failed")
    return <Notice tone="warn">Open records were not checked: {reviews.error.message}</Notice>;
  return (
    <>
      {Object.entries(reviews.value).map(([name, review]) => (
        <Review key={name} {...{ name, review, change }} now={types.find((type) => type.name === name)} />
      ))}
    </>
  );
}

function currentDefinitions(change: api.Change, types: readonly RecordType[], { books, recordTypes }: Registry) {
  // Each schema is compiled, so those that cannot matter are left out.
  const relevant = types.filter(
    ({ name, keyed }) => keyed?.references ?? keyed?.private ?? partFor(change, "record-types", name),
  );
  return {
    types: Object.fromEntries(
      relevant.map((type) => [type.name, omitted(type, ["fields", "name", "title", "versions"])]),
    ),
    versions: Object.fromEntries(
      recordTypes.flatMap(({ name, versions }) => (versions ? [[name, versions.current]] : [])),
    ),
    keepers: Object.fromEntries(books.flatMap(({ name = "", keeper }) => (keeper ? [[name, keeper]] : []))),
  };
}

interface ReviewProps {
  readonly name: string;
  readonly review: TypeReview;
  readonly change: api.Change;
  readonly now: RecordType | undefined;
}

function Review({ name, review: { is_new_version, notes, warnings }, change, now }: ReviewProps) {
  const set = partFor(change, "record-types", name)?.set_record_type;
  const line = (text: string) => visible(sentence(`record type ${name}: ${text}`));
  return (
    <>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {line(warning)}
        </Notice>
      ))}
      {notes.map((note) => (
        <Notice key={note}>{line(note)}</Notice>
      ))}
      {now && <OpenRecords set={set ?? changeOf(name, now)} now={now} isNewVersion={is_new_version} />}
    </>
  );
}
