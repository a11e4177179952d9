/** `ottla produce`: stores a record per stdin line, or per file. */
import { fstatSync } from "node:fs"
import { once } from "node:events"
import type { ProducerRecord } from "../../../client/index.js"
import { ClientError } from "../../../client/errors.js"
import { problemOfJobFields } from "../../../client/producer/job-fields.js"
import { CommandError, exitCodes, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { readLimited } from "../../command/limited-input.js"
import { readText } from "../../command/connection/client-properties.js"
import { jsonText } from "../output.js"
import { Progress } from "../progress.js"
import type { EncodingFlags } from "../schema/records.js"
import { runSession, type Session } from "../../command/session.js"
import { partitionsOf } from "../topic/change.js"
import { createIfMissing } from "../topic/missing-topic.js"
import { keySplitter, linesOf } from "./lines.js"
import { PacedSender, type SendOutcome } from "./paced-sender.js"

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

export const produce = (io: Io, flags: ProduceFlags, topic: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { client, admin, say, env } = session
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
    const sending = new Sending(io, sender, encode, flags.output, (line) => {
      progress.clear()
      say(line)
    })
    if (flags.file !== undefined)
      await sending.send(recordOf(flags.schema ? Buffer.from(readText(flags.file)) : readWhole(flags.file), false))
    else {
      if (io.stdin.isTTY) say("write one record per line; Ctrl-D ends the input")
      // An empty line is not JSON. With --null and without a key in the line, it is a deletion.
      const skipsEmptyLines =
        flags.keyDelimiter === undefined ? flags.schema && !flags.null : flags.schema || flags.keySchema
      const input = new ReadBytes()
      for await (const lines of linesOf(input.of(io.stdin))) {
        for (const line of lines) {
          if (sending.isOver) break
          if (line.length === 0 && skipsEmptyLines) continue
          const room = sending.send(recordOf(line, true))
          if (room !== undefined) await room
          if (!io.stdin.isTTY) progress.reached(input.count)
        }
        if (sending.isOver) break
      }
    }
    progress.clear()
    await sender.finish()
    await producer.close()
    if (sending.failed === 0) return exitCodes.ok
    say(`${sending.failed} of ${sending.failed + sending.stored} records were not stored`)
    return sending.stored > 0 ? exitCodes.partial : sending.exitCode
  })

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

/** Errors: UsageError for the flags. The returned function throws CommandError for a line without a delimiter. */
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
): (bytes: Buffer, isLine: boolean) => ProducerRecord {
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
  return (bytes, isLine) => {
    const split = isLine && splitKey !== undefined ? splitKey(bytes) : { key, value: bytes }
    if (split === undefined)
      throw new CommandError(`a line has no ${JSON.stringify(keyDelimiter)} between key and value: ${shown(bytes)}`)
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

/** Records in flight; reports each when it is stored. */
class Sending {
  stored = 0
  failed = 0
  exitCode: number = exitCodes.failed
  /** After an error that will occur again. */
  isOver = false
  readonly #outcome: SendOutcome
  #count = 0
  #refusals = 0

  constructor(
    private readonly io: Io,
    private readonly sender: PacedSender,
    private readonly encode: Encode,
    output: ProduceFlags["output"],
    say: (line: string) => void,
  ) {
    this.#outcome = {
      stored: (metadata) => {
        this.stored++
        if (output !== "none") io.stdout.write(`${jsonText(metadata)}\n`)
      },
      failed: (error) => {
        // An error of the brokers is the same for many records.
        this.failed++
        if (error instanceof CommandError || this.#refusals++ === 0) say(error.message)
        if (!(error instanceof ClientError)) return
        this.isOver ||= error.code === "TIMED_OUT" || error.code === "INVALID_CONFIG"
        if (error.code === "TIMED_OUT") this.exitCode = exitCodes.timedOut
      },
    }
  }

  /** If it returns a promise, the next record must wait for it. */
  send(record: ProducerRecord): Promise<unknown> | undefined {
    this.#count++
    let encoded: ProducerRecord
    try {
      encoded = this.encode(record)
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      this.#outcome.failed(new CommandError(`record ${this.#count}: ${error.message}`))
      return undefined
    }
    const room = this.sender.send(encoded, this.#outcome)
    return this.io.stdout.writableNeedDrain ? Promise.all([room, once(this.io.stdout, "drain")]) : room
  }
}
