/** What concerns this person: what waits, what came of their proposals, and what changed lately. */

import { nameOf } from "../../formats/words.js";
import { useDisplayNames } from "../../ledger/display-names.js";
import { useSession } from "../../ledger/session.js";
import { useRecordTypes } from "../../registry/record-types.js";
import { ResourceView } from "../../ui/notice.js";
import { InvitationNotice } from "../members/invitations.js";
import { Changes } from "./changes.js";
import { OwnProposals } from "./proposals.js";
import "./screen.css";
import { Waiting } from "./waiting.js";

export function Home() {
  const { identity, roles } = useSession().me;
  const [types, again] = useRecordTypes();
  const called = useDisplayNames().names.get(nameOf(identity)) ?? identity.name;
  const isReader = roles.every((role) => role === "auditor");
  return (
    <>
      <div>
        <h1>Home</h1>
        <p class="quiet">
          You are <bdi>{called}</bdi> of {identity.organisation}.{" "}
          {isReader && "Search for a record, or choose its type in the menu, to see its history and proof."}
        </p>
      </div>
      <InvitationNotice />
      <ResourceView of={types} again={again}>
        {(types) => (
          <div class="columns wide home">
            <div class="stack">
              <Waiting isQuiet={isReader} />
              <OwnProposals />
            </div>
            <Changes types={types} />
          </div>
        )}
      </ResourceView>
    </>
  );
}
