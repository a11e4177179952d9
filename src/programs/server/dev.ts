/**
 * `ottla dev`: runs a broker for development and creates topics. It has short log output and keeps its data in ./data.
 */
import { resolve } from "node:path"
import { BrokerError } from "../../client/errors.js"
import type { Env } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import { exitCodes, UsageError } from "../command/errors.js"
import { parseOverrides } from "./server-settings.js"
import { startServer } from "./server-start.js"
import { say } from "../command/text.js"

export interface DevFlags {
  readonly port: number
  readonly data: string
  readonly topic?: readonly SeededTopic[]
  readonly set?: readonly string[]
}

export interface SeededTopic {
  readonly name: string
  /** Default: 1. */
  readonly partitions: number | undefined
}

/** `name` or `name:partitions`. Errors: UsageError. */
export function parseSeededTopic(text: string): SeededTopic {
  const match = /^([A-Za-z0-9._-]+)(?::(\d{1,6}))?$/.exec(text)
  if (match === null || match[2] === "0")
    throw new UsageError(`--topic ${text}: write it as name or name:partitions, such as orders:6`)
  return { name: match[1]!, partitions: match[2] === undefined ? undefined : Number(match[2]) }
}

/** With these settings, a consumer that starts gets its partitions without a noticeable wait. */
const quickGroups: Readonly<Record<string, number>> = {
  "group.initial.rebalance.delay.ms": 0,
  "group.streams.initial.rebalance.delay.ms": 0,
  "group.streams.assignment.interval.ms": 0,
  "group.consumer.assignment.interval.ms": 0,
  "group.consumer.heartbeat.interval.ms": 500,
  "group.consumer.min.heartbeat.interval.ms": 500,
}

/** Leaves out each setting for which the user gives a value or a limit, because the two could contradict each other. */
function groupDefaults(givenNames: readonly string[]): string[] {
  const limited = (name: string): string => name.replace(/\.(min|max)\./, ".")
  return Object.entries(quickGroups)
    .filter(([name]) => !givenNames.some((given) => limited(given) === limited(name)))
    .map(([name, value]) => `${name}=${value}`)
}

/** Returns the reasons why topics do not exist. */
async function createTopics(env: Env, bootstrap: string, topics: readonly SeededTopic[]): Promise<string[]> {
  const { ClientCore } = await import("../../client/core.js")
  await using client = new ClientCore(env, { bootstrap })
  const admin = client.impatientAdmin()
  const problems: string[] = []
  const results = await admin.createTopics(topics.map(({ name, partitions = 1 }) => ({ name, partitions })))
  for (const [index, { name, error }] of results.entries()) {
    if (error === undefined) say(process, `topic ${name} was created`)
    else if (error instanceof BrokerError && error.errorCode === Errors.TOPIC_ALREADY_EXISTS) {
      const [found] = await admin.describeTopics([name])
      if (found!.error !== undefined) problems.push(found!.error.message)
      else say(process, existingText(topics[index]!, found!.partitions.length))
    } else problems.push(error.message)
  }
  return problems
}

/** More partitions would move the keys of the stored records, so the user decides. */
function existingText({ name, partitions }: SeededTopic, count: number): string {
  if (partitions === undefined || partitions === count) return `topic ${name} exists already`
  const advice = partitions > count ? `; to add some, run ottla topic alter ${name} -p ${partitions}` : ""
  return `topic ${name} exists already, and keeps its ${count} partition${count === 1 ? "" : "s"} instead of ${partitions}${advice}`
}

/** Errors: UsageError. */
export async function dev({ port, data, topic = [], set = [] }: DevFlags): Promise<number> {
  const given = parseOverrides(set)
  const ignored = given.has("log.dirs") ? undefined : given.get("log.dir")
  if (ignored !== undefined && resolve(ignored) !== resolve(data))
    throw new UsageError(`--set log.dir has no effect, because the data is in ${data}: write --data ${ignored}`)
  const bootstrap = `127.0.0.1:${port}`
  const options = {
    insecure: false,
    log: "text",
    logLevel: "warn",
    isForDevelopment: true,
    // A client that came first would create its topic with the default number of partitions.
    ...(topic.length > 0 && { preparation: { port, run: (env: Env) => createTopics(env, bootstrap, topic) } }),
    set: [`listeners=PLAINTEXT://127.0.0.1:${port}`, `log.dirs=${data}`, ...groupDefaults([...given.keys()]), ...set],
  } as const
  const exitCode = await startServer(options, (url) => say(process, `the console is at ${url}`))
  // `server start` has printed the reason.
  if (exitCode !== exitCodes.ok) return exitCode
  const name = topic[0]?.name ?? "greetings"
  const where = port === 9092 ? "" : ` -b ${bootstrap}`
  say(process, `Kafka clients connect with bootstrap.servers=${bootstrap}`)
  say(process, `try: echo hello | ottla produce ${name}${where}`)
  say(process, `     ottla cat ${name}${where}`)
  say(process, "Ctrl-C stops the broker; its data is kept")
  return exitCodes.ok
}
