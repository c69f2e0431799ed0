/** What was done last to records of the types that concern this person. */

import { type api, visible } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { changesOf, privateEditOf } from "../../formats/keys.js";
import { useRecordNews } from "../../ledger/record-news.js";
import { get } from "../../ledger/requests.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { changesText, typesOf, verbOf } from "../../operations/edit-titles.js";
import { useEditedRecords } from "../../operations/edited-records.js";
import { useTitle } from "../../operations/use-title.js";
import type { RecordType } from "../../registry/record-types.js";
import { useLiveResource } from "../../ui/load.js";
import { Mark, ResourceView } from "../../ui/notice.js";
import { recordHref } from "../../ui/record-link.js";
import { Time } from "../../ui/time.js";
import { Member } from "../../ui/values.js";
import { concerns } from "./duties.js";

/** Limit: how many are shown, and how many of the last transactions of each operation are looked at for them. */
const SHOWN = 8;
const LOOKED_AT = 20;
/** Each is asked for by itself, so that a flood of one kind hides no other. */
const OPERATIONS = ["revise", "private", "record"];
const NEWS_EVERY_MS = 5000;

export function Changes({ types }: { readonly types: readonly RecordType[] }) {
  const session = useSession();
  const { me } = session;
  const [found, again] = useLiveResource(newest, [], useRecordNews(NEWS_EVERY_MS));
  const own = new Set(types.filter((type) => concerns(type, me)).map(({ name }) => name));
  const isShown = ({ transaction: { operation, author }, result }: api.FoundTransaction) => {
    const { revise, record, private: secret } = operation;
    if (result.status === "failed") return false;
    if (secret) return secret.holders.includes(me.identity.organisation) && privateEditOf(secret)?.is !== "secret";
    if (record?.type === undefined && !revise) {
      return author.organisation === me.identity.organisation || !hasRole(session, "submitter");
    }
    return [record?.type ?? [], typesOf(revise)].flat().some((type) => own.has(type));
  };
  return (
    <section class="card" aria-label="Changed lately">
      <div class="head">
        <h2>Changed lately</h2>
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
                  <Change key={one.id} of={one} />
                ))}
              </ul>
            );
          return (
            <p class="quiet">
              New and changed records appear here.{" "}
              {hasRole(session, "submitter") && <a href={href("submit")}>Submit some</a>}
            </p>
          );
        }}
      </ResourceView>
    </section>
  );
}

function Change({ of: { id, transaction, created } }: { readonly of: api.FoundTransaction }) {
  const { operation, author } = transaction;
  const title = useTitle(operation);
  const [first, ...others] = useEditedRecords()(transaction, true);
  const deed = first && deedOf(operation);
  const more = others.length > 0 ? ` and ${others.length.toLocaleString()} more` : "";
  return (
    <li>
      <div>
        <a href={first && !more ? recordHref(first) : href("transaction", id)}>
          <bdi>{deed ? visible(`${first.title} ${first.key}${more}`) : title}</bdi>
        </a>{" "}
        <bdi>{deed}</bdi> {first?.holders && <Mark>private</Mark>}
        <p class="quiet small">
          <Time ms={created} short /> · <Member of={author} />
        </p>
      </div>
    </li>
  );
}

/** What an operation did to its records, if it did the same to all. */
function deedOf({ revise = [], private: secret }: api.SignedOperation): string | undefined {
  const [edit] = revise;
  if (edit && revise.some((other) => verbOf(other) !== verbOf(edit) || other.type !== edit.type)) return undefined;
  const verb = edit ? verbOf(edit).toLowerCase() : privateEditOf(secret)?.is;
  const words = verb === "create" ? "created" : verb === "cancel" ? "cancelled" : "amended";
  if (revise.length > 1) return `were ${words}`;
  const changes = edit && verb === "amend" && changesText(changesOf(edit.before, edit.content));
  return changes ? `was amended: ${changes}` : `was ${words}`;
}

async function newest(signal: AbortSignal): Promise<readonly api.FoundTransaction[]> {
  const pages = await Promise.all(
    OPERATIONS.map((operation) =>
      get<api.FoundTransactions>(`/v1/transactions?operation=${operation}&order=desc&limit=${LOOKED_AT}`, signal),
    ),
  );
  return pages
    .flatMap(({ transactions }) => transactions)
    .sort((one, other) => other.height - one.height || other.position - one.position);
}
