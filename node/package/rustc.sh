#!/usr/bin/env bash
# Stands between cargo and rustc for our crates, and adds the flags in WORKSPACE_RUSTFLAGS, one a line.
flags=()
[ -z "${WORKSPACE_RUSTFLAGS:-}" ] || mapfile -t flags <<<"$WORKSPACE_RUSTFLAGS"
exec "$@" "${flags[@]}"
