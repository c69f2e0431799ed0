import { href } from "../../browser/router.js";
import { proposalPage, useProposalResource } from "../../ledger/proposals.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { CONSENT, rulesVersion } from "../../registry/policy.js";
import { useSigning } from "../../signing/provider.js";
import { Action } from "../../ui/action.js";

/** Limit: among so many of the oldest proposals it is looked for. Beyond them, the button stays. */
const SEARCHED = 200;

interface RulesProposalProps {
  readonly version: number;
  /** What the person must know before signing, if anything. */
  readonly warning: string;
}

/** A button that proposes the consent to a version of the rules, unless somebody has done it. */
export function RulesProposal({ version, warning }: RulesProposalProps) {
  const session = useSession();
  const sign = useSigning();
  const [page] = useProposalResource((signal) => proposalPage({ limit: SEARCHED }, signal), []);
  const proposed = (page.state === "ready" ? page.value.proposals : []).find(
    ({ operation }) => rulesVersion(operation?.change?.set_policy?.name ?? "") === String(version),
  );
  if (proposed) {
    return (
      <p>
        It has been proposed and is <a href={href("inbox", proposed.id)}>waiting in the inbox</a> for signatures.
      </p>
    );
  }
  if (!hasRole(session, "policyinvoker")) return <p>A policy manager can propose it.</p>;
  const propose = async () => {
    await session.complete();
    const name = `rules.${version}`;
    // It is there already if the members withdrew their consent.
    const before = (await session.ledger.entries("policies")).find((policy) => policy.name === name);
    const set_policy = { name, policy: CONSENT, ...(before && { revision: before.revision }) };
    await sign({ what: { change: { set_policy } }, ...(warning && { warning }) });
  };
  return (
    <div>
      <Action run={propose}>Propose version {version}</Action>
    </div>
  );
}
