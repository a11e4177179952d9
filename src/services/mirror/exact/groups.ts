/**
 * Copies the offsets of groups. `offset-decision.ts` decides about each one.
 *
 * Offsets are committed without a leader epoch, because a consumer waits for ever for an epoch that is unknown here.
 */
import { partitionMirror } from "../../../broker/metadata/mirrors.js"
import type { CommittedOffset, NewOffset } from "../../../client/admin/group-offsets.js"
import type { ListedGroup } from "../../../client/admin/groups.js"
import { groupFilter } from "../../../client/admin/mirror-rules.js"
import { nameOf, type TopicPartition } from "../../../client/cluster/routing.js"
import type { ClientError } from "../../../client/errors.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { chunks } from "../chunks.js"
import { correctGroups, markedTopics, type Uncorrected } from "./fail-back-groups.js"
import {
  groupsPerRequestMax,
  hasMembers,
  isShareGroup,
  listGroups,
  readOffsets,
  writeOffsets,
} from "../group-offsets.js"
import { activeTopics, isAtSource, isPaused, type LinkRun, readSourceTopics, remember, remembered } from "./link-run.js"
import { noteQueues } from "./queues.js"
import { GroupSettings } from "../group-settings.js"
import { decideOffset } from "../offset-decision.js"

interface Copy extends TopicPartition {
  readonly offset: number
  /** The source lacked the offset in the previous run. It deletes offsets before all its brokers miss their topic. */
  readonly wasMissing?: boolean
}

interface Log {
  readonly start: number
  readonly end: number
  /** The source has nothing more to copy below this offset. It is after `end` if the log ends at a gap. */
  readonly copiedEnd: number
}

/** While this value exists, the group is known to commit here without being a member. */
const ownCommitsKey = (groupId: string): string => `own-commits:${groupId.slice(0, 1000)}`

export class GroupCopier {
  /** By group, then by partition. A new owner of the link begins without it. */
  readonly #copies = new Map<string, Map<string, Copy>>()
  readonly #settings = new GroupSettings()
  /** The topics of each group that had members at the source in the last run. */
  activeAtSource = new Map<string, ReadonlySet<string>>()
  /** The offsets from before a fail-back that the last run could not correct. */
  uncorrected: readonly Uncorrected[] = []

  /** Returns false if offsets had to wait for records or for a partition. */
  async run(run: LinkRun): Promise<boolean> {
    const topics = activeTopics(run.image(), run.name).filter((topic) => !isPaused(topic))
    const include = mirrorText(run.settings, "mirror.groups.include")
    const failedBack = markedTopics(run, topics)
    if (failedBack.length === 0) this.uncorrected = []
    const names = new Set(topics.map(({ name }) => name))
    if (include === "") await noteQueues(run, new Map(), [...names])
    if (topics.length === 0 || (include === "" && failedBack.length === 0)) return true
    const isSelected = groupFilter(include, mirrorText(run.settings, "mirror.groups.exclude"))
    const listed = await listGroups(run.source)
    const groupIds = [...new Set([...listed.keys(), ...this.#copies.keys()])].filter(isSelected)
    const errors: ClientError[] = []
    const wanted = new Map<string, CommittedOffset[]>()
    for (const [groupId, offsets] of await readOffsets(run.source, listed, groupIds, errors)) {
      const own = offsets.filter(({ topic }) => names.has(topic))
      if (own.length > 0 || this.#copies.has(groupId)) wanted.set(groupId, own)
    }
    const active = [...wanted].filter(([groupId]) => hasMembers(listed.get(groupId)))
    this.activeAtSource = new Map(active.map(([groupId, own]) => [groupId, new Set(own.map(({ topic }) => topic))]))
    // After the offsets, because they may be those of a new topic with the same name.
    const source = await readSourceTopics(run, [...names])
    const present = topics.filter((topic) => isAtSource(topic, source))
    const ready = present.flatMap(({ name: topic, states }) =>
      states.flatMap((state, partition) => (state === "MIRRORING" ? [{ topic, partition }] : [])),
    )
    let isComplete = !present.some(({ states }) => states.includes("LOG_ALIGNMENT"))
    if (present.length > 0) {
      const failures = await this.#settings.copy({
        source: run.source.admin,
        destination: run.destination.admin,
        listed: groupIds,
        isSelected,
        isReader: (groupId) => wanted.has(groupId),
        skip: (name, reason) => run.skip("setting", name, reason),
      })
      const presentNames = present.map(({ name }) => name)
      failures.push(...(await noteQueues(run, listed, presentNames)))
      errors.push(...failures.slice(0, 1))
    }
    if (wanted.size > 0 || failedBack.length > 0) {
      const logs = await readLogs(run, ready, errors)
      if (failedBack.length > 0) {
        const facts = { sourceGroups: listed, sourceOffsets: wanted, logs }
        const marked = failedBack.filter((topic) => isAtSource(topic, source))
        this.uncorrected = await correctGroups(run, marked, facts, errors)
        for (const { groupId, reason } of this.uncorrected) {
          run.skip("group", groupId, `${reason}, so it still has its offsets from before the fail-back`)
          wanted.delete(groupId)
          isComplete = false
        }
        // A copy must not replace an offset that is not saved.
        if (errors.length > 0) throw errors[0]
      }
      const groups = await listGroups(run.destination)
      for (const part of chunks([...wanted.keys()], groupsPerRequestMax)) {
        const found = [...(await readOffsets(run.destination, groups, part, errors))]
        const copy = ([groupId, here]: (typeof found)[number]) =>
          this.#copy(run, groupId, [listed.get(groupId), groups.get(groupId)], wanted.get(groupId)!, here, logs, errors)
        if ((await Promise.all(found.map(copy))).includes(false)) isComplete = false
      }
    }
    if (errors.length > 0) throw errors[0]
    return isComplete
  }

  async #copy(
    run: LinkRun,
    groupId: string,
    [original, group]: readonly [atSource: ListedGroup | undefined, here: ListedGroup | undefined],
    sourceOffsets: readonly CommittedOffset[],
    ownOffsets: readonly CommittedOffset[],
    logs: ReadonlyMap<string, Log>,
    errors: ClientError[],
  ): Promise<boolean> {
    const before = this.#copies.get(groupId) ?? new Map<string, Copy>()
    const copies = new Map<string, Copy>()
    this.#copies.delete(groupId)
    if (hasMembers(group)) {
      run.skip("group", groupId, "it has members in this cluster")
      return true
    }
    const isShare = isShareGroup(original ?? group)
    if (group !== undefined && isShareGroup(group) !== isShare) {
      run.skip("group", groupId, "it is a share group in only one cluster. To copy it, delete the group here")
      return true
    }
    const byPartition = (offsets: readonly CommittedOffset[]) => new Map(offsets.map((each) => [nameOf(each), each]))
    const [source, here] = [byPartition(sourceOffsets), byPartition(ownOffsets)]
    const numberOf = (found: CommittedOffset | undefined) => found && Number(found.offset)
    const isMarked = remembered(run).has(ownCommitsKey(groupId))
    // A share group always has a protocol type, so its offsets are never deleted.
    const hadMembersHere = Boolean(group?.protocolType)
    // Without a sign of a consumer, an offset is the copy of an earlier owner of the link.
    const earlierCopy = (found: CommittedOffset | undefined) =>
      isMarked || hadMembersHere || found?.leaderEpoch !== -1 ? undefined : numberOf(found)
    let isAhead = false
    const commits: NewOffset[] = []
    const deletions: Copy[] = []
    let reason: string | undefined
    let isComplete = true
    for (const [key, { topic, partition }] of new Map<string, TopicPartition>([...before, ...source])) {
      const [log, copy, wanted] = [logs.get(key), before.get(key), source.get(key)]
      if (log === undefined) {
        if (copy !== undefined && here.has(key)) copies.set(key, copy)
        continue
      }
      const decision = decideOffset({
        ...{ source: numberOf(wanted), here: numberOf(here.get(key)), ...log },
        ...{ copied: copy?.offset ?? earlierCopy(here.get(key)), hadMembersHere },
      })
      if (decision.action === "ahead") {
        reason = `its offset in ${key} is later here. To copy the source's, delete the group here`
        isAhead = true
        if (copy !== undefined) copies.set(key, copy)
      } else if (decision.action === "delete") {
        copies.set(key, { ...copy!, wasMissing: true })
        if (copy!.wasMissing === true) deletions.push(copy!)
      } else if ("offset" in decision) {
        const missing = Number(wanted!.offset) - log.copiedEnd
        // Programs store positions relative to the offset in its metadata.
        const metadata = Number(wanted!.offset) === decision.offset ? wanted!.metadata : ""
        if (decision.action === "commit" || here.get(key)!.metadata !== metadata)
          commits.push({ topic, partition, offset: BigInt(decision.offset), metadata })
        if (decision.action === "keep") copies.set(key, { topic, partition, offset: decision.offset })
        else if (copy !== undefined) copies.set(key, copy)
        if (missing <= 0) continue
        reason ??= `it would read ${missing} offsets of ${key} again, which are not copied yet`
        isComplete = false
      }
    }
    const { admin } = run.destination
    const refused = (error: ClientError): void => {
      if (error.retriable) errors.push(error)
      else reason = error.message
    }
    const results = await writeOffsets(run.destination, groupId, isShare, commits)
    for (const [index, { error, ...place }] of results.entries())
      if (error === undefined) copies.set(nameOf(place), { ...place, offset: Number(commits[index]!.offset) })
      else refused(error)
    if (deletions.length > 0)
      for (const { error, ...place } of await admin.deleteGroupOffsets(groupId, deletions))
        if (error === undefined) copies.delete(nameOf(place))
        else refused(error)
    if (copies.size > 0) this.#copies.set(groupId, copies)
    if (isMarked ? here.size === 0 : isAhead && !hadMembersHere)
      await remember(run, [[ownCommitsKey(groupId), isMarked ? null : "true"]])
    if (reason !== undefined) run.skip("group", groupId, reason)
    return isComplete
  }
}

async function readLogs(run: LinkRun, partitions: readonly TopicPartition[], errors: ClientError[]) {
  const { admin } = run.destination
  const starts = await admin.listOffsets(partitions.map((each) => ({ ...each, at: "earliest" })))
  const logs = new Map<string, Log>()
  for (const [index, end] of (await admin.listOffsets(partitions)).entries()) {
    const start = starts[index]!
    if (start.error !== undefined) errors.push(start.error)
    else if (end.error !== undefined) errors.push(end.error)
    else {
      const topicId = run.image().topics.get(end.topic)?.topicId ?? ""
      const copiedEnd = Math.max(
        Number(end.offset),
        partitionMirror(run.image(), topicId, end.partition)?.gapEndOffset ?? 0,
      )
      logs.set(nameOf(end), { start: Number(start.offset), end: Number(end.offset), copiedEnd })
    }
  }
  return logs
}
