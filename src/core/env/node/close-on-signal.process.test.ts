import assert from "node:assert/strict"
import { test } from "node:test"
import { start } from "../../../../verify/harness/processes.js"
import { RunningTool } from "../../../../verify/harness/running-tool.js"

async function running(parts: string): Promise<RunningTool> {
  const program = `
    import { createServer } from "node:http"
    import { closeOnSignal } from ${JSON.stringify(new URL("./close-on-signal.js", import.meta.url))}
    const server = createServer().listen(0, "127.0.0.1").on("close", () => console.log("server"))
    closeOnSignal(${parts})
    console.log("ready")`
  const tool = new RunningTool("the program", start(process.execPath, ["--input-type=module", "-e", program]))
  await tool.printed(/ready/)
  return tool
}

test("a signal closes the parts in order, and the process ends by itself", async () => {
  const tool = await running(`server, { close: async () => console.log("client") }, () => console.log("pool")`)
  assert.equal(await tool.end("SIGTERM"), 0)
  assert.equal(tool.output, "ready\nserver\nclient\npool\n")
})

test("a part that fails does not keep the others open", async () => {
  const tool = await running(`() => Promise.reject(new Error("no database")), server`)
  assert.equal(await tool.end("SIGINT"), 1)
  assert.match(tool.output, /no database/)
})

test("a later signal ends a process that is stuck", async () => {
  const tool = await running(`() => new Promise(() => setTimeout(console.log, 600, "stuck")), server`)
  tool.child.kill("SIGTERM")
  await tool.printed(/stuck/)
  assert.equal(await tool.end("SIGTERM"), 143)
})
