/** Runs the `ottla` command with the arguments, streams and variables of this process. */
import { endWithReader } from "../command/broken-pipe.js"
import { routes, run } from "./run.js"

// The reference of commands and the check of public names read the tree from this module, as in released builds.
export { routes }

endWithReader()
process.exitCode = await run(process.argv.slice(2), process)
