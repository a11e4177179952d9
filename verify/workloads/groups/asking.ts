/** A client with one connection that sends one request at a time, and connects again when the connection is closed. */
import type { Env } from "../../../src/core/env/env.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../src/core/protocol/message.js"
import type { WireConnection } from "../../harness/wire-connection.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { type ProcessModel, requestTimeoutMs } from "../processes/process-model.js"

export class Asking {
  readonly random: SeededRandom
  #client: WireConnection | undefined

  constructor(
    readonly model: ProcessModel,
    readonly env: Env,
    readonly name: string,
  ) {
    this.random = model.random.fork(name)
  }

  /** Undefined: the run has ended. */
  async connected(): Promise<WireConnection | undefined> {
    while (!this.model.isOver) {
      if (this.#client?.isOpen) return this.#client
      this.#client = await this.model.connect(this.env, this.name)
      if (this.#client === undefined) await this.model.pause(this.env, this.random.int(500))
    }
    return undefined
  }

  /** Sends the request once. Undefined: no response. */
  async ask<A extends Api>(api: A, version: number, request: RequestInputOf<A>): Promise<ResponseOf<A> | undefined> {
    const client = await this.connected()
    const answer = await client?.send(api, version, request, requestTimeoutMs)
    return answer?.ok ? answer.value : undefined
  }

  close(): void {
    this.#client?.close()
  }
}
