import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, everyNth, isLong } from "../../../../verify/harness/series.js"
import {
  type BalancedNodes,
  commitOf,
  partitionCount,
  placesOf,
  withBalancedNodes,
} from "../fixtures/balanced-nodes.js"

const subscribe = (nodes: BalancedNodes, more = {}) => nodes.call("/consumers/g/subscribe", { topics: ["t"], ...more })

async function pollAll(nodes: BalancedNodes, query = ""): Promise<string[]> {
  const places: string[] = []
  for (;;) {
    const { messages } = await nodes.call(`/consumers/g/poll?timeout_ms=3000&${query}`)
    if (messages.length === 0) return places
    places.push(...placesOf(messages))
    await nodes.call(`/consumers/g/offsets?${query}`, commitOf(messages))
  }
}

for (const how of everyNth(2, ["kill", "stop"] as const)) {
  test(`subscriptions and holds survive a ${how} of the group's node`, () =>
    withBalancedNodes(async (nodes) => {
      await nodes.store(4)
      await Promise.all([subscribe(nodes), subscribe(nodes)])
      const { messages } = await nodes.call("/consumers/g/poll?timeout_ms=3000&max_records=2")
      await nodes.end(await nodes.coordinator(), how)
      assert.equal((await pollAll(nodes)).length, 4 * (partitionCount - 1))
      await nodes.call("/consumers/g/offsets", commitOf(messages))
      assert.equal((await pollAll(nodes)).length, 2)
    }))

  for (const namesId of everyNth(2, [false, true]))
    test(`a single worker ${namesId ? "with" : "without"} its id commits and continues after a ${how} of the group's node`, () =>
      withBalancedNodes(async (nodes) => {
        await nodes.store(1)
        await nodes.t.passTime(10)
        const { consumer_id: id } = await subscribe(nodes, { from: "latest" })
        const query = namesId ? `consumer_id=${id}` : ""
        assert.deepEqual(await pollAll(nodes, query), [])
        await nodes.store(4)
        const { messages } = await nodes.call(`/consumers/g/poll?timeout_ms=3000&max_records=2&${query}`)
        await nodes.end(await nodes.coordinator(), how)
        await nodes.call(`/consumers/g/offsets?${query}`, commitOf(messages))
        assert.equal((await pollAll(nodes, query)).length, 4 * partitionCount - 2)
      }))
}

if (isLong)
  test("a long lease and an uncommitted seek survive a move of the group", () =>
    withBalancedNodes(async (nodes) => {
      await nodes.store(2)
      const query = `consumer_id=${(await subscribe(nodes, { lease_ms: 100_000, hold: false })).consumer_id}`
      await pollAll(nodes, query)
      await nodes.call(`/consumers/g/seek?${query}`, { topic: "t", partition: 0, offset: 1 })
      await nodes.end(await nodes.coordinator(), "stop")
      await nodes.t.passTime(60_000)
      assert.deepEqual(await pollAll(nodes, query), ["0/1"])
    }))

test("a seek still waits for the hold of one of several workers after a move of the group", () =>
  withBalancedNodes(async (nodes) => {
    await subscribe(nodes)
    await Promise.all([pollAll(nodes), pollAll(nodes)])
    await nodes.store(4)
    const { messages } = await nodes.call("/consumers/g/poll?timeout_ms=3000&max_records=2")
    await nodes.end(await nodes.coordinator(), "stop")
    await nodes.call("/consumers/g/seek", { topic: "t", partition: messages[0]!.partition, offset: 3 })
    assert.equal((await pollAll(nodes)).length, 4 * (partitionCount - 1))
    await nodes.call("/consumers/g/offsets", commitOf(messages))
    assert.equal((await pollAll(nodes)).length, 1)
  }))

test("only one node reads for a consumer with positions", () =>
  withBalancedNodes(async (nodes) => {
    await nodes.store(1)
    let { position } = await subscribe(nodes)
    for (const _ of nodes.running) ({ position } = await nodes.call(`/consumers/g/poll?position=${position}`))
    const counts = [...nodes.running.values()].map(({ g }) =>
      g.gateway.usage().gauges.get("ottla_http_group_consumers"),
    )
    assert.deepEqual(counts.sort(), [0, 0, 1])
  }))

test("the records of a response that any node could not write come again", () =>
  withBalancedNodes(async (nodes) => {
    await nodes.store(2)
    await subscribe(nodes)
    for (const _ of nodes.running) {
      const connection = new AbortController()
      assert.equal(
        (await nodes.ask("GET", "/consumers/g/poll?timeout_ms=3000&max_records=1", undefined, connection)).json.messages
          .length,
        1,
      )
      connection.abort()
      await nodes.t.passTime(50)
    }
    assert.equal(new Set(await pollAll(nodes)).size, 2 * partitionCount)
  }))

if (isLong)
  test("without holds, a response that a hanging node has not passed on comes again", () =>
    withBalancedNodes(async (nodes) => {
      await subscribe(nodes, { hold: false })
      const home = await nodes.coordinator()
      const entry = (home % 3) + 1
      void nodes.running.get(entry)!.g.get("/consumers/g/poll?timeout_ms=30000")
      await nodes.t.passTime(1000)
      nodes.t.of(entry).machine.pause(60_000)
      nodes.running.delete(entry)
      await nodes.store(1)
      await nodes.t.passTime(1000)
      assert.equal(new Set(await pollAll(nodes)).size, partitionCount)
    }))

if (isLong)
  test("a subscription without holds stays so after the loss of the group's node", () =>
    withBalancedNodes(async (nodes) => {
      await nodes.call("/topics/t/messages/batch", { messages: new Array(9).fill({ partition: 0, value: "" }) })
      await subscribe(nodes, { hold: false })
      const poll = async () => placesOf((await nodes.call("/consumers/g/poll?max_records=1&timeout_ms=5000")).messages)
      await poll()
      await nodes.call("/consumers/g/offsets", {})
      await nodes.end(await nodes.coordinator(), "kill")
      assert.deepEqual([await poll(), await poll()], [["0/1"], ["0/2"]])
    }))

const recordsEach = 40

/** Workers come and go. With `hasFaults` they also crash, responses are lost, and nodes are killed or stopped. */
async function runWorkers(nodes: BalancedNodes, hasFaults: boolean): Promise<void> {
  const { t } = nodes
  const { random } = t.clients.env
  const fails = (): boolean => hasFaults && random.int(25) === 0
  /** For each partition: the first record that no worker has handled, and the last acknowledged commit. */
  const [handled, committed] = [new Array(partitionCount).fill(0), new Array(partitionCount).fill(0)]
  const inWork = new Set<unknown>()
  const endMs = t.world.nowMs + 300_000
  const ask = async (path: string, body?: object) => {
    assert.ok(t.world.nowMs < endMs, `the workers are stuck at ${handled}`)
    const answer = await nodes.ask(body ? "POST" : "GET", `/consumers/g/${path}`, body)
    assert.ok(answer.status === 200 || (hasFaults && [409, 502, 503].includes(answer.status)), answer.text)
    return answer.status === 200 && !fails() ? answer.json : undefined
  }
  const work = async (): Promise<number> => {
    let share = 0
    for (let isSubscribed = false; handled.some((count) => count < recordsEach);) {
      while (!isSubscribed) isSubscribed = (await ask("subscribe", { topics: ["t"], lease_ms: 6000 })) !== undefined
      const messages = (await ask(`poll?max_records=${1 + random.int(10)}`))?.messages
      isSubscribed = messages !== undefined && random.int(10) > 0
      if (!messages?.length) continue
      const partitions = new Set(messages.map(({ partition }) => partition))
      for (const partition of partitions) assert.ok(!inWork.has(partition), `two workers have partition ${partition}`)
      for (const partition of partitions) inWork.add(partition)
      const done = messages.slice(0, fails() ? random.int(messages.length) : undefined) as {
        partition: number
        offset: number
      }[]
      for (const { partition, offset } of done) {
        const least = hasFaults ? committed[partition] : handled[partition]
        assert.ok(offset >= least && offset <= handled[partition], `${partition}/${offset} comes after ${handled}`)
        handled[partition] = Math.max(handled[partition], offset + 1)
        await t.passTime(random.int(60))
      }
      share += done.length
      for (const partition of partitions) inWork.delete(partition)
      if (done.length < messages.length) isSubscribed = false
      else if ((await ask("offsets", commitOf(done))) ?? (await ask("offsets", commitOf(done))))
        for (const { partition, offset } of done) committed[partition] = Math.max(committed[partition], offset + 1)
    }
    return share
  }
  const endNodes = async (): Promise<void> => {
    for (let count = 0; hasFaults && count < 2; count++) {
      await t.passTime(1000 + random.int(2000))
      const id = random.int(3) === 0 ? 1 + random.int(3) : Math.max(1, await nodes.coordinator())
      await nodes.end(id, random.int(3) === 0 ? "stop" : "kill")
      await t.passTime(random.int(2000))
      await nodes.start(id)
    }
  }
  await nodes.store(recordsEach)
  const late = (): Promise<number> => t.passTime(random.int(400)).then(work)
  const [, ...shares] = await Promise.all([endNodes(), work(), late(), late()])
  assert.ok(
    shares.every((share) => share > 0),
    `the shares are ${shares}`,
  )
}

for (const [rule, hasFaults, seeds] of [
  ["and once", false, byTier(1, 40)],
  ["through crashes and lost responses", true, byTier(1, 150)],
] as const)
  test(`plain workers handle each record in order, ${rule} (${seeds} seeds)`, async () => {
    for (let seed = 1; seed <= seeds; seed++)
      await withBalancedNodes((nodes) => runWorkers(nodes, hasFaults), seed).catch((cause: unknown) => {
        throw new Error(`seed ${seed}`, { cause })
      })
  })
