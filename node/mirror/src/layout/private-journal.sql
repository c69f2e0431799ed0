union all
select height, position, item, ordinal, book, account, asset, counterparty, amount, reserved, balance_after,
    reserved_after, available_after, private_id, date, forced, control, control_change, control_after
from ledger_private_postings p
-- A missing extract could have any account and asset. So a query fails unless it excludes that book.
union all
select cast(failure as bigint), cast(failure as integer), cast(failure as integer), cast(failure as integer), book,
    failure, failure, failure, failure, failure, failure, failure, failure, failure, cast(failure as date),
    cast(failure as boolean), failure, failure, failure
from (select book, cast({failure} as text) as failure from {gaps} where book is not null) g
where book is not null and length(coalesce(failure, book)) > 0
