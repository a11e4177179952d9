/**
 * Tests the journals of one machine with two log directories (invariants J1 to J8).
 *
 * Logs get small and large appends, and are truncated, compacted, shortened, moved, deleted and created again. The
 * machine crashes at any disk operation, also during a replay, and its disk fails or fills up.
 */
import { defaultLogConfig, type LogConfig } from "../../src/core/config/log-config.js"
import { DiskError } from "../../src/core/env/env.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { copyLog } from "../../src/broker/replication/replica-copy.js"
import type { SimulatedNode } from "../../src/core/sim/node.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { defaultCleanerSettings } from "../../src/broker/storage/compaction/log-cleaner.js"
import { anyReason } from "../../src/broker/storage/fixtures/any-reason.js"
import { writePathLimits } from "../../src/broker/storage/directory/write-path.js"
import type { Log } from "../../src/broker/storage/log/log.js"
import { LogManager } from "../../src/broker/storage/log-manager.js"
import { ViolationError } from "../history.js"
import { LogModel } from "./journal/log-model.js"
import type { Workload } from "./workload.js"
import { windowsOf } from "./windows-seeds.js"

/** A log that is created again has the same id, as a replica that returns to a broker. */
const topicId = "AAAAAAAAAAAAAAAAAAAAAQ"
const capacityBytes = 1 << 28

function draw(random: SeededRandom) {
  const some = (chance: number) => (random.chance(0.6) ? chance : 0)
  return {
    lives: random.between(4, 10),
    logs: random.between(1, 5),
    stepsPerLife: random.magnitude(4, 64),
    pauseMsMax: random.pick([1, 1, 4, 200]),
    valueBytesMax: random.magnitude(16, 4096),
    segmentBytes: random.pick([8192, 8192, 32_768, 1 << 20]),
    hotCacheBytes: random.pick([0, 1 << 20]),
    checkpointIntervalMs: random.pick([20, 60_000]),
    chances: { bulk: some(0.03), truncate: some(0.05), shorten: some(0.05), move: some(0.02), delete: some(0.02) },
    syncErrorChance: some(1 / random.magnitude(20, 400)),
    fullChance: some(0.01),
    slowChance: some(0.03),
    syncFileSystem: random.chance(0.7),
    keepsUnwritten: random.chance(0.7),
  }
}

class JournalRun {
  readonly #node: SimulatedNode
  readonly #random: SeededRandom
  readonly #models: LogModel[]
  readonly #counts = { records: 0, crashes: 0, truncations: 0, moves: 0, deletedTopics: 0 }
  #manager!: LogManager
  #over: (how: "crashed" | "failed") => void = () => {}

  constructor(
    world: World,
    private readonly options: ReturnType<typeof draw>,
  ) {
    const { syncFileSystem, keepsUnwritten, logs } = options
    this.#random = world.random.fork("workload")
    this.#node = world.addNode("broker", {
      disk: { capacityBytes, syncFileSystem, keepsUnwritten, windows: windowsOf(world) },
    })
    this.#models = Array.from({ length: logs }, (_, index) => new LogModel(`t${index}`, index % 2 === 1))
  }

  async run(): Promise<Record<string, number>> {
    for (let life = 0; life < this.options.lives; life++) await this.#live()
    await this.#open()
    return this.#counts
  }

  async #live(): Promise<void> {
    const { disk } = this.#node
    const random = this.#random
    const over = new Promise<"crashed" | "failed">((resolve) => (this.#over = resolve))
    const crash = random.pick(["power", "power", "kill"] as const)
    const operation = disk.operationCount + random.magnitude(32, 4096)
    disk.intercept = ({ number }) => {
      if (number !== operation) return undefined
      this.#over("crashed")
      return { crash, when: random.pick(["before", "after"] as const) }
    }
    const work = this.#work().catch((error: unknown) => {
      if (error instanceof DiskError) return "failed"
      throw error
    })
    // After a failed sync, the next process finds bytes in the page cache that the disk does not have.
    this.#node.crash((await Promise.race([work, over])) === "failed" ? "kill" : crash)
    this.#counts.crashes++
    disk.intercept = undefined
    disk.heal()
    disk.options.capacityBytes = capacityBytes
    this.#node.restart()
  }

  #configOf(topic: string): LogConfig {
    const compact = this.#models.some((model) => model.topic === topic && model.isCompacted)
    const { segmentBytes } = this.options
    return { ...defaultLogConfig, segmentBytes, cleanupPolicy: { compact, delete: true }, retentionMs: -1 }
  }

  async #open(): Promise<void> {
    const manager = await LogManager.open(this.#node.env, {
      directories: ["/a", "/b"],
      nodeId: 1,
      configOf: (topic) => this.#configOf(topic),
      hotCacheBytes: this.options.hotCacheBytes,
      checkpointIntervalMs: this.options.checkpointIntervalMs,
      cleanerSettings: () => ({ ...defaultCleanerSettings, backoffMs: 0, chunkBytes: 8192 }),
      onDirectoryFailed: () => this.#over("failed"),
    })
    this.#manager = manager
    if (manager.directories.some(({ lifeRecord }) => lifeRecord.lostMore))
      throw new ViolationError("a start reports lost records")
    for (const future of [...manager.futureLogs()]) await manager.delete(future, anyReason)
    for (const log of manager.logs()) if (log.topicId !== topicId) await manager.assignTopicId(log, topicId)
    for (const model of this.#models) await model.recovered(manager.get(model.topic, 0))
  }

  async #work(): Promise<void> {
    await this.#open()
    const { syncErrorChance, slowChance } = this.options
    if (this.#random.chance(0.5)) Object.assign(this.#node.disk.options, { syncErrorChance, slowChance })
    await Promise.all(this.#models.map((model) => this.#use(model)))
    if (this.#random.chance(0.2)) await this.#manager.close()
  }

  async #use(model: LogModel): Promise<void> {
    const { chances, stepsPerLife, pauseMsMax, fullChance } = this.options
    const { disk, env } = this.#node
    const random = this.#random
    for (let step = 0; step < stepsPerLife; step++) {
      const log = this.#manager.get(model.topic, 0) ?? (await this.#create(model))
      if (random.chance(fullChance)) {
        disk.options.capacityBytes = disk.usedBytes + random.int(4096)
        env.timers.after(random.magnitude(1, 4096), () => (disk.options.capacityBytes = capacityBytes))
      }
      if (random.chance(chances.truncate)) await this.#truncate(model, log)
      else if (random.chance(chances.shorten)) await this.#shorten(model, log)
      else if (random.chance(chances.move)) await this.#move(log)
      else if (random.chance(chances.delete)) await this.#delete(model, log)
      else this.#append(model, log, random.chance(chances.bulk))
      await new Promise<void>((resolve) => env.timers.after(random.int(pauseMsMax * 1000) / 1000, resolve))
    }
  }

  async #create(model: LogModel): Promise<Log> {
    model.presence = "unknown"
    const { directoryId } = this.#manager.directories[0]!
    const config = this.#configOf(model.topic)
    const log = await this.#manager.create(model.topic, 0, { topicId, config, directoryId })
    model.presence = "present"
    return log
  }

  #append(model: LogModel, log: Log, isBulk: boolean): void {
    log.listener = {
      ...log.listener,
      onAdvance: () => {
        if (!log.takesAppends) return
        model.flushedOffset = Math.max(model.flushedOffset, log.flushedOffset)
        // The records above it can be truncated.
        log.updateHighWatermark(Math.max(log.highWatermark, log.flushedOffset - 8))
      },
    }
    const nowMs = this.#node.env.clock.wallMs()
    for (let bytes = 0; bytes < (isBulk ? writePathLimits.directBytesMin : 1);) {
      const record = { key: `k${this.#random.int(8)}`, id: this.#counts.records++ }
      const value = Buffer.alloc(isBulk ? 7000 : 4 + this.#random.int(this.options.valueBytesMax), record.id | 1)
      value.writeUInt32BE(record.id)
      const batch = buildBatch({ records: [{ key: Buffer.from(record.key), value }], timestamp: nowMs })
      bytes += batch.length
      const result = log.append(batch, { origin: "client", leaderEpoch: 0, nowMs, release: () => batch.fill(0) })
      if (result.ok) model.records[result.baseOffset] = record
    }
  }

  async #truncate(model: LogModel, log: Log): Promise<void> {
    const committed = Math.max(log.highWatermark, model.deletableBelow, model.isCompacted ? log.baseOffsets.at(-1)! : 0)
    if (committed >= log.logEndOffset) return
    const offset = this.#random.between(committed, log.logEndOffset - 1)
    model.flushedOffset = Math.min(model.flushedOffset, offset)
    await log.truncateTo(offset, anyReason)
    if (log.offlineReason === undefined) model.records.length = offset
    this.#counts.truncations++
  }

  async #shorten(model: LogModel, log: Log): Promise<void> {
    const offset = this.#random.between(log.logStartOffset, log.highWatermark)
    model.deletableBelow = Math.max(model.deletableBelow, offset)
    log.maybeIncrementLogStartOffset(offset, anyReason)
    if ((await log.deleteOldSegments(this.#node.env.clock.wallMs())) > 0) model.removedBelow = log.baseOffsets[0]!
  }

  async #move(log: Log): Promise<void> {
    const manager = this.#manager
    const { directoryId } = manager.directories.find((directory) => directory !== manager.directoryOf(log))!
    const future = await manager.create(log.topic, 0, { topicId, config: log.config, directoryId }, "future")
    const isCopied = (await copyLog(log, future, this.#node.env, () => false)) && (await future.flush())
    if (!isCopied || future.logEndOffset !== log.logEndOffset) return manager.delete(future, anyReason)
    await manager.replaceWithFuture(log.topic, 0)
    this.#counts.moves++
  }

  async #delete(model: LogModel, log: Log): Promise<void> {
    model.presence = "unknown"
    await this.#manager.delete(log, anyReason)
    if (this.#manager.failedDirectoryIds().length === 0) model.deleted()
    this.#counts.deletedTopics++
  }
}

export const journalWorkload: Workload = {
  name: "journal",
  prepare(seed) {
    const options = draw(new SeededRandom(seed).fork("options"))
    return { options, world: { buggifyArmChance: 0.8 }, run: (world) => new JournalRun(world, options).run() }
  },
}
