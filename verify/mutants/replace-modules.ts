/**
 * Makes a process load other source code for some modules. The built files do not change.
 *
 * `node --import` loads this module with the query `sources`: a JSON file with the code for each URL.
 */
import { readFileSync } from "node:fs"
import { registerHooks } from "node:module"

const self = new URL("replace-modules.js", import.meta.url)

/** Returns the option of Node for such a process. */
export const replacingOption = (sources: string): string => `--import=${self}?${new URLSearchParams({ sources })}`

const given = new URL(import.meta.url).searchParams.get("sources")
if (given !== null) {
  const codeByUrl: Readonly<Record<string, string>> = JSON.parse(readFileSync(given, "utf8"))
  registerHooks({
    load(url, context, nextLoad) {
      const source = codeByUrl[url]
      return source === undefined ? nextLoad(url, context) : { format: "module", source, shortCircuit: true }
    },
  })
}
