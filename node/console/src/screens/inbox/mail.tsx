/** The person's subscription to mail about the inbox, if the node sends any. */

import { type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { get } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { Action } from "../../ui/action.js";
import { Checkbox, InputField } from "../../ui/inputs.js";
import { useResource } from "../../ui/load.js";
import { Notice } from "../../ui/notice.js";

const PATH = "/v1/inbox/mail";

export function Mail() {
  const [status, again] = useResource((signal) => get<api.MailStatus>(PATH, signal), []);
  return status.state === "ready" && status.value.available ? <MailForm status={status.value} again={again} /> : null;
}

function MailForm({ status, again }: { readonly status: api.MailStatus; readonly again: () => void }) {
  const { change } = useSession();
  const [typed, setTyped] = useState(status.address);
  const [daily, setDaily] = useState(status.daily);
  const subscribe = async (address: string) => {
    await change("PUT", PATH, { address, daily });
    again();
  };
  const when = status.daily ? "once a day, while anything waits" : "when something arrives";
  return (
    <section class="card" aria-label="Email">
      <h2>Email</h2>
      <p class="quiet" role="status">
        {status.address
          ? `You get a message at ${visible(status.address)} ${when}.`
          : "Get a message when something waits."}{" "}
        It has only a count and a link.
      </p>
      {status.failing && (
        <Notice tone="warn">The last message could not be sent. Check the address, or ask the node’s operator.</Notice>
      )}
      <InputField label="Email address" type="email" autocomplete="email" value={typed} set={setTyped} />
      <div class="row">
        <Checkbox label="Only once a day" checked={daily} set={setDaily} />
        <Action disabled={typed.trim() === ""} run={() => subscribe(typed.trim())}>
          Save
        </Action>
        {status.address && <Action run={() => subscribe("")}>Stop the messages</Action>}
      </div>
    </section>
  );
}
