//! How much a test repeats.

/// Chooses the size of a test: `long` if `TEST_LONG` is set.
pub fn size(everyday: usize, long: usize) -> usize {
    if std::env::var_os("TEST_LONG").is_some() { long } else { everyday }
}
