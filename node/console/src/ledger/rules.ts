/** What depends on the version of the rules in force. No other file compares a version with a number. */

import type { api } from "minidlt/browser";

/** Under retired rules, a node refuses all but changes of the registry, withdrawals and evidence. */
export function areRetired({ version }: api.RulesStatus): boolean {
  return version < 6;
}

/** Whether a request can replace only a recovery key. Earlier rules take it as a move, which suspends the other users. */
export function canReplaceRecoveryKey({ version }: api.RulesStatus): boolean {
  return version >= 5;
}
