import { useLayoutEffect } from "preact/hooks";

import { useInbox } from "../ledger/inbox.js";

export function TabTitle({ title }: { readonly title: string }) {
  const { count } = useInbox();
  useLayoutEffect(() => {
    document.title = `${count && `(${count}) `}${title} · minidlt`;
  }, [count, title]);
  return null;
}
