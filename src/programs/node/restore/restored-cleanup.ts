/**
 * Tells the operator what the settings of restored metadata will remove.
 *
 * They lack the changes after the backup, such as a longer retention, and only the operator knows these.
 */
import type { MetadataImage } from "../../../broker/metadata/image.js"
import { ConfigView } from "../../../broker/requests/config-view.js"
import { isInternalTopic } from "../../../broker/requests/internal-topics.js"
import { hasTieredRetention } from "../../../broker/storage/deletion/retention.js"
import { bytesText } from "../../../core/base/format.js"
import { groupBy } from "../../../core/base/group-by.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import type { ServerConfig } from "../../../core/config/server-config.js"

/** Empty: the settings remove nothing. */
function removedBy(config: LogConfig, nowMs: number): string {
  const { retentionMs, retentionBytes, cleanupPolicy } = config
  const parts = cleanupPolicy.compact ? ["all but the last record of each key"] : []
  if (hasTieredRetention(config) && retentionMs >= 0 && retentionMs < nowMs)
    parts.push(`records before ${new Date(nowMs - retentionMs).toISOString()}`)
  if (hasTieredRetention(config) && retentionBytes >= 0)
    parts.push(`records beyond the last ${bytesText(retentionBytes)} of each partition`)
  return parts.join(", and ")
}

/** Returns lines of output. Topics without own settings have the defaults of this node. */
export function cleanupNotes(image: MetadataImage, { nodeId, values }: ServerConfig, nowMs: number): string[] {
  const configs = new ConfigView(nodeId, values, () => image)
  const topics = [...image.topics.keys()].filter((name) => !isInternalTopic(name)).sort()
  const rules = [...groupBy(topics, (name) => removedBy(configs.logConfig(name), nowMs))].filter(
    ([rule]) => rule !== "",
  )
  if (rules.length === 0) return []
  return [
    "the restored settings lack later changes. After ottla cluster recover they remove:",
    ...rules.map(([rule, names]) => `  ${rule}: ${names.join(", ")}`),
    "to keep such records, run this before recover: ottla topic alter TOPIC -c retention.ms=-1 -c retention.bytes=-1 -c cleanup.policy=delete",
  ]
}
