/** Creates, connects and stops the parts of tiered storage on a broker, and collects their metrics. */
import type { BrokerId } from "../../../core/base/ids.js"
import type { InternalTopicSettings } from "../../../broker/requests/internal-topic-creation.js"
import { isInternalTopic } from "../../../broker/requests/internal-topics.js"
import { TokenBucket } from "../../../broker/requests/quotas/token-bucket.js"
import type { Services, TieredServices } from "../../../broker/requests/services.js"
import type { TieredStorageConfig } from "../../../core/config/tiered-storage.js"
import { copiedSample } from "../../../broker/coordinator/tiered/copied-sample.js"
import { ObjectCleanup } from "../../../broker/coordinator/tiered/object-cleanup.js"
import { SegmentCoordinator, segmentWriteTimeoutMs } from "../../../broker/coordinator/tiered/segment-coordinator.js"
import { metadataPartitionOf, remoteLogMetadataTopic } from "../../../broker/coordinator/tiered/segment-records.js"
import type { Timer } from "../../../core/env/env.js"
import type { ObjectStore } from "../../../core/env/objects.js"
import { resultWithin } from "../../../core/env/waiting.js"
import { emptyImage, type MetadataImage } from "../../../broker/metadata/image.js"
import { deletesObjects, restoreOf } from "../../../broker/metadata/restored.js"
import { backupIntervalSetting, objectStores } from "../../../broker/metadata/store-use.js"
import { BrokerPeers } from "../../../core/net/broker-peers.js"
import { PeerError } from "../../../core/net/peer.js"
import type { Samples } from "../../../core/observe/exposition.js"
import type { LongWork } from "../../../core/env/long-work.js"
import { syncRemoteSegments } from "../../../core/protocol/messages/sync-remote-segments.js"
import { SegmentLists, type SyncAnswer, type SyncRequest } from "../../../broker/replication/tiered/segment-lists.js"
import type { Quota } from "../../../broker/replication/tiered/tier-context.js"
import { Tiering } from "../../../broker/replication/tiered/tiering.js"
import { ChunkCache } from "../../../broker/storage/tiered/chunk-cache.js"
import { MarkedStore } from "../../../broker/storage/tiered/marked-store.js"
import { ObjectReader } from "../../../broker/storage/tiered/object-reader.js"
import type { BrokerPart, PartContext } from "./part.js"
import type { Condition } from "../../../core/observe/conditions.js"

/** Apache Kafka ignores a folder with this name in a log directory. */
const cacheFolder = "remote-log-index-cache"
const quotaBurstMs = 1000
/** The store is tested at most once in this time, and a request waits this long for the result. */
const probeIntervalMs = 1000
const probeWaitMs = 2000
const topicsNamedMax = 10

export const remoteMetadataTopicSettings = ({ metadataTopic }: TieredStorageConfig): InternalTopicSettings => ({
  numPartitions: metadataTopic.partitions,
  replicationFactor: metadataTopic.replicationFactor,
  replicationFactorIsDefault: metadataTopic.replicationFactorIsDefault,
  minimumIsDefault: metadataTopic.minIsrIsDefault,
  configs: {
    "cleanup.policy": "delete",
    "retention.ms": "-1",
    "retention.bytes": "-1",
    "segment.bytes": String(16 << 20),
    "min.insync.replicas": String(metadataTopic.minIsr),
    "unclean.leader.election.enable": "false",
    "remote.storage.enable": "false",
    // Local segments are removed because of these records.
    "ottla.flush.policy": "flush",
  },
})

/** For the registration of the broker. The controller knows the dynamic settings itself. */
export function objectStoreOf({ tiered, configs }: Pick<Services, "tiered" | "configs">): number {
  if (tiered === undefined) return objectStores.none
  return configs.brokerNumber(backupIntervalSetting, emptyImage) > 0 ? objectStores.withBackups : objectStores.present
}

/** `settings` is undefined if the broker has no tiered storage. */
export function tieredPart(context: PartContext, settings: TieredStorageConfig | undefined): BrokerPart<"tiered"> {
  const tiered = settings && new TieredStorage({ ...context, settings })
  return {
    services: { tiered },
    onServing: () => tiered?.onMetadata(),
    conditions: () => tiered?.conditions() ?? [],
    collect: (samples, longWork) => tiered?.collect(samples, longWork),
    stop: () => tiered?.stop(),
  }
}

class TieredStorage implements TieredServices {
  readonly tiering: Tiering
  readonly segments: SegmentCoordinator
  readonly #store: ObjectStore
  readonly #reader: ObjectReader
  readonly #cleanup: ObjectCleanup
  readonly #peers: BrokerPeers
  #image: MetadataImage | undefined
  #cleanupTimer: Timer | undefined
  /** The request that is testing the store. */
  #probe: Promise<void> | undefined
  #probedMs = Number.NEGATIVE_INFINITY
  #storeProblem: string | undefined
  #isStopped = false

  constructor(private readonly options: PartContext & { readonly settings: TieredStorageConfig }) {
    const { settings, node, logs, replicas, image, onBroken } = options
    const { env, nodeId, configs, clusterId } = node
    const directory = logs.directories.find((each) => each.failureReason === undefined) ?? logs.directories[0]!
    const path = `${settings.cachePath ?? `${directory.path}/${cacheFolder}`}/ottla-chunks-${clusterId}-${nodeId}`
    const clusterPrefix = `${settings.keyPrefix}${clusterId}/`
    const isTiered = (topic: string): boolean => configs.logConfig(topic).remoteStorage
    const mayDelete = () => configs.brokerText(deletesObjects)?.trim().toLowerCase() === "true"
    const isReadOnly = (): boolean => restoreOf(image()).backup !== undefined && !mayDelete()
    const store = new MarkedStore(env.objects!.open(settings.store), {
      env,
      clusterPrefix,
      isReadOnly,
      logDirectory: directory.path,
      sample: () => copiedSample(image(), isTiered, clusterPrefix, (brokerId, asked) => this.#send(brokerId, asked)),
    })
    const shared = {
      env,
      store,
      gate: logs.gate,
      clusterPrefix,
      deleteDelayMs: settings.deleteDelayMs,
      // Both are needed, because metadata from a backup may be older than the day when tiering was switched on.
      isSwitchedOff: (topic: string) =>
        !configs.logConfig(topic).remoteStorage &&
        configs.topicValue(topic, "remote.log.delete.on.disable").trim().toLowerCase() === "true",
    }
    this.#store = store
    this.#peers = new BrokerPeers(options)
    const isDiskAlmostFull = (): boolean => settings.cachePath === undefined && directory.space.isAlmostFull
    this.#reader = new ObjectReader(
      env,
      store,
      new ChunkCache({ env, path, bytesMax: settings.cacheBytes, isDiskAlmostFull }),
    )
    const batchBytesMax = () => configs.logConfig(remoteLogMetadataTopic).maxMessageBytes
    this.segments = new SegmentCoordinator({ ...shared, replicas, image, batchBytesMax, onBroken })
    this.#cleanup = new ObjectCleanup({ ...shared, nodeId, image, mayDelete, shards: this.segments.shards })
    this.tiering = new Tiering({
      ...shared,
      reader: this.#reader,
      lists: new SegmentLists({
        find: async (partition) => {
          if (!this.#isStopped) await options.internalTopics.ensure(remoteLogMetadataTopic)
          const partitions = image().topics.get(remoteLogMetadataTopic)?.partitions ?? []
          return partitions[metadataPartitionOf(partition, partitions.length)]?.leader ?? -1
        },
        send: (brokerId, partitions) => this.#send(brokerId, partitions),
      }),
      isReadOnly,
      intervalMs: () => this.#intervalMs,
      copyQuota: this.#quota("remote.log.manager.copy.max.bytes.per.second"),
      fetchQuota: this.#quota("remote.log.manager.fetch.max.bytes.per.second"),
      partitions: () => [...replicas.partitions()].filter(({ topic }) => !isInternalTopic(topic)),
      trustedWallMs: () => logs.trustedClock.wallMs(),
      checkpointLogStart: (partition) => replicas.checkpointLogStartOffset(partition),
    })
  }

  get storeName(): string {
    return this.#store.name
  }

  async storeProblem(): Promise<string | undefined> {
    const { env } = this.options.node
    if (this.#probe === undefined && env.clock.monotonicMs() - this.#probedMs >= probeIntervalMs)
      this.#probe = this.#store
        .list(`${this.options.settings.keyPrefix}${this.options.node.clusterId}/probe/`)
        .then(
          () => undefined,
          (error: unknown) => (error as Error).message,
        )
        .then((problem) => {
          if (problem !== undefined && problem !== this.#storeProblem && !this.#isStopped)
            env.log.log("error", "the object store cannot be used", { problem })
          this.#storeProblem = problem
          this.#probedMs = env.clock.monotonicMs()
          this.#probe = undefined
        })
    if (this.#probe !== undefined) await resultWithin(env.timers, probeWaitMs, this.#probe)
    return this.#probe === undefined
      ? this.#storeProblem
      : (this.#storeProblem ?? `${this.storeName} does not answer yet`)
  }

  /** Also tests the store again. The result counts from the next call on. */
  conditions(): Condition[] {
    const led = [...this.tiering.replicas()].filter(
      ({ partition }) => partition.isLeader && partition.log.config.remoteStorage,
    )
    if (led.length === 0) return []
    void this.storeProblem()
    const failing = this.#storeProblem === undefined ? led.filter(({ problems }) => problems.size > 0) : led
    if (failing.length === 0) return []
    const topics = [...new Set(failing.map(({ partition }) => partition.topic))]
    const names = topics.slice(0, topicsNamedMax).join(", ") + (topics.length > topicsNamedMax ? ", ..." : "")
    const [problem = this.#storeProblem] = failing[0]!.problems.values()
    const remedy = "see `ottla topic tier NAME`, and check the object store"
    return [{ kind: "tiered-storage", level: "near", text: `tiered storage fails for ${names}: ${problem}`, remedy }]
  }

  get #intervalMs(): number {
    return this.options.node.configs.brokerNumber("remote.log.manager.task.interval.ms")
  }

  #quota(setting: string): Quota {
    const { env, configs, image } = this.options.node
    const bucket = new TokenBucket(env.clock, configs.brokerNumber(setting), quotaBurstMs)
    let readIn = image().configs
    return {
      waitMs: () => {
        if (readIn !== image().configs) bucket.perSecond = configs.brokerNumber(setting)
        readIn = image().configs
        return bucket.waitMs()
      },
      take: (bytes) => bucket.take(bytes),
    }
  }

  async #send(brokerId: BrokerId, partitions: SyncRequest[]): Promise<readonly SyncAnswer[] | string> {
    const { nodeId } = this.options.node
    if (this.#isStopped) return "the broker is stopping"
    if (brokerId === nodeId) return Promise.all(partitions.map((each) => this.segments.sync(nodeId, each)))
    const peer = this.#peers.of(brokerId)
    if (peer === undefined) return `the address of broker ${brokerId} is unknown`
    try {
      const timeoutMs = 3 * segmentWriteTimeoutMs
      const answer = await peer.request(syncRemoteSegments, { brokerId: nodeId, partitions }, { timeoutMs })
      answer.release()
      const isOff = answer.response.partitions.length === 0
      return isOff ? `broker ${brokerId} lacks remote.log.storage.system.enable=true` : answer.response.partitions
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return `broker ${brokerId}: ${error.message}`
    }
  }

  /** The broker serves clients, and its replicas follow the newest metadata. */
  onMetadata(): void {
    const before = this.#image
    const image = (this.#image = this.options.image())
    this.segments.shards.followLeaderships()
    this.tiering.onMetadata()
    if (before === undefined) {
      this.#cleanUpLater()
      void this.storeProblem()
    } else if (image.topicNames !== before.topicNames || image.configs !== before.configs) this.#cleanup.followTopics()
  }

  #cleanUpLater(): void {
    if (this.#isStopped) return
    this.#cleanupTimer = this.options.node.env.timers.after(this.#intervalMs, () => {
      this.#cleanup.round().then(() => this.#cleanUpLater(), this.options.onBroken)
    })
  }

  async collect(samples: Samples, longWork: LongWork): Promise<void> {
    const topics = new Map<string, { bytes: number; segments: number; lagBytes: number; lagSegments: number }>()
    let { bytes: deleteLagBytes } = this.#cleanup.pending
    let doubted = 0
    for (const replica of [...this.tiering.replicas()]) {
      await longWork.step()
      doubted += replica.unreadableSegments
      const usage = replica.partition.isLeader ? await this.tiering.usage(replica) : undefined
      if (usage === undefined) continue
      const { topic } = replica.partition
      const sums = topics.get(topic) ?? { bytes: 0, segments: 0, lagBytes: 0, lagSegments: 0 }
      topics.set(topic, sums)
      sums.bytes += usage.remoteBytes
      sums.segments += usage.remoteSegments
      sums.lagBytes += usage.copyLagBytes
      sums.lagSegments += usage.copyLagSegments
      deleteLagBytes += usage.deleteLagBytes
    }
    for (const [topic, { bytes, segments, lagBytes, lagSegments }] of topics) {
      samples.add("ottla_remote_log_size_bytes", bytes, { topic })
      samples.add("ottla_remote_log_segments", segments, { topic })
      samples.add("ottla_remote_copy_lag_bytes", lagBytes, { topic })
      samples.add("ottla_remote_copy_lag_segments", lagSegments, { topic })
    }
    const { counts, errors } = this.tiering.context
    const downloads = this.#reader.counts
    samples.add("ottla_remote_copy_bytes_total", counts.copiedBytes)
    samples.add("ottla_remote_copy_segments_total", counts.copiedSegments)
    samples.add("ottla_remote_fetch_bytes_total", counts.readBytes)
    samples.add("ottla_remote_download_bytes_total", downloads.bytes)
    samples.add("ottla_remote_download_requests_total", downloads.requests)
    samples.add("ottla_remote_cache_reads_total", downloads.cacheHits, { result: "hit" })
    samples.add("ottla_remote_cache_reads_total", downloads.cacheMisses, { result: "miss" })
    samples.add("ottla_remote_cache_bytes", this.#reader.cache.bytes)
    samples.add("ottla_remote_deleted_objects_total", this.#cleanup.counts.deletedObjects)
    samples.add("ottla_remote_delete_lag_bytes", deleteLagBytes)
    samples.add("ottla_remote_unreadable_segments", doubted)
    for (const [operation, count] of Object.entries({ ...errors, delete: this.#cleanup.counts.errors }))
      samples.add("ottla_remote_errors_total", count, { operation })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#cleanupTimer?.cancel()
    this.tiering.stop()
    this.segments.shards.stop()
    this.#peers.close()
    this.#store.close()
    await this.#reader.cache.close()
  }
}
