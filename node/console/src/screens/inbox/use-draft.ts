import { useSession } from "../../ledger/session.js";
import { useResource } from "../../ui/load.js";

/** Reads a proposal from its signed bytes, also one that has ended. The client checks private content against them. */
export function useDraft(id: string) {
  const { ledger, complete } = useSession();
  return useResource(async () => {
    await complete();
    return ledger.proposal(id, { ended: true });
  }, [id]);
}
