// Installs the dependencies and builds what is out of date: the modules in build/, which tests and tools run, and the
// bundles in dist/, which are the command and the package.
// Plain JavaScript without dependencies, because it runs before anything is installed.
import { spawnSync } from "node:child_process"
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs"
import { createRequire } from "node:module"
import { basename, dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import { brotliCompressSync } from "node:zlib"
import { buildConsole, consolePackages } from "./build-console.mjs"
import { builtInFiles, codecFolder, codecs } from "./built-in.mjs"

export const root = dirname(dirname(fileURLToPath(import.meta.url)))
const buildDir = join(root, "build")
const dist = join(root, "dist")
export const sourceRoots = ["src", "verify", "bench", "compat", "examples"]

/** The scripts of the development tools, for Node. Windows cannot start those in node_modules/.bin. */
export const tools = {
  /** It writes the declarations of the package. Other scripts use the API of this version. */
  tsc: join(root, "node_modules/typescript/bin/tsc"),
  /** It checks the types, in a fifth of the time. */
  nativeTsc: join(root, "node_modules/typescript-native/bin/tsc"),
  biome: join(root, "node_modules/@biomejs/biome/bin/biome"),
}

const say = (line) => process.stderr.write(`ottla: ${line}\n`)

const nodeMajorMin = 26
if (Number.parseInt(process.versions.node, 10) < nodeMajorMin) {
  say(`Node.js ${nodeMajorMin} or later is needed, and this is ${process.versions.node}`)
  process.exit(1)
}
export const target = `node${nodeMajorMin}`

export function sourceFiles(extension = ".ts", folders = sourceRoots) {
  const found = []
  const walk = (dir) => {
    for (const entry of readdirSync(dir, { withFileTypes: true })) {
      if (entry.name.startsWith(".") || entry.name === "node_modules") continue
      const path = join(dir, entry.name)
      if (entry.isDirectory()) walk(path)
      else if (entry.name.endsWith(extension)) found.push(path)
    }
  }
  for (const name of folders) if (existsSync(join(root, name))) walk(join(root, name))
  return found.sort()
}

export function install() {
  const installed = join(root, "node_modules", ".ottla-lock")
  const lockText = () => readFileSync(join(root, "package-lock.json"), "utf8")
  // npm runs this script after it has installed all dependencies, also from a git URL. `npm pack` installs none.
  if (process.env.npm_lifecycle_event === "prepare" && existsSync(join(root, "node_modules", "esbuild"))) {
    if (["ci", "install"].includes(process.env.npm_command)) writeFileSync(installed, lockText())
    return
  }
  const wanted = lockText()
  if (existsSync(installed) && readFileSync(installed, "utf8") === wanted) return
  say("installing dependencies (first time, or package-lock.json changed) ...")
  const npm = process.platform === "win32" ? "npm.cmd" : "npm"
  const result = spawnSync(npm, ["ci", "--no-audit", "--no-fund", "--ignore-scripts", "--loglevel=error"], {
    cwd: root,
    stdio: ["ignore", 2, 2],
    shell: process.platform === "win32",
  })
  if (result.status !== 0) {
    say("npm ci failed: see above. Is the npm registry reachable?")
    process.exit(1)
  }
  writeFileSync(installed, wanted)
}

const common = { format: "esm", platform: "node", target, logLevel: "warning" }

export const esbuild = () => createRequire(join(root, "package.json"))("esbuild")

function buildSync(options) {
  try {
    return esbuild().buildSync(options)
  } catch (error) {
    // esbuild has printed the errors in the source.
    if (error.errors?.length > 0) process.exit(1)
    throw error
  }
}

/** Everything is built again when one of these changes. */
const recipe = ["package-lock.json", "scripts/prepare.mjs", "scripts/build-console.mjs", "scripts/built-in.mjs"].map(
  (name) => join(root, name),
)

/** The size and time of each file that exists, by its path in the checkout. */
function stampsOf(files) {
  const stamps = {}
  for (const file of files) {
    const stat = statSync(file, { throwIfNoEntry: false })
    if (stat !== undefined) stamps[file.slice(root.length + 1)] = `${stat.size} ${stat.mtimeMs}`
  }
  return stamps
}

const stampFile = (step) => join(buildDir, `.${step}.json`)
const storedStamps = (step) => (existsSync(stampFile(step)) ? JSON.parse(readFileSync(stampFile(step), "utf8")) : {})
const differing = (stamps, others) => Object.keys(stamps).filter((path) => stamps[path] !== others[path])

/**
 * Calls `make` with the paths of the inputs that have changed or are gone since the last run of this step, if there
 * are any. `isComplete`: nothing of the last run can be kept.
 */
function runStep(step, output, inputs, make) {
  const stamps = stampsOf([...recipe, ...inputs])
  const stored = storedStamps(step)
  const isComplete = !existsSync(output) || differing(stampsOf(recipe), stored).length > 0
  const changed = isComplete ? Object.keys(stamps) : differing(stamps, stored)
  const gone = Object.keys(stored).filter((path) => !(path in stamps))
  if (changed.length + gone.length === 0) return
  const startedMs = performance.now()
  mkdirSync(buildDir, { recursive: true })
  // If this run fails, the next one repeats its work, even if the inputs are changed back.
  for (const path of [...changed, ...gone]) stored[path] = "unfinished"
  writeFileSync(stampFile(step), JSON.stringify(stored))
  const found = make({ changed, gone, isComplete }) ?? []
  writeFileSync(stampFile(step), JSON.stringify({ ...stampsOf(found), ...stamps }))
  say(`built ${step} in ${Math.round(performance.now() - startedMs)} ms`)
}

/** The CommonJS modules that load packages. Each stays a file of its own in dist/. */
const loaders = ["src/core/base/required-packages", "src/core/base/required-re2js"]
const builtCodec = (name) => join(buildDir, `src/core/base/wasm-${name}.cjs`)
const consoleAssets = join(buildDir, "src/services/console/console-assets.cjs")

/** Its inputs are the files of the web app, and the modules that it imported in the last build. */
function buildConsoleAssets() {
  const imported = Object.keys(storedStamps("console")).map((path) => join(root, path))
  runStep("console", consoleAssets, [...sourceFiles("", ["src/services/console/web"]), ...imported], () => {
    const { text, inputs } = buildConsole(buildSync, root)
    mkdirSync(dirname(consoleAssets), { recursive: true })
    writeFileSync(consoleAssets, text)
    return inputs
  })
}

/** Writes one module to build/ for each source file that has changed. */
export function buildModules() {
  runStep("modules", join(buildDir, "verify"), sourceFiles(), ({ changed, gone, isComplete }) => {
    if (isComplete) for (const name of sourceRoots) rmSync(join(buildDir, name), { recursive: true, force: true })
    for (const path of gone)
      for (const extension of [".js", ".js.map"])
        rmSync(join(buildDir, path.replace(/\.ts$/, extension)), { force: true })
    const entryPoints = changed.filter((path) => path.endsWith(".ts")).map((path) => join(root, path))
    if (entryPoints.length === 0) return
    buildSync({ ...common, entryPoints, outdir: buildDir, outbase: root, sourcemap: "linked" })
  })
  buildLoaders()
  buildConsoleAssets()
}

/** Writes dist/ again if any file of the product has changed. */
export function buildBundles() {
  buildLoaders()
  buildConsoleAssets()
  const product = sourceFiles("", ["src"]).filter(
    (path) => !/\.(test\.ts|md)$|[\\/](fixtures|testdata)[\\/]/.test(path),
  )
  runStep("bundles", join(dist, "package.json"), product, writeBundles)
}

/**
 * What stays outside the bundles: the packages that npm installs with Ottla, and the modules that are loaded on first
 * use. A package that reads input from the network or handles keys must be a dependency, so that users can update it.
 */
export function externalModules() {
  const { dependencies, optionalDependencies, peerDependencies } = JSON.parse(
    readFileSync(join(root, "package.json"), "utf8"),
  )
  const installed = Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })
  return [...installed, ...loaders.map((path) => `*/${basename(path)}.cjs`), "*/console-assets.cjs"]
}

/** Bundles the command and the published modules into few files, because each module increases the start-up time. */
function writeBundles() {
  rmSync(dist, { recursive: true, force: true })
  const bundled = {
    ...common,
    absWorkingDir: root,
    outdir: dist,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    splitting: true,
    external: externalModules(),
    legalComments: "none",
    sourcemap: false,
  }
  mkdirSync(dist)
  const copied = new Set(consolePackages)
  const bundle = (options) => {
    const { outputFiles } = buildSync({ ...bundled, ...options, write: false })
    for (const { path, text } of outputFiles) {
      for (const [, name] of text.matchAll(/^\/\/ .*node_modules\/((?:@[^/]+\/)?[^/]+)\//gm)) copied.add(name)
      writeFileSync(path, asAscii(text))
    }
  }
  bundle({
    entryPoints: {
      main: join(root, "src/programs/cli/main.ts"),
      "http-worker": join(root, "src/programs/server/http-thread/http-worker.ts"),
      "query-process": join(root, "src/programs/server/query-service/query-process.ts"),
      "record-worker": join(root, "src/programs/server/record-threads/record-worker.ts"),
      client: join(root, "src/client/index.ts"),
      kafkajs: join(root, "src/client/kafkajs/index.ts"),
      postgres: join(root, "src/client/postgres/index.ts"),
      streams: join(root, "src/streams/index.ts"),
      testing: join(root, "src/programs/testing/index.ts"),
    },
    chunkNames: "chunk-[hash]",
  })
  // A server has its own bundle. esbuild writes a file for each set of entry points that share code. Here all of them
  // import the code of the start, so that code is one file and not dozens.
  bundle({
    entryPoints: ["cli/server-main", "server/server-worker"].map((name) => join(root, `src/programs/${name}.ts`)),
    inject: ["server-globals", "server-start"].map((name) => join(root, `src/programs/server/${name}.ts`)),
    entryNames: "[name]",
    chunkNames: "server-[hash]",
  })
  bundle({
    entryPoints: loaders.map((path) => join(root, `${path}.cts`)),
    entryNames: "[name]",
    outExtension: { ".js": ".cjs" },
    format: "cjs",
    splitting: false,
    external: [...bundled.external, "./wasm-*"],
  })
  buildSync({
    ...common,
    format: "cjs",
    entryPoints: { ottla: join(root, "src/programs/cli/launch.cts") },
    outdir: dist,
  })
  for (const path of codecs.map(builtCodec)) copyFileSync(path, join(dist, basename(path)))
  for (const [name, text] of Object.entries(builtInFiles(root, [...copied]))) writeFileSync(join(dist, name), text)
  copyFileSync(consoleAssets, join(dist, "console-assets.cjs"))
  writeFileSync(join(dist, "package.json"), '{ "type": "commonjs" }\n')
}

/** esbuild keeps other characters in comments and patterns. With one of them, Node decodes the whole file slowly. */
const asAscii = (code) =>
  code.replace(/[\u0080-\uffff]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`)

/** Writes the modules that load packages on first use, and the code and licence of each codec. */
function buildLoaders() {
  const entryPoints = loaders.map((path) => join(root, `${path}.cts`))
  runStep("codecs", builtCodec("zstd"), [...entryPoints, ...sourceFiles("", [codecFolder])], () => {
    const output = { outdir: buildDir, outbase: root, outExtension: { ".js": ".cjs" } }
    buildSync({ ...common, ...output, entryPoints, format: "cjs" })
    for (const name of codecs) {
      const from = join(root, codecFolder, name)
      const code = brotliCompressSync(readFileSync(`${from}.wasm`)).toString("base64")
      const licence = `/*! ${name}.wasm\n${readFileSync(`${from}.LICENSE`, "utf8")}*/`
      writeFileSync(builtCodec(name), `${licence}\nmodule.exports = "${code}"\n`)
    }
  })
}

export function prepare() {
  install()
  buildModules()
  buildBundles()
}

if (process.argv[1] === fileURLToPath(import.meta.url)) prepare()
