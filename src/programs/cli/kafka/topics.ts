/** `kafka-topics.sh`: lists, describes, creates, changes and deletes topics. */
import { BrokerError, type NewTopic, type PartitionDescription, type TopicDescription } from "../../../client/index.js"
import { Errors } from "../../../core/protocol/errors.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { matcher, numberOf, type Options, propertiesOf, readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const actions = ["list", "describe", "create", "alter", "delete"] as const

const spec = {
  list: "flag",
  describe: "flag",
  create: "flag",
  alter: "flag",
  delete: "flag",
  topic: "value",
  "topic-id": "value",
  partitions: "value",
  "replication-factor": "value",
  "replica-assignment": "value",
  config: "values",
  "if-exists": "flag",
  "if-not-exists": "flag",
  "exclude-internal": "flag",
  "under-replicated-partitions": "flag",
  "at-min-isr-partitions": "flag",
  "under-min-isr-partitions": "flag",
  "unavailable-partitions": "flag",
  "topics-with-overrides": "flag",
  "partition-size-limit-per-response": "value",
} as const

export async function topics(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const chosen = actions.filter((action) => options.has(action))
  if (chosen.length !== 1)
    throw new OptionError("Command must include exactly one action: --list, --describe, --create, --alter or --delete")
  const limit = numberOf(options, "partition-size-limit-per-response")
  if (limit !== undefined && limit <= 0)
    throw new OptionError(`partition-size-limit-per-response ${limit}: use a whole number above 0`)
  const run = { list, describe, create, alter, delete: remove }[chosen[0]!]
  return withCluster(io, options, async (session) => {
    try {
      return await run(session, options)
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof MissingTopic)) throw error
      print(io, `Error while executing topic command : ${messageOf(error)}`)
      io.stderr.write(`ERROR ${exceptionText(error)}\n`)
      return exitCodes.failed
    }
  })
}

class MissingTopic extends Error {
  override name = "MissingTopic"
}

const messageOf = (error: Error): string => (error instanceof BrokerError && error.brokerText) || error.message

/** Returns the names of the topics that match --topic; without --topic, of all topics. */
async function meant({ admin }: Session, options: Options): Promise<string[]> {
  const pattern = options.value("topic")
  const all = await admin.listTopics({ includeInternal: !options.has("exclude-internal") })
  const matches = pattern === undefined ? () => true : matcher(pattern)
  const names = all.map(({ name }) => name).filter(matches)
  if (names.length === 0 && pattern !== undefined && !options.has("if-exists") && !options.has("list"))
    throw new MissingTopic(`Topic '${pattern}' does not exist as expected`)
  return names
}

async function list(session: Session, options: Options): Promise<undefined> {
  for (const name of await meant(session, options)) print(session.io, name)
  return undefined
}

async function create({ admin, io }: Session, options: Options): Promise<undefined> {
  const name = required(options, "topic")
  if (/[._]/.test(name))
    print(
      io,
      "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.",
    )
  const topic: NewTopic = {
    name,
    partitions: numberOf(options, "partitions"),
    replicationFactor: numberOf(options, "replication-factor"),
    assignments: assignmentOf(options),
    configs: Object.fromEntries(propertiesOf(options, "config")),
  }
  const [made] = await admin.createTopics([topic])
  const { error } = made!
  const isThere = error instanceof BrokerError && error.errorCode === Errors.TOPIC_ALREADY_EXISTS
  if (error === undefined) print(io, `Created topic ${name}.`)
  else if (!(isThere && options.has("if-not-exists"))) throw error
  return undefined
}

/** Parses `1:2,2:3`, the brokers of each partition. Errors: OptionError. */
function assignmentOf(options: Options): number[][] {
  const text = options.value("replica-assignment")
  if (text === undefined) return []
  return text.split(",").map((part) =>
    part.split(":").map((id) => {
      if (!/^\s*\d+\s*$/.test(id)) throw new OptionError(`Cannot parse argument '${text}' of option replica-assignment`)
      return Number(id)
    }),
  )
}

async function alter(session: Session, options: Options): Promise<undefined> {
  const count = numberOf(options, "partitions")
  if (count === undefined) throw new OptionError('Missing required argument "[partitions]"')
  required(options, "topic")
  const names = await meant(session, options)
  const before = new Map((await session.admin.listTopics({ includeInternal: true })).map((each) => [each.name, each]))
  const assignments = assignmentOf(options)
  const wanted = names.map((name) => ({
    name,
    count,
    ...(assignments.length > 0 ? { assignments: assignments.slice(before.get(name)?.partitions ?? 0) } : {}),
  }))
  for (const { error } of await session.admin.createPartitions(wanted)) if (error !== undefined) throw error
  return undefined
}

async function remove(session: Session, options: Options): Promise<undefined> {
  required(options, "topic")
  for (const { error } of await session.admin.deleteTopics(await meant(session, options)))
    if (error !== undefined) throw error
  return undefined
}

/**
 * Options that select the partitions to print. `minIsr`: undefined if unknown. `adding`: the number of replicas that a
 * reassignment adds.
 */
const filters: Readonly<
  Record<string, (partition: PartitionDescription, minIsr: number | undefined, adding: number) => boolean>
> = {
  // Replicas that a reassignment is still adding do not count as missing.
  "under-replicated-partitions": ({ isr, replicas }, _, adding) => isr.length < replicas.length - adding,
  "at-min-isr-partitions": ({ isr }, minIsr) => isr.length === minIsr,
  "under-min-isr-partitions": ({ isr }, minIsr) => minIsr !== undefined && isr.length < minIsr,
  "unavailable-partitions": ({ leader }) => leader < 0,
}

/** Returns the topic with the given --topic-id; without this option, the topics that match --topic. */
async function described(session: Session, options: Options): Promise<string[]> {
  const topicId = options.value("topic-id")
  if (topicId === undefined) return meant(session, options)
  const found = (await session.admin.listTopics({ includeInternal: true })).filter((each) => each.topicId === topicId)
  if (found.length === 0 && !options.has("if-exists"))
    throw new MissingTopic(`TopicId '${topicId}' does not exist as expected`)
  return found.map(({ name }) => name)
}

async function describe(session: Session, options: Options): Promise<undefined> {
  const { admin } = session
  const names = await described(session, options)
  const [found, configs, moving] = await Promise.all([
    admin.describeTopics(names),
    admin.describeConfigs(names.map((name) => ({ type: "topic", name }) as const)),
    admin.listPartitionReassignments(),
  ])
  const chosen = Object.entries(filters).flatMap(([name, isMeant]) => (options.has(name) ? [isMeant] : []))
  for (const [index, topic] of found.entries()) {
    if (topic.error !== undefined) throw topic.error
    const of = configs[index]!
    const all = of.error === undefined ? of.configs : []
    const minIsrText = all.find(({ name }) => name === "min.insync.replicas")?.value
    const minIsr = minIsrText == null ? undefined : Number(minIsrText)
    const entries = all.filter(({ isDefault }) => !isDefault)
    if (options.has("topics-with-overrides") && !entries.some(({ source }) => source === "topic")) continue
    const settings = entries.map(({ name, value }) => `${name}=${value ?? ""}`).join(",")
    const firstMove = moving.find((each) => each.topic === topic.name && each.partition === 0)
    if (chosen.length === 0) print(session.io, topicLine(topic.name, topic, settings, firstMove?.adding.length))
    if (options.has("topics-with-overrides")) continue
    for (const partition of topic.partitions) {
      const move = moving.find((each) => each.topic === topic.name && each.partition === partition.partition)
      if (!chosen.every((isMeant) => isMeant(partition, minIsr, move?.adding.length ?? 0))) continue
      print(session.io, partitionLine(topic.name, partition, move))
    }
  }
  return undefined
}

export function topicLine(
  name: string,
  { topicId, partitions }: TopicDescription,
  settings: string,
  adding = 0,
): string {
  const replicas = (partitions[0]?.replicas.length ?? 0) - adding
  return `Topic: ${name}\tTopicId: ${topicId}\tPartitionCount: ${partitions.length}\tReplicationFactor: ${replicas}\tConfigs: ${settings}`
}

export function partitionLine(
  topic: string,
  { partition, leader, replicas, isr, eligibleLeaders, lastKnownEligibleLeaders }: PartitionDescription,
  move?: { readonly adding: readonly number[]; readonly removing: readonly number[] },
): string {
  const line = `\tTopic: ${topic}\tPartition: ${partition}\tLeader: ${leader < 0 ? "none" : leader}\tReplicas: ${replicas.join(",")}\tIsr: ${isr.join(",")}`
  const moving =
    move === undefined
      ? ""
      : `\tAdding Replicas: ${move.adding.join(",")}\tRemoving Replicas: ${move.removing.join(",")}`
  return `${line}${moving}\tElr: ${eligibleLeaders.join(",")}\tLastKnownElr: ${lastKnownEligibleLeaders.join(",")}`
}
