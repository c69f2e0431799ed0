#!/usr/bin/env bash
# Installs the clients of the last commit in each way that their READMEs name, where there is no Rust and no compiler for C.
# Each of them must then check a receipt. It downloads their dependencies, and pnpm.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"

"$root/integration/copy-repository.sh" clone
url="git+file://localhost$work/clone"
jq -j '.receipt' clone/protocol/tests/vectors.json >receipt.json
jq -j '."genesis bft, as JSON"' clone/protocol/tests/vectors.json >genesis.yaml

# There are no other programs than these.
mkdir bin
for program in bash cat cp dirname env git mkdir node npm rm sed sh tar uname; do ln -s "$(command -v "$program")" bin; done
python3 -m venv python
export PATH="$work/bin:$work/python/bin" PIP_QUIET=1 PIP_DISABLE_PIP_VERSION_CHECK=1
export npm_config_loglevel=error npm_config_audit=false npm_config_fund=false

with_python() {
    echo "== pip install $1"
    pip install "$1"
    python -c '
from pathlib import Path
from minidlt import verify
assert verify(Path("receipt.json").read_text(), Path("genesis.yaml").read_text()).height == 1'
    pip uninstall --yes minidlt
}

with_node() (
    echo "== $*"
    rm -rf project
    mkdir project
    cd project
    echo '{}' >package.json
    "$@"
    node --input-type module --eval '
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { verify } from "minidlt";
assert.equal((await verify(readFileSync("../receipt.json", "utf8"), readFileSync("../genesis.yaml", "utf8"))).height, 1);'
)

with_python ./clone/node/clients/python
# Earlier READMEs named this extra.
with_python "minidlt[fast] @ $url#subdirectory=node/clients/python"
pip wheel --no-deps ./clone/node/clients/python
with_python ./minidlt-*.whl
pip install build
python -m build --sdist --outdir . clone/node/clients/python >/dev/null
with_python ./minidlt-*.tar.gz

npm install --prefix clone/node/clients/typescript
with_node npm install "$work/clone/node/clients/typescript"
npm pack ./clone/node/clients/typescript
with_node npm install "$work"/minidlt-*.tgz

with_pnpm() {
    echo "onlyBuiltDependencies: ['minidlt@$url#$(git -C ../clone rev-parse HEAD)&$1']" >pnpm-workspace.yaml
    ../pnpm/node_modules/.bin/pnpm add --store-dir ../store "$url#$1"
}
npm install --prefix pnpm pnpm@10.34.10
with_node with_pnpm path:node/clients/typescript
