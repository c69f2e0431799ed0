/** What operations do, in words: the same on all screens, before they are signed and afterwards. */

import { type api, writeJson } from "minidlt/browser";

import { privateEditOf } from "../formats/keys.js";
import { listsOf } from "../formats/lists.js";
import { isSameSchema } from "../formats/schema-changes.js";
import { counted, enumerate, nameOf } from "../formats/words.js";
import { keyFacts } from "../registry/key-rules.js";
import { type Keys, NO_KEYS } from "../registry/keys.js";
import { CONSENT, rulesVersion } from "../registry/policy.js";
import { type Tallied, hasTally } from "../registry/record-type.js";
import { roleName } from "../registry/roles.js";
import { editsTitle } from "./edit-titles.js";

/** Operations as they are searched for, and what to call them. */
export const KINDS: readonly (readonly [operation: string, words: string])[] = [
  ["record", "Records"],
  ["revise", "Keyed records"],
  ["private", "Private records"],
  ["batch", "Batches"],
  ["custody", "Private records shared or destroyed"],
  ["decide", "Decisions of keepers"],
  ["invoke", "Contract calls"],
  ["contract", "Contract changes"],
  ["change", "Changes of members, policies and record types"],
  ["withdraw", "Withdrawals of proposals"],
  ["evidence", "Evidence against validators"],
];

/** Such a request has the form of a move, and the new key signs it. */
export function replacesRecoveryKey({ moves, recovery_key, next_recovery_key }: api.JoinRequest): boolean {
  return moves === true && recovery_key === next_recovery_key;
}

/** Names a kind of operation, such as `custody`. */
export function kindInWords(operation: string): string {
  return KINDS.find(([kind]) => kind === operation)?.[1] ?? `Operation ${operation}`;
}

/** Returns the operation as it is found by, such as `enrol_user` or `contract.deploy`. */
export function kindsOf(operation: api.SignedOperation): readonly string[] {
  if (operation.batch) return ["batch", "private", ...(operation.batch.edits ? ["revise"] : [])];
  const [kind = ""] = Object.keys(operation);
  const [part = ""] = Object.keys(operation.change ?? operation.contract ?? operation.custody ?? {});
  return [kind, kind === "change" ? part : `${kind}.${part}`];
}

/** A change of a contract, with its module or with what stands in its place. */
type ContractChange = api.ContractChange | api.ToldContractChange;

export type Operation = Omit<api.SignedOperation, "contract"> & { readonly contract?: ContractChange };

/** What a change of a record type sets. The type before it has the same. */
type RecordType = Pick<api.SetRecordType, "schema" | "standing" | "keyed" | "indexes"> &
  Tallied & { readonly policy?: api.Policy | null };

/** What an operation does not say by itself. */
interface Context {
  /** The record type that it changes. Changes name all of a type, so without it they do not tell what is new. */
  readonly before?: RecordType | undefined;
  readonly keys?: Keys;
}

/** Tells what an operation does, such as "Enrol user clerk@Org01 as submitter". */
export function titleOf(operation: Operation, { before, keys = NO_KEYS }: Context = {}): string {
  const { record, revise, private: secret, batch, custody, evidence, change, contract, invoke, withdraw } = operation;
  if (change?.set_record_type) return recordTypeTitle(change.set_record_type, before);
  if (change?.set_definitions) return definitionsTitle(change.set_definitions);
  if (change) return changeTitle(change);
  if (contract) return contractTitle(contract);
  if (invoke) return `Call ${invoke.function} of contract ${invoke.contract}`;
  if (revise) return editsTitle(revise, keys);
  if (secret) return privateTitle(secret);
  if (batch) return batchTitle(batch, keys);
  if (custody?.share) return `Share private record ${short(custody.share.record)} with ${custody.share.with}`;
  if (custody) return `Destroy private record ${short(custody.purge?.record ?? "")}`;
  if (withdraw) return `Withdraw the signature of ${nameOf(withdraw.user)} on proposal ${short(withdraw.proposal)}`;
  if (evidence) return evidenceTitle(evidence);
  if (operation.decide) return decisionTitle(operation.decide);
  if (record === undefined) return "Unknown operation";
  return `Submit ${counted(record.contents.length, "record")}${record.type === undefined ? "" : ` of type ${record.type}`}`;
}

function privateTitle(secret: api.PrivateRecord): string {
  const { type = "record", holders } = secret;
  const edit = privateEditOf(secret);
  const who = enumerate(holders);
  if (edit?.is === "secret") return `Create the secret that hides the keys of private ${type} records of ${who}`;
  if (edit?.is === "amend") return `Amend a private ${type} of ${who}: revision ${edit.revision}`;
  if (edit?.is === "cancel") return `Cancel a private ${type} of ${who}`;
  return `${edit ? "Create" : "Submit"} a private ${type} for ${who}`;
}

/** It has no private key or value, because the browser stores titles. */
function batchTitle({ private: records, edits }: api.PrivateBatch, keys: Keys): string {
  const verbs = listsOf(records.map((one) => [privateEditOf(one)?.is, one] as const));
  const deeds = enumerate([...verbs].map(([verb, { length }]) => `${verb} ${counted(length, "private record")}`));
  const types = enumerate([...new Set(records.flatMap(({ type }) => type ?? []))], "or");
  const title = `${deeds} of type ${types} for ${enumerate(records[0]?.holders ?? [])}`;
  return edits ? `${editsTitle(edits, keys)}; ${title}` : title.replace(/^./, (first) => first.toUpperCase());
}

function decisionTitle({ transactions, refused, extracts: [first] }: api.Decision): string {
  if (first && transactions.length === 0) return `Restate the accounts of ${first.organisation} in ${first.book}`;
  const counts = Object.entries({ accept: transactions.length - refused.length, refuse: refused.length });
  const deeds = counts.flatMap(([verb, count]) => (count > 0 ? `${verb} ${counted(count, "transaction")}` : []));
  return `As keeper of private books, ${enumerate(deeds)}`;
}

function evidenceTitle({ votes, proposals }: api.Evidence): string {
  if (votes) return `Prove that ${nameOf(votes.first.voter)} voted twice for block ${votes.first.vote.height}`;
  if (!proposals) return "Prove that a validator contradicted itself";
  const { proposer, proposal } = proposals.first;
  return `Prove that ${nameOf(proposer)} proposed two blocks ${proposal.height}`;
}

const STANDINGS: Readonly<Record<api.Standing, string>> = {
  active: "Resume",
  suspended: "Suspend",
  revoked: "Revoke",
};

function changeTitle(change: api.Change): string {
  const { enrol_user, change_user, enrol_node, change_node, add_organisation, change_organisation } = change;
  const { remove_organisation, set_policy, set_book, accept_record_type: accept } = change;
  if (accept) return `Accept the added holders and readers of record type ${accept.name} for ${accept.organisation}`;
  if (enrol_user) return `Enrol user ${nameOf(enrol_user.user)} as ${rolesText(enrol_user.roles)}`;
  if (change_user) return memberTitle(`user ${nameOf(change_user.user)}`, change_user);
  if (enrol_node)
    return `Enrol node ${nameOf(enrol_node.node)} ${enrol_node.address ? `at ${enrol_node.address}` : "without an address"}`;
  if (change_node) return memberTitle(`node ${nameOf(change_node.node)}`, change_node);
  if (change.revoke_certificates) return `Revoke certificates of ${nameOf(change.revoke_certificates.member)}`;
  if (change.replace_admin) {
    const { admin } = change.replace_admin.request;
    return `Replace the admins of ${admin.organisation} with ${nameOf(admin)}`;
  }
  if (change.join && replacesRecoveryKey(change.join.request))
    return `Replace the recovery key of ${change.join.request.organisation}`;
  if (change.join)
    return `Let organisation ${change.join.request.organisation} ${change.join.request.moves ? "move" : "join"}`;
  if (change.set_vote)
    return `${change.set_vote.votes ? "Grant" : "Revoke"} the vote of ${change.set_vote.organisation}`;
  if (add_organisation) return `Let organisation ${add_organisation.organisation} join`;
  if (remove_organisation) return `Remove organisation ${remove_organisation.organisation}`;
  if (change_organisation) {
    const { ca, organisation } = change_organisation;
    return ca === undefined ? `Drop the former CA of ${organisation}` : `Replace the CA of ${organisation}`;
  }
  if (set_book) return `${set_book.revision === undefined ? "Create" : "Change"} book ${set_book.name}`;
  if (change.close_book) return `Close book ${change.close_book.name} through ${change.close_book.through}`;
  if (set_policy) {
    const version = rulesVersion(set_policy.name);
    if (version === undefined) return `Set policy ${set_policy.name}`;
    const isConsent = writeJson(set_policy.policy) === writeJson(CONSENT);
    return isConsent
      ? `Agree on version ${version} of the rules`
      : `Withdraw the consent to version ${version} of the rules`;
  }
  return "Change the ledger";
}

/** More definitions of one kind are only counted. */
const MAX_NAMED = 3;

function definitionsTitle({ books = [], record_types = [], policies = [] }: api.SetDefinitions): string {
  const named = (list: readonly { name: string }[], singular: string, plural: string) =>
    list.length > MAX_NAMED ? [`${list.length} ${plural}`] : list.map(({ name }) => `${singular} ${name}`);
  const names = [
    named(books, "book", "books"),
    named(record_types, "record type", "record types"),
    named(policies, "policy", "policies"),
  ];
  return `Set ${enumerate(names.flat())}`;
}

function recordTypeTitle(set: api.SetRecordType, before: RecordType | undefined): string {
  const { name, revision, schema, policy = null, standing } = set;
  if (revision === undefined) return `Create record type ${name}`;
  if (before === undefined) return `Change record type ${name}${standing ? `: now ${standing}` : ""}`;
  const { standing: then = "active" } = set;
  const verb = then === (before.standing ?? "active") ? "Change" : STANDINGS[then];
  const [facts, earlier] = [keyFacts(set), keyFacts(before)];
  const others = [
    !isSameSchema(schema, before.schema) && "other fields",
    writeJson(policy) !== writeJson(before.policy ?? null) && "other signers",
    ...facts.map(({ topic, text }, at) => text !== earlier[at]?.text && `other ${topic}`),
    hasTally(set) && !hasTally(before) && "a tally",
  ].filter((part) => part !== false);
  return `${verb} record type ${name}${others.length > 0 ? `: ${enumerate([...new Set(others)])}` : ""}`;
}

/** What becomes of a user or a node. */
function memberTitle(whom: string, change: Omit<api.ChangeUser, "user"> | Omit<api.ChangeNode, "node">): string {
  const { standing, public_key, roles } = change;
  const verb = standing ? STANDINGS[standing] : public_key === undefined ? "Change" : "Replace the key of";
  const more = [
    standing && public_key !== undefined && "with another key",
    roles && `now ${rolesText(roles)}`,
    "gateways" in change && change.gateways && `may use ${enumerate(change.gateways.map(nameOf)) || "no node"}`,
    "address" in change &&
      change.address !== undefined &&
      (change.address ? `now at ${change.address}` : "only dials out"),
  ].filter(Boolean);
  return `${verb} ${whom}${more.length > 0 ? `: ${more.join("; ")}` : ""}`;
}

function rolesText(roles: readonly string[]): string {
  return enumerate(roles.map(roleName)) || "without roles";
}

function contractTitle(change: ContractChange): string {
  const { deploy, update, approve, withdraw, disable, enable } = change;
  if (deploy) return `Deploy contract ${deploy.name}, version ${deploy.version}`;
  if (update) return `Update contract ${update.name} to version ${update.version}`;
  if (approve) return `Approve what is proposed for contract ${approve.name}`;
  if (withdraw) return `Withdraw what is proposed for contract ${withdraw.name}`;
  return disable ? `Disable contract ${disable.name}` : `Enable contract ${enable?.name ?? ""}`;
}

function short(id: string): string {
  return `${id.slice(0, 12)}…`;
}
