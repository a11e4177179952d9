/**
 * Sends requests of clients and tools to nodes that may be stopped, paused or without power.
 *
 * Uses one connection for each address. After a time-out the connection is closed.
 */
import type { Env } from "../../../src/core/env/env.js"
import { WireClient } from "../../../src/core/net/wire-client.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../src/core/protocol/message.js"

const answerTimeoutMs = 8_000

export class Wires {
  readonly #clients = new Map<string, WireClient>()

  constructor(readonly env: Env) {}

  /** Undefined: no response. */
  async ask<A extends Api>(
    host: string,
    port: number,
    api: A,
    request: RequestInputOf<A>,
    version: number = api.maxVersion,
  ): Promise<ResponseOf<A> | undefined> {
    const key = `${host}:${port}`
    const late = new Promise<undefined>((resolve) => this.env.timers.after(answerTimeoutMs, () => resolve(undefined)))
    const answer = await Promise.race([this.#send(key, host, port, api, request, version).catch(() => undefined), late])
    if (answer === undefined) {
      this.#clients.get(key)?.close()
      this.#clients.delete(key)
    }
    return answer
  }

  async #send<A extends Api>(
    key: string,
    host: string,
    port: number,
    api: A,
    request: RequestInputOf<A>,
    version: number,
  ): Promise<ResponseOf<A>> {
    let client = this.#clients.get(key)
    if (client === undefined || client.isClosed)
      this.#clients.set(key, (client = await WireClient.connect(this.env.network, { host, port })))
    return client.send(api, version, request)
  }
}
