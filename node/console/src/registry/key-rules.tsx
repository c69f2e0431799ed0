/** What a record type says of its key, of changes to its records, and of its indexes, in words. */

import { type api, visible, writeJson } from "minidlt/browser";
import { type ComponentChildren, Fragment } from "preact";

import { href } from "../browser/router.js";
import { ordered } from "../formats/json.js";
import { stepsOf } from "../formats/pointer.js";
import { enumerate } from "../formats/words.js";
import { Mark } from "../ui/notice.js";
import { PolicyTree } from "./policy-tree.js";

export type KeyedType = Pick<api.SetRecordType, "keyed" | "indexes" | "checks">;

export interface KeyFact {
  readonly what: string;
  /** What a title calls it, such as `signers`. */
  readonly topic: string;
  readonly words: ComponentChildren;
  /** Is the same for two types exactly if they say the same of this. */
  readonly text: string;
  /** Whether the type says anything of it. */
  readonly isSaid: boolean;
}

/** The same facts for each type, in the same order. Checks that `other` lacks are marked. */
export function keyFacts({ keyed, indexes = [], checks = [] }: KeyedType, other?: KeyedType): readonly KeyFact[] {
  const { key, common = false, amend, cancel, fixed = [], references = {}, states, moves = [] } = keyed ?? {};
  const { holders = [], readers = [] } = keyed?.private ?? {};
  const fact = (
    [what, topic]: readonly [string, string],
    value: unknown,
    words: ComponentChildren,
    isSaid = Boolean(keyed),
  ): KeyFact => {
    return { what, topic, words: isSaid ? words : "none", text: isSaid ? writeJson(ordered(value)) : "", isSaid };
  };
  const whose = common ? "Keys are unique across all organisations." : "Each organisation has its own keys.";
  const byDefault = "the signers of a new record, and a submitter of the organisation that created it";
  const named = Object.entries(references);
  return [
    fact(["Key", "keys"], key, listed(key ?? [])),
    fact(["Key scope", "keys"], common, whose),
    fact(["Private to", "holders"], holders, entriesInWords(holders), holders.length > 0),
    fact(["Also read by", "readers"], readers, entriesInWords(readers), readers.length > 0),
    fact(["Who has to sign an amendment", "signers"], amend, signers(amend, "an amendment", byDefault)),
    fact(
      ["Who has to sign a cancellation", "signers"],
      cancel,
      signers(cancel, "a cancellation", "the same as for an amendment"),
    ),
    fact(["Fixed fields", "fixed fields"], fixed, listed(fixed), fixed.length > 0),
    fact(["References", "references"], references, <References of={named} />, named.length > 0),
    fact(["States", "states"], states, states && <States of={states} other={other} />, Boolean(states)),
    fact(["Moves", "moves"], moves, <ol>{moves.map(moveItem)}</ol>, moves.length > 0),
    fact(["Checks", "checks"], checks, checkList(checks, other), checks.length > 0),
    fact(["Indexes", "indexes"], indexes, listed(indexes), indexes.length > 0),
  ];
}

export function KeyFacts({ of }: { readonly of: readonly KeyFact[] }) {
  return (
    <dl>
      {of
        .filter(({ isSaid }) => isSaid)
        .map(({ what, words }) => (
          <Fragment key={what}>
            <dt>{what}</dt>
            <dd>{words}</dd>
          </Fragment>
        ))}
    </dl>
  );
}

/** Names the holders or readers of a private type: organisations, or pointers to fields. */
export function entriesInWords(entries: readonly string[]): string {
  return enumerate(
    entries.map((one) => (one.startsWith("/") ? `the organisation in ${quoted(stepsOf(one).join("."))}` : one)),
  );
}

function listed(names: readonly string[], joint: "and" | "or" = "and"): string {
  return enumerate(names.map(quoted), joint);
}

/** So that one name cannot pass for two, or for a part of the sentence. */
function quoted(name: string): string {
  return /^[\p{L}\p{N}_.-]+$/u.test(name) ? name : visible(writeJson(name));
}

function signers(policy: api.Policy | null | undefined, what: string, otherwise: string): ComponentChildren {
  return policy ? <PolicyTree policy={policy} label={`Who has to sign ${what}`} /> : otherwise;
}

function References({ of }: { readonly of: readonly (readonly [field: string, type: string])[] }) {
  return (
    <ul class="bare">
      {of.map(([field, type]) => (
        <li key={field}>
          <bdi>{quoted(field)}</bdi> refers to records of type <a href={href("record-types", type)}>{type}</a>, which
          must exist and not be cancelled
        </li>
      ))}
    </ul>
  );
}

function moveItem(move: api.Move) {
  const { book, each, date, when, signed, forced } = move;
  return (
    <li>
      {moveEffect(move)} in book <a href={href("balances", book)}>{book}</a>
      {date && [", with value date ", moveValue(date)]}
      {each && [", for each item of ", moveValue(each)]}
      {when && [", only if ", <code class="lines">{visible(when)}</code>]}
      {signed && <p>A negative amount {negativeEffect(move)}.</p>}
      {forced && (
        <p>
          <Mark tone="warn">forced</Mark> The book’s authority signs instead of the payer.
        </p>
      )}
    </li>
  );
}

function moveEffect({ asset, from, to = "", amount, control }: api.Move): ComponentChildren {
  const quantity = [moveValue(amount), " of ", asset ? moveValue(asset) : "the record itself"];
  if (control === "freeze") return ["Freezes the account ", moveValue(to)];
  if (control === "limit") return ["Adds ", quantity, " to the credit limit of ", moveValue(to)];
  const verb = from ? (to ? "Transfers " : "Consumes ") : "Issues ";
  return [verb, quantity, from && [" from ", moveValue(from)], to && [" to ", moveValue(to)]];
}

function negativeEffect({ from, to }: api.Move): string {
  if (from && to) return "swaps payer and receiver";
  return from ? "is issued instead" : "is consumed instead";
}

function moveValue(text: string) {
  return text.startsWith("/") ? <code>{visible(text)}</code> : <bdi>{quoted(text)}</bdi>;
}

function checkList(checks: readonly api.Check[], other: Pick<KeyedType, "checks"> | undefined) {
  const others = other && new Set(other.checks?.map((check) => writeJson(ordered(check))));
  return (
    <ol>
      {checks.map((check, at) => (
        <li key={at}>
          <code class="lines">{visible(check.rule)}</code> {check.always && <Mark>on every revision</Mark>}
          {others?.has(writeJson(ordered(check))) === false && <Mark tone="warn">differs</Mark>}
          <p class="quiet small">{visible([check.field, check.message].filter(Boolean).join(": "))}</p>
        </li>
      ))}
    </ol>
  );
}

function States({ of, other }: { readonly of: api.States; readonly other: KeyedType | undefined }) {
  const { field, first, steps, pending = [], posted = [] } = of;
  const otherStep = (from: string, to: string) =>
    other && (other.keyed?.states?.steps.find((step) => step.from === from && step.to === to) ?? {});
  return (
    <ul class="bare">
      <li>
        <bdi>{quoted(field)}</bdi> starts as <bdi>{listed(first, "or")}</bdi> and changes only through these steps:
      </li>
      {steps.map(({ from, to, policy, fields = [], documents, checks, match }, at) => (
        <li key={at}>
          <strong>
            <bdi>{quoted(from)}</bdi> → <bdi>{quoted(to)}</bdi>
          </strong>
          {fields.length > 0 && `, which may also change ${listed(fields)}`}
          {documents && ", which may add documents"}, signed{" "}
          {match && `by the parties that have not consented${policy ? ", and " : ""}`}
          {policy ? "by" : !match && "like an amendment"}
          {policy && <PolicyTree policy={policy} label={`Who has to sign the step from ${from} to ${to}`} />}
          {checks?.[0] && <div>Only if: {checkList(checks, otherStep(from, to))}</div>}
        </li>
      ))}
      {pending.length > 0 && <li>Its moves reserve their amounts in state {listed(pending, "or")}.</li>}
      {posted.length > 0 && <li>Its moves are posted in state {listed(posted, "or")}.</li>}
    </ul>
  );
}
