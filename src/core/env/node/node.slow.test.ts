import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { mock, test } from "node:test"
import { hangMs } from "../../../../verify/harness/until.js"
import { nodeClock } from "./clock.js"
import { createLogger } from "./logger.js"
import { nodeRandom } from "./random.js"
import { NodeTimers } from "./timers.js"

test("a message is one line, whatever it contains", () => {
  const lines: string[] = []
  const log = createLogger({ write: (line) => lines.push(line), wallMs: () => 0 })
  log.log("info", "client says\r\n2026 ERROR fake \u001b[31mred\u2028", {
    name: 'a "b"\n',
    count: 3,
    missing: undefined,
  })
  log.log("debug", "not shown")
  assert.deepEqual(lines, [
    '1970-01-01T00:00:00.000Z INFO  client says\\r\\n2026 ERROR fake \\u001b[31mred\\u2028 name="a \\"b\\"\\n" count=3\n',
  ])
})

test("JSON lines can be parsed, and fields do not replace time, level and message", () => {
  const lines: string[] = []
  const log = createLogger({ write: (line) => lines.push(line), wallMs: () => 0, json: true, level: "debug" })
  log.log("debug", "x", { level: "error", big: 5n, error: new Error("why") })
  const parsed = JSON.parse(lines[0]!) as Record<string, string>
  assert.equal(parsed.level, "debug")
  assert.equal(parsed["field.level"], "error")
  assert.equal(parsed.big, "5")
  assert.match(parsed.error!, /why/)
})

test("JSON lines contain no control characters, and keep the text", () => {
  const lines: string[] = []
  const text = "a\u001b[31m b\u007f c\u009b31m d\u2028 e\n"
  createLogger({ write: (line) => lines.push(line), json: true }).log("info", text, { text })
  assert.match(lines[0]!, /^[ -~]+\n$/)
  const { message, text: field } = JSON.parse(lines[0]!) as Record<string, string>
  assert.deepEqual([message, field], [text, text])
})

test("a field that refers to itself can be logged", () => {
  const lines: string[] = []
  const loop: Record<string, unknown> = {}
  loop.self = loop
  createLogger({ write: (line) => lines.push(line) }).log("warn", "x", { loop })
  createLogger({ write: (line) => lines.push(line), json: true }).log("warn", "x", { loop })
  assert.equal(lines.length, 2)
})

test("soon calls functions in order after the current turn, and an error of one does not affect the others", () => {
  const script = `
    import { NodeTimers } from ${JSON.stringify(new URL("./timers.js", import.meta.url).href)}
    const timers = new NodeTimers()
    process.once("uncaughtException", (error) => console.log(error.message))
    timers.soon(() => {
      console.log("first")
      timers.soon(() => console.log("asked for meanwhile"))
      throw new Error("thrown")
    })
    timers.soon(() => console.log("second"))
    console.log("now")`
  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8" })
  assert.deepEqual(stdout.trim().split("\n"), ["now", "first", "thrown", "second", "asked for meanwhile"])
})

test("a timer does not run early, and not after it was cancelled", async () => {
  const timers = new NodeTimers()
  const started = nodeClock.monotonicMs()
  let cancelled = false
  // Timers do not keep the process alive.
  const alive = setInterval(() => {}, 1000)
  timers.after(5, () => (cancelled = true)).cancel()
  await new Promise<void>((resolve) => timers.after(10, resolve))
  clearInterval(alive)
  assert.ok(nodeClock.monotonicMs() - started >= 9)
  assert.equal(cancelled, false)
})

test("uuids have Kafka's text format and do not start with a dash", () => {
  for (let i = 0; i < 1000; i++) assert.match(nodeRandom.uuid(), /^[A-Za-z0-9_][A-Za-z0-9_-]{21}$/)
})

test("a timer may be longer than the longest one of the runtime", () => {
  mock.timers.enable({ apis: ["setTimeout"] })
  const longestMs = 2 ** 31 - 1
  let hasRun = false
  new NodeTimers(true).after(longestMs + 1_000, () => (hasRun = true))
  mock.timers.tick(longestMs)
  assert.equal(hasRun, false)
  mock.timers.tick(999)
  assert.equal(hasRun, false)
  mock.timers.tick(1)
  assert.equal(hasRun, true)
  mock.timers.reset()
})

test("long timers run in order and not early, unless they are cancelled before or after the runtime has them", async () => {
  const timers = new NodeTimers(false, 50)
  const ran: string[] = []
  const startMs = performance.now()
  const keepAlive = setInterval(() => {}, 1000)
  const long = (name: string) => timers.after(250, () => ran.push(name))
  // It is set first, so that it is due before the long timers however slowly these lines run.
  timers.after(100, () => late.cancel())
  const [early, late] = [long("cancelled early"), long("cancelled late"), long("first"), long("second")]
  early.cancel()
  await new Promise<void>((resolve) => timers.after(260, resolve))
  clearInterval(keepAlive)
  assert.deepEqual(ran, ["first", "second"])
  assert.ok(performance.now() - startMs >= 259)
})

test("long timers run again after fake timers have discarded their calls", async () => {
  const timers = new NodeTimers(false, 50)
  mock.timers.enable({ apis: ["setTimeout"] })
  timers.after(1000, () => {}).cancel()
  mock.timers.reset()
  const keepAlive = setTimeout(() => {}, hangMs)
  await new Promise<void>((resolve) => timers.after(100, () => timers.after(200, resolve)))
  clearTimeout(keepAlive)
})
