/** `ottla query`: runs the statements of a SQL text, or opens a prompt. */
import { getHeapStatistics } from "node:v8"
import { execute } from "../../../services/query/executor.js"
import type { RunOptions } from "../../../services/query/run.js"
import { StreamsCore } from "../../../streams/runtime/core.js"
import { SqlError } from "../../../streams/sql/errors.js"
import { parseScript } from "../../../streams/sql/script.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { readText } from "../../command/connection/client-properties.js"
import { parsePosition } from "../position.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import type { RegistryFlags } from "../../command/connection/registry.js"
import { runSession, type Session, type SessionFlags } from "../../command/session.js"
import { EventPrinter, type Runner, sqlExitCode } from "./event-printer.js"
import { handleClosedOutput } from "./closed-output.js"

export interface QueryFlags extends SessionFlags, RegistryFlags {
  readonly file?: string
  readonly from?: string
  readonly output: OutputForm
  readonly schema: boolean
  readonly server?: string
}

async function textsOf(io: Io, { file }: QueryFlags, sql: string | undefined): Promise<string[]> {
  const texts = sql === undefined ? [] : [sql]
  if (file === "-") texts.unshift(await (await import("../schema/schema-text.js")).standardInput(io))
  else if (file !== undefined) texts.unshift(readText(file))
  return texts
}

function localRunner(session: Session, flags: QueryFlags): Runner {
  const { env, client, admin, clientOptions } = session
  const from = flags.from === undefined ? undefined : parsePosition(flags.from, env.clock.wallMs())
  const memoryBytesMax = Math.floor(getHeapStatistics().heap_size_limit / 2)
  const serde: RunOptions["serde"] = flags.schema
    ? async () => (await import("../schema/records.js")).serdeFor(session, flags)
    : undefined
  return async (texts, printer, signal) => {
    const { settings, emit } = printer
    const application: RunOptions["application"] = (topology, { applicationId, from: start }, onError) => {
      printer.hasResult = true
      return new StreamsCore(env, topology, { ...clientOptions, group: applicationId, from: start, onError })
    }
    try {
      const statements = texts.flatMap(parseScript)
      if (from !== undefined && !statements.some(({ kind }) => kind === "select"))
        throw new UsageError("--from needs a SELECT without CREATE")
      await execute(statements, {
        env,
        client,
        admin,
        settings,
        signal,
        emit,
        memoryBytesMax,
        from,
        serde,
        application,
      })
    } catch (error) {
      throw error instanceof SqlError ? new CommandError(error.message, sqlExitCode(error.code)) : error
    }
  }
}

async function run(session: Session, flags: QueryFlags, sql: string | undefined): Promise<number | undefined> {
  const texts = await textsOf(session.io, flags, sql)
  const isPrompt = texts.length === 0
  if (isPrompt && !session.io.stdin.isTTY) throw new UsageError("give the SQL as an argument, or with --file")
  if (!flags.schema && flags.registry !== undefined) throw new UsageError("--registry needs --schema")
  const mayBeRemote = isPrompt || flags.server !== undefined
  if (mayBeRemote && flags.from !== undefined)
    throw new UsageError("--from is not for the prompt and for --server. Use SET 'auto.offset.reset' = 'latest'")
  const remote = mayBeRemote ? await (await import("./remote.js")).remoteRunner(session, flags) : undefined
  const runner = remote ?? localRunner(session, flags)
  const printer = new EventPrinter(session.io, flags.output, flags.schema ? { "ottla.schema": "true" } : {})
  handleClosedOutput(session.io, texts)
  if (isPrompt) return (await import("./prompt.js")).prompt(session.io, runner, printer)
  const stopping = new AbortController()
  whenAskedToStop(session.io, () => stopping.abort())
  await runner(texts, printer, stopping.signal)
  return printer.exitCode
}

export const query = (io: Io, flags: QueryFlags, sql: string | undefined): Promise<number> =>
  runSession(io, flags, (session) => run(session, flags, sql))
