/** Asks a source which of its topics are exact copies from another cluster. Only Ottla has such topics. */
import { ClientError } from "../../../client/errors.js"
import type { Side } from "./side.js"

export interface ExactCopy {
  readonly mirror: string
  readonly isRunning: boolean
  /** By partition: the offset at which the copy has stopped. Undefined: unknown. */
  readonly ends: readonly (number | undefined)[]
}

/** By topic. Empty if the user may not see mirrors. */
export async function exactCopies({ admin: { mirrors } }: Side): Promise<Map<string, ExactCopy>> {
  const copies = new Map<string, ExactCopy>()
  try {
    for (const { name: mirror } of (await mirrors.isSupported()) ? await mirrors.list() : [])
      for (const { name, partitions } of (await mirrors.describe(mirror)).mirroredTopics) {
        const ends: (number | undefined)[] = []
        for (const { partition, mirroredOffset } of partitions) ends[partition] = mirroredOffset ?? undefined
        copies.set(name, { mirror, ends, isRunning: partitions.some(({ state }) => state !== "STOPPED") })
      }
  } catch (error) {
    if (!(error instanceof ClientError && error.code.endsWith("_AUTHORIZATION_FAILED"))) throw error
  }
  return copies
}
