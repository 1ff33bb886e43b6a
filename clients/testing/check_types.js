"use strict";
// Checks the published .d.ts files against the code, and compiles the manual's examples with them under --strict.
// tools/lint_scripts runs it: check_types.js NODE_MODULES

const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");

const nodeModulesDir = path.resolve(process.argv[2]);
const ts = require(path.join(nodeModulesDir, "typescript"));
const root = path.join(__dirname, "../..");
const PACKAGES = { tidemark: "clients/js", "tidemark-server": "packaging/server/js" };
// What the examples use without defining it.
const EXAMPLE_GLOBALS = `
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

const tempDir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "tidemark-types-")));
process.on("exit", () => fs.rmSync(tempDir, { recursive: true }));
process.chdir(tempDir);
fs.symlinkSync(nodeModulesDir, "node_modules");

const writeFile = (file, text) => (fs.writeFileSync(file, text), path.resolve(file));

/** A .d.ts hides the module of the same name from the compiler, so the code gets a second name. */
function entryPointsOf([name, source]) {
  fs.cpSync(path.join(root, source), source, { recursive: true });
  return fs.readdirSync(source).filter((file) => file.endsWith(".d.ts")).map((file) => {
    const stem = path.resolve(source, path.basename(file, ".d.ts"));
    const code = writeFile(`${stem}.code.js`, fs.readFileSync(`${stem}.js`));
    return { name: `${name}/${path.basename(stem)}`.replace(/\/index$/, ""), types: `${stem}.d.ts`, code };
  });
}

/** Each example keeps its line numbers. `require` would give it no types. */
function examplesOf(page) {
  const text = fs.readFileSync(path.join(root, "docs", page), "utf8");
  return [...text.matchAll(/^```js(\n.*?)^```/gms)].map(({ 1: code, index }, i) => writeFile(`${page}.${i}.mts`,
    text.slice(0, index).replace(/.+/g, "") +
    code.replace(/^const (.*) = require\((".*")\);/gm, "import $1 from $2;")));
}

const entryPoints = Object.entries(PACKAGES).flatMap(entryPointsOf);
const checkedFiles = [
  writeFile("given.d.ts", EXAMPLE_GLOBALS), writeFile("session_data.d.ts", SESSION_DATA),
  ...entryPoints.map(({ types }) => types),
  writeFile("store_calls.mts", fs.readFileSync("clients/js/tests/store_calls.mts")),
  ...fs.readdirSync(path.join(root, "docs")).filter((page) => page.endsWith(".md")).flatMap(examplesOf),
];
const program = ts.createProgram([...checkedFiles, ...entryPoints.map(({ code }) => code)], {
  strict: true, allowJs: true, checkJs: true, noEmit: true, types: ["node"],
  target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.NodeNext,
  paths: Object.fromEntries(entryPoints.map(({ name, types }) => [name, [types]])),
});
const checker = program.getTypeChecker();
const host = { getCanonicalFileName: String, getCurrentDirectory: () => tempDir, getNewLine: () => "" };
const problems = checkedFiles.map((file) => program.getSourceFile(file))
  .flatMap((file) => [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)])
  .map((diagnostic) => ts.formatDiagnostic(diagnostic, host));

// An application may have an older `lib`, no types of Node.js, and only one of the packages.
for (const source of Object.values(PACKAGES)) {
  const plain = ts.createProgram([`${source}/index.d.ts`],
    { types: [], target: ts.ScriptTarget.ES2022, skipDefaultLibCheck: true });
  problems.push(...ts.getPreEmitDiagnostics(plain).map((diagnostic) => ts.formatDiagnostic(diagnostic, host)));
}

const isDeclaredByUs = (symbol) =>
  symbol?.declarations?.some((node) => node.getSourceFile().fileName.startsWith(tempDir));
const membersOf = (type) =>
  type.getProperties().filter((member) => isDeclaredByUs(member) && !/^([_#]|prototype$)/.test(member.name));
const isUnconstrained = (type) => type.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown | ts.TypeFlags.Instantiable) ||
  (type.isIntersection() && type.types.some(isUnconstrained));
const unionMembersOf = (type) => (type.isUnion() ? type.types : [type]);
const comparedPairs = new Set();

/**
 * Reports where a value of `sourceType` is not what `targetType` promises. The compiler's own comparison is of
 * no use for classes with private members, and accepts parameters and optional members that the code lacks.
 */
function compareTypes(location, sourceType, targetType) {
  const pair = `${sourceType.id} ${targetType.id}`;
  if (comparedPairs.has(pair) || [sourceType, targetType].flatMap(unionMembersOf).some(isUnconstrained)) return;
  if (isDeclaredByUs(targetType.getNonNullableType().symbol)) comparedPairs.add(pair);
  const reportMismatch = () =>
    problems.push(`${location}: ${checker.typeToString(sourceType)} does not fit ${checker.typeToString(targetType)}`);
  const [source, target] = [sourceType.getNonNullableType(), targetType.getNonNullableType()];
  const [nullable, isObject] = [ts.TypeFlags.Undefined | ts.TypeFlags.Null, target.flags & ts.TypeFlags.Object];
  if (unionMembersOf(sourceType)
      .some((type) => type.flags & nullable && !checker.isTypeAssignableTo(type, targetType))) {
    reportMismatch();
  } else if (isObject && isDeclaredByUs(target.symbol)) {
    unionMembersOf(source).forEach((type) => compareMembers(location, type, target));
  } else if (isObject && target.target && target.target === source.target) {
    checker.getTypeArguments(target)
      .forEach((type, i) => compareTypes(location, checker.getTypeArguments(source)[i], type));
  } else if (!checker.isTypeAssignableTo(source, target)) reportMismatch();
}

function compareMembers(location, sourceType, targetType) {
  for (const member of membersOf(targetType)) {
    const found = sourceType.getProperty(member.name);
    if (found) {
      compareTypes(`${location}.${member.name}`, checker.getTypeOfSymbol(found), checker.getTypeOfSymbol(member));
    } else if (!(member.flags & ts.SymbolFlags.Optional)) {
      problems.push(`${location}.${member.name} is missing`);
    }
  }
  // All that a module or an exported class has is public.
  for (const { name } of targetType.symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Module)
      ? membersOf(sourceType) : []) {
    if (!targetType.getProperty(name)) problems.push(`${location}.${name} is not declared`);
  }
  for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
    const [actual] = checker.getSignaturesOfType(sourceType, kind);
    for (const promised of checker.getSignaturesOfType(targetType, kind)) {
      if (actual) compareSignatures(location, actual, promised);
      else problems.push(`${location} is no function`);
    }
  }
}

function compareSignatures(location, actual, promised) {
  compareTypes(`${location}()`, actual.getReturnType(), promised.getReturnType());
  if (!isDeclaredByUs(promised.declaration?.symbol) ||
      (actual.declaration && ts.hasRestParameter(actual.declaration))) {
    return;
  }
  for (const [i, { name }] of promised.parameters.entries()) {
    const [sourceType, targetType] = [promised, actual].map((signature) => signature.getTypeParameterAtPosition(i));
    // An instance of a declared type is one of the code's class, with which it is compared elsewhere.
    const isInstance = targetType.isClass() && sourceType.symbol?.name === targetType.symbol.name;
    if (i >= actual.parameters.length) problems.push(`${location} has no parameter ${name}`);
    else if (!isInstance) compareTypes(`${location}(${name})`, sourceType, targetType);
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
      .find((node) => node.name.text === declared.name.text);
    if (actual) compareTypes(`${name}.${actual.name.text}`, ...[actual, declared].map(checker.getTypeAtLocation));
    // The code takes the types of its options from the .d.ts file, so they agree even about one that does not exist.
    for (const memberName of declared.members.map((member) => member.name?.text).filter(Boolean)) {
      if (!sources.some((file) => file.identifiers.has(memberName))) {
        problems.push(`${name}: the code never uses ${memberName}`);
      }
    }
  }
}

for (const problem of problems) console.error(problem);
process.exitCode = problems.length ? 1 : 0;
