import { useEffect } from "preact/hooks";

import { href, usePath } from "../browser/router.js";
import { useSession } from "../ledger/session.js";
import { Notice } from "../ui/notice.js";
import { useObservable } from "../ui/observable.js";

/** Tells on every screen that a submission was interrupted, until the person has looked after it. */
export function InterruptionNotice() {
  const { journal } = useSession();
  const [screen] = usePath();
  useObservable(journal);
  useEffect(() => {
    // If the node does not answer, this is done the next time.
    const load = () => void journal.load().catch(() => undefined);
    load();
    // Another window may have continued with it meanwhile.
    addEventListener("focus", load);
    return () => removeEventListener("focus", load);
  }, [journal]);
  if (journal.interrupted.length === 0 || screen === "submit") return null;
  return (
    <Notice tone="warn">
      Not all records were submitted. <a href={href("submit")}>Review and finish the submission</a>
    </Notice>
  );
}
