import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { Lookup } from "../../client/cluster/lookup.js"
import { expiringIds, idExpiredMs } from "../../client/fixtures/expiring-ids.js"
import { parseBootstrap } from "../../client/options/options.js"
import { brokerPort, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { records } from "./records.js"
import { FencedError, RegistryWriter } from "./writer.js"

for (const days of [2, 8, 40])
  test(`the next writer fences one that has begun a change after ${days} idle days`, () =>
    inBrokerWorld(
      async (t) => {
        const { clock } = t.clients.env
        let skippedMs = 0
        const monotonicMs = (): number => clock.monotonicMs() + skippedMs
        const env = { ...t.clients.env, clock: { wallMs: () => clock.wallMs(), monotonicMs } }
        const bootstrap = `${t.node.address}:${brokerPort}`
        const lookup = new Lookup(t.clients.env, parseBootstrap(bootstrap), 10_000, undefined, "registry")
        const admin = new ClientCore(t.clients.env, { bootstrap }).admin()
        const first = new RegistryWriter(env, lookup, admin, "_schemas")
        const end = await first.takeOver(false)
        const { topicId } = await lookup.find("_schemas")
        assert.ok(first.endsAt(topicId, end))
        skippedMs = days * 86_400_000
        await t.passTime(idExpiredMs)
        if (!first.endsAt(topicId, end)) await first.takeOver(true)
        await new RegistryWriter(env, lookup, admin, "_schemas").takeOver(true)
        await assert.rejects(first.append([records.nothing()]), FencedError)
      },
      { settings: { ...expiringIds, "transaction.state.log.num.partitions": "1" } },
    ))
