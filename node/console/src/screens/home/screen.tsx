/** What concerns this person: what waits, what their organisation has and owes, and what changed lately. */

import { nameOf } from "../../formats/words.js";
import { useDisplayNames } from "../../ledger/display-names.js";
import { useSession } from "../../ledger/session.js";
import { useRecordTypes } from "../../registry/record-types.js";
import { ResourceView } from "../../ui/notice.js";
import { InvitationNotice } from "../members/invitations.js";
import { UntypedRecords } from "../records/untyped.js";
import { Changes } from "./changes.js";
import { NodeStrip } from "./nodes.js";
import { Positions } from "./positions.js";
import { OwnProposals } from "./proposals.js";
import "./screen.css";
import { Unposted } from "./unposted.js";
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
        {(types) =>
          types.length === 0 ? (
            <NewLedger />
          ) : (
            <>
              <Positions types={types} />
              <div class="columns wide home">
                <div class="stack">
                  <Waiting isQuiet={isReader} />
                  <Unposted types={types} />
                  <OwnProposals />
                </div>
                <Changes types={types} />
              </div>
            </>
          )
        }
      </ResourceView>
    </>
  );
}

/** Until a ledger has types, the menu leads to no table, so its records stand here. */
function NewLedger() {
  return (
    <>
      <NodeStrip />
      <Waiting isQuiet />
      <OwnProposals />
      <UntypedRecords />
    </>
  );
}
