import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../../verify/harness/series.js"
import type { Admin } from "../../../client/admin/admin.js"
import { readState } from "../../../client/admin/placement/read-state.js"
import { ClientCore } from "../../../client/core.js"
import { drain, reassign } from "../../cli/cluster/change.js"
import { health } from "../../cli/cluster/queries.js"
import { type ClusterWorld, inClusterWorld } from "../fixtures/cluster-world.js"
import { loadBalancer } from "../parts/balancer.js"

await loadBalancer()

const voters = [1, 2, 3]
const [delayMs, absenceMs, rate, partitionBytes] = [10_000, 60_000, 100_000, 1_000_000]

class Site {
  readonly client: ClientCore
  readonly admin: Admin

  constructor(readonly t: ClusterWorld) {
    this.client = new ClientCore(t.clients.env, { bootstrap: voters.map((id) => `${t.addressOf(id)}:9092`) })
    this.admin = this.client.admin()
  }

  start(id: number): Promise<unknown> {
    return this.t.start(id, {
      "controller.quorum.bootstrap.servers": this.t.servers(voters),
      "ottla.balancer.enable": "true",
      "ottla.balancer.delay.ms": String(delayMs),
      "ottla.balancer.broker.absence.ms": String(absenceMs),
      "ottla.balancer.throttle.bytes.per.second": String(rate),
      "replica.fetch.max.bytes": "50000",
      ...(id > 3 && { "process.roles": "broker" }),
    })
  }

  async fill(): Promise<void> {
    const producer = this.client.producer()
    const value = Buffer.alloc(partitionBytes / 20)
    for (let count = 0; count < 20; count++)
      await Promise.all([0, 1, 2, 3].map((partition) => producer.send({ topic: "t", partition, value })))
  }

  async set(name: string, value: string, broker = ""): Promise<void> {
    await this.admin.incrementalAlterConfigs([{ type: "broker", name: broker, changes: [{ name, value }] }])
  }

  async health(): Promise<string> {
    return (await health({ admin: this.admin, env: this.t.clients.env, say() {} })).text.join("\n")
  }

  says(pattern: RegExp): Promise<string> {
    const matching = async () => {
      await this.t.passTime(1000)
      return [await this.health()].find((text) => pattern.test(text))
    }
    return this.t.until(`health says ${pattern}`, matching, 300_000)
  }

  /** The numbers of replicas of the brokers 1 to 4. */
  async counts(): Promise<number[]> {
    const all = (await readState(this.admin)).partitions.flatMap(({ replicas }) => replicas)
    return [1, 2, 3, 4].map((id) => all.filter((each) => each === id).length)
  }
}

/** Three nodes with a topic of four partitions. */
const inSite = (story: (site: Site, t: ClusterWorld) => Promise<void>) =>
  inClusterWorld([1, 2, 3, 4, 5], async (t) => {
    const site = new Site(t)
    await Promise.all(voters.map((id) => site.start(id)))
    await site.admin.createTopics([{ name: "t", partitions: 4, replicationFactor: 3 }])
    await story(site, t)
    await site.client.close()
    for (const { fatal } of t.nodes.values()) assert.deepEqual(fatal, [])
  })

if (isLong)
  test("a new broker gets its share at the stated rate, also if the balancer's broker is killed meanwhile", async () => {
    await inSite(async (site, t) => {
      await site.fill()
      await site.start(4)
      await site.says(/the balancer moves \d partitions, because broker 4 has less than its share \(\d+ %.*\nhealthy/)
      t.crash(1)
      await site.says(/the balancer waits, because broker 1 is absent and may return/)
      await site.start(1)
      assert.match(await site.health(), /3 being reassigned/)
      await site.says(/the balancer has nothing to move/)
      assert.deepEqual(await site.counts(), [3, 3, 3, 3])
      assert.ok(t.hasLogged(/info the balancer moves \d partitions, because broker 4 has less than its share/))
    })
  })

test("the replicas of a lost broker are made again as soon as another broker can take them", async () => {
  await inSite(async (site, t) => {
    t.crash(1)
    await site.says(/warning: .*cannot replace broker 1 in 4 partitions.*add a broker/)
    await site.start(4)
    assert.doesNotMatch(
      await site.says(/has nothing to move.*ottla cluster remove-node 1/),
      /not in sync|cannot replace/,
    )
    assert.deepEqual(await site.counts(), [0, 4, 4, 4])
    await site.start(1)
    await site.says(/the balancer has nothing to move\nhealthy/)
    assert.deepEqual(await site.counts(), [3, 3, 3, 3])
  })
})

test("no move starts during a rolling restart", async () => {
  await inSite(async (site, t) => {
    await site.start(4)
    for (const id of [3, 2, 1]) {
      await t.passTime(delayMs / 2)
      await t.stop(id)
      await t.passTime(2 * delayMs)
      await site.start(id)
    }
    assert.deepEqual(await site.counts(), [4, 4, 4, 0])
    await site.says(/the balancer has nothing to move/)
    assert.deepEqual(await site.counts(), [3, 3, 3, 3])
  })
})

if (isLong)
  test("no move starts during an operator's reassignment, and its replication factor stays", async () => {
    await inSite(async (site, t) => {
      await site.fill()
      await site.start(4)
      const wanted = [0, 1, 2].map((partition) => ({ topic: "t", partition, replicas: [1, 2, 3, 4] }))
      await site.admin.alterPartitionReassignments(wanted)
      await site.start(5)
      await t.passTime(2 * delayMs)
      // The three moves share one rate, and not evenly, so one of them can be complete.
      assert.match(await site.health(), /[23] being reassigned.*the balancer waits for the reassignments in progress/s)
      assert.ok(!t.hasLogged(/the balancer moves/))
      await site.says(/the balancer has nothing to move/)
      assert.deepEqual(await site.counts(), [3, 3, 3, 3])
    })
  })

if (isLong)
  test("a plan ends when an operator changes a partition that has not moved yet", async () => {
    await inSite(async (site) => {
      await site.admin.createTopics([{ name: "u", partitions: 200, replicationFactor: 3 }])
      await site.start(4)
      await site.says(/the balancer moves/)
      const wanted = Array.from({ length: 50 }, (_, index) => ({ topic: "u", partition: 150 + index, replicas: [1] }))
      await site.admin.alterPartitionReassignments(wanted)
      await site.says(/the balancer has nothing to move/)
      const { partitions } = await readState(site.admin)
      assert.ok(partitions.slice(-50).every(({ replicas }) => replicas.length === 1))
    })
  })

if (isLong)
  test("moves of others that never catch up cause a warning, which ends with a higher throttle", async () => {
    await inSite(async (site, t) => {
      await site.start(4)
      await site.fill()
      await site.set("ottla.balancer.throttle.bytes.per.second", "1")
      await site.admin.alterPartitionReassignments([{ topic: "t", partition: 0, replicas: [1, 2, 4] }])
      await t.passTime(620_000)
      await site.says(/warning: .*have come no closer to their end.*raise ottla.balancer.throttle/)
      await site.set("ottla.balancer.throttle.bytes.per.second", "10000000")
      assert.doesNotMatch(await site.says(/the balancer has nothing to move/), /no closer/)
    })
  })

if (isLong)
  test("replicas leave a nearly full disk even if it is cordoned, and the next plan waits for their deletion", async () => {
    await inSite(async (site, t) => {
      await site.start(4)
      await site.says(/the balancer has nothing to move/)
      await site.fill()
      await site.set("cordoned.log.dirs", "*", "2")
      const { disk } = t.of(2).machine
      disk.options.capacityBytes = Math.ceil(disk.usedBytes / 0.86)
      await site.says(/the balancer moves 3 partitions, because the disk of broker 2 is nearly full/)
      await site.says(/the balancer waits until the files of moved replicas are deleted/)
      assert.deepEqual(await site.counts(), [4, 0, 4, 4])
    })
  })

if (isLong)
  test("the balancer cancels a move whose target has lost its room, and does not start it again", async () => {
    await inSite(async (site, t) => {
      await site.fill()
      await site.start(4)
      await site.says(/the balancer moves/)
      const { disk } = t.of(4).machine
      disk.options.capacityBytes = disk.usedBytes + partitionBytes / 2
      await site.says(/the balancer has nothing to move/)
      assert.ok(t.hasLogged(/warn the balancer cancels \d moves? .*disk space is missing: .* on broker 4/))
      assert.match(await site.health(), /ago it cancelled \d moves? .*disk space is missing: .* on broker 4/)
      assert.deepEqual(await site.counts(), [4, 4, 4, 0])
    })
  })

if (isLong)
  test("a command does not report a move as done that someone else has cancelled", async () => {
    await inSite(async (site, t) => {
      await site.fill()
      await site.start(4)
      const session = { admin: site.admin, env: t.clients.env, say() {} }
      const flags = { dryRun: false, concurrency: 4, timeout: 60, cancel: false, list: false }
      const moving = reassign(session, { ...flags, topic: "t", replicationFactor: 4 })
      const refused = assert.rejects(moving, /has undone the move of t-/)
      await t.passTime(8000)
      await reassign(session, { ...flags, cancel: true })
      await refused
    })
  })

test("a drained broker stays empty", async () => {
  await inSite(async (site, t) => {
    await site.start(4)
    await site.says(/the balancer has nothing to move/)
    const session = { admin: site.admin, env: t.clients.env, say() {} }
    await drain(session, { dryRun: false, concurrency: 1, timeout: 60 }, 2)
    await t.passTime(6 * delayMs)
    assert.deepEqual(await site.counts(), [4, 0, 4, 4])
  })
})

test("the setting turns the balancer off while the cluster runs", async () => {
  await inSite(async (site, t) => {
    await site.set("ottla.balancer.enable", "false")
    await site.start(4)
    await t.passTime(3 * delayMs)
    assert.doesNotMatch(await site.health(), /the balancer/)
    assert.deepEqual(await site.counts(), [4, 4, 4, 0])
  })
})
