/** What edits do to accounts. The client core lists payments and the acts of an authority together. */

const PAYMENT_KINDS = ["pay", "receive", "reserve", "release", "issue"] as const;

/** What edits do to an account. */
export interface Payment {
  readonly kind: (typeof PAYMENT_KINDS)[number];
  readonly book: string;
  readonly account: string;
  readonly asset: string;
  readonly amount: string;
  /** The state in which it happens. `null`: at once. */
  readonly upon: string | null;
  /** All this in words. */
  readonly text: string;
}

/** What a book's authority does to any account. A freeze has an empty `asset`, and its `amount` is a count. */
export interface AuthorityAct extends Omit<Payment, "kind"> {
  readonly kind:
    | "raise-limit"
    | "lower-limit"
    | "freeze"
    | "unfreeze"
    | "forced-pay"
    | "forced-refund"
    | "forced-reserve"
    | "forced-release";
}

/** Show both to signers. */
export interface Effects {
  readonly payments: readonly Payment[];
  /** Absent if there are none. */
  readonly authorityActs?: readonly AuthorityAct[];
}

/** A result as the core gives it. */
export type WithCoreEffects<Result> = Omit<Result, keyof Effects> & {
  readonly payments: readonly (Payment | AuthorityAct)[];
};

function isPayment(effect: Payment | AuthorityAct): effect is Payment {
  return PAYMENT_KINDS.some((kind) => kind === effect.kind);
}

export function splitEffects<Answer extends WithCoreEffects<Effects>>({ payments, ...rest }: Answer) {
  const authorityActs = payments.filter((effect): effect is AuthorityAct => !isPayment(effect));
  return { ...rest, payments: payments.filter(isPayment), ...(authorityActs.length > 0 && { authorityActs }) };
}
