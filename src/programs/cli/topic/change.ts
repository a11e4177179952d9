/**
 * `ottla topic alter`, `delete` and `trim`: change topics, and delete topics or records after a confirmation.
 * `partitionsOf` returns the partitions of a topic for other commands too.
 */
import { inquirerOf } from "../../../client/admin/diagnosis/inquirer.js"
import { switchesTieringOff } from "../../../client/admin/settings/cleanup-changes.js"
import { trimObstacleOf, unfinishedWorkOf } from "../../../client/admin/trim-effects.js"
import { BrokerError, type ClientError } from "../../../client/index.js"
import { sumOfCounts } from "../../../core/base/record-count.js"
import { Errors } from "../../../core/protocol/errors.js"
import { sayMeant } from "../config/configs.js"
import { confirmExpiry } from "../config/expiry.js"
import { changesOf, differences } from "../config/settings.js"
import { confirm } from "../confirm.js"
import { CommandError, NotFoundError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { type Change, printChanges } from "../output.js"
import { parsePosition } from "../position.js"
import { runSession, type Session } from "../../command/session.js"
import { countedText, locateTarget, movesOf } from "../target.js"
import { confirmTieringOff, mirrorsOfTopics, sayHowToTier, sayOverwritten } from "./consequences.js"
import type { AlterFlags, DeleteFlags, TrimFlags } from "./topics.js"

export const alter = (io: Io, flags: AlterFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { admin, say } = session
    const { partitions: count, config = [], unset = [], dryRun } = flags
    if (count === undefined && config.length === 0 && unset.length === 0)
      throw new UsageError("give at least one of --partitions, --config name=value and --unset name")
    const [topic] = await admin.describeTopics([name])
    if (topic!.error !== undefined) throw topic!.error
    const resource = { type: "topic", name } as const
    const changes = changesOf(config, unset)
    const [before] = await admin.describeConfigs([resource])
    if (before!.error !== undefined) throw before!.error
    const diff = differences(before!.configs, changes)
    const lines = diff.map(({ setting, before: was, after }) => `  ${setting}: ${was ?? "(none)"} -> ${after}`)
    if (count !== undefined) lines.push(`  partitions: ${topic!.partitions.length} -> ${count}`)
    const change = async (options: { readonly validateOnly: boolean }): Promise<ClientError | undefined> => {
      if (changes.length > 0) {
        const [altered] = await admin.incrementalAlterConfigs([{ ...resource, changes }], options)
        if (altered!.error !== undefined) return altered!.error
      }
      if (count === undefined || count === topic!.partitions.length) return undefined
      const [grown] = await admin.createPartitions([{ name, count }], options)
      return grown!.error
    }
    // If the partitions cannot be changed, the settings must not change either.
    let error = await change({ validateOnly: true })
    if (error === undefined) await confirmExpiry(session, resource, changes, flags)
    if (error === undefined && !dryRun) {
      if (switchesTieringOff(before!.configs, changes)) await confirmTieringOff(io, name, flags.yes)
      error = await change({ validateOnly: false })
    }
    const done = [`topic ${name} ${dryRun ? "would be" : "was"} changed:`, ...lines].join("\n")
    const data = {
      partitions: count ?? topic!.partitions.length,
      configs: Object.fromEntries(diff.map(({ setting, before: was, after }) => [setting, { before: was, after }])),
      dryRun,
    }
    const exitCode = printChanges(io, [{ name, done, data, error }], flags.output)
    if (error !== undefined) await sayMeant("topic", changes, say)
    else {
      await sayOverwritten({ admin, say }, before!.configs, changes)
      const { sayEffects } = await import("../config/effects.js")
      await sayEffects({ admin, say }, "topic", changes)
    }
    sayHowToTier([error], say)
    return exitCode
  })

export const remove = (io: Io, flags: DeleteFlags, names: readonly string[]): Promise<number> =>
  runSession(io, flags, async ({ admin, say }) => {
    const { dryRun, ifExists } = flags
    const isGone = (error: ClientError | undefined) =>
      error instanceof BrokerError && error.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION
    for (const [name, mirror] of await mirrorsOfTopics(admin, names))
      say(`the mirror ${mirror} copies ${name} again after a deletion, unless it is in its mirror.topics.exclude`)
    if (!dryRun) await confirm(io, `Delete ${names.join(", ")} with all records?`, flags.yes)
    const results = dryRun ? await admin.describeTopics(names) : await admin.deleteTopics(names)
    const changes = results.map(({ name, error }): Change => {
      const missing = isGone(error)
      return {
        name,
        done: missing ? `there is no topic ${name}` : `topic ${name} ${dryRun ? "would be" : "was"} deleted`,
        data: { dryRun },
        error: ifExists && missing ? undefined : error,
      }
    })
    return printChanges(io, changes, flags.output)
  })

export const trim = (io: Io, flags: TrimFlags, topic: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { admin, env } = session
    const { dryRun } = flags
    const position = parsePosition(flags.before, env.clock.wallMs())
    const idOfTopic = async (): Promise<string | undefined> => {
      const [found] = await admin.describeTopics([topic])
      return found!.error === undefined ? found!.topicId : undefined
    }
    const topicId = await idOfTopic()
    const located = await locateTarget(session, await partitionsOf(session, topic, flags.partition), position, "delete")
    const mirror = (await mirrorsOfTopics(admin, [topic])).get(topic)
    if (mirror !== undefined)
      throw new CommandError(`${topic} is read-only, because the mirror ${mirror} copies it. Trim it in the source`)
    const clients = { ...inquirerOf(admin), admin }
    const obstacle = await trimObstacleOf(clients, topic)
    if (obstacle !== undefined) throw new CommandError(obstacle)
    if (dryRun || !flags.yes) for (const text of await unfinishedWorkOf(clients, topic, located)) session.say(text)
    const moves = await movesOf(admin, located, [])
    const records = countedText(sumOfCounts(moves.map(({ passed }) => passed)))
    const isSameTopic = async (): Promise<boolean> => (await idOfTopic()) === topicId
    if (!dryRun) await confirm(io, `Delete ${records} of ${topic}?`, flags.yes, isSameTopic)
    const results = dryRun
      ? undefined
      : await admin.deleteRecords(located.map((each) => ({ ...each, before: each.offset })))
    const changes = moves.map(({ partition, offset, passed }, index): Change => {
      const name = `${topic}-${partition}`
      return {
        name,
        done: `${name}: ${countedText(passed)} before ${offset} ${dryRun ? "would be" : passed.records === 1 ? "was" : "were"} deleted`,
        data: { topic, partition, before: offset, records: BigInt(passed.records), isLimit: passed.isLimit, dryRun },
        error: results?.[index]?.error,
      }
    })
    return printChanges(io, changes, flags.output)
  })

/** The given partitions of a topic, or all. Errors: NotFoundError. */
export async function partitionsOf(
  { admin }: Pick<Session, "admin">,
  topic: string,
  wanted: readonly number[] | undefined,
): Promise<{ topic: string; partition: number }[]> {
  const [described] = await admin.describeTopics([topic])
  if (described!.error !== undefined) throw described!.error
  const count = described!.partitions.length
  const missing = wanted?.find((partition) => partition >= count)
  if (missing !== undefined)
    throw new NotFoundError(`topic ${topic} has no partition ${missing}, only 0 to ${count - 1}`)
  return (wanted ?? described!.partitions.map(({ partition }) => partition)).map((partition) => ({ topic, partition }))
}
