/**
 * Sends HTTP writes as a load balancer would: to the nodes in turn, as long as their /readyz has the status 200.
 *
 * When a node fails two probes in a row, its open requests fail, so that their writers repeat them at another node.
 */
import { Agent, request } from "node:http"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { httpPort, nodeIds, type Stage } from "./stage.js"

const probeEveryMs = 500
const failedProbesMax = 2

export class LoadBalancer {
  readonly #agent = new Agent({ keepAlive: true })
  /** The nodes that get requests. Each has the controller that ends its requests. */
  readonly #ready = new Map<number, AbortController>()
  #turn = 0

  constructor(private readonly stage: Stage) {
    for (const id of nodeIds) void this.#probe(id)
  }

  get hasAllNodes(): boolean {
    return this.#ready.size === nodeIds.length
  }

  /** One attempt. The value is also the idempotency key. */
  async write(topic: string, partition: number, value: string): Promise<void> {
    if (this.#ready.size === 0) throw new Error("no node is ready")
    const [id, { signal }] = [...this.#ready][this.#turn++ % this.#ready.size]!
    const url = `http://${this.stage.addressOf(id)}:${httpPort}/topics/${topic}/messages`
    const headers = { "content-type": "application/json", "idempotency-key": value }
    const [status, body] = await new Promise<[number | undefined, Promise<string>]>((resolve, reject) => {
      request(url, { method: "POST", headers, agent: this.#agent, signal }, (response) =>
        resolve([response.statusCode, text(response)]),
      )
        .on("error", reject)
        .end(JSON.stringify({ partition, valueText: value }))
    })
    const answer = await body
    if (status !== 200) throw new Error(`node ${id} has answered with status ${status}: ${answer}`)
  }

  async #probe(id: number): Promise<never> {
    for (let failures = 0; ; await sleep(probeEveryMs)) {
      failures = (await this.stage.readiness(id)) === 200 ? 0 : failures + 1
      if (failures === 0 && !this.#ready.has(id)) this.#ready.set(id, new AbortController())
      if (failures === failedProbesMax) {
        this.stage.log("load balancer", `node ${id} is not ready`)
        this.#ready.get(id)?.abort()
        this.#ready.delete(id)
      }
    }
  }
}
