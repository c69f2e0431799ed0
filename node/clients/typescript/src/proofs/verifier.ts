/**
 * What must be done exactly as the nodes and the command line do it: the same code, as WebAssembly.
 *
 * A question and its answer are JSON in the module's memory: `question` makes room, `answer` returns the place of the
 * answer's size, in 4 bytes, and of the answer.
 */

import type * as api from "../api.js";
import type { Identity } from "../encoding/identity.js";
import { parseJson, writeJson, writeNonceAsText } from "../encoding/json.js";
import { BadProof } from "../errors.js";

/** What every sound proof says. */
interface ProofFacts {
  /** The id of the network. */
  readonly network: string;
  /** The block of the transaction. For an entry of the ledger, it is as it was after this block. */
  readonly height: number;
  /** The time of the block. */
  readonly created: Date;
}

/** A transaction was committed, with this result. */
export interface ProvenTransaction extends ProofFacts {
  readonly kind: "receipt";
  readonly id: string;
  readonly result: api.Result;
  readonly transaction: ProvenBody;
}

/** A private record has these fields. */
export interface ProvenFields extends ProofFacts {
  readonly kind: "disclosure";
  readonly id: string;
  readonly result: api.Result;
  readonly transaction: ProvenBody;
  /** In a batch: the record that has the fields, and its id. */
  readonly private?: api.PrivateRecord;
  readonly private_id?: string;
  /** The disclosed fields of the record. Of an attachment, its size and its SHA-256. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** Which of them are attachments. An ordinary field can look like one. */
  readonly attachments: readonly string[];
}

/** The ledger holds this under a name, or nothing. */
export interface ProvenEntry extends ProofFacts {
  readonly kind: "state_proof";
  /** Such as `user/trader@Org01`. */
  readonly key: string;
  /** In base64, or `null` if there is no such entry. */
  readonly value: string | null;
}

/** After the block, this was the current revision of a record, or there was none. `created` is the next block's time. */
export interface ProvenRecord extends ProofFacts {
  readonly kind: "record_proof";
  readonly type: string;
  readonly key: string;
  /** Whose record it is, or who has none with this key. Empty if the type's keys are common. */
  readonly owners: readonly string[];
  /** It may be `cancelled`. `null` if there is no such record. */
  readonly record: api.KeyedRecord | null;
  /** Of a private record, whose content has only the disclosed fields: what is not shown or not proven. */
  readonly caveats?: readonly string[];
}

/** Which record somebody of the organisation `own` has asked for. */
export interface RecordName {
  readonly type: string;
  readonly name: string;
  readonly own: string;
}

/** What the author signed. */
export interface ProvenBody {
  readonly author: Identity;
  readonly created: number;
  readonly expires: number;
  readonly operation: api.SignedOperation;
}

/** What a sound proof says. Its `kind` tells which members it has. */
export type Proven = ProvenTransaction | ProvenFields | ProvenEntry;

/** @internal */
export type ErrorClass = new (message: string, options?: ErrorOptions, errors?: readonly api.ErrorDetail[]) => Error;

interface Answer {
  readonly ok?: unknown;
  readonly error?: string;
  readonly errors?: readonly api.ErrorDetail[];
}

interface Exports {
  readonly memory: WebAssembly.Memory;
  readonly question: (size: number) => number;
  readonly answer: () => number;
}

/** Checks proofs without any node. */
export class Verifier {
  readonly #module: WebAssembly.Module;

  private constructor(module: WebAssembly.Module) {
    this.#module = module;
  }

  /** Prepares the code of `verifier.wasm`. */
  static async compile(code: Uint8Array<ArrayBuffer>): Promise<Verifier> {
    return new Verifier(await WebAssembly.compile(code));
  }

  /** Returns the network that begins with this genesis file. */
  async network(genesis: string): Promise<{ id: string; name: string }> {
    return (await this.ask({ network: { genesis } })) as { id: string; name: string };
  }

  /** Checks a receipt, disclosure or state proof. Throws `BadProof` if it does not hold. */
  async verify(proof: string, genesis: string): Promise<Proven> {
    const said = (await this.ask({ verify: { genesis, proof } })) as { created: number; transaction?: ProvenBody };
    if (said.transaction) writeNonceAsText(said.transaction);
    return { ...said, created: new Date(said.created) } as Proven;
  }

  /** Checks the proof of a record. Throws `BadProof` if it does not hold, or is not `about` this one. */
  async verifyRecord(proof: string, genesis: string, about?: RecordName): Promise<ProvenRecord> {
    const said = (await this.ask({ verify_record: { genesis, proof, about } })) as { created: number };
    return { ...said, created: new Date(said.created) } as ProvenRecord;
  }

  /**
   * Returns the disclosure of some fields of a private record.
   *
   * @param content the record and its seed, in the very JSON that a node gave
   */
  async disclose(receipt: string, content: string, fields: readonly string[]): Promise<string> {
    const question = `{"disclose":{"receipt":${writeJson(receipt)},"content":${content},"fields":${writeJson(fields)}}}`;
    return (await this.#askText(question)) as string;
  }

  /**
   * Asks any question of `node/clients/wasm/verifier`. Throws the given error if there is no answer.
   *
   * @internal
   */
  ask(question: object, wrong?: ErrorClass): Promise<unknown> {
    return this.#askText(writeJson(question), wrong);
  }

  async #askText(question: string, wrong?: ErrorClass): Promise<unknown> {
    // A new instance for each question takes 2 ms, keeps no memory, and does not depend on what was asked before.
    return (await this.instance(wrong))(question);
  }

  /**
   * Returns a function that answers questions in JSON, and remembers a statement or a task between them.
   *
   * @internal
   */
  async instance(wrong: ErrorClass = BadProof, parse = parseJson): Promise<(question: string) => unknown> {
    return askerOf(await WebAssembly.instantiate(this.#module), wrong, parse);
  }

  /** @internal */
  askNow(question: object, wrong: ErrorClass): unknown {
    return askerOf(new WebAssembly.Instance(this.#module), wrong, parseJson)(writeJson(question));
  }
}

function askerOf({ exports }: WebAssembly.Instance, wrong: ErrorClass, parse: typeof parseJson) {
  return (question: string) => {
    const answer = parse(exchange(exports as unknown as Exports, question)) as Answer;
    if (answer.error !== undefined) throw new wrong(answer.error, undefined, answer.errors);
    return answer.ok;
  };
}

function exchange({ memory, question, answer }: Exports, text: string): string {
  const asked = new TextEncoder().encode(text);
  try {
    // Places are unsigned, but WebAssembly gives them as signed numbers.
    const place = question(asked.length) >>> 0;
    new Uint8Array(memory.buffer, place, asked.length).set(asked);
    const at = answer() >>> 0;
    const size = new DataView(memory.buffer).getUint32(at, true);
    return new TextDecoder().decode(new Uint8Array(memory.buffer, at + 4, size));
  } catch (cause) {
    throw new BadProof("the verifier could not read it", { cause });
  }
}
