/** Writes and reads the records of the topic `ottla-schedules`, which has the state of each schedule by its name. */
import { readable } from "../admin/diagnosis/inquirer.js"
import type { ConsumerRecord } from "../consumer/record.js"
import type { ClientCore } from "../core.js"
import { untraced } from "../options/options.js"
import type { ListedSchedule } from "./listed-schedule.js"

export const schedulesTopic = "ottla-schedules"
export const statePartition = { topic: schedulesTopic, partition: 0 } as const

/** Stored as JSON. */
export interface StoredSchedule extends Omit<ListedSchedule, "name"> {
  readonly version: 1
  /** The client that has written this state. The others leave the next tick to it for a moment. */
  readonly writer: string
}

/** "unreadable": it is damaged, or of a later release. */
export type States = Map<string, StoredSchedule | "unreadable">

function stateOf(value: Buffer): StoredSchedule | "unreadable" {
  try {
    const state = JSON.parse(value.toString()) as StoredSchedule
    const hasTexts = [state.cron, state.timeZone, state.topic].every((each) => typeof each === "string")
    const hasTimes = [state.lastMs ?? 0, state.nextMs].every((ms) => new Date(ms).getTime() === ms)
    return state.version === 1 && hasTexts && hasTimes ? state : "unreadable"
  } catch {
    return "unreadable"
  }
}

export function applyRecord(states: States, { key, value }: ConsumerRecord): void {
  if (value === null) states.delete(`${key}`)
  else states.set(`${key}`, stateOf(value))
}

/** Sorted by name. Empty also if the user may not read them. Errors: ClientError. */
export async function listSchedules(client: ClientCore): Promise<ListedSchedule[]> {
  const { cluster } = client
  const inquirer = { env: cluster.env, hasSecurity: cluster.options.security !== undefined, lookup: { cluster } }
  if ((await readable(inquirer, [statePartition])).length === 0) return []
  const states: States = new Map()
  await using consumer = client.consumer(
    untraced({ partitions: [statePartition], until: "latest", isolationLevel: "read_committed" }),
  )
  for await (const records of consumer.batches()) for (const record of records) applyRecord(states, record)
  return [...states.keys()].sort().flatMap((name) => {
    const state = states.get(name)!
    if (state === "unreadable") return []
    const { cron, timeZone, topic, lastMs, nextMs } = state
    return { name, cron, timeZone, topic, lastMs, nextMs }
  })
}
