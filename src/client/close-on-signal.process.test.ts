import assert from "node:assert/strict"
import { test } from "node:test"
import { start } from "../../verify/harness/processes.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { closeOnSignal } from "./close-on-signal.js"

/**
 * Runs `calls`, and stops the program during a request to `server`. Its clock moves by 1 s whenever it is read.
 * `at(ms)` resolves when the clock reaches that time, and the request ends at `requestMs`.
 */
async function stopped(calls: string, requestMs = 0): Promise<{ code: number | null; tool: RunningTool }> {
  const program = `
    import { createServer, get } from "node:http"
    import { closeOnSignal } from ${JSON.stringify(new URL("./close-on-signal.js", import.meta.url))}
    let nowMs = 0
    const waiting = []
    const at = (ms) => new Promise((resolve) => (ms <= nowMs ? resolve() : waiting.push([ms, resolve])))
    performance.now = () => {
      nowMs += 1000
      for (const [ms, resolve] of waiting) if (ms <= nowMs) resolve()
      return nowMs
    }
    const server = createServer((_, response) => {
      process.kill(process.pid, "SIGTERM")
      at(${requestMs}).then(() => response.end())
    })
    ${calls}
    server.listen(0, "127.0.0.1", () =>
      get({ host: "127.0.0.1", port: server.address().port, agent: false })
        .on("response", (response) => console.log("status", response.resume().statusCode))
        .on("error", () => console.log("cut")))`
  const tool = new RunningTool("the program", start(process.execPath, ["--input-type=module", "-e", program]))
  return { code: await tool.ended(), tool }
}

test("a request and a part get 30 s each", async () => {
  const slow = `() => at(44_000).then(() => console.log("closed"))`
  const { code, tool } = await stopped(`closeOnSignal(server, ${slow})`, 22_000)
  assert.deepEqual([code, tool.output], [0, "status 200\nclosed\n"])
})

test("the time of the requests does not count for the part that closes their server", async () => {
  const part = `() => (server.close(), at(44_000).then(() => console.log("closed")))`
  const { code, tool } = await stopped(`closeOnSignal(${part})`, 22_000)
  assert.deepEqual([code, tool.output], [0, "status 200\nclosed\n"])
})

test("a request that needs longer is cut, which is no failure of its server", async () => {
  const { code, tool } = await stopped("closeOnSignal(server)", 60_000)
  assert.deepEqual([code, tool.stdout], [0, "cut\n"])
  assert.match(tool.stderr, /still has connections after 30000 ms/)
})

for (const stopTimeout of ['"2m"', "Infinity"])
  test(`stopTimeout gives requests and parts more time: ${stopTimeout}`, async () => {
    const { code, tool } = await stopped(
      `closeOnSignal({ stopTimeout: ${stopTimeout} }, server, () => at(80_000))`,
      40_000,
    )
    assert.deepEqual([code, tool.output], [0, "status 200\n"])
  })

test("stopTimeout gives a part less time", async () => {
  const { code, tool } = await stopped(`closeOnSignal({ stopTimeout: "5s" }, server, () => at(20_000))`)
  assert.equal(code, 1)
  assert.match(tool.stderr, /part 2 .* is not closed after 5000 ms/)
})

test("a call with a short limit does not cut the requests of another call", async () => {
  const calls = `closeOnSignal({ stopTimeout: "8s" }, () => {}); closeOnSignal({ stopTimeout: "1m" }, server)`
  const { code, tool } = await stopped(calls, 20_000)
  assert.deepEqual([code, tool.output], [0, "status 200\n"])
})

test("an object with close is a part, whatever else it has", async () => {
  const { code, tool } = await stopped(`closeOnSignal({ stopTimeout: "no", close: () => console.log("part") }, server)`)
  assert.equal(code, 0)
  assert.match(tool.stdout, /part/)
})

test("invalid options are refused at the call", () => {
  const refused = (message: RegExp, ...given: unknown[]): void =>
    assert.throws(() => closeOnSignal(...(given as [])), { name: "ConfigError", message })
  refused(/^stopTimeout: "soon" is not a duration/, { stopTimeout: "soon" })
  refused(/^stopTimeout: 0 is not/, { stopTimeout: 0 })
  refused(/^timeout: .* Its options are stopTimeout/, { timeout: "1m" })
  refused(/options before the parts/, () => {}, { stopTimeout: "1m" })
})
