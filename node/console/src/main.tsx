import "./ledger/prefetch.js";

import { render } from "preact";

import "./app.css";
import { App } from "./app.js";
import { refuseDropped } from "./browser/file-drop.js";

refuseDropped();
render(<App />, document.body);
