// `npm start [-- options]`: builds the command if necessary, then runs `ottla server start` in this process.
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { buildBundles, install, root } from "./prepare.mjs"

install()
buildBundles()
process.argv = [process.argv[0], join(root, "dist/ottla.js"), "server", "start", ...process.argv.slice(2)]
await import(pathToFileURL(process.argv[1]).href)
