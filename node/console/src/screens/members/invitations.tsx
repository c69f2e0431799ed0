/** The invitations of this node. To confirm one is to sign the enrolment, or the new key. */

import type { Operation, api } from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { nameOf } from "../../formats/words.js";
import { useDisplayNames } from "../../ledger/display-names.js";
import { useBlockFeed } from "../../ledger/feed.js";
import { NodeProblem, get } from "../../ledger/requests.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { Roles } from "../../registry/members.js";
import { activeMembers, memberOf, useRegistry } from "../../registry/registry.js";
import { Fingerprint, KeyCode } from "../../ui/key-code.js";
import { useSigning } from "../../signing/provider.js";
import { asError } from "../../ui/load.js";
import { Mark, Notice } from "../../ui/notice.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/time.js";
import { setDisplayName } from "./display-name.js";
import { mayChangeUser, rolesToGive } from "./rights.js";

/** No block tells that somebody has accepted. */
const PAUSE_MS = 2000;

interface InvitationList {
  /** Left out if the person cannot invite at this node. */
  readonly list: readonly api.Invitation[] | undefined;
  readonly again: () => void;
}

/** Follows the invitations for as long as the component is there. */
export function useInvitations(): InvitationList {
  const mayInvite = rolesToGive(useSession()).length > 0;
  const { changed } = useBlockFeed();
  const [list, setList] = useState<readonly api.Invitation[]>();
  const [round, setRound] = useState(0);
  const again = () => setRound((round) => round + 1);
  useEffect(() => {
    if (!mayInvite) return;
    const end = new AbortController();
    let timer: number | undefined;
    const later = () => end.signal.aborted || (timer = setTimeout(again, PAUSE_MS));
    get<api.Invitations>("/v1/invitations", end.signal).then(
      ({ invitations }) => later() && setList(invitations),
      // Nobody signs in at this node, or it is another organisation's.
      (error: unknown) => (error instanceof NodeProblem && [403, 404].includes(error.problem.status ?? 0)) || later(),
    );
    return () => {
      end.abort();
      clearTimeout(timer);
    };
  }, [mayInvite, changed, round]);
  return { list: mayInvite ? list : undefined, again };
}

/** Tells whoever may confirm them that people have accepted. */
export function InvitationNotice() {
  const count = useInvitations().list?.filter(({ public_key }) => public_key).length ?? 0;
  if (count === 0) return null;
  return (
    <Notice tone="warn">
      <a href={href("users")}>
        {count === 1 ? "1 person is waiting" : `${count} people are waiting`} for your confirmation.
      </a>
    </Notice>
  );
}

export function Invitations({ list = [], again }: InvitationList) {
  const session = useSession();
  const registry = useRegistry();
  const names = useDisplayNames();
  const sign = useSigning();
  const [error, setError] = useState<Error>();
  const run = (work: Promise<unknown>) => {
    setError(undefined);
    work.then(again, (error: unknown) => setError(asError(error)));
  };
  const confirm = async ({ user, roles, display_name, join }: api.Invitation, public_key: string) => {
    if (join) return void (await sign({ what: { change: { join } } }));
    const known = memberOf(registry.users, user);
    const gateways = activeMembers(registry, user.organisation).nodes.map(nameOf);
    const what: Operation = known
      ? { change: { change_user: { user, revision: known.revision ?? 0, public_key } } }
      : { change: { enrol_user: { user, public_key, roles, gateways } } };
    const warning = (
      <>
        Sign only if the person has told you the code <KeyCode of={public_key} />. A different code means that someone
        else opened the link.{known && " The old key will stop working on all devices."}
      </>
    );
    const { state } = await sign({ what, warning });
    if (state !== "committed" || !display_name || !hasRole(session, "admin")) return;
    await setDisplayName(session, nameOf(user), display_name);
    names.again();
  };
  const rowOf = (invitation: api.Invitation) => {
    const { user, roles, display_name, public_key, account, expires, join, invited_by } = invitation;
    const isOrganisation = user.organisation !== invited_by.organisation;
    const name = isOrganisation ? nameOf(user) : user.name;
    const withdraw = () => run(session.change("POST", `/v1/invitations/${name}/withdraw`));
    const held = memberOf(registry.users, user)?.roles ?? [];
    const mayManage = isOrganisation
      ? hasRole(session, "admin")
      : mayChangeUser(session, { ...user, roles: [...held, ...roles] });
    const cells = [
      <>
        {display_name && <bdi>{display_name} </bdi>}
        {display_name ? `(${nameOf(user)})` : nameOf(user)}
        {account && (
          <div class="quiet small">
            signs in as <bdi>{account}</bdi>
          </div>
        )}
      </>,
      isOrganisation ? (
        "a hosted member"
      ) : memberOf(registry.users, user) ? (
        <Mark tone="warn">a new key</Mark>
      ) : (
        <Roles of={roles} />
      ),
      public_key ? (
        <>accepted, with the code {join ? <Fingerprint of={join.request} /> : <KeyCode of={public_key} />}</>
      ) : (
        <span class="quiet">
          valid until <Time ms={expires} short />
        </span>
      ),
      mayManage ? (
        <div class="row">
          {public_key && (
            <button class="main" aria-label={`Confirm ${name}`} onClick={() => run(confirm(invitation, public_key))}>
              Confirm
            </button>
          )}
          <button class="plain" aria-label={`Withdraw the invitation of ${name}`} onClick={withdraw}>
            Withdraw
          </button>
        </div>
      ) : (
        <span class="quiet">needs an admin</span>
      ),
    ];
    return { key: name, cells };
  };
  return (
    <>
      {error && <Notice tone="bad">{error.message}</Notice>}
      {list.length > 0 && (
        <section class="card entries invitations" aria-labelledby="invitations">
          <h2 id="invitations">Invitations</h2>
          <Table columns={["Person", "Access", "Status", "Action"]} rows={list.map(rowOf)} />
        </section>
      )}
    </>
  );
}
