/** Takes files, and shows what each of them proves. */

import { attachmentOf } from "../src/encoding/attachment.js";
import { fromBase64 } from "../src/encoding/bytes.js";
import type { Attachment } from "../src/encoding/private-content.js";
import { type Evidence, compareDocuments } from "../src/proofs/documents.js";
import { adviceFor, explain, visible } from "../src/proofs/explanation.js";
import type { Statement } from "../src/proofs/statement.js";
import { Verifier } from "../src/proofs/verifier.js";
import { create, element } from "./dom.js";
import { checkStatement, isStatement, showPeriods, showStatement } from "./statements.js";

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

/** What a proof that holds shows. */
interface Finding {
  readonly shown: readonly HTMLElement[];
  /** Unless it is known to name no documents. */
  readonly evidence?: Evidence;
  readonly statement?: Statement<File>;
}

interface Result extends Partial<Finding> {
  readonly item: HTMLElement;
}

interface Proof {
  readonly name: string;
  readonly verify: (genesis: Genesis) => Promise<Finding>;
}

const verifier = load();
/** Not by their names alone: two members may give files of one name. */
const proofs = new Map<string, Proof>();
const documents = new Map<string, Attachment>();
/** By the present genesis file. A statement may take long. */
let results = new WeakMap<Proof, Result>();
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
  work = work.then(() => check(chosen)).catch((error: unknown) => say(`An error occurred: ${String(error)}`));
}

async function check(files: readonly File[]): Promise<void> {
  const remarks: string[] = [];
  for (const file of files) {
    say(`Reading ${file.name} …`);
    if (await add(file)) continue;
    const hashed = await attachmentOf(file);
    documents.set(`${hashed.sha256} ${hashed.name}`, hashed);
    remarks.push(`${file.name} is neither a proof nor a genesis file: it is treated as a document.`);
  }
  if (genesis === undefined) {
    say(...remarks, "Now choose the genesis file of the network, genesis.yaml. Every member of the network has it.");
  } else if (proofs.size === 0) {
    say(...remarks, "Now choose the proofs: the .html, .json or .statement files that you were given.");
  } else {
    say(...(await showAll(genesis)));
  }
}

/** Returns whether it is a proof or a genesis file. */
async function add(file: File): Promise<boolean> {
  const { name, size, lastModified } = file;
  if (await isPrintable(file)) {
    const html = await file.slice(0, MAX_FILE_BYTES).text();
    proofs.set(html, { name, verify: (genesis) => verifyPrintable(html, name, genesis) });
    return true;
  }
  if (await isStatement(file)) {
    proofs.set(`${size} ${lastModified} ${name}`, { name, verify: (genesis) => verifyStatement(file, genesis) });
    return true;
  }
  if (size > MAX_FILE_BYTES) return false;
  const text = await file.text();
  if (PROOF.test(text)) {
    proofs.set(text, { name, verify: (genesis) => verifyProof(text, genesis) });
    return true;
  }
  const network = await (await verifier).network(text).catch(() => undefined);
  if (network === undefined) return false;
  [genesis, results] = [{ text, network }, new WeakMap()];
  for (const id of ["results", "periods", "documents"]) list(id, []);
  element("network-name").textContent = `${network.name}, from ${name}`;
  element("network-id").textContent = network.id;
  element("network").hidden = false;
  return true;
}

/** Returns what to say of it. */
async function showAll(genesis: Genesis): Promise<string[]> {
  const all: Result[] = [];
  for (const proof of proofs.values()) {
    say(`Checking ${proof.name} …`);
    const result = results.get(proof) ?? (await resultOf(proof, genesis));
    results.set(proof, result);
    all.push(result);
  }
  const items = all.map(({ item }) => item);
  const boundaries = showPeriods(all.flatMap(({ statement }) => statement ?? []));
  list("results", items);
  list("periods", boundaries);
  list("documents", []);
  const compared = await showDocuments(all.flatMap(({ evidence }) => evidence ?? []));
  list("documents", compared);
  const good = (of: readonly HTMLElement[]) => `${of.filter((one) => one.className === "good").length} of ${of.length}`;
  return [
    `${good(items)} proofs are valid.`,
    ...(boundaries.length > 0 ? [`${good(boundaries)} periods follow the previous one.`] : []),
    ...(compared.length > 0 ? [`${good(compared)} other files match documents in the proofs.`] : []),
  ];
}

async function resultOf({ name, verify }: Proof, genesis: Genesis): Promise<Result> {
  const item = (className: string, verdict: string, shown: readonly HTMLElement[]) =>
    create("li", [create("h3", name), create("p", verdict, "verdict"), ...shown], className);
  try {
    const finding = await verify(genesis);
    return { ...finding, item: item("good", "✓ This proof is valid", finding.shown) };
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const advice = adviceFor(error);
    return { item: item("bad", "✗ This proof is invalid", [create("p", advice), create("pre", reason)]) };
  }
}

/** Any proof with markup counts as one if a browser would show it. Other pages may be documents. */
async function isPrintable(file: File): Promise<boolean> {
  if (!/\.\w*htm\w*$/i.test(file.name) && !(await file.slice(0, 5).text()).startsWith("<!")) return false;
  const text = await file.slice(0, MAX_FILE_BYTES).text();
  return text.includes("<") && (text.includes("minidlt-proof") || PROOF.test(text) || (await isStatement(file)));
}

async function verifyPrintable(html: string, name: string, genesis: Genesis): Promise<Finding> {
  const encoded = await (await verifier).ask({ verify_printable: { genesis: genesis.text, html } });
  const proof = new File([fromBase64(encoded as string)], name);
  const finding = await ((await isStatement(proof))
    ? verifyStatement(proof, genesis)
    : verifyProof(await proof.text(), genesis));
  return { ...finding, shown: [create("p", "The file shows exactly what its proof says."), ...finding.shown] };
}

async function verifyProof(text: string, { text: from, network }: Genesis): Promise<Finding> {
  const proven = await (await verifier)[text.includes(RECORD_PROOF) ? "verifyRecord" : "verify"](text, from);
  const { summary, rows, basis, limits } = explain(proven, network.name);
  const facts = document.createElement("dl");
  for (const [name, value] of rows) facts.append(create("dt", name), create("dd", [create("pre", value)]));
  facts.append(create("dt", "Proven by"), create("dd", basis), create("dt", "Not proven"), create("dd", limits));
  return { shown: [create("p", summary), facts], evidence: proven };
}

async function verifyStatement(file: File, { text, network }: Genesis): Promise<Finding> {
  const [statement, sheet] = await checkStatement(file, await verifier, text);
  const shown = showStatement(statement, sheet, network.name);
  return "follows" in statement ? { shown, statement, ...(sheet.hasDocuments && { evidence: statement }) } : { shown };
}

async function showDocuments(evidence: readonly Evidence[]): Promise<HTMLElement[]> {
  if (documents.size === 0) return [];
  say("Comparing the documents …");
  const files = [...documents.values()];
  const found = await compareDocuments(files, evidence);
  return files.map(({ name, sha256 }, at) => {
    const named = found[at];
    const verdict = named?.isSame
      ? `✓ This matches document ${visible(named.name)} of transaction ${named.transaction}`
      : named
        ? `✗ This differs from the document of that name in transaction ${named.transaction}`
        : "✗ No valid proof here includes this document";
    const parts = [create("h3", name), create("p", verdict, "verdict"), create("pre", `SHA-256 ${sha256}`)];
    return create("li", parts, named?.isSame ? "good" : "bad");
  });
}

/** Fills a list. Its section is shown if it has items. */
function list(id: string, items: readonly HTMLElement[]): void {
  element(id).replaceChildren(...items);
  (element(id).parentElement as HTMLElement).hidden = items.length === 0;
}

function say(...sentences: readonly string[]): void {
  element("status").textContent = sentences.join(" ");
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
