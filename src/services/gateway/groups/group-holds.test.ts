import assert from "node:assert/strict"
import { commitOf, placesOf } from "../fixtures/balanced-nodes.js"
import { leaseMs, rule, workerAt } from "../fixtures/plain-worker.js"

rule("a poll holds its partition until its last record is committed", {}, async (worker) => {
  assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
  await worker.commit(3)
  const { hint, ...empty } = await worker.call("poll")
  assert.deepEqual(empty, { messages: [], state: "reading" })
  assert.match(String(hint), /t-0 .*offset 4 .*9 s/)
  const waiting = worker.offsets()
  await worker.commit(4)
  assert.deepEqual(await waiting, [4, 5, 6, 7])
  assert.deepEqual((await worker.commit(2)).offsets, { t: { 0: 4 } }, "an old commit moves nothing back")
})

rule(
  "after the lease a partition continues at its commit, and the late worker learns what to change",
  {},
  async (worker, g) => {
    await worker.poll()
    assert.deepEqual(await worker.offsets(`timeout_ms=${2 * leaseMs}`), [0, 1])
    const late = await g.refused(g.post("/consumers/g/offsets", { offsets: { t: { 0: 4 } } }), 409, "offsets.t.0")
    await worker.commit(2)
    assert.deepEqual(await worker.offsets(), [2, 3, 4, 5])
    await g.t.passTime(2 * leaseMs)
    const ended = await g.refused(g.post("/consumers/g/offsets"), 404, "consumer_id")
    for (const { json } of [late, ended]) assert.match(String(json.remedy), /max_records.*lease_ms/)
  },
)

rule("a commit of some records starts the lease again", {}, async (worker, g) => {
  for (const offset of await worker.offsets()) {
    await g.t.passTime(leaseMs / 2)
    await worker.commit(Number(offset) + 1)
  }
  assert.deepEqual(await worker.offsets(), [4, 5, 6, 7])
})

rule(
  "each worker gets other partitions, even if one poll has room for all records",
  { partitions: 6, workers: 3 },
  async (worker, g) => {
    const polls = []
    for (const _ of [1, 2, 3]) polls.push(placesOf((await worker.call("poll")).messages))
    assert.ok(polls.every((places) => places.length > 0))
    assert.equal(new Set(polls.flat()).size, polls.flat().length)
    assert.equal(((await g.get("/groups/g")).json.members as unknown[]).length, 1)
  },
)

for (const more of [{}, { name: "worker" }])
  for (const hasId of [false, true])
    rule(
      `the records of a first poll that has failed come again (${JSON.stringify({ ...more, hasId })})`,
      { workers: 0 },
      async (worker) => {
        const { consumer_id: id } = await worker.subscribe(more)
        const query = hasId ? `consumer_id=${id}` : ""
        assert.deepEqual([await worker.offsets(query), await worker.offsets(query)], [[0, 1, 2, 3], []])
        assert.equal((await worker.offsets(`${query}&timeout_ms=${2 * leaseMs}`))[0], 0)
      },
    )

rule("a worker that restarts with its name gets its held records at once", { workers: 0 }, async (worker) => {
  for (const _ of [1, 2]) {
    await worker.subscribe({ name: "worker" })
    assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
  }
})

rule("a response that cannot be written holds nothing", {}, async (worker, g) => {
  const connection = new AbortController()
  await g.get("/consumers/g/poll", connection)
  connection.abort()
  assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
})

rule("a commit without offsets is refused while polls hold", { workers: 0 }, async (worker, g) => {
  const { consumer_id } = await worker.subscribe()
  await worker.poll()
  for (const body of [undefined, { consumer_id }]) await g.refused(g.post("/consumers/g/offsets", body), 400, "offsets")
  assert.equal((await g.get("/groups/g/lag")).json.total_lag, 10)
})

rule(
  "a seek moves an empty group, and no commit of earlier records undoes it in a running one",
  { workers: 0 },
  async (worker) => {
    await worker.seek(5)
    await worker.subscribe()
    await worker.subscribe()
    assert.deepEqual([await worker.offsets(), await worker.offsets()], [[5, 6, 7, 8], []])
    await worker.seek(1)
    assert.deepEqual((await worker.commit(9)).offsets, { t: { 0: 1 } })
    assert.deepEqual(await worker.offsets(), [1, 2, 3, 4])
    await worker.seek(3)
    assert.deepEqual(await worker.offsets(), [3, 4], "a worker gives records back")
  },
)

for (const workers of [1, 2])
  rule(
    `a worker that waits in a poll gets a held partition after a seek only at its commit (${workers} subscriptions)`,
    { workers },
    async (worker, g) => {
      await worker.poll()
      const waiting = worker.offsets()
      await g.t.passTime(100)
      await worker.seek(6)
      assert.deepEqual([await waiting, await worker.offsets()], [[], []])
      await worker.commit(4)
      assert.deepEqual(await worker.offsets(), [6, 7, 8, 9])
    },
  )

rule("the commit of the only worker does not undo a seek that has ended its hold", { workers: 1 }, async (worker) => {
  await worker.seek(5)
  await worker.poll()
  await worker.seek(1)
  assert.deepEqual((await worker.commit(9)).offsets, { t: { 0: 1 } })
  assert.deepEqual(await worker.offsets(), [1, 2, 3, 4])
})

rule("a single caller reads again at once after a partial commit and a seek back", { workers: 1 }, async (worker) => {
  await worker.poll()
  await worker.commit(2)
  await worker.seek(0)
  assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
})

rule("the seek of a worker that has restarted does not wait for its earlier poll", { workers: 1 }, async (worker) => {
  await worker.poll()
  await worker.commit(2)
  await worker.subscribe()
  await worker.poll()
  await worker.seek(0)
  assert.deepEqual(await worker.offsets(), [0, 1])
  await worker.commit(2)
  assert.deepEqual(await worker.offsets(), [2, 3, 4, 5])
})

rule("the commit of a hold that a seek has ended does not pass the poll after the seek", {}, async (worker) => {
  await worker.seek(3)
  assert.deepEqual([await worker.offsets(), await worker.offsets()], [[3, 4, 5, 6], []])
  await worker.seek(1)
  assert.deepEqual(await worker.offsets(), [1, 2])
  for (const offset of [4, 7]) assert.deepEqual((await worker.commit(offset)).offsets, { t: { 0: 1 } })
})

rule("a seek lasts when workers with holds have stopped", {}, async (worker, g) => {
  await worker.seek(7)
  await g.t.passTime(2 * leaseMs)
  await worker.subscribe()
  assert.deepEqual(await worker.offsets(), [7, 8, 9])
})

rule("a held partition goes to another member only after its commit", { partitions: 2 }, async (worker) => {
  const held = [...(await worker.poll()), ...(await worker.poll())]
  const own = `consumer_id=${(await worker.subscribe()).consumer_id}&timeout_ms=7000`
  assert.deepEqual(await worker.offsets(own), [])
  await worker.call("offsets", commitOf(held))
  assert.deepEqual(
    [await worker.offsets(own), await worker.offsets()],
    [
      [4, 5, 6, 7],
      [4, 5, 6, 7],
    ],
  )
})

rule("separate gateways skip no record, and say what to send", { workers: 1 }, async (worker, g) => {
  const other = g.another().g
  const unknown = await g.refused(other.get("/consumers/g/poll"), 404, "consumer_id")
  await workerAt(other).subscribe()
  assert.deepEqual([await worker.offsets(), await worker.offsets()], [[0, 1, 2, 3], []])
  const foreign = await g.refused(other.post("/consumers/g/offsets", { offsets: { t: { 0: 4 } } }), 409, "offsets.t.0")
  for (const { json } of [unknown, foreign]) assert.match(String(json.remedy), /send the position/)
  await other.gateway.close()
})

rule(
  "a gateway that continues a member gives up no partition whose records are in work",
  { partitions: 2, workers: 0 },
  async (worker, g) => {
    const other = g.another().g
    const first = await worker.subscribe({ lease_ms: 60_000 })
    const { messages, position } = await worker.call(`poll?position=${first.position}`)
    const second = `position=${(await worker.subscribe()).position}&timeout_ms=7000`
    assert.deepEqual(await worker.offsets(second), [])
    await workerAt(other).call(String(first.consumer_id))
    assert.deepEqual(await worker.offsets(second), [])
    assert.deepEqual(await workerAt(other).call("offsets", { position }), commitOf(messages))
    await other.gateway.close()
  },
)

rule("the uncommitted records of a deleted worker go to its successor", { workers: 0 }, async (worker, g) => {
  const { consumer_id: id } = await worker.subscribe()
  await worker.poll()
  await worker.subscribe()
  await g.ask("DELETE", `/consumers/g/${id}`)
  assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
})

rule("the commit of a worker without holds does not undo a seek", { workers: 0 }, async (worker) => {
  await worker.subscribe({ hold: false })
  await worker.poll()
  await worker.seek(1)
  assert.deepEqual((await worker.commit(4)).offsets, { t: { 0: 1 } })
  await worker.poll()
  assert.deepEqual((await worker.commit(4)).offsets, { t: { 0: 4 } })
})

rule("the seek of a worker with an id does not wait for its own hold", { workers: 0 }, async (worker) => {
  const { consumer_id } = await worker.subscribe()
  await worker.poll(`consumer_id=${consumer_id}`)
  await worker.call("seek", { topic: "t", partition: 0, offset: 8, consumer_id })
  assert.deepEqual(await worker.offsets(`consumer_id=${consumer_id}`), [8, 9])
})

for (const hold of [true, false])
  rule(
    `a group with "hold": ${hold} refuses the other kind until its lease ends`,
    { workers: 0 },
    async (worker, g) => {
      await worker.subscribe({ hold })
      assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
      await g.refused(g.post("/consumers/g/subscribe", { topics: ["t"], hold: !hold }), 409, "consumer_id")
      assert.deepEqual(await worker.offsets(), hold ? [] : [4, 5, 6, 7])
      await g.t.passTime(2 * leaseMs)
      await worker.subscribe({ hold: !hold })
      assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
    },
  )

rule("a worker that gathers but gets holds is told what to send, and gets more after the lease", {}, async (worker) => {
  await worker.call("poll?max_records=2")
  assert.match(String((await worker.call("poll")).hint), /"hold": false/)
  assert.deepEqual(await worker.offsets(`timeout_ms=${2 * leaseMs}`), [0, 1, 2, 3])
})

for (const workers of [1, 2])
  rule(
    `a late commit counts, and the next polls fit into the lease (${workers} subscriptions)`,
    { workers },
    async (worker, g) => {
      await worker.poll()
      await g.t.passTime(1.5 * leaseMs)
      await worker.commit(4)
      await worker.subscribe()
      assert.deepEqual(await worker.offsets(), [4])
      await worker.commit(5)
      assert.deepEqual(await worker.offsets(), [5, 6, 7, 8])
    },
  )

rule(
  "a record that is given back comes again after a second, and holds up only its partition",
  { partitions: 2 },
  async (worker) => {
    const { partition } = (await worker.poll())[0]!
    await worker.call("offsets", { offsets: { t: { [Number(partition)]: 0 } }, release: true })
    assert.notEqual((await worker.poll())[0]!.partition, partition)
    assert.deepEqual([await worker.offsets("timeout_ms=500"), await worker.offsets()], [[], [0, 1, 2, 3]])
  },
)

rule("a wrong offset does not stop the other partitions of a commit", { partitions: 2 }, async (worker) => {
  const own = Number((await worker.poll())[0]!.partition)
  const { offsets } = await worker.call("offsets", { offsets: { t: { [own]: 4, [1 - own]: 9 } } })
  assert.deepEqual(offsets, { t: { [own]: 4, [1 - own]: 0 } })
})

for (const leases of [0, 2])
  rule(
    `a look at the last record skips nothing for the next worker, ${leases} leases later`,
    { workers: 0 },
    async (worker, g) => {
      await worker.subscribe({ hold: false })
      await worker.seek(9)
      assert.deepEqual(await worker.offsets(), [9])
      await g.t.passTime(leases * leaseMs)
      await worker.subscribe({ hold: leases > 0 })
      assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
    },
  )

rule("other topics are refused until the workers have ended", { workers: 1 }, async (worker, g) => {
  await g.t.createTopic("u")
  await worker.poll()
  await g.refused(g.post("/consumers/g/subscribe", { topics: ["u"] }), 409, "consumer_id")
  await worker.commit(4)
  assert.deepEqual(await worker.offsets(), [4, 5, 6, 7])
  await g.t.passTime(2 * leaseMs)
  await worker.subscribe({ topics: ["u"] })
})

rule("of two services that subscribe before the first poll, only the first gets records", {}, async (worker, g) => {
  await g.t.createTopic("u")
  await worker.subscribe({ topics: ["u"] })
  await g.refused(g.get("/consumers/g/poll"), 404, "consumer_id")
  await g.refused(g.post("/consumers/g/subscribe", { topics: ["u"] }), 409, "consumer_id")
  for (const _ of [1, 2]) {
    await worker.subscribe()
    await g.t.passTime(0.6 * leaseMs)
  }
  assert.deepEqual(await worker.offsets(), [0, 1, 2, 3])
})

rule("a slow worker must subscribe again if other topics have taken over meanwhile", {}, async (worker, g) => {
  await g.t.createTopic("u")
  const messages = await worker.poll()
  await g.t.passTime(2 * leaseMs)
  await worker.subscribe({ topics: ["u"] })
  await g.refused(g.post("/consumers/g/offsets", commitOf(messages)), 404, "consumer_id")
})

rule("a subscription without isolation joins the one that its group has", { workers: 0 }, async (worker, g) => {
  await worker.subscribe({ isolation: "read_uncommitted" })
  await worker.subscribe()
  await worker.call("offsets", commitOf(await worker.poll()))
  await worker.subscribe()
  assert.deepEqual(await worker.offsets(), [4, 5, 6, 7])
  await g.refused(g.post("/consumers/g/subscribe", { topics: ["t"], isolation: "read_committed" }), 409, "consumer_id")
})
