import assert from "node:assert/strict"
import { test } from "node:test"
import { mirrorName, topic } from "./fixtures/mirror-site.js"
import { type Site, stop, withSites } from "./fixtures/mirror-stories.js"

async function failOver(a: Site, b: Site): Promise<void> {
  await a.createTopic(1)
  await a.send(["1", "2", "3"])
  await b.follow(a)
  await stop(b)
}

/** The offsets in the files that the matching notes name. */
async function savedOffsets(site: Site, title: RegExp): Promise<number[]> {
  const { failBackNotes = [] } = await site.admin.mirrors.describe(mirrorName)
  const notes = String(failBackNotes.filter((note) => title.test(note)))
  return [...(await site.savedValues())].flatMap(([path, text]) =>
    notes.includes(path) ? JSON.parse(text).offsets.map(({ offset }: { offset: number }) => offset) : [],
  )
}

test("a fail-back saves the offset of a queue that follows the start of the log, before that start moves", () =>
  withSites(
    async (a, b) => {
      await failOver(a, b)
      const queue = a.client.queue({ group: "q", topics: [topic], from: "earliest" })
      await queue.receive({ max: 1, wait: 10_000 })
      await queue.close()
      // No worker fetches from the new partition, so the queue stores no offset for it.
      for (const site of [a, b]) {
        await site.admin.createPartitions([{ name: topic, count: 2 }])
        await site.client.producer().sendAll(["1", "2", "3"].map((value) => ({ topic, partition: 1, value })))
      }
      await a.admin.deleteRecords([{ topic, partition: 1, before: 2n }])
      const offsetOfQueue = async () => (await a.admin.listShareGroupOffsets("q"))[1]?.offset
      assert.equal(await offsetOfQueue(), 2n)
      await a.follow(b, { failBack: true })
      await a.admin.mirrors.promote(mirrorName)
      assert.equal(await offsetOfQueue(), 0n)
      assert.deepEqual(await savedOffsets(a, /before the fail-back/), [0, 2])
    },
    { settings: { "share.coordinator.state.topic.num.partitions": "1" } },
  ))

test("a fail-back saves the offset that a member replaces meanwhile, and also the member's offset that it corrects", () =>
  withSites(async (a, b) => {
    await failOver(a, b)
    await b.commit("g", 2)
    await a.send(["a1", "a2"])
    await a.commit("g", 5)
    const consumer = a.client.consumer({ group: "g", topics: [topic], autoCommit: false, from: "latest" })
    await consumer.poll({ timeout: 10_000 })
    await a.follow(b, { failBack: true })
    await consumer.commit([{ topic, partition: 0, offset: 1n }])
    await consumer.close()
    await a.admin.mirrors.promote(mirrorName)
    assert.equal(await a.offsetOf("g"), 2)
    assert.deepEqual(await savedOffsets(a, /are corrected/), [1])
    assert.deepEqual(await savedOffsets(a, /before the fail-back/), [5])
  }))
