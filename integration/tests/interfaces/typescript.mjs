// Prints what programs can rely on in the client for TypeScript, whose directory is the argument. `clients.rs` describes the
// lines. Types are followed down to their fields, so one that is not exported may change its name.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";

const place = (path) => resolve(process.argv[2], path);
const ts = createRequire(place("package.json"))("typescript");
const { config } = ts.readConfigFile(place("tsconfig.json"), ts.sys.readFile);
const { options } = ts.parseJsonConfigFileContent(config, ts.sys, place("."));
const program = ts.createProgram([place("src/index.ts")], options);
const checker = program.getTypeChecker();
const lines = new Set();

const resolved = (symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);
const exportsOf = (file) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(place(file))));
const fileOf = (symbol) => symbol?.declarations?.[0]?.getSourceFile().fileName ?? "";
const isOwn = (symbol) => fileOf(symbol).startsWith(place("src"));
/** The description of the API has a test of its own. */
const isOfApi = (symbol) => fileOf(symbol) === place("src/api.ts");
const isPublic = (symbol) =>
  symbol.name !== "prototype" &&
  !symbol.name.startsWith("#") &&
  (symbol.declarations ?? []).every(isPublicDeclaration);
const isPublicDeclaration = (declaration) =>
  !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) &&
  !ts.getJSDocTags(declaration).some((tag) => tag.tagName.text === "internal");
const exported = new Map(exportsOf("src/index.ts").map((symbol) => [resolved(symbol), symbol.name]));
const isTypeOnly = (symbol) => symbol.declarations.some(ts.isTypeOnlyImportOrExportDeclaration);
const onlyTypes = new Set(exportsOf("src/index.ts").filter(isTypeOnly).map(resolved));
const opposite = { gives: "takes", takes: "gives" };
const followed = new Set();

/** Describes what a place `gives` to programs, or `takes` from them. `within` has the types that lead here. */
function describe(path, verb, type, within = []) {
  if (within.includes(type)) return;
  const inner = [...within, type];
  const say = (what) => lines.add(`${path} ${verb} ${what}`);
  if (type.isUnion()) return type.types.forEach((one) => describe(path, verb, one, inner));
  const name = exported.get(type.aliasSymbol) ?? exported.get(type.symbol);
  if (name !== undefined && type.flags & ts.TypeFlags.StructuredType && !isOfApi(type.symbol)) {
    say(name);
    // Programs get the instances of classes from the client, and do not make them up.
    const how = type.isClass() ? "gives" : verb;
    if (followed.has(`${name} ${how}`)) return;
    followed.add(`${name} ${how}`);
    return describeMembers(name, how, type, [type]);
  }
  if (!(type.flags & ts.TypeFlags.StructuredType)) return say(checker.typeToString(type));
  if (isOfApi(type.symbol)) return say("a type of the API");
  if (type.isIntersection() || isOwn(type.symbol) || type.objectFlags & ts.ObjectFlags.Mapped) {
    if (type.getCallSignatures().length === 0) say("an object");
    return describeMembers(path, verb, type, inner);
  }
  say(type.symbol?.name ?? "a tuple");
  const [first] = type.objectFlags & ts.ObjectFlags.Reference ? checker.getTypeArguments(type) : [];
  if (first) describe(`${path}<>`, verb, first, inner);
}

function describeMembers(path, verb, type, within) {
  for (const member of type.getProperties().filter(isPublic)) {
    // The names of members such as [Symbol.asyncDispose] end in a number of the compiler.
    const name = member.name.replace(/^__@(\w+)@\d+$/, "[$1]");
    if (member.declarations && !isOwn(member)) continue;
    if (verb === "takes" && !(member.flags & ts.SymbolFlags.Optional)) lines.add(`${path} needs ${name}`);
    if (isOfApi(member)) continue;
    if (verb === "gives") lines.add(`${path} has ${name}`);
    describe(`${path}.${name}`, verb, checker.getTypeOfSymbol(member), within);
  }
  for (const index of checker.getIndexInfosOfType(type)) describe(`${path}.*`, verb, index.type, within);
  for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
    if (signature.declaration && !isPublicDeclaration(signature.declaration)) continue;
    lines.add(`${path} is callable`);
    signature.parameters.forEach((parameter, position) => {
      const isNeeded = !checker.isOptionalParameter(parameter.valueDeclaration);
      if (verb === "gives" && isNeeded) lines.add(`${path} needs argument ${position}`);
      describe(`${path}(${position})`, opposite[verb], checker.getTypeOfSymbol(parameter), within);
    });
    describe(`${path}()`, verb, signature.getReturnType(), within);
  }
}

for (const [symbol, name] of exported) {
  lines.add(`${name} is exported`);
  if (isOfApi(symbol)) continue;
  if (symbol.flags & ts.SymbolFlags.Module) {
    checker.getExportsOfModule(symbol).forEach((one) => lines.add(`${name}.${one.name} is exported`));
  } else if (!onlyTypes.has(symbol) && symbol.flags & ts.SymbolFlags.Value) {
    lines.add(`${name} is a value`);
    describeMembers(name, "gives", checker.getTypeOfSymbol(symbol), []);
  }
  if (symbol.flags & ts.SymbolFlags.Class) {
    const instance = checker.getDeclaredTypeOfSymbol(symbol);
    describeMembers(name, "gives", instance, []);
    const bases = (type) => checker.getBaseTypes(type).flatMap((base) => [base, ...(base.isClass() ? bases(base) : [])]);
    bases(instance).forEach((base) => lines.add(`${name} is ${base.symbol.name}`));
  }
}
for (const { name } of exportsOf("src/browser.ts")) lines.add(`${name} is in browsers`);
for (const entry of Object.keys(JSON.parse(readFileSync(place("package.json"))).exports)) lines.add(`${entry} is an entry`);
console.log([...lines].sort().join("\n"));
