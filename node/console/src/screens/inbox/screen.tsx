/** What waits for the person, the other folders of proposals, and each proposal by itself. */

import type { Folder } from "minidlt/browser";
import { useState } from "preact/hooks";

import { type ScreenProps, href } from "../../browser/router.js";
import { useInbox } from "../../ledger/inbox.js";
import { useProposalCounts } from "../../ledger/proposals.js";
import { FOLDERS, FolderView, type Place } from "./folder.js";
import { Mail } from "./mail.js";
import { Proposal } from "./proposal.js";
import "./screen.css";
import { Steps } from "./steps.js";

export function Inbox({ path: [name = "asks_you"] }: ScreenProps) {
  const counts = useProposalCounts();
  const waiting = useInbox().count || "0";
  // Both stay while the person reads a proposal.
  const [selected, select] = useState<ReadonlySet<string>>(new Set());
  const [places, setPlaces] = useState<Partial<Record<string, readonly Place[]>>>({});
  return (
    <>
      <div class="head">
        <h1>Inbox</h1>
      </div>
      <nav class="tabs folders" aria-label="Folders">
        {Object.entries(FOLDERS).map(([folder, { title }]) => (
          <a key={folder} href={href("inbox", folder)} aria-current={folder === name ? "page" : undefined}>
            {title}{" "}
            {counts && (
              <span class="mark">{folder === "asks_you" ? waiting : counts[folder as Folder].toLocaleString()}</span>
            )}
          </a>
        ))}
      </nav>
      {Object.hasOwn(FOLDERS, name) ? (
        <FolderView
          key={name}
          folder={name as Folder}
          places={places[name] ?? []}
          turn={(turned) => setPlaces({ ...places, [name]: turned })}
          selected={selected}
          select={select}
        />
      ) : (
        <Proposal key={name} id={name} />
      )}
      {name === "asks_you" && <Steps />}
      {name === "asks_you" && <Mail />}
    </>
  );
}
