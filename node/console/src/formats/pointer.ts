/** JSON pointers (RFC 6901), such as `/lines/0/lot`. */

/** That of a field which is named as in searches. */
export function pointerOf(path: string): string {
  return path.split(".").reduce(pointerTo, "");
}

/** A JSON pointer, one step further. */
export function pointerTo(above: string, step: string | number): string {
  return `${above}/${String(step).replaceAll("~", "~0").replaceAll("/", "~1")}`;
}

export function stepsOf(pointer: string): readonly string[] {
  return pointer
    .split("/")
    .slice(1)
    .map((step) => step.replaceAll("~1", "/").replaceAll("~0", "~"));
}
