/** `kafka-server-start.sh`: starts a server in the same way as `ottla server start`. */
import { spawn } from "node:child_process"
import { exitCodes, OptionError } from "../../command/errors.js"
import { startServer } from "../../server/server-start.js"
import { VersionAsked } from "./options.js"

const usage = "USAGE: kafka-server-start.sh [-daemon] server.properties [--override property=value]* [--insecure]"

export async function serverStart(args: readonly string[]): Promise<number> {
  if (args.includes("--version")) throw new VersionAsked()
  if (args.includes("-daemon")) {
    startInBackground(args.filter((arg) => arg !== "-daemon"))
    return exitCodes.ok
  }
  const { config, set, insecure } = parseArguments(args)
  return startServer({ config, set, insecure, log: "text" })
}

/** Errors: OptionError with the usage of the tool. */
export function parseArguments(args: readonly string[]): { config: string; set: string[]; insecure: boolean } {
  let config: string | undefined
  const set: string[] = []
  let insecure = false
  for (let at = 0; at < args.length; at++) {
    const arg = args[at]!
    if (arg === "--insecure") insecure = true
    else if (arg === "--override") {
      const setting = args[++at]
      if (setting === undefined) throw new OptionError(usage)
      set.push(setting)
    } else if (arg.startsWith("-") || config !== undefined) throw new OptionError(usage)
    else config = arg
  }
  if (config === undefined) throw new OptionError(usage)
  return { config, set, insecure }
}

function startInBackground(args: readonly string[]): void {
  parseArguments(args)
  const child = spawn(process.execPath, [process.argv[1]!, "kafka", "server-start", ...args], {
    detached: true,
    stdio: "ignore",
  })
  child.unref()
}
