/** Parts that the list of topics and the page of a topic share. */
import type { ListedTopic, TopicUsage } from "../../../shared/topics.js"
import { bytesText, countText, durationText } from "../../kit/format.js"
import { Badge, Note } from "../../kit/layout.js"

export const offsetsNote =
  "Offsets: the end minus the start of each partition. A topic with compaction or transactions has fewer records. Size: one replica of each partition."

export function healthText({ offline, underReplicated }: ListedTopic): string {
  if (offline > 0) return `${countText(offline)} offline`
  return underReplicated > 0 ? `${countText(underReplicated)} not in sync` : "healthy"
}

export function Health({ topic }: { readonly topic: ListedTopic }) {
  return (
    <Badge tone={topic.offline > 0 ? "bad" : topic.underReplicated > 0 ? "warn" : "good"}>{healthText(topic)}</Badge>
  )
}

/** Retention does not apply to a topic that is only compacted. */
export const isOnlyCompacted = (usage: TopicUsage | undefined): boolean =>
  usage?.cleanupPolicy?.includes("delete") === false

export function retentionText(usage: TopicUsage | undefined): string {
  if (usage === undefined || usage.retentionMs === null) return "–"
  const { retentionMs, retentionBytes } = usage
  const limits = [
    retentionMs >= 0 && durationText(retentionMs),
    (retentionBytes ?? -1) >= 0 && bytesText(retentionBytes),
  ]
  return (!isOnlyCompacted(usage) && limits.filter(Boolean).join(", ")) || "no limit"
}

export function Gaps({ gaps = [] }: { readonly gaps: readonly string[] | undefined }) {
  return gaps.length > 0 ? <Note>{gaps.join(" ")}</Note> : null
}
