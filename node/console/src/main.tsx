import "./ledger/prefetch.js";

import { render } from "preact";

import "./app.css";
import { App } from "./app.js";
import { refuseFileDrops } from "./browser/file-drop.js";

refuseFileDrops();
render(<App />, document.body);
