// Finds comment lines that are wider than the formatter's line width, which the formatter does not change.
import { readFileSync } from "node:fs"
import { join, relative } from "node:path"
import { root, sourceFiles, sourceRoots } from "./prepare.mjs"

const { formatter } = JSON.parse(readFileSync(join(root, "biome.json"), "utf8"))
const wide = []
const files = [".ts", ".tsx", ".cts", ".mjs"].flatMap((extension) =>
  sourceFiles(extension, [...sourceRoots, "scripts"]),
)
for (const file of files) {
  for (const [index, line] of readFileSync(file, "utf8").split("\n").entries()) {
    const isComment = /^\s*(\/\/|\/?\*)/.test(line)
    // A link cannot be wrapped.
    if (isComment && line.length > formatter.lineWidth && !line.includes("://")) {
      wide.push(`${relative(root, file)}:${index + 1}: ${line.length} columns`)
    }
  }
}
for (const line of wide) process.stderr.write(`${line}\n`)
process.exit(wide.length === 0 ? 0 : 1)
