#!/bin/sh
# Stands between cargo and rustc, so that test programs are not optimised while they use the program's optimised crates.
# A profile cannot say that, and would compile each crate again. The tests that simulate networks stay optimised, and so do
# the long programs, which measure.
case "${CARGO_CRATE_NAME:-} $* " in
    *" integration/tests/long/"* | "contract_costs "* | "disk "* | "scale "*) exec "$@" ;;
esac
case "${CARGO_PKG_NAME:-} $* " in
    "minidlt-consensus "* | "minidlt-core "* | "minidlt-state "*) exec "$@" ;;
    *" --test "*) exec "$@" -C opt-level=0 -C codegen-units=16 ;;
    *) exec "$@" ;;
esac
