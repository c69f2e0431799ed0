import { type ComponentChildren, Fragment, createContext } from "preact";
import { useContext, useLayoutEffect, useState } from "preact/hooks";

import { Checkbox } from "../ui/inputs.js";
import { Frame } from "./frame.js";
import { type Offer, useOffer } from "./offer.js";

/** What a person is asked to let their key sign. */
export interface ConsentRequest {
  /** What it does, in a few words. */
  readonly title: string;
  /** What the button says. */
  readonly action: string;
  /** What is signed, and what will happen then. It may have one question, which must be answered first. */
  readonly preview: ComponentChildren;
}

const ReadinessContext = createContext<(isReady: boolean) => void>(() => undefined);

export function Consent({ asked, end }: { readonly asked: ConsentRequest; readonly end: (agreed: boolean) => void }) {
  const { title, action, preview } = asked;
  const [isReady, setReady] = useState(true);
  return (
    <Frame title={title} action={action} isReady={isReady} sign={() => end(true)} decline={() => end(false)}>
      <ReadinessContext.Provider value={setReady}>{preview}</ReadinessContext.Provider>
    </Frame>
  );
}

function useRequiredAnswer(isAnswered: boolean): void {
  const setReady = useContext(ReadinessContext);
  useLayoutEffect(() => setReady(isAnswered), [isAnswered]);
}

/** A question in a preview: the person must tick it to sign. */
export function Confirmation({ label }: { readonly label: string }) {
  const [isConfirmed, confirm] = useState(false);
  useRequiredAnswer(isConfirmed);
  return <Checkbox label={label} checked={isConfirmed} set={confirm} />;
}

interface OfferPreviewProps<Value> {
  readonly of: Offer<Value>;
  readonly show: (value: Value) => ComponentChildren;
  /** Gets the value that is shown. */
  readonly report: (value: Value | undefined) => void;
}

/** A question in a preview: it shows what the person has chosen of an offer. */
export function OfferPreview<Value>({ of, show, report }: OfferPreviewProps<Value>) {
  const [value, choice] = useOffer(of);
  useRequiredAnswer(value !== undefined);
  useLayoutEffect(() => report(value), [value]);
  return (
    <>
      {choice}
      {value !== undefined && <Fragment key={value}>{show(value)}</Fragment>}
    </>
  );
}
