/** Stores which queues read a topic in the source, so that retention and compaction wait for their jobs here too. */
import { groupFilter } from "../../../client/admin/mirror-rules.js"
import type { ClientError } from "../../../client/errors.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import {
  type CopiedQueue,
  copiedQueueKey,
  copiedQueues,
  copiedTopicsSetting,
} from "../../../broker/metadata/copied-queues.js"
import { queueTopics } from "../../../broker/metadata/queues.js"
import { keepsJobsSetting } from "../../../core/protocol/not-before.js"
import { type Groups, isShareGroup, listGroups } from "../group-offsets.js"
import { configuredGroups } from "../group-settings.js"
import { describeAll, inRequests } from "../setting-changes.js"
import { type LinkRun, remember, remembered } from "./link-run.js"

/** The id is a part of the name of a value. */
const groupIdLengthMax = 10_000

const unknownQueue =
  "retention here can delete the unfinished jobs of its queue. The mirror needs Describe and DescribeConfigs on that " +
  "group, and must not exclude it"

type Described = Awaited<ReturnType<typeof describeAll>>

const showing = (described: Described, setting: string): Set<string> =>
  new Set(
    described.flatMap((each) => (!each.error && each.configs.some(({ name }) => name === setting) ? each.name : [])),
  )

/**
 * The source shows a queue that it has copied until its own mirror is deleted. After the stop of that mirror, it keeps
 * the jobs only while the group has start offsets.
 */
async function stillKept(
  { source }: LinkRun,
  copied: readonly CopiedQueue[],
  mirrored: ReadonlySet<string>,
  failed: (groupId: string, error: ClientError) => void,
): Promise<CopiedQueue[]> {
  const groupIds = new Set(copied.flatMap(({ topic, groupId }) => (mirrored.has(topic) ? [] : [groupId])))
  const started = new Set<string>()
  for (const found of await inRequests([...groupIds], (part) => source.admin.listOffsetsOfShareGroups(part))) {
    const { groupId } = found
    if (found.error === undefined) {
      for (const { topic, offset } of found.offsets) if (offset >= 0n) started.add(copiedQueueKey({ topic, groupId }))
    } else if (found.error.code !== "GROUP_ID_NOT_FOUND") failed(groupId, found.error)
  }
  return copied.filter((each) => mirrored.has(each.topic) || started.has(copiedQueueKey(each)))
}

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
  const failed = (groupId: string, error: ClientError): void => {
    unread.add(groupId)
    if (error.retriable) errors.push(error)
  }
  const queues: CopiedQueue[] = []
  const copied: CopiedQueue[] = []
  for (const found of await describeAll(run.source.admin, "group", groupIds)) {
    const groupId = found.name
    if (found.error !== undefined) failed(groupId, found.error)
    else if (groupId.length > groupIdLengthMax) run.skip("group", groupId, "its id is too long to keep its jobs here")
    else {
      const settings = new Map(found.configs.map(({ name, value }) => [name, value ?? ""]))
      const among = (all: readonly string[]): CopiedQueue[] =>
        all.flatMap((topic) => (topics.has(topic) ? [{ topic, groupId }] : []))
      queues.push(...among(queueTopics(settings)))
      copied.push(...among(settings.get(copiedTopicsSetting)?.split(",") ?? []))
    }
  }
  const described = await describeAll(run.source.admin, "topic", names)
  for (const each of await stillKept(run, copied, showing(described, "mirror.name"), failed)) queues.push(each)
  const wanted = new Set(queues.map(copiedQueueKey))
  const covered = new Set([...queues, ...noted.filter(({ groupId }) => unread.has(groupId))].map(({ topic }) => topic))
  for (const topic of showing(described, keepsJobsSetting))
    if (!covered.has(topic)) run.skip("setting", `${keepsJobsSetting} of ${topic}`, unknownQueue)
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
