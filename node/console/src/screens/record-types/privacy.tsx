/** Chooses the holders and readers of a private type, and accepts those that were added later. */

import type { api } from "minidlt/browser";

import { pointerTo } from "../../formats/pointer.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { entriesInWords } from "../../registry/key-rules.js";
import { activeOrganisations, useRegistry } from "../../registry/registry.js";
import { Choices } from "../../signing/form.js";
import { useSigning } from "../../signing/provider.js";
import { Checkbox } from "../../ui/inputs.js";
import { Notice } from "../../ui/notice.js";
import type { Field } from "./fields.js";
import { partyFields } from "./key-fields.js";

interface PrivacyFieldsProps {
  readonly fields: readonly Field[];
  readonly before: api.RecordType | undefined;
  readonly privacy: api.Privacy | undefined;
  readonly set: (privacy: api.Privacy | undefined) => void;
}

export function PrivacyFields({ fields, before, privacy, set }: PrivacyFieldsProps) {
  const organisations = activeOrganisations(useRegistry());
  const { holders = [], readers = [] } = privacy ?? {};
  const pointers = partyFields(fields).map(({ name }) => pointerTo("", name));
  const optionsOf = (entries: readonly string[], taken: readonly string[]) =>
    [...new Set(entries)]
      .filter((one) => !taken.includes(one))
      .map((value) => ({ value, text: entriesInWords([value]) }));
  return (
    <>
      <h3>Privacy</h3>
      <Checkbox
        label="New records are private (cannot be undone)"
        checked={privacy !== undefined}
        disabled={before?.keyed?.private !== undefined}
        set={(checked) => set(checked ? { holders: [] } : undefined)}
      />
      {privacy && (
        <>
          <Choices
            label="Holders: they store and endorse each revision"
            options={optionsOf([...pointers, ...organisations, ...holders], readers)}
            value={holders}
            set={(chosen) => set({ ...privacy, holders: [...chosen] })}
          />
          <Choices
            label="Readers: they get each revision after its commit"
            options={optionsOf([...organisations, ...readers], holders)}
            value={readers}
            set={(chosen) => set({ ...privacy, readers: [...chosen] })}
          />
          {before && (
            <p class="quiet small">Holders and readers that you add may need each organisation’s acceptance.</p>
          )}
        </>
      )}
    </>
  );
}

export function Acceptance({ name, privacy }: { readonly name: string; readonly privacy: api.Privacy }) {
  const session = useSession();
  const sign = useSigning();
  const { organisation } = session.me.identity;
  const added = new Map(Object.entries(privacy.accepted ?? {}));
  const isPending = (entry: string) => entry !== organisation && added.get(entry)?.includes(organisation) === false;
  const [holders, readers] = [privacy.holders.filter(isPending), privacy.readers?.filter(isPending) ?? []];
  const accept_record_type = {
    name,
    organisation,
    ...(holders.length > 0 && { holders }),
    ...(readers.length > 0 && { readers }),
  };
  return (
    <>
      {privacy.converted && <p>Public records from before the type became private stay public.</p>}
      {[...added].map(([entry, by]) => (
        <p key={entry}>
          Added later: {entriesInWords([entry])}, accepted by {entriesInWords(by) || "nobody"}.
        </p>
      ))}
      {holders.length + readers.length > 0 && (
        <Notice tone="warn">
          Records that {organisation} holds do not go to {entriesInWords([...holders, ...readers])} until one of its
          admins accepts.{" "}
          {hasRole(session, "admin") && (
            <button onClick={() => void sign({ what: { change: { accept_record_type } } })}>Accept</button>
          )}
        </Notice>
      )}
    </>
  );
}
