/**
 * Moves groups back to the end of recovered partitions. They would otherwise skip the new records below their offsets.
 */
import type { TopicPartition } from "../../../client/cluster/routing.js"
import { ClientError } from "../../../client/errors.js"
import { nameOf } from "../../../client/admin/placement/read-state.js"
import type { Session } from "./session.js"

type Position = TopicPartition & { readonly offset: bigint }

/** Prints each group that it has moved or could not move. */
export async function moveGroupsBack({ admin, say }: Session, recovered: readonly Position[]): Promise<void> {
  if (recovered.length === 0) return
  const ends = new Map(recovered.map((end) => [nameOf(end), end]))
  const move = async (groupId: string, offsets: readonly Position[], alter: typeof admin.alterShareGroupOffsets) => {
    const beyond = offsets.filter((each) => each.offset > (ends.get(nameOf(each))?.offset ?? each.offset))
    const wanted = beyond.map((each) => ends.get(nameOf(each))!)
    const results = wanted.length === 0 ? [] : await alter(groupId, wanted)
    for (const [at, { error }] of results.entries()) {
      const state = `the group ${groupId} was at offset ${beyond[at]!.offset} of ${nameOf(beyond[at]!)}, which ends at ${wanted[at]!.offset}`
      say(
        error === undefined
          ? `${state}: it continues there`
          : `${state}. It was NOT moved (${error.code}) and can skip new records: stop it, and run ottla group reset`,
      )
    }
  }
  try {
    const groups = await admin.listGroups()
    const idsOf = (isShare: boolean) =>
      groups.filter(({ type }) => (type.toLowerCase() === "share") === isShare).map(({ groupId }) => groupId)
    for (const [list, alter, ids] of [
      [admin.listOffsetsOfGroups, admin.alterGroupOffsets, idsOf(false)],
      [admin.listOffsetsOfShareGroups, admin.alterShareGroupOffsets, idsOf(true)],
    ] as const)
      for (const group of await list(ids))
        if (group.error === undefined) await move(group.groupId, group.offsets, alter)
        else
          say(
            `the offsets of the group ${group.groupId} were not compared with the recovered partitions: ${group.error.message}`,
          )
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    say(`the offsets of groups were not compared with the recovered partitions: ${error.message}`)
  }
}
