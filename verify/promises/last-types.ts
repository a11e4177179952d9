/** Fails if a change of types breaks the programs of the last release. The upgrade checks do this for each release. */
import { Processes } from "../../bench/processes.js"
import { buildRelease, checkout, releases, shortName } from "./releases.js"
import { typeBreaks } from "./type-breaks.js"

const release = releases.at(-1)!
const name = shortName(release)
const breaks = await typeBreaks(name, await buildRelease(new Processes(), release), checkout)
const verdict = breaks.length === 0 ? "no change of types breaks" : "these changes of types break"
process.stdout.write(`${[`${verdict} programs of ${name}`, ...breaks].join("\n")}\n`)
process.exitCode = breaks.length === 0 ? 0 : 1
