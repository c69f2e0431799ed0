// Certificates of organisations, for nodes and users of tests. openssl makes them.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const folder = mkdtempSync(join(tmpdir(), "minidlt-"));
process.on("exit", () => rmSync(folder, { recursive: true }));
const authorities = new Map();

/** Returns the CA certificate of an organisation, PEM. Its subject may name another one. */
export function authorityOf(organisation, named = organisation) {
  if (!authorities.has(organisation)) {
    const files = keyFor(named, `ca@${organisation}`, "basicConstraints=critical,CA:TRUE");
    sign(files, 1, "-key", files.key);
    authorities.set(organisation, files);
  }
  return readFileSync(authorities.get(organisation).crt, "utf8");
}

/** Drops the CA of an organisation, which gets another one. */
export function dropAuthorityOf(organisation) {
  authorities.delete(organisation);
}

/** Returns the files of a new certificate, and of its key. It is valid for so many days, and for these names. */
export function certificateOf(organisation, name, { days = 1, issuer = organisation, names = "IP:127.0.0.1" } = {}) {
  authorityOf(issuer);
  const { crt, key } = authorities.get(issuer);
  const files = keyFor(organisation, `${name}@${organisation}`, `subjectAltName=${names}`);
  sign(files, days, "-CA", crt, "-CAkey", key);
  return { certificate: files.crt, key: files.key };
}

let serial = 0;

/** Returns a new certificate below another one, or a root. `chain` has it and its issuers, without the root. */
export function issue(organisation, issuer, { isCa = true, days = 1 } = {}) {
  const files = keyFor(
    organisation,
    `link${serial++}`,
    isCa ? "basicConstraints=critical,CA:TRUE" : "subjectAltName=IP:127.0.0.1",
  );
  sign(files, days, ...(issuer ? ["-CA", issuer.crt, "-CAkey", issuer.key] : ["-key", files.key]));
  const pem = readFileSync(files.crt, "utf8");
  return { ...files, pem, chain: issuer ? pem + issuer.chain : "" };
}

/** Returns another certificate for the same name and key, PEM. */
export function crossSign({ csr }, issuer) {
  const crt = join(folder, "cross.crt");
  sign({ csr, crt }, 1, "-CA", issuer.crt, "-CAkey", issuer.key);
  return readFileSync(crt, "utf8");
}

function keyFor(organisation, name, extension) {
  const [csr, crt, key] = ["csr", "crt", "key"].map((kind) => join(folder, `${name}.${kind}`));
  const kind = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
  openssl(
    "req",
    "-new",
    ...kind,
    "-subj",
    `/O=${organisation}/CN=${name}`,
    "-addext",
    extension,
    "-keyout",
    key,
    "-out",
    csr,
  );
  return { csr, crt, key };
}

function sign({ csr, crt }, days, ...issuer) {
  openssl("x509", "-req", "-in", csr, "-copy_extensions", "copy", ...issuer, "-days", String(days), "-out", crt);
}

export function openssl(...parameters) {
  execFileSync("openssl", parameters, { stdio: ["ignore", "ignore", "pipe"] });
}
