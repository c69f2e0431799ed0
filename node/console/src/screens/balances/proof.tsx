/** The proof of a statement, for somebody who has no access to the ledger. */

import { type Control, type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { enumerate } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { useKnownTypes } from "../../registry/record-types.js";
import { StatementButton, StatementForm } from "../../statements/dialog.js";
import { Checkbox } from "../../ui/inputs.js";
import { FIGURES } from "./movements.js";
import type { Bounds } from "./period.js";

interface BalanceProofProps {
  readonly book: string;
  readonly entry: api.Book;
  readonly account: string;
  readonly asset: string;
  readonly bounds: Bounds;
  readonly control: Control | undefined;
}

export function BalanceProofButton({ book, entry, account, asset, bounds, control }: BalanceProofProps) {
  const { ledger } = useSession();
  const { since, until, valueDate } = bounds;
  const [hasMovements, setHasMovements] = useState(true);
  const [hasKeys, setHasKeys] = useState(true);

  // The lines of a public book always name their records.
  const types = useKnownTypes().filter(({ keyed }) => entry.keeper && keyed?.moves?.some((move) => move.book === book));
  // A name is disclosed of every record, so it must be no ordinary field of another type.
  const ordinary = types.flatMap(({ fields }) => fields.filter(({ isKey }) => !isKey).map(({ name }) => name));
  const keyFields = [...new Set(types.flatMap(({ keyed }) => keyed?.key ?? []))].filter(
    (name) => !ordinary.includes(name),
  );
  const offersKeys = hasMovements && keyFields.length > 0;

  const proven = {
    account,
    asset,
    valueDate,
    control,
    at: until,
    ...(hasMovements && { since: since ?? new Date(0) }),
    ...(offersKeys && hasKeys && { disclose: keyFields }),
  };
  const revealed = valueDate ? "later balances, and can reveal movements of other days" : "next and latest figures";
  return (
    <StatementButton label="Proof" title={`Proof of the closing ${FIGURES[control ?? "balance"].toLowerCase()}`}>
      <StatementForm
        name={[book, account || "outstanding", asset, valueDate, control].filter(Boolean).join("-")}
        fetch={({ onProgress, signal }) => ledger.balanceProof(book, { ...proven, onProgress, signal })}
      >
        <p>Anyone with the genesis file can verify it. It also reveals the account’s {revealed}.</p>
        <Checkbox label="Include all movements of the period" checked={hasMovements} set={setHasMovements} />
        {offersKeys && (
          <Checkbox
            label={`Name the record of each movement, by disclosing its ${visible(enumerate(keyFields))}`}
            checked={hasKeys}
            set={setHasKeys}
          />
        )}
      </StatementForm>
    </StatementButton>
  );
}
