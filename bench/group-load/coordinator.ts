/** Waits until a broker can coordinate groups. */
import type { WireClient } from "../../verify/harness/wire-client.js"
import { Errors } from "../../src/core/protocol/errors.js"

export const offsetsTopic = "__consumer_offsets"
export const offsetsPartitions = 50

const early: readonly number[] = [
  Errors.COORDINATOR_LOAD_IN_PROGRESS,
  Errors.COORDINATOR_NOT_AVAILABLE,
  Errors.NOT_COORDINATOR,
]

export const isEarly = (errorCode: number): boolean => early.includes(errorCode)

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

/** Makes the broker create the offsets topic, and waits until its partitions have leaders. */
export async function coordinatorReady(client: WireClient): Promise<void> {
  await client.coordinates("any")
  await client.untilServed([{ name: offsetsTopic, partitions: offsetsPartitions }])
}
