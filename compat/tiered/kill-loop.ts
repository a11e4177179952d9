/**
 * Tests tiered storage on three brokers and a real S3 server, while these are killed.
 *
 * Afterwards each acknowledged record must be at its offset, the disks must be small, a broker without its replicas
 * must catch up, the objects must be those of the metadata, and the deletion of the topics must empty the bucket.
 */
import { readdirSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { Reader } from "../../src/core/base/reader.js"
import { Client } from "../../src/client/index.js"
import { contentOf, listAll } from "../../src/core/env/objects.conformance.js"
import {
  remoteLogSegmentMetadataRecord as added,
  remoteLogSegmentMetadataUpdateRecord as updated,
} from "../../src/core/protocol/messages/remote-log-records.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import { segmentStates } from "../../src/broker/storage/tiered/remote-segment.js"
import { eventually } from "../../verify/harness/until.js"
import { Cluster, type ClusterNode } from "../../verify/harness/cluster.js"
import { ClusterView } from "../cluster/view.js"
import { expect, expectEqual, repository, runOk, tail } from "../work.js"
import { History } from "./history.js"
import { checkSearchByTime, readAll, readWithJava } from "./readers.js"
import { type S3Product, S3Server } from "./s3-servers.js"
import { checkStoreRules } from "./store-rules.js"
import { succeeded } from "./succeeded.js"

const [topic, partitions, segmentBytes] = ["events", 3, 128 << 10]
/** Its first segment is uploaded in parts. */
const large = { topic: "large", segmentBytes: 34 << 20, records: 70, recordBytes: 512 << 10 }
const metadataTopic = "__remote_log_metadata"
const tiered = { "remote.storage.enable": "true", "local.retention.bytes": "1" }

const brokerSettings = {
  "ottla.http.listeners": "",
  "remote.log.manager.task.interval.ms": "200",
  "log.retention.check.interval.ms": "200",
  "log.segment.delete.delay.ms": "100",
  "ottla.remote.delete.delay.ms": "1000",
  "rlmm.config.remote.log.metadata.topic.num.partitions": "3",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "group.initial.rebalance.delay.ms": "0",
}

export interface LoopOptions {
  readonly product: S3Product
  readonly rounds: number
  readonly seed: string
}

export async function tieredKillLoop(options: LoopOptions): Promise<string> {
  const server = await S3Server.start(options.product)
  const rules = await checkStoreRules(server, options.product)
  const cluster = await Cluster.create({
    settings: { ...brokerSettings, ...server.brokerSettings() },
  })
  await cluster.start()
  const client = new Client({ bootstrap: cluster.bootstrap, logger: { info() {}, warn() {}, error() {} } })
  try {
    return `${rules} rules of the store; ${await new Run(server, cluster, client).all(options)}`
  } catch (error) {
    const logs = cluster.nodes.map(({ id, output }) => `node ${id}:\n${tail(output, 12)}`)
    throw new Error([`seed ${options.seed}: ${(error as Error).message}`, ...logs].join("\n"), { cause: error })
  } finally {
    await Promise.all([server.kill(), cluster.kill()])
    void client.close().catch(() => {})
  }
}

class Run {
  readonly #view: ClusterView

  constructor(
    private readonly server: S3Server,
    private readonly cluster: Cluster,
    private readonly client: Client,
  ) {
    this.#view = new ClusterView(cluster.bootstrap)
  }

  async all({ rounds, seed }: LoopOptions): Promise<string> {
    const { client, cluster } = this
    succeeded(
      await client.admin().createTopics([
        { name: topic, partitions, configs: { ...tiered, "internal.segment.bytes": String(segmentBytes) } },
        { name: large.topic, partitions: 1, configs: { ...tiered, "segment.bytes": String(large.segmentBytes) } },
      ]),
    )
    const history = new History(client, topic, partitions)
    const largeValue = (index: number) => contentOf(large.recordBytes / 2, String(index)).toString("hex")
    try {
      const values = Array.from({ length: large.records }, (_, index) => largeValue(index))
      await client.producer().sendAll(values.map((value) => ({ topic: large.topic, value })))
      const random = new SeededRandom(seed)
      for (let round = 0; round < rounds; round++) await this.#fault(round, random)
    } finally {
      await history.stop()
    }
    await this.#copied()
    const replaced = await this.#replaceBroker()
    const all = await readAll(client, topic, "read_uncommitted")
    history.check("Ottla's consumer", all, false)
    await checkSearchByTime(client, topic, all)
    const committed = await readAll(client, topic, "read_committed")
    history.check("Ottla's consumer of committed records", committed, true)
    history.check("Java's consumer", await readWithJava(cluster.bootstrap, topic, committed.length), true)
    const values = (await readAll(client, large.topic, "read_uncommitted")).map(({ value }) => value)
    expect(
      values.length === large.records && values.every((value, i) => value === largeValue(i)),
      "a large record differs",
    )
    await replaced.start()
    const objects = await eventually("the objects are those of the metadata", () => this.#compareObjects())
    await this.#checkCommand()
    await this.#deleteTopics()
    cluster.expectAlive()
    return `${rounds} rounds, ${history.counts}, ${objects} objects`
  }

  /** Kills in turn: a broker, the store, both, all brokers. */
  async #fault(round: number, random: SeededRandom): Promise<void> {
    const { cluster, server } = this
    const leader = cluster.node(random.pick(await this.#view.inSync(topic)).leader)
    const victims = [[leader], [server], [leader, server], cluster.nodes][round % 4]!
    await sleep(random.between(300, 1200))
    cluster.expectAlive()
    await Promise.all(victims.map((victim) => victim.kill()))
    await sleep(random.between(0, 1000))
    await Promise.all(victims.map((victim) => victim.start()))
  }

  /** Waits until all full segments are in the store and have left all disks. */
  async #copied(): Promise<void> {
    const all = [{ topic: large.topic, partition: 0 }, ...indexes.map((partition) => ({ topic, partition }))]
    await eventually("all full segments are copied", async () => {
      for (const log of succeeded(await this.client.admin().describeRemoteLogs(all))) {
        const { remote, problem, localStartOffset } = log
        const name = `${log.topic}-${log.partition}`
        expect(
          remote?.copyLagSegments === 0 && problem === null,
          `${name}: ${remote?.copyLagSegments} are left; ${problem}`,
        )
        expect(localStartOffset > 0n, `${name} begins on the disk`)
      }
      for (const node of this.cluster.nodes)
        for (const partition of indexes) {
          const bytes = logBytes(node, partition)
          expect(bytes <= 2 * segmentBytes, `node ${node.id} has ${bytes} bytes of ${topic}-${partition}`)
        }
    })
  }

  /** Removes all replicas of a broker, and lets it catch up and lead. Returns another broker, which is stopped. */
  async #replaceBroker(): Promise<ClusterNode> {
    const [node, other] = [this.cluster.node(3), this.cluster.node(1)]
    await this.#view.inSync(topic)
    await node.kill()
    for (const name of readdirSync(node.directory))
      if (name !== "__cluster_metadata-0" && /-\d+$/.test(name)) rmSync(join(node.directory, name), { recursive: true })
    writeFileSync(join(node.directory, "accept-missing-folders"), "")
    await node.start()
    await this.#copied()
    const moves = indexes.map((partition) => ({ topic, partition, replicas: [3, 2, 1] }))
    succeeded(await this.client.admin().alterPartitionReassignments(moves))
    await eventually("the replaced broker leads", async () => {
      await this.#view.electPreferred()
      expectEqual(
        (await this.#view.inSync(topic)).map(({ leader }) => leader),
        indexes.map(() => node.id),
        "leaders",
      )
    })
    await other.stop()
    return other
  }

  async #compareObjects(): Promise<number> {
    const states = new Map<string, number>()
    await using consumer = this.client.consumer({ topics: [metadataTopic], until: "latest" })
    for await (const { value } of consumer.records()) {
      const reader = new Reader(value!)
      const [, key] = [reader.uvarint(), reader.uvarint(), reader.uvarint()]
      const record =
        key === added.key ? added.read(reader, 0) : key === updated.key ? updated.read(reader, 0) : undefined
      if (record !== undefined) states.set(record.remoteLogSegmentId.id, record.remoteLogSegmentState)
    }
    const keys = await this.#keys()
    for (const key of keys) {
      const id = /(.{22})\.seg$/.exec(key)?.[1] ?? ""
      expect(states.get(id) === segmentStates.copied, `${key} has the state ${states.get(id)}`)
      states.delete(id)
    }
    for (const [id, state] of states)
      expect(state === segmentStates.deleted, `${id} has the state ${state} and no object`)
    return keys.length
  }

  async #checkCommand(): Promise<void> {
    const command = [join(repository, "dist/ottla.js"), "topic", "tier", topic, "--bootstrap", this.cluster.bootstrap]
    await eventually("ottla topic tier shows the store", async () => {
      const output = await runOk(process.execPath, command)
      expect(/^topic events: [\d.]+ \w+ in s3:\/\/events, .* 0 B to copy$/m.test(output), output)
    })
  }

  async #deleteTopics(): Promise<void> {
    succeeded(await this.client.admin().deleteTopics([topic, large.topic]))
    await this.cluster.node(2).kill()
    await this.cluster.node(2).start()
    await eventually("the bucket is empty", async () => expectEqual(await this.#keys(), [], "objects"))
    const store = this.server.open()
    expectEqual(await store.abortUploads("").finally(() => store.close()), 0, "unfinished uploads")
  }

  async #keys(): Promise<string[]> {
    const store = this.server.open()
    return (await listAll(store, "").finally(() => store.close()))
      .map(({ key }) => key)
      .filter((key) => !key.endsWith("/store.json"))
  }
}

const indexes = Array.from({ length: partitions }, (_, index) => index)

function logBytes({ directory }: ClusterNode, partition: number): number {
  const folder = join(directory, `${topic}-${partition}`)
  const files = readdirSync(folder).filter((name) => name.endsWith(".log"))
  return files.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)
}
