import type { PrivateRows } from "../formats/private-rows.js";

/** Asks whether a file gets the private records that were found. */
export function PrivateChoice({ choose }: { readonly choose: (choice: PrivateRows) => void }) {
  return (
    <div class="notice warn stack" role="alert">
      <span>Some of these records are private. Anyone who gets a file that includes them can read them.</span>
      <div class="row">
        <button onClick={() => choose("included")}>Include private records</button>
        <button onClick={() => choose("left-out")}>Leave out private records</button>
      </div>
    </div>
  );
}
