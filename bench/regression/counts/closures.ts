/**
 * Copies a build, and changes its code so that it counts the closures that it creates.
 *
 * These count: function expressions, arrow functions, methods of object literals, functions that are declared in a
 * block, and calls of `bind`. The code of Node, of packages, and from `new Function` is not changed.
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import ts from "typescript"

/** In a thread without the probe the variable is NaN, which does no harm. */
const count = (closures: number): string => `globalThis.createdClosures += ${closures}`

function closuresOf(node: ts.Node): number {
  if (ts.isArrowFunction(node) || ts.isFunctionExpression(node)) return 1
  if (ts.isObjectLiteralExpression(node)) return node.properties.filter(ts.isFunctionLike).length
  if (!ts.isCallExpression(node) || ts.isOptionalChain(node)) return 0
  return ts.isPropertyAccessExpression(node.expression) && node.expression.name.text === "bind" ? 1 : 0
}

/** `source` must end its statements with semicolons, as a bundle does. */
export function withClosureCounter(source: string): string {
  const file = ts.createSourceFile("bundle.mjs", source, ts.ScriptTarget.Latest)
  let [result, copied] = ["", 0]
  const insert = (position: number, text: string): void => {
    result += source.slice(copied, position) + text
    copied = position
  }
  const visit = (node: ts.Node): void => {
    const declared = ts.isBlock(node) ? node.statements.filter(ts.isFunctionDeclaration).length : 0
    if (declared > 0) insert(node.getStart(file) + 1, `${count(declared)};`)
    const closures = closuresOf(node)
    if (closures > 0) insert(node.getStart(file), `(${count(closures)}, `)
    ts.forEachChild(node, visit)
    if (closures > 0) insert(node.end, ")")
  }
  visit(file)
  return result + source.slice(copied)
}

/** Writes `dist` to the new folder `copy`, and changes the files of the server. The rest of `build` is linked. */
export function copyWithClosureCounter(build: string, copy: string): void {
  mkdirSync(join(copy, "dist"), { recursive: true })
  for (const name of readdirSync(build)) if (name !== "dist") symlinkSync(join(build, name), join(copy, name))
  for (const name of readdirSync(join(build, "dist"))) {
    const [from, to] = [join(build, "dist", name), join(copy, "dist", name)]
    if (/^server-.*\.mjs$/.test(name)) writeFileSync(to, withClosureCounter(readFileSync(from, "utf8")))
    else cpSync(from, to, { recursive: true })
  }
}
