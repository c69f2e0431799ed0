/** Asks the person about keyed records, and sends them on their way. */

import { type Effects, visible } from "minidlt/browser";

import { listsOf } from "../../formats/lists.js";
import { counted } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { Audiences, outsidersWarning } from "../../operations/audience.js";
import { editsTitle } from "../../operations/edit-titles.js";
import { Edits } from "../../operations/edits.js";
import { Payments } from "../../operations/payments.js";
import { Records } from "../../operations/records.js";
import { type Offer, withoutChoice } from "../../signing/offer.js";
import { useOfferConsent } from "../../signing/provider.js";
import { Notice } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { Load } from "./load.js";
import { type Plan, PlanView } from "./plan.js";
import { fieldsOf } from "./row.js";
import { type Sheet, type Verdict, holdersOf, statusOf } from "./sheet.js";
import { attachedInWords } from "./terms.js";

export const NO_SET_TIME = "Keyed records cannot have a retention period.";
const SECRET = " For the holders’ first record of this type, you also create the secret that hides the keys.";
/** Limit: how many accepted terms are shown at once. */
const PAGE = 20;
const VERBS = { changed: "change", break: "propose your terms for", match: "match", "to sign": "sign the proposal of" };

/** The function gives nothing if the person does not sign. */
export function useKeyedSubmission(): (what: PreviewProps, skipped?: number) => Promise<Load | undefined> {
  const { ledger } = useSession();
  const ask = useKeyedConsent();
  return async (what, skipped = 0) => {
    if (!(await ask(withoutChoice(what)))) return undefined;
    return new Load(ledger, what.sheet, what.agreed, skipped, what.plan.options);
  };
}

/** The function only asks, and gives what the person has chosen to sign. */
export function useKeyedConsent(): (offer: Offer<PreviewProps>) => Promise<PreviewProps | undefined> {
  const consent = useOfferConsent();
  return async (offer) => {
    const { sheet, agreed, plan } = offer.usual ?? [...offer.answers.values()][0]!;
    if (plan.problem !== undefined) throw new Error(plan.problem);

    const edits = agreed.map(({ edit }) => edit!);
    const title = editsTitle(edits, new Map([[sheet.type.name, sheet.type]]));
    return consent({ title, action: "Sign and submit", offer, show: (what) => <Preview {...what} /> });
  };
}

interface PreviewProps {
  readonly sheet: Sheet;
  /** Rows that are new or changed. */
  readonly agreed: readonly Verdict[];
  readonly plan: Plan;
  readonly effects: Effects;
  /** Organisations that an amendment names, and that do not hold its record. */
  readonly outsiders?: readonly string[] | undefined;
  /** The terms that rows accept without stating them, in words. */
  readonly acceptedTerms?: readonly string[] | undefined;
}

/** What is signed, and what will happen then. */
function Preview({
  sheet: { type, terms, options },
  agreed,
  plan,
  effects,
  outsiders = [],
  acceptedTerms = [],
}: PreviewProps) {
  const groups = listsOf(agreed.map((row) => [statusOf(row) as string, row] as const));
  const created = groups.get("new") ?? [];
  const columns = fieldsOf(options.columns ?? []);
  const own = useSession().me.identity.organisation;
  const holders = holdersOf(terms, own);
  const isPrivate = (row: Verdict) => (holders ?? row.private) !== undefined;
  return (
    <>
      <Audiences of={agreed} holders={holders} />
      {outsiders.length > 0 && <Notice tone="warn">{outsidersWarning(outsiders)}</Notice>}
      <p>
        Each revision stays on the ledger permanently.
        {created.some((row) => isPrivate(row) && !row.private?.keyed) && SECRET}
        {agreed.some((verdict) => verdict.row.original && isPrivate(verdict)) &&
          " The holders also get the original files."}
        {attachedInWords(terms, agreed.every(isPrivate))}
      </p>
      <Payments of={effects} />
      {acceptedTerms.length > 0 && <AcceptedTerms of={acceptedTerms} />}
      <PlanView of={plan} />
      {Object.entries(VERBS).map(([status, verb]) => {
        const edits = groups.get(status)?.map(({ edit }) => edit!);
        return (
          edits && [<p class="quiet">{`You ${verb} ${counted(edits.length, "record")}:`}</p>, <Edits of={edits} />]
        );
      })}
      {created.length > 0 && (
        <>
          <p class="quiet">You create {counted(created.length, "record")}:</p>
          <Records of={created.map(({ edit }) => edit?.content)} fields={type.fields} columns={columns} />
        </>
      )}
    </>
  );
}

function AcceptedTerms({ of }: { readonly of: readonly string[] }) {
  const [shown, pager] = usePage(of, PAGE);
  return (
    <section class="stack" aria-label="Terms that you accept">
      <h3>Terms that you accept</h3>
      <ul class="faults">
        {shown.map((line, at) => (
          <li key={at}>
            <bdi>{visible(line)}</bdi>
          </li>
        ))}
      </ul>
      {pager}
    </section>
  );
}
