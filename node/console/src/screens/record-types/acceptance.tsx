/** Shows and accepts the holders and readers that were added to a private type. */

import type { api } from "minidlt/browser";

import { hasRole, useSession } from "../../ledger/session.js";
import { entriesInWords } from "../../registry/key-rules.js";
import { useSigning } from "../../signing/provider.js";
import { Notice } from "../../ui/notice.js";

export function Acceptance({ name, privacy }: { readonly name: string; readonly privacy: api.Privacy }) {
  const { organisation } = useSession().me.identity;
  const added = new Map(Object.entries(privacy.accepted ?? {}));

  const isPending = (entry: string) => entry !== organisation && added.get(entry)?.includes(organisation) === false;
  const holders = privacy.holders.filter(isPending);
  const readers = privacy.readers?.filter(isPending) ?? [];

  return (
    <>
      {privacy.converted && <p>Public records from before the type became private stay public.</p>}
      {[...added].map(([entry, by]) => (
        <p key={entry}>
          Added later: {entriesInWords([entry])}, accepted by {entriesInWords(by) || "nobody"}.
        </p>
      ))}
      {holders.length + readers.length > 0 && <AcceptanceRequest of={{ name, holders, readers }} />}
    </>
  );
}

export function AcceptanceRequest({ of: { name, holders = [], readers = [] } }: { readonly of: api.TypeAcceptance }) {
  const session = useSession();
  const sign = useSigning();
  const { organisation } = session.me.identity;

  const accept_record_type = {
    name,
    organisation,
    ...(holders.length > 0 && { holders }),
    ...(readers.length > 0 && { readers }),
  };
  return (
    <Notice tone="warn">
      Records of the type {name} that {organisation} holds do not go to {entriesInWords([...holders, ...readers])} until
      one of its admins accepts.{" "}
      {hasRole(session, "admin") && (
        <button onClick={() => void sign({ what: { change: { accept_record_type } } })}>Accept</button>
      )}
    </Notice>
  );
}
