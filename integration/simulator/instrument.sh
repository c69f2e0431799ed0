#!/bin/sh
# Stands between cargo and rustc, and adds counters to the node's decisions. Their generic functions are compiled in
# the crates that call them, so those get counters, too.
case "${CARGO_PKG_NAME:-}" in
    minidlt-logic | minidlt-sandbox | minidlt-simulator) exec "$@" -C instrument-coverage ;;
    *) exec "$@" ;;
esac
