/** Defines how consumers, queues and stream applications say what they are doing, and answers a readiness probe. */
import { thrownText } from "./thrown-text.js"

/** A record whose handler has been running for 30 s, or has failed and is called again. */
export interface StuckRecord {
  readonly topic: string
  readonly partition: number
  /** A number, so that the status can be written as JSON. */
  readonly offset: number
  /** How long the handler has been running, or failing. */
  readonly forMs: number
  /** Why the last attempt has failed. */
  readonly error?: string
}

export interface Status {
  /**
   * "starting": it has not worked yet. "working": it gets records as soon as there are any. "waiting": something that
   * it needs is missing, and it keeps trying. "stopped": it is stopping or has stopped without an error.
   */
  readonly state: "starting" | "working" | "waiting" | "stopped" | "failed"
  /** Why it is not working, or which record is stuck. */
  readonly reason?: string
  /** The ten oldest stuck records, if there are any. */
  readonly stuck?: readonly StuckRecord[]
  /**
   * It is working, or waits only for a stuck record or for partitions that other members of its group have. A
   * deployment must go on then, because it may be the one that stops these members.
   */
  readonly ready: boolean
}

export const working: Status = Object.freeze({ state: "working", ready: true })
export const starting = (reason: string): Status => ({ state: "starting", reason, ready: false })
export const waiting = (reason: string): Status => ({ state: "waiting", reason, ready: false })
export const waitingForMembers = (reason: string): Status => ({ state: "waiting", reason, ready: true })
export const stopped = (reason: string): Status => ({ state: "stopped", reason, ready: false })
export const failed = (error: unknown): Status => ({ state: "failed", reason: thrownText(error), ready: false })

/**
 * Returns the response for a readiness probe: 200 if all parts are ready and otherwise 503, with their statuses as
 * JSON. Fastify, Hono and Next.js send it as it is. With Express, use `res.sendStatus(readiness(consumer).status)`.
 */
export function readiness(...parts: readonly { readonly status: Status }[]): Response {
  const statuses = parts.map(({ status }) => status)
  const ready = statuses.every((each) => each.ready)
  return Response.json({ ready, parts: statuses }, { status: ready ? 200 : 503 })
}
