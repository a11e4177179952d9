/** Parses resources and settings of `ottla config`, and compares values before and after a change. */
import { ownValue } from "../../../core/base/own-value.js"
import type { ConfigChange, ConfigEntry, ConfigResource } from "../../../client/index.js"
import { UsageError } from "../../command/errors.js"
import { settingValue } from "../units.js"

const types = {
  topic: "topic",
  broker: "broker",
  logger: "broker-logger",
  group: "group",
  client: "client-metrics",
} as const

/**
 * Parses a resource such as `topic/orders`. `next`: the argument after it, for the hint if a user wrote `topic orders`.
 * Errors: UsageError.
 */
export function parseResource(text: string, next = ""): ConfigResource {
  const [word = "", ...rest] = text.split("/")
  const type = ownValue(types, word)
  const name = rest.join("/")
  const isNode = type === "broker" || type === "broker-logger"
  const isName = next !== "" && !next.includes("=") && (!isNode || /^\d+$/.test(next))
  if (type !== undefined && rest.length === 0 && isName)
    throw new UsageError(`${text} is not a resource; write ${text}/${next}`)
  if (type === undefined || (name === "" && type !== "broker"))
    throw new UsageError(
      `${text} is not a resource; write topic/<name>, broker/<id>, broker (all brokers), logger/<id> or group/<id>`,
    )
  if (isNode && !/^\d*$/.test(name)) throw new UsageError(`${text}: write a ${word} with its id, as in ${word}/1`)
  return { type, name }
}

export const changesOf = (set: readonly (readonly [string, string])[], unset: readonly string[]): ConfigChange[] => [
  ...set.map(([name, value]) => ({ name, value: settingValue(name, value) })),
  ...unset.map((name) => ({ name, operation: "delete" as const })),
]

export interface Difference {
  readonly setting: string
  /** Null: it was not set. */
  readonly before: string | null
  /** "(inherited)" if the setting is removed. */
  readonly after: string
}

/** Compares the present values with those after the changes. */
export const differences = (current: readonly ConfigEntry[], changes: readonly ConfigChange[]): Difference[] =>
  changes.map(({ name, operation, value }) => ({
    setting: name,
    before: current.find((entry) => entry.name === name)?.value ?? null,
    after: operation === "delete" ? "(inherited)" : (value ?? ""),
  }))
