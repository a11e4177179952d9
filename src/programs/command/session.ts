/**
 * Runs a command that connects to a cluster: creates the client, prints messages and maps errors to exit codes.
 *
 * Data is written to stdout, everything else to stderr.
 */
import { lacksSecurity } from "../../core/net/denial-texts.js"
import { type Admin, Client, type ClientLogger, type ClientOptions } from "../../client/index.js"
import { isNotFound } from "../../client/cluster/routing.js"
import { HiddenStateError } from "../../client/admin/placement/permissions.js"
import { ClientError, ConfigError, TimeoutError, withSecurityAdvice, withOptionRenamed } from "../../client/errors.js"
import { SchemaRegistryError } from "../../client/schema-errors.js"
import type { Env, NetworkError } from "../../core/env/env.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import type { LoggerOptions } from "../../core/env/node/logger.js"
import { type ConnectionChoice, type ConnectionFlags, clientOptionsFor } from "./connection/connection.js"
import { CommandError, exitCodes } from "./errors.js"
import type { Io } from "./io.js"
import { say } from "./text.js"

export type SessionFlags = ConnectionFlags

export interface Session {
  readonly client: Client
  readonly clientOptions: ClientOptions
  readonly admin: Admin
  readonly env: Env
  readonly io: Io
  /** Prints a line to stderr. */
  say(line: string): void
}

/** Time limit of a request, including retries. */
export const commandTimeoutMs = 15_000
/** Timers do not keep the process alive, so a waiting command needs this. */
const keepAliveMs = 2 ** 30

/** Options that make an `Env` log text to stderr. */
export const logOptions = (io: Io): LoggerOptions => ({ json: false, write: (line) => void io.stderr.write(line) })

/** Without modules that only brokers need, because loading them takes longer than listing topics. */
export const commandEnv = (io: Io): Env => createNodeEnv({ ...logOptions(io), native: false })

/** Options that the client's log lines name, each with the flag of a command. */
type OwnFlags = readonly (readonly [option: string, flag: string])[]

/** Returns a log line of the client with flags in place of options. */
const withFlags = (line: string, own: OwnFlags = []): string =>
  own.reduce((text, [option, flag]) => text.replace(option, flag), line)

export function commandLogger(io: Io, own?: OwnFlags): ClientLogger {
  const print = (line: string): void => say(io, withFlags(line, own))
  return { info: print, warn: print, error: print }
}

/**
 * Runs a command with a client; `options` change the client. Resolves with the exit code, which is what the command
 * returns, or 0. Never rejects for a mistake of the user.
 */
export async function runSession(
  io: Io,
  flags: ConnectionChoice,
  command: (session: Session) => Promise<number | undefined>,
  options: Omit<ClientOptions, "bootstrap"> = {},
): Promise<number> {
  let client: Client | undefined
  const sayLine = (line: string): void => say(io, line)
  return runToExitCode(
    io,
    async () => {
      const env = commandEnv(io)
      const clientOptions: ClientOptions = {
        clientId: "ottla-cli",
        allowAutoTopicCreation: false,
        logger: commandLogger(io),
        ...options,
        ...(await clientOptionsFor(io, env, flags)),
      }
      client = new Client({ ...clientOptions, tracing: false })
      const admin = client.impatientAdmin({ timeout: commandTimeoutMs })
      return command({ client, clientOptions, admin, env, io, say: sayLine })
    },
    async () => client?.close(),
  )
}

/** Like `runSession`, for a command without a client. `end` always runs last. */
export async function runToExitCode(
  io: Io,
  command: () => Promise<number | undefined>,
  end: () => Promise<void> = async () => {},
): Promise<number> {
  const alive = setInterval(() => {}, keepAliveMs)
  try {
    return (await command()) ?? exitCodes.ok
  } catch (error) {
    const code = exitCodeOf(error)
    if (code === undefined) throw error
    say(io, reasonOf(error))
    return code
  } finally {
    clearInterval(alive)
    await end()
  }
}

/** The flags that set options of the client. */
const flagsByOption: ReadonlyMap<string, string> = new Map([
  ["bootstrap", "--bootstrap-server"],
  ["retry.attempts", "--attempts"],
  ["deadLetterTopic", "--dead-letter-topic"],
  ["includeOtherGroups: true", "--include-other-groups"],
  ["registry", "--registry"],
])

/** Returns the message of an error for the user of a command: with advice, and with a flag in place of an option. */
export function reasonOf(error: unknown, fileFlag = "--command-config"): string {
  const message =
    error instanceof ClientError
      ? withSecurityAdvice(error.code, withOptionRenamed(error, flagsByOption))
      : (error as Error).message
  return lacksSecurity(message) ? `${message}; set security.protocol in the file of ${fileFlag}` : message
}

export { say }

/** Undefined: a defect of the command. */
export function exitCodeOf(error: unknown): number | undefined {
  if (error instanceof CommandError) return error.exitCode
  if (error instanceof TimeoutError) return exitCodes.timedOut
  if (error instanceof ConfigError) return exitCodes.usage
  if (isNotFound(error)) return exitCodes.notFound
  if (error instanceof SchemaRegistryError && error.isNotFound) return exitCodes.notFound
  if (error instanceof SchemaRegistryError && (error.cause as NetworkError | undefined)?.code === "ETIMEDOUT")
    return exitCodes.timedOut
  return error instanceof ClientError || error instanceof HiddenStateError ? exitCodes.failed : undefined
}
