//! A database that publishes all tables, as for a logical replica.

use serde_json::json;

use super::{POSTGRES, Site};

const FIRST_LAYOUT: &str = include_str!("../../../node/mirror/src/layout/1.sql");
/// PostgreSQL would refuse to update these tables, or to delete from them.
const WITHOUT_IDENTITY: &str = "select tablename from pg_publication_tables join pg_class c on c.relname = tablename \
    where relreplident <> 'f' and not exists (select 1 from pg_index where indrelid = c.oid and indisprimary)";

#[test]
fn published_database_gets_a_new_mirror_and_migrates_an_old_one() {
    let site = Site::start(json!({"fee": {"schema": {"properties": {"amount": {"type": "number"}}}}}));
    site.record("fee", json!([{"amount": 27}]));
    site.server.administer_in("ledger", "create publication warehouse for all tables");
    for tables in ["", FIRST_LAYOUT] {
        site.query(POSTGRES, &format!("drop owned by analyst cascade; {tables}"));
        site.mirror(POSTGRES, "--once --private", 0, "has all blocks");
        assert_eq!(site.query(POSTGRES, "select amount from fee"), "27");
        assert_eq!(site.query(POSTGRES, WITHOUT_IDENTITY), "");
    }
}
