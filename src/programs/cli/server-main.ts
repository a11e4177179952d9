/** Runs `ottla server` and `ottla dev` without loading the other commands. */
import { buildRouteMap } from "@stricli/core"
import { watchOutput } from "../command/broken-pipe.js"
import { runCommand, wordsOf } from "./run-command.js"
import { serverCommands } from "./server-commands.js"

watchOutput()
const routes = buildRouteMap({ routes: serverCommands, docs: { brief: "" } })
process.exitCode = await runCommand(process, routes, wordsOf(process.argv.slice(2)))
