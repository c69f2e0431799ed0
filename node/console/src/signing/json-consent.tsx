import { useEffect, useState } from "preact/hooks";

import { Checkbox } from "../ui/inputs.js";

/** Who waits so long may want to sign all the same. */
const TIMEOUT_MS = 10_000;

interface JsonConsentProps {
  /** Whether it is certain that the words do not come by themselves. */
  readonly isFailed: boolean;
  readonly isAccepted: boolean;
  readonly accept: (isAccepted: boolean) => void;
}

/** Lets a person sign by the JSON alone, if what it does cannot be told in words. */
export function JsonConsent({ isFailed, isAccepted, accept }: JsonConsentProps) {
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), TIMEOUT_MS);
    return () => clearTimeout(timer);
  }, []);
  if (!isFailed && !isLate) return null;
  return (
    <div class="notice warn stack">
      <p>The description could not be loaded. The JSON above shows everything that you are signing.</p>
      <Checkbox label="I have read the JSON and want to sign without a description" checked={isAccepted} set={accept} />
    </div>
  );
}
