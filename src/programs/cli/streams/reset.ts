/** `ottla streams reset`: sets the offsets of an application's source topics, and deletes its internal topics. */
import { isDeepStrictEqual } from "node:util"
import type { ListedTopic } from "../../../client/admin/topics.js"
import { encodeCommitMetadata, withoutWritten } from "../../../streams/engine/commit-metadata.js"
import { offsetCopiesTopic } from "../../../streams/plan/own-topics.js"
import { confirm } from "../confirm.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { type Change, printChanges } from "../output.js"
import { parsePosition } from "../position.js"
import { runSession } from "../../command/session.js"
import { effectText, locateTarget, movesOf } from "../target.js"
import { partitionsOf } from "../topic/change.js"
import { describeGroups, topicsOf } from "../../../streams/inspect/applications.js"
import { unprovenTopics } from "../../../streams/inspect/recorded-topics.js"
import { noApplication, type ShowFlags } from "./show.js"

export interface ResetFlags extends ShowFlags {
  readonly to: string
  readonly topic?: readonly string[]
  readonly keep?: readonly string[]
  readonly delete?: readonly string[]
  readonly yes: boolean
  readonly dryRun: boolean
}

/** It has no stream time, and `ottla streams list` recognizes the application by it. */
const metadata = encodeCommitMetadata({ partitionTime: -1, times: new Map() })

const isRunning = (applicationId: string): CommandError =>
  new CommandError(
    `the application ${applicationId} has members: stop all its processes first. ` +
      "A process that was killed stays a member until its session ends, by default after 45 s",
  )

const choices = (topics: readonly string[]): string =>
  `To keep that, add ${topics.map((topic) => `--keep ${topic}`).join(" ")}. ` +
  `If it is state, add ${topics.map((topic) => `--delete ${topic}`).join(" ")}`

const mayBeOfUser = (applicationId: string, topics: readonly string[]): CommandError =>
  new CommandError(
    `the application ${applicationId} has no record of ${topics.join(", ")}, so only the name looks like its state. ${choices(topics)}`,
  )

export const reset = (io: Io, flags: ResetFlags, applicationId: string): Promise<number> =>
  runSession(io, flags, async ({ admin, client, env, say }) => {
    const { dryRun, keep = [], delete: named = [], topic: further = [] } = flags
    const position = parsePosition(flags.to, env.clock.wallMs())
    const [group] = await describeGroups(admin, [applicationId])
    const topics = await topicsOf(admin, applicationId, group)
    const copies = offsetCopiesTopic(applicationId)
    const listed = await admin.listTopics()
    const hasCopies = listed.some(({ name }) => name === copies)
    const isKnown = group?.isApplication === true || topics.internal.length > 0 || hasCopies
    if (!isKnown && further.length === 0) throw noApplication(applicationId)
    if (group !== undefined && group.members.length > 0) throw isRunning(applicationId)
    const internal = topics.internal.map(({ name }) => name)
    const unknown = keep.find((name) => !internal.includes(name) && !topics.foreign.some((each) => each.name === name))
    if (unknown !== undefined) throw new UsageError(`--keep: ${unknown} is not an internal topic of ${applicationId}`)
    const deleted = internal.filter((name) => !keep.includes(name) && !further.includes(name))
    const stray = named.find((name) => listed.some((each) => each.name === name) && !deleted.includes(name))
    if (stray !== undefined)
      throw new UsageError(`--delete: ${stray} is kept, or is not an internal topic of ${applicationId}`)
    const unnamed = deleted.filter((name) => !named.includes(name))
    const { unrecorded, onlyNamed } = await unprovenTopics(client, applicationId, group, unnamed)
    if (unrecorded.length > 0) throw mayBeOfUser(applicationId, unrecorded)
    const ambiguous = onlyNamed.filter((name) => topics.rivals.has(name))
    if (ambiguous.length > 0) {
      const owners = ambiguous.map((name) => `${name} can also belong to an application ${topics.rivals.get(name)}`)
      const doubt = `${owners.join("; ")}. ${choices(ambiguous)}`
      // With --yes, the user has not confirmed the list.
      if (flags.yes && !dryRun) throw new CommandError(doubt)
      say(doubt)
    }
    for (const { name, owner } of topics.foreign) say(`the topic ${name} is kept, because it may belong to ${owner}`)

    const sources = [...new Set([...topics.sources, ...further])]
    if (sources.length === 0) {
      const unknown = `the group ${applicationId} has no offsets, so its source topics are not known`
      if (position.kind !== "earliest") throw new UsageError(`--to: ${unknown}. Name each one with --topic`)
      say(`${unknown}. The application starts at its option from, unless you name them with --topic`)
    }
    const partitions = (await Promise.all(sources.map((topic) => partitionsOf({ admin }, topic, undefined)))).flat()
    const located = await locateTarget({ admin, env, say }, partitions, position)
    const committed = await admin.listGroupOffsets(applicationId)
    const moves = await movesOf(admin, located, committed)
    const moving = `move ${sources.join(", ") || "no topic"} to ${flags.to}`
    const effect = moves.length === 0 ? "" : `${effectText(applicationId, moves, true)}. `
    const question = `${effect}Reset ${applicationId}: ${moving}, and delete ${deleted.join(", ") || "no topic"}?`
    const idsIn = (all: readonly ListedTopic[]) =>
      [...sources, ...deleted].map((topic) => all.find(({ name }) => name === topic)?.topicId)
    const isCurrent = async (): Promise<boolean> =>
      isDeepStrictEqual(idsIn(await admin.listTopics()), idsIn(listed)) &&
      isDeepStrictEqual(new Set(await admin.listGroupOffsets(applicationId)), new Set(committed))
    if (!dryRun) await confirm(io, question, flags.yes, isCurrent)

    // A streams group keeps its topology until it is deleted. The coordinator refuses if a member has joined by now.
    const [removed] = dryRun || group === undefined ? [] : await admin.deleteGroups([applicationId])
    if (removed?.error?.code === "NON_EMPTY_GROUP") throw isRunning(applicationId)
    if (removed?.error !== undefined && removed.error.code !== "GROUP_ID_NOT_FOUND") throw removed.error
    const note = dryRun ? " (not done)" : ""
    const again = ["ottla streams reset", applicationId, ...sources.map((topic) => `--topic ${topic}`)].join(" ")
    let isComplete = dryRun
    try {
      // Of a kept repartition topic, only the records that the application has not processed may be read.
      const kept = committed.filter(({ topic }) => keep.includes(topic) && !sources.includes(topic))
      const offsets = [
        ...located.map(({ topic, partition, offset }) => ({ topic, partition, offset, metadata })),
        ...kept.map((each) => ({ ...each, metadata: withoutWritten(each.metadata, deleted) })),
      ]
      const moved = dryRun || offsets.length === 0 ? [] : await admin.alterGroupOffsets(applicationId, offsets)
      const deletions = dryRun || deleted.length === 0 ? [] : await admin.deleteTopics(deleted)
      const [dropped] = dryRun || !hasCopies ? [] : await admin.deleteTopics([copies])
      if (dropped?.error !== undefined)
        say(`the topic ${copies} still has copies of the former offsets. Delete it: ${dropped.error.message}`)
      isComplete = [...moved, ...deletions].every(({ error }) => error === undefined)
      const changes: Change[] = [
        ...moves.map(({ topic, partition, before, offset: after, skipped, passed }, index) => {
          const name = `${topic}-${partition}`
          return {
            ...{ name, done: `${name}: ${before ?? "(none)"} -> ${after}${note}` },
            data: { action: "seek", topic, partition, before, after, skipped, isLimit: passed.isLimit, dryRun },
            error: moved[index]?.error,
          }
        }),
        ...deleted.map((topic, index) => ({
          ...{ name: topic, done: `topic ${topic} ${dryRun ? "would be" : "was"} deleted` },
          data: {
            action: "delete",
            topic,
            partition: null,
            before: null,
            after: null,
            skipped: null,
            isLimit: null,
            dryRun,
          },
          error: deletions[index]?.error,
        })),
      ]
      const exitCode = printChanges(io, changes, flags.output)
      const done = moves.filter((_, index) => moved[index]?.error === undefined)
      if (done.length > 0) say(effectText(applicationId, done, dryRun))
      return exitCode
    } finally {
      if (!isComplete)
        say(`the reset is incomplete. Before you start the application, repeat it: ${again} --to=${flags.to}`)
    }
  })
