// Puts the verifier, which clients of all languages share, beside the compiled files.

import { copyFileSync } from "node:fs";

copyFileSync(new URL("../../wasm/verifier.wasm", import.meta.url), new URL("../dist/verifier.wasm", import.meta.url));
