/** The keyed records that a transaction or a proposal is about. */

import { type Identity, editsIn, visible } from "minidlt/browser";

import { keyOf, privateEditOf } from "../formats/keys.js";
import { type ShownTransaction, firstHolders, holdersBefore, privateRowsOf } from "../formats/operation.js";
import { type RecordType, useKnownTypes } from "../registry/record-types.js";
import { usePage } from "../ui/pager.js";
import { type RecordAddress, RecordLink } from "../ui/record-link.js";

/** Limit: how many are shown at once. */
const PAGE = 20;

interface Revising extends ShownTransaction {
  readonly author: Identity;
}

export interface EditedRecord extends RecordAddress {
  readonly key: string;
  /** That of its type. */
  readonly title: string;
  /** Of a private record. */
  readonly tag?: string | undefined;
  /** The revision that the edit makes, and its content. */
  readonly revision: number;
  readonly content: unknown;
}

/** Leaves out records that do not exist until it is committed. */
function editedRecords(of: Revising, isCommitted: boolean, types: readonly RecordType[]): readonly EditedRecord[] {
  const recordOf = (type: string, content: unknown, owner: string | undefined) => {
    const { keyed, title = type } = types.find(({ name }) => name === type) ?? {};
    const key = keyOf(keyed?.key ?? [], content);
    if (key === undefined) return [];
    return [{ type, title, key, name: keyed?.common || owner === undefined ? key : `${key}@${owner}` }];
  };
  const own = of.author.organisation;
  const edits = editsIn(of.operation).filter(({ replaces }) => isCommitted || replaces);
  return [
    ...edits.flatMap(({ type, before, content, owner = own, replaces = 0 }) =>
      recordOf(type, before ?? content, owner).map((one) => ({
        ...one,
        revision: replaces + 1,
        content: content ?? before,
      })),
    ),
    ...privateRowsOf(of).flatMap(({ terms, content, owner }) => {
      const { is, tag, revision = 1 } = privateEditOf(terms) ?? {};
      if (is === "create" && !isCommitted) return [];
      const holders = isCommitted ? firstHolders(terms) : holdersBefore(terms);
      return recordOf(terms.type ?? "", content, is === "create" ? own : owner).map((one) => ({
        ...one,
        holders,
        tag,
        revision,
        content,
      }));
    }),
  ];
}

export function useEditedRecords(): (of: Revising, isCommitted: boolean) => readonly EditedRecord[] {
  const types = useKnownTypes();
  return (of, isCommitted) => editedRecords(of, isCommitted, types);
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
