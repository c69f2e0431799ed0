/** Files that are dropped onto the page. */

/** Whether somebody drops files where the page decides about them. Inputs for files take theirs by themselves. */
export function hasFiles({ dataTransfer, target }: DragEvent): boolean {
  const isInput = target instanceof HTMLInputElement && target.type === "file";
  return !isInput && dataTransfer?.types.includes("Files") === true;
}

/** Keeps the browser from showing a file in place of the page if no screen takes it. */
export function refuseFileDrops(): void {
  const refuse = (event: DragEvent) => {
    if (event.defaultPrevented || !hasFiles(event)) return;
    event.preventDefault();
    if (event.dataTransfer) event.dataTransfer.dropEffect = "none";
  };
  addEventListener("dragover", refuse);
  addEventListener("drop", refuse);
}
