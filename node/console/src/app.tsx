/** The frame of the console: who uses it, and the screen that the address names. */

import type { ComponentChildren, ComponentType } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

import { type ScreenProps, usePath } from "./browser/router.js";
import { Connection } from "./frame/connection.js";
import { ErrorBoundary } from "./frame/error-boundary.js";
import { InterruptionNotice } from "./frame/interruption.js";
import { LagNotice } from "./frame/lag.js";
import { Menu, type Section } from "./frame/menu.js";
import { StaleNotice } from "./frame/stale.js";
import { TabTitle } from "./frame/tab-title.js";
import { DisplayNamesProvider } from "./ledger/display-names.js";
import { BlockFeedContext, useBlockStream } from "./ledger/feed.js";
import { InboxProvider } from "./ledger/inbox.js";
import { ProposalCountsContext, useProposalPolling } from "./ledger/proposals.js";
import { type Session, SessionContext, hasRole } from "./ledger/session.js";
import { StatusProvider } from "./ledger/status.js";
import { RecordTypesProvider } from "./registry/record-types.js";
import { Balances } from "./screens/balances/screen.js";
import { Contracts } from "./screens/contracts/screen.js";
import { Home } from "./screens/home/screen.js";
import { Inbox } from "./screens/inbox/screen.js";
import { YourKey } from "./screens/key/screen.js";
import { LedgerScreen } from "./screens/ledger/screen.js";
import { Members } from "./screens/members/screen.js";
import { Maintenance } from "./screens/maintenance/screen.js";
import { Overview } from "./screens/overview/screen.js";
import { Policies } from "./screens/policies/screen.js";
import { RecordScreen } from "./screens/record/screen.js";
import { RecordTypes } from "./screens/record-types/screen.js";
import { Records } from "./screens/records/screen.js";
import { SearchField } from "./screens/search/field.js";
import { Search } from "./screens/search/screen.js";
import { Submit } from "./screens/submit/screen.js";
import { Transaction } from "./screens/transaction/screen.js";
import { SignInPage } from "./sign-in/page.js";
import { useSignInFlow } from "./sign-in/flow.js";
import { PasskeyOffer } from "./sign-in/passkey-offer.js";
import { ForeignNodeNotice } from "./signing/foreign-node.js";
import { SigningProvider } from "./signing/provider.js";
import { useResource } from "./ui/load.js";
import { ResourceView, Notice } from "./ui/notice.js";

interface Screen {
  readonly title: string;
  readonly screen: ComponentType<ScreenProps>;
  /** The screen under whose name it is found. Default: it has one of its own. */
  readonly below?: string;
  readonly isFor?: (session: Session) => boolean;
  /** It need not wait for the genesis: it proves nothing, and fetches it before it signs. */
  readonly isEarly?: true;
}

const SCREENS: Readonly<Record<string, Screen>> = {
  home: { title: "Home", screen: Home, isEarly: true },
  search: { title: "Search", screen: Search, isEarly: true },
  record: { title: "Record", screen: RecordScreen },
  overview: { title: "Overview", screen: Overview, isEarly: true },
  ledger: { title: "Ledger", screen: LedgerScreen },
  transaction: { title: "Transaction", screen: Transaction, below: "ledger" },
  submit: { title: "Submit", screen: Submit, isFor: (session) => hasRole(session, "submitter") },
  inbox: { title: "Inbox", screen: Inbox, isFor: ({ me }) => me.roles.length > 0, isEarly: true },
  records: { title: "Records", screen: Records },
  balances: { title: "Balances", screen: Balances },
  users: { title: "Members", screen: Members },
  nodes: { title: "Nodes", screen: Members, below: "users" },
  organisations: { title: "Organisations", screen: Members, below: "users" },
  policies: { title: "Policies", screen: Policies },
  "record-types": { title: "Record types", screen: RecordTypes },
  contracts: { title: "Contracts", screen: Contracts },
  key: { title: "Your key", screen: YourKey },
  operation: {
    title: "Maintenance",
    screen: Maintenance,
    isFor: (session) => hasRole(session, "admin") && !session.isSignedIn,
    isEarly: true,
  },
};

/** The links of the menu, in their order. It adds the record types itself. */
const MENU: readonly (readonly [Section, readonly string[]])[] = [
  ["work", ["home", "inbox", "submit", "balances"]],
  ["network", ["overview", "ledger", "users", "policies", "record-types", "contracts", "operation"]],
  ["person", ["key"]],
];

/** For addresses that name no screen, and at first. */
const UNKNOWN: Screen = { title: "Home", screen: Home, below: "home", isEarly: true };

/** The polling interval for the node's status. The overview must name a node that is gone at once. */
const STATUS_PAUSE_MS = { overview: 1000, others: 5000 };

export function App() {
  const [stage, again, signInWith] = useSignInFlow();
  if (stage.state === "ready") {
    const { value } = stage;
    if (value.at !== "signed-in") return <SignInPage stage={value} signInWith={signInWith} />;
    return <Frame session={value.session} isByLink={value.isByLink} />;
  }
  return (
    <div class="frame">
      <Menu links={[]} title="" />
      <main>
        <ResourceView of={stage} again={again} />
      </main>
    </div>
  );
}

function Frame({ session, isByLink }: { readonly session: Session; readonly isByLink: boolean }) {
  const [name = "", ...path] = usePath();
  const [genesis, again] = useResource(session.complete, [session]);
  const place = useRef<HTMLElement>(null);
  const [, setDrawn] = useState(0);
  const { title, screen: Component, below = name, isFor, isEarly } = SCREENS[name] ?? UNKNOWN;
  const address = [name, ...path].join("/");
  const opened = useRef(address);
  useLayoutEffect(() => {
    // So that keyboards and screen readers continue there. At first they begin at the top. At once: later, it would take the
    // focus from somebody who types already.
    if (opened.current !== address) place.current?.focus({ preventScroll: true });
  }, [title, address]);
  useEffect(() => {
    // A dialog that was still open did not let it go.
    const isLost = opened.current !== address && document.activeElement === document.body;
    if (isLost) place.current?.focus({ preventScroll: true });
    opened.current = address;
  }, [title, address]);
  const isClerk = session.me.roles.join() === "submitter";
  const links = MENU.flatMap(([section, names]) =>
    names.flatMap((name) => {
      const screen = SCREENS[name];
      const isShown = screen !== undefined && screen.isFor?.(session) !== false;
      // A clerk finds transactions there, so it is not folded away with the network's pages.
      const place = isClerk && name === "ledger" ? "work" : section;
      return isShown ? [{ name, section: place, title: screen.title, isCurrent: name === below }] : [];
    }),
  );
  const type = name === "records" || name === "record" ? path[0] : undefined;
  return (
    <SessionContext.Provider value={session}>
      <Providers
        session={session}
        redraw={() => setDrawn((times) => times + 1)}
        listsInbox={Component === Home || Component === Inbox}
        statusPauseMs={STATUS_PAUSE_MS[Component === Overview ? "overview" : "others"]}
      >
        <TabTitle title={title} />
        <SigningProvider>
          <button class="skip" onClick={() => place.current?.focus()}>
            Skip to content
          </button>
          <div class="frame">
            <Menu
              links={links}
              type={type}
              title={(SCREENS[below] ?? UNKNOWN).title}
              who={session.me.identity}
              isClerk={isClerk}
            />
            <main ref={place} tabIndex={-1} aria-label={title}>
              <SearchField text={name === "search" ? path.join("/") : ""} />
              {/* The overview tells it itself. */}
              {Component !== Overview && <Connection />}
              {Component !== Overview && <StaleNotice />}
              <ForeignNodeNotice />
              <LagNotice />
              <InterruptionNotice />
              {isByLink && <PasskeyOffer />}
              {isFor?.(session) === false ? (
                <AccessDenied title={title} needsCertificate={Component === Maintenance && session.isSignedIn} />
              ) : isEarly || genesis.state === "ready" ? (
                <ErrorBoundary key={name}>
                  <Component path={path} />
                </ErrorBoundary>
              ) : (
                <ResourceView of={genesis} again={again} />
              )}
            </main>
          </div>
        </SigningProvider>
      </Providers>
    </SessionContext.Provider>
  );
}

/** Follows what all screens show. What is in it is drawn again only where it uses that. */
function Providers(given: {
  readonly session: Session;
  /** Is called when the person's roles have changed. */
  readonly redraw: () => void;
  readonly statusPauseMs: number;
  readonly listsInbox: boolean;
  readonly children: ComponentChildren;
}) {
  const { session, redraw, statusPauseMs, children } = given;
  const live = useBlockStream(session);
  useEffect(() => {
    if (live.changed === undefined) return;
    session.renew().then(
      (isNew) => isNew && redraw(),
      // The next change asks again.
      () => undefined,
    );
  }, [live.changed]);
  const counts = useProposalPolling();
  return (
    <StatusProvider pauseMs={statusPauseMs}>
      <BlockFeedContext.Provider value={live}>
        <ProposalCountsContext.Provider value={counts}>
          <DisplayNamesProvider>
            <RecordTypesProvider>
              <InboxProvider listed={given.listsInbox}>{children}</InboxProvider>
            </RecordTypesProvider>
          </DisplayNamesProvider>
        </ProposalCountsContext.Provider>
      </BlockFeedContext.Provider>
    </StatusProvider>
  );
}

function AccessDenied({ title, needsCertificate }: { readonly title: string; readonly needsCertificate: boolean }) {
  return (
    <>
      <h1>{title}</h1>
      <Notice>
        {needsCertificate
          ? "Administering a node requires a client certificate. Open the node’s API address with your certificate."
          : "You do not have access to this page. Ask an administrator of your organisation for the required role."}
      </Notice>
    </>
  );
}
