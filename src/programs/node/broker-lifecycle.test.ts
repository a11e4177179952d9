import assert from "node:assert/strict"
import { test } from "node:test"
import { brokerHeartbeat } from "../../core/protocol/messages/broker-heartbeat.js"
import { brokerRegistration } from "../../core/protocol/messages/broker-registration.js"
import { World } from "../../core/sim/world.js"
import { BrokerLifecycle, type BrokerLifecycleOptions } from "./broker-lifecycle.js"

test("metadata is current only while a controller with a majority has recently confirmed it", async () => {
  const world = new World(1)
  await world.run(async () => {
    const answer = { metadataOffset: 5, mayBeReplaced: false }
    let applied = 5
    const request = async (api: unknown) =>
      api === brokerHeartbeat
        ? brokerHeartbeat.response.create(answer)
        : brokerRegistration.response.create({ brokerEpoch: 5 })
    const lifecycle = new BrokerLifecycle({
      env: world.addNode("broker").env,
      channel: { request } as BrokerLifecycleOptions["channel"],
      faults: { report: () => ({ commitWaits: [] }), onCommitted() {} } as unknown as BrokerLifecycleOptions["faults"],
      heartbeatIntervalMs: 500,
      sessionTimeoutMs: 2000,
      registrationTimeoutMs: 2000,
      majoritySilenceMs: () => 0,
      skippedMs: () => 0,
      metadataOffset: () => applied,
      offlineDirectories: () => [],
      cordonedDirectories: () => null,
      onRegistered: async () => {},
      onClockAhead() {},
      onSlowBrokers() {},
      onAnswered() {},
      onDisowned: assert.fail,
    })
    const doubtAfter = async (ms: number): Promise<string> => {
      await world.sleep(ms)
      return lifecycle.metadataDoubt ?? "none"
    }
    assert.match(await doubtAfter(0), /not registered/)
    await lifecycle.register(brokerRegistration.request.create({}))
    assert.equal(await doubtAfter(100), "none")
    answer.metadataOffset = 9
    assert.match(await doubtAfter(500), /not applied/)
    applied = 9
    answer.mayBeReplaced = true
    assert.equal(await doubtAfter(1000), "none")
    assert.match(await doubtAfter(1000), /no contact with a majority/)
    lifecycle.stop()
  })
})
