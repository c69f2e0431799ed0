/** What somebody should do, now or soon. Mostly there is nothing. */

import type { Identity, api } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { listsOf } from "../../formats/lists.js";
import { counted, nameOf } from "../../formats/words.js";
import { otherNodesAdvice } from "../../ledger/other-nodes.js";
import { useSession } from "../../ledger/session.js";
import { type NodeState, isResponding, refusalOf } from "../../ledger/status.js";
import type { Tone } from "../../ui/notice.js";
import { TransactionLink } from "../../ui/values.js";
import { RulesProposal } from "./rules-proposal.js";
import { listed } from "./words.js";

/** As the node's log, which warns from then on. */
const SOON_DAYS = 30;

interface Item {
  readonly tone?: Tone;
  readonly what: ComponentChildren;
  readonly todo: ComponentChildren;
  /** The command that does it. */
  readonly command?: string;
  /** Or the button. */
  readonly button?: ComponentChildren;
}

/** What is wrong or will be so. */
export function Warnings({ nodeState }: { readonly nodeState: NodeState }) {
  const { status } = nodeState;
  const { identity, certificate } = useSession().me;
  const items = status
    ? [
        ...fork(status),
        ...retiredRules(status),
        ...lies(status),
        ...keepers(status),
        ...certificates(status, certificate ?? null),
        ...node(status),
      ]
    : [];
  const todo = refusalOf(nodeState) ?? otherNodesAdvice(status, identity);
  const first = isResponding(nodeState) ? [] : [{ what: "The information below may be out of date.", todo }];
  return <Items title="To do" items={[...first, ...items]} />;
}

/** What the members can decide whenever they want. */
export function Decisions({ status }: { readonly status: api.Status }) {
  const { rules } = status;
  // Retired rules are among the warnings.
  if (rules.known <= rules.version || rules.retired) return null;
  return <Items title="To decide" items={[adoption(rules)]} />;
}

function Items({ title, items }: { readonly title: string; readonly items: readonly Item[] }) {
  if (items.length === 0) return null;
  return (
    <section class="stack" aria-label={title}>
      {items.map(({ tone, what, todo, command, button }, at) => (
        <div class={`notice advice ${tone ?? ""}`} key={at}>
          <p class="what">{what}</p>
          <p>{todo}</p>
          {command && <code>{command}</code>}
          {button}
        </div>
      ))}
    </section>
  );
}

function fork({ fork }: api.Status): Item[] {
  if (fork === null) return [];
  const { height } = fork.ours.header;
  return [
    {
      tone: "bad",
      what: `Two blocks are certified at height ${height}. ${nameOf(fork.shown_by)} reported the conflicting block.`,
      todo: "This node has stopped voting. Agree with the other members which chain to keep, and recover from it.",
      command: "minidlt recover create --help",
    },
  ];
}

function lies({ evidence }: api.Status): Item[] {
  return [...new Set(evidence.map(({ voter }) => nameOf(voter)))].map((voter) => {
    const lies = evidence.filter((one) => nameOf(one.voter) === voter);
    return {
      tone: "bad",
      what: `${voter} has signed conflicting votes or blocks ${counted(lies.length, "time")}.`,
      todo: (
        <>
          The node lost its vote history, is running twice, or is malicious. Ask its operator to stop it and find the
          cause. The evidence is on the ledger: <TransactionLink id={lies.at(-1)?.transaction ?? ""} />. An
          administrator of its organisation can suspend it:
        </>
      ),
      command: `minidlt node suspend ${voter}`,
    };
  });
}

const DIFFERENCES: Readonly<Record<api.BookDifference["kind"], string>> = {
  rules: "accepts an overdraft, a repeated asset or an invalid move",
  movements: "has other movements than its records",
  balances: "has other balances than its movements add up to",
};

function keepers({ books = [] }: api.Status): Item[] {
  const items: Item[] = [];
  for (const { name, keeper, difference } of books) {
    if (!difference) continue;
    items.push({
      tone: "bad",
      what: `${keeper} keeps book ${name} wrongly for the accounts of ${difference.organisation}.`,
      todo: (
        <>
          Its decision <TransactionLink id={difference.decision} /> {DIFFERENCES[difference.kind]}. Do not rely on these
          balances, and ask {keeper} to explain it.
        </>
      ),
    });
  }
  const waiting = books.filter((book) => !book.keeper_connected).map(({ keeper, name }) => [keeper, name] as const);
  for (const [keeper, names] of listsOf(waiting)) {
    items.push({
      tone: "warn",
      what: `No node of ${keeper}, the keeper of ${listed(names)}, is connected.`,
      todo: "Nothing can be moved there until one is back. Other transactions continue. Ask its operator.",
    });
  }
  return items;
}

function certificates(
  { node, certificates: { own, ca, former_ca, next, renewal } }: api.Status,
  yours: api.Validity | null,
): Item[] {
  const { organisation } = node;
  const named = new Set<string>();
  const item = (
    whose: string,
    validity: (api.Validity & { urgent?: boolean }) | null | undefined,
    todo: string,
    command?: string,
  ): Item[] => {
    if (!validity || !(validity.urgent ?? validity.days_left <= SOON_DAYS) || named.has(whose)) return [];
    named.add(whose);
    const { days_left: days } = validity;
    const when = days < 0 ? "has expired" : days === 0 ? "expires today" : `expires in ${counted(days, "day")}`;
    return [{ tone: days < 7 ? "bad" : "warn", what: `${whose} ${when}.`, todo, ...(command && { command }) }];
  };
  return [
    ...item(
      "Your certificate",
      yours,
      "Nodes reject expired certificates. Ask an administrator of your organisation for a new tls.p12, and import it.",
    ),
    ...item(
      `The certificate of ${nameOf(node)}`,
      renewal && !renewal.error ? null : own,
      "Once it expires, nobody can connect to this node. You can renew it while the node is running:",
      `minidlt renew network/${node.name} --ca network/organisations/${organisation}`,
    ),
    ...item(
      `The CA of ${organisation}`,
      ca,
      "Once it expires, all certificates of your organisation are invalid. Replace it before then:",
      `minidlt organisation change-ca ${organisation}`,
    ),
    ...item(
      `The former CA of ${organisation}`,
      former_ca,
      "Renew the certificates that it issued. Then drop it:",
      `minidlt organisation drop-former-ca ${organisation}`,
    ),
    // Others may have short-lived certificates on purpose, so the node judges what is urgent.
    ...item(
      next?.of.replace(/^the/, "The") ?? "",
      next,
      "Once it expires, the nodes that depend on it cannot connect. Ask an administrator of its organisation to renew it.",
    ),
  ];
}

function node({ voting, fork, indexes, private_lacking, certificates: { renewal } }: api.Status): Item[] {
  const items: Item[] = [];
  if (renewal?.error) {
    const todo = `It keeps the current one and tries again. Reason: ${renewal.error}`;
    items.push({ tone: "bad", what: "This node cannot renew its certificate.", todo });
  }
  if (voting.reason && fork === null)
    items.push({ tone: "warn", what: "This node is not voting.", todo: `Reason: ${voting.reason}` });
  if (indexes.failed !== null) {
    const todo = `Some searches will fail. Free up space if the disk is full. Reason: ${indexes.failed}`;
    items.push({ tone: "warn", what: "This node cannot write its index.", todo });
  }
  if (private_lacking) {
    const what = `This node is missing ${counted(private_lacking, "private record")} of your organisation.`;
    items.push({
      what,
      todo: "It is requesting them from the other holders. No action is needed as long as they are online.",
    });
  }
  return items;
}

function retiredRules({ rules }: api.Status): Item[] {
  if (!rules.retired) return [];

  const { what, todo, button } = adoption(rules);
  return [
    {
      tone: "warn",
      what:
        `This ledger is on version ${rules.version} of the rules. Until the members adopt newer rules, this node ` +
        "refuses all work on records and all calls of contracts. Members and policies can still be changed.",
      todo: `${what} ${todo}`,
      button,
    },
  ];
}

/** How far the members are with the newest rules, and the next step. */
function adoption({ known, agreed, waits_for, left_behind }: api.RulesStatus) {
  if (!agreed.some(({ version }) => version === known)) {
    return {
      what: `The members can agree on version ${known} of the rules.`,
      todo: `It enables the features of the new release and cannot be undone. ${behind(left_behind)}`,
      button: <RulesProposal version={known} warning={behind(left_behind)} />,
    };
  }

  const waits = waits_for.length > 0 ? `Waiting for ${listed(waits_for.map(nameOf))} to connect or upgrade. ` : "";
  return {
    what: `Version ${known} of the rules is approved and will take effect automatically.`,
    todo: `${waits}${behind(left_behind)}` || "No action is needed.",
  };
}

function behind(nodes: readonly Identity[]): string {
  return nodes.length > 0 ? `It would leave behind ${listed(nodes.map(nameOf))}.` : "";
}
