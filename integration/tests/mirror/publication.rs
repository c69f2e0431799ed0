//! A database that publishes all tables, as for a logical replica.

use serde_json::json;

use super::{POSTGRES, Site, expect};

const FIRST_LAYOUT: &str = include_str!("../../../node/mirror/src/layout/1.sql");
/// With private records, as in release 0.4.0.
const SECOND_LAYOUT: [&str; 7] = [
    FIRST_LAYOUT,
    include_str!("../../../node/mirror/src/layout/2-postgres.sql"),
    include_str!("../../../node/mirror/src/layout/2.sql"),
    include_str!("../../../node/mirror/src/layout/balances.sql"),
    include_str!("../../../node/mirror/src/layout/private.sql"),
    include_str!("../../../node/mirror/src/layout/private-2.sql"),
    include_str!("../../../node/mirror/src/layout/private-books.sql"),
];
/// What a subscriber must have.
const PUBLISHED_COLUMNS: &str = "select tablename, attnames from pg_publication_tables order by 1";
const NEW_COLUMNS_OF_POSTINGS: &str = ",date,forced,control,control_change,control_after";
const GAP: &str = "insert into ledger_private_gaps values ('lost', 1, null, 'cash', false)";
/// PostgreSQL would refuse to update these tables, or to delete from them.
const WITHOUT_IDENTITY: &str = "select tablename from pg_publication_tables join pg_class c on \
                                c.relname = tablename where relreplident <> 'f' and not exists \
                                (select 1 from pg_index where indrelid = c.oid and indisprimary)";

#[test]
#[ignore = "full"]
fn published_database_gets_a_new_mirror_and_migrates_an_old_one() {
    let site =
        Site::start(json!({"fee": {"schema": {"properties": {"amount": {"type": "number"}}}}}));
    site.record("fee", json!([{"amount": 27}]));
    site.server.administer_in("ledger", "create publication warehouse for all tables");
    for tables in ["", FIRST_LAYOUT] {
        site.query(POSTGRES, &format!("drop owned by analyst cascade; {tables}"));
        site.mirror(POSTGRES, "--once --private", 0, "has all blocks");
        assert_eq!(site.query(POSTGRES, "select amount from fee"), "27");
        assert_eq!(site.query(POSTGRES, WITHOUT_IDENTITY), "");
    }
}

/// A private mirror that was published before its upgrade, and lacks an extract of the book `cash`.
fn upgraded_with_gap() -> Site {
    let site = Site::start(json!({}));
    site.server.query(&SECOND_LAYOUT.concat());
    site.server.administer_in("ledger", "create publication warehouse for all tables");
    let published = site.server.query(PUBLISHED_COLUMNS);
    site.mirror(POSTGRES, "--once --private", 0, "has all blocks");
    let upgraded = site.server.query(PUBLISHED_COLUMNS);
    assert_eq!(upgraded.matches(NEW_COLUMNS_OF_POSTINGS).count(), 2, "{upgraded}");
    assert_eq!(upgraded.replace(NEW_COLUMNS_OF_POSTINGS, ""), published);

    site.server.query(GAP);
    assert_cash_is_unknown(&site);
    site
}

#[track_caller]
fn assert_cash_is_unknown(site: &Site) {
    expect(
        site.server.psql().args(["--command", "table ledger_balances"]),
        1,
        "lacks an extract of book cash",
    );
    assert_eq!(
        site.server.query("select count(*) from ledger_balances where book = 'shares'"),
        "0"
    );
}

#[test]
#[ignore = "full"]
fn upgrade_asks_subscribers_only_for_columns_of_postings_and_standbys_for_nothing() {
    let mut site = upgraded_with_gap();
    site.server.become_standby();
    assert_eq!(site.server.query("select count(*) from ledger_balances"), "0");
}

#[test]
#[ignore = "full"]
fn replicas_learn_of_gaps_once_their_table_is_logged() {
    let mut site = upgraded_with_gap();
    site.server.query("alter table ledger_private_gaps set logged");
    assert!(site.server.query(PUBLISHED_COLUMNS).contains("ledger_private_gaps"));
    site.server.become_standby();
    assert_cash_is_unknown(&site);
}
