/** The options of the two consumers that the followers of a topic share. */
import { type ConsumerConfig, untraced } from "../options/options.js"
import type { ReaderRole } from "./shared-reader.js"

/** The live consumer looks for added partitions at this interval, because a key can move to one of them. */
export const addedPartitionsMs = 5_000
/** A fetch of a gap that has reached the end of the log must not keep the next gap waiting. */
export const gapWaitMs = 20
/** The consumer of gaps drops this much at each seek. */
const readAheadBytes = 1 << 20

export const followingConfig = (topic: string, partitions: readonly number[], role: ReaderRole): ConsumerConfig =>
  untraced({
    partitions: partitions.map((partition) => ({ topic, partition })),
    ...(role === "live" ? { topics: [topic] } : { maxWait: gapWaitMs }),
    from: "earliest",
    isolationLevel: "read_committed",
    maxBytes: readAheadBytes,
    bufferBytes: readAheadBytes,
  })
