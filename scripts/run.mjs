// Installs and builds if necessary, then runs one built program, or with --bin one of the development tools.
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { prepare, root, tools } from "./prepare.mjs"

prepare()
// Commands must not reach the cluster of a developer's profile.
process.env.OTTLA_PROFILE = ""
const [program, ...rest] = process.argv.slice(2)
const args =
  program === "--bin"
    ? [tools[rest[0]], ...rest.slice(1)]
    : ["--enable-source-maps", join(root, "build", program), ...rest]
const result = spawnSync(process.execPath, args, { cwd: root, stdio: "inherit" })
process.exit(result.status ?? 1)
