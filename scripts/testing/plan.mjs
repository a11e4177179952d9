// Decides which test files are quick, and which of them share a process.
import { existsSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { root } from "../prepare.mjs"

/** Loading and compiling a node takes seconds, so groups are large. Several groups are needed to use all cores. */
const filesPerGroupMax = 60

/** Hooks, changes of the process, measurements of its memory, and tests that say so in a comment. */
const needsProcess =
  /^import .*\b(before|after)(Each)?\b.*"node:test"|^mock\.|process\.env\.\w+ = |process\.(chdir|on|memoryUsage)\b|setFlagsFromString|globalThis|needs its own process/m
const startsNode = /\/node\/node\.js"|"\.\/node\.js"|"node:child_process"|"playwright-core"|from "ottla/
const loads = /^(?:import|export) (?!type )[\w\s{},*]*?(?:from )?"(\.[^"]+)\.js"/gm

const modules = new Map()

function moduleAt(path) {
  if (!modules.has(path)) {
    const text = existsSync(path) ? readFileSync(path, "utf8") : ""
    modules.set(path, {
      imports: [...text.matchAll(loads)].map(([, name]) => join(dirname(path), `${name}.ts`)),
      needsProcess: /\.test\.ts$|fixtures/.test(path) && needsProcess.test(text),
      startsNode: startsNode.test(text.replace(/^import type .*$/gm, "")),
    })
  }
  return modules.get(path)
}

/** Whether the file or a module that it loads has the property. */
function has(file, property) {
  const paths = new Set([join(root, file)])
  for (const path of paths) {
    const module = moduleAt(path)
    if (module[property]) return true
    for (const next of module.imports) paths.add(next)
  }
  return false
}

export const isQuick = (file) => !has(file, "startsNode")

/** Returns the files of each process. The slow groups are first, so that no core is idle at the end. */
export function groupsOf(files) {
  const alone = files.filter((file) => has(file, "needsProcess"))
  const shared = files.filter((file) => !alone.includes(file))
  const inGroups = (kind) =>
    Array.from({ length: Math.ceil(kind.length / filesPerGroupMax) }, () => kind.splice(0, filesPerGroupMax))
  return [
    ...inGroups(shared.filter((file) => !isQuick(file))),
    ...alone.map((file) => [file]),
    ...inGroups(shared.filter(isQuick)),
  ]
}
