import { type api, visible } from "minidlt/browser";

import { sentence } from "../../formats/words.js";
import { More } from "../../ui/more.js";
import { isFailedCheck } from "../submit/field-errors.js";

/** Says why an action is not possible. The text of a rule is for those who ask for it. */
export function Reason({ action, of }: { readonly action: string; readonly of: api.Refusal }) {
  const check = of.errors?.find(isFailedCheck);
  const cause = check ? (check.values.message ?? "its conditions are not met") : of.detail;
  return (
    <div class="quiet small">
      <p>{visible(sentence(`You cannot ${action} now: ${cause}`))}</p>
      {check && <More title="Details">{() => <p>{visible(sentence(check.message))}</p>}</More>}
    </div>
  );
}
