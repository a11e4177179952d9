// Installs the dependencies and builds the program if necessary. If both are up to date, this takes a few milliseconds.
// Plain JavaScript without dependencies, because it runs before anything is installed.
import { spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join, relative } from "node:path"
import { fileURLToPath } from "node:url"
import { gzipSync } from "node:zlib"
import { buildConsole } from "./build-console.mjs"

export const root = dirname(dirname(fileURLToPath(import.meta.url)))
const buildDir = join(root, "build")
const stampFile = join(buildDir, ".stamp")
export const sourceRoots = ["src", "verify", "bench", "compat", "examples"]

/** The scripts of the development tools, for Node. Windows cannot start those in node_modules/.bin. */
export const tools = {
  tsc: join(root, "node_modules/typescript/bin/tsc"),
  biome: join(root, "node_modules/@biomejs/biome/bin/biome"),
}

const say = (line) => process.stderr.write(`ottla: ${line}\n`)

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

function install() {
  // npm runs this script after it has installed all dependencies, also from a git URL. `npm pack` installs none.
  if (process.env.npm_lifecycle_event === "prepare" && existsSync(join(root, "node_modules", "esbuild"))) return
  const lock = join(root, "package-lock.json")
  const installed = join(root, "node_modules", ".ottla-lock")
  const wanted = readFileSync(lock, "utf8")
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

function stamp() {
  const scripts = ["prepare.mjs", "build-console.mjs"].map((name) => join(root, "scripts", name))
  const others = [
    ...sourceFiles(".cts"),
    ...sourceFiles(".wasm", ["src/protocol"]),
    ...sourceFiles("", ["src/console/web"]),
  ]
  return [join(root, "package-lock.json"), ...scripts, ...sourceFiles(), ...others]
    .map((file) => {
      const stat = statSync(file)
      return `${relative(root, file)} ${stat.size} ${stat.mtimeMs}`
    })
    .join("\n")
}

function build() {
  const now = stamp()
  if (existsSync(stampFile) && readFileSync(stampFile, "utf8") === now) return
  const started = process.hrtime.bigint()
  const { buildSync } = createRequire(join(root, "package.json"))("esbuild")
  for (const name of sourceRoots) rmSync(join(buildDir, name), { recursive: true, force: true })
  mkdirSync(buildDir, { recursive: true })
  const common = { format: "esm", platform: "node", target: "node20.19", logLevel: "warning" }
  // Tests and tools run these files: one output file per source file.
  buildSync({ ...common, entryPoints: sourceFiles(), outdir: buildDir, outbase: root, sourcemap: "linked" })
  const consoleAssets = buildConsole(buildSync, root)
  writeRequiredPackages(buildSync, join(buildDir, "src", "base"))
  writeFileSync(join(buildDir, "src", "console", "console-assets.cjs"), consoleAssets)
  // The command and the published modules are bundled into few files, because each module increases the start-up time.
  rmSync(join(root, "dist"), { recursive: true, force: true })
  const bundled = {
    ...common,
    outdir: join(root, "dist"),
    outExtension: { ".js": ".mjs" },
    bundle: true,
    splitting: true,
    packages: "external",
    external: ["*/required-packages.cjs", "*/console-assets.cjs"],
    legalComments: "none",
    sourcemap: false,
  }
  mkdirSync(join(root, "dist"))
  const bundle = (options) => {
    const { outputFiles } = buildSync({ ...bundled, ...options, write: false })
    for (const { path, text } of outputFiles) writeFileSync(path, asAscii(text))
  }
  bundle({
    entryPoints: {
      main: join(root, "src/cli/main.ts"),
      "http-worker": join(root, "src/cli/http-thread/http-worker.ts"),
      "query-process": join(root, "src/cli/query-service/query-process.ts"),
      "record-worker": join(root, "src/cli/record-threads/record-worker.ts"),
      client: join(root, "src/client/index.ts"),
      kafkajs: join(root, "src/kafkajs/index.ts"),
      streams: join(root, "src/streams/index.ts"),
      testing: join(root, "src/testing/index.ts"),
    },
    chunkNames: "chunk-[hash]",
  })
  // A server has its own bundle. esbuild writes a file for each set of entry points that share code. Here all of them
  // import the code of the start, so that code is one file and not dozens.
  bundle({
    entryPoints: ["server-main", "server-worker"].map((name) => join(root, `src/cli/${name}.ts`)),
    inject: [join(root, "src/cli/server-start.ts")],
    chunkNames: "server-[hash]",
  })
  buildSync({
    ...common,
    format: "cjs",
    entryPoints: { ottla: join(root, "src/cli/launch.cts") },
    outdir: join(root, "dist"),
  })
  writeRequiredPackages(buildSync, join(root, "dist"))
  writeFileSync(join(root, "dist", "console-assets.cjs"), consoleAssets)
  writeFileSync(join(root, "dist", "package.json"), '{ "type": "commonjs" }\n')
  writeFileSync(stampFile, now)
  say(`built in ${Number((process.hrtime.bigint() - started) / 1000000n)} ms`)
}

/** esbuild keeps other characters in comments and patterns. With one of them, Node decodes the whole file slowly. */
const asAscii = (code) =>
  code.replace(/[\u0080-\uffff]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`)

/** Writes `required-packages.cjs`, and the code and licence of each codec. */
function writeRequiredPackages(buildSync, folder) {
  buildSync({
    entryPoints: [join(root, "src/base/required-packages.cts")],
    outfile: join(folder, "required-packages.cjs"),
    format: "cjs",
    platform: "node",
    logLevel: "warning",
  })
  for (const name of ["gzip", "lz4", "snappy", "zstd"]) {
    const from = join(root, "src/protocol/compression/wasm", name)
    const code = gzipSync(readFileSync(`${from}.wasm`)).toString("base64")
    const licence = `/*! ${name}.wasm\n${readFileSync(`${from}.LICENSE`, "utf8")}*/`
    writeFileSync(join(folder, `wasm-${name}.cjs`), `${licence}\nmodule.exports = "${code}"\n`)
  }
}

export function prepare() {
  install()
  build()
}

if (process.argv[1] === fileURLToPath(import.meta.url)) prepare()
