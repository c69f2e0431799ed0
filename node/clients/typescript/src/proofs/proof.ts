/** Receipts and other proofs, checked without any node. */

import { platform } from "#platform";

import type * as api from "../api.js";
import { privateIdsOf } from "../encoding/rows.js";
import { BadProof } from "../errors.js";
import { type ErrorClass, type Proven, Verifier } from "./verifier.js";

let verifier: Promise<Verifier> | undefined;
let compiled: Verifier | undefined;

/** @internal */
export function theVerifier(): Promise<Verifier> {
  verifier ??= platform
    .verifierCode()
    .then(async (code) => (compiled = await Verifier.compile(code)))
    .catch((error: unknown) => {
      // The next question tries again.
      verifier = undefined;
      throw error;
    });
  return verifier;
}

/**
 * Asks a question of `node/clients/wasm/verifier`. Throws the given error if there is no answer.
 *
 * @internal
 */
export async function ask(question: object, wrong: ErrorClass = BadProof): Promise<unknown> {
  return (await theVerifier()).ask(question, wrong);
}

/**
 * The same without waiting, for callers that have asked before: every `Draft` has.
 *
 * @internal
 */
export function askNow(question: object, wrong: ErrorClass): unknown {
  if (!compiled) throw new wrong("the verifier is not loaded: create the draft with this copy of the package");
  return compiled.askNow(question, wrong);
}

/** Returns the id of the network that begins with this genesis file. */
export async function networkOf(genesis: string): Promise<string> {
  return (await (await theVerifier()).network(genesis)).id;
}

/**
 * Checks a receipt, disclosure or state proof. Throws `BadProof` if it does not hold.
 *
 * Both are texts of files, exactly as a node gave them.
 */
export async function verify(proof: string, genesis: string): Promise<Proven> {
  return (await theVerifier()).verify(proof, genesis);
}

/** Returns the proof of some fields of a private record. Its content is the very JSON that a node gave. */
export async function disclose(receipt: string, content: string, fields: readonly string[]): Promise<string> {
  return (await theVerifier()).disclose(receipt, content, fields);
}

/** A receipt or another proof, with the genesis file by which it is checked. */
export class Proof {
  constructor(
    /** The proof as the node gave it. Store it byte for byte. */
    readonly text: string,
    /** The text of the genesis file. */
    readonly genesis: string,
    /** What it must prove: the id of a transaction, or the key of an entry, such as `user/trader@Org01`. */
    readonly about?: string,
    /** Of a receipt or disclosure: how many of its revisions were replaced when it was fetched, as the node said. */
    readonly superseded = 0,
  ) {}

  /** Checks it without any node. Throws `BadProof` if it does not hold, or proves something else. */
  async verify(): Promise<Proven> {
    const proven = await verify(this.text, this.genesis);
    const disclosed = proven.kind === "disclosure" ? proven.private_id : undefined;
    const found = proven.kind === "state_proof" ? proven.key : (disclosed ?? proven.id);
    const within = proven.kind === "receipt" ? privateIdsOf({ ...proven.transaction, id: found }) : [];
    if (this.about !== undefined && ![found, ...within].includes(this.about)) {
      throw new BadProof(`it is about ${found}, not about ${this.about}`);
    }
    return proven;
  }

  /** The block that it is about, as the proof says. Only `verify` shows that this is true. */
  get height(): number {
    const said = JSON.parse(this.text) as api.Receipt | api.StateProof | { readonly receipt: api.Receipt };
    // The state after a block is certified by the header of the next one.
    return "header" in said ? said.header.header.height - 1 : ("receipt" in said ? said.receipt : said).height;
  }
}
