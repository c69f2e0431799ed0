/** From an operation to a transaction on the ledger, in steps between which the person reads what it does. */

import {
  type Committed,
  type ConsentOptions,
  Draft,
  type DraftOptions,
  type Failed,
  type Key,
  Ledger,
  type Operation,
  Refused,
  Unreachable,
  refusals,
} from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { BadKey } from "../keys/keyring.js";
import type { Session } from "../ledger/session.js";
import { type Offer, offerOf, withoutChoice } from "./offer.js";

/** What became of something that a person was asked to sign. */
export type SignResult =
  | { readonly state: "committed"; readonly committed: Committed }
  /** It is on the ledger, and changed nothing. */
  | { readonly state: "failed"; readonly error: Failed }
  /** It waits for the signatures of others. */
  | { readonly state: "proposed"; readonly id: string }
  /** No answer came, and the person has not waited for it. It may be committed. */
  | { readonly state: "unknown"; readonly id: string }
  | { readonly state: "declined" };

/** Makes a transaction that is more than an operation, such as one with a private record. Its ledger has no real key. */
interface Drafter {
  readonly draft: (ledger: Ledger, options: DraftOptions & ConsentOptions) => Promise<Draft>;
  /** Whether it edits records with moves, so that a payer may have a choice. */
  readonly hasMoves?: boolean;
}

/** What a person is asked to sign: an operation of their own, or the proposal of somebody else by its id. */
export interface SignRequest {
  readonly what: Operation | Drafter | { readonly proposal: string };
  /** What the person must know besides, such as whom it disturbs. */
  readonly warning?: ComponentChildren;
}

/** What is to be signed, and how. */
export interface Preparation {
  /** Read from the bytes that will be signed. Its signature is missing. */
  readonly draft: Draft;
  readonly sign: (key: Key) => Promise<Draft>;
  /** Whether somebody else has signed it, and asks for one more signature. */
  readonly isTheirs: boolean;
}

/** Makes the transactions among which the person chooses, all but their signatures. */
export async function prepareOffer(session: Session, what: SignRequest["what"]): Promise<Offer<Preparation>> {
  if ("proposal" in what) return withoutChoice(await prepareTheirs(session, what.proposal));

  const hasMoves = "draft" in what && what.hasMoves === true;
  const make = (consent: ConsentOptions) => prepare(session, what, consent);
  return offerOf(hasMoves, make, ({ draft }) => session.ledger.effects(draft));
}

/** Makes the transaction of an operation, all but the signature. */
export async function prepare(
  { ledger, genesis }: Session,
  what: Operation | Drafter,
  consent: ConsentOptions = {},
): Promise<Preparation> {
  const nobody = { identity: ledger.user.identity, key: { sign: () => new Uint8Array(64) }, genesis };
  // The same bytes are proposed if it turns out that others must sign them.
  const options = { lifetimeMs: await ledger.proposalLifetimeMs(), ...consent };
  const draft = await ("draft" in what ? what.draft(new Ledger(nobody), options) : Draft.sign(nobody, what, options));
  return { draft, sign: (key) => draft.signedBy(key), isTheirs: false };
}

/** Fetches the proposal of somebody else. */
async function prepareTheirs({ ledger }: Session, proposal: string): Promise<Preparation> {
  const draft = await ledger.proposal(proposal);
  return { draft, sign: (key) => draft.endorse({ identity: ledger.user.identity, key }), isTheirs: true };
}

/** Submits what is signed, or has it wait for the others who must sign it. The same bytes can be submitted again. */
export async function submit({ ledger }: Session, signed: Draft, isTheirs: boolean): Promise<SignResult> {
  let refusal: Refused | undefined;
  if (!isTheirs) {
    try {
      return { state: "committed", committed: await (await ledger.send(signed)).committed() };
    } catch (error) {
      // After a lost answer, the refusal is the cause of an error that advises to wait.
      const reason = error instanceof Unreachable ? error.cause : error;
      if (!(reason instanceof refusals.PolicyNotMet || reason instanceof refusals.PrivateNotHeld)) throw error;
      refusal = reason;
    }
  }
  try {
    await ledger.propose(signed);
  } catch (error) {
    // Only nodes are missing, and the first refusal names them.
    throw refusal && error instanceof refusals.Forbidden ? refusal : error;
  }
  return { state: "proposed", id: signed.id };
}

const CHANGED =
  "Someone else changed this in the meantime. Close this dialog, review the current version, and try again.";
/** What to say of a refusal in place of the node's words, which name times in milliseconds, or sound like a fault. */
const SAID: Readonly<Record<string, string>> = {
  "already-committed": "It has all required signatures and is already on the ledger. Close this dialog.",
  "expired-transaction": "The signing deadline has passed, so it must be created again. Close this dialog.",
  "far-future-transaction": "Its creation time is ahead of the node’s clock. Correct this computer’s clock.",
};
/** What to do about a refusal, by its kind. */
const ADVICE: Readonly<Record<string, string>> = {
  "role-missing": "An admin of your organisation can give you this role, or do it for you.",
  "stale-revision": CHANGED,
  "already-there": CHANGED,
  "not-there": CHANGED,
  "record-exists": CHANGED,
  "record-cancelled": CHANGED,
  "key-replaced": "Reload the page, and choose the new key.",
  "bad-signature": "Your key may have been replaced. Reload the page, and choose the new one.",
};

/** Says what went wrong, and what to do. */
export function explain(error: Error): string {
  if (error instanceof BadKey) return error.message;
  const kind = error instanceof Refused ? error.kind : "";
  if (SAID[kind] !== undefined) return SAID[kind];
  const advice = ADVICE[kind];
  const said = /[.!?]$/.test(error.message) ? error.message : `${error.message}.`;
  return advice === undefined ? said : `${said} ${advice}`;
}
