/** The columns that stay beside the key when a table is narrow. */

import { mainAmount } from "../../formats/main-amount.js";
import type { RecordField } from "../../formats/record-fields.js";

/** The paths of the main amount and of the status, where there are such. `stateField` is that of the type's states. */
export function mainColumns(fields: readonly RecordField[], stateField: string | undefined): readonly string[] {
  const status = stateField ?? fields.find(({ name }) => name.toLowerCase() === "status")?.path;
  return [mainAmount(fields)?.path, status].filter((path) => path !== undefined);
}
