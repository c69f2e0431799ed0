/** The proof that these are all records of a type that concern the person's organisation in a period. */

import { href } from "../browser/router.js";
import { fieldsOf } from "../formats/schema.js";
import { useSession } from "../ledger/session.js";
import { hasTally } from "../registry/record-type.js";
import { useRecordType } from "../registry/record-types.js";
import { DAY_INPUT, InputField } from "../ui/inputs.js";
import { Notice, ResourceView } from "../ui/notice.js";
import { StatementButton, StatementForm } from "./dialog.js";

const DAY_MS = 86_400_000;

export function PeriodStatement({ type }: { readonly type: string }) {
  return (
    <StatementButton title={`Statement of ${type}`}>
      <Period type={type} />
    </StatementButton>
  );
}

function Period({ type }: { readonly type: string }) {
  const { ledger, me } = useSession();
  const [entry, again] = useRecordType(type);
  if (entry.state !== "ready") {
    return <ResourceView of={entry} again={again} />;
  }
  const { value } = entry;
  if (!hasTally(value)) {
    return (
      <Notice>
        This type has no tally, so a statement cannot prove that its records are complete. You can{" "}
        <a href={href("record-types", type)}>change the type</a> and choose “Keep a tally”. Statements cover the records
        from then on.
      </Notice>
    );
  }
  return (
    <StatementForm
      name={type}
      fields={fieldsOf(value.schema).flatMap(({ path }) => (path.length === 1 ? path : []))}
      fetch={(options, given) => {
        const [first, last] = [Date.parse(given.get("first") as string), Date.parse(given.get("last") as string)];
        const period = {
          ...(first > 0 && { since: new Date(first) }),
          ...(last >= 0 && { until: new Date(last + DAY_MS) }),
        };
        return ledger.statement(type, { ...options, ...period });
      }}
    >
      <p>
        A statement is a file with all records of this type that involve {me.identity.organisation}, and proof that none
        is missing. Anyone with the genesis file can verify it.
      </p>
      <div class="row">
        <InputField label="First day, in UTC" name="first" {...DAY_INPUT} />
        <InputField label="Last day, in UTC" name="last" {...DAY_INPUT} />
      </div>
      <p class="quiet small">By default, the period runs from the start of the tally to the latest block.</p>
    </StatementForm>
  );
}
