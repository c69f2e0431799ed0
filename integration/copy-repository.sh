#!/usr/bin/env bash
# Makes a new repository with the files of the last commit. That of the project may be shallow: cargo cannot fetch from
# such a one, and pip's filtered clone of it never ends in git 2.39.
#
#   integration/copy-repository.sh DIRECTORY
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
git init --quiet "$1"
cd "$1"
git -C "$root" archive HEAD | tar -x
git config uploadpack.allowFilter true
git add --all --force
git -c user.name=test -c user.email=test@example.org commit --quiet --message Test
