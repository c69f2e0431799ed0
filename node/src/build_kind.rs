//! Which of the two builds this program is. Both compute the same results, and can be in one
//! network.

/// The development build compiles in minutes, and runs several times as slowly as the optimised
/// one.
pub const IS_DEVELOPMENT: bool = cfg!(development_build);

/// The build's name in the log and in the report of `bench`.
pub const NAME: &str = if IS_DEVELOPMENT { "development" } else { "optimised" };

/// What `--version` prints after the program's name. Scripts read that of the optimised build, so
/// it has no remark.
pub const VERSION: &str = if IS_DEVELOPMENT {
    concat!(env!("CARGO_PKG_VERSION"), " (development build)")
} else {
    env!("CARGO_PKG_VERSION")
};

/// How to get the other build.
pub const ADVICE: &str = "use the package, or build with `cargo build --release`";
