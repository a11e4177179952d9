import assert from "node:assert/strict"
import { test } from "node:test"
import { until } from "../../../../verify/harness/until.js"
import type { Connection, Receiver } from "../env.js"
import { NodeNetwork } from "./network.js"

const skip = process.platform !== "linux" && "only Linux has the tables"

test("bytes that wait in the kernel count as undelivered until the peer takes them", { skip }, async () => {
  const network = new NodeNetwork(undefined, { log() {} })
  const memory = Buffer.alloc(65_536)
  const receiver: Receiver = { buffer: () => memory, received() {}, ended() {}, closed() {} }
  const accepted: Connection[] = []
  const listener = await network.listen({ host: "127.0.0.1", port: 0 }, (each) => accepted.push(each))
  const sender = await network.connect(listener)
  try {
    sender.receive(receiver)
    await until("the kernel holds bytes", () => {
      if (sender.queuedBytes === 0 && sender.undeliveredBytes!() > 0) return true
      assert.equal(sender.queuedBytes, 0, "the send buffer is full")
      sender.send([memory])
      return false
    })
    accepted[0]!.receive(receiver)
    await until("all is delivered", () => sender.undeliveredBytes!() === 0)
  } finally {
    for (const each of [sender, ...accepted]) each.destroy()
    await listener.close()
  }
})
