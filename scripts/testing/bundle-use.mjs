// Finds out whether test files use the bundles in dist/, which take seconds to build.
import { existsSync, readFileSync } from "node:fs"
import { dirname, resolve } from "node:path"
import { kindOf } from "./plan.mjs"

/** A path in dist/, or an import of the package by its name. */
const bundleUse = /["`/]dist["/]|^import .*"ottla(\/\w+)?";$/m

/** A slow file needs the bundles if a module that it imports names them. `builtFile` gives a test file's module. */
export function needsBundles(files, builtFile) {
  if (files.some((file) => ["process", "browser"].includes(kindOf(file)))) return true
  const modules = new Set(files.filter((file) => kindOf(file) === "slow").map((file) => resolve(builtFile(file))))
  for (const module of modules) {
    const code = existsSync(module) ? readFileSync(module, "utf8") : ""
    if (bundleUse.test(code)) return true
    for (const [, path] of code.matchAll(/"(\.\.?\/[^"]+\.js)"/g)) modules.add(resolve(dirname(module), path))
  }
  return false
}
