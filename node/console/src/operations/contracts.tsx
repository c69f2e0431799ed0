/** What changes of contracts set. */

import type { api } from "minidlt/browser";

import { href, usePath } from "../browser/router.js";
import { counted, nameOf } from "../formats/words.js";
import type { FieldComparison } from "./rows.js";
import { policyRow } from "./rules.js";

export function contractRows(change: api.ToldContractChange, now?: api.Contract): readonly FieldComparison[] {
  const { deploy, update, approve, withdraw, disable, enable } = change;
  const set = deploy ?? update;
  if (set) return setRows(set, now);
  if (disable ?? enable) return [{ what: "State", now: now?.standing, then: disable ? "disabled" : "active" }];
  const { proposal } = (approve ?? withdraw)!;
  // Another proposal may have taken its place.
  if (now?.proposal !== proposal) return [{ what: "Proposal", then: "withdrawn or replaced" }];
  if (withdraw) return [{ what: "Proposal", then: "withdrawn" }];
  // Of a new contract nothing is in force yet: its entry is what is proposed.
  return now.proposed ? setRows(now.proposed, now) : setRows(now);
}

/** What one has to know before one approves a proposal. */
export function approvalNote({ name }: api.ApproveContract, now: api.Contract) {
  const { author, module } = now.proposed ?? now;
  return (
    <>
      {nameOf(author)} proposed this version. <ContractLink name={name} />
      {module &&
        "Compare the module's SHA-256 with that of the module that you have built from its source, before you approve it."}
    </>
  );
}

/** Leads to the contract, unless its screen is shown. What is read to be signed stays where it is. */
function ContractLink({ name }: { readonly name: string }) {
  const [screen, shown] = usePath();
  if (screen === "contracts" && shown === name) return null;
  return (
    <>
      <a href={href("contracts", name)} target="_blank" rel="noreferrer">
        See the contract in a new tab
      </a>
      .{" "}
    </>
  );
}

type Version = Pick<api.ToldUpdateContract, "version" | "module" | "policy" | "invokers" | "migrate">;

function setRows(
  { version, module, policy, invokers, migrate }: Version,
  now?: api.Contract,
): readonly FieldComparison[] {
  return [
    { what: "Version", now: now?.version, then: version },
    ...(module
      ? [{ what: "Module", now: now && <ModuleView of={now.module} />, then: <ModuleView of={module} /> }]
      : []),
    ...(policy ? [policyRow(policy, now?.policy, "Who has to sign calls and changes")] : []),
    ...(invokers
      ? [{ ...(now && { now: "every contract manager" }), ...policyRow(invokers, now?.invokers, "Who may call it") }]
      : []),
    ...(migrate ? [{ what: "State of the contract", then: "changed by the module's function migrate" }] : []),
  ];
}

export function ModuleView({ of: { hash, bytes } }: { readonly of: api.ToldModule }) {
  return (
    <>
      {counted(bytes, "byte")}, SHA-256 <span class="mono">{hash}</span>
    </>
  );
}
