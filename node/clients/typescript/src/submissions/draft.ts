/** Transactions that others endorse before they are sent, in the form that `minidlt endorse` reads and writes. */

import type * as api from "../api.js";
import { fromBase64, fromHex, toBase64 } from "../encoding/bytes.js";
import { encode } from "../encoding/cbor.js";
import type { Identity } from "../encoding/identity.js";
import type { Operation } from "../encoding/operation.js";
import { type Member, type Signed, messageOf, sign } from "../encoding/transaction.js";
import { BadDraft } from "../errors.js";
import { ask, networkOf } from "../proofs/proof.js";
import { known } from "../support/option-names.js";

const DAY_MS = 86_400_000;

/** An operation as the API shows it. A module is replaced by its hash and size. */
type DraftOperation = Omit<api.SignedOperation, "contract"> & { readonly contract?: api.ToldContractChange };

/** What the verifier says of a draft. */
interface Answer {
  readonly text: string;
  readonly id: string;
  readonly author: Identity;
  readonly expires: number;
  readonly operation: DraftOperation;
  readonly record: unknown;
  readonly endorsers: readonly Identity[];
  readonly transaction: string;
}

export interface DraftOptions {
  /** It must be endorsed and committed within this time, at most a day, which is the default. */
  readonly lifetimeMs?: number;
}

/** A signed transaction with the endorsements that it has so far. `Ledger.send` submits it. */
export class Draft {
  /** What its file holds. */
  readonly text: string;
  readonly id: string;
  readonly author: Identity;
  /** It is committed before this time, or never. */
  readonly expires: Date;
  /** What it does. */
  readonly operation: DraftOperation;
  /** The private record, if it holds one. Its `operation` has only the root and the holders. */
  readonly record: unknown;
  readonly endorsers: readonly Identity[];
  /** @internal */
  readonly signed: Signed;

  private constructor(
    /** The id of the network that it is for. */
    readonly network: string,
    { text, id, author, expires, operation, record, endorsers, transaction }: Answer,
  ) {
    this.text = text;
    this.id = id;
    this.author = author;
    this.expires = new Date(expires);
    this.operation = operation;
    this.record = record;
    this.endorsers = endorsers;
    this.signed = { id, expires, item: fromBase64(transaction) };
  }

  /** Signs an operation, which has the form that `Ledger.send` takes, and submits nothing. */
  static async sign(
    { identity, key, genesis }: Member & { readonly genesis: string },
    operation: Operation,
    options: DraftOptions = {},
  ): Promise<Draft> {
    const { lifetimeMs = DAY_MS } = known(options, { lifetimeMs: true });
    const network = networkOf(genesis);
    const signer = network.then((id) => ({ identity, key, network: fromHex(id) }));
    const { item } = await sign(signer, operation, lifetimeMs);
    return Draft.#ask("draft", await network, { transaction: toBase64(item) });
  }

  /**
   * Reads the text of a file. Throws `BadDraft` if what it says in clear is not what was signed.
   *
   * @param genesis the text of the network's genesis file, such as `user.genesis`
   */
  static async of(text: string, genesis: string): Promise<Draft> {
    return Draft.#ask("read_draft", await networkOf(genesis), { text });
  }

  /** Returns the draft of a transaction that the API gives with its signatures. */
  static async ofTransaction(transaction: api.SignedTransaction, genesis: string): Promise<Draft> {
    const { body, signature, endorsements = [] } = transaction;
    const item = encode({
      body: fromBase64(body),
      signature: fromBase64(signature),
      ...(endorsements.length > 0 && {
        endorsements: endorsements.map(({ endorser: { name, organisation }, signature }) => ({
          endorser: { name, organisation },
          signature: fromBase64(signature),
        })),
      }),
    });
    return Draft.#ask("draft", await networkOf(genesis), { transaction: toBase64(item) });
  }

  /**
   * Returns it with the endorsements of these users, who should have read its `operation` before.
   *
   * Throws `BadDraft` if one of them signed it already.
   */
  async endorse(...endorsers: readonly Member[]): Promise<Draft> {
    const { body } = JSON.parse(this.text) as { body: string };
    const message = messageOf(fromHex(this.network), fromBase64(body));
    const endorsements = await Promise.all(
      endorsers.map(async ({ identity: { name, organisation }, key }) => ({
        endorser: { name, organisation },
        signature: toBase64(await key.sign(message)),
      })),
    );
    return Draft.#ask("endorse", this.network, { text: this.text, endorsements });
  }

  static async #ask(question: string, network: string, given: object): Promise<Draft> {
    return new Draft(network, (await ask({ [question]: { network, ...given } }, BadDraft)) as Answer);
  }
}
