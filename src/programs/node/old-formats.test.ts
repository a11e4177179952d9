import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { Errors } from "../../core/protocol/errors.js"
import { oldEntries } from "../../core/protocol/testdata/old-formats.js"
import { batchOf, inBrokerWorld } from "./fixtures/broker-world.js"

const logPath = "/data/t-0/00000000000000000000.log"

for (const { name, magic, bytes, records } of oldEntries)
  test(`a log of Kafka with records of ${name} can be opened, read, searched and extended`, () =>
    inBrokerWorld(async (t) => {
      await t.createTopic()
      const newer = Array.from({ length: 100 }, (_, index) => `v${index}`)
      await t.produce(batchOf(newer))
      await t.broker.stop()
      const { disk } = t.node.env
      const file = await disk.open(logPath)
      await file.write([bytes], t.disk.peek(logPath)!.length)
      await file.sync()
      await file.close()
      const all = [...newer, ...records.map(([, , , value]) => value ?? "")]
      await t.start()
      assert.deepEqual(await t.readAll(), all)
      assert.equal((await t.produce("last")).baseOffset, 105)
      for (const how of ["kill", "power"] as const) {
        await t.crash(how)
        assert.deepEqual(await t.readAll(), [...all, "last"])
      }
      const inside = await t.fetch(102)
      assert.equal(inside.offsets.at(-1), 105)
      assert.ok(inside.offsets[0]! <= 102)
      if (magic === 1) {
        const found = await t.offsetAt(records[2]![1])
        assert.equal(found.offset, records.find(([, timestamp]) => timestamp === records[2]![1])![0])
      }
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const consumer = client.consumer({ partitions: [{ topic: "t", partition: 0 }], from: "earliest" })
      consumer.seek("t", 0, 101n)
      const read: unknown[] = []
      while (read.length < 5)
        for (const { offset, timestamp, key, value } of await consumer.poll())
          read.push([Number(offset), timestamp, key?.toString() ?? null, value?.toString() ?? null])
      assert.deepEqual(read, [...records.slice(1), [105, 1000, null, "last"]])
      // As with Kafka 4, new ones are refused.
      assert.equal((await t.produce(bytes)).errorCode, Errors.INVALID_RECORD)
    }))
