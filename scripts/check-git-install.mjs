// Tests the installation from a git URL (`npm install git+file://...`): npm builds and packs the last commit.
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { root } from "./prepare.mjs"

const program = `
import { createBroker } from "ottla/testing"
const broker = await createBroker({ topics: { t: 1 } })
const { offset } = await broker.client().producer().send({ topic: "t", value: "v" })
if (offset !== 0n) throw new Error("it is not stored")
await broker.close()
`

const project = mkdtempSync(join(tmpdir(), "ottla-from-git-"))
const run = (command, ...args) => execFileSync(command, args, { cwd: project, stdio: "inherit" })
try {
  writeFileSync(join(project, "package.json"), '{ "type": "module" }\n')
  writeFileSync(join(project, "program.js"), program)
  run("npm", "install", "--loglevel=error", "--no-audit", "--no-fund", `git+file://${root}`)
  run(process.execPath, "program.js")
  run(join(project, "node_modules", ".bin", "ottla"), "--version")
} finally {
  rmSync(project, { recursive: true, force: true })
}
