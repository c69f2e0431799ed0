import { visible } from "minidlt/browser";
import { useEffect, useRef, useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import { PrivateRowFound, type PrivateRows } from "../../formats/private-rows.js";
import { counted } from "../../formats/words.js";
import { isIncomplete } from "../../ledger/gaps.js";
import { GapNotice } from "../../ui/gap-notice.js";
import { useResource } from "../../ui/load.js";
import { Notice } from "../../ui/notice.js";
import { PrivateChoice } from "../../ui/private-choice.js";
import { exportOf } from "./sheet.js";
import { type Source, supersededInWords } from "./source.js";

const [MAX_ROWS, MAX_TEXT] = [2 ** 20 - 1, 32_767];
/** By the codes of the workbook writer. */
const ERRORS: Readonly<Record<string, string>> = {
  "too-many-rows": "There are too many records for one sheet. Use a filter to export fewer.",
  "text-too-long": "A record has a text that is too long for a cell. Filter it out, or export CSV in Ledger.",
};

interface ExportProps {
  readonly source: Source;
  /** The list whose items get a row each. */
  readonly lines: string | undefined;
  readonly close: () => void;
}

/** Writes the records to a workbook as soon as it opens, and asks at the first private one. Closing it stops that. */
export function ExportDialog({ source, lines, close }: ExportProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [count, setCount] = useState(0);
  const [privateRows, setPrivateRows] = useState<PrivateRows>("unstated");
  const { type, selection } = source;
  const name = `${type.name}${selection.day === undefined ? "" : `-${selection.day}`}.xlsx`;
  useEffect(() => dialog.current?.showModal(), []);
  const [made] = useResource(
    async (signal) => {
      const exported = await exportOf(source, { lines, privateRows }, signal, setCount);
      signal.throwIfAborted();
      if (!isIncomplete(exported.gaps)) save(name, exported.file);
      return exported;
    },
    [privateRows],
  );

  // The attempt that found a private record stays in `made` until the next one ends.
  const hasFoundPrivate = made.state === "failed" && made.error instanceof PrivateRowFound;
  const mustChoose = hasFoundPrivate && privateRows === "unstated";
  const isWriting = made.state === "loading" || (hasFoundPrivate && !mustChoose);
  const { omitted = [], gaps, superseded = 0 } = made.state === "ready" ? made.value : {};
  return (
    <dialog ref={dialog} aria-labelledby="export" onClose={close}>
      <h2 id="export">Export</h2>
      {isWriting && <p class="notice">Writing … {counted(count, "record")} so far.</p>}
      {mustChoose && <PrivateChoice choose={setPrivateRows} />}
      {made.state === "failed" && !hasFoundPrivate && (
        <Notice tone="bad">Nothing was exported. {ERRORS[made.error.message] ?? made.error.message}</Notice>
      )}
      {made.state === "ready" && isIncomplete(gaps) && (
        <div>
          <button onClick={() => save(name, made.value.file)}>
            Save a partial file of {counted(made.value.count, "record")}
          </button>
        </div>
      )}
      {made.state === "ready" && !isIncomplete(gaps) && (
        <Notice tone="good">
          {name} has {counted(made.value.count, "record")}
          {lines && ", with one row for each line"}.
        </Notice>
      )}
      {omitted.length > 0 && (
        <Notice tone="warn">
          These fields are omitted because the record type does not define them: {visible(omitted.join(", "))}.
        </Notice>
      )}
      <GapNotice of={gaps} subject="The file" />
      {superseded > 0 && <Notice tone="warn">The file includes {supersededInWords(superseded)}.</Notice>}
      <p class="quiet small">
        {privateRows === "included" && "The file includes private records, so share it with care. "}
        {type.keyed &&
          "Cancelled records are left out. To amend many records, edit the workbook and load it again. Keep its last three columns. "}
        A sheet holds at most {MAX_ROWS.toLocaleString()} rows, and a cell {MAX_TEXT.toLocaleString()} characters.
        Numbers of more than 15 digits become text.
      </p>
      <div>
        <button onClick={() => dialog.current?.close()}>{isWriting ? "Stop" : "Close"}</button>
      </div>
    </dialog>
  );
}
