/** Uses the HTTP API of one node as a producer, a consumer, a worker and a reader of an event stream. */
import { until } from "../../verify/harness/until.js"
import { expect } from "../work.js"
import { authorizationOf, type Login } from "./site.js"

interface Answer {
  readonly consumer_id: string
  readonly messages: readonly { readonly receipt: string; readonly partition: number; readonly offset: number }[]
}

export class HttpCaller {
  constructor(
    private readonly url: string,
    private readonly login: Login,
  ) {}

  #open(method: string, path: string, body?: object): Promise<Response> {
    const headers = { authorization: authorizationOf(this.login), "content-type": "application/json" }
    const init = { method, headers, ...(body && { body: JSON.stringify(body) }) }
    return until(`${method} ${path} gets another status than 503`, async () => {
      const response = await fetch(this.url + path, init)
      if (response.ok) return response
      const text = await response.text()
      expect(response.status === 503, `${method} ${path}: ${response.status} ${text}`)
      return undefined
    })
  }

  async #call(method: string, path: string, body?: object): Promise<Answer> {
    return JSON.parse((await (await this.#open(method, path, body)).text()) || "{}")
  }

  async publish(topic: string): Promise<void> {
    await this.#call("POST", `/topics/${topic}/messages`, { valueText: "value" })
  }

  /** Reads and commits. It polls each of `nodes`, so all but the coordinator forward a poll. */
  async consume(group: string, topic: string, nodes: readonly HttpCaller[], end: "delete" | "abandon"): Promise<void> {
    const path = `/consumers/${group}`
    const { consumer_id } = await this.#call("POST", `${path}/subscribe`, { topics: [topic], lease_ms: 40_000 })
    for (const node of nodes) {
      const { partition, offset } = await until(
        `${group} gets a record`,
        async () => (await node.#call("GET", `${path}/poll?max_records=1`)).messages[0],
      )
      await this.#call("POST", `${path}/offsets`, { offsets: { [topic]: { [partition]: offset + 1 } } })
    }
    if (end === "delete") await this.#call("DELETE", `${path}/${consumer_id}`)
  }

  async work(group: string, topic: string): Promise<void> {
    const receive = () => this.#call("POST", `/queues/${group}/receive`, { topics: [topic], from: "earliest" })
    const { receipt } = await until(`${group} gets a job`, async () => (await receive()).messages[0])
    await this.#call("POST", `/queues/${group}/acknowledge`, { receipt })
  }

  /** Opens an event stream, and drops its connection. */
  async follow(topic: string): Promise<void> {
    const reader = (await this.#open("GET", `/topics/${topic}/stream?from=earliest`)).body!.getReader()
    expect(!(await reader.read()).done, "the event stream is empty")
    await reader.cancel()
  }
}
