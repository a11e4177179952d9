/** Runs an `ottla cluster` command that connects to a cluster, and prints its result as text or JSON. */
import type { Env } from "../../../core/env/env.js"
import type { Admin } from "../../../client/index.js"
import type { Io } from "../../command/io.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { visible } from "../../command/text.js"
import type { ClientCore } from "../../../client/core.js"

export interface ClusterFlags extends SessionFlags {
  readonly output: "table" | "json"
}

export interface Session {
  readonly admin: Admin
  /** For commands that read topics. */
  readonly client?: ClientCore
  readonly env: Env
  /** Prints a progress line. */
  say(line: string): void
  /** Makes Ctrl-C abort the returned signal, so that the command can clean up. A second one ends the process. */
  interruption?(): AbortSignal
}

export interface CommandResult {
  /** Output for programs; `json-schema.ts` has the keys. */
  readonly data: unknown
  /** Output for people. */
  readonly text: readonly string[]
  readonly exitCode?: number
}

export const runCommand = (
  io: Io,
  flags: ClusterFlags,
  command: (session: Session) => Promise<CommandResult>,
): Promise<number> =>
  runSession(io, flags, async (session) => {
    const interruption = (): AbortSignal => {
      const interrupted = new AbortController()
      whenAskedToStop(io, () => interrupted.abort())
      return interrupted.signal
    }
    const { data, text, exitCode } = await command({ ...session, interruption })
    io.stdout.write(
      flags.output === "json"
        ? `${JSON.stringify(data, null, 2)}\n`
        : text.map((line) => `${visible(line)}\n`).join(""),
    )
    return exitCode
  })
