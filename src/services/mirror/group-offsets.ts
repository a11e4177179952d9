/** Reads and writes the offsets of groups of any type. The offsets of a share group are its start offsets. */
import type { Admin } from "../../client/admin/admin.js"
import type { CommittedOffset, NewOffset } from "../../client/admin/group-offsets.js"
import type { ListedGroup } from "../../client/admin/groups.js"
import type { Result, TopicPartition } from "../../client/admin/routing.js"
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
      for (const found of await (isShare ? admin.listOffsetsOfShareGroups(part) : admin.listOffsetsOfGroups(part))) {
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
