/** `ottla topic list`, `create` and `describe`. `change.ts` has the commands that change or delete. */
import { BrokerError, type ConfigEntry, type NewTopic, type PartitionDescription } from "../../../client/index.js"
import { Errors } from "../../../core/protocol/errors.js"
import { sayMeant } from "../config/configs.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { exitCodeOfAll, jsonText, printLines, printListing, printChanges } from "../output.js"
import { runSession, type Session, type SessionFlags } from "../../command/session.js"
import { table } from "../../command/text.js"
import { settingValue } from "../units.js"
import { sayHowToTier } from "./consequences.js"
import { differencesOf } from "./differences.js"

export interface ListFlags extends SessionFlags {
  readonly output: OutputForm
  readonly internal: boolean
  readonly match?: string
}

export type DescribeFlags = SessionFlags & { readonly output: OutputForm }

export interface CreateFlags extends DescribeFlags {
  readonly partitions?: number
  readonly replicas?: number
  readonly config?: readonly (readonly [string, string])[]
  readonly ifNotExists: boolean
  readonly dryRun: boolean
}

export interface AlterFlags extends DescribeFlags {
  readonly partitions?: number
  readonly config?: readonly (readonly [string, string])[]
  readonly unset?: readonly string[]
  readonly yes: boolean
  readonly dryRun: boolean
}

export interface DeleteFlags extends DescribeFlags {
  readonly yes: boolean
  readonly dryRun: boolean
  readonly ifExists: boolean
}

export interface TrimFlags extends DescribeFlags {
  readonly before: string
  readonly partition?: readonly number[]
  readonly yes: boolean
  readonly dryRun: boolean
}

export const list = (io: Io, flags: ListFlags): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const topics = await admin.listTopics({ includeInternal: flags.internal })
    printListing(
      io,
      {
        rows: topics.filter(({ name }) => flags.match === undefined || name.includes(flags.match)),
        columns: [
          { head: "NAME", of: ({ name }) => name },
          { head: "PARTITIONS", of: ({ partitions }) => String(partitions) },
          { head: "REPLICAS", of: ({ replicationFactor }) => String(replicationFactor) },
        ],
        nameOf: ({ name }) => name,
        none: "there are no topics",
      },
      flags.output,
    )
    return undefined
  })

export const create = (io: Io, flags: CreateFlags, names: readonly string[]): Promise<number> =>
  runSession(io, flags, async ({ admin, say }) => {
    const { partitions, replicas: replicationFactor, config = [], ifNotExists, dryRun } = flags
    const configs = Object.fromEntries(config.map(([name, value]) => [name, settingValue(name, value)]))
    const topics = names.map((name): NewTopic => ({ name, partitions, replicationFactor, configs }))
    const made = await admin.createTopics(topics, { validateOnly: dryRun })
    const isAccepted = ({ error }: (typeof made)[number]): boolean =>
      ifNotExists && error instanceof BrokerError && error.errorCode === Errors.TOPIC_ALREADY_EXISTS
    for (const topic of topics.filter((_, at) => isAccepted(made[at]!))) {
      const differences = await differencesOf(admin, topic)
      if (differences.length > 0)
        say(`the existing topic ${topic.name} differs, and stays as it is: ${differences.join("; ")}`)
    }
    const changes = made.map((each) => {
      if (each.error !== undefined) {
        const data = { partitions: null, replicationFactor: null, dryRun }
        const done = `topic ${each.name} exists already`
        return { name: each.name, done, data, error: isAccepted(each) ? undefined : each.error }
      }
      const what = `${each.partitions} partition${each.partitions === 1 ? "" : "s"}, ${each.replicationFactor} replica${each.replicationFactor === 1 ? "" : "s"} each`
      return {
        name: each.name,
        done: `topic ${each.name} ${dryRun ? "would be" : "was"} created: ${what}`,
        data: { partitions: each.partitions, replicationFactor: each.replicationFactor, dryRun },
      }
    })
    const exitCode = printChanges(io, changes, flags.output)
    if (config.length > 0) {
      const { sayEffects } = await import("../config/effects.js")
      await sayEffects(
        { admin, say },
        "topic",
        config.map(([name]) => ({ name })),
      )
    }
    if (made.some(({ error }) => error !== undefined)) {
      await sayMeant(
        "topic",
        config.map(([name]) => ({ name })),
        say,
      )
      sayHowToTier(
        made.map(({ error }) => error),
        say,
      )
    }
    return exitCode
  })

interface Described {
  readonly name: string
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitions: readonly (PartitionDescription & {
    readonly startOffset: bigint | null
    readonly endOffset: bigint | null
  })[]
  /** Settings of the topic itself. */
  readonly configs: Readonly<Record<string, string | null>>
}

export const describe = (io: Io, flags: DescribeFlags, names: readonly string[]): Promise<number> =>
  runSession(io, flags, async (session) => {
    const described = await session.admin.describeTopics(names)
    for (const { error } of described) if (error !== undefined) session.say(error.message)
    const found = described.flatMap((each) => (each.error === undefined ? [each] : []))
    const bounds = await boundsOf(session, found)
    const configs = await session.admin.describeConfigs(found.map(({ name }) => ({ type: "topic", name }) as const))
    const rows = found.map(
      ({ name, topicId, isInternal, partitions }, index): Described => ({
        name,
        topicId,
        isInternal,
        partitions: partitions.map((each) => ({ ...each, ...bounds(name, each.partition) })),
        configs: overrides(configs[index]!.error === undefined ? configs[index]!.configs : []),
      }),
    )
    if (flags.output === "json") printLines(io, [jsonText(rows, 2)])
    else if (flags.output === "jsonl")
      printLines(
        io,
        rows.map((row) => jsonText(row)),
      )
    else if (flags.output === "name")
      printLines(
        io,
        rows.map(({ name }) => name),
      )
    else
      printLines(
        io,
        rows.flatMap((row, index) => [...(index > 0 ? [""] : []), ...describedLines(row)]),
      )
    return exitCodeOfAll(described.map(({ error }) => error))
  })

const overrides = (configs: readonly ConfigEntry[]): Record<string, string | null> =>
  Object.fromEntries(configs.filter(({ source }) => source === "topic").map(({ name, value }) => [name, value]))

/** Start and end of partitions; null if unknown. */
async function boundsOf(
  { admin }: Session,
  topics: readonly { readonly name: string; readonly partitions: readonly PartitionDescription[] }[],
): Promise<(topic: string, partition: number) => { startOffset: bigint | null; endOffset: bigint | null }> {
  const led = topics.flatMap(({ name, partitions }) =>
    partitions.filter(({ leader }) => leader >= 0).map(({ partition }) => ({ topic: name, partition })),
  )
  const ends = (["earliest", "latest"] as const).flatMap((at) => led.map((each) => ({ ...each, at })))
  const found = new Map<string, bigint>()
  for (const [index, each] of (await admin.listOffsets(ends)).entries())
    if (each.error === undefined) found.set(`${ends[index]!.at} ${each.topic}-${each.partition}`, each.offset)
  return (topic, partition) => ({
    startOffset: found.get(`earliest ${topic}-${partition}`) ?? null,
    endOffset: found.get(`latest ${topic}-${partition}`) ?? null,
  })
}

/** The text output. */
export function describedLines({ name, topicId, partitions, configs }: Described): string[] {
  const replicas = Math.max(0, ...partitions.map((each) => each.replicas.length))
  const fewest = Math.min(replicas, ...partitions.map((each) => each.replicas.length))
  const late = partitions.filter(({ isr, replicas: all }) => isr.length < all.length).length
  const settings = Object.entries(configs)
  return [
    `topic ${name} (${topicId}): ${partitions.length} partition${partitions.length === 1 ? "" : "s"}, ${fewest < replicas ? `${fewest} to ` : ""}${replicas} replica${replicas === 1 ? "" : "s"} each${late > 0 ? `, ${late} with replicas out of sync` : ""}`,
    ...settings.map(([setting, value]) => `  ${setting} = ${value ?? "(secret)"}`),
    ...table(
      ["PARTITION", "LEADER", "EPOCH", "REPLICAS", "IN SYNC", "START", "END", "OFFSETS"],
      partitions.map(({ partition, leader, leaderEpoch, replicas: all, isr, startOffset, endOffset }) => [
        String(partition),
        leader < 0 ? "none" : String(leader),
        String(leaderEpoch),
        all.join(","),
        isr.join(","),
        String(startOffset ?? "?"),
        String(endOffset ?? "?"),
        startOffset === null || endOffset === null ? "?" : String(endOffset - startOffset),
      ]),
    ),
  ]
}
