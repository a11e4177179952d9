/**
 * Decides how long a job waits after a worker has declined it, because that worker cannot decode it.
 *
 * The waits of a job grow, and add up to `undecodableMinutes`. So the stored number of declines measures this time,
 * whatever the age of the job is, and through restarts of workers and brokers. Extra waits follow while a worker
 * still decodes declined jobs, because it may be too busy to get them all in this time.
 */
import type { Offset } from "../../core/base/ids.js"
import { undecodableMinutes } from "../../core/config/queue-rules.js"
import { declinesMax } from "../coordinator/share/contract.js"
import type { DeliveryCounts } from "./delivery-counts.js"

const totalMs = undecodableMinutes * 60_000
const firstWaitMs = 200
/** Another worker gets many chances in the first seconds, and a job has about 65 deliveries in all. */
const growth = 1.1
const goldenRatio = (1 + Math.sqrt(5)) / 2

/** On average. With the declines that can be stored, the extra waits add up to about an hour. */
const extraWaitMs = 60_000
/** A worker counts as busy with declined jobs for so long after it has decoded one. */
const decodingMsMax = totalMs

/** Jobs that return together would mostly go to the worker that declines them, because it is always free. */
const phaseOf = (number: number): number => (number * goldenRatio) % 1

function waitedMs(offset: Offset, declines: number): number {
  if (declines === 0) return 0
  return Math.min(totalMs, Math.round((firstWaitMs * (growth ** (declines + phaseOf(offset)) - 1)) / (growth - 1)))
}

/** The wait after one more decline. 0: the job's time is over. */
export function nextWaitMs(offset: Offset, declines: number, isDecoding = false): number {
  const waitMs = waitedMs(offset, declines + 1) - waitedMs(offset, declines)
  if (waitMs > 0 || !isDecoding || declines >= declinesMax) return waitMs
  // A job that returned at a fixed distance from another one could go to the same worker each time.
  return Math.round(extraWaitMs * (0.5 + phaseOf(declines ** 2 * (1 + (offset % 1000)))))
}

/** Knows whether workers still decode the declined jobs of a queue's topic on this broker. */
export class Decoding {
  /** The partitions of a topic share their counts. */
  static readonly #ofTopics = new WeakMap<DeliveryCounts, Decoding>()
  #untilMs = Number.NEGATIVE_INFINITY

  static of(counts: DeliveryCounts): Decoding {
    return Decoding.#ofTopics.getOrInsertComputed(counts, () => new Decoding())
  }

  /** A worker has run a declined job, or is running it. */
  note(monotonicMs: number): void {
    this.#untilMs = monotonicMs + decodingMsMax
  }

  goesOn(monotonicMs: number): boolean {
    return monotonicMs < this.#untilMs
  }
}
