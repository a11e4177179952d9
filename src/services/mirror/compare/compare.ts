/**
 * Compares the two clusters of a mirror as their clients see them. What cannot be read is a difference.
 *
 * It runs where the login of the source is: in the link of an exact mirror, or in the runner of a translated one.
 */
import type { ComparisonRequest } from "../../../client/admin/mirror-gate.js"
import type { MirrorComparison } from "../../../client/admin/mirror-types.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { compareAcls } from "./acls.js"
import { Findings } from "./findings.js"
import { compareGroups } from "./groups.js"
import { compareKeys } from "./keys.js"
import { Budget, LogReader } from "./log-reader.js"
import { RecordComparison } from "./records.js"
import { compareSchemas } from "./schemas.js"
import { compareTopicSettings } from "./settings.js"
import type { Comparing, Subject } from "./subject.js"
import { pairPartitions, pairTopics } from "./topics.js"

export async function compareClusters(
  open: () => Promise<Subject>,
  request: ComparisonRequest,
): Promise<MirrorComparison> {
  const found = new Findings()
  const subject = await found.reading("the source", open())
  if (subject === undefined) return found.result()
  const [source, here] = [new LogReader(subject.source), new LogReader(subject.destination)]
  try {
    await found.reading(
      "the clusters",
      compareAll({ subject, request, isFailBack: request.purpose === "failBack", found, source, here }),
    )
    return found.result()
  } finally {
    source.lookup.close()
    here.lookup.close()
  }
}

async function compareAll(comparing: Comparing): Promise<void> {
  const { subject, request, found } = comparing
  const { env } = subject.destination.cluster
  const topics = await pairTopics(comparing)
  if (topics.length === 0) return found.note("unread", "everything else", "no selected topic has a copy to compare")
  const pairs = await pairPartitions(comparing, topics)
  const isCopied = (what: string): boolean => mirrorText(subject.settings, `mirror.${what}.include`) !== ""
  await found.reading("groups", compareGroups(comparing, pairs), isCopied("groups"))
  await found.reading("ACLs", compareAcls(comparing, topics), isCopied("acl"))
  const cleanups = await compareTopicSettings(comparing, topics)
  const beganMs = env.clock.monotonicMs()
  // Keys may use most of the budget, because a part of them proves nothing.
  const keyShare = 0.75
  const forKeys = new Budget(env, keyShare * request.readBytes, beganMs + keyShare * request.readMs)
  await compareKeys(comparing, pairs, cleanups, forKeys)
  const leftBytes = (1 - keyShare) * request.readBytes + Math.max(0, forKeys.bytes)
  const records = new RecordComparison(comparing, new Budget(env, leftBytes, beganMs + request.readMs))
  await records.run(pairs, cleanups)
  await compareSchemas(comparing, topics, records.schemaIds)
}
