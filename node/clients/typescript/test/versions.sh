#!/usr/bin/env bash
# Runs the tests of the built client with the oldest Node.js and dependencies that package.json allows, and with the newest.
# Each time, it also compiles a program against the client's types, and runs one in Jest.
#
#   node/clients/typescript/test/versions.sh [oldest | newest]
set -euo pipefail

client="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT

add() { npm install --silent --no-audit --no-fund "$@"; }

# try oldest|newest
try() (
    local copy="$work/$1/node/clients/typescript" node tools
    mkdir -p "$copy" "$work/$1/runtime"
    cp -r "$client"/{dist,scripts,test,package.json} "$copy"
    # The tests read vectors from the rest of the project.
    ln -s "$client"/../../../{actors,config,protocol} "$work/$1"
    ln -s "$client/../core" "$copy/.."
    cd "$copy"
    npm pkg delete devDependencies scripts.prepare
    if [ "$1" = oldest ]; then
        node="$(node --print 'require("./package.json").engines.node.replace(">=", "")').0.0"
        tools=(typescript@5.7 @types/node@26 jest@29)
        sed -i -E 's/": "[~^]/": "/' package.json
    else
        node=latest
        tools=(typescript@latest @types/node@latest jest@latest)
    fi
    # The package `node` has the builds of nodejs.org.
    if ! add --prefix "$work/$1/runtime" "node@$node" || ! "$work/$1/runtime/node_modules/.bin/node" --eval ''; then
        echo "NOT RUN: Node.js $node cannot be had for this machine"
        return
    fi
    add --ignore-scripts esbuild "${tools[@]}"
    PATH="$work/$1/runtime/node_modules/.bin:$PATH"
    echo "$1: Node.js $(node --version)"
    npm ls --depth 0
    node scripts/commonjs.mjs
    TEST_JEST="$copy/node_modules/jest/bin/jest.js" npm --silent test
)

for end in ${1:-oldest newest}; do try "$end"; done
