import type { ComponentChildren } from "preact";

import type { Resource } from "./load.js";
import { usePlaceholder } from "./placeholders.js";

export type Tone = "good" | "warn" | "bad";

/** A message that stands where something would be, or says how something went. */
export function Notice({ tone, children }: { readonly tone?: Tone; readonly children: ComponentChildren }) {
  return (
    <p class={`notice ${tone ?? ""}`} role={tone === "bad" ? "alert" : "status"}>
      {children}
    </p>
  );
}

export function Mark({ tone, children }: { readonly tone?: Tone | undefined; readonly children: ComponentChildren }) {
  return <span class={`mark ${tone ?? ""}`}>{children}</span>;
}

/** Shows what was fetched; until then, or if it failed, it says so. */
export function ResourceView<Value>(given: {
  readonly of: Resource<Value>;
  readonly again?: () => void;
  readonly children?: (value: Value) => ComponentChildren;
}) {
  const { of, again, children } = given;
  usePlaceholder(of.state);
  if (of.state === "loading") return <p class="quiet loading">Loading …</p>;
  if (of.state === "ready") return <>{children?.(of.value)}</>;
  return (
    <div class="notice bad row" role="alert">
      <span>{of.error.message}</span>
      {again && <button onClick={again}>Try again</button>}
    </div>
  );
}
