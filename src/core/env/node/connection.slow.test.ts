import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { test } from "node:test"
import { hangMs } from "../../../../verify/harness/until.js"

/** Runs `story` in a process of its own, with two connections to a server. Returns the first text that it receives. */
function firstReceived(story: string): string {
  const program = `
    import { createServer } from "node:net"
    import { NodeNetwork } from ${JSON.stringify(new URL("./network.js", import.meta.url).href)}
    const server = createServer((socket) => socket.on("data", (bytes) => {
      if (String(bytes) !== "ignored") process.stdout.write(bytes, () => process.exit(0))
    }))
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve))
    const open = () => new NodeNetwork().connect({ host: "127.0.0.1", port: server.address().port })
    const [first, second] = [await open(), await open()]
    for (const each of [first, second]) each.receive({ buffer: () => Buffer.alloc(9), received() {}, ended() {}, closed() {} })
    ${story}`
  return spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8", timeout: hangMs })
    .stdout
}

test("an error in a callback of one connection does not hold back the bytes of another", () => {
  const story = `
    process.once("uncaughtException", () => {})
    first.send([Buffer.from("ignored")], () => { throw new Error("a bug") })
    second.send([Buffer.from("sent")])`
  assert.equal(firstReceived(story), "sent")
})

test("a call of nextTick that fake timers have discarded does not stop other connections", () => {
  const story = `
    const { nextTick } = process
    process.nextTick = () => {}
    first.send([Buffer.from("ignored")])
    process.nextTick = nextTick
    second.send([Buffer.from("sent")])`
  assert.equal(firstReceived(story), "sent")
})
