/** Reads and writes the offsets of groups of any type. The offsets of a share group are its start offsets. */
import type { Admin } from "../../client/admin/admin.js"
import type { CommittedOffset, NewOffset } from "../../client/admin/group-offsets.js"
import type { ListedGroup } from "../../client/admin/groups.js"
import { nameOf, type Result, type TopicPartition } from "../../client/cluster/routing.js"
import type { ShareOffset } from "../../client/admin/share-groups.js"
import type { ClientError } from "../../client/errors.js"
import { chunks } from "./chunks.js"

interface Site {
  readonly admin: Admin
}

export const groupsPerRequestMax = 100
const offsetsPerCommitMax = 2000

/** The groups of one cluster, by id. */
export type Groups = ReadonlyMap<string, ListedGroup>

export const listGroups = async ({ admin }: Site): Promise<Groups> =>
  new Map((await admin.listGroups()).map((group) => [group.groupId, group]))

export const isShareGroup = (group: ListedGroup | undefined): boolean => group?.type === "share"

/** Older brokers do not report the state. */
export const hasMembers = (group: ListedGroup | undefined): boolean =>
  !["Empty", "Dead", ""].includes(group?.state ?? "")

/**
 * Like `listOffsetsOfShareGroups`, but a group that has finished all records of a partition is at its end. The start
 * offset that Apache Kafka reports can be one acknowledgement behind. Ottla's is exact, and its lag is also 0 while a
 * fail-back has cut finished records from the log.
 */
export async function readShareOffsets(
  admin: Admin,
  groupIds: readonly string[],
): ReturnType<Admin["listOffsetsOfShareGroups"]> {
  const first = await admin.listOffsetsOfShareGroups(groupIds)
  const isDone = ({ offset, lag }: ShareOffset): boolean => offset >= 0n && lag === 0n
  const done = first.flatMap((group) => (group.error === undefined ? group.offsets.filter(isDone) : []))
  if (done.length === 0 || (await admin.capabilities()).isOttla) return first
  const places = new Map(done.map(({ topic, partition }) => [nameOf({ topic, partition }), { topic, partition }]))
  const listed = await admin.listOffsets([...places.values()])
  const ends = new Map(listed.flatMap((end) => (end.error === undefined ? [[nameOf(end), end.offset] as const] : [])))
  const isBehind = (each: ShareOffset): boolean => isDone(each) && each.offset < (ends.get(nameOf(each)) ?? 0n)
  if (!done.some(isBehind)) return first
  // Only a lag that is read after an end proves that all records before this end are finished.
  return (await admin.listOffsetsOfShareGroups(groupIds)).map((group) =>
    group.error === undefined
      ? {
          ...group,
          offsets: group.offsets.map((each) => (isBehind(each) ? { ...each, offset: ends.get(nameOf(each))! } : each)),
        }
      : group,
  )
}

/** Groups with an error are left out. */
export async function readOffsets(
  { admin }: Site,
  groups: Groups,
  groupIds: readonly string[],
  errors: ClientError[],
): Promise<Map<string, CommittedOffset[]>> {
  const offsets = new Map<string, CommittedOffset[]>()
  for (const isShare of [false, true]) {
    const ids = groupIds.filter((groupId) => isShareGroup(groups.get(groupId)) === isShare)
    for (const part of chunks(ids, groupsPerRequestMax))
      for (const found of await (isShare ? readShareOffsets(admin, part) : admin.listOffsetsOfGroups(part))) {
        if (found.error !== undefined) {
          errors.push(found.error)
          continue
        }
        const known = found.offsets.flatMap((each) => (each.offset < 0n ? [] : [{ metadata: "", ...each }]))
        offsets.set(found.groupId, known)
      }
  }
  return offsets
}

/** Returns a result for each offset, in their order. A share group forgets which later records it has finished. */
export async function writeOffsets(
  { admin }: Site,
  groupId: string,
  isShare: boolean,
  offsets: readonly NewOffset[],
): Promise<Result<TopicPartition>[]> {
  const results: Result<TopicPartition>[] = []
  for (const part of chunks(offsets, offsetsPerCommitMax))
    results.push(...(await (isShare ? admin.alterShareGroupOffsets : admin.alterGroupOffsets)(groupId, part)))
  return results
}
