import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import { runProgram } from "./fixtures/command.js"

test("the command, npm start and npm test refuse a Node that is older than package.json says, in one line", async () => {
  const major = Number(JSON.parse(readFileSync("package.json", "utf8")).engines.node.slice(">=".length))
  const older = `${major - 1}.9.0`
  const pretend = `data:text/javascript,Object.defineProperty(process.versions, "node", { value: "${older}" })`
  for (const program of ["dist/ottla.js", "scripts/start.mjs", "scripts/test.mjs"]) {
    const { code, err } = await runProgram(process.execPath, ["--import", pretend, program, "--help"])
    assert.deepEqual([code, err], [1, `ottla: Node.js ${major} or later is needed, and this is ${older}\n`], program)
  }
})
