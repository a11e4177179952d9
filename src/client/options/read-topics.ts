/** Checks the option `topics` of consumers and queues, which has names or typed topics. */
import { inspect } from "node:util"
import type { Bytes, ConsumerRecord } from "../record.js"
import { ConfigError } from "../errors.js"

/** A typed topic. */
export interface DecodingTopic<R = unknown> {
  readonly name: string
  decode(record: ConsumerRecord): Promise<R>
}

export type ReadTopic = string | DecodingTopic

/** The type of the keys or values that a program sends to a topic. */
export type Sent<T, Part extends "key" | "value"> = T extends { encode(record: infer R): unknown }
  ? R[Part & keyof R]
  : Bytes

export interface ReadTopics {
  /** Without duplicates. */
  readonly topics: readonly string[]
  readonly typedTopics: ReadonlyMap<string, DecodingTopic>
}

/** Errors: ConfigError, which names the `option`. */
export function nameOfTopic(topic: ReadTopic, option = "topic"): string {
  if (typeof topic === "string") return topic
  if (typeof topic?.decode !== "function")
    throw new ConfigError(`${option}: ${inspect(topic)} is neither the name of a topic nor a typed topic`)
  return topic.name
}

/** Errors: ConfigError. */
export function topicsOption(given: Iterable<ReadTopic>): ReadTopics {
  if (typeof given !== "object" || given === null || !(Symbol.iterator in given))
    throw new ConfigError(`topics: ${inspect(given, { depth: 0 })} is not a list of topics`)
  const typedTopics = new Map<string, DecodingTopic>()
  const names = Array.from(given, (topic) => {
    const name = nameOfTopic(topic, "topics")
    if (typeof topic !== "string") typedTopics.set(name, topic)
    return name
  })
  return { topics: [...new Set(names)], typedTopics }
}
