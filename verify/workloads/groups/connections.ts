/**
 * The connections of a group member: one to the group's coordinator and one for all other requests.
 *
 * Finds the coordinator, connects again, and stores the known topics. As in Kafka's clients, a request that waits at
 * the coordinator does not block others.
 */
import type { Env } from "../../../src/core/env/env.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../src/core/protocol/message.js"
import { findCoordinator } from "../../../src/core/protocol/messages/find-coordinator.js"
import { metadata } from "../../../src/core/protocol/messages/metadata.js"
import type { WireConnection } from "../../harness/wire-connection.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { requestTimeoutMs } from "../processes/process-model.js"
import type { GroupsModel } from "./model.js"
import type { GroupOptions } from "./options.js"

const zeroId = "AAAAAAAAAAAAAAAAAAAAAA"

/** Errors after which the member finds the coordinator again and repeats the request. */
export const coordinatorErrors = new Set<number>([
  Errors.COORDINATOR_LOAD_IN_PROGRESS,
  Errors.COORDINATOR_NOT_AVAILABLE,
  Errors.NOT_COORDINATOR,
])

export class MemberConnections {
  readonly name: string
  readonly random: SeededRandom
  protected client: WireConnection | undefined
  protected data: WireConnection | undefined
  /** The topics in the last metadata response, by name. */
  protected known = new Map<string, { readonly topicId: string; readonly partitions: number }>()
  #knownMs = Number.NEGATIVE_INFINITY

  constructor(
    readonly model: GroupsModel,
    readonly group: GroupOptions,
    readonly env: Env,
  ) {
    this.name = model.nextName(`member of ${group.name}`)
    this.random = model.random.fork(this.name)
  }

  close(): void {
    this.client?.close()
    this.data?.close()
    this.client = undefined
    this.data = undefined
  }

  /** Finds the coordinator and connects. Undefined: it is not available now. */
  protected async coordinator(): Promise<WireConnection | undefined> {
    if (this.client?.isOpen) return this.client
    const { model, env, random } = this
    const client = await model.connect(env, this.name)
    if (client === undefined) {
      await model.pause(env, random.between(10, 500))
      return undefined
    }
    const version = random.between(0, 5)
    const answer = await client.send(
      findCoordinator,
      version,
      version < 4 ? { key: this.group.name, coordinatorKeys: [] } : { key: "", coordinatorKeys: [this.group.name] },
      requestTimeoutMs,
    )
    const found = !answer.ok ? undefined : version < 4 ? answer.value : answer.value.coordinators[0]
    if (found?.errorCode !== Errors.NONE) {
      client.close()
      await model.pause(env, random.between(50, 500))
      return undefined
    }
    this.client = client
    return client
  }

  /** Sends a request to the coordinator. Undefined: there is no response, and the connection is closed. */
  protected async ask<A extends Api>(
    api: A,
    version: number,
    request: RequestInputOf<A>,
    timeoutMs = requestTimeoutMs,
  ): Promise<ResponseOf<A> | undefined> {
    const client = await this.coordinator()
    if (client === undefined) return undefined
    const answer = await client.send(api, version, request, timeoutMs)
    return answer.ok ? answer.value : undefined
  }

  protected async askBroker<A extends Api>(
    api: A,
    version: number,
    request: RequestInputOf<A>,
  ): Promise<ResponseOf<A> | undefined> {
    if (!this.data?.isOpen) this.data = await this.model.connect(this.env, `${this.name}, data`)
    const answer = await this.data?.send(api, version, request, requestTimeoutMs)
    return answer?.ok ? answer.value : undefined
  }

  /** The broker is not the coordinator: finds it again after a pause. */
  protected async seekCoordinator(): Promise<void> {
    this.client?.close()
    this.client = undefined
    await this.model.pause(this.env, this.random.between(50, 500))
  }

  /** Requests metadata of these topics if the known data is too old. False: no response. */
  protected async refreshMetadata(names: readonly string[], ageMsMax: number): Promise<boolean> {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#knownMs < ageMsMax && names.every((name) => this.known.has(name))) return true
    const answer = await this.askBroker(metadata, metadata.maxVersion, {
      topics: names.map((name) => ({ name, topicId: zeroId })),
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: false,
      includeClusterAuthorizedOperations: false,
    })
    if (answer === undefined) return false
    this.known = new Map()
    this.#knownMs = nowMs
    for (const { name, topicId, errorCode, partitions } of answer.topics)
      if (errorCode === Errors.NONE && name !== null) this.known.set(name, { topicId, partitions: partitions.length })
    return true
  }
}
