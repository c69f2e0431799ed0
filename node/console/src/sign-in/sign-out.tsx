import { send } from "../ledger/requests.js";
import { useSession } from "../ledger/session.js";
import { Action } from "../ui/action.js";
import { leave } from "./entrance.js";

export function SignOut() {
  const session = useSession();
  if (!session.isSignedIn) return null;
  const signOut = async () => {
    await send("POST", "/v1/sign-in/end");
    session.keys.close();
    leave("You have signed out.");
  };
  return (
    <Action class="plain sign-out" run={signOut}>
      Sign out
    </Action>
  );
}
