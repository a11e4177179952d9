/**
 * One side of a comparison: sends requests to one broker and records the responses in a form that is the same in each
 * run.
 *
 * Ids that the broker generates are replaced by names, and lists without a defined order are sorted.
 * Invariant: two brokers with the same behaviour give the same transcript.
 */
import { hangMs } from "../../verify/harness/until.js"
import type { Fields, InputOf, ValueOf } from "../../src/core/protocol/field.js"
import { Errors } from "../../src/core/protocol/errors.js"
import type { Api } from "../../src/core/protocol/message.js"
import { type Address, ConnectionLost, WireClient } from "../../verify/harness/wire-client.js"

export interface Step {
  readonly label: string
  /** The response as JSON, or "closed" if the broker closed the connection. */
  readonly answer: string
}

/** Generated ids: a UUID in Java's text form or in Kafka's. */
const uuidInText = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/g
const kafkaUuid = /^[A-Za-z0-9_-]{22}$/
const betweenAttemptsMs = 50

/** The only broker has not begun to load the state of the coordinator, or has not finished. */
const loadingErrors: ReadonlySet<unknown> = new Set([Errors.NOT_COORDINATOR, Errors.COORDINATOR_LOAD_IN_PROGRESS])

/** On a busy machine, a coordinator may still load its state. It has not carried out the request then. */
function isLoading(answer: unknown): boolean {
  if (typeof answer !== "object" || answer === null) return false
  if (loadingErrors.has((answer as { errorCode?: number }).errorCode)) return true
  return Object.values(answer).some((each) => Array.isArray(each) && each.some(isLoading))
}

export class Session {
  readonly steps: Step[] = []
  readonly #names = new Map<string, string>()
  readonly #connections = new Map<string, WireClient>()
  #prefix = ""

  constructor(readonly address: Address) {}

  /** The labels of all following steps begin with this prefix. */
  section(prefix: string): void {
    this.#prefix = prefix
  }

  /** Replaces this id by the name in all following responses. */
  call<Id extends string>(id: Id, name: string): Id {
    if (id !== "") this.#names.set(id, `<${name}>`)
    return id
  }

  async #connection(name: string): Promise<WireClient> {
    const known = this.#connections.get(name)
    if (known !== undefined && !known.isLost) return known
    const client = await WireClient.connect(this.address)
    this.#connections.set(name, client)
    return client
  }

  /** Sends a request without recording the response. Resolves with undefined if the broker closed the connection. */
  async send<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: InputOf<Q>,
    connection = "",
  ): Promise<ValueOf<S> | undefined> {
    const deadlineMs = Date.now() + hangMs
    for (;;) {
      const client = await this.#connection(connection)
      try {
        const answer = await client.request(api, version, body)
        if (!isLoading(answer) || Date.now() > deadlineMs) return answer
      } catch (error) {
        if (error instanceof ConnectionLost) return undefined
        throw error
      }
      await new Promise((resolve) => setTimeout(resolve, betweenAttemptsMs))
    }
  }

  /** Sends a request and records the response. `select` returns the compared fields. */
  async ask<Q extends Fields, S extends Fields>(
    label: string,
    api: Api<Q, S>,
    version: number,
    body: InputOf<Q>,
    { connection = "", select = (answer: ValueOf<S>): unknown => answer } = {},
  ): Promise<ValueOf<S> | undefined> {
    const answer = await this.send(api, version, body, connection)
    this.#write(label, api, version, answer === undefined ? "closed" : select(answer))
    return answer
  }

  /**
   * Repeats a request until the response is the wanted one, and records only that response. After the time limit it
   * records the last response.
   */
  async askUntil<Q extends Fields, S extends Fields>(
    label: string,
    api: Api<Q, S>,
    version: number,
    body: InputOf<Q>,
    isWanted: (answer: ValueOf<S>) => boolean,
    connection = "",
  ): Promise<ValueOf<S> | undefined> {
    const deadlineMs = Date.now() + hangMs
    for (;;) {
      const answer = await this.send(api, version, body, connection)
      if (answer === undefined || isWanted(answer) || Date.now() > deadlineMs) {
        this.#write(label, api, version, answer ?? "closed")
        return answer
      }
      await new Promise((resolve) => setTimeout(resolve, betweenAttemptsMs))
    }
  }

  #write(label: string, { name }: Pick<Api, "name">, version: number, answer: unknown): void {
    this.steps.push({
      label: `${this.#prefix}: ${name} v${version}: ${label}`,
      answer: JSON.stringify(this.#masked(answer)),
    })
  }

  #masked(value: unknown): unknown {
    if (typeof value === "string") return this.#maskedText(value)
    if (Buffer.isBuffer(value)) return value.toString("hex")
    if (Array.isArray(value)) {
      const masked = value.map((each) => this.#masked(each))
      return masked.every((each) => typeof each === "object" && each !== null)
        ? masked
            .map((each) => [JSON.stringify(each), each] as const)
            .sort(([a], [b]) => (a < b ? -1 : 1))
            .map(([, each]) => each)
        : masked
    }
    if (typeof value !== "object" || value === null) return value
    return Object.fromEntries(
      Object.entries(value)
        .filter(([name]) => name !== "throttleTimeMs")
        .map(([name, each]) => [name, this.#masked(each)]),
    )
  }

  #maskedText(text: string): string {
    const named = this.#names.get(text)
    if (named !== undefined) return named
    for (const [id, name] of this.#names) if (text.includes(id)) text = text.replaceAll(id, name)
    return kafkaUuid.test(text) && !/^A+$/.test(text) ? "<id>" : text.replace(uuidInText, "<uuid>")
  }

  /** Closes a connection, which also ends its waiting requests. */
  hangUp(connection: string): void {
    this.#connections.get(connection)?.close()
    this.#connections.delete(connection)
  }

  close(): void {
    for (const client of this.#connections.values()) client.close()
  }
}

/** A part of the comparison. No other scenario uses its group ids. */
export interface Scenario {
  readonly name: string
  run(session: Session): Promise<void>
}
