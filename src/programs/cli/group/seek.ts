/** `ottla group seek` and `reset`: change the offsets from which a group continues. */
import { redriveGroupText, redriveOwnerOf } from "../../../core/config/letter-topics.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { type Change, printChanges } from "../output.js"
import { parsePosition } from "../position.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { effectText, locateTarget, movesOf } from "../target.js"
import { partitionsOf } from "../topic/change.js"

export interface SeekFlags extends SessionFlags {
  readonly output: OutputForm
  readonly to: string
  readonly topic?: string
  readonly partition?: readonly number[]
  readonly dryRun: boolean
}

export const seek = (io: Io, flags: SeekFlags, groupId: string): Promise<number> =>
  runSession(io, flags, async ({ admin, env, say }) => {
    const { topic, partition, dryRun } = flags
    if (partition !== undefined && topic === undefined) throw new UsageError("--partition needs --topic")
    const position = parsePosition(flags.to, env.clock.wallMs())
    const [group] = await admin.describeGroups([groupId])
    const isShare = group!.error === undefined && group!.type === "share"
    const owner = group!.error === undefined && group!.members.length === 0 ? redriveOwnerOf(groupId) : undefined
    if (owner !== undefined) throw new CommandError(redriveGroupText(owner))
    const committed = await (isShare ? admin.listShareGroupOffsets : admin.listGroupOffsets)(groupId)
    if (topic === undefined && committed.length === 0) {
      if (group!.error !== undefined) throw group!.error
      throw new UsageError(`group ${groupId} has no committed offsets: name the topic with --topic`)
    }
    const partitions = topic === undefined ? committed : await partitionsOf({ admin }, topic, partition)
    const located = await locateTarget({ admin, env, say }, partitions, position)
    const moves = await movesOf(admin, located, committed)
    const results = dryRun
      ? undefined
      : await (isShare ? admin.alterShareGroupOffsets : admin.alterGroupOffsets)(groupId, located)
    const changes = moves.map(({ before, skipped, passed: { isLimit }, ...each }, index): Change => {
      const name = `${each.topic}-${each.partition}`
      return {
        name,
        done: `${name}: ${before ?? "(none)"} -> ${each.offset}${dryRun ? " (not done)" : ""}`,
        data: { topic: each.topic, partition: each.partition, before, after: each.offset, skipped, isLimit, dryRun },
        error: results?.[index]?.error,
      }
    })
    const exitCode = printChanges(io, changes, flags.output)
    const done = moves.filter((_, index) => changes[index]!.error === undefined)
    if (done.length > 0) say(effectText(groupId, done, dryRun))
    return exitCode
  })
