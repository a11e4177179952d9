// Writes files to dist that only the npm package needs: type declarations, and CommonJS modules for Jest.
// This takes seconds, so npm runs it only when it installs or packs the checkout.
import { spawnSync } from "node:child_process"
import { existsSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { prepare, root } from "./prepare.mjs"

prepare()
const dist = join(root, "dist")
// Each build empties dist, so existing declarations belong to the current source.
const done = join(dist, "types", "package.json")
if (existsSync(done)) process.exit(0)

// Node can require ES modules, but Jest cannot before Node 24. All entries are in one file, so each class exists once.
const entries = ["client", "kafkajs", "streams", "testing"]
createRequire(join(root, "package.json"))("esbuild").buildSync({
  stdin: {
    contents: entries.map((name) => `export * as ${name} from "./src/${name}/index.ts"`).join("\n"),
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
for (const name of entries)
  writeFileSync(join(dist, `${name}.cjs`), `module.exports = require("./library.cjs").${name}\n`)

const tsc = join(root, "node_modules", "typescript", "bin", "tsc")
const { status } = spawnSync(process.execPath, [tsc, "-p", "tsconfig.types.json"], { cwd: root, stdio: "inherit" })
// Every setting of TypeScript allows CommonJS programs to require a package only if its types are CommonJS. ES modules
// work with them, too.
if (status === 0) writeFileSync(done, '{ "type": "commonjs" }\n')
process.exit(status ?? 1)
