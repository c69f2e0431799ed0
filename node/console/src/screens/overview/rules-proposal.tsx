import { href } from "../../browser/router.js";
import { useProposals } from "../../ledger/proposals.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { CONSENT, rulesVersion } from "../../registry/policy.js";
import { useSigning } from "../../signing/provider.js";
import { Action } from "../../ui/action.js";

interface RulesProposalProps {
  readonly version: number;
  /** What the person must know before signing, if anything. */
  readonly warning: string;
}

/** A button that proposes the consent to a version of the rules, unless somebody has done it. */
export function RulesProposal({ version, warning }: RulesProposalProps) {
  const session = useSession();
  const sign = useSigning();
  const isProposed = useProposals()?.some(
    ({ operation }) => rulesVersion(operation?.change?.set_policy?.name ?? "") === String(version),
  );
  if (isProposed === true) {
    return (
      <p>
        It is proposed, and <a href={href("inbox")}>waits in the inbox</a> for signatures.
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
