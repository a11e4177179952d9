/**
 * `ottla cluster rolling-restart`: runs the operator's shell command (`--restart`) for each node, or prints the plan
 * with `--dry-run`. `rolling-restart.ts` has the order and the checks.
 */
import { spawn } from "node:child_process"
import { CommandError, UsageError } from "../../command/errors.js"
import { readState } from "../../../client/admin/placement/read-state.js"
import { healthOf, lossOf, some } from "../../../client/admin/diagnosis/health.js"
import { rollingRestart, type Step, stepsOf } from "./rolling-restart.js"
import type { Session, CommandResult } from "./session.js"

export interface RestartFlags {
  readonly restart: string
  readonly only?: readonly number[]
  readonly timeout: number
  readonly dryRun: boolean
  readonly acceptUnavailability: boolean
}

export async function restartNodes(session: Session, flags: RestartFlags): Promise<CommandResult> {
  if (!flags.restart.includes("{id}") && !flags.restart.includes("{host}"))
    throw new UsageError(
      "--restart: the command needs {id} or {host}; otherwise it would restart the same node each time",
    )
  if (flags.dryRun) return dryRun(session, flags)
  const restarted = await rollingRestart(
    session.admin,
    {
      only: flags.only,
      restart: (step) => run(commandFor(flags.restart, step)),
      timeoutMs: flags.timeout * 1000,
      acceptUnavailability: flags.acceptUnavailability,
    },
    session,
  )
  return { data: { restarted }, text: [`${some(restarted.length, "node")} restarted: ${restarted.join(", ")}`] }
}

async function dryRun({ admin }: Session, flags: RestartFlags): Promise<CommandResult> {
  const state = await readState(admin)
  const problems = healthOf(state).map(({ text }) => text)
  const steps = stepsOf(state, flags.only).map((step) => ({
    ids: step.ids,
    command: commandFor(flags.restart, step),
    unsafe: lossOf(state, new Set(step.ids)),
  }))
  const isSafe =
    problems.length === 0 && (flags.acceptUnavailability || steps.every(({ unsafe }) => unsafe.length === 0))
  return {
    data: { dryRun: true, problems, steps },
    text: [
      ...problems.map((text) => `not now: ${text}`),
      ...steps.map(
        ({ ids, command, unsafe }) =>
          `node${ids.length === 1 ? "" : "s"} ${ids.join(", ")}: ${command}${unsafe.length === 0 ? "" : `  (needed: ${unsafe.join("; ")})`}`,
      ),
    ],
    exitCode: isSafe ? 0 : 1,
  }
}

/** Replaces {id} and {host}. The host comes from the cluster, so it must contain nothing that the shell interprets. */
export function commandFor(template: string, { id, address }: Step): string {
  if (!/^[A-Za-z0-9._:%-]+$/.test(address.host))
    throw new CommandError(`node ${id} reports the host ${JSON.stringify(address.host)}, which is not a host name`)
  return template.replaceAll("{id}", String(id)).replaceAll("{host}", address.host)
}

function run(command: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, { shell: true, stdio: ["ignore", 2, 2] })
    child.on("error", (error) => reject(new CommandError(`${command}: ${error.message}`)))
    child.on("exit", (code, signal) =>
      code === 0
        ? resolve()
        : reject(
            new CommandError(`${command} ended with ${signal ?? `exit code ${code}`}; no other node is restarted`),
          ),
    )
  })
}
