/**
 * Prepares three nodes with a topic, a group, a transactional id and a stream application, and can give them a history.
 *
 * The history is first written as a version without early compaction would leave it. The nodes then compact it, so
 * what stays is the product's decision. At last each state log grows again, almost to the size at which it is rolled.
 */
import { appendFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { succeeded } from "../../compat/upgrade/stage.js"
import { runOk } from "../../compat/work.js"
import { outgrownBytes } from "../../src/broker/storage/compaction/state-logs.js"
import { cleanerOffsetFile } from "../../src/broker/storage/files/checkpoint-files.js"
import { Client } from "../../src/client/index.js"
import { isControlBatch, isTransactionalBatch } from "../../src/core/protocol/batch-header.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { until } from "../../verify/harness/until.js"
import { Cluster, nodeIds, ottlaCluster } from "../clusters.js"
import { host } from "../systems.js"
import { AgedLog, batchesOf, checkpointOf, MiB, segmentSizes } from "./aged-log.js"
import { type Cost, usageOf } from "./cost.js"

export const events = { topic: "events", partition: 0 } as const
export const coordinatorTopics = ["__consumer_offsets", "__transaction_state"] as const
const stateTopics = [...coordinatorTopics, "pages-counts-changelog"]
const eventBytes = 1000 * MiB
/** The segments of coordinators end at 100 MiB. */
const stateBytes = 95 * MiB

export class UsedCluster extends Cluster {
  static async create(directory: string): Promise<UsedCluster> {
    const cluster = new UsedCluster(ottlaCluster(process.cwd()), directory)
    await cluster.system.prepare(directory)
    cluster.#set("offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
    cluster.#set("group.initial.rebalance.delay.ms=0", "ottla.log.check.bytes.per.second=0", "log.cleaner.enable=false")
    await cluster.start()
    const client = cluster.connect()
    const hasAll = async () => (await client.admin().describeCluster()).brokers.length === nodeIds.length
    await until("all brokers are ready", hasAll)
    succeeded(await client.admin().createTopics([events.topic, "views"].map((name) => ({ name, partitions: 1 }))))
    const views = Array.from({ length: 100 }, (_, page) => ({ topic: "views", key: `/products/${page}`, value: "x" }))
    await client.producer().sendAll([...views, { ...events, value: "first", timestamp: Date.now() - 86_400_000 }])
    await cluster.restore()
    await client.close()
    await cluster.stop()
    return cluster
  }

  get #bootstrap(): string {
    return this.ports.map((port) => `${host}:${port}`).join(",")
  }

  connect(): Client {
    return new Client({ bootstrap: this.#bootstrap, logger: {} })
  }

  /** Runs the stream application in a new process, until it has its counters. */
  async restore(): Promise<Cost> {
    const program = fileURLToPath(new URL("./counters.js", import.meta.url))
    return JSON.parse(await runOk(process.execPath, [program, this.#bootstrap]))
  }

  /**
   * `scale`: the share of the full sizes. `dailyCommits`: those of the application, whose markers compaction keeps for
   * a day. Returns what the nodes need from their first start until they have compacted the history.
   */
  async age(scale: number, dailyCommits: number): Promise<Cost> {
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
      if (marker === undefined) state.repeat(commit, scale * stateBytes)
      else {
        // Every version has compacted the commits before the last segment down to their markers.
        const commitBytes = Buffer.concat(commit).length
        const whole = Math.floor(scale * Math.min(dailyCommits, stateBytes / commitBytes))
        state.repeat([marker], (scale * dailyCommits - whole) * marker.length)
        state.repeat(commit, state.activeBytes + whole * commitBytes)
      }
      state.close()
      return { folders, commit, endOffset: state.endOffset }
    })
    settleDisk([this.directory])

    this.#set("log.cleaner.enable=true", "log.cleaner.backoff.ms=1000")
    const beganMs = performance.now()
    await this.start()
    const isSettled = (folder: string, endOffset: number): boolean =>
      checkpointOf(folder, cleanerOffsetFile)! >= endOffset
    await until("the history is compacted", () =>
      states.every(({ folders, endOffset }) => folders.every((folder) => isSettled(folder, endOffset))),
    )
    const cost = { value: performance.now() - beganMs, ...usageOf(this.servers) }
    await this.stop()

    // Without compaction, each run meets the same sizes.
    this.#set("log.cleaner.enable=false")
    for (const { folders, commit } of states) {
      const state = new AgedLog(folders)
      const closedBytes = segmentSizes(folders[0]!).reduce((sum, size) => sum + size) - state.activeBytes
      state.repeat(commit, Math.min(stateBytes, outgrownBytes(closedBytes))).close()
    }
    settleDisk([this.directory])
    return cost
  }

  #foldersOf(topic: string): string[] {
    return this.logDirectories.map((directory) => join(directory, `${topic}-0`))
  }

  #set(...settings: string[]): void {
    for (const data of this.logDirectories)
      appendFileSync(join(data, "../server.properties"), `${settings.join("\n")}\n`)
  }
}
