// Fails if the README or the performance page has figures that were not measured with this version.
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { pagesOf } from "../build/bench/pages.js"
import { readStore } from "../build/bench/stored.js"
import { version } from "../build/src/services/gateway/version.js"
import { root } from "./prepare.mjs"

const { outdated } = pagesOf(readStore(root), version, (path) => readFileSync(join(root, path), "utf8"))
for (const section of outdated) process.stdout.write(`${section} is NOT MEASURED with ${version}\n`)
if (outdated.length === 0) process.stdout.write(`the README and the performance page have figures of ${version}\n`)
process.exitCode = outdated.length === 0 ? 0 : 1
