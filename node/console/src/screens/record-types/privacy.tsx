/** Chooses the holders and readers of a private type. */

import type { api } from "minidlt/browser";

import { pointerTo } from "../../formats/pointer.js";
import { entriesInWords } from "../../registry/key-rules.js";
import { activeOrganisations, useRegistry } from "../../registry/registry.js";
import { Choices } from "../../signing/form.js";
import { Checkbox } from "../../ui/inputs.js";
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
