import assert from "node:assert/strict"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { isLong } from "../../../../verify/harness/series.js"
import { type ClusterWorld, inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { ClientCore } from "../../../client/core.js"
import { ClientError } from "../../../client/errors.js"
import { type ReassignFlags, balance, drain, reassign } from "./change.js"
import { moving, operating, refusedWith, settings, voters } from "./fixtures/operating.js"
import { addController, removeBroker, removeController } from "./members.js"
import { readState } from "../../../client/admin/placement/read-state.js"
import { setThrottles } from "../../../client/admin/placement/throttles.js"
import { CommandError } from "../../command/errors.js"
import { brokers, health, quorum } from "./queries.js"
import { commandFor, restartNodes } from "./restart-command.js"
import { rollingRestart, type Step } from "./rolling-restart.js"
import type { Session } from "./session.js"

const noWay: ReassignFlags = { ...moving, cancel: false, list: false }

test("health reports brokers whose clocks differ, also if most of them have the same wrong time", async () => {
  await operating(async (t, session) => {
    for (const id of [1, 2, 4]) t.of(id).machine.clock.jump(-3 * 3_600_000)
    await t.passTime(5000)
    const { text } = await health(session)
    assert.match(
      text.join("\n"),
      /warning: node \d: the clocks of brokers differ: broker 3 is 3 h ahead of brokers 1, 2, 4\. Which/,
    )
  })
})

test("health, brokers and quorum show the state of the cluster and a broker that was killed", async () => {
  await operating(async (t, session) => {
    assert.deepEqual((await health(session)).text.at(-1), "healthy")
    assert.equal((await brokers(session)).text.length, 5)
    assert.match((await quorum(session)).text.join("\n"), /3 voters \(majority 2\).*4 +observer/s)
    t.crash(3)
    const sick = await t.until("it is noticed", async () => {
      const result = await health(session)
      return result.exitCode === 1 && /fenced/.test(result.text.join()) ? result : undefined
    })
    assert.match(sick.text.join("\n"), /1 broker fenced.*with replicas that are not in sync.*not healthy/s)
    assert.match((await brokers(session)).text.join("\n"), /3 .* fenced +0 /)
  })
})

test("a drained broker has no partitions, can be removed when it is stopped, and gets partitions again when it returns", async () => {
  await operating(async (t, session) => {
    await refusedWith(removeBroker(session, { dryRun: false }, 4), /broker 4 has .*ottla cluster drain 4/)
    const planned = await drain(session, { ...moving, dryRun: true }, 4)
    assert.match(planned.text.at(-1)!, /partitions would move/)
    await drain(session, moving, 4)
    assert.ok((await readState(session.admin)).partitions.every(({ replicas }) => !replicas.includes(4)))
    await refusedWith(removeBroker(session, { dryRun: false }, 4), /is running: stop it first/)
    await t.stop(4)
    await t.until("it is fenced", async () =>
      (await readState(session.admin)).brokers.find(({ id }) => id === 4)?.fenced ? true : undefined,
    )
    await removeBroker(session, { dryRun: false }, 4)
    assert.deepEqual(
      (await readState(session.admin)).brokers.map(({ id }) => id),
      voters,
    )
    await refusedWith(drain(session, moving, 4), /there is no broker 4; there are 1, 2, 3/)
    await t.start(4, { ...settings(t), "process.roles": "broker" })
    await balance(session, { ...moving, leadersOnly: false })
    const state = await readState(session.admin)
    assert.equal(state.partitions.filter(({ replicas }) => replicas.includes(4)).length, 6)
    assert.equal((await health(session)).exitCode, 0)
    for (const { leader, replicas } of state.partitions) assert.equal(leader, replicas[0])
  })
})

/** Gives each partition 3 MB, and returns a function that lists the throttles that are set. */
async function filled(t: ClusterWorld, { admin }: Session): Promise<() => Promise<string[]>> {
  const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
  const producer = client.producer({ compression: "none" })
  const value = Buffer.alloc(50_000)
  for (let count = 0; count < 60; count++)
    await Promise.all([0, 1, 2, 3, 4, 5, 6, 7].map((partition) => producer.send({ topic: "t", partition, value })))
  await client.close()
  return async () => {
    await t.passTime(1000)
    const resources = [
      { type: "topic", name: "t" } as const,
      ...["1", "2", "3", "4"].map((name) => ({ type: "broker", name }) as const),
    ]
    return (await admin.describeConfigs(resources))
      .flatMap((each) => ("configs" in each ? each.configs : []))
      .filter(
        ({ name, value }) =>
          name.includes("replication.throttled") && !["", "9223372036854775807"].includes(value ?? ""),
      )
      .map(({ name }) => name)
  }
}

if (isLong)
  test("a throttled move that outlasts the time limit goes on, reports its bytes, and removes its throttle", async () => {
    await operating(async (t, session) => {
      const throttles = await filled(t, session)
      const beganMs = t.world.nowMs
      const flags = { ...noWay, topic: "t", replicationFactor: 4, throttle: 100_000, timeout: 25 }
      assert.deepEqual((await reassign(session, flags)).data, { moved: 8 })
      // Each broker gets two replicas of 3 MB.
      assert.ok(t.world.nowMs - beganMs > 40_000, `${t.world.nowMs - beganMs} ms`)
      assert.match(session.lines.join("\n"), /[1-9]\d %, [\d.]+ MB of 24 MB, [\d.]+ kB\/s, .* left; 0 of 8 partitions/)
      assert.deepEqual(await throttles(), [])
      assert.ok((await readState(session.admin)).partitions.every(({ isr }) => isr.length === 4))
    })
  })

if (isLong)
  test("an interrupted drain removes its throttle, and a second call completes it", async () => {
    await operating(async (t, session) => {
      const throttles = await filled(t, session)
      const flags = { ...moving, concurrency: 2, throttle: 50_000 }
      const interrupted = new AbortController()
      const first = drain({ ...session, interruption: () => interrupted.signal }, flags, 4)
      await t.passTime(3000)
      assert.notDeepEqual(await throttles(), [])
      interrupted.abort()
      await refusedWith(first, /interrupted after 0 of 6 partitions; in progress: t-\d, t-\d\. .*Run the command again/)
      assert.deepEqual(await throttles(), [])
      await drain(session, moving, 4)
      assert.ok((await readState(session.admin)).partitions.every(({ replicas }) => !replicas.includes(4)))
    })
  })

if (isLong)
  test("a second call waits for the moves of a killed one, and removes the throttle that it has left", async () => {
    await operating(async (t, session) => {
      const throttles = await filled(t, session)
      const from = (await readState(session.admin)).partitions[0]!.replicas
      const move = { topic: "t", partition: 0, from, replicas: [...new Set([...from, 1, 2, 3, 4])] }
      await setThrottles(session.admin, [move], 50_000)
      await session.admin.alterPartitionReassignments([move])
      await t.passTime(1000)
      await balance(session, { ...moving, leadersOnly: false, throttle: 1_000_000 })
      assert.match(session.lines[0]!, /of which 1 had begun before/)
      assert.deepEqual(await session.admin.listPartitionReassignments(), [])
      assert.deepEqual(await throttles(), [])
    })
  })

test("a move that copies nothing ends after the time limit", async () => {
  await operating(async (t, session) => {
    const [first] = (await readState(session.admin)).partitions
    const stranger = [1, 2, 3, 4].find((id) => !first!.replicas.includes(id))!
    t.crash(stranger)
    await t.passTime(10_000)
    await session.admin.alterPartitionReassignments([
      { topic: "t", partition: 0, replicas: [...first!.replicas, stranger] },
    ])
    await refusedWith(
      balance(session, { ...moving, leadersOnly: false, timeout: 10, throttle: 1_000_000 }),
      /no progress for 10 s: t-0 waits for broker 3, .*after .*in progress: t-0/,
    )
  })
})

test("a drain is refused before anything moves if there are too few other brokers", async () => {
  await operating(async (t, session) => {
    t.crash(3)
    await t.until("it is fenced", async () =>
      (await readState(session.admin)).brokers.find(({ id }) => id === 3)?.fenced ? true : undefined,
    )
    await refusedWith(drain(session, moving, 4), /needs 3 replicas, and only 2 brokers are left/)
  })
})

test("a plan in Kafka's format is carried out, and an impossible one is refused with the reason", async () => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-plan-"))
  const file = (partitions: unknown) => {
    const path = join(directory, "plan.json")
    writeFileSync(path, JSON.stringify({ version: 1, partitions }))
    return path
  }
  try {
    await operating(async (_t, session) => {
      const run = (partitions: unknown) => reassign(session, { ...noWay, plan: file(partitions) })
      await run([{ topic: "t", partition: 0, replicas: [4, 3, 2] }])
      assert.deepEqual((await readState(session.admin)).partitions[0]!.replicas, [4, 3, 2])
      await refusedWith(run([{ topic: "t", partition: 0, replicas: [1, 9] }]), /t-0: there is no broker 9/)
      await refusedWith(run([{ topic: "t", partition: 99, replicas: [1] }]), /no partition t-99/)
      await refusedWith(run([{ topic: "t", partition: 0, replicas: [1, 1] }]), /listed twice/)
      await assert.rejects(run([{ topic: "t", partition: "0", replicas: [1] }]), /is not a partition with replicas/)
      await assert.rejects(reassign(session, noWay), /give one of --plan/)
    })
  } finally {
    rmSync(directory, { recursive: true })
  }
})

test("reassignments in progress can be listed and cancelled", async () => {
  await operating(async (t, session) => {
    const [first] = (await readState(session.admin)).partitions
    const stranger = [1, 2, 3, 4].find((id) => !first!.replicas.includes(id))!
    t.crash(stranger)
    await session.admin.alterPartitionReassignments([
      { topic: "t", partition: 0, replicas: [...first!.replicas.slice(0, 2), stranger] },
    ])
    assert.match(
      (await reassign(session, { ...noWay, list: true })).text.join("\n"),
      new RegExp(`t-0 .* ${stranger} +\\d`),
    )
    assert.deepEqual((await reassign(session, { ...noWay, cancel: true })).data, { cancelled: 1 })
    assert.deepEqual((await reassign(session, { ...noWay, list: true })).text, ["no reassignment is in progress"])
    assert.deepEqual((await readState(session.admin)).partitions[0]!.replicas, first!.replicas)
  })
})

test("a rolling restart keeps all partitions writable and restarts the leader of the quorum last", async () => {
  await operating(async (t, session) => {
    const leader = (await session.admin.describeQuorum()).leaderId
    const restart = async ({ id }: Step) => {
      await t.stop(id)
      await t.start(id, id === 4 ? { ...settings(t), "process.roles": "broker" } : settings(t))
    }
    const options = { only: undefined, restart, timeoutMs: 120_000, acceptUnavailability: false }
    const restarted = await rollingRestart(session.admin, options, session)
    assert.deepEqual([...restarted].sort(), [1, 2, 3, 4])
    assert.equal(restarted.at(-1), leader)
    assert.equal((await health(session)).exitCode, 0)
  })
})

test("a rolling restart includes nodes that are only controllers, also if the quorum does not respond at first", async () => {
  await operating(async (_t, session) => {
    const { admin } = session
    let failures = 2
    const describeQuorum = async () => {
      if (failures-- > 0) throw new ClientError("TIMED_OUT", "the quorum does not respond", true)
      const quorum = await admin.describeQuorum()
      return { ...quorum, voters: [...quorum.voters, { ...quorum.voters[0]!, id: 9 }] }
    }
    const restart = () => Promise.reject(new CommandError("enough"))
    const options = { only: [1, 9], restart, timeoutMs: 60_000, acceptUnavailability: true }
    const unready = Object.create(admin, {
      describeQuorum: { value: describeQuorum },
      cluster: { value: admin.cluster },
    }) as Session["admin"]
    await refusedWith(rollingRestart(unready, options, session), /enough/)
    assert.match(session.lines.join("\n"), /waiting: .*quorum.*restarting node \d \(1 of 2\)/s)
  })
})

test("a rolling restart needs a healthy cluster, and notices a command that does not restart the node", async () => {
  await operating(async (t, session) => {
    const never = () => assert.fail("restarted all the same")
    const options = { only: undefined, restart: never, timeoutMs: 3000, acceptUnavailability: false }
    await refusedWith(
      rollingRestart(session.admin, { ...options, only: [2], restart: async () => {} }, session),
      /node 2 did not stop: check that the command of --restart restarts it/,
    )
    await session.admin.alterPartitionReassignments([{ topic: "t", partition: 0, replicas: [1] }])
    await t.passTime(1000)
    await refusedWith(
      rollingRestart(session.admin, { ...options, only: [1] }, session),
      /node 1 is needed: 1 partition would have no leader \(t-0\)/,
    )
    t.crash(2)
    await t.passTime(5000)
    await refusedWith(
      rollingRestart(session.admin, options, session),
      /before anything is restarted the cluster is not healthy: .*fenced/,
    )
    await refusedWith(rollingRestart(session.admin, { ...options, only: [77] }, session), /no node 77/)
  })
})

test("a single node knows its controller listener, and is restarted only if its absence is accepted", async () => {
  await inClusterWorld([1], async (t) => {
    await t.start(1, {})
    const { env } = t.clients
    const client = new ClientCore(env, { bootstrap: `${t.addressOf(1)}:9092` })
    const admin = client.admin()
    await admin.createTopics([{ name: "t" }])
    const session = { admin, env, say: () => {} }
    assert.match((await quorum(session)).text.join("\n"), new RegExp(` ${t.addressOf(1)}:9093 `))
    const flags = { restart: "restart {id}", timeout: 1, dryRun: true }
    assert.equal((await restartNodes(session, { ...flags, acceptUnavailability: false })).exitCode, 1)
    assert.equal((await restartNodes(session, { ...flags, acceptUnavailability: true })).exitCode, 0)
    await client.close()
  })
})

test("a controller can be removed from the voters and added again, but never the last complete majority", async () => {
  await operating(async (t, session) => {
    const dryRun = false
    await removeController(session, { dryRun }, 3)
    assert.match((await quorum(session)).text.join("\n"), /2 voters.*3 +observer/s)
    const added = await addController(session, { dryRun, at: `CONTROLLER://${t.controllerServer(3)}` }, 3)
    assert.deepEqual(added.text, ["node 3 is a voter"])
    await refusedWith(
      addController(session, { dryRun, at: `CONTROLLER://${t.controllerServer(3)}` }, 3),
      /is a voter already/,
    )
    await refusedWith(addController(session, { dryRun, at: "h:1" }, 9), /node 9 does not follow the quorum/)
    await refusedWith(removeController(session, { dryRun }, 4), /node 4 is not a voter; the voters are/)
    t.crash(2)
    await t.passTime(10_000)
    await refusedWith(removeController(session, { dryRun }, 3), /needs 2, but only 1 are ready: start 2 first/)
    await removeController(session, { dryRun }, 2)
  })
})

test("a host name with other characters is never passed to the shell", () => {
  const step = { id: 2, ids: [2], address: { host: "10.0.0.2", port: 1 } }
  assert.equal(commandFor("ssh {host} restart {id} {id}", step), "ssh 10.0.0.2 restart 2 2")
  assert.throws(
    () => commandFor("ssh {host}", { ...step, address: { host: "$(rm -rf x)", port: 1 } }),
    /is not a host name/,
  )
})
