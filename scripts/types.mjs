// Writes files to dist that only the npm package needs: type declarations, and CommonJS modules for Jest.
// This takes seconds, so npm runs it only when it installs or packs the checkout.
import { spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { buildBundles, esbuild, externalModules, install, root, target, tools } from "./prepare.mjs"

install()
buildBundles()
const dist = join(root, "dist")
// Each build empties dist, so existing declarations belong to the current source.
const done = join(dist, "types", "package.json")
if (existsSync(done)) process.exit(0)

// Node can require ES modules, but Jest needs a flag for that. All entries are in one file, so each class exists once.
const folders = {
  client: "client",
  kafkajs: "client/kafkajs",
  postgres: "client/postgres",
  streams: "streams",
  testing: "programs/testing",
}
const entries = Object.keys(folders)
// hono has only ES modules, so this file has a copy of it, and of the adapter that requires it.
const copied = ["hono", "@hono/node-server"]
const licenceOf = (name) => `/*! ${name}\n${readFileSync(join(root, "node_modules", name, "LICENSE"), "utf8")}*/`
esbuild().buildSync({
  stdin: {
    contents: entries.map((name) => `export * as ${name} from "./src/${folders[name]}/index.ts"`).join("\n"),
    resolveDir: root,
    loader: "ts",
  },
  outfile: join(dist, "library.cjs"),
  format: "cjs",
  platform: "node",
  target,
  bundle: true,
  external: externalModules().filter((name) => !copied.includes(name)),
  keepNames: true,
  legalComments: "none",
  logLevel: "warning",
  define: { "import.meta.url": "moduleUrl" },
  banner: { js: 'const moduleUrl = require("node:url").pathToFileURL(__filename).href' },
  footer: { js: copied.map(licenceOf).join("\n") },
})
// Each entry copies its exports to plain properties, because Jest cannot mock the getters that esbuild writes.
for (const name of entries)
  writeFileSync(join(dist, `${name}.cjs`), `module.exports = { ...require("./library.cjs").${name} }\n`)

const declared = join(root, "build", "types")
rmSync(declared, { recursive: true, force: true })
const { status } = spawnSync(process.execPath, [tools.tsc, "-p", "tsconfig.types.json"], {
  cwd: root,
  stdio: "inherit",
})
if (status !== 0) process.exit(status ?? 1)

/** Moves a declaration file to dist, with those that it imports. The others describe modules that no user sees. */
function publish(path) {
  const [from, to] = [join(declared, path), join(dist, "types", path)]
  if (!existsSync(from)) return
  mkdirSync(dirname(to), { recursive: true })
  renameSync(from, to)
  for (const [, module] of readFileSync(to, "utf8").matchAll(/(?:from |import[ (])"(\.[^"]+)\.js"/g))
    publish(join(dirname(path), `${module}.d.ts`))
}
for (const name of entries) publish(join(folders[name], "index.d.ts"))
// Since version 6, TypeScript loads Node's types only if something asks for them.
for (const name of entries) {
  const path = join(dist, "types", folders[name], "index.d.ts")
  writeFileSync(path, `/// <reference types="node" />\n${readFileSync(path, "utf8")}`)
}
// Every setting of TypeScript allows CommonJS programs to require a package only if its types are CommonJS. ES modules
// work with them, too.
writeFileSync(done, '{ "type": "commonjs" }\n')
