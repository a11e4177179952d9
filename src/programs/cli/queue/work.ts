/** `ottla queue work`: runs a program for each record of a queue. */
import type { ConsumerRecord, JobContext } from "../../../client/index.js"
import { UnnamedUniqueError } from "../../../client/queue/stored-rules.js"
import { outliveReaders } from "../../command/broken-pipe.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import { commandLogger, runSession, say, type SessionFlags } from "../../command/session.js"
import { isProgram, outputCodec, Programs } from "./programs.js"

export interface WorkFlags extends SessionFlags {
  readonly topic?: readonly string[]
  readonly from?: "earliest" | "latest"
  readonly isolation?: "read_committed" | "read_uncommitted"
  readonly unique?: "first" | "last" | "none"
  readonly priorities?: boolean
  readonly results?: boolean
  readonly concurrency?: number
  readonly attempts?: number
  readonly delay?: number
  readonly timeout?: number
  readonly idle?: number
  readonly deadLetterTopic?: string
}

const idleCheckMs = 20
/** An older response of a broker does not confirm that the queue is idle. */
const confirmationAgeMsMax = 2_000
/** How long after `--idle` the worker waits for this confirmation. */
const confirmationWaitMs = 15_000

/** `words`: all arguments of the call. */
export const work = (
  io: Io,
  flags: WorkFlags,
  group: string,
  command: readonly string[],
  words: readonly string[],
): Promise<number> =>
  runSession(
    io,
    flags,
    async ({ client, admin }) => {
      const { topic: topics = [], from, concurrency = 1, attempts, delay, idle, deadLetterTopic } = flags
      const { priorities, results } = flags
      const unique = flags.unique === "none" ? false : flags.unique
      if (results && !unique)
        throw new UsageError("--results needs --unique first or --unique last, because the key is the id of a job")
      if (topics.length === 0) throw new UsageError("name the topic of the queue with --topic")
      if (command.length === 0) throw new UsageError("name the program after --, such as: -- ./resize.sh")
      // The parser does not report where "--" was.
      if (words.indexOf("--") === words.length - command.length - 2)
        throw new UsageError("name the share group before --")
      // Otherwise a wrong name would turn every record into a dead letter.
      if (!isProgram(io, command[0]!)) throw new UsageError(`${command[0]} is not a program that can be run`)
      for (const { error } of await admin.describeTopics(topics)) if (error !== undefined) throw error
      outliveReaders()
      const stop = new AbortController()
      const programs = new Programs(io, command, flags.timeout, results === true)
      whenAskedToStop(io, () => {
        if (stop.signal.aborted) return
        stop.abort()
        if (programs.count > 0) say(io, "waiting for the running programs; a second Ctrl-C kills them")
        whenAskedToStop(io, () => {
          programs.killAll()
          process.exit(1)
        })
      })
      let busyMs = 0
      let failure: CommandError | undefined
      const handler = async (record: ConsumerRecord, context: JobContext): Promise<Buffer | undefined> => {
        try {
          return await programs.runFor(record, context)
        } catch (error) {
          // All further records would fail too.
          if (error instanceof CommandError) {
            failure = error
            stop.abort()
          }
          throw error
        } finally {
          busyMs = performance.now()
        }
      }
      const retry = { ...(attempts !== undefined && { attempts }), ...(delay !== undefined && { delay }) }
      const queue = client.queue({
        group,
        topics,
        from,
        isolationLevel: flags.isolation,
        unique,
        priorities,
        results: results && outputCodec,
      })
      const run = queue.run(handler, { concurrency, retry, deadLetterTopic, signal: stop.signal })
      const stopIfIdle = (): void => {
        if (programs.count > 0 || queue.isHolding) busyMs = performance.now()
        const idleMs = performance.now() - busyMs
        if (idleMs < idle! || stop.signal.aborted) return
        if (queue.wasEmptyWithin(Math.min(idleMs, confirmationAgeMsMax))) stop.abort()
        else if (idleMs >= idle! + confirmationWaitMs) {
          failure = new CommandError("no record has come, but the brokers do not confirm that none is ready")
          stop.abort()
        }
      }
      let idleCheck: NodeJS.Timeout | undefined
      const announce = (): void => {
        say(io, `group ${group} waits for records of ${topics.join(", ")}`)
        busyMs = performance.now()
        if (idle !== undefined) idleCheck = setInterval(stopIfIdle, idleCheckMs).unref()
      }
      // The run reports the same errors.
      queue.ready({ signal: stop.signal }).then(announce, () => {})
      await run.catch(inOwnTerms.bind(undefined, group)).finally(() => clearInterval(idleCheck))
      if (failure !== undefined) throw failure
      return undefined
    },
    {
      allowAutoTopicCreation: true,
      logger: { ...commandLogger(io), warn: warn.bind(undefined, io), error: warn.bind(undefined, io) },
    },
  )

function inOwnTerms(group: string, error: unknown): never {
  if (!(error instanceof UnnamedUniqueError)) throw error
  throw new UsageError(
    `the queue ${group} drops jobs with the same key. Write --unique ${error.unique} to keep this rule, or --unique none to end it`,
  )
}

/** Prints a line of the client with the record and the error that it is about. */
function warn(io: Io, line: string, fields: object = {}): void {
  const { topic, partition, offset, attempt, error, reason } = fields as Record<string, string | number | undefined>
  const subject = topic === undefined || reason === undefined ? "" : `: ${topic}`
  const place = offset === undefined ? subject : `: ${topic}-${partition}@${offset}`
  const why = error ?? reason
  const cause = why === undefined ? "" : `: ${String(why).split("\n")[0]}`
  say(io, `${line}${place}${attempt === undefined ? "" : `, attempt ${attempt}`}${cause}`)
}
