/** The screen that is shown stands behind the `#` of the address, so that it can be kept and sent to others. */

import { useLayoutEffect, useState } from "preact/hooks";

/** The parts of the address, such as `["ledger", "3f98…"]`. */
export type Path = readonly string[];

/** What a screen is told: the parts of the address behind its name. */
export interface ScreenProps {
  readonly path: Path;
}

export function currentPath(): Path {
  const parts = location.hash.replace(/^#\/?/, "").split("/");
  try {
    return parts.map(decodeURIComponent);
  } catch {
    // Somebody mistyped it.
    return parts;
  }
}

export function usePath(): Path {
  const [path, setPath] = useState(currentPath);
  // At once, so that no change is missed before.
  useLayoutEffect(() => {
    const follow = () => {
      setPath(currentPath());
      scrollTo(0, 0);
    };
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return path;
}

/** The address of a screen. */
export function href(...path: Path): string {
  return `#/${path.map(encodeURIComponent).join("/")}`;
}

export function go(...path: Path): void {
  location.hash = href(...path);
}
