// How the tests of the client and of the console start Chromium.

import { existsSync } from "node:fs";

// The headless shell has the same engine, but does not build a browser's user interface for every window.
const executablePath = process.env.TEST_CHROMIUM ?? "/usr/bin/chromium-headless-shell";

export const skip = !existsSync(executablePath) && `${executablePath} is missing: set TEST_CHROMIUM to Chromium's path`;
export const launchOptions = { executablePath, args: ["--disable-gpu", "--disable-software-rasterizer"] };
