import { type Transaction, type api, refusals } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { privateEditOf } from "../../formats/keys.js";
import type { PrivateRow } from "../../formats/operation.js";
import { useSession } from "../../ledger/session.js";
import { audienceOf } from "../../operations/audience.js";
import { PrivateAttachments } from "../../ui/attachments.js";
import { Fact } from "../../ui/fact.js";
import { BriefRecord } from "../../ui/field-value.js";
import { useResource } from "../../ui/load.js";
import { Notice } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/time.js";
import { TransactionLink } from "../../ui/values.js";
import { Custody } from "./custody.js";
import { Disclosure } from "./disclosure.js";
import { Fields } from "./fields.js";

/** Limit: how many records of a batch are listed at once. */
const PAGE = 20;

interface PrivateProps {
  readonly transaction: Transaction;
  readonly row: PrivateRow;
  readonly again: () => void;
}

interface Content {
  readonly record: object;
  readonly attachments: readonly api.Attachment[];
}

/** A private record as its holders see it, and beside it what all others see. */
export function PrivateRecord(given: PrivateProps) {
  const { transaction } = given;
  const secret = given.row.terms;
  // A secret has nothing to show, and the content of what failed is destroyed.
  const isRecord = privateEditOf(secret)?.is !== "secret" && transaction.result?.status !== "failed";
  return isRecord ? <Held {...given} /> : <Outside secret={secret} height={transaction.height} />;
}

function Held({ transaction, row, again }: PrivateProps) {
  const { ledger, me } = useSession();
  const { height, json } = transaction;
  const { terms: secret, private_id: id = transaction.id } = row;
  const [content] = useResource(async (): Promise<Content> => {
    if (row.content) return { record: row.content, attachments: row.attachments ?? [] };
    return ledger.private(id);
  }, [json]);
  const isHolder = secret.holders.includes(me.identity.organisation);
  const isDestroyed = content.state === "failed" && content.error instanceof refusals.NotFound;
  return (
    <>
      <div class="columns">
        <section class="card" aria-labelledby="contents">
          <h2 id="contents">Visible to holders only</h2>
          {content.state === "loading" && <p class="quiet loading">Loading …</p>}
          {content.state === "failed" && <Notice>{reasonOf(content.error)}</Notice>}
          {content.state === "ready" && (
            <>
              <Fields of={content.value.record} type={secret.type} />
              {content.value.attachments.length > 0 && <h2>Attachments</h2>}
              <PrivateAttachments id={id} of={content.value.attachments} />
            </>
          )}
        </section>
        <Outside secret={secret} height={height} />
      </div>
      {content.state === "ready" && height !== undefined && (
        <Disclosure
          id={id}
          fields={[...Object.keys(content.value.record), ...content.value.attachments.map(({ name }) => name)]}
        />
      )}
      {/* Also for holders who may not read it, or have lost it: they can still have it destroyed. */}
      {isHolder && height !== undefined && content.state !== "loading" && !isDestroyed && (
        <Custody id={id} row={row} again={again} />
      )}
    </>
  );
}

/** Why there is nothing to see: this organisation is no holder, or the record was destroyed. */
function reasonOf(error: Error): string {
  const text = error instanceof refusals.NotFound ? (error.problem.detail ?? error.message) : error.message;
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

function Outside({ secret, height }: { readonly secret: api.PrivateRecord; readonly height: number | undefined }) {
  const { holders, type, until, root } = secret;
  return (
    <section class="card" aria-labelledby="outside">
      <h2 id="outside">Visible to all members</h2>
      <dl>
        <Fact name="Holders">
          {holders.join(", ")}
          {height !== undefined && (
            <>
              {" "}
              ·{" "}
              <a href={href("ledger", "from", String(height), "operation", "custody")}>
                what was shared or destroyed since
              </a>
            </>
          )}
        </Fact>
        {(secret.readers ?? secret.joining ?? secret.leaving) && <Fact name="This revision">{audienceOf(secret)}</Fact>}
        <Fact name="Kept until">{until === undefined ? "its holders destroy it" : <Time ms={until} />}</Fact>
        <Fact name="Type">{type ?? "none"}</Fact>
        <dt>Hash</dt>
        <dd class="mono">{root}</dd>
      </dl>
      <p class="quiet small">
        Members also see who submitted it and when. The hash does not reveal its fields, attachments or size.
      </p>
    </section>
  );
}

/** Links to each private record of a batch, where it can be proven, shared and destroyed. */
export function BatchRows({ of }: { readonly of: readonly PrivateRow[] }) {
  const [shown, pager] = usePage(of, PAGE);
  const rows = shown.map(({ private_id: id = "", terms, content }) => ({
    key: id,
    cells: [
      <TransactionLink id={id} />,
      `${privateEditOf(terms)?.is} ${terms.type}`,
      <BriefRecord type={terms.type} value={content} />,
      audienceOf(terms),
    ],
  }));
  return (
    <section class="card" aria-label="Private records">
      <h2>Private records</h2>
      <Table columns={["Private id", "Action", "Content", "Visibility"]} rows={rows} />
      {pager}
    </section>
  );
}
