/** Polls and commits over the HTTP ports of the nodes, as the manual tells a worker to. */
import { setTimeout as pause } from "node:timers/promises"
import { expect } from "../work.js"
import { nodeIds } from "./cluster.js"
import { recordText } from "./feed.js"
import type { Stage } from "./stage.js"

/** What the workers of a group have seen. */
export interface WorkerGroup {
  readonly name: string
  readonly topic: string
  /** False: its workers send plain requests. */
  readonly hasPositions: boolean
  /** As `recordText`. */
  readonly handled: Set<string>
  /** The highest acknowledged commit of each partition. */
  readonly committed: Map<number, number>
}

interface Answer {
  readonly position?: string
  readonly messages?: readonly { readonly partition: number; readonly offset: number; readonly valueText: string }[]
  readonly offsets?: Readonly<Record<string, Readonly<Record<string, number>>>>
}

/** The records of a plain poll whose response is lost come again after this time. */
const leaseMs = 15_000
const retryPauseMs = 200

export class HttpWorker {
  #requests = 0

  constructor(
    private readonly stage: Stage,
    private readonly group: WorkerGroup,
    private readonly signal: AbortSignal,
  ) {}

  /** Runs until `signal` aborts. Rejects if a request is refused, or if a committed record comes again. */
  async run(): Promise<void> {
    const { name, topic, hasPositions } = this.group
    const subscription = { topics: [topic], lease_ms: leaseMs, ...(hasPositions ? { name } : {}) }
    while (!this.signal.aborted) {
      const subscribed = await this.#call("subscribe", subscription)
      if (typeof subscribed === "object") await this.#work(hasPositions ? subscribed.position : undefined)
    }
  }

  /** Returns when the subscription has ended. */
  async #work(position: string | undefined): Promise<void> {
    const { topic, handled, committed } = this.group
    while (!this.signal.aborted) {
      const before = new Map(committed)
      const polled = await this.#call(`poll?value=text&timeout_ms=1000${position ? `&position=${position}` : ""}`)
      if (polled === "ended") return
      if (typeof polled !== "object") continue
      position &&= polled.position
      const ends: Record<number, number> = {}
      for (const { partition, offset, valueText } of polled.messages!) {
        const text = recordText({ partition, offset: BigInt(offset) }, valueText)
        expect(offset >= (before.get(partition) ?? 0), `${text} comes again after its commit was acknowledged`)
        handled.add(text)
        ends[partition] = offset + 1
      }
      if (polled.messages!.length > 0) await this.#commit(position ? { position } : { offsets: { [topic]: ends } })
    }
  }

  async #commit(body: object): Promise<void> {
    const { topic, committed } = this.group
    let answer = await this.#call("offsets", body)
    while (answer === "failed" && !this.signal.aborted) answer = await this.#call("offsets", body)
    if (typeof answer !== "object") return
    for (const [partition, offset] of Object.entries(answer.offsets?.[topic] ?? {}))
      committed.set(Number(partition), Math.max(offset, committed.get(Number(partition)) ?? 0))
  }

  /**
   * Sends each request to the next node, as a load balancer does. So nodes of both versions serve one subscription.
   * `failed`: the request can be repeated. `moved`: the worker must poll again. `ended`: it must subscribe again.
   */
  async #call(path: string, body?: object): Promise<Answer | "failed" | "moved" | "ended"> {
    const node = nodeIds[this.#requests++ % nodeIds.length]!
    const [status, text] = await this.stage
      .request(node, `/consumers/${this.group.name}/${path}`, body)
      .then(async (response) => [response.status, await response.text()] as const)
      .catch(() => [503, ""] as const)
    if (status === 200) return JSON.parse(text)
    expect(status === 404 || status === 409 || status >= 500, `node ${node} refuses ${path}: ${text}`)
    await pause(retryPauseMs)
    if (status >= 500) return "failed"
    return status === 404 || JSON.parse(text).type === "urn:ottla:problem:fenced" ? "ended" : "moved"
  }
}
