/** Client for minidlt in web pages. Node.js has all of it, too. */

export type * as api from "./api.js";
export { fromBase64, toBase64, toHex } from "./encoding/bytes.js";
export { encodeJson } from "./encoding/cbor.js";
export * as csv from "./encoding/csv.js";
export { documentsIn } from "./encoding/documents.js";
export { type Identity, parseIdentity } from "./encoding/identity.js";
export { parseJson, writeJson } from "./encoding/json.js";
export { type Key, type KeyKind, type SecretKey, parseKey, secretKey, withLowerS } from "./encoding/keys.js";
export type { Operation } from "./encoding/operation.js";
export { type Attachment, type PrivateContent, rootOf } from "./encoding/private-content.js";
export { type Audience, editsIn, privateIdsOf, privateRecordsIn, privateViewsOf } from "./encoding/rows.js";
export { type Member, type Signed, type Signer, messageOf, sign } from "./encoding/transaction.js";
export {
  BadDraft,
  BadProof,
  BadRows,
  CertificateExpired,
  ChainReplaced,
  Expired,
  Failed,
  LedgerError,
  type Problem,
  Refused,
  Rejected,
  type RowFault,
  Unanswered,
  Unreachable,
  Untrusted,
} from "./errors.js";
export type { GapOptions } from "./queries/gaps.js";
export type { BalancesOptions, Book } from "./keyed/book.js";
export * as edits from "./keyed/edits.js";
export type { AuthorityAct, Effects, Payment } from "./keyed/effects.js";
export type { ConsentOptions, EditOptions } from "./keyed/intent.js";
export { type CompareOptions, IncompleteLoad, type LoadOptions, type LoadReport, type Preview } from "./keyed/load.js";
export {
  BadDocument,
  DocumentBatch,
  type DocumentOptions,
  type MappedDocument,
  type MappedRecord,
  type MappingOptions,
  readDocument,
  readParties,
} from "./keyed/mapping.js";
export type { Edit, Fields, KeyedRecord } from "./keyed/record.js";
export type {
  AsOf,
  Break,
  LinksOptions,
  KeyedRecords,
  ListOptions,
  PrivateOption,
  RevisionEvent,
  TypeDefinition,
} from "./keyed/records.js";
export {
  IncompleteRun,
  type ReviewedRecord,
  type StepOptions,
  type StepReport,
  type UpgradeOptions,
  type UpgradeReport,
} from "./keyed/runs.js";
export { FUEL, Ledger } from "./ledger.js";
export type {
  BlocksOptions,
  EndorseOptions,
  FollowOptions,
  LedgerOptions,
  RecordDraftOptions,
  RecordsOptions,
  SubmitOptions,
  TableOptions,
} from "./options.js";
export type { Attachable, User } from "./platform.js";
export type { Evidence, FoundDocument } from "./proofs/documents.js";
export { type Explanation, adviceFor, explain, visible } from "./proofs/explanation.js";
export { type Hidden, type HideOptions, type Keep, type Opening, hide, verifyOpening } from "./proofs/openings.js";
export { Proof, networkOf, verify } from "./proofs/proof.js";
export { type RecordProof, verifyRecord } from "./proofs/record-proof.js";
export type {
  BalanceProof,
  BalanceSummary,
  Control,
  HistorySummary,
  PeriodSummary,
  ProvenMovement,
  Statement,
  StatementEntry,
  StatementRecord,
  StatementSummary,
} from "./proofs/statement.js";
export { printable, verifyPrintable } from "./proofs/printable.js";
export { type ReadOptions, findDocuments, verifyBalance, verifyStatement } from "./proofs/statement-file.js";
export type { Proven, ProvenEntry, ProvenFields, ProvenRecord, ProvenTransaction } from "./proofs/verifier.js";
export { type DraftChange, changesOf } from "./proposals/changes.js";
export { verifyNote } from "./proposals/note.js";
export type { Parties, Per, ProposeAllOptions, RowsResult } from "./proposals/parties.js";
export type { Folder, ProposalResult, ProposalsQuery, ProposeOptions } from "./proposals/proposals.js";
export type { Block, ContractEvent, Found, Kinds, Outcome, PrivateRecord, Transaction } from "./queries/model.js";
export type { Condition, Search } from "./queries/search.js";
export type { BalanceProofOptions, PeriodOptions, StatementOptions } from "./queries/statements.js";
export * as refusals from "./refusals.js";
export type { BulkResults, SubmitAllOptions } from "./submissions/bulk.js";
export type { Custody, Kept } from "./submissions/checkpoint.js";
export { Draft, type DraftOptions } from "./submissions/draft.js";
export type { Committed, KeepOptions, Submission, WaitOptions } from "./submissions/submission.js";
export { type BatchOptions, IncompleteBatch } from "./support/batch.js";
