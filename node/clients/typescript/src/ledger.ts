/** The ledger as an application sees it. */

import type * as api from "./api.js";
import { fromBase64, fromHex, toBase64, toHex } from "./encoding/bytes.js";
import { Encoded, compareNames, encode } from "./encoding/cbor.js";
import { checked, documentsIn, withDocuments } from "./encoding/documents.js";
import { askedJson, memberAsWritten, parseJson, parseWithFloats, writeJson } from "./encoding/json.js";
import { type Operation, structure } from "./encoding/operation.js";
import { contentToSend, copyOf, rootOf } from "./encoding/private-content.js";
import { editsIn, privateIdsOf, privateRecordsIn } from "./encoding/rows.js";
import { type Signer, sign, signAny } from "./encoding/transaction.js";
import { isBytes } from "./encoding/values.js";
import { BadDraft, LedgerError, type Refused, Untrusted } from "./errors.js";
import { Book } from "./keyed/book.js";
import { type Effects, type Payment, type WithCoreEffects, splitEffects } from "./keyed/effects.js";
import { EDIT_OPTIONS, type EditOptions, refuseEditOptions } from "./keyed/intent.js";
import { Privacy, type RecordCheck } from "./keyed/privacy.js";
import type { Edit, Fields } from "./keyed/record.js";
import { KeyedRecords } from "./keyed/records.js";
import { type Session, Table } from "./keyed/table.js";
import type { Rows } from "./keyed/task.js";
import {
  BLOCKS_OPTIONS,
  type BlocksOptions,
  ENDORSE_OPTIONS,
  type EndorseOptions,
  FOLLOW_OPTIONS,
  type FollowOptions,
  LEDGER_OPTIONS,
  type LedgerOptions,
  RECORD_DRAFT_OPTIONS,
  type RecordDraftOptions,
  type RecordsOptions,
  SUBMIT_ALL_OPTIONS,
  SUBMIT_OPTIONS,
  type SubmitOptions,
  type TableOptions,
} from "./options.js";
import type { Node, User } from "./platform.js";
import { Proof, ask, disclose, networkOf } from "./proofs/proof.js";
import type { BalanceProof, Statement } from "./proofs/statement.js";
import {
  PROPOSE_ALL_OPTIONS,
  type Parties,
  type ProposeAllOptions,
  type RowsResult,
  partiesOf,
  proposeAll,
} from "./proposals/parties.js";
import {
  PROPOSE_OPTIONS,
  type ProposalResult,
  Proposals,
  type ProposalsQuery,
  type ProposeOptions,
} from "./proposals/proposals.js";
import { type CertifiedBlock, certifiedBlocks } from "./queries/certified.js";
import { followChain } from "./queries/chain.js";
import { Contents } from "./queries/contents.js";
import { type GapOptions, GapReport } from "./queries/gaps.js";
import {
  type Block,
  type ContractEvent,
  type Found,
  type Kinds,
  type Outcome,
  type PrivateRecord,
  type Transaction,
  blockOf,
  transactionOf,
} from "./queries/model.js";
import { networkCheck } from "./queries/network-check.js";
import { type Search, conditionsOf, find } from "./queries/search.js";
import { type BalanceProofOptions, type PeriodOptions, fetchBalance, fetchPeriod } from "./queries/statements.js";
import { type StreamOptions, follow } from "./queries/stream.js";
import { NotFound, ReceiptNotReady } from "./refusals.js";
import { Bulk, type BulkResults, type SubmitAllOptions } from "./submissions/bulk.js";
import { type Custody, type Kept, readCheckpoint } from "./submissions/checkpoint.js";
import { Draft } from "./submissions/draft.js";
import { type Committed, Submission, neverCommitted } from "./submissions/submission.js";
import { readAttachments } from "./submissions/upload.js";
import type { BatchOptions } from "./support/batch.js";
import { known } from "./support/option-names.js";
import { pause } from "./support/pause.js";
import { Connection, type Query, route } from "./transport/connection.js";
import { textOf } from "./transport/problems.js";

const RECEIPT_PATIENCE_MS = 60_000;
const RECEIPT_PAUSE_MS = 200;
/** What a contract's call may use, unless it is told otherwise. */
export const FUEL = 10_000_000;
/** How the keys of the entries begin, of each kind. */
const KEYS: Readonly<Record<keyof Kinds, string>> = {
  users: "user",
  nodes: "node",
  organisations: "organisation",
  policies: "policy",
  "record-types": "record-type",
  contracts: "contract",
  books: "book",
};

/** In milliseconds. A node may still be asked for it. */
type Lifetime = number | Promise<number>;

/**
 * A ledger, used as one of its users.
 *
 * All requests are repeated if they are lost, and sent to another of the user's nodes if one fails. Nothing is ever
 * committed twice by that.
 */
export class Ledger {
  readonly #connection: Connection;
  readonly #contents: Contents;
  readonly #privacy: Privacy;
  readonly #proposals: Proposals;
  readonly #lifetimeMs: number;
  // A node that does not know a committed transaction has only not seen its block yet.
  readonly #receipts = (transaction: string) => this.#receipt(transaction, [ReceiptNotReady, NotFound]);
  #signer: Promise<Signer> | undefined;

  constructor(
    readonly user: User,
    options: LedgerOptions = {},
  ) {
    const {
      patienceMs = 60_000,
      lifetimeMs = 3_600_000,
      partial,
    } = known<Omit<LedgerOptions, "passphrase">>(options, LEDGER_OPTIONS);
    this.#connection = new Connection(user, patienceMs, partial);
    this.#contents = new Contents(this.#connection, user);
    this.#privacy = new Privacy(this.#connection, user);
    this.#proposals = new Proposals(
      this.#connection,
      user,
      () => this.#theSigner(),
      async (operation) => (await this.send(operation)).committed(),
    );
    this.#lifetimeMs = lifetimeMs;
  }

  /** Closes all connections. What still waits ends with an error. */
  async close(): Promise<void> {
    await this.#connection.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  // Submitting

  /**
   * Signs a record and submits it.
   *
   * A record is what `JSON.stringify` takes; use `bigint` for integers beyond 2^53. Where private records are in
   * use, it needs `privateTo` or `publicOnly`. Without either, a node is asked first.
   *
   * Throws `Unreachable` if no answer comes in time. Then wait for its `submissions`: a new one would be a second record.
   */
  async submit(record: unknown, options: SubmitOptions = {}): Promise<Submission> {
    return (await this.#signRecord(record, known(options, SUBMIT_OPTIONS), this.#lifetimeMs)).start(options);
  }

  async #signRecord(record: unknown, options: SubmitOptions, lifetimeMs: Lifetime): Promise<Submission> {
    const { recordType, privateTo, keepForMs } = options;
    if (privateTo && options.publicOnly) throw new TypeError("give either privateTo or publicOnly");
    if (privateTo !== undefined) return this.#signPrivateRecord(record, { ...options, privateTo }, lifetimeMs);
    if (keepForMs !== undefined) throw new TypeError("only private records have a retention period: give privateTo");
    const check = this.#privacy.recordCheck(options);
    return this.#signPublic(recordOf(record, recordType), record, options, lifetimeMs, check);
  }

  /** Returns whether a public record of this type, or without one, needs `publicOnly`. */
  requiresPublicOnly(recordType?: string): Promise<boolean> {
    return this.#privacy.requiresPublicOnly(recordType);
  }

  /** Signs an operation, with its attachments as documents, if its record passes `check`. */
  async #signPublic(
    operation: Operation,
    record: unknown,
    { attachments = [], endorsers }: Pick<SubmitOptions, "attachments" | "endorsers">,
    lifetimeMs: Lifetime,
    check?: RecordCheck,
  ): Promise<Submission> {
    // Read before anything is waited for: the caller may change the record afterwards.
    const given = structure(operation);
    const signer = this.#theSigner();
    const [read, filled] = await Promise.all([readAttachments(attachments), check?.(record)]);
    const whole = filled ? structure({ record: { ...operation.record, contents: [filled] } }) : given;
    const encoded = new Encoded(encode(withDocuments(whole, read.attachments)));
    const signed = await signAny(signer, encoded, lifetimeMs, endorsers);
    const custody = read.attachments.length > 0 ? { holders: [], files: read.files } : undefined;
    return new Submission(signed, this.#connection, this.#receipts, record, custody);
  }

  /**
   * Submits many records, each in a transaction of its own, and yields each when it is committed.
   *
   * Await it to get them all, or read them in a loop: if 10,000 of them wait for you, no more records are taken. If you
   * leave the loop, what was sent by then is committed all the same. Only `beforeSending` tells which records these are: do
   * not submit them again.
   */
  submitAll(records: Iterable<unknown> | AsyncIterable<unknown>, options: SubmitAllOptions = {}): BulkResults {
    const { recordType } = known(options, SUBMIT_ALL_OPTIONS);
    // Each character or byte would be a record.
    if (typeof records === "string" || isBytes(records)) throw new TypeError("a list of records is expected: parse it");
    const check = this.#privacy.recordCheck(options, Array.isArray(records) ? (records as unknown[]) : []);
    const signed = (one: unknown) => this.#signPublic(recordOf(one, recordType), one, {}, this.#lifetimeMs, check);
    return new Bulk(this.#connection, signed, options).start(records);
  }

  /**
   * Signs any operation and submits it, such as `{ change: { change_user: { … } } }`.
   *
   * It has the form in which the API shows it, but identities may be written `name@organisation`. Nodes endorse by
   * themselves what policies ask of them; users must be named.
   *
   * A `Draft` is sent with the endorsements that it has, and those of `endorsers`.
   */
  async send(operation: Operation | Draft, options: EndorseOptions & EditOptions = {}): Promise<Submission> {
    const { endorsers, ...stated } = known(options, { ...ENDORSE_OPTIONS, ...EDIT_OPTIONS });
    if (operation instanceof Draft) {
      refuseEditOptions(stated);
      const { signed, operation: what, holders, files = new Map() } = await operation.endorse(...(endorsers ?? []));
      // Only they may see a private record, which comes with the draft.
      const custody: Custody | undefined = holders || files.size > 0 ? { holders: holders ?? [], files } : undefined;
      return new Submission(signed, this.#connection, this.#receipts, what, custody).start(options);
    }
    return (await this.#signOperation(operation, options)).start(options);
  }

  /**
   * Returns a submission of which another one was `kept`. `committed()` sends the same bytes again, and waits.
   *
   * @param kept as it was, or what `JSON.parse` makes of its text
   * @param record what the result is to have as its `record`
   */
  resume(kept: Kept, record?: unknown): Submission {
    const { custody, ...signed } = readCheckpoint(kept);
    return new Submission(signed, this.#connection, this.#receipts, record, custody);
  }

  // Proposals

  /** Signs a record as `submit` does, and submits nothing. `propose` takes the result. */
  async draft(record: unknown, options: RecordDraftOptions = {}): Promise<Draft> {
    const lifetimeMs = this.#proposals.lifetimeOr(known(options, RECORD_DRAFT_OPTIONS).lifetimeMs);
    return Draft.ofKept((await this.#signRecord(record, options, lifetimeMs)).kept, this.user.genesis);
  }

  /**
   * Has the nodes keep a draft, and pass it on to everybody whose signature it needs. When nobody is missing any more, they
   * submit it. A private one stays with its holders.
   *
   * An operation, such as `{ revise: [edits.cancel(lot)] }`, is signed first, with `attachments` as its documents.
   * If the same edits already wait for the user's signature, that proposal is signed instead. An earlier proposal of the user
   * with other values for these records is withdrawn.
   */
  async propose(
    what: Draft | Operation,
    options: ProposeOptions & EditOptions & Pick<SubmitOptions, "attachments"> = {},
  ): Promise<api.WholeProposal> {
    known(options, { ...PROPOSE_OPTIONS, ...EDIT_OPTIONS, attachments: true });
    const {
      attachments,
      consent = false,
      noConsent = false,
      publicOnly = false,
      force = false,
      ...proposing
    } = options;
    if (!attachments && (what instanceof Draft || !what.revise)) {
      refuseEditOptions(options);
      return this.#proposals.propose(what, proposing, (draft) => this.#correct(draft));
    }
    if (what instanceof Draft) throw new TypeError("a draft already has its attachments: omit the option");

    const { lifetimeMs, ...others } = proposing;
    const signed = await this.#signOperation(
      what,
      { attachments: attachments ?? [], consent, noConsent, publicOnly, force },
      this.#proposals.lifetimeOr(lifetimeMs),
      others.replaces === undefined ? (id) => this.#proposals.sign(id) : undefined,
    );
    if (!(signed instanceof Submission)) return signed;
    const draft = await Draft.ofKept(signed.kept, this.user.genesis);
    return this.#proposals.propose(draft, others, () => this.#correct(draft));
  }

  /** Withdraws the user's proposals that have other values for the keyed records of a new draft. */
  async #correct({ network, signed, operation, isProposed }: Draft): Promise<void> {
    const type = editsIn(operation)[0]?.type ?? privateRecordsIn(operation).find(({ keyed }) => keyed)?.type;
    if (type === undefined || isProposed) return;

    const table = this.#table(type, {});
    const correct = { network, transaction: toBase64(signed.item) };
    await table.run({ correct }, [], {}, { send: (withdrawal) => table.commit(withdrawal) });
  }

  /** Returns what the user's organisation pays and receives by a draft, now or upon a later step. See also `effects`. */
  async payments(draft: Draft): Promise<Payment[]> {
    return [...(await this.effects(draft)).payments];
  }

  /** Returns the `payments` of a draft, and its limits, freezes and forced moves. Show this to signers. */
  effects(draft: Draft): Promise<Effects>;
  // `signed` is internal, so the published signature must not name it.
  async effects({ network, signed, operation }: Draft): Promise<Effects> {
    const asked = { network, transaction: toBase64(signed.item) };
    // A private revision does not repeat the one that it replaces, so a node must be asked.
    const type = privateRecordsIn(operation).find(({ consent }) => consent)?.type;
    if (type) return splitEffects(await this.#table(type, {}).run<WithCoreEffects<Effects>>({ payments: asked }, []));
    const { record_types } = await this.#privacy.types();
    const types = Object.fromEntries(
      record_types.flatMap(({ name, keyed }) => (keyed ? [[name, keyed] as const] : [])),
    );
    const { organisation } = this.user.identity;
    const versions = Object.fromEntries(
      record_types.flatMap(({ name, versions }) => (versions ? [[name, versions] as const] : [])),
    );
    const payments = { ...asked, organisation, types, versions };
    return splitEffects((await ask({ payments }, BadDraft)) as WithCoreEffects<Effects>);
  }

  /** Returns how long a proposal waits by default: 14 days, or one before version 3 of the rules. */
  proposalLifetimeMs(): Promise<number> {
    return this.#proposals.lifetimeMs();
  }

  /** Groups records of a type by the people who must sign them. Throws `BadRows` if the node refuses one. */
  async parties(type: string, records: Rows<unknown>, options: RecordsOptions = {}): Promise<Parties[]> {
    return partiesOf(this.#table(type, known(options, { privateTo: true })), records);
  }

  /**
   * Proposes records of a type without a key, in one proposal for each of their `parties`. Each that needs nobody is
   * submitted, and waited for. Throws `BadRows`, and sends none, if the node refuses one.
   *
   * If some fail, throws `IncompleteBatch` with the `results`. To repeat all would propose or commit the others twice.
   */
  async proposeAll(type: string, records: Rows<unknown>, options: ProposeAllOptions = {}): Promise<RowsResult[]> {
    return proposeAll(this.#table(type, known(options, PROPOSE_ALL_OPTIONS)), records, options);
  }

  /**
   * Returns all proposals that wait for signatures, or all of a folder. Only the organisation's nodes show private ones,
   * so they are asked first. A node cannot list the proposals that need a private record which it lacks.
   */
  async proposals(options: Pick<ProposalsQuery, "folder"> & GapOptions = {}): Promise<readonly api.WaitingProposal[]> {
    const { folder } = known(options, { folder: true, partial: true, onGaps: true, complete: true });
    return this.#proposals.all(folder, options);
  }

  /** Returns one page of them, and how many each folder has. */
  async proposalPage(query: ProposalsQuery = {}, signal?: AbortSignal): Promise<api.WaitingProposals> {
    return this.#proposals.page(query, signal);
  }

  /**
   * Returns a proposal; with `ended`, also if it waits no more. To sign it, read what it does, endorse it, and propose it
   * again. The `record` of a private one is checked against what was signed.
   */
  async proposal(id: string, options: { readonly ended?: boolean } = {}): Promise<Draft> {
    return (await this.#proposals.get(id, known(options, { ended: true }).ended))[1];
  }

  /** Returns the same, and what the node tells of it: whom it waits for, its notes, and how it ended. */
  async wholeProposal(
    id: string,
    options: { readonly ended?: boolean } = {},
  ): Promise<{ proposal: api.WholeProposal; draft: Draft }> {
    const [proposal, draft] = await this.#proposals.get(id, known(options, { ended: true }).ended);
    return { proposal, draft };
  }

  /**
   * Returns one of the `attachments` of a proposal. Throws `BadDraft` if it is not the file that was signed.
   *
   * @param privateId which of its `contents`, if several have a file of this name
   */
  proposalAttachment(draft: Draft, name: string, privateId?: string): Promise<Uint8Array> {
    return this.#proposals.attachment(draft, name, privateId);
  }

  /** Says that the user will not sign a proposal, and why. It ends if its policy cannot be met without who declined. */
  decline(id: string, reason: string): Promise<api.WholeProposal> {
    return this.#proposals.decline(id, reason);
  }

  /** Says something to the parties of a proposal. No other organisation gets it. */
  remark(id: string, text: string): Promise<api.WholeProposal> {
    return this.#proposals.remark(id, text);
  }

  /**
   * Signs proposals that the user has read, and waits for the commits of those that are then complete. One failure stops no
   * other. At the end, it throws `IncompleteBatch` with the `results`.
   */
  signAll(ids: readonly string[], options: BatchOptions = {}): Promise<ProposalResult[]> {
    return this.#proposals.signAll(ids, options);
  }

  /** Declines proposals. Failures are as for `signAll`. */
  declineAll(ids: readonly string[], reason: string, options: BatchOptions = {}): Promise<ProposalResult[]> {
    return this.#proposals.declineAll(ids, reason, options);
  }

  /**
   * Withdraws the user's signature on a proposal or a draft, or as an admin those of the organisation.
   *
   * Waits until that is on the ledger, and throws `Failed` if the proposal was committed first.
   */
  withdraw(proposal: string | Draft): Promise<void> {
    return this.#proposals.withdraw(proposal);
  }

  // Contracts

  /** Calls a contract, waits for the commit, and returns what the function returned. */
  async call(
    contract: string,
    name: string,
    argument?: unknown,
    options: { readonly fuel?: number } = {},
  ): Promise<string> {
    const { fuel = FUEL } = known(options, { fuel: true });
    const invoke = { contract, function: name, arguments: argument, fuel };
    const { result } = await (await this.send({ invoke })).committed();
    return result.result ?? "";
  }

  /** Asks a contract, without submitting anything. */
  async query(contract: string, name: string, argument?: unknown): Promise<string> {
    const path = route`/v1/contracts/${contract}/query/${name}`;
    const request = { type: "application/json", body: argument === undefined ? "" : askedJson(argument) };
    return (parseJson(textOf(await this.#connection.send("POST", path, request))) as api.Answered).result;
  }

  async #signPrivateRecord(
    record: unknown,
    options: SubmitOptions & { privateTo: readonly string[] },
    longestMs: Lifetime,
  ): Promise<Submission> {
    const { recordType, privateTo, keepForMs, endorsers } = options;
    // Copied before anything is waited for: the caller may change it afterwards.
    let copy = copyOf(record);
    const { attachments, files } = await readAttachments(options.attachments);
    const holders = this.#holders(privateTo);
    let fields: api.ComparedRow["private"];
    if (recordType !== undefined) {
      const listed = await this.#privacy.types();
      copy = (await this.#privacy.withComputed(recordType, copy)) ?? copy;
      fields = await this.#privateFields(listed, recordType, holders, copy);
    }
    const [needs, deadline] = [fields?.needs, Number(fields?.proposal_deadline ?? Infinity)];
    const lifetimeMs = Math.min(await longestMs, (keepForMs ?? Infinity) / 2);
    const terms = {
      holders,
      ...(needs && { needs }),
      // All members see a deadline, so it is signed only if the lifetime is too long.
      ...(deadline < Date.now() + lifetimeMs + 60_000 && { deadline }),
      ...(recordType !== undefined && { type: recordType }),
      ...(keepForMs !== undefined && { until: Date.now() + Math.trunc(keepForMs) }),
    };
    const seed = crypto.getRandomValues(new Uint8Array(32));
    const held = { author: this.user.identity, seed, record: copy, attachments };
    const content = contentToSend(held);
    const signed = await sign(this.#theSigner(), { private: { root: rootOf(held), ...terms } }, lifetimeMs, endorsers);
    const item = encode({ transaction: signed.item, content });
    return new Submission({ ...signed, item }, this.#connection, this.#receipts, record, { holders, files });
  }

  /** Asks a holder whose signatures a private record needs and by when, if that depends on the content. */
  async #privateFields(
    listed: api.RecordTypes,
    type: string,
    holders: string[],
    content: object,
  ): Promise<api.ComparedRow["private"]> {
    const found = listed.record_types.find(({ name, keyed }) => name === type && !keyed);
    if (!found?.checks && !JSON.stringify(found?.policy ?? null).includes('"organisation_in"')) return undefined;
    const request = { type: "application/json", body: writeJson({ holders, rows: [{ content }] }), only: holders };
    const answer = await this.#connection.send("POST", route`/v1/record-types/${type}/compare`, request);
    return (parseJson(textOf(answer)) as api.ComparedRows).rows[0]?.private;
  }

  #holders(privateTo: readonly string[]): string[] {
    return [...new Set([this.user.identity.organisation, ...privateTo])].sort(compareNames);
  }

  #theSigner(): Promise<Signer> {
    const { identity, key, genesis } = this.user;
    this.#signer ??= networkOf(genesis)
      .then((network) => ({ identity, key, network: fromHex(network) }))
      .catch((error: unknown) => {
        // The next question tries again.
        this.#signer = undefined;
        throw error;
      });
    // A check may fail before anybody waits for it.
    this.#signer.catch(() => undefined);
    return this.#signer;
  }

  // Records with a key

  /** Returns the records of a type with a key, to load, read and amend them. */
  records<Content extends object = Fields>(type: string, options: TableOptions = {}): KeyedRecords<Content> {
    return new KeyedRecords(this.#table(type, known(options, { privateTo: true, publicOnly: true })));
  }

  /** Returns a book, to set it and to read its balances. */
  book(name: string): Book {
    return new Book({ user: this.user, connection: this.#connection, send: this.send.bind(this) }, name);
  }

  #table(type: string, { privateTo, publicOnly }: TableOptions): Table {
    if (privateTo && publicOnly) throw new TypeError("give either privateTo or publicOnly");
    const session: Session = {
      user: this.user,
      privacy: this.#privacy,
      connection: this.#connection,
      proposals: this.#proposals,
      send: (operation, options) => this.send(operation, options),
      table: (name, options) => this.#table(name, options),
      sign: async ({ operation, content, record, only, endorse, attach }, options) => {
        const { endorsers, files, lifetimeMs = this.#lifetimeMs, keepForMs = Infinity } = options;
        const [encoded, lifetime] = [new Encoded(fromBase64(operation)), Math.min(lifetimeMs, keepForMs / 2)];
        const signed = await signAny(this.#theSigner(), encoded, lifetime, endorse ? endorsers : []);
        const item = content
          ? encode({ transaction: signed.item, content: new Encoded(fromBase64(content)) })
          : signed.item;
        const custody = only || files?.size ? { holders: only ?? [], files: new Map(attach ? files : []) } : undefined;
        return new Submission({ ...signed, item }, this.#connection, this.#receipts, record, custody);
      },
      frames: (query, options, isPrivate) => this.#frames(query, options, isPrivate),
    };
    return new Table(session, type, privateTo === undefined ? undefined : this.#holders(privateTo), publicOnly);
  }

  /**
   * Commits what the functions of `edits` return, also of several types: all of it, or none. Public and private
   * records can be mixed, if the private ones have the same holders.
   *
   * A conflict, such as a record that has changed since it was read, throws a refusal such as `StaleRevision`, or `Failed`.
   */
  async revise(
    edits: readonly Edit[],
    options: EndorseOptions & EditOptions & Pick<SubmitOptions, "attachments"> = {},
  ): Promise<Committed> {
    known(options, { ...ENDORSE_OPTIONS, ...EDIT_OPTIONS, attachments: true });
    return (await (await this.#signOperation({ revise: edits }, options)).start(options)).committed();
  }

  /** Signs edits as `revise` does, and submits nothing. `propose` takes the result. */
  async draftEdits(
    edits: readonly Edit[],
    options: EditOptions & Pick<RecordDraftOptions, "attachments" | "lifetimeMs"> = {},
  ): Promise<Draft> {
    known(options, { ...EDIT_OPTIONS, attachments: true, lifetimeMs: true });
    const lifetimeMs = this.#proposals.lifetimeOr(options.lifetimeMs);
    return Draft.ofKept((await this.#signOperation({ revise: edits }, options, lifetimeMs)).kept, this.user.genesis);
  }

  /** Signs any operation. Edits that may be private or have moves go through the client core. */
  async #signOperation<Other = never>(
    operation: Operation,
    options: EditOptions & Pick<SubmitOptions, "attachments" | "endorsers">,
    lifetime: Lifetime = this.#lifetimeMs,
    signInstead?: (proposal: string) => Promise<Other>,
  ): Promise<Submission | NoInfer<Other>> {
    const edits = (operation.revise ?? []) as readonly Edit[];
    const first = edits[0];
    if (!first) {
      refuseEditOptions(options);
      return this.#signPublic(operation, operation, options, lifetime);
    }

    // Read before anything is waited for: the caller may change them afterwards.
    const published = structure({ ...operation, revise: edits.map((edit) => ({ ...edit, holders: undefined })) });
    const [text, types, isHeld] = [writeJson(edits), edits.map(({ type }) => type), edits.some((one) => one.holders)];
    const { endorsers = [] } = options;
    const { attachments, files } = await readAttachments(options.attachments);
    const isCompared = isHeld || (await this.#privacy.needComparing(types));
    // The list of types has just been read, so it knows of private records that this program has loaded.
    const mayDisclose = types.some((type) => this.#privacy.isMixed(type));
    if (isCompared || mayDisclose || signInstead) {
      const table = this.#table(first.type, {});
      const prepared = await table.prepare(
        parseWithFloats(text) as Edit[],
        options,
        attachments,
        signInstead !== undefined,
      );
      if (prepared.waiting && signInstead) return signInstead(prepared.waiting);
      if (isCompared) return table.session.sign(prepared, { endorsers, files, lifetimeMs: await lifetime });
    }
    await this.#privacy.runChecks(types, `{"revise":${text}}`);
    const encoded = new Encoded(encode(withDocuments(published, attachments)));
    const signed = await signAny(this.#theSigner(), encoded, lifetime, endorsers);
    const custody = files.size > 0 ? { holders: [], files } : undefined;
    return new Submission(signed, this.#connection, this.#receipts, operation, custody);
  }

  // Documents

  /** Returns the name, size and SHA-256 of each document of a committed transaction, as its receipt proves them. */
  async documents(transaction: string): Promise<readonly api.Attachment[]> {
    const proven = await (await this.receipt(transaction)).verify();
    return proven.kind === "receipt" && proven.result.status !== "failed"
      ? documentsIn(proven.transaction.operation)
      : [];
  }

  /** Returns one of them. A node that gives other bytes than were signed is skipped. */
  async document(transaction: string, name: string): Promise<Uint8Array> {
    const signed = (await this.documents(transaction)).find((one) => one.name === name);
    if (!signed) throw new TypeError(`transaction ${transaction} has no document of this name: see its documents`);
    const path = route`/v1/transactions/${transaction}/attachments/${name}`;
    return this.#connection.ask("GET", path, {}, ({ body }) => checked(body, signed));
  }

  // Private records

  /** Returns a private record that the user's organisation holds. Here and below, a record in a batch is named by its `private_id`. */
  async private(transaction: string): Promise<PrivateRecord> {
    const json = parseJson(await this.#private(transaction)) as api.PrivateContent;
    const { content, holders } = json;
    return { id: transaction, record: content.record, holders, attachments: content.attachments ?? [], json };
  }

  /** Returns a file that is attached to a private record. */
  async attachment(transaction: string, name: string): Promise<Uint8Array> {
    const path = route`/v1/transactions/${transaction}/attachments/${name}`;
    return (await this.#connection.send("GET", path, { only: [this.user.identity.organisation] })).body;
  }

  /** Gives a private record to one more organisation. */
  async share(transaction: string, organisation: string): Promise<Committed> {
    const { root } = await this.#committedPrivate(transaction);
    const submission = await this.send({ custody: { share: { record: transaction, root, with: organisation } } });
    return submission.committed();
  }

  /**
   * Has the current holders destroy a private record. An admin of each must agree. A former holder keeps its
   * revisions until it calls this, too.
   */
  async purge(transaction: string, options: EndorseOptions = {}): Promise<Committed> {
    known(options, ENDORSE_OPTIONS);
    const own = this.user.identity.organisation;
    const current = await this.#currentHolders(transaction);
    const holders = current.includes(own) ? current : [own];
    return (await this.send({ custody: { purge: { record: transaction, holders } } }, options)).committed();
  }

  /** Proves some fields of a private record to anybody, and tells nothing of the others. */
  async disclose(transaction: string, fields: readonly string[]): Promise<Proof> {
    const content = memberAsWritten(await this.#private(transaction), "content");
    const receipt = await this.receipt(transaction);
    return new Proof(await disclose(receipt.text, content, fields), this.user.genesis, transaction, receipt.superseded);
  }

  async #private(transaction: string): Promise<string> {
    const request = { only: [this.user.identity.organisation] };
    return textOf(await this.#connection.send("GET", route`/v1/transactions/${transaction}/private`, request));
  }

  async #committedPrivate(transaction: string): Promise<api.PrivateRecord> {
    const { found } = await this.#found(transaction);
    const record = privateRecordsIn(found.operation)[privateIdsOf(found).indexOf(transaction)];
    if (record) return record;
    const why = found.operation.batch ? "is a batch: give the private_id of a record" : "holds no private record";
    throw new TypeError(`transaction ${transaction} ${why}`);
  }

  async #currentHolders(id: string): Promise<readonly string[]> {
    const { type, holders, leaving, first_holders: privateTo = holders } = await this.#committedPrivate(id);
    const after = holders.filter((one) => !leaving?.includes(one));
    if (!type || !(await this.#privacy.hasAny([type]))) return after;
    try {
      const { key, owner } = (await this.private(id)).json;
      if (!key || !owner) return after;
      const isCommon = (await this.entries("record-types")).some(({ name, keyed }) => name === type && keyed?.common);
      return (await this.records(type, { privateTo }).get(isCommon ? key : `${key}@${owner}`)).holders ?? after;
    } catch (error) {
      // A lost record can be purged, too. The ledger refuses holders that are not the current ones.
      if (error instanceof LedgerError) return after;
      throw error;
    }
  }

  // Reading

  /** Returns the status of the node that answers: its last block, its peers, and who is missing. */
  status(): Promise<api.Status> {
    return this.#connection.json("/v1/status");
  }

  /**
   * Returns a transaction on the ledger, or one that waits for a block.
   *
   * Throws `Expired` or `Rejected` if it will never be committed.
   */
  async transaction(transaction: string): Promise<Transaction> {
    const { node, found, place } = await this.#found(transaction);
    const [complete = found] = await (place
      ? this.#contents.complete(node, [found])
      : this.#contents.believed(node, [found]));
    return transactionOf(complete, place);
  }

  /** Returns a transaction as a node tells it, and its place if it is on the ledger. */
  async #found(id: string): Promise<{ node: string; found: api.Transaction; place: api.Committed | undefined }> {
    const path = route`/v1/transactions/${id}`;
    const { node, outcome } = await this.#connection.ask("GET", path, {}, (answer) => {
      return { node: answer.node, outcome: parseJson(textOf(answer)) as Outcome };
    });
    if (outcome.status === "dumped" || outcome.status === "rejected") throw neverCommitted(outcome);
    const found = outcome.transaction;
    if (!found || (found.id !== id && !privateIdsOf(found).includes(id)))
      throw new LedgerError(`no node shows transaction ${id}`);
    const place = outcome.status === "committed" ? outcome : undefined;
    return { node, found, place };
  }

  /** Finds transactions by their records, author or time. */
  transactions(search: Search = {}): AsyncGenerator<Found, void> {
    return find(this.#connection, this.#contents, search);
  }

  /** Returns the proof that a transaction was committed, and with which result. */
  receipt(transaction: string): Promise<Proof> {
    return this.#receipt(transaction, [ReceiptNotReady]);
  }

  async #receipt(transaction: string, passing: readonly (typeof Refused)[]): Promise<Proof> {
    const end = performance.now() + RECEIPT_PATIENCE_MS;
    for (;;) {
      try {
        const answer = await this.#connection.send("GET", route`/v1/transactions/${transaction}/receipt`);
        return new Proof(textOf(answer), this.user.genesis, transaction, answer.superseded);
      } catch (error) {
        // It needs the next block, which comes within half a second.
        if (!passing.some((kind) => error instanceof kind) || performance.now() > end) throw error;
        await pause(RECEIPT_PAUSE_MS, this.#connection.closing);
      }
    }
  }

  /**
   * Returns all records of a type that concern an organisation in a period, with the proof that none is missing. The type
   * needs a `tally`. Throws `BadProof` if the node's answer does not hold, or is about something else.
   */
  statement(type: string, options?: PeriodOptions & { readonly out?: never }): Promise<Statement<Blob>>;
  statement(type: string, options: PeriodOptions): Promise<Statement<Blob | string>>;
  statement(type: string, options: PeriodOptions = {}): Promise<Statement<Blob | string>> {
    return fetchPeriod({ user: this.user, connection: this.#connection }, type, options);
  }

  /** Like `statement`, for a balance in a book, and with `since` for all its movements. */
  balanceProof(book: string, options: BalanceProofOptions & { readonly out?: never }): Promise<BalanceProof<Blob>>;
  balanceProof(book: string, options: BalanceProofOptions): Promise<BalanceProof<Blob | string>>;
  balanceProof(book: string, options: BalanceProofOptions): Promise<BalanceProof<Blob | string>> {
    return fetchBalance({ user: this.user, connection: this.#connection }, book, options);
  }

  /** Returns all entries of a kind. */
  async entries<Kind extends keyof Kinds>(kind: Kind): Promise<readonly Kinds[Kind]["listed"][]> {
    const listed = await this.#connection.json<Record<string, Kinds[Kind]["listed"][]>>(route`/v1/${kind}`);
    // The list is the only member, and its name is that of the kind.
    return Object.values(listed)[0] ?? [];
  }

  /**
   * Returns one entry, such as `entry("users", "trader@Org01")`.
   *
   * It is as it was before the last block, because this is the newest state that can be proven.
   */
  entry<Kind extends keyof Kinds>(kind: Kind, name: string): Promise<Kinds[Kind]["entry"]> {
    return this.#connection.json(route`/v1/${kind}/${name}`);
  }

  /** Returns the proposals, breaks and steps that wait for the user. */
  async inbox(options: Pick<GapOptions, "partial"> = {}): Promise<api.Inbox> {
    const { query } = new GapReport(known(options, { partial: true }));
    return this.#connection.json<api.Inbox>("/v1/inbox", { query, only: [this.user.identity.organisation] });
  }

  /** Returns what users are called, by `name@organisation`. Nothing proves it: show the identity beside it. */
  async displayNames(): Promise<ReadonlyMap<string, string>> {
    const { display_names } = await this.#connection.json<api.DisplayNames>("/v1/display-names");
    return new Map(display_names.map(({ user, display_name }) => [`${user.name}@${user.organisation}`, display_name]));
  }

  /** Sets the user's own display name, or as an admin one of the organisation. `null` erases it at all nodes. */
  async setDisplayName(user: string, name: string | null): Promise<void> {
    await this.#connection.send("PUT", route`/v1/users/${user}/display-name`, {
      type: "application/json",
      body: JSON.stringify({ display_name: name ?? "" }),
      only: [this.user.identity.organisation],
    });
  }

  /** Returns the proof of an entry, or that there is none. */
  async prove(kind: keyof Kinds, name: string): Promise<Proof> {
    const path = route`/v1/${kind}/${name}`;
    const answer = await this.#connection.send("GET", path, { query: { proof: "true" } });
    return new Proof(textOf(answer), this.user.genesis, `${KEYS[kind]}/${name}`);
  }

  /** Yields who changed an entry, the first change first. */
  async *history(kind: keyof Kinds, name: string): AsyncGenerator<api.HistoricChange, void> {
    const path = route`/v1/${kind}/${name}/history`;
    for (let after: string | undefined | null; after !== null;) {
      const page: api.Changes = await this.#connection.json(path, { query: { after } });
      yield* page.changes;
      after = page.next;
    }
  }

  /**
   * Yields each block once, from a height on, and then new ones as they are committed.
   *
   * Without a height, it begins with the block after the last one at the time of this call. It goes on across a
   * recovery of the network, and warns if the user's genesis file is from before.
   *
   * Throws `ChainReplaced` if a block does not follow the one before it. To have the first one checked, too, give the hash
   * of the last block that you stored: `blocks({ start: height + 1, previous: hash })`.
   */
  blocks(options: BlocksOptions = {}): AsyncGenerator<Block, void> {
    const { start, previous, withoutLost, recordType, where = [], signal } = known(options, BLOCKS_OPTIONS);
    if (previous && start === undefined)
      throw new TypeError("previous is the hash of the block before start: give both");
    const filter = { type: recordType, where: conditionsOf(where) };
    const frames = followChain(this.#connection, this.#from(start), filter, () => this.#network(), previous, {
      signal,
    });
    return map(frames, async ({ node, frame }) => {
      const lostAt = withoutLost ? frame.height : undefined;
      return [blockOf({ ...frame, content: await this.#contents.complete(node, frame.content, { signal, lostAt }) })];
    });
  }

  /**
   * Yields the blocks as they were signed, with their certificates and results, from a height to the last one that the
   * node has. Only their heights are checked here: the caller has all that it needs to verify them.
   */
  certifiedBlocks(start = 1): AsyncGenerator<CertifiedBlock, void> {
    return certifiedBlocks(this.#connection, start);
  }

  /** Yields the events of a contract, each once, from a height on, and then new ones as they come. */
  events(
    contract: string,
    options: FollowOptions & { readonly name?: string } = {},
  ): AsyncGenerator<ContractEvent, void> {
    const { name } = known(options, { ...FOLLOW_OPTIONS, name: true });
    const frames = this.#frames<api.ContractEvents>({ contract, event: name }, options);
    return map(frames, ({ height, events }) => events.map((event) => ({ height, ...event })));
  }

  /** Yields the frames of a stream that does not have every block. */
  #frames<Frame extends { readonly height: number }>(
    query: Query,
    { start, signal }: FollowOptions,
    isPrivate?: () => Promise<boolean>,
  ): AsyncGenerator<Frame, void> {
    let checkNetwork: StreamOptions["check"];
    const check = async (node: Node, next: number, end: AbortSignal) => {
      const { organisation } = this.user.identity;
      if ((await isPrivate?.()) && (await node.owner(end)) !== organisation) {
        throw new Untrusted(`${node.url} cannot show private records: use a node of ${organisation}`);
      }
      checkNetwork ??= networkCheck(await this.#network());
      await checkNetwork(node, next, end);
    };
    const streamOptions = { signal, check };
    return map(follow<Frame>(this.#connection, this.#from(start), query, streamOptions), ({ frame }) => [frame]);
  }

  /** Returns the id of the network, if there is a genesis file that tells. */
  async #network(): Promise<string | undefined> {
    return this.user.genesis ? toHex((await this.#theSigner()).network) : undefined;
  }

  #from(start: number | undefined): Promise<number> {
    const from = start === undefined ? this.#nextHeight() : Promise.resolve(start);
    // The reader of the stream gets the error.
    from.catch(() => undefined);
    return from;
  }

  async #nextHeight(): Promise<number> {
    return (await this.status()).height + 1;
  }
}

async function* map<Given, Result>(
  source: AsyncIterable<Given>,
  change: (one: Given) => readonly Result[] | Promise<readonly Result[]>,
): AsyncGenerator<Result, void> {
  for await (const one of source) yield* await change(one);
}

function recordOf(record: unknown, type: string | undefined): Operation {
  return { record: { ...(type !== undefined && { type }), contents: [record] } };
}
