import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { BrokerError } from "../../../client/errors.js"
import { inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { Errors } from "../../../core/protocol/errors.js"
import { recover } from "./recover.js"

test("recover names the remedy: start another replica, or update a broker", () =>
  inClusterWorld([1, 2], async (t) => {
    const voters = { "controller.quorum.voters": t.voters([1]) }
    await t.start(1, voters)
    await t.start(2, { ...voters, "process.roles": "broker" })
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const admin = client.admin()
    await admin.createTopics([{ name: "orders", assignments: [[2]] }])
    const run = async (acceptMissing = false) => {
      const printed: string[] = []
      const session = { admin, env: t.clients.env, say: (line: string) => printed.push(line) }
      const { exitCode } = await recover(session, { dryRun: false, acceptMissing })
      return exitCode === 1 ? printed.join("\n") : undefined
    }
    t.crash(2)
    const lines = await t.until("broker 2 is missed", () => run())
    assert.match(
      lines,
      /^1 partition must wait, because no replica responds: start broker 2 and run this command again$/,
    )
    assert.equal(await run(true), lines)

    // Answers of Apache Kafka.
    const describeReplicaLogs: typeof admin.describeReplicaLogs = async (replicas) =>
      replicas.map((replica) => ({ ...replica, error: new BrokerError(Errors.UNSUPPORTED_VERSION, "it", "no") }))
    Object.assign(admin, { describeReplicaLogs })
    assert.match(
      (await run())!,
      /^1 partition must wait for broker 2, which cannot report .* use kafka-leader-election/,
    )
    await client.close()
  }))

test("recover chooses the replica with the latest epoch, and among these the one with the most records", () =>
  inClusterWorld([1, 2, 3], async (t) => {
    const voters = { "controller.quorum.voters": t.voters([1]) }
    await t.start(1, voters)
    for (const id of [2, 3]) await t.start(id, { ...voters, "process.roles": "broker" })
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const admin = client.admin()
    await admin.createTopics([{ name: "orders", assignments: [[2, 3]] }])
    for (const id of [2, 3]) t.crash(id)
    await t.passTime(30_000)
    const choice = async (logs: Record<number, { lastEpoch: number; endOffset: bigint }>) => {
      const describeReplicaLogs = async (replicas: readonly { broker: number }[]) =>
        replicas.map((replica) => ({ ...replica, wasInSync: true, ...logs[replica.broker] }))
      Object.assign(admin, { describeReplicaLogs })
      const { data } = await recover({ admin, env: t.clients.env, say() {} }, { dryRun: true, acceptMissing: false })
      return (data as { partitions: { leader: number }[] }).partitions.map(({ leader }) => leader)
    }
    assert.deepEqual(await choice({ 2: { lastEpoch: 4, endOffset: 50n }, 3: { lastEpoch: 4, endOffset: 90n } }), [3])
    assert.deepEqual(await choice({ 2: { lastEpoch: 5, endOffset: 50n }, 3: { lastEpoch: 4, endOffset: 90n } }), [2])
    await client.close()
  }))
