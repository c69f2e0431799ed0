interface RemoveButtonProps {
  /** Its name, where what stands on it is not enough. */
  readonly label?: string;
  readonly remove: () => void;
}

/** Removes an item of a list in a form. The focus goes to what comes into its place: the next item, or what stands below. */
export function RemoveButton({ label, remove }: RemoveButtonProps) {
  return (
    <button
      type="button"
      class="plain"
      aria-label={label}
      onClick={({ currentTarget }) => {
        const item = currentTarget.closest("li, tr, [role=group]");
        const list = item?.parentElement;
        const at = item && list ? [...list.children].indexOf(item) : 0;
        remove();
        // As soon as it is gone.
        const next = () => list?.children[at] ?? list?.closest(".table")?.nextElementSibling;
        setTimeout(() => next()?.querySelector<HTMLElement>("input, select, button")?.focus());
      }}
    >
      Remove
    </button>
  );
}
