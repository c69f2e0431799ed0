import { type Found, Ledger } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import { PrivateRowFound, type PrivateRows } from "../../formats/private-rows.js";
import { counted } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { asError } from "../../ui/load.js";
import { Notice } from "../../ui/notice.js";
import { PrivateChoice } from "../../ui/private-choice.js";
import { type Format, type Subject, Writer } from "./export.js";
import { collect, everything, whole } from "./export-source.js";
import type { Query } from "./query.js";

interface ExportProps {
  readonly query: Query;
  readonly found: readonly Found[];
  readonly isComplete: boolean;
  readonly columns: readonly string[];
  readonly close: () => void;
}

export function ExportDialog({ query, found, isComplete, columns, close }: ExportProps) {
  const { ledger } = useSession();
  const dialog = useRef<HTMLDialogElement>(null);
  const search = useRef<Ledger>(undefined);
  const [all, setAll] = useState(!isComplete);
  const [what, setWhat] = useState<Subject>("records");
  const [format, setFormat] = useState<Format>("csv");
  const [state, setState] = useState<{ readonly lines?: number; readonly said?: string; readonly error?: Error }>({});
  useLayoutEffect(() => {
    dialog.current?.showModal();
    return () => void search.current?.close();
  }, []);
  const write = async (privateRows: PrivateRows) => {
    const writer = new Writer(what, format, columns, query.columns === undefined, privateRows);
    const own = (search.current = new Ledger(ledger.user));
    setState({ lines: 0 });
    try {
      const source = all ? everything(own, query) : found;
      const transactions = privateRows === "left-out" ? source : whole(own, source);
      const { blob, lines } = await collect(writer, transactions, (lines) => setState({ lines }));
      save(`${what}.${format}`, blob);
      setState({ said: `${what}.${format} contains ${counted(lines, what.slice(0, -1))}.` });
    } catch (error) {
      setState({ error: asError(error) });
    } finally {
      await own.close();
    }
  };
  const isWorking = state.lines !== undefined;
  const mustChoose = state.error instanceof PrivateRowFound;
  return (
    <dialog ref={dialog} aria-labelledby="export" onClose={close}>
      <h2 id="export">Export</h2>
      <fieldset disabled={isWorking}>
        <legend>Scope</legend>
        <Choice name="all" checked={all} choose={() => setAll(true)}>
          All search results
        </Choice>
        <Choice name="all" checked={!all} choose={() => setAll(false)}>
          Only the rows shown: {counted(found.length, "transaction")}
        </Choice>
      </fieldset>
      <fieldset disabled={isWorking}>
        <legend>Content</legend>
        <Choice name="what" checked={what === "records"} choose={() => setWhat("records")}>
          Records, one per line
        </Choice>
        <Choice name="what" checked={what === "transactions"} choose={() => setWhat("transactions")}>
          Complete transactions
        </Choice>
      </fieldset>
      <fieldset disabled={isWorking}>
        <legend>Format</legend>
        <Choice name="format" checked={format === "csv"} choose={() => setFormat("csv")}>
          CSV, for spreadsheets
        </Choice>
        <Choice name="format" checked={format === "jsonl"} choose={() => setFormat("jsonl")}>
          JSON, for programs
        </Choice>
      </fieldset>
      <p class="quiet small">
        {format === "jsonl"
          ? "Each line is an object."
          : `${what === "records" ? `The file has the columns of the table${query.columns ? "" : ", followed by each complete record as JSON"}. ` : ""}Text that a spreadsheet would run as a formula is prefixed with an apostrophe (').`}
      </p>
      {mustChoose && <PrivateChoice choose={(choice) => void write(choice)} />}
      {state.error && !mustChoose && <Notice tone="bad">{state.error.message}</Notice>}
      {state.said !== undefined && <Notice tone="good">{state.said}</Notice>}
      <div class="row">
        <button class="main" disabled={isWorking} onClick={() => void write("unstated")}>
          {isWorking ? `${counted(state.lines ?? 0, "line")} …` : "Download"}
        </button>
        <button onClick={() => dialog.current?.close()}>{isWorking ? "Stop" : "Close"}</button>
      </div>
    </dialog>
  );
}

interface ChoiceProps {
  readonly name: string;
  readonly checked: boolean;
  readonly choose: () => void;
  readonly children: ComponentChildren;
}

function Choice({ name, checked, choose, children }: ChoiceProps) {
  return (
    <label class="check">
      <input type="radio" name={name} checked={checked} onChange={choose} />
      <span>{children}</span>
    </label>
  );
}
