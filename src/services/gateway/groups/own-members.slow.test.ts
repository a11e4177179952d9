import assert from "node:assert/strict"
import { commitOf, placesOf } from "../fixtures/balanced-nodes.js"
import { leaseMs, rule, type workerAt } from "../fixtures/plain-worker.js"

rule(
  "a subscription that is described beside a worker with an id can still poll plainly, and gets each record once",
  { partitions: 2, workers: 0 },
  async (worker, g) => {
    const byId = `consumer_id=${(await worker.subscribe()).consumer_id}`
    const seen = [...(await worker.poll())]
    await worker.call("offsets", commitOf(seen))
    const second = String((await worker.subscribe()).consumer_id)
    const members = async () => ((await g.get("/groups/g")).json.members as unknown[]).length
    const take = async (query?: string) => {
      const records = await worker.poll(query)
      if (records.length > 0) await worker.call("offsets", commitOf(records))
      seen.push(...records)
    }
    await worker.call(second)
    assert.equal(await members(), 1, "no poll has had an id")
    seen.push(...(await worker.poll(`${byId}&timeout_ms=0`)))
    await worker.call(second)
    assert.equal(await members(), 2)
    await worker.call("offsets", commitOf(seen))
    for (let round = 0; round < 6; round++) {
      await take()
      await take(byId)
      await worker.call(second)
      assert.equal(await members(), 1, "its worker polls plainly")
    }
    assert.equal(new Set(placesOf(seen)).size, 20)
    assert.equal(seen.length, 20)
  },
)

/** The first worker polls plainly and then with its id. The second one has only subscribed. */
async function besideWorkerWithId(worker: ReturnType<typeof workerAt>, options = {}): Promise<[string, string]> {
  const first = String((await worker.subscribe(options)).consumer_id)
  await worker.poll()
  const second = String((await worker.subscribe(options)).consumer_id)
  await worker.poll(`consumer_id=${first}`)
  return [first, second]
}

for (const step of ["is described", "polls"])
  rule(
    `with latest, no record since the start of the group is skipped when a further subscription ${step} with its id`,
    { partitions: 2, workers: 0 },
    async (worker, g) => {
      const ids = await besideWorkerWithId(worker, { from: "latest" })
      await g.post("/topics/t/messages/batch", { messages: [0, 1].map((partition) => ({ partition, value: "" })) })
      if (step === "is described") await worker.call(ids[1])
      const seen = [...(await worker.poll(`consumer_id=${ids[1]}`))]
      await g.t.passTime(leaseMs * 0.7)
      for (const id of [...ids, ...ids]) seen.push(...(await worker.poll(`consumer_id=${id}`)))
      assert.deepEqual(new Set(placesOf(seen)), new Set(["0/10", "1/10"]))
    },
  )

for (const name of [undefined, "second"])
  for (const method of ["GET", "DELETE"])
    rule(
      `a ${method} with an id succeeds while its ${name ? "named " : ""}subscription gets its own member`,
      { partitions: 2, workers: 0 },
      async (worker, g) => {
        const first = String((await worker.subscribe()).consumer_id)
        await worker.poll()
        for (const isDescribedFirst of [true, false]) {
          const id = String((await worker.subscribe({ name })).consumer_id)
          await worker.poll(`consumer_id=${first}`)
          const path = `/consumers/g/${id}`
          const described = isDescribedFirst ? g.get(path) : undefined
          const asked = g.ask(method, method === "GET" ? `/consumers/g/poll?consumer_id=${id}` : path)
          await (described ?? g.get(path))
          assert.equal((await asked).status, method === "GET" ? 200 : 204)
          if (method === "GET") await g.ask("DELETE", path)
          assert.equal((await g.get(path)).status, 404)
          assert.equal(((await g.get("/groups/g")).json.members as unknown[]).length, 1)
        }
      },
    )

rule(
  "a worker with an id and without holds gives its records back, also if one of their partitions has moved",
  { partitions: 2, workers: 0 },
  async (worker, g) => {
    const id = String((await worker.subscribe({ hold: false })).consumer_id)
    for (let count = 0; count < 20;) count += (await worker.poll(`consumer_id=${id}`)).length
    const second = String((await worker.subscribe()).consumer_id)
    while (((await worker.call(second)).assignment as unknown[]).length === 0) {
      await g.t.passTime(500)
      await worker.poll(`consumer_id=${id}&timeout_ms=0`)
    }
    const { offsets } = await worker.call("offsets", { consumer_id: id, offsets: { t: { 0: 3, 1: 3 } }, release: true })
    assert.deepEqual(Object.values((offsets as { t: object }).t), [3])
    assert.deepEqual(await worker.offsets(`consumer_id=${id}`), [3, 4, 5, 6])
  },
)
