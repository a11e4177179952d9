/**
 * `ottla dev`: runs a broker for development and creates topics. It has short log output and keeps its data in ./data.
 */
import { resolve } from "node:path"
import { BrokerError } from "../../client/errors.js"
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
  readonly partitions: number
}

/** `name` or `name:partitions`. Errors: UsageError. */
export function parseSeededTopic(text: string): SeededTopic {
  const match = /^([A-Za-z0-9._-]+)(?::(\d{1,6}))?$/.exec(text)
  if (match === null || match[2] === "0")
    throw new UsageError(`--topic ${text}: write it as name or name:partitions, such as orders:6`)
  return { name: match[1]!, partitions: Number(match[2] ?? 1) }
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

/** Errors: UsageError. */
export async function dev({ port, data, topic = [], set = [] }: DevFlags): Promise<number> {
  const given = parseOverrides(set)
  const ignored = given.has("log.dirs") ? undefined : given.get("log.dir")
  if (ignored !== undefined && resolve(ignored) !== resolve(data))
    throw new UsageError(`--set log.dir has no effect, because the data is in ${data}: write --data ${ignored}`)
  const options = {
    insecure: false,
    log: "text",
    logLevel: "warn",
    isForDevelopment: true,
    set: [`listeners=PLAINTEXT://127.0.0.1:${port}`, `log.dirs=${data}`, ...groupDefaults([...given.keys()]), ...set],
  } as const
  const exitCode = await startServer(options, (url) => say(process, `the console is at ${url}`))
  // `server start` has printed the reason.
  if (exitCode !== exitCodes.ok) return exitCode
  const bootstrap = `127.0.0.1:${port}`
  const { Client } = await import("../../client/index.js")
  const client = new Client({ bootstrap })
  for (const { name, error } of await client.impatientAdmin().createTopics([...topic])) {
    const isThere = error instanceof BrokerError && error.errorCode === Errors.TOPIC_ALREADY_EXISTS
    if (error !== undefined && !isThere) say(process, error.message)
    else say(process, `topic ${name} ${isThere ? "exists already" : "was created"}`)
  }
  await client.close()
  const name = topic[0]?.name ?? "greetings"
  const where = port === 9092 ? "" : ` -b ${bootstrap}`
  say(process, `Kafka clients connect with bootstrap.servers=${bootstrap}`)
  say(process, `try: echo hello | ottla produce ${name}${where}`)
  say(process, `     ottla cat ${name}${where}`)
  say(process, "Ctrl-C stops the broker; its data is kept")
  return exitCodes.ok
}
