// Puts the verifier, which clients of all languages share, beside the compiled files.

import { copyFileSync, existsSync } from "node:fs";

const verifier = new URL("../../wasm/verifier/verifier.wasm", import.meta.url);
if (!existsSync(verifier)) throw new Error("there is no verifier yet: build it with node/clients/verifier.sh");
copyFileSync(verifier, new URL("../dist/verifier.wasm", import.meta.url));
