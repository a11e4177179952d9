/**
 * Makes a process load other source code for some modules. The built files do not change.
 *
 * `node --import` loads this module with the query `sources`: a JSON file with the code for each URL. The module
 * registers itself as a hook, and Node loads it again, without the query, on the thread for hooks.
 */
import { readFileSync } from "node:fs"
import { type InitializeHook, type LoadHook, register } from "node:module"

const self = new URL("replace-modules.js", import.meta.url)

/** Returns the option of Node for such a process. */
export const replacingOption = (sources: string): string => `--import=${self}?${new URLSearchParams({ sources })}`

let codeByUrl: Readonly<Record<string, string>> = {}

export const initialize: InitializeHook<string> = (path) => {
  codeByUrl = JSON.parse(readFileSync(path, "utf8"))
}

export const load: LoadHook = (url, context, nextLoad) => {
  const source = codeByUrl[url]
  return source === undefined ? nextLoad(url, context) : { format: "module", source, shortCircuit: true }
}

const given = new URL(import.meta.url).searchParams.get("sources")
if (given !== null) register(self, { data: given })
