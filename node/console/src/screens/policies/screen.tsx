/** Who has to agree to what: the policies of the network. */

import type { api } from "minidlt/browser";

import { type ScreenProps, href } from "../../browser/router.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { History } from "../../operations/history.js";
import { isUsed, purposeOf, rulesVersion } from "../../registry/policy.js";
import { PolicyTree } from "../../registry/policy-tree.js";
import { WithRegistry, useRegistry } from "../../registry/registry.js";
import { useEditor } from "../../ui/editor.js";
import { FormButton } from "../../ui/form-button.js";
import { Notice } from "../../ui/notice.js";
import { SetPolicy } from "./form.js";

export function Policies({ path: [name] }: ScreenProps) {
  return (
    <>
      <div class="head">
        <h1>{name === undefined ? "Policies" : `Policy ${name}`}</h1>
        {name !== undefined && <a href={href("policies")}>All policies</a>}
      </div>
      <WithRegistry>{name === undefined ? <List /> : <Entry key={name} name={name} />}</WithRegistry>
    </>
  );
}

/** First those that the network uses. */
function byUse(one: api.PolicyEntry, other: api.PolicyEntry): number {
  return Number(isUsed(other.name ?? "")) - Number(isUsed(one.name ?? ""));
}

function List() {
  const { policies } = useRegistry();
  const maySet = hasRole(useSession(), "policyinvoker");
  return (
    <>
      <FormButton label="Add a policy" isAllowed={maySet}>
        {(close) => <SetPolicy close={close} />}
      </FormButton>
      <div class="columns">
        {[...policies].sort(byUse).map(({ name = "", policy }) => (
          <section class="card" key={name} aria-label={`Policy ${name}`}>
            <h2>
              <a href={href("policies", name)}>{name}</a>
            </h2>
            <p class="quiet">{purposeOf(name)}</p>
            <PolicyTree policy={policy} />
          </section>
        ))}
      </div>
    </>
  );
}

function Entry({ name }: { readonly name: string }) {
  const entry = useRegistry().policies.find((policy) => policy.name === name);
  const { edited, edit, close } = useEditor<api.PolicyEntry>();
  const maySet = hasRole(useSession(), "policyinvoker") && rulesVersion(name) === undefined;
  if (entry === undefined) return <Notice>There is no policy {name}.</Notice>;
  return (
    <>
      <section class="card" aria-label="Policy">
        <p class="quiet">{purposeOf(name)}</p>
        <PolicyTree policy={entry.policy} />
        {maySet && !edited && (
          <div class="row">
            <button {...edit(entry)}>Change</button>
          </div>
        )}
      </section>
      {edited && <SetPolicy entry={edited} close={close} />}
      <History kind="policies" name={name} revision={entry.revision} />
    </>
  );
}
