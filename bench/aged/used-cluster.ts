/**
 * Prepares three nodes with a topic, a group, a transactional id and a stream application, and can give them a history.
 *
 * The history is first written as a version without early compaction would leave it. The nodes then compact it, so
 * what stays is the product's decision. At last each state log grows again, to its size just before a compaction.
 */
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { succeeded } from "../../compat/upgrade/stage.js"
import { runOk } from "../../compat/work.js"
import { defaultCleanerSettings } from "../../src/broker/storage/compaction/log-cleaner.js"
import { outgrownBytes } from "../../src/broker/storage/compaction/state-logs.js"
import { cleanerOffsetFile } from "../../src/broker/storage/files/checkpoint-files.js"
import { snapshotOffsets } from "../../src/broker/storage/producers/producer-snapshots.js"
import { Client } from "../../src/client/index.js"
import { isControlBatch, isTransactionalBatch } from "../../src/core/protocol/batch-header.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { changelogSegmentBytes } from "../../src/streams/runtime/changelog-segments.js"
import { type Settings, settingsOf } from "../../verify/harness/broker-process.js"
import { nodeCount } from "../../verify/harness/cluster.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { until } from "../../verify/harness/until.js"
import { logDirectoriesOf, ottlaCluster, type Servers, stopTogether } from "../clusters.js"
import { AgedLog, batchesOf, checkpointOf, MiB, segmentSizes } from "../../verify/harness/aged-log.js"
import { type Cost, usageOf } from "./cost.js"

export const events = { topic: "events", partition: 0 } as const
export const coordinatorTopics = ["__consumer_offsets", "__transaction_state"] as const
const changelog = "pages-counts-changelog"
const stateTopics = [...coordinatorTopics, changelog]
const eventBytes = 1000 * MiB
const stateBytes = 6 * MiB
/** With the default commit interval of exactly-once streams. */
const commitsPerSecond = 10
const historyCommits = 3600 * commitsPerSecond
/** One check of the cleaner rolls a segment, and the next one compacts it. */
const lateCommits = (2 * defaultCleanerSettings.backoffMs * commitsPerSecond) / 1000

export class UsedCluster {
  /** The nodes get them at their next start. */
  #settings: Settings = {}

  private constructor(
    readonly servers: Servers,
    private readonly directory: string,
  ) {}

  static async create(home: string): Promise<UsedCluster> {
    const servers = await ottlaCluster(process.cwd()).create({
      home,
      optionsOf: () => ({ settings: cluster.#settings }),
    })
    const cluster: UsedCluster = new UsedCluster(servers, home)
    cluster.#set("offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
    cluster.#set("group.initial.rebalance.delay.ms=0", "ottla.log.check.bytes.per.second=0", "log.cleaner.enable=false")
    await servers.start()
    const client = cluster.connect()
    const hasAll = async () => (await client.admin().describeCluster()).brokers.length === nodeCount
    await until("all brokers are ready", hasAll)
    succeeded(await client.admin().createTopics([events.topic, "views"].map((name) => ({ name, partitions: 1 }))))
    const views = Array.from({ length: 100 }, (_, page) => ({ topic: "views", key: `/products/${page}`, value: "x" }))
    await client.producer().sendAll([...views, { ...events, value: "first", timestamp: Date.now() - 86_400_000 }])
    await cluster.restore()
    await client.close()
    await stopTogether(servers)
    return cluster
  }

  connect(): Client {
    return new Client({ bootstrap: this.servers.bootstrap, logger: {} })
  }

  /** Runs the stream application in a new process, until it has its counters. */
  async restore(): Promise<Cost> {
    const program = fileURLToPath(new URL("./counters.js", import.meta.url))
    return JSON.parse(await runOk(process.execPath, [program, this.servers.bootstrap]))
  }

  /** `scale`: how full the topic's segment is. Returns the cost of the first start and of compacting the history. */
  async age(scale: number): Promise<Cost> {
    const log = new AgedLog(this.#foldersOf(events.topic))
    const records = [{ value: Buffer.alloc(4200, 1) }]
    for (let timestamp = Date.now() - 3_600_000; log.activeBytes < scale * eventBytes; timestamp++)
      log.append(buildBatch({ records, timestamp }))
    log.close()
    const states = stateTopics.map((topic) => {
      const folders = this.#foldersOf(topic)
      const batches = batchesOf(folders[0]!)
      const marker = batches.findLast((batch) => isControlBatch(batch))
      const commit = marker === undefined ? batches : batches.filter((batch) => isTransactionalBatch(batch))
      const state = new AgedLog(folders)
      // Every version has compacted the earlier commits down to their markers.
      if (marker !== undefined) state.repeat([marker], historyCommits * marker.length)
      state.repeat(commit, state.activeBytes + stateBytes).close()
      return { topic, folders, commit, endOffset: state.endOffset }
    })
    settleDisk([this.directory])

    this.#set("log.cleaner.enable=true", "log.cleaner.backoff.ms=1000", "log.cleaner.min.cleanable.ratio=1")
    const beganMs = performance.now()
    await this.servers.start()
    const untilAll = (what: string, logs: typeof states, holds: (folder: string, endOffset: number) => boolean) =>
      until(what, () => logs.every(({ folders, endOffset }) => folders.every((folder) => holds(folder, endOffset))))
    // The segment of the changelog ends with its next record.
    const ofCoordinators = states.filter(({ topic }) => topic !== changelog)
    await untilAll("the logs are rolled", ofCoordinators, (folder, end) =>
      snapshotOffsets(readdirSync(folder)).includes(end),
    )
    await this.#allowCompaction()
    await untilAll("the history is compacted", states, (folder, end) => checkpointOf(folder, cleanerOffsetFile)! >= end)
    const cost = { value: performance.now() - beganMs, ...usageOf(this.servers.processes) }
    await stopTogether(this.servers)

    // Without compaction, each run meets the same sizes.
    this.#set("log.cleaner.enable=false")
    for (const { topic, folders, commit } of states) {
      const state = new AgedLog(folders)
      const closedBytes = segmentSizes(folders[0]!).reduce((sum, size) => sum + size) - state.activeBytes
      const rolledAtBytes = topic === changelog ? changelogSegmentBytes.memory : outgrownBytes(closedBytes)
      state.repeat(commit, rolledAtBytes + lateCommits * Buffer.concat(commit).length).close()
    }
    settleDisk([this.directory])
    return cost
  }

  /** Markers stay until all replicas have them, and a follower learns of this only with new records. */
  async #allowCompaction(): Promise<void> {
    await using client = this.connect()
    const admin = client.admin()
    const isInSync = async (): Promise<boolean> =>
      (await admin.describeTopics(stateTopics)).every(
        (topic) => topic.error === undefined && topic.partitions[0]!.isr.length === nodeCount,
      )
    await until("the state logs are in sync", isInSync)
    for (const key of ["first", "second"]) {
      await client.producer().send({ topic: changelog, key, value: null })
      succeeded(await admin.alterGroupOffsets("shop", [{ ...events, offset: 1n }]))
    }
    const changes = [{ name: "min.cleanable.dirty.ratio", value: "0.5" }]
    succeeded(await admin.incrementalAlterConfigs(stateTopics.map((name) => ({ type: "topic", name, changes }))))
  }

  #foldersOf(topic: string): string[] {
    return logDirectoriesOf(this.servers).map((directory) => join(directory, `${topic}-0`))
  }

  #set(...settings: string[]): void {
    this.#settings = { ...this.#settings, ...settingsOf(settings) }
  }
}
