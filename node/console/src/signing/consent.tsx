import type { ComponentChildren } from "preact";

import { Frame } from "./frame.js";

/** What a person is asked to let their key sign. */
export interface ConsentRequest {
  /** What it does, in a few words. */
  readonly title: string;
  /** What the button says. */
  readonly action: string;
  /** What is signed, and what will happen then. */
  readonly preview: ComponentChildren;
}

export function Consent({ asked, end }: { readonly asked: ConsentRequest; readonly end: (agreed: boolean) => void }) {
  const { title, action, preview } = asked;
  return (
    <Frame title={title} action={action} isReady sign={() => end(true)} decline={() => end(false)}>
      {preview}
    </Frame>
  );
}
