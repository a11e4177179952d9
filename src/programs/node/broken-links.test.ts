import assert from "node:assert/strict"
import { test } from "node:test"
import type { MetadataImage } from "../../broker/metadata/image.js"
import { BrokerPeers } from "../../core/net/broker-peers.js"
import { PeerError, type PeerErrorCode } from "../../core/net/peer.js"
import { simulate } from "../../core/sim/world.js"
import { BrokenLinks } from "./broken-links.js"

/** Whether broker 2 is reported after all questions have failed in this way for 20 s. */
async function isBroken(code: PeerErrorCode, isAccepted: boolean): Promise<boolean> {
  const unreachable = new Set<number>()
  let result = false
  await simulate(1, async (world) => {
    const { env } = world.addNode("node-1")
    const address = { host: "node-2", port: 9092 }
    const request = () => world.sleep(2000).then(() => Promise.reject(new PeerError(code, code)))
    const links = new BrokenLinks({
      env,
      peers: new BrokerPeers({
        endpointOf: () => address,
        connect: () => ({ address, isAccepted, request, close() {} }),
      }),
      image: () => ({ brokers: new Map([[2, { fenced: false }]]) }) as unknown as MetadataImage,
      silentLeaders: () => [2],
      unreachable,
      onBroken: assert.ifError,
    })
    for (let turn = 0; turn < 100; turn++) {
      links.check()
      await world.sleep(200)
      result ||= unreachable.has(2)
    }
    links.stop()
  })
  return result
}

test("a broker that accepts connections and responds late is no broken link", async () => {
  assert.equal(await isBroken("timed out", true), false)
})

test("a link is broken if connections are not accepted, or are closed or denied", async () => {
  assert.equal(await isBroken("timed out", false), true)
  assert.equal(await isBroken("refused", false), true)
  assert.equal(await isBroken("closed", true), true)
  assert.equal(await isBroken("denied", true), true)
})
