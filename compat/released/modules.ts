/** Reads the imports and exports of modules as esbuild writes them, and finds the module that has replaced another. */
import { posix } from "node:path"

/** The code of modules, by their paths in a build, such as src/client/index.js. */
export type Modules = ReadonlyMap<string, string>

/** Stands for the names of a module that is not imported with a list of them. */
export const wholeModule = "*"

const listed = (list: string, side: 0 | -1): string[] =>
  list.split(",").flatMap((item) => (item.trim() === "" ? [] : item.trim().split(" as ").at(side)!))

export const exportsOf = (code: string): string[] =>
  [...code.matchAll(/^export \{([^}]*)\}/gm)].flatMap(([, list]) => listed(list!, -1))

/** Returns the modules of the project that the code imports or names in a URL, each with the names that it imports. */
export function importsOf(path: string, code: string): Map<string, string[]> {
  const found = new Map<string, string[]>()
  for (const [, list = wholeModule, relative] of code.matchAll(
    /(?:^import \{([^}]*)\} from )?"(\.\.?\/[^"]+\.js)"/gm,
  )) {
    const module = posix.join(path, "..", relative!)
    found.set(module, [...(found.get(module) ?? []), ...listed(list, 0)])
  }
  // A test may write a program that imports a module by its URL.
  for (const [, list, relative] of code.matchAll(/import \{([^}]*)\} from \$\{[^"\n]*"(\.\.?\/[^"]+\.js)"/g))
    found.get(posix.join(path, "..", relative!))!.push(...listed(list!, 0))
  return found
}

/** Returns the candidate whose path is most like `path`: with the same file name, and then with the same folders. */
export function nearest(path: string, candidates: readonly string[]): string | undefined {
  const parts = path.split("/")
  const distance = (candidate: string): number => {
    const other = candidate.split("/")
    const shared = parts.filter((part) => other.includes(part)).length
    return parts.length + other.length - 2 * shared - (other.at(-1) === parts.at(-1) ? 1.5 : 0)
  }
  return candidates.toSorted((a, b) => distance(a) - distance(b) || a.localeCompare(b))[0]
}
