import { useRef, useState } from "preact/hooks";

/** What a button needs that opens a form. */
export interface Opener {
  readonly ref: (button: HTMLButtonElement | null) => void;
  readonly onClick: () => void;
}

interface Editor<Entry> {
  /** The entry as the person saw it, whatever others do meanwhile. Left out while there is no form. */
  readonly edited: Entry | undefined;
  readonly edit: (entry: Entry) => Opener;
  readonly close: () => void;
}

/** What a form changes whose button is away while it is open. When the button is back, it takes the focus over. */
export function useEditor<Entry>(): Editor<Entry> {
  const [edited, setEdited] = useState<Entry>();
  const isClosed = useRef(false);
  const ref = (button: HTMLButtonElement | null) => {
    if (button === null || !isClosed.current) return;
    isClosed.current = false;
    // The person may have continued since.
    if (document.activeElement === document.body) button.focus();
  };
  const close = () => {
    isClosed.current = true;
    setEdited(undefined);
  };
  return { edited, edit: (entry) => ({ ref, onClick: () => setEdited(entry) }), close };
}
