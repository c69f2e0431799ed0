/** What stands in the entries of members. */

import type { api } from "minidlt/browser";

import { Mark } from "../ui/notice.js";
import { roleName } from "./roles.js";

export function Roles({ of }: { readonly of: readonly string[] }) {
  if (of.length === 0) return <span class="quiet">none</span>;
  return (
    <span class="marks">
      {of.map((role) => (
        <Mark key={role}>{roleName(role)}</Mark>
      ))}
    </span>
  );
}

/** The kind of a public key, which its first byte tells. */
export function keyKind(key: string): string {
  const kind = key.slice(0, 2);
  if (kind === "ed") return "Ed25519";
  return kind.startsWith("1") ? "P-256" : "secp256k1";
}

export function KeyView({ of }: { readonly of: string }) {
  return (
    <>
      {keyKind(of)} <span class="mono">{of}</span>
    </>
  );
}

type Standing = api.Standing | api.Contract["standing"];

const TONES: Readonly<Record<Standing, "good" | "warn" | "bad">> = {
  active: "good",
  proposed: "warn",
  suspended: "warn",
  disabled: "warn",
  stopped: "bad",
  revoked: "bad",
};

export function StatusMark({ of = "active" }: { readonly of?: Standing | undefined }) {
  return <Mark tone={TONES[of]}>{of}</Mark>;
}
