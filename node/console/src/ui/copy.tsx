import { useEffect, useState } from "preact/hooks";

const SHOWN_MS = 2000;

/** A text such as an id, with a button that copies it. */
export function CopyableText({ text, name }: { readonly text: string; readonly name: string }) {
  const [said, setSaid] = useState("");
  useEffect(() => {
    if (said === "") return;
    const timer = setTimeout(() => setSaid(""), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [said]);
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => setSaid("Copied"),
      () => setSaid("The browser blocked copying: select the text instead"),
    );
  return (
    <span>
      <span class="mono">{text}</span>{" "}
      <button type="button" class="plain small" aria-label={`Copy ${name}`} onClick={() => void copy()}>
        Copy
      </button>{" "}
      <span class="quiet small" role="status">
        {said}
      </span>
    </span>
  );
}
