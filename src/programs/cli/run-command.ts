/** Parses the arguments of `ottla` for a tree of commands, and runs the command that they name. */
import {
  type Application,
  buildApplication,
  help,
  proposeCompletions,
  type RouteMap,
  run,
  version as versionFlag,
} from "@stricli/core"
import type { Context } from "./define-command.js"
import { CommandError, exitCodes } from "../command/errors.js"
import type { Io } from "../command/io.js"
import { version } from "../command/version.js"
import { type CalledCommand, wrongArguments } from "./wrong-arguments.js"

type Routes = RouteMap<Context>

/** Replaces `help COMMAND` and the short form `--bootstrap`. */
export const wordsOf = (args: readonly string[]): string[] =>
  (args[0] === "help" ? [...args.slice(1), "--help"] : args).map((word) =>
    word.replace(/^--bootstrap(?=$|=)/, "--bootstrap-server"),
  )

/** Finds the command at the beginning of these words. */
function calledCommand(routes: Routes, words: readonly string[]): CalledCommand {
  const path = ["ottla"]
  let target: ReturnType<typeof routes.getRoutingTargetForInput> = routes
  let description = ""
  let flags: string[] = []
  for (const word of words) {
    target = "getRoutingTargetForInput" in target! ? target.getRoutingTargetForInput(word) : undefined
    if (target === undefined) break
    description = target.fullDescription ?? ""
    flags = "parameters" in target ? Object.keys(target.parameters.flags ?? {}) : []
    path.push(word)
  }
  return { path: path.join(" "), description, flags, words }
}

const applicationOf = (routes: Routes, words: readonly string[]): Application<Context> =>
  buildApplication(
    routes,
    {
      name: "ottla",
      localization: { text: wrongArguments(calledCommand(routes, words)) },
      versionInfo: { currentVersion: version },
      determineExitCode: (error) => (error instanceof CommandError ? error.exitCode : exitCodes.failed),
      scanner: { caseStyle: "allow-kebab-for-camel", allowArgumentEscapeSequence: words[0] === "queue" },
      documentation: { caseStyle: "convert-camel-to-kebab", useAliasInUsageLine: true },
    },
    // Listed one by one, because the parser's own list would use -H, which produce needs for headers.
    {
      help: help({
        brief: "Show this help",
        alias: "h",
        defaultForRouteMap: true,
        formatting: {
          caseStyle: "convert-camel-to-kebab",
          useAliasInUsageLine: true,
          onlyRequiredInUsageLine: true,
        },
      }),
      version: versionFlag({ brief: "Show the version", info: { currentVersion: version }, alias: "v" }),
    },
  )

const contextOf = (io: Io, words: readonly string[]): Context => ({
  process: { stdout: io.stdout, stderr: io.stderr, env: io.env },
  io,
  words,
})

/** Resolves with the exit code. */
export async function runCommand(io: Io, routes: Routes, words: readonly string[]): Promise<number> {
  const context = contextOf(io, words)
  await run(applicationOf(routes, words), words, context)
  const exitCode = Number(context.process.exitCode)
  // The parser uses negative exit codes for wrong arguments.
  if (exitCode < 0) return exitCode === -1 ? exitCodes.failed : exitCodes.usage
  return exitCode
}

export async function printCompletions(io: Io, routes: Routes, words: readonly string[]): Promise<number> {
  const found = await proposeCompletions(applicationOf(routes, []), words, contextOf(io, words))
  io.stdout.write(found.map(({ completion }) => `${completion}\n`).join(""))
  return exitCodes.ok
}
