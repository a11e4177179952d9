/** Returns the lag of a group in the form of the HTTP API. */
import { ClientError } from "../../../client/errors.js"
import { isAbsent, unknownGroup } from "./groups-of-cluster.js"
import type { Services } from "../services.js"

export interface PartitionLag {
  readonly topic: string
  readonly partition: number
  /** -1: nothing is committed. */
  readonly committed_offset: number
  readonly end_offset: number
  readonly lag: number
}

/** Errors: Problem 404; those of the client, also for a single partition, because the total would be wrong. */
export async function groupLag({ admin, groups, groupUser: user }: Services, group: string): Promise<PartitionLag[]> {
  // The group does not know the topics of a consumer that is still joining.
  const topics = groups.of({ user, group }).flatMap(({ subscription }) => subscription.topics)
  const found = await admin.groupLag(group, { topics }).catch((error: unknown) => {
    throw error instanceof ClientError && isAbsent(error) ? unknownGroup(group) : error
  })
  return found.map(({ topic, partition, committed, end, lag, error }) => {
    if (error !== undefined) throw error
    return { topic, partition, committed_offset: Number(committed), end_offset: Number(end), lag: Number(lag) }
  })
}
