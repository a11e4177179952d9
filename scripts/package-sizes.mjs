// Checks what the package costs its users: the size of an installation, and of a bundle that sends one record.
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { buildSync } from "esbuild"
import { root } from "./prepare.mjs"

const installedMibMax = 50
const blockBytes = 4096
const send = 'new Client().producer().send({ topic: "t", value: "v" })'
const programs = {
  import: { kilobytesMax: 890, contents: `import { Client } from "ottla/client"\n${send}` },
  // esbuild keeps all exports of a module that is required, and so the three schema languages.
  require: { kilobytesMax: 1470, contents: `const { Client } = require("ottla/client")\n${send}` },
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
  const sizes = [{ name: "the installation", size: installedBytes / 2 ** 20, max: installedMibMax, unit: "MiB" }]
  for (const [kind, { kilobytesMax, contents }] of Object.entries(programs)) {
    const options = { bundle: true, minify: true, platform: "node", write: false, logLevel: "error" }
    const [bundle] = buildSync({ ...options, stdin: { contents, resolveDir: folder } }).outputFiles
    sizes.push({ name: `a bundle with ${kind}`, size: bundle.contents.length / 1000, max: kilobytesMax, unit: "kB" })
  }
  const said = ({ name, size, unit }) => `${name} has ${size.toFixed(1)} ${unit}`
  process.stdout.write(`package: ${sizes.map(said).join(", ")}\n`)
  return sizes.filter(({ size, max }) => size > max).map((each) => `${said(each)}; the limit is ${each.max}`)
}
