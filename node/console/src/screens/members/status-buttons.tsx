import type { Operation, api } from "minidlt/browser";

import { useSigning } from "../../signing/provider.js";
import type { Opener } from "../../ui/editor.js";

interface StatusButtonsProps {
  readonly of: { readonly standing?: api.Standing };
  readonly edit: Opener;
  /** Returns what sets it. */
  readonly operation: (standing: api.Standing) => Operation;
  /** What it means for others. */
  readonly suspended: string;
  readonly revoked: string;
}

/** The buttons that change an entry. The person reads whom it disturbs before it is signed. */
export function StatusButtons({ of, edit, operation, suspended, revoked }: StatusButtonsProps) {
  const sign = useSigning();
  const { standing = "active" } = of;
  if (standing === "revoked") return null;
  const set = (standing: api.Standing, warning?: string) =>
    void sign({ what: operation(standing), ...(warning !== undefined && { warning }) });
  return (
    <div class="row">
      <button {...edit}>Change</button>
      {standing === "active" ? (
        <button onClick={() => set("suspended", suspended)}>Suspend</button>
      ) : (
        <button onClick={() => set("active")}>Resume</button>
      )}
      <button class="danger" onClick={() => set("revoked", revoked)}>
        Revoke
      </button>
    </div>
  );
}
