interface SortProps {
  /** Left out unless the table is sorted by this column. */
  readonly order: { readonly isFalling: boolean } | undefined;
  readonly sort: () => void;
  readonly children: string;
  readonly class?: string | undefined;
}

export function SortHeading(given: SortProps) {
  return (
    <th scope="col" aria-sort={given.order && (given.order.isFalling ? "descending" : "ascending")} class={given.class}>
      <SortButton {...given} />
    </th>
  );
}

export function SortButton({ order, sort, children }: SortProps) {
  return (
    <button type="button" class="plain" onClick={sort}>
      <bdi>{children}</bdi>
      <span aria-hidden="true">{order && (order.isFalling ? " ↓" : " ↑")}</span>
    </button>
  );
}
