// Writes files to dist that only the npm package needs: type declarations, and CommonJS modules for Jest.
// This takes seconds, so npm runs it only when it installs or packs the checkout.
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { buildBundles, install, root, tools } from "./prepare.mjs"

install()
buildBundles()
const dist = join(root, "dist")
// Each build empties dist, so existing declarations belong to the current source.
const done = join(dist, "types", "package.json")
if (existsSync(done)) process.exit(0)

// Node can require ES modules, but Jest cannot before Node 24. All entries are in one file, so each class exists once.
const folders = { client: "client", kafkajs: "client/kafkajs", streams: "streams", testing: "programs/testing" }
const entries = Object.keys(folders)
createRequire(join(root, "package.json"))("esbuild").buildSync({
  stdin: {
    contents: entries.map((name) => `export * as ${name} from "./src/${folders[name]}/index.ts"`).join("\n"),
    resolveDir: root,
    loader: "ts",
  },
  outfile: join(dist, "library.cjs"),
  format: "cjs",
  platform: "node",
  target: "node20.19",
  bundle: true,
  packages: "external",
  external: ["*/required-packages.cjs", "*/console-assets.cjs"],
  minifyWhitespace: true,
  minifySyntax: true,
  legalComments: "none",
  logLevel: "warning",
  define: { "import.meta.url": "moduleUrl" },
  banner: { js: 'const moduleUrl = require("node:url").pathToFileURL(__filename).href' },
})
// Each entry copies its exports to plain properties, because Jest cannot mock the getters that esbuild writes.
for (const name of entries)
  writeFileSync(join(dist, `${name}.cjs`), `module.exports = { ...require("./library.cjs").${name} }\n`)

const { status } = spawnSync(process.execPath, [tools.tsc, "-p", "tsconfig.types.json"], {
  cwd: root,
  stdio: "inherit",
})
if (status !== 0) process.exit(status ?? 1)
// Since version 6, TypeScript loads Node's types only if something asks for them.
for (const name of entries) {
  const path = join(dist, "types", folders[name], "index.d.ts")
  writeFileSync(path, `/// <reference types="node" />\n${readFileSync(path, "utf8")}`)
}
// Every setting of TypeScript allows CommonJS programs to require a package only if its types are CommonJS. ES modules
// work with them, too.
writeFileSync(done, '{ "type": "commonjs" }\n')
