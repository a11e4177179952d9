import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { freePort } from "../../verify/harness/free-port.js"

test("ottla dev creates the requested topics and prints only how to use the broker", { timeout: 60_000 }, async () => {
  const [port, data] = [await freePort(), mkdtempSync(join(tmpdir(), "ottla-dev-"))]
  const flags = ["--port", `${port}`, "--data", data, "--topic", "orders:3", "--set", "ottla.http.listeners="]
  const broker = spawn(process.execPath, ["dist/ottla.js", "dev", ...flags], { stdio: ["ignore", "pipe", "pipe"] })
  let output = ""
  await new Promise<void>((resolve, reject) => {
    broker.once("close", () => reject(new Error(output)))
    broker.stderr.on("data", (bytes: Buffer) => {
      output += bytes
      if (output.includes("Ctrl-C")) resolve()
    })
  })
  assert.match(output, /^ottla: topic orders was created\n/)
  assert.deepEqual(
    output.split("\n").filter((line) => line !== "" && !line.startsWith("ottla: ")),
    [],
  )
  broker.kill("SIGINT")
  const [code] = await once(broker, "close")
  assert.equal(code, 0)
  rmSync(data, { recursive: true })
})
