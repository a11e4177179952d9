/**
 * Decides for which topics this broker may acknowledge records before they are synced, and stores this in its log
 * directories.
 *
 * A topic is stored as "not synced" before the first record is acknowledged without a sync. It is stored as "synced"
 * only after all its existing records are synced. So after a crash the controller knows which replicas have all records
 * that they acknowledged, whatever the settings of the controller are. Until all directories have stored "not synced",
 * the records of a topic are synced before they are acknowledged.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { LogConfig } from "../../core/config/log-config.js"
import { configOverrides, type MetadataImage, resourceTypes } from "../metadata/image.js"
import {
  boundedTopics,
  isSynced,
  sameTopics,
  syncedInBoth,
  type SyncedTopics,
} from "../storage/recovery/life-record.js"
import type { LogDirectory } from "../storage/directory/log-directory.js"
import type { LogManager } from "../storage/log-manager.js"

const setting = "ottla.flush.policy"

/** The topics that must be synced by their settings. */
export function topicsToSync(image: MetadataImage, configOf: (topic: string) => LogConfig): SyncedTopics {
  const syncs = (topic: string): boolean => configOf(topic).flushPolicy === "flush"
  const isDefault = syncs("")
  const others: Uuid[] = []
  for (const [key, overrides] of image.configs) {
    if (!overrides.has(setting) || !key.startsWith(`${resourceTypes.topic}:`)) continue
    const topic = image.topics.get(key.slice(key.indexOf(":") + 1))
    if (topic !== undefined && syncs(topic.name) !== isDefault) others.push(topic.topicId)
  }
  return boundedTopics(isDefault, others)
}

export interface FlushPromisesOptions {
  readonly logs: LogManager
  /** The settings of a topic, from the metadata. */
  readonly configOf: (topic: string) => LogConfig
}

export class FlushPromises {
  #wanted: SyncedTopics | undefined
  readonly #synced = new WeakMap<LogConfig, LogConfig>()

  constructor(private readonly options: FlushPromisesOptions) {}

  /** The settings that apply to a topic now. */
  configOf(topic: string, topicId: Uuid | undefined): LogConfig {
    const config = this.options.configOf(topic)
    if (config.flushPolicy === "flush" || (topicId !== undefined && this.#isStoredUnsynced(topicId))) return config
    let synced = this.#synced.get(config)
    if (synced === undefined) this.#synced.set(config, (synced = { ...config, flushPolicy: "flush" }))
    return synced
  }

  #online(): LogDirectory[] {
    return this.options.logs.directories.filter(({ failureReason }) => failureReason === undefined)
  }

  #isStoredUnsynced(topicId: Uuid): boolean {
    return this.#online().every(
      ({ writtenLifeRecord: { synced } }) => synced !== undefined && !isSynced(synced, topicId),
    )
  }

  /** Returns true if the settings differ from what the directories have stored. Then `settle` must be called. */
  follow(image: MetadataImage, before: MetadataImage): boolean {
    if (this.#wanted !== undefined && !concernsPolicy(image, before)) return false
    const wanted = topicsToSync(image, this.options.configOf)
    this.#wanted = wanted
    return this.#online().some(({ lifeRecord: { synced } }) => synced === undefined || !sameTopics(synced, wanted))
  }

  /**
   * Stores the current settings in the directories. Calls `changed` when `configOf` may return other values. Returns
   * false if the disk is full: the caller must try again.
   */
  async settle(changed: () => void): Promise<boolean> {
    const wanted = this.#wanted!
    const isWeakened = await this.#store((synced) => (synced === undefined ? wanted : syncedInBoth(synced, wanted)))
    changed()
    const late = [...this.options.logs.logs()].filter(
      ({ topicId }) => isSynced(wanted, topicId) && this.#online().some(saysUnsynced(topicId)),
    )
    const flushed = await Promise.all(late.map(async (log) => (await log.flush()) || log.offlineReason !== undefined))
    if (!isWeakened || flushed.includes(false)) return false
    // Newer settings cause a call of their own.
    return wanted !== this.#wanted || this.#store(() => wanted)
  }

  async #store(change: (synced: SyncedTopics | undefined) => SyncedTopics): Promise<boolean> {
    const stored = this.#online().map((directory) =>
      directory.changeLifeRecord((record) => {
        const synced = change(record.synced)
        return record.synced !== undefined && sameTopics(record.synced, synced) ? record : { ...record, synced }
      }),
    )
    return !(await Promise.all(stored)).includes(false)
  }
}

const saysUnsynced =
  (topicId: Uuid) =>
  ({ lifeRecord: { synced } }: LogDirectory): boolean =>
    synced !== undefined && !isSynced(synced, topicId)

function concernsPolicy(image: MetadataImage, before: MetadataImage): boolean {
  if (image.configs === before.configs) return false
  for (const key of image.configs.changedKeys(before.configs)) {
    if (key.startsWith(`${resourceTypes.broker}:`)) return true
    const name = key.slice(key.indexOf(":") + 1)
    if (!key.startsWith(`${resourceTypes.topic}:`)) continue
    if ([image, before].some((each) => configOverrides(each, resourceTypes.topic, name).has(setting))) return true
  }
  return false
}
