/** Invites a new person, or one who has lost the key. */

import type { api } from "minidlt/browser";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { hasRole, useSession } from "../../ledger/session.js";
import { memberOf, useRegistry } from "../../registry/registry.js";
import { LinkView } from "../../sign-in/link-view.js";
import { NameField } from "../../signing/form.js";
import { Action } from "../../ui/action.js";
import { InputField } from "../../ui/inputs.js";
import { asError } from "../../ui/load.js";
import { Notice } from "../../ui/notice.js";
import { RoleChoice } from "./choices.js";
import { Invitations, useInvitations } from "./invitations.js";

const ADVICE =
  "Send this link only to the person you are inviting. When they accept, compare the code and confirm it here.";

interface Props {
  /** Whether the person is the admin of an organisation that is to be hosted here. */
  readonly isHosted?: boolean;
  readonly done: () => void;
  readonly close: () => void;
}

export function InviteUser({ isHosted, done, close }: Props) {
  const session = useSession();
  const { users } = useRegistry();
  const [organisation, setOrganisation] = useState(isHosted ? "" : session.me.identity.organisation);
  const form = useRef<HTMLFormElement>(null);
  const [name, setName] = useState("");
  const [shown, setShown] = useState("");
  const [roles, setRoles] = useState<readonly api.UserRole[]>(["submitter"]);
  const [state, setState] = useState<{ isWorking?: true; link?: api.SignInLink; error?: Error }>({});
  const isTaken = !isHosted && memberOf(users, { name, organisation }) !== undefined;
  // At once: later, it would take the focus from somebody who types already.
  useLayoutEffect(() => form.current?.querySelector("input")?.focus(), []);
  const invite = async () => {
    setState({ isWorking: true });
    const invitation: api.NewInvitation = {
      user: name,
      organisation,
      roles: [...roles],
      display_name: shown.trim() || null,
    };
    setState({ link: await session.change<api.SignInLink>("POST", "/v1/invitations", invitation) });
    done();
  };
  // Once the person is enrolled, the link is of no use.
  useLayoutEffect(() => void (state.link && isTaken && close()), [isTaken]);
  if (state.link) {
    return (
      <section class="card" aria-labelledby="invited">
        <div class="head">
          <h2 id="invited">The link for {name}</h2>
          <button class="plain" onClick={close}>
            Close
          </button>
        </div>
        <LinkView of={state.link}>{ADVICE}</LinkView>
      </section>
    );
  }
  return (
    <form
      ref={form}
      class="card form"
      aria-labelledby="invite"
      onSubmit={(event) => {
        event.preventDefault();
        invite().catch((error: unknown) => setState({ error: asError(error) }));
      }}
    >
      <h2 id="invite">{isHosted ? "Invite an organisation, and its admin" : `Invite a person to ${organisation}`}</h2>
      {isHosted && <p class="quiet">It needs no server: your nodes keep its records. It gets no vote.</p>}
      <div class="columns">
        {isHosted && <NameField label="Name of the organisation" value={organisation} set={setOrganisation} />}
        <NameField label="User name (stored on the ledger permanently)" value={name} set={setName} />
        {hasRole(session, "admin") && !isHosted && (
          <InputField
            label="Display name (can be changed or erased)"
            dir="auto"
            autocomplete="off"
            value={shown}
            set={setShown}
          />
        )}
      </div>
      {isTaken && <Notice tone="warn">User {name} already exists. If they lost a device, open the user below.</Notice>}
      {!isHosted && <RoleChoice value={roles} set={setRoles} />}
      {state.error && <Notice tone="bad">{state.error.message}</Notice>}
      <div class="row">
        <button class="main" disabled={isTaken || roles.length === 0 || state.isWorking}>
          Create the link
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
      </div>
    </form>
  );
}

export function LostDevice({ user }: { readonly user: api.User }) {
  const { change } = useSession();
  const { list, again } = useInvitations();
  const [link, setLink] = useState<api.SignInLink>();
  if (list === undefined) return null;
  const own = list.filter((invitation) => invitation.user.name === user.name);
  const invite = async () => {
    setLink(await change<api.SignInLink>("POST", "/v1/invitations", { user: user.name }));
    again();
  };
  return (
    <>
      <section class="card" aria-labelledby="lost">
        <h2 id="lost">Lost device</h2>
        <p>
          A new invitation gives this person a new key. The old key stays valid until you confirm the new one or suspend
          the user.
        </p>
        <div class="row">
          <Action run={invite}>Invite again</Action>
        </div>
        {link && own.some(({ public_key }) => !public_key) && <LinkView of={link}>{ADVICE}</LinkView>}
      </section>
      <Invitations list={own} again={again} />
    </>
  );
}
