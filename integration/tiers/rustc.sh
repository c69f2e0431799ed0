#!/bin/sh
# Stands between cargo and rustc, so that test programs are not optimised while they use the program's optimised crates.
# A profile cannot say that, and would compile each crate again. The tests that simulate networks stay optimised.
case "${CARGO_PKG_NAME:-} $* " in
    "minidlt-consensus "* | "minidlt-core "* | "minidlt-state "*) exec "$@" ;;
    *" --test "*) exec "$@" -C opt-level=0 -C codegen-units=16 ;;
    *) exec "$@" ;;
esac
