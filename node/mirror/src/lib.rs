//! Copies a ledger into PostgreSQL or SQLite.
