/** Lets a person say that rows are meant to be public, although their organisation has private records of the type. */

import type { EditOptions } from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import { counted } from "../../formats/words.js";
import { Checkbox } from "../../ui/inputs.js";
import { type Sheet, type Verdict, mayBePublic } from "./sheet.js";

export const PUBLIC_ONLY = "Public only: all members can read this, permanently";
/** The refusals that one checkbox overrides. */
export const FORCEABLE = ["earlier-revision", "suspicious-key"];

/** What the person has stated. */
export interface Publication {
  readonly isPublicOnly: boolean;
  /** Whether rows are published even if private records have their keys. */
  readonly includesHeld: boolean;
}

const UNSTATED: Publication = { isPublicOnly: false, includesHeld: false };

/** A statement holds only for the `rows` about which it was made. */
export function usePublication(sheet: Pick<Sheet, "type" | "terms">, rows: unknown) {
  const [stated, state] = useState(UNSTATED);
  useEffect(() => state(UNSTATED), [rows]);

  const publication = mayBePublic(sheet) ? stated : UNSTATED;
  const options: EditOptions = { publicOnly: publication.isPublicOnly, force: publication.includesHeld };
  return { publication, state, options };
}

function hasObjection({ refusal, disclosure }: Verdict, kind: string): boolean {
  return refusal?.kind === kind || disclosure?.kind === kind;
}

/** The client has one `force` for several purposes. Returns a problem if it would publish more than was stated. */
export function publicationProblem(
  sheet: Sheet,
  verdicts: readonly Verdict[],
  stated: Publication,
): string | undefined {
  if (!mayBePublic(sheet)) return undefined;

  const hasHeld = verdicts.some((verdict) => hasObjection(verdict, "held-privately"));
  if (stated.isPublicOnly && hasHeld && !stated.includesHeld) {
    return "Skip the rows that have the keys of private records, or confirm that you publish them.";
  }
  return undefined;
}

interface PublicationChoiceProps {
  readonly sheet: Sheet;
  readonly verdicts: readonly Verdict[];
  readonly publication: Publication;
  readonly state: (publication: Publication) => void;
}

export function PublicationChoice({ sheet, verdicts, publication, state }: PublicationChoiceProps) {
  const { isPublicOnly, includesHeld } = publication;
  const held = verdicts.filter((verdict) => hasObjection(verdict, "held-privately"));
  const isDoubtful = held.length > 0 || verdicts.some((verdict) => hasObjection(verdict, "may-be-private"));
  if (!mayBePublic(sheet) || !(isDoubtful || isPublicOnly)) return null;

  // Publishing them takes force, which must not pass other refused rows unasked.
  const hasOtherRefusals = verdicts.some(({ refusal }) => FORCEABLE.includes(refusal?.kind ?? ""));
  return (
    <section class="notice warn stack" aria-label="Publication">
      <p>Your organisation has private records of this type, and some rows would be public.</p>
      <Checkbox
        label={PUBLIC_ONLY}
        checked={isPublicOnly}
        set={(isPublicOnly) => state({ ...UNSTATED, isPublicOnly })}
      />
      {isPublicOnly && held.length > 0 && (
        <Checkbox
          label={`Also publish ${counted(held.length, "row")} with the key of a private record`}
          checked={includesHeld}
          disabled={hasOtherRefusals}
          set={(includesHeld) => state({ isPublicOnly, includesHeld })}
        />
      )}
    </section>
  );
}
