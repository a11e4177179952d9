// Checks what the package costs its users: the size of an installation, and of a bundle that sends one record.
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { buildSync } from "esbuild"
import { root } from "./prepare.mjs"

/** What this check prints for the last release, 0.7.0. A size fails at a tenth above it. */
const released = { installedMib: 47.9, importKilobytes: 878.4, requireKilobytes: 1453.3 }
const growthMax = 1.1
const blockBytes = 4096
const send = 'new Client().producer().send({ topic: "t", value: "v" })'
const programs = {
  import: { before: released.importKilobytes, contents: `import { Client } from "ottla/client"\n${send}` },
  // esbuild keeps all exports of a module that is required, and so the three schema languages.
  require: { before: released.requireKilobytes, contents: `const { Client } = require("ottla/client")\n${send}` },
}

/** Counts whole blocks, as `du` does on the usual file systems. */
function diskBytes(path) {
  const stat = statSync(path)
  if (!stat.isDirectory()) return Math.ceil(stat.size / blockBytes) * blockBytes
  return readdirSync(path).reduce((sum, name) => sum + diskBytes(join(path, name)), blockBytes)
}

/** The folders of the checkout's packages that npm installs for a user on this platform. */
function dependencyFolders() {
  const { packages } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"))
  return Object.entries(packages)
    .filter(([path, { dev, devOptional }]) => path !== "" && !dev && !devOptional)
    .map(([path]) => join(root, path))
    .filter((path) => existsSync(path))
}

/** Prints the sizes, and returns the problems. `folder` has the unpacked `package`, and can import it. */
export function checkSizes(folder) {
  const installedBytes = [join(folder, "package"), ...dependencyFolders()].reduce(
    (sum, path) => sum + diskBytes(path),
    0,
  )
  const sizes = [{ name: "the installation", size: installedBytes / 2 ** 20, before: released.installedMib, unit: "MiB" }]
  for (const [kind, { before, contents }] of Object.entries(programs)) {
    const options = { bundle: true, minify: true, platform: "node", write: false, logLevel: "error" }
    const [bundle] = buildSync({ ...options, stdin: { contents, resolveDir: folder } }).outputFiles
    sizes.push({ name: `a bundle with ${kind}`, size: bundle.contents.length / 1000, before, unit: "kB" })
  }
  const said = ({ name, size, unit }) => `${name} has ${size.toFixed(1)} ${unit}`
  process.stdout.write(`package: ${sizes.map(said).join(", ")}\n`)
  return sizes
    .filter(({ size, before }) => size > growthMax * before)
    .map((each) => `${said(each)}, over a tenth more than the ${each.before} of the last release`)
}
