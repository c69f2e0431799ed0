/** What a transaction does that is not on the ledger, read from its signed bytes. */

import { type Draft, type api, editsIn, privateRecordsIn } from "minidlt/browser";
import { Fragment } from "preact";

import { privateEditOf } from "../formats/keys.js";
import { listsOf } from "../formats/lists.js";
import { type PrivateRow, privateRowsOf, withContents } from "../formats/operation.js";
import { useSession } from "../ledger/session.js";
import { Attachments } from "../ui/attachments.js";
import { Notice } from "../ui/notice.js";
import { Time } from "../ui/time.js";
import { audienceOf } from "./audience.js";
import { Comparison } from "./comparison.js";
import { Edits } from "./edits.js";
import { DraftPayments } from "./payments.js";
import { PrivateChanges } from "./private-changes.js";
import { Records } from "./records.js";
import { titleOf } from "./titles.js";

interface DraftViewProps {
  readonly draft: Draft;
  /** Whether it needs no more signatures. */
  readonly isSettled?: boolean;
}

export function DraftView({ draft, isSettled = false }: DraftViewProps) {
  const { ledger } = useSession();
  const { operation, attachments } = draft;
  return (
    <>
      {(operation.record ?? editsIn(operation)[0]) && <p class="quiet">{audienceOf()}</p>}
      {!isSettled && <DraftPayments of={[draft]} />}
      {operation.batch?.edits && <Edits of={operation.batch.edits} />}
      {privateRecordsIn(operation).length > 0 ? (
        <PrivateRecords draft={draft} isSettled={isSettled} />
      ) : (
        <Comparison operation={operation} isComplete={isSettled} />
      )}
      {operation.batch ? (
        draft.contents.map(({ id, attachments }) => (
          <Attachments key={id} of={attachments} fetch={(name) => ledger.proposalAttachment(draft, name, id)} />
        ))
      ) : (
        <Attachments of={attachments} fetch={(name) => ledger.proposalAttachment(draft, name)} />
      )}
    </>
  );
}

/** In groups, so that no cancellation or new holder is hidden among other rows. */
function PrivateRecords({ draft, isSettled }: DraftViewProps) {
  const kindOf = ({ terms }: PrivateRow) => `${terms.type} ${privateEditOf(terms)?.is} ${audienceOf(terms)}`;
  const groups = listsOf(privateRowsOf(withContents(draft, draft.record)).map((row) => [kindOf(row), row] as const));
  return (
    <>
      {[...groups].map(([kind, rows]) => (
        <Fragment key={kind}>
          {(groups.size > 1 || draft.operation.batch?.edits) && (
            <h3>{titleOf({ batch: { private: rows.map(({ terms }) => terms) } })}</h3>
          )}
          <Holders of={rows[0]!.terms} />
          {Boolean(draft.record) && !isSettled && <PrivateChanges of={rows} />}
          {draft.record ? (
            <Records of={rows.map(({ content }) => content)} type={rows[0]!.terms.type} />
          ) : (
            <Notice>The proposal’s content is no longer available.</Notice>
          )}
        </Fragment>
      ))}
    </>
  );
}

export function Holders({ of: terms }: { readonly of: api.PrivateRecord | undefined }) {
  const until = terms?.until;
  return (
    <p class="quiet">
      {audienceOf(terms)}
      {until !== undefined && (
        <>
          {" "}
          They destroy it on <Time ms={until} />.
        </>
      )}
    </p>
  );
}
