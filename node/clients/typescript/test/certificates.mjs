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

function openssl(...parameters) {
  execFileSync("openssl", parameters, { stdio: ["ignore", "ignore", "pipe"] });
}
