/** `kafka-reassign-partitions.sh`: moves replicas to other brokers and log directories. */
import type { Admin, OngoingReassignment, TopicPartition } from "../../../client/index.js"
import { pause } from "../../../core/env/waiting.js"
import { readState } from "../../../client/admin/placement/read-state.js"
import { planMoves } from "../../../client/admin/placement/plan.js"
import { clearThrottles, setThrottles } from "../../../client/admin/placement/throttles.js"
import { CommandError, exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { jsonText } from "../output.js"
import type { Session } from "../../command/session.js"
import { readText } from "../../command/connection/client-properties.js"
import { readJson, readPartitions } from "./json-files.js"
import { numberOf, type Options, readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = {
  generate: "flag",
  execute: "flag",
  verify: "flag",
  cancel: "flag",
  list: "flag",
  "topics-to-move-json-file": "value",
  "reassignment-json-file": "value",
  "broker-list": "value",
  "disable-rack-aware": "flag",
  "disallow-replication-factor-change": "flag",
  throttle: "value",
  "replica-alter-log-dirs-throttle": "value",
  timeout: "value",
  additional: "flag",
  "preserve-throttles": "flag",
} as const

const actions = { generate, execute, verify, cancel, list } as const
const form =
  '{"partitions":[{"topic":"t","partition":0,"replicas":[1,2],"log_dirs":["any","any"]}],"version":1}, where log_dirs is optional'
const topicsForm = '{"topics":[{"topic":"t"}],"version":1}'
const anyDirectory = "any"

export interface WantedReplicas extends TopicPartition {
  readonly replicas: readonly number[]
  /** The log directory of each replica. "any": the broker chooses it. */
  readonly directories: readonly string[]
}

export async function reassignPartitions(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const chosen = (Object.keys(actions) as (keyof typeof actions)[]).filter((action) => options.has(action))
  if (chosen.length !== 1)
    throw new OptionError("Command must include exactly one action: --generate, --execute, --verify, --cancel, --list")
  return withCluster(io, options, (session) => actions[chosen[0]!](session, options))
}

const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`
const names = (partitions: readonly TopicPartition[]): string => partitions.map(nameOf).join(",")

/** Errors: CommandError with the expected format of the file. */
export function parseReassignment(text: string): WantedReplicas[] {
  return readPartitions(text, form).map(({ topic, partition, fields }) => {
    const wrong = (reason: string) =>
      new CommandError(`${topic}-${partition} ${reason}; the file must have the form ${form}`)
    const { replicas, log_dirs: directories = [] } = fields
    if (!Array.isArray(replicas) || !replicas.every((id) => Number.isInteger(id) && id >= 0))
      throw wrong("has no replicas")
    if (new Set(replicas).size !== replicas.length) throw wrong("has a replica twice")
    if (!Array.isArray(directories) || !directories.every((each) => typeof each === "string"))
      throw wrong("has invalid log_dirs")
    if (directories.length > 0 && directories.length !== replicas.length)
      throw wrong(`has ${replicas.length} replicas and ${directories.length} log_dirs`)
    return {
      topic,
      partition,
      replicas: replicas as number[],
      directories: directories.length > 0 ? (directories as string[]) : replicas.map(() => anyDirectory),
    }
  })
}

/** Formats partitions as a reassignment file. */
const fileText = (partitions: readonly WantedReplicas[]): string =>
  jsonText({
    version: 1,
    partitions: partitions.map(({ topic, partition, replicas, directories }) => ({
      topic,
      partition,
      replicas,
      log_dirs: directories,
    })),
  })

/**
 * Returns the present replicas of these topics and their log directories. Errors: the broker's error, for example for a
 * missing topic.
 */
async function current(admin: Admin, topics: readonly string[]): Promise<WantedReplicas[]> {
  const [described, dirs] = await Promise.all([admin.describeTopics(topics), admin.describeLogDirs()])
  const places = new Map<string, string>()
  for (const each of dirs)
    if (each.error === undefined)
      for (const { path, replicas } of each.directories)
        for (const replica of replicas) if (!replica.isFuture) places.set(`${each.broker}/${nameOf(replica)}`, path)
  return described.flatMap((topic) => {
    if (topic.error !== undefined) throw topic.error
    return topic.partitions.map(({ partition, replicas }) => ({
      topic: topic.name,
      partition,
      replicas,
      directories: replicas.map((id) => places.get(`${id}/${topic.name}-${partition}`) ?? anyDirectory),
    }))
  })
}

async function generate({ admin, io }: Session, options: Options): Promise<undefined> {
  const { fields, wrong } = readJson(readText(required(options, "topics-to-move-json-file")), topicsForm)
  const { topics: entries } = fields
  if (!Array.isArray(entries)) throw wrong("Missing topics field")
  const topics = entries.map((each: unknown) => {
    const { topic } = Object(each) as { topic?: unknown }
    if (typeof topic !== "string") throw wrong(`${JSON.stringify(each)} has no topic`)
    return topic
  })
  const brokers = required(options, "broker-list").split(",").map(Number)
  if (new Set(brokers).size !== brokers.length || brokers.some((id) => !Number.isInteger(id)))
    throw new OptionError(`--broker-list ${required(options, "broker-list")}: write different broker ids, as in 0,1,2`)
  const now = await current(admin, topics)
  const seen = await readState(admin, { acceptHidden: true })
  const state = options.has("disable-rack-aware")
    ? { ...seen, brokers: seen.brokers.map((broker) => ({ ...broker, rack: null })) }
    : seen
  const proposed = topics.flatMap((topic) => {
    // Kafka's tool does not need the permission to see sizes.
    const plan = planMoves(state, new Map(), { kind: "topic", topic, to: brokers })
    if ("impossible" in plan) throw new CommandError(plan.impossible)
    return now
      .filter((each) => each.topic === topic)
      .map(({ partition, replicas }) => {
        const to = plan.moves.find((each) => each.partition === partition)?.replicas ?? replicas
        return { topic, partition, replicas: to, directories: to.map(() => anyDirectory) }
      })
  })
  print(io, `Current partition replica assignment\n${fileText(now)}\n`)
  print(io, `Proposed partition reassignment configuration\n${fileText(proposed)}`)
  return undefined
}

const wantedOf = (options: Options): WantedReplicas[] =>
  parseReassignment(readText(required(options, "reassignment-json-file")))

async function execute({ admin, env, io }: Session, options: Options): Promise<number | undefined> {
  const wanted = wantedOf(options)
  const ongoing = await admin.listPartitionReassignments()
  if (ongoing.length > 0 && !options.has("additional"))
    throw new CommandError(
      `Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a new partition assignment in addition to the existing one. The --additional flag can also be used to change the throttle by resubmitting the current reassignment.`,
    )
  const isNamed = (each: TopicPartition) => wanted.some((one) => nameOf(one) === nameOf(each))
  const now = (await current(admin, [...new Set(wanted.map(({ topic }) => topic))])).filter(isNamed)
  const before = new Map(now.map((each) => [nameOf(each), each.replicas]))
  const missing = wanted.filter((each) => !before.has(nameOf(each)))
  if (missing.length > 0)
    throw new CommandError(`The proposed assignment contains non-existent partitions: ${names(missing)}`)
  const resized = wanted.filter((each) => before.get(nameOf(each))!.length !== each.replicas.length)
  if (resized.length > 0 && options.has("disallow-replication-factor-change"))
    throw new CommandError(`Replication factor change is disallowed, and it changes for ${names(resized)}`)
  print(io, `Current partition replica assignment\n\n${fileText(now)}\n`)
  print(io, "Save this to use as the --reassignment-json-file option during rollback")
  if ((numberOf(options, "replica-alter-log-dirs-throttle") ?? -1) >= 0)
    io.stderr.write(
      "Warning: --replica-alter-log-dirs-throttle has no effect: Ottla copies replicas between log directories without a limit.\n",
    )
  const rate = numberOf(options, "throttle") ?? -1
  if (rate >= 0) {
    print(
      io,
      "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.",
    )
    await setThrottles(
      admin,
      wanted.map((each) => ({ ...each, from: before.get(nameOf(each))! })),
      rate,
    )
    print(io, `The inter-broker throttle limit was set to ${rate} B/s`)
  }
  const results = await admin.alterPartitionReassignments(wanted)
  const failed = results.filter(({ error }) => error !== undefined)
  if (failed.length > 0) {
    io.stderr.write(
      `Error reassigning partition(s):\n${failed.map((each) => `${nameOf(each)}: ${exceptionText(each.error!)}`).join("\n")}\n`,
    )
    return exitCodes.failed
  }
  print(io, `Successfully started partition reassignment${wanted.length === 1 ? "" : "s"} for ${names(wanted)}`)
  const moves = movesOf(wanted)
  if (moves.length === 0) return undefined
  let left = moves
  const endMs = env.clock.monotonicMs() + (numberOf(options, "timeout") ?? 10_000)
  while (left.length > 0 && env.clock.monotonicMs() < endMs) {
    // The broker refuses this until a new replica exists, so it is retried.
    const moved = await admin.alterReplicaLogDirs(left)
    left = left.filter((_, index) => moved[index]!.error !== undefined)
    if (left.length > 0) await pause(env.timers, 200)
  }
  const started = moves.filter((each) => !left.includes(each))
  const texts = (of: readonly { broker: number; topic: string; partition: number }[]) =>
    of.map((each) => `${nameOf(each)}-${each.broker}`).join(",")
  if (started.length > 0)
    print(io, `Successfully started log directory move${started.length === 1 ? "" : "s"} for: ${texts(started)}`)
  if (left.length === 0) return undefined
  io.stderr.write(`Failed to start log directory moves for ${texts(left)}\n`)
  return exitCodes.failed
}

const movesOf = (wanted: readonly WantedReplicas[]) =>
  wanted.flatMap(({ topic, partition, replicas, directories }) =>
    replicas.flatMap((broker, index) =>
      directories[index] === anyDirectory ? [] : [{ broker, topic, partition, path: directories[index]! }],
    ),
  )

async function verify({ admin, io }: Session, options: Options): Promise<number | undefined> {
  const wanted = wantedOf(options)
  const [now, ongoing] = await Promise.all([
    current(admin, [...new Set(wanted.map(({ topic }) => topic))]),
    admin.listPartitionReassignments(),
  ])
  print(io, "Status of partition reassignment:")
  let isDone = true
  for (const each of wanted) {
    const name = nameOf(each)
    const isMoving = ongoing.some((one) => nameOf(one) === name)
    const there = now.find((one) => nameOf(one) === name)
    isDone &&= !isMoving
    if (isMoving) print(io, `Reassignment of partition ${name} is still in progress.`)
    else if (there?.replicas.join() === each.replicas.join())
      print(io, `Reassignment of partition ${name} is completed.`)
    else
      print(
        io,
        `There is no active reassignment of partition ${name}, but replica set is ${there?.replicas.join() ?? "none"} rather than ${each.replicas.join()}.`,
      )
  }
  for (const { broker, path, ...partition } of movesOf(wanted)) {
    const there = now.find((one) => nameOf(one) === nameOf(partition))
    const index = there?.replicas.indexOf(broker) ?? -1
    const isThere = index >= 0 && there!.directories[index] === path
    isDone &&= isThere
    print(
      io,
      `Reassignment of replica ${nameOf(partition)}-${broker} ${isThere ? "completed successfully." : "is still in progress."}`,
    )
  }
  if (isDone && !options.has("preserve-throttles")) {
    print(io, "")
    await removeThrottles(admin, io, wanted)
  }
  return undefined
}

async function cancel({ admin, io }: Session, options: Options): Promise<number | undefined> {
  const wanted = wantedOf(options)
  const ongoing = await admin.listPartitionReassignments()
  const active = wanted.filter((each) => ongoing.some((one) => nameOf(one) === nameOf(each)))
  if (active.length === 0) print(io, "None of the specified partition reassignments are active.")
  else {
    const results = await admin.alterPartitionReassignments(active.map((each) => ({ ...each, replicas: null })))
    const failed = results.filter(({ error }) => error !== undefined)
    if (failed.length > 0) {
      for (const each of failed)
        io.stderr.write(`Error cancelling partition reassignment of ${nameOf(each)}: ${exceptionText(each.error!)}\n`)
      return exitCodes.failed
    }
    print(io, `Successfully cancelled partition reassignment${active.length === 1 ? "" : "s"} for: ${names(active)}`)
  }
  if (!options.has("preserve-throttles")) await removeThrottles(admin, io, wanted)
  return undefined
}

async function removeThrottles(admin: Admin, io: Io, partitions: readonly TopicPartition[]): Promise<void> {
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  const brokers = await clearThrottles(admin, topics)
  const some = (word: string, all: readonly string[]) => `${word}${all.length === 1 ? "" : "s"} ${all.join(",")}`
  print(io, `Clearing broker-level throttles on ${some("broker", brokers)}`)
  print(io, `Clearing topic-level throttles on ${some("topic", topics)}`)
}

async function list({ admin, io }: Session): Promise<undefined> {
  const ongoing = await admin.listPartitionReassignments()
  if (ongoing.length === 0) print(io, "No partition reassignments found.")
  else {
    print(io, "Current partition reassignments:")
    for (const each of ongoing.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))) print(io, ongoingLine(each))
  }
  return undefined
}

export function ongoingLine(each: OngoingReassignment): string {
  const part = (name: string, ids: readonly number[]) => (ids.length === 0 ? "" : ` ${name}: ${ids.join(",")}.`)
  return `${nameOf(each)}: replicas: ${each.replicas.join(",")}.${part("adding", each.adding)}${part("removing", each.removing)}`
}
