// Where the tests of the client and of the console find Chromium.

import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

const program = (process.env.TEST_CHROMIUM ??= "/usr/bin/chromium");

export const skip = !existsSync(program) && `there is no ${program}: set TEST_CHROMIUM to the path of Chromium`;
export const executablePath = fileURLToPath(new URL("chromium.sh", import.meta.url));
