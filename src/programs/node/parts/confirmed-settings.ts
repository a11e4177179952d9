/**
 * Tells retention and compaction which settings of a mirrored topic may have changed at the source.
 *
 * Only the link reads the source's settings, and every replica cleans its own log. So the link stores the time of its
 * last read in the metadata. Without a recent one, a copy removes only what the source has removed.
 */
import type { MetadataImage } from "../../../broker/metadata/image.js"
import {
  type Mirror,
  mirrorByName,
  partitionMirror,
  settingsReadKey,
  topicMirror,
} from "../../../broker/metadata/mirrors.js"
import { compactionSettings, retentionSettings } from "../../../broker/storage/deletion/cleanup-gate.js"
import { matching, patternsOf } from "../../../client/admin/mirror-rules.js"
import { ConfigError } from "../../../client/errors.js"
import { type MirrorSettings, mirrorNumber, mirrorText } from "../../../core/config/mirror-configs.js"
import type { Env } from "../../../core/env/env.js"

/** A read counts for `mirror.metadata.refresh.interval.ms` and this time. */
export const confirmationGraceMs = 60_000
const warningPauseMs = 3_600_000

interface Known {
  /** The settings of cleanup that the mirror copies. */
  readonly copied: readonly string[]
  /** Monotonic time. */
  warnedMs: number
}

export class ConfirmedSettings {
  readonly #known = new WeakMap<MirrorSettings, Known>()

  constructor(private readonly env: Pick<Env, "clock" | "log">) {}

  /** See `MetadataKnowledge.unconfirmed`. */
  unconfirmed(image: MetadataImage, topic: string, partition: number): readonly string[] {
    const topicId = image.topics.get(topic)?.topicId
    const entry = topicId === undefined ? undefined : topicMirror(image, topicId)
    const mirror = entry && mirrorByName(image, entry.mirror)
    if (mirror === undefined) return []
    const state = partitionMirror(image, topicId!, partition)?.state ?? "STOPPED"
    if (state.startsWith("STOP")) return []
    const reason = state.startsWith("PAUS") ? "the topic is paused" : this.#doubt(mirror, topic)
    if (reason === undefined) return []
    const known = this.#knownOf(mirror.settings)
    // A fail-back keeps the retention of this cluster.
    const names = entry!.isFailBack ? known.copied.filter((name) => !retentionSettings.includes(name)) : known.copied
    const nowMs = this.env.clock.monotonicMs()
    if (names.length > 0 && nowMs - known.warnedMs >= warningPauseMs) {
      known.warnedMs = nowMs
      const message = "cleanup waits in the copies of a mirror: their settings may have changed at the source"
      const remedy = "resume the mirror, let it reach the source, or stop it"
      this.env.log.log("warn", message, { mirror: mirror.name, topic, settings: names.join(), reason, remedy })
    }
    return names
  }

  #doubt({ settings, values }: Mirror, topic: string): string | undefined {
    // A time in the future comes from a wrong clock.
    const ageMs = Math.abs(this.env.clock.wallMs() - Number(values.get(settingsReadKey)))
    const isRecent = ageMs <= mirrorNumber(settings, "mirror.metadata.refresh.interval.ms") + confirmationGraceMs
    return isRecent && !values.has(settingsReadKey + topic) ? undefined : "they were not read recently"
  }

  #knownOf(settings: MirrorSettings): Known {
    const known = this.#known.get(settings) ?? { copied: copiedBy(settings), warnedMs: Number.NEGATIVE_INFINITY }
    this.#known.set(settings, known)
    return known
  }
}

function copiedBy(settings: MirrorSettings): readonly string[] {
  const all = [...retentionSettings, ...compactionSettings]
  try {
    const isExcluded = matching(patternsOf(mirrorText(settings, "mirror.topic.properties.exclude")))
    return all.filter((name) => !isExcluded(name))
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    // A wrong pattern must not delete records. The link reports it.
    return all
  }
}
