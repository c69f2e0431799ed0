/** Texts of others are only ever set as text. */

export const element = (id: string) => document.getElementById(id) as HTMLElement;

export function create(name: string, content: string | readonly Node[], className = ""): HTMLElement {
  const created = document.createElement(name);
  created.append(...(typeof content === "string" ? [content] : content));
  created.className = className;
  return created;
}
