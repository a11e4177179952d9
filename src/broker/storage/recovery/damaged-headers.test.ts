import assert from "node:assert/strict"
import { test } from "node:test"
import { inLogWorld, records } from "../fixtures/log-world.js"

const bytesAt = { "base offset, by far": 4, "base offset, by one": 7, length: 9, magic: 16, "last offset": 24 }
const numbered = (baseSequence: number) => ({ producerId: 7, producerEpoch: 0, baseSequence })

for (const [field, byte] of Object.entries(bytesAt))
  test(`the only replica recognises a retry after a kill, behind a batch with a changed ${field}`, () =>
    inLogWorld(
      async (t) => {
        for (let sequence = 0; sequence < 20; sequence++) t.append(1, numbered(sequence))
        await t.log.flush()
        await t.manager.checkpoint()
        t.disk.flipBit(`${t.path}/${"0".repeat(20)}.log`, 4 * records(1).length + byte, 0)
        await t.crash("kill")
        const retry = t.append(1, numbered(19))
        assert.deepEqual(retry.ok ? [retry.duplicate, retry.baseOffset] : retry.message, [true, 19])
        await t.log.damage.checkRange(0, 20)
        assert.equal(t.log.damage.list()[0]?.damage.offset, 4)
      },
      { config: { segmentBytes: 100_000 } },
    ))
