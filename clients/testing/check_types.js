"use strict";
// Checks the published .d.ts files against the code, and compiles the manual's examples with them under --strict.
// tools/lint_scripts runs it: check_types.js NODE_MODULES

const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");

const modules = path.resolve(process.argv[2]);
const ts = require(path.join(modules, "typescript"));
const root = path.join(__dirname, "../..");
const PACKAGES = { tidemark: "clients/js", "tidemark-server": "packaging/server/js" };
// What the examples use without defining it.
const GIVEN = `
  declare const db: import("tidemark").Client;
  declare const app: import("express").Express;
  declare const secret: string;
  declare const redisStore: import("express-session").Store;
  declare const store: ReturnType<typeof import("tidemark/express").sessionStore<typeof redisStore>>;
  type Emitter<Given> = { on(name: string, listener: (given: Given) => void): void };
  declare const io: Emitter<Emitter<any> & { request: any }> & { engine: { use(layer: Function): void } };
  declare const queue: { add(name: string, data: object): any; process(name: string, work: (job: any) => any): void };
  declare const day: string;
  declare function lead(signal: AbortSignal): Promise<void>;
  declare function makeReport(): Promise<void>;
  declare function sendReport(how: { fencingToken: number; signal: AbortSignal }): Promise<void>;`;
const SESSION_DATA =
  'import "express-session"; declare module "express-session" { interface SessionData { user: string } }';

const folder = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "tidemark-types-")));
process.on("exit", () => fs.rmSync(folder, { recursive: true }));
process.chdir(folder);
fs.symlinkSync(modules, "node_modules");

const write = (file, text) => (fs.writeFileSync(file, text), path.resolve(file));

/** A .d.ts hides the module of the same name from the compiler, so the code gets a second name. */
function entryPointsOf([name, source]) {
  fs.cpSync(path.join(root, source), source, { recursive: true });
  return fs.readdirSync(source).filter((file) => file.endsWith(".d.ts")).map((file) => {
    const stem = path.resolve(source, path.basename(file, ".d.ts"));
    const code = write(`${stem}.code.js`, fs.readFileSync(`${stem}.js`));
    return { name: `${name}/${path.basename(stem)}`.replace(/\/index$/, ""), types: `${stem}.d.ts`, code };
  });
}

/** Each example keeps its line numbers. `require` would give it no types. */
function examplesOf(page) {
  const text = fs.readFileSync(path.join(root, "docs", page), "utf8");
  return [...text.matchAll(/^```js(\n.*?)^```/gms)].map(({ 1: code, index }, i) => write(`${page}.${i}.mts`,
    text.slice(0, index).replace(/.+/g, "") +
    code.replace(/^const (.*) = require\((".*")\);/gm, "import $1 from $2;")));
}

const entryPoints = Object.entries(PACKAGES).flatMap(entryPointsOf);
const checked = [
  write("given.d.ts", GIVEN), write("session_data.d.ts", SESSION_DATA), ...entryPoints.map(({ types }) => types),
  write("store_calls.mts", fs.readFileSync("clients/js/tests/store_calls.mts")),
  ...fs.readdirSync(path.join(root, "docs")).filter((page) => page.endsWith(".md")).flatMap(examplesOf),
];
const program = ts.createProgram([...checked, ...entryPoints.map(({ code }) => code)], {
  strict: true, allowJs: true, checkJs: true, noEmit: true, types: ["node"],
  target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.NodeNext,
  paths: Object.fromEntries(entryPoints.map(({ name, types }) => [name, [types]])),
});
const checker = program.getTypeChecker();
const host = { getCanonicalFileName: String, getCurrentDirectory: () => folder, getNewLine: () => "" };
const problems = checked.map((file) => program.getSourceFile(file))
  .flatMap((file) => [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)])
  .map((one) => ts.formatDiagnostic(one, host));

const isOurs = (symbol) => symbol?.declarations?.some((one) => one.getSourceFile().fileName.startsWith(folder));
const membersOf = (type) => type.getProperties().filter((one) => isOurs(one) && !/^([_#]|prototype$)/.test(one.name));
const isOpen = (type) => type.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown | ts.TypeFlags.Instantiable) ||
  (type.isIntersection() && type.types.some(isOpen));
const partsOf = (type) => (type.isUnion() ? type.types : [type]);
const compared = new Set();

/**
 * Reports where a value of the type `given` is not what `wanted` promises. The compiler's own comparison is of no use
 * for classes with private members, and accepts parameters and optional members that the code lacks.
 */
function compare(where, given, wanted) {
  const pair = `${given.id} ${wanted.id}`;
  if (compared.has(pair) || [given, wanted].flatMap(partsOf).some(isOpen)) return;
  if (isOurs(wanted.getNonNullableType().symbol)) compared.add(pair);
  const differ = () =>
    problems.push(`${where}: ${checker.typeToString(given)} does not fit ${checker.typeToString(wanted)}`);
  const [from, to] = [given.getNonNullableType(), wanted.getNonNullableType()];
  const [nullable, isObject] = [ts.TypeFlags.Undefined | ts.TypeFlags.Null, to.flags & ts.TypeFlags.Object];
  if (partsOf(given).some((one) => one.flags & nullable && !checker.isTypeAssignableTo(one, wanted))) differ();
  else if (isObject && isOurs(to.symbol)) partsOf(from).forEach((one) => compareMembers(where, one, to));
  else if (isObject && to.target && to.target === from.target) {
    checker.getTypeArguments(to).forEach((one, i) => compare(where, checker.getTypeArguments(from)[i], one));
  } else if (!checker.isTypeAssignableTo(from, to)) differ();
}

function compareMembers(where, given, wanted) {
  for (const member of membersOf(wanted)) {
    const found = given.getProperty(member.name);
    if (found) compare(`${where}.${member.name}`, checker.getTypeOfSymbol(found), checker.getTypeOfSymbol(member));
    else if (!(member.flags & ts.SymbolFlags.Optional)) problems.push(`${where}.${member.name} is missing`);
  }
  // All that a module or an exported class has is public.
  for (const { name } of wanted.symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Module) ? membersOf(given) : []) {
    if (!wanted.getProperty(name)) problems.push(`${where}.${name} is not declared`);
  }
  for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
    const [actual] = checker.getSignaturesOfType(given, kind);
    for (const promised of checker.getSignaturesOfType(wanted, kind)) {
      if (actual) compareSignatures(where, actual, promised);
      else problems.push(`${where} is no function`);
    }
  }
}

function compareSignatures(where, actual, promised) {
  compare(`${where}()`, actual.getReturnType(), promised.getReturnType());
  if (!isOurs(promised.declaration?.symbol) || (actual.declaration && ts.hasRestParameter(actual.declaration))) return;
  for (const [i, { name }] of promised.parameters.entries()) {
    const [given, wanted] = [promised, actual].map((one) => one.getTypeParameterAtPosition(i));
    // An instance of a declared type is one of the code's class, with which it is compared elsewhere.
    const isInstance = wanted.isClass() && given.symbol?.name === wanted.symbol.name;
    if (i >= actual.parameters.length) problems.push(`${where} has no parameter ${name}`);
    else if (!isInstance) compare(`${where}(${name})`, given, wanted);
  }
}

const exportsOf = (file) =>
  checker.getTypeOfSymbol(checker.resolveExternalModuleSymbol(program.getSourceFile(file).symbol));
for (const { name, types, code } of entryPoints) compareMembers(name, exportsOf(code), exportsOf(types));

for (const { name, types } of entryPoints) {
  const sources = program.getSourceFiles()
    .filter((file) => !file.isDeclarationFile && file.fileName.startsWith(path.dirname(types)));
  for (const declared of program.getSourceFile(types).statements.filter(ts.isInterfaceDeclaration)) {
    // A function with overloads, such as lock(), hides the class of its result.
    const actual = sources.flatMap((file) => file.statements.filter(ts.isClassDeclaration))
      .find((one) => one.name.text === declared.name.text);
    if (actual) compare(`${name}.${actual.name.text}`, ...[actual, declared].map(checker.getTypeAtLocation));
    // The code takes the types of its options from the .d.ts file, so they agree even about one that does not exist.
    for (const word of declared.members.map((member) => member.name?.text).filter(Boolean)) {
      if (!sources.some((file) => file.identifiers.has(word))) problems.push(`${name}: the code never uses ${word}`);
    }
  }
}

for (const problem of problems) console.error(problem);
process.exitCode = problems.length ? 1 : 0;
