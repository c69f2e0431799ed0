/** The keyed records that a transaction or a proposal is about. */

import { type Identity, type api, visible } from "minidlt/browser";

import { keyOf, privateEditOf } from "../formats/keys.js";
import { useSession } from "../ledger/session.js";
import { type RecordType, useKnownTypes } from "../registry/record-types.js";
import { usePage } from "../ui/pager.js";
import { type RecordAddress, RecordLink } from "../ui/record-link.js";

/** Limit: how many are shown at once. */
const PAGE = 20;

interface Revising {
  readonly id: string;
  readonly author: Identity;
  readonly operation: Pick<api.SignedOperation, "revise" | "private"> | null;
  /** Of a private record. Only who has it knows its key. */
  readonly content?: unknown;
}

export interface EditedRecord extends RecordAddress {
  readonly key: string;
  /** That of its type. */
  readonly title: string;
}

/** Leaves out records that do not exist until it is committed. */
export function editedRecords(
  { id, author, operation, content }: Revising,
  isCommitted: boolean,
  types: readonly RecordType[],
  me: Pick<api.Caller, "identity">,
): readonly EditedRecord[] {
  const recordOf = (type: string, content: unknown, owner: string | undefined): readonly EditedRecord[] => {
    const { keyed, title = type } = types.find(({ name }) => name === type) ?? {};
    const key = keyOf(keyed?.key ?? [], content);
    if (key === undefined) return [];
    return [{ type, title, key, name: keyed?.common || owner === undefined ? key : `${key}@${owner}` }];
  };
  const { revise = [], private: secret } = operation ?? {};
  if (secret === undefined) {
    return revise
      .filter(({ replaces }) => isCommitted || replaces)
      .flatMap((edit) => recordOf(edit.type, edit.before ?? edit.content, edit.owner ?? author.organisation));
  }
  const { holders, type = "" } = secret;
  const isNew = privateEditOf(secret)?.is === "create";
  if (!holders.includes(me.identity.organisation) || (isNew && !isCommitted)) return [];
  const revisedBy = isCommitted && !isNew ? id : undefined;
  const records = recordOf(type, content, isNew ? author.organisation : undefined);
  return records.map((record) => ({ ...record, holders, revisedBy }));
}

export function useEditedRecords(): (of: Revising, isCommitted: boolean) => readonly EditedRecord[] {
  const { me } = useSession();
  const types = useKnownTypes();
  return (of, isCommitted) => editedRecords(of, isCommitted, types, me);
}

/** Leads to their pages. */
export function EditedRecords({ of, isCommitted }: { readonly of: Revising; readonly isCommitted: boolean }) {
  const records = useEditedRecords()(of, isCommitted);
  const [shown, pager] = usePage(records, PAGE);
  if (records.length === 0) return null;
  return (
    <nav class="stack" aria-label="Pages of records">
      <p>
        <span class="quiet">{records.length === 1 ? "The record as it is now:" : "The records as they are now:"}</span>
        {shown.map((record, at) => [
          at > 0 ? ", " : " ",
          <RecordLink to={record}>
            <bdi>{visible(shown[at - 1]?.type === record.type ? record.key : `${record.title} ${record.key}`)}</bdi>
          </RecordLink>,
        ])}
      </p>
      {pager}
    </nav>
  );
}
