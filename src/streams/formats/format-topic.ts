/** Keeps the formats of an application's stores and repartition topics in a compacted topic. */
import { BrokerError } from "../../client/errors.js"
import { StreamsError } from "../errors.js"
import { formatsTopic } from "../plan/own-topics.js"
import type { EarlierRun } from "./earlier-run.js"
import { isJsonText } from "./samples.js"
import type { Format } from "./stored-codec.js"

const version = 1

export class FormatTopic {
  readonly name: string
  /** By the topic and the part, such as "app-totals-changelog value". */
  readonly formats = new Map<string, Format>()
  /** Why nothing can be recorded. */
  refusal: Error | undefined

  constructor(private readonly run: EarlierRun) {
    this.name = formatsTopic(run.settings.applicationId)
  }

  /** Reads the topic, or creates it. Errors: StreamsError; those of the client. */
  async open(): Promise<void> {
    const { name, run } = this
    if (!run.topics.has(name)) {
      const replicationFactor = run.settings.replicationFactor || undefined
      const configs = { "cleanup.policy": "compact" }
      const { error } = (await run.admin.createTopics([{ name, partitions: 1, replicationFactor, configs }]))[0]!
      if (error?.retriable) throw error
      if (error?.code !== "TOPIC_ALREADY_EXISTS") {
        this.refusal = error
        return
      }
    }
    for (const { key, value } of (await run.read(name, 0).catch(this.#refused)) ?? []) {
      if (value === null) this.formats.delete(String(key))
      else this.formats.set(String(key), this.#parse(value))
    }
  }

  readonly #refused = (error: unknown): undefined => {
    if (!(error instanceof BrokerError) || error.code !== "TOPIC_AUTHORIZATION_FAILED") throw error
    this.refusal = error
  }

  #parse(value: Buffer): Format {
    const { version: found, ...format } = Object(isJsonText(value) ? JSON.parse(value.toString()) : undefined)
    if (found === version && typeof format.bytes === "string" && typeof format.declared === "string") return format
    throw new StreamsError(
      "INCOMPATIBLE_STATE",
      `the topic ${this.name} has a record that is not of the format version ${version}. ` +
        "Use the version of Ottla that has written it, or delete this topic",
    )
  }

  /** Writes the formats that have changed. Errors: those of a producer. */
  async write(formats: ReadonlyMap<string, Format>): Promise<void> {
    const records = [...formats]
      .filter(([key, format]) => JSON.stringify(format) !== JSON.stringify(this.formats.get(key)))
      .map(([key, format]) => ({ topic: this.name, partition: 0, key, value: JSON.stringify({ version, ...format }) }))
    if (records.length === 0 || this.refusal !== undefined) return
    await using producer = this.run.client.producer({ linger: 0, idempotent: false })
    await Promise.all(records.map((record) => producer.send(record))).catch(this.#refused)
  }
}
