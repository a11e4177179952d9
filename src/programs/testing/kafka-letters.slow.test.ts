import assert from "node:assert/strict"
import { findLetters } from "../../client/queue/find-letters.js"
import { sleep } from "../../client/queue/fixtures/scenarios.js"
import { kafkaLetterReasons, kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import { type QueueSite, queueStory } from "../node/fixtures/queue-site.js"

const dlq = "dlq.q"
const topics = { [dlq]: { partitions: 1, configs: { [kafkaLetterSettings.isEnabled]: "true" } } }
const jobOf = (value: string) => ({ key: `key-${value}`, value, headers: [{ key: "trace", value }] })

/** A redrive of Kafka's letters needs a running member. This one takes no job. */
function lettersOf(site: QueueSite) {
  const letters = site.client.deadLetters({ group: "q", deadLetterTopic: dlq })
  const withMember = async <T>(work: () => Promise<T>): Promise<T> => {
    await using queue = site.queue()
    await queue.ready()
    return await work()
  }
  return {
    peek: () => letters.peek(),
    count: () => letters.count(),
    preview: (options: object) => withMember(() => letters.preview(options)),
    redrive: () => withMember(() => letters.redrive()),
  }
}

/** Rejects so many deliveries, except those with the value "good". Returns what the others had. */
async function rejectJobs(site: QueueSite, count: number, copies = false): Promise<string[]> {
  await site.configure({ [kafkaLetterSettings.topic]: dlq, [kafkaLetterSettings.copiesRecord]: String(copies) })
  await using queue = site.queue()
  const seen: string[] = []
  while (seen.length < count) {
    const deliveries = await queue.receive({ max: 1000 })
    await Promise.all(deliveries.map((each) => (String(each.record.value) === "good" ? each.accept() : each.reject())))
    for (const { topic, offset, key, value, headers } of deliveries.map(({ record }) => record))
      if (String(value) !== "good")
        seen.push(`${topic}@${offset} ${key} ${value} ${headers.find((each) => each.key === "trace")?.value}`)
  }
  await sleep(1000)
  return seen
}

for (const copies of [false, true])
  queueStory(
    `a redrive sends whole jobs ${copies ? "with" : "without"} copies, also twice`,
    { topics },
    async (site) => {
      await site.send(jobOf("a"), "good", jobOf("b"), { value: null, headers: [{ key: "trace", value: "bare" }] })
      const jobs = await rejectJobs(site, 3, copies)
      const [first] = await lettersOf(site).peek()
      assert.deepEqual([first!.isUnreadable, first!.message], [!copies, kafkaLetterReasons.rejected])
      for (const _ of [1, 2]) {
        assert.deepEqual(await lettersOf(site).preview({}), { sent: 3, unreadable: 0 })
        assert.deepEqual(await lettersOf(site).redrive(), { sent: 3, unreadable: 0 })
        assert.deepEqual(await rejectJobs(site, 3, copies), jobs)
      }
    },
  )

queueStory("a redrive finds distant jobs, and more content than it keeps at once", { topics }, async (site) => {
  const large = "x".repeat(900_000)
  for (let index = 0; index < 20; index++) await site.send(jobOf(String(index)), large, ...Array(50).fill("good"))
  const jobs = await rejectJobs(site, 40)
  assert.deepEqual(await lettersOf(site).redrive(), { sent: 40, unreadable: 0 })
  assert.ok((await rejectJobs(site, 40)).join() === jobs.join())
})

for (const copies of [false, true])
  queueStory(
    `a letter ${copies ? "with" : "without"} a copy takes nothing from a new topic`,
    { topics },
    async (site) => {
      await site.send(jobOf("old"))
      await rejectJobs(site, 1, copies)
      await site.admin.deleteTopics(["q"])
      await sleep(1000)
      await site.create()
      await site.send("good")
      const expected = { sent: Number(copies), unreadable: Number(!copies) }
      assert.deepEqual([await lettersOf(site).preview({}), await lettersOf(site).redrive()], [expected, expected])
      if (copies) assert.deepEqual(await rejectJobs(site, 1), ["q@0 key-old old undefined"])
    },
  )

queueStory("the offset in a letter that a producer has copied is not trusted", { topics }, async (site) => {
  await site.send("a")
  await rejectJobs(site, 1)
  const { headers } = (await lettersOf(site).peek())[0]!.record
  await site.send("good")
  const shifted = headers.map((each) => (each.key.endsWith(".offset") ? { ...each, value: "1" } : each))
  await site.client.producer().send({ topic: dlq, value: null, headers: shifted })
  assert.deepEqual(await lettersOf(site).redrive(), { sent: 1, unreadable: 1 })
})

queueStory("commands and the console find the topic by the setting of the group", { topics }, async (site) => {
  await site.send("a")
  await rejectJobs(site, 1)
  assert.equal((await findLetters(site, "q", undefined)).letters.topic, dlq)
  assert.equal((await site.admin.describeJobs("q"))[0]!.dead, 1)
  await site.define()
  const { letters, otherTopic } = await findLetters(site, "q", undefined)
  assert.deepEqual([letters.topic, otherTopic], ["q.dead-letters", dlq])
})

queueStory("a failed job of run has both kinds of letters, and returns once", { topics }, async (site) => {
  await site.configure({ [kafkaLetterSettings.topic]: dlq })
  await site.fail([jobOf("a")])
  await sleep(1000)
  assert.deepEqual([await site.deadLetters.count(), await lettersOf(site).count()], [1, 1])
  assert.deepEqual([(await site.deadLetters.redrive()).sent, (await lettersOf(site).redrive()).sent], [1, 0])
})
