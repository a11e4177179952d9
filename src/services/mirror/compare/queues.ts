/**
 * Finds share groups that a move would make repeat or skip jobs.
 *
 * A mirror copies only the start offset, because no request can tell a cluster which later records are finished.
 */
import { resetSetting } from "../../../client/queue/new-queue.js"
import { counted } from "./findings.js"
import { settingsOf } from "./kafka-letters.js"
import type { Comparing } from "./subject.js"
import type { PartitionPair } from "./topics.js"

/** A share group in one partition of the source. */
export interface SourceQueue {
  readonly groupId: string
  readonly hasWorkers: boolean
  /** Undefined: the source reports none. */
  readonly startOffset: number | undefined
  /** Unfinished offsets from the start offset on. Negative: unknown. */
  readonly lag: number
}

/** Returns what would happen, with its remedy. Undefined: exactly the unfinished jobs run here. Errors: ClientError. */
export async function harmOfMove(
  comparing: Comparing,
  pair: PartitionPair,
  queue: SourceQueue,
): Promise<string | undefined> {
  const { source } = pair
  const from = Math.max(queue.startOffset ?? 0, source.start)
  if (from >= source.end) return undefined
  const harm = await harmIfJobsFollow(comparing, pair, queue)
  return harm !== undefined && (await comparing.source.hasRecords(source, from, source.end)) ? harm : undefined
}

async function harmIfJobsFollow(
  { subject, request }: Comparing,
  { name, source }: PartitionPair,
  { groupId, hasWorkers, startOffset, lag }: SourceQueue,
): Promise<string | undefined> {
  // Workers are expected to run until the promotion.
  if (hasWorkers && request.purpose === "compare") return undefined
  if (hasWorkers) return `jobs that it still finishes in ${name} of the source would run again here. Stop its workers`
  const seek = "set its offset in the source with ottla kafka share-groups --reset-offsets"
  if (startOffset === undefined) {
    // Ottla stores the start offset at the first fetch, and Apache Kafka at the first acknowledgement.
    if ((await subject.source.capabilities()).isOttla) return undefined
    if ((await settingsOf(subject.destination, "group", groupId))?.(resetSetting) === "earliest") return undefined
    return `the source reports no start offset in ${name}, so it could skip jobs here. Let its workers finish them, or ${seek}`
  }
  if (lag < 0)
    return `the source does not report which jobs in ${name} from offset ${startOffset} on are finished, and all would run here. Let its workers finish them, and then ${seek} --to-latest`
  const finished = source.end - startOffset - lag
  if (finished <= 0) return undefined
  return `${counted(finished, "finished job")} after offset ${startOffset} of ${name} would run again here. Let its workers finish all jobs in the source, also the delayed ones`
}
