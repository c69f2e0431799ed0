import { fromTab } from "../browser/tab-storage.js";
import { send } from "../ledger/requests.js";
import { useSession } from "../ledger/session.js";
import { Action } from "../ui/action.js";
import { getSignIn } from "./confirmation.js";
import { leave } from "./entrance.js";

export function SignOut() {
  const session = useSession();
  if (!session.isSignedIn) return null;
  const signOut = async () => {
    const { keys, journal } = session;
    const { provider, session: ending } = await getSignIn();
    // Who cannot come back to this browser leaves nothing in it. For others, it may hold the only copy of their key.
    if (fromTab("guest") === keys.owner && !provider && !ending?.passkey)
      await Promise.allSettled([journal.forget(), keys.forget()]);
    keys.closeAll();
    await send("POST", "/v1/sign-in/end");
    leave("You have signed out.");
  };
  return (
    <Action class="plain sign-out" run={signOut}>
      Sign out
    </Action>
  );
}
