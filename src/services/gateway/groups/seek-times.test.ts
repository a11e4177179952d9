import assert from "node:assert/strict"
import { test } from "node:test"
import { Lookup, latestTimestamp } from "../../../client/cluster/lookup.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"

const options = { settings: { "offsets.topic.num.partitions": "1" } }
const store = (g: GatewayWorld) => g.post("/topics/t/messages", { valueText: "v" })
const seek = (g: GatewayWorld, to: object) => g.post("/consumers/g/seek", { topic: "t", partition: 0, ...to })
const nowMsOf = (g: GatewayWorld): number => Math.floor(g.t.clients.env.clock.wallMs())

test("a seek refuses a time as its offset and microseconds as its timestamp, and takes another late time as the end", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    await store(g)
    await g.refused(seek(g, { offset: nowMsOf(g) }), 400, "offset")
    await g.refused(seek(g, { timestamp: nowMsOf(g) * 1000 }), 400, "timestamp")
    assert.equal((await seek(g, { timestamp: 9e13 })).json.offset, 1)
  }, options))

test("the offset of a time is not after a newer record that arrives during the search", (context) =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    await store(g)
    await g.t.passTime(1000)
    const timestamp = nowMsOf(g) - 500
    const { offsetAt } = Lookup.prototype
    // Two records arrive before each answer about the end.
    context.mock.method(
      Lookup.prototype,
      "offsetAt",
      async function (this: Lookup, ...asked: Parameters<Lookup["offsetAt"]>) {
        if (asked[2] === latestTimestamp) {
          await g.t.passTime(100)
          await Promise.all([store(g), store(g)])
        }
        return offsetAt.apply(this, asked)
      },
    )
    const lookup = new Lookup(g.t.clients.env, [{ host: g.t.node.address, port: 9092 }], 5000)
    assert.equal(await lookup.offsetAt("t", 0, timestamp), 1)
    lookup.close()
  }, options))
