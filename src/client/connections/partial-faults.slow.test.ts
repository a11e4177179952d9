import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth } from "../../../verify/harness/series.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { inBrokerWorld, brokerPort } from "../../programs/node/fixtures/broker-world.js"
import { type ClusterWorld, clientPort, inClusterWorld } from "../../programs/node/fixtures/cluster-world.js"
import { ClientCore } from "../core.js"

const ids = [1, 2, 3]
const stepMs = 150

/** The longest time of each kind of call on three nodes, with a client for each kind and default options. */
async function longestCalls(t: ClusterWorld, fault: (id: number) => void, isController: boolean) {
  const internal = { "offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3" }
  await t.startAll({
    "controller.quorum.bootstrap.servers": t.servers(ids),
    "share.coordinator.state.topic.num.partitions": "3",
    ...internal,
  })
  const configs = [{ name: "min.insync.replicas", value: "2" }]
  const topics = ["t", "tx"].map((name) => ({ name, numPartitions: 3, replicationFactor: 3, assignments: [], configs }))
  await t.ask(1, createTopics, { topics, timeoutMs: 10_000 })
  const clients: ClientCore[] = []
  const client = ({ env } = t.clients): ClientCore => {
    clients.push(new ClientCore(env, { bootstrap: ids.map((id) => `${t.addressOf(id)}:${clientPort}`) }))
    return clients.at(-1)!
  }
  let longest: Record<string, number> = {}
  const note = (kind: string, beganMs: number): void => {
    longest[kind] = Math.round(Math.max(longest[kind] ?? 0, t.world.nowMs - beganMs))
  }
  const sent = new Map<string, number>()
  const read: string[] = []
  const jobs = new Set<string>()
  const reading = { topics: ["t"], from: "earliest" } as const
  const runs = [
    client()
      .consumer({ group: "readers", ...reading })
      .run(({ value }) => {
        read.push(String(value))
        note("read", sent.get(String(value))!)
      }),
    client(t.world.addNode("worker"))
      .queue({ group: "jobs", ...reading })
      .run(({ value }) => {
        if (!jobs.has(String(value))) note("job", sent.get(String(value))!)
        jobs.add(String(value))
      }),
  ]
  let isOver = false
  const loop = async (kind: string, call: (number: number) => Promise<unknown>): Promise<void> => {
    for (let number = 0; !isOver; number++) {
      const beganMs = t.world.nowMs
      await call(number)
      note(kind, beganMs)
      await t.passTime(stepMs)
    }
  }
  const producer = client().producer()
  const loops = [0, 1, 2].flatMap((partition) => {
    const [transactional, admin] = [client().producer({ transactionalId: `id${partition}` }), client().admin()]
    return [
      loop("write", (number) => {
        sent.set(`${partition}/${number}`, t.world.nowMs)
        return producer.send({ topic: "t", partition, value: `${partition}/${number}` })
      }),
      loop("transaction", () => transactional.transaction((open) => open.send({ topic: "tx", partition, value: "x" }))),
      loop("commit", () => admin.alterGroupOffsets(`g${partition}`, [{ topic: "tx", partition, offset: 0n }])),
    ]
  })
  const isAllRead = () => (read.length >= sent.size && jobs.size === sent.size) || undefined
  await t.until("the readers have begun", () => (sent.size > 30 && isAllRead()) || undefined)
  const { leaderId } = await client().admin().describeQuorum()
  longest = {}
  fault(isController ? leaderId : (leaderId % 3) + 1)
  await t.passTime(5000)
  isOver = true
  await Promise.all(loops)
  await t.until("all is read", isAllRead, 60_000)
  for (const partition of [0, 1, 2]) {
    const own = (value: string): boolean => value.startsWith(`${partition}/`)
    assert.deepEqual(read.filter(own), [...sent.keys()].filter(own))
  }
  await Promise.all([...clients.map((each) => each.close()), ...runs])
  return longest
}

const faults: readonly (readonly [string, boolean, number, (t: ClusterWorld, id: number) => void])[] = [
  [
    "a firewall forgets the connections of the clients",
    false,
    2000,
    (t) => t.world.network.forgetConnections("clients"),
  ],
  // Jobs in a lost response return when the worker has not claimed them for three seconds.
  ["a firewall forgets the connections of a worker", false, 5000, (t) => t.world.network.forgetConnections("worker")],
  [
    "a firewall forgets the connections of a node",
    false,
    2500,
    (t, id) => t.world.network.forgetConnections(`node-${id}`),
  ],
  ["a machine vanishes", false, 2500, (t, id) => t.crash(id, "power")],
  ["the machine of the controller vanishes", true, 4000, (t, id) => t.crash(id, "power")],
  ["a process stands still", false, 4500, (t, id) => t.of(id).machine.pause(60_000)],
]

for (const [name, isController, withinMs, fault] of everyNth(4, faults))
  test(`if ${name}, all calls go on within ${withinMs} ms, and records stay in order`, () =>
    inClusterWorld(ids, async (t) => {
      const longest = await longestCalls(t, (id) => fault(t, id), isController)
      assert.ok(Math.max(...Object.values(longest)) <= withinMs, JSON.stringify(longest))
    }))

test("a write without idempotence is not repeated early, because its record could be stored twice", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t")
    await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
    const producer = client.producer({ idempotent: false })
    await producer.send({ topic: "t", value: "a" })
    const ends = t.world.network.connections
    t.disk.hang(200)
    const sent = producer.send({ topic: "t", value: "b" })
    await t.passTime(100)
    for (const end of ends) end.isForgotten = true
    await t.passTime(5000)
    for (const end of ends) end.isForgotten = false
    await sent
    assert.deepEqual(await t.readAll(), ["a", "b"])
  }))
