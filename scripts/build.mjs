// `npm run build [-- codecs]`: installs and builds what is out of date. `codecs` also compiles the compression
// libraries to WebAssembly.
import { prepare } from "./prepare.mjs"

const [name] = process.argv.splice(2, 1)
if (name !== undefined && name !== "codecs") {
  process.stderr.write(`ottla: there is no build step ${name}; there is only codecs\n`)
  process.exit(2)
}
prepare()
if (name !== undefined) await import("./build-codecs.mjs")
