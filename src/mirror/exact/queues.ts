/** Stores which queues read a topic in the source, so that retention and compaction wait for their jobs here too. */
import { groupFilter } from "../../client/admin/mirror-rules.js"
import type { ClientError } from "../../client/errors.js"
import { mirrorText } from "../../config/mirror-configs.js"
import { copiedQueueKey, copiedQueues, keptTopics } from "../../metadata/copied-queues.js"
import { keepsJobsSetting } from "../../protocol/not-before.js"
import { type Groups, isShareGroup, listGroups } from "../group-offsets.js"
import { configuredGroups } from "../group-settings.js"
import { describeAll } from "../setting-changes.js"
import { type LinkRun, remember, remembered } from "./link-run.js"

/** The id is a part of the name of a value. */
const groupIdLengthMax = 10_000

/** `listed`: the groups of the source. Returns the errors that a later run may not have. */
export async function noteQueues(run: LinkRun, listed: Groups, names: readonly string[]): Promise<ClientError[]> {
  const isSelected = groupFilter(
    mirrorText(run.settings, "mirror.groups.include"),
    mirrorText(run.settings, "mirror.groups.exclude"),
  )
  const topics = new Set(names)
  const noted = [...copiedQueues(remembered(run).keys())].filter(({ topic }) => topics.has(topic))
  // The list lacks a group whose coordinator has failed, so only its settings show whether it is a queue.
  const known = [...[...listed.values()].filter(isShareGroup), ...noted].map(({ groupId }) => groupId)
  const unlisted = (await configuredGroups(run.source.admin)).filter((id) => id !== "" && !listed.has(id))
  const groupIds = [...new Set([...known, ...unlisted])].filter(isSelected)
  const errors: ClientError[] = []
  const unread = new Set<string>()
  const wanted = new Set<string>()
  for (const found of await describeAll(run.source.admin, "group", groupIds)) {
    const groupId = found.name
    if (found.error !== undefined) {
      unread.add(groupId)
      // The copying of settings reports a missing permission.
      if (found.error.retriable) errors.push(found.error)
    } else if (groupId.length > groupIdLengthMax) run.skip("group", groupId, "its id is too long to keep its jobs here")
    else
      for (const topic of keptTopics(new Map(found.configs.map(({ name, value }) => [name, value ?? ""]))))
        if (topics.has(topic)) wanted.add(copiedQueueKey({ topic, groupId }))
  }
  const before = noted.filter(({ groupId }) => !unread.has(groupId))
  await remember(run, [
    ...before.map(copiedQueueKey).flatMap((key) => (wanted.has(key) ? [] : [[key, null] as const])),
    ...[...wanted].flatMap((key) => (remembered(run).has(key) ? [] : [[key, "true"] as const])),
  ])
  return errors
}

/** Runs before the topics are added, because their first records can be past retention already. */
export async function noteQueuesOfNewTopics(run: LinkRun, names: readonly string[]): Promise<void> {
  const deleted = [...copiedQueues(remembered(run).keys())].filter(
    ({ topic }) => !run.image().topics.has(topic) && !names.includes(topic),
  )
  await remember(
    run,
    deleted.map((each) => [copiedQueueKey(each), null]),
  )
  const described = await describeAll(run.source.admin, "topic", names)
  const withJobs = described.filter(
    (each) => each.error !== undefined || each.configs.some(({ name }) => name === keepsJobsSetting),
  )
  if (withJobs.length === 0) return
  const topics = withJobs.map(({ name }) => name)
  const [error] = await noteQueues(run, await listGroups(run.source), topics)
  if (error !== undefined) throw error
}
