/** Closing a dated book. */

import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { DAY_MS, dayOf } from "../../formats/days.js";
import { useSession } from "../../ledger/session.js";
import { leavesOf } from "../../registry/policy.js";
import { Form } from "../../signing/form.js";
import { FormButton } from "../../ui/form-button.js";
import { DAY_INPUT, InputField } from "../../ui/inputs.js";

/** Offered to everybody whose signature counts for the authority. */
export function CloseBook({ entry: { name = "", authority, closed_through } }: { readonly entry: api.Book }) {
  const { identity, roles } = useSession().me;
  const [through, setThrough] = useState("");
  const namesUser = ({ organisation = identity.organisation, majority, role = majority }: api.Policy) =>
    organisation === identity.organisation && roles.some((own) => own === role);
  return (
    <FormButton label="Close a period" isAllowed={leavesOf(authority).some(namesUser)}>
      {(close) => (
        <Form
          title={`Close book ${name}`}
          submit="Check and sign"
          operation={{ change: { close_book: { name, through } } }}
          close={close}
        >
          <InputField
            label="Last day to close, in UTC"
            type="date"
            min={closed_through ? dayOf(Date.parse(closed_through) + DAY_MS) : DAY_INPUT.min}
            max={dayOf(Date.now() - DAY_MS)}
            required
            value={through}
            set={setThrough}
          />
        </Form>
      )}
    </FormButton>
  );
}
