/** Prints the changes of types that break the programs of a release. Arguments: its name and the root of its build. */
import { checkout } from "./releases.js"
import { typeBreaks } from "./type-breaks.js"

const [name, root] = process.argv.slice(2) as [string, string]
process.stdout.write((await typeBreaks(name, root, checkout)).join("\n"))
