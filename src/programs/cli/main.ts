/** Runs the `ottla` command with the arguments, streams and variables of this process. */
import { watchOutput } from "../command/broken-pipe.js"
import { run } from "./run.js"

watchOutput()
process.exitCode = await run(process.argv.slice(2), process)
