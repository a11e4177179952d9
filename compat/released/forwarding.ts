/**
 * Writes modules that stand at the paths of a release and export the current code.
 *
 * Each name comes from the nearest module that exports it now, so modules can be moved, split and renamed. A name that
 * no module has throws when it is used, so it fails only the tests that need it.
 */
import { join, posix } from "node:path"
import { pathToFileURL } from "node:url"
import type { FormerNames } from "./differences.js"
import { exportsOf, type Modules, nearest, wholeModule } from "./modules.js"

const goneValue = `const gone = (name) => {
  const fail = () => { throw new Error("the internal name " + name + " is gone") }
  return new Proxy(function () {}, { apply: fail, construct: fail, get: fail, ownKeys: fail })
}`

export class Forwarding {
  readonly #modulesByName = new Map<string, string[]>()

  constructor(
    private readonly buildFolder: string,
    private readonly current: Modules,
    private readonly formerNames: FormerNames,
  ) {
    for (const [path, code] of current)
      for (const name of exportsOf(code))
        this.#modulesByName.set(name, [...(this.#modulesByName.get(name) ?? []), path])
  }

  /** Returns the code for the former module `path`. */
  codeOf(path: string, names: readonly string[]): string {
    const from = (module: string): string => `from "${pathToFileURL(join(this.buildFolder, module))}"`
    const lines = names
      .filter((name) => name !== wholeModule)
      .map((name) => {
        if (this.formerNames.needless.has(name)) return `export const ${name} = () => {}`
        const currentName = this.formerNames.renamed.get(name) ?? name
        const module = nearest(path, this.#modulesByName.get(currentName) ?? [])
        if (module === undefined) return `export const ${name} = gone("${name}")`
        return `export { ${currentName} as ${name} } ${from(module)}`
      })
    const namesakes = [...this.current.keys()].filter((each) => posix.basename(each) === posix.basename(path))
    const whole = names.includes(wholeModule) ? nearest(path, namesakes) : undefined
    if (whole !== undefined) lines.push(`export * ${from(whole)}`)
    return [goneValue, ...lines, ""].join("\n")
  }
}
