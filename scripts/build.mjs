// `npm run build [-- codecs | promises]`: installs and builds what is out of date. `codecs` also compiles the
// compression libraries to WebAssembly, and `promises` stores the public names of the releases.
import { prepare } from "./prepare.mjs"

const programs = new Map([
  ["codecs", "./build-codecs.mjs"],
  ["promises", "../build/verify/promises/main.js"],
])

const [name] = process.argv.splice(2, 1)
if (name !== undefined && !programs.has(name)) {
  process.stderr.write(`ottla: there is no build step ${name}; there are ${[...programs.keys()].join(", ")}\n`)
  process.exit(2)
}
prepare()
if (name !== undefined) await import(programs.get(name))
