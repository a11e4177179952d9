/**
 * Translates the offsets of the source's groups and share groups, and commits them in the destination.
 *
 * A group with members in the destination is left alone. An offset moves back only if this process has committed the
 * present one, because a group that has already read in the destination must not read again.
 */
import type { CommittedOffset, NewOffset } from "../../../client/admin/group-offsets.js"
import type { ListedGroup } from "../../../client/admin/groups.js"
import { nameOf } from "../../../client/cluster/routing.js"
import type { ClientError } from "../../../client/errors.js"
import { isRetryTopic } from "../../../core/config/letter-topics.js"
import { type Groups as ListedGroups, isShareGroup, listGroups, readOffsets, writeOffsets } from "../group-offsets.js"
import { GroupSettings } from "../group-settings.js"
import { decideOffset } from "../offset-decision.js"
import { inRequests } from "../setting-changes.js"
import type { Copy } from "./copy.js"
import { activeCopies, type Link } from "./link.js"
import type { MirrorMakerTopics } from "./mirror-maker-topics.js"
import { areDifferentIds } from "./source-reader.js"
import type { Skipped } from "./stored-state.js"

export interface Translated extends NewOffset {
  readonly upstream: number
}

const hasMembers = ({ state }: ListedGroup): boolean => !["", "empty", "dead"].includes(state.toLowerCase())

const hasOffsets = (group: ListedGroup): boolean =>
  isShareGroup(group) || ["", "consumer", "streams"].includes(group.protocolType)

/** Why a group of the destination gets no offsets. */
function obstacleOf(group: ListedGroup | undefined, isShare: boolean): string | undefined {
  if (group === undefined) return undefined
  if (isShareGroup(group) !== isShare) return "it is a share group in only one cluster"
  return hasMembers(group) ? "it has members in the destination" : undefined
}

export class Groups {
  /** By group and partition: what this process has committed. */
  #written = new Map<string, number>()
  readonly #settings = new GroupSettings()

  constructor(
    private readonly link: Link,
    private readonly committed: () => Promise<void>,
    private readonly mirrorMaker: MirrorMakerTopics,
  ) {}

  /** Errors: the first one, after all other groups have been copied. */
  async copy(): Promise<void> {
    const { link } = this
    const { source, destination, settings } = link
    const copies = activeCopies(link).filter(({ topicProblem }) => topicProblem === null)
    if (copies.length === 0) return
    const starts = await destination.offsets(
      copies.map((copy) => copy.destination),
      "earliest",
    )
    const errors: unknown[] = starts.filter((start) => typeof start !== "number")
    const known = new Map<string, { readonly copy: Copy; readonly start: number }>()
    for (const [index, start] of starts.entries()) {
      const copy = copies[index]!
      if (typeof start !== "number") continue
      copy.runs.dropBelow(start)
      // The offsets of a failed partition may be those of other records.
      if (copy.progress.failure?.resumeAt === undefined) known.set(nameOf(copy.source), { copy, start })
    }
    const groups = await listGroups(source)
    const selected = [...groups.keys()].filter(settings.includesGroup)
    const skipped = new Map<string, string>()
    const translated = new Map<string, Translated[]>()
    const unread: ClientError[] = []
    const found = await readOffsets(
      source,
      groups,
      selected.filter((id) => hasOffsets(groups.get(id)!)),
      unread,
    )
    errors.push(...unread.slice(0, 1))
    // After the offsets, because they may be those of a new topic with the same name.
    const ids = new Map((await source.admin.listTopics()).map(({ name, topicId }) => [name, topicId]))
    for (const [name, { copy }] of known) {
      const topicId = ids.get(copy.source.topic)
      if (topicId !== undefined && areDifferentIds(topicId, copy.progress.sourceId)) known.delete(name)
    }
    await this.committed()
    for (const [groupId, offsets] of found) {
      const group = groups.get(groupId)!
      for (const { offset, metadata, ...at } of offsets) {
        const { copy, start } = known.get(nameOf(at)) ?? {}
        if (copy === undefined) continue
        // A replaced runner can begin a copy after the records of its successor, but it cannot store it.
        if (copy.stored === undefined) {
          errors.push(new Error(`the copy of ${nameOf(at)} is not stored yet`))
          continue
        }
        if (isShareGroup(group) && isRetryTopic(groupId, at.topic) && at.topic !== copy.destination.topic) {
          skipped.set(groupId, `its workers do not read the copy of ${at.topic}, which has another name`)
          continue
        }
        const to = copy.runs.translate(Number(offset), start!)
        const each = { ...copy.destination, offset: BigInt(to ?? 0), metadata, upstream: Number(offset) }
        if (to === undefined) skipped.set(groupId, `its offset in ${nameOf(at)} is older than the stored translations`)
        else if (translated.get(groupId)?.push(each) === undefined) translated.set(groupId, [each])
        if (copy.progress.state === "STOPPING" && hasMembers(group))
          skipped.set(groupId, "it still has members in the source. What they commit from now on is not copied")
      }
    }
    const refused = await this.#copySettings(copies, translated, errors)
    await this.committed()
    await this.#commit(groups, translated, skipped, errors)
    link.skipped.group = refused.concat([...skipped].map(([name, reason]) => ({ kind: "group", name, reason })))
    this.mirrorMaker.offer(new Map([...translated].filter(([groupId]) => !isShareGroup(groups.get(groupId)))))
    if (errors.length > 0) throw errors[0]
  }

  /** Share groups get their settings also without a start offset. Returns the settings that are not copied. */
  async #copySettings(
    copies: readonly Copy[],
    translated: ReadonlyMap<string, unknown>,
    errors: unknown[],
  ): Promise<Skipped> {
    const { source, destination, settings } = this.link
    const listed = (await source.admin.listGroups()).filter(({ groupId }) => settings.includesGroup(groupId))
    const shareGroups = listed.filter(({ type }) => type === "share").map(({ groupId }) => groupId)
    const topics = new Set(copies.map((copy) => copy.source.topic))
    const readers = new Set(translated.keys())
    for (const found of await inRequests(shareGroups, (part) => source.admin.listOffsetsOfShareGroups(part)))
      if (found.error === undefined && found.offsets.some(({ topic }) => topics.has(topic))) readers.add(found.groupId)
    const skipped = new Map<string, string>()
    const failures = await this.#settings.copy({
      source: source.admin,
      destination: destination.admin,
      listed: listed.map(({ groupId }) => groupId),
      isSelected: settings.includesGroup,
      isReader: (groupId) => readers.has(groupId),
      skip: (name, reason) => skipped.set(name, reason),
    })
    errors.push(...failures.slice(0, 1))
    return [...skipped].map(([name, reason]) => ({ kind: "setting", name, reason }))
  }

  async #commit(
    sources: ListedGroups,
    translated: Map<string, Translated[]>,
    skipped: Map<string, string>,
    errors: unknown[],
  ): Promise<void> {
    const { destination, lifetime } = this.link
    if (translated.size === 0) return
    const groups = await listGroups(destination)
    const written = new Map<string, number>()
    const unread: ClientError[] = []
    const found = await readOffsets(destination, groups, [...translated.keys()], unread)
    errors.push(...unread.slice(0, 1))
    for (const [groupId, offsets] of found) {
      const isShare = isShareGroup(sources.get(groupId))
      const obstacle = obstacleOf(groups.get(groupId), isShare)
      if (obstacle !== undefined) skipped.set(groupId, obstacle)
      if (obstacle !== undefined || lifetime.isOver) continue
      const present = new Map<string, CommittedOffset>(offsets.map((each) => [nameOf(each), each]))
      const changes = translated.get(groupId)!.filter((each) => {
        const key = `${nameOf(each)} ${groupId}`
        const [source, here] = [Number(each.offset), Number(present.get(nameOf(each))?.offset ?? -1)]
        const { action } = decideOffset({ source, here, copied: this.#written.get(key) })
        if (action !== "ahead") written.set(key, source)
        // A consumer also commits the offset after a transaction marker.
        else if (here > source + 1) skipped.set(groupId, `it is further in ${nameOf(each)} of the destination`)
        return action === "commit"
      })
      const results = await writeOffsets(destination, groupId, isShare, changes)
      const error = results.find((each) => each.error !== undefined)?.error
      if (error?.code === "UNKNOWN_MEMBER_ID") skipped.set(groupId, "it has members in the destination")
      // The destination may have no share groups. A promotion reports the missing offsets.
      else if (isShare && error?.retriable === false) skipped.set(groupId, error.message)
      else if (error !== undefined) errors.push(error)
    }
    this.#written = written
  }
}
