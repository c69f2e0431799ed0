import type { api } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

import { CopyableText } from "../ui/copy.js";
import { Time } from "../ui/time.js";

/** A link to pass on, and what to do with it. */
export function LinkView({ of, children }: { readonly of: api.SignInLink; readonly children: ComponentChildren }) {
  const place = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => place.current?.querySelector("button")?.focus(), [of]);
  return (
    <div class="stack" ref={place}>
      <p class="notice">
        <CopyableText text={of.url} name="the link" />
      </p>
      <p class="quiet small">
        {children} The link can be used once, until <Time ms={of.expires} short />.
      </p>
    </div>
  );
}
