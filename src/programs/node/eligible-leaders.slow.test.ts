/**
 * Tests that an eligible leader has all acknowledged records, with nodes whose disks have changed since their last
 * process. Node 3 is the controller, 1 and 2 are brokers.
 */
import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { produce } from "../../core/protocol/messages/produce.js"
import type { SimulatedNode } from "../../core/sim/node.js"
import { batchOf, produceRequest, recordsIn } from "./fixtures/broker-world.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"

type Settings = Record<string, string>

class Story {
  /** Additional settings of each node. */
  readonly settings = new Map<number, Settings>()

  constructor(readonly t: ClusterWorld) {}

  start(...ids: number[]): Promise<unknown> {
    const roles = (id: number) => (id === 3 ? "controller" : "broker")
    const settings = { "controller.quorum.bootstrap.servers": this.t.servers([3]) }
    return Promise.all(
      ids.map((id) => this.t.start(id, { ...settings, "process.roles": roles(id), ...this.settings.get(id) })),
    )
  }

  async createTopic(configs: Settings = {}, brokerIds = [1, 2]): Promise<void> {
    const topic = {
      name: "t",
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds }],
      configs: Object.entries({ "min.insync.replicas": String(brokerIds.length), ...configs }).map(([name, value]) => ({
        name,
        value,
      })),
    }
    const { topics } = await this.t.ask(brokerIds[0]!, createTopics, {
      topics: [topic],
      timeoutMs: 5000,
      validateOnly: false,
    })
    assert.equal(topics[0]!.errorCode, Errors.NONE)
  }

  async alterTopic(configs: Settings): Promise<void> {
    const { responses } = await this.t.ask(2, incrementalAlterConfigs, {
      resources: [
        {
          resourceType: 2,
          resourceName: "t",
          configs: Object.entries(configs).map(([name, value]) => ({ name, value, configOperation: 0 })),
        },
      ],
      validateOnly: false,
    })
    assert.equal(responses[0]!.errorCode, Errors.NONE)
  }

  /** The leader that node `id` knows. */
  async leader(id: number): Promise<number> {
    const { topics } = await this.t.ask(id, metadata, {
      topics: [{ name: "t", topicId: zeroUuid }],
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    return topics[0]!.partitions[0]?.leaderId ?? -1
  }

  /** Stores records that all in-sync replicas acknowledge. */
  async produce(count: number): Promise<void> {
    for (let number = 0; number < count; number++)
      await this.t.until("the record is taken", async () => {
        const leader = await this.leader(this.t.of(1).node === undefined ? 2 : 1)
        if (leader < 0) return undefined
        const answer = await this.t.ask(leader, produce, produceRequest(batchOf(["v"]), { timeoutMs: 5000 }), {
          version: 12,
        })
        return answer.responses[0]!.partitionResponses[0]!.errorCode === Errors.NONE ? true : undefined
      })
  }

  /** Waits until a consumer finds this number of records and both replicas are in sync. */
  async expectRecords(count: number): Promise<void> {
    const topic = { topic: "t", topicId: zeroUuid }
    const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }
    const request = {
      maxWaitMs: 0,
      minBytes: 0,
      forgottenTopicsData: [],
      topics: [{ ...topic, partitions: [partition] }],
    }
    await this.t.until(`there are ${count} records`, async () => {
      const leader = await this.leader(2)
      if (leader < 0) return undefined
      const { responses } = await this.t.ask(leader, fetch, request, { version: 12 })
      const { errorCode, records } = responses[0]!.partitions[0]!
      return errorCode === Errors.NONE && recordsIn(records).offsets.length === count ? true : undefined
    })
  }

  copyDisk(id: number) {
    return this.t.of(id).machine.disk.names.copy()
  }

  /** Broker 1 starts alone and then broker 2. All records must exist. */
  async expectAllAfterStartOf1And2(count: number): Promise<void> {
    await this.start(1)
    await this.t.passTime(3000)
    assert.equal(await this.leader(1), -1, "broker 1 lacks records and leads")
    await this.start(2)
    await this.expectRecords(count)
    await this.produce(1)
    await this.expectRecords(count + 1)
  }
}

const inStory = (story: (s: Story) => Promise<void>): Promise<void> =>
  inClusterWorld([1, 2, 3], async (t) => {
    const s = new Story(t)
    await story(s)
  })

for (const how of ["stopped", "running"])
  test(`a disk restored from a copy of a ${how} broker does not lead, and the other replica keeps its records`, () =>
    inStory(async (s) => {
      await s.start(1, 2, 3)
      await s.createTopic()
      await s.produce(5)
      let copy = s.copyDisk(1)
      await s.t.stop(1)
      if (how === "stopped") copy = s.copyDisk(1)
      await s.start(1)
      await s.produce(10)
      await s.t.stop(2)
      s.t.crash(1)
      s.t.of(1).machine.disk.replaceWith(copy)
      await s.expectAllAfterStartOf1And2(15)
      assert.ok(s.t.hasLogged(/a log directory has returned to an earlier state.*t-0.*ottla cluster recover/))
    }))

type Disk = SimulatedNode["env"]["disk"]

const deletions: readonly (readonly [what: string, remove: (disk: Disk) => Promise<void>])[] = [
  ["folder was", (disk) => disk.removeDirectory("/data/t-0")],
  [
    "files were",
    async (disk) => {
      for (const name of await disk.list("/data/t-0"))
        if (name !== "partition.metadata") await disk.unlink(`/data/t-0/${name}`)
    },
  ],
  [
    "directory's folders were all",
    async (disk) => {
      for (const name of await disk.list("/data"))
        if (/-\d+$/.test(name) && !name.startsWith("__cluster_metadata")) await disk.removeDirectory(`/data/${name}`)
    },
  ],
]
for (const [what, remove] of deletions)
  test(`a replica whose ${what} deleted fetches its records again, and never leads without them`, () =>
    inStory(async (s) => {
      const { machine } = s.t.of(1)
      await s.start(1, 2, 3)
      await s.createTopic()
      await s.produce(10)
      await s.t.stop(1)
      machine.restart()
      await remove(machine.env.disk)
      machine.crash("kill")
      await s.t.stop(2)
      await s.expectAllAfterStartOf1And2(10)
    }))

test("the missing folder of a topic that is seconds old is noticed after a crash", () =>
  inStory(async (s) => {
    const { machine } = s.t.of(1)
    await s.start(1, 2, 3)
    await s.createTopic()
    await s.produce(10)
    await s.t.passTime(6000)
    s.t.crash(1)
    machine.restart()
    await machine.env.disk.removeDirectory("/data/t-0")
    await (await machine.env.disk.open("/data/accept-missing-folders", { create: true })).close()
    machine.crash("kill")
    await s.t.stop(2)
    await s.expectAllAfterStartOf1And2(10)
  }))

test("a broker whose own settings do not sync records does not lead after a power cut, whatever the controller's settings are", () =>
  inStory(async (s) => {
    for (const id of [1, 2]) s.settings.set(id, { "ottla.flush.policy": "replicated" })
    await s.start(1, 2, 3)
    await s.createTopic()
    await s.produce(10)
    s.t.crash(1, "power")
    await s.t.stop(2)
    await s.expectAllAfterStartOf1And2(10)
  }))

test("a change of a topic to flush syncs its existing records", () =>
  inStory(async (s) => {
    await s.start(1, 2, 3)
    await s.createTopic({ "ottla.flush.policy": "replicated" })
    await s.produce(10)
    await s.alterTopic({ "ottla.flush.policy": "flush" })
    await s.t.passTime(3000)
    s.t.crash(1, "power")
    await s.t.stop(2)
    await s.start(1)
    await s.t.until("broker 1 has its records and leads", async () => (await s.leader(1)) === 1 || undefined)
    await s.start(2)
    await s.expectRecords(10)
  }))

test("a crash at any step of a start leaves a healthy replica an eligible leader", () =>
  inStory(async (s) => {
    const { machine } = s.t.of(1)
    const { disk } = machine
    /**
     * Starts broker 1 and ends it at the `step`th disk operation after it stores its incarnation id. False: it had
     * fewer.
     */
    const startInPart = async (step: number, how: "kill" | "power"): Promise<boolean> => {
      let calls = 0
      const ended = new Promise<boolean>((resolve) => {
        disk.intercept = ({ path }) => {
          if (calls > 0 || path.endsWith("broker-lives.tmp")) calls++
          if (calls === step)
            s.t.world.at(0, "the end of a start", () => {
              s.t.crash(1, how)
              resolve(true)
            })
          return undefined
        }
      })
      const isEnded = await Promise.race([ended, s.start(1).then(() => false)])
      disk.intercept = undefined
      return isEnded
    }
    await s.start(1, 2, 3)
    await s.createTopic()
    await s.produce(3)
    await s.t.stop(2)
    s.t.crash(1)
    for (let step = 1; await startInPart(step, step % 2 === 0 ? "kill" : "power"); step++) {
      // Another interrupted start finds the result of this one.
      if (step % 3 === 0) await startInPart(step - 1, "kill")
      await s.start(1)
      await s.t.until(
        `broker 1 leads after a crash at step ${step}`,
        async () => (await s.leader(1)) === 1 || undefined,
      )
      s.t.crash(1)
    }
    assert.ok(!s.t.hasLogged(/may not lead/))
  }))

test("a full disk that cannot store the incarnation id does not look like an older copy later", () =>
  inStory(async (s) => {
    const { disk } = s.t.of(1).machine
    await s.start(1, 2, 3)
    await s.createTopic()
    await s.produce(3)
    await s.t.stop(2)
    s.t.crash(1)
    disk.intercept = ({ kind, path }) =>
      kind === "write" && path.endsWith("broker-lives.tmp") ? { error: "ENOSPC" } : undefined
    for (const isFull of [true, true, false, false]) {
      if (!isFull) disk.intercept = undefined
      await s.start(1)
      await s.t.until("broker 1 leads", async () => (await s.leader(1)) === 1 || undefined)
      s.t.crash(1, "power")
    }
  }))
