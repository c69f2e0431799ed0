import { useState } from "preact/hooks";

import { fromTab } from "../browser/tab-storage.js";
import { useSession } from "../ledger/session.js";
import { Action } from "../ui/action.js";
import { Question } from "../ui/question.js";
import { getSignIn } from "./confirmation.js";
import { endSession } from "./flow.js";

type Choice = "keep" | "remove" | "cancel";

export function SignOut() {
  const { isSignedIn, keys, journal } = useSession();
  const [question, setQuestion] = useState<{ readonly choose: (choice: Choice) => void }>();
  if (!isSignedIn) return null;
  const ask = () => new Promise<Choice>((choose) => setQuestion({ choose })).finally(() => setQuestion(undefined));
  const signOut = async () => {
    const signIn = await getSignIn();
    // Who cannot come back to this browser leaves nothing in it. For others, it may hold the only copy of their key.
    const isGuest = fromTab("guest") === keys.owner && !signIn.provider && !signIn.session?.passkey;
    const choice = keys.isKept && !isGuest ? await ask() : "keep";
    if (choice === "cancel") return;
    if (choice === "remove") await Promise.all([journal.forget(), keys.forget()]);
    if (isGuest) await Promise.allSettled([journal.forget(), keys.forget()]);
    keys.closeAll();
    await endSession(signIn);
  };
  return (
    <>
      <Action class="plain sign-out" run={signOut}>
        Sign out
      </Action>
      {question && (
        <Question
          title="Keep your signing key in this browser?"
          text="The key is not protected by a passkey, so remove it if other people use this browser. Unless another device has the key, you will then need a new invitation to sign."
          button="Keep it and sign out"
          answer={(isYes) => question.choose(isYes ? "keep" : "cancel")}
        >
          <button class="danger" onClick={() => question.choose("remove")}>
            Remove it and sign out
          </button>
        </Question>
      )}
    </>
  );
}
