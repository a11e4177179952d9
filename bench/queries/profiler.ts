/** Writes a CPU profile of each process that imports it. NODE_OPTIONS of Node 20 does not take --cpu-prof. */
import { writeFileSync } from "node:fs"
import { Session } from "node:inspector"

const session = new Session()
session.connect()
session.post("Profiler.enable")
session.post("Profiler.start")
process.on("exit", () =>
  session.post("Profiler.stop", (_, { profile }) =>
    writeFileSync(`bench/.work/queries/${process.argv[2]}.cpuprofile`, JSON.stringify(profile)),
  ),
)
