import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { useDisplayNames } from "../../ledger/display-names.js";
import { type Session, hasRole, useSession } from "../../ledger/session.js";
import { Action } from "../../ui/action.js";
import { Member } from "../../ui/values.js";

/** An empty name erases it. */
export function setDisplayName({ change }: Session, user: string, display_name: string): Promise<void> {
  return change("PUT", `/v1/users/${user}/display-name`, { display_name });
}

/** What a user is called. The user and the admins of its organisation can change that. It is not on the ledger. */
export function DisplayName({ of: user }: { readonly of: api.User }) {
  const session = useSession();
  const { names, again } = useDisplayNames();
  const [typed, setTyped] = useState("");
  const [me, identity] = [session.me.identity, nameOf(user)];
  const mayChange = nameOf(me) === identity || (me.organisation === user.organisation && hasRole(session, "admin"));
  const change = async (name: string) => {
    await setDisplayName(session, identity, name);
    setTyped("");
    again();
  };
  return (
    <section class="card" aria-label="Shown as">
      <p>
        Shown to all members as <Member of={user} />.
      </p>
      {mayChange && (
        <div class="row">
          <input
            aria-label="Display name"
            placeholder="Display name"
            dir="auto"
            autocomplete="off"
            value={typed}
            onInput={({ currentTarget }) => setTyped(currentTarget.value)}
          />
          <Action disabled={typed.trim() === ""} run={() => change(typed.trim())}>
            Save
          </Action>
          {names.has(identity) && <Action run={() => change("")}>Erase</Action>}
        </div>
      )}
    </section>
  );
}
