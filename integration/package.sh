#!/usr/bin/env bash
# Tests the package as its users install it, in root directories of Debian that have neither compilers nor this
# repository. This needs root, and the right to create namespaces. What a machine does not permit is reported as NOT
# RUN.
#
#   integration/package.sh [demo] [service] [organisations] [containers] [kubernetes]     all, or those that are named
#
# Each part is a script in package/, which says what it tests. It can also be run alone, with the path of a package.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
cd "$root"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

parts=(demo service organisations containers kubernetes)
for part in "$@"; do
    [[ " ${parts[*]} " == *" $part "* ]] || die "what is $part? integration/package.sh [${parts[*]}]"
done
[ "$#" -eq 0 ] || parts=("$@")

# The first path that it prints is the Debian package's.
packages="$(node/package.sh)"
package="${packages%%$'\n'*}"
for part in "${parts[@]}"; do
    say "== $part"
    "integration/package/$part.sh" "$package"
done
