/** Transactions that others endorse before they are sent, in the form that `minidlt endorse` reads and writes. */

import { decode } from "cbor2/decoder";

import type * as api from "../api.js";
import { fromBase64, fromHex, toBase64, toHex } from "../encoding/bytes.js";
import { encode } from "../encoding/cbor.js";
import { documentsIn } from "../encoding/documents.js";
import type { Identity } from "../encoding/identity.js";
import { parseWithFloats } from "../encoding/json.js";
import type { Key } from "../encoding/keys.js";
import type { Operation } from "../encoding/operation.js";
import {
  type Attachment,
  type SentContents,
  attachmentsIn,
  contentToSend,
  contentsIn,
  partsOf,
  rootOf,
} from "../encoding/private-content.js";
import { type Audience, privateIdsOf, privateRecordsIn } from "../encoding/rows.js";
import { type Member, type Signed, messageOf, sign } from "../encoding/transaction.js";
import { BadDraft } from "../errors.js";
import { ask, networkOf } from "../proofs/proof.js";
import { known } from "../support/option-names.js";
import type { Kept } from "./checkpoint.js";
import type { Files } from "./upload.js";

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
  readonly audience: readonly Audience[];
  readonly transaction: string;
}

/** What a draft has besides its text. */
interface Extras {
  /** A content with attachments. It is not in the text: whoever endorses that would sign files that he does not see. */
  readonly content?: SentContents | undefined;
  readonly files?: Files | undefined;
  readonly isProposed?: boolean;
}

export interface DraftOptions {
  /** It must be endorsed and committed within this time. Default: a day. At most 90 days. */
  readonly lifetimeMs?: number;
}

function oneOrList<Item>(items: Item[]): Item | Item[] {
  return items.length === 1 ? (items[0] as Item) : items;
}

/** A signed transaction with the endorsements that it has so far. `Ledger.send` submits it. */
export class Draft {
  /** What its file holds. That is no private record with attachments: propose such a one. */
  readonly text: string;
  readonly id: string;
  readonly author: Identity;
  /** It is committed before this time, or never. */
  readonly expires: Date;
  /** What it does. */
  readonly operation: DraftOperation;
  /** The private record, or a list if it holds several. Its `operation` has only the root and the holders. */
  readonly record: unknown;
  /** Each private record, with its private id and its files. Empty if they are destroyed. */
  readonly contents: readonly {
    readonly id: string;
    readonly record: unknown;
    readonly attachments: readonly Attachment[];
  }[];
  /** The holders of its private records, if it has any. */
  readonly holders: readonly string[] | undefined;
  /** Who will see its private records. Show this to whoever signs. */
  readonly audience: readonly Audience[];
  /** The files that belong to its record. `Ledger.proposalAttachment` returns those of a proposal. */
  readonly attachments: readonly Attachment[];
  readonly endorsers: readonly Identity[];
  /** @internal */
  readonly signed: Signed;
  readonly #extras: Extras;

  private constructor(
    /** The id of the network that it is for. */
    readonly network: string,
    { text, id, author, expires, operation, record, endorsers, audience, transaction }: Answer,
    extras: Extras,
  ) {
    this.text = text;
    this.id = id;
    this.author = author;
    this.expires = new Date(expires);
    this.operation = operation;
    this.endorsers = endorsers;
    const [bytes, apart] = [fromBase64(transaction), extras.content];
    this.audience = audience;
    this.holders = privateRecordsIn(operation)[0]?.holders;
    const { content = apart } = this.holders ? partsOf(bytes) : {};
    const ids = privateIdsOf({ id, operation });
    this.contents = contentsIn(content).map((one, at) => ({
      id: ids[at] ?? id,
      record: decode(one.record),
      attachments: attachmentsIn(one),
    }));
    this.record = apart ? oneOrList(this.contents.map((one) => one.record)) : record;
    this.attachments = content ? this.contents.flatMap((one) => one.attachments) : documentsIn(operation);
    this.signed = { id, expires, item: apart ? encode({ transaction: bytes, content: apart }) : bytes };
    this.#extras = extras;
  }

  /**
   * The attachments themselves, if it was signed here.
   *
   * @internal
   */
  get files(): Files | undefined {
    return this.#extras.files;
  }

  /**
   * Whether it comes from a node, which has its content and files.
   *
   * @internal
   */
  get isProposed(): boolean {
    return this.#extras.isProposed ?? false;
  }

  /** Signs an operation, which has the form that `Ledger.send` takes, and submits nothing. For moves, use `Ledger.draftEdits`. */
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
   * Returns the draft of what was signed here.
   *
   * @internal
   */
  static async ofKept({ item, custody }: Kept, genesis: string): Promise<Draft> {
    return Draft.#ofItem(await networkOf(genesis), item, { files: custody?.files });
  }

  /**
   * Returns the draft of a proposal, from the very JSON that a node gave. Throws `BadDraft` if its content is not signed.
   *
   * @internal
   */
  static async ofProposal(text: string, genesis: string): Promise<Draft> {
    const { transaction, content, contents = [] } = parseWithFloats(text) as api.WholeProposal;
    const { id, network, author, operation, signed } = await Draft.ofTransaction(transaction, genesis);
    const held = (content ? [content] : contents).map((one) => ({ ...one, author, seed: fromHex(one.seed) }));
    const roots = privateRecordsIn(operation).map(({ root }) => root);
    if (held.length > 0 && held.map((one) => toHex(rootOf(one))).join() !== roots.join()) {
      throw new BadDraft(`the content that the node gave is not the one that proposal ${id} names; sign nothing`);
    }
    const item =
      held.length > 0 ? encode({ transaction: signed.item, content: oneOrList(held.map(contentToSend)) }) : signed.item;
    return Draft.#ofItem(network, item, { isProposed: true });
  }

  static #ofItem(network: string, item: Uint8Array, extras: Extras): Promise<Draft> {
    const { transaction, content } = partsOf(item);
    const apart = contentsIn(content).some((one) => one.attachments) ? content : undefined;
    const given = { transaction: toBase64(apart ? transaction : item) };
    return Draft.#ask("draft", network, given, { ...extras, content: apart });
  }

  /**
   * Returns it with its author's signature made by this key, and without endorsements. So a program can make a draft with a
   * key that signs nothing, show it, and then have these very bytes signed.
   */
  async signedBy(key: Key): Promise<Draft> {
    const body = fromBase64((JSON.parse(this.text) as { body: string }).body);
    const transaction = encode({ body, signature: await key.sign(messageOf(fromHex(this.network), body)) });
    const { content } = partsOf(this.signed.item);
    return Draft.#ofItem(this.network, content ? encode({ transaction, content }) : transaction, this.#extras);
  }

  /**
   * Returns it with the endorsements of these users, who should have read its `operation` before.
   *
   * Throws `BadDraft` if one of them signed it already, or if it lacks the content of its private record.
   */
  async endorse(...endorsers: readonly Member[]): Promise<Draft> {
    if (endorsers.length > 0 && this.holders && !this.record) {
      throw new BadDraft(
        `transaction ${this.id} lacks its private content, so it cannot be reviewed; get the proposal from a holder's node`,
      );
    }
    const { body } = JSON.parse(this.text) as { body: string };
    const message = messageOf(fromHex(this.network), fromBase64(body));
    const endorsements = await Promise.all(
      endorsers.map(async ({ identity: { name, organisation }, key }) => ({
        endorser: { name, organisation },
        signature: toBase64(await key.sign(message)),
      })),
    );
    return Draft.#ask("endorse", this.network, { text: this.text, endorsements, now: Date.now() }, this.#extras);
  }

  static async #ask(question: string, network: string, given: object, extras: Extras = {}): Promise<Draft> {
    return new Draft(network, (await ask({ [question]: { network, ...given } }, BadDraft)) as Answer, extras);
  }
}
