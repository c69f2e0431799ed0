/** Proposals, one a row, as the node lists them. Nothing is signed by this alone. */

import { type api, visible, writeJson } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { amountText, isAmount } from "../../formats/amounts.js";
import { clipped, isObject } from "../../formats/json.js";
import { type RecordField, isLines, membersIn } from "../../formats/record-fields.js";
import { plain } from "../../operations/edit-titles.js";
import { titleOf } from "../../operations/titles.js";
import { useKeys } from "../../registry/keys.js";
import { useTypeFields } from "../../registry/record-types.js";
import { Mark } from "../../ui/notice.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/time.js";
import { Member } from "../../ui/values.js";
import { ProposalTitle } from "./proposal-title.js";
import { State } from "./state.js";

/** Limit: most characters of a record, or of a reason, in a row. */
const EXCERPT = 140;

export interface Selection {
  readonly selected: ReadonlySet<string>;
  readonly select: (ids: ReadonlySet<string>) => void;
}

interface TableProps {
  readonly proposals: readonly api.WaitingProposal[];
  readonly isEnded: boolean;
  readonly selection: Selection | undefined;
}

export function ProposalTable({ proposals, isEnded, selection }: TableProps) {
  const keys = useKeys();
  const fieldsOf = useTypeFields();
  const rows = proposals.map((proposal) => {
    const { id, operation, author, expires, ended, replaces, refusal, complete, waits_for } = proposal;
    const title = operation ? titleOf(operation, { keys }) : "A large proposal";
    const excerpt = excerptOf(proposal, fieldsOf);
    const reason = ended?.reason ?? refusal?.detail ?? (complete ? "" : waits_for);
    const cells = [
      <div class="entry" data-id={id}>
        {selection && <Tick id={id} label={`${title} ${excerpt}`} {...selection} />}
        <div>
          <a href={href("inbox", id)}>
            <ProposalTitle of={proposal} />
          </a>{" "}
          {replaces && <Mark>correction</Mark>}
          <p class="quiet small">
            <bdi>{excerpt}</bdi>
          </p>
        </div>
      </div>,
      <Member of={author} />,
      <>
        {(ended ?? refusal ?? complete) && <State of={proposal} />} <bdi>{visible(clipped(reason, EXCERPT))}</bdi>
      </>,
      <Time ms={ended?.time ?? expires} short />,
    ];
    return { key: id, cells };
  });
  const columns = ["Proposal", "From", ...(isEnded ? ["Outcome", "Ended"] : ["Waits for", "Until"])];
  return (
    <div class="proposals">
      <Table columns={columns} rows={rows} />
    </div>
  );
}

function Tick({ id, label, selected, select }: Selection & { readonly id: string; readonly label: string }) {
  const toggle = () => {
    const next = new Set(selected);
    if (!next.delete(id)) next.add(id);
    select(next);
  };
  return <input type="checkbox" aria-label={label} checked={selected.has(id)} onChange={toggle} />;
}

/** The beginning of its first record, such as `lot 7, to "Retailer"`. The title of an amendment says enough. */
function excerptOf(
  { operation, content, contents }: api.WaitingProposal,
  fieldsOf: ReturnType<typeof useTypeFields>,
): string {
  const created = operation?.revise?.find(({ replaces }) => !replaces);
  const record: unknown = (content ?? contents?.[0])?.record ?? operation?.record?.contents[0] ?? created?.content;
  if (record === undefined) return "";
  if (!isObject(record)) return visible(clipped(writeJson(record), EXCERPT));
  const type = (operation?.batch?.private[0] ?? operation?.private ?? operation?.record ?? created)?.type;
  const rank = (field?: RecordField) => (field?.isKey ? 0 : isAmount(field) ? 1 : isLines(field) ? 3 : 2);
  const fields = membersIn(record, fieldsOf(type))
    .sort((one, other) => rank(one.field) - rank(other.field))
    .map((one) => `${plain(one.name)} ${amountText({ ...one, within: [record] }) ?? writeJson(one.value)}`);
  return visible(clipped(fields.join(", "), EXCERPT));
}
