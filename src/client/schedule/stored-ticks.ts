/**
 * Names and reads the records of the topic `ottla-schedules`, which has the state of each schedule.
 *
 * A schedule is a name with a topic. Its key is the name, unless the schedule of another topic has that key.
 */
import { readable } from "../admin/diagnosis/inquirer.js"
import type { ConsumerRecord } from "../record.js"
import type { ClientCore } from "../core.js"
import { untraced, withoutWaiting } from "../options/options.js"
import type { ListedSchedule } from "./listed-schedule.js"

export const schedulesTopic = "ottla-schedules"
export const statePartition = { topic: schedulesTopic, partition: 0 } as const

/** A rule with its next tick. */
export type PlannedRule = Pick<ListedSchedule, "cron" | "timeZone" | "nextMs">

/** Stored as JSON. Its own rule is that of its writer. */
export interface StoredSchedule extends Omit<ListedSchedule, "name"> {
  readonly version: 1
  /** The client that has written this state. The others leave the next tick to it for a moment. */
  readonly writer: string
  /** The rules of earlier writers whose next ticks are after `lastMs`, the newest first. */
  readonly others?: readonly PlannedRule[]
}

export interface Found {
  /** The key for the next state. */
  readonly key: string
  /** "unreadable": it is damaged, or of a later release. */
  readonly state: StoredSchedule | "unreadable" | undefined
}

export const keyWithTopic = (name: string, topic: string): string => `${name}\0${topic}`

const isTime = (ms: number): boolean => new Date(ms).getTime() === ms
const isRule = ({ cron, timeZone, nextMs }: PlannedRule): boolean =>
  typeof cron === "string" && typeof timeZone === "string" && isTime(nextMs)

function stateOf(value: Buffer): StoredSchedule | "unreadable" {
  try {
    const state = JSON.parse(value.toString()) as StoredSchedule
    const { version, topic, lastMs, others = [] } = state
    const isValid = version === 1 && typeof topic === "string" && isTime(lastMs ?? 0) && others.every(isRule)
    return isValid && isRule(state) ? state : "unreadable"
  } catch {
    return "unreadable"
  }
}

export class States {
  /** Invariant: a schedule has at most one entry, which is its newest record. */
  readonly #byKey = new Map<string, StoredSchedule | "unreadable">()

  apply(record: Pick<ConsumerRecord, "key" | "value">): void {
    const key = `${record.key}`
    if (record.value === null) return void this.#byKey.delete(key)
    const [before, state] = [this.#byKey.get(key), stateOf(record.value)]
    this.#byKey.set(key, state)
    if (state === "unreadable") return
    this.#byKey.delete(keyWithTopic(key, state.topic))
    // In the records that 0.5 has stored, a schedule also takes a name that another topic has.
    if (typeof before === "object" && before.topic !== state.topic)
      this.#byKey.set(keyWithTopic(key, before.topic), before)
  }

  find(name: string, topic: string): Found {
    const named = this.#byKey.get(name)
    if (named === "unreadable" || named?.topic === topic) return { key: name, state: named }
    const key = keyWithTopic(name, topic)
    return { key: named === undefined ? name : key, state: this.#byKey.get(key) }
  }

  /** Sorted by name. */
  list(): ListedSchedule[] {
    return [...this.#byKey.keys()].sort().flatMap((key) => {
      const state = this.#byKey.get(key)!
      if (state === "unreadable") return []
      const { cron, timeZone, topic, lastMs, nextMs } = state
      const end = keyWithTopic("", topic)
      return { name: key.endsWith(end) ? key.slice(0, -end.length) : key, cron, timeZone, topic, lastMs, nextMs }
    })
  }
}

/** Sorted by name. Empty also if the user may not read them. Errors: ClientError. */
export async function listSchedules(client: ClientCore): Promise<ListedSchedule[]> {
  const { cluster } = client
  const inquirer = { env: cluster.env, hasSecurity: cluster.options.security !== undefined, lookup: { cluster } }
  if ((await readable(inquirer, [statePartition])).length === 0) return []
  const states = new States()
  await using consumer = client.consumer(
    untraced(withoutWaiting({ partitions: [statePartition], until: "latest", isolationLevel: "read_committed" })),
  )
  for await (const records of consumer.batches()) for (const record of records) states.apply(record)
  return states.list()
}
