/** `ottla consume`, `cat` and `tail`: print the records of a topic. */
import { once } from "node:events"
import type { Consumer } from "../../../client/consumer/consumer.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { ConsumerConfig } from "../../../client/options/options.js"
import type { Env } from "../../../core/env/env.js"
import { CommandError, exitCodes, UsageError } from "../../command/errors.js"
import { locate, type LocatedPartition } from "../../../client/admin/positions.js"
import type { Io } from "../../command/io.js"
import { parsePosition } from "../position.js"
import type { DecodingFlags } from "../schema/records.js"
import { runSession, type Session } from "../../command/session.js"
import { partitionsOf } from "../topic/change.js"
import { createIfMissing } from "../topic/missing-topic.js"
import { defaultFormat } from "../forms.js"
import { parseFormat } from "./record-format.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import { endWithReader } from "../../command/broken-pipe.js"

export interface ReadingFlags extends DecodingFlags {
  readonly format: string
  readonly output?: "json"
  readonly partition?: readonly number[]
  /** Default: "read_committed". */
  readonly isolation?: "read_uncommitted" | "read_committed"
}

export interface ConsumeFlags extends ReadingFlags {
  readonly count?: number
  readonly offset?: string
  readonly group?: string
  readonly end: boolean
  readonly follow: boolean
  /** Stops after this time without records. */
  readonly timeout?: number
}

/** Time between two checks whether to stop. */
const lookIntervalMs = 200

export const consume = (io: Io, flags: ConsumeFlags, topic: string): Promise<number> =>
  runSession(io, flags, (session) => printTopic(io, session, flags, topic))

export async function printTopic(io: Io, session: Session, flags: ConsumeFlags, topic: string): Promise<number> {
  if (flags.output !== undefined && ![defaultFormat, flags.output].includes(flags.format))
    throw new UsageError("give either --output json or --format")
  const format = parseFormat(flags.output ?? flags.format, { key: flags.keySchema, value: flags.schema })
  if (flags.end && flags.follow) throw new UsageError("--end and --follow cannot be used together")
  const hasSchema = flags.schema || flags.keySchema
  if (!hasSchema && flags.registry !== undefined) throw new UsageError("--registry needs --schema or --key-schema")
  if (!hasSchema && flags.logicalTypes) throw new UsageError("--logical-types needs --schema or --key-schema")
  const decode = hasSchema && (await (await import("../schema/records.js")).recordDecoder(session, flags))
  endWithReader(io)
  const stopping = new AbortController()
  whenAskedToStop(io, () => stopping.abort())
  const reading =
    flags.group === undefined
      ? await readAlone(session, flags, topic)
      : await readAsMember(session, flags, topic, () => createIfMissing(session, topic))
  const counts = { printed: 0, skipped: 0 }
  const isInTime = await printRecords(session.env, reading, flags, stopping.signal, async (given) => {
    const records = decode ? await decodeAll(given, decode, reading, session) : given
    counts.printed += records.length
    counts.skipped += given.length - records.length
    if (!io.stdout.write(Buffer.concat(records.map(format)))) await once(io.stdout, "drain")
  })
  if (!isInTime) session.say(`no records within ${flags.timeout} ms`)
  await reading.finish()
  if (!isInTime) return exitCodes.timedOut
  return counts.skipped === 0 ? exitCodes.ok : counts.printed > 0 ? exitCodes.partial : exitCodes.failed
}

/** Reports and leaves out the records that are invalid. After any other error, none of the records is committed. */
async function decodeAll(
  records: readonly ConsumerRecord[],
  decode: (record: ConsumerRecord) => Promise<ConsumerRecord>,
  reading: Reading,
  { say }: Session,
): Promise<ConsumerRecord[]> {
  const decoded: ConsumerRecord[] = []
  for (const record of records) {
    try {
      decoded.push(await decode(record))
    } catch (error) {
      if (error instanceof CommandError) say(error.message)
      else {
        reading.stopBefore(records[0]!)
        throw error
      }
    }
  }
  return decoded
}

/** Returns false if no record arrived within `timeout`. */
export async function printRecords(
  { clock }: Pick<Env, "clock">,
  reading: Reading,
  flags: Pick<ConsumeFlags, "count" | "timeout" | "end">,
  signal: AbortSignal,
  print: (records: readonly ConsumerRecord[]) => Promise<void>,
): Promise<boolean> {
  const { count = Number.POSITIVE_INFINITY, timeout = Number.POSITIVE_INFINITY, end } = flags
  let printed = 0
  let cameMs = clock.monotonicMs()
  while (printed < count && !signal.aborted && !(end && reading.isAtEnd())) {
    const max = Math.min(500, count - printed)
    // All records of a poll are of one partition.
    const records = await reading.consumer.poll({ max, timeout: lookIntervalMs, signal })
    const wanted = end ? records.filter((record) => isBefore(record, reading.located)) : records
    const printing = wanted.length > 0 ? print(wanted) : undefined
    const late = records[wanted.length]
    if (late !== undefined) reading.stopBefore(late)
    if (printing !== undefined) {
      await printing
      printed += wanted.length
      cameMs = clock.monotonicMs()
    } else if (clock.monotonicMs() - cameMs > timeout) return false
  }
  return true
}

/** Records that arrived after the start of the command are not printed. */
const isBefore = ({ partition, offset }: ConsumerRecord, located: readonly LocatedPartition[]): boolean =>
  located.some((each) => each.partition === partition && offset < each.end)

export interface Reading {
  readonly consumer: Pick<Consumer, "poll">
  /** The start and end of each partition at the start of the command. */
  readonly located: readonly LocatedPartition[]
  isAtEnd(): boolean
  /** This record and those after it are not printed, so their offsets must not be committed. */
  stopBefore(record: ConsumerRecord): void
  /** Commits the printed records. */
  finish(): Promise<void>
}

type EndFlag = Partial<Pick<ConsumeFlags, "end" | "isolation">>

/** A reading with an end includes the acknowledged records behind an open transaction. */
const startsAtOpenTransaction = ({ end, isolation }: EndFlag): boolean => !end && isolation !== "read_uncommitted"

/** `until` limits the wait for an open transaction. */
const readingOf = ({
  end,
  isolation = "read_committed",
}: EndFlag): Pick<ConsumerConfig, "isolationLevel" | "until"> => ({
  isolationLevel: isolation,
  ...(end && { until: "latest" }),
})

async function readAlone({ client, admin, env }: Session, flags: ConsumeFlags, topic: string): Promise<Reading> {
  const position = parsePosition(flags.offset ?? "latest", env.clock.wallMs())
  const partitions = await partitionsOf({ admin }, topic, flags.partition)
  const countsUncommitted = flags.isolation === "read_uncommitted"
  const located = await locate(admin, partitions, position, startsAtOpenTransaction(flags), countsUncommitted)
  // A subscription to the topic includes new partitions.
  const topics = flags.partition === undefined ? [topic] : []
  const consumer = client.consumer({ partitions, topics, from: "earliest", ...readingOf(flags) })
  for (const { partition, offset } of located) consumer.seek(topic, partition, offset)
  return {
    consumer,
    located,
    isAtEnd: () =>
      consumer.isAtEnd ||
      located.every(({ partition, end, offset }) => (consumer.position(topic, partition) ?? offset) >= end),
    stopBefore: () => {},
    finish: () => consumer.close(),
  }
}

/** `prepareTopic` runs when the flags are checked. */
export async function readAsMember(
  { client, admin, env }: Pick<Session, "admin" | "env"> & { readonly client: Pick<Session["client"], "consumer"> },
  flags: Pick<ConsumeFlags, "group" | "offset" | "partition" | "isolation"> & EndFlag,
  topic: string,
  prepareTopic = async (): Promise<void> => {},
): Promise<Reading> {
  if (flags.partition !== undefined)
    throw new UsageError("--partition: the members of a group cannot choose partitions")
  const position = parsePosition(flags.offset ?? "earliest", env.clock.wallMs())
  if ("count" in position)
    throw new UsageError(
      `--offset ${flags.offset} cannot be used with --group. Use earliest, latest or @time, which apply where the group has no committed offset. To change committed offsets, use ottla group seek`,
    )
  const from = position.kind === "time" ? { timestamp: position.timestamp } : position.kind
  await prepareTopic()
  const partitions = await partitionsOf({ admin }, topic, undefined)
  const located = await locate(admin, partitions, { kind: "latest" }, startsAtOpenTransaction(flags))
  const consumer = client.consumer({
    group: flags.group!,
    topics: [topic],
    from,
    ignoreDelays: true,
    ...readingOf(flags),
  })
  return {
    consumer,
    located,
    isAtEnd: () => {
      if (consumer.isAtEnd) return true
      const own = located.filter(({ partition }) => consumer.assignment.some((each) => each.partition === partition))
      return own.length > 0 && own.every(({ partition, end }) => (consumer.position(topic, partition) ?? -1n) >= end)
    },
    stopBefore: ({ partition, offset }) => {
      // The partition may have moved to another member in the meantime.
      if (!consumer.assignment.some((each) => each.partition === partition)) return
      consumer.seek(topic, partition, offset)
      consumer.pause(topic, partition)
    },
    finish: async () => {
      await consumer.commit()
      await consumer.close()
    },
  }
}
