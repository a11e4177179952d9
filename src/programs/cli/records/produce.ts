/** `ottla produce`: stores a record per stdin line, or per file. */
import { fstatSync } from "node:fs"
import { setImmediate } from "node:timers/promises"
import type { ProducerRecord } from "../../../client/index.js"
import { problemOfJobFields } from "../../../client/producer/job-fields.js"
import { CommandError, exitCodes, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { readLimited } from "../../command/limited-input.js"
import { readText } from "../../command/connection/client-properties.js"
import { jsonText } from "../output.js"
import { Progress } from "../progress.js"
import type { EncodingFlags } from "../schema/records.js"
import { runSession, say, type Session } from "../../command/session.js"
import { partitionsOf } from "../topic/change.js"
import { createIfMissing } from "../topic/missing-topic.js"
import { keySplitter, linesOf } from "./lines.js"
import { PacedSender, type SendOutcome } from "./paced-sender.js"
import { atLine, Tally } from "./tally.js"
import { outputStateOf, roomForOutput } from "../../command/broken-pipe.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"

export interface ProduceFlags extends EncodingFlags {
  readonly key?: string
  readonly keyDelimiter?: string
  readonly header?: readonly string[]
  readonly partition?: number
  readonly priority?: number
  readonly tenant?: string
  readonly null: boolean
  readonly file?: string
  /** Records per second. */
  readonly rate?: number
  readonly acks: "all" | "1"
  readonly compression: "none" | "gzip" | "snappy" | "lz4" | "zstd"
  readonly output: "none" | "json" | "jsonl"
}

/** After a signal, the records in flight have this time to be stored. */
const stopWaitMs = 5000

export const produce = (io: Io, flags: ProduceFlags, topic: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { client, admin, env } = session
    if (flags.key !== undefined && flags.keyDelimiter !== undefined)
      throw new UsageError(
        "--key and --key-delimiter cannot be used together: --key sets the key of all records, --key-delimiter reads a key from each line",
      )
    const recordOf = recordMaker(flags, topic)
    const encode = await encoderOf(session, flags, topic)
    await createIfMissing(session, topic)
    await partitionsOf({ admin }, topic, flags.partition === undefined ? undefined : [flags.partition])
    const { acks, compression } = flags
    const producer = client.producer({
      acks: acks === "all" ? "all" : 1,
      compression,
      linger: 5,
      maxRequestBytes: 64 << 20,
      maxBlock: 15_000,
    })
    const sender = new PacedSender(producer, env, flags.rate)
    const progress = new Progress(env.clock, "bytes", inputBytes(io), io.stderr)
    const tally = new Tally((text) => {
      progress.clear()
      say(io, text)
    })
    const sending = new Sending(io, sender, encode, flags.output, tally)
    const signalled = Promise.withResolvers<void>()
    let isReadToEnd = flags.file !== undefined
    whenAskedToStop(io, () => {
      // Ctrl-C also ends the program that writes into a pipe, and that looks like the end of the input.
      if (flags.file === undefined && inputBytes(io) === undefined) isReadToEnd = false
      tally.end()
      signalled.resolve()
    })
    if (flags.file !== undefined)
      void sending.send(recordOf(flags.schema ? Buffer.from(readText(flags.file)) : readWhole(flags.file), 0))
    else {
      if (io.stdin.isTTY) say(io, "write one record per line; Ctrl-D ends the input")
      // The reading may be waiting for input, for the rate or for the reader of the output.
      await Promise.race([sendLines(io, flags, recordOf, sending, tally, progress), tally.over])
      isReadToEnd = !tally.isOver
      if (!isReadToEnd) io.stdin.destroy()
    }
    progress.clear()
    await Promise.race([sender.finish(), signalled.promise])
    await producer.close({ timeout: stopWaitMs })
    // The error of a write is reported in a later turn.
    await setImmediate()
    if (isReadToEnd && !tally.hasFailures && outputStateOf(io) !== "failed") return exitCodes.ok
    say(io, tally.summary(isReadToEnd))
    return tally.exitCode
  })

/** Sends the lines of stdin until its end, or until the tally is over. A line that cannot be read ends the tally. */
async function sendLines(
  io: Io,
  flags: ProduceFlags,
  recordOf: ReturnType<typeof recordMaker>,
  sending: Sending,
  tally: Tally,
  progress: Progress,
): Promise<void> {
  // An empty line is not JSON. With --null and without a key in the line, it is a deletion.
  const skipsEmptyLines =
    flags.keyDelimiter === undefined ? flags.schema && !flags.null : flags.schema || flags.keySchema
  const input = new ReadBytes()
  try {
    for await (const lines of linesOf(input.of(io.stdin)))
      for (const line of lines) {
        if (tally.isOver) return
        const record = line.length === 0 && skipsEmptyLines ? undefined : recordOf(line, tally.line + 1)
        tally.line++
        const room = record && sending.send(record)
        if (room !== undefined) await room
        if (!io.stdin.isTTY && !tally.isOver) progress.reached(input.count)
      }
  } catch (error) {
    if (tally.isOver) return
    if (error instanceof CommandError) {
      tally.line++
      tally.notSent(error.message)
    } else if ((error as NodeJS.ErrnoException).syscall !== undefined) {
      progress.clear()
      say(io, `standard input cannot be read: ${(error as Error).message}`)
    } else throw error
    tally.end()
  }
}

type Encode = (record: ProducerRecord) => ProducerRecord

async function encoderOf(session: Session, flags: ProduceFlags, topic: string): Promise<Encode> {
  if (!flags.schema && (flags.subject ?? flags.schemaVersion ?? flags.messageName) !== undefined)
    throw new UsageError("--subject, --schema-version and --message-name need --schema")
  if (!flags.keySchema && flags.keySubject !== undefined) throw new UsageError("--key-subject needs --key-schema")
  if (flags.schema || flags.keySchema)
    return (await import("../schema/records.js")).recordEncoder(session, flags, topic)
  if (flags.logicalTypes) throw new UsageError("--logical-types needs --schema or --key-schema")
  if (flags.registry !== undefined) throw new UsageError("--registry needs --schema or --key-schema")
  return (record) => record
}

/**
 * Errors: UsageError for the flags. The returned function gets the number of a line, or 0 for a whole file. It throws
 * CommandError for a line without a delimiter.
 */
export function recordMaker(
  {
    key,
    keyDelimiter,
    header = [],
    partition,
    priority,
    tenant,
    null: emptyIsNull,
  }: Pick<ProduceFlags, "key" | "keyDelimiter" | "header" | "partition" | "priority" | "tenant" | "null">,
  topic: string,
): (bytes: Buffer, line: number) => ProducerRecord {
  const headers = header.map((text) => {
    const at = text.indexOf("=")
    if (at <= 0) throw new UsageError(`--header ${text}: write it as name=value`)
    return { key: text.slice(0, at), value: text.slice(at + 1) }
  })
  const jobFields = { ...(priority !== undefined && { priority }), ...(tenant !== undefined && { tenant }) }
  const problem = problemOfJobFields({ topic, value: null, ...jobFields })
  if (problem !== undefined) throw new UsageError(`--${problem}`)
  const splitKey = keyDelimiter === undefined ? undefined : keySplitter(keyDelimiter)
  const details = {
    ...(headers.length > 0 && { headers }),
    ...jobFields,
    ...(partition !== undefined && { partition }),
  }
  return (bytes, line) => {
    const split = line > 0 && splitKey !== undefined ? splitKey(bytes) : { key, value: bytes }
    if (split === undefined)
      throw new CommandError(
        `line ${line} has no ${JSON.stringify(keyDelimiter)} between key and value: ${shown(bytes)}`,
      )
    return { topic, key: split.key, value: emptyIsNull && split.value.length === 0 ? null : split.value, ...details }
  }
}

/** Undefined unless stdin is a file. */
function inputBytes(io: Io): number | undefined {
  const { fd } = io.stdin
  if (fd === undefined) return undefined
  const input = fstatSync(fd)
  return input.isFile() ? input.size : undefined
}

/** Counts the bytes that were read. */
class ReadBytes {
  count = 0

  async *of(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of stream) {
      yield chunk
      this.count += chunk.length
    }
  }
}

const shown = (bytes: Buffer): string => JSON.stringify(bytes.subarray(0, 60).toString())

function readWhole(path: string): Buffer {
  try {
    return readLimited(path)
  } catch (error) {
    throw new UsageError(`--file ${path} cannot be read: ${(error as Error).message}`)
  }
}

/** Encodes and sends records, and prints each when it is stored. */
class Sending {
  readonly #outcome: SendOutcome

  constructor(
    private readonly io: Io,
    private readonly sender: PacedSender,
    private readonly encode: Encode,
    output: ProduceFlags["output"],
    private readonly tally: Tally,
  ) {
    this.#outcome = {
      stored: (metadata) => {
        tally.stored()
        if (output !== "none" && outputStateOf(io) === "open") io.stdout.write(`${jsonText(metadata)}\n`)
      },
      failed: (error, line) => tally.failed(error, line),
    }
  }

  /** Sends the record of the current line. If it returns a promise, the next record must wait for it. */
  send(record: ProducerRecord): Promise<unknown> | undefined {
    const { line } = this.tally
    let encoded: ProducerRecord
    try {
      encoded = this.encode(record)
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      this.tally.notSent(atLine(line, error.message))
      return undefined
    }
    const room = this.sender.send(encoded, this.#outcome, line)
    const printed = roomForOutput(this.io)
    return printed === undefined ? room : Promise.all([room, printed])
  }
}
