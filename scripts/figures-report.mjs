// Fails if the README, the performance page or bench/RESULTS.md has figures that were not measured with this version.
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { outdatedResults } from "../build/bench/outdated.js"
import { pagesOf } from "../build/bench/pages.js"
import { readStore } from "../build/bench/stored.js"
import { version } from "../build/src/services/gateway/version.js"
import { root } from "./prepare.mjs"

const store = readStore(root)
const { outdated } = pagesOf(store, version, (path) => readFileSync(join(root, path), "utf8"))
const lines = [
  ...outdated.map((section) => `${section} is NOT MEASURED with ${version}`),
  ...outdatedResults(store, version).map(
    ({ title, command }) => `"${title}" in bench/RESULTS.md is NOT MEASURED with ${version}: ${command}`,
  ),
]
const success = `the README, the performance page and bench/RESULTS.md have figures of ${version}`
process.stdout.write(`${lines.length === 0 ? success : lines.join("\n")}\n`)
process.exitCode = lines.length === 0 ? 0 : 1
