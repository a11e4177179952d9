import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, everyNth } from "../../../../verify/harness/series.js"
import { ClientCore } from "../../../client/core.js"
import { type ClusterWorld, clientPort, inClusterWorld } from "../../../programs/node/fixtures/cluster-world.js"
import { withoutSyncKey } from "../fixtures/tapped-env.js"
import { Gateway } from "../gateway.js"

const ids = [1, 2, 3]
const ways = ["single", "batch", "atomic", "lines"] as const
type Way = (typeof ways)[number]

interface Result {
  readonly status?: number
  readonly partition: number
  readonly offset: number
}

const tooLarge = { valueText: "x".repeat(3000) }

/** With a key, with a partition, with neither, and one that the topic refuses. */
function messagesOf(way: Way, key: string): { valueText: string }[] {
  const kinds = way === "single" ? [{}] : [{}, { key }, { partition: 1 }, { key: "k" }, {}, {}]
  const messages = kinds.map((kind, index) => ({ ...kind, valueText: `${key}.${index}` }))
  return way === "batch" || way === "lines" ? messages.toSpliced(4, 0, tooLarge) : messages
}

/** Returns "VALUE PARTITION OFFSET" for each record. Undefined: the request must be repeated. */
async function post(gateway: Gateway, way: Way, key: string): Promise<string[] | undefined> {
  const messages = messagesOf(way, key)
  const isBatch = way === "batch" || way === "atomic"
  const type = way === "lines" ? "application/x-ndjson" : "application/json"
  const response = await gateway.fetch(
    new Request(`http://localhost/topics/${way}/messages${isBatch ? "/batch" : ""}`, {
      method: "POST",
      headers: { host: "localhost", "content-type": type, "idempotency-key": key },
      body: (isBatch ? [{ messages, atomic: way === "atomic" }] : messages)
        .map((each) => JSON.stringify(each))
        .join("\n"),
    }),
  )
  const text = await response.text()
  assert.doesNotMatch(text, /"status":500|header Idempotency-Key/)
  if (!response.ok && response.status !== 422) return undefined
  const lines = text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
  const { offsets, partitions, results = lines } = lines[0]
  const all: Result[] = offsets?.map((offset: number, at: number) => ({ offset, partition: partitions[at] })) ?? results
  if (all.some(({ status = 200 }, at) => status !== (messages[at] === tooLarge ? 413 : 200))) return undefined
  return all.flatMap(({ status, partition, offset }, at) =>
    status === 413 ? [] : `${messages[at]!.valueText} ${partition} ${offset}`,
  )
}

async function story(t: ClusterWorld, hasSyncKey: boolean): Promise<void> {
  const { random } = t.clients.env
  const bootstrap = ids.map((id) => `${t.addressOf(id)}:${clientPort}`)
  const gateways = new Map<number, Gateway>()
  const start = async (id: number): Promise<void> => {
    await t.start(id, {
      "controller.quorum.bootstrap.servers": t.servers(ids),
      "min.insync.replicas": "2",
      "transaction.state.log.num.partitions": "3",
    })
    const { env } = t.of(id).machine
    gateways.set(
      id,
      new Gateway(hasSyncKey ? env : withoutSyncKey(env), { bootstrap, version: "0", isOnLoopback: true }),
    )
  }
  await Promise.all(ids.map(start))
  const client = new ClientCore(t.clients.env, { bootstrap })
  const admin = client.admin()
  const configs = { "max.message.bytes": "2000" }
  await admin.createTopics(ways.map((name) => ({ name, partitions: 2, replicationFactor: 3, configs })))

  const call = async (way: Way, key: string): Promise<string[]> => {
    for (let attempts = 0; attempts < 30; attempts++) {
      const answer = await Promise.race([post(gateways.get(1 + random.int(3))!, way, key), t.passTime(3000)])
      if (answer !== undefined) return answer
      await t.passTime(500)
    }
    return assert.fail(`${way} ${key} gets no result`)
  }
  const answers: { way: Way; key: string; places: string[] }[] = []
  const send = async (way: Way, key: string, afterMs: number): Promise<void> => {
    await t.passTime(afterMs)
    const calls = Array.from({ length: 1 + random.int(2) }, () => call(way, key))
    const [places, other = places] = await Promise.all(calls)
    assert.deepEqual(other, places)
    answers.push({ way, key, places: places! })
  }

  for (const [round, victims] of byTier([[1], ids], [[1], [2], [3], ids]).entries()) {
    for (const gateway of gateways.values()) for (const way of ways) await post(gateway, way, "first")
    // The requests are in all their steps at the time of the crash.
    const sent = ways.flatMap((way) => Array.from({ length: 12 }, (_, at) => send(way, `${round}-${at}`, at * 5)))
    await t.passTime(40 + random.int(20))
    for (const id of victims) t.crash(id, round === 1 ? "power" : "kill")
    if (round === 0) await admin.createPartitions(ways.map((name) => ({ name, count: 5 })))
    await t.passTime(round === 1 ? byTier(500, 15_000) : 500)
    await Promise.all([...victims.map(start), ...sent])
    await t.passTime(3000)
  }
  for (const way of ways) await send(way, "first", 0)
  // The transactions of crashed gateways end.
  await t.passTime(70_000)
  for (const { way, key, places } of answers) assert.deepEqual(await call(way, key), places)
  for (const way of ways) {
    const isolationLevel = way === "atomic" ? "read_committed" : "read_uncommitted"
    const read: string[] = []
    for await (const record of client.consumer({ topics: [way], from: "earliest", until: "latest", isolationLevel }))
      read.push(`${record.value} ${record.partition} ${record.offset}`)
    assert.deepEqual(read.sort(), answers.flatMap((each) => (each.way === way ? each.places : [])).sort())
  }
  await client.close()
}

for (const hasSyncKey of everyNth(2, [true, false]))
  test(`${hasSyncKey ? "with" : "without"} SyncKey, a key stores its records once at any node, through crashes, concurrent calls and added partitions`, async () => {
    for (let seed = 1; seed <= byTier(1, 8); seed++) await inClusterWorld(ids, (t) => story(t, hasSyncKey), { seed })
  })
