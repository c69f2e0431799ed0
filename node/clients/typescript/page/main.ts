/** Takes files, and shows what each of them proves. Texts of others are only ever set as text. */

import { fromBase64 } from "../src/encoding/bytes.js";
import { adviceFor, explain } from "../src/proofs/explanation.js";
import { Verifier } from "../src/proofs/verifier.js";

// A receipt has some kilobytes, and a recovery genesis some megabytes.
const MAX_FILE_BYTES = 64 << 20;

/** What every proof has, also one that is damaged. */
const PROOF = /"minidlt_\w+"\s*:/;

/** These quotation marks would be escaped in the strings of another proof. */
const RECORD_PROOF = '"minidlt_record_proof":';

interface Genesis {
  readonly text: string;
  readonly network: { readonly id: string; readonly name: string };
}

const element = (id: string) => document.getElementById(id) as HTMLElement;
const verifier = load();
/** Names of the files, by the texts of the proofs: two members may give files of one name. */
const proofs = new Map<string, string>();
let genesis: Genesis | undefined;
let work: Promise<void> = Promise.resolve();

/** The code of the verifier stands in this page, compressed. */
async function load(): Promise<Verifier> {
  const packed = fromBase64(element("verifier").textContent);
  const code = new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip"));
  return Verifier.compile(new Uint8Array(await new Response(code).arrayBuffer()));
}

/** Files are taken one lot after the other, so that results never mix. */
function take(files: Iterable<File>): void {
  const chosen = [...files];
  if (chosen.length === 0) return;
  work = work.then(() => check(chosen)).catch((error: unknown) => say(`This did not work: ${String(error)}`));
}

async function check(files: readonly File[]): Promise<void> {
  say("Checking …");
  const remarks: string[] = [];
  for (const file of files) {
    if (!(await add(file))) remarks.push(`${file.name} is neither a proof nor a genesis file: it was left out.`);
  }
  if (genesis === undefined) {
    remarks.push("Now choose the genesis file of the network, genesis.yaml. Every member of the network has it.");
  } else if (proofs.size === 0) {
    remarks.push("Now choose the proofs: the .json files that you were given.");
  } else {
    remarks.push(`${await showProofs(genesis)} of ${proofs.size} proofs hold.`);
  }
  say(remarks.join(" "));
}

/** Returns whether it is a proof or a genesis file. */
async function add(file: File): Promise<boolean> {
  if (file.size > MAX_FILE_BYTES) return false;
  const text = await file.text();
  if (PROOF.test(text)) {
    proofs.set(text, file.name);
    return true;
  }
  const network = await (await verifier).network(text).catch(() => undefined);
  if (network === undefined) return false;
  genesis = { text, network };
  element("network-name").textContent = `${network.name}, from ${file.name}`;
  element("network-id").textContent = network.id;
  element("network").hidden = false;
  return true;
}

/** Returns how many of them hold. */
async function showProofs(genesis: Genesis): Promise<number> {
  const items: HTMLElement[] = [];
  for (const [text, name] of proofs) items.push(await showProof(name, text, genesis));
  element("results").replaceChildren(...items);
  element("proofs").hidden = false;
  return items.filter((item) => item.className === "good").length;
}

async function showProof(file: string, text: string, { text: from, network }: Genesis): Promise<HTMLElement> {
  const item = document.createElement("li");
  item.append(create("h3", file));
  try {
    const proven = await (await verifier)[text.includes(RECORD_PROOF) ? "verifyRecord" : "verify"](text, from);
    const { summary, rows, basis, limits } = explain(proven, network.name);
    const list = document.createElement("dl");
    for (const [name, value] of rows) {
      const shown = document.createElement("dd");
      shown.append(create("pre", value));
      list.append(create("dt", name), shown);
    }
    list.append(create("dt", "Proven by"), create("dd", basis), create("dt", "Not proven"), create("dd", limits));
    item.append(create("p", "✓ This proof holds", "verdict"), create("p", summary), list);
    item.className = "good";
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    item.append(
      create("p", "✗ This proof does not hold", "verdict"),
      create("p", adviceFor(reason)),
      create("pre", reason),
    );
    item.className = "bad";
  }
  return item;
}

function create(name: string, text: string, className = ""): HTMLElement {
  const created = document.createElement(name);
  created.textContent = text;
  created.className = className;
  return created;
}

function say(text: string): void {
  element("status").textContent = text;
}

const input = element("files") as HTMLInputElement;
input.addEventListener("change", () => {
  take(input.files ?? []);
  // So that the same file can be chosen again.
  input.value = "";
});
for (const kind of ["dragover", "dragleave", "drop"] as const) {
  document.addEventListener(kind, (event) => {
    event.preventDefault();
    document.body.classList.toggle("over", kind === "dragover");
    if (kind === "drop") take(event.dataTransfer?.files ?? []);
  });
}
