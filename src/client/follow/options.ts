/** The options of `follow` and `position`, and their checks. */
import { Buffer } from "node:buffer"
import { inspect, types } from "node:util"
import { optionError } from "../errors.js"
import { nameOfTopic, type ReadTopic, type Sent } from "../options/read-topics.js"
import type { Topic } from "../typed/topic.js"
import type { OptionNames } from "../options/unknown-options.js"

export interface PositionConfig<T extends ReadTopic = ReadTopic> {
  /** A name, or a typed topic. */
  readonly topic: T
  /** A record has this key if the stored bytes are equal. */
  readonly key: NonNullable<Sent<T, "key">>
  readonly signal?: AbortSignal | undefined
}

export const positionOptionNames: OptionNames<PositionConfig> = { topic: true, key: true, signal: true }

export interface FollowConfig<T extends ReadTopic = ReadTopic> extends PositionConfig<T> {
  /**
   * A position of this topic and key, such as the header Last-Event-ID or a parameter of the query as it has arrived.
   * A list or an object is an invalid position. Empty or missing: the follower starts at the end of the topic.
   */
  readonly from?: string | readonly unknown[] | Readonly<Record<string, unknown>> | null | undefined
  /** The largest number of records of all keys that are searched for a follower that is behind. Default: 1,000,000. */
  readonly maxGap?: number | undefined
}

export const followerOptionNames: OptionNames<FollowConfig> = { ...positionOptionNames, from: true, maxGap: true }

export const maxGapDefault = 1_000_000

export interface FollowedKey extends Pick<PositionConfig, "topic"> {
  readonly name: string
  readonly key: unknown
}

const isBytes = (key: unknown): boolean => typeof key === "string" || types.isUint8Array(key)

/** Errors: ConfigError. */
export function followedKey({ topic, key, signal }: PositionConfig): FollowedKey {
  const name = nameOfTopic(topic)
  if (signal !== undefined && typeof signal?.addEventListener !== "function")
    throw optionError("signal", "it is no AbortSignal. Of an AbortController, give its property signal")
  if (key === undefined || key === null) throw optionError("key", "it is missing. To read all keys, use a consumer")
  if (typeof topic === "string" && !isBytes(key))
    throw optionError("key", `${inspect(key)} is neither a text nor bytes. For other keys, use a typed topic`)
  return { topic, name, key }
}

/** Returns the bytes as latin1. A small Buffer would keep its whole pool. Errors: those of its codec. */
export async function encodedKey({ topic, key }: FollowedKey): Promise<string> {
  const typed = topic as Topic<unknown, unknown>
  const encoded = typeof topic === "string" ? key : (await typed.encode({ key, value: null })).key
  if (!isBytes(encoded))
    throw optionError("key", `the codec of the topic makes neither text nor bytes of ${inspect(key)}`)
  return Buffer.from(encoded as string).toString("latin1")
}
