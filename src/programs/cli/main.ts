/** Runs the `ottla` command with the arguments, streams and variables of this process. */
import { endWithReader } from "../command/broken-pipe.js"
import { run } from "./run.js"

endWithReader()
process.exitCode = await run(process.argv.slice(2), process)
