/**
 * Prints the commands and flags of the build in the working directory, also those of Kafka's tools.
 *
 * It is a program, because loading the tree of commands also runs the command in `process.argv`.
 */
import { readdirSync } from "node:fs"
import { register } from "node:module"
import type { Command, CommandContext, RouteMap } from "@stricli/core"
import { Names } from "./names.js"
import { importFrom, modulePath } from "./releases.js"

type Target = RouteMap<CommandContext> | Command<CommandContext>

/** See `table-hook.ts`. */
interface Tables {
  readonly routes: Target
  readonly tools: Record<string, () => Promise<(args: readonly string[]) => Promise<void>>>
  readonly short?: Record<string, string>
  readonly actions?: object
}

interface Parameters {
  readonly flags?: Record<string, { readonly values?: readonly string[] }>
  readonly aliases?: Record<string, string>
}

const names = new Names()
const flagOf = (name: string): string => `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
const shortFlags = (aliases: Record<string, string> = {}): string[] =>
  Object.entries(aliases).map(([short, name]) => `-${short}=${flagOf(name)}`)
const tablesOf = async (module: string): Promise<Tables> =>
  (await importFrom<{ privateTables: Tables }>(process.cwd(), modulePath(process.cwd(), `programs/cli/${module}`)))
    .privateTables

function addCommand(owner: string, target: Target): void {
  if ("getAllEntries" in target) {
    for (const entry of target.getAllEntries()) {
      const name = entry.name["convert-camel-to-kebab"]
      names.add(owner, [name, ...entry.aliases])
      addCommand(`${owner} ${name}`, entry.target)
    }
    return
  }
  const { flags = {}, aliases } = target.parameters as Parameters
  names.add(owner, shortFlags(aliases))
  for (const [name, { values = [] }] of Object.entries(flags))
    names.add(owner, [flagOf(name), ...values.map((value) => `${flagOf(name)}=${value}`)])
}

register("./table-hook.js", import.meta.url)
// This command prints nothing.
process.argv.push("__complete", "no-such-command")
addCommand("command ottla", (await tablesOf("main")).routes)

names.add("scripts bin/kafka", readdirSync("bin/kafka"))
for (const [name, load] of Object.entries((await tablesOf("kafka/tool")).tools)) {
  const tool = await load()
  // A tool throws its help.
  const help = String(await tool(["--help"]).catch((error: Error) => error.message))
  const { short, actions = {} } = await tablesOf(`kafka/${name}`)
  const flags = help.match(/(?<=[ [])--?[a-z][\w.-]*/gi) ?? []
  // Actions such as `format` are the keys of a table, or the tool compares them one by one. An array lists flags.
  const actionNames = [
    ...(Array.isArray(actions) ? [] : Object.keys(actions)),
    ...(String(tool).match(/(?<=action === ")[\w-]+/g) ?? []),
  ]
  names.add(`command kafka-${name}.sh`, [...flags, ...shortFlags(short), ...actionNames])
}
process.stdout.write(String(names))
