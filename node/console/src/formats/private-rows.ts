/** A file gets private records only if the person says so, as with `--private` and `--public-only`. */

export type PrivateRows = "unstated" | "included" | "left-out";

/** An export has reached a private record, and the person must choose. */
export class PrivateRowFound extends Error {}

/** Returns whether a private record is written. Without a choice, it ends the export. */
export function admitsPrivate(choice: PrivateRows): boolean {
  if (choice === "unstated") throw new PrivateRowFound("some of these records are private");
  return choice === "included";
}
