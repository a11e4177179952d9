/** `ottla queue peek`, `redrive` and `drop`. */
import { isUtf8 } from "node:buffer"
import { answerMsMax, withoutResult } from "../../../client/admin/diagnosis/inquirer.js"
import { isNotFound } from "../../../client/cluster/routing.js"
import type { DeadLetter, DeadLetters } from "../../../client/index.js"
import { findLetters } from "../../../client/queue/find-letters.js"
import { includeOutdatedText } from "../../../client/queue/redrive/left-out.js"
import { includeOtherGroupsText } from "../../../client/queue/redrive/reach.js"
import { plural } from "../../../core/base/format.js"
import { UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { printChanges, printListing } from "../output.js"
import { commandLogger, runSession, type Session, type SessionFlags } from "../../command/session.js"

export interface DescribeFlags extends SessionFlags {
  readonly output: OutputForm
}

export interface LetterFlags extends DescribeFlags {
  readonly deadLetterTopic?: string
  readonly max?: number
  readonly id?: readonly string[]
}

export interface DropFlags extends LetterFlags {
  readonly dryRun: boolean
}

export interface RedriveFlags extends DropFlags {
  readonly includeOutdated: boolean
  readonly includeOtherGroups: boolean
}

/** Characters of a value in a table. */
const shownLengthMax = 60
/** Letters that `peek` shows without --max. */
const shownLettersDefault = 100

const encoded = (bytes: Buffer | null): [text: string | null, encoding: "utf8" | "base64"] => {
  const encoding = bytes === null || isUtf8(bytes) ? "utf8" : "base64"
  return [bytes?.toString(encoding) ?? null, encoding]
}

function rowOf({ id, origin, record, deliveryCount, message, stack, cause }: DeadLetter) {
  const [[key, keyEncoding], [value, valueEncoding]] = [encoded(record.key), encoded(record.value)]
  return {
    ...origin,
    deliveryCount,
    message,
    key,
    keyEncoding,
    value,
    valueEncoding,
    id,
    stack: stack ?? null,
    cause: cause ?? null,
  }
}

const shortened = (text: string): string =>
  text.length > shownLengthMax ? `${text.slice(0, shownLengthMax - 3)}...` : text

/** Names the failed jobs whose letters cannot be stored, because the list of letters lacks them. */
async function sayHeldUp({ admin, say }: Session, group: string): Promise<void> {
  // Only a share group on Ottla's brokers has such jobs, and the command also works without this remark.
  const jobs = await admin.describeJobs(group, { deadMax: 0, timeout: answerMsMax }).catch(withoutResult)
  const held = (jobs ?? [])
    .flatMap(({ topic, partitions }) => partitions.map((each) => ({ ...each, topic })))
    .filter(({ awaitingLetter, obstacle }) => awaitingLetter > 0 && obstacle !== null)
  if (held.length === 0) return
  const count = held.reduce((sum, each) => sum + each.awaitingLetter, 0)
  const { topic, partition, obstacle } = held[0]!
  const lack = count === 1 ? "has no dead letter" : "have no dead letters"
  say(`${plural(count, "failed job")} ${lack} yet. In ${topic}-${partition}: ${obstacle}`)
}

/** A misspelt group has no dead letters either. */
async function sayIfUnknown({ admin, say }: Session, group: string, topic: string): Promise<void> {
  if (!isNotFound((await admin.describeTopics([topic]))[0]!.error)) return
  if (isNotFound((await admin.describeGroups([group]))[0]!.error)) say(`there is no group ${group}`)
}

async function lettersOf(session: Session, group: string, deadLetterTopic: string | undefined): Promise<DeadLetters> {
  await sayHeldUp(session, group)
  const { letters, otherTopic } = await findLetters(session, group, deadLetterTopic)
  if (deadLetterTopic === undefined) await sayIfUnknown(session, group, letters.topic)
  if (otherTopic !== undefined)
    session.say(
      `this command uses ${letters.topic}. For the other dead letters of the group, add --dead-letter-topic ${otherTopic}`,
    )
  return letters
}

export const peek = (
  io: Io,
  { deadLetterTopic, max, id: ids, ...flags }: LetterFlags,
  group: string,
): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { say } = session
    const open = await lettersOf(session, group, deadLetterTopic)
    const found = await open.peek({ ids, max: max ?? shownLettersDefault + 1 })
    const letters = found.slice(0, max ?? shownLettersDefault)
    printListing(
      io,
      {
        rows: letters.map(rowOf),
        columns: [
          { head: "TOPIC", of: ({ topic }) => topic },
          { head: "PARTITION", of: ({ partition }) => String(partition) },
          { head: "OFFSET", of: ({ offset }) => String(offset) },
          { head: "DELIVERIES", of: ({ deliveryCount }) => String(deliveryCount) },
          { head: "ID", of: ({ id }) => id },
          {
            head: "VALUE",
            of: ({ value, valueEncoding }) => shortened(`${valueEncoding === "base64" ? "base64:" : ""}${value ?? ""}`),
          },
          { head: "REASON", of: ({ message }) => message },
        ],
        nameOf: ({ topic, partition, offset }) => `${topic}-${partition}@${offset}`,
        none: `group ${group} has no dead letters`,
      },
      flags.output,
    )
    if (found.length > letters.length) say(`there are more than ${letters.length} dead letters; --max shows more`)
    return undefined
  })

export function redrive(
  io: Io,
  { deadLetterTopic, max, id: ids, dryRun, includeOutdated, includeOtherGroups, ...flags }: RedriveFlags,
  group: string,
): Promise<number> {
  const command = async (session: Session): Promise<number> => {
    const letters = await lettersOf(session, group, deadLetterTopic)
    const result = await letters[dryRun ? "preview" : "redrive"]({ max, ids, includeOutdated, includeOtherGroups })
    const { sent, unreadable, outdated = 0, replaced = 0, cancelled = 0 } = result
    if (unreadable > 0) session.say(`dead letters without content, which cannot be sent back: ${unreadable}`)
    const verb = dryRun ? "would be" : sent === 1 ? "was" : "were"
    const done = `${sent} record${sent === 1 ? "" : "s"} of group ${group} ${verb} sent back`
    const data = { sent, unreadable, outdated, replaced, cancelled, dryRun }
    return printChanges(io, [{ name: group, done, data }], flags.output)
  }
  const logger = commandLogger(io, [
    [includeOutdatedText, "--include-outdated"],
    [includeOtherGroupsText, "--include-other-groups"],
  ])
  return runSession(io, flags, command, { logger })
}

export const drop = (
  io: Io,
  { deadLetterTopic, id: ids = [], dryRun, ...flags }: DropFlags,
  group: string,
): Promise<number> =>
  runSession(io, flags, async (session) => {
    if (ids.length === 0) throw new UsageError("name the dead letters with --id. ottla queue peek shows their ids")
    const letters = await lettersOf(session, group, deadLetterTopic)
    const dropped = dryRun ? await letters.count({ ids }) : (await letters.drop({ ids })).dropped
    const verb = dryRun ? "would be" : dropped === 1 ? "was" : "were"
    const done = `${dropped} dead letter${dropped === 1 ? "" : "s"} of group ${group} ${verb} dropped`
    return printChanges(io, [{ name: group, done, data: { dropped, dryRun } }], flags.output)
  })
