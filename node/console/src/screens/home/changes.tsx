/** What was done last to records of the types that concern this person. */

import { type api, editsIn, privateRecordsIn, visible } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { changesOf, privateEditOf } from "../../formats/keys.js";
import { counted } from "../../formats/words.js";
import { useRecordUpdates } from "../../ledger/record-updates.js";
import { get } from "../../ledger/requests.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { typesOf, verbOf } from "../../operations/edit-titles.js";
import { type EditedRecord, useEditedRecords } from "../../operations/edited-records.js";
import { mainAmountText, mainFieldsOf, recordName, senderOf } from "../../registry/main-fields.js";
import type { RecordType } from "../../registry/record-types.js";
import { useLiveResource } from "../../ui/load.js";
import { Mark, ResourceView } from "../../ui/notice.js";
import { RecordLink } from "../../ui/record-link.js";
import { Time } from "../../ui/time.js";
import { Member } from "../../ui/values.js";
import { ChangeList } from "../submit/changes.js";
import { concerns } from "./concerns.js";
import { useDeed } from "./deed.js";

/** Limit: how many are shown, and how many of the last transactions of each operation are looked at for them. */
const SHOWN = 8;
const LOOKED_AT = 20;
/** Each is asked for by itself, so that a flood of one kind hides no other. */
const OPERATIONS = ["revise", "private", "record"];
const REFRESH_MS = 5000;
/** Limit: most records, and most changes of one, that an item names. */
const NAMED = 3;

export function Changes({ types }: { readonly types: readonly RecordType[] }) {
  const session = useSession();
  const { me } = session;
  const [found, again] = useLiveResource(newest, [], useRecordUpdates(REFRESH_MS));
  const own = new Set(types.filter((type) => concerns(type, me)).map(({ name }) => name));
  const isShown = ({ transaction: { operation, author }, result }: api.FoundTransaction) => {
    const [revise, secrets, { record }] = [editsIn(operation), privateRecordsIn(operation), operation];
    if (result.status === "failed" || privateEditOf(operation.private)?.is === "secret") return false;
    if (secrets.some(({ holders, readers = [] }) => [...holders, ...readers].includes(me.identity.organisation)))
      return true;
    if (record && record.type === undefined) {
      return author.organisation === me.identity.organisation || !hasRole(session, "submitter");
    }
    return [record?.type ?? [], typesOf(revise)].flat().some((type) => own.has(type));
  };
  return (
    <section class="card" aria-label="Recent changes">
      <div class="head">
        <h2>Recent changes</h2>
        <a class="small" href={href("ledger")}>
          See the whole ledger
        </a>
      </div>
      <ResourceView of={found} again={again}>
        {(all) => {
          const shown = all.filter(isShown).slice(0, SHOWN);
          if (shown.length > 0)
            return (
              <ul class="items">
                {shown.map((one) => (
                  <Change key={one.id} of={one} types={types} />
                ))}
              </ul>
            );
          return (
            <p class="quiet">
              New and changed records appear here.{" "}
              {hasRole(session, "submitter") && <a href={href("submit")}>Submit records</a>}
            </p>
          );
        }}
      </ResourceView>
    </section>
  );
}

function Change({ of, types }: { readonly of: api.FoundTransaction; readonly types: readonly RecordType[] }) {
  const { operation, author } = of.transaction;
  const [revise, secrets, { record }] = [editsIn(operation), privateRecordsIn(operation), operation];
  const records = useEditedRecords()(of.transaction, true);
  const [first] = records;
  const type = types.find(({ name }) => name === (first ?? record ?? secrets[0])?.type);
  const count = record?.contents.length ?? revise.length + secrets.length;
  const [edit] = revise;
  const changes = count === 1 && edit && verbOf(edit) === "Amend" ? changesOf(edit.before, edit.content) : [];
  const named = records.slice(0, records.length > NAMED ? 1 : NAMED);
  const more = count - named.length;
  const deed = useDeed(operation, records);
  const figure = count === 1 && first && type && mainAmountText(type, first.content);
  const nameOf = ({ type, title, key, content }: EditedRecord, at: number) => {
    const described = types.find(({ name }) => name === type) ?? { fields: [] };
    const isSenderInKey = mainFieldsOf(described).parties.some(({ isKey }) => isKey);
    const sender = isSenderInKey ? senderOf(described, content) : undefined;
    const own = recordName(described, key, content, { hasParties: true });
    const name = sender ? `${own} from ${sender}` : own;
    return visible(named[at - 1]?.type === type ? name : `${title} ${name}`);
  };
  return (
    <li>
      <div>
        <p>
          {named.map((one, at) => [
            at > 0 && (at === count - 1 ? " and " : ", "),
            <RecordLink to={one}>
              <bdi>{nameOf(one, at)}</bdi>
            </RecordLink>,
          ])}
          {first && more > 0 && " and "}
          {more > 0 && (
            <a href={href("transaction", of.id)}>
              {first ? `${more.toLocaleString()} more` : counted(count, "record")}
              {!first && type && <bdi> of {visible(type.title)}</bdi>}
            </a>
          )}{" "}
          {count === 1 ? "was" : "were"} {visible(deed)}{" "}
          {secrets.length > 0 && <Mark>{edit ? "partly private" : "private"}</Mark>}
        </p>
        {changes.length > 0 && changes.length <= NAMED && (
          <div class="small">
            <ChangeList of={changes} fields={type?.fields ?? []} content={edit?.content} isBrief />
          </div>
        )}
        <p class="quiet small">
          <Time ms={of.created} short /> · <Member of={author} />
        </p>
      </div>
      {figure && <bdi class="figure">{visible(figure)}</bdi>}
    </li>
  );
}

async function newest(signal: AbortSignal): Promise<readonly api.FoundTransaction[]> {
  const pages = await Promise.all(
    OPERATIONS.map((operation) =>
      get<api.FoundTransactions>(`/v1/transactions?operation=${operation}&order=desc&limit=${LOOKED_AT}`, signal),
    ),
  );
  // A batch can be in two of the pages.
  return pages
    .flatMap(({ transactions }) => transactions)
    .filter(({ id }, at, all) => all.findIndex((one) => one.id === id) === at)
    .sort((one, other) => other.height - one.height || other.position - one.position);
}
