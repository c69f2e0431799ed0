import type { Kinds, Ledger, api } from "minidlt/browser";

import { nameOf } from "../formats/words.js";
import { useSession } from "../ledger/session.js";
import { useResource } from "../ui/load.js";
import { ResourceView } from "../ui/notice.js";
import { Table } from "../ui/table.js";
import { Time } from "../ui/time.js";
import { Member, TransactionLink } from "../ui/values.js";
import { partFor } from "./definitions.js";
import { titleOf } from "./titles.js";

/** Earlier changes are not shown. */
const SHOWN = 500;

/** Who changed an entry, the last change first. It is fetched again with each revision. */
export function History({ kind, name, revision = 0 }: HistoryProps) {
  const { ledger } = useSession();
  const [changes, again] = useResource(() => load(ledger, kind, name), [kind, name, revision]);
  return (
    <section class="card" aria-label="History">
      <h2>History</h2>
      <ResourceView of={changes} again={again}>
        {(changes) =>
          changes.length === 0 ? (
            <p class="quiet">Unchanged since the network was created.</p>
          ) : (
            <Table
              columns={["What", "Block", "Who", "Endorsed by", "When"]}
              rows={changes.map((change, at) =>
                rowOf(
                  change,
                  changes.slice(at + 1).find(({ operation }) => !operation.change?.accept_record_type),
                ),
              )}
            />
          )
        }
      </ResourceView>
    </section>
  );
}

interface HistoryProps {
  readonly kind: keyof Kinds;
  readonly name: string;
  readonly revision?: number | undefined;
}

function rowOf(change: api.HistoricChange, before?: api.HistoricChange) {
  const { height, id, author, endorsers, operation, created } = change;
  return {
    key: id,
    cells: [
      <>
        {titleOf(operation, { before: before?.operation.change?.set_record_type })}
        <div class="small">
          <TransactionLink id={id} />
        </div>
      </>,
      height,
      <Member of={author} />,
      endorsers.length === 0 ? (
        <span class="quiet">nobody</span>
      ) : (
        endorsers.map((endorser) => (
          <div key={nameOf(endorser)}>
            <Member of={endorser} />
          </div>
        ))
      ),
      <Time ms={created} />,
    ],
  };
}

async function load(ledger: Ledger, kind: keyof Kinds, name: string): Promise<readonly api.HistoricChange[]> {
  const changes: api.HistoricChange[] = [];
  for await (const change of ledger.history(kind, name)) {
    // Of several definitions, only this entry's belongs to its history.
    const part = partFor(change.operation.change ?? {}, kind, name);
    if (changes.push(part ? { ...change, operation: { change: part } } : change) > SHOWN) changes.shift();
  }
  return changes.reverse();
}
