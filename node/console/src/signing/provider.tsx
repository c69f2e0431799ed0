/**
 * Everything that is signed goes through here: first the person sees what it does, then chooses to sign it. What is shown
 * is read from the very bytes that are signed.
 */

import { type ComponentChildren, createContext } from "preact";
import { useContext, useMemo, useRef, useState } from "preact/hooks";

import { Consent, type ConsentRequest, OfferPreview } from "./consent.js";
import { SigningDialog } from "./dialog.js";
import type { SignResult, SignRequest } from "./draft.js";
import type { Offer } from "./offer.js";
import { type Report, Outcome } from "./outcome.js";
import { PendingNotices } from "./pending.js";

interface Signing {
  readonly sign: (wanted: SignRequest) => Promise<SignResult>;
  readonly consent: (asked: ConsentRequest) => Promise<boolean>;
}

const SigningContext = createContext<Signing>({
  sign: () => Promise.resolve({ state: "declined" }),
  consent: () => Promise.resolve(false),
});

/** Returns the function that asks the person to sign something, and does all the rest. */
export function useSigning(): (wanted: SignRequest) => Promise<SignResult> {
  return useContext(SigningContext).sign;
}

/**
 * Returns the function that asks whether the person's key may sign many things, which the caller then signs and submits.
 * The key is ready if the answer is yes.
 */
export function useConsent(): (asked: ConsentRequest) => Promise<boolean> {
  return useContext(SigningContext).consent;
}

interface OfferRequest<Value> extends Omit<ConsentRequest, "preview"> {
  readonly offer: Offer<Value>;
  readonly show: (value: Value) => ComponentChildren;
}

/** Like `useConsent`, for edits that may agree to pay. The function returns what the person has chosen to sign. */
export function useOfferConsent() {
  const consent = useConsent();
  return async <Value,>({ offer, show, ...asked }: OfferRequest<Value>): Promise<Value | undefined> => {
    let shown: Value | undefined;
    const preview = <OfferPreview of={offer} show={show} report={(value) => (shown = value)} />;
    return (await consent({ ...asked, preview })) ? shown : undefined;
  };
}

type Request =
  | { readonly wanted: SignRequest; readonly answer: (signed: SignResult) => void }
  | { readonly asked: ConsentRequest; readonly answer: (agreed: boolean) => void };

export function SigningProvider({ children }: { readonly children: ComponentChildren }) {
  const [request, setRequest] = useState<Request>();
  const [last, setLast] = useState<Report>();
  /** Whether a person is being asked. What comes meanwhile is declined: it would take the place of what they read. */
  const isAsking = useRef(false);
  const signing = useMemo<Signing>(
    () => ({
      sign: (wanted) => {
        if (isAsking.current) return Promise.resolve({ state: "declined" });
        isAsking.current = true;
        return new Promise((answer) => setRequest({ wanted, answer }));
      },
      consent: (asked) => {
        if (isAsking.current) return Promise.resolve(false);
        isAsking.current = true;
        return new Promise((answer) => setRequest({ asked, answer }));
      },
    }),
    [],
  );
  const close = () => {
    isAsking.current = false;
    setRequest(undefined);
  };
  return (
    <SigningContext.Provider value={signing}>
      {children}
      {request && "wanted" in request && (
        <SigningDialog
          wanted={request.wanted}
          end={(signed, title) => {
            close();
            setLast(signed.state === "declined" || signed.state === "unknown" ? undefined : { title, signed });
            request.answer(signed);
          }}
        />
      )}
      {request && "asked" in request && (
        <Consent
          asked={request.asked}
          end={(agreed) => {
            close();
            request.answer(agreed);
          }}
        />
      )}
      <div class="outcomes">
        {last && <Outcome {...last} end={() => setLast(undefined)} />}
        {/* While something is being signed, its answer is still to come. */}
        {request === undefined && <PendingNotices />}
      </div>
    </SigningContext.Provider>
  );
}
