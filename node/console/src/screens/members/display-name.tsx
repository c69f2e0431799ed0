import type { api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { nameOf } from "../../formats/words.js";
import { useDisplayNames } from "../../ledger/display-names.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { Action } from "../../ui/action.js";
import { Member } from "../../ui/values.js";

/** What a user is called. The user and the admins of its organisation can change that, without signing. */
export function DisplayName({ of: user }: { readonly of: api.User }) {
  const session = useSession();
  const { names, again } = useDisplayNames();
  const [typed, setTyped] = useState("");
  const [me, identity] = [session.me.identity, nameOf(user)];
  const mayChange = nameOf(me) === identity || (me.organisation === user.organisation && hasRole(session, "admin"));
  const change = async (name: string | null) => {
    await session.ledger.setDisplayName(identity, name);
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
          {names.has(identity) && <Action run={() => change(null)}>Erase</Action>}
        </div>
      )}
    </section>
  );
}
