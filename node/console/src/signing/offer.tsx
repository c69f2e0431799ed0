/** Lets a payer choose between agreeing to pay and only changing a record. The client core tells the two apart. */

import type { ConsentOptions, Effects } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useId, useState } from "preact/hooks";

export type Answer = "agree" | "decline";

/** The ways in which something can be signed. */
export interface Offer<Value> {
  /** What the core does unasked. Undefined if the person must choose. */
  readonly usual: Value | undefined;
  /** Empty if there is nothing to choose. */
  readonly answers: ReadonlyMap<Answer, Value>;
}

const OPTIONS: Readonly<Record<Answer, ConsentOptions>> = { agree: { consent: true }, decline: { noConsent: true } };

export function optionsOf(answer: Answer | undefined): ConsentOptions {
  return answer ? OPTIONS[answer] : {};
}

export function withoutChoice<Value>(usual: Value): Offer<Value> {
  return { usual, answers: new Map() };
}

/** Has the person choose, if there is a choice. The core takes a whole row as agreement, but a form fills that in. */
export function withoutDefault<Value>(offer: Offer<Value>): Offer<Value> {
  return offer.answers.size > 0 ? { ...offer, usual: undefined } : offer;
}

/** Prepares edits without an option, and with each answer. `make` throws if they are refused. */
export async function offerOf<Value>(
  hasMoves: boolean,
  make: (options: ConsentOptions) => Promise<Value>,
  effectsOf: (value: Value) => Effects | Promise<Effects>,
): Promise<Offer<Value>> {
  if (!hasMoves) return withoutChoice(await make({}));

  const attempt = async (answer?: Answer) => {
    const value = await make(optionsOf(answer));
    const { payments } = await effectsOf(value);
    return { answer, value, payments: JSON.stringify(payments) };
  };
  const [usual, ...others] = await Promise.allSettled([attempt(), attempt("agree"), attempt("decline")]);
  const possible = others.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  const answers = new Map(possible.map(({ answer, value }) => [answer!, value]));

  if (usual.status === "rejected") {
    if (answers.size === 0) throw usual.reason;
    return { usual: undefined, answers };
  }

  const hasChoice = new Set(possible.map(({ payments }) => payments)).size > 1;
  if (!hasChoice) return withoutChoice(usual.value.value);
  return { usual: possible.find(({ payments }) => payments === usual.value.payments)?.value, answers };
}

/** Returns the chosen value, and the controls that choose it. */
export function useOffer<Value>(
  offer: Offer<Value> | undefined,
  disabled = false,
): readonly [Value | undefined, ComponentChildren] {
  const [chosen, choose] = useState<Answer>();
  if (!offer || offer.answers.size === 0) return [offer?.usual, null];

  const answers = [...offer.answers.keys()];
  const answer = chosen ?? answers.find((one) => offer.answers.get(one) === offer.usual);
  const labels = { agree: "Agree to pay", decline: "Only change the record, without agreeing to pay" };
  return [answer && offer.answers.get(answer), <AnswerChoice {...{ answers, labels, answer, choose, disabled }} />];
}

interface AnswerChoiceProps {
  readonly answers: readonly Answer[];
  readonly labels: Readonly<Record<Answer, string>>;
  readonly answer: Answer | undefined;
  readonly choose: (answer: Answer) => void;
  readonly disabled?: boolean;
}

export function AnswerChoice({ answers, labels, answer, choose, disabled }: AnswerChoiceProps) {
  const name = useId();
  return (
    <fieldset disabled={disabled}>
      <legend>Your organisation’s consent</legend>
      {answers.map((one) => (
        <label key={one} class="check">
          <input type="radio" name={name} checked={one === answer} onChange={() => choose(one)} />
          {labels[one]}
        </label>
      ))}
    </fieldset>
  );
}
