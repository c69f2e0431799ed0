import type { ComponentChildren } from "preact";
import { useErrorBoundary } from "preact/hooks";

import { asError } from "../ui/load.js";

/** Keeps a mistake in a screen from taking the menu with it. */
export function ErrorBoundary({ children }: { readonly children: ComponentChildren }) {
  const [error, again] = useErrorBoundary((error: unknown) => reportError(error)) as [unknown, () => void];
  if (error === undefined || error === null) return <>{children}</>;
  return (
    <div class="notice bad row" role="alert">
      <span>This page cannot be shown because of an error in the console: {asError(error).message}</span>
      <button onClick={again}>Try again</button>
    </div>
  );
}
