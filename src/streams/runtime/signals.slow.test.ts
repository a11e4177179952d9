import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { test } from "node:test"
import { run } from "../../../verify/harness/processes.js"
import { hangMs, until } from "../../../verify/harness/until.js"
import { Streams } from "../index.js"
import { realBroker } from "../threads/fixtures/real-broker.js"
import { copy } from "./fixtures/topologies.js"

const urlOf = (path: string) => JSON.stringify(new URL(path, import.meta.url))

/** Runs two applications in a process, and sends it the signal when both have printed `ready`. */
async function stopped(bootstrap: string, signal: NodeJS.Signals, more = "", ready = "running") {
  const program = `
    import { Streams } from ${urlOf("../index.js")}
    import { copy } from ${urlOf("./fixtures/topologies.js")}
    let changed = () => {}
    let map = (line) => line
    ${more}
    const built = (id) => copy((line) => map(line, id), { lines: "visits", copies: "copies" })
    const options = (group) => ({
      group,
      bootstrap: "${bootstrap}",
      onStateChange: (state) => (console.log(group, state), changed(state)),
    })
    await Promise.all(["a", "b"].map((id) => new Streams(built(id), options(id)).run()))`
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], { timeout: hangMs, killSignal: 9 })
  const ended = once(child, "close")
  let out = ""
  child.stdout.on("data", (text) => (out += text))
  await until("both have started", () => out.includes(`a ${ready}`) && out.includes(`b ${ready}`))
  child.kill(signal)
  return { end: await ended, closed: out.match(/closed/g)?.length ?? 0 }
}

test("a signal closes all applications, and then ends the process unless it has another listener", async () => {
  await using broker = await realBroker()
  const { bootstrap } = broker
  assert.deepEqual(await stopped(bootstrap, "SIGINT"), { end: [null, "SIGINT"], closed: 2 })
  const listener = 'process.once("SIGTERM", () => {})'
  assert.deepEqual(await stopped(bootstrap, "SIGTERM", listener), { end: [0, null], closed: 2 })
})

test("an application that closeOnSignal has is closed in its turn, also during run", async () => {
  await using broker = await realBroker()
  const program = `
    import { closeOnSignal, Streams } from ${urlOf("../index.js")}
    import { copy } from ${urlOf("./fixtures/topologies.js")}
    const app = new Streams(copy(String, { lines: "visits", copies: "copies" }), {
      ...{ group: "app", bootstrap: "${broker.bootstrap}", logger: {} },
      onStateChange: (state) => state === "running" && process.kill(process.pid, "SIGTERM"),
    })
    closeOnSignal(() => console.log(app.state), app)
    await app.run()
    console.log(app.state)`
  const { code, stdout } = await run(process.execPath, ["--input-type=module", "-e", program], { timeoutMs: hangMs })
  assert.deepEqual([code, stdout], [0, "running\nclosed\n"])
})

test("a second signal ends the process at once", async () => {
  await using broker = await realBroker()
  await broker.produce("visits", { value: "one" })
  // A close waits for the function, so it cannot end before the second signal arrives.
  const again = `
    map = (_, id) => new Promise(() => console.log(id, "waits"))
    changed = (state) => state === "closing" && process.kill(process.pid, "SIGTERM")`
  assert.deepEqual(await stopped(broker.bootstrap, "SIGINT", again, "waits"), { end: [null, "SIGTERM"], closed: 0 })
})

test("run listens for signals only without a signal of its own, and only until its end", async () => {
  await using broker = await realBroker()
  const counts = () => ["SIGINT", "SIGTERM"].map((name) => process.listenerCount(name))
  const before = counts()
  for (const signal of [undefined, new AbortController().signal]) {
    const app = new Streams(copy(String), { bootstrap: broker.bootstrap, group: "app" })
    const running = app.run(signal && { signal })
    assert.deepEqual(counts(), signal ? before : before.map((count) => count + 1))
    await Promise.all([app.close(), running])
    assert.deepEqual(counts(), before)
  }
})
