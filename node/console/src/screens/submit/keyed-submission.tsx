/** Asks the person about records with a key, and sends them on their way. */

import { counted, enumerate } from "../../formats/words.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import { editsTitle } from "../../operations/edit-titles.js";
import { Edits } from "../../operations/edits.js";
import { Records } from "../../operations/records.js";
import type { RecordType } from "../../registry/record-types.js";
import { useConsent } from "../../signing/provider.js";
import { Load } from "./load.js";
import { type Plan, PlanView } from "./plan.js";
import { fieldsOf } from "./row.js";
import { type Sheet, type Verdict, editOf } from "./sheet.js";
import { attachedInWords } from "./terms.js";

export const NO_SET_TIME = "Records with a key cannot have a retention period.";
const SECRET = " If this is their first record of this type, you also create the secret that hides the keys.";

/** The function gives nothing if the person does not sign. */
export function useKeyedSubmission(): (what: PreviewProps, passedOver?: number) => Promise<Load | undefined> {
  const { ledger } = useSession();
  const consent = useConsent();
  return async (what, passedOver = 0) => {
    const { sheet, type, agreed, plan, terms } = what;
    if (plan.problem !== undefined) throw new Error(plan.problem);
    const edits = agreed.map((verdict) => editOf(sheet, verdict));
    const title = editsTitle(edits, new Map([[type.name, type.keyed?.key ?? []]]));
    if (!(await consent({ title, action: "Sign and submit", preview: <Preview {...what} /> }))) return undefined;
    return new Load(ledger, sheet, agreed, passedOver, plan.options, terms.attachments);
  };
}

interface PreviewProps {
  readonly sheet: Sheet;
  readonly type: RecordType;
  /** Rows that are new or changed. */
  readonly agreed: readonly Verdict[];
  readonly plan: Plan;
  readonly terms: Terms;
}

/** What is signed, and what will happen then. */
function Preview({ sheet, type, agreed, plan, terms }: PreviewProps) {
  const [created, changed] = [agreed.filter(({ current }) => !current), agreed.filter(({ current }) => current)];
  const own = useSession().me.identity.organisation;
  const holders = sheet.privateTo && enumerate([...new Set([own, ...sheet.privateTo])]);
  return (
    <>
      <p>
        Each revision stays on the ledger permanently.{" "}
        {holders ? `Only ${holders} can read it.${created.length > 0 ? SECRET : ""}` : "All members can read it."}
        {attachedInWords(terms)}
      </p>
      <PlanView of={plan} />
      {changed.length > 0 && (
        <>
          <p class="quiet">You amend {counted(changed.length, "record")}:</p>
          <Edits of={changed.map((verdict) => editOf(sheet, verdict))} />
        </>
      )}
      {created.length > 0 && (
        <>
          <p class="quiet">You create {counted(created.length, "record")}:</p>
          <Records of={created.map(({ content }) => content)} fields={type.fields} columns={fieldsOf(sheet.columns)} />
        </>
      )}
    </>
  );
}
